use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use tally_node_core::chain::store::{ChainStore, CoinStats};
use tally_node_core::testing::{self, now};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height};
use tempfile::TempDir;

use super::chunks::{COINS, ChunkKind, ChunkReader, ChunkWriter, END, HEAD, HEADERS};
use super::{Head, SnapshotError, coins_at, load, write};
use crate::index::engine::{Engine, IndexBatch};
use crate::open::problem::Gap;
use crate::tests::{DiskChain, busy_chain, config, gap_of};
use crate::{Store, StoreConfig};

/// A store with the usual busy chain of 30 blocks, and room for more directories.
struct Bench {
    directory: TempDir,
    full: DiskChain,
}

impl Bench {
    fn new() -> Self {
        let directory = TempDir::new().unwrap();
        let full = directory.path().join("full");
        busy_chain(&full);
        let full = DiskChain::on(Store::open(&config(&full)).unwrap().store);
        Self { directory, full }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, depth: u32) -> (PathBuf, Head) {
        let path = self.path(name);
        let head = write(&self.full.store, &path, depth, &mut |_, _| {}).unwrap();
        (path, head)
    }

    fn config(&self, name: &str) -> StoreConfig {
        config(&self.path(name))
    }

    fn load(&self, file: &Path, name: &str) -> Result<Head, SnapshotError> {
        load(&self.config(name), &testing::params(), file, None, now(), &mut |_, _| {})
    }

    /// The statistics of a node that only ever had the first blocks.
    fn figures_at(&self, height: Height) -> CoinStats {
        let mut disk = DiskChain::on(Store::open(&self.config(&format!("upto-{height}"))).unwrap().store);
        for at in 1..=height.get() {
            let block = self.block(at);
            disk.offer(&block);
        }
        disk.chain.coin_stats()
    }

    fn block(&self, height: u32) -> tally_primitives::block::Block {
        let hash = self.full.chain.block_at(Height::new(height)).unwrap();
        self.full.store.block(&hash).unwrap().unwrap().as_ref().clone()
    }
}

#[test]
fn a_loaded_snapshot_connects_further_blocks() {
    let bench = Bench::new();
    for depth in [0, 7, 20, 25] {
        let (file, head) = bench.write(&format!("{depth}.snapshot"), depth);
        assert_eq!(head.height.get(), 30 - depth);
        let figures = bench.figures_at(head.height);
        assert_eq!((head.digest, head.coins, head.total), (figures.hash.digest(), figures.count, figures.total));

        let name = format!("loaded-{depth}");
        assert_eq!(bench.load(&file, &name).unwrap(), head);
        let opened = Store::open(&bench.config(&name)).unwrap();
        assert_eq!(opened.rebuild, None);
        opened.store.check_index().unwrap();
        opened.store.check_bodies(|_, _| {}).unwrap();
        assert_eq!(opened.store.coin_stats().unwrap(), figures);
        assert_eq!(opened.store.blocks_from(), head.height.next());
        assert_eq!(opened.store.meta().snapshot.map(|base| (base.block, base.digest)), Some((head.block, head.digest)));

        let mut disk = DiskChain::on(opened.store);
        assert_eq!(disk.chain.tip().hash, head.block);
        for height in head.height.get() + 1..=30 {
            let block = bench.block(height);
            disk.offer(&block);
        }
        assert_eq!(disk.chain.tip(), bench.full.chain.tip());
        assert_eq!(disk.chain.coin_stats(), bench.full.chain.coin_stats());
        disk.store.check_index().unwrap();
    }
}

#[test]
fn a_loaded_node_writes_the_same_snapshot() {
    let bench = Bench::new();
    let (first, _) = bench.write("first", 5);
    bench.load(&first, "loaded").unwrap();
    let store = Store::open(&bench.config("loaded")).unwrap().store;
    let second = bench.path("second");
    write(&store, &second, 0, &mut |_, _| {}).unwrap();
    assert_eq!(std::fs::read(&first).unwrap(), std::fs::read(&second).unwrap());
    // Further down, its blocks are missing.
    let refused = write(&store, &bench.path("third"), 1, &mut |_, _| {});
    assert!(matches!(refused, Err(SnapshotError::NoHistory { .. })), "{refused:?}");
}

/// Adds what file managers and editors leave, to a directory and all below it.
fn add_clutter(directory: &Path) {
    for entry in tally_process::files::list_directory(directory).unwrap() {
        if entry.path().is_dir() {
            add_clutter(&entry.path());
        }
        let name = entry.file_name().into_string().unwrap();
        for other in [format!("._{name}"), format!("{name}~"), format!("{name} copy")] {
            std::fs::write(directory.join(other), "another program's").unwrap();
        }
    }

    for name in [".DS_Store", "Thumbs.db", "desktop.ini", "snap.FFFF~"] {
        std::fs::write(directory.join(name), "another program's").unwrap();
    }
    // With a folder in it, `blobs` would be the operator's.
    if !directory.ends_with("blobs") {
        std::fs::create_dir(directory.join("untitled folder")).unwrap();
    }
}

