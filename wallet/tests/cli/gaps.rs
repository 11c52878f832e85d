//! What a restored wallet finds: addresses behind a gap that only blocks can close.

use serde_json::{Value, json};

use super::node::MockNode;
use super::run::{Home, Outcome, two_wallets};

const TALLY: u64 = 100_000_000;

fn run(home: &Home, wallet: &str, arguments: &[&str]) -> Outcome {
    home.run(&[&["--wallet", wallet, "--json"], arguments].concat())
}

fn confirmed(home: &Home, wallet: &str) -> u64 {
    run(home, wallet, &["balance"]).json()["confirmed"].as_u64().unwrap()
}

/// Restores Alice's words to another file, with more options.
fn restore(home: &Home, node: &MockNode, name: &str, options: &[&str]) -> Outcome {
    let words = home.run(&["--wallet", "alice", "words", "--yes"]).stdout;
    std::fs::write(home.path("words"), words).unwrap();
    let (url, command) =
        (node.url(), ["restore", "--words-file", "words", "--no-passphrase", "--network", "network.toml"]);
    run(home, name, &[&command[..], &["--rpc", &url, "--cookie", "cookie"], options].concat())
}

#[test]
#[ignore = "long"]
fn restore_finds_change_of_cancelled_payments() {
    let (home, node, alice, bob) = two_wallets("cancelled");
    for _ in 0..20 {
        node.pay(&alice, 10 * TALLY, Some(40), false);
    }
    let pay = |_| run(&home, "alice", &["send", &bob, "6", "--yes"]).json()["txid"].as_str().unwrap().to_owned();
    let payments: Vec<String> = (0..20).map(pay).collect();
    for txid in payments {
        run(&home, "alice", &["cancel", &txid, "--yes"]).json();
    }
    node.mine();
    let held = confirmed(&home, "alice");
    assert!(held > 19_999 * TALLY / 100, "{held}");
    assert_eq!(restore(&home, &node, "again", &[]).code, 0);
    assert_eq!(confirmed(&home, "again"), held);
    let xpub = run(&home, "alice", &["xpub"]).json()["xpub"].as_str().unwrap().to_owned();
    let create = ["create", "--watch", &xpub, "--no-passphrase", "--network", "network.toml", "--rpc", &node.url()];
    run(&home, "watch", &[&create[..], &["--cookie", "cookie"]].concat()).json();
    assert_eq!(confirmed(&home, "watch"), held);
}

#[test]
#[ignore = "long"]
fn a_payment_that_never_confirmed_closes_no_gap() {
    let (home, node, _, bob) = two_wallets("gap");
    node.pay(&bob, 10 * TALLY, Some(40), false);
    let new = || run(&home, "alice", &["address", "--new"]);
    let address = |outcome: &Outcome| outcome.json()["address"].as_str().unwrap().to_owned();
    let mut last = String::new();
    for _ in 0..18 {
        last = address(&new());
    }
    let sent = run(&home, "bob", &["send", &last, "1", "--yes"]).json();
    assert_eq!(run(&home, "alice", &["balance"]).json()["pending"], TALLY);
    run(&home, "bob", &["cancel", sent["txid"].as_str().unwrap(), "--yes"]).json();
    assert!(run(&home, "alice", &["balance"]).stderr.contains("of 1.00000000 TALLY is lost"));
    assert_eq!(new().stderr, "", "the twentieth");
    new();
    let beyond = new();
    assert!(beyond.stderr.contains("warning: 20 addresses before this one are unused"), "{beyond:?}");
    node.pay(&address(&beyond), 50 * TALLY, Some(60), false);
    let balance = run(&home, "alice", &["balance"]);
    assert_eq!(balance.json()["confirmed"], 50 * TALLY);
    assert!(balance.stderr.contains("would not find 50.00000000 TALLY"), "{balance:?}");
    let short = restore(&home, &node, "short", &[]);
    assert!(short.stderr.contains("note: no payment to this wallet was found"), "{short:?}");
    assert_eq!(confirmed(&home, "short"), 0);
    let far = restore(&home, &node, "far", &["--gap", "22"]).stderr;
    assert!(far.starts_with("warning: this address was given out before") && far.lines().count() == 1, "{far}");
    assert_eq!(confirmed(&home, "far"), 50 * TALLY);
    restore(&home, &node, "odd", &["--gap", "19"]).fails_with(2, "19 is not in 20..=100000");
}

#[test]
fn an_old_file_gives_out_no_used_address() {
    let (home, node, alice, _) = two_wallets("old");
    let old = std::fs::read(home.path("alice")).unwrap();
    node.pay(&alice, TALLY, Some(40), false);
    assert_eq!(confirmed(&home, "alice"), TALLY);
    std::fs::write(home.path("alice"), old).unwrap();
    let next = run(&home, "alice", &["address"]).json();
    assert_ne!(next, json!({"address": alice}));
    assert_eq!(run(&home, "alice", &["addresses"]).json()[0]["used"], Value::Bool(true));
}
