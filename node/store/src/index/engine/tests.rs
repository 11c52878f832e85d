//! The guarantees of an engine, checked for each of them.

mod journal;

use std::ops::ControlFlow;
use std::path::Path;
use std::thread;

use proptest::prelude::*;
use tally_testing::rounds;
use tempfile::TempDir;

use super::fjall::{FjallIndex, Limits};
use super::sled::{MAX_VALUE_SIZE, SledIndex};
use super::{Engine, IndexBatch, IndexError, IndexStore, MemoryIndex, Range, Table, Writes};
use crate::open::trial::open_on_trial;
use crate::tests::start_and_watch;

const CACHE: u64 = 4 * 1024 * 1024;

/// How to open an engine.
type Open = fn(&Path) -> Result<Box<dyn IndexStore>, IndexError>;

/// Every engine, and fjall with limits that make each commit take another path.
const ENGINES: [(&str, Open); 5] = [
    ("sled", |path| Engine::Sled.open(path)),
    ("redb", |path| Engine::Redb.open(path)),
    ("fjall", |path| Engine::Fjall.open(path)),
    ("fjall, a run for nearly every commit", |path| fjall_with(path, Limits { run: 12, overlay: 4 })),
    ("fjall, a run for some commits", |path| fjall_with(path, Limits { run: 40, overlay: 60 })),
];

fn fjall_with(path: &Path, limits: Limits) -> Result<Box<dyn IndexStore>, IndexError> {
    Ok(Box::new(FjallIndex::open(path, CACHE, limits)?))
}

/// The files as after `kill -9`: a copy made while the engine is open.
fn copied(path: &Path, to: &Path) {
    for file in files(path) {
        let target = to.join(file.strip_prefix(path).unwrap());
        std::fs::create_dir_all(target.parent().unwrap()).unwrap();
        std::fs::copy(&file, &target).unwrap();
    }
}

fn keys(store: &dyn IndexStore, table: Table, prefix: &[u8]) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    let mut visit = |key: &[u8], _: &[u8]| {
        keys.push(key.to_vec());
        ControlFlow::Continue(())
    };
    store.iter(table, prefix, &mut visit).unwrap();
    keys
}

fn keys_between(store: &dyn IndexStore, from: &[u8], to: &[u8], backwards: bool) -> Vec<Vec<u8>> {
    let mut keys = Vec::new();
    let mut visit = |key: &[u8], _: &[u8]| {
        keys.push(key.to_vec());
        ControlFlow::Continue(())
    };
    store.range(Table::Coins, Range { from, to: Some(to), backwards }, &mut visit).unwrap();
    keys
}

fn put(table: Table, key: &[u8], value: &[u8]) -> IndexBatch {
    let mut batch = IndexBatch::default();
    batch.put(table, key, value);
    batch
}

fn exercise(store: &dyn IndexStore) {
    let mut batch = IndexBatch::default();
    batch.put(Table::Coins, vec![1, 1], vec![10]);
    batch.put(Table::Coins, vec![1, 2], vec![11]);
    batch.put(Table::Coins, vec![2, 0], vec![12]);
    batch.put(Table::Headers, vec![1, 1], vec![13]);
    store.commit(&batch).unwrap();
    assert_eq!(store.get(Table::Coins, &[1, 1]).unwrap(), Some(vec![10]));
    assert_eq!(store.get(Table::Headers, &[1, 1]).unwrap(), Some(vec![13]));
    assert_eq!(store.get(Table::Headers, &[2, 0]).unwrap(), None);
    assert_eq!(keys(store, Table::Coins, &[1]), vec![vec![1, 1], vec![1, 2]]);
    assert_eq!(keys_between(store, &[1, 2], &[9], false), vec![vec![1, 2], vec![2, 0]]);
    assert_eq!(keys_between(store, &[1], &[2, 0], true), vec![vec![1, 2], vec![1, 1]]);
    assert_eq!(keys_between(store, &[1, 1], &[1, 1], false), Vec::<Vec<u8>>::new());
    assert_eq!(keys_between(store, &[2], &[1], false), Vec::<Vec<u8>>::new());

    let mut batch = IndexBatch::default();
    batch.remove(Table::Coins, vec![1, 1]);
    batch.put(Table::Coins, vec![1, 2], vec![99]);
    // A removal of a missing key, and a put that a later removal cancels.
    batch.remove(Table::Coins, vec![7]);
    batch.put(Table::Coins, vec![8], vec![1]);
    batch.remove(Table::Coins, vec![8]);
    store.commit(&batch).unwrap();
    assert_eq!(store.get(Table::Coins, &[1, 1]).unwrap(), None);
    assert_eq!(store.get(Table::Coins, &[1, 2]).unwrap(), Some(vec![99]));
    assert_eq!(keys(store, Table::Coins, &[]), vec![vec![1, 2], vec![2, 0]]);

    let mut seen = 0;
    let mut first_only = |_: &[u8], _: &[u8]| {
        seen += 1;
        ControlFlow::Break(())
    };
    store.iter(Table::Coins, &[], &mut first_only).unwrap();
    store.range(Table::Coins, Range { from: &[0], to: Some(&[9]), backwards: true }, &mut first_only).unwrap();
    assert_eq!(seen, 2);
    store.commit(&IndexBatch::default()).unwrap();
    store.verify().unwrap();
    assert!(store.batch_limit() >= 20_000);
}

