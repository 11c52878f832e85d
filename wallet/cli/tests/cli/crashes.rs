//! `kill -9` before and after every step that touches the disk.

use std::fs;

use tally_testing::skip;
use tally_wallet_library::files::failpoint;
use tally_wallet_library::files::failpoint::NAMES;

use super::node::MockNode;
use super::run::Home;

const TALLY: u64 = 100_000_000;

/// Kills `command` at every failure point, one after the other, until it completes. `check` looks at the files after each. Returns the number of
/// kills.
fn kill_everywhere(home: &Home, mut command: impl FnMut() -> Vec<String>, mut check: impl FnMut(&str)) -> usize {
    let mut kills = 0;
    for name in NAMES {
        for visit in 1.. {
            let point = format!("{name}@{visit}");
            let arguments = command();
            let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
            let was_killed = home.run_killed_at(&point, &arguments);
            check(&point);
            if !was_killed {
                break;
            }
            kills += 1;
        }
    }
    kills
}

/// The next process that writes removes the half-written files of a killed one.
fn assert_no_litter(home: &Home) {
    let names = fs::read_dir(home.directory.path()).unwrap().map(|entry| entry.unwrap().file_name());
    let litter: Vec<_> = names.filter(|name| name.to_string_lossy().ends_with(".tmp")).collect();
    assert!(litter.is_empty(), "{litter:?}");
}

fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}

#[test]
fn a_crash_leaves_a_whole_wallet_or_none() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node) = (Home::new(), MockNode::start("create"));
    fs::write(home.path("network.toml"), node.params().to_toml()).unwrap();
    let kills = kill_everywhere(
        &home,
        || words("--wallet w create --network network.toml --no-passphrase"),
        |point| {
            if home.path("w").exists() {
                // The settings exist as well, or the network would not be found.
                let address = home.run(&["--wallet", "w", "--rpc", &node.url(), "--cookie", "none", "address"]);
                assert!(address.stdout.starts_with("dtally1"), "{point}: {address:?}");
                assert_eq!(home.run(&["--wallet", "w", "words", "--yes"]).stdout.split(' ').count(), 12, "{point}");
                fs::remove_file(home.path("w")).unwrap();
            }
            let _ = fs::remove_file(home.path("w.toml"));
        },
    );
    assert!(kills >= 12, "{kills} kills: settings and wallet have six points each");
    assert_no_litter(&home);
}

#[test]
#[ignore = "long"]
fn saved_labels_survive_crashes() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node) = (Home::new(), MockNode::start("label"));
    let address = home.create("w", &node);
    let backup = home.run(&["--wallet", "w", "words", "--yes"]).stdout;
    let label = || {
        let addresses = home.run(&["--wallet", "w", "addresses", "--json"]).json();
        addresses[0]["label"].as_str().unwrap_or_default().to_owned()
    };
    let (mut number, mut before) = (0, String::new());
    let kills = kill_everywhere(
        &home,
        || {
            number += 1;
            before = label();
            words(&format!("--wallet w label {address} note-{number}"))
        },
        |point| {
            let now = label();
            let is_number = now.strip_prefix("note-").is_some_and(|number| number.parse::<u32>().is_ok());
            assert!(is_number || now.is_empty(), "{point}: {now}");
            assert_eq!(home.run(&["--wallet", "w", "words", "--yes"]).stdout, backup, "{point}");
        },
    );
    assert_eq!(kills, 6);
    assert_no_litter(&home);
    assert_eq!(label(), format!("note-{number}"));
}

#[test]
#[ignore = "long"]
fn a_payment_is_known_however_the_program_ended() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node) = (Home::new(), MockNode::start("send"));
    let alice = home.create("alice", &node);
    let bob = home.create("bob", &node);
    for _ in 0..40 {
        node.pay(&alice, 2 * TALLY, Some(40), false);
    }
    let kills = kill_everywhere(
        &home,
        || words(&format!("--wallet alice send {bob} 1 --yes")),
        |point| {
            // A payment that was written down is sent by the next command. Every payment is in the history, and is sent again if the node forgets it.
            assert_eq!(home.run(&["--wallet", "alice", "balance"]).code, 0);
            let taken = node.ledger().mempool.len();
            let history = || home.run(&["--wallet", "alice", "history", "--json"]).json();
            let outgoing = |history: &serde_json::Value| {
                history.as_array().unwrap().iter().filter(|entry| entry["net"].as_i64().unwrap() < 0).count()
            };
            assert_eq!(outgoing(&history()), taken, "{point}");
            node.forget();
            assert_eq!(outgoing(&history()), taken, "{point}: after the node forgot everything");
            assert_eq!(node.ledger().mempool.len(), taken, "{point}");
        },
    );
    assert!(kills >= 7, "{kills} kills");
}
