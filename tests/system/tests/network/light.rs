//! A light wallet, which trusts no node, with real nodes as its peers.

use serde_json::Value;
use tally_system::network::{Net, nodes, until};

#[test]
fn light_mode_agrees_with_a_node() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--spacing", "1"]);
    until("some blocks", || (net.client(0).block_count().expect("an answer").get() >= 3).then_some(()));
    let peers: Vec<&str> = nodes(&net.report).iter().filter_map(|node| node["listen"].as_str()).collect();
    let light = |person: &str, arguments: &[&str]| {
        net.wallet(person, &[arguments, &["--light", peers[0], "--light", peers[1]]].concat())
    };
    assert_eq!(light("alice", &["balance"]), net.wallet("alice", &["balance"]));

    let bob = light("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let sent = light("alice", &["send", &bob, "12.5", "--yes"]);
    // In light mode, Bob's wallet sees the payment at the latest when a block contains it.
    until("the payment is confirmed", || {
        let history = light("bob", &["history"]);
        let entry = history.as_array()?.iter().find(|entry| entry["txid"] == sent["txid"])?.clone();
        (entry["confirmations"].as_u64()? > 0 && entry["net"] == 1_250_000_000).then_some(())
    });
    let without_time = |mut entries: Value| {
        // There may be new blocks between two questions. Only a node knows when a block arrived.
        for entry in entries.as_array_mut().expect("a list") {
            entry.as_object_mut().expect("an entry").retain(|field, _| field != "confirmations" && field != "time");
        }
        entries
    };
    for person in ["alice", "bob"] {
        for what in ["history", "coins"] {
            // A reorganisation may replace the last block between two questions.
            until(&format!("{person}'s {what} are the same both ways"), || {
                let (ours, told) = (light(person, &[what]), net.wallet(person, &[what]));
                (without_time(ours) == without_time(told)).then_some(())
            });
        }
    }
}
