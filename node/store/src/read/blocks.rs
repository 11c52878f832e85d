//! Reads blocks and undo data from the flat files. The write buffer or the index knows where each record is.

use std::path::PathBuf;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use tally_node_core::chain::store::{BlockUndo, ChainStore};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::Store;
use crate::damage::{Result, damaged};
use crate::directory::BLOCKS_DIRECTORY;
use crate::flat::{FlatError, Kind, MAX_PAYLOAD_SIZE, Place, RecordId};

impl Store {
    /// A block that will not be asked for again soon, and so does not replace a recent one in memory.
    pub fn block_once(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        if let Some(block) = self.parts.recent.block(hash) {
            return Ok(Some(block));
        }

        Ok(self.read_record(RecordId::block(hash))?.map(Arc::new))
    }

    pub(crate) fn read_undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        self.read_record(RecordId::undo(hash))
    }

    /// The undo data of a block that was just read. The next call for the same block does not decode it again.
    pub fn recent_undo(&self, hash: &BlockHash) -> Result<Option<Arc<BlockUndo>>> {
        let recent = &self.parts.recent;
        if let Some(undo) = recent.undo(hash) {
            return Ok(Some(undo));
        }

        Ok(self.undo(hash)?.map(Arc::new).inspect(|undo| recent.add_undo(hash, undo)))
    }

    fn read_record<T: DeserializeOwned>(&self, record: RecordId) -> Result<Option<T>> {
        let Some(payload) = self.read_payload(record)? else {
            return Ok(None);
        };

        encode::decode(&payload, MAX_PAYLOAD_SIZE).map(Some).map_err(|error| {
            let what = if record.kind == Kind::Block { "block" } else { "undo" };
            damaged(&format!("the {what} of {} does not decode: {error}", record.hash))
        })
    }

    /// A damaged record counts as missing: the node downloads the block again.
    fn read_payload(&self, record: RecordId) -> Result<Option<Vec<u8>>> {
        let Some(place) = self.place(record)? else {
            return Ok(None);
        };

        match self.parts.files.read(record, &place) {
            Ok(payload) => Ok(Some(payload)),
            // The file was pruned in the meantime. That is not damage.
            Err(_) if self.is_pruned_away(record.kind, place.file)? => Ok(None),
            Err(error @ FlatError::Damaged { .. }) => {
                tracing::warn!(%error, hash = %record.hash, "treating a damaged record as missing");
                self.damage().note_lost(record);
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }

    fn is_pruned_away(&self, kind: Kind, file: u32) -> Result<bool> {
        let first = self.parts.files.of(kind).numbers()?.first().copied();
        Ok(self.prune_target().is_some() && first.is_some_and(|first| file < first))
    }
}

/// The places of records in the flat files.
impl Store {
    pub(crate) fn place(&self, record: RecordId) -> Result<Option<Place>> {
        match self.parts.buffer.place(record) {
            Some(place) => Ok(Some(place)),
            None => self.parts.index.place(record),
        }
    }

    /// False if the record must be appended, because it is missing or known to be damaged.
    pub(crate) fn has_record(&self, record: RecordId) -> Result<bool> {
        Ok(!self.damage().is_lost(record) && self.place(record)?.is_some())
    }

    /// The file that should have a record, or its directory if the index does not know the file.
    pub fn file_of(&self, record: RecordId) -> PathBuf {
        match self.place(record) {
            Ok(Some(place)) => self.parts.files.of(record.kind).path(place.file),
            _ => self.directory().join(BLOCKS_DIRECTORY),
        }
    }
}

/// The range of stored blocks. Pruning and a snapshot shorten it.
impl Store {
    /// The height from which all blocks of the chain are stored, with their undo data.
    pub fn blocks_from(&self) -> Height {
        self.parts.index.read_meta().blocks_from
    }

    /// Where the histories of addresses begin, if not at the genesis block. Pruning keeps them, but a snapshot has none.
    pub fn history_from(&self) -> Option<Height> {
        self.parts.index.read_meta().snapshot.map(|base| base.height.next())
    }

    /// Whether old blocks are missing or will be deleted, so that peers must not ask for them.
    pub fn lacks_history(&self) -> bool {
        self.prune_target().is_some() || self.blocks_from() > Height::GENESIS
    }

    /// Whether the store is pruned, or was in an earlier run: deleted blocks do not come back without `--prune`.
    pub fn is_pruned(&self) -> bool {
        let meta = self.parts.index.read_meta();

        // A node that began with a snapshot never had the blocks below it.
        let first = meta.snapshot.map_or(Height::GENESIS, |base| base.height.next());
        self.prune_target().is_some() || meta.blocks_from > first
    }
}
