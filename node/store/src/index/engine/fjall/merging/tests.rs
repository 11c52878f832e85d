use std::path::Path;

use tally_process::system::raise_open_files;
use tally_testing::skip;
use tempfile::TempDir;

use super::{FreeBytes, MAX_RUNS};
use crate::index::engine::fjall::{FjallIndex, Limits};
use crate::index::engine::{IndexBatch, IndexError, IndexStore, Result, Table};

const FULL: FreeBytes = |_| Some(100);
const ROOMY: FreeBytes = |_| Some(1 << 40);

/// Each commit is a run.
const ONLY_RUNS: Limits = Limits { run: 0, overlay: 0 };

fn open(path: &Path, limits: Limits, disk: FreeBytes) -> FjallIndex {
    FjallIndex::open_on_disk(path, 1 << 20, limits, disk).unwrap()
}

fn commit(index: &FjallIndex, number: usize) -> Result<()> {
    let mut batch = IndexBatch::default();
    batch.put(Table::Coins, number.to_be_bytes(), [1]);
    index.commit(&batch)
}

fn table_count(path: &Path) -> usize {
    std::fs::read_dir(path.join("keyspaces/1/tables")).unwrap().count()
}

/// If each commit waited for the postponed merge, this would take half an hour.
#[test]
fn merges_wait_for_room_and_commits_go_on() {
    // All tables are open at once. A node raises its limit in the same way.
    if let Some(limit) = raise_open_files(1_024) {
        return skip::because(format_args!("it needs 1,024 open files, and the limit is {limit}"));
    }

    let directory = TempDir::new().unwrap();
    let index = open(directory.path(), ONLY_RUNS, FULL);
    for number in 0..MAX_RUNS {
        commit(&index, number).unwrap();
    }
    let refusal = commit(&index, MAX_RUNS).unwrap_err();
    assert!(matches!(refusal, IndexError::Io { action: "merging", .. }), "{refusal}");
    index.tidy();
    drop(index);
    assert_eq!(table_count(directory.path()), MAX_RUNS);

    // A stop adds no run.
    commit(&open(directory.path(), Limits::USUAL, FULL), MAX_RUNS).unwrap();
    assert_eq!(table_count(directory.path()), MAX_RUNS);

    let index = open(directory.path(), ONLY_RUNS, ROOMY);
    commit(&index, MAX_RUNS + 1).unwrap();
    for number in 0..=MAX_RUNS + 1 {
        assert_eq!(index.get(Table::Coins, &number.to_be_bytes()).unwrap(), Some(vec![1]));
    }
    drop(index);
    assert_eq!(table_count(directory.path()), 3);
}
