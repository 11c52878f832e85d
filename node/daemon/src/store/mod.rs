//! The store on disk: flat files of blocks, and an index that is derived from them.
//!
//! A reader may begin with what is written where (`directory`, `flat`, `records`), and follow a change to the disk in
//! `writer`, `buffer` and `rows`. The engines of the index are below `index`. `open` decides what happens to a store that
//! is damaged, and `recover` and `catch_up` continue one that was left by a kill. `ownership` tells the node's files
//! from those of the operator, by their `names`.
//!
//! A kill at any moment is harmless because of the order of writes. Blocks and undo data are appended and synced first.
//! Then one transaction makes the index refer to them, for many blocks at once. So after a crash the files may have
//! blocks that the index does not know yet, and never the other way round. The next start finds these blocks and
//! connects them.

pub mod damage;
pub mod directory;
pub mod flat;
pub mod index;
pub mod open;
pub mod read;
pub mod repair;
pub mod snapshot;
pub mod write;

use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError, RwLock};

use tally_node_core::chain::filters::FilterRecord;
use tally_node_core::chain::signatures::Verification;
use tally_node_core::chain::store::{BlockUndo, ChainStore, CoinStats, IndexRecord, StoreError};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash};
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;
use tally_process::files::FileLock;

use self::damage::Failure;
use self::directory::{ownership, tree};
use self::flat::filters::Filters;
use self::flat::{FlatError, FlatFiles, Kind, MAX_PAYLOAD_SIZE, Place};
use self::index::buffer::Buffers;
use self::index::engine::{Engine, IndexStore, Range, Table, end_of};
use self::index::records::{self, Content, Meta, TagKey};
use self::read::holdings;
use self::read::recent::RecentBlocks;
use self::repair::check::DamageReports;
use self::write::prune;
use self::write::threads::Progress;
use crate::machine::failpoint;

pub use self::open::config::StoreConfig;
pub use self::open::error::OpenError;
pub use self::open::examine::Occasion;
pub use self::open::moves::set_aside::SecondStore;
pub use self::open::{Decision, Inspection, LockedDirectory, Opened};
pub use self::repair::check::StoreWatch;
pub use self::write::threads::{DELAY, StoreWriter};

pub type Result<T, E = StoreError> = std::result::Result<T, E>;

/// A handle to the store; all clones use the same store. Readers do not wait for writes.
#[derive(Clone)]
pub struct Store {
    inner: Arc<Inner>,
}

struct Inner {
    directory: PathBuf,
    index: Box<dyn IndexStore>,
    tag_key: TagKey,
    blocks: FlatFiles,
    undo: FlatFiles,
    /// Write-locked while the index changes, so that a reader of several records sees one state.
    meta: RwLock<Meta>,
    recent: Mutex<RecentBlocks>,
    /// Blocks and undo data that were found damaged. They count as missing, and are appended again when they come back.
    damaged: Mutex<BTreeSet<(Kind, BlockHash)>>,
    /// Damage that the driver has not repaired yet.
    damage_reports: Mutex<DamageReports>,
    first_failure: Mutex<Option<Failure>>,
    buffers: Mutex<Buffers>,
    /// Maximum memory of `buffers`, in bytes.
    cache_bytes: usize,
    subtotals: Mutex<holdings::Subtotals>,
    /// Maximum size of the flat files in bytes. Above it, the oldest are deleted.
    prune_target: Option<u64>,
    /// A disagreement while the store catches up ends the batches, also for the node that starts afterwards.
    verification: Mutex<Verification>,
    file_heights: Mutex<prune::FileHeights>,
    filters: OnceLock<Filters>,
    /// Whether the blocks have confirmed the snapshot that the store began with.
    snapshot_verified: AtomicBool,
    progress: Mutex<Progress>,
    /// Notified whenever `progress` changes.
    changed: Condvar,
    _lock: Arc<FileLock>,
}

