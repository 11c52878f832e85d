//! Starts networks for tests.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;

use serde_json::Value;
use tally_local::relay::RelayProcess;
use tally_net::files::Layout;
use tally_net::network::State;
use tally_process::system::{End, signal};
use tally_rpc::client::{Auth, Client};
use tally_testing::isolated;

pub use tally_testing::until;

/// Nothing takes longer than this, even while the machine is busy with other tests.
pub const PATIENCE: Duration = Duration::from_secs(120);

/// The directory with all programs.
pub fn programs() -> PathBuf {
    tally_testing::programs::folder_with(&["miner", "node", "testnet", "wallet"])
}

/// `testnet` with these arguments, without the user's settings and files.
pub fn testnet<I: IntoIterator<Item = S>, S: AsRef<OsStr>>(arguments: I) -> Command {
    let mut command = isolated::command(programs().join("testnet"));
    command.args(arguments);
    command
}

/// Starts a relay that listens at this address.
#[track_caller]
pub fn start_relay(listen: &str, arguments: &[&str]) -> RelayProcess {
    RelayProcess::start(testnet::<_, &str>([]), &[&["--listen", listen], arguments].concat()).expect("the relay starts")
}

/// Runs a command to its end. Returns its exit code, standard output and standard error.
pub fn outcome(command: &mut Command) -> (i32, String, String) {
    let Output { status, stdout, stderr } = loop {
        match command.stdin(Stdio::null()).output() {
            // If a test copied the program just now, a process that another test is starting may still have it open.
            Err(error) if error.kind() == ErrorKind::ExecutableFileBusy => {}
            output => break output.expect("it starts"),
        }
    };
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    (status.code().expect("it was not killed"), text(stdout), text(stderr))
}

/// A running network. Dropping it stops the network.
pub struct Net {
    pub layout: Layout,
    up: Child,
    said: Option<JoinHandle<String>>,
    /// What `up --json` printed.
    pub report: Value,
}

impl Net {
    /// Starts a network in `dir` and waits until all nodes are in step.
    #[track_caller]
    pub fn up(dir: &Path, arguments: &[&str]) -> Net {
        Net::up_with(&mut testnet(["up", "--json", "--dir"]), dir, arguments)
    }

    /// The same with a command that has an environment of its own.
    #[track_caller]
    pub fn up_with(command: &mut Command, dir: &Path, arguments: &[&str]) -> Net {
        command.arg(dir).args(arguments);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut up = command.spawn().expect("it starts");
        let mut errors = up.stderr.take().expect("piped");
        let said = std::thread::spawn(move || {
            let mut text = String::new();
            let _ = errors.read_to_string(&mut text);
            text
        });
        let mut line = String::new();
        BufReader::new(up.stdout.take().expect("piped")).read_line(&mut line).expect("readable");
        if line.is_empty() {
            let status = up.wait().expect("it ended");
            panic!("up: {status}: {}", said.join().expect("text"));
        }
        let report = serde_json::from_str(&line).expect("JSON");
        let layout = Layout::open(Some(dir)).expect("it was made");
        Net { layout, up, said: Some(said), report }
    }

    pub fn pid(&self) -> u32 {
        self.up.id()
    }

    /// `status --json`.
    #[track_caller]
    pub fn status(&self) -> Value {
        let (code, stdout, stderr) = outcome(testnet(["status", "--json", "--dir"]).arg(self.layout.dir()));
        assert_eq!(code, 0, "{stderr}");
        serde_json::from_str(&stdout).expect("JSON")
    }

    /// A client of a node, by its place in the report. After a restart, the node may have other ports than the report says.
    #[track_caller]
    pub fn client(&self, node: usize) -> Client {
        let state = State::of_running(&self.layout).expect("the network runs");
        let node = &state.nodes[node];
        let addresses = node.addresses.expect("the node has started");
        Client::new(addresses.rpc_url(), Auth::CookieFile(self.layout.cookie(&node.name)))
    }

