//! Unconfirmed payments: bump, cancel and speed-up.

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate};

use super::node::MockNode;
use super::run::{Home, two_wallets};

const TALLY: u64 = 100_000_000;

fn home() -> (Home, MockNode, String, String) {
    two_wallets("changes")
}

fn run(home: &Home, wallet: &str, arguments: &[&str]) -> Value {
    home.run(&[&["--wallet", wallet, "--json"], arguments].concat()).json()
}

fn txid(sent: &Value) -> &str {
    sent["txid"].as_str().unwrap()
}

fn waiting(node: &MockNode) -> Vec<String> {
    node.ledger().mempool.keys().map(Txid::to_string).collect()
}

#[test]
fn a_bump_changes_only_the_fee() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "1", "--yes", "--memo", "rent"]);
    // Without an estimate: the minimum that nodes accept, one notch a byte more.
    let planned = run(&home, "alice", &["bump", txid(&sent), "--dry-run"]);
    assert_eq!((&planned["fee"], &planned["replaces"]), (&json!(2 * 264), &sent["txid"]));
    assert_eq!(waiting(&node), [txid(&sent)]);
    let bumped = run(&home, "alice", &["bump", txid(&sent), "--fee-rate", "7", "--yes"]);
    assert_eq!(
        bumped,
        json!({"order": 1, "txid": bumped["txid"], "fee": 7 * 264, "size": 264, "replaces": sent["txid"], "status": "pending"})
    );
    assert_eq!(waiting(&node), [txid(&bumped)]);
    assert_eq!(node.ledger().mempool.values().next().unwrap().memo, b"rent");
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY);
    assert_eq!(run(&home, "alice", &["balance"])["pending"], 9 * TALLY - 7 * 264);
    let again = home.run(&["--wallet", "alice", "bump", txid(&bumped), "--fee-rate", "7.5", "--yes"]);
    again.fails_with(1, "no node accepts a replacement at 7.500 notch/byte; it must pay 8.000 notch/byte");
    home.run(&["--wallet", "alice", "bump", txid(&sent), "--yes"])
        .fails_with(1, &format!("{} replaced it", txid(&bumped)));
    node.mine();
    let late = home.run(&["--wallet", "alice", "bump", txid(&bumped), "--yes"]);
    late.fails_with(1, "is confirmed");
}

#[test]
fn a_bump_may_add_coins_or_reduce_payments() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "max", "--yes"]);
    let bump = |options: &[&str]| {
        home.run(&[&["--wallet", "alice", "--json", "bump", txid(&sent), "--yes"], options].concat())
    };
    let short = bump(&[]);
    short.fails_with(3, "not enough funds");
    assert!(short.stderr.contains("--from-payment"), "{short:?}");
    let reduced = bump(&["--from-payment"]).json();
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY - reduced["fee"].as_u64().unwrap());
    node.pay(&alice, TALLY, Some(50), false);
    let bump = ["--wallet", "alice", "--json", "bump", txid(&reduced), "--yes"];
    let with_another = home.run(&bump).json();
    // Two inputs, the payment and change.
    assert_eq!(with_another["size"], 28 + 2 * 152 + 2 * 40);
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY - reduced["fee"].as_u64().unwrap());
}

#[test]
fn a_bump_of_a_cancellation_adds_no_coin() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 2 * TALLY, Some(40), false);
    node.pay(&alice, 3 * TALLY, Some(41), false);
    let sent = run(&home, "alice", &["send", &bob, "1", "--yes"]);
    let cancelled = run(&home, "alice", &["cancel", txid(&sent), "--yes"]);
    assert_eq!((&cancelled["size"], &cancelled["fee"]), (&json!(220), &json!(480)));
    let bumped = run(&home, "alice", &["bump", txid(&cancelled), "--yes"]);
    assert_eq!((&bumped["size"], &bumped["fee"]), (&json!(220), &json!(480 + 220)));
}

#[test]
fn merged_coins_pay_for_their_bump() {
    let (home, node, alice, _) = home();
    node.pay(&alice, 2 * TALLY, Some(40), false);
    node.pay(&alice, 3 * TALLY, Some(41), false);
    let merged = run(&home, "alice", &["coins", "merge", "--yes"])["transactions"][0].clone();
    node.pay(&alice, TALLY, Some(50), false);
    let bumped = run(&home, "alice", &["bump", txid(&merged), "--yes"]);
    assert_eq!((&bumped["size"], &bumped["fee"]), (&json!(372), &json!(2 * 372)));
}

#[test]
fn a_payment_to_oneself_pays_for_its_bump() {
    let (home, node, alice, _) = home();
    node.pay(&alice, TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &alice, "0.99997", "--yes"]);
    assert_eq!(sent["size"], 260, "there is a little change");
    node.pay(&alice, TALLY, Some(50), false);
    let bumped = run(&home, "alice", &["bump", txid(&sent), "--fee-rate", "30", "--yes"]);
    assert_eq!((&bumped["size"], &bumped["fee"]), (&json!(220), &json!(30 * 220)));
}

