//! Compares the simulator with real nodes. Each node has its own network namespace, and the connections between them delay packets and lose some.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;
use tally_local::launch::NodeProcess;
use tally_net::routers::Namespace;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_sim::network::{Latency, Network};
use tally_sim::world::{World, WorldConfig};
use tally_system::network::{programs, until};
use tally_testing::isolated;
use tempfile::TempDir;

use super::line::{Line, Quality};
use super::{alone, or_skip};

/// A ring of links: the node that dials, the other node, and the delay in one direction, in milliseconds. Nodes 2 and 3 are far from node 0 on both ways.
const LINKS: [(usize, usize, u64); 6] = [(1, 0, 100), (2, 1, 150), (3, 2, 100), (4, 3, 200), (5, 4, 100), (0, 5, 150)];
const HOSTS: usize = 6;

/// Blocks before the measurement, until each node has found its fastest peer.
const WARM_UP: u32 = 4;

/// The largest relative difference between a measurement and the simulator.
const TOLERANCE: f64 = 0.2;

/// Blocks to measure at least.
const ROUNDS: usize = 7;

/// Blocks to measure at most, if the machine is busy with other work.
const MAX_ROUNDS: usize = 100;

/// The time between two blocks in the simulator.
const BLOCK_MILLIS: u32 = 20_000;

/// Namespaces, connections and nodes. Dropping this removes all of them.
struct Net {
    nodes: Vec<NodeProcess>,
    _lines: Vec<Line>,
    hosts: Vec<Namespace>,
    directory: TempDir,
}

impl Net {
    /// `None` if this machine cannot do it.
    fn new(loss: u64) -> Option<Net> {
        let hosts: Vec<Namespace> = or_skip((0..HOSTS).map(|_| Namespace::new()).collect())?;
        let line = |(number, (caller, called, delay_ms)): (usize, (usize, usize, u64))| {
            let quality = Quality { delay_ms, loss_percent: loss as f64 / 10_000.0, mbit_per_second: None };
            Line::lay([&hosts[caller], &hosts[called]], number, quality)
        };
        let lines = or_skip(LINKS.into_iter().enumerate().map(line).collect())?;
        Some(Net { nodes: Vec::new(), _lines: lines, hosts, directory: TempDir::new().unwrap() })
    }

    /// Starts the nodes, and waits until each has its two peers.
    fn start(&mut self) {
        for host in 0..HOSTS {
            let mut node = self.inside(host);
            node.args(["run", "--network", "devnet", "--listen", "0.0.0.0:9740", "--rpc-listen", "127.0.0.1:9741"]);
            node.args(["--max-outbound", "0", "--log", "info", "--log-json", "--data-dir"]).arg(self.data(host));
            for (number, _) in LINKS.iter().enumerate().filter(|(_, (caller, _, _))| *caller == host) {
                node.args(["--connect", &format!("10.77.{number}.2:9740")]);
            }
            self.nodes.push(NodeProcess::start(node, &self.data(host), &self.log(host)).unwrap());
        }
        for host in 0..HOSTS {
            until("a node is connected to both sides", || {
                (self.rpc(host, &["getconnectioncount"])? == 2).then_some(())
            });
        }
    }

    fn data(&self, host: usize) -> PathBuf {
        self.directory.path().join(format!("node-{host}"))
    }

    fn log(&self, host: usize) -> PathBuf {
        self.directory.path().join(format!("node-{host}.log"))
    }

    /// A command that runs the node program in a host's namespace.
    fn inside(&self, host: usize) -> Command {
        let mut command = isolated::command("nsenter");
        command.arg(format!("--net={}", self.hosts[host].path())).arg(programs().join("node"));
        command
    }

    fn rpc(&self, host: usize, call: &[&str]) -> Option<Value> {
        let mut command = self.inside(host);
        command.args(["rpc", "--network", "devnet", "--data-dir"]).arg(self.data(host)).args(call);
        let output = command.output().unwrap();
        output.status.success().then(|| serde_json::from_slice(&output.stdout).unwrap())
    }

    /// Mines a block at node 0. Returns how long it took to reach each node, in milliseconds. All nodes have the same clock.
    fn block(&self, height: u32) -> Vec<f64> {
        let params = Params::devnet();
        let address = Address::new(params.address_prefix, LockHash::from_bytes([7; 32])).to_string();
        self.rpc(0, &["generatetoaddress", "1", &address]).expect("a block");
        let times: Vec<f64> =
            (0..HOSTS).map(|host| until("the block arrives", || tip_time(&self.log(host), height))).collect();
        times.iter().map(|time| (time - times[0]).rem_euclid(86_400_000.0)).collect()
    }
}

