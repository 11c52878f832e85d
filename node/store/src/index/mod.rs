//! The index: tables of coins, headers and addresses. It is derived from the blocks.
//!
//! | module | what |
//! |---|---|
//! | [`engine`] | the databases that can keep the tables, as bytes |
//! | [`records`] | the meaning of those bytes: keys, values and checksums |
//! | `buffer` | the changes that are only in memory until the next flush |

pub(crate) mod buffer;
pub mod engine;
pub mod records;

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use tally_node_core::chain::store::{IndexRecord, StoreError};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use self::engine::{IndexBatch, IndexError, IndexStore, Range, Table, Visitor, Writes, end_of};
use self::records::{Content, META_KEY, Meta, TAG_KEY_KEY, TagKey};
use super::damage::{DamageLog, Result, hit};
use super::flat::{BlockFiles, Place, RecordId};

/// An open index, as of its last commit.
pub(crate) struct Index {
    engine: Box<dyn IndexStore>,
    tag_key: TagKey,
    /// Write-locked during a commit, so that a reader of several records can see one state.
    meta: RwLock<Meta>,
    damage: Arc<DamageLog>,
    /// Whether the engine has failed for an unknown reason since the last successful check. It may be half changed, so
    /// later errors on any thread prove neither damage nor a refusal.
    is_in_doubt: AtomicBool,
}

impl Index {
    pub fn new(engine: Box<dyn IndexStore>, tag_key: TagKey, meta: Meta, damage: Arc<DamageLog>) -> Self {
        Self { engine, tag_key, meta: RwLock::new(meta), damage, is_in_doubt: AtomicBool::new(false) }
    }

    /// Errors of calls to it do not put the index in doubt.
    pub fn engine(&self) -> &dyn IndexStore {
        self.engine.as_ref()
    }

    pub fn tag_key(&self) -> &TagKey {
        &self.tag_key
    }

    pub fn meta(&self) -> Meta {
        self.read_meta().clone()
    }

    /// The description for a commit that refers to all records that the flat files have now.
    pub fn meta_with_ends(&self, files: &BlockFiles) -> Meta {
        let ends = files.ends();
        self.meta().with_ends(ends)
    }

    /// No commit begins while the guard exists.
    pub fn read_meta(&self) -> RwLockReadGuard<'_, Meta> {
        self.meta.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Relaxed)
    }

    pub fn clear_doubt(&self) {
        self.is_in_doubt.store(false, Ordering::Relaxed);
    }

    fn engine_failed(&self, error: IndexError) -> StoreError {
        match error {
            IndexError::Unexplained { .. } => {
                self.is_in_doubt.store(true, Ordering::Relaxed);
                error.into()
            }
            IndexError::Stopped { reason } if self.is_in_doubt() => IndexError::Unexplained { reason }.into(),
            error => error.into(),
        }
    }
}

/// Reading.
impl Index {
    pub fn read<T: Content>(&self, table: Table, key: &[u8]) -> Result<Option<T>> {
        let value = self.engine.get(table, key).map_err(|error| self.engine_failed(error))?;
        value.map(|value| records::open(table, key, &value)).transpose()
    }

    pub fn header(&self, hash: &BlockHash) -> Result<Option<IndexRecord>> {
        self.read(Table::Headers, hash.as_bytes())
    }

    /// Where the flat files have a record.
    pub fn place(&self, record: RecordId) -> Result<Option<Place>> {
        self.read(Table::Places, &records::place_key(record))
    }

    /// The block at a height of the active chain.
    pub fn active(&self, height: Height) -> Result<Option<BlockHash>> {
        self.read(Table::Active, &records::height_key(height))
    }

    /// The height of a block of the active chain; `None` for other blocks.
    pub fn active_height(&self, hash: &BlockHash) -> Result<Option<Height>> {
        let Some(IndexRecord { height, .. }) = self.header(hash)? else {
            return Ok(None);
        };
        Ok((self.active(height)? == Some(*hash)).then_some(height))
    }

    /// Visits the keys and values of a range, without comparing their checksums.
    pub fn walk_bytes(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        self.engine.range(table, range, visit).map_err(|error| self.engine_failed(error))
    }

    /// Visits the decoded records of a range as long as `visit` returns true.
    pub fn walk<T: Content>(
        &self,
        table: Table,
        range: Range<'_>,
        mut visit: impl FnMut(&[u8], T) -> Result<bool>,
    ) -> Result<()> {
        let mut outcome = Ok(true);
        self.walk_bytes(table, range, &mut |key, value| {
            outcome = records::open(table, key, value).and_then(|content| visit(key, content));
            if let Ok(true) = outcome { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        outcome.map(drop)
    }

    /// Visits all decoded records of a table whose keys begin with `prefix`.
    pub fn for_each<T: Content>(
        &self,
        table: Table,
        prefix: &[u8],
        mut visit: impl FnMut(&[u8], T) -> Result<()>,
    ) -> Result<()> {
        let end = end_of(prefix);
        self.walk(table, Range::of_prefix(prefix, &end), |key, content| visit(key, content).map(|()| true))
    }

    /// Checks everything that the engine itself can check.
    pub fn verify(&self) -> Result<()> {
        self.engine.verify().map_err(|error| self.engine_failed(error))
    }
}

/// Writing.
impl Index {
    /// Writes a batch and the new description in one transaction.
    pub fn commit(&self, mut batch: IndexBatch, meta: Meta) -> Result<()> {
        self.describe(&mut batch, &meta);
        batch.sort();
        self.commit_described(&batch, meta)
    }

    /// Adds the description of the index, which every commit has, and the records that were lost since the last one.
    pub fn describe(&self, batch: &mut IndexBatch, meta: &Meta) {
        batch.put_record(Table::Meta, META_KEY, meta);
        batch.put_record(Table::Meta, TAG_KEY_KEY, &self.tag_key);

        for record in self.damage.take_unsaved() {
            batch.put_record(Table::Meta, records::lost_key(record), &());
        }
    }

    /// `writes` must be sorted, and include what [`Index::describe`] adds.
    pub fn commit_described(&self, writes: &dyn Writes, meta: Meta) -> Result<()> {
        let mut current = self.meta.write().unwrap_or_else(PoisonError::into_inner);

        hit("index.commit.before")?;
        self.engine.commit(writes).map_err(|error| self.engine_failed(error))?;
        hit("index.commit.after")?;

        *current = meta;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