#[test]
fn a_bump_beyond_the_change_costs_the_recipient() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "0.99997", "--yes"]);
    assert_eq!(sent["size"], 260, "there is a little change");
    let bump = ["--wallet", "alice", "--json", "bump", txid(&sent), "--yes", "--fee-rate", "30"];
    home.run(&bump).fails_with(3, "not enough funds");
    assert_eq!(home.run(&[&bump[..], &["--from-payment"]].concat()).json()["fee"], 30 * 220);
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY - 30 * 220);
}

#[test]
fn an_incoming_payment_can_be_sped_up() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "1", "--yes"]);
    let speed_up = |wallet: &str, options: &[&str]| {
        home.run(&[&["--wallet", wallet, "--json", "speed-up", txid(&sent), "--yes"], options].concat())
    };
    speed_up("bob", &["--fee-rate", "1"]).fails_with(1, "already pays 1.000 notch/byte");
    // Without an estimate: one notch a byte more for both, as for a bump.
    assert_eq!(speed_up("bob", &["--dry-run"]).json()["fee"], 2 * 480 - 260);
    home.run(&["--wallet", "bob", "bump", txid(&sent), "--yes"]).fails_with(1, "not this wallet's");
    node.ledger().estimate = Some(FeeRate::from_notches_per_byte(20));
    let child = speed_up("bob", &[]).json();
    // 260 bytes of the payment and 220 of its child pay 20 notches a byte together.
    assert_eq!((&child["size"], &child["fee"]), (&json!(220), &json!(20 * 480 - 260)));
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY - 20 * 480 + 260);
    speed_up("bob", &[]).fails_with(1, &format!("is already spent by {}", txid(&child)));
    // The payment can still be replaced, and then its child is lost too. So the child's output is not spent before it is confirmed.
    home.run(&["--wallet", "bob", "send", &alice, "0.1", "--yes"]).fails_with(3, "0.00000000 TALLY spendable");
    // The payer can bump too, but a replacement must also pay for the child.
    let planned = run(&home, "alice", &["bump", txid(&sent), "--dry-run", "--fee-rate", "100"]);
    assert_eq!(planned["fee"], 26_000);
    let cheap = home.run(&["--wallet", "alice", "bump", txid(&sent), "--yes", "--fee-rate", "30"]);
    cheap.fails_with(1, "no node accepts a replacement at 30.000 notch/byte");
}

#[test]
fn a_small_output_gets_help_to_speed_up() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "1000notch", "--yes"]);
    let speed_up = ["--wallet", "bob", "--json", "speed-up", txid(&sent), "--yes", "--fee-rate", "10"];
    home.run(&speed_up).fails_with(3, "not enough funds");
    node.pay(&bob, TALLY, Some(40), false);
    home.run(&speed_up).fails_with(1, "more than the 0.00001000 that this payment brings");
    assert_eq!(home.run(&[&speed_up[..], &["--max-fee", "0.001"]].concat()).json()["size"], 28 + 2 * 152 + 40);
}

#[test]
fn a_removed_transfer_is_not_made_again() {
    for command in ["bump", "cancel"] {
        let (home, node, alice, bob) = home();
        node.pay(&alice, 10 * TALLY, Some(40), false);
        let first = run(&home, "alice", &["send", &bob, "1", "--yes"]);
        let second = run(&home, "alice", &["send", &bob, "2", "--yes"]);
        // Change is not lost for the recipient of the rest.
        let third = run(&home, "alice", &["speed-up", txid(&second), "--fee-rate", "3", "--yes"]);
        let replace = ["--wallet", "alice", "--json", command, txid(&first), "--fee-rate", "20", "--yes"];
        let outcome = home.run(&replace);
        assert!(!outcome.stderr.contains("warning") && !outcome.stdout.contains(txid(&third)), "{outcome:?}");

        let result = outcome.json();
        assert_eq!(result["remade"][0]["replaces"], txid(&second));
        let mempool = waiting(&node);
        assert!(mempool.len() == 2 && mempool.iter().any(|new| new == txid(&result["remade"][0])), "{mempool:?}");

        node.ledger().calls.clear();
        assert_eq!(home.run(&["--wallet", "alice", "balance"]).stderr, "");
        assert!(!node.ledger().calls.iter().any(|method| method == "sendrawtransaction"));
    }
}

#[test]
fn a_cancelled_payment_never_arrives() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 2 * TALLY, Some(40), false);
    node.pay(&alice, 3 * TALLY, Some(41), false);
    let sent = run(&home, "alice", &["send", &bob, "4", "--yes"]);
    let cancelled = run(&home, "alice", &["cancel", txid(&sent), "--yes"]);
    // Both coins return, and pay for the transactions that are replaced.
    let size = 28 + 2 * 152 + 40;
    assert_eq!(cancelled["size"], size);
    assert_eq!(cancelled["fee"], sent["fee"].as_u64().unwrap() + size);
    assert_eq!(waiting(&node), [txid(&cancelled)]);
    node.mine();
    assert_eq!(
        run(&home, "bob", &["balance"]),
        json!({"confirmed": 0, "pending": 0, "immature": 0, "spendable": 0, "frozen": 0})
    );
    let all = 5 * TALLY - cancelled["fee"].as_u64().unwrap();
    assert_eq!(run(&home, "alice", &["balance"])["confirmed"], all);
    home.run(&["--wallet", "alice", "cancel", txid(&cancelled), "--yes"]).fails_with(1, "is confirmed");
}

