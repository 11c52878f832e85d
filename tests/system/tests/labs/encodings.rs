//! One payment in four formats.

use tally_labs::simulated::encodings::{Encoding, NewField, compressed_size, random_parts, usual_payment};

#[test]
fn every_encoding_reads_what_it_wrote() {
    let payment = usual_payment(7);
    let random: usize = random_parts(&payment).iter().map(|(_, bytes)| bytes.len()).sum();
    assert_eq!((Encoding::Tallystick.write(&payment).len(), random), (260, 192));
    for encoding in Encoding::ALL {
        let bytes = encoding.write(&payment);
        assert_eq!(encoding.read(&bytes), Some(payment.clone()), "{encoding:?}");
        assert_eq!(encoding.read(&bytes[..bytes.len() - 1]), None, "{encoding:?}");
        assert!(compressed_size(&bytes) > random, "{encoding:?}");
    }
}

#[test]
fn only_our_encoding_refuses_a_new_field() {
    let found = Encoding::ALL.map(|encoding| encoding.read_new_field(&usual_payment(7)));
    assert_eq!(found, [NewField::Dropped, NewField::Dropped, NewField::Dropped, NewField::Refused]);
}

/// The first numbers are what cbor2, Google's Protobuf and Python's json find.
#[test]
fn libraries_accept_more_than_formats_allow() {
    let payment = usual_payment(1);
    let found = Encoding::ALL.map(|encoding| {
        let (bytes, accepted) = (encoding.write(&payment), encoding.accepted_changes(&payment));
        (1 + accepted.iter().filter(|other| encoding.is_same_value(&bytes, other)).count(), 1 + accepted.len())
    });
    assert_eq!(found, [(2, 24), (3, 679), (225, 360), (1, 1)]);
}

#[test]
fn an_unknown_field_makes_another_message() {
    let bytes = Encoding::Protobuf.write(&usual_payment(7));
    // An unknown field 5 with the number 0, and the memo written down although it is empty.
    let ends = [[5 << 3, 0], [(4 << 3) | 2, 0]];
    assert_eq!(ends.map(|end| Encoding::Protobuf.is_same_value(&bytes, &[&bytes[..], &end].concat())), [false, true]);
}
