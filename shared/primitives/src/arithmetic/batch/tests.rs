use primitive_types::{U256, U512};
use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, any, prop_oneof, proptest};
use proptest::sample::{Index, select};
use secp256k1::Keypair;

use super::field::{Field, invert_all, square_roots, words};
use super::sum::{Point, sum_of};
use super::{Claim, MIN_TOGETHER, SignatureBatch, challenges, factors, is_sum_right};
use crate::hash::SigHash;
use crate::keys::{PublicKey, SecretKey, Signature};

const PRIME: U256 = U256([0xFFFF_FFFE_FFFF_FC2F, u64::MAX, u64::MAX, u64::MAX]);

/// The order of the curve: factors of points count modulo this.
const ORDER: U256 = U256([0xBFD2_5E8C_D036_4141, 0xBAAE_DCE6_AF48_A03B, 0xFFFF_FFFF_FFFF_FFFE, u64::MAX]);

/// Words at whose limits carries begin and end, and any others.
fn word() -> impl Strategy<Value = u64> {
    prop_oneof![
        Just(0),
        Just(1),
        Just(u64::MAX),
        Just(PRIME.0[0]),
        Just(PRIME.0[0] - 1),
        Just(0x1_0000_03D1),
        any::<u64>()
    ]
}

fn number() -> impl Strategy<Value = [u64; 4]> {
    [word(), word(), word(), word()]
}

fn modulo(number: U512) -> [u64; 4] {
    U256::try_from(number % U512::from(PRIME)).expect("below p").0
}

/// The vectors' limbs end at other bits than words do. Squaring again shows whether a result is a valid input.
#[cfg(target_arch = "x86_64")]
fn check_vectors(a: [u64; 4], b: [u64; 4]) {
    use tally_lanes::modular::Numbers;
    let (left, right) = ([a, b, b, a, b, a, a, b], [b, b, a, a, a, a, b, b]);
    let Some((x, y)) = Numbers::new(left).zip(Numbers::new(right)) else { return };
    for times in [0, 1, 3] {
        for (lane, (words, carry)) in x.multiply(&y).squared(times).to_words().into_iter().enumerate() {
            let product = U256(modulo(U256(left[lane]).full_mul(U256(right[lane]))));
            let expected = (0..times).fold(product, |number, _| U256(modulo(number.full_mul(number))));
            assert_eq!(
                modulo(U512::from(U256(words)) + (U512::from(u8::from(carry)) << 256)),
                expected.0,
                "{a:x?} {b:x?}"
            );
        }
    }
}

fn check_arithmetic(a: [u64; 4], b: [u64; 4]) {
    #[cfg(target_arch = "x86_64")]
    check_vectors(a, b);
    let (x, y) = (Field::from_words(a), Field::from_words(b));
    let [a, b, prime] = [U256(a), U256(b), PRIME].map(U512::from);
    assert_eq!(x.add(&y).reduced(), modulo(a + b), "{a:x} + {b:x}");
    assert_eq!(x.subtract(&y).reduced(), modulo(a + prime + prime - b), "{a:x} - {b:x}");
    assert_eq!(x.negate().reduced(), modulo(prime + prime - a), "-{a:x}");
    assert_eq!(x.multiply(&y).reduced(), modulo(a * b), "{a:x} * {b:x}");
    assert_eq!(x.square().reduced(), modulo(a * a), "{a:x} squared");
    assert_eq!(x.is_zero(), modulo(a) == [0; 4], "{a:x}");
    assert_eq!(x.is_odd(), modulo(a)[0] % 2 == 1, "{a:x}");
    assert_eq!(x.equals(&y), modulo(a) == modulo(b), "{a:x} = {b:x}");
}

