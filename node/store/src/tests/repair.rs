//! Every kind of damage is found and repaired.

use tally_node_core::chain::store::{ChainStore, StoreError};
use tally_node_core::testing::{self, branch_on, lock_of, rich_key};
use tally_primitives::units::Height;
use tempfile::TempDir;

use super::{DiskChain, busy_chain, config, gap_of, inspect, open, rebuilt};
use crate::flat::{Kind, RecordId};
use crate::index::engine::{Engine, IndexBatch, Table};
use crate::index::records;
use crate::open::problem::Gap;
use crate::{OpenError, Store, StoreConfig};

#[test]
fn a_lost_index_is_rebuilt_from_block_files() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    std::fs::remove_dir_all(directory.path().join("index")).unwrap();
    let store = rebuilt(open(directory.path()));
    assert_eq!(store.tip().unwrap(), Some(tip));
    assert_eq!(store.coin_stats().unwrap(), stats);
    drop(store);
    assert_eq!(open(directory.path()).rebuild, None);
}

/// Files without which an engine cannot find its data.
const VITAL_FILES: [(Engine, &[&str]); 3] = [
    (Engine::Fjall, &["version", "keyspaces/1/current"]),
    (Engine::Sled, &["conf", "db"]),
    (Engine::Redb, &["index.redb"]),
];

#[test]
fn rubbish_in_the_index_is_found_and_repaired() {
    for (engine, names) in VITAL_FILES {
        let directory = TempDir::new().unwrap();
        let (tip, stats) = busy_chain(directory.path());
        let config = StoreConfig { engine: Some(engine), ..config(directory.path()) };
        for name in names {
            // Rebuilt at the first opening, if another engine is the default.
            let opened = Store::open(&config).unwrap();
            drop(if opened.rebuild.is_some() { rebuilt(opened) } else { opened.store });
            let path = directory.path().join("index").join(name);
            let size = std::fs::metadata(&path).unwrap().len();
            std::fs::write(&path, vec![0x5a; usize::try_from(size).unwrap()]).unwrap();
            let store = rebuilt(Store::open(&config).unwrap());
            assert_eq!(Engine::found_in(&directory.path().join("index")), Some(engine));
            assert_eq!(store.tip().unwrap(), Some(tip));
            assert_eq!(store.coin_stats().unwrap(), stats);
        }
    }
}

#[test]
fn a_shortened_block_file_can_come_back() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(8);
    let end = disk.store.parts.files.blocks.end();
    drop(disk);
    let path = directory.path().join("blocks").join(Kind::Block.file_name(end.file));
    let file = std::fs::OpenOptions::new().write(true).open(&path).unwrap();
    let whole = std::fs::read(&path).unwrap();
    file.set_len(end.offset - 1).unwrap();

    let mut disk = DiskChain::open(directory.path());
    assert_eq!(disk.store.damage().take_lost(), [RecordId::block(&disk.chain.tip().hash)]);
    disk.mine(1);
    drop(disk);

    std::fs::write(&path, whole).unwrap();
    let disk = DiskChain::open(directory.path());
    assert_eq!(disk.chain.tip().height, Height::new(9));
    disk.store.check_bodies(|_, _| {}).unwrap();
}

/// The same path as for too many open files, or a disk that cannot be read.
#[test]
fn an_unreadable_index_is_kept() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let config = config(directory.path());
    let elsewhere = Engine::Fjall.open(&directory.path().join("index")).unwrap();
    let refused = [Store::open(&config).err(), inspect(&config).err(), Store::open_for_reindex(&config).err()];
    for error in refused {
        assert!(matches!(error, Some(OpenError::Store(StoreError::Io { .. }))), "{error:?}");
    }
    drop(elsewhere);
    let opened = Store::open(&config).unwrap();
    assert_eq!(opened.rebuild, None);
    assert_eq!((opened.store.tip().unwrap(), opened.store.coin_stats().unwrap()), (Some(tip), stats));
}

