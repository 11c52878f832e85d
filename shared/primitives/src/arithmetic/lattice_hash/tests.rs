use std::collections::BTreeSet;

use proptest::prelude::any;
use proptest::{prop_assert_eq, prop_assert_ne, proptest};

use super::{LatticeHash, STATE_SIZE};
use crate::encode;

fn hash_of(elements: &[&[u8]]) -> LatticeHash {
    elements.iter().fold(LatticeHash::EMPTY, |mut hash, element| {
        hash.insert(element);
        hash
    })
}

/// Computed without this program: ChaCha20 typed into Python from RFC 8439 (checked against its section 2.3.2), lanes
/// read with `struct.unpack("<1024H", …)` and summed with `(a + b) % 65536`, SHA-256 and the tagged hash of the sum
/// with hashlib.
#[test]
fn known_sets() {
    let digest = |hash: LatticeHash| hash.digest().to_string();
    assert_eq!(digest(LatticeHash::EMPTY), "250b2789be3c3f7a820f6af9c486082118801bf4bc73c37d058835d161355cd8");
    assert_eq!(digest(hash_of(&[b"abc"])), "e3493421d7bb1105add77af78d7f9b48b98288e2f45fea5e8264e245a5945a4e");
    assert_eq!(digest(hash_of(&[b"abc", b"def"])), "ee95b104826e95e3b1c638ea88e0268902c0e634e14ac2faddd49781fb15d333");
    let mut difference = hash_of(&[b"abc"]);
    difference.remove(b"def");
    assert_eq!(digest(difference), "7d773523c783e92d8b15eaaa4df67256f9b9cc2f6371437f855e50dfca858f63");
    assert_eq!(hash_of(&[b"abc"]).0[..4], [28_887, 11_213, 45_268, 12_571]);
    assert_eq!(hash_of(&[b"abc"]).0[1_022..], [23_967, 31_372]);
}

#[test]
fn the_same_element_often_enough_cancels_out() {
    // This is why callers must not add an element twice.
    let mut hash = hash_of(&[b"abc"]);
    for _ in 0..16 {
        hash.insert_all(&hash.clone());
    }
    assert_eq!(hash, LatticeHash::EMPTY);
}

proptest! {
    #[test]
    fn neither_order_nor_grouping_matters(elements in proptest::collection::btree_set(any::<u16>(), 1..40), cut in 0usize..40) {
        let bytes: Vec<[u8; 2]> = elements.iter().map(|element| element.to_le_bytes()).collect();
        let slices: Vec<&[u8]> = bytes.iter().map(|bytes| &bytes[..]).collect();
        let forwards = hash_of(&slices);
        let mut reversed = slices.clone();
        reversed.reverse();
        prop_assert_eq!(forwards, hash_of(&reversed));
        let (left, right) = slices.split_at(cut.min(slices.len()));
        let mut sum = hash_of(left);
        sum.insert_all(&hash_of(right));
        prop_assert_eq!(forwards, sum);
        let mut without = forwards;
        for element in &slices {
            prop_assert_ne!(without.digest(), LatticeHash::EMPTY.digest());
            without.remove(element);
        }
        prop_assert_eq!(without, LatticeHash::EMPTY);
    }

    /// One element takes the library's cipher, and several take the processor's vectors.
    #[test]
    fn many_together_equal_one_by_one(elements in proptest::collection::vec(any::<[u8; 20]>(), 0..70)) {
        let start = hash_of(&[b"abc"]);
        let (mut together, mut one_by_one) = (start, start);
        together.insert_each(&elements);
        elements.iter().for_each(|element| one_by_one.insert(element));
        prop_assert_eq!(together, one_by_one);
        together.remove_each(&elements);
        prop_assert_eq!(together, start);
    }

    #[test]
    fn different_sets_have_different_hashes(a in proptest::collection::btree_set(0u8..20, 0..10), b in proptest::collection::btree_set(0u8..20, 0..10)) {
        let hash = |set: &BTreeSet<u8>| set.iter().fold(LatticeHash::EMPTY, |mut hash, element| {
            hash.insert(&[*element]);
            hash
        });
        prop_assert_eq!(hash(&a) == hash(&b), a == b);
        prop_assert_eq!(hash(&a).digest() == hash(&b).digest(), a == b);
    }

    #[test]
    fn the_state_is_stored_as_its_bytes(elements in proptest::collection::btree_set(any::<u16>(), 0..5)) {
        let bytes: Vec<[u8; 2]> = elements.iter().map(|element| element.to_le_bytes()).collect();
        let hash = hash_of(&bytes.iter().map(|bytes| &bytes[..]).collect::<Vec<_>>());
        let stored = encode::encode(&hash);
        prop_assert_eq!(&stored[..], &hash.to_bytes()[..]);
        prop_assert_eq!(encode::decode::<LatticeHash>(&stored, STATE_SIZE).unwrap(), hash);
    }
}
