//! Atomic swaps between two networks, with every way in which they can end.

use std::io::{BufRead, BufReader};
use std::time::Duration;

use serde_json::Value;
use tally_testing::port::ClosedPort;
use tally_testing::skip;
use tally_wallet_library::files::failpoint;
use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::wallet_file::Closed;

use super::support::{Network, Person, TALLY, until};

/// Alice pays on the first network, Bob on the second.
pub struct Swap {
    pub first: Network,
    pub second: Network,
    pub alice: [Person; 2],
    pub bob: [Person; 2],
}

fn next(person: &Person, state: &str) -> String {
    person.json(&["swap", "next", state, "--yes"])["step"].as_str().unwrap().to_owned()
}

impl Swap {
    /// Both sides have agreed, and nobody has paid.
    pub fn agree() -> Swap {
        Swap::agree_to_give("10")
    }

    /// The same with another amount from Alice.
    pub fn agree_to_give(amount: &str) -> Swap {
        Swap::agree_on(amount, "1")
    }

    fn agree_on(amount: &str, confirmations: &str) -> Swap {
        let (first, second) = (Network::start("first"), Network::start("second"));
        let alice = [first.wallet("alice"), second.wallet("alice")];
        let bob = [first.wallet("bob"), second.wallet("bob")];
        first.fund(&alice[0]);
        second.fund(&bob[1]);
        let swap = Swap { first, second, alice, bob };
        let [there, here] = [&swap.alice[1], &swap.bob[0]].map(|person| person.file.to_str().unwrap());
        let terms = ["--give", amount, "--get", "25", "--confirmations", confirmations, "--other-wallet", there];
        let offer = swap.alice[0].text(&[&["swap", "offer", &swap.state(0)][..], &terms].concat());
        let offer = swap.bob[1].receive("offer", &offer);
        let accept = [
            "swap",
            "accept",
            &swap.state(1),
            &offer,
            "--confirmations",
            confirmations,
            "--yes",
            "--other-wallet",
            here,
        ];
        let acceptance = swap.bob[1].text(&accept);
        let acceptance = swap.alice[0].receive("acceptance", &acceptance);
        swap.alice[0].json(&["swap", "begin", &swap.state(0), &acceptance]);
        swap
    }

    pub fn state(&self, who: usize) -> String {
        [&self.alice[0], &self.bob[1]][who].path("swap.state")
    }

    pub fn alice_next(&self) -> String {
        next(&self.alice[0], &self.state(0))
    }

    pub fn bob_next(&self) -> String {
        next(&self.bob[1], &self.state(1))
    }

    pub fn refund_height(&self, payment: &str) -> u64 {
        let state: Value = serde_json::from_slice(&std::fs::read(self.state(0)).unwrap()).unwrap();
        state["offer"][payment]["refund_height"].as_u64().unwrap()
    }
}

/// Checks an amount, less a fee.
#[track_caller]
pub fn assert_nearly(notches: u64, tally: u64) {
    assert!(notches <= tally * TALLY && notches > tally * TALLY - 2000, "{notches} instead of {tally} TALLY");
}

#[test]
fn a_swap_pays_both_sides() {
    let swap = Swap::agree();
    assert_eq!(swap.bob_next(), "waiting_for_payment");
    assert_eq!(swap.alice_next(), "paid");
    // The same command again, before a block: nothing is paid twice.
    assert_eq!(swap.alice_next(), "waiting_for_payment");
    assert_eq!(swap.bob_next(), "waiting_for_payment");
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    assert_eq!(swap.alice_next(), "waiting_for_payment");
    swap.second.mine(1);
    assert_eq!(swap.bob_next(), "waiting_for_claim");
    assert_eq!(swap.alice_next(), "claimed");
    let waiting = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_eq!(waiting["step"], "waiting_for_confirmation");
    // If it takes long, she can raise the fee.
    let (_, command) = waiting["message"].as_str().unwrap().split_once(" speed-up ").unwrap();
    assert_eq!(command, waiting["txid"]);
    swap.alice[1].json(&["speed-up", command, "--fee-rate", "2", "--yes"]);
    // Bob sees the secret while the transaction is unconfirmed.
    assert_eq!(swap.bob_next(), "claimed");
    swap.first.mine(1);
    swap.second.mine(1);
    assert_eq!((swap.alice_next(), swap.bob_next()), ("done".to_owned(), "done".to_owned()));
    assert_nearly(swap.alice[0].confirmed(), 40);
    assert_nearly(swap.alice[1].confirmed(), 25);
    assert_nearly(swap.bob[0].confirmed(), 10);
    assert_nearly(swap.bob[1].confirmed(), 25);
}

