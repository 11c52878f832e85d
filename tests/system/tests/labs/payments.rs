//! The labs about payments: proofs for light clients, and places in a block.

use tally_labs::lab::Row;
use tally_labs::simulated::fees::{Fees, best_fees, clearing_price, least_fee};
use tally_labs::simulated::spv::{Spv, accepts, rows_above, smallest};
use tally_primitives::hash::{Wtxid, sha256d};
use tally_primitives::merkle::{MerkleProof, root};

use super::run_lab;

fn more(row: &Row, figure: &str) -> f64 {
    row.more.iter().find(|(name, _)| *name == figure).map(|(_, value)| *value).expect("there is such a figure")
}

#[test]
fn a_proof_has_a_hash_for_each_row() {
    for (leaves, rows) in [(1, 0), (2, 1), (3, 2), (4, 2), (5, 3), (1_024, 10), (1_025, 11), (4_000, 12)] {
        assert_eq!(rows_above(leaves), rows, "{leaves}");
    }
}

#[test]
fn every_proof_is_accepted_and_no_forgery() {
    for seed in [1, 2, 3] {
        let report = run_lab(&Spv { headers: 525_600, payments: 10 }, seed, 2, &[1, 2, 7, 100, 500]);
        assert!(report.pass(), "{report:#?}");
        for row in &report.rows {
            assert!(more(row, "forgeries") > 60.0 && more(row, "forgeries_accepted") == 0.0, "{row:?}");
        }
        // A year of headers and ten payments, against a year of blocks of 500 payments of 220 bytes.
        let last = report.rows.last().expect("a row");
        assert_eq!((last.measured, more(last, "proof_bytes")), (9.0, 16.0 + 9.0 * 32.0));
        assert_eq!(more(last, "light_bytes"), 525_600.0 * 80.0 + 10.0 * (220.0 + 304.0));
    }
}

/// Nothing valid has the 64 bytes of an inner node. The sizes are those of the encoding, added by hand.
#[test]
fn valid_transactions_are_larger_than_inner_nodes() {
    let (version, list, output) = (4, 8, 40);
    let coinbase = version + list + list + output + list + 8;
    let input = 36 + 8 + list + list;
    assert_eq!(smallest(), (coinbase, version + list + input + list + output + list));
    assert!(smallest().0 > 64 && smallest().1 > 64, "{:?}", smallest());
}

/// The attack on a client that takes a mere hash for a leaf, and why it does not work on one that wants the
/// transaction.
#[test]
fn an_inner_node_passes_only_as_a_hash() {
    let leaves: Vec<Wtxid> = (0..4_u8).map(|number| Wtxid::from_bytes(sha256d(&[number]))).collect();
    let pair = [*leaves[0].as_bytes(), *leaves[1].as_bytes()].concat();
    let honest = MerkleProof::new(&leaves, 0).expect("a proof");
    let shorter = MerkleProof { index: 0, leaves: 2, siblings: vec![honest.siblings[1]] };
    let root = root(&leaves);
    assert!(shorter.verify(&Wtxid::from_bytes(sha256d(&pair)), &root));
    assert!(!accepts(&pair, &shorter, &root));
    // Even bytes that decode: a coinbase of 64 bytes has no room for an output, which TX-01 asks for.
    let mut hollow = [0_u8; 64];
    hollow[20] = 36;
    let decoded: tally_primitives::transaction::Transaction =
        tally_primitives::encode::decode(&hollow, 64).expect("it decodes");
    assert!(decoded.is_coinbase() && decoded.outputs.is_empty() && decoded.memo.len() == 36);
    let alone = MerkleProof { index: 0, leaves: 1, siblings: Vec::new() };
    let its_root = tally_primitives::merkle::root(&[decoded.wtxid()]);
    assert!(alone.verify(&decoded.wtxid(), &its_root) && !accepts(&hollow, &alone, &its_root));
}

#[test]
fn the_clearing_price_is_an_order_statistic() {
    // The larger of two numbers from 0 to 1 is 2/3 in the mean, the smaller 1/3.
    assert!((clearing_price(2, 1) - 2.0 / 3.0).abs() < 1e-12 && (clearing_price(2, 2) - 1.0 / 3.0).abs() < 1e-12);
    assert!((clearing_price(1_000_000, 500_000) - 0.5).abs() < 1e-5);
}

#[test]
fn a_replacement_pays_for_removals_and_size() {
    // One of 200 bytes at 10 a byte: the sum and a notch a byte; with a descendant that pays 5,000; of ten times the
    // size, the rate.
    assert_eq!(least_fee(2_000, (2_000, 200), 200), 2_200);
    assert_eq!(least_fee(7_000, (2_000, 200), 200), 7_200);
    assert_eq!(least_fee(2_000, (2_000, 200), 2_000), 20_000);
}

#[test]
fn the_best_packing_is_found() {
    // A parent that pays little brings a child that pays much; two such chains do not fit.
    let chains = [[(40, 1), (80, 100)], [(40, 2), (80, 90)], [(20, 5), (60, 6)]];
    assert_eq!(best_fees(&chains, 100), 105);
    assert_eq!(best_fees(&chains, 160), 190);
    assert_eq!((best_fees(&chains, 10), best_fees(&[], 100)), (0, 0));
}

#[test]
fn fees_match_the_theory() {
    for (seed, load) in [(1, 1.05), (2, 1.5), (3, 2.5)] {
        let report = run_lab(&Fees, seed, 3, &[load]);
        assert!(report.pass(), "{report:#?}");
        let row = &report.rows[0];
        assert!((row.theory - (1.0 - 1.0 / load)).abs() < 0.01, "{row:?}");
        assert_eq!((more(row, "parents_brought_in"), more(row, "parents_left_out")), (1.0, 1.0));
        assert!(more(row, "packed_at_least") > 0.8 && more(row, "packed_worst") > 0.85, "{row:?}");
    }
}

/// The lab can fail: bids for another load clear at another price.
#[test]
fn another_load_is_told_apart() {
    let price = |load| run_lab(&Fees, 7, 3, &[load]).rows[0].clone();
    let (some, many) = (price(1.3), price(1.6));
    assert!(some.interval.1 < many.theory && many.interval.0 > some.theory, "{some:?} {many:?}");
}
