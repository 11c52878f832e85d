//! `wallet send --from`: coins under a policy that one person can spend alone.

use serde_json::Value;

use super::partial::{family, held};
use super::support::{Network, Person, TALLY};

/// Checks an amount, less some fees.
#[track_caller]
fn assert_nearly(notches: u64, tally: u64) {
    assert!(notches <= tally * TALLY && notches > tally * TALLY - 5000, "{notches} instead of {tally} TALLY");
}

#[test]
#[ignore = "long"]
fn savings_can_be_spent_after_their_lock() {
    let network = Network::start("savings");
    let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
    network.fund(&alice);
    let opens = network.height() + 10;
    let text = format!("me and after(height {opens})");
    let savings = alice.json(&["policy", "add", "savings", &text])["address"].as_str().unwrap().to_owned();
    alice.json(&["send", &savings, "20", "--yes"]);
    network.mine(1);
    let to = bob.address();
    let pay = ["send", &to, "5", "--from", "savings"];
    let early = alice.error(1, &[&pay[..], &["--yes"]].concat());
    assert!(early.contains(&format!("from block {opens} on")), "{early}");
    network.mine_until(opens - 1);

    let planned = alice.json(&[&pay[..], &["--dry-run"]].concat());
    assert!(planned["hex"].is_string(), "{planned}");
    let asked = alice.error(2, &pay);
    assert!(asked.contains("From savings: me and after") && asked.contains("no terminal"), "{asked}");
    let dear = alice.error(1, &[&pay[..], &["--fee-rate", "2000", "--yes"]].concat());
    assert!(dear.contains("fee rate would be") && dear.contains("--max-fee"), "{dear}");
    let coin = alice.json(&["policy", "coins"])[0]["coin"].clone();
    let coin = format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"]);
    let strange = format!("{}:0", "00".repeat(32));
    assert!(alice.error(1, &[&pay[..], &["--coins", &strange]].concat()).contains("not under this policy"));

    let sent = alice.json(&[&pay[..], &["--coins", &coin, "--yes"]].concat());
    assert_eq!((&sent["fee"], &sent["txid"]), (&sent["size"], &planned["txid"]));
    // While it is unconfirmed it can be cancelled, and the next payment can pay more.
    let cancelled = alice.json(&["cancel", sent["txid"].as_str().unwrap(), "--yes"]);
    assert_eq!((&cancelled["replaces"], bob.json(&["balance"])["pending"].as_u64()), (&sent["txid"], Some(0)));
    network.mine(1);
    let first = alice.json(&[&pay[..], &["--yes"]].concat())["txid"].as_str().unwrap().to_owned();
    let sent = alice.json(&["bump", &first, "--fee-rate", "7", "--yes"]);
    assert_eq!(sent["fee"].as_u64().unwrap(), 7 * sent["size"].as_u64().unwrap());
    network.mine(1);
    assert_eq!(bob.confirmed(), 5 * TALLY);
    // The change returns to the policy.
    let fees = [&cancelled, &sent].map(|sent| sent["fee"].as_u64().unwrap());
    assert_eq!(held(&alice), 15 * TALLY - fees[0] - fees[1]);
    let before = alice.confirmed();
    alice.json(&["send", &to, "1", &alice.address(), "max", "--from", "savings", "--yes"]);
    network.mine(1);
    assert_eq!((held(&alice), bob.confirmed()), (0, 6 * TALLY));
    assert_nearly(alice.confirmed() - before, 14);
    // One payment in, one out: the replaced one is not listed.
    let history = alice.json(&["policy", "history"]);
    let payments: Vec<&Value> = history.as_array().unwrap().iter().map(|payment| &payment["txid"]).collect();
    assert_eq!((payments.len(), payments[1], payments[2]), (4, &sent["txid"], &cancelled["txid"]), "{history}");
    assert!(alice.text(&["transaction", payments[3].as_str().unwrap()]).trim_end().contains("  savings"));
}

/// Pays 20 TALLY to a policy that Alice can spend, and Bob 30 blocks later.
fn estate(network: &Network, alice: &Person, bob: &Person) {
    let text = format!("alice={} or (bob={} and older(30 blocks))", alice.key(), bob.key());
    let address = alice.json(&["policy", "add", "estate", &text])["address"].as_str().unwrap().to_owned();
    bob.json(&["policy", "add", "estate", &text]);
    alice.json(&["send", &address, "20", "--yes"]);
    network.mine(1);
}

#[test]
#[ignore = "long"]
fn owner_and_heir_can_each_spend() {
    let network = Network::start("estate");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    network.fund(&alice);
    estate(&network, &alice, &bob);
    let to = carol.address();
    let pay = |person: &Person, amount| person.json(&["send", &to, amount, "--from", "estate", "--yes"]);
    network.mine(10);
    pay(&alice, "3");
    network.mine(1);
    // Alice has moved the coins, so Bob's time starts again.
    let moved_at = network.height();
    network.mine_until(moved_at + 28);
    let early = bob.error(1, &["send", &to, "3", "--from", "estate", "--yes"]);
    assert!(early.contains(&format!("from block {} on", moved_at + 30)), "{early}");
    network.mine(1);
    let shown = bob.text(&["send", &to, "4", "--from", "estate", "--yes"]);
    assert!(shown.contains("The change goes to this wallet"), "{shown}");
    let sent = shown.trim_end().rsplit(' ').next().unwrap();
    bob.json(&["bump", sent, "--yes"]);
    network.mine(1);
    assert_eq!((carol.confirmed(), held(&bob)), (7 * TALLY, 0));
    assert_nearly(bob.confirmed(), 13);
}

#[test]
fn missing_signers_are_named() {
    let network = Network::start("not alone");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    family([&alice, &bob, &carol], "2 of (alice, bob, carol)");
    let refused = alice.error(1, &["send", &bob.address(), "1", "--from", "family", "--yes"]);
    assert!(refused.contains("missing: 1 of bob, carol") && refused.contains("partial create"), "{refused}");
    let unknown = alice.error(2, &["send", &bob.address(), "1", "--from", "famly", "--yes"]);
    assert!(unknown.contains("no policy called 'famly'") && unknown.contains("policy list"), "{unknown}");
}