#[test]
fn cancelling_a_bump_cancels_the_first_payment() {
    let (home, node, alice, bob) = home();
    let small = node.pay(&alice, TALLY, Some(40), false);
    node.pay(&alice, 5 * TALLY, Some(41), false);
    let first = run(&home, "alice", &["send", &bob, "max", "--coins", &small.to_string(), "--yes"]);
    let second = run(&home, "alice", &["bump", txid(&first), "--yes"]);
    let inputs = || node.ledger().mempool.values().next().unwrap().inputs.clone();
    assert_eq!(inputs().len(), 2, "the fee comes from the other coin");
    assert_eq!(second["fee"], 2 * 412, "the rate rises, although the transaction has grown");
    run(&home, "alice", &["cancel", txid(&second), "--yes"]);
    // Some node may still have the first payment: it must become invalid, too.
    assert!(inputs().iter().any(|input| input.outpoint == small));
}

#[test]
fn bump_and_cancel_ask_before_they_send() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let sent = run(&home, "alice", &["send", &bob, "1", "--yes"]);
    for command in ["bump", "speed-up", "cancel"] {
        let command = ["--wallet", "alice", command, txid(&sent), "--fee-rate", "9"];
        let outcome = home.run(&command);
        assert_eq!(outcome.code, 2, "{outcome:?}");
        assert!(outcome.stderr.contains("no terminal"), "{outcome:?}");
        let planned = home.run(&[&command[..], &["--dry-run"]].concat());
        assert!(planned.stdout.contains("Nothing was sent") && planned.stdout.contains(txid(&sent)), "{planned:?}");
        let dear = home.run(&[&command[..], &["--yes", "--max-fee", "100notch"]].concat());
        dear.fails_with(1, "above the limit of 0.00000100 TALLY");
    }
    assert_eq!(waiting(&node), [txid(&sent)]);
}

#[test]
fn several_are_paid_in_one_transaction() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let carol = home.create("carol", &node);
    let sent = run(&home, "alice", &["send", &bob, "1", &carol, "2.5", "--yes"]);
    assert_eq!(sent["size"], 28 + 152 + 3 * 40);
    assert_eq!(run(&home, "carol", &["balance"])["pending"], 250_000_000);
    node.mine();
    let rest = run(&home, "alice", &["send", &bob, "1", &carol, "max", "--yes"]);
    assert_eq!(run(&home, "bob", &["balance"])["pending"], TALLY);
    assert_eq!(
        run(&home, "alice", &["balance"]),
        json!({"confirmed": 0, "pending": 0, "immature": 0, "spendable": 0, "frozen": 0})
    );
    let all = 1_000_000_000 - 350_000_000 - sent["fee"].as_u64().unwrap();
    assert_eq!(run(&home, "carol", &["balance"])["pending"], all - TALLY - rest["fee"].as_u64().unwrap());
    let odd = home.run(&["--wallet", "alice", "send", &bob, "1", &carol, "--yes"]);
    odd.fails_with(2, &format!("no amount: write one after {carol}"));
    home.run(&["--wallet", "alice", "send", &bob, "max", &carol, "max", "--yes"]).fails_with(2, "only one");
}

#[test]
fn named_coins_are_spent_and_no_others() {
    let (home, node, alice, bob) = home();
    let small = node.pay(&alice, 2 * TALLY, Some(40), false).to_string();
    let large = node.pay(&alice, 3 * TALLY, Some(41), false).to_string();
    let mined = node.pay(&alice, 3 * TALLY, Some(99), true).to_string();
    let send = |coins: &str, amount: &str| {
        home.run(&["--wallet", "alice", "--json", "send", &bob, amount, "--coins", coins, "--yes"])
    };
    send(&small, "2.5").fails_with(3, "not enough funds");
    send(&mined, "1").fails_with(1, "it was mined and matures in block 109");
    send(&small.replace(":3", ":4"), "1").fails_with(2, "this wallet has no coin");
    let both = send(&format!("{small},{large}"), "1").json();
    assert_eq!(both["size"], 28 + 2 * 152 + 2 * 40);
    send(&small, "1").fails_with(1, "spends it already");
    let spent: Vec<Amount> =
        node.ledger().coins.iter().filter(|coin| coin.spent_by.is_some()).map(|coin| coin.output.value).collect();
    assert_eq!(spent, [2 * TALLY, 3 * TALLY].map(Amount::from_notches));
}
