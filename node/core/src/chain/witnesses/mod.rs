//! Which witnesses of a block the chain checks, and how.
//!
//! Witnesses (IN-04 to IN-07) take most of the time, so the chain skips those that it has found good before: all of a
//! block that was connected once, and those in its `cache`. It also skips those up to the block that the operator
//! assumes valid. Of these shortcuts, only the last can change a verdict.
//!
//! The others are `unchecked`. `checks` spreads them over all processors, and `ahead` over several turns of the node.

mod ahead;
mod cache;
mod checks;
mod unchecked;

use std::sync::{Arc, Mutex, MutexGuard};

use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::units::Height;

use crate::chain::connect::spent_at;
use crate::chain::ids::BlockIds;
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::signatures::{Batches, Verification};
use crate::chain::store::{BlockStatus, BlockUndo};

pub(super) use self::ahead::Ahead;
pub(super) use self::cache::VerifiedCache;
pub(super) use self::checks::Checks;
pub(super) use self::unchecked::{BadWitness, Unchecked};

pub(super) struct Witnesses {
    /// Behind a lock, since the mempool verifies while it shares the chain.
    cache: Mutex<VerifiedCache>,
    batches: Batches,
    ahead: Option<Ahead>,
    /// The operator vouches for the witnesses of this block and of those below it.
    assumed_valid: Option<BlockHash>,
}

impl Witnesses {
    pub fn new(verification: Verification) -> Self {
        Self { cache: Mutex::default(), batches: Batches::new(verification), ahead: None, assumed_valid: None }
    }

    /// Whether the chain checks any witnesses of this block.
    pub fn need_checks(&self, index: &BlockIndex, id: EntryId) -> bool {
        index.get(id).status < BlockStatus::Connected && !self.is_assumed_valid(index, id)
    }

    pub fn assume_valid(&mut self, hash: BlockHash) {
        self.assumed_valid = Some(hash);
    }

    fn is_assumed_valid(&self, index: &BlockIndex, id: EntryId) -> bool {
        let vouched = self.assumed_valid.and_then(|hash| index.find(&hash));
        vouched.is_some_and(|vouched| index.leads_to(id, vouched))
    }

    /// The indexes of a block's transactions that are not in the cache.
    pub fn uncached(&self, ids: &BlockIds, undo: &BlockUndo, height: Height) -> Vec<usize> {
        let cache = self.cache();
        let is_cached = |index: usize| cache.is_good(&ids.wtxids[index], spent_at(undo, index), height);

        // The coinbase spends nothing.
        (1..ids.wtxids.len()).filter(|index| !is_cached(*index)).collect()
    }

    pub fn cache(&self) -> MutexGuard<'_, VerifiedCache> {
        lock(&self.cache)
    }

    /// For the blocks that are about to be connected on top of `tip`.
    pub fn begin_checks(&mut self, index: &BlockIndex, tip: EntryId) -> Checks {
        self.batches.resume_if_behind(index, tip);
        Checks::new(Arc::clone(self.batches.verifier()))
    }

    pub fn batches(&self) -> &Batches {
        &self.batches
    }

    pub fn batches_mut(&mut self) -> &mut Batches {
        &mut self.batches
    }

    /// What was checked ahead, if it is about this block. Anything else is dropped.
    pub fn take_ahead(&mut self, id: EntryId) -> Option<Ahead> {
        self.ahead.take().filter(|ahead| ahead.id() == id)
    }

    /// Checks one more part, and keeps the result for [`Witnesses::take_ahead`]. True while parts are left.
    pub fn check_ahead(&mut self, ahead: Option<Ahead>) -> bool {
        self.ahead = ahead.and_then(|ahead| ahead.check_part(&mut self.cache()));
        self.ahead.as_ref().is_some_and(Ahead::has_more)
    }
}