#[test]
fn other_programs_files_are_not_damage() {
    let bench = Bench::new();
    let (file, head) = bench.write("coins", 5);
    for engine in Engine::ALL {
        let config = StoreConfig { engine: Some(engine), ..bench.config(engine.name()) };
        load(&config, &testing::params(), &file, None, now(), &mut |_, _| {}).unwrap();
        add_clutter(&config.directory);

        let opened = Store::open(&config).unwrap();
        assert_eq!(opened.rebuild, None, "{engine}");
        assert_eq!(opened.store.tip().unwrap(), Some(head.block), "{engine}");
    }
    assert!(bench.path("fjall/index/strays/1/Thumbs.db").exists());
}

#[test]
fn an_unreadable_snapshot_index_is_kept() {
    let bench = Bench::new();
    let (file, head) = bench.write("coins", 5);
    bench.load(&file, "loaded").unwrap();
    let version = std::fs::read(bench.path("loaded/index/version")).unwrap();
    std::fs::write(bench.path("loaded/index/version"), "spoiled").unwrap();
    assert_eq!(gap_of(Store::open(&bench.config("loaded"))), Gap::NoFirstBlock);
    // A node has run, and its second store is deleted.
    std::fs::write(bench.path("loaded/rules.json"), "[]").unwrap();
    assert_eq!(gap_of(Store::open(&bench.config("loaded"))), Gap::NoFirstBlock);

    std::fs::write(bench.path("loaded/index/version"), version).unwrap();
    let rescued = Store::open(&bench.config("loaded")).unwrap();
    assert_eq!(rescued.store.tip().unwrap(), Some(head.block));
}

fn is_empty(directory: &Path) -> bool {
    !directory.join("index").exists()
        && std::fs::read_dir(directory.join("blocks")).map_or(true, |mut entries| entries.next().is_none())
}

#[test]
#[ignore = "long"]
fn a_damaged_snapshot_leaves_nothing_behind() {
    let bench = Bench::new();
    let (file, _) = bench.write("good", 3);
    let good = std::fs::read(&file).unwrap();
    let bad = bench.path("bad");
    let target = bench.path("target");
    let refused = |bytes: &[u8], what: String| {
        std::fs::write(&bad, bytes).unwrap();
        let error = bench.load(&bad, "target").expect_err(&what);
        assert!(matches!(error, SnapshotError::Damaged { .. }), "{what}: {error}");
        let text = error.to_string();
        assert!(text.contains("at byte") && text.contains("bad"), "{text}");
        assert!(is_empty(&target), "{what}");
    };
    for at in (0..good.len()).step_by(good.len() / 20) {
        let mut bytes = good.clone();
        bytes[at] ^= 0x10;
        refused(&bytes, format!("byte {at} flipped"));
        refused(&good[..at], format!("cut at {at}"));
    }
    refused(&[good.as_slice(), b"x"].concat(), "longer".to_owned());
    bench.load(&file, "target").unwrap();
}

#[test]
fn an_interrupted_load_begins_again() {
    let bench = Bench::new();
    let (file, head) = bench.write("good", 3);
    let interrupted = catch_unwind(AssertUnwindSafe(|| {
        let (config, params) = (bench.config("target"), testing::params());
        load(&config, &params, &file, None, now(), &mut |_, _| panic!("a test's interruption"))
    }));
    assert!(interrupted.is_err() && !is_empty(&bench.path("target")));
    assert_eq!(bench.load(&file, "target").unwrap(), head);
}

/// Copies a snapshot chunk by chunk with correct checksums, as a forger could.
fn forge(from: &Path, to: &Path, mut change: impl FnMut(ChunkKind, &mut Vec<u8>)) {
    let (mut reader, mut writer) = (ChunkReader::open(from).unwrap(), ChunkWriter::create(to).unwrap());
    loop {
        let (kind, mut payload) = reader.next().unwrap();
        if kind == END {
            return writer.finish().unwrap();
        }
        change(kind, &mut payload);
        if !payload.is_empty() {
            writer.put(kind, &payload).unwrap();
        }
    }
}

fn change_coins(payload: &mut Vec<u8>, change: impl FnOnce(&mut Vec<(OutPoint, Coin)>)) {
    let mut coins: Vec<(OutPoint, Coin)> = encode::decode(payload, payload.len()).unwrap();
    change(&mut coins);
    *payload = encode::encode(&coins);
}