/// Chance finds numbers of which several words are at a limit too rarely.
#[test]
fn carries_are_right_near_zero_p_and_2_256() {
    // 2²⁵⁶ − p, by which carries come back.
    let fold = U256::MAX - PRIME + 1;
    let below_a_word = U256([u64::MAX, 0, 0, 0]);
    let middles = [U256::zero(), fold, below_a_word, U256([0, 0, 0, 1]), PRIME - fold, PRIME, U256::MAX - fold];
    let near = |middle: &U256| {
        (0..3)
            .flat_map(|far| [middle.overflowing_add(far.into()).0, middle.overflowing_sub(far.into()).0])
            .collect::<Vec<_>>()
    };
    let numbers: Vec<U256> = middles.iter().flat_map(near).collect();
    for a in &numbers {
        for b in &numbers {
            check_arithmetic(a.0, b.0);
        }
    }
}

proptest! {
    #[test]
    fn arithmetic_agrees_with_wide_numbers(a in number(), b in number()) {
        check_arithmetic(a, b);
    }

    #[test]
    fn a_square_has_a_root_and_its_negative_has_none(numbers in vec(number(), 1..20), place: Index) {
        let mut squares: Vec<_> = numbers.into_iter().map(|words| Field::from_words(words).square()).collect();
        let roots = square_roots(&squares).expect("these are squares");
        let squared: Vec<_> = roots.iter().map(|root| root.square().reduced()).collect();
        assert_eq!(squared, squares.iter().map(Field::reduced).collect::<Vec<_>>());
        // Modulo p, −1 is not a square.
        let square = place.get_mut(&mut squares);
        *square = square.negate();
        assert!(square.is_zero() || square_roots(&squares).is_none());
    }

    #[test]
    fn numbers_times_their_inverses_are_one(numbers in vec(number(), 0..9)) {
        let numbers: Vec<_> = numbers.into_iter().map(Field::from_words).filter(|number| !number.is_zero()).collect();
        let mut inverses = numbers.clone();
        invert_all(&mut inverses);
        assert!(numbers.iter().zip(&inverses).all(|(number, inverse)| number.multiply(inverse).equals(&Field::ONE)));
    }

    #[test]
    fn multiples_agree_with_the_library(secret: [u8; 32], copies in 1..40usize, bits in 2..=12u32) {
        let Some(public) = multiple_of_generator(U256::from_big_endian(&secret)) else { return Ok(()) };
        // The secret key's multiple of G is the public key. Copies of a point meet in one bucket.
        let mut terms = vec![([1, 0, 0, 0], public.negate()); copies];
        terms.extend(vec![(words(&secret), Point::GENERATOR); copies]);
        assert!(sum_of(&terms, bits).is_zero());
        terms.pop();
        assert!(!sum_of(&terms, bits).is_zero());
    }
}

/// By libsecp256k1. `None` for the neutral element, and for a number out of range.
fn multiple_of_generator(factor: U256) -> Option<Point> {
    let public = Keypair::from_secret_bytes(factor.to_big_endian()).ok()?.public_key().serialize_uncompressed();
    let [x, y] = public[1..].as_chunks().0 else { unreachable!("two coordinates") };
    Some(Point { x: Field::from_bytes(x)?, y: Field::from_bytes(y)? })
}

/// Checks the sum of the terms factor·(multiple·G) against libsecp256k1's single multiple of G.
fn check_sum(small_terms: &[(u64, i8)], bits: u32) {
    let point = |multiple: i128| {
        let point = multiple_of_generator(multiple.unsigned_abs().into())?;
        Some(if multiple < 0 { point.negate() } else { point })
    };
    let terms =
        small_terms.iter().filter_map(|(factor, multiple)| Some(([*factor, 0, 0, 0], point((*multiple).into())?)));
    let mut terms: Vec<_> = terms.collect();
    let total: i128 = small_terms.iter().map(|(factor, multiple)| i128::from(*factor) * i128::from(*multiple)).sum();
    assert_eq!(sum_of(&terms, bits).is_zero(), total == 0, "{small_terms:?} with {bits} bits");
    terms.extend(point(-total).map(|point| ([1, 0, 0, 0], point)));
    assert!(sum_of(&terms, bits).is_zero(), "{small_terms:?} with {bits} bits");
}

