//! The labs about blocks: their formulas against published figures, and what is measured against the formulas.

use tally_labs::lab::{Effort, LabReport, Measurement, Row};
use tally_labs::simulated::intervals::{Intervals, erlang};
use tally_labs::simulated::pow::{Pow, chance, longer, target_of};
use tally_labs::simulated::retarget::Retarget;
use tally_primitives::params::Params;
use tally_primitives::pow::{CompactTarget, Target};

use super::run_lab;

fn assert_passes(report: LabReport) -> LabReport {
    assert!(report.pass(), "{report:#?}");
    report
}

fn more(row: &Row, figure: &str) -> f64 {
    row.more.iter().find(|(name, _)| *name == figure).map(|(_, value)| *value).expect("there is such a figure")
}

fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value - expected).abs() <= tolerance, "{value} is not {expected}");
}

const POW: Pow = Pow { searches: 1_000 };

fn intervals(miners: u32, within: f64) -> Intervals {
    Intervals { miners, confirmations: vec![1, 2, 6], within, blocks: 40_000 }
}

fn retarget(seed: u64, factors: &[f64], half_life: u32) -> LabReport {
    run_lab(&Retarget { spacing: 60, half_life }, seed, 8, factors)
}

/// The work of the networks' easiest targets, as the book has it, and Bitcoin's difficulty 1.
#[test]
fn a_target_is_met_once_in_its_work() {
    assert_near(1.0 / chance(&Params::mainnet().target_limit()), 16_777_472.0, 1.0);
    let bitcoin = CompactTarget::from_bits(0x1d00_ffff).to_target().expect("a target");
    assert_near(1.0 / chance(&bitcoin), 4_295_032_833.0, 1.0);
    assert_near(chance(&Target::MAX), 1.0, 1e-15);
    for bits in 1..=24 {
        let target = target_of(bits);
        assert_near(chance(&target) * 2f64.powi(bits.cast_signed()), 1.0, 2e-4);
        assert_eq!(target.to_compact().to_target(), Ok(target), "a header can carry it");
    }
}

#[test]
fn long_searches_are_exponentially_rare() {
    for (means, share) in [(1.0_f64, 0.367_879), (2.0, 0.135_335), (3.0, 0.049_787)] {
        assert_near(longer(1e-6, means), share, 1e-6);
    }
    // A coin: more than two tosses are needed once in four times.
    assert_near(longer(0.5, 1.0), 0.25, 1e-12);
}

#[test]
fn searches_match_the_theory() {
    for seed in [1, 2, 3] {
        let report = assert_passes(run_lab(&POW, seed, 10, &[4, 6, 8]));
        let last = report.rows.last().expect("a row");
        assert_near(last.theory, 256.0, 0.01);
        assert_near(more(last, "over_1_mean"), 0.367, 0.06);
    }
}

/// The lab can fail: what was found at another target shows.
#[test]
fn another_target_is_told_apart() {
    let found = Measurement { lab: &POW, effort: Effort { seed: 4, worlds: 10 }, points: &[6] };
    let samples: Vec<_> = (0..found.runs()).map(|number| found.run(number)).collect();
    assert!(!Measurement { points: &[7], ..found }.conclude(&samples).pass());
}

/// The distribution of A. K. Erlang: values of the table of the incomplete gamma function (Abramowitz and Stegun 26.4,
/// as 1 − Q(χ² | ν) with χ² = 2x, ν = 2k).
#[test]
fn blocks_take_as_long_as_erlang_says() {
    for (blocks, time, known) in
        [(1, 1.0, 0.632_12), (2, 1.0, 0.264_24), (3, 3.0, 0.576_81), (6, 6.0, 0.554_32), (6, 12.0, 0.979_66)]
    {
        assert_near(erlang(blocks, time), known, 1e-5);
    }
}

#[test]
fn waiting_has_no_memory() {
    for (seed, miners, within) in [(1, 1, 1.0), (2, 5, 0.5), (3, 40, 2.0)] {
        let report = assert_passes(run_lab(&intervals(miners, within), seed, 20, &[1, 2, 6]));
        let first = report.rows.first().expect("a row");
        assert_near(first.measured, 1.0, 0.05);
        assert_near(more(first, "around"), 2.0, 0.1);
        assert_near(more(first, "variance"), 1.0, 0.1);
    }
}

/// The lab can fail: what was counted below another limit shows.
#[test]
fn another_distribution_is_told_apart() {
    let found = Measurement { lab: &intervals(5, 1.0), effort: Effort { seed: 5, worlds: 20 }, points: &[1, 2, 6] };
    let samples: Vec<_> = (0..found.runs()).map(|number| found.run(number)).collect();
    assert!(!Measurement { lab: &intervals(5, 1.1), ..found }.conclude(&samples).pass());
}

#[test]
fn asert_settles_a_half_life_ahead_per_doubling() {
    for seed in [1, 2, 3] {
        let report = assert_passes(retarget(seed, &[0.5, 2.0], 3_600));
        let [half, double] = report.rows.as_slice() else { panic!("two rows") };
        assert_eq!((half.theory, double.theory), (-1.0, 1.0));
        assert_near(double.measured, 1.0, 0.1);
    }
}

/// The published behaviour of both rules, from arguments on paper. With a half-life of 7,200 s: half of the error is
/// left after a half-life, so a spacing of a half is within 10 % after log₂ 5 half-lives and one of two after log₂ 10.
#[test]
fn both_rules_recover_when_they_must() {
    let report = retarget(1, &[0.5, 2.0], 7_200);
    let [half, double] = report.rows.as_slice() else { panic!("two rows") };
    assert_near(more(half, "asert_hours"), 2.0 * 10f64.log2(), 0.05);
    assert_near(more(double, "asert_hours"), 2.0 * 5f64.log2(), 0.05);
    assert_near(more(half, "asert_worst_interval"), 2.0, 1e-3);
    // The window sleeps for its 2,016 blocks, twice as long or half as long as they should take.
    for (row, hours) in [(half, 67.2), (double, 16.8)] {
        assert_near(more(row, "window_blocks"), 2_016.0, 1e-9);
        assert_near(more(row, "window_hours"), hours, 1e-6);
        // A pool that doubles the hash rate and hops: 1.25 spacings, and 5/3 of what the others' hashes earn.
        assert_near(more(row, "hop_window_spacing"), 1.25, 0.002);
        assert_near(more(row, "hop_window_gain"), 5.0 / 3.0, 0.002);
        assert_near(more(row, "hop_asert_gain"), 1.0, 0.01);
    }
}

#[test]
fn a_pool_that_never_mines_gains_nothing() {
    let report = assert_passes(retarget(1, &[1.0, 0.9999, 1.0001], 7_200));

    for row in &report.rows {
        assert_near(more(row, "hop_asert_gain"), 1.0, 0.001);
        assert_near(more(row, "hop_window_gain"), 1.0, 0.001);
    }
}

/// The clamp: a hash rate that falls to an eighth takes two windows, of 8 and of 2 spacings a block.
#[test]
fn the_window_changes_by_four_at_most() {
    let row = retarget(1, &[0.125], 7_200).rows[0].clone();
    assert_near(more(&row, "window_blocks"), 4_032.0, 1e-9);
    assert_near(more(&row, "window_hours"), 2_016.0 * (8.0 + 2.0) / 60.0, 1e-6);
    assert_near(more(&row, "window_worst_interval"), 8.0, 1e-9);
}
