//! The labs about coins and accounts: their formulas against figures that can be counted by hand, and the payments
//! against the formulas.

use tally_labs::simulated::accounts::{self, AccountsLab};
use tally_labs::simulated::ledgers::{Accounts, Coins, Dependencies, LedgerError, Payment, keys, payments};
use tally_labs::simulated::utxo::{self, Utxo};
use tally_primitives::random::Random;

use super::run_lab;

fn assert_near(value: f64, known: f64) {
    assert!((value - known).abs() < 5e-5, "{value} is not {known}");
}

fn pay(from: usize, to: usize) -> Payment {
    Payment { from, to, value: 10 }
}

/// Two payments by two people: the same payer with one half.
#[test]
fn coins_counted_by_hand() {
    assert_near(utxo::critical_path(2, 2, 1).0, 1.5);
    assert_near(utxo::waiting_share(2, 2, 1), 0.25);
    assert_near(utxo::critical_path(2, 2, 2).0, 1.0);
    assert_near(utxo::waiting_share(2, 2, 2), 0.0);
    // Three payments by two people: (3, 0) in two of eight cases, else (2, 1).
    assert_near(utxo::critical_path(2, 2, 1).1, 0.25);
    assert_near(utxo::critical_path(2, 3, 1).0, 2.25);
    assert_near(utxo::critical_path(2, 3, 2).0, 1.25);
}

/// The birthday problem: among 23 people two share a day with the probability 0.5073.
#[test]
fn coins_and_birthdays() {
    assert_near(utxo::nobody_pays_more(365, 23, 1), 0.492_7);
    assert_near(utxo::nobody_pays_more(365, 22, 1), 0.524_3);
    // Three with the same birthday: 88 people make it more likely than not (0.5111), 87 do not (0.4995).
    assert_near(utxo::nobody_pays_more(365, 88, 2), 1.0 - 0.511_1);
    assert_near(utxo::nobody_pays_more(365, 87, 2), 1.0 - 0.499_5);
    assert_near(utxo::nobody_pays_more(50, 100, 100), 1.0);
    assert_near(utxo::nobody_pays_more(50, 100, 1), 0.0);
}

/// Of the six pairs among four people one shares nobody with a given pair.
#[test]
fn accounts_counted_by_hand() {
    assert_near(accounts::waiting_share(4, 1.0), 0.0);
    assert_near(accounts::waiting_share(4, 2.0), 5.0 / 12.0);
    assert_near(accounts::all_at_once(4, 1), 1.0);
    assert_near(accounts::all_at_once(4, 2), 1.0 / 6.0);
    assert_near(accounts::all_at_once(4, 3), 0.0);
    // Five payments by ten people touch all of them in 945 of 45^5 cases, each in 120 orders.
    assert!((accounts::all_at_once(10, 5) - 945.0 * 120.0 / 45.0_f64.powi(5)).abs() < 1e-9);
}

#[test]
fn payments_wait_for_shared_accounts() {
    let found = Dependencies::with_accounts(6, &[pay(0, 1), pay(2, 3), pay(1, 2), pay(4, 5), pay(0, 3)]);
    assert_eq!((found.payments, found.waiting, found.critical_path), (5, 2, 2));
    let found = Dependencies::with_accounts(6, &[pay(0, 1), pay(1, 2), pay(2, 3), pay(3, 4)]);
    assert_eq!((found.waiting, found.critical_path), (3, 4));
}

#[test]
fn coins_wait_only_for_change() {
    // Three payments by one person with two coins; unconfirmed coins from others do not count.
    let story = [pay(0, 1), pay(1, 0), pay(0, 2), pay(0, 1), pay(2, 0)];
    let mut ledger = Coins::new(3, 2).expect("the chain accepts it");
    story.into_iter().for_each(|payment| drop(ledger.pay(payment).expect("there are coins")));
    let found = Dependencies::with_coins(&ledger.confirm().expect("the chain accepts it"));
    assert_eq!((found.payments, found.waiting, found.critical_path), (5, 1, 2));
    assert_eq!(ledger.balances(), [1_999_990, 2_000_010, 2_000_000]);
    assert_eq!(ledger.count(), 6 + 5);
    let dependent = Dependencies::with_accounts(3, &story);
    assert_eq!((dependent.waiting, dependent.critical_path), (4, 5));
}

#[test]
fn a_nonce_prevents_replays() {
    let keys = keys(3);
    let payment = Payment { from: 0, to: 1, value: 400 };
    let mut without = Accounts::new(&keys, 1_000, false);
    let signed = without.sign(payment, &keys[0]);
    assert_eq!([without.apply(&signed), without.apply(&signed)], [Ok(()); 2]);
    assert_eq!(without.apply(&signed), Err(LedgerError::TooLittle { balance: 200, value: 400 }));
    assert_eq!(without.balances(), [200, 1_800, 1_000]);
    let mut with = Accounts::new(&keys, 1_000, true);
    let signed = with.sign(payment, &keys[0]);
    assert_eq!(with.apply(&signed), Ok(()));
    assert_eq!(with.apply(&signed), Err(LedgerError::WrongNonce { expected: 1, found: 0 }));
    // Another nonce is another message.
    let mut changed = signed;
    changed.nonce = 1;
    assert_eq!(with.apply(&changed), Err(LedgerError::WrongSignature));
    let stolen = with.sign(Payment { from: 2, ..payment }, &keys[0]);
    assert_eq!(with.apply(&stolen), Err(LedgerError::WrongSignature));
    assert_eq!(with.balances(), [600, 1_400, 1_000]);
}

#[test]
fn a_coin_is_spent_once() {
    let mut ledger = Coins::new(2, 1).expect("the chain accepts it");
    let payment = ledger.pay(pay(0, 1)).expect("there is a coin");
    ledger.confirm().expect("the chain accepts it");
    let error = ledger.replay(&payment).expect_err("the coin is gone").to_string();
    assert!(error.contains("IN-01"), "{error}");
    assert_eq!(ledger.balances(), [999_990, 1_000_010]);
}

#[test]
fn payments_are_between_two() {
    let mut random = Random::new(3);
    let made = payments(3, 600, &mut random);
    assert!(made.iter().all(|payment| payment.from != payment.to && payment.to < 3 && payment.value > 0));
    for from in 0..3 {
        for to in (0..3).filter(|to| *to != from) {
            let count = made.iter().filter(|payment| (payment.from, payment.to) == (from, to)).count();
            assert!((60..140).contains(&count), "{from} pays {to} {count} times of 600");
        }
    }
}

#[test]
fn coins_match_the_theory() {
    for seed in 1..=3 {
        let report = run_lab(&Utxo { people: 10, payments: 20 }, seed, 8, &[1, 2, 4, 20]);
        assert!(report.pass(), "{report:#?}");
    }
}

#[test]
fn accounts_match_the_theory() {
    for seed in 1..=3 {
        let report = run_lab(&AccountsLab { people: 100, blocks: 100, replays: 5 }, seed, 8, &[2, 5, 30]);
        assert!(report.pass(), "{report:#?}");
        let figure = |name| report.figures.iter().find(|(found, _)| *found == name).map(|(_, value)| *value);
        assert_eq!((figure("replayed_coins"), figure("replayed_with_nonce")), (Some(0.0), Some(0.0)));
        assert!(figure("replayed_without_nonce") > Some(20.0), "{:?}", report.figures);
        assert_eq!(figure("notches_lost_without_nonce"), figure("notches_lost_theory"));
    }
}
