//! The owner cancels a payment, and sends another amount in its place. The recipient gets one of the two.

use super::fees::pay;
use super::support::{Network, Person, TALLY, alice_and_bob};

const BEING_CANCELLED: &str = "warning: order 1 pays a recipient of this payment and is being cancelled";
const CONFIRMED: &str = "order 1 pays a recipient of this payment, and is confirmed although it was cancelled";

/// Alice has paid Bob 2 TALLY, and that payment is cancelled. She has a second coin.
struct Cancelled {
    network: Network,
    alice: Person,
    bob: Person,
    to_bob: String,
    txid: String,
    hex: String,
}

impl Cancelled {
    fn new(is_by_copy: bool) -> Cancelled {
        let (network, alice, bob) = alice_and_bob(2);
        Cancelled::between(network, alice, bob, is_by_copy)
    }

    /// The newest block has the cancellation. Only Alice's second coin is large enough for a payment of 3 TALLY.
    fn in_a_block(is_by_copy: bool) -> Cancelled {
        let (network, employer, bob) = alice_and_bob(1);
        let alice = network.wallet("employee");
        pay(&employer, &["send", &alice.address(), "2.1"]);
        network.mine(1);

        let cancelled = Cancelled::between(network, alice, bob, is_by_copy);
        pay(&employer, &["send", &cancelled.alice.address(), "10"]);
        cancelled.network.mine(1);
        cancelled
    }

    fn between(network: Network, alice: Person, bob: Person, is_by_copy: bool) -> Cancelled {
        let to_bob = bob.address();
        let txid = pay(&alice, &["send", &to_bob, "2"]);
        let hex = network.hex_of(&txid);

        let canceller = if is_by_copy { &network.restore("copy", &alice).0 } else { &alice };
        let said = canceller.run(&["cancel", &txid, "--yes"]).stderr;
        assert!(said.contains("the payment may still confirm"), "{said}");
        alice.text(&["balance", "--background"]);
        Cancelled { network, alice, bob, to_bob, txid, hex }
    }

    /// What a payment of 3 TALLY says, which must end with this exit code.
    #[track_caller]
    fn correct(&self, code: i32, options: &[&str]) -> String {
        self.alice.error(code, &[&["send", &self.to_bob, "3"], options].concat())
    }

    /// The coin that has nothing to do with the cancelled payment.
    fn other_coin(&self) -> String {
        let coins = self.alice.json(&["coins", "--background"]);
        let coin = coins.as_array().unwrap().iter().find(|coin| coin["status"] == "confirmed").unwrap();
        format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"])
    }

    /// A reorg removes the newest block, and confirms the cancelled payment.
    fn reorg_to_original(&self) {
        self.network.undo_block();
        self.network.mine_only(&[&self.hex]);
        self.network.mine(2);
    }

    /// What Bob has after Alice's wallet has sent all that it wants to.
    fn received(&self) -> u64 {
        self.alice.text(&["balance"]);
        self.network.mine(1);
        self.bob.confirmed()
    }
}

