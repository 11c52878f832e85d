//! Sweeping: taking over the coins of other keys.

use std::fs;

use bip32::DerivationPath;
use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::keys::SecretKey;
use tally_primitives::spending::SpendingPolicy;
use tally_wallet_core::keys::{CoinType, Words, XPrv};
use tally_wallet_library::payments::change_policy;

use super::node::MockNode;
use super::run::Home;

const TALLY: u64 = 100_000_000;

fn balance(home: &Home, wallet: &str) -> Value {
    home.run(&["--wallet", wallet, "--json", "balance"]).json()
}

#[test]
#[ignore = "long"]
fn a_sweep_collects_from_words_and_wallets() {
    let (home, node) = (Home::new(), MockNode::start("sweep"));
    home.create("new", &node);
    let old = home.create("old", &node);
    node.pay(&old, 2 * TALLY, Some(40), false);
    node.pay(&old, 3 * TALLY, Some(41), false);
    node.pay(&old, 7 * TALLY, Some(99), true);
    let words = home.run(&["--wallet", "old", "--json", "words", "--yes"]).json();
    let words = words["words"].as_str().unwrap();
    let sweep = ["--wallet", "new", "--json", "sweep", "--words-file", "-", "--yes"];
    let swept = home.run_with_input(&sweep, words).json();
    let fee = 28 + 2 * 152 + 40;
    assert_eq!((&swept["amount"], &swept["fee"]), (&json!(5 * TALLY - fee), &json!(fee)));
    assert_eq!(swept["left"], 7 * TALLY);
    assert_eq!(
        balance(&home, "new"),
        json!({"confirmed": 0, "pending": 5 * TALLY - fee, "immature": 0, "spendable": 0, "frozen": 0})
    );
    let nothing = "nothing to sweep: it holds 7.00000000 TALLY, but 7.00000000 TALLY are immature rewards, all spendable from block ";
    home.run_with_input(&sweep, words).fails_with(3, nothing);

    let coin = node.pay(&old, TALLY, Some(42), false).to_string();
    home.run(&["--wallet", "old", "coins", "freeze", &coin]);
    home.run(&["--wallet", "new", "sweep", "--from-wallet", "old"]).fails_with(3, "1.00000000 TALLY are frozen");
    home.run(&["--wallet", "old", "coins", "unfreeze", &coin]);
    let from_file = ["--wallet", "new", "sweep", "--from-wallet", "old"];
    let planned = home.run(&[&from_file[..], &["--dry-run"]].concat());
    assert!(planned.stdout.contains("0.99999780 TALLY") && planned.stdout.contains("Nothing was sent"), "{planned:?}");
    assert!(!planned.stdout.contains(words), "{planned:?}");
    let outcome = home.run(&from_file);
    assert!(outcome.code == 2 && outcome.stderr.contains("no terminal"), "{outcome:?}");
    home.run(&[&from_file[..], &["--yes"]].concat());
    assert_eq!(
        balance(&home, "old"),
        json!({"confirmed": 0, "pending": 0, "immature": 7 * TALLY, "spendable": 0, "frozen": 0})
    );
    home.run(&["--wallet", "new", "sweep", "--from-wallet", "new", "--yes"]).fails_with(2, "this wallet itself");
    let own = home.run(&["--wallet", "new", "--json", "words", "--yes"]).json();
    home.run_with_input(&sweep, own["words"].as_str().unwrap()).fails_with(2, "this wallet itself");
}

#[test]
#[ignore = "long"]
fn what_was_swept_is_found_from_the_words() {
    let (home, node) = (Home::new(), MockNode::start("gap"));
    let old = home.create("old", &node);
    home.create("new", &node);
    node.pay(&old, 2 * TALLY, Some(40), false);
    // More unused addresses than the smallest gap.
    let mut last = String::new();
    for _ in 0..21 {
        last = home.run(&["--wallet", "new", "address", "--new"]).stdout;
    }
    home.run(&["--wallet", "new", "--json", "sweep", "--from-wallet", "old", "--yes"]).json();
    node.mine();
    let words = home.run(&["--wallet", "new", "--json", "words", "--yes"]).json();
    home.restore("again", &node, words["words"].as_str().unwrap());
    assert_eq!(balance(&home, "again"), balance(&home, "new"));
    // A sweep looks as far as a restore.
    node.pay(last.trim(), 4 * TALLY, Some(50), false);
    let sweep = |gap: &str| {
        let sweep = ["--wallet", "old", "--json", "sweep", "--words-file", "-", "--dry-run", "--gap", gap];
        home.run_with_input(&sweep, words["words"].as_str().unwrap())
    };
    sweep("20").fails_with(3, "nothing to sweep");
    assert!(sweep("22").json()["amount"].as_u64().unwrap() > 5 * TALLY);
}

