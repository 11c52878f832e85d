use std::slice;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::Survivors;
use crate::orders::{Attempt, Book, Order, OrderError, OrderId, Place, Receipt, Stage, Status, Terms, View};
use crate::policies::UnixTime;

const FIRST: OrderId = OrderId(1);

fn transaction(number: u32) -> Transaction {
    Transaction::coinbase(Height::new(number), b"", Vec::new())
}

fn txid(number: u32) -> Txid {
    transaction(number).txid()
}

/// Adds an order with an attempt for each of these transactions.
fn add_order(book: &mut Book, numbers: &[u32], stage: Stage, change: impl FnOnce(&mut Order)) {
    let mut order = book.new_order(Terms::default());
    for number in numbers {
        order.attempts.push(Attempt::new(txid(*number), UnixTime::default(), stage));
        book.graph_mut().insert(transaction(*number));
    }
    change(&mut order);
    book.put(order);
}

fn for_rent(order: &mut Order) {
    order.purpose = "rent".parse().ok();
}

/// A book whose only order is finished: transaction 2 has replaced 1, and is final.
fn settled(change: impl FnOnce(&mut Order)) -> Book {
    let mut book = Book::default();
    add_order(&mut book, &[1, 2], Stage::Accepted, change);
    book.set_stage(&txid(1), Stage::Dead);

    book.tidy(&View { places: [(txid(2), Place::Final)].into(), ..View::default() });
    assert_eq!(book.outcome(FIRST), Some(Status::Settled));
    book
}

fn network_with(numbers: &[u32]) -> Survivors {
    Survivors { txids: numbers.iter().copied().map(txid).collect(), is_complete: true, tip: Height::new(5) }
}

#[test]
fn drafts_and_contracts_stay() {
    let mut book = Book::default();
    add_order(&mut book, &[1], Stage::Accepted, |_| ());
    add_order(&mut book, &[2], Stage::Draft, |_| ());
    add_order(&mut book, &[3], Stage::Accepted, |order| order.contract = Some("swap continue".to_owned()));
    book.note_tip(Height::new(900));

    assert_eq!(book.go_back(&network_with(&[]), &[]).len(), 1);
    assert_eq!(book.order(FIRST), Err(OrderError::Forgotten { order: FIRST }));
    assert_eq!(Vec::from_iter(book.orders().iter().map(Order::id)), [OrderId(2), OrderId(3)]);
    assert_eq!(book.highest_tip(), Some(Height::new(5)));
}

#[test]
fn an_undone_bump_is_not_sent_again() {
    let mut book = Book::default();
    add_order(&mut book, &[1, 2], Stage::Accepted, |_| ());

    assert_eq!(book.go_back(&network_with(&[1]), &[]), []);
    assert!(book.is_undone(&txid(2)));
    assert!(!book.is_undone(&txid(1)));
}

#[test]
fn an_undone_order_loses_its_outcome() {
    let mut book = settled(|_| ());
    assert_eq!(book.go_back(&network_with(&[2]), &[]), []);
    assert_eq!(book.outcome(FIRST), Some(Status::Settled));

    assert_eq!(book.go_back(&network_with(&[]), &[]).len(), 1);
    assert_eq!(book.outcome(FIRST), None);
}

#[test]
fn a_replaced_attempt_keeps_its_purpose_used() {
    let mut book = settled(for_rent);
    assert_eq!(book.go_back(&network_with(&[1]), &[]), []);
    assert_eq!(book.receipts().len(), 1);
}

#[test]
fn in_doubt_a_finished_order_keeps_its_purpose() {
    let mut book = settled(for_rent);
    assert_eq!(book.go_back(&Survivors { is_complete: false, ..network_with(&[]) }, &[]), []);
    assert_eq!(book.receipts().len(), 1);
}

#[test]
fn an_archived_receipt_is_forgotten_and_recalled() {
    let book = settled(for_rent);
    let archived: Receipt = book.receipts()[0].clone();
    let mut book = book.without_archived();

    assert_eq!(book.go_back(&network_with(&[]), slice::from_ref(&archived)).len(), 1);
    assert!(book.has_forgotten(&archived));
    assert_eq!(book.go_back(&network_with(&[]), slice::from_ref(&archived)), [], "it is named once");

    book.recall(&[txid(2)].into());
    assert!(!book.has_forgotten(&archived));
    assert_eq!(book.outcome(FIRST), Some(Status::Settled));
}

#[test]
fn a_purpose_belongs_to_the_surviving_order() {
    let mut book = Book::default();
    add_order(&mut book, &[1], Stage::Accepted, for_rent);
    book.go_back(&network_with(&[]), &[]);
    add_order(&mut book, &[2], Stage::Accepted, for_rent);

    for survivor in [1, 2, 1] {
        book.go_back(&network_with(&[survivor]), &[]);
        assert_eq!(Vec::from_iter(book.attempts().map(|attempt| attempt.txid)), [txid(survivor)]);
        assert!(book.graph().contains(&txid(survivor)));
        assert!(!book.is_undone(&txid(survivor)));
    }
}
