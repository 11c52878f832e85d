//! Creating and restoring wallets.

use std::fs;

use serde_json::{Value, json};
use tally_primitives::params::{Allocation, Params};
use tally_primitives::units::Amount;
use tally_testing::{isolated, skip};

use super::node::MockNode;
use super::run::Home;

#[test]
fn words_restore_balance_and_history() {
    let (home, node) = (Home::new(), MockNode::start("restore"));
    let address = home.create("old", &node);
    node.pay(&address, 500_000, Some(40), false);
    let second = home.run(&["--wallet", "old", "address"]).stdout.trim().to_owned();
    node.pay(&second, 600_000, Some(41), false);
    home.run(&["--wallet", "old", "send", &second, "0.001", "--yes"]).json_free();
    let words = home.run(&["--wallet", "old", "words", "--yes", "--json"]).json()["words"].as_str().unwrap().to_owned();

    fs::create_dir(home.path("elsewhere")).unwrap();
    let restored = home.restore("elsewhere/new", &node, &format!("{}\n", words.to_uppercase()));
    let next = home.run(&["--wallet", "old", "address", "--json"]).json();
    assert_eq!(restored.json()["address"], next["address"], "the first unused one is found");
    for command in ["balance", "history", "coins"] {
        let old = home.run(&["--wallet", "old", "--json", command]).json();
        let new = home.run(&["--wallet", "elsewhere/new", "--json", command]).json();
        assert_eq!(old, new, "{command}");
    }
}

impl super::run::Outcome {
    #[track_caller]
    fn json_free(&self) {
        assert_eq!(self.code, 0, "{self:?}");
    }
}

#[test]
fn wrong_words_are_refused_and_not_shown() {
    let home = Home::new();
    let restore = ["--wallet", "w", "restore", "--words-file", "-", "--network", "devnet", "--no-passphrase"];
    let cases = [
        ("", "12, 15, 18, 21 or 24 words, not 0"),
        ("abandon abandon abandon", "not 3"),
        ("secretword abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about", "word 1"),
        ("abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon", "checksum"),
    ];
    for (words, message) in cases {
        let outcome = home.run_with_input(&restore, words);
        outcome.fails_with(2, message);
        assert!(!outcome.stderr.contains("secretword"));
    }
    assert!(!home.path("w").exists());
    home.run(&restore[..3]).fails_with(2, "no terminal to ask for the recovery phrase");
}

#[test]
fn creating_shows_the_words_once_and_overwrites_nothing() {
    let home = Home::new();
    let create = ["--wallet", "sub/dir/w", "create", "--network", "devnet", "--no-passphrase", "--words", "24"];
    let created = home.run(&create);
    assert_eq!(created.code, 0, "{created:?}");
    let words = home.run(&["--wallet", "sub/dir/w", "words", "--yes"]).stdout;
    assert_eq!(words.split_whitespace().count(), 24);
    let shown = created.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    for (number, word) in (1..).zip(words.split_whitespace()) {
        assert!(shown.contains(&format!("{number} {word}")), "{shown}");
    }
    assert!(created.stdout.contains("dtally1"));
    let before = fs::read(home.path("sub/dir/w")).unwrap();
    home.run(&create).fails_with(1, "exists already");
    assert_eq!(fs::read(home.path("sub/dir/w")).unwrap(), before);
    home.run(&["--wallet", "other", "create", "--network", "devnet"]).fails_with(2, "--no-passphrase");
    // An empty variable counts as none.
    let empty = home.run_with_passphrase(&["--wallet", "other", "create", "--network", "devnet"], "");
    empty.fails_with(2, "set TALLY_PASSPHRASE");
    assert!(!home.path("other").exists());
}

#[test]
fn a_network_file_may_gain_allocations_later() {
    let (home, node) = (Home::new(), MockNode::start("allocations"));
    let address = home.create("w", &node);
    let with_allocation = Params {
        allocations: vec![Allocation { address: address.parse().unwrap(), value: Amount::from_notches(100) }],
        ..node.params()
    };
    assert_ne!(with_allocation.genesis_hash(), node.params().genesis_hash());
    fs::write(home.path("network.toml"), with_allocation.to_toml()).unwrap();
    // The node still has the old genesis, which is another network now.
    home.run(&["--wallet", "w", "balance"]).fails_with(1, "is on another network");
    // A program has put a place where the word may be parted into the message, which nobody sees.
    let message = node.params().genesis_message.replace("tions", "\u{ad}tions");
    fs::write(home.path("network.toml"), Params { genesis_message: message, ..node.params() }.to_toml()).unwrap();
    home.run(&["--wallet", "w", "balance"]).fails_with(1, "t (U+0074) where this network file has U+00AD");
    fs::write(home.path("network.toml"), node.params().to_toml()).unwrap();
    assert_eq!(home.run(&["--wallet", "w", "balance", "--json"]).json()["confirmed"], 0);
    home.run(&["--wallet", "w", "--network", "mainnet", "balance"]).fails_with(1, "the wallet is for play");
}

#[test]
fn a_new_wallet_warns_of_two_networks_with_one_genesis_block() {
    let home = Home::new();
    for name in ["first", "second"] {
        let params = Params { name: name.to_owned(), genesis_message: "Monday".to_owned(), ..Params::devnet() };
        fs::write(home.path(&format!("{name}.toml")), params.to_toml()).unwrap();
    }
    let created = home.run(&["--wallet", "w", "--network", "second.toml", "create", "--no-passphrase"]);
    assert!(created.code == 0 && created.stderr.contains("first.toml"), "{created:?}");
    assert!(created.stderr.contains("genesis_message"), "{created:?}");
}