/// When a node got a tip with this height, according to its log, in milliseconds since midnight.
fn tip_time(log: &PathBuf, height: u32) -> Option<f64> {
    let text = fs::read_to_string(log).unwrap();
    let lines = text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let line =
        lines.into_iter().find(|line| line["fields"]["message"] == "new tip" && line["fields"]["height"] == height)?;
    let (_, clock) = line["timestamp"].as_str()?.trim_end_matches('Z').split_once('T')?;
    let mut parts = clock.split(':').map(|part| part.parse::<f64>().unwrap());
    let (hours, minutes, seconds) = (parts.next()?, parts.next()?, parts.next()?);
    Some(((hours * 60.0 + minutes) * 60.0 + seconds) * 1_000.0)
}

/// The same times in the simulator, a row for each block. `loss` is the number of lost packets in a million.
fn simulated(loss: u64, blocks: usize) -> Vec<Vec<f64>> {
    let links = LINKS.iter().map(|(caller, called, _)| (*caller, *called)).collect();
    let millis = LINKS.iter().map(|(a, b, delay)| ((*a.min(b), *a.max(b)), *delay)).collect();
    let network = Network { loss, ..Network::with(Latency::ByLink { millis, otherwise: 0 }) };
    let mut world = World::new(WorldConfig::new(4, HOSTS, links, network));
    world.run(5_000);
    for _ in 0..WARM_UP {
        world.mine_on(0);
        world.run(10_000);
    }
    let height = |world: &World, host| world.node(host).map_or(0, |node| node.chain().tip().height.get());
    let mut rows = Vec::new();
    for _ in 0..blocks {
        world.mine_on(0);
        let wanted = height(&world, 0);
        let mut arrivals = vec![None; HOSTS];
        for millis in 0..BLOCK_MILLIS {
            for (host, arrival) in arrivals.iter_mut().enumerate() {
                if arrival.is_none() && height(&world, host) >= wanted {
                    *arrival = Some(f64::from(millis));
                }
            }

            if !arrivals.contains(&None) {
                world.run(u64::from(BLOCK_MILLIS - millis));
                break;
            }
            world.run(1);
        }
        rows.push(arrivals.into_iter().map(|arrival| arrival.expect("it arrives")).collect());
    }
    rows
}

/// Connected nodes, or a message about why this machine cannot run them.
fn net(loss: u64) -> Option<Net> {
    let mut net = Net::new(loss)?;
    net.start();
    for height in 1..=WARM_UP {
        net.block(height);
    }
    Some(net)
}

fn column(rows: &[Vec<f64>], host: usize) -> impl Iterator<Item = f64> {
    rows.iter().map(move |row| row[host])
}

#[test]
fn blocks_take_as_long_as_the_simulator_says() {
    let _alone = alone();
    let Some(net) = net(0) else { return };
    let expected = simulated(0, 1).concat();
    let mut measured: Vec<Vec<f64>> = Vec::new();
    // Other work on the machine can only make a round slower, so the fastest round counts. A busy machine needs more rounds.
    let has_quiet_round = |measured: &[Vec<f64>], host: usize| {
        column(measured, host).any(|millis| millis <= expected[host] * (1.0 + TOLERANCE))
    };
    for height in WARM_UP + 1.. {
        measured.push(net.block(height));
        let is_enough = measured.len() >= ROUNDS && (1..HOSTS).all(|host| has_quiet_round(&measured, host));
        if is_enough || measured.len() == MAX_ROUNDS {
            break;
        }
    }
    println!("{:>4} {:>12} {:>12} {:>12}", "node", "simulator", "fastest", "median");
    for (host, says) in expected.iter().enumerate().skip(1) {
        let mut times: Vec<f64> = column(&measured, host).collect();
        times.sort_by(f64::total_cmp);
        println!("{host:>4} {says:>9} ms {:>9.1} ms {:>9.1} ms", times[0], times[times.len() / 2]);
        let off = times[0] / says - 1.0;
        assert!(off.abs() <= TOLERANCE, "node {host}: {} ms, the simulator says {says}", times[0]);
    }
}

/// With losses, the time of a single block is random, so it cannot be compared with the simulator. The test only demands that every block arrives.
#[test]
fn blocks_arrive_though_packets_are_lost() {
    let _alone = alone();
    let loss = 30_000;
    let Some(net) = net(loss) else { return };
    let rounds = 10;
    let measured: Vec<Vec<f64>> = (WARM_UP + 1..=WARM_UP + rounds).map(|height| net.block(height)).collect();
    let expected = simulated(loss, 200);
    let mean = |rows: &[Vec<f64>], host| column(rows, host).sum::<f64>() / rows.len() as f64;
    println!("{:>4} {:>12} {:>12}", "node", "simulator", "mean");
    for host in 1..HOSTS {
        println!("{host:>4} {:>9.1} ms {:>9.1} ms", mean(&expected, host), mean(&measured, host));
    }
    assert!(measured.iter().flatten().all(|millis| millis.is_finite()));
}
