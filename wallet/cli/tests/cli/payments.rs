//! Receiving and paying.

use serde_json::json;
use tally_primitives::units::{Amount, FeeRate};
use tally_rpc::error::{RpcError, VERIFY_REJECTED};
use tally_testing::skip;
use tally_wallet_library::files::failpoint;

use super::node::MockNode;
use super::run::Home;

const TALLY: u64 = 100_000_000;

fn home() -> (Home, MockNode, String, String) {
    let (home, node) = (Home::new(), MockNode::start("payments"));
    let alice = home.create("alice", &node);
    let bob = home.create("bob", &node);
    (home, node, alice, bob)
}

fn run(home: &Home, wallet: &str, arguments: &[&str]) -> serde_json::Value {
    home.run(&[&["--wallet", wallet, "--json"], arguments].concat()).json()
}

#[test]
fn a_payment_changes_both_balances_exactly() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 100 * TALLY, Some(40), false);
    node.pay(&alice, 7, None, false);
    node.pay(&alice, 50 * TALLY, Some(95), true);
    let before = run(&home, "alice", &["balance"]);
    assert_eq!(
        before,
        json!({"confirmed": 100 * TALLY, "pending": 7, "immature": 50 * TALLY, "spendable": 100 * TALLY, "frozen": 0})
    );

    let sent = run(&home, "alice", &["send", &bob, "12.5", "--yes"]);
    let (txid, fee, size) = (&sent["txid"], sent["fee"].as_u64().unwrap(), sent["size"].as_u64().unwrap());
    assert_eq!((sent.as_object().unwrap().len(), &sent["status"]), (5, &json!("pending")), "{sent}");
    // One input, payment and change, at the minimum of one notch a byte.
    assert_eq!((fee, size), (260, 260));
    let change = 100 * TALLY - 1_250_000_000 - fee;
    assert_eq!(
        run(&home, "alice", &["balance"]),
        json!({
            "confirmed": 0, "pending": change + 7, "immature": 50 * TALLY, "spendable": change, "frozen": 0
        })
    );
    assert_eq!(
        run(&home, "bob", &["balance"]),
        json!({"confirmed": 0, "pending": 1_250_000_000, "immature": 0, "spendable": 0, "frozen": 0})
    );

    node.mine();
    assert_eq!(run(&home, "bob", &["balance"])["confirmed"], 1_250_000_000);
    let history = run(&home, "alice", &["history"]);
    let entry = history.as_array().unwrap().iter().find(|entry| entry["txid"] == *txid).unwrap();
    assert_eq!(
        *entry,
        json!({
            "txid": txid, "height": 101, "time": 1_800_000_101, "net": -1_250_000_000 - i64::try_from(fee).unwrap(),
            "fee": fee, "confirmations": 1
        })
    );
    let received = run(&home, "bob", &["history"]);
    assert_eq!(
        received,
        json!([{
            "txid": txid, "height": 101, "time": 1_800_000_101, "net": 1_250_000_000, "fee": 0, "confirmations": 1
        }])
    );
}

#[test]
fn change_uses_fresh_addresses_and_is_spendable() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    for _ in 0..3 {
        run(&home, "alice", &["send", &bob, "1", "--yes"]);
    }
    let ledger = node.ledger();
    let bob_lock = ledger.coins.iter().find(|coin| coin.output.value == Amount::ONE_TALLY).unwrap().output.lock;
    let mut change: Vec<_> =
        ledger.coins[1..].iter().map(|coin| coin.output.lock).filter(|lock| *lock != bob_lock).collect();
    assert_eq!(change.len(), 3);
    change.sort_unstable();
    change.dedup();
    assert_eq!(change.len(), 3, "an address was used twice");
}

