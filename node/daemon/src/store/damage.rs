//! Why an open store has failed.
//!
//! An error reaches the driver through the core, which only tells damage from a refusal. So the store itself keeps the
//! cause of its first failure. `StoreError` belongs to a stable library, and cannot gain a variant for it.

use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::StoreError;
use tally_node_core::node::HaltCause;
use tally_primitives::sync::lock;

use super::index::engine::IndexError;
use super::{Inner, Store};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The system refused, for example because the disk is full. That says nothing about the files.
    Refused,
    /// A panic, or an error that damage may cause. Only reading the whole index can tell.
    Unexplained,
    Damaged,
    /// A block or its undo data were damaged on their way into the index. The index is sound, and ends before them.
    DamagedNewBlock,
    /// A reorg needs a record that the flat files have lost. The index is sound.
    BlockedReorg,
    /// A better chain forks below the blocks that the store has kept.
    ReorgTooDeep,
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct Failure {
    pub cause: Cause,
    pub reason: String,
}

impl From<HaltCause> for Cause {
    fn from(cause: HaltCause) -> Self {
        match cause {
            HaltCause::Refused => Self::Refused,
            HaltCause::Damaged => Self::Damaged,
            HaltCause::ReorgTooDeep => Self::ReorgTooDeep,
        }
    }
}

impl From<ChainError> for Failure {
    fn from(error: ChainError) -> Self {
        let cause = match error {
            ChainError::Store(StoreError::Damaged { .. }) | ChainError::Inconsistent { .. } => Cause::Damaged,
            ChainError::ReorgTooDeep { .. } => Cause::ReorgTooDeep,
            _ => Cause::Refused,
        };
        Self { cause, reason: error.to_string() }
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        ChainError::Store(error).into()
    }
}

impl Store {
    /// The failure behind the one that a caller has seen.
    pub fn explain(&self, seen: impl Into<Failure>) -> Failure {
        let seen = seen.into();
        let first = lock(&self.inner.first_failure).clone();
        first.filter(|_| seen.cause != Cause::ReorgTooDeep).unwrap_or(seen)
    }

    /// After a check has found no damage, an earlier failed read explains nothing.
    pub fn forget_failed_reads(&self) {
        lock(&self.inner.first_failure).take_if(|failure| failure.cause == Cause::Unexplained);
    }
}

impl Inner {
    pub(super) fn note_failure(&self, failure: Failure) {
        lock(&self.first_failure).get_or_insert(failure);
    }

    /// Every error of the open engine passes here.
    pub(super) fn engine_failed(&self, error: IndexError) -> StoreError {
        if matches!(error, IndexError::Unexplained { .. }) {
            self.note_failure(Failure { cause: Cause::Unexplained, reason: error.to_string() });
        }
        error.into()
    }
}
