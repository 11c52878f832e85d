//! Payments that disappeared after they were reported: the owner is told once, and the history keeps them.

use serde_json::{Value, json};
use tally_primitives::encode::decode_hex;
use tally_primitives::transaction::MAX_ENCODED_SIZE;

use super::run::{Home, Outcome, two_wallets};
use crate::contracts::resending::assert_only_sent_again;

const TALLY: u64 = 100_000_000;

fn run(home: &Home, wallet: &str, arguments: &[&str]) -> Outcome {
    home.run(&[&["--wallet", wallet, "--json"], arguments].concat())
}

fn txid(sent: &Outcome) -> String {
    sent.json()["txid"].as_str().unwrap().to_owned()
}

/// The entry of a payment in the history.
#[track_caller]
fn entry(home: &Home, wallet: &str, txid: &str) -> Value {
    let history = run(home, wallet, &["history"]).json();
    let found = history.as_array().unwrap().iter().find(|entry| entry["txid"] == txid).cloned();
    found.unwrap_or_else(|| panic!("{txid} is not in {history}"))
}

#[test]
fn another_copy_that_cancels_a_payment_is_reported() {
    let (home, node, alice, bob) = two_wallets("copies");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    for file in ["alice", "alice.toml"] {
        std::fs::copy(home.path(file), home.path(&file.replace("alice", "copy"))).unwrap();
    }
    let sent = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    let cancelled = txid(&run(&home, "copy", &["cancel", &sent, "--yes"]));
    // Also after several blocks.
    (0..5).for_each(|_| node.mine());
    let told = run(&home, "alice", &["balance"]).stderr;
    let warning = format!(
        "warning: your payment {sent} has lost its coins to another transaction, {cancelled}. 6.00000000 TALLY have not arrived"
    );
    assert!(told.starts_with(&warning), "{told}");
    assert_eq!(run(&home, "alice", &["balance"]).stderr, "", "once is enough");
    for wallet in ["alice", "copy"] {
        let entry = entry(&home, wallet, &sent);
        assert_eq!(entry["ended"], json!({"reason": "replaced", "by": cancelled, "net": -600_000_000}));
        assert_eq!((&entry["net"], &entry["height"]), (&json!(0), &Value::Null));
    }
    let shown = run(&home, "alice", &["transaction", &sent]).json();
    assert_eq!((&shown["ended"]["by"], &shown["status"]), (&json!(cancelled), &json!("blocked")));
}

#[test]
fn a_payment_whose_parent_is_lost_is_reported() {
    let (home, node, alice, bob) = two_wallets("parent");
    let parent = node.pay(&alice, 10 * TALLY, Some(95), false);
    let sent = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    node.mine();
    assert_eq!(run(&home, "alice", &["balance"]).stderr, "");
    // Another branch, without the payment to Alice.
    node.reorganise(90);
    node.forget();
    node.ledger().coins.retain(|coin| coin.outpoint != parent);
    let told = run(&home, "alice", &["balance"]).stderr;
    for whose in [
        format!("your payment {sent} is lost: a coin"),
        format!("the payment {} of 10.00000000 TALLY is lost: a reorganisation", parent.txid),
    ] {
        assert!(told.contains(&format!("warning: {whose}")), "{told}");
    }
    assert_eq!(entry(&home, "alice", &sent)["ended"], json!({"reason": "lost", "net": -600_000_000}));
    let received = entry(&home, "alice", &parent.txid.to_string());
    assert_eq!(received["ended"], json!({"reason": "lost", "net": 10 * TALLY}));
    assert_eq!(run(&home, "alice", &["balance"]).stderr, "");
    let shown = home.run(&["--wallet", "alice", "transaction", &sent]).stdout;
    assert!(
        shown.contains("No confirmations: -6.00000000 lost with a coin that it spent") && shown.contains(&bob),
        "{shown}"
    );
}

