//! Released versions beside this one, while the network gets new rules. `TALLY_RELEASED` has the folders with their programs, separated by colons
//! (`.ci/released` builds them). Without it, this version's programs take their place, by a network file without the new rules.

use std::env;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tally_launch::NodeProcess;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::{Client, Timeouts};
use tally_system::network::{Background, Net, nodes, programs, until};
use tally_testing::isolated;

const PATIENCE: Duration = Duration::from_secs(120);

struct Released {
    folder: PathBuf,
    data_dir: PathBuf,
    process: NodeProcess,
    client: Client,
}

/// Starts a node that has these peers.
fn start(program: &Path, network: &Path, data_dir: &Path, peers: &[SocketAddr]) -> (NodeProcess, Client) {
    let mut command = tally_launch::run(isolated::command(program), network, data_dir);
    for peer in peers {
        command.args(["--connect", &peer.to_string()]);
    }
    let mut process = NodeProcess::start(command, data_dir, &data_dir.join("log")).expect("it starts");
    let file = process.wait_until_ready(PATIENCE).expect("it answers");
    let client = process.client(&file, Timeouts::default());
    (process, client)
}

/// A network of this version, with released nodes beside it.
struct Mixed {
    net: Net,
    released: Vec<Released>,
    /// The address that miners pay.
    miner: String,
}

impl Mixed {
    /// Two of three nodes have the new rules, and the released nodes call them.
    fn up(dir: &Path, places: &Path) -> Mixed {
        let options = ["--nodes", "3", "--old-rules", "1", "--hashrate", "0", "--made-for", "1000", "--spacing", "1"];
        let net = Net::up(dir, &options);
        let listen = |node: &Value| node["listen"].as_str().expect("an address").parse().expect("an address");
        let peers: Vec<SocketAddr> = nodes(&net.report).iter().take(2).map(listen).collect();
        let own = || vec![programs().to_owned()];
        let folders = env::var_os("TALLY_RELEASED").map_or_else(own, |all| env::split_paths(&all).collect());
        let mut released = Vec::new();
        for (number, folder) in folders.into_iter().enumerate() {
            let data_dir = places.join(number.to_string());
            let (process, client) = start(&folder.join("node"), &net.layout.old_network_file(), &data_dir, &peers);
            released.push(Released { folder, data_dir, process, client });
        }
        let miner = net.wallet("miner", &["address"])["address"].as_str().expect("an address").to_owned();
        Mixed { net, released, miner }
    }

    #[track_caller]
    fn all_have(&self, tip: BlockHash) {
        let has = |client: &Client| client.best_block_hash().is_ok_and(|best| best == tip);
        until("one tip on all nodes", || {
            ((0..3).all(|node| has(&self.net.client(node))) && self.released.iter().all(|old| has(&old.client)))
                .then_some(())
        });
    }

    fn mine(&self, node: usize, blocks: &str) {
        let answer = self.net.control(&["mine", &(node + 1).to_string(), blocks]);
        self.all_have(hash_in(&answer));
    }

    fn released_nodes_mine(&self) {
        for old in &self.released {
            let blocks = vec![json!(1), json!(self.miner)];
            let hashes: Vec<BlockHash> = old.client.call("generatetoaddress", blocks).expect("a block");
            self.all_have(hashes[0]);
        }
    }

    /// Released miners work for a node with the new rules.
    fn released_miners_mine(&self) {
        let client = self.net.client(0);
        let report = &nodes(&self.net.report)[0];
        for old in &self.released {
            let height = client.block_count().expect("an answer");
            let mut command = isolated::command(old.folder.join("miner"));
            command.args(["run", "--rpc", report["rpc"].as_str().expect("a URL"), "--address", &self.miner]);
            command.args(["--threads", "1", "--cookie", report["cookie"].as_str().expect("a path")]);
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            let running = Background(command.spawn().expect("it starts"));
            until("the miner finds blocks", || (client.block_count().expect("an answer") > height).then_some(()));
            drop(running);
        }
        until("all nodes have its last block", || {
            let tip = client.best_block_hash().ok()?;
            self.released.iter().all(|old| old.client.best_block_hash().is_ok_and(|best| best == tip)).then_some(())
        });
    }
}

fn hash_in(answer: &Value) -> BlockHash {
    answer["hash"].as_str().expect("a hash").parse().expect("a hash")
}

#[test]
fn released_versions_follow_through_an_upgrade() {
    let (dir, places) = (tempfile::tempdir().expect("a directory"), tempfile::tempdir().expect("a directory"));
    let mixed = Mixed::up(dir.path(), places.path());
    mixed.mine(0, "18");
    mixed.released_nodes_mine();
    // Of the window from 20 to 39, only some blocks come from released versions.
    mixed.mine(0, "18");
    mixed.released_nodes_mine();
    mixed.mine(1, "25");
    let deployments = mixed.net.client(0).deployments().expect("an answer").deployments;
    assert!(deployments["filter-commitments"].active, "{deployments:?}");
    mixed.released_nodes_mine();
    mixed.released_miners_mine();

    let wrong = hash_in(&mixed.net.control(&["mine", "3", "--wrong"]));
    for old in &mixed.released {
        until("a released node sees nothing wrong", || (old.client.best_block_hash().ok()? == wrong).then_some(()));
    }
    assert!(mixed.net.client(0).best_block_hash().expect("an answer") != wrong);
    mixed.mine(0, "2");

    // What they have stored opens with the new rules.
    let tip = mixed.net.client(0).best_block_hash().expect("an answer");
    for Released { data_dir, mut process, client, .. } in mixed.released {
        client.stop().expect("an answer");
        process.wait(PATIENCE).expect("it ends");
        let (_process, client) = start(&programs().join("node"), &mixed.net.layout.network_file(), &data_dir, &[]);
        assert_eq!(client.best_block_hash().expect("an answer"), tip);
        assert!(client.call::<bool>("verifychain", vec![json!(4), json!(0)]).expect("an answer"));
    }
}
