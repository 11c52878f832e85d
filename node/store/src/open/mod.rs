//! Opens a data directory after any end of the last process. **The node repairs only what loses nothing.**
//!
//! `examine` finds what is wrong with the index, and `coverage` what the block files lack. Both only read. From their
//! results [`decide`] chooses whether to open the store, to rebuild its index, or to stop. Writing begins after that.
//!
//! | module | what |
//! |---|---|
//! | [`config`] | the settings of a store |
//! | [`problem`] | why an index cannot be used, and why the block files cannot replace it |
//! | [`error`] | why a data directory cannot be used |
//! | [`closed_store`] | what the files show before the store is open |
//! | [`identity`] | whether a directory is a node's, and of this chain |
//! | [`moves`] | three changes that move files, and how the next start finishes them |
//! | `trial` | opens an index so that a refusal leaves its files unchanged |
//! | `coverage` | whether the block files have all that a new index needs |
//! | [`examine`](mod@examine) | what is wrong with the index |
//! | `migrate` | converts an index of the older format |
//! | [`shadow`] | a temporary copy of a directory that must not be written |
//! | [`catch_up`] | connects the stored blocks after a kill or a rebuild, without a running node |

pub mod catch_up;
pub mod closed_store;
pub(crate) mod config;
mod coverage;
pub(crate) mod error;
pub(crate) mod examine;
pub mod identity;
mod migrate;
pub mod moves;
pub mod problem;
pub mod shadow;
pub(crate) mod trial;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_process::files::{FileLock, Readers, replace};

use self::closed_store::{delete_index, engine_of_index, has_run, refuse_obstacles, remove_if_there, wanted_engine};
use self::config::StoreConfig;
use self::coverage::{find_gap, find_gap_after_takeover};
use self::error::OpenError;
use self::examine::{Findings, Occasion, check_drive, describe, examine, twice_if_damaged};
use self::migrate::Progress;
use self::moves::set_aside::{self, SecondStore};
use self::moves::takeover;
use self::problem::{Gap, Irreplaceable, Problem};
use self::trial::open_on_trial;
use super::Store;
use super::damage::hit;
use super::directory::{INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE, tree};
use super::flat::search::ScanReport;
use super::index::engine::{AfterTrial, Engine, IndexBatch, MemoryIndex, strays};
use super::index::records::{INDEX_VERSION, Meta, OLD_VERSION, Rebuilding, TagKey};
use super::repair::recover;
use crate::system::failpoint;

type Result<T, E = OpenError> = std::result::Result<T, E>;

pub struct Opened {
    pub store: Store,
    /// Why the index is new, if it replaces another. It has no coins until the stored blocks are connected
    /// ([`catch_up`](catch_up::catch_up)).
    pub rebuild: Option<Problem>,
    /// What the last process left unfinished in the block files.
    pub recovered: ScanReport,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Decision {
    /// The directory has never had a chain.
    Begin,
    Open,
    /// The index stays, and the node downloads the blocks that a file has lost.
    Download(Problem),
    Rebuild(Problem),
    /// Any repair would lose a part of the chain.
    Stop(Irreplaceable),
}

fn decide(config: &StoreConfig, findings: &Findings, occasion: &Occasion) -> Result<Decision> {
    let Some(problem) = findings.problem.clone() else { return Ok(Decision::Open) };
    let Some(gap) = find_gap(config, findings.store.as_ref(), &problem)? else { return Ok(Decision::Rebuild(problem)) };

    let has_tip = findings.store.as_ref().is_some_and(|store| store.meta().tip.is_some());
    let is_reindex = matches!(occasion, Occasion::Known(Problem::Reindex));

    match (&problem, &gap) {
        // A first start, perhaps after an interrupted one.
        (_, Gap::NoBlocks(_)) if !has_tip && !has_run(config) => Ok(Decision::Begin),
        // The operator has deleted both directories. A disk that is not mounted leaves an empty one, or a link.
        (Problem::MissingIndex(_), Gap::NoBlocks(blocks)) if tree::is_absent(blocks) => Ok(Decision::Begin),
        // The index is already gone, so a rebuild loses nothing.
        (Problem::MissingIndex(_), Gap::EndsEarly { .. }) => Ok(Decision::Rebuild(problem)),
        // An empty directory may be a disk that is not mounted, so only the operator can ask for this rebuild.
        (Problem::EmptyIndex(_), Gap::EndsEarly { .. }) if is_reindex => Ok(Decision::Rebuild(problem)),
        // The index is sound, and peers have the blocks. New ones go to the next file, so this one can still come back.
        (Problem::ShortFile(_), Gap::Pruned | Gap::Snapshot(_) | Gap::DamagedBlock { .. }) => {
            Ok(Decision::Download(problem))
        }
        // The better chain has a damaged block too, and peers have that one.
        (Problem::BlockedReorg(_), Gap::DamagedBlock { .. }) => Ok(Decision::Download(problem)),
        _ => Ok(Decision::Stop(Irreplaceable { problem, gap })),
    }
}

/// The engines of an index that is replaced.
#[derive(Clone, Copy)]
struct Engines {
    old: Option<Engine>,
    new: Engine,
}

/// A data directory that no other process can use. Its store is closed.
pub struct LockedDirectory<'a> {
    config: &'a StoreConfig,
    lock: Arc<FileLock>,
}

