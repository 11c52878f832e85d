//! The labs, small: each must find its theory, whatever the seed.

use tally_labs::lab::LabReport;
use tally_labs::simulated::churn::{Churn, SESSIONS_S};
use tally_labs::simulated::eclipse::{Eclipse, PERCENTS, all_hostile};
use tally_labs::simulated::gossip::{Gossip, flood};
use tally_labs::simulated::latency::{DELAYS_PER_MILLE, Latency, estimate, stale_share};
use tally_labs::simulated::live::{LiveLab, Question};
use tally_labs::simulated::partition::{LENGTHS, Partition};
use tally_labs::statistics::{Estimate, Share, Uncertain, student};

use super::run_lab;

fn assert_passes(report: &LabReport) {
    assert!(report.pass(), "{report:#?}");
    for row in &report.rows {
        assert!(row.interval.0 <= row.measured && row.measured <= row.interval.1, "{row:?}");
    }
}

#[test]
fn gossip_costs_exactly_what_the_theory_says() {
    for seed in 0..3 {
        assert_passes(&run_lab(&Gossip, seed, 3, &[10, 30, 100]));
    }
}

#[test]
fn latency_loses_as_many_blocks_as_predicted() {
    assert_passes(&run_lab(&Latency { blocks: 60 }, 1, 8, &DELAYS_PER_MILLE));
}

#[test]
fn a_partition_loses_blocks_but_no_payment() {
    assert_passes(&run_lab(&Partition, 1, 8, &LENGTHS));
}

#[test]
fn churn_matches_the_theory() {
    assert_passes(&run_lab(&Churn { cycles: 8 }, 1, 4, &SESSIONS_S));
}

#[test]
fn many_addresses_eclipse_only_undefended_nodes() {
    let report = run_lab(&Eclipse, 1, 60, &PERCENTS);
    assert_passes(&report);
    let last = report.rows.last().expect("a row");
    assert!(last.measured > 0.4, "without defences this attacker wins often: {last:?}");
}

#[test]
fn peers_are_drawn_without_putting_back() {
    assert!((all_hostile(0.5, 1_000_000, 8) - 0.5_f64.powi(8)).abs() < 1e-6);
    // Six of eight are hostile: 15 of 28 pairs have no honest peer.
    assert!((all_hostile(0.75, 8, 2) - 15.0 / 28.0).abs() < 1e-12);
    assert_eq!((all_hostile(1.0, 20, 8), all_hostile(0.3, 20, 8)), (1.0, 0.0));
}

#[test]
fn shares_are_uncertain_at_their_ends_too() {
    let none = Share { hits: 0, trials: 100 };
    let (low, high) = none.printed();
    assert!(low.abs() < 1e-9 && (0.03..0.04).contains(&high), "{low} {high}");
    assert!(none.allows(0.01) && !none.allows(0.2));
    // Wilson 1927, as any table of the score interval has it for 20 of 100.
    let (low, high) = Share { hits: 20, trials: 100 }.printed();
    assert!((low - 0.133_4).abs() < 1e-3 && (high - 0.288_8).abs() < 1e-3, "{low} {high}");
}

#[test]
fn the_same_seed_gives_the_same_figures() {
    let run = |seed| run_lab(&Partition, seed, 2, &LENGTHS);
    assert_eq!(run(5), run(5));
    assert_ne!(run(5).rows, run(6).rows);
}

#[test]
fn the_share_of_lost_blocks_is_right() {
    // Twenty equal miners, measured elsewhere with many more blocks than here.
    for (ratio, known) in [(0.02, 0.0188), (0.1, 0.0863), (0.5, 0.316), (1.0, 0.473)] {
        assert!((stale_share(20, ratio) - known).abs() < 0.000_4, "{ratio}: {}", stale_share(20, ratio));
        assert!(stale_share(20, ratio) <= estimate(20, ratio), "a miner who finds two in a row loses nothing");
    }
    assert!(stale_share(1, 1.0).abs() < 1e-9, "a miner alone loses nothing");
    // Among very many miners none finds two in a row.
    assert!((stale_share(10_000, 0.5) - 0.5 / 1.5).abs() < 1e-3);
}

#[test]
fn students_t_is_the_one_of_the_tables() {
    let table = [
        (0.95, 1, 12.706),
        (0.95, 2, 4.303),
        (0.95, 10, 2.228),
        (0.99, 5, 4.032),
        (0.999, 29, 3.659),
        (0.95, 400, 1.966),
    ];
    for (confidence, freedom, known) in table {
        assert!((student(confidence, freedom) - known).abs() < 1e-3, "{confidence} {freedom}");
    }
    assert_eq!(student(0.95, 0), f64::INFINITY);
}

#[test]
fn a_wrong_theory_fails() {
    let estimate = Estimate::of(&[1.0, 1.1, 0.9, 1.05, 0.95, 1.0, 1.02, 0.98]);
    assert!(estimate.allows(1.0) && estimate.allows(0.95));
    assert!(!estimate.allows(1.2) && !estimate.allows(0.8));
    let (low, high) = estimate.printed();
    assert!(0.9 < low && low < 1.0 && 1.0 < high && high < 1.1, "{low} {high}");
}

#[test]
fn a_flood_reaches_all_and_stops() {
    // A triangle with a tail: four links, four nodes, 2 × 4 − 4 + 1 messages.
    let found = flood(4, &[(0, 1), (1, 2), (2, 0), (3, 2)], 0, 10);
    assert_eq!(found.messages, 5);
    let times: Vec<u64> = found.reached.iter().flatten().map(|at| at.as_millis()).collect();
    assert_eq!(times, [0, 10, 10, 20]);
    assert_eq!(flood(3, &[(0, 1)], 0, 10).reached[2], None, "the third has no link");
}

/// Measured in a few parts, every lab of the page is near its theory already.
#[test]
fn a_watched_lab_approaches_its_theory() {
    for (question, parts) in
        [(Question::DoubleSpend, 12), (Question::Selfish, 12), (Question::Latency, 72), (Question::Partition, 60)]
    {
        let mut lab = LiveLab::new(question, question.setting().usual, 5);
        assert!(lab.measured().points.is_empty());
        (0..parts).for_each(|_| lab.measure());
        let theory = lab.theory().remove(0).points;
        for dot in lab.measured().points {
            // The curve between its two nearest points.
            let after =
                theory.iter().position(|point| point.x >= dot.x - 1e-9).expect("the curve is long enough").max(1);
            let (a, b) = (&theory[after - 1], &theory[after]);
            let expected = a.y + (b.y - a.y) * (dot.x - a.x) / (b.x - a.x);
            let (low, high) = dot.interval.expect("several samples");
            // Three times the 95 % interval, because there are many dots.
            let reach = 3.0 * (high - low) / 2.0 + 0.01;
            assert!((dot.y - expected).abs() < reach, "{question:?} at {}: {} instead of {expected}", dot.x, dot.y);
        }
    }
}

#[test]
fn one_rare_hit_refutes_no_theory() {
    use tally_labs::lab::{Share, Uncertain};
    // It comes in 7 of 100 such series, and three hits in one of 20,000.
    assert!(Share { hits: 1, trials: 20 }.allows(0.0036));
    assert!(!Share { hits: 3, trials: 20 }.allows(0.0036));
}
