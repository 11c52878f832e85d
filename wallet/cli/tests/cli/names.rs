//! Names of recipients and of wallets, and the coins that a payment shows.

use std::fs;

use serde_json::json;

use super::node::MockNode;
use super::run::{Home, Outcome, finish};

const TALLY: u64 = 100_000_000;

/// Alice has six coins. Also returns Bob's address.
fn home() -> (Home, MockNode, String) {
    let (home, node) = (Home::new(), MockNode::start("names"));
    let (alice, bob) = (home.create("alice", &node), home.create("bob", &node));
    for tally in 1..=6 {
        node.pay(&alice, tally * TALLY, Some(40), false);
    }
    (home, node, bob)
}

fn alice(home: &Home, arguments: &[&str]) -> Outcome {
    home.run(&[&["--wallet", "alice"], arguments].concat())
}

#[test]
fn a_payment_shows_its_coins_and_the_address() {
    let (home, _node, bob) = home();
    assert_eq!(alice(&home, &["name", "bob", &bob, "--json"]).json(), json!([{ "name": "bob", "address": bob }]));
    let shown = |locale: &str| {
        let mut command = home.command(&["--wallet", "alice", "send", "Bob", "20.5", "--dry-run"]);
        finish(command.env("LC_ALL", locale), "").stdout
    };
    let expected = format!(
        "\
Pay bob 20.5 TALLY

     6 inputs: coins of yours (unspent outputs, UTXOs), spent whole
┌──●  6.00000000  cccccccc…:3  from block 40
├──●  5.00000000  cccccccc…:3  from block 40
├──●  4.00000000  cccccccc…:3  from block 40
├──●  6.00000000  3 more coins
│
│    2 outputs: the new coins
├─►◌ 20.50000000  bob
│     {bob}
├─►◌  0.49998980  change: back to you
│
└─►   0.00001020  fee: the rest, for the miner
"
    );
    let (unicode, ascii) = (shown("de_DE.utf8"), shown("C"));
    assert!(unicode.starts_with(&expected) && unicode.contains("You pay 20.50001020 TALLY in all."), "{unicode}");
    assert!(ascii.is_ascii() && ascii.contains("+->? 20.50000000  bob"), "{ascii}");
}

#[test]
fn unknown_and_ambiguous_names_are_refused() {
    let (home, _node, bob) = home();
    let send = || alice(&home, &["send", "bob", "1", "--dry-run"]);
    assert_eq!(alice(&home, &["label", &bob, "bob"]).code, 0);
    send().fails_with(2, "no address has this name");

    let own = alice(&home, &["address"]).stdout.trim().to_owned();
    assert_eq!(alice(&home, &["name", "bob", &bob]).code, 0);
    alice(&home, &["name", "BOB", &own]).fails_with(2, "already");
    let settings = fs::read_to_string(home.path("alice.toml")).unwrap();
    fs::write(home.path("alice.toml"), format!("names = 'people.toml'\n{settings}")).unwrap();
    fs::write(home.path("people.toml"), format!("\u{feff}bob = '{own}'\r\n")).unwrap();
    send().fails_with(2, "bob is the name of both");
    assert_eq!(alice(&home, &["name", "bob", "--remove"]).code, 0);
    assert!(send().stdout.contains(&own));

    fs::write(home.path("alice.names"), "bob").unwrap();
    send().fails_with(2, "alice.names is not a file of names: line 1");
    assert_eq!(alice(&home, &["send", &bob, "1", "--dry-run"]).code, 0);
}

#[test]
fn a_file_comes_before_a_testnets_wallet() {
    let (home, node, _) = home();
    fs::create_dir(home.path("testnet-data")).unwrap();
    let [_, carol] = ["alice", "carol"].map(|name| home.create(&format!("testnet-data/{name}.wallet"), &node));
    let own = alice(&home, &["balance", "--json"]);
    assert_eq!((&own.json()["confirmed"], own.stderr.as_str()), (&json!(21 * TALLY), ""));

    // The name finds the file, but there is no testnet that it could belong to.
    let found = home.run(&["--wallet", "carol", "address"]);
    assert_eq!(found.code, 2);
    assert!(found.stderr.starts_with("note: carol is testnet-data/carol.wallet, of the local testnet\n"));
    assert!(found.stderr.contains("`wallet --wallet testnet-data/carol.wallet address`"), "{}", found.stderr);
    assert_eq!(home.run(&["--wallet", "testnet-data/carol.wallet", "address"]).stdout.trim(), carol);

    home.create("carol", &node);
    assert!(home.path("carol").exists());
}
