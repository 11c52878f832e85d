use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;

use super::Agreement;

const INPUTS: [OutPoint; 2] = [coin(0), coin(1)];
const REPLACEMENT: OutPoint = coin(2);
const OTHER: OutPoint = coin(3);

const fn coin(index: u32) -> OutPoint {
    OutPoint { txid: Txid::ZERO, index }
}

/// A `max` of 100 notches, as the wallet file has it.
fn stored(is_named: Option<bool>) -> Value {
    json!({ "inputs": INPUTS, "is_named": is_named, "replacements": [REPLACEMENT], "max_value": 100 })
}

fn agreement(is_named: Option<bool>) -> Agreement {
    serde_json::from_value(stored(is_named)).unwrap()
}

#[test]
fn agreements_keep_their_stored_form() {
    for is_named in [Some(true), Some(false), None] {
        assert_eq!(json!(agreement(is_named)), stored(is_named));
    }

    let mut without_field = stored(None);
    without_field.as_object_mut().unwrap().remove("is_named");
    assert_eq!(serde_json::from_value::<Agreement>(without_field).unwrap(), agreement(None));
}

#[test]
fn same_coins_depend_on_who_chose_them() {
    let answers = |is_named| [&[][..], &INPUTS, &INPUTS[..1]].map(|named| agreement(is_named).has_same_coins(named));

    assert_eq!(answers(Some(true)), [false, true, false]);
    assert_eq!(answers(Some(false)), [true, false, false]);
    assert_eq!(answers(None), [true, true, false]);
}

#[test]
fn only_a_named_max_needs_all_coins() {
    assert_eq!([Some(true), Some(false), None].map(|is_named| agreement(is_named).min_coins()), [2, 1, 1]);
}

#[test]
fn a_replacement_may_not_raise_the_value() {
    let allows = |coins: &[OutPoint], notches| agreement(Some(true)).allows(coins, Amount::from_notches(notches));

    assert!(allows(&INPUTS, 101));
    assert!(allows(&[INPUTS[0], REPLACEMENT], 100));
    assert!(!allows(&[INPUTS[0], REPLACEMENT], 101));
    assert!(!allows(&[INPUTS[0], OTHER], 1));
}
