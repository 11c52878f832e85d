//! Appends the blocks and undo data of a change set to the flat files, and adds everything else to the write buffer.
//! Afterwards the blocks survive a kill of this process, but not yet a power cut.

use std::sync::Arc;

use tally_node_core::chain::store::{BlockUndo, ChangeSet};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;

use crate::Store;
use crate::damage::Result;
use crate::flat::{PlacedRecord, RecordId};

impl Store {
    pub(super) fn append(&self, changes: &ChangeSet) -> Result<()> {
        let mut appended = Vec::new();
        for (hash, block) in &changes.blocks {
            appended.push(self.append_block(hash, block)?);
        }
        for (hash, undo) in &changes.undo {
            appended.extend(self.append_undo(hash, undo)?);
        }

        self.damage().note_appended(appended.iter().map(|appended| appended.record));
        self.parts.buffer.add(changes, &appended, self.parts.files.ends());
        Ok(())
    }

    pub(crate) fn append_block(&self, hash: &BlockHash, block: &Arc<Block>) -> Result<PlacedRecord> {
        let appended = self.parts.files.append(RecordId::block(hash), &encode::encode(block.as_ref()))?;
        self.parts.recent.add_block(*hash, block);
        Ok(appended)
    }

    /// `None` if the files have them already, because the block was connected before.
    fn append_undo(&self, hash: &BlockHash, undo: &BlockUndo) -> Result<Option<PlacedRecord>> {
        let record = RecordId::undo(hash);
        if self.has_record(record)? {
            return Ok(None);
        }

        Ok(Some(self.parts.files.append(record, &encode::encode(undo))?))
    }
}
