//! Signatures in batches, for old blocks. libsecp256k1 verifies all others, and decides about every new payment.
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

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tally_primitives::arithmetic::batch::SignatureBatch;
use tally_primitives::spending::Verify;

use crate::chain::index::{BlockIndex, EntryId};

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

    /// Whether a batch may accept the signatures of a block that is being connected.
    pub(super) fn may_batch(&self, index: &BlockIndex, id: EntryId) -> bool {
        self.uses_batches() && is_buried(index, id)
    }

    fn uses_batches(&self) -> bool {
        self.allows_batches.load(Ordering::Relaxed) && !self.is_paused.load(Ordering::Relaxed)
    }

    /// Reports a disagreement once.
    pub fn take_disagreement(&self) -> Option<Disagreement> {
        self.has_disagreement.swap(false, Ordering::Relaxed).then_some(Disagreement)
    }
}

/// Pauses, resumes and ends the batches of one chain.
#[derive(Debug)]
pub(super) struct Batches {
    verifier: Arc<Verifier>,
    /// A block has arrived since the chain was opened.
    has_received_block: bool,
    /// The last header of a full round, after which the peer probably has more.
    round_end: Option<EntryId>,
}

impl Batches {
    pub fn new(verification: Verification) -> Self {
        Self { verifier: Arc::new(Verifier::new(verification)), has_received_block: false, round_end: None }
    }

    pub fn verifier(&self) -> &Arc<Verifier> {
        &self.verifier
    }

    pub fn are_active(&self) -> bool {
        self.verifier.uses_batches()
    }

    /// Nothing turns batches on again.
    pub fn end(&mut self) {
        self.verifier.allows_batches.store(false, Ordering::Relaxed);
    }

    pub fn pause(&mut self) {
        self.verifier.is_paused.store(true, Ordering::Relaxed);
    }

    /// To be called before blocks are connected.
    pub fn resume_if_behind(&mut self, index: &BlockIndex, tip: EntryId) {
        let is_paused = &self.verifier.is_paused;
        if is_paused.load(Ordering::Relaxed) && depth_of(index, tip) > Some(RESUME_GAP_BLOCKS) {
            is_paused.store(false, Ordering::Relaxed);
        }
    }

    /// To be called after blocks were connected or rejected: a bad block may take the best header with it.
    pub fn pause_if_caught_up(&mut self, index: &BlockIndex, tip: EntryId) {
        let awaits_headers = self.round_end == Some(index.best_header());
        if self.has_received_block && !awaits_headers && !is_buried(index, tip) {
            self.pause();
        }
    }

    pub fn note_received_block(&mut self) {
        self.has_received_block = true;
    }

    pub fn note_round_end(&mut self, header: EntryId) {
        self.round_end = Some(header);
    }
}

fn is_buried(index: &BlockIndex, id: EntryId) -> bool {
    depth_of(index, id) >= Some(BURIED_BLOCKS)
}

/// How far the best header is above a block; `None` if it does not descend from the block.
fn depth_of(index: &BlockIndex, id: EntryId) -> Option<u32> {
    let best = index.best_header();
    index.leads_to(id, best).then(|| index.get(best).height.get() - index.get(id).height.get())
}

#[cfg(test)]
mod tests;
