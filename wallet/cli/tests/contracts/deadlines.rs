//! Transactions with a deadline, after which somebody else can take the coins: rising fees, a full disk, a bumped payment.

use std::time::Duration;

use serde_json::Value;
use tally_wallet_library::files::replace::FileLock;

use super::channel::Channel;
use super::support::{Network, Person, TALLY, until};
use super::swap::{Swap, assert_nearly};

#[test]
#[ignore = "long"]
fn a_claim_outbids_rising_fees() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    // Alice looks for the first time in the last block in which she may reveal the secret.
    let end = swap.refund_height("second");
    swap.second.mine_until(end - 7);
    assert_eq!(swap.alice_next(), "claimed");
    // Nodes accept such a fee only if they are told that it is intended.
    while swap.second.height() + 1 < end && swap.alice_next() != "done" {
        swap.second.mine_above(50_000);
    }
    assert_eq!(swap.alice_next(), "done");
    let taken = swap.alice[1].confirmed();
    assert!((25 * TALLY / 2..25 * TALLY - 5_000_000).contains(&taken), "{taken}");
}

#[test]
#[ignore = "long"]
fn repeated_looks_raise_the_fee_in_time() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    swap.bob_next();
    let end = swap.refund_height("second");
    swap.second.mine_until(end - 7);
    let mut alice = swap.alice[0].start(&["swap", "next", &swap.state(0), "--yes", "--every", "1", "--json"]);
    // A new block after each change of her transaction.
    let mut last = Vec::new();
    until("she has her coins", || {
        let waiting = swap.second.client.mempool_ids().unwrap();
        if !waiting.is_empty() && waiting != last {
            swap.second.mine_above(50_000);
            last = waiting;
        }
        alice.try_wait().unwrap().is_some()
    });
    let output = alice.wait_with_output().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["step"], "done", "{output:?}");
    assert!(swap.second.height() < end);
}

#[test]
#[ignore = "long"]
fn a_claim_does_not_need_the_other_network() {
    let mut swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    swap.bob_next();
    swap.second.mine(1);
    swap.first.stop();
    assert_eq!(swap.alice_next(), "claimed");
    assert_eq!(swap.alice_next(), "waiting_for_confirmation");
    swap.second.mine(1);
    swap.alice[0].error(5, &["swap", "next", &swap.state(0), "--yes"]);
    assert_nearly(swap.alice[1].confirmed(), 25);
}

/// Runs a command while this process holds the wallet's lock. Returns its warnings: a wait for the lock ends with one.
fn run_while_locked(person: &Person, command: &[&str]) -> String {
    let _lock = FileLock::acquire(&person.file, Duration::from_secs(60)).unwrap();
    let ended = person.run(command);
    assert_eq!(ended.code, 0, "{ended:?}");
    ended.stderr
}

#[test]
#[ignore = "long"]
fn a_claim_does_not_wait_for_the_lock() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    swap.bob_next();
    swap.second.mine(1);

    // The second command checks the fee of the claim.
    for _ in 0..2 {
        assert_eq!(run_while_locked(&swap.alice[0], &["swap", "next", &swap.state(0), "--yes"]), "");
    }
    swap.second.mine(1);
    assert_nearly(swap.alice[1].confirmed(), 25);
}