#[test]
fn a_payment_from_a_policy_is_sent_again() {
    let (home, node, _, bob) = two_wallets("policy");
    run(&home, "alice", &["policy", "add", "box", "me and older(1)"]).json();
    let address = run(&home, "alice", &["policy", "show", "box"]).json()["address"].as_str().unwrap().to_owned();
    node.pay(&address, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["policy", "add", "both", "me or (me and after(200))"]).json();
    let address = run(&home, "alice", &["policy", "show", "both"]).json()["address"].as_str().unwrap().to_owned();
    node.pay(&address, 10 * TALLY, Some(40), false);
    for policy in ["box", "both"] {
        let sent = run(&home, "alice", &["send", &bob, "1", "--from", policy, "--yes"]);
        assert_eq!(node.ledger().mempool.len(), 1, "{policy}");
        node.forget();
        assert_only_sent_again(&run(&home, "alice", &["balance"]).stderr);
        let waiting: Vec<String> = node.ledger().mempool.keys().map(ToString::to_string).collect();
        assert_eq!(waiting, [txid(&sent)], "{policy}");
        node.mine();
        node.ledger().calls.clear();
        assert_eq!(run(&home, "alice", &["balance"]).stderr, "");
        assert!(!node.ledger().calls.iter().any(|method| method == "sendrawtransaction"), "{policy}");
    }
}

#[test]
fn a_bump_by_another_copy_loses_nothing() {
    let (home, node, alice, bob) = two_wallets("same");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    for file in ["alice", "alice.toml"] {
        std::fs::copy(home.path(file), home.path(&file.replace("alice", "copy"))).unwrap();
    }
    let sent = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    let bumped = txid(&run(&home, "copy", &["bump", &sent, "--yes"]));
    let told = run(&home, "alice", &["balance"]).stderr;
    assert!(told.contains(&format!("to another transaction, {bumped}, which pays the same")), "{told}");
}

#[test]
fn a_speed_up_of_a_replaced_payment_is_no_loss() {
    let (home, node, alice, bob) = two_wallets("both hurry");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    let child = txid(&run(&home, "bob", &["speed-up", &sent, "--fee-rate", "8", "--yes"]));
    let bumped = txid(&run(&home, "alice", &["bump", &sent, "--yes"]));
    let told = run(&home, "bob", &["balance"]);
    let note = format!(
        "note: your payment {child} to yourself has lost its coins to another transaction, {bumped}; look at `wallet --wallet bob balance`\n"
    );
    assert_eq!((&told.json()["pending"], &told.stderr), (&json!(6 * TALLY), &note));
    assert_eq!(run(&home, "bob", &["balance"]).stderr, "", "once is enough");
}

#[test]
fn a_replaced_payment_is_never_sent_again() {
    let (home, node, alice, bob) = two_wallets("restart");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let first = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    let old = node.ledger().mempool.values().next().unwrap().clone();
    let second = txid(&run(&home, "alice", &["cancel", &first, "--yes"]));
    let waiting = || node.ledger().mempool.keys().map(ToString::to_string).collect::<Vec<String>>();
    // The node restarts, first without its mempool, then with one from before the cancellation.
    node.forget();
    assert_only_sent_again(&run(&home, "alice", &["balance"]).stderr);
    assert_eq!(waiting(), std::slice::from_ref(&second));
    node.forget();
    node.offer(&old);
    assert_only_sent_again(&run(&home, "alice", &["balance"]).stderr);
    assert_eq!(waiting(), [second]);
}

#[test]
fn a_node_that_is_behind_declares_nothing_lost() {
    let (home, node, alice, bob) = two_wallets("behind");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["send", &bob, "6", "--yes"]).json();
    node.mine();
    run(&home, "alice", &["send", &bob, "1", "--yes"]).json();
    let before = run(&home, "alice", &["history"]).json();
    let ahead = node.rewind(30);
    let told = run(&home, "alice", &["balance"]).stderr;
    assert!(told.starts_with("warning: the node's chain ends at block 30, but this wallet has seen block "), "{told}");
    assert_eq!(told.lines().count(), 1, "{told}");
    node.restore(ahead);
    let after = run(&home, "alice", &["history"]);
    assert_eq!((after.json(), after.stderr.as_str()), (before, ""));
}

