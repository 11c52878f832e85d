//! The node's chain on disk: flat files of blocks, and an index that is derived from them.
//!
//! It **forbids** importing the daemon, so it knows nothing of sockets, requests or the command line. It stores what the
//! core has decided, and reports failures to its caller.
//!
//! A kill at any moment is harmless because of the order of writes. Blocks and undo data are appended and synced first.
//! Then one transaction makes the index refer to them, for many blocks at once. So after a crash the files may have
//! blocks that the index does not know yet, and never the other way round. The next start finds these blocks and
//! connects them. **Read [`write`](mod@write) first:** it follows a block to the disk.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These have no access to [`Store`].
//!
//! | module | what |
//! |---|---|
//! | [`system`] | refusals by the operating system, the limit of open files, and failpoints |
//! | [`directory`] | the data directory: its names, its lock, and which of its files are the node's |
//! | [`flat`] | the append-only files of blocks and undo data |
//! | [`damage`] | [`DamageLog`], where readers and writers note damage for the driver |
//! | [`index`] | the tables of coins, headers and addresses, and the changes that wait for them |
//! | [`repair`] | what a kill has left unfinished, checks, and lost records |
//!
//! These two are the plain path. They add methods to [`Store`], which combine its parts. Only one repair is on this
//! path: [`ChainStore::undo`] computes undo data that the files have lost.
//!
//! | module | what |
//! |---|---|
//! | [`read`] | blocks and coins for the chain, and queries for RPC |
//! | [`write`](mod@write) | appending a block, syncing the files, flushing the index, pruning |
//!
//! Storing and reading a block need neither of these.
//!
//! | module | what |
//! |---|---|
//! | [`open`] | whether to open a directory, to rebuild its index, or to stop |
//! | [`snapshot`] | the UTXO set in one file |
//!
//! # The order of locks
//!
//! Each part owns its locks. A thread that holds one takes the lock of another part only further down in this list:
//!
//! 1. The [`Schedule`]. It looks at the index and the buffer to choose the next step.
//! 2. The [`Meta`] of the [`Index`]. A commit holds this lock for writing. It is the only one whose guard leaves its part:
//!    a [`View`](read::query::View) or a check holds it for reading.
//! 3. A sync of the [`FlatFiles`](flat::FlatFiles), and the locks inside the index's engine.
//! 4. All others: the [`WriteBuffer`], the ends of the flat files, [`RecentBlocks`], [`Subtotals`], [`Filters`] and the
//!    [`DamageLog`]. Their holders take no further lock.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "a library only logs")]

pub mod damage;
pub mod directory;
pub mod flat;
pub mod index;
pub mod open;
pub mod read;
pub mod repair;
pub mod snapshot;
pub mod system;
mod write;

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use tally_node_core::chain::filters::FilterRecord;
use tally_node_core::chain::signatures::Verification;
use tally_node_core::chain::store::{BlockUndo, ChainStore, ChangeSet, CoinStats, IndexRecord, StoreError};
use tally_primitives::block::Block;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;
use tally_process::files::FileLock;

use self::damage::{DamageLog, Result};
use self::directory::{BLOCKS_DIRECTORY, INDEX_DIRECTORY, ownership, tree};
use self::flat::filters::Filters;
use self::flat::{BlockFiles, RecordId};
use self::index::Index;
use self::index::buffer::WriteBuffer;
use self::index::engine::{Engine, IndexStore, Table};
use self::index::records::{Meta, TagKey};
use self::read::holdings::Subtotals;
use self::read::recent::RecentBlocks;
use self::repair::{CheckReport, DroppedRecords, ValidationError};
use self::write::schedule::Schedule;

pub use self::open::config::StoreConfig;
pub use self::open::error::OpenError;
pub use self::open::examine::Occasion;
pub use self::open::moves::set_aside::SecondStore;
pub use self::open::{Decision, Inspection, LockedDirectory, Opened};
pub use self::write::schedule::DELAY;
pub use self::write::threads::{StoreWriter, thread_panicked};

/// A handle to the store; all clones use the same store. Reading a block or a coin does not wait for writes.
#[derive(Clone)]
pub struct Store {
    parts: Arc<Parts>,
}

struct Parts {
    config: StoreConfig,

    // On disk.
    index: Index,
    files: BlockFiles,
    filters: OnceLock<Filters>,

    // On the way to the disk.
    buffer: WriteBuffer,
    schedule: Schedule,

    // Caches.
    recent: RecentBlocks,
    subtotals: Subtotals,

    // Found out since the store was opened.
    damage: Arc<DamageLog>,
    has_batch_disagreed: AtomicBool,
    is_snapshot_verified: AtomicBool,

    /// Last, so that it is released after the files are closed.
    _lock: Arc<FileLock>,
}

