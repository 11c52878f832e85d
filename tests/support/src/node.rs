//! Nodes as processes, on free ports and in their own directories; nothing is left behind.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use tally_local::launch::{NodeProcess, NotReady};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_process::waiting::until;
use tally_rpc::auth;
use tally_rpc::client::{Auth, Client, ClientError, Timeouts};
use tally_rpc::node_file::NodeFile;
use tempfile::TempDir;

use crate::isolated;
use crate::programs::path_of;

/// How long to wait for anything before a test fails. Generous: the machine may be busy.
pub const DEADLINE: Duration = Duration::from_secs(120);

/// A busy machine may need long for a call with much work.
const TIMEOUTS: Timeouts = Timeouts { connect: DEADLINE, call: DEADLINE };

/// The interval at which a condition is checked.
const POLL: Duration = Duration::from_millis(5);

/// Waits until `condition` gives something.
pub fn wait_for<T>(what: &str, condition: impl FnMut() -> Option<T>) -> T {
    until(DEADLINE, POLL, condition).unwrap_or_else(|| panic!("waited in vain: {what}"))
}

/// A command of the program under test, without settings from the environment.
pub fn program() -> Command {
    isolated::command(path_of("node"))
}

/// A shell that runs a script, which finds the node's program in `$0` and its arguments in `$@`.
pub fn in_shell(script: &str) -> Command {
    let mut command = isolated::command("sh");
    command.args(["-c", script]).arg(path_of("node"));
    command
}

/// Starts a command that runs a node on the data directory of this name.
pub fn start(place: &Place, name: &str, command: Command) -> NodeProcess {
    let log = place.directory.path().join(format!("{name}.log"));
    NodeProcess::start(command, &place.data_dir(name), &log).unwrap()
}

/// Runs the program to its end.
pub fn run(arguments: &[&str]) -> Output {
    program().args(arguments).stdin(Stdio::null()).output().unwrap()
}

pub fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

/// The address mined to where it does not matter.
pub fn somebody() -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([77; 32]))
}

/// Another person's address.
pub fn another() -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([78; 32]))
}

/// A directory with a network file, for any number of nodes.
pub struct Place {
    pub directory: TempDir,
    pub network: PathBuf,
}

impl Place {
    pub fn new(params: &Params) -> Self {
        let directory = TempDir::new().unwrap();
        let network = directory.path().join("network.toml");
        std::fs::write(&network, params.to_toml()).unwrap();
        Self { directory, network }
    }

    pub fn data_dir(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Arguments for the network and a data directory.
    pub fn location(&self, name: &str) -> Vec<String> {
        let data_dir = self.data_dir(name).display().to_string();
        ["--network".to_owned(), self.network.display().to_string(), "--data-dir".to_owned(), data_dir].to_vec()
    }

    /// Runs an offline command on a data directory.
    pub fn offline(&self, command: &str, name: &str, more: &[&str]) -> Output {
        program().arg(command).args(self.location(name)).args(more).stdin(Stdio::null()).output().unwrap()
    }

    /// The same for a command with subcommands.
    pub fn offline_of(&self, command: &str, what: &str, name: &str, more: &[&str]) -> Output {
        program().args([command, what]).args(self.location(name)).args(more).stdin(Stdio::null()).output().unwrap()
    }

    pub fn start(&self, name: &str, more: &[&str]) -> TestNode {
        TestNode::start(self, name, more)
    }
}

/// A running node. It is killed when this is dropped.
pub struct TestNode {
    process: NodeProcess,
    pub data_dir: PathBuf,
    pub file: NodeFile,
    pub client: Client,
}

impl TestNode {
    pub fn start(place: &Place, name: &str, more: &[&str]) -> Self {
        Self::start_with(place, name, more, &[])
    }

    /// The same with more environment variables.
    pub fn start_with(place: &Place, name: &str, more: &[&str], settings: &[(&str, &str)]) -> Self {
        let mut node = Self::spawn_with(place, name, more, settings);
        assert!(node.try_wait_until_it_answers(), "the node ended:\n{}", node.log());
        node
    }

