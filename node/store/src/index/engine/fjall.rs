//! The engine fjall: a log-structured tree, which writes a sorted run at 1 µs per write.
//!
//! - All tables are in one keyspace, where a key begins with its table's number: so one run is one atomic commit.
//! - A large commit is written as one sorted run (fjall's bulk ingestion). Its files are synced, then a new version
//!   file makes all of it visible at once. It does not go through fjall's journal.
//! - A small commit goes to an overlay in memory and to a synced journal of our own ([`Journal`]), and becomes part of a
//!   run later. With a run for each block, fjall would merge tables all the time. fjall's own journal would work too, but
//!   it grows to 64 MB, which takes half a second to read at every start.
//! - Each run has an epoch. It shows which frames of the journal are already in the tables.
//! - A thread of ours merges the runs (`merging`). When the store is at rest after many commits, it merges all of them.
//! - Opening an index on trial and reading it changes none of its data. That needs knowledge of fjall's files (`internals`).
//! - Every block of a table has a checksum (xxh3), which fjall checks on each read. Still, every call runs under
//!   `catch_unwind`.

mod internals;
mod merging;

use std::cmp;
use std::collections::BTreeMap;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};

use fjall::compaction::Leveled;
use fjall::config::{
    BlockSizePolicy, BloomConstructionPolicy, CompressionPolicy, FilterPolicy, FilterPolicyEntry, PartitioningPolicy,
};
use fjall::{CompressionType, Database, Keyspace, KeyspaceCreateOptions};
use tally_primitives::sync::lock;
use tally_process::system::free_bytes;

use self::internals::Levels;
use self::merging::{FILE_SIZE, FreeBytes, Merge, Merger, RUNS_MERGED};
use super::journal::Journal;
use super::{
    AfterTrial, Engine, EngineFault, IndexError, IndexStore, Range, Result, Table, Visitor, Write, Writes,
    drop_guarded, guarded, guarded_by, io_error, prefixed, read_error, sync_with_parent, without_table,
};
use crate::directory::names::fjall::JOURNAL;
use crate::system::failpoint;
use crate::system::open_files::MaxOpenFiles;

pub use self::internals::is_table;

const KEYSPACE: &str = "index";
/// The epoch: how often the tables have been written. This key is after those of all tables.
const EPOCH_KEY: [u8; 1] = [u8::MAX];

/// Size of a block in a table.
const BLOCK_SIZE: u32 = 4096;
/// Bits per key in the Bloom filters. With 10 bits, one in a hundred reads of a missing key reads a block in vain.
const FILTER_BITS: f32 = 10.0;

/// At rest everything is merged into one run, if the unmerged runs are this part of the index. Smaller ones are not worth
/// writing the whole index again.
const TIDY_PART: u64 = 8;

/// Sizes that decide how a commit is written, in bytes of keys and values.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// A commit of this size becomes a run.
    pub run: usize,
    /// An overlay of this size becomes a run.
    pub overlay: usize,
}

impl Limits {
    /// The overlay then takes up to 15 MB of memory, and 30 ms to read from the journal. A full buffer of the store is
    /// a run.
    pub const USUAL: Self = Self { run: 3 * 1024 * 1024, overlay: 8 * 1024 * 1024 };
}

pub struct FjallIndex {
    /// `None` only while it is dropped.
    tables: Option<Tables>,
    /// Shared with walks, which continue on the old state when it changes.
    overlay: RwLock<Arc<Overlay>>,
    writer: Mutex<Writer>,
    directory: PathBuf,
    limits: Limits,
}

/// Fields are dropped in this order.
struct Tables {
    merger: Merger,
    keyspace: Keyspace,
    _database: Database,
}

/// Adds a key to a run, with its value or as removed.
type RunWriter<'a> = &'a mut dyn FnMut(&[u8], Option<&[u8]>) -> fjall::Result<()>;

struct Writer {
    journal: Journal,
    epoch: u64,
    /// Size of all writes to the overlay since it was empty.
    overlay_bytes: usize,
    /// A commit has failed, so the journal may end in the middle of a frame. No more commits are accepted.
    failed: bool,
    has_committed: bool,
}

impl FjallIndex {
    /// Opens the index in `directory`, or makes an empty one; `cache_bytes` is fjall's cache of blocks.
    pub fn open(directory: &Path, cache_bytes: u64, limits: Limits) -> Result<Self> {
        let index = Self::open_on_trial(directory, cache_bytes, limits)?;
        index.end_trial()?;
        Ok(index)
    }

