use tally_node_core::testing::{self, MATURITY, allocations, branch_on, lock_of, rich_key, split};
use tally_primitives::units::{Amount, Height};
use tempfile::TempDir;

use super::{Holdings, LIMITS, Limits};
use crate::tests::DiskChain;

const SMALL: Limits = Limits { coins: 8, rows: 10, views: 100 };

fn holdings(disk: &DiskChain, limits: Limits) -> Holdings {
    disk.store.holdings_within(limits, &lock_of(&rich_key()), 8, MATURITY).unwrap()
}

fn mine(disk: &mut DiskChain, blocks: u32) {
    for _ in 0..blocks {
        let block = disk.next().build();
        disk.offer(&block);
    }
}

/// The history gives the same figures as a count of all coins.
fn assert_exact(disk: &DiskChain, limits: Limits) {
    let counted = holdings(disk, LIMITS);
    let summed = holdings(disk, limits);
    let heights = |of: &Holdings| of.newest.iter().map(|(_, coin)| coin.height).collect::<Vec<_>>();

    assert!(counted.is_whole_count && counted.immature > Amount::ZERO);
    assert!(!summed.is_whole_count && summed.is_whole_balance);
    assert_eq!(summed.balance, counted.balance);
    assert_eq!(summed.immature, counted.immature);
    assert_eq!(heights(&summed), heights(&counted));
}

#[test]
fn many_coins_are_summed_across_spends_and_reorgs() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    let params = testing::params();
    mine(&mut disk, 20);
    assert_exact(&disk, SMALL);

    let payment = split(&params, &allocations(&params)[0], 3, 700);
    let block = disk.next().with(payment).claim(Amount::from_notches(9)).build();
    disk.offer(&block);
    assert_exact(&disk, SMALL);
    mine(&mut disk, 10);
    assert_exact(&disk, SMALL);

    for block in branch_on(&params, &params.genesis().header, Height::GENESIS, 35, 9) {
        disk.offer(&block);
    }
    assert_exact(&disk, SMALL);
}

#[test]
fn the_next_query_continues_a_long_history() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    mine(&mut disk, 25);

    let limits = Limits { views: 1, ..SMALL };
    assert!(!holdings(&disk, limits).is_whole_balance);
    assert_exact(&disk, limits);
}