#[test]
fn a_refund_does_not_wait_for_the_lock() {
    let Channel { network, payer, .. } = &Channel::open();
    network.mine_until(payer.json(&["channel", "status", "pay"])["refund_height"].as_u64().unwrap());

    assert_eq!(run_while_locked(payer, &["channel", "refund", "pay"]), "");
    network.mine(1);
    assert_nearly(payer.confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn a_closing_is_sent_without_the_lock() {
    let channel = Channel::open();
    channel.pay("3");

    assert!(run_while_locked(&channel.receiver, &["channel", "close", "earn"]).contains("taken anyway"));
    channel.network.mine(1);
    assert_nearly(channel.receiver.confirmed(), 3);
}

#[test]
#[ignore = "long"]
fn a_closing_outbids_rising_fees() {
    let channel = Channel::open();
    channel.pay("3");
    let status = || channel.receiver.json(&["channel", "close", "earn"]);
    let end = status()["refund_height"].as_u64().unwrap();
    channel.network.mine_above(2);
    while channel.network.height() + 1 < end && status()["state"] != "closed" {
        channel.network.mine_above(300);
    }
    assert_eq!(status()["state"], "closed");
    channel.network.mine(1);
    let earned = channel.receiver.confirmed();
    assert!((3 * TALLY / 2..3 * TALLY).contains(&earned), "{earned}");
    // The replaced transactions are not in the history.
    let history = channel.receiver.run(&["history", "--json"]);
    assert_eq!(serde_json::from_str::<Value>(&history.stdout).unwrap().as_array().unwrap().len(), 2);
    assert_eq!(history.stderr, "");
}

#[test]
#[cfg(unix)]
#[ignore = "long"]
fn a_full_disk_does_not_stop_a_claim() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    swap.bob_next();
    swap.second.mine(1);
    let ended = swap.alice[0].run_on_full_disk(&["swap", "next", &swap.state(0), "--yes", "--json"]);
    assert!(ended.stderr.contains("the transaction is sent anyway"), "{ended:?}");
    assert_eq!(serde_json::from_str::<Value>(&ended.stdout).unwrap()["step"], "claimed");
    swap.second.mine(1);
    assert_eq!(swap.alice_next(), "done");
    // The partner notices no difference.
    assert_eq!(swap.bob_next(), "claimed");
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "done");
}

