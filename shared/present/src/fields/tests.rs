//! An encoded value, field by field.

use tally_primitives::encode::encode;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::fields::{self, Field};

fn coinbase() -> Vec<u8> {
    let output = Output { value: Amount::from_notches(5), lock: LockHash::from_bytes([0xab; 32]) };
    encode(&Transaction::coinbase(Height::new(1), b"hello", vec![output]))
}

#[test]
fn a_transaction_has_names_places_and_values() {
    let (found, end) = fields::of::<Transaction>(&coinbase());
    assert_eq!(end, Ok(()));
    let short = |field: &Field| format!("{} {} {} {}", field.at, field.size, field.name, field.value);
    let expected = [
        "0 4 version 1".to_owned(),
        "4 8 inputs.length 0".to_owned(),
        "12 8 outputs.length 1".to_owned(),
        "20 8 outputs[0].value 5".to_owned(),
        format!("28 32 outputs[0].lock {}", "ab".repeat(32)),
        "60 8 memo.length 13".to_owned(),
        format!("68 13 memo 0100000000000000{}", hex::encode("hello")),
    ];
    assert_eq!(found.iter().map(short).collect::<Vec<_>>(), expected);
}

#[test]
fn the_first_wrong_byte_is_named() {
    let mut bytes = coinbase();
    let (found, end) = fields::of::<Transaction>(&bytes[..40]);
    assert_eq!(found.last().map(|field| &*field.name), Some("outputs[0].lock[0]"));
    let stop = end.unwrap_err();
    assert_eq!((stop.at, &*stop.why), (36, "outputs[0].lock[1] needs 8 bytes, and 4 are left"));
    bytes[4] = 200;
    let stop = fields::of::<Transaction>(&bytes).1.unwrap_err();
    assert_eq!((stop.at, &*stop.why), (4, "a list of 200 items cannot be in 69 bytes"));
    let stop = fields::of::<BlockHash>(&[0; 33]).1.unwrap_err();
    assert_eq!((stop.at, &*stop.why), (32, "1 bytes too many follow"));
}
