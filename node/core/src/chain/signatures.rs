//! Speed: signatures in batches. Every batch of the node passes through [`Verifier::run`].
//!
//! Our own curve arithmetic accepts a batch alone. It never refuses one alone: libsecp256k1 then verifies each
//! signature, and its verdict counts.

use std::sync::atomic::{AtomicBool, Ordering};

use tally_primitives::batch::SignatureBatch;
use tally_primitives::spending::Verify;

/// How a node verifies signatures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Verification {
    /// Many together, with our own arithmetic.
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
    uses_batches: AtomicBool,
    has_disagreement: AtomicBool,
}

impl Verifier {
    pub fn new(verification: Verification) -> Verifier {
        Verifier {
            uses_batches: AtomicBool::new(verification == Verification::Batches),
            has_disagreement: AtomicBool::new(false),
        }
    }

    /// Returns the verdict that `check` has with [`Verify::Now`].
    pub fn run<V: PartialEq>(&self, check: impl Fn(&mut Verify<'_>) -> V) -> V {
        self.run_with(SignatureBatch::is_valid, check)
    }

    /// Tests pass faulty arithmetic as `is_valid`.
    fn run_with<V: PartialEq>(&self, is_valid: fn(&SignatureBatch) -> bool, check: impl Fn(&mut Verify<'_>) -> V) -> V {
        if !self.uses_batches.load(Ordering::Relaxed) {
            return check(&mut Verify::Now);
        }

        let mut batch = SignatureBatch::default();
        let verdict_if_valid = check(&mut Verify::Later(&mut batch));
        if is_valid(&batch) {
            return verdict_if_valid;
        }

        let verdict = check(&mut Verify::Now);
        if verdict == verdict_if_valid && batch.is_valid_one_by_one() {
            // Arithmetic that refuses good signatures might also accept wrong ones.
            self.uses_batches.store(false, Ordering::Relaxed);
            self.has_disagreement.store(true, Ordering::Relaxed);
        }
        verdict
    }

    /// Reports a disagreement once.
    pub fn take_disagreement(&self) -> Option<Disagreement> {
        self.has_disagreement.swap(false, Ordering::Relaxed).then_some(Disagreement)
    }
}

#[cfg(test)]
mod tests;
