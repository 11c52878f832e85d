//! Streamlet's three rules, and the lab that splits its validators.

use tally_labs::lab::Row;
use tally_labs::simulated::streamlet::{BlockId, Blocks, GENESIS, Validator};
use tally_labs::simulated::votes::{Votes, epochs_to_finality};

use super::run_lab;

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

fn figure(row: &Row, name: &str) -> f64 {
    row.more.iter().find(|(known, _)| *known == name).expect("the row has it").1
}

/// The epochs are those of the paper's first figure.
#[test]
fn three_consecutive_epochs_finalise_the_middle_one() {
    let (mut validator, mut blocks) = (Validator::default(), Blocks::default());
    let chain = notarise(&mut validator, &mut blocks, &[2, 5, 6]);
    assert_eq!(validator.last_final, GENESIS);
    notarise(&mut validator, &mut blocks, &[7]);
    assert_eq!(validator.last_final, chain[2]);
}

#[test]
fn votes_count_once_and_in_any_order() {
    let (mut leader, mut late, mut blocks) = (Validator::default(), Validator::default(), Blocks::default());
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
    let (mut validator, mut blocks) = (Validator::default(), Blocks::default());
    notarise(&mut validator, &mut blocks, &[1]);
    let [first, second] = [0, 1].map(|payment| validator.propose(&mut blocks, 2, payment));
    let short = Validator::default().propose(&mut blocks, 3, 0);
    assert_eq!([first, second, short].map(|block| validator.vote(&blocks, block)), [true, false, false]);
}

#[test]
fn finality_takes_what_the_formula_says() {
    assert_eq!(epochs_to_finality(10, 10), 2.0);
    assert!((epochs_to_finality(7, 10) - 4.956).abs() < 0.001);
    let report = run_lab(&Votes { traitors: 0, stake: 1 }, 1, 60, &[0, 3, 4]);
    assert!(report.pass(), "{report:?}");
    let measured: Vec<f64> = report.rows.iter().map(|row| row.measured).collect();
    assert!(measured[0] == 2.0 && measured[1] > 3.5 && measured[2] == f64::INFINITY, "{measured:?}");
    assert!(report.rows.iter().all(|row| figure(row, "undone") == 0.0 && figure(row, "smaller_side_final") == 0.0));
}

#[test]
fn only_a_third_of_traitors_undoes_anything() {
    for (traitors, undone) in [(3, 0.0), (4, 1.0)] {
        let report = run_lab(&Votes { traitors, stake: 1 }, 1, 20, &[3]);
        assert!(report.pass(), "{report:?}");
        assert_eq!(figure(&report.rows[0], "undone"), undone);
        assert_eq!(figure(&report.rows[0], "traitors_convicted"), traitors as f64);
    }
}

#[test]
fn stake_decides_and_not_heads() {
    let report = run_lab(&Votes { traitors: 0, stake: 5 }, 1, 20, &[3]);
    assert!(report.pass(), "{report:?}");
    assert_eq!(["larger_side_final", "smaller_side_final"].map(|name| figure(&report.rows[0], name)), [0.0, 1.0]);
}
