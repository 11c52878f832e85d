//! Writes the buffer into the index, in one transaction. After a crash the index has all of a flush or nothing of it.

use tally_node_core::chain::store::{BlockUndo, ChainStore, ChangeSet, StoreError};
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::OutPoint;

use super::rows::{BlockWithUndo, Rows};
use crate::damage::Result;
use crate::index::buffer::Flushing;
use crate::index::engine::{IndexBatch, Table};
use crate::index::records;
use crate::{Parts, Store};

impl Store {
    /// Stores a change set without the threads, for tests.
    pub fn apply(&self, changes: &ChangeSet) -> Result<()> {
        self.append(changes)?;
        self.flush()
    }

    /// Overwrites a coin in the index with bytes that fail their checksum, for tests.
    pub fn damage_coin(&self, outpoint: &OutPoint) -> Result<()> {
        let mut batch = IndexBatch::default();
        batch.put(Table::Coins, records::outpoint_key(outpoint), [0xaa; 16]);
        Ok(self.parts.index.engine().commit(&batch)?)
    }

    /// Only one thread may call this at a time.
    pub(super) fn flush(&self) -> Result<()> {
        let Parts { buffer, schedule, files, index, .. } = self.parts.as_ref();

        // The node continues with an empty buffer. Readers still find these changes.
        let Some(Flushing { changes, log }) = buffer.begin_flush() else {
            return Ok(());
        };
        schedule.note_empty_buffer();

        // The files must have the records before the index refers to them.
        files.sync()?;

        let meta = changes.update(index.meta());
        let rows = Rows::of(index, &changes, log, &meta, |hash| self.read_moved_block(hash))?;
        index.commit_described(&rows, meta)?;

        buffer.finish_flush();
        Ok(())
    }

    /// A block that has joined the active chain or left it.
    fn read_moved_block(&self, hash: &BlockHash) -> Result<BlockWithUndo> {
        let block = self.block_once(hash)?.ok_or_else(|| missing("body", hash))?;

        let undo = match block.transactions.len() {
            // A block with nothing but a coinbase spends no coins.
            1 => BlockUndo::default(),
            _ => self.undo(hash)?.ok_or_else(|| missing("undo", hash))?,
        };
        Ok(BlockWithUndo { block, undo })
    }
}

fn missing(part: &str, hash: &BlockHash) -> StoreError {
    StoreError::DamagedNewBlock { what: format!("the {part} of block {hash} is damaged or missing") }
}
