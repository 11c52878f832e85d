//! Files that have the name of a file that a command wants to write: they stay unchanged.

use std::collections::BTreeMap;
use std::fs;

use super::node::MockNode;
use super::run::Home;

const TALLY: u64 = 100_000_000;

/// The endings of the files beside the wallet `savings`.
const ENDINGS: [&str; 5] = [".cache", ".lock", ".tmp", ".light", ".headers"];

#[test]
fn wallets_named_like_side_files_survive() {
    let (home, node) = (Home::new(), MockNode::start("neighbours"));
    for ending in ENDINGS {
        home.create(&format!("savings{ending}"), &node);
    }
    let neighbours = || ENDINGS.map(|ending| fs::read(home.path(&format!("savings{ending}"))).unwrap());
    let before = neighbours();
    let address = home.create("savings", &node);
    node.pay(&address, 10 * TALLY, Some(40), false);
    let run = |arguments: &[&str]| home.run(&[&["--wallet", "savings"], arguments].concat());
    let balance = run(&["balance"]);
    assert!(balance.stderr.starts_with("note: ") && balance.stderr.contains("savings.cache exists"), "{balance:?}");
    assert_eq!(balance.stderr.lines().count(), 1, "{balance:?}");
    for command in [&["address", "--new"][..], &["send", &address, "1", "--yes"], &["label", &address, "rent"]] {
        assert_eq!(run(command).code, 0, "{command:?}");
    }
    assert_eq!(run(&["balance", "--json"]).json()["confirmed"], 0);
    assert_eq!(neighbours(), before);
    for ending in ENDINGS {
        assert_eq!(home.run(&["--wallet", &format!("savings{ending}"), "words", "--yes"]).code, 0);
    }
}

#[test]
fn a_cache_without_a_mark_is_replaced() {
    let (home, node) = (Home::new(), MockNode::start("old cache"));
    let address = home.create("w", &node);
    node.pay(&address, 10 * TALLY, Some(40), false);
    let balance = || home.run(&["--wallet", "w", "balance"]);
    assert_eq!(balance().stdout, balance().stdout);
    // Version 0.1.0 wrote no first line.
    let cache = fs::read(home.path("w.cache")).unwrap();
    let mark = b"tallystick wallet cache\n";
    let old = cache.strip_prefix(mark).unwrap();
    fs::write(home.path("w.cache"), old).unwrap();
    node.ledger().calls.clear();
    assert_eq!(balance().stderr, "");
    let asked_since = node.ledger().calls.iter().filter(|call| *call == "getaddresshistory").count();
    assert_eq!(asked_since, 2, "an old cache saves as much as a new one: the addresses take two calls");
    home.run(&["--wallet", "w", "send", &address, "1", "--yes"]);
    for _ in 0..20 {
        node.mine();
    }
    assert_eq!(balance().stderr, "");
    assert!(fs::read(home.path("w.cache")).unwrap().starts_with(mark));
}

#[test]
fn output_replaces_partial_transactions_only() {
    let (home, node) = (Home::new(), MockNode::start("output"));
    let (alice, bob) = (home.create("alice", &node), home.create("bob", &node));
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let create = |amount: &str, output: &str| {
        home.run(&["--wallet", "alice", "partial", "create", &bob, amount, "--output", output])
    };
    assert_eq!(create("1", "rent").code, 0);
    let partial = fs::read_to_string(home.path("rent")).unwrap();
    fs::write(home.path("mail"), format!("Please sign:\n{partial}")).unwrap();
    fs::write(home.path("damaged"), partial.replacen('0', "1", 1)).unwrap();
    fs::write(home.path("notes"), "x").unwrap();
    fs::create_dir(home.path("folder")).unwrap();
    tally_testing::unix::make_pipe(&home.path("pipe"));
    let contents = || -> BTreeMap<&str, Vec<u8>> {
        ["bob", "alice", "mail", "damaged", "notes"].map(|name| (name, fs::read(home.path(name)).unwrap())).into()
    };
    let before = contents();
    for name in before.keys().chain(&["folder", "pipe"]) {
        for command in [&["create", &bob, "1"][..], &["sign", "rent", "--yes"], &["combine", "rent"]] {
            let arguments = [&["--wallet", "alice", "partial"], command, &["--output", name]].concat();
            home.run(&arguments).fails_with(1, "exists and is not a partially signed transaction alone");
        }
    }
    assert_eq!(contents(), before);
    // A file of the wallet's own is replaced, and so is an empty one, as `mktemp` makes it.
    fs::write(home.path("empty"), "").unwrap();
    for name in ["rent", "empty"] {
        assert_eq!(create("2", name).code, 0);
        let written = fs::read_to_string(home.path(name)).unwrap();
        assert!(written.starts_with("-----BEGIN") && written != partial, "{written}");
    }
}

#[test]
#[cfg(unix)]
fn output_through_a_link_keeps_the_link() {
    let (home, node) = (Home::new(), MockNode::start("link"));
    let (alice, bob) = (home.create("alice", &node), home.create("bob", &node));
    node.pay(&alice, 10 * TALLY, Some(40), false);
    fs::create_dir(home.path("stick")).unwrap();
    fs::write(home.path("stick/rent"), "").unwrap();
    std::os::unix::fs::symlink("stick/rent", home.path("link")).unwrap();
    assert_eq!(home.run(&["--wallet", "alice", "partial", "create", &bob, "1", "--output", "link"]).code, 0);
    assert!(home.path("link").symlink_metadata().unwrap().is_symlink());
    assert!(fs::read_to_string(home.path("stick/rent")).unwrap().starts_with("-----BEGIN"));
}
