//! Converts an index of version 4. Its rows by address begin with the whole lock, and its history has amounts of eight
//! bytes. Every new row follows from an old one, so pruned nodes and those from a snapshot need no blocks.
//!
//! The old index is only read until the new one is complete, so neither a kill nor a full disk loses anything:
//!
//! 1. The rows are copied into `migrating-index/new`. That index is closed, opened again, and compared with what was written.
//! 2. `index` becomes `migrating-index/old`.
//! 3. `migrating-index/new` becomes `index`.
//! 4. `migrating-index` is deleted.
//!
//! The next start finishes steps 3 and 4 ([`finish`]), or begins again with step 1.

use std::fs;
use std::io;
use std::ops::ControlFlow;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tally_node_core::chain::store::StoreError;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_process::files::{create_directory, sync_name};
use tally_process::system::free_bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::directory::{INDEX_DIRECTORY, MIGRATION_DIRECTORY};
use super::index::{Engine, IndexBatch, IndexError, IndexStore, Table, Writes};
use super::open::{OpenError, StoreConfig};
use super::records::{self, HistoryRow, INDEX_VERSION, META_KEY, Meta, TAG_KEY_KEY, TagKey};
use super::{damaged, directory_bytes};
use crate::machine::failpoint;

/// The version that all earlier releases have written.
pub const OLD_VERSION: u32 = 4;

const NEW: &str = "new";
const OLD: &str = "old";

/// Bytes of keys and values in one commit.
const BATCH_BYTES: usize = 16 << 20;

#[derive(Serialize, Deserialize)]
struct OldHistoryRow {
    txid: Txid,
    received: Amount,
    spent: Amount,
    fee: Amount,
}

/// Why the old index stays.
enum Failure {
    /// It cannot be read, and may be damaged.
    Old(StoreError),
    /// Anything else, which says nothing about the old index.
    New(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::New(error.to_string())
    }
}

fn new_index_failed(error: IndexError) -> Failure {
    Failure::New(error.to_string())
}

/// Replaces the index of a data directory. `old` is that index, which `engine` has opened.
pub fn migrate(config: &StoreConfig, engine: Engine, old: Box<dyn IndexStore>) -> Result<(), OpenError> {
    let directory = &config.directory;
    tracing::info!(from = OLD_VERSION, to = INDEX_VERSION, "converting the index to its new format");

    let migrated = copy(config, engine, old.as_ref()).and_then(|()| {
        drop(old);
        failpoint::hit("migrate.copied")?;
        rename(&directory.join(INDEX_DIRECTORY), &directory.join(MIGRATION_DIRECTORY).join(OLD))?;
        Ok(failpoint::hit("migrate.moved")?)
    });

    // After a failure, this frees the space of the copy.
    let finished = finish(directory);
    match migrated {
        Ok(()) => finished,
        Err(Failure::Old(error)) => Err(error.into()),
        Err(Failure::New(reason)) => Err(OpenError::Migration { directory: directory.clone(), reason }),
    }
}

/// Puts a complete new index in the place of the old one if that has left, and deletes everything else of a migration.
pub fn finish(directory: &Path) -> Result<(), OpenError> {
    let migration = directory.join(MIGRATION_DIRECTORY);
    let index = directory.join(INDEX_DIRECTORY);
    let new = migration.join(NEW);

    let finish = || {
        if !migration.try_exists()? {
            return Ok(());
        }
        if !index.try_exists()? && migration.join(OLD).try_exists()? && new.try_exists()? {
            rename(&new, &index)?;
            failpoint::hit("migrate.switched")?;
        }
        fs::remove_dir_all(&migration)
    };
    finish().map_err(|source| OpenError::Io { action: "finish the migration in", path: migration.clone(), source })
}

/// Renames so that it survives a power cut.
fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_name(to)?;
    sync_name(from)
}

