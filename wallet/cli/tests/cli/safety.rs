//! Reorganisations, forgetful nodes, and mistakes of people.

use serde_json::json;
use tally_primitives::address::Address;

use super::node::MockNode;
use super::run::{Home, two_wallets};

const TALLY: u64 = 100_000_000;

fn balance(home: &Home, wallet: &str) -> serde_json::Value {
    home.run(&["--wallet", wallet, "--json", "balance"]).json()
}

#[test]
fn forgotten_payments_are_sent_again_until_deep() {
    let (home, node, alice, bob) = two_wallets("resend");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    // The second payment spends the change of the first.
    let pay = || home.run(&["--wallet", "alice", "--json", "send", &bob, "1", "--yes"]).json();
    let sent = [pay(), pay()].map(|sent| sent["txid"].as_str().unwrap().to_owned());
    let before = balance(&home, "alice");
    node.forget();
    assert_eq!(balance(&home, "bob")["pending"], 0);
    assert_eq!(balance(&home, "alice"), before);
    assert_eq!(balance(&home, "bob")["pending"], 2 * TALLY);
    assert_eq!(node.ledger().mempool.len(), 2);
    // The command succeeds although the node refuses the payment.
    node.forget();
    node.ledger().refuses = Some(tally_rpc::error::RpcError::new(-26, "not now"));
    assert_eq!(balance(&home, "alice")["confirmed"], 10 * TALLY);
    // But the owner must know that the payments can still arrive.
    let warnings = home.run(&["--wallet", "alice", "balance"]).stderr;
    assert_eq!(warnings.lines().count(), 2, "{warnings}");
    for txid in &sent {
        let warning = format!("warning: no node accepts your payment {txid} now, but it will be sent again");
        assert!(warnings.contains(&warning), "{warnings}");
    }
    node.ledger().refuses = None;
    assert_eq!(balance(&home, "alice"), before);
    node.mine();
    assert_eq!(balance(&home, "bob")["confirmed"], 2 * TALLY);
    let size = || std::fs::metadata(home.path("alice")).unwrap().len();
    let with_payments = size();
    for _ in 0..100 {
        node.mine();
    }
    balance(&home, "alice");
    assert!(size() < with_payments, "payments deep in the chain are still kept");
}

#[test]
fn a_refused_payment_keeps_its_coins() {
    let (home, node, alice, bob) = two_wallets("promised");
    let coin = node.pay(&alice, 10 * TALLY, Some(40), false).to_string();
    let sent = home.run(&["--wallet", "alice", "--json", "send", &bob, "1", "--yes"]).json();
    let txid = sent["txid"].as_str().unwrap();
    node.forget();
    node.ledger().refuses = Some(tally_rpc::error::RpcError::new(-26, "not now"));
    let pay = |more: &[&str]| home.run(&[&["--wallet", "alice", "send", &bob, "2", "--yes"], more].concat());
    let expect = |more: &[&str], code, text: &str| {
        let outcome = pay(more);
        assert!(outcome.code == code && outcome.stderr.contains(text), "{outcome:?}");
    };
    expect(&[], 3, "0.00000000 TALLY spendable");
    expect(&["--coins", &coin], 1, &format!("your payment {txid} spends it"));
    // Only the owner may cancel it.
    node.ledger().refuses = None;
    node.forget();
    home.run(&["--wallet", "alice", "--json", "cancel", txid, "--yes"]).json();
    assert_eq!(pay(&[]).code, 0);
}

#[test]
fn a_payment_without_coins_is_reported_once() {
    let (home, node, alice, bob) = two_wallets("lost");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let run = |arguments: &[&str]| home.run(&[&["--wallet", "alice", "--json"], arguments].concat()).json();
    let txid = |sent: &serde_json::Value| sent["txid"].as_str().unwrap().to_owned();
    let first = txid(&run(&["send", &bob, "1", "--yes"]));
    let transaction = node.ledger().mempool.values().next().unwrap().clone();
    let second = txid(&run(&["bump", &first, "--yes"]));
    let third = txid(&run(&["send", &bob, "2", "--yes"]));
    // A miner confirms the replaced payment.
    node.forget();
    node.confirm(&transaction);
    let warnings = home.run(&["--wallet", "alice", "balance"]).stderr;
    assert_eq!(warnings.lines().count(), 2, "{warnings}");
    for txid in [&second, &third] {
        assert!(warnings.contains(&format!("your payment {txid} has lost its coins")), "{warnings}");
    }
    home.run(&["--wallet", "alice", "cancel", &second, "--yes"]).fails_with(1, &format!("{first} is confirmed"));
    assert_eq!(run(&["cancel", &third, "--yes"]), json!({"lost": third, "dropped": true, "status": "cancelling"}));
    let file = || std::fs::metadata(home.path("alice")).unwrap().len();
    let with_payments = file();
    // Another branch could reverse the result, so both payments are kept until the confirmed one is deep in the chain.
    for blocks in [0, 50, 50] {
        (0..blocks).for_each(|_| node.mine());
        node.ledger().calls.clear();
        assert_eq!(home.run(&["--wallet", "alice", "balance"]).stderr, "");
        assert!(!node.ledger().calls.iter().any(|method| method == "sendrawtransaction"));
    }
    assert!(file() < with_payments / 2, "{} and {with_payments}", file());
}

