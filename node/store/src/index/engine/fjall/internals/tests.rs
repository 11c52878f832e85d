//! Each test shows one assumption about fjall, with fjall alone where that is possible.

use std::fs;
use std::path::{Path, PathBuf};

use fjall::{Database, Keyspace};
use tempfile::TempDir;

use super::{
    Levels, MAX_RUNS, delete_old_versions, find_damaged_table, has_lost_its_journal, hide_unlisted, is_table,
    listed_tables, merge_all, merge_if_due, read_all_tables, require_complete, restore_empty_files,
};
use crate::index::engine::Engine;
use crate::index::engine::fjall::{KEYSPACE, open_database, options};
use crate::open::trial::open_on_trial;
use crate::tests::flip;

/// fjall without our checks.
struct Bare {
    keyspace: Keyspace,
    _database: Database,
}

impl Bare {
    fn open(path: &Path) -> fjall::Result<Self> {
        let database = open_database(path, 1 << 20)?;
        Ok(Self { keyspace: database.keyspace(KEYSPACE, options)?, _database: database })
    }

    /// Each run has the same key, and its own number as the value.
    fn with_runs(path: &Path, count: usize) -> Self {
        let bare = Self::open(path).unwrap();
        for number in 1..=count {
            bare.write(&number.to_string());
        }
        bare
    }

    fn write(&self, value: &str) {
        let mut run = self.keyspace.start_ingestion().unwrap();
        run.write("key", value).unwrap();
        run.finish().unwrap();
    }

    fn value(&self) -> String {
        String::from_utf8(self.keyspace.get("key").unwrap().unwrap().to_vec()).unwrap()
    }
}

