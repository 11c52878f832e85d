//! Moving to the best chain: the valid one with the most work.
//!
//! Usually the new block is on top of the tip and is connected. If another branch has more work now, this is a
//! **reorganisation**: the node disconnects blocks down to the fork, and connects those of the better branch. If one of
//! them is bad, the best valid chain wins, which may be the old one.
//!
//! This goes step by step. Each step disconnects the tip or connects some blocks, and everything is consistent between
//! steps. So a reorganisation of any depth needs little memory, and the node can do other things in between.
//!
//! The step that connects is `connect_toward` in `speed.rs`. It calls `connect_block` for each block, then
//! `make_tip` here. If a block breaks a rule, it marks the block invalid.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::chain::candidates::Candidate;
use crate::chain::connect::{coin_operations, disconnect_block};
use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::store::{BlockStatus, BlockUndo, MAX_COIN_OPERATIONS};
use crate::chain::{Activation, Chain, ChainError, TipChange};

/// Coin operations after which [`Chain::activate`] pauses. When the body comes that a thousand stored blocks have waited
/// for, this limits how much has to be stored at once.
pub const ACTIVATION_BUDGET: usize = 200_000;

impl Chain {
    /// Moves to the valid chain with the most work. Call it again while [`Chain::activation_pending`]: it pauses after
    /// [`ACTIVATION_BUDGET`] coin operations.
    ///
    /// # Errors
    /// Those of the store; the chain is then somewhere on its way, and consistent.
    pub fn activate(&mut self) -> Result<Activation, ChainError> {
        self.activate_within(ACTIVATION_BUDGET, self.tip_id())
    }

    /// As [`Chain::activate`], with another budget; the changes are counted from `old_tip`.
    pub(crate) fn activate_within(&mut self, budget: usize, old_tip: EntryId) -> Result<Activation, ChainError> {
        let mut rejected = Vec::new();
        let mut operations = 0;
        while operations < budget
            && !self.is_held.load(Ordering::Relaxed)
            && let Some(best) = self.best_candidate()
        {
            let is_on_the_way = self.index.ancestor(best, self.tip().height) == Some(self.tip_id());
            // `connect_toward` calls `connect_block` and `make_tip`, for several blocks at once if they are there.
            operations += if is_on_the_way {
                self.connect_toward(best, &mut rejected)?
            } else {
                self.disconnect_tip_unless_lost()?
            };
        }
        self.candidates.drop_outdone(&self.index, self.active.tip_id());
        Ok(Activation { changes: self.active.changes_since(&self.index, old_tip), rejected })
    }

    /// Commits a block that obeys every rule: it is the new tip, and what has to be stored of it leaves with the next
    /// change set.
    pub(super) fn make_tip(&mut self, id: EntryId, undo: Arc<BlockUndo>, ids: Arc<BlockIds>) {
        let entry = self.index.get(id);
        let hash = entry.hash;
        if entry.status < BlockStatus::Connected {
            self.writes.add_undo(hash, undo);
            self.index.set_connected(id);
            self.writes.touch(id);
        }
        self.active.push(&self.index, id);
        self.catching_up.note_block(&self.index, id);
        self.writes.connected(hash);
        self.writes.add_ids(hash, ids);
    }

    /// Takes the tip off the chain; returns the number of coin operations.
    pub(super) fn disconnect_tip(&mut self) -> Result<usize, ChainError> {
        let id = self.tip_id();
        let (hash, height) = (self.index.get(id).hash, self.index.get(id).height);
        let (block, undo) = self.body_and_undo(&hash, height).map_err(|error| match error {
            ChainError::Inconsistent { .. } if height < self.store.first_kept_height() => {
                ChainError::ReorgTooDeep { height: height.get() }
            }
            ChainError::Inconsistent { .. } if self.store.can_disconnect(&hash) == Ok(false) => {
                ChainError::TooDeep { hash, height: height.get() }
            }
            other => other,
        })?;

        let operations = coin_operations(&block);
        self.make_room(operations);
        self.coins.apply(&disconnect_block(&block, &self.block_ids(&hash, &block), &undo, height));
        self.active.pop(&self.index);
        self.candidates.note_disconnected(id);
        self.end_batches();
        self.writes.disconnected(hash);
        Ok(operations)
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

    /// Seals what waits to be stored if the next block would make the change set too large.
    pub(super) fn make_room(&mut self, operations: usize) {
        let dirty = self.coins.dirty_len();
        if dirty > 0 && dirty + operations > MAX_COIN_OPERATIONS {
            self.seal();
        }
    }

    /// While `is_held` is true, [`Chain::activate`] pauses after the block that it is at: the driver sets it when the
    /// node is to stop.
    pub fn hold_on(&mut self, is_held: Arc<AtomicBool>) {
        self.is_held = is_held;
    }

    /// Whether a better chain is stored than the active one: call [`Chain::activate`] when there is time.
    pub fn activation_pending(&self) -> bool {
        self.best_candidate().is_some()
    }

    /// Whether the chain has left this tip for a better one and is at a worse one now: [`Chain::activate`] paused.
    pub fn is_underway_from(&self, old_tip: &BlockHash) -> bool {
        let old_tip = self.index.find(old_tip).map(|id| Candidate::of(&self.index, id));
        old_tip > Some(Candidate::of(&self.index, self.tip_id())) && self.activation_pending()
    }

    /// How the active chain has changed since this block was its tip.
    pub fn changes_since(&self, old_tip: &BlockHash) -> TipChange {
        self.index.find(old_tip).map_or_else(TipChange::default, |id| self.active.changes_since(&self.index, id))
    }

    /// The best candidate, also while the node delays the reorg to it.
    pub(crate) fn best_stored(&self) -> Option<EntryId> {
        self.candidates.best_even_if_delayed(&self.index, self.tip_id())
    }

    pub(super) fn best_candidate(&self) -> Option<EntryId> {
        self.candidates.best(&self.index, self.tip_id())
    }

    pub(crate) fn set_delayed(&mut self, candidate: Option<EntryId>) {
        self.candidates.set_delayed(candidate);
    }

    /// The block to connect next, if its witnesses are to be checked.
    pub(super) fn next_to_verify(&self) -> Option<EntryId> {
        let next = self.index.ancestor(self.best_candidate()?, self.tip().height.next())?;
        let is_next = self.index.parent(next) == Some(self.tip_id());
        let is_new = self.index.get(next).status < BlockStatus::Connected;
        (is_next && is_new && !self.is_assumed_valid(next)).then_some(next)
    }

    pub(super) fn rebuild_candidates(&mut self) {
        self.candidates.rebuild(&self.index, self.active.tip_id());
    }
}
