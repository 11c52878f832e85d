//! Converts an index of version 4. Its rows by address begin with the whole lock, and its history has amounts of eight
//! bytes. Every new row follows from an old one, so pruned nodes and those from a snapshot need no blocks.
//!
//! The rows are copied into a new index, which is closed, opened again, and compared with what was written. Only then does
//! it [replace](replacement) the old one.

use std::io;
use std::ops::ControlFlow;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tally_node_core::chain::store::StoreError;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_process::system::free_bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::error::OpenError;
use super::moves::replacement;
use crate::Store;
use crate::damage::damaged;
use crate::directory::names::replacement::{COPIED, COPYING};
use crate::directory::{INDEX_DIRECTORY, tree};
use crate::index::engine::{Engine, IndexBatch, IndexError, IndexStore, Table, Writes};
use crate::index::records::{self, HistoryRow, INDEX_VERSION, META_KEY, Meta, OLD_VERSION, TAG_KEY_KEY, TagKey};

/// Bytes of keys and values in one commit.
const BATCH_BYTES: usize = 16 << 20;

/// The progress is reported after this many rows.
const PROGRESS_STEP: u64 = 10_000;

/// Receives the name of a step, the number of rows that are done, and that of all.
pub type Progress<'a> = &'a dyn Fn(&'static str, u64, u64);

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

/// Replaces the index of `old`, which `engine` has opened. No other handle of that store may exist.
pub fn migrate(old: Store, engine: Engine, progress: Progress<'_>) -> Result<(), OpenError> {
    let directory = &old.directory().to_owned();
    tracing::info!(from = OLD_VERSION, to = INDEX_VERSION, "converting the index to its new format");

    let index = directory.join(INDEX_DIRECTORY);
    let migrated = copy(&index, engine, old.parts.index.engine(), progress).and_then(|()| {
        drop(old);
        Ok(replacement::advance(&index, COPYING, COPIED)?)
    });

    // After a failure, this frees the space of the copy.
    let finished = replacement::finish_in(directory);
    match migrated {
        Ok(()) => finished,
        Err(Failure::Old(error)) => Err(error.into()),
        Err(Failure::New(reason)) => Err(OpenError::Migration { directory: directory.clone(), reason }),
    }
}

fn copy(index: &Path, engine: Engine, old: &dyn IndexStore, progress: Progress<'_>) -> Result<(), Failure> {
    check_space(index, engine)?;
    let total = count_rows(old).map_err(|error| Failure::Old(error.into()))?;

    let open = || engine.open(&index.join(COPYING)).map_err(new_index_failed);
    let tag_key = TagKey::random().map_err(|error| Failure::New(error.to_string()))?;
    let mut copy = NewIndex { index: open()?, tag_key, batch: IndexBatch::default(), written: RowSum::default() };
    copy.batch.put_record(Table::Meta, TAG_KEY_KEY, &tag_key);
    let mut rows = RowCounter { done: 0, report: &|done| progress("converting the index", done, total) };
    for table in Table::ALL {
        copy.add_table(old, table, &mut rows)?;
    }
    copy.commit()?;

    let written = copy.written;
    drop(copy);
    let report = |done| progress("checking the converted index", done, written.rows);
    let found = RowSum::of(open()?.as_ref(), &report).map_err(new_index_failed)?;
    if found != written {
        let reason = format!("the copy differs: {} rows were written, and {} are read", written.rows, found.rows);
        return Err(Failure::New(reason));
    }
    Ok(())
}

fn count_rows(index: &dyn IndexStore) -> Result<u64, IndexError> {
    let mut rows = 0;
    for table in Table::ALL {
        index.iter(table, &[], &mut |_, _| {
            rows += 1;
            ControlFlow::Continue(())
        })?;
    }
    Ok(rows)
}

/// The new index is smaller than the old one, but an engine needs room to merge.
fn check_space(index: &Path, engine: Engine) -> Result<(), Failure> {
    let needed = tree::total_bytes(&engine.entries_in(index)?);
    match free_bytes(index) {
        Some(free) if free < needed => Err(Failure::New(format!(
            "that needs {} MB of free space, and the disk has {} MB",
            needed.div_ceil(1_000_000),
            free / 1_000_000
        ))),
        _ => Ok(()),
    }
}

struct RowCounter<'a> {
    done: u64,
    report: &'a dyn Fn(u64),
}

impl RowCounter<'_> {
    fn count(&mut self) {
        if self.done.is_multiple_of(PROGRESS_STEP) {
            (self.report)(self.done);
        }
        self.done += 1;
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
    fn add_table(&mut self, old: &dyn IndexStore, table: Table, rows: &mut RowCounter<'_>) -> Result<(), Failure> {
        let mut outcome = Ok(());
        let walked = old.iter(table, &[], &mut |key, value| {
            rows.count();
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
    fn of(index: &dyn IndexStore, report: &dyn Fn(u64)) -> Result<Self, IndexError> {
        let mut rows = RowCounter { done: 0, report };
        let mut all = Self::default();
        for table in Table::ALL {
            index.iter(table, &[], &mut |key, value| {
                rows.count();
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
