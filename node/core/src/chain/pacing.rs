//! When the chain takes its steps (`activate.rs`), and how many at a time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tally_primitives::hash::BlockHash;

use crate::chain::activate::Progress;
use crate::chain::candidates::Candidate;
use crate::chain::error::StoreFault;
use crate::chain::index::EntryId;
use crate::chain::{Activation, Chain, ChainError, TipChange};

/// Coin operations after which [`Chain::activate`] pauses. A thousand blocks may have waited for one missing body, and
/// this limits how much has to be stored at once.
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
        let mut progress = Progress::default();
        while progress.operations < budget && !self.is_held.load(Ordering::Relaxed) && self.activation_pending() {
            self.step_and_repair(&mut progress)?;
        }

        self.candidates.drop_outdone(&self.index, self.active.tip_id());
        Ok(Activation { changes: self.active.changes_since(&self.index, old_tip), rejected: progress.rejected })
    }

    fn step_and_repair(&mut self, progress: &mut Progress) -> Result<(), ChainError> {
        match self.step(progress) {
            Ok(()) => {}
            Err(StoreFault::BodyLost(id)) => {
                self.forget_body(id);
                progress.operations += 1;
            }
            Err(StoreFault::Chain(ChainError::TooDeep { .. })) => return self.stay_above_lost_tip(),
            Err(StoreFault::Chain(error)) => return Err(error),
        }

        self.witnesses.batches_mut().pause_if_caught_up(&self.index, self.active.tip_id());
        Ok(())
    }

    /// While `is_held` is true, [`Chain::activate`] pauses after the block that it is at: the driver sets it when the
    /// node is to stop.
    pub fn hold_on(&mut self, is_held: Arc<AtomicBool>) {
        self.is_held = is_held;
    }

    /// Whether the chain has to move to a better branch: call [`Chain::activate`] when there is time.
    pub fn activation_pending(&self) -> bool {
        self.best_candidate().is_some()
    }

    /// Whether the chain has left this tip for a better one and is at a worse one now: [`Chain::activate`] paused.
    pub(crate) fn is_underway_from(&self, old_tip: &BlockHash) -> bool {
        let old_tip = self.index.find(old_tip).map(|id| Candidate::of(&self.index, id));
        old_tip > Some(Candidate::of(&self.index, self.tip_id())) && self.activation_pending()
    }

    /// How the active chain has changed since this block was its tip.
    pub(crate) fn changes_since(&self, old_tip: &BlockHash) -> TipChange {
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

    pub(super) fn rebuild_candidates(&mut self) {
        self.candidates.rebuild(&self.index, self.active.tip_id());
    }
}
