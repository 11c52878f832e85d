use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use self::chain::{Known, Signer, Universe};
use super::{
    Attempt, Book, Caller, Circumstances, Command, Intent, Order, OrderError, OrderId, OwnPayment, Place, Receipt,
    Recipient, SendAmount, SendRequest, Signed, Stage, Status, Step, Terms, View,
};
use crate::policies::UnixTime;

mod chain;
mod checker;
mod owner;
mod search;
mod wallet;

fn lock(number: u8) -> LockHash {
    LockHash::from_bytes([number; 32])
}

/// Each recipient with an amount in notches, or with `max`.
fn terms(recipients: &[(u8, Option<u64>)]) -> Terms {
    let amount = |notches: Option<u64>| {
        notches.map_or(SendAmount::Max, |notches| SendAmount::Exactly(Amount::from_notches(notches)))
    };
    let recipients = recipients.iter().map(|(to, notches)| Recipient { to: lock(*to), amount: amount(*notches) });
    Terms::new(recipients.collect(), &Params::devnet().address_prefix)
}

#[test]
fn terms_do_not_depend_on_their_order() {
    let digest = terms(&[(1, Some(5)), (2, None)]).digest;
    assert_eq!(terms(&[(2, None), (1, Some(5))]).digest, digest);
    assert_ne!(terms(&[(1, None), (2, Some(5))]).digest, digest);
}

#[test]
fn each_recipient_needs_an_output_of_their_own() {
    let outputs =
        [(1, 5), (1, 7), (2, 9)].map(|(to, value)| Output { value: Amount::from_notches(value), lock: lock(to) });
    let transaction = Transaction::coinbase(Height::new(1), b"", outputs.to_vec());
    let is_met = |recipients: &[(u8, Option<u64>)], max_to| terms(recipients).are_met_by(&transaction, max_to);
    assert!(is_met(&[(1, None), (1, Some(5))], None));
    assert!(!is_met(&[(1, Some(5)), (1, Some(5))], None));
    assert!(!is_met(&[(2, Some(10))], None) && is_met(&[(2, Some(10))], Some(lock(2))));
}

#[test]
fn a_receipt_decides_about_its_purpose() {
    let (paid, other) = (terms(&[(1, Some(5))]), terms(&[(1, Some(6))]));
    let (purpose, txid) = ("Müller 17".parse().unwrap(), Txid::ZERO);
    let receipt = |status, terms: &Terms| {
        Receipt::new("Mu\u{308}ller\u{a0}17".parse().unwrap(), terms.digest.clone(), status, txid)
    };
    let (book, view) = (Book::default(), View::default());
    let wish = SendRequest { terms: paid.clone(), purpose: Some(purpose), ..SendRequest::default() };
    let repeat = |receipts: &[Receipt]| book.review(&view).send(&wish, &[], &Caller::default(), receipts);
    let (settled, different) = (receipt(Status::Settled, &paid), receipt(Status::Settled, &other));
    assert_eq!(repeat(&[]), Ok(Step::Begin { conflicts_with: None }));
    assert_eq!(repeat(&[different.clone(), settled.clone()]), Ok(Step::Report(Box::new(settled.clone()))));
    assert!(matches!(repeat(&[different]), Err(OrderError::Different { .. })));
    assert!(matches!(repeat(&[receipt(Status::Cancelled, &paid)]), Err(OrderError::Ended { .. })));
    assert_eq!(
        book.review(&view).send(&SendRequest { purpose: None, ..wish }, &[], &Caller::default(), &[settled]),
        Ok(Step::Begin { conflicts_with: None }),
        "without the purpose it is a new payment"
    );
}

