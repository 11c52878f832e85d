//! A network that is split and joined again.

use std::path::Path;

use serde_json::{Value, json};
use tally_control_room::access;
use tally_net::nodes::links;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::Client;
use tally_rpc::error::CLIENT_NODE_NOT_ADDED;
use tally_system::network::{Net, nodes, outcome, testnet, until};
use tally_testnet_core::controls::Action;
use tally_testnet_core::topology;

const NODES: usize = 4;

/// Separates the last node from all others. `near` has the other end of each of its links.
struct Cut {
    near: Vec<(Client, String)>,
    far: Client,
    far_address: String,
}

const FAR: usize = NODES - 1;

fn address(net: &Net, node: usize) -> String {
    nodes(&net.report)[node]["listen"].as_str().expect("an address").to_owned()
}

impl Cut {
    fn prepare(net: &Net) -> Cut {
        let near = topology::links(NODES).into_iter().filter(|link| link.from == FAR);
        let near = near.map(|link| (net.client(link.to), address(net, link.to))).collect();
        Cut { near, far: net.client(FAR), far_address: address(net, FAR) }
    }

    fn make(&self) {
        for (client, address) in &self.near {
            client.ban(&self.far_address, 3600).expect("banned");
            self.far.ban(address, 3600).expect("banned");
        }
        until("the last node is alone", || (self.far.connection_count().expect("an answer") == 0).then_some(()));
    }

    fn heal(&self) {
        for (client, address) in &self.near {
            client.unban(&self.far_address).expect("no ban any more");
            self.far.unban(address).expect("no ban any more");
            // So that the node dials at once, and not only after its pause, which is long by now.
            match self.far.add_node(address, "remove") {
                Ok(()) => {}
                Err(error) => {
                    assert_eq!(error.as_rpc().map(|error| error.code), Some(CLIENT_NODE_NOT_ADDED), "{error}")
                }
            }
            links::add(&self.far, address).expect("added");
        }
    }
}

fn confirmations(client: &Client, block: BlockHash) -> i64 {
    let header: Value = client.call("getblockheader", vec![json!(block)]).expect("a known block");
    header["confirmations"].as_i64().expect("a number")
}

#[test]
fn after_a_partition_the_heavier_side_wins() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "4", "--spacing", "1"]);
    let cut = Cut::prepare(&net);
    let near = net.client(0);
    cut.make();

    // Alice pays on the far side. The payment is confirmed there, but does not reach the near side.
    let rpc = cut.far.url().to_owned();
    let cookie = net.layout.cookie("node-4").display().to_string();
    let here = ["--rpc", &rpc, "--cookie", &cookie];
    let bob = net.wallet("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let send = [&["send", &bob, "12.5", "--yes"][..], &here].concat();
    let sent = net.wallet("alice", &send);
    let balance = [&["balance"][..], &here].concat();
    const BEFORE: u64 = 100_000_000_000;
    let confirmed = |arguments: &[&str]| net.wallet("bob", arguments)["confirmed"].as_u64().expect("a number");
    until("the payment is confirmed on the far side", || (confirmed(&balance) == BEFORE + 1_250_000_000).then_some(()));
    let far_tip = cut.far.best_block_hash().expect("a tip");
    // The near side has three of four miners, so it gets ahead. With a lead of four blocks it stays there.
    let near_height = until("the near side is well ahead", || {
        let (near, far) = (near.block_count().expect("an answer"), cut.far.block_count().expect("an answer"));
        near.checked_sub_blocks(4).filter(|height| *height >= far)
    });
    // This block is above the fork, and deep enough that no reorganisation on the near side can replace it.
    let near_block = near.block_hash(near_height).expect("a block");
    assert!(near.mempool_ids().expect("an answer").is_empty(), "the payment crossed the cut");
    assert!(near.call::<Value>("getblockheader", vec![json!(far_tip)]).is_err(), "a block crossed the cut");

    cut.heal();
    net.in_sync();
    for node in 0..NODES {
        assert!(confirmations(&net.client(node), near_block) > 0, "node {node} left the heavier chain");
    }
    assert_eq!(confirmations(&cut.far, far_tip), -1, "the lighter chain is still active");
    let usual = ["balance"];
    until("the payment is confirmed everywhere", || (confirmed(&usual) == BEFORE + 1_250_000_000).then_some(()));
    let history = net.wallet("bob", &["history"]);
    let times = history.as_array().expect("a list").iter().filter(|entry| entry["txid"] == sent["txid"]).count();
    assert_eq!(times, 1, "{history}");
}

/// Two separated nodes without miners. Bob's node, the second, has a payment of his.
fn split_with_payment(dir: &Path) -> Net {
    let net = Net::up(dir, &["--nodes", "2", "--hashrate", "0"]);
    net.control(&["partition", "node-1"]);
    until("the nodes are separated", || (net.client(1).connection_count().expect("an answer") == 0).then_some(()));

    net.wallet("bob", &["send", "alice", "1", "--yes"]);
    assert_eq!(mempool_sizes(&net), [0, 1]);
    net
}

fn mempool_sizes(net: &Net) -> [usize; 2] {
    [0, 1].map(|node| net.client(node).mempool_ids().expect("an answer").len())
}

#[test]
fn pay_sends_nothing_across_a_split() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = split_with_payment(dir.path());

    let (code, _, stderr) = outcome(testnet(["pay", "2", "--from", "bob", "--to", "alice", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{stderr}");
    assert_eq!(mempool_sizes(&net), [0, 2]);
    assert!(!stderr.contains("sent it again"), "{stderr}");
    assert!(stderr.contains("mine node-2` makes a block"), "{stderr}");
}

#[test]
fn signing_sends_nothing_across_a_split() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = split_with_payment(dir.path());

    let sign = Action::Sign { from: "bob".into(), to: "alice".into(), amount: "2".into(), by: None };
    access::ask(&net.layout, &sign).expect("Bob signs");
    assert_eq!(mempool_sizes(&net), [0, 1]);
}