#[test]
fn memory_keeps_the_promises() {
    exercise(&MemoryIndex::default());
}

#[test]
fn every_engine_keeps_the_promises_and_remembers() {
    for (name, open) in ENGINES {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join("index");
        let store = open(&path).unwrap();
        exercise(store.as_ref());
        drop(store);
        let again = open(&path).unwrap();
        assert_eq!(keys(again.as_ref(), Table::Coins, &[]), vec![vec![1, 2], vec![2, 0]], "{name}");
    }
}

/// Keys and prefixes of the highest bytes have no successor as an upper bound.
#[test]
fn engines_walk_to_the_end_of_a_table() {
    for (name, open) in ENGINES {
        let directory = TempDir::new().unwrap();
        let store = open(&directory.path().join("index")).unwrap();
        for key in [&[254][..], &[255], &[255, 255], &[255, 255, 255, 7]] {
            store.commit(&put(Table::Unspent, key, b"")).unwrap();
            store.commit(&put(Table::History, key, b"other table")).unwrap();
        }
        assert_eq!(keys(store.as_ref(), Table::Unspent, &[]).len(), 4, "{name}");
        assert_eq!(keys(store.as_ref(), Table::Unspent, &[255]).len(), 3, "{name}");
        assert_eq!(keys(store.as_ref(), Table::History, &[255, 255]).len(), 2, "{name}");
        assert_eq!(store.get(Table::Unspent, &[255]).unwrap(), Some(Vec::new()), "{name}");
    }
}

/// A walk sees the state at its beginning, or at least nothing torn; and other reads are possible meanwhile.
#[test]
fn commits_do_not_disturb_a_walk() {
    for (name, open) in ENGINES {
        let directory = TempDir::new().unwrap();
        let store = open(&directory.path().join("index")).unwrap();
        for key in 0..10 {
            store.commit(&put(Table::Coins, &[key], &[1])).unwrap();
        }
        let mut seen = Vec::new();
        let mut visit = |key: &[u8], value: &[u8]| {
            seen.push((key.to_vec(), value.to_vec()));
            thread::scope(|scope| {
                scope.spawn(|| {
                    assert!(store.get(Table::Coins, key).unwrap().is_some());
                    // Change what has already been visited.
                    store.commit(&put(Table::Coins, key, &[2; 50])).unwrap();
                });
            });
            ControlFlow::Continue(())
        };
        store.iter(Table::Coins, &[], &mut visit).unwrap();
        let expected: Vec<_> = (0..10).map(|key| (vec![key], vec![1])).collect();
        assert_eq!(seen, expected, "{name}");
        assert_eq!(store.get(Table::Coins, &[3]).unwrap(), Some(vec![2; 50]), "{name}");
    }
}

#[test]
fn a_check_passes_while_another_thread_reads() {
    for engine in Engine::ALL {
        let directory = TempDir::new().unwrap();
        let store = engine.open(&directory.path().join("index")).unwrap();
        store.commit(&put(Table::Coins, &[1], &[1])).unwrap();

        thread::scope(|scope| {
            let mut check = None;
            let mut start_check = |_: &[u8], _: &[u8]| {
                check = Some(start_and_watch(scope, || store.verify()));
                ControlFlow::Continue(())
            };
            store.iter(Table::Coins, &[], &mut start_check).unwrap();

            let outcome = check.unwrap().join().unwrap();
            assert!(outcome.is_ok(), "{engine}: {outcome:?}");
        });
    }
}

