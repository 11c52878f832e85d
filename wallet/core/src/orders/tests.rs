use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{Book, OrderError, Receipt, Recipient, Repeat, SendAmount, Status, Terms, View, Wish};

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
    let receipt = |status, terms: &Terms| Receipt {
        purpose: Some("Mu\u{308}ller\u{a0}17".parse().unwrap()),
        digest: terms.digest.clone(),
        status,
        txid,
        fee: Amount::ZERO,
        size: 0,
        time: None,
        pays_otherwise: false,
    };
    let (book, view) = (Book::default(), View::default());
    let wish = Wish { terms: &paid, purpose: Some(&purpose), from: None, is_again: false };
    let repeat = |receipts: &[Receipt]| book.review(&view).repeat(wish, receipts);
    let (settled, different) = (receipt(Status::Settled, &paid), receipt(Status::Settled, &other));
    assert_eq!(repeat(&[]), Ok(None));
    assert_eq!(repeat(&[different.clone(), settled.clone()]), Ok(Some(Repeat::Report(settled.clone()))));
    assert!(matches!(repeat(&[different]), Err(OrderError::Different { .. })));
    assert!(matches!(repeat(&[receipt(Status::Cancelled, &paid)]), Err(OrderError::Ended { .. })));
    assert_eq!(
        book.review(&view).repeat(Wish { purpose: None, ..wish }, &[settled]),
        Ok(None),
        "without the purpose it is a new payment"
    );
}