#[test]
fn labels_and_frozen_coins_follow_a_replaced_payment() {
    let (home, node, alice, bob) = two_wallets("notes");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let first = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    let coin = |wallet: &str| {
        let coins = run(&home, wallet, &["coins"]).json();
        let pending = coins.as_array().unwrap().iter().find(|coin| coin["status"] == "pending").unwrap().clone();
        format!("{}:{}", pending["txid"].as_str().unwrap(), pending["index"])
    };
    for wallet in ["alice", "bob"] {
        run(&home, wallet, &["label", &first, "rent of May"]).json();
        run(&home, wallet, &["coins", "freeze", &coin(wallet)]).json();
    }
    let second = txid(&run(&home, "alice", &["bump", &first, "--yes"]));
    for wallet in ["alice", "bob"] {
        assert_eq!(run(&home, wallet, &["balance"]).stderr, "");
        assert_eq!(entry(&home, wallet, &second)["label"], "rent of May", "{wallet}");
        let coins = run(&home, wallet, &["coins"]).json();
        let frozen = coins.as_array().unwrap().iter().find(|coin| coin["txid"] == json!(second)).unwrap().clone();
        assert_eq!(frozen["frozen"], true, "{wallet}");
    }
    node.mine();
    home.run(&["--wallet", "bob", "send", &alice, "1", "--yes"]).fails_with(3, "0.00000000 TALLY spendable");
}

#[test]
fn a_bump_shortens_the_recipient_of_the_rest() {
    let (home, node, alice, bob) = two_wallets("rest");
    let carol = home.create("carol", &node);
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let first = txid(&run(&home, "alice", &["send", &bob, "7", &carol, "max", "--yes"]));
    let pending = |wallet: &str| run(&home, wallet, &["balance"]).json()["pending"].as_u64().unwrap();
    let rest = pending("carol");
    let second = txid(&run(&home, "alice", &["bump", &first, "--from-payment", "--yes"]));
    assert_eq!(pending("bob"), 7 * TALLY);
    assert!(pending("carol") < rest);
    run(&home, "alice", &["bump", &second, "--from-payment", "--yes"]).json();
    assert_eq!(pending("bob"), 7 * TALLY, "the second time, too");
}

#[test]
fn a_recipient_sees_an_unconfirmed_payment_lost() {
    let (home, node, alice, bob) = two_wallets("taken back");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let first = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    assert_eq!(run(&home, "bob", &["balance"]).json()["pending"], 6 * TALLY);

    let bumped = txid(&run(&home, "alice", &["bump", &first, "--yes"]));
    assert_eq!(run(&home, "bob", &["balance"]).stderr, "", "a higher fee is not a loss");

    let winner = txid(&run(&home, "alice", &["cancel", &bumped, "--yes"]));
    node.mine();
    let told = run(&home, "bob", &["balance"]).stderr;
    assert!(told.contains(&format!("{bumped} of 6.00000000 TALLY is lost: {winner} spends the same coin")), "{told}");

    let history = run(&home, "bob", &["history"]);
    assert_eq!(history.stderr, "", "once is enough");
    assert_eq!(history.json().as_array().unwrap().len(), 1);
    assert_eq!(entry(&home, "bob", &bumped)["ended"], json!({"reason": "lost", "net": 6 * TALLY}));
}

#[test]
fn a_broadcast_payment_is_lost_without_a_sync() {
    let (home, node, alice, bob) = two_wallets("broadcast");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let payment = run(&home, "alice", &["send", &bob, "6", "--dry-run"]);
    run(&home, "bob", &["broadcast", payment.json()["hex"].as_str().unwrap()]).json();

    node.forget();
    let winner = txid(&run(&home, "alice", &["send", &alice, "6", "--yes"]));
    node.mine();

    let told = run(&home, "bob", &["balance"]).stderr;
    assert!(told.contains(&format!("{} of 6.00000000 TALLY is lost: {winner} spends", txid(&payment))), "{told}");
    assert_eq!(run(&home, "bob", &["balance"]).stderr, "", "once is enough");
    assert_eq!(entry(&home, "bob", &txid(&payment))["ended"], json!({"reason": "lost", "net": 6 * TALLY}));
}