    /// Starts it without waiting.
    pub fn spawn_with(place: &Place, name: &str, more: &[&str], settings: &[(&str, &str)]) -> Self {
        Self::spawn_program(program(), place, name, more, settings)
    }

    /// The same with another program around the node's.
    pub fn spawn_program(
        program: Command,
        place: &Place,
        name: &str,
        more: &[&str],
        settings: &[(&str, &str)],
    ) -> Self {
        let data_dir = place.data_dir(name);
        let mut command = tally_local::launch::run(program, &place.network, &data_dir);
        command.args(more).env("TALLY_LOG", "debug").envs(settings.iter().copied());
        let process = start(place, name, command);
        let nowhere: SocketAddr = "127.0.0.1:1".parse().unwrap();
        let file =
            NodeFile { pid: process.pid(), listen: nowhere, rpc: nowhere, web: None, stratum: None, certificate: None };
        let client = Client::new("127.0.0.1:1", Auth::None);
        Self { process, data_dir, file, client }
    }

    /// Waits until it answers. False if it ends before that.
    pub fn try_wait_until_it_answers(&mut self) -> bool {
        match self.process.wait_until_ready(DEADLINE) {
            Ok(file) => self.file = file,
            Err(NotReady::Ended { .. }) => return false,
            Err(late) => panic!("waited in vain: {late}"),
        }
        self.client = self.new_client();
        true
    }

    /// Another client, for a call in the background.
    pub fn new_client(&self) -> Client {
        self.process.client(&self.file, TIMEOUTS)
    }

    /// Whether its process is running.
    pub fn is_running(&mut self) -> bool {
        self.process.status().unwrap().is_none()
    }

    pub fn log(&self) -> String {
        self.process.log()
    }

    pub fn call(&self, method: &str, params: &[Value]) -> Value {
        self.try_call(method, params).unwrap_or_else(|error| panic!("{method} {params:?}: {error}\n{}", self.log()))
    }

    pub fn try_call(&self, method: &str, params: &[Value]) -> Result<Value, ClientError> {
        self.client.call(method, params.to_vec())
    }

    /// The error code of a refused call.
    pub fn refusal(&self, method: &str, params: &[Value]) -> (i32, String) {
        match self.try_call(method, params) {
            Err(ClientError::Rpc(error)) => (error.code, error.message),
            other => panic!("{method} {params:?} was to be refused, and gave {other:?}"),
        }
    }

    pub fn height(&self) -> Height {
        self.client.block_count().unwrap()
    }

    pub fn tip(&self) -> BlockHash {
        self.client.best_block_hash().unwrap()
    }

    pub fn generate(&self, count: u32) -> Vec<BlockHash> {
        self.generate_to(count, &somebody())
    }

    /// Another payee makes another block, even on the same parent.
    pub fn generate_to(&self, count: u32, address: &Address) -> Vec<BlockHash> {
        let answer = self.call("generatetoaddress", &[json!(count), json!(address)]);
        serde_json::from_value(answer).unwrap()
    }

    pub fn peers(&self) -> usize {
        serde_json::from_value(self.call("getconnectioncount", &[])).unwrap()
    }

    pub fn listen(&self) -> String {
        self.file.listen.to_string()
    }

    pub fn kill(mut self) {
        self.process.kill().unwrap();
    }

    /// Stops it by RPC and waits for its end. Returns the exit code.
    pub fn stop(mut self) -> Option<i32> {
        self.call("stop", &[]);
        self.wait()
    }

    pub fn wait(&mut self) -> Option<i32> {
        self.process.wait(DEADLINE).expect("the node ends").code()
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }
}

/// The value of the HTTP header `Authorization`, from the node's cookie.
pub fn cookie(node: &TestNode) -> String {
    auth::basic(&std::fs::read_to_string(node.data_dir.join(".cookie")).unwrap())
}

/// Waits until all nodes have this tip.
pub fn wait_for_tip(nodes: &[&TestNode], tip: BlockHash) {
    for node in nodes {
        wait_for("the nodes agree", || (node.tip() == tip).then_some(()));
    }
}