impl<'a> LockedDirectory<'a> {
    /// Takes the lock, and finishes the moves of an earlier process.
    pub fn lock(config: &'a StoreConfig) -> Result<Self> {
        let lock = Arc::new(identity::lock_own(config)?);
        moves::finish_interrupted(config)?;
        Ok(Self { config, lock })
    }

    pub fn inspect(&self, occasion: &Occasion) -> Result<Inspection<'_>> {
        let findings = examine(self.config, &self.lock, occasion)?;
        Ok(Inspection { directory: self, occasion: occasion.clone(), findings })
    }

    /// Opens the store. `progress` is that of converting an old index.
    pub fn open(&self, occasion: &Occasion, progress: Progress<'_>) -> Result<Opened> {
        self.inspect(occasion)?.open(progress)
    }

    /// Begins a store in a directory that has none any more.
    pub(crate) fn open_new(&self, engine: Engine) -> Result<Opened> {
        identity::complete(self.config)?;
        self.begin(Engines { old: None, new: engine })
    }

    /// Replaces the store by its second store, which must be sound.
    pub fn take_over(&self) -> Result<()> {
        takeover::take_over(self.config)
    }

    fn index(&self) -> PathBuf {
        self.config.directory.join(INDEX_DIRECTORY)
    }

    /// The configured engine, or else that of the old index. Fails if it cannot work here.
    pub(crate) fn choose_engine(&self, old: Option<Engine>) -> Result<Engine> {
        let engine = wanted_engine(self.config)?.or(old).unwrap_or_else(|| Engine::default_in(&self.config.directory));
        check_drive(self.config, engine)?;
        refuse_obstacles(&self.index(), old, engine)?;
        Ok(engine)
    }

    /// Continues with the index that is there. `examined` has it open already, and `loss` names a file that has lost blocks.
    fn resume(
        &self,
        engine: Engine,
        examined: Option<Store>,
        loss: Option<&Problem>,
        progress: Progress<'_>,
    ) -> Result<Opened> {
        let store = self.end_trial(engine, examined)?;
        if store.meta().version == OLD_VERSION {
            migrate::migrate(store, engine, progress)?;
            return self.open(&Occasion::Start, progress);
        }

        // Before the recovery: its commit moves on to a new file, and must also save what the old one has lost.
        if let Some(problem) = loss {
            tracing::warn!("{problem}; the node downloads the lost blocks again");
            store.report_damaged()?;
        }

        let recovered = recover(&store.parts.index, &store.parts.files, store.damage())?;
        Ok(Opened { store, rebuild: None, recovered })
    }

    /// Returns a store that can be written. Without `examined`, an attempt has failed, and a new trial comes first.
    fn end_trial(&self, engine: Engine, examined: Option<Store>) -> Result<Store> {
        let store = match examined {
            Some(store) => store,
            None => {
                let index = open_on_trial(engine, &self.index())?;
                index.verify()?;
                describe(self.config, &self.lock, index)?
            }
        };

        match store.parts.index.engine().end_trial()? {
            AfterTrial::Ready => Ok(store),
            AfterTrial::OpenAgain => {
                drop(store);
                describe(self.config, &self.lock, engine.open(&self.index())?)
            }
        }
    }

    fn begin(&self, engines: Engines) -> Result<Opened> {
        if has_run(self.config) {
            tracing::warn!("the directories of the blocks and of the index are both gone; beginning at genesis");
        }

        // Until a node has run, a kill leaves an unused directory.
        remove_if_there(&self.config.directory.join(RULES_FILE))?;
        delete_index(self.config, engines.old)?;
        self.make_index(engines.new, Rebuilding::No)
    }

    /// Replaces the index by a new one, in which all blocks of the files are stored but not connected.
    fn rebuild(&self, engines: Engines, problem: &Problem) -> Result<Opened> {
        hit("rebuild.begin")?;
        let mark = self.config.directory.join(REBUILD_FILE);
        write_mark(&mark, engines.new).map_err(OpenError::io("write", &mark))?;

        delete_index(self.config, engines.old)?;
        hit("rebuild.removed")?;

        let opened = self.make_index(engines.new, Rebuilding::Searching)?;
        hit("rebuild.scanned")?;
        Ok(Opened { rebuild: Some(problem.clone()), ..opened })
    }

    fn make_index(&self, engine: Engine, rebuilding: Rebuilding) -> Result<Opened> {
        strays::free_names(&self.index(), engine)?;
        let meta = new_meta(self.config, rebuilding);
        let store = Store::assemble(self.config, engine.open(&self.index())?, TagKey::random()?, &self.lock, meta);

        // Before the first block: beside blocks, an index without a description has lost it.
        store.parts.index.commit(IndexBatch::default(), store.meta())?;
        remove_if_there(&self.config.directory.join(REBUILD_FILE))?;

        let recovered = recover(&store.parts.index, &store.parts.files, store.damage())?;
        Ok(Opened { store, rebuild: None, recovered })
    }
}

