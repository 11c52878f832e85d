//! The mempool and the fee record over a restart, with the real program.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{allocations, outputs_of, pay_on};
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_testing::node::{Place, TestNode, wait_for};

pub fn send(node: &TestNode, transaction: &Transaction) -> Txid {
    let hex = json!(hex::encode(encode::encode(transaction)));
    serde_json::from_value(node.call("sendrawtransaction", &[hex])).unwrap()
}

pub fn payment(coin: usize, fee: u64) -> Transaction {
    pay_on(&params(), &allocations(&params())[coin], fee)
}

pub fn waiting(node: &TestNode) -> BTreeSet<Txid> {
    node.client.mempool_ids().unwrap().into_iter().collect()
}

/// Waits until the saved mempool is restored.
pub fn wait_until_loaded(node: &TestNode) {
    wait_for("the mempool is loaded", || node.client.mempool_info().unwrap().loaded.then_some(()));
}

/// A node whose fee estimator has seen a few payments confirmed in the next block, at 22.7 notches a byte.
fn experienced(place: &Place) -> TestNode {
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    node.generate(1);
    for coin in 0..6 {
        send(&node, &payment(coin, 5_000));
        node.generate(1);
    }
    assert_eq!(estimate(&node), 1_000, "blocks have room");
    node
}

/// The lower end of the bucket that has those payments.
const RECORDED_RATE: u64 = 22_161;

fn estimate(node: &TestNode) -> Value {
    node.call("estimatesmartfee", &[json!(2)])["feerate"].take()
}

fn flip_a_bit(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 4;
    std::fs::write(path, bytes).unwrap();
}

#[test]
fn a_restart_keeps_the_mempool_and_the_estimates() {
    let place = Place::new(&params());
    let node = experienced(&place);
    let parent = payment(10, 1_000);
    let child = pay_on(&params(), &outputs_of(&parent)[0], 3_000);
    let sent: BTreeSet<Txid> = [&parent, &child, &payment(11, 2_000)].map(|payment| send(&node, payment)).into();
    let entry = node.call("getmempoolentry", &[json!(child.txid())]);
    let time = entry["time"].clone();
    assert_eq!(node.stop(), Some(0));

    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert_eq!(waiting(&node), sent);
    let again = node.call("getmempoolentry", &[json!(child.txid())]);
    assert_eq!((&again["time"], &again["depends"]), (&time, &json!([parent.txid()])), "it is as old as it was");
    assert_eq!(estimate(&node), RECORDED_RATE);
    // They are mined together, as without a restart.
    let cluster = node.call("getmempoolcluster", &[json!(child.txid())]);
    assert_eq!(
        cluster["chunks"],
        json!([{ "chunkfee": 4_000, "chunksize": 440, "txs": [parent.txid(), child.txid()] }])
    );
    node.generate(1);
    assert!(waiting(&node).is_empty());
    assert_eq!(estimate(&node), 1_000, "the record answers only until the first block");
    assert_eq!(node.stop(), Some(0));
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert!(waiting(&node).is_empty());
}

#[test]
fn damaged_files_are_reported_and_ignored() {
    let place = Place::new(&params());
    let node = experienced(&place);
    send(&node, &payment(10, 1_000));
    let directory = node.data_dir.clone();
    assert_eq!(node.stop(), Some(0));
    flip_a_bit(&directory.join("mempool.dat"));
    flip_a_bit(&directory.join("fees.dat"));
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert!(waiting(&node).is_empty());
    assert!(node.call("estimatesmartfee", &[json!(2)])["feerate"].is_null());
    let log = node.log();
    assert!(log.contains("ignoring the saved mempool") && log.contains("ignoring the saved fee estimates"), "{log}");
    // It keeps running, and saves new data.
    let sent = send(&node, &payment(11, 1_000));
    assert_eq!(node.stop(), Some(0));
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert_eq!(waiting(&node), BTreeSet::from([sent]));
}

#[test]
fn a_killed_node_has_what_was_saved_last() {
    let place = Place::new(&params());
    let node = experienced(&place);
    let saved = send(&node, &payment(10, 1_000));
    let confirmed = payment(11, 9_000);
    let path = node.data_dir.join("mempool.dat");
    assert_eq!(node.call("savemempool", &[]), json!({ "filename": path.display().to_string() }));
    send(&node, &payment(12, 1_000));
    // Half a file, as after a kill during the write.
    std::fs::write(node.data_dir.join("mempool.dat.new"), b"half a file").unwrap();
    node.kill();
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert_eq!(waiting(&node), BTreeSet::from([saved]));
    assert_eq!(estimate(&node), RECORDED_RATE);

    // Transactions confirmed in the meantime do not return.
    send(&node, &confirmed);
    node.call("savemempool", &[]);
    node.generate(1);
    node.kill();
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert!(waiting(&node).is_empty(), "all of it is confirmed");
    assert!(node.log().contains("refused=2"), "{}", node.log());
}

#[test]
fn without_persistence_nothing_is_kept_unless_asked_for() {
    let place = Place::new(&params());
    let node = place.start("node", &["--no-persist-mempool"]);
    node.generate(1);
    send(&node, &payment(0, 1_000));
    let path = node.data_dir.join("mempool.dat");
    assert_eq!(node.stop(), Some(0));
    assert!(!path.exists());
    let node = place.start("node", &["--no-persist-mempool"]);
    assert!(node.client.mempool_info().unwrap().loaded && waiting(&node).is_empty());
    let sent = send(&node, &payment(1, 1_000));
    node.call("savemempool", &[]);
    assert_eq!(node.stop(), Some(0));
    let node = place.start("node", &[]);
    wait_until_loaded(&node);
    assert_eq!(waiting(&node), BTreeSet::from([sent]));
}
