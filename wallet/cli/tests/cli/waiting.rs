//! `--wait` ends with 0 only for its own payment in a block, and in time.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tally_wallet_library::files::replace::FileLock;

use super::node::MockNode;
use super::run::{Home, two_wallets};

const TALLY: u64 = 100_000_000;

/// Returns once the wait has begun.
fn start_wait(home: &Home, to: &str, timeout: &str) -> Child {
    let send = ["-w", "alice", "send", to, "1", "--yes", "--wait", "--timeout", timeout];
    let mut child = home.command(&send).spawn().unwrap();
    assert!(BufReader::new(child.stdout.as_mut().unwrap()).lines().any(|line| line.unwrap().starts_with("Sent in")));
    child
}

/// The error of a wait that must fail.
#[track_caller]
fn failure(wait: Child) -> String {
    let output = wait.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(6), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn a_frozen_node_neither_delays_nor_leaves_doubt() {
    let (home, node, alice, bob) = two_wallets("frozen");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let wait = start_wait(&home, &bob, "2");

    let frozen = node.ledger();
    let start = Instant::now();
    failure(wait);
    assert!(start.elapsed() < Duration::from_secs(29), "a call without a limit takes 30 seconds");
    drop(frozen);

    assert_eq!(home.run(&["-w", "alice", "send", &bob, "1", "--yes", "--json"]).json()["order"], 2);
}

#[test]
fn another_order_with_the_same_number_ends_the_wait() {
    let (home, node, alice, bob) = two_wallets("same number");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    fs::copy(home.path("alice"), home.path("copy")).unwrap();
    fs::copy(home.path("alice.toml"), home.path("copy.toml")).unwrap();
    home.run(&["-w", "copy", "send", &bob, "2", "--yes", "--json"]).json();
    node.mine();

    let wait = start_wait(&home, &bob, "600");
    let lock = FileLock::acquire(&home.path("alice"), Duration::from_secs(600)).unwrap();
    fs::rename(home.path("copy"), home.path("alice")).unwrap();
    drop(lock);
    assert!(failure(wait).contains("no longer has that order"));
}

#[test]
fn a_draft_is_printed_but_not_awaited() {
    let (home, node, alice, bob) = two_wallets("draft");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    fs::copy(home.path("alice.toml"), home.path("watcher.toml")).unwrap();
    let key = home.run(&["-w", "alice", "xpub"]).stdout;
    home.run(&["-w", "watcher", "create", "--no-passphrase", "--watch", key.trim(), "--json"]).json();

    let send = ["-w", "watcher", "send", &bob, "1", "--wait", "--dry-run"];
    assert_eq!(home.run(&send).code, 0);
    let outcome = home.run(&send[..6]);
    assert!(outcome.code == 1 && outcome.stdout.contains("-----BEGIN"), "{outcome:?}");
    assert!(outcome.stderr.contains("`wallet --wallet watcher retry 1-"), "{outcome:?}");
}

/// Runs the waiting command's `send` again, and returns what Bob has afterwards.
fn send_again(home: &Home, node: &MockNode, bob: &str) -> u64 {
    node.mine();
    home.run(&["-w", "alice", "send", bob, "1", "--yes", "--json"]).json();
    node.mine();
    home.run(&["-w", "bob", "balance", "--json"]).json()["confirmed"].as_u64().unwrap()
}

#[test]
#[ignore = "long"]
fn a_higher_fee_ends_an_interrupted_waits_doubt() {
    for (signal, command, consent, payments) in [
        (Signal::TERM, "bump", "--yes", 2),
        (Signal::TERM, "speed-up", "--yes", 2),
        (Signal::TERM, "bump", "--dry-run", 1),
        (Signal::KILL, "bump", "--yes", 1),
    ] {
        let (home, node, alice, bob) = two_wallets("interrupted");
        node.pay(&alice, 10 * TALLY, Some(40), false);
        let mut wait = start_wait(&home, &bob, "600");
        kill_process(Pid::from_child(&wait), signal).unwrap();
        wait.wait().unwrap();

        let txid = node.ledger().mempool.keys().next().unwrap().to_string();
        home.run(&["-w", "alice", command, &txid, consent, "--fee-rate", "50", "--json"]).json();
        assert_eq!(send_again(&home, &node, &bob), payments * TALLY, "{signal:?}, {command} {consent}");
    }
}

#[test]
#[ignore = "long"]
fn a_childs_higher_fee_ends_the_parents_doubt() {
    for (command, payments) in [("bump", 2), ("speed-up", 2), ("cancel", 1)] {
        let (home, node, alice, bob) = two_wallets("parent");
        node.pay(&alice, 10 * TALLY, Some(40), false);
        let mut wait = start_wait(&home, &bob, "600");
        kill_process(Pid::from_child(&wait), Signal::TERM).unwrap();
        wait.wait().unwrap();

        let child = home.run(&["-w", "alice", "send", &home.create("carol", &node), "2", "--yes", "--json"]).json();
        let raised = home.run(&["-w", "alice", command, child["txid"].as_str().unwrap(), "--yes", "--fee-rate", "50"]);
        assert_eq!(raised.stdout.contains("Order 1 is sent as"), payments == 2, "{raised:?}");
        assert_eq!(send_again(&home, &node, &bob), payments * TALLY, "{command}");
    }
}

#[test]
fn a_reader_may_leave_after_the_txid() {
    let (home, node, alice, bob) = two_wallets("head");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let mut wait = start_wait(&home, &bob, "600");
    drop(wait.stdout.take());

    node.mine();
    assert!(wait.wait().unwrap().success());
    assert_eq!(send_again(&home, &node, &bob), 2 * TALLY);
}
