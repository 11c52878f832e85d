//! One payment in four encodings.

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

#[test]
fn protobuf_has_the_spellings_of_its_specification() {
    let payment = usual_payment(7);
    let (bytes, others) = (Encoding::Protobuf.write(&payment), Encoding::Protobuf.other_spellings(&payment));
    // An unknown field 5 with the number 0, and the memo written down although it is empty.
    for end in [[5 << 3, 0], [(4 << 3) | 2, 0]] {
        assert!(others.contains(&[&bytes[..], &end].concat()), "{end:?}");
    }
}