/// Step 1.
fn copy(config: &StoreConfig, engine: Engine, old: &dyn IndexStore) -> Result<(), Failure> {
    check_space(&config.directory)?;
    let migration = config.directory.join(MIGRATION_DIRECTORY);
    create_directory(&migration)?;
    sync_name(&migration)?;

    let open = || engine.open(&migration.join(NEW), config.engine_cache_bytes).map_err(new_index_failed);
    let tag_key = TagKey::random().map_err(|error| Failure::New(error.to_string()))?;
    let mut copy = NewIndex { index: open()?, tag_key, batch: IndexBatch::default(), written: RowSum::default() };
    copy.batch.put_record(Table::Meta, TAG_KEY_KEY, &tag_key);
    for table in Table::ALL {
        copy.add_table(old, table)?;
    }
    copy.commit()?;

    let written = copy.written;
    drop(copy);
    let found = RowSum::of(open()?.as_ref()).map_err(new_index_failed)?;
    if found != written {
        let reason = format!("the copy differs: {} rows were written, and {} are read", written.rows, found.rows);
        return Err(Failure::New(reason));
    }
    Ok(())
}

/// The new index is smaller than the old one, but an engine needs room to merge.
fn check_space(directory: &Path) -> Result<(), Failure> {
    let needed = directory_bytes(&directory.join(INDEX_DIRECTORY));
    match free_bytes(directory) {
        Some(free) if free < needed => Err(Failure::New(format!(
            "that needs {} MB of free space, and the disk has {} MB",
            needed.div_ceil(1_000_000),
            free / 1_000_000
        ))),
        _ => Ok(()),
    }
}

/// A new index while it is filled.
struct NewIndex {
    index: Box<dyn IndexStore>,
    tag_key: TagKey,
    batch: IndexBatch,
    written: RowSum,
}

impl NewIndex {
    fn add_table(&mut self, old: &dyn IndexStore, table: Table) -> Result<(), Failure> {
        let mut outcome = Ok(());
        let walked = old.iter(table, &[], &mut |key, value| {
            outcome = self.convert(table, key, value).map_err(Failure::Old).and_then(|()| self.commit_if_full());
            if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        walked.map_err(|error| Failure::Old(error.into()))?;
        outcome
    }

    fn convert(&mut self, table: Table, key: &[u8], value: &[u8]) -> Result<(), StoreError> {
        match table {
            Table::Meta if key == META_KEY => {
                let meta = Meta { version: INDEX_VERSION, ..records::open(table, key, value)? };
                self.batch.put_record(table, key, &meta);
            }
            Table::Unspent => {
                records::open::<()>(table, key, value)?;
                self.batch.put_record(table, self.with_tag(key)?, &());
            }
            Table::History => {
                let OldHistoryRow { txid, received, spent, fee } = records::open(table, key, value)?;
                self.batch.put_record(table, self.with_tag(key)?, &HistoryRow { txid, received, spent, fee });
            }
            // These keep their checksums, so damage in them is still found.
            _ => self.batch.put(table, key, value),
        }
        Ok(())
    }

    /// A key with a tag in place of the lock at its beginning.
    fn with_tag(&self, key: &[u8]) -> Result<Vec<u8>, StoreError> {
        let (lock, rest) = key.split_first_chunk().ok_or_else(|| damaged("the key of a row by lock is too short"))?;
        Ok([self.tag_key.tag(&LockHash::from_bytes(*lock)).as_bytes(), rest].concat())
    }

    fn commit_if_full(&mut self) -> Result<(), Failure> {
        let is_full = self.batch.bytes() >= BATCH_BYTES || self.batch.len() >= self.index.batch_limit();
        if is_full { self.commit() } else { Ok(()) }
    }

    fn commit(&mut self) -> Result<(), Failure> {
        let mut batch = std::mem::take(&mut self.batch);
        for write in batch.iter() {
            self.written.add(write.table, write.key, write.value.unwrap_or_default());
        }

        batch.sort();
        self.index.commit(&batch).map_err(new_index_failed)
    }
}

/// The number of rows and a sum of their hashes, which does not depend on their order.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct RowSum {
    rows: u64,
    sum: u64,
}

impl RowSum {
    fn of(index: &dyn IndexStore) -> Result<Self, IndexError> {
        let mut all = Self::default();
        for table in Table::ALL {
            index.iter(table, &[], &mut |key, value| {
                all.add(table, key, value);
                ControlFlow::Continue(())
            })?;
        }
        Ok(all)
    }

    fn add(&mut self, table: Table, key: &[u8], value: &[u8]) {
        self.rows += 1;
        self.sum = self.sum.wrapping_add(xxh3_64_with_seed(value, xxh3_64(key) ^ table as u64));
    }
}