#[test]
fn every_engine_is_recognised_by_what_it_leaves() {
    for engine in Engine::ALL {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join("index");
        assert_eq!(Engine::found_in(&path), None);
        let store = engine.open(&path).unwrap();
        drop(store);
        assert_eq!(Engine::proven_in(&path), Some(engine));
        assert!(engine.is_likely_in(&path));
        assert_eq!(engine.entries_in(&path).unwrap().len(), std::fs::read_dir(&path).unwrap().count(), "{engine}");
        assert_eq!(engine.name().parse::<Engine>().unwrap(), engine);
    }
    assert!("leveldb".parse::<Engine>().unwrap_err().to_string().contains("leveldb"));
}

/// Whichever file is overwritten: opening or reading fails, or nothing is lost, or everything is (which is noticed, as
/// the metadata record is missing too). Nothing panics.
#[test]
fn every_engine_reports_rubbish_as_damage() {
    for (name, open) in ENGINES {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join("index");
        let store = open(&path).unwrap();
        let mut batch = IndexBatch::default();
        for key in 0..50 {
            batch.put(Table::Coins, vec![key; 36], vec![key; 49]);
        }
        store.commit(&batch).unwrap();
        drop(store);
        let mut found = 0;
        for file in files(&path) {
            let damaged = directory.path().join("damaged");
            copied(&path, &damaged);
            let target = damaged.join(file.strip_prefix(&path).unwrap());
            let length = std::fs::metadata(&file).unwrap().len();
            std::fs::write(target, vec![0xa5; usize::try_from(length).unwrap()]).unwrap();
            let outcome = open(&damaged).and_then(|store| {
                store.verify()?;
                let mut count = 0;
                store.iter(Table::Coins, &[], &mut |_, _| {
                    count += 1;
                    ControlFlow::Continue(())
                })?;
                Ok(count)
            });
            match outcome {
                Ok(50) => {}
                Ok(0) | Err(_) => found += 1,
                Ok(count) => panic!("{name}: {count} of 50 with {}", file.display()),
            }
            std::fs::remove_dir_all(&damaged).unwrap();
        }
        assert!(found > 0, "{name}");
    }
}

/// An index in use by another process is sound: it must not be rebuilt.
#[test]
fn an_index_in_use_is_not_damaged() {
    for engine in [Engine::Fjall, Engine::Redb] {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join("index");
        let first = engine.open(&path).unwrap();
        let error = engine.open(&path).err().unwrap();
        assert!(matches!(error, IndexError::Io { .. }), "{engine}: {error}");
        first.commit(&put(Table::Coins, &[1], &[1])).unwrap();
    }
}

/// Also after a kill, when the engine has something to repair.
#[test]
fn an_index_can_be_read_without_a_change() {
    for engine in Engine::ALL {
        let directory = TempDir::new().unwrap();
        let running = engine.open(&directory.path().join("index")).unwrap();
        running.commit(&put(Table::Coins, &[1], &[2])).unwrap();
        let killed = directory.path().join("killed");
        copied(&directory.path().join("index"), &killed);

        let contents = || files(&killed).iter().map(|file| std::fs::read(file).unwrap()).collect::<Vec<_>>();
        let before = contents();
        let store = open_on_trial(engine, &killed).unwrap();
        store.verify().unwrap();
        assert_eq!(store.get(Table::Coins, &[1]).unwrap(), Some(vec![2]), "{engine}");
        drop(store);
        assert!(contents() == before, "{engine}");
    }
}

#[test]
fn sled_has_a_backup_until_its_trial_ends() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let killed = directory.path().join("killed");
    let value_in = |path: &Path| open_on_trial(Engine::Sled, path).unwrap().get(Table::Coins, &[1]).unwrap();
    Engine::Sled.open(&path).unwrap().commit(&put(Table::Coins, &[1], &[2])).unwrap();

    // The commit stands for what sled overwrites.
    let on_trial = open_on_trial(Engine::Sled, &path).unwrap();
    on_trial.commit(&put(Table::Coins, &[1], &[0])).unwrap();
    copied(&path, &killed);
    drop(on_trial);
    assert_eq!(value_in(&path), Some(vec![2]));
    assert_eq!(value_in(&killed), Some(vec![2]));

    let kept = open_on_trial(Engine::Sled, &path).unwrap();
    kept.end_trial().unwrap();
    kept.commit(&put(Table::Coins, &[1], &[3])).unwrap();
    drop(kept);
    assert_eq!(value_in(&path), Some(vec![3]));
}