#[test]
fn equal_and_opposite_points_meet_in_one_bucket() {
    let cases: [&[(u64, i8)]; 8] = [
        &[],
        &[(0, 1)],
        &[(5, 1), (5, 1)],
        &[(5, 1), (5, -1)],
        // The bucket is empty in between.
        &[(5, 1), (5, -1), (5, 3)],
        // Only the sums of pairs are equal, or opposite.
        &[(5, 1), (5, 4), (5, 2), (5, 3)],
        &[(5, 1), (5, 4), (5, -2), (5, -3)],
        // They meet when 3·P becomes 2·P + 1·P.
        &[(3, 1), (2, -1), (1, 1)],
    ];
    for bits in 2..=12 {
        cases.iter().for_each(|terms| check_sum(terms, bits));
    }
}

/// More additions than share one division, all in the same few buckets.
#[test]
fn thousands_of_equal_terms_add_up() {
    check_sum(&[(0x1234_5678_9abc, 1), (0x1234_5678_9abc, 2), (0x1234_5678_9abc, -1)].repeat(1500), 5);
}

proptest! {
    /// Small multiples of one point are often equal or opposite, and so are their sums.
    #[test]
    fn sums_of_small_multiples_agree_with_the_library(terms in vec((0..40u64, -3..=3i8), 0..30), bits in 2..=6u32) {
        check_sum(&terms, bits);
    }
}

#[test]
fn bytes_from_p_up_are_refused() {
    assert!(Field::from_bytes(&PRIME.to_big_endian()).is_none());
    assert!(Field::from_bytes(&[0xFF; 32]).is_none());
    assert!(Field::from_bytes(&(PRIME - 1).to_big_endian()).is_some());
}

fn signed(number: u8) -> Claim {
    let secret = SecretKey::from_bytes(&[number + 1; 32]).expect("a key");
    // The same key signs several times.
    let message = SigHash::from_bytes([number / 2; 32]);
    Claim { key: secret.public_key(), message, signature: secret.sign(&message) }
}

fn is_valid(all: &[Claim]) -> bool {
    let mut batch = SignatureBatch::default();
    for claim in all {
        batch.add(claim.key, claim.message, claim.signature);
    }
    batch.is_valid()
}

/// The signature with this number s.
fn with_s(signature: &Signature, s: U256) -> Signature {
    let mut bytes = *signature.as_bytes();
    bytes[32..].copy_from_slice(&s.to_big_endian());
    Signature::from_bytes(bytes)
}

fn s_of(signature: &Signature) -> U256 {
    U256::from_big_endian(signature.halves()[1])
}

/// Changes the number s of a signature by one.
fn step(signature: &Signature, up: bool) -> Signature {
    let s = s_of(signature);
    with_s(signature, if up { s + 1 } else { s - 1 })
}

#[test]
fn one_wrong_signature_spoils_a_batch_of_any_size() {
    for size in [1, 2, MIN_TOGETHER - 1, MIN_TOGETHER, 60, 200] {
        let mut all: Vec<_> = (0..size).map(|number| signed(u8::try_from(number).expect("small"))).collect();
        assert!(is_valid(&all), "{size}");
        let last = size - 1;
        let good = all[last].signature;
        all[last].signature = step(&good, true);
        assert!(!is_valid(&all), "{size}: another s");
        all[last].signature = good;
        all[last].message = SigHash::from_bytes([255; 32]);
        assert!(!is_valid(&all), "{size}: another message");
        all[last] = signed(u8::try_from(last).expect("small"));
        all[last].key = signed(240).key;
        assert!(!is_valid(&all), "{size}: another key");
    }
    assert!(is_valid(&[]));
}

