//! Pruning deletes the oldest files of blocks and undo data, until the rest is small enough.
//!
//! Two things are never deleted: blocks that a reorganisation of [`KEPT_BLOCKS`] would need, and files with blocks that
//! are not in the index yet, because after a crash they must be connected again. The index forgets the blocks before
//! their file is deleted. A crash in between leaves a file that is deleted later.

use std::collections::BTreeMap;

use tally_primitives::sync::lock;
use tally_primitives::units::Height;

use crate::store::flat::{Kind, Place};
use crate::store::index::engine::{IndexBatch, Table};
use crate::store::index::records::{self, Rebuilding};
use crate::store::{Inner, Result, Store};

/// Number of blocks below the tip that are always kept. An honest network has no deeper reorganisations.
pub const KEPT_BLOCKS: u32 = 288;

/// The highest block of each closed file, which does not change any more.
pub type FileHeights = BTreeMap<(Kind, u32), Height>;

impl Store {
    /// Deletes old files until the rest fits the target, if there is one. Only the thread that flushes the index may
    /// call this, right after a flush.
    pub fn prune(&self) -> Result<()> {
        let inner = self.inner.as_ref();
        let Some(target) = inner.prune_target else {
            return Ok(());
        };
        while inner.blocks.bytes()?.saturating_add(inner.undo.bytes()?) > target {
            let Some(oldest) = inner.oldest_to_go()? else {
                break;
            };
            inner.delete_file(oldest)?;
        }
        Ok(())
    }

    /// Whether old blocks are missing or will be deleted, so that peers must not ask for them.
    pub fn lacks_history(&self) -> bool {
        self.inner.prune_target.is_some() || self.blocks_from() > Height::GENESIS
    }

    /// Whether the store is pruned, or was in an earlier run: deleted blocks do not come back without `--prune`.
    pub fn is_pruned(&self) -> bool {
        let meta = self.inner.read_meta();
        // A node that began with a snapshot never had the blocks below it.
        let first = meta.snapshot.map_or(Height::GENESIS, |base| base.height.next());
        self.inner.prune_target.is_some() || meta.blocks_from > first
    }

    /// The height from which all blocks of the chain are stored, with their undo data.
    pub fn blocks_from(&self) -> Height {
        self.inner.read_meta().blocks_from
    }

    /// Where the histories of addresses begin, if not at the genesis block. Pruning keeps them, but a snapshot has none.
    pub fn history_from(&self) -> Option<Height> {
        self.inner.read_meta().snapshot.map(|base| base.height.next())
    }

    pub fn prune_target(&self) -> Option<u64> {
        self.inner.prune_target
    }
}

impl Inner {
    /// The file with the deepest blocks and the highest of them, if all of them may be deleted.
    fn oldest_to_go(&self) -> Result<Option<(Height, Kind, u32)>> {
        let meta = self.read_meta().clone();
        let tip = meta.tip.map(|tip| self.header(&tip)).transpose()?.flatten();
        let lowest_kept = tip.and_then(|tip| tip.height.checked_sub_blocks(KEPT_BLOCKS));
        let Some(lowest_kept) = lowest_kept.filter(|_| meta.rebuilding == Rebuilding::No) else {
            return Ok(None);
        };
        let mut oldest = None;
        for (kind, end) in [(Kind::Block, meta.blocks_end), (Kind::Undo, meta.undo_end)] {
            let Some(number) = self.files(kind).numbers()?.first().copied().filter(|number| *number < end.file) else {
                continue;
            };
            let highest = self.highest_in(kind, number)?.unwrap_or(Height::GENESIS);
            if highest < lowest_kept {
                oldest = oldest.into_iter().chain([(highest, kind, number)]).min();
            }
        }
        Ok(oldest)
    }

    pub fn is_pruned_away(&self, kind: Kind, number: u32) -> Result<bool> {
        let first = self.files(kind).numbers()?.first().copied();
        Ok(self.prune_target.is_some() && first.is_some_and(|first| number < first))
    }

    fn highest_in(&self, kind: Kind, number: u32) -> Result<Option<Height>> {
        if let Some(known) = lock(&self.file_heights).get(&(kind, number)) {
            return Ok(Some(*known));
        }
        let mut highest = None;
        for hash in self.files(kind).hashes(number)? {
            highest = highest.max(self.header(&hash)?.map(|record| record.height));
        }
        // `None` if the index knows none of its blocks yet.
        if let Some(highest) = highest {
            lock(&self.file_heights).insert((kind, number), highest);
        }
        Ok(highest)
    }

    fn delete_file(&self, (highest, kind, number): (Height, Kind, u32)) -> Result<()> {
        let mut batch = IndexBatch::default();
        for hash in self.files(kind).hashes(number)? {
            let key = records::place_key(kind, &hash);
            let place: Option<Place> = self.read(Table::Places, &key)?;
            // A block that was damaged here and came back is in another file.
            if place.is_some_and(|place| place.file == number) {
                batch.remove(Table::Places, key);
            }
        }

        let mut meta = self.read_meta().clone();
        // A block without its undo data cannot be verified, shown in full or taken off the chain.
        meta.blocks_from = meta.blocks_from.max(highest.next());
        self.commit(batch, meta)?;

        // A client may have asked for one of the deleted blocks.
        lock(&self.recent).clear();
        self.files(kind).remove(number)?;
        lock(&self.file_heights).remove(&(kind, number));
        tracing::info!(file = kind.file_name(number), height = highest.get(), "pruned: blocks up to this height");
        Ok(())
    }
}

#[cfg(test)]
mod tests;
