//! Submitting transactions and packages to real nodes.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tally_node_core::testing::{allocations, outputs_of, params, pay_on, split};
use tally_primitives::encode;
use tally_primitives::transaction::Transaction;
use tally_testing::node::{Place, wait_for, wait_for_tip};

use super::kept::{payment, send, wait_until_loaded, waiting};

fn list(transactions: &[&Transaction]) -> Value {
    transactions.iter().map(|transaction| hex::encode(encode::encode(*transaction))).collect()
}

fn child_of(parent: &Transaction, fee: u64) -> Transaction {
    pay_on(&params(), &outputs_of(parent)[0], fee)
}

#[test]
fn a_package_survives_two_hops_and_a_restart() {
    let place = Place::new(&params());
    let middle = place.start("middle", &[]);
    let [first, last] = ["first", "last"].map(|name| place.start(name, &["--connect", &middle.listen()]));
    wait_for_tip(&[&middle, &last], first.generate(1)[0]);
    let parent = payment(0, 0);
    let child = child_of(&parent, 5_000);
    let both = BTreeSet::from([parent.txid(), child.txid()]);

    let result = first.call("submitpackage", &[list(&[&parent, &child])]);
    let rate = 5_000_000 / (parent.encoded_size() + child.encoded_size());
    let fees = json!({"base": 0, "effective-feerate": rate, "effective-includes": [parent.wtxid(), child.wtxid()]});
    assert_eq!(result["package_msg"], "success");
    assert_eq!(result["tx-results"][parent.wtxid().to_string()]["fees"], fees);
    wait_for("the package arrives", || (waiting(&last) == both).then_some(()));

    wait_until_loaded(&last);
    for node in [first, middle, last] {
        node.stop();
    }
    let last = place.start("last", &[]);
    wait_until_loaded(&last);
    assert_eq!(waiting(&last), both);
    last.generate(1);
    assert!(waiting(&last).is_empty());
}

#[test]
fn submitpackage_reports_each_transaction() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let parent = payment(0, 0);
    let child = child_of(&parent, 5_000);
    assert_eq!(node.refusal("submitpackage", &[list(&[])]).0, -8);
    assert_eq!(node.refusal("submitpackage", &[list(&[&child, &parent])]).0, -25);
    assert_eq!(node.refusal("submitpackage", &[list(&[&parent, &parent, &child])]).0, -25);

    for (child, reason) in [(&child, "maxfeerate"), (&child_of(&parent, 200), "too low")] {
        let result = node.call("submitpackage", &[list(&[&parent, child]), json!(10_000)]);
        assert_eq!(result["package_msg"], "transaction failed");
        assert!(result["tx-results"][child.wtxid().to_string()]["error"].as_str().unwrap().contains(reason));
        assert!(waiting(&node).is_empty());
    }

    node.call("submitpackage", &[list(&[&parent, &child])]);
    let result = node.call("submitpackage", &[list(&[&parent, &child_of(&parent, 9_000)])]);
    assert_eq!(result["tx-results"][parent.wtxid().to_string()]["fees"], json!({"base": 0}));
    assert_eq!(result["replaced-transactions"], json!([child.txid()]));
}

#[test]
fn any_unspent_output_shows_a_confirmed_transaction() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let parent = split(&params(), &allocations(&params())[0], 20, 5_000);
    send(&node, &parent);
    for coin in &outputs_of(&parent)[..19] {
        send(&node, &pay_on(&params(), coin, 1_000));
    }
    node.generate(1);

    assert_eq!(node.refusal("sendrawtransaction", &[list(&[&parent])[0].clone()]).0, -27);
}
