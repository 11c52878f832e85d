//! Opens a data directory after any end of the last process.
//!
//! The index is dropped and rebuilt from the flat files if it is missing, damaged, unfinished, older than any release,
//! ahead of the files, or marked as damaged by an earlier process. After any other failure it may be sound: then it
//! stays, and the directory does not open. [`evidence`] decides the doubtful cases. An index that the files cannot
//! replace is kept (`set_aside`).
//!
//! The flat files may have records that the index does not know: after a crash the newest, and for a new index all of
//! them. [`Store::recover`] adds complete ones to the index, and removes a torn one at the end. Their blocks then count as
//! stored but not connected. [`Store::catch_up`] connects them.

pub mod evidence;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, RwLock};

use tally_node_core::chain::signatures::Verification;
use tally_node_core::chain::store::{BlockStatus, IndexRecord, StoreError};
use tally_node_core::chain::{Chain, ChainError, Tip};
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_process::files::FileLock;
use tally_process::system::sync_directory;

use self::evidence::confirmed;
use super::directory::{
    BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, LockError, REBUILD_FILE, block_files, genesis_text, has_blocks,
    is_pruned, is_unused, lock_index, prepare, read_if_there, remove_if_there,
};
use super::flat::{FILE_SIZE_LIMIT, FlatError, FlatFiles, Found, Kind, Place, ScanReport};
use super::index::{Engine, IndexBatch, IndexError, IndexStore, MemoryIndex, Table};
use super::migrate::{OLD_VERSION, migrate};
use super::records::{self, INDEX_VERSION, META_KEY, Meta, Rebuilding, TagKey, Version};
use super::set_aside::keep_if_irreplaceable;
use super::writer::{DELAY, StoreWriter};
use super::{Inner, Result, Store};
use crate::machine::failpoint;

/// The default limit of the memory for changes that are not in the index yet, in bytes. A buffer then has room for
/// 114,688 coins.
const DEFAULT_CACHE_BYTES: u64 = 48 * 1024 * 1024;

#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The data directory; made if it does not exist.
    pub directory: PathBuf,
    pub genesis: BlockHash,
    /// Storage engine of the index; `None` for the engine of the existing index, or the default for a new one.
    pub engine: Option<Engine>,
    /// Maximum memory for changes that are not in the index yet, in bytes.
    pub cache_bytes: u64,
    pub file_limit: u64,
    /// Maximum size of all blocks and undo data in bytes. Above it, the oldest files are deleted.
    pub prune_target: Option<u64>,
    /// How [`Store::catch_up`] verifies signatures.
    pub verification: Verification,
}

impl StoreConfig {
    pub fn new(directory: impl Into<PathBuf>, genesis: BlockHash) -> Self {
        Self {
            directory: directory.into(),
            genesis,
            engine: None,
            cache_bytes: DEFAULT_CACHE_BYTES,
            file_limit: FILE_SIZE_LIMIT,
            prune_target: None,
            verification: Verification::default(),
        }
    }
}

pub struct Opened {
    pub store: Store,
    /// Why the index was dropped, if it was. The new one has no coins until the stored blocks are connected
    /// ([`Store::catch_up`]).
    pub rebuild: Option<String>,
    /// Whether it was dropped only because making it was interrupted. Then a running node can connect the blocks.
    pub interrupted: bool,
    /// What the last process left unfinished in the block files.
    pub recovered: ScanReport,
}

/// Why a data directory cannot be used. Damage is not a reason, because it can be repaired.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Lock(#[from] LockError),
    #[error("cannot {action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("the data directory {} holds another chain: its genesis is {found}, this network's is {expected}", directory.display())]
    OtherChain { directory: PathBuf, found: BlockHash, expected: BlockHash },
    /// It has files that are not a node's, and that a node would replace.
    #[error("{} holds {found}, but was never a node's data directory", directory.display())]
    NotANodes {
        directory: PathBuf,
        /// The name that a node would use itself.
        found: &'static str,
    },
    #[error("the drive of {} cannot sync a directory, which the index engine {engine} needs", directory.display())]
    NoDirectorySync { directory: PathBuf, engine: Engine },
    #[error("the working directory cannot be used, and the index engine {engine} needs it: {source}")]
    NoWorkingDirectory { engine: Engine, source: io::Error },
    /// The engine fails without any old files.
    #[error("{engine} does not work here, not even with a new index: {source}")]
    EngineFails { engine: Engine, source: IndexError },
    #[error("the index in {} has version {version}, but this program reads only versions up to {INDEX_VERSION}", directory.display())]
    NewerIndex { directory: PathBuf, version: u32 },
    #[error("cannot convert the index in {} to its new format: {reason}", directory.display())]
    Migration { directory: PathBuf, reason: String },
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Flat(#[from] FlatError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<FlatError> for StoreError {
    fn from(error: FlatError) -> Self {
        match error {
            FlatError::Io { action, path, source } => {
                Self::Io { action: format!("finish {action} {}", path.display()), reason: source.to_string() }
            }
            FlatError::TooLong { .. } => Self::Io { action: "append a record".to_owned(), reason: error.to_string() },
            FlatError::Damaged { .. } => Self::Damaged { what: error.to_string() },
        }
    }
}

