//! Streamlet's three rules, and the lab that splits its validators.

use tally_labs::simulated::streamlet::{BlockId, Blocks, Finality, GENESIS, Validator};
use tally_labs::simulated::votes::Votes;

use super::{figure, run_lab};

pub(super) const HONEST: Votes = Votes { traitors: 0, stake: 1, late: 0.0, finality: Finality::Streamlet };
const STAKES: [u32; 3] = [1; 3];

/// A leader proposes a block in each of these epochs, and two of three validators vote for it.
fn notarise(validator: &mut Validator, blocks: &mut Blocks, epochs: &[u32]) -> Vec<BlockId> {
    let mut notarise = |epoch: &u32| {
        let block = validator.propose(blocks, *epoch, 0);
        (0..2).for_each(|voter| validator.count(blocks, &STAKES, voter, block));
        block
    };
    epochs.iter().map(&mut notarise).collect()
}

/// The epochs are those of the paper's first figure.
#[test]
fn three_consecutive_epochs_finalise_the_middle_one() {
    let (mut validator, mut blocks) = (Validator::new(Finality::Streamlet), Blocks::default());
    let chain = notarise(&mut validator, &mut blocks, &[2, 5, 6]);
    assert_eq!(validator.last_final, GENESIS);
    notarise(&mut validator, &mut blocks, &[7]);
    assert_eq!(validator.last_final, chain[2]);
}

#[test]
fn votes_count_once_and_in_any_order() {
    let (mut leader, mut late, mut blocks) =
        (Validator::new(Finality::Streamlet), Validator::new(Finality::Streamlet), Blocks::default());
    let chain = notarise(&mut leader, &mut blocks, &[1, 2, 3]);
    for voter in [0, 0] {
        chain.iter().for_each(|block| late.count(&blocks, &STAKES, voter, *block));
    }
    assert_eq!(late.last_final, GENESIS);
    chain.iter().rev().for_each(|block| late.count(&blocks, &STAKES, 1, *block));
    assert_eq!(late.last_final, chain[1]);
}

#[test]
fn a_validator_refuses_second_and_short_proposals() {
    let (mut validator, mut blocks) = (Validator::new(Finality::Streamlet), Blocks::default());
    notarise(&mut validator, &mut blocks, &[1]);
    let [first, second] = [0, 1].map(|payment| validator.propose(&mut blocks, 2, payment));
    let short = Validator::new(Finality::Streamlet).propose(&mut blocks, 3, 0);
    assert_eq!([first, second, short].map(|block| validator.vote(&blocks, block)), [true, false, false]);
}

#[test]
fn finality_takes_what_the_formula_says() {
    for share in [0.7_f64, 0.9, 1.0] {
        let (mean, _) = HONEST.epochs_to_finality(share).expect("a quorum");
        assert!((mean - share.powi(-2) - share.powi(-3)).abs() < 0.001, "{share}: {mean}");
    }
    let report = run_lab(&HONEST, 1, 60, &[0, 3, 4]);
    assert!(report.pass(), "{report:?}");
    let measured: Vec<f64> = report.rows.iter().map(|row| row.measured).collect();
    assert!(measured[0] == 2.0 && measured[1] > 3.5 && measured[2] == f64::INFINITY, "{measured:?}");
    assert!(report.rows.iter().all(|row| figure(row, "undone") == 0.0 && figure(row, "smaller_side_final") == 0.0));
}

#[test]
fn only_a_third_of_traitors_undoes_anything() {
    for (traitors, undone) in [(3, 0.0), (4, 1.0)] {
        let report = run_lab(&Votes { traitors, ..HONEST }, 1, 20, &[3]);
        assert!(report.pass(), "{report:?}");
        assert_eq!(figure(&report.rows[0], "undone"), undone);
        assert_eq!(figure(&report.rows[0], "traitors_convicted"), traitors as f64);
    }
}

/// The shares are from a simulation that shares no code with the lab.
#[test]
fn late_votes_break_only_the_unsafe_rule() {
    let (safe, hasty) = (Finality::Streamlet, Finality::Notarised);
    for (finality, late, undone) in [(safe, 0.3, 0.0), (hasty, 0.3, 1.0), (hasty, 0.0, 0.0)] {
        let report = run_lab(&Votes { late, finality, ..HONEST }, 1, 30, &[0, 3]);
        assert!(report.pass(), "{report:?}");
        for row in &report.rows {
            assert_eq!((figure(row, "undone"), figure(row, "traitors_convicted")), (undone, 0.0), "{finality:?}");
        }
    }
}

#[test]
fn streamlet_waits_while_all_votes_are_late() {
    let report = run_lab(&Votes { late: 1.0, ..HONEST }, 1, 3, &[0]);
    assert!(report.pass(), "{report:?}");
    assert_eq!((report.rows[0].measured, figure(&report.rows[0], "undone")), (f64::INFINITY, 0.0));
}

#[test]
fn stake_decides_and_not_heads() {
    let report = run_lab(&Votes { stake: 5, ..HONEST }, 1, 20, &[3]);
    assert!(report.pass(), "{report:?}");
    assert_eq!(["larger_side_final", "smaller_side_final"].map(|name| figure(&report.rows[0], name)), [0.0, 1.0]);
}
