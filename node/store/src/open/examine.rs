//! Finds out what is wrong with an index, without changing one that the block files cannot replace.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_process::files::FileLock;

use super::closed_store::{engine_of_index, read_if_there, refuse_obstacles};
use super::config::StoreConfig;
use super::coverage::has_first_block;
use super::error::OpenError;
use super::problem::Problem;
use super::trial::open_on_trial;
use crate::Store;
use crate::damage::{Result, damaged};
use crate::directory::names::fjall::JOURNAL;
use crate::directory::{INDEX_DIRECTORY, REBUILD_FILE, tree};
use crate::index::engine::{Engine, IndexStore, Table};
use crate::index::records::{self, INDEX_VERSION, META_KEY, Meta, OLD_VERSION, Rebuilding, TagKey, Version};
use crate::repair::check_coins;

/// A UTXO set with at most this many coins is checked at every start, which takes about 10 ms.
const CHECK_AT_START_COINS: u64 = 20_000;

/// An index of up to this size is copied in a moment.
const QUICK_COPY_BYTES: u64 = 64 << 20;

/// Why a store is examined.
#[derive(Clone, Debug)]
pub enum Occasion {
    Start,
    /// After a failure that may come from damage. The whole index is read.
    Doubt,
    /// The caller knows a reason not to use the index.
    Known(Problem),
}

#[derive(Default)]
pub struct Findings {
    pub engine: Option<Engine>,
    /// `None` if the index does not open. It is only good for reading, until its trial is ended.
    pub store: Option<Store>,
    pub problem: Option<Problem>,
}

/// Fails if the index may be sound, but this process cannot read it.
pub fn examine(config: &StoreConfig, lock: &Arc<FileLock>, occasion: &Occasion) -> Result<Findings, OpenError> {
    let path = config.directory.join(INDEX_DIRECTORY);
    let Some(engine) = engine_of_index(config)? else {
        let problem = if tree::is_absent(&path) { Problem::MissingIndex(path) } else { Problem::EmptyIndex(path) };
        return Ok(Findings { problem: Some(problem), ..Findings::default() });
    };
    check_drive(config, engine)?;
    refuse_obstacles(&path, Some(engine), engine)?;

    let needs_trial = needs_trial(config, engine, occasion)?;
    let mut findings = Findings { engine: Some(engine), ..Findings::default() };
    let outcome = twice_if_damaged(|| {
        findings.store = None;
        engine.require_readable(&path)?;
        let index = if needs_trial { open_on_trial(engine, &path) } else { engine.open(&path) }?;
        let store = findings.store.insert(describe(config, lock, index)?);
        find_problem(config, engine, store, occasion)
    });

    findings.problem = match outcome {
        Err(OpenError::Store(StoreError::Damaged { what } | StoreError::Unexplained { what })) => {
            Some(Problem::Damaged { index: path, what })
        }
        outcome => outcome?,
    };
    Ok(findings)
}

/// A trial of sled copies the whole index. A large one does without at the ordinary start of a node with all blocks,
/// so sled may change that index before a refusal.
fn needs_trial(config: &StoreConfig, engine: Engine, occasion: &Occasion) -> Result<bool, OpenError> {
    let bytes = || tree::total_bytes(&engine.entries_in(&config.directory.join(INDEX_DIRECTORY)).unwrap_or_default());
    if engine != Engine::Sled || bytes() <= QUICK_COPY_BYTES {
        return Ok(true);
    }

    let is_ordinary_start = matches!(occasion, Occasion::Start) && config.engine.is_none_or(|asked| asked == engine);
    Ok(!is_ordinary_start || config.prune_target.is_some() || !has_first_block(config)?)
}

/// One failure proves nothing: a flipped bit can make an engine panic, and so can a bug or the state of the machine.
pub fn twice_if_damaged<T>(mut attempt: impl FnMut() -> Result<T, OpenError>) -> Result<T, OpenError> {
    match attempt() {
        Err(OpenError::Store(StoreError::Damaged { .. } | StoreError::Unexplained { .. })) => attempt(),
        outcome => outcome,
    }
}

