use serde_json::{Value, json};
use tally_primitives::encode::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use crate::keys::Keychain;
use crate::ledger::State;
use crate::orders::{Status, View};

const OWN: u8 = 0;

/// Spends a coin, and pays `value` to a lock.
fn payment(coin: u8, to: u8, value: u64) -> Transaction {
    let witness = Witness { policy: SpendingPolicy::Older(1), signatures: Vec::new(), preimages: Vec::new() };
    let input = Input { outpoint: OutPoint { txid: Txid::from_bytes([coin; 32]), index: 0 }, witness };
    let output = Output { value: Amount::from_notches(value), lock: LockHash::from_bytes([to; 32]) };
    Transaction { version: 1, inputs: vec![input], outputs: vec![output], memo: Vec::new() }
}

#[test]
fn everything_that_waits_in_format_4_becomes_an_order() {
    let [unanswered, original, bump, cancelled, cancellation, lost, forgotten] =
        [(1, 1, 900), (2, 2, 900), (2, 2, 800), (3, 3, 900), (3, OWN, 800), (4, 4, 900), (5, 5, 900)]
            .map(|(coin, to, value)| payment(coin, to, value));
    let sent = |paid: &Transaction, replaces: &[Txid]| {
        let more = json!({"time": 7, "transaction": hex::encode(encode(paid)), "is_unanswered": *paid == unanswered, "replaces": replaces});
        (paid.txid().to_string(), more)
    };
    let ended = |paid: &Transaction, by: Option<Txid>| {
        let ended = json!({"time": 7, "received": 0, "paid": 900, "noticed": 9, "replaced_by": by, "is_dropped": *paid == forgotten});
        (paid.txid().to_string(), ended)
    };
    let purpose = |txid: Txid| json!({"txid": txid, "fee": 260, "size": 260, "order": "digest"});
    let row = json!({"used": 0, "revealed": 0});
    let state = json!({
        "receive": row, "change": row,
        "sent": Value::from_iter([
            sent(&unanswered, &[]), sent(&original, &[]), sent(&bump, &[original.txid()]),
            sent(&cancelled, &[]), sent(&cancellation, &[cancelled.txid()]), sent(&lost, &[]),
        ]),
        "ended": Value::from_iter([
            ended(&original, Some(bump.txid())), ended(&cancelled, Some(cancellation.txid())), ended(&lost, None), ended(&forgotten, None),
        ]),
        "purposes": {
            "bumped": purpose(bump.txid()), "cancelled": purpose(cancelled.txid()), "lost": purpose(lost.txid()),
            "dropped": purpose(forgotten.txid()), "old": purpose(Txid::ZERO),
        },
    });
    let state: State = serde_json::from_value(state).unwrap();
    assert_eq!(serde_json::from_value::<State>(json!(state)).unwrap(), state, "a change of labels loses nothing");
    let row_of = |lock: &LockHash| (*lock == LockHash::from_bytes([OWN; 32])).then_some(Keychain::Receive);
    let (book, view) = (state.upgraded_book(row_of, &Params::devnet().address_prefix), View::default());
    let review = book.review(&view);
    let receipts = book.orders.iter().filter_map(|order| review.receipt(order)).chain(book.receipts.clone());
    let mut found: Vec<_> =
        receipts.map(|one| (one.purpose.map(|purpose| purpose.to_string()).unwrap_or_default(), one.status)).collect();
    found.sort_by(|one, other| one.0.cmp(&other.0));
    let expected = [
        ("", Status::Unsent),
        ("bumped", Status::Unsent),
        ("cancelled", Status::Cancelling),
        ("dropped", Status::Cancelled),
        ("lost", Status::Paused),
        ("old", Status::Settled),
    ];
    assert_eq!(found, expected.map(|(purpose, status)| (purpose.to_owned(), status)));
    let mut unsent = [&unanswered, &bump, &cancellation].map(Transaction::txid);
    unsent.sort_unstable();
    assert_eq!(review.unsent(), unsent);
    assert!(book.order_with(&unanswered.txid()).unwrap().doubt.exists());
    assert!(!review.receipt(book.order_with(&bump.txid()).unwrap()).unwrap().pays_otherwise);
}