#[test]
fn files_of_version_0_1_0_are_upgraded() {
    let home = Home::new();
    let files = [
        ("plain", include_str!("../vectors/version-1.wallet"), ""),
        ("encrypted", include_str!("../vectors/version-1-encrypted.wallet"), "correct horse"),
    ];
    for (name, text, passphrase) in files {
        fs::write(home.path(name), text).unwrap();
        let run = |arguments: &[&str]| home.run_with_passphrase(&[&["--wallet", name], arguments].concat(), passphrase);
        assert!(run(&["words", "--yes"]).stdout.starts_with("abandon abandon"), "{name}");
        let first = run(&["address"]).stdout;
        assert!(first.starts_with("dtally1qcgelmx3r8gssg0834g6t7vweapedqvfwhlzs2rswlxs7k70mlxvq5fylld"), "{first}");
        assert_eq!(run(&["label", first.trim(), "old"]).code, 0);
        assert!(fs::read_to_string(home.path(name)).unwrap().contains("\"version\": 7"));
        assert_eq!(run(&["receive", "--label", "old"]).stdout, format!("{first}Label   old\n"));
    }
    // The cost of a passphrase stays the same until the passphrase changes.
    let lanes = || {
        let file: Value = serde_json::from_str(&fs::read_to_string(home.path("encrypted")).unwrap()).unwrap();
        file["encryption"]["lanes"].as_u64()
    };
    assert_eq!(lanes(), Some(1));
    fs::write(home.path("new"), "battery staple").unwrap();
    let change = ["--wallet", "encrypted", "passphrase", "--new-passphrase-file", "new"];
    assert_eq!(home.run_with_passphrase(&change, "correct horse").code, 0);
    assert_eq!(lanes(), Some(4));
    assert_eq!(home.run_with_passphrase(&["--wallet", "encrypted", "address"], "battery staple").code, 0);
}

#[test]
fn paths_through_a_link_become_relative() {
    let home = Home::new();
    let node = MockNode::start("link");
    home.create("first", &node);
    std::os::unix::fs::symlink(".", home.path("link")).unwrap();

    let cookie = home.path("link/cookie");
    let options = ["--network", "network.toml", "--rpc", &node.url(), "--cookie", cookie.to_str().unwrap()];
    assert_eq!(home.run(&[&["--wallet", "w", "create", "--no-passphrase"], &options[..]].concat()).code, 0);
    let config = fs::read_to_string(home.path("w.toml")).unwrap();
    assert!(config.contains("cookie = \"cookie\""), "{config}");
}

#[test]
fn the_whole_directory_can_move() {
    let (home, node) = (Home::new(), MockNode::start("move"));
    home.create("w", &node);
    let config = fs::read_to_string(home.path("w.toml")).unwrap();
    assert!(config.contains("network = \"network.toml\"") && config.contains("cookie = \"cookie\""), "{config}");
    fs::create_dir(home.path("moved")).unwrap();
    for name in ["w", "w.toml", "network.toml", "cookie"] {
        fs::rename(home.path(name), home.path("moved").join(name)).unwrap();
    }
    assert_eq!(home.run(&["--wallet", "moved/w", "balance", "--json"]).json()["pending"], 0);
    // The environment names the wallet as well as the argument does.
    let outcome = super::run::finish(home.command(&["balance", "--json"]).env("TALLY_WALLET", "moved/w"), "");
    assert_eq!(outcome.json(), json!({"confirmed": 0, "pending": 0, "immature": 0, "spendable": 0, "frozen": 0}));
}

#[test]
#[ignore = "long"]
fn a_file_in_use_says_by_whom() {
    let (home, node) = (Home::new(), MockNode::start("lock"));
    let address = home.create("w", &node);
    node.pay(&address, 500_000, Some(40), false);
    // A payment holds this lock while it waits for the owner's consent.
    let held =
        tally_wallet_library::files::replace::FileLock::acquire(&home.path("w"), std::time::Duration::ZERO).unwrap();
    let outcome = home.run(&["--wallet", "w", "send", &address, "0.001", "--yes"]);
    outcome.fails_with(1, &format!("is in use by another wallet process (process {})", std::process::id()));
    // Commands that only read still work.
    assert_eq!(home.run(&["--wallet", "w", "balance", "--json"]).json()["confirmed"], 500_000);
    drop(held);
    assert_eq!(home.run(&["--wallet", "w", "send", &address, "0.001", "--yes"]).code, 0);
}

#[test]
#[cfg(unix)]
fn bash_completes_file_names_with_spaces() {
    if skip::without_tools(&["bash"]) {
        return;
    }

    let home = Home::new();
    fs::write(home.path("completions"), home.run(&["completions", "bash"]).stdout).unwrap();
    for name in ["My first wallet", "My second wallet"] {
        fs::write(home.path(name), "").unwrap();
    }
    // As bash calls it, but `compopt` works only while somebody types. The old bash of macOS does not have it.
    let script = "compopt() { echo \"$@\"; }; . ./completions; COMP_WORDS=(wallet --wallet My); COMP_CWORD=2; \
                  ((BASH_VERSINFO >= 4)) || compopt -o filenames; \
                  _wallet wallet My --wallet; printf '%s\\n' \"${COMPREPLY[@]}\" | sort";
    let output = isolated::command("bash").args(["-c", script]).current_dir(home.directory.path()).output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    assert_eq!(text, "-o filenames\nMy first wallet\nMy second wallet\n");
}