#[test]
#[ignore = "long"]
fn a_claim_pays_no_address_of_an_invoice() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    swap.second.mine(1);
    let (alice, state) = (&swap.alice[1], swap.state(0));
    let invoice = || alice.json(&["receive", "--label", "rent"])["address"].clone();
    let address = invoice();
    let paid_lock = || {
        let state: Value = serde_json::from_slice(&std::fs::read(&state).unwrap()).unwrap();
        state["claim"]["outputs"][0]["lock"].clone()
    };
    // The first attempt ends before the claim is sent, and the second pays the same address.
    while paid_lock().is_null() {
        assert!(!swap.alice[0].survives("file.done", &["swap", "next", &state, "--yes"]));
    }
    let lock = paid_lock();
    assert_eq!(swap.alice_next(), "claimed");
    assert_eq!(paid_lock(), lock);
    swap.second.mine(1);
    assert_eq!(invoice(), address, "nobody has paid the rent yet");
    assert_eq!(alice.json(&["history"])[0]["label"], Value::Null);
}

#[test]
#[ignore = "long"]
fn both_sides_go_on_by_themselves() {
    let swap = Swap::agree();
    let follow =
        |person: &Person, state: &str| person.start(&["swap", "next", state, "--yes", "--every", "1", "--json"]);
    // One of Alice's nodes cannot be reached at first.
    let settings = swap.alice[1].path("alice.toml");
    let right = std::fs::read_to_string(&settings).unwrap();
    let closed = ClosedPort::hold();
    std::fs::write(&settings, right.replace("http://127.0.0.1:", &format!("{}/", closed.url()))).unwrap();
    let states = [swap.state(0), swap.state(1)];
    let mut alice = follow(&swap.alice[0], &states[0]);
    let mut said = BufReader::new(alice.stderr.take().unwrap()).lines();
    let mut says_next =
        || said.by_ref().map(Result::unwrap).find(|line| line.ends_with("; trying again")).expect("it goes on");
    assert!(says_next().starts_with("no node can be reached"));
    // Then another command locks her wallet for a while.
    let lock = FileLock::acquire(&swap.alice[0].file, Duration::from_secs(60)).unwrap();
    std::fs::write(&settings, right).unwrap();
    assert!(says_next().contains("in use"));
    drop(lock);
    let mut sides = [alice, follow(&swap.bob[1], &states[1])];
    // Blocks are found only for transactions, so the time locks do not advance while the two work.
    until("both sides have ended", || {
        for network in [&swap.first, &swap.second] {
            if !network.client.mempool_ids().unwrap().is_empty() {
                network.mine(1);
            }
        }
        sides.iter_mut().all(|side| side.try_wait().unwrap().is_some())
    });
    for side in sides {
        let output = side.wait_with_output().unwrap();
        let last: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(last["step"], "done", "{output:?}");
    }
    assert!(said.map(Result::unwrap).any(|line| line.starts_with("Paid 10.00000000 TALLY")));
    assert_nearly(swap.bob[0].confirmed(), 10);
}

