//! Speed: signatures in batches, for old blocks. libsecp256k1 verifies all others, and decides about every new payment.
//!
//! Our own curve arithmetic accepts a batch alone. It never refuses one alone: libsecp256k1 then verifies each
//! signature, and its verdict counts. Every batch passes through [`Verifier::run`], and no cache keeps its verdict.
//!
//! # When batches are used
//!
//! A block must be *buried*: on the way to the best header, and at least [`BURIED_BLOCKS`] below it. And batches must
//! be active, as they are when the chain is opened, also for a reindex. They *pause* when the chain has caught up:
//!
//! - **The chain connects a block that is not buried.** Two cases do not show that it has caught up. It may only have
//!   connected what it had stored before a crash. Or the blocks may have overtaken the headers, which come in rounds.
//! - **The peers have nothing to add**: one has our tip, and none claims more work.
//!
//! That the tip is the best header is not enough: this is so after every start, until a peer answers.
//!
//! The chain may only have caught up with a peer that lags. So batches *resume* when the best header descends from the
//! tip and is more than [`RESUME_GAP_BLOCKS`] above it.
//!
//! Batches *end*, whether active or paused, with a [`Disagreement`], a disconnected block or a halt of the node. Then
//! they never resume. With [`Verification::OneByOne`] they never begin.

use std::sync::atomic::{AtomicBool, Ordering};

use tally_primitives::batch::SignatureBatch;
use tally_primitives::hash::BlockHash;
use tally_primitives::spending::Verify;

use crate::chain::Chain;
use crate::chain::index::EntryId;

/// Headers above a block, from which on a batch may accept its signatures.
const BURIED_BLOCKS: u32 = 6;

/// Paused batches resume beyond this many headers above the tip. An attacker must mine them all to reach our arithmetic.
const RESUME_GAP_BLOCKS: u32 = 100;

/// How a node verifies signatures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Verification {
    /// Those of buried blocks in a sync together, with our own arithmetic. All others with libsecp256k1.
    #[default]
    Batches,
    /// With libsecp256k1 only.
    OneByOne,
}

/// A fault of our arithmetic or of the hardware, which the driver logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "batch verification refused signatures that libsecp256k1 accepts; the node continues with libsecp256k1 only. \
     Please report this fault, run `tally node check --rules`, and start the node with --no-batch-verify"
)]
pub struct Disagreement;

/// Shared by all threads that verify signatures for one chain.
#[derive(Debug)]
pub struct Verifier {
    /// Never becomes true again.
    allows_batches: AtomicBool,
    is_paused: AtomicBool,
    has_disagreement: AtomicBool,
    /// Tests replace it with faulty arithmetic.
    is_valid: fn(&SignatureBatch) -> bool,
}

impl Verifier {
    pub fn new(verification: Verification) -> Verifier {
        Verifier {
            allows_batches: AtomicBool::new(verification == Verification::Batches),
            is_paused: AtomicBool::new(false),
            has_disagreement: AtomicBool::new(false),
            is_valid: SignatureBatch::is_valid,
        }
    }

    /// Returns the verdict that `check` has with [`Verify::Now`].
    pub fn run<V: PartialEq>(&self, check: impl Fn(&mut Verify<'_>) -> V) -> V {
        if !self.uses_batches() {
            return check(&mut Verify::Now);
        }

        let mut batch = SignatureBatch::default();
        let verdict_if_valid = check(&mut Verify::Later(&mut batch));
        if (self.is_valid)(&batch) {
            return verdict_if_valid;
        }

        let verdict = check(&mut Verify::Now);
        if verdict == verdict_if_valid && batch.is_valid_one_by_one() {
            // Arithmetic that refuses good signatures might also accept wrong ones.
            self.allows_batches.store(false, Ordering::Relaxed);
            self.has_disagreement.store(true, Ordering::Relaxed);
        }
        verdict
    }

    fn uses_batches(&self) -> bool {
        self.allows_batches.load(Ordering::Relaxed) && !self.is_paused.load(Ordering::Relaxed)
    }

    /// Reports a disagreement once.
    pub fn take_disagreement(&self) -> Option<Disagreement> {
        self.has_disagreement.swap(false, Ordering::Relaxed).then_some(Disagreement)
    }
}

/// What the chain needs to know to find the end of a sync.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    /// A block has arrived since the chain was opened.
    pub has_received_block: bool,
    /// The last header of a full round, after which the peer probably has more.
    round_end: Option<BlockHash>,
}

impl Chain {
    /// Whether a batch may accept the signatures of a block that is being connected.
    pub(super) fn may_batch(&self, id: EntryId) -> bool {
        self.uses_batches() && self.is_buried(id)
    }

    pub(crate) fn uses_batches(&self) -> bool {
        self.verifier.uses_batches()
    }

    /// Nothing turns batches on again.
    pub(crate) fn end_batches(&mut self) {
        self.verifier.allows_batches.store(false, Ordering::Relaxed);
    }

    pub(crate) fn pause_batches(&mut self) {
        self.verifier.is_paused.store(true, Ordering::Relaxed);
    }

    /// To be called before blocks are connected.
    pub(super) fn resume_batches_if_behind(&mut self) {
        let is_paused = &self.verifier.is_paused;
        if is_paused.load(Ordering::Relaxed) && self.depth_of(self.tip_id()) > Some(RESUME_GAP_BLOCKS) {
            is_paused.store(false, Ordering::Relaxed);
        }
    }

    /// To be called after blocks were connected.
    pub(super) fn pause_batches_if_caught_up(&mut self) {
        let awaits_headers = self.sync_state.round_end == Some(self.best_header_hash());
        if self.sync_state.has_received_block && !awaits_headers && !self.is_buried(self.tip_id()) {
            self.pause_batches();
        }
    }

    /// A full message of headers ended with `last`. This counts only far from the tip: otherwise a peer could prolong
    /// a sync forever, by announcing each new block at the end of a full message.
    pub(crate) fn expect_headers_after(&mut self, last: BlockHash) {
        if self.is_far_behind() && last == self.best_header_hash() {
            self.sync_state.round_end = Some(last);
        }
    }

    fn is_buried(&self, id: EntryId) -> bool {
        self.depth_of(id) >= Some(BURIED_BLOCKS)
    }

    /// How far the best header is above a block; `None` if it does not descend from the block.
    fn depth_of(&self, id: EntryId) -> Option<u32> {
        let best = self.index.best_header();
        let height = self.index.get(id).height;
        let depth = self.index.get(best).height.get().saturating_sub(height.get());
        (self.index.ancestor(best, height) == Some(id)).then_some(depth)
    }
}

#[cfg(test)]
mod tests;
