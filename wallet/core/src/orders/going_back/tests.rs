use std::slice;

use tally_primitives::hash::Txid;
use tally_primitives::params::ChainId;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::Survivors;
use crate::label::Label;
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

fn rent() -> Label {
    "rent".parse().unwrap()
}

fn for_rent(order: &mut Order) {
    order.purpose = Some(rent());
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
    let txids = numbers.iter().copied().map(txid).collect();
    Survivors { txids, has_all_history: true, silent_nodes: Vec::new(), tip: Height::new(5) }
}

/// The answer of the other nodes while node-2 is silent.
fn others_with(numbers: &[u32]) -> Survivors {
    Survivors { silent_nodes: vec!["node-2".to_owned()], ..network_with(numbers) }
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
fn without_history_a_finished_order_keeps_its_purpose() {
    let mut book = settled(for_rent);
    assert_eq!(book.go_back(&Survivors { has_all_history: false, ..others_with(&[]) }, &[]), []);
    assert_eq!(book.receipts().len(), 1);
    assert_eq!(book.unchecked_txids(), None);
}

/// Tries each kind of order with every sequence of three searches. A kill can remove its payment between two of them.
#[test]
fn only_a_complete_search_forgets_an_order() {
    let mut open = Book::default();
    add_order(&mut open, &[1, 2], Stage::Accepted, for_rent);
    let searches = [network_with(&[]), network_with(&[2]), others_with(&[]), others_with(&[2])];

    for book in [open, settled(for_rent), settled(|_| ())] {
        for first in &searches {
            for second in &searches {
                for third in &searches {
                    check_searches(book.clone(), [first, second, third]);
                }
            }
        }
    }
}

/// The first search that finds the payment, or that all nodes answer, decides.
fn check_searches(mut book: Book, searches: [&Survivors; 3]) {
    let has_purpose = !book.orders().is_empty() || !book.receipts().is_empty();
    let mut is_decided = false;

    for (index, search) in searches.into_iter().enumerate() {
        let forgotten = if index == 0 { book.go_back(search, &[]) } else { book.go_back_further(search, &[]) };
        let is_found = search.txids.contains(&txid(2));
        let is_complete = search.silent_nodes.is_empty();
        assert_eq!(forgotten.len(), usize::from(!is_decided && !is_found && is_complete), "{searches:?}");

        is_decided |= is_found || is_complete;
        assert_eq!(book.is_unchecked(FIRST), !is_decided, "{searches:?}");
        assert_eq!(book.is_purpose_unchecked(&rent(), &[]), has_purpose && !is_decided, "{searches:?}");
    }
}

#[test]
fn a_later_search_leaves_later_orders_alone() {
    let mut book = settled(for_rent);
    book.go_back(&others_with(&[]), &[]);
    assert_eq!(book.silent_nodes(), ["node-2"]);

    add_order(&mut book, &[3], Stage::Accepted, |_| ());
    book.tidy(&View { places: [(txid(3), Place::Final)].into(), ..View::default() });
    add_order(&mut book, &[4], Stage::Accepted, |_| ());

    assert_eq!(book.go_back_further(&network_with(&[]), &[]).len(), 1);
    assert_eq!(book.outcome(FIRST), None);
    assert_eq!(book.outcome(OrderId(2)), Some(Status::Settled));
    assert_eq!(book.orders().len(), 1);
    assert!(!book.is_undone(&txid(4)));
}

#[test]
fn a_retried_order_is_not_forgotten_later() {
    let mut book = Book::default();
    add_order(&mut book, &[1], Stage::Accepted, for_rent);
    book.go_back(&others_with(&[]), &[]);
    assert!(book.is_undone(&txid(1)));

    // `retry` sends the same transaction again, and a kill removes it.
    book.holds.remove(&txid(1));
    assert_eq!(book.go_back_further(&network_with(&[]), &[]), []);
    assert!(!book.is_undone(&txid(1)));
}

#[test]
fn a_silent_node_may_have_a_forgotten_purpose() {
    let mut book = settled(for_rent);
    book.go_back(&network_with(&[]), &[]);

    book.go_back(&others_with(&[]), &[]);
    assert!(book.is_purpose_unchecked(&rent(), &[]));

    book.go_back_further(&network_with(&[2]), &[]);
    assert!(!book.is_purpose_unchecked(&rent(), &[]));
    assert_eq!(book.outcome(FIRST), Some(Status::Settled));
}

#[test]
fn a_new_chain_ends_the_search() {
    let mut book = settled(for_rent);
    book.note_chain(ChainId("old".to_owned()));
    book.go_back(&others_with(&[]), &[]);

    book.note_chain(ChainId("old".to_owned()));
    assert!(book.is_unchecked(FIRST));
    book.note_chain(ChainId("new".to_owned()));
    assert!(!book.is_unchecked(FIRST));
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