#[test]
#[ignore = "long"]
fn the_fee_limit_covers_the_whole_sweep() {
    let (home, node) = (Home::new(), MockNode::start("limit"));
    let old = home.create("old", &node);
    home.create("new", &node);
    node.pay_often(&old, 1_000);
    let sweep = ["--wallet", "new", "sweep", "--from-wallet", "old", "--dry-run", "--fee-rate"];
    // Two payments: 0.09 and 0.05 TALLY.
    home.run(&[&sweep[..], &["90"]].concat()).fails_with(1, "above the limit of 0.10000000 TALLY");
    // Each alone is above the limit, and the message names the total.
    home.run(&[&sweep[..], &["500"]].concat()).fails_with(1, "the fee would be 0.76068000 TALLY, above");
    assert_eq!(home.run(&[&sweep[..], &["500", "--max-fee", "0.76068"]].concat()).code, 0);
    assert_eq!(home.run(&[&sweep[..], &["50"]].concat()).code, 0);
}

#[test]
fn a_sweep_collects_from_single_keys() {
    let (home, node) = (Home::new(), MockNode::start("keys"));
    home.create("new", &node);
    let mut lines = String::new();
    for number in 1..=3 {
        let key = SecretKey::from_bytes(&[number; 32]).unwrap();
        let lock = SpendingPolicy::Key(key.public_key()).hash();
        let address = Address::new(node.params().address_prefix, lock).to_string();
        node.pay(&address, u64::from(number) * TALLY, Some(40), false);
        lines.push_str(&format!("{}\n\n", hex::encode([number; 32])));
    }
    fs::write(home.path("keys"), &lines).unwrap();
    let swept = home.run(&["--wallet", "new", "--json", "sweep", "--keys-file", "keys", "--yes"]).json();
    assert_eq!(swept["transactions"].as_array().unwrap().len(), 1);
    assert_eq!(balance(&home, "new")["pending"], 6 * TALLY - (28 + 3 * 152 + 40));
    fs::write(home.path("keys"), lines.replacen("02", "xy", 1)).unwrap();
    let outcome = home.run(&["--wallet", "new", "sweep", "--keys-file", "keys", "--yes"]);
    outcome.fails_with(2, "line 3 is not a private key");
    assert!(!outcome.stderr.contains("0202"), "{outcome:?}");
    fs::write(home.path("keys"), "\n").unwrap();
    home.run(&["--wallet", "new", "sweep", "--keys-file", "keys", "--yes"]).fails_with(2, "the file holds no keys");
}

#[test]
fn a_wallets_own_loose_keys_are_refused() {
    let (home, node) = (Home::new(), MockNode::start("own"));
    let address = home.create("new", &node);
    node.pay(&address, TALLY, Some(40), false);
    let words = home.run(&["--wallet", "new", "--json", "words", "--yes"]).json();
    let seed = Words::parse(words["words"].as_str().unwrap()).unwrap().seed("");
    let coin = CoinType::from(&node.params().address_prefix).number();
    let path: DerivationPath = format!("m/86'/{coin}'/0'/0/0").parse().unwrap();
    let key = XPrv::derive_from_path(seed.as_bytes(), &path).unwrap();
    fs::write(home.path("keys"), hex::encode(key.to_bytes())).unwrap();
    home.run(&["--wallet", "new", "sweep", "--keys-file", "keys", "--yes"]).fails_with(2, "this wallet itself");
}

/// Adds a policy to the wallet `old` and pays it. `bob` is somebody else's key.
fn pay_policy(home: &Home, node: &MockNode, name: &str, text: &str, notches: u64) {
    let bob = SecretKey::from_bytes(&[7; 32]).unwrap().public_key();
    let shown = home.run(&["--wallet", "old", "--json", "policy", "add", name, text, "--key", &format!("bob={bob}")]);
    node.pay(shown.json()["address"].as_str().unwrap(), notches, Some(40), false);
}