#[test]
#[cfg(unix)]
#[ignore = "long"]
fn a_full_disk_does_not_stop_a_closing() {
    let channel = Channel::open();
    channel.pay("3");
    let ended = channel.receiver.run_on_full_disk(&["channel", "close", "earn", "--json"]);
    assert_eq!(serde_json::from_str::<Value>(&ended.stdout).unwrap()["state"], "closing", "{ended:?}");
    channel.network.mine(1);
    assert_eq!(channel.receiver.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_payment_reduced_by_a_bump_is_refunded() {
    // No change is left that could pay for the bump.
    let swap = Swap::agree_to_give("49.999997");
    let (alice, state) = (&swap.alice[0], swap.state(0));
    let paid = alice.json(&["swap", "next", &state, "--yes"]);
    alice.json(&["bump", paid["txid"].as_str().unwrap(), "--from-payment", "--yes"]);
    let next = || alice.json(&["swap", "next", &state, "--yes"]);
    assert_eq!(next()["step"], "waiting_for_refund");
    swap.first.mine(1);
    let waiting = next();
    let refund_height = swap.refund_height("first");
    let says = |text: &str| waiting["message"].as_str().unwrap().contains(text);
    assert!(says("the partner will not accept") && says(&format!("from block {refund_height}")), "{waiting}");
    let held = alice.json(&["policy", "list"])[0]["confirmed"].as_u64().unwrap();
    assert_nearly(held, 50);
    assert_eq!(swap.bob_next(), "waiting_for_payment");
    swap.first.mine_until(refund_height - 1);
    assert_eq!(next()["step"], "refunding");
    swap.first.mine(1);
    assert_eq!(next()["step"], "refunded");
    assert_nearly(alice.confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn an_opening_that_was_cancelled_ends_the_channel() {
    let channel = Channel::offer("10");
    let opening = channel.payer.json(&["history"])[0]["txid"].as_str().unwrap().to_owned();
    channel.payer.text(&["channel", "pay", "pay", "1"]);
    let record = || std::fs::read_to_string(channel.payer.path("pay")).unwrap();
    let before = record();
    channel.payer.json(&["cancel", &opening, "--yes"]);
    assert_eq!(channel.payer.json(&["channel", "status", "pay"])["state"], "cancelling");
    let pay_late = || channel.payer.error(1, &["channel", "pay", "pay", "2"]);
    assert!(pay_late().contains("this channel is over: its first transaction was cancelled"));
    channel.network.mine(1);
    assert!(pay_late().contains("this channel is over: its first transaction was cancelled"));
    assert_eq!(record(), before);
    let ended = channel.payer.json(&["channel", "refund", "pay", "--every", "1"]);
    // The payment from before is worth nothing.
    assert_eq!((&ended["state"], &ended["paid"]), (&"cancelled".into(), &0.into()));
    assert_eq!(channel.payer.json(&["policy", "list"]), serde_json::json!([]));
    assert_nearly(channel.payer.confirmed(), 50);
}

/// The opening spends change that no longer exists, so no node would ever accept it again.
#[test]
#[ignore = "long"]
fn an_opening_without_its_parent_is_cancelled() {
    let network = Network::start("parent");
    let [payer, receiver] = ["payer", "receiver"].map(|name| network.wallet(name));
    network.fund(&payer);
    let (key, address) = (receiver.key(), receiver.address());
    let mut parent = payer.json(&["send", &address, "1", "--yes"])["txid"].clone();
    payer.text(&["channel", "open", "pay", &key, &address, "10", "--lock", "30", "--yes"]);
    // The second command replaces what the first one has sent.
    for command in ["bump", "cancel"] {
        parent = payer.json(&[command, parent.as_str().unwrap(), "--yes"])["txid"].clone();
        let status = payer.json(&["channel", "status", "pay"]);
        assert_eq!((&status["state"], &status["txid"]), (&"cancelling".into(), &parent));
    }
    network.mine(1);
    assert_eq!(payer.json(&["channel", "refund", "pay"])["state"], "cancelled");
    assert_eq!(payer.json(&["policy", "list"]), serde_json::json!([]));
    assert_nearly(payer.confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn a_swap_without_its_payments_parent_is_cancelled() {
    let swap = Swap::agree();
    let alice = &swap.alice[0];
    let parent = alice.json(&["send", &swap.bob[0].address(), "1", "--yes"])["txid"].clone();
    assert_eq!(swap.alice_next(), "paid");
    let bumped = alice.json(&["bump", parent.as_str().unwrap(), "--yes"])["txid"].clone();
    let waiting = alice.json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_eq!((&waiting["step"], &waiting["txid"]), (&"waiting_for_confirmation".into(), &bumped));
    swap.first.mine(1);
    assert_eq!(swap.alice_next(), "cancelled");
    assert_nearly(alice.confirmed(), 49);
}

#[test]
fn an_opening_reduced_by_a_bump_holds_less() {
    let channel = Channel::offer("49.999997");
    let opening = channel.payer.json(&["history"])[0]["txid"].as_str().unwrap().to_owned();
    channel.payer.json(&["bump", &opening, "--from-payment", "--yes"]);
    channel.network.mine(1);
    let status = channel.payer.json(&["channel", "status", "pay"]);
    assert_eq!(status["state"], "open");
    let capacity = status["capacity"].as_u64().unwrap();
    assert!(capacity < 4_999_999_700, "{capacity}");
    let opening = channel.receiver.receive("smaller", status["opening"].as_str().unwrap());
    channel.receiver.json(&["channel", "accept", "earn", &opening, "--confirmations", "1"]);
    assert_eq!(channel.pay("1"), TALLY);
}

#[test]
#[ignore = "long"]
fn a_refund_takes_all_that_was_paid_in() {
    let channel = Channel::open();
    channel.add_coin("5");
    let refund_height = channel.payer.json(&["channel", "status", "pay"])["refund_height"].as_u64().unwrap();
    let mut refund = channel.payer.start(&["channel", "refund", "pay", "--every", "1", "--json"]);
    channel.network.mine_until(refund_height - 1);
    // It waits for the time lock, and then for its block.
    until("the refund is over", || {
        if !channel.network.client.mempool_ids().unwrap().is_empty() {
            channel.network.mine(1);
        }
        refund.try_wait().unwrap().is_some()
    });
    let output = refund.wait_with_output().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["state"], "refunded", "{output:?}");
    assert_eq!(channel.payer.json(&["policy", "list"]), serde_json::json!([]));
    assert_nearly(channel.payer.confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn a_passphrase_is_typed_once_for_all_rounds() {
    let channel = Channel::open();
    let passphrase = channel.payer.receive("passphrase", "correct horse");
    channel.payer.text(&["passphrase", "--new-passphrase-file", &passphrase]);
    let refund_height = channel.receiver.json(&["channel", "status", "earn"])["refund_height"].as_u64().unwrap();
    let mut terminal = channel.payer.terminal(&["channel", "refund", "pay", "--every", "1"]);
    terminal.answer_secretly("Passphrase of", "correct horse");
    terminal.wait_for("From block");
    channel.network.mine_until(refund_height - 1);
    terminal.wait_for("returns everything to the payer");
    channel.network.mine(1);
    let shown = terminal.finish();
    assert!(shown.contains("Over: the payer has taken everything back"), "{shown}");
    assert_eq!(shown.matches("Passphrase of").count(), 1, "{shown}");
}
