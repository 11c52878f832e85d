//! Decides whether an unexplained failure, such as a panic of the engine, comes from damage.
//!
//! It does only if the index fails again after it is opened again, while the same engine can write and read a new index
//! beside it. Then the files are the only difference. Otherwise the node stops, and keeps the index.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_primitives::units::Height;

use super::{OpenError, StoreConfig, Unusable, open_as_left, problem_of, write_mark};
use crate::store::Store;
use crate::store::directory::{INDEX_DIRECTORY, TRIAL_DIRECTORY, prepare};
use crate::store::index::{Engine, IndexBatch, IndexError, Table, UNEXPLAINED};
use crate::store::validate::block_that_breaks_a_rule;

/// The text of a failure that may or may not come from damage, without a claim that it does. `None` if the cause is
/// known.
pub fn unexplained(failure: &str) -> Option<String> {
    let claim = StoreError::Damaged { what: String::new() }.to_string();
    failure.contains(UNEXPLAINED).then(|| failure.replace(&claim, ""))
}

impl Store {
    /// The text of a failure of this store, if only [`Store::examine`] may call it damage.
    pub fn doubt(&self, failure: &str) -> Option<String> {
        // The rules may have changed since the block was connected. Then a new index helps, but needs all blocks.
        let is_irreplaceable = self.blocks_from() > Height::GENESIS;
        if is_irreplaceable && block_that_breaks_a_rule(failure).is_some() {
            return Some(failure.replace("the store is inconsistent: ", ""));
        }
        unexplained(failure)
    }

    /// Opens a closed store, and reads its whole index. Returns the damage, if there is any.
    pub fn examine(config: &StoreConfig) -> Result<Option<String>, OpenError> {
        let lock = Arc::new(prepare(config)?);
        let check = || -> Result<(), Unusable> {
            let store = open_as_left(config, &lock)?.store;
            store.check_index().map_err(OpenError::Store)?;
            Ok(())
        };
        problem_of(config, confirmed(config, check))
    }

    /// The same, and marks a damaged index: the next start rebuilds it.
    pub fn mark_if_damaged(config: &StoreConfig) -> Result<Option<String>, OpenError> {
        let damage = Self::examine(config)?;
        if let Some(reason) = &damage {
            let path = config.directory.clone();
            write_mark(&path, reason).map_err(|source| OpenError::Io { action: "write to", path, source })?;
        }
        Ok(damage)
    }
}

/// Runs `attempt`, which opens the index itself. If the result is [`Unusable::Bad`], there is evidence for it.
pub(super) fn confirmed<T>(config: &StoreConfig, attempt: impl Fn() -> Result<T, Unusable>) -> Result<T, Unusable> {
    match attempt() {
        Err(Unusable::Bad(reason)) if reason.contains(UNEXPLAINED) => {}
        outcome => return outcome,
    }

    let outcome = attempt();
    if matches!(outcome, Err(Unusable::Bad(_))) {
        require_working_engine(config).map_err(Unusable::Refused)?;
    }
    outcome
}

/// Fails unless the engine of the index works in the data directory.
fn require_working_engine(config: &StoreConfig) -> Result<(), OpenError> {
    let found = Engine::found_in(&config.directory.join(INDEX_DIRECTORY));
    let engine = found.unwrap_or_else(|| Engine::default_in(&config.directory));
    let path = config.directory.join(TRIAL_DIRECTORY);

    // A killed process may have left one.
    if let Err(source) = fs::remove_dir_all(&path)
        && source.kind() != ErrorKind::NotFound
    {
        return Err(OpenError::Io { action: "remove", path, source });
    }

    let outcome = write_and_read(engine, &path);
    // If it stays, it does no harm.
    let _ = fs::remove_dir_all(&path);
    outcome.map_err(|source| OpenError::EngineFails { engine, source })
}

fn write_and_read(engine: Engine, path: &Path) -> Result<(), IndexError> {
    const KEY: &[u8] = b"trial";

    let mut batch = IndexBatch::default();
    batch.put(Table::Meta, KEY, KEY);
    engine.open(path)?.commit(&batch)?;

    let index = engine.open(path)?;
    index.verify()?;
    match index.get(Table::Meta, KEY)? {
        Some(value) if value == KEY => Ok(()),
        _ => Err(IndexError::Engine { reason: "it has lost a record".to_owned() }),
    }
}