    /// The same, but tables that the index does not list stay.
    pub(crate) fn open_on_trial(directory: &Path, cache_bytes: u64, limits: Limits) -> Result<Self> {
        Self::open_on_disk(directory, cache_bytes, limits, free_bytes)
    }

    fn open_on_disk(directory: &Path, cache_bytes: u64, limits: Limits, free_bytes: FreeBytes) -> Result<Self> {
        let tables = Tables::open(directory, cache_bytes, free_bytes)?;
        let epoch = guarded(|| tables.keyspace.get(EPOCH_KEY)).map_err(|error| with_damaged_table(error, directory))?;
        let epoch = epoch.and_then(|bytes| bytes.as_ref().try_into().ok()).map_or(0, u64::from_le_bytes);

        let path = directory.join(JOURNAL);
        let (journal, replayed) = Journal::open(&path, epoch).map_err(|source| read_error(&path, source))?;
        if let Some(ahead) = replayed.ahead {
            let reason = format!("its tables are of epoch {epoch}, and {} is of {ahead}", path.display());
            return Err(IndexError::Engine { reason });
        }

        let mut overlay = Overlay::default();
        for write in replayed.writes.iter() {
            write_into(&mut overlay, write);
        }
        let overlay_bytes = replayed.writes.bytes();
        Ok(Self {
            tables: Some(tables),
            overlay: RwLock::new(Arc::new(overlay)),
            writer: Mutex::new(Writer { journal, epoch, overlay_bytes, failed: false, has_committed: false }),
            directory: directory.to_owned(),
            limits,
        })
    }

    /// Begins to merge all runs, however small they are. Dropping the index waits for the end.
    pub fn merge_all(&self) {
        self.request(Merge::All);
    }

    fn request(&self, merge: Merge) {
        if let Some(tables) = &self.tables {
            tables.merger.request(merge);
        }
    }

    fn tables(&self) -> Result<&Tables> {
        self.tables.as_ref().ok_or_else(|| IndexError::Stopped { reason: "it is closed".to_owned() })
    }

    fn overlay(&self) -> RwLockReadGuard<'_, Arc<Overlay>> {
        self.overlay.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change_overlay(&self, change: impl FnOnce(&mut Overlay)) {
        let mut overlay = self.overlay.write().unwrap_or_else(PoisonError::into_inner);
        // This copies the overlay only if a walk still uses it.
        change(Arc::make_mut(&mut overlay));
    }

    fn write(&self, writer: &mut Writer, writes: &dyn Writes) -> Result<()> {
        guarded(|| failpoint::hit("index.commit.inside"))?;
        if writes.bytes() < self.limits.run {
            let appended = writer.journal.append(writer.epoch, writes);
            let appended = appended.and_then(|()| failpoint::hit("index.commit.flushed"));
            appended.map_err(|source| io_error("writing", &self.directory.join(JOURNAL), source))?;
            self.change_overlay(|overlay| writes.for_each(|write| write_into(overlay, write)));
            writer.overlay_bytes += writes.bytes();
            return if writer.overlay_bytes >= self.limits.overlay { self.write_overlay(writer) } else { Ok(()) };
        }

        // The overlay is older than these writes, but would hide them.
        self.write_overlay(writer)?;
        self.ingest(writer, |run| writes.try_for_each(|write| run(write.prefixed, write.value)))
    }

    fn write_overlay(&self, writer: &mut Writer) -> Result<()> {
        let overlay = Arc::clone(&self.overlay());
        if overlay.is_empty() {
            return Ok(());
        }
        self.ingest(writer, |run| overlay.iter().try_for_each(|(key, value)| run(key, value.as_deref())))?;
        drop(overlay);
        self.change_overlay(Overlay::clear);
        writer.overlay_bytes = 0;
        // If this does not reach the disk, the next start still skips the frames, because their epoch is old.
        writer.journal.clear().map_err(|source| io_error("clearing", &self.directory.join(JOURNAL), source))
    }

