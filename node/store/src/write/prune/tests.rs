use std::path::Path;
use std::sync::Arc;

use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing::{self, add_block, branch_on, now};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tempfile::TempDir;

use super::{FileId, KEPT_BLOCKS, Pruner};
use crate::flat::{Kind, RecordId};
use crate::open::closed_store::is_pruned;
use crate::open::problem::Gap;
use crate::tests::{DiskChain, config, gap_of};
use crate::{Opened, SecondStore, Store, StoreConfig};

const BLOCKS: u32 = KEPT_BLOCKS + 60;

/// The smallest possible target.
fn pruned_config(directory: &Path) -> StoreConfig {
    StoreConfig { prune_target: Some(1), ..config(directory) }
}

fn open(directory: &Path) -> Opened {
    Store::open(&pruned_config(directory)).unwrap()
}

fn hash_at(disk: &DiskChain, height: u32) -> BlockHash {
    disk.chain.block_at(Height::new(height)).unwrap()
}

/// A chain whose first files could be deleted, and were.
fn pruned_chain(directory: &Path) -> DiskChain {
    let mut disk = DiskChain::on(open(directory).store);
    disk.mine(BLOCKS);
    Pruner::new(&disk.store).prune().unwrap();
    disk
}

#[test]
fn pruning_keeps_blocks_for_a_reorganisation() {
    let directory = TempDir::new().unwrap();
    let mut disk = pruned_chain(directory.path());
    let from = disk.store.blocks_from().get();
    assert!(from > 20 && from <= BLOCKS - KEPT_BLOCKS, "{from}");
    for height in 0..=BLOCKS {
        let hash = hash_at(&disk, height);
        let has = |kind| disk.store.place(RecordId { kind, hash }).unwrap().is_some();
        assert_eq!(has(Kind::Block) && (height == 0 || has(Kind::Undo)), height >= from, "{height}");
    }
    disk.store.check_index().unwrap();
    disk.store.check_bodies(|_, _| {}).unwrap();
    assert!(disk.store.lacks_history());

    // A reorganisation of the guaranteed depth.
    let fork = hash_at(&disk, BLOCKS - KEPT_BLOCKS);
    let header = *disk.chain.header(&fork).unwrap();
    for block in branch_on(&testing::params(), &header, Height::new(BLOCKS - KEPT_BLOCKS), KEPT_BLOCKS + 1, 9) {
        disk.offer(&block);
    }
    assert_eq!(disk.chain.tip().height.get(), BLOCKS + 1);
    disk.store.check_index().unwrap();
}

/// In a fast sync, one flush has more blocks than pruning keeps.
#[test]
fn blocks_of_the_last_flush_are_pruned_too() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::on(open(directory.path()).store);
    for _ in 0..BLOCKS {
        let block = Arc::new(disk.next().build());
        add_block(&mut disk.chain, block, now()).unwrap();
    }
    while let Some(changes) = disk.chain.take_changes() {
        disk.store.append(&changes).unwrap();
    }
    disk.store.flush().unwrap();

    let first_file = disk.store.parts.files.blocks.path(0);
    let content = std::fs::read(&first_file).unwrap();
    Pruner::new(&disk.store).prune().unwrap();

    let lowest_disconnectable =
        (1..=BLOCKS).find(|height| disk.store.can_disconnect(&hash_at(&disk, *height)).unwrap());
    assert_eq!(lowest_disconnectable, Some(disk.store.blocks_from().get()));

    // A reader may come after the index has forgotten the blocks, and before their file is deleted.
    std::fs::write(first_file, content).unwrap();
    assert_eq!(disk.store.block(&hash_at(&disk, 1)).unwrap(), None);
}

#[test]
fn a_recently_read_block_is_pruned_too() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::on(open(directory.path()).store);
    disk.mine(BLOCKS);
    let first = hash_at(&disk, 1);
    assert!(disk.store.block(&first).unwrap().is_some());

    Pruner::new(&disk.store).prune().unwrap();
    assert!(!disk.store.can_disconnect(&first).unwrap());
    assert_eq!(disk.store.block(&first).unwrap(), None);
}

