//! What the chain does about a damaged store. With a sound store, nothing here changes a result.
//!
//! The node downloads a lost body again. Until then an active block without its body or its undo data cannot be
//! disconnected, so the chain stays on the best branch that has this block. When the body is back, all branches compete
//! again.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_consensus::block::check_block_with;
use tally_consensus::error::RuleError;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::store::BlockStatus;
use crate::chain::{Chain, ChainError, Position};

/// What the chain knows about damage in its store.
#[derive(Default)]
pub(super) struct Damage {
    /// The tip on which the store was audited last.
    audited: Option<BlockHash>,
    /// Active blocks whose bodies are lost.
    lost: BTreeSet<BlockHash>,
}

/// A branch with more work is stored, and the chain cannot move there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockedReorg {
    /// The active block whose body or undo data the store has lost.
    pub block: Position,
    /// The height of the last block that both branches have.
    pub fork: Height,
}

impl Chain {
    /// Fails if the store may be the reason why a block breaks a rule.
    pub(super) fn rule_out_damage(&mut self, id: EntryId, error: &RuleError) -> Result<(), ChainError> {
        // An older version may have connected a block that a newer rule forbids. Any other block stays valid.
        let entry = self.index.get(id);
        if entry.status == BlockStatus::Connected && error.rule_id().change().is_none() {
            return Err(ChainError::NoLongerValid { hash: entry.hash, error: Box::new(error.clone()) });
        }
        self.audit_before_blaming()
    }

    /// Has the store read through all coins before a block is marked invalid because of them: a disk that has lost a
    /// coin must not make the node refuse an honest block forever. This happens once for each tip, so an attacker who
    /// wants to keep the store busy pays with the work of a block each time.
    pub(crate) fn audit_before_blaming(&mut self) -> Result<(), ChainError> {
        let tip = self.tip().hash;
        if self.damage.audited != Some(tip) {
            self.store.audit()?;
            self.damage.audited = Some(tip);
        }
        Ok(())
    }

    /// Notes that the store cannot read a body any more. If it is not on the active chain, it counts as not stored.
    pub fn body_lost(&mut self, hash: &BlockHash) {
        let Some(id) = self.index.find(hash) else {
            return;
        };
        if self.index.get(id).status < BlockStatus::Stored || self.writes.body(hash).is_some() {
            return;
        }

        if *hash == self.genesis {
            self.writes.add_body(*hash, Arc::new(self.params.genesis()));
        } else if self.is_active(hash) {
            self.damage.lost.insert(*hash);
        } else {
            self.forget_body(id);
        }
    }

    /// For a block that is not active. The node then fetches it like any missing body.
    pub(super) fn forget_body(&mut self, id: EntryId) {
        self.index.set_body_lost(id);
        self.writes.touch(id);
        self.rebuild_candidates();
    }

    pub fn lost_bodies(&self) -> &BTreeSet<BlockHash> {
        &self.damage.lost
    }

    pub fn is_lost(&self, hash: &BlockHash) -> bool {
        self.damage.lost.contains(hash)
    }

    pub(crate) fn restore_body(&mut self, id: EntryId, block: Arc<Block>, ids: &BlockIds) -> Result<(), ChainError> {
        let entry = self.index.get(id);
        let hash = entry.hash;
        check_block_with(&block, &ids.wtxids, entry.height).map_err(|error| ChainError::Rule { hash, error })?;
        self.damage.lost.remove(&hash);
        self.writes.add_body(hash, block);

        // The store may need the block to make lost undo data again.
        self.flush();
        self.unblock_reorg(id);
        Ok(())
    }

    /// The reorganisation that waits for a lost block, if there is one.
    pub fn blocked_reorg(&self) -> Option<BlockedReorg> {
        let lost = self.index.get(self.candidates.reorg_floor()?);
        let is_usable = |id: &EntryId| self.index.get(*id).linked && !self.index.get(*id).is_invalid();
        let has_more_work = |id: &EntryId| self.index.get(*id).work > self.tip().work;

        let branches = self.index.leaves().iter().map(|leaf| self.index.ancestry(*leaf));
        let better = branches.filter_map(|branch| branch.take_while(has_more_work).find(is_usable));
        let best = better.max_by_key(|id| self.index.get(*id).work)?;
        if self.candidates.is_reachable(&self.index, best) {
            return None;
        }

        let fork = self.index.get(self.index.fork(best, self.tip_id())).height;
        Some(BlockedReorg { block: Position { hash: lost.hash, height: lost.height }, fork })
    }

    /// The store has lost what disconnecting the tip needs. So the tip stays, and only its descendants are candidates.
    pub(super) fn stay_above_lost_tip(&mut self) -> Result<(), ChainError> {
        let hash = self.tip().hash;
        if self.block(&hash)?.is_none() {
            self.body_lost(&hash);
        }
        self.candidates.set_reorg_floor(Some(self.tip_id()));
        self.rebuild_candidates();

        // A driver may rebuild its store from the better branch.
        self.flush();
        Ok(())
    }

    /// Tries the reorganisation again if this block was in its way. A store makes lost undo data from other blocks, so
    /// the last lost block counts too.
    fn unblock_reorg(&mut self, restored: EntryId) {
        if self.candidates.reorg_floor().is_some_and(|floor| floor == restored || self.damage.lost.is_empty()) {
            self.candidates.set_reorg_floor(None);
            self.rebuild_candidates();
        }
    }
}