#[test]
fn max_sends_everything_but_the_fee() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 3 * TALLY, Some(40), false);
    node.pay(&alice, 4 * TALLY, Some(41), false);
    node.pay(&alice, 5 * TALLY, None, false);
    let sent = run(&home, "alice", &["send", &bob, "max", "--yes", "--fee-rate", "2.5"]);
    assert_eq!(sent["size"], 28 + 2 * 152 + 40);
    assert_eq!(sent["fee"], 930);
    assert_eq!(run(&home, "bob", &["balance"])["pending"], 7 * TALLY - 930);
    assert_eq!(
        run(&home, "alice", &["balance"]),
        json!({"confirmed": 0, "pending": 5 * TALLY, "immature": 0, "spendable": 0, "frozen": 0})
    );
}

#[test]
fn the_fee_follows_the_estimate_within_the_limit() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    node.ledger().estimate = Some(FeeRate::from_notches_per_kilobyte(3_200));
    let sent = run(&home, "alice", &["send", &bob, "1", "--dry-run", "--confirm-within", "2"]);
    assert_eq!(sent["fee"], 832);
    // The estimate is below the mempool's minimum, so the minimum counts.
    node.ledger().estimate = Some(FeeRate::from_notches_per_kilobyte(10));
    assert_eq!(run(&home, "alice", &["send", &bob, "1", "--dry-run"])["fee"], 260);
    node.ledger().estimate = Some(FeeRate::from_notches_per_byte(100_000));
    let absurd = home.run(&["--wallet", "alice", "send", &bob, "1", "--yes"]);
    absurd.fails_with(1, "the fee would be 0.26000000 TALLY, above the limit of 0.10000000 TALLY");
    assert!(absurd.stderr.contains("--max-fee"));
    assert!(node.ledger().mempool.is_empty());
    let meant = run(&home, "alice", &["send", &bob, "1", "--yes", "--max-fee", "0.3"]);
    assert_eq!(meant["fee"], 26_000_000);
}

/// Nodes refuse more than 10,000 notches a byte, unless they are told that it is meant.
#[test]
fn a_fee_limit_counts_for_nodes_too() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let pay_much = |wallet, command: &[&str], rate| {
        run(&home, wallet, &[command, &["--yes", "--max-fee", "1", "--fee-rate", rate]].concat())
    };
    let mut sent = pay_much("alice", &["send", &bob, "1"], "11000");
    for (command, rate) in [("bump", "22000"), ("cancel", "33000")] {
        sent = pay_much("alice", &[command, sent["txid"].as_str().unwrap()], rate);
    }
    // The wallet sends it again when the node has forgotten it.
    node.forget();
    run(&home, "alice", &["balance"]);
    let waiting: Vec<String> = node.ledger().mempool.keys().map(ToString::to_string).collect();
    assert_eq!(waiting, [sent["txid"].as_str().unwrap()]);
    node.mine();
    let swept = pay_much("bob", &["sweep", "--from-wallet", "alice"], "11000");
    assert_eq!(swept["fee"], 11_000 * swept["transactions"][0]["size"].as_u64().unwrap());
}

#[test]
fn the_result_of_a_dry_run_is_valid() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let planned = run(&home, "alice", &["send", &bob, "150000001notch", "--dry-run", "--memo", "rent"]);
    assert!(node.ledger().mempool.is_empty());
    assert!(!node.ledger().calls.iter().any(|method| method == "sendrawtransaction"));
    let hex = planned["hex"].as_str().unwrap();
    let sent = home.run_with_input(&["--wallet", "alice", "--json", "broadcast", "-"], hex).json();
    assert_eq!(sent, json!({"txid": planned["txid"]}));
    let ledger = node.ledger();
    let transaction = ledger.mempool.values().next().unwrap();
    assert_eq!(transaction.memo, b"rent");
    let wanted = Amount::from_notches(150_000_001);
    assert!(transaction.outputs.iter().any(|output| output.value == wanted));
}

