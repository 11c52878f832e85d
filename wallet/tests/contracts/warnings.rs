//! What the wallet says before it pays, where it cannot know what its owner means.

use super::fees::pay;
use super::support::{Network, Person, TALLY, alice_and_bob};

const BEING_CANCELLED: &str = "warning: order 1 pays a recipient of this payment and is being cancelled";
const CONFIRMED: &str = "warning: order 1 pays a recipient of this payment, and is confirmed although it was cancelled";

/// Alice has paid Bob 2 TALLY, and that payment is cancelled. She has a second coin.
struct Cancelled {
    network: Network,
    alice: Person,
    to_bob: String,
    hex: String,
}

impl Cancelled {
    fn new(is_by_copy: bool) -> Cancelled {
        let (network, alice, bob) = alice_and_bob(2);
        let to_bob = bob.address();
        let txid = pay(&alice, &["send", &to_bob, "2"]);
        let hex = network.hex_of(&txid);

        let (copy, _) = network.restore("copy", &alice);
        let said = if is_by_copy { &copy } else { &alice }.run(&["cancel", &txid, "--yes"]).stderr;
        assert!(said.contains("the payment may still confirm"), "{said}");
        alice.text(&["balance", "--background"]);
        Cancelled { network, alice, to_bob, hex }
    }

    /// What a payment of another amount says.
    fn correct(&self, command: &[&str], options: &[&str]) -> String {
        let ended = self.alice.run(&[command, &[&self.to_bob, "3"], options].concat());
        assert_eq!(ended.code, 0, "{ended:?}");
        ended.stderr
    }
}

#[test]
fn a_corrected_payment_names_the_cancelled_order() {
    for is_by_copy in [false, true] {
        let cancelled = Cancelled::new(is_by_copy);
        assert!(cancelled.correct(&["partial", "create"], &[]).contains(BEING_CANCELLED));

        let mut terminal = cancelled.alice.terminal(&["send", &cancelled.to_bob, "3"]);
        terminal.answer("[y/N]", "n");
        let screen = terminal.finish_with(1).replace('\n', " ");
        assert!(screen.find("in all").unwrap() < screen.find("is being cancelled").unwrap(), "{screen}");

        assert!(cancelled.correct(&["send"], &["--yes", "--json"]).contains(BEING_CANCELLED));
    }
}

#[test]
fn no_warning_where_only_one_can_confirm() {
    let cancelled = Cancelled::new(false);
    let Cancelled { network, alice, to_bob, .. } = &cancelled;
    let stranger = network.wallet("stranger").address();

    // The last one needs the coin that the cancellation returns.
    for [to, amount] in [[&stranger, "3"], [to_bob, "2"], [to_bob, "60"]] {
        assert_eq!(alice.run(&["send", to, amount, "--dry-run"]).stderr, "", "{amount}");
    }

    network.mine(1);
    for amount in ["3", "49"] {
        assert_eq!(alice.run(&["send", to_bob, amount, "--dry-run"]).stderr, "");
    }
}

#[test]
fn a_failed_cancellation_warns_until_it_is_reported() {
    for blocks in [0, 100] {
        let cancelled = Cancelled::new(false);
        cancelled.network.mine_only(&[&cancelled.hex]);
        cancelled.network.mine(blocks);

        // What a plain `send` prints about another order does not count as a report.
        assert!(cancelled.correct(&["send"], &["--yes"]).contains(CONFIRMED));
        assert!(cancelled.correct(&["send"], &["--yes", "--purpose", "wages"]).contains(CONFIRMED));
        assert_eq!(cancelled.correct(&["send"], &["--yes"]), "");
    }
}

#[test]
fn a_report_ends_the_warning_about_a_copys_cancellation() {
    let cancelled = Cancelled::new(true);
    cancelled.alice.text(&["balance"]);
    cancelled.network.mine_only(&[&cancelled.hex]);
    assert!(cancelled.correct(&["send"], &["--dry-run"]).contains(CONFIRMED));

    assert!(cancelled.alice.run(&["balance"]).stderr.contains("is back"));
    assert_eq!(cancelled.correct(&["send"], &["--yes"]), "");
}

#[test]
fn an_address_that_is_paid_twice_is_named() {
    let (network, alice, bob) = alice_and_bob(1);
    let [twice, once] = [0, 1].map(|_| bob.text(&["address", "--new"]).trim().to_owned());
    let table = alice.receive("table.csv", &format!("{twice},1\n{once},2\n{twice},3\n"));

    for recipients in [&["--from-csv", &table][..], &[&twice, "1", &once, "2", &twice, "3"]] {
        let sent = alice.run(&[&["send", "--yes", "--json"], recipients].concat());
        assert_eq!(sent.stderr, format!("warning: {twice} is paid more than once, in 2 outputs\n"));
    }
    network.mine(1);
    assert_eq!(bob.confirmed(), 12 * TALLY);
}

#[test]
fn a_fee_names_the_change_that_it_takes() {
    let (_network, alice, bob) = alice_and_bob(1);

    // 220 bytes cost 440 notches, and 60 are left.
    let summary = alice.text(&["send", &bob.address(), "49.999995", "--fee-rate", "2", "--dry-run"]);
    assert!(summary.contains("220 bytes at 2.000 notch/byte: as asked"), "{summary}");
    assert!(summary.contains("and 0.00000060 of change"), "{summary}");
}

#[test]
fn an_address_that_cannot_be_stored_has_a_warning() {
    let (_network, alice, bob) = alice_and_bob(1);
    let mut asking = alice.terminal(&["send", &bob.address(), "1"]);
    asking.wait_for("[y/N]");

    let shown = alice.run(&["address"]);
    assert!(shown.code == 0 && shown.stderr.contains("may give it to another payer"), "{shown:?}");
    asking.answer("", "n");
    asking.finish_with(1);

    // Once it is stored, the lock does not matter.
    assert_eq!(alice.run(&["address"]).stderr, "");
    let mut asking = alice.terminal(&["send", &bob.address(), "1"]);
    asking.wait_for("[y/N]");
    assert_eq!(alice.run(&["address"]).stderr, "");
    asking.answer("", "n");
    asking.finish_with(1);
}