#[test]
fn fjall_merges_its_runs_at_rest() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let tables = || files(&path.join("keyspaces/1/tables")).len();
    let store = fjall_with(&path, Limits { run: 0, overlay: 0 }).unwrap();
    for key in 0..5 {
        store.commit(&put(Table::Coins, &[key], &[1])).unwrap();
    }
    assert_eq!(tables(), 5);

    store.tidy();
    drop(store);
    assert_eq!(tables(), 1);
    assert_eq!(keys(Engine::Fjall.open(&path).unwrap().as_ref(), Table::Coins, &[]).len(), 5);
}

fn files(directory: &Path) -> Vec<std::path::PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(files(&path)) } else { found.push(path) }
    }
    found.sort();
    found
}

#[test]
fn sled_refuses_values_that_become_blobs() {
    let directory = TempDir::new().unwrap();
    let store = SledIndex::open(&directory.path().join("index"), CACHE).unwrap();
    let mut batch = put(Table::Meta, &[1], &[0; MAX_VALUE_SIZE]);
    store.commit(&batch).unwrap();
    batch.put(Table::Meta, vec![2], vec![0; MAX_VALUE_SIZE + 1]);
    let error = store.commit(&batch).unwrap_err();
    assert!(matches!(error, IndexError::ValueTooLong { .. }), "{error}");
    assert_eq!(store.get(Table::Meta, &[2]).unwrap(), None);
}

#[test]
fn sled_removes_a_half_made_snapshot_before_opening() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    drop(SledIndex::open(&path, CACHE).unwrap());
    let half = path.join("snap.0000000000000000.generating");
    std::fs::write(&half, b"half").unwrap();
    drop(SledIndex::open(&path, CACHE).unwrap());
    assert!(!half.exists());
}

/// sled's own threads hold a database a little longer than the last handle.
#[test]
fn sled_waits_for_a_closing_database() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let first = SledIndex::open(&path, CACHE).unwrap();
    thread::scope(|scope| {
        let second = start_and_watch(scope, || SledIndex::open(&path, CACHE).map(drop));
        drop(first);
        second.join().unwrap().unwrap();
    });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rounds(16)))]

    /// Every engine has the same contents as the one in memory, after any batches.
    #[test]
    fn every_engine_agrees_with_memory(
        batches in prop::collection::vec(
            prop::collection::vec((0usize..8, 0u8..12, prop::option::of(0u8..4)), 0..40),
            1..6,
        ),
        closed in any::<bool>(),
    ) {
        for (name, open) in ENGINES {
            let directory = TempDir::new().unwrap();
            let path = directory.path().join("index");
            let memory = MemoryIndex::default();
            let mut store = Some(open(&path).unwrap());
            for writes in &batches {
                if closed {
                    // Reopened for each batch: what is committed is on disk.
                    drop(store.take());
                    store = Some(open(&path).unwrap());
                }
                let engine = store.as_deref().unwrap();
                let mut batch = IndexBatch::default();
                for (table, key, value) in writes {
                    let table = Table::ALL[*table];
                    match value {
                        Some(value) => batch.put(table, vec![*key], vec![*value]),
                        None => batch.remove(table, vec![*key]),
                    }
                }
                memory.commit(&batch).unwrap();
                engine.commit(&batch).unwrap();
                for table in Table::ALL {
                    prop_assert_eq!(keys(engine, table, &[]), keys(&memory, table, &[]), "{}", name);
                    for key in 0..12 {
                        prop_assert_eq!(engine.get(table, &[key]).unwrap(), memory.get(table, &[key]).unwrap(), "{}", name);
                    }
                }
                for (from, to) in [(0, 12), (3, 9), (5, 5)] {
                    for backwards in [false, true] {
                        let expected = keys_between(&memory, &[from], &[to], backwards);
                        prop_assert_eq!(keys_between(engine, &[from], &[to], backwards), expected, "{}", name);
                    }
                }
            }
        }
    }
}

#[test]
fn the_last_write_wins_across_pieces() {
    let mut batch = IndexBatch::default();
    batch.put(Table::Coins, [2], [0]);
    batch.put(Table::Coins, [1], vec![7; 100_000]);
    batch.put(Table::Coins, [3], [0]);
    batch.put(Table::Coins, [4], vec![7; 100_000]);
    batch.remove(Table::Coins, [3]);
    batch.put(Table::Coins, [2], [1, 1]);
    assert_eq!(batch.bytes(), 200_016);

    batch.sort();
    let writes: Vec<_> = batch.iter().map(|write| (write.key[0], write.value.map(<[u8]>::len))).collect();
    assert_eq!(writes, [(1, Some(100_000)), (2, Some(2)), (3, None), (4, Some(100_000))]);
}
