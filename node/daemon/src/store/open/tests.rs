use std::ops::ControlFlow;

use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing::{self, branch_on, now};
use tempfile::TempDir;

use super::CatchUpError;
use crate::store::Store;
use crate::store::index::IndexBatch;
use crate::store::records::{Meta, Rebuilding};
use crate::store::tests::{DiskChain, busy_chain, config, open, rebuilt};

#[test]
fn the_next_start_continues_a_rebuild() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let store = Store::open_for_reindex(&config(directory.path())).unwrap().store;
    let outcome = store.catch_up(&testing::params(), |_, _| ControlFlow::Break(()));
    assert!(matches!(outcome, Err(CatchUpError::Stopped)));
    drop(store);
    // What a running node does.
    let disk = DiskChain::open(directory.path());
    assert_eq!((disk.chain.tip().hash, disk.chain.coin_stats()), (tip, stats));
}

/// Earlier programs also left indexes whose blocks were being connected.
#[test]
fn an_unfinished_index_is_made_again() {
    for rebuilding in [Rebuilding::Searching, Rebuilding::Connecting] {
        let directory = TempDir::new().unwrap();
        let (tip, _) = busy_chain(directory.path());
        let store = open(directory.path()).store;
        store.inner.commit(IndexBatch::default(), Meta { rebuilding, ..store.meta() }).unwrap();
        drop(store);
        let opened = open(directory.path());
        assert!(opened.interrupted);
        assert_eq!(rebuilt(opened).tip().unwrap(), Some(tip));
    }
}

/// Otherwise nodes with the same blocks could prefer different ones after a repair.
#[test]
fn a_rebuild_prefers_the_first_of_equal_branches() {
    for first in 1..=4 {
        let directory = TempDir::new().unwrap();
        let mut disk = DiskChain::open(directory.path());
        let fork = disk.chain.tip();
        let header = *disk.chain.header(&fork.hash).unwrap();
        for tag in [first, first + 1] {
            for block in branch_on(&testing::params(), &header, fork.height, 2, tag) {
                disk.offer(&block);
            }
        }
        let tip = disk.chain.tip().hash;
        drop(disk);
        let store = rebuilt(Store::open_for_reindex(&config(directory.path())).unwrap());
        assert_eq!(store.tip().unwrap(), Some(tip));
    }
}

/// A lesson moved the date, or this machine has lost its own: the blocks were good when they came.
#[test]
fn blocks_dated_ahead_survive_a_rebuild() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::on(open(directory.path()).store);
    disk.mine(2);
    let tomorrow = now().saturating_add_millis(24 * 3_600_000);
    let block = disk.next().time(tomorrow.as_seconds()).build();
    disk.offer_on(&block, tomorrow);
    drop(disk);
    let store = rebuilt(Store::open_for_reindex(&config(directory.path())).unwrap());
    assert_eq!(store.tip().unwrap(), Some(block.hash()));
}

#[test]
fn a_replaceable_index_is_not_set_aside() {
    let directory = TempDir::new().unwrap();
    let (tip, _) = busy_chain(directory.path());
    open(directory.path()).store.mark_damaged("a flipped bit").unwrap();

    assert_eq!(rebuilt(open(directory.path())).tip().unwrap(), Some(tip));
    assert!(!directory.path().join("set-aside").exists());
}