impl Store {
    fn assemble(
        config: &StoreConfig,
        index: Box<dyn IndexStore>,
        tag_key: TagKey,
        lock: &Arc<FileLock>,
        meta: Meta,
    ) -> Self {
        let blocks = config.directory.join(directory::BLOCKS_DIRECTORY);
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
            first_failure: Default::default(),
            buffers: Default::default(),
            cache_bytes: usize::try_from(config.cache_bytes).unwrap_or(usize::MAX),
            subtotals: Default::default(),
            prune_target: config.prune_target,
            verification: Mutex::new(config.verification),
            file_heights: Default::default(),
            filters: Default::default(),
            snapshot_verified: Default::default(),
            progress: Default::default(),
            changed: Default::default(),
            _lock: Arc::clone(lock),
        };
        Self { inner: Arc::new(inner) }
    }

    pub fn directory(&self) -> &Path {
        &self.inner.directory
    }

    /// Opens or makes the files of compact filters, and uses them from now on.
    pub fn keep_filters(&self) -> io::Result<&Filters> {
        if let Some(filters) = self.filters() {
            return Ok(filters);
        }
        let opened = Filters::open(&self.inner.directory)?;
        Ok(self.inner.filters.get_or_init(|| opened))
    }

    pub fn filters(&self) -> Option<&Filters> {
        self.inner.filters.get()
    }

    /// A block that will not be asked for again soon, and so does not replace a recent one in memory.
    pub fn block_once(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        self.inner.block_once(hash)
    }

    pub fn verification(&self) -> Verification {
        *lock(&self.inner.verification)
    }

    pub fn meta(&self) -> Meta {
        self.inner.read_meta().clone()
    }

    /// Whether the blocks have confirmed the snapshot that the store began with, since it was opened.
    pub fn is_snapshot_verified(&self) -> bool {
        self.inner.snapshot_verified.load(Ordering::Relaxed)
    }

    pub fn note_snapshot_verified(&self) {
        self.inner.snapshot_verified.store(true, Ordering::Relaxed);
    }

    /// The figures of the UTXO set, with the changes that are not in the index yet.
    pub fn stats(&self) -> CoinStats {
        let buffered = lock(&self.inner.buffers).stats();
        buffered.map_or_else(|| self.inner.read_meta().stats, |stats| stats.get())
    }

    pub fn bytes_on_disk(&self) -> u64 {
        let files = [&self.inner.blocks, &self.inner.undo];
        let flat: u64 = files.iter().filter_map(|files| files.bytes().ok()).sum();

        let index = self.inner.directory.join(directory::INDEX_DIRECTORY);
        flat + tree::total_bytes(&ownership::index_entries(&index, Engine::found_in(&index)).unwrap_or_default())
    }
}

impl Inner {
    fn read_meta(&self) -> std::sync::RwLockReadGuard<'_, Meta> {
        self.meta.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The index's description, with the current ends of the flat files.
    fn meta_now(&self) -> Meta {
        Meta { blocks_end: self.blocks.end(), undo_end: self.undo.end(), ..self.read_meta().clone() }
    }

    fn files(&self, kind: Kind) -> &FlatFiles {
        match kind {
            Kind::Block => &self.blocks,
            Kind::Undo => &self.undo,
        }
    }

    fn read<T: Content>(&self, table: Table, key: &[u8]) -> Result<Option<T>> {
        let value = self.index.get(table, key).map_err(|error| self.engine_failed(error))?;
        value.map(|value| records::open(table, key, &value)).transpose()
    }

    fn header(&self, hash: &BlockHash) -> Result<Option<IndexRecord>> {
        self.read(Table::Headers, hash.as_bytes())
    }

    fn active(&self, height: Height) -> Result<Option<BlockHash>> {
        self.read(Table::Active, &records::height_key(height))
    }

    fn place(&self, kind: Kind, hash: &BlockHash) -> Result<Option<Place>> {
        if let Some(place) = lock(&self.buffers).place(kind, hash) {
            return Ok(Some(place));
        }
        self.read(Table::Places, &records::place_key(kind, hash))
    }

