//! The labs about the way to a peer: one line, two routers, and the look-up of an identity.

use tally_labs::lab::Drawing;
use tally_labs::simulated::line::LineLab;
use tally_labs::simulated::lookup::{LookupLab, expected_hops};
use tally_labs::simulated::routers::{Kind, Routers, call};
use tally_meet::output::NoWay;
use tally_primitives::random::Random;

use super::{figure, run_lab};

#[test]
fn slow_start_makes_stairs() {
    for mbit in [1, 7, 20, 30] {
        let report = run_lab(&LineLab { mbit, loss: 0.0 }, 1, 2, &[1, 14, 15, 43, 44, 101, 102, 1_000]);
        assert!(report.rows.iter().all(|row| row.measured == row.theory), "{report:#?}");
        if mbit == 30 {
            // ⌈log₂(bytes / 14,480 + 1)⌉ rounds. A round takes 100 ms, and the last one only half of that.
            let rounds: Vec<f64> = report.rows.iter().map(|row| (row.measured / 100.0).ceil()).collect();
            assert_eq!(rounds[..7], [1.0, 1.0, 2.0, 2.0, 3.0, 3.0, 4.0]);
        }
    }
}

#[test]
fn a_new_block_overtakes_old_ones() {
    let report = run_lab(&LineLab { mbit: 20, loss: 0.005 }, 1, 40, &[1, 200]);
    assert!(report.pass(), "{report:#?}");
    let header = |name| figure(&report.rows[0], name);
    assert!(header("plain_ms") > 1_000.0 && header("short_buffer_ms") > 250.0 && header("pieces_ms") < 135.0);
    // 272 packets of 0.6 ms, less the 50 ms of the acknowledgement.
    assert_eq!(header("streams_ms"), 113.2);
}

/// A simulation that shares no code with the lab finds a mean window of 18 packets, and that 9 % of the blocks wait.
#[test]
fn loss_keeps_the_window_small() {
    let report = run_lab(&LineLab { mbit: 20, loss: 0.005 }, 1, 1_000, &[1]);
    assert!(report.pass(), "{report:#?}");
    let whole = |name| report.figures.iter().find(|(known, _)| *known == name).expect("the figure").1;
    assert!((whole("window_with_loss") - 18.0).abs() < 1.0, "{report:#?}");
    assert!((whole("mbit_with_loss") / whole("mbit_with_loss_theory") - 1.0).abs() < 0.1, "{report:#?}");
    let header = |name| figure(&report.rows[0], name);
    assert!((header("pieces_held_up") - 0.09).abs() < 0.03 && header("streams_held_up") < 0.015, "{report:#?}");
}

#[test]
fn the_plotted_window_is_a_sawtooth() {
    let Drawing::Plots(plots) = run_lab(&LineLab { mbit: 20, loss: 0.005 }, 1, 2, &[1]).drawing else {
        panic!("the lab has plots");
    };
    let steps = plots[1].series[0].points.windows(2).map(|pair| (pair[0].y, pair[1].y));
    let (falls, rises): (Vec<_>, Vec<_>) = steps.partition(|(before, after)| after < before);
    assert!(falls.len() > 8 && falls.iter().all(|(before, after)| *after == (before / 2.0).floor()), "{falls:?}");
    assert!(rises.iter().all(|(before, after)| after - before <= 1.0), "{rises:?}");
}

#[test]
fn the_theory_holds_for_any_loss() {
    for (mbit, loss) in [(1, 0.005), (2, 0.005), (30, 0.0), (30, 0.001), (20, 0.01), (20, 0.1)] {
        let report = run_lab(&LineLab { mbit, loss }, 1, 20, &[1, 200]);
        assert!(report.pass(), "{mbit} Mbit/s, loss {loss}: {:#?} {:?}", report.rows, report.figures);
    }
}

#[test]
fn only_two_pairs_of_routers_fail() {
    let mut failed = Vec::new();
    for caller in Kind::ALL {
        for called in Kind::ALL {
            let call = call([caller, called], &mut Random::new(7));
            match call.result {
                Ok(way) => {
                    assert!(call.millis < 1_500 && (called == Kind::None || way.meeting_point.is_some()), "{call:?}")
                }
                Err(NoWay::Routers { .. }) => failed.push((caller, called)),
                Err(other) => panic!("{caller:?} calls {called:?}: {other}"),
            }
        }
    }
    let (port, symmetric) = (Kind::Port, Kind::Symmetric);
    assert_eq!(failed, [(port, symmetric), (symmetric, port), (symmetric, symmetric)]);
}

#[test]
fn a_mix_of_routers_matches_the_theory() {
    let report = run_lab(&Routers { port_percent: 40 }, 1, 80, &[0, 30]);
    assert!(report.pass(), "{report:#?}");
    assert!((report.rows[1].theory - 0.67).abs() < 1e-9);
    assert!(report.rows.iter().all(|row| figure(row, "one_sided") < row.measured / 2.0), "{report:#?}");
    assert_eq!(report.figures, [("pairs", 15.0), ("pairs_that_connect", 13.0)]);
}

#[test]
fn hops_grow_with_the_logarithm() {
    assert!((expected_hops(8) - 1.0).abs() < 1e-6, "a bucket has room for all");
    // From a simulation that shares no code with the lab.
    for (nodes, known) in [(1_000, 2.4), (100_000, 3.9)] {
        assert!((expected_hops(nodes) - known).abs() < 0.05, "{nodes}: {}", expected_hops(nodes));
    }
}

#[test]
fn surrounding_takes_keys_and_networks() {
    let report = run_lab(&LookupLab { keys: 30 }, 1, 20, &[1_000]);
    assert!(report.pass(), "{report:#?}");
    let attack = |name| figure(&report.rows[0], name);
    assert!((attack("surrounded_theory") - 0.769).abs() < 1e-3 && attack("surrounded") > 0.5, "{report:#?}");
    assert_eq!(attack("places_from_one_network"), 2.0);
}