#[test]
fn the_links_that_receive_prints_can_be_paid() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let link = run(&home, "bob", &["receive", "1.5"])["uri"].as_str().unwrap().to_owned();
    let paid = |arguments: &[&str]| {
        run(&home, "alice", &[&["send", "--yes"], arguments].concat());
        let pending = run(&home, "bob", &["balance"])["pending"].as_u64().unwrap();
        node.mine();
        pending
    };
    assert_eq!(paid(&[&link]), 150_000_000);
    assert_eq!(paid(&[&link, "2"]), 2 * TALLY, "a typed amount counts");
    assert_eq!(paid(&[&link, &link, "1", &bob, "0.5"]), 3 * TALLY);
    let without = format!("tallystick:{bob}");
    for dust in ["0", "299notch"] {
        home.run(&["--wallet", "bob", "receive", dust]).fails_with(2, "too little to send");
    }
    let send = |to: &str| home.run(&["--wallet", "alice", "send", to, "--yes"]);
    send(&without).fails_with(2, &format!("no amount: write one after {without}"));
    send(&format!("{without}?amount=1,5")).fails_with(2, "'1,5' in the link is not an amount");
}

#[test]
fn what_is_printed_can_be_pasted() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let pasted = format!(" {bob}\n");
    let sent =
        run(&home, "alice", &["send", &pasted, "1.50000000", "TALLY", &bob, ".5", &bob, "300", "notch", "--yes"]);
    assert_eq!(run(&home, "bob", &["balance"])["pending"], 2 * TALLY + 300);
    let txid = format!(" {} ", sent["txid"].as_str().unwrap());
    run(&home, "alice", &["bump", &txid, "--fee-rate", "3.000 notch/byte", "--yes"]);
    assert_eq!(run(&home, "alice", &["send", &bob, "MAX", "--dry-run"])["left"], 0);
}

#[test]
fn a_payment_needs_a_yes() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let outcome = home.run(&["--wallet", "alice", "send", &bob, "1"]);
    assert_eq!(outcome.code, 2, "{outcome:?}");
    assert!(outcome.stderr.contains("no terminal") && outcome.stderr.contains("--yes"), "{outcome:?}");
    assert!(node.ledger().mempool.is_empty());
}

#[test]
fn an_address_that_was_paid_before_is_named() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let pay = || home.run(&["--wallet", "alice", "send", &bob, "1", "--yes"]).stdout;
    assert!(!pay().contains("Warning"));
    assert!(pay().contains("Warning: this address was paid before"));
    let twice = home.run(&["--wallet", "alice", "send", &bob, "1", &bob, "2", "--dry-run"]).stdout;
    assert_eq!(twice.matches("was paid before").count(), 1, "{twice}");
}

#[test]
fn an_address_is_shown_until_it_is_used() {
    let (home, node, alice, _) = home();
    let address = |arguments: &[&str]| {
        run(&home, "alice", &[&["address"], arguments].concat())["address"].as_str().unwrap().to_owned()
    };
    assert_eq!(address(&[]), alice);
    assert_eq!(address(&[]), alice);
    let second = address(&["--new"]);
    let third = address(&["--new"]);
    assert!(alice != second && second != third);
    assert_eq!(address(&[]), alice, "nobody has paid yet");
    node.pay(&alice, TALLY, None, false);
    let fourth = address(&[]);
    node.pay(&third, TALLY, None, false);
    assert_eq!(address(&[]), fourth);
    assert!(![alice, second, third].contains(&fourth));
    assert_eq!(run(&home, "alice", &["balance"])["pending"], 2 * TALLY);
}

#[test]
#[ignore = "long"]
fn addresses_beyond_the_usual_gap_are_found() {
    let (home, node, ..) = home();
    let mut last = String::new();
    for number in 2..=21 {
        let outcome = home.run(&["--wallet", "alice", "address", "--new"]);
        assert_eq!(outcome.stderr, "", "address {number}");
        last = outcome.stdout.trim().to_owned();
    }
    node.pay(&last, TALLY, Some(50), false);
    assert_eq!(run(&home, "alice", &["balance"])["confirmed"], TALLY);
}

