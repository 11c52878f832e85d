//! Repair: a reorganisation that meets a block which the store has lost.
//!
//! Without its body and its undo data, a block cannot be disconnected. So the chain stays on the best branch that has this
//! block, and the node asks its peers for the body. When that is back, all branches compete again.

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::chain::index::EntryId;
use crate::chain::{Chain, ChainError, Position};

/// A branch with more work is stored, and the chain cannot move there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct BlockedReorg {
    /// The active block whose body or undo data the store has lost.
    pub block: Position,
    /// The height of the last block that both branches have.
    pub fork: Height,
}

impl Chain {
    /// The reorganisation that waits for a lost block, if there is one.
    pub fn blocked_reorg(&self) -> Option<BlockedReorg> {
        let lost = self.index.get(self.reorg_floor?);
        let is_usable = |id: &EntryId| self.index.get(*id).linked && !self.index.get(*id).is_invalid();
        let has_more_work = |id: &EntryId| self.index.get(*id).work > self.tip.work;

        let branches = self.index.leaves().iter().map(|leaf| self.index.ancestry(*leaf));
        let better = branches.filter_map(|branch| branch.take_while(has_more_work).find(is_usable));
        let best = better.max_by_key(|id| self.index.get(*id).work).filter(|id| !self.is_reachable(*id))?;

        let fork = self.index.get(self.index.fork(best, self.tip_id())).height;
        Some(BlockedReorg { block: Position { hash: lost.hash, height: lost.height }, fork })
    }

    /// Whether the chain can move to this block without disconnecting a lost one.
    pub(super) fn is_reachable(&self, id: EntryId) -> bool {
        self.reorg_floor.is_none_or(|floor| self.index.ancestor(id, self.index.get(floor).height) == Some(floor))
    }

    /// As [`Chain::disconnect_tip`]. If the store has lost the tip, it stays, and only its descendants are candidates.
    pub(super) fn disconnect_tip_unless_lost(&mut self) -> Result<usize, ChainError> {
        let hash = match self.disconnect_tip() {
            Err(ChainError::TooDeep { hash, .. }) => hash,
            outcome => return outcome,
        };

        if self.block(&hash)?.is_none() {
            self.body_lost(&hash);
        }
        self.reorg_floor = Some(self.tip_id());
        self.rebuild_candidates();

        // A driver may rebuild its store from the better branch.
        self.flush();
        Ok(0)
    }

    /// Tries the reorganisation again if this block was in its way. A store makes lost undo data from other blocks, so
    /// the last lost block counts too.
    pub(super) fn unblock_reorg(&mut self, restored: &BlockHash) {
        if self.reorg_floor.take_if(|floor| self.index.get(*floor).hash == *restored || self.lost.is_empty()).is_some()
        {
            self.rebuild_candidates();
        }
    }
}
