use std::ops::ControlFlow;

use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing::{self, branch_on, now};
use tempfile::TempDir;

use super::{Gap, OpenError, Problem};
use crate::Store;
use crate::index::engine::{Engine, IndexBatch, Table};
use crate::index::records::{INDEX_VERSION, META_KEY, Meta, Rebuilding};
use crate::open::catch_up::{CatchUpError, catch_up};
use crate::tests::{DiskChain, busy_chain, config, gap_of, inspect, open, rebuilt};

#[test]
fn the_next_start_continues_a_rebuild() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let store = Store::open_for_reindex(&config(directory.path())).unwrap().store;
    let outcome = catch_up(&store, &testing::params(), |_, _| ControlFlow::Break(()));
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
        store.parts.index.commit(IndexBatch::default(), Meta { rebuilding, ..store.meta() }).unwrap();
        drop(store);
        let opened = open(directory.path());
        assert!(matches!(opened.rebuild, Some(Problem::Unfinished(_))));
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
    std::fs::write(directory.path().join("rebuild-index"), "a flipped bit").unwrap();

    assert_eq!(rebuilt(open(directory.path())).tip().unwrap(), Some(tip));
    assert!(!directory.path().join("set-aside").exists());
}

#[test]
fn a_newer_index_is_refused_and_kept() {
    let directory = TempDir::new().unwrap();
    let (tip, _) = busy_chain(directory.path());
    let config = config(directory.path());
    let meta = open(directory.path()).store.meta();
    let commit = |batch: IndexBatch| {
        let index = Engine::Fjall.open(&directory.path().join("index")).unwrap();
        index.commit(&batch).unwrap();
    };

    let mut newer = IndexBatch::default();
    newer.put_record(Table::Meta, META_KEY, &(INDEX_VERSION + 1, [7_u8; 9]));
    commit(newer);
    let mark = directory.path().join("rebuild-index");
    for is_marked in [false, true] {
        if is_marked {
            std::fs::write(&mark, "a test").unwrap();
        }
        for error in [Store::open(&config).err(), Store::open_for_reindex(&config).err()] {
            assert!(matches!(error, Some(OpenError::NewerIndex { .. })), "{error:?}");
        }
    }

    std::fs::remove_file(mark).unwrap();
    let mut ours = IndexBatch::default();
    ours.put_record(Table::Meta, META_KEY, &meta);
    commit(ours);
    let opened = open(directory.path());
    assert_eq!((opened.rebuild, opened.store.tip().unwrap()), (None, Some(tip)));
}

#[test]
fn a_flipped_version_is_damage() {
    let directory = TempDir::new().unwrap();
    let (tip, _) = busy_chain(directory.path());
    let store = open(directory.path()).store;

    let mut value = store.parts.index.engine().get(Table::Meta, META_KEY).unwrap().unwrap();
    value[1] ^= 1;
    let mut batch = IndexBatch::default();
    batch.put(Table::Meta, META_KEY, value);
    store.parts.index.engine().commit(&batch).unwrap();
    drop(store);

    assert_eq!(rebuilt(open(directory.path())).tip().unwrap(), Some(tip));
}

#[test]
fn an_index_on_an_absent_disk_is_not_missing() {
    let directory = TempDir::new().unwrap();
    busy_chain(directory.path());
    let index = directory.path().join("index");
    let disk = directory.path().join("disk");
    let away = directory.path().join("away");
    std::fs::rename(&index, &away).unwrap();
    std::os::unix::fs::symlink(&disk, &index).unwrap();

    let error = inspect(&config(directory.path())).unwrap_err();
    assert!(matches!(error, OpenError::DeadLink { .. }), "{error}");

    std::fs::rename(&away, &disk).unwrap();
    assert_eq!(open(directory.path()).rebuild, None);
}

#[test]
fn a_damaged_index_waits_for_missing_block_files() {
    let directory = TempDir::new().unwrap();
    let (tip, _) = busy_chain(directory.path());
    let version = directory.path().join("index/version");
    std::fs::write(&version, "spoiled").unwrap();

    for name in ["blocks/blocks-00001.dat", "blocks/blocks-00002.dat"] {
        let file = directory.path().join(name);
        let away = directory.path().join("away");
        std::fs::rename(&file, &away).unwrap();
        let gap = gap_of(Store::open(&config(directory.path())));
        assert!(gap == Gap::MissingFile(file.clone()) || matches!(gap, Gap::EndsEarly { .. }), "{gap}");
        assert_eq!(std::fs::read_to_string(&version).unwrap(), "spoiled");
        std::fs::rename(&away, &file).unwrap();
    }

    assert_eq!(rebuilt(open(directory.path())).tip().unwrap(), Some(tip));
}
