//! What a restored wallet finds: addresses behind a gap, which only blocks can close.

use serde_json::{Value, json};
use tally_testing::port::ClosedPort;
use tally_wallet_core::keys::Keychain;
use tally_wallet_core::ledger::{ChangeSet, RESTORE_GAP};
use tally_wallet_library::files::wallet_file::Closed;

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

/// Marks Alice's first addresses as given out.
fn give_out(home: &Home, count: u32) {
    let mut file = Closed::read(&home.path("alice")).unwrap().open(None).unwrap();
    file.update(&ChangeSet::revealed(Keychain::Receive, count)).unwrap();
}

/// Pays 1 TALLY to each of Alice's addresses that follows this many given ones.
fn pay_far(home: &Home, node: &MockNode, counts: &[u32]) {
    for count in counts {
        give_out(home, *count);
        let address = run(home, "alice", &["address", "--new"]).json();
        node.pay(address["address"].as_str().unwrap(), TALLY, Some(40), false);
    }
}

#[test]
#[ignore = "long"]
fn the_first_search_looks_beyond_unpaid_requests() {
    let (home, node, ..) = two_wallets("requests");
    pay_far(&home, &node, &[24, 1024]);

    let restored = restore(&home, &node, "again", &[]);
    assert_eq!((restored.code, restored.stderr.as_str()), (0, ""));
    assert_eq!(confirmed(&home, "again"), 2 * TALLY);

    let xpub = run(&home, "alice", &["xpub"]).json()["xpub"].as_str().unwrap().to_owned();
    let create = ["create", "--watch", &xpub, "--no-passphrase", "--network", "network.toml", "--rpc", &node.url()];
    run(&home, "watch", &[&create[..], &["--cookie", "cookie"]].concat()).json();
    assert_eq!(confirmed(&home, "watch"), 2 * TALLY);

    let swept = run(&home, "bob", &["sweep", "--words-file", "words", "--dry-run"]).json();
    assert_eq!(swept["amount"].as_u64().unwrap() + swept["fee"].as_u64().unwrap(), 2 * TALLY);
}

#[test]
fn a_copy_finds_payments_beyond_unpaid_requests() {
    let (home, node, ..) = two_wallets("copy");
    std::fs::copy(home.path("alice"), home.path("copy")).unwrap();
    std::fs::copy(home.path("alice.toml"), home.path("copy.toml")).unwrap();

    pay_far(&home, &node, &[RESTORE_GAP - 1]);
    assert_eq!(confirmed(&home, "copy"), TALLY);
}

#[test]
fn the_first_search_waits_for_a_node_and_ends() {
    let (home, node, ..) = two_wallets("offline");
    pay_far(&home, &node, &[24]);

    std::fs::write(home.path("words"), home.run(&["--wallet", "alice", "words", "--yes"]).stdout).unwrap();
    let closed = ClosedPort::hold();
    let command = ["restore", "--words-file", "words", "--no-passphrase", "--network", "network.toml"];
    let offline = run(&home, "again", &[&command[..], &["--rpc", &closed.url()]].concat());
    assert_eq!(offline.json()["synced"], false);

    std::fs::copy(home.path("alice.toml"), home.path("again.toml")).unwrap();
    assert_eq!(confirmed(&home, "again"), TALLY);

    // A later sync asks as little as that of the original.
    let calls_of = |wallet| {
        node.ledger().calls.clear();
        confirmed(&home, wallet);
        node.ledger().calls.len()
    };
    calls_of("alice");
    assert_eq!(calls_of("again"), calls_of("alice"));
}

#[test]
#[ignore = "long"]
fn a_payment_that_never_confirmed_closes_no_gap() {
    let (home, node, _, bob) = two_wallets("gap");
    node.pay(&bob, 10 * TALLY, Some(40), false);
    let new = || run(&home, "alice", &["address", "--new"]);
    let address = |outcome: &Outcome| outcome.json()["address"].as_str().unwrap().to_owned();
    give_out(&home, RESTORE_GAP - 2);
    let last = address(&new());
    let sent = run(&home, "bob", &["send", &last, "1", "--yes"]).json();
    assert_eq!(run(&home, "alice", &["balance"]).json()["pending"], TALLY);
    run(&home, "bob", &["cancel", sent["txid"].as_str().unwrap(), "--yes"]).json();
    assert!(run(&home, "alice", &["balance"]).stderr.contains("of 1.00000000 TALLY is lost"));
    assert_eq!(new().stderr, "", "the last within the gap");
    let beyond = new();
    assert!(beyond.stderr.contains("warning: 1000 addresses before this one are unused"), "{beyond:?}");
    node.pay(&address(&beyond), 50 * TALLY, Some(60), false);
    let balance = run(&home, "alice", &["balance"]);
    assert_eq!(balance.json()["confirmed"], 50 * TALLY);
    assert!(balance.stderr.contains("would not find 50.00000000 TALLY"), "{balance:?}");
    let short = restore(&home, &node, "short", &[]);
    assert!(short.stderr.contains("note: no payment to this wallet was found"), "{short:?}");
    let far = restore(&home, &node, "far", &["--gap", "1001"]).stderr;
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
