//! Pruning deletes the oldest files of blocks and undo data, until the rest is small enough.
//!
//! Two things are never deleted: blocks that a reorganisation of [`KEPT_BLOCKS`] would need, and files with blocks that
//! are not in the index yet, because after a crash they must be connected again. The index forgets the blocks before
//! their file is deleted. A crash in between leaves a file that is deleted later.

use std::collections::BTreeMap;

use tally_primitives::units::Height;

use crate::Store;
use crate::damage::Result;
use crate::flat::{BlockFiles, Kind, Place, RecordId};
use crate::index::Index;
use crate::index::engine::{IndexBatch, Table};
use crate::index::records::{self, Rebuilding};
use crate::read::recent::RecentBlocks;

/// Number of blocks below the tip that are always kept. An honest network has no deeper reorganisations.
pub const KEPT_BLOCKS: u32 = 288;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FileId {
    kind: Kind,
    number: u32,
}

/// A file that may be deleted. The file with the oldest blocks sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct OldFile {
    highest_block: Height,
    id: FileId,
}

/// Belongs to the thread that flushes the index, because no other thread may commit while that one runs.
pub(crate) struct Pruner<'a> {
    /// Maximum size of the flat files in bytes.
    target: Option<u64>,
    files: &'a BlockFiles,
    index: &'a Index,
    recent: &'a RecentBlocks,
    /// The highest block of each closed file, which does not change any more.
    heights: BTreeMap<FileId, Height>,
}

impl<'a> Pruner<'a> {
    pub fn new(store: &'a Store) -> Self {
        Self {
            target: store.prune_target(),
            files: &store.parts.files,
            index: &store.parts.index,
            recent: &store.parts.recent,
            heights: BTreeMap::new(),
        }
    }

    /// Deletes old files until the rest fits the target, if there is one. Call it right after a flush.
    pub fn prune(&mut self) -> Result<()> {
        let Some(target) = self.target else {
            return Ok(());
        };

        while self.files.blocks.bytes()?.saturating_add(self.files.undo.bytes()?) > target {
            let Some(oldest) = self.find_oldest()? else {
                break;
            };
            self.delete(oldest)?;
        }
        Ok(())
    }

    fn find_oldest(&mut self) -> Result<Option<OldFile>> {
        let meta = self.index.meta();
        let tip = meta.tip.map(|tip| self.index.header(&tip)).transpose()?.flatten();
        let lowest_kept = tip.and_then(|tip| tip.height.checked_sub_blocks(KEPT_BLOCKS));
        let Some(lowest_kept) = lowest_kept.filter(|_| meta.rebuilding == Rebuilding::No) else {
            return Ok(None);
        };

        let mut old_files = Vec::new();
        for (kind, end) in [(Kind::Block, meta.blocks_end), (Kind::Undo, meta.undo_end)] {
            let first = self.files.of(kind).numbers()?.first().copied();
            let Some(number) = first.filter(|number| *number < end.file) else {
                continue;
            };

            let id = FileId { kind, number };
            let highest_block = self.highest_in(id)?.unwrap_or(Height::GENESIS);
            if highest_block < lowest_kept {
                old_files.push(OldFile { highest_block, id });
            }
        }
        Ok(old_files.into_iter().min())
    }

    /// `None` if the index knows none of its blocks yet.
    fn highest_in(&mut self, file: FileId) -> Result<Option<Height>> {
        if let Some(known) = self.heights.get(&file) {
            return Ok(Some(*known));
        }

        let mut highest = None;
        for hash in self.files.of(file.kind).hashes(file.number)? {
            highest = highest.max(self.index.header(&hash)?.map(|record| record.height));
        }

        if let Some(highest) = highest {
            self.heights.insert(file, highest);
        }
        Ok(highest)
    }

    fn delete(&mut self, file: OldFile) -> Result<()> {
        let FileId { kind, number } = file.id;

        let mut batch = IndexBatch::default();
        for hash in self.files.of(kind).hashes(number)? {
            let key = records::place_key(RecordId { kind, hash });
            let place: Option<Place> = self.index.read(Table::Places, &key)?;
            // A block that was damaged here and came back is in another file.
            if place.is_some_and(|place| place.file == number) {
                batch.remove(Table::Places, key);
            }
        }

        let mut meta = self.index.meta();
        // A block without its undo data cannot be verified, shown in full or taken off the chain.
        meta.blocks_from = meta.blocks_from.max(file.highest_block.next());
        self.index.commit(batch, meta)?;

        // A client may have asked for one of the deleted blocks.
        self.recent.clear();
        self.files.of(kind).remove(number)?;
        self.heights.remove(&file.id);

        let height = file.highest_block.get();
        tracing::info!(file = kind.file_name(number), height, "pruned: blocks up to this height");
        Ok(())
    }
}

#[cfg(test)]
mod tests;