    /// Writes a sorted run as one durable commit. `fill` passes each key and value to the function that it gets.
    fn ingest(&self, writer: &mut Writer, fill: impl FnOnce(RunWriter<'_>) -> fjall::Result<()>) -> Result<()> {
        let tables = self.tables()?;
        tables.merger.admit_run()?;

        let epoch = writer.epoch + 1;
        guarded_by(
            || {
                let mut run = tables.keyspace.start_ingestion()?;
                fill(&mut |key, value| match value {
                    Some(value) => run.write(key, value),
                    None => run.write_tombstone(key),
                })?;
                run.write(EPOCH_KEY, epoch.to_le_bytes())?;
                run.finish()
            },
            cause_of,
        )?;
        writer.epoch = epoch;

        internals::delete_old_versions(&tables.keyspace);
        Ok(())
    }
}

impl IndexStore for FjallIndex {
    fn commit(&self, writes: &dyn Writes) -> Result<()> {
        let mut writer = lock(&self.writer);
        if writer.failed {
            return Err(IndexError::Stopped { reason: "a commit could not be finished".to_owned() });
        }
        if writes.bytes() == 0 {
            return Ok(());
        }
        writer.failed = true;
        self.write(&mut writer, writes)?;
        writer.failed = false;
        writer.has_committed = true;

        self.request(Merge::IfDue);
        Ok(())
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let key = prefixed(table, key);
        if let Some(written) = self.overlay().get(key.as_slice()) {
            return Ok(written.as_deref().map(<[u8]>::to_vec));
        }
        let keyspace = &self.tables()?.keyspace;
        guarded(|| keyspace.get(&key)).map(|value| value.map(|value| value.to_vec()))
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        let Some((from, to)) = range.prefixed(table) else {
            return Ok(());
        };
        let tables = self.tables()?;
        // While the lock is held, no commit can change the overlay: so both belong to one state.
        let (run, overlay) = {
            let overlay = self.overlay();
            let run = guarded(|| Ok::<_, IndexError>(tables.keyspace.range(from.as_slice()..to.as_slice())))?;
            (run, Arc::clone(&overlay))
        };
        guarded(|| {
            let run = run.map(fjall::Guard::into_inner);
            let writes = overlay.range::<[u8], _>((Bound::Included(from.as_slice()), Bound::Excluded(to.as_slice())));
            let writes = writes.map(|(key, value)| (key, value.as_deref()));
            if range.backwards { walk(run.rev(), writes.rev(), true, visit) } else { walk(run, writes, false, visit) }
        })
    }

    fn verify(&self) -> Result<()> {
        internals::read_all_tables(&self.tables()?.keyspace)
    }

    fn is_suspect(&self) -> bool {
        internals::has_lost_its_journal(&self.directory)
    }

    fn end_trial(&self) -> Result<AfterTrial> {
        internals::delete_unlisted(&self.directory).map(|()| AfterTrial::Ready)
    }

    fn tidy(&self) {
        let Ok(Tables { keyspace, .. }) = self.tables() else { return };

        // Each stop leaves a small run, which is not worth a merge.
        let enough = (keyspace.disk_space() / TIDY_PART).max(self.limits.overlay as u64);
        if Levels::of(keyspace).unmerged_bytes >= enough { self.merge_all() } else { self.request(Merge::IfDue) }
    }