#[test]
fn coins_tell_their_status() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 5 * TALLY, Some(40), false);
    node.pay(&alice, 3 * TALLY, Some(95), true);
    let coins = run(&home, "alice", &["coins"]);
    let coins = coins.as_array().unwrap();
    assert_eq!(coins[0]["status"], "confirmed");
    assert_eq!((&coins[0]["address"], &coins[0]["confirmations"]), (&json!(alice), &json!(61)));
    assert_eq!((&coins[1]["status"], &coins[1]["matures_at"]), (&json!("immature"), &json!(105)));
    let txid = run(&home, "alice", &["send", &bob, "1", "--yes"])["txid"].clone();
    let coins = run(&home, "alice", &["coins"]);
    let statuses: Vec<_> = coins.as_array().unwrap().iter().map(|coin| coin["status"].as_str().unwrap()).collect();
    assert_eq!(statuses, ["spent", "pending", "immature"]);
    assert_eq!(coins[0]["spent_by"], txid);
}

#[test]
fn people_read_tally_with_eight_decimals() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 1_250_000_001, Some(40), false);
    let text = |arguments: &[&str]| home.run(&[&["--wallet", "alice"], arguments].concat()).stdout;
    let balance = "confirmed        12.50000001 TALLY\npending           0.00000000 TALLY\n\
                   immature          0.00000000 TALLY\nspendable        12.50000001 TALLY\n\
                   frozen            0.00000000 TALLY\n";
    assert_eq!(text(&["balance"]), balance);
    assert_eq!(text(&["address"]).trim_end(), run(&home, "alice", &["address"])["address"]);
    let planned = text(&["send", &bob, "1", "--dry-run"]);
    for part in [" 1.00000000  to", " 0.00000260  fee", "260 bytes at 1.000 notch/byte", "11.49999741  change", &bob] {
        assert!(planned.contains(part), "{part}: {planned}");
    }
    let history = text(&["history"]);
    assert!(history.contains("+12.50000001") && history.starts_with("time (UTC)"), "{history}");
    assert!(text(&["coins"]).contains("12.50000001  confirmed"));
}

