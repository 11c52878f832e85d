use std::path::Path;

use tally_node_core::chain::store::ChainStore;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tempfile::TempDir;

use crate::Store;
use crate::flat::{Kind, RECORD_HEADER_SIZE, RecordId};
use crate::index::records;
use crate::tests::{DiskChain, busy_chain, flip, open};

/// Flips a bit at the end of a record.
fn spoil(store: &Store, directory: &Path, kind: Kind, hash: &BlockHash) {
    let place = store.place(RecordId { kind, hash: *hash }).unwrap().unwrap();
    let path = directory.join("blocks").join(kind.file_name(place.file));
    flip(&path, place.offset + RECORD_HEADER_SIZE as u64 + u64::from(place.length) - 1);
}

#[test]
fn dropped_records_are_missing_until_they_come_back() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let store = open(directory.path()).store;
    let hash = store.view().active(Height::new(5)).unwrap().unwrap();
    let block = store.block(&hash).unwrap().unwrap();
    let good = store.check_bodies(|_, _| {}).unwrap();
    spoil(&store, directory.path(), Kind::Block, &hash);
    spoil(&store, directory.path(), Kind::Undo, &hash);
    let dropped = store.drop_damaged(|_, _| {}).unwrap();
    assert_eq!((dropped.sound, dropped.errors.len()), (good - 2, 2));
    assert_eq!(store.check_bodies(|_, _| {}).unwrap(), good - 2);
    drop(store);

    // The coins are unchanged, and every start reports what the store lacks.
    for _ in 0..2 {
        let opened = open(directory.path());
        assert_eq!(opened.rebuild, None);
        assert_eq!((opened.store.tip().unwrap(), opened.store.coin_stats().unwrap()), (Some(tip), stats));
        assert_eq!(opened.store.damage().take_lost(), [RecordId::block(&hash), RecordId::undo(&hash)]);
    }
    let mut disk = DiskChain::on(open(directory.path()).store);
    disk.chain.body_lost(&hash);
    disk.offer(&block);
    let undo = disk.store.undo_made_again(&hash).unwrap().unwrap();
    disk.store.apply(&undo).unwrap();
    assert_eq!(disk.store.check_bodies(|_, _| {}).unwrap(), good);
    drop(disk);
    assert_eq!(open(directory.path()).store.damage().take_lost(), []);
}

#[test]
fn keys_of_places_round_trip() {
    let hash = BlockHash::from_bytes([7; 32]);
    for record in [RecordId::block(&hash), RecordId::undo(&hash)] {
        assert_eq!(records::record_of(&records::place_key(record)), Some(record));
    }
    assert_eq!(records::record_of(b"b"), None);
}
