//! What has been found wrong with an open store.
//!
//! Appending, flushing and reading repair nothing. They note what they see in the [`DamageLog`], on whichever thread
//! they run. The driver takes the reports after every step, and starts the repair.

use std::collections::BTreeSet;
use std::io;
use std::sync::Mutex;

use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::StoreError;
use tally_node_core::node::HaltCause;
use tally_primitives::sync::lock;

use super::flat::{Kind, RecordId};
use crate::system::failpoint;

pub type Result<T, E = StoreError> = std::result::Result<T, E>;

/// The error for stored data that contradict each other.
pub(crate) fn damaged(what: &str) -> StoreError {
    StoreError::Damaged { what: what.to_owned() }
}

/// A point at which a test can end the process.
pub(crate) fn hit(point: &'static str) -> Result<()> {
    failpoint::hit(point).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => StoreError::Damaged { what: format!("a test's damage at {point}") },
        _ => StoreError::Io { action: format!("pass {point}"), reason: error.to_string() },
    })
}

#[derive(Default)]
pub struct DamageLog(Mutex<Reports>);

#[derive(Default)]
struct Reports {
    /// Damaged blocks and undo data. They count as missing, and are appended again when they come back.
    lost: BTreeSet<RecordId>,
    /// Lost records that the driver has not taken yet.
    for_driver: Vec<RecordId>,
    /// Lost records that the index does not list yet.
    unsaved: Vec<RecordId>,
    suspicion: Option<String>,
    first_failure: Option<Failure>,
}

/// Records of the flat files.
impl DamageLog {
    pub(crate) fn note_lost(&self, record: RecordId) {
        let mut reports = lock(&self.0);
        if reports.lost.insert(record) {
            reports.for_driver.push(record);
            reports.unsaved.push(record);
        }
    }

    pub(crate) fn note_appended(&self, records: impl Iterator<Item = RecordId>) {
        let reports = &mut *lock(&self.0);

        let mut has_restored_block = false;
        for record in records {
            has_restored_block |= reports.lost.remove(&record) && record.kind == Kind::Block;
        }

        // Undo data are made from blocks, so they get another try when all blocks are back.
        if has_restored_block && reports.lost.iter().all(|record| record.kind == Kind::Undo) {
            reports.for_driver.extend(&reports.lost);
        }
    }

    pub(crate) fn is_lost(&self, record: RecordId) -> bool {
        lock(&self.0).lost.contains(&record)
    }

    pub(crate) fn lost(&self) -> BTreeSet<RecordId> {
        lock(&self.0).lost.clone()
    }

    /// The records that the driver must replace, since the last call.
    pub fn take_lost(&self) -> Vec<RecordId> {
        std::mem::take(&mut lock(&self.0).for_driver)
    }

    /// The records that the next commit must list, so that their repair continues after a restart.
    pub(crate) fn take_unsaved(&self) -> Vec<RecordId> {
        std::mem::take(&mut lock(&self.0).unsaved)
    }
}

/// The index.
impl DamageLog {
    /// Reports a contradiction. The driver then checks the whole index, and has it rebuilt if it is damaged.
    pub fn suspect(&self, what: &str) {
        lock(&self.0).suspicion.get_or_insert_with(|| what.to_owned());
    }

    /// The first report of a contradiction since the last call.
    pub fn take_suspicion(&self) -> Option<String> {
        lock(&self.0).suspicion.take()
    }
}

/// Failures. An error reaches the driver through the core, which only tells damage from a refusal. `StoreError` belongs
/// to a stable library, and cannot gain variants. So the log keeps the cause of the first failure.
impl DamageLog {
    pub(crate) fn note_failure(&self, failure: Failure) {
        lock(&self.0).first_failure.get_or_insert(failure);
    }

    /// The failure behind the one that a caller has seen.
    pub fn explain(&self, seen: impl Into<Failure>) -> Failure {
        let seen = seen.into();
        let first = lock(&self.0).first_failure.clone();
        first.filter(|_| seen.cause != Cause::ReorgTooDeep).unwrap_or(seen)
    }

    /// After a check has found no damage, an earlier failed read explains nothing.
    pub fn forget_failed_reads(&self) {
        lock(&self.0).first_failure.take_if(|failure| failure.cause == Cause::Unexplained);
    }
}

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
            ChainError::Store(StoreError::Damaged { .. })
            | ChainError::Inconsistent { .. }
            | ChainError::NoLongerValid { .. } => Cause::Damaged,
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
