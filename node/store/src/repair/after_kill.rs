//! Adds the records of the flat files that the index does not know: after a crash the newest, and for a new index all.
//! Their blocks then count as stored but not connected.

use std::collections::BTreeMap;

use tally_node_core::chain::store::{BlockStatus, IndexRecord, StoreError};
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use super::lost_records::recall_lost;
use crate::damage::{DamageLog, Result, hit};
use crate::flat::search::ScanReport;
use crate::flat::{BlockFiles, Found, RecordId};
use crate::index::Index;
use crate::index::engine::{IndexBatch, Table};
use crate::index::records::{self, Meta, Rebuilding};

/// Number of writes in one transaction while the block files are searched.
const BATCH_WRITES: usize = 10_000;

/// Adds new records of the flat files to the index, and removes a torn one at the end.
pub fn recover(index: &Index, files: &BlockFiles, damage: &DamageLog) -> Result<ScanReport> {
    hit("recover.before")?;

    let before = index.meta();
    let mut adoption =
        Adoption { index, batch: IndexBatch::default(), adopted: BTreeMap::new(), orphans: BTreeMap::new() };
    let mut report = files.blocks.recover(before.blocks_end, |found: Found| {
        adoption.take_block(&found)?;
        if adoption.batch.len() >= BATCH_WRITES {
            index.commit(std::mem::take(&mut adoption.batch), before.clone())?;
            adoption.adopted.clear();
        }
        Ok::<_, StoreError>(())
    })?;

    let undo = files.undo.recover(before.undo_end, |found: Found| adoption.take_undo(&found))?;
    report.records += undo.records;
    report.damaged_bytes += undo.damaged_bytes;
    report.cut_bytes += undo.cut_bytes;

    let after = Meta { rebuilding: Rebuilding::No, ..index.meta_with_ends(files) };
    if !adoption.batch.is_empty() || *index.read_meta() != after {
        index.commit(adoption.batch, after)?;
    }

    recall_lost(index, files, damage)?;
    hit("recover.after")?;
    Ok(report)
}

/// Records of the flat files on their way into the index.
struct Adoption<'a> {
    index: &'a Index,
    batch: IndexBatch,
    /// Headers in the batch.
    adopted: BTreeMap<BlockHash, IndexRecord>,
    /// Blocks whose parents come later in the files, by parent: a node downloads blocks in any order.
    orphans: BTreeMap<BlockHash, Vec<(BlockHash, Header)>>,
}

impl Adoption<'_> {
    fn header(&self, hash: &BlockHash) -> Result<Option<IndexRecord>> {
        self.adopted.get(hash).map_or_else(|| self.index.header(hash), |record| Ok(Some(record.clone())))
    }

    fn put_header(&mut self, hash: BlockHash, record: IndexRecord) {
        self.batch.put_record(Table::Headers, hash.as_bytes(), &record);
        self.adopted.insert(hash, record);
    }

    /// Adds a new block to the index, and then the blocks that have waited for it as their parent.
    fn take_block(&mut self, found: &Found) -> Result<()> {
        let Some(header) = found.payload.first_chunk().map(Header::from_bytes) else {
            return Ok(());
        };
        let genesis = self.index.read_meta().genesis;
        self.batch.put_record(Table::Places, records::place_key(RecordId::block(&found.hash)), &found.place);
        let mut next = vec![(found.hash, header)];
        while let Some((hash, header)) = next.pop() {
            let known = self.index.header(&hash)?;
            let height = match &known {
                Some(record) => Some(record.height),
                None if hash == genesis => Some(Height::GENESIS),
                None if header.prev_block == genesis => Some(Height::GENESIS.next()),
                None => self.header(&header.prev_block)?.map(|parent| parent.height.next()),
            };
            // A block whose parent never comes is left out: the node downloads it again.
            let Some(height) = height else {
                self.orphans.entry(header.prev_block).or_default().push((hash, header));
                continue;
            };
            let invalid = known.as_ref().is_some_and(|record| record.invalid);
            let stored = known.filter(|record| record.status >= BlockStatus::Stored);
            let record = stored.unwrap_or(IndexRecord { header, height, status: BlockStatus::Stored, invalid });
            self.put_header(hash, record);
            next.extend(self.orphans.remove(&hash).into_iter().flatten());
        }
        Ok(())
    }

    /// Undo data are only written for valid blocks. So a block that has them counts as connected, and its signatures
    /// are not verified again.
    fn take_undo(&mut self, found: &Found) -> Result<()> {
        self.batch.put_record(Table::Places, records::place_key(RecordId::undo(&found.hash)), &found.place);
        if let Some(record) = self.header(&found.hash)?.filter(|record| record.status == BlockStatus::Stored) {
            self.put_header(found.hash, IndexRecord { status: BlockStatus::Connected, ..record });
        }
        Ok(())
    }
}
