//! Starts connected nodes in a temporary directory.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use tally_launch::NodeProcess;
use tally_node_core::testing;
use tally_primitives::params::{Allocation, Params};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::client::{Client, Timeouts};
use tempfile::TempDir;

use crate::Failure;
use crate::delay::start_proxy;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Each node is connected to the next one.
    Line,
    /// Each node is connected to all others.
    Mesh,
}

impl Shape {
    pub fn name(self) -> &'static str {
        match self {
            Shape::Line => "line",
            Shape::Mesh => "mesh",
        }
    }

    /// The nodes that node `number` dials. They were started before it.
    fn calls(self, number: usize) -> std::ops::Range<usize> {
        match self {
            Shape::Line => number.saturating_sub(1)..number,
            Shape::Mesh => 0..number,
        }
    }
}

const DEADLINE: Duration = Duration::from_secs(60);

/// A running node. Dropping it kills the node.
pub struct Node {
    process: NodeProcess,
    pub client: Client,
    pub rpc: String,
    /// `user:password`.
    pub cookie: String,
    listen: String,
}

pub struct Cluster {
    /// In the order of their start.
    pub nodes: Vec<Node>,
    pub params: Params,
    _directory: TempDir,
}

impl Cluster {
    /// Starts nodes, and waits until they are connected. Each message between them is delayed.
    pub fn start(
        program: &Path,
        shape: Shape,
        count: usize,
        coins: usize,
        delay: Duration,
    ) -> Result<Cluster, Failure> {
        let directory = TempDir::new()?;
        let params = network(coins);
        let network = directory.path().join("network.toml");
        fs::write(&network, params.to_toml())?;
        let mut nodes: Vec<Node> = Vec::new();
        for number in 0..count {
            let mut connect = Vec::new();
            for called in shape.calls(number) {
                let address = &nodes[called].listen;
                connect.push(if delay.is_zero() { address.clone() } else { start_proxy(address, delay)? });
            }
            nodes.push(Node::start(program, &network, &directory.path().join(number.to_string()), &connect)?);
        }
        let cluster = Cluster { nodes, params, _directory: directory };
        for (number, node) in cluster.nodes.iter().enumerate() {
            let called_by = (0..count).filter(|other| shape.calls(*other).contains(&number)).count();
            let peers = shape.calls(number).len() + called_by;
            wait_for("connections", || Ok(node.client.call::<usize>("getconnectioncount", Vec::new())? == peers))?;
        }
        Ok(cluster)
    }

    /// The CPU time of all nodes since their start.
    pub fn cpu_time(&self) -> Duration {
        self.nodes.iter().map(Node::cpu_time).sum()
    }
}

impl Node {
    fn start(program: &Path, network: &Path, data: &Path, connect: &[String]) -> Result<Node, Failure> {
        let mut command = tally_launch::run(Command::new(program), network, data);
        command.args(["--log", "info"]).args(connect.iter().flat_map(|address| ["--connect", address.as_str()]));
        let mut process = NodeProcess::start(command, data, &data.join("log"))?;
        let file = process.wait_until_ready(DEADLINE)?;
        let cookie = fs::read_to_string(data.join(COOKIE_FILE))?;
        let client = process.client(&file, Timeouts::default());
        Ok(Node { process, client, rpc: file.rpc.to_string(), cookie, listen: file.listen.to_string() })
    }

    pub fn call(&self, method: &str, params: Vec<Value>) -> Result<Value, Failure> {
        Ok(self.client.call(method, params)?)
    }

    /// The CPU time of all threads; zero if the system does not report it.
    fn cpu_time(&self) -> Duration {
        let tasks = fs::read_dir(format!("/proc/{}/task", self.process.pid()));
        let nanoseconds = |task: fs::DirEntry| -> Option<u64> {
            fs::read_to_string(task.path().join("schedstat")).ok()?.split(' ').next()?.parse().ok()
        };
        let sum: u64 = tasks.into_iter().flatten().filter_map(|task| nanoseconds(task.ok()?)).sum();
        Duration::from_nanos(sum)
    }
}

/// The rules of devnet, with this many coins for [`testing::rich_key`].
fn network(coins: usize) -> Params {
    let mut params = Params::clone(&testing::params());
    let allocation: Allocation = params.allocations[0].clone();
    params.allocations = vec![allocation; coins];
    params
}

/// Waits until the condition is true.
pub fn wait_for(what: &str, mut condition: impl FnMut() -> Result<bool, Failure>) -> Result<(), Failure> {
    let answer = tally_launch::until(DEADLINE, Duration::from_millis(5), || {
        condition().map(|is_so| is_so.then_some(())).transpose()
    });
    answer.unwrap_or_else(|| Err(format!("waited too long for {what}").into()))
}