/// A point at which a test can end the process.
pub fn hit(point: &'static str) -> Result<()> {
    failpoint::hit(point).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => StoreError::Damaged { what: format!("a test's damage at {point}") },
        _ => StoreError::Io { action: format!("pass {point}"), reason: error.to_string() },
    })
}

/// Why the index of a directory cannot be used as it is.
enum Unusable {
    Missing,
    Empty,
    /// The very first start was interrupted while it made the index.
    HalfMade,
    /// Its process was interrupted before it had all blocks.
    Unfinished,
    Bad(String),
    /// The directory cannot be used either.
    Refused(OpenError),
}

/// The reason to rebuild an unfinished index.
const INTERRUPTED: &str = "rebuilding it was interrupted";

impl From<OpenError> for Unusable {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Store(error @ StoreError::Damaged { .. }) => Self::Bad(error.to_string()),
            error => Self::Refused(error),
        }
    }
}

/// Opens the index with the engine that made it. Its own description decides whether it can be used.
fn open_index(config: &StoreConfig) -> Result<(Box<dyn IndexStore>, Meta), Unusable> {
    let path = config.directory.join(INDEX_DIRECTORY);
    let engine = find_engine(&path)?;
    check_drive(config, engine)?;
    let index = engine.open(&path).map_err(|error| OpenError::Store(error.into()))?;

    let version = records::read::<Version>(index.as_ref(), Table::Meta, META_KEY).map_err(OpenError::Store)?;
    if let Some(Version(version)) = version
        && version > INDEX_VERSION
    {
        return Err(Unusable::Refused(OpenError::NewerIndex { directory: config.directory.clone(), version }));
    }

    let meta = records::read::<Meta>(index.as_ref(), Table::Meta, META_KEY).map_err(OpenError::Store)?;
    match meta {
        None => Err(Unusable::Empty),
        Some(meta) if meta.version < OLD_VERSION => {
            Err(Unusable::Bad("it was written by another version of the program".to_owned()))
        }
        Some(meta) if meta.genesis != config.genesis => {
            Err(Unusable::Bad("it belongs to another chain than the block files".to_owned()))
        }
        Some(meta) if meta.rebuilding != Rebuilding::No => Err(Unusable::Unfinished),
        Some(meta) => Ok((index, meta)),
    }
}

/// The engine that made the index at `path`. An index that this process cannot see into is neither missing nor empty.
fn find_engine(path: &Path) -> Result<Engine, Unusable> {
    if let Some(engine) = Engine::found_in(path) {
        return Ok(engine);
    }
    // A link to a disk that is not mounted is there, and cannot be listed.
    if path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
        return Err(Unusable::Missing);
    }

    let listed =
        std::fs::read_dir(path).and_then(|mut entries| entries.try_for_each(|entry| entry?.metadata().map(drop)));
    listed.map_err(|source| OpenError::Io { action: "read", path: path.to_owned(), source })?;
    Err(Unusable::Empty)
}