/// Fails if the engine is known not to work here. Its own error would not name the cause.
pub fn check_drive(config: &StoreConfig, engine: Engine) -> Result<(), OpenError> {
    if engine == Engine::Fjall
        && let Err(source) = std::env::current_dir()
    {
        return Err(OpenError::NoWorkingDirectory { engine, source });
    }
    if engine.works_in(&config.directory) {
        return Ok(());
    }
    Err(OpenError::NoDirectorySync { directory: config.directory.clone(), engine })
}

/// Reads the description of an open index, and makes a store of it.
pub fn describe(config: &StoreConfig, lock: &Arc<FileLock>, index: Box<dyn IndexStore>) -> Result<Store, OpenError> {
    if let Some(Version(version)) = records::read(index.as_ref(), Table::Meta, META_KEY)?
        && version > INDEX_VERSION
    {
        return Err(OpenError::NewerIndex { directory: config.directory.clone(), version });
    }

    let meta = match records::read::<Meta>(index.as_ref(), Table::Meta, META_KEY)? {
        None => Err(damaged(&format!("{} has no records", latest_changes(&config.directory).display()))),
        Some(meta) if meta.version < OLD_VERSION => Err(damaged("another version of the program has written it")),
        Some(meta) if meta.genesis != config.genesis => Err(damaged("it belongs to another chain than the blocks")),
        Some(meta) => Ok(meta),
    }?;

    // An old index has no tags, and is only read.
    let tag_key = if meta.version == OLD_VERSION { TagKey::random() } else { TagKey::of_index(index.as_ref()) }?;
    Ok(Store::assemble(config, index, tag_key, lock, meta))
}

/// The path to name if the index has lost its latest commits: its journal if that is gone, or else all of it.
fn latest_changes(data_dir: &Path) -> PathBuf {
    let index = data_dir.join(INDEX_DIRECTORY);
    let journal = index.join(JOURNAL);
    if Engine::found_in(&index) == Some(Engine::Fjall) && tree::is_absent(&journal) { journal } else { index }
}

fn find_problem(
    config: &StoreConfig,
    found: Engine,
    store: &Store,
    occasion: &Occasion,
) -> Result<Option<Problem>, OpenError> {
    let meta = store.meta();
    if meta.rebuilding != Rebuilding::No {
        return Ok(Some(Problem::Unfinished(config.directory.join(INDEX_DIRECTORY))));
    }

    let mark = config.directory.join(REBUILD_FILE);
    if let Some(reason) = read_if_there(&mark)? {
        return Ok(Some(Problem::Marked { mark, reason: reason.lines().next().unwrap_or_default().to_owned() }));
    }
    if let Some(asked) = config.engine.filter(|asked| *asked != found) {
        return Ok(Some(Problem::OtherEngine { found, asked }));
    }

    let needs_check = match occasion {
        // This index may stay.
        Occasion::Known(problem @ Problem::BlockedReorg(_)) => {
            store.check_index()?;
            return Ok(Some(problem.clone()));
        }
        Occasion::Known(problem) => {
            // The engine's own check names the file, and a failed read does not.
            if matches!(problem, Problem::Damaged { .. }) {
                store.parts.index.engine().verify()?;
            }
            return Ok(Some(problem.clone()));
        }
        Occasion::Doubt => true,
        Occasion::Start => meta.stats.count <= CHECK_AT_START_COINS || store.parts.index.engine().is_suspect(),
    };
    if needs_check && meta.version == INDEX_VERSION {
        store.check_index()?;
    } else if store.parts.index.engine().is_suspect() {
        // The conversion reads all of an old index, but only after its trial.
        store.parts.index.engine().verify()?;
        check_coins(&store.parts.index)?;
    }
    Ok(compare_with_files(store)?)
}

/// The flat files must go on where the index ends.
fn compare_with_files(store: &Store) -> Result<Option<Problem>> {
    for files in [&store.parts.files.blocks, &store.parts.files.undo] {
        let end = files.end();
        let file = files.path(end.file);

        if files.numbers()?.first().is_some_and(|first| *first > end.file) {
            return Ok(Some(Problem::Outdated { index: latest_changes(store.directory()), file }));
        }
        if !files.reaches(end)? {
            return Ok(Some(Problem::ShortFile(file)));
        }
    }
    Ok(None)
}
