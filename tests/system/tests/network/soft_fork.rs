//! A node and a miner outside the testnet, while it activates a soft fork. The node's network file lacks the new rules.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tally_local::launch::NodeProcess;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::{Client, Timeouts};
use tally_system::network::{Background, Net, nodes, programs, until};
use tally_testing::isolated;

const PATIENCE: Duration = Duration::from_secs(120);

/// Starts a node that has these peers.
fn start(network: &Path, data_dir: &Path, peers: &[SocketAddr]) -> (NodeProcess, Client) {
    let mut command = tally_local::launch::run(isolated::command(programs().join("node")), network, data_dir);
    for peer in peers {
        command.args(["--connect", &peer.to_string()]);
    }
    let mut process = NodeProcess::start(command, data_dir, &data_dir.join("log")).expect("it starts");
    let file = process.wait_until_ready(PATIENCE).expect("it answers");
    let client = process.client(&file, Timeouts::default());
    (process, client)
}

/// A testnet, and a node with the old rules beside it.
struct Mixed {
    net: Net,
    old_process: NodeProcess,
    old_node: Client,
    /// The address that miners pay.
    miner: String,
}

impl Mixed {
    /// Two of the testnet's three nodes have the new rules, and the old node connects to them.
    fn up(dir: &Path, old_dir: &Path) -> Mixed {
        let options = ["--nodes", "3", "--old-rules", "1", "--hashrate", "0", "--made-for", "1000", "--spacing", "1"];
        let net = Net::up(dir, &options);

        let listen = |node: &Value| node["listen"].as_str().expect("an address").parse().expect("an address");
        let peers: Vec<SocketAddr> = nodes(&net.report).iter().take(2).map(listen).collect();
        let (old_process, old_node) = start(&net.layout.old_network_file(), old_dir, &peers);

        let miner = net.wallet("miner", &["address"])["address"].as_str().expect("an address").to_owned();
        Mixed { net, old_process, old_node, miner }
    }

    #[track_caller]
    fn all_have(&self, tip: BlockHash) {
        let has = |client: &Client| client.best_block_hash().is_ok_and(|best| best == tip);
        until("one tip on all nodes", || {
            ((0..3).all(|node| has(&self.net.client(node))) && has(&self.old_node)).then_some(())
        });
    }

    fn mine(&self, node: usize, blocks: &str) {
        let answer = self.net.control(&["mine", &(node + 1).to_string(), blocks]);
        self.all_have(hash_in(&answer));
    }

    fn mine_on_old_node(&self) {
        let blocks = vec![json!(1), json!(self.miner)];
        let hashes: Vec<BlockHash> = self.old_node.call("generatetoaddress", blocks).expect("a block");
        self.all_have(hashes[0]);
    }

    /// The miner program works for a node with the new rules.
    fn mine_with_miner(&self) {
        let client = self.net.client(0);
        let report = &nodes(&self.net.report)[0];
        let height = client.block_count().expect("an answer");

        let mut command = isolated::command(programs().join("miner"));
        command.args(["run", "--rpc", report["rpc"].as_str().expect("a URL"), "--address", &self.miner]);
        command.args(["--threads", "1", "--cookie", report["cookie"].as_str().expect("a path")]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let running = Background(command.spawn().expect("it starts"));
        until("the miner finds blocks", || (client.block_count().expect("an answer") > height).then_some(()));
        drop(running);

        until("the old node has its last block", || {
            (self.old_node.best_block_hash().ok()? == client.best_block_hash().ok()?).then_some(())
        });
    }
}

fn hash_in(answer: &Value) -> BlockHash {
    answer["hash"].as_str().expect("a hash").parse().expect("a hash")
}

#[test]
fn an_old_node_follows_through_a_soft_fork() {
    let dir = tempfile::tempdir().expect("a directory");
    let outside = tempfile::tempdir().expect("a directory");
    let old_dir = outside.path().join("node");
    let mut mixed = Mixed::up(dir.path(), &old_dir);

    mixed.mine(0, "18");
    mixed.mine_on_old_node();
    // Of the window from 20 to 39, only one block comes from the old node.
    mixed.mine(0, "18");
    mixed.mine_on_old_node();
    mixed.mine(1, "25");
    let deployments = mixed.net.client(0).deployments().expect("an answer").deployments;
    assert!(deployments["filter-commitments"].active, "{deployments:?}");
    mixed.mine_on_old_node();
    mixed.mine_with_miner();

    let wrong = hash_in(&mixed.net.control(&["mine", "3", "--wrong"]));
    until("the old node sees nothing wrong", || (mixed.old_node.best_block_hash().ok()? == wrong).then_some(()));
    assert!(mixed.net.client(0).best_block_hash().expect("an answer") != wrong);
    mixed.mine(0, "2");

    // What it has stored opens with the new rules.
    let tip = mixed.net.client(0).best_block_hash().expect("an answer");
    mixed.old_node.stop().expect("an answer");
    mixed.old_process.wait(PATIENCE).expect("it ends");
    let (_process, client) = start(&mixed.net.layout.network_file(), &old_dir, &[]);
    assert_eq!(client.best_block_hash().expect("an answer"), tip);
    assert!(client.call::<bool>("verifychain", vec![json!(4), json!(0)]).expect("an answer"));
}
