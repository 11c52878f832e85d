use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;

use super::{Content, HistoryRow, TagKey};

/// These bytes are stored. The tag begins SipHash-2-4's 128-bit vector for the key 00..0f and the message 00..1f.
#[test]
fn a_tag_is_the_start_of_a_keyed_hash() {
    let counting = |index: usize| u8::try_from(index).unwrap();
    let lock = LockHash::from_bytes(std::array::from_fn(counting));

    assert_eq!(hex::encode(TagKey(std::array::from_fn(counting)).tag(&lock).as_bytes()), "7c3956ca5eeafc3e363e");
    assert_ne!(TagKey::random().unwrap().tag(&lock), TagKey::random().unwrap().tag(&lock));
}

#[test]
fn a_history_row_has_no_leading_zeros() {
    let notches = Amount::from_notches;
    let row = HistoryRow { txid: Txid::ZERO, received: notches(u64::MAX), spent: Amount::ZERO, fee: notches(0x0100) };
    let mut bytes = Vec::new();
    row.append_to(&mut bytes);

    assert_eq!(hex::encode(&bytes[32..]), "08ffffffffffffffff00020100");
    assert_eq!(HistoryRow::from_bytes(&bytes), Some(row));
    assert!((0..bytes.len()).all(|length| HistoryRow::from_bytes(&bytes[..length]).is_none()));
}