#[test]
fn a_wrong_signature_is_found_at_each_place() {
    let good: Vec<_> = (0..45).map(signed).collect();
    for place in 0..good.len() {
        let mut all = good.clone();
        all[place].signature = step(&good[place].signature, true);
        assert!(!is_valid(&all), "another s at {place}");
        all[place] = Claim { key: signed(240).key, ..good[place].clone() };
        assert!(!is_valid(&all), "another key at {place}");
    }
}

#[test]
fn wrong_signatures_do_not_cancel_out() {
    let mut all: Vec<_> = (0..40).map(signed).collect();
    all[3].signature = step(&all[3].signature, true);
    all[17].signature = step(&all[17].signature, false);
    assert!(!is_valid(&all), "the sum of all s is the same");
    let mut all: Vec<_> = (0..40).map(signed).collect();
    let [a, b] = [all[3].signature, all[17].signature];
    (all[3].signature, all[17].signature) = (b, a);
    assert!(!is_valid(&all), "two are exchanged");
}

/// Somebody who knows the factors before signing can make errors that cancel out. So the factors must depend on every bit of
/// the signatures.
#[test]
fn errors_that_fit_known_factors_are_found() {
    let mut all: Vec<_> = (0..40).map(signed).collect();
    let challenges = challenges(&all);
    let known = factors(&all, &challenges);
    let [a, b] = [3, 17].map(|place: usize| U256::from_big_endian(&known[place]));
    // a·(s + b) + b·(t − a) = a·s + b·t
    let (s, t) = (s_of(&all[3].signature), s_of(&all[17].signature));
    all[3].signature = with_s(&all[3].signature, (s + b) % ORDER);
    all[17].signature = with_s(&all[17].signature, if t < a { t + ORDER - a } else { t - a });
    assert!(is_sum_right(&all, &challenges, &known), "with the known factors, the errors cancel out");
    assert!(!is_valid(&all));
}

/// With short factors, errors would cancel out by chance, and their author could try until they do.
#[test]
fn factors_have_128_random_bits() {
    let all: Vec<_> = (0..100).map(signed).collect();
    let factors = factors(&all, &challenges(&all));
    let numbers: Vec<u128> = factors.iter().map(|factor| U256::from_big_endian(factor).as_u128()).collect();
    for bit in 0..128 {
        let ones = numbers.iter().filter(|number| *number >> bit & 1 == 1).count();
        assert!((20..80).contains(&ones), "bit {bit} is 1 in {ones} of 100 factors");
    }
}

/// Numbers at the limits of what a coordinate or an s may be, and zero.
fn limits() -> Vec<[u8; 32]> {
    [U256::zero(), U256::one(), ORDER - 1, ORDER, ORDER + 1, PRIME - 1, PRIME, PRIME + 1, U256::MAX]
        .map(|number| number.to_big_endian())
        .to_vec()
}

proptest! {
    #[test]
    fn a_batch_agrees_with_single_checks(
        size in MIN_TOGETHER..40,
        damages in vec((0..40usize, 0..4usize, 0..32usize, 0..8u32, select(limits()), 0..4u32), 0..3),
    ) {
        let mut all: Vec<_> = (0..size).map(|number| signed(u8::try_from(number).expect("small"))).collect();
        for (place, part, byte, bit, limit, kind) in damages {
            let claim = &mut all[place % size];
            let [nonce, s] = claim.signature.halves();
            let mut parts = [*nonce, *s, *claim.key.as_bytes(), *claim.message.as_bytes()];
            match kind {
                0 => parts[part] = limit,
                _ => parts[part][byte] ^= 1 << bit,
            }
            let [nonce, s, key, message] = parts;
            let signature = [nonce, s].concat().try_into().expect("64 bytes");
            *claim = Claim {
                key: PublicKey::from_bytes(key),
                message: SigHash::from_bytes(message),
                signature: Signature::from_bytes(signature),
            };
        }
        let one_by_one = all.iter().all(|claim| claim.key.verify(&claim.message, &claim.signature));
        assert_eq!(is_valid(&all), one_by_one);
    }
}
