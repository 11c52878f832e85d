use std::ops::RangeInclusive;

use super::{
    FirstHash, LANES, SecondHash, SharedSchedule, Word, first_hash, lanes_without, nonces_from, scan, second_hash,
    single_first_hash, splat,
};
use crate::candidates;
use crate::prepared::{Hit, Prepared};
use crate::sha256::sha256d;
use crate::start::{FixedWords, Start};

#[test]
fn shortcuts_do_not_change_the_hash() {
    for seed in 0..50_u8 {
        let header: Vec<u8> =
            (0..80).map(|index: u8| index.wrapping_mul(37).wrapping_add(seed.wrapping_mul(101))).collect();
        let header: [u8; 80] = header.try_into().unwrap();
        let prepared = Prepared::new(&header, &[0xff; 32]);
        let nonce = nonces_from(u32::from_le_bytes([header[76], header[77], header[78], header[79]]));
        let fixed = FixedWords::new(&prepared);
        let start = Start::new(&prepared, &prepared.midstates()[0]);
        let mut schedule = SharedSchedule([0; 64]);
        schedule.compute(nonce, &fixed);
        for digest in [first_hash(&start, nonce, &schedule), single_first_hash(&start, nonce, &fixed)] {
            assert_eq!(second_hash(&digest).to_be_bytes(), sha256d(&header)[28..], "seed {seed}");
        }
    }
}

overlapped_scan!();

/// With single numbers as words, so that a processor without AVX-512 tests the overlapped order too.
#[test]
fn both_orders_find_the_same_hits() {
    for target in [[0xff; 32], [0x3f; 32]] {
        for versions in [&[7][..], &[7, 8, 9]] {
            let prepared = Prepared::with_versions(&[0x5a; 80], &target, versions);

            let mut serial = Vec::new();
            scan(&prepared, 5..=24, &mut serial);
            let mut overlapped = Vec::new();
            overlapped_scan(&prepared, 5..=24, &mut overlapped);

            assert!(!serial.is_empty());
            assert_eq!(overlapped, serial);
        }
    }
}