    fn hurry(&self) {
        if let Some(tables) = &self.tables {
            tables.merger.hurry();
        }
    }
}

impl Drop for FjallIndex {
    fn drop(&mut self) {
        self.hurry();

        // Then the next start has nothing to read from the journal. That is not worth a run that cannot be merged.
        drop_guarded(|| {
            let mut writer = lock(&self.writer);
            let can_merge = self.tables().is_ok_and(|tables| !tables.merger.is_postponed());
            if writer.has_committed
                && !writer.failed
                && can_merge
                && let Err(error) = self.write_overlay(&mut writer)
            {
                tracing::warn!(%error, "cannot write the last changes to the index's tables");
            }
        });

        let tables = self.tables.take();
        drop_guarded(move || drop(tables));
    }
}

impl Tables {
    fn open(directory: &Path, cache_bytes: u64, free_bytes: FreeBytes) -> Result<Self> {
        let open = || {
            let database = open_database(directory, cache_bytes)?;
            Ok((database.keyspace(KEYSPACE, options)?, database))
        };

        // A new index is opened twice. The second time, fjall shrinks its unused journal of 64 MB, which would invite
        // people to delete it.
        if Engine::Fjall.entries_in(directory).map_err(|source| io_error("reading", directory, source))?.is_empty() {
            guarded_by(|| open().map(drop), cause_of)?;
            sync_with_parent(directory)?;
        }

        internals::restore_hidden(directory)?;
        internals::require_complete(directory)?;
        internals::restore_empty_files(directory)?;
        internals::move_all_strays(directory)?;

        let opened = internals::hide_unlisted(directory).and_then(|()| guarded_by(open, cause_of));
        internals::restore_hidden(directory)?;
        let (keyspace, database) = opened.map_err(|error| with_damaged_table(error, directory))?;

        let merger = Merger::start(keyspace.clone(), free_bytes);
        let merger = merger.map_err(|source| io_error("starting a thread for", directory, source))?;
        Ok(Self { merger, keyspace, _database: database })
    }
}

/// Names the table that has caused an error. A refusal is not about the tables, and finding one reads them all.
fn with_damaged_table(error: IndexError, directory: &Path) -> IndexError {
    if matches!(error, IndexError::Io { .. } | IndexError::Stopped { .. }) {
        return error;
    }
    match internals::find_damaged_table(directory) {
        Some(table) => error.in_file(&table),
        None => error,
    }
}

/// The cause of an error of fjall itself. [`EngineFault::of`] knows those of its trees and of the system.
fn cause_of(error: &fjall::Error) -> EngineFault {
    match error {
        fjall::Error::Poisoned => EngineFault::Stopped,
        fjall::Error::JournalRecovery(_)
        | fjall::Error::Decompress(_)
        | fjall::Error::InvalidTag(_)
        | fjall::Error::InvalidTrailer => EngineFault::Damage,
        fjall::Error::InvalidVersion(_) | fjall::Error::Unrecoverable => EngineFault::Unexplained,
        error => EngineFault::of(error),
    }
}

fn open_database(directory: &Path, cache_bytes: u64) -> fjall::Result<Database> {
    internals::without_threads(Database::builder(directory))
        .cache_size(cache_bytes)
        .max_cached_files(Some(MaxOpenFiles::allowed().tables))
        .journal_compression(CompressionType::None)
        .open()
}

/// Nothing is compressed, because most of the data are hashes.
fn options() -> KeyspaceCreateOptions {
    let filter = FilterPolicyEntry::Bloom(BloomConstructionPolicy::BitsPerKey(FILTER_BITS));
    let merging = Leveled::default().with_l0_threshold(RUNS_MERGED).with_table_target_size(FILE_SIZE);
    KeyspaceCreateOptions::default()
        .data_block_compression_policy(CompressionPolicy::disabled())
        .data_block_size_policy(BlockSizePolicy::all(BLOCK_SIZE))
        .filter_policy(FilterPolicy::all(filter))
        // In one piece, a run's filter and its list of blocks would each take 1 MB. They would push each other out of the
        // cache, and be read again for a single key: fjall does not pin the filters of ingested runs.
        .filter_block_partitioning_policy(PartitioningPolicy::all(true))
        .index_block_partitioning_policy(PartitioningPolicy::all(true))
        .compaction_strategy(Arc::new(merging))
}

fn write_into(overlay: &mut Overlay, write: Write<'_>) {
    overlay.insert(Box::from(write.prefixed), write.value.map(Box::from));
}

/// The latest writes, by prefixed key, which hide older ones in the tables; `None` means removed.
type Overlay = BTreeMap<Box<[u8]>, Option<Box<[u8]>>>;

/// Merges the sorted entries of the tables with the recent writes. A write replaces the entry with the same key, or
/// removes it.
pub(super) fn walk<K: AsRef<[u8]>, V: AsRef<[u8]>, E>(
    tables: impl Iterator<Item = Result<(K, V), E>>,
    writes: impl Iterator<Item = (impl AsRef<[u8]>, Option<impl AsRef<[u8]>>)>,
    backwards: bool,
    visit: Visitor<'_>,
) -> Result<(), E> {
    let mut writes = writes.peekable();
    let order = |a: &[u8], b: &[u8]| if backwards { b.cmp(a) } else { a.cmp(b) };
    for entry in tables {
        let (key, value) = entry?;
        let key = key.as_ref();
        let mut is_hidden = false;
        while let Some((written, new)) =
            writes.next_if(|(written, _)| order(written.as_ref(), key) != cmp::Ordering::Greater)
        {
            is_hidden = written.as_ref() == key;
            if let Some(new) = new
                && let ControlFlow::Break(()) = visit(without_table(written.as_ref()), new.as_ref())
            {
                return Ok(());
            }
        }
        if !is_hidden && let ControlFlow::Break(()) = visit(without_table(key), value.as_ref()) {
            return Ok(());
        }
    }
    for (written, new) in writes {
        if let Some(new) = new
            && let ControlFlow::Break(()) = visit(without_table(written.as_ref()), new.as_ref())
        {
            return Ok(());
        }
    }
    Ok(())
}
