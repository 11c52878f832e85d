//! Blocks and undo data that the flat files have lost. The index lists them, so their repair survives a restart.

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use super::check::read_bodies;
use crate::damage::{DamageLog, Result};
use crate::flat::{BlockFiles, FlatError, Kind, RecordId};
use crate::index::engine::{IndexBatch, Table};
use crate::index::{Index, records};

pub struct DroppedRecords {
    /// The number of records that stay.
    pub sound: u64,
    /// Why each of the others was dropped.
    pub errors: Vec<FlatError>,
}

/// Reads every record of the flat files, and removes the damaged ones from the index. The next start finds them missing,
/// and repairs them.
pub fn drop_damaged(
    index: &Index,
    files: &BlockFiles,
    damage: &DamageLog,
    mut progress: impl FnMut(u64, u64),
) -> Result<DroppedRecords> {
    let mut batch = IndexBatch::default();
    let mut errors = Vec::new();

    let total = read_bodies(index, files, &mut progress, &mut |record, error| {
        if !matches!(error, FlatError::Damaged { .. }) {
            return Err(error.into());
        }

        damage.note_lost(record);
        batch.remove(Table::Places, records::place_key(record));
        errors.push(error);
        Ok(())
    })?;

    if !errors.is_empty() {
        index.commit(batch, index.meta_with_ends(files))?;
    }
    Ok(DroppedRecords { sound: total - errors.len() as u64, errors })
}

/// Reads every record of the flat files, and reports the damaged ones to the driver. The index keeps their places, in
/// case their file comes back.
pub fn report_damaged(index: &Index, files: &BlockFiles, damage: &DamageLog) -> Result<()> {
    let read = read_bodies(index, files, &mut |_, _| (), &mut |record, error| match error {
        FlatError::Damaged { .. } => {
            damage.note_lost(record);
            Ok(())
        }
        error => Err(error.into()),
    });
    read.map(drop)
}

/// Blocks of the active chain that the files are known to lack, lowest first.
pub fn missing_blocks(index: &Index, damage: &DamageLog) -> Result<Vec<(Height, BlockHash)>> {
    let mut missing = Vec::new();
    for RecordId { kind, hash } in damage.lost() {
        if kind == Kind::Block {
            missing.extend(index.active_height(&hash)?.map(|height| (height, hash)));
        }
    }

    missing.sort_unstable();
    Ok(missing)
}

/// Reports the records that an earlier run has found damaged, and forgets those that have come back.
pub(super) fn recall_lost(index: &Index, files: &BlockFiles, damage: &DamageLog) -> Result<()> {
    let mut saved = Vec::new();
    index.for_each(Table::Meta, records::LOST_PREFIX, |key, (): ()| {
        saved.extend(key.strip_prefix(records::LOST_PREFIX).and_then(records::record_of));
        Ok(())
    })?;

    let mut forgotten = IndexBatch::default();
    for record in saved {
        if is_still_lost(index, files, record)? {
            damage.note_lost(record);
        } else {
            forgotten.remove(Table::Meta, records::lost_key(record));
        }
    }

    if forgotten.is_empty() { Ok(()) } else { index.commit(forgotten, index.meta_with_ends(files)) }
}

/// A record that pruning would have deleted is not missed.
fn is_still_lost(index: &Index, files: &BlockFiles, record: RecordId) -> Result<bool> {
    let blocks_from = index.read_meta().blocks_from;
    if index.header(&record.hash)?.is_none_or(|header| header.height < blocks_from) {
        return Ok(false);
    }

    match index.place(record)?.map(|place| files.read(record, &place)) {
        Some(Ok(_)) => Ok(false),
        None | Some(Err(FlatError::Damaged { .. })) => Ok(true),
        Some(Err(error)) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests;