#[test]
fn a_forged_file_is_refused() {
    let bench = Bench::new();
    let (file, head) = bench.write("good", 3);
    let forged = |name: &str, change: &mut dyn FnMut(ChunkKind, &mut Vec<u8>)| {
        let path = bench.path(name);
        forge(&file, &path, change);
        let error = bench.load(&path, "target").expect_err(name);
        assert!(is_empty(&bench.path("target")), "{name}");
        error
    };
    let richer = forged("richer", &mut |kind, payload| {
        if kind == COINS {
            change_coins(payload, |coins| coins[0].1.output.value = Amount::from_notches(1_000_000));
        }
    });
    assert!(matches!(richer, SnapshotError::OtherCoins { expected, .. } if expected == head.digest), "{richer}");
    let poorer = forged("poorer", &mut |kind, payload| {
        if kind == COINS {
            change_coins(payload, |coins| coins.truncate(coins.len() - 1));
        }
    });
    assert!(matches!(poorer, SnapshotError::OtherCoins { .. }), "{poorer}");
    let twice = forged("twice", &mut |kind, payload| {
        if kind == COINS {
            change_coins(payload, |coins| coins.push(*coins.last().unwrap()));
        }
    });
    assert!(twice.to_string().contains("out of order"), "{twice}");
    let shorter = forged("shorter", &mut |kind, payload| {
        if kind == HEADERS {
            payload.truncate(payload.len() - 80);
        }
    });
    assert!(shorter.to_string().contains("do not lead"), "{shorter}");
    let weaker = forged("weaker", &mut |kind, payload| {
        if kind == HEADERS {
            // The time is covered by the header's hash, so the next header has no parent.
            payload[68] ^= 1;
        }
    });
    assert!(matches!(weaker, SnapshotError::Header { .. }), "{weaker}");
    let headless = forged("headless", &mut |kind, payload| {
        if kind == HEAD {
            payload.clear();
        }
    });
    assert!(headless.to_string().contains("the head is missing"), "{headless}");
    let other = forged("other", &mut |kind, payload| {
        if kind == HEAD {
            let head = Head { genesis: BlockHash::from_bytes([7; 32]), ..head.clone() };
            *payload = encode::encode(&head);
        }
    });
    assert!(matches!(other, SnapshotError::OtherChain { .. }), "{other}");
}

#[test]
fn only_expected_coins_enter_an_empty_directory() {
    let bench = Bench::new();
    let (file, head) = bench.write("good", 3);
    let params = testing::params();
    let take =
        |name: &str, expect: SetDigest| load(&bench.config(name), &params, &file, Some(&expect), now(), &mut |_, _| {});
    let refused = take("target", SetDigest::from_bytes([1; 32]));
    assert!(matches!(refused, Err(SnapshotError::OtherCoins { found, .. }) if found == head.digest), "{refused:?}");
    take("target", head.digest).unwrap();
    let again = take("target", head.digest);
    assert!(matches!(again, Err(SnapshotError::NotEmpty { .. })), "{again:?}");
    let full = Arc::clone(&params);
    let over = load(&config(bench.full.store.directory()), &full, &file, None, now(), &mut |_, _| {});
    assert!(matches!(over, Err(SnapshotError::NotEmpty { .. })), "{over:?}");
    // Existing files are not overwritten, and the chain does not go below its beginning.
    let over = write(&bench.full.store, &file, 0, &mut |_, _| {});
    assert!(matches!(over, Err(SnapshotError::Io { .. })), "{over:?}");
    let deep = write(&bench.full.store, &bench.path("deep"), 31, &mut |_, _| {});
    assert!(matches!(deep, Err(SnapshotError::TooShort { .. })), "{deep:?}");
    assert!(!bench.path("deep").exists() && !bench.path("deep.part").exists());
}

#[test]
fn only_an_abandoned_part_is_replaced() {
    let bench = Bench::new();
    let (file, _) = bench.write("finished", 3);
    let whole = std::fs::read(&file).unwrap();
    let part = bench.path("new.part");
    let attempt = || write(&bench.full.store, &bench.path("new"), 3, &mut |_, _| {});
    for other in [&b"years of work"[..], b"Tally", &whole] {
        std::fs::write(&part, other).unwrap();
        assert!(matches!(attempt(), Err(SnapshotError::Io { .. })));
        assert_eq!(std::fs::read(&part).unwrap(), other);
    }
    // The remains of a killed process; at first of one that is still writing.
    std::fs::write(&part, &whole[..whole.len() / 2]).unwrap();
    let busy = std::fs::File::open(&part).unwrap();
    busy.lock().unwrap();
    assert!(attempt().is_err());
    drop(busy);
    attempt().unwrap();
    assert!(!part.exists());
    assert_eq!(std::fs::read(bench.path("new")).unwrap(), whole);
}

/// The time after which a call counts as stuck.
const DEADLINE: Duration = Duration::from_secs(60);

#[test]
fn coins_are_looked_at_while_the_index_changes() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::on(Store::open_with_memory_index(&config(directory.path())).unwrap());
    disk.mine(3);
    let (store, expected) = (disk.store, disk.chain.block_at(Height::new(2)).unwrap());
    let (done, is_done) = mpsc::channel();
    let writing = store.clone();
    std::thread::spawn(move || {
        while done.send(()).is_ok() {
            writing
                .parts
                .index
                .commit(IndexBatch::default(), writing.parts.index.meta_with_ends(&writing.parts.files))
                .unwrap();
        }
    });
    let (told, answer) = mpsc::channel();
    std::thread::spawn(move || {
        let found = (0..5_000).map(|_| coins_at(&store, Height::new(2)).unwrap().0).all(|block| block == expected);
        drop(is_done);
        told.send(found)
    });
    assert_eq!(answer.recv_timeout(DEADLINE), Ok(true), "they wait for each other");
}
