//! The lab about what can be read in a split: its formula against cases counted by hand, and splits against the
//! formula.

use tally_labs::lab::LabReport;
use tally_labs::simulated::cap::{Cap, undone};
use tally_labs::statistics::Share;

use super::run_lab;

fn run(minority: usize, blocks: u32, seed: u64) -> LabReport {
    run_lab(&Cap { minority, blocks }, seed, 8, &[1, 2, 4])
}

fn assert_near(value: (f64, f64), known: (f64, f64)) {
    assert!((value.0 - known.0).abs() < 1e-12 && (value.1 - known.1).abs() < 1e-12, "{value:?} is not {known:?}");
}

/// With two blocks and three tenths of the hash rate: one block with 0.42 (a tie, won with 0.3), two with 0.09.
#[test]
fn two_blocks_counted_by_hand() {
    assert_near(undone(0.3, 2, 1), (0.42 * 0.7 / 0.51, 0.51));
    assert_near(undone(0.3, 2, 2), (0.0, 0.09));
    assert_near(undone(0.7, 2, 1), (0.42 * 0.3 / 0.91, 0.91));
    assert_near(undone(0.3, 2, 3), (0.0, 0.0));
}

/// One side's loss is the other's gain: what is trusted on both sides with one confirmation, is undone on one of them.
#[test]
fn one_of_two_is_undone() {
    for blocks in [3, 12, 30] {
        let (smaller, trusted) = undone(0.2, blocks, 0);
        let (larger, all) = undone(0.8, blocks, 0);
        assert!((smaller + larger - 1.0).abs() < 1e-12 && (trusted + all - 2.0).abs() < 1e-12);
    }
    // The more confirmations, the safer.
    let risks: Vec<f64> = (1..=12).map(|confirmations| undone(0.3, 12, confirmations).0).collect();
    assert!(risks.is_sorted_by(|before, after| before >= after), "{risks:?}");
}

#[test]
fn clients_are_deceived_as_often_as_predicted() {
    for (seed, minority, blocks) in [(1, 3, 8), (2, 4, 5), (3, 1, 6)] {
        let report = run(minority, blocks, seed);
        assert!(report.pass(), "{report:#?}");
        let available = report.figures.iter().find(|(name, _)| *name == "availability").map(|(_, value)| *value);
        assert_eq!(available, Some(1.0));
    }
}

/// Of ten tosses of a fair coin none is heads with 1/1,024, and of 13 with 1/8,192.
#[test]
fn what_is_too_improbable_is_refuted() {
    assert!(Share { hits: 0, trials: 10 }.is_credible(0.5) && Share { hits: 10, trials: 10 }.is_credible(0.5));
    assert!(!Share { hits: 0, trials: 13 }.is_credible(0.5) && !Share { hits: 13, trials: 13 }.is_credible(0.5));
    // Twelve or more with a mean of 4.86: about one in 250.
    assert!(Share { hits: 12, trials: 80 }.is_credible(0.0608) && !Share { hits: 15, trials: 80 }.is_credible(0.0608));
    assert!(Share { hits: 0, trials: 5 }.is_credible(0.0) && !Share { hits: 1, trials: 5 }.is_credible(0.0));
    assert!(Share { hits: 500_000, trials: 1_000_000 }.is_credible(0.5));
    assert!(!Share { hits: 502_000, trials: 1_000_000 }.is_credible(0.5));
}

#[test]
fn the_same_seed_gives_the_same_figures() {
    assert_eq!(run(4, 5, 7), run(4, 5, 7));
    assert_ne!(run(4, 5, 7).rows, run(4, 5, 8).rows);
}