fn tables(index: &Path) -> Vec<PathBuf> {
    fs::read_dir(index.join("keyspaces/1/tables")).into_iter().flatten().map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn runs_are_merged_only_when_we_ask() {
    let directory = TempDir::new().unwrap();
    drop(Bare::with_runs(directory.path(), 20));
    let bare = Bare::open(directory.path()).unwrap();
    let bytes = bare.keyspace.disk_space();
    assert_eq!(Levels::of(&bare.keyspace), Levels { unmerged_tables: 20, unmerged_bytes: bytes, next_bytes: 0 });

    merge_if_due(&bare.keyspace).unwrap();
    let bytes = bare.keyspace.disk_space();
    assert_eq!(Levels::of(&bare.keyspace), Levels { unmerged_tables: 0, unmerged_bytes: 0, next_bytes: bytes });
    assert_eq!(bare.value(), "20");
}

#[test]
fn merged_tables_stay_until_old_versions_go() {
    let directory = TempDir::new().unwrap();
    let bare = Bare::with_runs(directory.path(), 3);
    let mut walk = bare.keyspace.iter();
    merge_all(&bare.keyspace).unwrap();
    delete_old_versions(&bare.keyspace);
    assert_eq!(walk.next().unwrap().value().unwrap(), "3");
    drop(walk);

    bare.write("4");
    merge_all(&bare.keyspace).unwrap();
    assert_eq!(tables(directory.path()).len(), 3);
    delete_old_versions(&bare.keyspace);
    assert_eq!(tables(directory.path()).len(), 1);
}

#[test]
fn a_list_names_at_most_255_runs() {
    let directory = TempDir::new().unwrap();
    let listed = || listed_tables(&directory.path().join("keyspaces/1")).unwrap_or_default();
    let bare = Bare::with_runs(directory.path(), MAX_RUNS);
    assert_eq!(listed().len(), MAX_RUNS);
    require_complete(directory.path()).unwrap();

    bare.write("one too many");
    assert_ne!(listed().len(), MAX_RUNS + 1);
}

#[test]
fn damage_behind_the_cache_is_found() {
    let directory = TempDir::new().unwrap();
    let bare = Bare::with_runs(directory.path(), 1);
    assert_eq!(bare.value(), "1");

    let table = &tables(directory.path())[0];
    assert!(is_table(table));
    flip(table, 40);
    assert_eq!(bare.value(), "1");
    let error = read_all_tables(&bare.keyspace).unwrap_err().to_string();
    assert!(error.contains(table.to_str().unwrap()), "{error}");
}

#[test]
fn a_table_that_is_cut_short_is_named() {
    let directory = TempDir::new().unwrap();
    let bare = Bare::with_runs(directory.path(), 2);
    merge_all(&bare.keyspace).unwrap();
    delete_old_versions(&bare.keyspace);
    bare.write("3");
    drop(bare);
    assert_eq!(find_damaged_table(directory.path()), None);

    for table in tables(directory.path()) {
        let whole = fs::read(&table).unwrap();
        fs::write(&table, &whole[..whole.len() / 2]).unwrap();
        let error = Engine::Fjall.open(directory.path()).err().unwrap().to_string();
        assert!(error.contains(table.to_str().unwrap()), "{error}");
        fs::write(&table, whole).unwrap();
    }
}

#[test]
fn fjall_deletes_tables_if_a_list_is_missing() {
    for name in ["keyspaces/0/current", "keyspaces/1/current"] {
        let directory = TempDir::new().unwrap();
        drop(Bare::with_runs(directory.path(), 2));
        let file = directory.path().join(name);
        fs::remove_file(&file).unwrap();

        let error = Engine::Fjall.open(directory.path()).err().unwrap();
        assert_eq!(error.to_string(), format!("{} is missing", file.display()));
        assert_eq!(tables(directory.path()).len(), 2);

        drop(Bare::open(directory.path()));
        assert_eq!(tables(directory.path()).len(), 0, "{name}");
    }
}

#[test]
fn without_a_journal_old_rows_win() {
    for (is_restored, expected) in [(false, "5"), (true, "new")] {
        let directory = TempDir::new().unwrap();
        drop(Bare::with_runs(directory.path(), 5));
        fs::remove_file(directory.path().join("0.jnl")).unwrap();
        if is_restored {
            restore_empty_files(directory.path()).unwrap();
        }

        let bare = Bare::open(directory.path()).unwrap();
        bare.write("new");
        merge_all(&bare.keyspace).unwrap();
        assert_eq!(bare.value(), expected);
        assert_eq!(has_lost_its_journal(directory.path()), !is_restored);
    }
}

#[test]
fn the_journal_and_the_lock_hold_no_data() {
    let directory = TempDir::new().unwrap();
    let length = |name: &str| directory.path().join(name).metadata().unwrap().len();
    drop(Engine::Fjall.open(directory.path()).unwrap());
    assert_eq!(length("0.jnl"), 0);
    drop(Bare::with_runs(directory.path(), 2));
    assert_eq!(["0.jnl", "lock"].map(length), [0, 0]);

    fs::remove_file(directory.path().join("lock")).unwrap();
    assert!(Bare::open(directory.path()).is_err());
    restore_empty_files(directory.path()).unwrap();
    assert_eq!(Bare::open(directory.path()).unwrap().value(), "2");
}

#[test]
fn flipped_bits_in_lists_of_tables_are_found() {
    let directory = TempDir::new().unwrap();
    drop(Bare::with_runs(directory.path(), 1));

    for current in ["keyspaces/0/current", "keyspaces/1/current"].map(|name| directory.path().join(name)) {
        let number = u64::from_le_bytes(*fs::read(&current).unwrap().first_chunk().unwrap());
        for file in [current.with_file_name(format!("v{number}")), current] {
            for offset in 0..file.metadata().unwrap().len() {
                flip(&file, offset);
                assert!(require_complete(directory.path()).is_err(), "byte {offset} of {}", file.display());
                flip(&file, offset);
            }
        }
    }
    require_complete(directory.path()).unwrap();
}

#[test]
fn unlisted_tables_stay_until_the_trial_ends() {
    let directory = TempDir::new().unwrap();
    let index = directory.path();
    let current = index.join("keyspaces/1/current");
    let bare = Bare::with_runs(index, 1);
    let older = fs::read(&current).unwrap();
    bare.write("newer");
    drop(bare);
    let newer = fs::read(&current).unwrap();

    // A process is killed while the files are hidden, and the next one refuses.
    fs::write(&current, &older).unwrap();
    hide_unlisted(index).unwrap();
    drop(open_on_trial(Engine::Fjall, index).unwrap());
    fs::write(&current, newer).unwrap();
    open_on_trial(Engine::Fjall, index).unwrap().verify().unwrap();
    assert_eq!(tables(index).len(), 2);

    fs::write(&current, older).unwrap();
    open_on_trial(Engine::Fjall, index).unwrap().end_trial().unwrap();
    assert_eq!(tables(index).len(), 1);
}