#[test]
fn payments_by_strangers_wait_for_their_block() {
    let (home, node, alice, bob) = two_wallets("strangers");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = home.run(&["--wallet", "alice", "--json", "send", &bob, "1", "--yes"]).json();
    let change = 9 * TALLY - sent["fee"].as_u64().unwrap();
    let lock = node.ledger().coins.iter().find(|coin| coin.output.value.to_notches() == change).unwrap().output.lock;
    let address = Address::new(node.params().address_prefix, lock).to_string();
    node.mine();
    node.pay(&address, 50 * TALLY, None, false);
    assert_eq!(
        balance(&home, "alice"),
        json!({"confirmed": change, "pending": 50 * TALLY, "immature": 0, "spendable": change, "frozen": 0})
    );
    let coins = home.run(&["--wallet", "alice", "--json", "coins"]).json();
    let spendable = coins.as_array().unwrap().iter().filter(|coin| coin["spendable"] == true);
    assert_eq!(spendable.map(|coin| coin["value"].as_u64().unwrap()).sum::<u64>(), change);
    let pay = |amount: &str| home.run(&["--wallet", "alice", "send", &bob, amount, "--yes"]);
    pay("20").fails_with(3, "8.99999740 TALLY spendable");
    node.mine();
    assert_eq!(pay("20").code, 0);
}

#[test]
fn a_reorganisation_moves_balances_back_and_forth() {
    let (home, node, alice, bob) = two_wallets("reorganisation");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    balance(&home, "alice");
    let sent = home.run(&["--wallet", "alice", "--json", "send", &bob, "1", "--yes"]).json();
    let change = 9 * TALLY - sent["fee"].as_u64().unwrap();
    let expect = |confirmed: [u64; 2], pending: [u64; 2]| {
        for (wallet, (confirmed, pending)) in ["alice", "bob"].into_iter().zip(confirmed.into_iter().zip(pending)) {
            let balance = balance(&home, wallet);
            let parts = ["confirmed", "pending", "immature"].map(|part| balance[part].as_u64().unwrap());
            assert_eq!(parts, [confirmed, pending, 0], "{wallet}");
        }
    };
    expect([0, 0], [change, TALLY]);
    node.mine();
    expect([change, TALLY], [0, 0]);
    node.reorganise(100);
    expect([0, 0], [change, TALLY]);
    node.mine();
    expect([change, TALLY], [0, 0]);
    node.reorganise(90);
    node.forget();
    // Bob does not see it yet. Alice's wallet has the payment, and sends it again.
    assert_eq!(
        balance(&home, "bob"),
        json!({"confirmed": 0, "pending": 0, "immature": 0, "spendable": 0, "frozen": 0})
    );
    expect([0, 0], [change, TALLY]);
}

#[test]
fn frozen_coins_are_not_spent() {
    let (home, node) = (Home::new(), MockNode::start("freeze"));
    let alice = home.create("alice", &node);
    let large = node.pay(&alice, 10 * TALLY, Some(40), false).to_string();
    node.pay(&alice, 2 * TALLY, Some(40), false);
    let run = |arguments: &[&str]| home.run(&[&["--wallet", "alice"], arguments].concat());
    assert!(run(&["coins", "freeze", &large]).stdout.contains("is frozen"));
    assert!(run(&["coins"]).stdout.contains("confirmed, frozen"));
    let short = run(&["send", &alice, "5", "--yes"]);
    short.fails_with(3, "2.00000000 TALLY spendable; 10.00000000 TALLY more are frozen");
    assert!(short.stderr.contains("wallet --wallet alice coins unfreeze"), "{short:?}");
    let held = run(&["balance"]).stdout;
    assert!(held.contains("spendable         2.00000000 TALLY\nfrozen           10.00000000 TALLY"), "{held}");
    let all = ["send", &alice, "max", "--dry-run"];
    assert!(run(&all).stdout.contains("10.00000000 TALLY stay in the wallet: frozen."));
    let planned = run(&[&["--json"], &all[..]].concat()).json();
    assert_eq!((&planned["size"], &planned["left"]), (&json!(28 + 152 + 40), &json!(10 * TALLY)));
    run(&["coins", "freeze", &format!("{}:9", "0".repeat(64))]).fails_with(2, "this wallet has no coin");
    assert_eq!(run(&["--json", "coins", "unfreeze", &large]).json(), json!({"coins": [large], "frozen": false}));
    assert_eq!(run(&["send", &alice, "5", "--yes"]).code, 0);
}

#[test]
fn amounts_mean_the_same_in_every_language() {
    let (home, node) = (Home::new(), MockNode::start("locale"));
    let alice = home.create("alice", &node);
    node.pay(&alice, 1_234_567_890_123, Some(40), false);
    for locale in ["C", "de_DE.UTF-8", "ar_EG.UTF-8"] {
        let mut command = home.command(&["--wallet", "alice", "balance"]);
        let outcome = super::run::finish(command.env("LC_ALL", locale).env("LANG", locale), "");
        assert!(outcome.stdout.contains("12345.67890123 TALLY"), "{locale}: {outcome:?}");
    }
    for amount in ["1,5", "1.000,5", "1'000", "1 000", "١"] {
        home.run(&["--wallet", "alice", "send", &alice, amount, "--yes"]).fails_with(2, "is not an amount");
    }
}