#[test]
#[ignore = "long"]
fn ten_thousand_coins_are_no_trouble() {
    let (home, node, alice, bob) = home();
    node.pay_often(&alice, 10_000);
    let start = std::time::Instant::now();
    let sent = run(&home, "alice", &["send", &bob, "30", "--yes"]);
    // For people who read the test's output; the book has the measured figures.
    println!("sent from 10,000 coins in {:?}", start.elapsed());
    assert!(sent["size"].as_u64().unwrap() < 1_500, "{sent}");
    assert_eq!(run(&home, "bob", &["balance"])["pending"], 30 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_merge_names_the_total_fee() {
    let (home, node, alice, _) = home();
    node.pay_often(&alice, 1_400);
    let merge = |options: &[&str]| {
        home.run(&[&["--wallet", "alice", "coins", "merge", "--fee-rate", "500", "--yes"], options].concat())
    };
    // Two transactions with 657 coins, and one with 86.
    merge(&[]).fails_with(1, "the fee would be 1.06502000 TALLY, above the limit of 0.10000000 TALLY");
    let merged = merge(&["--max-fee", "1.06502"]);
    assert!(merged.stdout.contains("1.06502000 TALLY  (total of 3 transactions)"), "{merged:?}");
}

#[test]
fn a_merge_is_stored_whole_before_it_leaves() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node, alice, _) = home();
    node.pay_often(&alice, 660);
    assert!(home.run_killed_at("payment.written@1", &["--wallet", "alice", "coins", "merge", "--yes"]));
    assert_eq!(node.ledger().mempool.len(), 0);

    run(&home, "alice", &["balance"]);
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
#[ignore = "long"]
fn a_failed_merge_frees_its_unsent_coins() {
    let (home, node, alice, _) = home();
    node.pay_often(&alice, 660);
    let merge = || home.run(&["--wallet", "alice", "coins", "merge", "--yes"]);

    node.ledger().refuses = Some(RpcError::new(VERIFY_REJECTED, "the mempool is full"));
    merge().fails_with(4, "the mempool is full");
    node.ledger().refuses = None;
    run(&home, "alice", &["balance"]);
    assert_eq!(node.ledger().mempool.len(), 0);

    assert_eq!(merge().code, 0);
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn a_merge_stops_at_a_missing_answer() {
    let (home, node, alice, _) = home();
    node.pay_often(&alice, 660);

    node.ledger().hangs_up = Some("sendrawtransaction");
    let merged = home.run(&["--wallet", "alice", "coins", "merge", "--yes"]);
    assert_eq!(merged.stdout.matches("in transaction").count(), 1, "{merged:?}");
    assert!(merged.stdout.contains("Perhaps sent"), "{merged:?}");

    node.ledger().hangs_up = None;
    run(&home, "alice", &["balance"]);
    assert_eq!(node.ledger().mempool.len(), 1);
}

#[test]
#[ignore = "long"]
fn merged_coins_may_wait_for_a_block() {
    let (home, node, alice, bob) = home();
    let merge = |wallet: &str| home.run(&["--wallet", wallet, "coins", "merge", "--yes"]);
    let advice = "may have to wait for the next block.\n";
    node.pay(&bob, TALLY, Some(40), false);
    node.pay(&bob, TALLY, Some(40), false);
    node.pay_often(&alice, 1_400);
    let (small, large) = (merge("bob"), merge("alice"));
    assert!(small.code == 0 && !small.stdout.contains(advice), "{small:?}");
    assert!(large.code == 0 && large.stdout.ends_with(advice), "{large:?}");
}

#[test]
fn advice_follows_the_cause_of_a_refusal() {
    let advice = "hint: wait for the next block, and try again\n";
    let cases = [
        ("the family is too large", Some("cluster-limit"), true),
        ("the family is too large", Some("min-fee"), false),
        ("the family is too large", None, false),
    ];

    for (reason, relay_rule, is_advised) in cases {
        let (home, node, alice, bob) = home();
        node.pay(&alice, TALLY, Some(40), false);
        let data = relay_rule.map(|rule| serde_json::json!({ "relay_rule": rule }));
        node.ledger().refuses = Some(RpcError { data, ..RpcError::new(VERIFY_REJECTED, reason) });

        let refused = home.run(&["--wallet", "alice", "send", &bob, "max", "--yes"]);
        refused.fails_with(4, reason);
        assert_eq!(refused.stderr.ends_with(advice), is_advised, "{relay_rule:?} {refused:?}");
    }
}

#[test]
#[ignore = "long"]
fn small_coins_are_merged_before_all_is_sent() {
    let (home, node, alice, bob) = home();
    node.pay_often(&alice, 1_400);
    let send = |amount: &str| home.run(&["--wallet", "alice", "--json", "send", &bob, amount, "--yes"]);
    let all = send("max");
    all.fails_with(1, "so many small coins");
    assert!(all.stderr.contains("`wallet --wallet alice coins merge`"), "{all:?}");
    // The amount in the error can be sent, and one notch more cannot.
    let (_, most) = all.stderr.split_once("which is enough for ").unwrap();
    let most: Amount = most.split_once(" TALLY").unwrap().0.parse().unwrap();
    send(&format!("{}notch", most.to_notches() + 1)).fails_with(1, "so many small coins");
    let largest = run(&home, "alice", &["send", &bob, &most.to_string(), "--dry-run"]);
    assert_eq!(largest["size"], 28 + 657 * 152 + 40);

    let merged = run(&home, "alice", &["coins", "merge", "--yes"]);
    assert_eq!(merged["transactions"].as_array().unwrap().len(), 3);
    node.mine();
    assert_eq!(run(&home, "alice", &["balance"])["confirmed"], merged["amount"]);
    assert_eq!(send("max").json()["size"], 28 + 3 * 152 + 40);
    home.run(&["--wallet", "alice", "coins", "merge", "--yes"]).fails_with(3, "nothing to merge");
}