#[test]
#[ignore = "long"]
fn the_first_payer_is_refunded_without_second_payment() {
    let swap = Swap::agree();
    assert_eq!(swap.alice_next(), "paid");
    swap.first.mine(1);
    // Somebody sends more coins to the contract, one of them too small for its fee.
    let held = || swap.alice[0].json(&["policy", "list"])[0].clone();
    let contract = held()["address"].as_str().unwrap().to_owned();
    for amount in ["2", "0.00000301"] {
        swap.alice[0].json(&["send", &contract, amount, "--yes"]);
    }
    swap.first.mine_until(swap.refund_height("first") - 2);
    assert_eq!(swap.alice_next(), "waiting_for_payment");
    swap.first.mine(1);
    // A transaction that nodes no longer accept, as after a reorganisation, is replaced by a new one.
    let mut state: Value = serde_json::from_slice(&std::fs::read(swap.state(0)).unwrap()).unwrap();
    state["refund"] = state["funding"].clone();
    state["refund"]["outputs"][0]["value"] = 1000.into();
    std::fs::write(swap.state(0), state.to_string()).unwrap();
    let refund = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_eq!(refund["step"], "refunding");
    // The refund counts only after it is confirmed.
    assert!(refund["message"].as_str().unwrap().contains("on their way back"), "{refund}");
    swap.first.mine(1);
    let refunded = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_eq!(refunded["step"], "refunded");
    assert!(refunded["message"].as_str().unwrap().contains("contract holds 0.00000301 TALLY more"), "{refunded}");
    assert_eq!(held()["confirmed"], 301, "a contract that holds coins stays in sight");
    assert_nearly(swap.alice[0].confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn the_second_payer_is_refunded_without_a_claim() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    swap.second.mine_until(swap.refund_height("second") - 1);
    // It is too late for Alice to reveal the secret: both sides get their own coins back.
    assert_eq!(swap.alice_next(), "waiting_for_refund");
    assert_eq!(swap.bob_next(), "refunding");
    swap.second.mine(1);
    assert_eq!(swap.bob_next(), "refunded");
    assert_nearly(swap.bob[1].confirmed(), 50);
    swap.first.mine_until(swap.refund_height("first") - 1);
    assert_eq!(swap.alice_next(), "refunding");
}

#[test]
#[ignore = "long"]
fn who_looks_late_outbids_a_refund_that_waits() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    swap.second.mine(1);
    assert_eq!(swap.alice_next(), "claimed");
    swap.second.mine(1);
    // Bob does not look until Alice, who has taken his coins, also takes her own back. Her wallet would not do that by itself.
    swap.first.mine_until(swap.refund_height("first") - 1);
    let alice = &swap.alice[0];
    let contract = alice.json(&["policy", "list"])[0]["name"].as_str().unwrap().to_owned();
    let [made, signed] = [alice.path("made"), alice.path("signed")];
    let spend = ["partial", "create", &alice.address(), "max", "--from", &contract, "--fee-rate", "20"];
    alice.json(&[&spend[..], &["--output", &made]].concat());
    alice.json(&["partial", "sign", &made, "--yes", "--output", &signed]);
    alice.json(&["partial", "broadcast", &signed]);
    let claimed = swap.bob[1].text(&["swap", "next", &swap.state(1)]);
    assert!(claimed.contains("only a block decides"), "{claimed}");
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "done");
    let taken = swap.bob[0].confirmed();
    // The next block decides: at most 1000 notches a byte.
    assert!(taken < 10 * TALLY && taken > 10 * TALLY - 400_000, "{taken}");
}

#[test]
#[ignore = "long"]
fn killed_at_every_write_it_pays_once() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    for point in ["file.half", "file.done"] {
        let swap = Swap::agree();
        let state = swap.state(0);
        // Each run survives one write more than the one before, until one completes.
        let visits = (1..20).take_while(|visit| {
            let kill = format!("{point}@{visit}");
            !swap.alice[0].survives(&kill, &["swap", "next", &state, "--yes"])
        });
        assert!((2..19).contains(&visits.count()), "{point} was not passed, or never survived");
        assert_eq!(swap.alice_next(), "waiting_for_payment");
        swap.first.mine(1);
        let held = swap.alice[0].json(&["policy", "list"]);
        assert_eq!(held[0]["confirmed"], 10 * TALLY);
        assert_nearly(swap.alice[0].confirmed(), 40);
    }
}