    /// Whether a start of this node failed because of a port. While a node is down, another test may get one of its ports.
    #[track_caller]
    pub fn has_lost_a_port(&self, name: &str) -> bool {
        let log = fs::read_to_string(self.layout.node_log(name)).expect("a log");
        log.contains("another program may be using it")
    }

    /// Runs a wallet's command with `--json`.
    #[track_caller]
    pub fn wallet(&self, person: &str, arguments: &[&str]) -> Value {
        let mut command = isolated::command(programs().join("wallet"));
        command.arg("--wallet").arg(self.layout.wallet(person)).args(arguments).arg("--json");
        let (code, stdout, stderr) = outcome(&mut command);
        assert_eq!(code, 0, "{arguments:?}: {stderr}");
        serde_json::from_str(&stdout).expect("JSON")
    }

    /// Runs a control with `--json`.
    #[track_caller]
    pub fn control(&self, arguments: &[&str]) -> Value {
        let mut command = testnet(arguments);
        let (code, stdout, stderr) = outcome(command.arg("--json").arg("--dir").arg(self.layout.dir()));
        assert_eq!(code, 0, "{arguments:?}: {stderr}");
        serde_json::from_str(&stdout).expect("JSON")
    }

    /// Waits until all nodes have the same tip, and returns the status.
    #[track_caller]
    pub fn in_sync(&self) -> Value {
        until("one tip on all nodes", || {
            let status = self.status();
            let tips: Vec<&Value> = nodes(&status).iter().map(|node| &node["tip"]).collect();
            let first = tips[0].as_str()?;
            tips.iter().all(|tip| *tip == first).then(|| status.clone())
        })
    }

    /// Stops the network as Ctrl-C does. Returns the exit code and the standard error of `up`.
    pub fn end(mut self) -> (i32, String) {
        signal(self.up.id(), End::Ask);
        self.ended()
    }

    /// Waits until `up` ends by itself.
    pub fn ended(&mut self) -> (i32, String) {
        let code = self.up.wait().expect("it ends").code().expect("not by a signal");
        (code, self.said.take().expect("once").join().expect("text"))
    }

    /// Kills `up`. Its nodes still run.
    pub fn kill(mut self) -> Layout {
        signal(self.up.id(), End::Kill);
        self.up.wait().expect("it ends");
        self.said.take();
        self.layout.clone()
    }
}

impl Drop for Net {
    fn drop(&mut self) {
        let Some(said) = self.said.take() else { return };
        signal(self.up.id(), End::Ask);
        let status = self.up.wait();

        // If `up` has failed, the test sees only what follows from that, such as a refused connection.
        if let Some(failure) = status.ok().filter(|status| !status.success()) {
            eprintln!("up: {failure}: {}", said.join().unwrap_or_default());
        }
    }
}

/// A process in the background. Dropping it asks the process to end.
pub struct Background(pub Child);

impl Drop for Background {
    fn drop(&mut self) {
        if matches!(self.0.try_wait(), Ok(None)) {
            signal(self.0.id(), End::Ask);
            let _ = self.0.wait();
        }
    }
}

/// The processes that have this text in their command line. Unlike the testnet's records, it also finds a forgotten one.
pub fn processes_with(text: impl AsRef<OsStr>) -> Vec<u32> {
    let text = text.as_ref().to_str().expect("text");
    let has_text = |pid: &u32| fs::read_to_string(format!("/proc/{pid}/cmdline")).is_ok_and(|line| line.contains(text));

    let entries = fs::read_dir("/proc").expect("this is Linux").flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(has_text).collect()
}

/// The nodes of a report.
pub fn nodes(report: &Value) -> &[Value] {
    report["nodes"].as_array().expect("nodes")
}

/// A client of a node of a report.
pub fn client(node: &Value) -> Client {
    let cookie = PathBuf::from(node["cookie"].as_str().expect("a path"));
    Client::new(node["rpc"].as_str().expect("it runs"), Auth::CookieFile(cookie))
}
