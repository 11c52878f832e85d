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

pub(crate) type Result<T, E = StoreError> = std::result::Result<T, E>;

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

/// Why the store or its chain cannot continue.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct Failure {
    pub cause: HaltCause,
    pub reason: String,
}

impl From<ChainError> for Failure {
    fn from(error: ChainError) -> Self {
        Self { cause: HaltCause::of(&error), reason: error.to_string() }
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        ChainError::Store(error).into()
    }
}
