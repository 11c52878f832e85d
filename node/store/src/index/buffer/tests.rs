use std::sync::Arc;

use tally_node_core::chain::store::{ChangeSet, CoinChange, CoinChanges, MAX_COIN_OPERATIONS};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Output};
use tally_primitives::units::{Amount, Height};

use super::Buffers;
use crate::StoreConfig;

fn default_cache_bytes() -> usize {
    usize::try_from(StoreConfig::new("", BlockHash::ZERO).cache_bytes).unwrap()
}

/// The change set of a step makes new coins, and spends a third of those of the step before.
fn change_set(step: u32) -> ChangeSet {
    let coin =
        Coin { output: Output { value: Amount::ZERO, lock: LockHash::ZERO }, height: Height::GENESIS, coinbase: false };
    let quarter = u32::try_from(MAX_COIN_OPERATIONS / 4).unwrap();
    let outpoint = |step: u32, number: u32| OutPoint { txid: Txid::ZERO, index: step * 3 * quarter + number };

    let mut coins = CoinChanges::default();
    coins.extend(
        (0..3 * quarter).map(|number| (outpoint(step + 1, number), CoinChange { before: None, now: Some(coin) })),
    );
    coins.extend((0..quarter).map(|number| (outpoint(step, number), CoinChange { before: Some(coin), now: None })));
    ChangeSet { coins: Arc::new(coins), ..ChangeSet::default() }
}

/// The number of coins in each of three full buffers, and the largest capacity of a map.
fn fill(cache_bytes: usize) -> (Vec<usize>, usize) {
    let mut buffers = Buffers::default();
    let mut flushed = Vec::new();
    let mut capacity = 0;

    for step in 0.. {
        buffers.current.add(&change_set(step), &[], Default::default());
        capacity = capacity.max(buffers.current.coins.capacity());
        if buffers.current.is_full(cache_bytes) {
            flushed.push(buffers.take().unwrap().changes.coins.len());
        }
        if flushed.len() == 3 {
            break;
        }
    }
    (flushed, capacity)
}

#[test]
fn a_buffer_is_full_before_its_map_doubles() {
    let (flushed, capacity) = fill(default_cache_bytes());
    assert_eq!(capacity, 114_688);
    assert!(flushed.iter().all(|coins| *coins > 90_000), "{flushed:?}");
}

#[test]
#[ignore = "long"]
fn a_larger_cache_makes_larger_buffers() {
    assert_eq!(fill(2 * default_cache_bytes()).1, 2 * 114_688);
}

#[test]
fn a_map_that_has_doubled_takes_no_more_coins() {
    let mut buffers = Buffers::default();
    buffers.current.coins.reserve(200_000);

    let mut steps = 0..;
    while !buffers.current.is_full(default_cache_bytes()) {
        buffers.current.add(&change_set(steps.next().unwrap()), &[], Default::default());
    }
    assert_eq!(buffers.current.coins.len(), 119_000);
}

#[test]
fn a_quiet_node_gives_its_maps_back() {
    let mut buffers = Buffers::default();
    buffers.current.add(&change_set(0), &[], Default::default());

    for _ in 0..4 {
        assert!(buffers.take().is_some());
        assert!(!buffers.current.is_full(1), "an empty buffer cannot be flushed");
        buffers.current.add(&ChangeSet::default(), &[], Default::default());
    }
    assert_eq!(buffers.current.coins.capacity(), 0);
}