/// Fails if the engine is known not to work here. Its own error would not name the cause.
fn check_drive(config: &StoreConfig, engine: Engine) -> Result<(), OpenError> {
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

/// Sets the index aside if the block files cannot replace it. Fails if nobody can tell what it holds.
fn keep_index(config: &StoreConfig) -> Result<(), OpenError> {
    let is_marked_damaged = config.directory.join(REBUILD_FILE).exists();
    let meta = match confirmed(config, || open_index(config)) {
        Err(Unusable::Refused(error)) => return Err(error),
        _ if is_marked_damaged => None,
        Ok((_, meta)) => Some(meta),
        // It never had a complete UTXO set.
        Err(Unusable::Unfinished) => return Ok(()),
        Err(_) => None,
    };
    keep_if_irreplaceable(config, meta.as_ref())
}

fn remove_index(config: &StoreConfig) -> Result<(), OpenError> {
    let path = config.directory.join(INDEX_DIRECTORY);
    if path.exists() {
        std::fs::remove_dir_all(&path).map_err(|source| OpenError::Io { action: "remove", path, source })?;
    }
    Ok(())
}

/// The description of a usable index; `None` if there is no index, or a damaged one.
fn read_meta(config: &StoreConfig) -> Result<Option<Meta>, OpenError> {
    match confirmed(config, || open_index(config)) {
        Ok((_, meta)) => Ok(Some(meta)),
        Err(Unusable::Refused(error)) => Err(error),
        Err(_) => Ok(None),
    }
}

/// The reason to rebuild an index that another engine made than the configured one.
fn other_engine(config: &StoreConfig) -> Option<String> {
    let (asked, found) = config.engine.zip(Engine::found_in(&config.directory.join(INDEX_DIRECTORY)))?;
    (asked != found).then(|| format!("{found} made it, and {asked} is asked for"))
}

/// Opens the store as the last process left it.
fn open_as_left(config: &StoreConfig, lock: &Arc<FileLock>) -> Result<Opened, Unusable> {
    if let Some(reason) = read_if_there(&config.directory.join(REBUILD_FILE))? {
        return Err(Unusable::Bad(reason.trim().to_owned()));
    }
    if let Some(reason) = other_engine(config) {
        return Err(Unusable::Bad(reason));
    }
    let (index, meta) = match open_index(config) {
        Err(Unusable::Empty | Unusable::Bad(_)) if is_unused(config)? => return Err(Unusable::HalfMade),
        Ok((old, meta)) if meta.version == OLD_VERSION => {
            migrate(config, find_engine(&config.directory.join(INDEX_DIRECTORY))?, old)?;
            open_index(config)?
        }
        opened => opened?,
    };
    let tag_key = TagKey::of_index(index.as_ref()).map_err(OpenError::Store)?;
    let store = Store::assemble(config, index, tag_key, lock, meta);
    match store.recover() {
        Ok(recovered) => Ok(Opened { store, rebuild: None, interrupted: false, recovered }),
        Err(StoreError::Damaged { what }) => Err(Unusable::Bad(what)),
        Err(error) => Err(Unusable::Refused(error.into())),
    }
}

/// The reason to drop the index after this attempt to use it, if there is one.
fn problem_of<T>(config: &StoreConfig, attempt: Result<T, Unusable>) -> Result<Option<String>, OpenError> {
    let nothing_in = |how: &str| Ok(has_blocks(config)?.then(|| format!("the index is {how}")));
    match attempt {
        Ok(_) | Err(Unusable::HalfMade) => Ok(None),
        Err(Unusable::Missing) => nothing_in("missing"),
        Err(Unusable::Empty) => nothing_in("empty"),
        Err(Unusable::Unfinished) => Ok(Some(INTERRUPTED.to_owned())),
        Err(Unusable::Bad(reason)) => Ok(Some(reason)),
        Err(Unusable::Refused(error)) => Err(error),
    }
}

fn write_mark(directory: &Path, reason: &str) -> io::Result<()> {
    failpoint::hit("mark.before")?;
    let mut file = std::fs::File::create(directory.join(REBUILD_FILE))?;
    file.write_all(reason.as_bytes())?;
    file.sync_all()?;
    sync_directory(directory)?;
    failpoint::hit("mark.after")
}

impl Store {
    /// Opens a data directory. Damage is not an error: see [`Opened::rebuild`].
    pub fn open(config: &StoreConfig) -> Result<Opened, OpenError> {
        let lock = Arc::new(prepare(config)?);
        let reason = match confirmed(config, || open_as_left(config, &lock)) {
            Ok(opened) => return Ok(opened),
            Err(Unusable::Refused(error)) => return Err(error),
            Err(Unusable::Missing | Unusable::Empty) if !has_blocks(config)? => return Self::open_new(config, &lock),
            Err(Unusable::HalfMade) => {
                let engine = config.engine.or(Engine::found_in(&config.directory.join(INDEX_DIRECTORY)));
                remove_index(config)?;
                return Self::open_new(&StoreConfig { engine, ..config.clone() }, &lock);
            }
            Err(Unusable::Unfinished) => {
                let opened = Self::start_over(config, &lock, INTERRUPTED.to_owned())?;
                return Ok(Opened { interrupted: true, ..opened });
            }
            Err(Unusable::Missing) => "it is missing".to_owned(),
            Err(Unusable::Empty) => "it is empty".to_owned(),
            Err(Unusable::Bad(reason)) => reason,
        };
        Self::start_over(config, &lock, reason)
    }

    pub fn open_for_reindex(config: &StoreConfig) -> Result<Opened, OpenError> {
        Self::start_over(config, &Arc::new(prepare(config)?), "asked for".to_owned())
    }

    /// Before another store replaces this one: sets the index aside if the block files cannot replace it.
    pub fn keep_irreplaceable_index(config: &StoreConfig) -> Result<(), OpenError> {
        let _lock = prepare(config)?;
        keep_index(config)
    }

    /// Opens a store whose index is in memory, for tests. The flat files are in `config.directory`.
    pub fn open_with_memory_index(config: &StoreConfig) -> Result<Self, OpenError> {
        let lock = Arc::new(prepare(config)?);
        Ok(Self::assemble(
            config,
            Box::new(MemoryIndex::default()),
            TagKey::random()?,
            &lock,
            new_meta(config, Rebuilding::No),
        ))
    }

    /// The reason why [`Store::open`] would drop the index, if it would. This changes nothing, except that it may
    /// convert an old index, or remove a torn record at the end of the files.
    pub fn inspect(config: &StoreConfig) -> Result<Option<String>, OpenError> {
        let lock = Arc::new(prepare(config)?);
        problem_of(config, confirmed(config, || open_as_left(config, &lock)))
    }

    /// Fails if the index may be sound, but this program cannot read it.
    pub fn require_readable(config: &StoreConfig) -> Result<(), OpenError> {
        let _lock = prepare(config)?;
        read_meta(config).map(drop)
    }

    /// What is wrong with the genesis file, if the block files belong to this chain. [`Store::open`] writes it again.
    pub fn inspect_genesis(config: &StoreConfig) -> Result<Option<String>, OpenError> {
        let path = config.directory.join(GENESIS_FILE);
        let is_right = read_if_there(&path)?.is_some_and(|text| text == genesis_text(config));
        let is_ours = block_files(config).first()? == Some(config.genesis);
        Ok((is_ours && !is_right).then(|| format!("{} does not name the chain of the block files", path.display())))
    }

    pub fn has_other_engine(config: &StoreConfig) -> Result<bool, OpenError> {
        if config.engine.is_none() || !config.directory.join(INDEX_DIRECTORY).exists() {
            return Ok(false);
        }
        // Only when an interrupted migration is finished does the index show its engine.
        let _lock = prepare(config)?;
        Ok(other_engine(config).is_some())
    }

    /// Whether opening would convert the index, so that older programs could not read it any more.
    pub fn has_old_index(config: &StoreConfig) -> Result<bool, OpenError> {
        // `prepare` would mend the genesis file, which a check has to report.
        let _lock = lock_index(&config.directory)?;
        Ok(read_meta(config)?.is_some_and(|meta| meta.version == OLD_VERSION))
    }

    /// Why the index cannot be built from the block files: the first blocks were pruned or lost, or the coins came from
    /// a snapshot.
    pub fn why_not_from_files(config: &StoreConfig) -> Result<Option<String>, OpenError> {
        let _lock = prepare(config)?;
        if is_pruned(config)? {
            return Ok(Some("the first of the block files is gone (pruned, or lost)".to_owned()));
        }
        // A damaged index has no coins to lose.
        let Some(meta) = read_meta(config)? else {
            return Ok(None);
        };
        let pruned = || format!("the blocks below height {} are gone (pruned)", meta.blocks_from);
        let snapshot = meta.snapshot.map(|base| format!("the coins came from a snapshot of block {}", base.height));
        Ok(snapshot.or_else(|| (meta.blocks_from > Height::GENESIS).then(pruned)))
    }

    /// Whether the directory only has what an interrupted `node snapshot load` left: an unfinished index, and no block
    /// except genesis.
    pub fn is_unfinished_snapshot(config: &StoreConfig) -> Result<bool, OpenError> {
        let blocks = block_files(config);
        let is_bare = !config.directory.join(BLOCKS_DIRECTORY).exists()
            || (blocks.numbers()?.iter().all(|number| *number == 0)
                && blocks.hashes(0)?.iter().all(|hash| *hash == config.genesis));
        if !is_bare {
            return Ok(false);
        }
        let _lock = prepare(config)?;
        match open_index(config) {
            Ok((_, meta)) => Ok(meta.tip.is_none()),
            Err(Unusable::Refused(error)) => Err(error),
            judged => Ok(matches!(judged, Err(Unusable::Empty | Unusable::Unfinished))),
        }
    }

    /// Whether the coins came from a snapshot. False for a damaged index.
    pub fn is_from_snapshot(config: &StoreConfig) -> Result<bool, OpenError> {
        let _lock = prepare(config)?;
        Ok(read_meta(config)?.is_some_and(|meta| meta.snapshot.is_some()))
    }

    /// Marks the index as damaged: the next start rebuilds it. Ask [`Store::doubt`] first.
    pub fn mark_damaged(&self, reason: &str) -> io::Result<()> {
        write_mark(&self.inner.directory, reason)
    }

    /// Opens a directory without blocks.
    fn open_new(config: &StoreConfig, lock: &Arc<FileLock>) -> Result<Opened, OpenError> {
        let store = Self::begin(config, lock, Rebuilding::No)?;
        let recovered = store.recover()?;
        Ok(Opened { store, rebuild: None, interrupted: false, recovered })
    }

    /// Drops the index and begins a new one, in which all blocks of the files are stored but not connected.
    fn start_over(config: &StoreConfig, lock: &Arc<FileLock>, reason: String) -> Result<Opened, OpenError> {
        hit("rebuild.begin")?;
        if let Some(engine) = config.engine {
            check_drive(config, engine)?;
        }

        keep_index(config)?;
        remove_index(config)?;
        hit("rebuild.removed")?;

        let reason = drop_pruned(config, reason)?;
        let store = Self::begin(config, lock, Rebuilding::Searching)?;
        // Connecting the blocks makes the undo data again.
        store.inner.undo.delete_all()?;
        let recovered = store.recover()?;
        hit("rebuild.scanned")?;
        remove_if_there(&config.directory.join(REBUILD_FILE))?;
        Ok(Opened { store, rebuild: Some(reason), interrupted: false, recovered })
    }

    /// A store with a new index, or with the empty one that is there.
    fn begin(config: &StoreConfig, lock: &Arc<FileLock>, rebuilding: Rebuilding) -> Result<Self, OpenError> {
        let path = config.directory.join(INDEX_DIRECTORY);
        let engine = config.engine.or(Engine::found_in(&path)).unwrap_or_else(|| Engine::default_in(&config.directory));
        check_drive(config, engine)?;

        let index = engine.open(&path).map_err(StoreError::from)?;
        let store = Self::assemble(config, index, TagKey::random()?, lock, new_meta(config, rebuilding));

        // Before the first block: beside blocks, an index without a description has lost it.
        store.inner.commit(IndexBatch::default(), store.meta())?;
        Ok(store)
    }

    fn assemble(
        config: &StoreConfig,
        index: Box<dyn IndexStore>,
        tag_key: TagKey,
        lock: &Arc<FileLock>,
        meta: Meta,
    ) -> Self {
        let blocks = config.directory.join(BLOCKS_DIRECTORY);
        let inner = Inner {
            directory: config.directory.clone(),
            index,
            tag_key,
            blocks: FlatFiles::open(&blocks, Kind::Block, meta.blocks_end, config.file_limit),
            undo: FlatFiles::open(&blocks, Kind::Undo, meta.undo_end, config.file_limit),
            meta: RwLock::new(meta),
            recent: Default::default(),
            damaged: Default::default(),
            damage_reports: Default::default(),
            buffers: Default::default(),
            cache_bytes: usize::try_from(config.cache_bytes).unwrap_or(usize::MAX),
            subtotals: Default::default(),
            prune_target: config.prune_target,
            verification: config.verification,
            file_heights: Default::default(),
            filters: Default::default(),
            snapshot_verified: Default::default(),
            progress: Default::default(),
            changed: Default::default(),
            _lock: Arc::clone(lock),
        };
        Self { inner: Arc::new(inner) }
    }
}

fn new_meta(config: &StoreConfig, rebuilding: Rebuilding) -> Meta {
    Meta { version: INDEX_VERSION, genesis: config.genesis, rebuilding, ..Meta::default() }
}

/// The blocks of pruned files are not enough for an index, because the first ones are missing. So the others are
/// deleted too, and the node downloads all blocks again.
fn drop_pruned(config: &StoreConfig, reason: String) -> Result<String, OpenError> {
    if !is_pruned(config)? {
        return Ok(reason);
    }
    tracing::warn!(
        "the block files are pruned, so the index cannot be made from them: the node downloads all blocks again"
    );
    block_files(config).delete_all()?;
    Ok(format!("{reason}; the block files were pruned, so the node downloads all blocks again"))
}

/// Number of writes in one transaction while the block files are searched.
const BATCH_WRITES: usize = 10_000;

/// A coin set with at most this many coins is checked at every start, which takes about 10 ms.
const CHECK_AT_START_COINS: u64 = 20_000;

impl Store {
    /// Adds new records of the flat files to the index, and removes a torn one at the end.
    pub fn recover(&self) -> Result<ScanReport> {
        hit("recover.before")?;
        let inner = self.inner.as_ref();
        let mut meta = self.meta();
        for (files, end) in [(&inner.blocks, meta.blocks_end), (&inner.undo, meta.undo_end)] {
            if !files.reaches(end)? {
                return Err(StoreError::Damaged { what: "the block files are shorter than the index says".to_owned() });
            }
        }
        let mut adoption =
            Adoption { inner, batch: IndexBatch::default(), adopted: BTreeMap::new(), orphans: BTreeMap::new() };
        let mut report = inner.blocks.recover(meta.blocks_end, |found: Found| {
            adoption.take_block(&found)?;
            if adoption.batch.len() >= BATCH_WRITES {
                inner.commit(std::mem::take(&mut adoption.batch), meta.clone())?;
                adoption.adopted.clear();
            }
            Ok::<_, StoreError>(())
        })?;
        let undo = inner.undo.recover(meta.undo_end, |found: Found| adoption.take_undo(&found))?;
        report.records += undo.records;
        report.damaged_bytes += undo.damaged_bytes;
        report.cut_bytes += undo.cut_bytes;
        let batch = adoption.batch;
        meta = Meta { rebuilding: Rebuilding::No, ..inner.meta_now() };
        if !batch.is_empty() || *inner.read_meta() != meta {
            inner.commit(batch, meta.clone())?;
        }
        inner.recall_lost()?;
        hit("recover.after")?;
        if meta.stats.count <= CHECK_AT_START_COINS {
            self.check_index()?;
        }
        Ok(report)
    }
}

/// Records of the flat files on their way into the index.
struct Adoption<'a> {
    inner: &'a Inner,
    batch: IndexBatch,
    /// Headers in the batch.
    adopted: BTreeMap<BlockHash, IndexRecord>,
    /// Blocks whose parents come later in the files, by parent: a node downloads blocks in any order.
    orphans: BTreeMap<BlockHash, Vec<(BlockHash, Header)>>,
}