#[test]
fn a_broadcast_payment_that_confirms_is_no_loss() {
    let (home, node, alice, bob) = two_wallets("broadcast, and confirmed");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let payment = run(&home, "alice", &["send", &bob, "6", "--dry-run"]);
    run(&home, "bob", &["broadcast", payment.json()["hex"].as_str().unwrap()]).json();
    node.mine();
    node.reorganise(100);

    for confirmations in [0, 1] {
        assert_eq!(run(&home, "bob", &["balance"]).stderr, "");
        let entry = entry(&home, "bob", &txid(&payment));
        assert_eq!(entry["ended"], Value::Null);
        assert_eq!(entry["confirmations"], confirmations);
        node.mine();
    }
}

#[test]
fn a_double_spent_payment_keeps_its_label() {
    let (home, node, alice, bob) = two_wallets("labelled");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    for wallet in ["alice", "bob"] {
        run(&home, wallet, &["label", &bob, "rent"]).json();
    }
    let sent = txid(&run(&home, "alice", &["send", &bob, "6", "--yes"]));
    run(&home, "bob", &["balance"]).json();

    run(&home, "alice", &["cancel", &sent, "--yes"]).json();
    node.mine();
    for wallet in ["alice", "bob", "bob"] {
        assert_eq!(entry(&home, wallet, &sent)["label"], "rent", "{wallet}");
    }
}

#[test]
fn a_payment_lost_in_a_reorg_keeps_its_label() {
    let (home, node, alice, _) = two_wallets("labelled in a block");
    run(&home, "alice", &["label", &alice, "wages"]).json();
    let coin = node.pay(&alice, 10 * TALLY, Some(95), false);
    run(&home, "alice", &["balance"]).json();

    node.reorganise(90);
    node.ledger().coins.clear();
    let lost = entry(&home, "alice", &coin.txid.to_string());
    assert_eq!(lost["ended"]["reason"], "lost");
    assert_eq!(lost["label"], "wages");
}

#[test]
fn a_replacement_that_keeps_back_a_coin_is_a_loss() {
    let (home, node, alice, bob) = two_wallets("kept back");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let small = node.pay(&alice, TALLY, Some(41), false).to_string();
    let smaller = run(&home, "alice", &["send", &bob, "max", "--coins", &small, "--fee-rate", "50", "--dry-run"]);
    let everything = txid(&run(&home, "alice", &["send", &bob, "max", "--yes"]));
    let promised = run(&home, "bob", &["balance"]).json()["pending"].clone();

    node.offer(&decode_hex(smaller.json()["hex"].as_str().unwrap(), MAX_ENCODED_SIZE).unwrap());
    assert_eq!(entry(&home, "bob", &everything)["ended"], json!({"reason": "lost", "net": promised}));
}

#[test]
fn an_emptied_mempool_is_no_loss() {
    let (home, node, alice, bob) = two_wallets("emptied");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["send", &bob, "6", "--yes"]).json();
    run(&home, "bob", &["balance"]).json();

    node.forget();
    assert_eq!(run(&home, "bob", &["history"]).json(), json!([]));
}

#[test]
#[ignore = "long"]
fn a_sync_reads_a_payers_history_once() {
    let count_calls = |payments: usize| {
        let (home, node, alice, bob) = two_wallets("replaced");
        let pay = |_| {
            node.pay(&alice, 10 * TALLY, Some(40), false);
            txid(&run(&home, "alice", &["send", &bob, "9", "--yes"]))
        };
        let sent: Vec<String> = (0..payments).map(pay).collect();
        run(&home, "bob", &["balance"]);
        sent.iter().for_each(|txid| assert_eq!(run(&home, "alice", &["cancel", txid, "--yes"]).code, 0));

        node.ledger().calls.clear();
        assert_eq!(run(&home, "bob", &["balance"]).stderr.matches("is lost").count(), payments);
        let calls = node.ledger().calls.clone();
        ["getaddresshistory", "getrawtransaction"].map(|method| calls.iter().filter(|call| *call == method).count())
    };

    let [histories, _] = count_calls(1);
    assert_eq!(count_calls(4), [histories, 4]);
}
