//! Waiting payments that the payer or the receiver changes: replace-by-fee, child pays for parent, and cancelling.

use std::time::Duration;

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_system::network::{Net, until};

const TALLY: u64 = 100_000_000;

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

fn text(value: &Value) -> &str {
    value.as_str().expect("text")
}

fn address(net: &Net, person: &str) -> String {
    text(&net.wallet(person, &["address"])["address"]).to_owned()
}

/// Waits until exactly these payments are in the mempools of both nodes, and mines a block.
#[track_caller]
fn mine(net: &Net, waiting: &[&Value]) {
    let mut expected: Vec<&str> = waiting.iter().map(|sent| text(&sent["txid"])).collect();
    expected.sort_unstable();
    for node in 0..2 {
        until("the mempool holds what it should", || {
            let ids = net.client(node).mempool_ids().expect("an answer");
            let mut ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
            ids.sort_unstable();
            (ids == expected).then_some(())
        });
    }
    // An address without an owner, so that the reward does not change the balances below.
    let params = tally_primitives::params::Params::from_toml(
        &std::fs::read_to_string(net.layout.network_file()).expect("a network file"),
    );
    let prefix = params.expect("valid").address_prefix;
    let nobody = Address::new(prefix, tally_primitives::hash::LockHash::from_bytes([9; 32]));
    let block = net.client(0).generate_one(Duration::from_secs(100), &nobody).expect("an answer");
    let block = block.expect("found in time");
    until("both nodes have the block", || {
        (0..2).all(|node| net.client(node).best_block_hash().expect("an answer") == block).then_some(())
    });
}

#[test]
fn changed_payments_are_confirmed() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    let balance = |person: &str| net.wallet(person, &["balance"]);
    let settled = |confirmed: u64| json!({ "confirmed": confirmed, "pending": 0, "immature": 0, "spendable": confirmed, "frozen": 0 });

    let sent = net.wallet("alice", &["send", &address(&net, "bob"), "1", "--yes"]);
    let bumped = net.wallet("alice", &["bump", text(&sent["txid"]), "--yes"]);
    assert_eq!(bumped["replaces"], sent["txid"]);
    // The lowest fee that a node accepts for a replacement: the old fee, and one notch for each byte.
    assert_eq!(number(&bumped["fee"]), number(&sent["fee"]) + number(&bumped["size"]));
    mine(&net, &[&bumped]);
    let (mut alice, mut bob) = (999 * TALLY - number(&bumped["fee"]), 1001 * TALLY);
    assert_eq!((balance("alice"), balance("bob")), (settled(alice), settled(bob)));

    let sent = net.wallet("alice", &["send", &address(&net, "bob"), "2", "--yes"]);
    until("bob's node has the payment", || (balance("bob")["pending"] == 2 * TALLY).then_some(()));
    let child = net.wallet("bob", &["speed-up", text(&sent["txid"]), "--fee-rate", "10", "--yes"]);
    let together = number(&sent["size"]) + number(&child["size"]);
    assert_eq!(number(&sent["fee"]) + number(&child["fee"]), 10 * together);
    mine(&net, &[&sent, &child]);
    alice -= 2 * TALLY + number(&sent["fee"]);
    bob += 2 * TALLY - number(&child["fee"]);
    assert_eq!((balance("alice"), balance("bob")), (settled(alice), settled(bob)));

    let sent = net.wallet("alice", &["send", &address(&net, "bob"), "3", "--yes"]);
    let cancelled = net.wallet("alice", &["cancel", text(&sent["txid"]), "--yes"]);
    mine(&net, &[&cancelled]);
    alice -= number(&cancelled["fee"]);
    assert_eq!((balance("alice"), balance("bob")), (settled(alice), settled(bob)));
}
