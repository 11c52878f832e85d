//! The latest payments on the home page.

use serde_json::{Value, json};
use tally_node_core::testing::{key, lock_of, params};
use tally_primitives::hash::Txid;
use tally_testing::node::{Place, TestNode, wait_for};

use super::{data, pay, send, start};

fn listed(node: &TestNode) -> Vec<Txid> {
    let txid = |row: &Value| row["txid"].as_str().unwrap().parse().unwrap();
    data(node, "/")["payments"].as_array().unwrap().iter().map(txid).collect()
}

#[test]
fn the_ten_latest_payments_are_listed() {
    let place = Place::new(&params());
    let node = start(&place);
    let mut sent = Vec::new();
    for coin in 0..12 {
        sent.insert(0, send(&node, &pay(coin, lock_of(&key(5)), b"")));
        if coin < 10 {
            node.generate(2);
        }
    }

    wait_for("both unconfirmed payments", || (listed(&node) == sent[..10]).then_some(()));
    let home = data(&node, "/");
    assert_eq!(home["payments"][1]["status"], "waiting");
    assert_eq!(home["payments"][2]["confirmations"], 2);
    assert_eq!([&home["blocks"][1]["payments"], &home["blocks"][1]["transactions"]], [1, 2]);
}

#[test]
#[ignore = "long"]
fn payments_are_searched_in_500_blocks() {
    let place = Place::new(&params());
    let node = start(&place);
    let txid = send(&node, &pay(0, lock_of(&key(5)), b""));

    node.generate(500);
    assert_eq!(listed(&node), [txid]);
    node.generate(1);
    assert_eq!(listed(&node), []);
}

#[test]
fn a_reorg_leaves_no_payment_confirmed() {
    let place = Place::new(&params());
    let node = start(&place);
    send(&node, &pay(0, lock_of(&key(5)), b""));
    let block = node.generate(1)[0];
    assert_eq!(data(&node, "/")["payments"][0]["status"], "confirmed");

    node.call("invalidateblock", &[json!(block)]);
    wait_for("it waits again", || (data(&node, "/")["payments"][0]["status"] == "waiting").then_some(()));
    assert_eq!(listed(&node).len(), 1);
}