#[test]
fn a_pruned_directory_opens_again() {
    let directory = TempDir::new().unwrap();
    let disk = pruned_chain(directory.path());
    let (tip, from) = (disk.chain.tip().hash, disk.store.blocks_from());
    drop(disk);
    let opened = open(directory.path());
    assert_eq!((opened.rebuild, opened.store.blocks_from()), (None, from));
    let mut disk = DiskChain::on(opened.store);
    assert_eq!(disk.chain.tip().hash, tip);
    // Pruning continues.
    disk.mine(40);
    Pruner::new(&disk.store).prune().unwrap();
    assert!(disk.store.blocks_from() > from);
    disk.store.check_index().unwrap();
    drop(disk);
    // Without a target, nothing more is deleted, and deleted blocks stay deleted.
    assert!(Store::open(&config(directory.path())).unwrap().store.is_pruned());
}

#[test]
fn files_left_by_a_crash_are_deleted_later() {
    let directory = TempDir::new().unwrap();
    let disk = pruned_chain(directory.path());
    let lowest = disk.store.parts.files.blocks.numbers().unwrap()[0];
    let path = directory.path().join("blocks").join(format!("blocks-{:05}.dat", lowest - 1));
    let next = directory.path().join("blocks").join(format!("blocks-{lowest:05}.dat"));
    // The index does not know its records there: they are in the next file.
    std::fs::copy(&next, &path).unwrap();
    let mut pruner = Pruner::new(&disk.store);
    let known = pruner.highest_in(FileId { kind: Kind::Block, number: lowest }).unwrap();
    pruner.prune().unwrap();
    assert!(known.is_some() && next.exists());
    disk.store.check_bodies(|_, _| {}).unwrap();
}

#[test]
fn nothing_goes_without_a_target_or_within_it() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::on(Store::open(&config(directory.path())).unwrap().store);
    disk.mine(BLOCKS);
    Pruner::new(&disk.store).prune().unwrap();
    assert_eq!(disk.store.blocks_from(), Height::GENESIS);
    assert!(!disk.store.is_pruned());
    drop(disk);
    let roomy = StoreConfig { prune_target: Some(1 << 30), ..config(directory.path()) };
    let store = Store::open(&roomy).unwrap().store;
    Pruner::new(&store).prune().unwrap();
    assert_eq!(store.blocks_from(), Height::GENESIS);
    assert!(!is_pruned(&roomy).unwrap());
}

#[test]
fn only_the_operator_gives_up_a_pruned_store() {
    let directory = TempDir::new().unwrap();
    let tip = pruned_chain(directory.path()).chain.tip().hash;
    let config = pruned_config(directory.path());
    std::fs::write(directory.path().join("rebuild-index"), "a false alarm").unwrap();
    assert_eq!(gap_of(Store::open(&config)), Gap::Pruned);

    let kept = Store::start_from_scratch(&config, SecondStore::Moves).unwrap();
    let mut disk = DiskChain::on(open(directory.path()).store);
    assert_eq!(disk.chain.tip().height, Height::GENESIS);
    assert_eq!(disk.store.blocks_from(), Height::GENESIS);
    disk.mine(3);
    disk.store.check_index().unwrap();

    std::fs::remove_file(kept.join("rebuild-index")).unwrap();
    assert_eq!(open(&kept).store.meta().tip, Some(tip));
}

#[test]
fn a_shortened_file_costs_only_its_last_block() {
    let directory = TempDir::new().unwrap();
    let disk = pruned_chain(directory.path());
    let tip = disk.chain.tip().hash;
    let end = disk.store.parts.files.blocks.end();
    let path = disk.store.parts.files.blocks.path(end.file);
    drop(disk);
    std::fs::File::options().write(true).open(path).unwrap().set_len(end.offset - 1).unwrap();

    let store = open(directory.path()).store;
    assert_eq!(store.meta().tip, Some(tip));
    assert_eq!(store.damage().take_lost(), [RecordId::block(&tip)]);
}