impl Adoption<'_> {
    fn header(&self, hash: &BlockHash) -> Result<Option<IndexRecord>> {
        self.adopted.get(hash).map_or_else(|| self.inner.header(hash), |record| Ok(Some(record.clone())))
    }

    fn put_header(&mut self, hash: BlockHash, record: IndexRecord) {
        self.batch.put_record(Table::Headers, hash.as_bytes(), &record);
        self.adopted.insert(hash, record);
    }

    /// Adds a new block to the index, and then the blocks that have waited for it as their parent.
    fn take_block(&mut self, found: &Found) -> Result<()> {
        let Some(header) = found.payload.first_chunk().map(Header::from_bytes) else {
            return Ok(());
        };
        let genesis = self.inner.read_meta().genesis;
        self.batch.put_record(Table::Places, records::place_key(Kind::Block, &found.hash), &found.place);
        let mut next = vec![(found.hash, header)];
        while let Some((hash, header)) = next.pop() {
            let known = self.inner.header(&hash)?;
            let height = match &known {
                Some(record) => Some(record.height),
                None if hash == genesis => Some(Height::GENESIS),
                None if header.prev_block == genesis => Some(Height::GENESIS.next()),
                None => self.header(&header.prev_block)?.map(|parent| parent.height.next()),
            };
            // A block whose parent never comes is left out: the node downloads it again.
            let Some(height) = height else {
                self.orphans.entry(header.prev_block).or_default().push((hash, header));
                continue;
            };
            let invalid = known.as_ref().is_some_and(|record| record.invalid);
            let stored = known.filter(|record| record.status >= BlockStatus::Stored);
            let record = stored.unwrap_or(IndexRecord { header, height, status: BlockStatus::Stored, invalid });
            self.put_header(hash, record);
            next.extend(self.orphans.remove(&hash).into_iter().flatten());
        }
        Ok(())
    }

    /// Undo data are only written for valid blocks. So a block that has them counts as connected, and its signatures
    /// are not verified again.
    fn take_undo(&mut self, found: &Found) -> Result<()> {
        self.batch.put_record(Table::Places, records::place_key(Kind::Undo, &found.hash), &found.place);
        if let Some(record) = self.header(&found.hash)?.filter(|record| record.status == BlockStatus::Stored) {
            self.put_header(found.hash, IndexRecord { status: BlockStatus::Connected, ..record });
        }
        Ok(())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CaughtUp {
    pub blocks: u64,
    /// Blocks that are damaged or break a rule, and their descendants.
    pub unusable: u64,
    pub tip: Tip,
}

#[derive(Debug, thiserror::Error)]
pub enum CatchUpError {
    #[error(transparent)]
    Chain(#[from] ChainError),
    /// The caller asked to stop. The next start continues.
    #[error("stopped before all blocks were connected")]
    Stopped,
}

impl From<StoreError> for CatchUpError {
    fn from(error: StoreError) -> Self {
        Self::Chain(error.into())
    }
}

impl Store {
    /// Connects all blocks that are stored but not connected. `progress` receives the height of the tip and of the best
    /// header. `Break` stops it.
    pub fn catch_up(
        &self,
        params: &Arc<Params>,
        mut progress: impl FnMut(u64, u64) -> ControlFlow<()>,
    ) -> Result<CaughtUp, CatchUpError> {
        let mut chain = Chain::open_with(Arc::clone(params), Box::new(self.clone()), self.inner.verification)?;
        // Normal priority: without a running node, no peers have to wait.
        let (writer, mut failure) = StoreWriter::start(self.clone(), DELAY, 0)
            .map_err(|error| StoreError::Io { action: "start a thread".to_owned(), reason: error.to_string() })?;
        let mut flow = ControlFlow::Continue(());
        while flow.is_continue() && chain.activation_pending() {
            hit("rebuild.connect")?;
            for rejection in chain.connect_stored()?.rejected {
                tracing::warn!(hash = %rejection.hash, error = %rejection.error, "a stored block breaks a rule");
            }
            hand_over(&mut chain, &writer)?;
            if let Ok(error) = failure.try_recv() {
                return Err(error.into());
            }
            flow = progress(chain.tip().height.get().into(), chain.best_header().height.get().into());
        }
        if let Some(disagreement) = chain.verifier().take_disagreement() {
            tracing::error!("{disagreement}");
        }

        chain.flush();
        hand_over(&mut chain, &writer)?;
        if !self.settle() {
            let panicked = || StoreError::Io {
                action: "continue writing".to_owned(),
                reason: "its thread has panicked".to_owned(),
            };
            return Err(failure.try_recv().unwrap_or_else(|_| panicked()).into());
        }
        if flow.is_break() { Err(CatchUpError::Stopped) } else { Ok(self.caught_up(&chain)?) }
    }

    fn caught_up(&self, chain: &Chain) -> Result<CaughtUp> {
        let mut blocks = 0;
        self.inner.for_each(Table::Places, b"b", |_, _: Place| {
            blocks += 1;
            Ok(())
        })?;
        let entries = chain.index().ids().map(|id| chain.index().get(id));
        let usable = entries.filter(|entry| entry.linked && !entry.is_invalid()).count() as u64;
        Ok(CaughtUp { blocks, unusable: blocks.saturating_sub(usable), tip: chain.tip() })
    }
}

fn hand_over(chain: &mut Chain, writer: &StoreWriter) -> Result<()> {
    while let Some(changes) = chain.take_changes() {
        writer.put(changes)?;
    }
    chain.changes_applied();
    Ok(())
}

#[cfg(test)]
mod tests;
