//! Starts nodes like a user, but on a limited number of processors, and watches them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use tally_benches::tools::Usage;
use tally_local::launch::{NodeProcess, without_settings};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::client::{Client, Timeouts};

use crate::Failure;

const DEADLINE: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug)]
pub struct Program {
    pub path: PathBuf,
    pub network: PathBuf,
    /// The number of processors that it may use; `None` for all. These are the last ones of the machine.
    pub processors: Option<usize>,
}

/// A running node. Dropping it kills the node.
pub struct Node {
    process: NodeProcess,
    pub client: Client,
    pub rpc: String,
    /// `user:password`.
    pub cookie: String,
    pub listen: String,
    /// The time from the start of the process to its first answer.
    pub first_answer: Duration,
    /// The height in that answer.
    pub first_height: u64,
}

/// Binds this thread to the last processors that it may use.
#[cfg(target_os = "linux")]
fn use_last_processors(count: usize) -> Result<(), Failure> {
    use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

    let allowed = sched_getaffinity(None)?;
    let mut wanted = CpuSet::new();
    for processor in (0..CpuSet::MAX_CPU).rev().filter(|processor| allowed.is_set(*processor)).take(count) {
        wanted.set(processor);
    }
    Ok(sched_setaffinity(None, &wanted)?)
}

#[cfg(not(target_os = "linux"))]
fn use_last_processors(_: usize) -> Result<(), Failure> {
    Err("this measurement limits a node to some processors, which works only on Linux".into())
}

impl Program {
    /// Starts a process on the chosen processors. It inherits them from the thread that starts it, so this takes a new thread.
    fn start(&self, command: Command, data: &Path, log: &str) -> Result<NodeProcess, Failure> {
        let log = data.join(log);
        let Some(count) = self.processors else {
            return Ok(NodeProcess::start(command, data, &log)?);
        };
        let start = move || -> Result<NodeProcess, Failure> {
            use_last_processors(count)?;
            Ok(NodeProcess::start(command, data, &log)?)
        };
        thread::scope(|scope| scope.spawn(start).join()).unwrap_or_else(|_| Err("a thread ended".into()))
    }

    /// Starts `node reindex`.
    pub fn start_reindex(&self, data: &Path) -> Result<NodeProcess, Failure> {
        let mut command = Command::new(&self.path);
        without_settings(&mut command).arg("reindex").arg("--network").arg(&self.network);
        command.arg("--data-dir").arg(data).arg("--json");
        self.start(command, data, "reindex.log")
    }

    /// Runs `node reindex` to its end, and returns the seconds that it took.
    pub fn reindex(&self, data: &Path) -> Result<f64, Failure> {
        let started = Instant::now();
        let mut process = self.start_reindex(data)?;
        let status = process.wait(DEADLINE).ok_or("node reindex does not end")?;
        if !status.success() {
            return Err(format!("node reindex: {status}: {}", process.log()).into());
        }
        Ok(started.elapsed().as_secs_f64())
    }

    /// Starts `node run` with these peers, and waits until it answers.
    pub fn run(&self, data: &Path, connect: &[&str]) -> Result<Node, Failure> {
        let arguments: Vec<&str> = connect.iter().flat_map(|address| ["--connect", *address]).collect();
        self.run_with(data, &arguments)
    }

    /// The same with any arguments.
    pub fn run_with(&self, data: &Path, arguments: &[&str]) -> Result<Node, Failure> {
        let mut command = tally_local::launch::run(Command::new(&self.path), &self.network, data);
        command.args(["--log", "info"]).args(arguments);
        let started = Instant::now();
        let mut process = self.start(command, data, "log")?;
        let file = process.wait_until_ready(DEADLINE)?;
        let mut node = Node {
            client: process.client(&file, Timeouts { call: DEADLINE, ..Timeouts::default() }),
            rpc: file.rpc.to_string(),
            cookie: fs::read_to_string(data.join(COOKIE_FILE))?,
            listen: file.listen.to_string(),
            process,
            first_answer: Duration::ZERO,
            first_height: 0,
        };
        node.first_height = node.height()?;
        node.first_answer = started.elapsed();
        Ok(node)
    }
}

impl Node {
    /// Calls a method. A second attempt is necessary because a node closes connections that are idle for two minutes.
    pub fn call(&self, method: &str, params: Vec<Value>) -> Result<Value, Failure> {
        match self.client.call(method, params.clone()) {
            Err(error) if error.is_connection_failure() => Ok(self.client.call(method, params)?),
            answer => Ok(answer?),
        }
    }

    pub fn height(&self) -> Result<u64, Failure> {
        self.call("getblockcount", Vec::new())?.as_u64().ok_or_else(|| "the height is not a number".into())
    }

    pub fn usage(&self) -> Usage {
        Usage::of(self.process.pid()).unwrap_or_default()
    }

    /// Calls `is_there` at this interval until it returns something. Fails if the process ends.
    pub fn wait_until<T>(
        &mut self,
        what: &str,
        look: Duration,
        mut is_there: impl FnMut(&Node) -> Result<Option<T>, Failure>,
    ) -> Result<T, Failure> {
        let started = Instant::now();
        loop {
            if let Some(found) = is_there(self)? {
                return Ok(found);
            }
            if let Some(status) = self.process.status()? {
                return Err(format!("the node ended while we waited for {what}: {status}").into());
            }
            if started.elapsed() > DEADLINE {
                return Err(format!("waited too long for {what}").into());
            }
            thread::sleep(look);
        }
    }

    pub fn wait_for_height(&mut self, height: u64, look: Duration) -> Result<u64, Failure> {
        self.wait_until("blocks", look, |node| Ok(Some(node.height()?).filter(|now| *now >= height)))
    }

    /// Stops the node by RPC, and waits for its end.
    pub fn stop(mut self) -> Result<(), Failure> {
        self.call("stop", Vec::new())?;
        self.process.wait(DEADLINE).ok_or("the node does not stop")?;
        Ok(())
    }

    /// Like `kill -9`.
    pub fn kill(mut self) -> Result<(), Failure> {
        self.process.kill()?;
        Ok(())
    }
}