/// The sweep's report about a policy that keeps its coins.
fn policy<'a>(swept: &'a Value, name: &str) -> &'a Value {
    swept["policies"].as_array().unwrap().iter().find(|policy| policy["policy"] == name).unwrap()
}

#[test]
fn a_sweep_names_the_policies_that_stay() {
    let (home, node) = (Home::new(), MockNode::start("policies"));
    home.create("new", &node);
    let old = home.create("old", &node);
    node.pay(&old, 2 * TALLY, Some(40), false);
    pay_policy(&home, &node, "open", "me and older(5)", 10 * TALLY);
    pay_policy(&home, &node, "crumbs", "me and older(6)", 500);
    pay_policy(&home, &node, "later", "me and after(103)", 20 * TALLY);
    pay_policy(&home, &node, "family", "me and bob", 30 * TALLY);
    let sweep = ["--wallet", "new", "sweep", "--from-wallet", "old"];
    let planned = home.run(&[&sweep[..], &["--dry-run"]].concat());
    assert!(planned.stdout.contains("30.00000000 TALLY stay under the policy family"), "{planned:?}");
    let swept = home.run(&[&sweep[..], &["--json", "--yes", "--fee-rate", "2"]].concat()).json();
    assert_eq!(swept["transactions"].as_array().unwrap().len(), 2, "{swept}");
    assert_eq!(swept["amount"].as_u64().unwrap() + swept["fee"].as_u64().unwrap(), 12 * TALLY);
    assert_eq!(balance(&home, "new")["pending"], swept["amount"]);
    assert_eq!(swept["left"], 50 * TALLY + 500);
    assert_eq!(
        (&policy(&swept, "crumbs")["amount"], &policy(&swept, "later")["amount"]),
        (&json!(500), &json!(20 * TALLY))
    );

    // The printed commands work.
    let address = home.run(&["--wallet", "new", "address"]).stdout;
    let run = |name: &str, options: &[&str]| {
        let command = policy(&swept, name)["command"].as_str().unwrap().replace("ADDRESS", address.trim());
        let command = command.replace("FILE", "together.partial");
        let words: Vec<&str> = command.split(' ').skip(1).collect();
        home.run(&[&words[..], options].concat())
    };
    assert!(policy(&swept, "later")["reason"].as_str().unwrap().contains("from block 103 on"), "{swept}");
    run("later", &["--yes"]).fails_with(1, "from block 103 on");
    node.mine();
    node.mine();
    assert_eq!(run("later", &["--yes"]).code, 0);
    assert!(policy(&swept, "family")["reason"].as_str().unwrap().contains("missing: bob"), "{swept}");
    assert_eq!(run("family", &[]).code, 0);
    assert!(home.path("together.partial").exists());

    let nothing = home.run(&[&sweep[..], &["--yes"]].concat());
    assert!(
        nothing.code == 3 && nothing.stderr.contains("30.00000000 TALLY stay under the policy family"),
        "{nothing:?}"
    );
}

#[test]
fn a_sweep_finds_change_of_closed_channels() {
    let (home, node) = (Home::new(), MockNode::start("rests"));
    home.create("new", &node);
    let old = home.create("old", &node);
    node.pay(&old, 2 * TALLY, Some(40), false);
    for (tally, height) in [(3, Some(41)), (5, Some(100)), (7, None)] {
        let key = home.run(&["--wallet", "old", "--json", "policy", "key"]).json();
        let lock = change_policy(key["key"].as_str().unwrap().parse().unwrap()).hash();
        let address = Address::new(node.params().address_prefix, lock).to_string();
        node.pay(&address, tally * TALLY, height, false);
    }
    let words = home.run(&["--wallet", "old", "--json", "words", "--yes"]).json();
    let sweep = ["--wallet", "new", "--json", "sweep", "--words-file", "-", "--yes"];
    let swept = home.run_with_input(&sweep, words["words"].as_str().unwrap()).json();
    assert_eq!(swept["amount"].as_u64().unwrap() + swept["fee"].as_u64().unwrap(), 10 * TALLY);
    // The last one is not confirmed yet.
    assert_eq!(swept["left"], 7 * TALLY);
    node.mine();
    assert_eq!(balance(&home, "new")["confirmed"], swept["amount"]);
}
