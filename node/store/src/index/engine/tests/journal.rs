//! fjall's journal of small commits.

use tempfile::TempDir;

use super::{CACHE, copied, keys, put};
use crate::index::engine::fjall::{FjallIndex, Limits};
use crate::index::engine::journal::Journal;
use crate::index::engine::{IndexBatch, IndexStore, Table, Write};

fn commit_of(round: u8) -> IndexBatch {
    let mut batch = IndexBatch::default();
    batch.put(Table::Coins, vec![round], vec![round; 5]);
    batch.remove(Table::Coins, vec![round - 1]);
    batch.put(Table::Meta, vec![0], vec![round]);
    batch.sort();
    batch
}

/// The given number of commits, one after another.
fn commits(rounds: u8) -> IndexBatch {
    let mut all = IndexBatch::default();
    (1..=rounds).for_each(|round| all.append(&commit_of(round)));
    all
}

fn writes(batch: &IndexBatch) -> Vec<Write<'_>> {
    batch.iter().collect()
}

/// Wherever it is cut, the journal ends after a whole commit, and new ones are appended there.
#[test]
fn a_cut_journal_ends_with_a_complete_commit() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("journal");
    let (mut journal, _) = Journal::open(&path, 5).unwrap();
    for round in 1..=4 {
        journal.append(5, &commit_of(round)).unwrap();
    }
    let whole = std::fs::read(&path).unwrap();
    assert_eq!(whole.len() % 4, 0);
    for length in 0..=whole.len() {
        std::fs::write(&path, &whole[..length]).unwrap();
        let (mut journal, replayed) = Journal::open(&path, 5).unwrap();
        let rounds = u8::try_from(length / (whole.len() / 4)).unwrap();
        let mut expected = commits(rounds);
        assert_eq!(writes(&replayed.writes), writes(&expected), "cut at {length}");
        journal.append(5, &commit_of(9)).unwrap();
        expected.append(&commit_of(9));
        assert_eq!(writes(&Journal::open(&path, 5).unwrap().1.writes), writes(&expected), "cut at {length}");
    }
}

/// After a kill, fjall's small commits are restored from the journal, including the last one.
#[test]
fn fjall_finds_its_small_commits_after_a_kill() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let store = FjallIndex::open(&path, CACHE, Limits::USUAL).unwrap();
    for round in 1..=4 {
        store.commit(&commit_of(round)).unwrap();
    }
    let killed = directory.path().join("killed");
    copied(&path, &killed);
    drop(store);
    let store = FjallIndex::open(&killed, CACHE, Limits::USUAL).unwrap();
    assert_eq!(store.get(Table::Meta, &[0]).unwrap(), Some(vec![4]));
    assert_eq!(keys(&store, Table::Coins, &[]), vec![vec![4]]);
}

/// A cleared journal reappears after a power cut: its contents are in the tables already, with newer writes over them.
#[test]
fn a_journal_of_an_earlier_epoch_is_skipped() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let store = FjallIndex::open(&path, CACHE, Limits { run: 100, overlay: 1000 }).unwrap();
    store.commit(&put(Table::Coins, &[1], &[1])).unwrap();
    let old = std::fs::read(path.join("recent.log")).unwrap();
    store.commit(&put(Table::Coins, &[1], &[2; 100])).unwrap();
    drop(store);
    std::fs::write(path.join("recent.log"), old).unwrap();
    let store = FjallIndex::open(&path, CACHE, Limits::USUAL).unwrap();
    assert_eq!(store.get(Table::Coins, &[1]).unwrap(), Some(vec![2; 100]));
}

/// Tables older than the journal have lost a commit: the journal's entries were based on other values.
#[test]
fn a_journal_ahead_of_its_tables_is_damage() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("index");
    let older = directory.path().join("older");
    let limits = Limits { run: 100, overlay: 1000 };
    let store = FjallIndex::open(&path, CACHE, limits).unwrap();
    copied(&path, &older);
    store.commit(&put(Table::Coins, &[1], &[2; 100])).unwrap();
    store.commit(&put(Table::Coins, &[1], &[3])).unwrap();
    std::fs::copy(path.join("recent.log"), older.join("recent.log")).unwrap();
    let error = FjallIndex::open(&older, CACHE, limits).err().unwrap();
    assert!(error.to_string().contains("epoch 0"), "{error}");
}

#[test]
fn a_flipped_bit_never_gives_half_a_commit() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("journal");
    let (mut journal, _) = Journal::open(&path, 0).unwrap();
    for round in 1..=3 {
        journal.append(0, &commit_of(round)).unwrap();
    }
    let mut bytes = std::fs::read(&path).unwrap();
    let frame = bytes.len() / 3;
    for bit in 0..bytes.len() * 8 {
        bytes[bit / 8] ^= 1 << (bit % 8);
        std::fs::write(&path, &bytes).unwrap();
        let (_, replayed) = Journal::open(&path, 0).unwrap();
        let rounds = u8::try_from(bit / 8 / frame).unwrap();
        let expected = commits(rounds);
        assert_eq!(writes(&replayed.writes), writes(&expected), "bit {bit}");
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
}

#[test]
fn a_commit_to_an_unknown_table_is_refused_and_kept() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("journal");
    Journal::open(&path, 0).unwrap().0.append(0, &put(Table::Coins, &[1], &[2])).unwrap();

    let mut bytes = std::fs::read(&path).unwrap();
    bytes[16] = 200;
    let sum = crc32c::crc32c_append(crc32c::crc32c(&bytes[..4]), &bytes[8..]);
    bytes[4..8].copy_from_slice(&sum.to_le_bytes());
    std::fs::write(&path, &bytes).unwrap();

    assert_eq!(Journal::open(&path, 0).err().unwrap().to_string(), "a newer program has written it");
    assert_eq!(std::fs::read(&path).unwrap(), bytes);
}
