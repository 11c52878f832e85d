//! The wallet file forgets the transaction of a merge early, and no payment suffers from that.

use std::fs;

use serde_json::{Value, json};

use super::fees::pay;
use super::replacing::run_at;
use super::resending::assert_only_sent_again;
use super::support::{Network, Person, TALLY, alice_and_bob};

const DEPTH: u32 = 3;

/// Bob has merged 60 coins, and his file has shrunk again.
fn merge() -> (Network, Person, Person) {
    let (network, alice, bob) = alice_and_bob(1);
    let table = alice.receive("table", &format!("{},0.5\n", bob.address()).repeat(60));
    pay(&alice, &["send", "--from-csv", &table]);
    network.mine(1);
    bob.text(&["coins", "merge", "--yes"]);

    let [before, after] = [DEPTH - 1, 1].map(|blocks| {
        network.mine(blocks);
        assert_eq!(bob.run(&["balance"]).stderr, "");
        assert_eq!(bob.json(&["orders"])[0]["status"], "paid");
        fs::metadata(&bob.file).unwrap().len()
    });
    assert!(after < before / 10, "{after} of {before} bytes");
    (network, alice, bob)
}

#[test]
#[ignore = "long"]
fn a_forgotten_merge_settles() {
    let (network, _, bob) = merge();
    network.mine(100);
    assert!(bob.text(&["retry", "1"]).contains("finished and paid"));
}

#[test]
fn a_forgotten_merge_survives_a_reorg() {
    let (mut network, _, bob) = merge();
    (0..DEPTH).for_each(|_| network.undo_block());
    (0..=DEPTH).for_each(|_| network.mine_only(&[]));
    network.lose_mempool();

    assert_only_sent_again(&bob.run(&["balance"]).stderr);
    network.mine(1);
    assert_eq!(bob.json(&["coins"]).as_array().unwrap().len(), 1);
}

/// A node that has only the blocks before the merge, and then others.
fn other_branch(network: &Network) -> Network {
    let other = Network::start("payments");
    for height in 1..=network.height() - u64::from(DEPTH) {
        let hash: Value = network.client.call("getblockhash", vec![json!(height)]).unwrap();
        let block: Value = network.client.call("getblock", vec![hash, json!(0)]).unwrap();
        other.client.call::<Value>("submitblock", vec![block]).unwrap();
    }
    other.mine(DEPTH + 1);
    other
}

#[test]
#[ignore = "long"]
fn a_payment_keeps_the_merge_that_it_spends() {
    let (network, alice, bob) = merge();
    let payment = pay(&bob, &["send", &alice.address(), "1"]);
    bob.text(&["balance"]);

    let other = other_branch(&network);
    run_at(&other, &bob, &["balance"]);
    assert!(other.mempool().contains(&payment));
}

#[test]
fn a_merge_that_no_node_has_frees_its_coins() {
    let (network, _, bob) = merge();
    let other = other_branch(&network);

    let shown = run_at(&other, &bob, &["balance"]);
    assert!(shown.stderr.contains("has left the chain") && !shown.stderr.contains("warning"), "{shown:?}");
    assert_eq!(serde_json::from_str::<Value>(&shown.stdout).unwrap()["spendable"], 30 * TALLY);
    assert_eq!(run_at(&other, &bob, &["orders"]).stdout.trim(), "[]");
}