#[test]
#[ignore = "long"]
fn a_correction_loses_to_the_confirmed_original() {
    for (is_by_copy, options) in
        [(false, &["--yes"][..]), (false, &["--yes", "--purpose", "wages"]), (true, &["--yes"])]
    {
        let cancelled = Cancelled::new(is_by_copy);
        let said = cancelled.correct(0, options);
        assert!(!said.contains("both may confirm"), "{said}");

        cancelled.network.mine_only(&[&cancelled.hex]);
        let refusal = cancelled.alice.error(1, &["retry", "2", "--yes"]);
        assert!(refusal.contains(&format!("your transaction {} pays a recipient", cancelled.txid)), "{refusal}");
        assert_eq!(cancelled.received(), 2 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_correction_wins_with_the_cancellation() {
    let cancelled = Cancelled::new(false);
    let summary = cancelled.alice.text(&["send", &cancelled.to_bob, "3", "--yes"]);
    assert!(summary.contains(&format!("takes the place of your cancelled payment {}", cancelled.txid)), "{summary}");

    // The correction is another order, so the first stays cancelled.
    assert_eq!(cancelled.alice.json(&["cancel", &cancelled.txid, "--yes"])["status"], "cancelling");
    assert_eq!(cancelled.received(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_correction_that_cannot_conflict_waits_for_a_block() {
    for is_by_copy in [false, true] {
        let cancelled = Cancelled::new(is_by_copy);
        let coin = cancelled.other_coin();

        let refusal = cancelled.correct(1, &["--yes", "--coins", &coin]);
        assert!(refusal.contains("hint: wait until a block has its cancellation"), "{refusal}");

        cancelled.network.mine(1);
        assert_eq!(cancelled.correct(0, &["--yes", "--coins", &coin]), "");
        assert_eq!(cancelled.received(), 3 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_reorg_cannot_confirm_both_payments() {
    for (is_by_copy, options) in
        [(false, &["--yes"][..]), (false, &["--yes", "--purpose", "wages"]), (true, &["--yes"])]
    {
        let cancelled = Cancelled::in_a_block(is_by_copy);
        let summary = cancelled.alice.text(&[&["send", &cancelled.to_bob, "3"], options].concat());
        assert!(summary.contains("takes the place of your cancelled payment"), "{summary}");

        cancelled.reorg_to_original();
        let refusal = cancelled.alice.error(1, &["retry", "2", "--yes"]);
        assert!(refusal.contains(&format!("your transaction {} pays a recipient", cancelled.txid)), "{refusal}");
        assert_eq!(cancelled.received(), 2 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn retry_and_bump_keep_the_cancellations_coin() {
    let cancelled = Cancelled::in_a_block(false);
    cancelled.correct(4, &["--yes", "--fee-rate", "0"]);
    let retried = pay(&cancelled.alice, &["retry", "2"]);
    pay(&cancelled.alice, &["bump", &retried]);

    cancelled.reorg_to_original();
    assert_eq!(cancelled.received(), 2 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_second_payment_outlasts_the_reorg() {
    let cancelled = Cancelled::in_a_block(false);
    cancelled.correct(0, &["--yes", "--again"]);

    cancelled.reorg_to_original();
    assert_eq!(cancelled.received(), 5 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_partial_correction_spends_from_the_cancellation() {
    let cancelled = Cancelled::in_a_block(false);
    let Cancelled { alice, to_bob, .. } = &cancelled;
    alice.text(&["partial", "create", to_bob, "3", "--output", "wages"]);
    alice.text(&["partial", "sign", "wages", "--output", "wages", "--yes"]);
    alice.text(&["partial", "broadcast", "wages"]);

    cancelled.reorg_to_original();
    assert!(alice.error(1, &["retry", "2", "--yes"]).contains("pays a recipient of order 2"));
    assert_eq!(cancelled.received(), 2 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_partial_correction_conflicts_too() {
    let cancelled = Cancelled::new(false);
    let Cancelled { network, alice, to_bob, hex, .. } = &cancelled;
    alice.text(&["partial", "create", to_bob, "3", "--output", "wages"]);
    alice.text(&["partial", "sign", "wages", "--output", "wages", "--yes"]);
    assert_eq!(alice.run(&["partial", "broadcast", "wages"]).stderr, "");

    network.mine_only(&[hex]);
    assert!(alice.error(1, &["partial", "create", to_bob, "4"]).contains("is confirmed although it was cancelled"));
    assert_eq!(cancelled.received(), 2 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_second_payment_names_the_cancelled_order() {
    let cancelled = Cancelled::new(false);
    let coin = cancelled.other_coin();

    let mut terminal = cancelled.alice.terminal(&["send", &cancelled.to_bob, "3", "--again", "--coins", &coin]);
    terminal.answer("[y/N]", "n");
    let screen = terminal.finish_with(1).replace('\n', " ");
    assert!(screen.find("in all").unwrap() < screen.find("is being cancelled").unwrap(), "{screen}");

    assert!(cancelled.correct(0, &["--yes", "--again", "--coins", &coin]).contains(BEING_CANCELLED));
    cancelled.network.mine_only(&[&cancelled.hex]);
    assert_eq!(cancelled.received(), 5 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_confirmed_original_stops_each_plain_correction() {
    for (blocks, is_by_copy) in [(0, false), (100, false), (0, true)] {
        let cancelled = Cancelled::new(is_by_copy);
        cancelled.network.mine_only(&[&cancelled.hex]);
        cancelled.network.mine(blocks);

        for _ in 0..2 {
            let refusal = cancelled.correct(1, &["--yes"]);
            assert!(
                refusal.contains(CONFIRMED) && refusal.contains("retry 1-") && refusal.contains("--again"),
                "{refusal}"
            );
        }
        assert_eq!(cancelled.received(), 2 * TALLY);

        cancelled.correct(0, &["--yes", "--again"]);
        assert_eq!(cancelled.correct(0, &["--yes"]), "");
        assert_eq!(cancelled.received(), 8 * TALLY);
    }
}

#[test]
fn a_terminal_asks_about_the_confirmed_original() {
    let cancelled = Cancelled::new(false);
    cancelled.network.mine_only(&[&cancelled.hex]);

    let mut terminal = cancelled.alice.terminal(&["send", &cancelled.to_bob, "3"]);
    terminal.answer("[that/second]", "that");
    assert!(terminal.finish_with(0).contains("Sent before"));
    assert_eq!(cancelled.received(), 2 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_reported_original_stops_no_payment() {
    for is_by_copy in [false, true] {
        let cancelled = Cancelled::new(is_by_copy);
        cancelled.alice.text(&["balance"]);
        cancelled.network.mine_only(&[&cancelled.hex]);
        assert!(cancelled.correct(0, &["--dry-run", "--purpose", "wages"]).contains(CONFIRMED));

        assert_ne!(cancelled.alice.run(&["balance"]).stderr, "");
        assert_eq!(cancelled.correct(0, &["--yes"]), "");
    }
}
