//! Reads what connecting or disconnecting a block needs: its body, its coins, its undo data.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tally_primitives::block::Block;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Height;

use crate::chain::connect::{Below, coin_operations};
use crate::chain::error::{ConnectError, StoreFault};
use crate::chain::index::EntryId;
use crate::chain::store::{BlockUndo, MAX_COIN_OPERATIONS, StoreError};
use crate::chain::window::{LoadedBlock, Window};
use crate::chain::{Chain, ChainError};

impl Chain {
    /// The block above those of the window, on the way to `target`. `None` if the window ends here.
    pub(super) fn load_next(&mut self, window: &Window, target: EntryId) -> Option<Result<LoadedBlock, ConnectError>> {
        // Thousands of blocks that spend little go together: a node that is to stop does not wait for them.
        if window.is_full() || (!window.is_empty() && self.is_held.load(Ordering::Relaxed)) {
            return None;
        }

        let parent = window.last().unwrap_or(self.tip_id());
        let id = self.index.ancestor(target, self.index.get(parent).height.next())?;
        let block = match self.load_body(id) {
            Ok(block) => block,
            Err(fault) => return Some(Err(ConnectError::Store(fault))),
        };

        if self.is_change_set_full_for(&block) {
            // The store must not get blocks whose witnesses may still be bad.
            if !window.is_empty() {
                return None;
            }
            self.seal();
        }
        Some(Ok(self.with_ids(id, block)))
    }

    pub(super) fn load_body(&self, id: EntryId) -> Result<Arc<Block>, StoreFault> {
        match self.block(&self.index.get(id).hash) {
            Ok(Some(block)) => Ok(block),
            Ok(None) | Err(ChainError::Store(StoreError::Damaged { .. })) => Err(StoreFault::BodyLost(id)),
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn with_ids(&self, id: EntryId, block: Arc<Block>) -> LoadedBlock {
        let entry = self.index.get(id);
        LoadedBlock { id, height: entry.height, ids: self.block_ids(&entry.hash, &block), block }
    }

    /// Whether the changes so far must be sealed before this block's coins move.
    pub(super) fn is_change_set_full_for(&self, block: &Block) -> bool {
        let dirty = self.coins.dirty_len();
        dirty > 0 && dirty + coin_operations(block) > MAX_COIN_OPERATIONS
    }

    /// Looks up what `connect_block` needs to know. All coins are read together, since a disk can look for many at the
    /// same time.
    pub(super) fn look_below(&self, block: &Block, height: Height) -> Result<Below, ChainError> {
        let inputs = block.transactions.iter().flat_map(|transaction| &transaction.inputs);
        let outpoints: Vec<OutPoint> = inputs.map(|input| input.outpoint).collect();
        let coins = self.coins.get_to_spend(&*self.store, &outpoints)?;

        let commits = block.transactions.first().and_then(FilterCommitment::of_coinbase).is_some();
        let parent = self.index.find(&block.header.prev_block).filter(|_| commits);
        let filter_commitment = parent.map(|parent| self.filter_commitment_above(parent)).transpose()?.flatten();

        Ok(Below { context: self.input_context(height), coins, filter_commitment })
    }

    /// As [`Chain::body_and_undo`] for the tip. The error tells a pruned block from a lost one.
    pub(super) fn load_tip_and_undo(&self) -> Result<(Arc<Block>, Arc<BlockUndo>), ChainError> {
        let tip = self.tip();
        self.body_and_undo(&tip.hash, tip.height).map_err(|error| match error {
            ChainError::Inconsistent { .. } if tip.height < self.store.first_kept_height() => {
                ChainError::ReorgTooDeep { height: tip.height.get() }
            }
            ChainError::Inconsistent { .. } if self.store.can_disconnect(&tip.hash) == Ok(false) => {
                ChainError::TooDeep { hash: tip.hash, height: tip.height.get() }
            }
            other => other,
        })
    }

    /// A connected block with the coins that it spent.
    pub(super) fn body_and_undo(
        &self,
        hash: &BlockHash,
        height: Height,
    ) -> Result<(Arc<Block>, Arc<BlockUndo>), ChainError> {
        let wrong = |what: &str| ChainError::Inconsistent { what: format!("block {hash}: {what}") };
        if height == Height::GENESIS {
            return Err(wrong("genesis cannot be disconnected"));
        }
        let block = self.block(hash)?.ok_or_else(|| wrong("its body is missing"))?;
        let undo = self.undo(hash)?.ok_or_else(|| wrong("its undo data is missing"))?;
        let inputs = block.transactions.iter().filter(|transaction| !transaction.is_coinbase()).map(|t| t.inputs.len());
        let fits = inputs.eq(undo.spent.iter().map(Vec::len));
        if fits { Ok((block, undo)) } else { Err(wrong("its undo data does not fit")) }
    }
}
