//! A disk that takes 200 ms for each sync, and one that stalls.

use std::time::Duration;
use std::{fs, thread};

use serde_json::json;
use tally_node_core::testing::{allocations, outputs_of, params, pay_on, split};
use tally_node_store::system::failpoint;
use tally_primitives::transaction::Transaction;
use tally_testing::node::{Place, TestNode, another, program, stderr, wait_for, wait_for_tip};
use tally_testing::skip;

use super::kept::{send, waiting};

fn at_every_sync(action: &str) -> String {
    ["blocks.sync.before", "undo.sync.before", "index.commit.before"].map(|point| format!("{point}={action}")).join(",")
}

fn start(place: &Place, peer: &TestNode, environment: &[(&str, &str)]) -> TestNode {
    TestNode::start_with(place, "slow", &["--connect", &peer.listen()], environment)
}

/// Confirms 300 coins on both nodes. Without them, a node that is behind would get more orphans than it keeps.
fn fund(node: &TestNode, peer: &TestNode) -> Transaction {
    let params = params();
    let funding = split(&params, &allocations(&params)[0], 300, 100_000);
    send(peer, &funding);
    wait_for_tip(&[node], peer.generate(1)[0]);
    funding
}

/// Blocks one by one, a reorg of 200 blocks, and 300 transactions.
fn keep_busy(peer: &TestNode, funding: &Transaction) {
    let blocks: Vec<_> = (0..200).flat_map(|_| peer.generate(1)).collect();
    peer.call("invalidateblock", &[json!(blocks[0])]);
    peer.generate_to(201, &another());

    let params = params();
    for coin in outputs_of(funding) {
        send(peer, &pay_on(&params, &coin, 1_000));
    }
}

fn assert_catches_up(node: &TestNode, peer: &TestNode) {
    wait_for_tip(&[node], peer.tip());
    wait_for("it has all transactions", || (waiting(node).len() == 300).then_some(()));
    wait_for_tip(&[node], peer.generate(1)[0]);

    let digest = |node: &TestNode| node.client.tx_out_set_info().unwrap().hash_serialized;
    assert_eq!(digest(node), digest(peer));
}

#[test]
#[ignore = "long"]
fn a_slow_disk_survives_sync_reorg_and_reindex() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    peer.generate(100);
    let slow = at_every_sync("slow@200");
    let node = start(&place, &peer, &[("TALLY_FAILPOINTS", &slow)]);
    let funding = fund(&node, &peer);

    keep_busy(&peer, &funding);
    assert_catches_up(&node, &peer);
    assert_eq!(node.stop(), Some(0));

    let reindex =
        program().arg("reindex").args(place.location("slow")).env("TALLY_FAILPOINTS", &slow).output().unwrap();
    assert!(reindex.status.success(), "{}", stderr(&reindex));
    assert_eq!(place.start("slow", &[]).tip(), peer.tip());
}

#[test]
#[ignore = "long"]
fn a_node_goes_on_after_its_disk_stalls() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let flag = place.directory.path().join("stalled");
    let node =
        start(&place, &peer, &[("TALLY_FAILPOINTS", &at_every_sync("stall")), ("STALL_WHILE", flag.to_str().unwrap())]);
    let funding = fund(&node, &peer);

    fs::write(&flag, "").unwrap();
    keep_busy(&peer, &funding);
    wait_for("the disk stalls", || node.log().contains("lets this thread stall").then_some(()));
    fs::remove_file(&flag).unwrap();

    assert_catches_up(&node, &peer);
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn a_batch_reports_no_block_before_its_sync() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let stall = place.directory.path().join("stalled");
    let environment = [(failpoint::VARIABLE, "blocks.sync.before=stall"), ("STALL_WHILE", stall.to_str().unwrap())];
    let node = TestNode::start_with(&place, "slow", &[], &environment);
    node.generate(1);
    fs::write(&stall, "").unwrap();

    let mine = || ("generatetoaddress", vec![json!(1), json!(another())]);
    let calls = vec![mine(), ("setclockahead", vec![json!(7)]), ("generatetoaddress", Vec::new()), mine()];
    let client = node.new_client();
    let batch = thread::spawn(move || client.call_batch(Duration::from_secs(600), calls).unwrap());

    wait_for("both blocks are mined", || (node.height().get() == 3).then_some(()));
    let tip = node.tip();
    assert!(!batch.is_finished());

    fs::remove_file(&stall).unwrap();
    let results = batch.join().unwrap();
    assert_eq!(results[1], Ok(json!(7)));
    assert!(results[2].is_err());
    assert_eq!(results[3], Ok(json!([tip])));
}