    /// The content of a record. A damaged one counts as missing: the node downloads the block again.
    fn payload(&self, kind: Kind, hash: &BlockHash) -> Result<Option<Vec<u8>>> {
        let Some(place) = self.place(kind, hash)? else {
            return Ok(None);
        };
        match self.files(kind).read(&place, hash) {
            Ok(payload) => Ok(Some(payload)),
            // The file was pruned in the meantime. That is not damage.
            Err(_) if self.is_pruned_away(kind, place.file)? => Ok(None),
            Err(error @ FlatError::Damaged { .. }) => {
                tracing::warn!(%error, %hash, "treating a damaged record as missing");
                self.found_damaged(kind, hash);
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// The place of a record in the files; `None` if it must be appended, because it is missing or damaged.
    fn sound_place(&self, kind: Kind, hash: &BlockHash) -> Result<Option<Place>> {
        let is_damaged = lock(&self.damaged).contains(&(kind, *hash));
        if is_damaged { Ok(None) } else { self.place(kind, hash) }
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        Ok(self.block_once(hash)?.inspect(|block| lock(&self.recent).add_block(*hash, block)))
    }

    fn block_once(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        let known = lock(&self.recent).block(hash);
        if known.is_some() {
            return Ok(known);
        }
        let Some(payload) = self.payload(Kind::Block, hash)? else {
            return Ok(None);
        };
        let block = encode::decode(&payload, MAX_PAYLOAD_SIZE).map_err(|error| damaged_body("block", hash, &error))?;
        Ok(Some(Arc::new(block)))
    }

    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        let Some(payload) = self.payload(Kind::Undo, hash)? else {
            let is_damaged = lock(&self.damaged).contains(&(Kind::Undo, *hash));
            return if is_damaged { self.make_undo_again(hash) } else { Ok(None) };
        };
        encode::decode(&payload, MAX_PAYLOAD_SIZE).map(Some).map_err(|error| damaged_body("undo", hash, &error))
    }

    /// Visits the decoded records of a range as long as `visit` returns true.
    fn walk<T: Content>(
        &self,
        table: Table,
        range: Range<'_>,
        mut visit: impl FnMut(&[u8], T) -> Result<bool>,
    ) -> Result<()> {
        let mut outcome = Ok(true);
        let walked = self.index.range(table, range, &mut |key, value| {
            outcome = records::open(table, key, value).and_then(|content| visit(key, content));
            if let Ok(true) = outcome { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        walked.map_err(|error| self.engine_failed(error))?;
        outcome.map(drop)
    }

    /// Visits all decoded records of a table whose keys begin with `prefix`.
    fn for_each<T: Content>(
        &self,
        table: Table,
        prefix: &[u8],
        mut visit: impl FnMut(&[u8], T) -> Result<()>,
    ) -> Result<()> {
        let end = end_of(prefix);
        self.walk(table, Range::of_prefix(prefix, &end), |key, content| visit(key, content).map(|()| true))
    }
}

fn damaged(what: &str) -> StoreError {
    StoreError::Damaged { what: what.to_owned() }
}

fn damaged_body(what: &str, hash: &BlockHash, error: &encode::DecodeError) -> StoreError {
    damaged(&format!("the {what} of {hash} does not decode: {error}"))
}

/// A point at which a test can end the process.
fn hit(point: &'static str) -> Result<()> {
    failpoint::hit(point).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => StoreError::Damaged { what: format!("a test's damage at {point}") },
        _ => StoreError::Io { action: format!("pass {point}"), reason: error.to_string() },
    })
}

/// A node that cannot read its filters serves none, and works otherwise.
fn without_failure<T>(read: io::Result<T>) -> Option<T> {
    read.inspect_err(|error| tracing::warn!(%error, "cannot read compact filters")).ok()
}

impl ChainStore for Store {
    fn index(&self) -> Result<Vec<IndexRecord>> {
        let mut records = Vec::new();
        self.inner.for_each(Table::Headers, &[], |_, record| {
            records.push(record);
            Ok(())
        })?;
        Ok(records)
    }

    fn tip(&self) -> Result<Option<BlockHash>> {
        let buffered = lock(&self.inner.buffers).tip();
        Ok(buffered.or_else(|| self.inner.read_meta().tip))
    }

    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>> {
        Ok(self.coins_at(std::slice::from_ref(outpoint))?.pop().flatten())
    }

    fn coins_at(&self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>> {
        self.inner.coins_at(outpoints)
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>> {
        self.inner.block(hash)
    }

    /// Bodies are appended in the order in which they come, so their place tells it.
    fn arrival(&self, hash: &BlockHash) -> Result<Option<u64>> {
        let place = self.inner.place(Kind::Block, hash)?;
        Ok(place.map(|place| (u64::from(place.file) << u32::BITS) + place.offset))
    }

    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        self.inner.undo(hash)
    }

    fn can_disconnect(&self, hash: &BlockHash) -> Result<bool> {
        let inner = &self.inner;
        if inner.sound_place(Kind::Block, hash)?.is_some() && inner.sound_place(Kind::Undo, hash)?.is_some() {
            return Ok(true);
        }
        // They may still wait to be written.
        Ok(inner.block(hash)?.is_some() && inner.undo(hash)?.is_some())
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
        self.check_coins().map(drop)
    }
}

#[cfg(test)]
mod tests;
