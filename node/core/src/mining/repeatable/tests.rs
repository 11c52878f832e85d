use std::collections::BTreeSet;

use tally_primitives::hash::Txid;

use super::{in_fixed_order, select_again};
use crate::mempool::Entry;
use crate::mempool::pool::Pool;
use crate::mining::select;
use crate::mining::tests::add;

/// Transactions of equal size and fee, which arrive in this order. Each has a child that pays less.
fn pool_of(numbers: [u32; 4]) -> Pool {
    let mut pool = Pool::default();
    for number in numbers {
        let parent = add(&mut pool, number, &BTreeSet::new(), 100, 5_000);
        add(&mut pool, number + 10, &[parent].into(), 100, 1_000);
    }
    pool
}

fn txids(entries: &[Entry]) -> Vec<Txid> {
    entries.iter().map(|entry| entry.txid).collect()
}

#[test]
fn order_does_not_depend_on_arrival() {
    let sorted = in_fixed_order(pool_of([1, 2, 3, 4]).entries());
    assert_eq!(txids(&sorted), txids(&in_fixed_order(pool_of([4, 2, 1, 3]).entries())));

    let input_counts = Vec::from_iter(sorted.iter().map(|entry| entry.transaction.inputs.len()));
    assert_eq!(input_counts, [1, 1, 1, 1, 2, 2, 2, 2], "parents come first");
}

#[test]
fn a_full_block_does_not_depend_on_arrival() {
    let one = pool_of([1, 2, 3, 4]);
    let other = pool_of([4, 3, 2, 1]);
    let room = 2 * one.entries().next().unwrap().size;
    assert_ne!(txids(&select(&one, room)), txids(&select(&other, room)));

    let chosen = select_again(&one, room);
    assert_eq!(chosen.len(), 2);
    assert_eq!(txids(&chosen), txids(&select_again(&other, room)));
}
