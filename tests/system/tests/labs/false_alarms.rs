//! A true theory fails one row in a thousand, also with the fewest worlds.

use tally_labs::lab::{Effort, Estimate, Lab, Uncertain};
use tally_labs::simulated::accounts::AccountsLab;
use tally_labs::simulated::intervals::Intervals;
use tally_labs::simulated::latency::Latency;
use tally_labs::simulated::line::LineLab;
use tally_labs::simulated::lookup::LookupLab;
use tally_labs::simulated::partition::Partition;
use tally_labs::simulated::selfish::Selfish;
use tally_labs::simulated::utxo::Utxo;
use tally_labs::simulated::votes::Votes;

use super::votes::HONEST;

/// Judges every pair of that many worlds, as `--worlds 2` would.
fn assert_pairs_pass<L: Lab<Sample: Clone>>(lab: &L, point: &L::Point, worlds: usize) {
    let effort = Effort { seed: 1, worlds: 2 };
    let samples: Vec<L::Sample> = (0..worlds).map(|number| lab.experiment(point, effort.run(number))).collect();
    for (second, sample) in samples.iter().enumerate() {
        for (first, other) in samples[..second].iter().enumerate() {
            let row = lab.row(point, &[other.clone(), sample.clone()]);
            assert!(row.pass, "{}, worlds {first} and {second} of seed 1: {row:?}", L::ABOUT.lab);
        }
    }
}

/// These labs count, so two of their worlds often have the same result.
#[test]
fn two_worlds_refute_no_true_theory() {
    assert_pairs_pass(&LookupLab { keys: 1 }, &1_000, 15);
    assert_pairs_pass(&LineLab { mbit: 20, loss: 0.005 }, &1, 15);
    assert_pairs_pass(&Latency { blocks: 20 }, &100, 6);
    assert_pairs_pass(&Partition, &2, 6);
    assert_pairs_pass(&AccountsLab { people: 1_000, blocks: 20, replays: 1 }, &5, 6);
    assert_pairs_pass(&Utxo { people: 10, payments: 10 }, &2, 6);
    assert_pairs_pass(&Selfish { gamma: 0.0, blocks: 1_000 }, &0.001, 2);
    assert_pairs_pass(&Votes { late: 0.3, ..HONEST }, &1, 8);
    assert_pairs_pass(&Intervals { miners: 1, confirmations: vec![10], within: 0.1, blocks: 10_000 }, &10, 3);
}

#[test]
fn equal_samples_have_an_interval() {
    let equal = Estimate::of(&[0.1; 10]).with_variance(0.001);
    let (low, high) = equal.printed();
    // The standard error is 0.01, and Student's t for ten samples is 2.262 and 4.781.
    assert!((low - 0.0774).abs() < 1e-4 && (high - 0.1226).abs() < 1e-4, "{low} {high}");
    assert!(equal.allows(0.147) && !equal.allows(0.149));
}