impl Store {
    fn assemble(
        config: &StoreConfig,
        engine: Box<dyn IndexStore>,
        tag_key: TagKey,
        lock: &Arc<FileLock>,
        meta: Meta,
    ) -> Self {
        let damage = Arc::new(DamageLog::default());
        let files = BlockFiles::open(&config.directory.join(BLOCKS_DIRECTORY), meta.ends(), config.file_limit);
        let buffer = WriteBuffer::new(config.cache_bytes, engine.batch_limit());

        let parts = Parts {
            config: config.clone(),
            index: Index::new(engine, tag_key, meta, Arc::clone(&damage)),
            files,
            filters: OnceLock::new(),
            buffer,
            schedule: Schedule::default(),
            recent: RecentBlocks::default(),
            subtotals: Subtotals::default(),
            damage,
            has_batch_disagreed: AtomicBool::new(false),
            is_snapshot_verified: AtomicBool::new(false),
            _lock: Arc::clone(lock),
        };
        Self { parts: Arc::new(parts) }
    }

    pub fn directory(&self) -> &Path {
        &self.parts.config.directory
    }

    /// Maximum size of the flat files in bytes. Above it, the oldest are deleted.
    pub fn prune_target(&self) -> Option<u64> {
        self.parts.config.prune_target
    }

    pub fn damage(&self) -> &DamageLog {
        &self.parts.damage
    }

    pub fn meta(&self) -> Meta {
        self.parts.index.meta()
    }

    /// Stores everything so far without delay, and waits for that. Returns false if the store has failed.
    pub fn settle(&self) -> bool {
        self.parts.schedule.settle()
    }

    /// The process is about to end: from now on, nothing waits for work that the next start can do.
    pub fn hurry(&self) {
        self.parts.index.engine().hurry();
    }

    pub fn watch(&self) -> StoreWatch {
        StoreWatch(Arc::downgrade(&self.parts))
    }

    /// Opens or makes the files of compact filters, and uses them from now on.
    pub fn keep_filters(&self) -> io::Result<&Filters> {
        if let Some(filters) = self.filters() {
            return Ok(filters);
        }

        let opened = Filters::open(self.directory())?;
        Ok(self.parts.filters.get_or_init(|| opened))
    }

    pub fn filters(&self) -> Option<&Filters> {
        self.parts.filters.get()
    }

    /// If a batch and its single signatures disagree while the store catches up, the node uses no batches either.
    pub fn verification(&self) -> Verification {
        let has_disagreed = self.parts.has_batch_disagreed.load(Ordering::Relaxed);
        if has_disagreed { Verification::OneByOne } else { self.parts.config.verification }
    }

    fn note_batch_disagreed(&self) {
        self.parts.has_batch_disagreed.store(true, Ordering::Relaxed);
    }

    /// Whether the blocks have confirmed the snapshot that the store began with, since it was opened.
    pub fn is_snapshot_verified(&self) -> bool {
        self.parts.is_snapshot_verified.load(Ordering::Relaxed)
    }

    pub fn note_snapshot_verified(&self) {
        self.parts.is_snapshot_verified.store(true, Ordering::Relaxed);
    }

    pub fn bytes_on_disk(&self) -> u64 {
        let BlockFiles { blocks, undo } = &self.parts.files;
        let flat_bytes = blocks.bytes().unwrap_or(0) + undo.bytes().unwrap_or(0);

        let index = self.directory().join(INDEX_DIRECTORY);
        let index_entries = ownership::index_entries(&index, Engine::found_in(&index)).unwrap_or_default();
        flat_bytes + tree::total_bytes(&index_entries)
    }
}

/// Checks and repairs. `progress` receives the number of records or blocks that are done, and of all.
impl Store {
    /// Reads every record of the index, and compares the UTXO set with its count, sum and hash.
    pub fn check_index(&self) -> Result<CheckReport> {
        repair::check_index(&self.parts.index)
    }

    /// Whether the index's engine has failed for an unknown reason, on any thread. Then only an index that is opened again
    /// can prove damage.
    pub fn is_in_doubt(&self) -> bool {
        self.parts.index.is_in_doubt()
    }

    /// Reads every block and its undo data, and returns the number of these records.
    pub fn check_bodies(&self, progress: impl FnMut(u64, u64)) -> Result<u64> {
        repair::check_bodies(&self.parts.index, &self.parts.files, progress)
    }

    /// Applies all consensus rules again, up to the tip or to another `last` block. After a kill, the index may not have
    /// connected that block yet.
    pub fn validate(
        &self,
        last: Option<BlockHash>,
        params: &Params,
        progress: impl FnMut(u64, u64),
    ) -> Result<Height, ValidationError> {
        let tip = self.view().tip();
        let last = last.or(tip).unwrap_or(self.parts.config.genesis);

        repair::validate(&self.parts.index, &|hash| self.block_once(hash), last, self.stats(), params, progress)
    }