#[test]
#[ignore = "long"]
fn a_swap_whose_payment_was_cancelled_is_over() {
    let swap = Swap::agree();
    let paid = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    let cancelled = swap.alice[0].json(&["cancel", paid["txid"].as_str().unwrap(), "--yes"]);
    let waiting = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_eq!(
        (&waiting["step"], &waiting["txid"]),
        (&serde_json::json!("waiting_for_confirmation"), &cancelled["txid"])
    );
    assert!(waiting["message"].as_str().unwrap().contains("is being cancelled"), "{waiting}");
    swap.first.mine(1);
    assert_eq!(swap.alice_next(), "cancelled");
    assert_eq!(swap.alice[0].json(&["policy", "list"]), serde_json::json!([]));
    // Even after the deadline.
    swap.first.mine_until(swap.refund_height("first") - 10);
    assert_eq!(swap.alice_next(), "cancelled");
}

#[test]
#[ignore = "long"]
fn a_forgotten_payment_is_not_sent_too_late() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let swap = Swap::agree();
    let (alice, state) = (&swap.alice[0], swap.state(0));
    let remembers_payment = || {
        let file = Closed::read(&alice.file).unwrap().open(None).unwrap();
        file.state().book.attempts().any(|attempt| attempt.is_unanswered())
    };
    // Each run survives one write more, the last one until just before the payment is sent.
    while !remembers_payment() {
        assert!(!alice.survives("file.done", &["swap", "next", &state, "--yes"]));
    }
    let waiting = || swap.first.client.mempool_ids().unwrap().len();
    assert_eq!(waiting(), 0);
    swap.first.mine_until(swap.refund_height("first") - 10);
    assert_eq!(swap.alice_next(), "waiting_for_own_payment");
    assert!(alice.run(&["balance"]).stderr.contains("swap next"));
    assert!(alice.error(1, &["retry", "1", "--yes"]).contains("swap next"));
    assert_eq!(waiting(), 0);
}

#[test]
fn time_locks_that_are_too_near_are_refused() {
    let swap = Swap::agree();
    swap.first.mine_until(swap.refund_height("first") - 10);
    assert_eq!(swap.alice_next(), "expired");
    let there = swap.alice[1].file.to_str().unwrap();
    let short = ["swap", "offer", "short", "--give", "1", "--get", "1", "--lock", "5", "--other-wallet", there];
    assert!(swap.alice[0].error(1, &short).contains("too little time"));
    let same =
        ["swap", "offer", "same", "--give", "1", "--get", "1", "--other-wallet", swap.bob[0].file.to_str().unwrap()];
    assert!(swap.alice[0].error(1, &same).contains("same network"));
}

#[test]
#[ignore = "long"]
fn a_late_answer_pays_nothing() {
    let swap = Swap::agree();
    let mut terminal = swap.alice[0].terminal(&["swap", "next", &swap.state(0)]);
    terminal.wait_for("Pay now? [y/N]");
    swap.first.mine_until(swap.refund_height("first") - 10);
    terminal.answer("", "y");
    let shown = terminal.finish();
    assert!(shown.contains("too late to begin"), "{shown}");
    assert_eq!(swap.alice[0].confirmed(), 50 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_cancellation_needs_the_agreed_confirmations() {
    let swap = Swap::agree_on("10", "3");
    assert_eq!(swap.alice_next(), "paid");
    swap.alice[0].json(&["cancel", &swap.first.mempool()[0], "--yes"]);

    for _ in 0..3 {
        assert_eq!(swap.alice_next(), "waiting_for_confirmation");
        swap.first.mine(1);
    }
    assert_eq!(swap.alice_next(), "cancelled");
}

#[test]
#[ignore = "long"]
fn a_funding_that_a_copy_cancelled_stays_unsent() {
    let mut swap = Swap::agree();
    assert_eq!(swap.alice_next(), "paid");
    swap.first.restore("copy", &swap.alice[0]).0.json(&["cancel", &swap.first.mempool()[0], "--yes"]);
    assert_eq!(swap.alice_next(), "waiting_for_confirmation");

    swap.first.lose_mempool();
    assert_eq!(swap.alice_next(), "waiting_for_confirmation");
    assert!(swap.first.mempool().is_empty());
}
