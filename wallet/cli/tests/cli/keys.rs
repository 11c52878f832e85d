//! Extensions of the words, watch-only wallets, and passphrases of the file.

use std::fs;

use serde_json::json;

use super::node::MockNode;
use super::run::{Home, finish, text};

const TALLY: u64 = 100_000_000;
const ABANDON: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

#[test]
#[ignore = "long"]
fn a_watch_only_wallet_signs_nothing() {
    let (home, node) = (Home::new(), MockNode::start("watch"));
    let alice = home.create("alice", &node);
    node.pay(&alice, 10 * TALLY, Some(40), false);
    home.run(&["--wallet", "alice", "--json", "send", &alice, "1", "--yes"]).json();
    let xpub = home.run(&["--wallet", "alice", "--json", "xpub"]).json();
    assert_eq!(xpub["path"], "m/86'/1'/0'");
    let xpub = xpub["xpub"].as_str().unwrap().to_owned();
    assert!(xpub.starts_with("tpub"), "{xpub}");
    let (url, cookie) = (node.url(), text(&home.path("cookie")));
    let create = |name: &str, network: &str, key: &str| {
        let place = ["--wallet", name, "--network", network, "--rpc", &url, "--cookie", &cookie];
        home.run(&[&place[..], &["create", "--no-passphrase", "--json", "--watch", key]].concat())
    };
    let created = create("watch", "network.toml", &xpub).json();
    assert_eq!(created["words"], serde_json::Value::Null);
    for command in [&["address"][..], &["balance"], &["history"], &["coins"], &["addresses", "--change"], &["xpub"]] {
        let run = |wallet| home.run(&[&["--wallet", wallet, "--json"], command].concat()).json();
        assert_eq!(run("watch"), run("alice"), "{command:?}");
    }
    let only_watches = "this wallet is watch-only";
    home.run(&["--wallet", "watch", "words", "--yes"]).fails_with(1, only_watches);
    home.run(&["--wallet", "watch", "sign-message", &alice, "x"]).fails_with(1, only_watches);
    // A payment can still be planned, for another wallet to sign.
    let planned = home.run(&["--wallet", "watch", "--json", "send", &alice, "1", "--yes"]).json();
    assert_eq!(planned["signed"], false);
    assert!(planned["hex"].as_str().unwrap().len() < 2 * 260, "{planned}");
    assert_eq!(node.ledger().mempool.len(), 1);
    fs::write(home.path("planned"), planned["partial"].as_str().unwrap()).unwrap();
    assert_eq!(home.run(&["--wallet", "alice", "sign", "planned", "--yes", "--output", "signed"]).code, 0);
    let sent = home.run(&["--wallet", "watch", "--json", "broadcast", "signed"]).json();
    assert_eq!(sent["txid"], planned["txid"]);
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn only_an_accounts_public_key_is_watched() {
    let home = Home::new();
    let vectors: Vec<Vec<&str>> =
        include_str!("../vectors/bip32.txt").lines().skip(2).map(|line| line.split(" | ").collect()).collect();
    let at = |path: &str, field: usize| vectors.iter().find(|row| row[1] == path).unwrap()[field];
    let create = |network: &str, key: &str| {
        home.run(&["--wallet", "w", "create", "--network", network, "--no-passphrase", "--watch", key])
    };
    let account = at("m/0'/1/2'", 3);
    create("devnet", &account[..110]).fails_with(2, "this is not an extended public key");
    let private = create("devnet", at("m/0'/1/2'", 2));
    private.fails_with(2, "this is an extended private key");
    assert!(!private.stderr.contains("xprv9"), "{private:?}");
    create("devnet", at("m", 3)).fails_with(2, "the key of depth 0");
    create("devnet", account)
        .fails_with(2, "the key is for the main network (xpub), but the wallet is for a test network");
    assert!(!home.path("w").exists());
    assert_eq!(create("mainnet", account).code, 0);
}

#[test]
fn an_extension_makes_another_wallet() {
    let home = Home::new();
    fs::write(home.path("words"), ABANDON).unwrap();
    let address = |name: &str, extension: Option<&str>| {
        let mut arguments = vec!["--wallet", name, "--json", "restore", "--network", "devnet", "--no-passphrase"];
        arguments.extend(["--words-file", "words"]);
        if let Some(extension) = extension {
            fs::write(home.path("extension"), extension).unwrap();
            arguments.extend(["--extension-file", "extension"]);
        }
        home.run(&arguments).json()["address"].as_str().unwrap().to_owned()
    };
    let plain = address("plain", None);
    assert_eq!(address("empty", Some("\n")), plain);
    let extended = address("extended", Some("Zo\u{eb}\n"));
    assert_ne!(extended, plain);
    // BIP 39 normalises: the same letters give the same wallet, however the keyboard encodes them.
    assert_eq!(address("composed", Some("Zoe\u{308}\n")), extended);
    let shown = home.run(&["--wallet", "extended", "--json", "words", "--yes"]).json();
    assert_eq!(shown, json!({"words": ABANDON, "extension": "Zo\u{eb}"}));
    assert_eq!(home.run(&["--wallet", "plain", "--json", "words", "--yes"]).json(), json!({"words": ABANDON}));
}

#[test]
#[ignore = "long"]
fn a_passphrase_is_set_changed_and_removed() {
    let (home, node) = (Home::new(), MockNode::start("passphrase"));
    let address = home.create("w", &node);
    let words = home.run(&["--wallet", "w", "words", "--yes"]).stdout;
    let change = |old: &str, new: &str, arguments: &[&str]| {
        let mut command = home.command(&[&["--wallet", "w", "--json", "passphrase"], arguments].concat());
        finish(command.env("TALLY_PASSPHRASE", old).env("TALLY_NEW_PASSPHRASE", new), "")
    };
    let opens = |passphrase: &str| {
        let outcome = home.run_with_passphrase(&["--wallet", "w", "words", "--yes"], passphrase);
        assert!(outcome.code != 0 || outcome.stdout == words, "{outcome:?}");
        outcome.code == 0
    };
    assert_eq!(change("", "first", &[]).json()["encrypted"], true);
    assert!(opens("first") && !opens(""));
    change("wrong", "second", &[]).fails_with(1, "wrong passphrase");
    change("first", "", &[]).fails_with(2, "set TALLY_NEW_PASSPHRASE");
    assert_eq!(change("first", "second", &[]).json()["encrypted"], true);
    assert!(opens("second") && !opens("first"));
    assert_eq!(change("second", "", &["--remove"]).json()["encrypted"], false);
    assert!(opens("") && fs::read_to_string(home.path("w")).unwrap().contains("\"encryption\": null"));
    assert_eq!(home.run(&["--wallet", "w", "address"]).stdout.trim(), address);
}

#[test]
fn a_policy_that_anybody_can_spend_is_questioned() {
    let (home, node) = (Home::new(), MockNode::start("anybody"));
    home.create("w", &node);
    let run = |arguments: &[&str]| home.run(&[&["--wallet", "w", "policy"], arguments].concat());
    let warning = "Warning: one way of spending needs no signature";
    assert!(run(&["show", "me or after(500000)"]).stdout.contains(warning));
    assert!(!run(&["show", "me and after(500000)"]).stdout.contains(warning));
    let asked = run(&["add", "savings", "me or after(500000)"]);
    assert!(asked.code == 2 && asked.stderr.contains(warning) && asked.stderr.contains("no terminal"), "{asked:?}");
    assert_eq!(run(&["show", "savings"]).code, 2, "it is not remembered");
    assert_eq!(run(&["add", "savings", "me or after(500000)", "--yes"]).code, 0);
    assert_eq!(run(&["add", "later", "me and after(50000)"]).code, 0);
}

#[test]
fn me_is_this_wallet_whatever_others_call_themselves() {
    let home = Home::new();
    let run = |wallet: &str, arguments: &[&str]| home.run(&[&["--wallet", wallet, "--json"], arguments].concat());
    for name in ["alice", "bob"] {
        run(name, &["create", "--network", "devnet", "--no-passphrase"]).json();
    }
    let estate = run("alice", &["policy", "add", "estate", "me and older(9)"]).json();
    let alice = &estate["own_keys"][0];
    // A name stands for the same key again, unless another key is given.
    assert_eq!(run("alice", &["policy", "show", "me and after(7)"]).json()["own_keys"], json!([alice]));
    let other = run("alice", &["policy", "key"]).json()["key"].clone();
    assert_ne!(other, *alice);
    let renamed = format!("me={} and after(8)", other.as_str().unwrap());
    assert_eq!(run("alice", &["policy", "add", "later", &renamed]).json()["own_keys"], json!([other]));

    let text = estate["text"].as_str().unwrap();
    assert!(text.starts_with("me="), "{text}");
    let of_alice = run("bob", &["policy", "add", "estate", text]).json();
    assert_eq!((&of_alice["address"], &of_alice["own_keys"]), (&estate["address"], &json!([])));
    // Otherwise Bob would lock his savings to Alice's key.
    let savings = run("bob", &["policy", "add", "savings", "me and after(7)"]).json();
    assert!(savings["own_keys"].as_array().unwrap().len() == 1 && savings["own_keys"][0] != *alice, "{savings}");
    assert_ne!(run("bob", &["policy", "key"]).json()["key"], savings["own_keys"][0], "it is in use");
}