/// A store that is examined, and not opened yet. Examining may copy or read the whole index, so a caller with several
/// questions keeps this.
pub struct Inspection<'a> {
    directory: &'a LockedDirectory<'a>,
    occasion: Occasion,
    findings: Findings,
}

impl Inspection<'_> {
    /// Returns the decision that [`Inspection::open`] follows, and changes nothing.
    pub fn decide(&self) -> Result<Decision> {
        decide(self.directory.config, &self.findings, &self.occasion)
    }

    /// The description of the index, if it opens.
    pub fn meta(&self) -> Option<Meta> {
        self.findings.store.as_ref().map(Store::meta)
    }

    /// What the chain would lack if the second store replaced this one.
    pub fn gap_after_takeover(&self, second: &Store) -> Result<Option<Gap>> {
        Ok(find_gap_after_takeover(self.directory.config, self.findings.store.as_ref(), second)?)
    }

    pub fn open(self, progress: Progress<'_>) -> Result<Opened> {
        let directory = self.directory;
        match self.decide()? {
            Decision::Stop(reason) => Err(reason.into()),
            Decision::Begin => directory.begin(self.close_for_new_index()?),
            Decision::Rebuild(problem) => directory.rebuild(self.close_for_new_index()?, &problem),
            Decision::Open => self.keep_index(None, progress),
            Decision::Download(problem) => self.keep_index(Some(&problem), progress),
        }
    }

    fn close_for_new_index(self) -> Result<Engines> {
        let old = self.findings.engine;
        let new = self.directory.choose_engine(old)?;
        identity::complete(self.directory.config)?;
        Ok(Engines { old, new })
    }

    fn keep_index(self, loss: Option<&Problem>, progress: Progress<'_>) -> Result<Opened> {
        let Self { directory, findings, .. } = self;
        let engine = directory.choose_engine(findings.engine)?;
        identity::complete(directory.config)?;

        let mut examined = findings.store;
        match twice_if_damaged(|| directory.resume(engine, examined.take(), loss, progress)) {
            // The conversion and the recovery read more of the index than the examination.
            Err(OpenError::Store(StoreError::Damaged { what } | StoreError::Unexplained { what })) => {
                directory.open(&Occasion::Known(Problem::Damaged { index: directory.index(), what }), progress)
            }
            opened => opened,
        }
    }
}

/// A half-deleted index may look sound. With the mark, the next start deletes the rest, and knows the engine.
fn write_mark(path: &Path, engine: Engine) -> io::Result<()> {
    failpoint::hit("mark.before")?;
    replace(path, format!("a rebuild was interrupted\n{engine}\n").as_bytes(), Readers::Owner)?;
    failpoint::hit("mark.after")
}

fn new_meta(config: &StoreConfig, rebuilding: Rebuilding) -> Meta {
    Meta { version: INDEX_VERSION, genesis: config.genesis, rebuilding, ..Meta::default() }
}

impl Store {
    pub fn open(config: &StoreConfig) -> Result<Opened> {
        LockedDirectory::lock(config)?.open(&Occasion::Start, &|_, _, _| ())
    }

    pub fn open_for_reindex(config: &StoreConfig) -> Result<Opened> {
        LockedDirectory::lock(config)?.open(&Occasion::Known(Problem::Reindex), &|_, _, _| ())
    }

    /// Opens a store whose index is in memory, for tests. The flat files are in `config.directory`.
    pub fn open_with_memory_index(config: &StoreConfig) -> Result<Self> {
        let LockedDirectory { lock, .. } = LockedDirectory::lock(config)?;
        identity::complete(config)?;

        let meta = new_meta(config, Rebuilding::No);
        Ok(Self::assemble(config, Box::new(MemoryIndex::default()), TagKey::random()?, &lock, meta))
    }

    /// Sets the store aside, whatever its state, and makes an empty one with the same engine. Returns the directory of
    /// the old store.
    pub fn start_from_scratch(config: &StoreConfig, second: SecondStore) -> Result<PathBuf> {
        let locked = LockedDirectory { config, lock: Arc::new(identity::lock_own(config)?) };
        let engine = locked.choose_engine(engine_of_index(config)?)?;

        let kept = set_aside::set_aside(config, second)?;
        locked.open_new(engine)?;
        Ok(kept)
    }
}

#[cfg(test)]
mod tests;