#[test]
fn doubts_of_format_5_get_numbers_and_stay() {
    let txid = Txid::ZERO;
    let [open, settled] = [1, 2].map(|to| terms(&[(to, Some(5))]));
    let attempt = serde_json::json!({
        "txid": txid, "time": 7, "fee": 1, "max_to": null, "is_cancellation": false, "is_withdrawn": false, "stage": "unanswered"
    });
    let stored = serde_json::json!({
        "orders": [{"terms": open, "purpose": null, "is_cancelled": false, "is_in_doubt": true, "is_again": false, "attempts": [attempt]}],
        "receipts": [{"purpose": null, "digest": settled.digest, "status": "settled", "txid": txid, "fee": 1, "size": 2, "time": 3}],
    });
    let mut book: Book = serde_json::from_value(stored).unwrap();
    book.assign_numbers();
    assert_eq!(serde_json::from_str::<Book>(&serde_json::to_string(&book).unwrap()).unwrap(), book);

    let caller = Caller { doubts: book.doubts(), ..Caller::default() };
    let send =
        |terms| book.review(&View::default()).send(&SendRequest { terms, ..SendRequest::default() }, &[], &caller, &[]);
    assert_eq!(send(open), Ok(Step::Sign(OrderId(2))));
    assert!(matches!(send(settled), Ok(Step::Report(receipt)) if receipt.order == Some(OrderId(1))));
}

#[test]
fn no_clock_decides_whether_a_payment_is_later() {
    let attempts = vec![Attempt::new(Txid::ZERO, UnixTime(1_000_000), Stage::Accepted)];
    let is_later = |tip: Option<u32>, height, time| {
        let order = Order { attempts: attempts.clone(), height: tip.map(Height::new), ..Order::default() };
        let txid = Txid::from_bytes([1; 32]);
        let payment = OwnPayment { txid, height: Some(Height::new(height)), time: UnixTime(time), payees: None };
        Book::default().review(&View::default()).may_substitute(&order, &payment)
    };

    for time in [0, u32::MAX] {
        assert_eq!([100, 101, 200, 201].map(|height| is_later(Some(200), height, time)), [false, true, true, true]);
        assert!(is_later(None, 1, time), "an older file does not say when the order began");
    }
}

/// A `send` without options.
fn request(recipients: &[(u8, Option<u64>)]) -> SendRequest {
    SendRequest { terms: terms(recipients), ..SendRequest::default() }
}

fn add_attempt(book: &mut Book, view: &View, command: Command, known: &Known) {
    let signed = Signed::new(command, known.transaction.clone(), UnixTime(0), Height::GENESIS);
    book.add_attempt(view, signed, &Circumstances::default()).unwrap();
}

#[test]
fn each_recipient_has_one_first_correction() {
    let mut universe = Universe::default();
    let coin = universe.make("a", &[], None, Signer::Payer, true);
    let payment = universe.make("pay", &[coin], Some(1), Signer::Wallet, true);
    let cancellation = universe.make("cancel", &[coin], None, Signer::Wallet, true);
    let correction = universe.make("correct", &[cancellation], Some(1), Signer::Wallet, true);

    let mut book = Book::default();
    let mut view = View::default();
    let wish = request(&[(1, Some(5)), (2, Some(5))]);
    add_attempt(&mut book, &view, Command::Begin { wish, conflicts_with: None }, &universe.all[payment]);
    add_attempt(&mut book, &view, Command::Cancel(OrderId(1)), &universe.all[cancellation]);
    view.places.insert(universe.all[cancellation].txid, Place::Block);

    let to_first = request(&[(1, Some(6))]);
    let to_second = request(&[(2, Some(6))]);
    let second_payment = SendRequest { intent: Intent::Again, ..to_first.clone() };
    assert_eq!(book.review(&view).orders_to_replace_if_possible(&to_first, None), [OrderId(1)]);
    assert!(book.review(&view).orders_to_replace_if_possible(&second_payment, None).is_empty());

    let command = Command::Begin { wish: to_first.clone(), conflicts_with: None };
    add_attempt(&mut book, &view, command, &universe.all[correction]);
    view.places.insert(universe.all[correction].txid, Place::Mempool);
    assert!(book.review(&view).orders_to_replace_if_possible(&to_first, None).is_empty());
    assert_eq!(book.review(&view).orders_to_replace_if_possible(&to_first, Some(OrderId(2))), [OrderId(1)]);
    assert_eq!(book.review(&view).orders_to_replace_if_possible(&to_second, None), [OrderId(1)]);

    view.places.insert(universe.all[cancellation].txid, Place::Final);
    assert!(book.review(&view).orders_to_replace_if_possible(&to_second, None).is_empty());
}