#[test]
fn the_coin_sets_hash_reveals_a_missing_coin() {
    let directory = TempDir::new().unwrap();
    busy_chain(directory.path());
    let opened = open(directory.path());
    let (outpoint, _) = opened.store.view().unspent(&lock_of(&rich_key()), None, 100).unwrap().0[0];
    let mut batch = IndexBatch::default();
    batch.remove(Table::Coins, records::outpoint_key(&outpoint));
    opened.store.parts.index.engine().commit(&batch).unwrap();
    let error = opened.store.check_index().unwrap_err();
    assert!(matches!(error, StoreError::Damaged { .. }), "{error}");
    drop(opened);
    rebuilt(open(directory.path()));
}

#[test]
fn a_damaged_block_only_costs_its_descendants() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(12);
    let hash = disk.chain.block_at(Height::new(6)).unwrap();
    let block = disk.chain.block(&hash).unwrap().unwrap();
    let later: Vec<_> = (7..=12)
        .map(|height| disk.chain.block_at(Height::new(height)).unwrap())
        .map(|hash| disk.chain.block(&hash).unwrap().unwrap())
        .collect();
    let tip = disk.chain.tip();
    let place = disk.store.place(RecordId::block(&hash)).unwrap().unwrap();
    drop(disk);
    let path = directory.path().join("blocks").join(Kind::Block.file_name(place.file));
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[usize::try_from(place.offset).unwrap() + 60] ^= 1;
    std::fs::write(&path, bytes).unwrap();

    let opened = open(directory.path());
    assert!(opened.store.damage().lost().is_empty());
    assert_eq!(opened.store.block(&hash).unwrap(), None, "a damaged block counts as missing");
    assert!(!opened.store.damage().lost().is_empty());
    assert!(opened.store.check_bodies(|_, _| {}).is_err());
    drop(opened);
    let gap = gap_of(Store::open_for_reindex(&config(directory.path())));
    assert_eq!(gap, Gap::DamagedBlock { height: Height::new(6), hash, path });

    // An empty directory may be a disk that is not mounted.
    std::fs::remove_dir_all(directory.path().join("index")).unwrap();
    std::fs::create_dir(directory.path().join("index")).unwrap();
    assert!(matches!(gap_of(Store::open(&config(directory.path()))), Gap::EndsEarly { .. }));
    let mut disk = DiskChain::on(rebuilt(Store::open_for_reindex(&config(directory.path())).unwrap()));
    assert_eq!(disk.chain.tip().height, Height::new(5));
    disk.offer(&block);
    assert_eq!(disk.chain.tip().height, Height::new(6));
    // The blocks after it are still in the files, and are used again once a peer has sent their headers.
    for later in later {
        disk.offer(&later);
    }
    assert_eq!(disk.chain.tip(), tip);
    disk.store.check_index().unwrap();
}

#[test]
fn a_damaged_side_block_is_stored_again() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(1);
    let genesis = testing::params().genesis().header;
    let rivals = branch_on(&testing::params(), &genesis, Height::GENESIS, 2, 5);
    disk.offer(&rivals[0]);
    let hash = rivals[0].hash();
    let place = disk.store.place(RecordId::block(&hash)).unwrap().unwrap();
    drop(disk);
    let path = directory.path().join("blocks").join(Kind::Block.file_name(place.file));
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[usize::try_from(place.offset).unwrap() + 60] ^= 1;
    std::fs::write(&path, bytes).unwrap();

    let mut disk = DiskChain::open(directory.path());
    // The longer branch cannot be connected without the lost body, but with it.
    disk.offer(&rivals[1]);
    assert_eq!(disk.chain.tip().height, Height::new(1));
    assert!(!disk.store.damage().lost().is_empty());
    disk.offer(&rivals[0]);
    assert_eq!(disk.chain.tip().hash, rivals[1].hash());
    assert!(disk.store.damage().lost().is_empty());
    disk.store.check_bodies(|_, _| {}).unwrap();
    disk.store.check_index().unwrap();
}
