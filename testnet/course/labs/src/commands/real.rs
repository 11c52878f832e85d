//! Real `node` programs on devnet, for the experiments that a simulator cannot do. Dropping a [`RealNode`] kills its
//! process.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tally_local::launch::NodeProcess;
use tally_net::files::{Error, Kind};
use tally_net::network::Program;
use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_process::signals;
use tally_process::system::{CommandExt, End, signal};
use tally_rpc::client::{Client, ClientError, Timeouts};
use tally_sim::testing;

/// Becomes true with Ctrl-C. We then stop the nodes and remove the files before we exit.
static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Call this before the first node starts.
pub fn catch_ctrl_c() -> Result<(), Error> {
    signals::on_stop(|| INTERRUPTED.store(true, Ordering::Relaxed)).map_err(Error::system("catch Ctrl-C"))
}

/// Fails after Ctrl-C.
pub fn go_on() -> Result<(), Error> {
    if INTERRUPTED.load(Ordering::Relaxed) { Err(Error::Interrupted) } else { Ok(()) }
}

/// The address of [`testing::rich_key`].
pub fn known_address() -> Address {
    Address::new(Params::devnet().address_prefix, testing::lock_of(&testing::rich_key()))
}

/// No node needs more time for anything, even on a busy machine.
pub const LIMIT: Duration = Duration::from_secs(120);
/// Between two looks at a node.
const PAUSE: Duration = Duration::from_millis(5);

pub struct Ended {
    pub is_ok: bool,
    pub errors: String,
}

impl Ended {
    /// Whether it succeeded, or reported an error as it should, without a panic.
    pub fn is_clear(&self) -> bool {
        self.is_ok || (self.errors.contains("error: ") && !self.errors.contains("panicked"))
    }
}

/// Runs a command of the node program that works without a running node, such as `check`.
pub fn run_offline(program: &Program, words: &[&str], data: &Path) -> Result<Ended, Error> {
    let mut command = node_command(program);
    command.args(words).args(["--network", "devnet", "--json", "--data-dir"]).arg(data);
    let output = command.output().map_err(program.start_error())?;
    Ok(Ended { is_ok: output.status.success(), errors: String::from_utf8_lossy(&output.stderr).into_owned() })
}

/// The node gets a process group of its own, so that Ctrl-C reaches only us and we can stop it in order.
fn node_command(program: &Program) -> Command {
    let mut command = program.command();
    command.stdin(Stdio::null()).process_group(0);
    command
}

#[derive(Debug)]
pub struct RealNode {
    process: NodeProcess,
    pub client: Client,
    pub listen: SocketAddr,
    /// Its explorer.
    pub web: SocketAddr,
}

impl RealNode {
    /// Starts a node and waits until it answers or ends.
    pub fn start(
        program: &Program,
        data: &Path,
        connect: Option<SocketAddr>,
    ) -> Result<Result<RealNode, Ended>, Error> {
        let mut command = tally_local::launch::run(node_command(program), "devnet", data);
        command.args(["--log", "warn", "--web-listen", "127.0.0.1:0"]);
        if let Some(peer) = connect {
            command.arg("--connect").arg(peer.to_string());
        }
        let mut process = NodeProcess::start(command, data, &data.with_extension("log"))?;
        let end = Instant::now() + LIMIT;
        loop {
            if let Ok(Some(status)) = process.status() {
                return Ok(Err(Ended { is_ok: status.success(), errors: process.log() }));
            }
            if let Some(file) = process.ready() {
                let client = process.client(&file, Timeouts::default());
                let web = file.web.ok_or_else(|| node_failed("has no explorer", &process.log()))?;
                return Ok(Ok(RealNode { process, client, listen: file.listen, web }));
            }
            wait(end, "does not start")?;
        }
    }

    /// Starts a node whose store has no damage, so that it is an error if the node ends.
    pub fn start_sound(program: &Program, data: &Path, connect: Option<SocketAddr>) -> Result<RealNode, Error> {
        RealNode::start(program, data, connect)?.map_err(|ended| node_failed("does not start", &ended.errors))
    }

    /// Asks the node to stop, and waits for its end. Then its store is complete.
    pub fn stop(mut self) -> Result<(), Error> {
        signal(self.process.pid(), End::Ask);
        let end = Instant::now() + LIMIT;
        while self.runs() {
            wait(end, "does not stop")?;
        }
        Ok(())
    }

    pub fn height(&self) -> Result<Height, Error> {
        self.client.block_count().map_err(refused)
    }

    /// Mines a block. Everybody knows the key that it pays: these coins are worth nothing.
    pub fn mine(&self) -> Result<(), Error> {
        self.client.generate(1, &known_address()).map(drop).map_err(refused)
    }

    /// Waits until the node has as many blocks as another one.
    pub fn catch_up_with(&self, other: &RealNode) -> Result<(), Error> {
        let end = Instant::now() + LIMIT;
        while self.height()? < other.height()? {
            wait(end, "does not catch up")?;
        }
        Ok(())
    }

    pub fn runs(&mut self) -> bool {
        matches!(self.process.status(), Ok(None))
    }
}

/// Waits for a moment. Fails after the time `end`, or after Ctrl-C.
pub fn wait(end: Instant, what: &'static str) -> Result<(), Error> {
    go_on()?;
    if Instant::now() >= end {
        return Err(node_failed(what, &format!("waited {} s", LIMIT.as_secs())));
    }
    std::thread::sleep(PAUSE);
    Ok(())
}

pub fn node_failed(what: &'static str, reason: &str) -> Error {
    let last = reason.trim().lines().last().unwrap_or_default().to_owned();
    Error::new(Kind::ProgramFailed, format!("the lab's node {what}: {last}"))
}

pub fn refused(error: ClientError) -> Error {
    node_failed("refuses", &error.to_string())
}
