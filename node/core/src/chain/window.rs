//! The blocks that one step connects on top of the tip.
//!
//! Their coins have moved, but nothing else has changed, and nothing has left for the store. So they are easy to take back
//! if a witness turns out to be bad. A node that is in sync has windows of one block.

use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::units::Height;

use crate::chain::ids::BlockIds;
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::store::BlockUndo;
use crate::chain::witnesses::{BadWitness, Checks, Unchecked};

/// Inputs to verify after which the window is full: enough to keep many processors busy, few enough to take back.
const WINDOW_INPUTS: usize = 10_000;

/// The same for the size of its blocks, which stay in memory.
const WINDOW_BYTES: usize = 4 << 20;

pub(super) struct Window {
    /// The lowest first.
    blocks: Vec<PendingBlock>,
    bytes: usize,
    checks: Checks,
}

pub(super) struct LoadedBlock {
    pub id: EntryId,
    pub height: Height,
    pub block: Arc<Block>,
    /// Of its transactions.
    pub ids: Arc<BlockIds>,
}

/// A block that waits for the verdict on its witnesses.
pub(super) struct PendingBlock {
    pub loaded: LoadedBlock,
    pub undo: Arc<BlockUndo>,
}

impl Window {
    pub fn new(checks: Checks) -> Self {
        Self { blocks: Vec::new(), bytes: 0, checks }
    }

    pub fn last(&self) -> Option<EntryId> {
        self.blocks.last().map(|pending| pending.loaded.id)
    }

    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    pub fn is_full(&self) -> bool {
        self.checks.inputs() >= WINDOW_INPUTS || self.bytes >= WINDOW_BYTES
    }

    pub fn push(&mut self, pending: PendingBlock) {
        self.bytes += pending.loaded.block.encoded_size();
        self.blocks.push(pending);
    }

    /// Other threads may begin to check them at once.
    pub fn add_witnesses(&mut self, index: &BlockIndex, unchecked: &Unchecked) {
        self.checks.add(index, unchecked);
    }

    /// Waits for all checks. Fails with the first bad witness of the lowest block that has one.
    pub fn verify_witnesses(&mut self) -> Result<(), BadWitness> {
        self.checks.finish()
    }

    /// Removes a block and those above it, and returns them with the highest first.
    pub fn remove_from(&mut self, id: EntryId) -> impl Iterator<Item = PendingBlock> {
        let kept = self.blocks.iter().take_while(|pending| pending.loaded.id != id).count();
        self.blocks.drain(kept..).rev()
    }

    /// The lowest first.
    pub fn into_blocks(self) -> Vec<PendingBlock> {
        self.blocks
    }
}
