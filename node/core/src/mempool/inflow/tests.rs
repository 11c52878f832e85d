use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};

use super::{INTERVALS, Inflow, MAX_ARRIVALS};
use crate::mempool::Entry;

/// Its number is also its fee rate, in notches per 1,000 bytes.
fn entry(number: u64) -> Entry {
    let transaction = Arc::new(Transaction::coinbase(Height::GENESIS, b"", Vec::new()));
    let fee = Amount::from_notches(number);
    let entry = Entry::new(transaction, (Txid::ZERO, Wtxid::ZERO), fee, Timestamp::from_millis(0), Height::GENESIS);
    Entry { size: 1_000, sequence: number, ..entry }
}

fn rates(inflow: &Inflow) -> Vec<Vec<u64>> {
    inflow.intervals().map(|interval| interval.map(|it| it.rate.to_notches_per_kilobyte()).collect()).collect()
}

#[test]
fn a_replacement_takes_its_predecessors_place() {
    let mut inflow = Inflow::new();
    inflow.add(&entry(1), &[]);
    inflow.note_block(false);
    inflow.add(&entry(2), &[]);
    inflow.add(&entry(3), &[]);

    inflow.add(&entry(4), &[entry(1), entry(2)]);
    assert_eq!(rates(&inflow), [[4], [3]]);

    inflow.add(&entry(6), &[entry(5)]);
    assert_eq!(rates(&inflow), [[4], [3]], "its predecessor has not arrived lately");
}

#[test]
fn a_flood_takes_bounded_memory() {
    let mut inflow = Inflow::new();
    let last = MAX_ARRIVALS as u64 + 100;
    for number in 1..=last {
        inflow.add(&entry(number), &[]);
    }
    assert_eq!(rates(&inflow), [Vec::from_iter(101..=last)]);

    for _ in 0..INTERVALS {
        inflow.note_block(false);
    }
    assert_eq!(rates(&inflow), vec![Vec::<u64>::new(); INTERVALS]);
}