    /// Removes the damaged records of the flat files from the index, so that the next start repairs them.
    pub fn drop_damaged(&self, progress: impl FnMut(u64, u64)) -> Result<DroppedRecords> {
        repair::drop_damaged(&self.parts.index, &self.parts.files, self.damage(), progress)
    }

    /// Notes the damaged records of the flat files in the [`DamageLog`], and leaves them in the index.
    pub fn report_damaged(&self) -> Result<()> {
        repair::report_damaged(&self.parts.index, &self.parts.files, self.damage())
    }

    /// Blocks of the active chain that the files are known to lack, lowest first.
    pub fn missing_blocks(&self) -> Result<Vec<(Height, BlockHash)>> {
        repair::missing_blocks(&self.parts.index, self.damage())
    }

    /// The change set that stores the lost undo data of a block again. `None` if they cannot be computed.
    pub fn undo_made_again(&self, hash: &BlockHash) -> Result<Option<ChangeSet>> {
        let undo = self.compute_undo(hash)?;
        Ok(undo.map(|undo| ChangeSet { undo: vec![(*hash, Arc::new(undo))], ..ChangeSet::default() }))
    }

    fn compute_undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        repair::compute_undo(&self.parts.index, &|hash| self.block(hash), hash)
    }
}

/// Knows whether a store is closed, without keeping it open.
pub struct StoreWatch(Weak<Parts>);

impl StoreWatch {
    pub fn is_closed(&self) -> bool {
        self.0.strong_count() == 0
    }
}

impl ChainStore for Store {
    fn index(&self) -> Result<Vec<IndexRecord>> {
        let mut records = Vec::new();
        self.parts.index.for_each(Table::Headers, &[], |_, record| {
            records.push(record);
            Ok(())
        })?;
        Ok(records)
    }

    fn tip(&self) -> Result<Option<BlockHash>> {
        Ok(self.parts.buffer.tip().or_else(|| self.parts.index.read_meta().tip))
    }

    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>> {
        Ok(self.read_coins(std::slice::from_ref(outpoint))?.pop().flatten())
    }

    fn coins_at(&self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>> {
        self.read_coins(outpoints)
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        Ok(self.block_once(hash)?.inspect(|block| self.parts.recent.add_block(*hash, block)))
    }

    /// Bodies are appended in the order in which they come, so their place tells it.
    fn arrival(&self, hash: &BlockHash) -> Result<Option<u64>> {
        let place = self.place(RecordId::block(hash))?;
        Ok(place.map(|place| (u64::from(place.file) << u32::BITS) + place.offset))
    }

    /// The only read that falls back on `repair`. A reorg and its flush cannot wait until the driver has replaced lost
    /// undo data.
    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        match self.read_undo(hash)? {
            None if self.damage().is_lost(RecordId::undo(hash)) => self.compute_undo(hash),
            undo => Ok(undo),
        }
    }

    fn can_disconnect(&self, hash: &BlockHash) -> Result<bool> {
        if self.has_record(RecordId::block(hash))? && self.has_record(RecordId::undo(hash))? {
            return Ok(true);
        }

        // They may still wait to be written.
        Ok(self.block(hash)?.is_some() && self.undo(hash)?.is_some())
    }

    fn first_kept_height(&self) -> Height {
        self.blocks_from()
    }

    fn coin_stats(&self) -> Result<CoinStats> {
        Ok(self.stats())
    }

    fn filter_records(&self, from: Height, max: usize) -> Result<Vec<FilterRecord>> {
        Ok(self.filters().and_then(|filters| without_failure(filters.records(from, max))).unwrap_or_default())
    }

    fn filters_from(&self, from: Height, max: usize, target_bytes: usize) -> Result<Vec<(FilterHash, BlockFilter)>> {
        let read = self.filters().and_then(|filters| without_failure(filters.filters(from, max, target_bytes)));
        Ok(read.unwrap_or_default())
    }

    fn audit(&self) -> Result<()> {
        // The check reads the index, which must have all changes first.
        if !self.settle() {
            let reason = "it has failed before".to_owned();
            return Err(StoreError::Io { action: "check the coins".to_owned(), reason });
        }

        repair::check_coins(&self.parts.index).map(drop)
    }
}

/// A node that cannot read its filters serves none, and works otherwise.
fn without_failure<T>(read: io::Result<T>) -> Option<T> {
    read.inspect_err(|error| tracing::warn!(%error, "cannot read compact filters")).ok()
}

#[cfg(test)]
mod tests;
