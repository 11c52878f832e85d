//! The engine fjall: a log-structured tree, which writes a sorted run at 1 µs per write.
//!
//! - All tables are in one keyspace, where a key begins with its table's number: so one run is one atomic commit.
//! - A large commit is written as one sorted run (fjall's bulk ingestion). Its files are synced, then a new version
//!   file makes all of it visible at once. It does not go through fjall's journal.
//! - A small commit goes to an overlay in memory and to a synced journal of our own ([`Journal`]), and becomes part of a
//!   run later. With a run for each block, fjall would merge tables all the time. fjall's own journal would work too, but
//!   it grows to 64 MB, which takes half a second to read at every start.
//! - Each run has an epoch. It shows which frames of the journal are already in the tables.
//! - fjall merges tables in a thread of its own. After a failure there (damage, or a refusal of the system) it accepts
//!   no more writes and does not say why. So `verify` reads all tables from the disk, as merging does.
//! - A read searches every run. So when the store is at rest after many commits, `tidy` merges all of them.
//! - Every block of a table has a checksum (xxh3), which fjall checks on each read. Still, every call runs under
//!   `catch_unwind`.

use std::cmp;
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use fjall::compaction::Leveled;
use fjall::config::{
    BlockSizePolicy, BloomConstructionPolicy, CompressionPolicy, FilterPolicy, FilterPolicyEntry, PartitioningPolicy,
};
use fjall::{AbstractTree, CompressionType, Database, Keyspace, KeyspaceCreateOptions, PersistMode, SeqNo};
use tally_primitives::sync::lock;
use tally_process::files::list_directory;
use tally_process::system::{be_less_urgent, free_bytes};
use xxhash_rust::xxh3::xxh3_128;

use super::journal::Journal;
use super::strays::move_strays;
use super::{
    Cause, IndexError, IndexStore, NICENESS, Range, Result, Table, Visitor, Write, Writes, drop_guarded, guarded,
    guarded_by, io_error, prefixed, read_error, sync_with_parent, without_table,
};
use crate::machine::{self, failpoint};

const KEYSPACE: &str = "index";
/// fjall's directory that has a numbered directory for each keyspace.
const KEYSPACES: &str = "keyspaces";
pub(super) const JOURNAL: &str = "recent.log";
/// The epoch: how often the tables have been written. This key is after those of all tables.
const EPOCH_KEY: [u8; 1] = [u8::MAX];

/// Number of runs that are merged together, size of a table file, and size of a block in it.
const RUNS_MERGED: u8 = 8;
const FILE_SIZE: u64 = 32 * 1024 * 1024;
const BLOCK_SIZE: u32 = 4096;
/// Bits per key in the Bloom filters. With 10 bits, one in a hundred reads of a missing key reads a block in vain.
const FILTER_BITS: f32 = 10.0;

/// At rest everything is merged into one run, if the unmerged runs are this part of the index. Smaller ones are not worth
/// writing the whole index again.
const TIDY_PART: u64 = 8;

/// A commit waits for merging if more tables than this are unmerged, but not longer than [`MAX_WAIT`].
const MAX_UNMERGED: usize = 40;
const MAX_WAIT: Duration = Duration::from_secs(10);
const WAIT_PAUSE: Duration = Duration::from_millis(5);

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
    /// The process is about to end, so nothing waits for merging.
    is_hurried: AtomicBool,
    /// The last thread that [`IndexStore::tidy`] has started.
    tidying: Mutex<Option<JoinHandle<()>>>,
    /// Such a thread is at work, or has failed. Each failure leaves files until the next start, so there is only one.
    is_tidying: Arc<AtomicBool>,
}

struct Tables {
    keyspace: Keyspace,
    database: Database,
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
}

impl FjallIndex {
    /// Opens the index in `directory`, or makes an empty one; `cache_bytes` is fjall's cache of blocks.
    pub fn open(directory: &Path, cache_bytes: u64, limits: Limits) -> Result<Self> {
        move_all_strays(directory)?;
        check_versions(directory)?;
        let (tables, epoch) = open_tables_less_urgently(directory, cache_bytes)?;
        let path = directory.join(JOURNAL);
        let is_new = !path.exists();
        let opened = Journal::open(&path, epoch);
        let (journal, replayed) = opened.map_err(|source| read_error(&path, source))?;
        if let Some(ahead) = replayed.ahead {
            let reason = format!("its tables are of epoch {epoch}, and its journal of {ahead}");
            return Err(IndexError::Engine { reason });
        }
        let mut overlay = Overlay::default();
        for write in replayed.writes.iter() {
            write_into(&mut overlay, write);
        }
        let overlay_bytes = replayed.writes.bytes();
        if is_new {
            sync_with_parent(directory)?;
        }
        Ok(Self {
            tables: Some(tables),
            overlay: RwLock::new(Arc::new(overlay)),
            writer: Mutex::new(Writer { journal, epoch, overlay_bytes, failed: false }),
            directory: directory.to_owned(),
            limits,
            is_hurried: AtomicBool::new(false),
            tidying: Mutex::default(),
            is_tidying: Arc::default(),
        })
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
        let epoch = writer.epoch + 1;
        guarded_by(
            || {
                // This fails if fjall's merging has failed.
                tables.database.persist(PersistMode::Buffer)?;
                self.wait_for_merging(&tables.keyspace);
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
        Ok(())
    }

    /// Waits if too many runs are unmerged, because each of them makes reads slower. A commit is much faster than its
    /// merging.
    fn wait_for_merging(&self, keyspace: &Keyspace) {
        let began = Instant::now();
        let is_behind = || keyspace.l0_table_count() > MAX_UNMERGED && !self.is_hurried.load(Ordering::Relaxed);
        while is_behind() && began.elapsed() < MAX_WAIT {
            std::thread::sleep(WAIT_PAUSE);
        }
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

        delete_merged_tables(&self.tables()?.keyspace);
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
        let tables = self.tables()?;
        guarded(|| {
            let version = tables.keyspace.tree.current_version();
            // Without the cache, which may have what the disk has lost.
            version.iter_tables().try_for_each(|table| table.scan()?.try_for_each(|entry| entry.map(drop)))
        })
    }

    fn tidy(&self) {
        let Ok(Tables { keyspace, .. }) = self.tables() else { return };

        // Each stop leaves a small run, which is not worth a merge.
        let bytes = keyspace.disk_space();
        let unmerged = keyspace.tree.current_version().l0().size();
        let is_worth_it = unmerged >= (bytes / TIDY_PART).max(self.limits.overlay as u64);
        let has_room = || free_bytes(&self.directory).is_none_or(|free| free > 2 * bytes);
        if !is_worth_it || !has_room() || self.is_tidying.swap(true, Ordering::Relaxed) {
            return;
        }

        let keyspace = keyspace.clone();
        let is_tidying = Arc::clone(&self.is_tidying);
        let merge = move || match guarded(|| keyspace.major_compact()) {
            Ok(()) => {
                delete_merged_tables(&keyspace);
                drop(keyspace);
                is_tidying.store(false, Ordering::Relaxed);
            }
            Err(error) => tracing::warn!(%error, "cannot merge the tables of the index"),
        };
        // Without a thread, fjall merges the runs later.
        *lock(&self.tidying) = std::thread::Builder::new().name("tidy".to_owned()).spawn(merge).ok();
    }

    fn hurry(&self) {
        self.is_hurried.store(true, Ordering::Relaxed);
    }
}

impl Drop for FjallIndex {
    fn drop(&mut self) {
        self.hurry();
        // Then the next start has nothing to read from the journal.
        drop_guarded(|| {
            let mut writer = lock(&self.writer);
            if !writer.failed
                && let Err(error) = self.write_overlay(&mut writer)
            {
                tracing::warn!(%error, "cannot write the last changes to the index's tables");
            }
        });

        // The thread must not write into a directory that counts as closed.
        let _ = lock(&self.tidying).take().map(JoinHandle::join);
        let tables = self.tables.take();
        drop_guarded(move || drop(tables));
    }
}

/// Lets fjall delete the tables that it has merged. It would keep them for snapshots until the next merge, and the index
/// would take twice its size. We take no snapshots, and a walk holds its own tables.
fn delete_merged_tables(keyspace: &Keyspace) {
    if let Err(error) = guarded(|| keyspace.tree.get_version_history_lock().maintenance(keyspace.path(), SeqNo::MAX)) {
        tracing::warn!(%error, "cannot delete merged tables of the index");
    }
}

/// Opens the tables in a thread with low priority. fjall's merging thread inherits it, so it does not slow down what
/// peers and users wait for.
fn open_tables_less_urgently(directory: &Path, cache_bytes: u64) -> Result<(Tables, u64)> {
    std::thread::scope(|scope| {
        let opening = std::thread::Builder::new().spawn_scoped(scope, || {
            be_less_urgent(NICENESS);
            guarded_by(|| open_tables(directory, cache_bytes), cause_of)
        });
        let opening = opening.map_err(|source| io_error("starting a thread for", directory, source))?;
        opening.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// The cause of an error of fjall itself. [`Cause::of`] knows those of its trees and of the system.
fn cause_of(error: &fjall::Error) -> Cause {
    match error {
        fjall::Error::Poisoned => Cause::Stopped,
        fjall::Error::JournalRecovery(_)
        | fjall::Error::Decompress(_)
        | fjall::Error::InvalidTag(_)
        | fjall::Error::InvalidTrailer => Cause::Damage,
        fjall::Error::InvalidVersion(_) | fjall::Error::Unrecoverable => Cause::Unexplained,
        error => Cause::of(error),
    }
}

fn open_tables(directory: &Path, cache_bytes: u64) -> fjall::Result<(Tables, u64)> {
    let database = Database::builder(directory)
        .cache_size(cache_bytes)
        .max_cached_files(Some(machine::max_table_files()))
        .worker_threads(1)
        .journal_compression(CompressionType::None)
        .open()?;
    let keyspace = database.keyspace(KEYSPACE, options)?;
    let epoch = keyspace.get(EPOCH_KEY)?;
    let epoch = epoch.and_then(|bytes| bytes.as_ref().try_into().ok()).map_or(0, u64::from_le_bytes);
    Ok((Tables { keyspace, database }, epoch))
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
        // cache, and be read again for a single key.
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

/// Moves the files that fjall would mistake for its own. Its journals, keyspaces and tables have numbers as names.
fn move_all_strays(directory: &Path) -> Result<()> {
    move_strays(directory, directory, |name| {
        name.to_ascii_lowercase().ends_with(".jnl") && !name.strip_suffix(".jnl").is_some_and(is_number)
    })?;

    let keyspaces = directory.join(KEYSPACES);
    move_strays(directory, &keyspaces, |name| {
        let is_file = keyspaces.join(name).symlink_metadata().is_ok_and(|found| found.is_file());
        !is_number(name) && !is_file
    })?;

    for keyspace in list_keyspaces(directory)? {
        // fjall would delete these as old lists of tables.
        move_strays(directory, &keyspace, |name| name.strip_prefix('v').is_some_and(|rest| !is_number(rest)))?;
        move_strays(directory, &keyspace.join("tables"), |name| {
            let is_skipped_by_fjall = name == ".DS_Store" || name.starts_with("._");
            !is_number(name) && !is_skipped_by_fjall
        })?;
    }
    Ok(())
}

fn is_number(name: &str) -> bool {
    name.parse::<u64>().is_ok()
}

fn list_keyspaces(directory: &Path) -> Result<Vec<PathBuf>> {
    let keyspaces = directory.join(KEYSPACES);
    let mut entries = match list_directory(&keyspaces) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(|source| read_error(&keyspaces, source))?,
    };
    entries.retain(|entry| entry.file_name().to_str().is_some_and(is_number));
    Ok(entries.iter().map(fs::DirEntry::path).collect())
}

/// Compares the newest list of tables of every keyspace with its checksum, before fjall reads it. A directory without
/// lists is sound.
///
/// A file `current` has the number and the checksum of the newest list, but fjall does not compare the checksum
/// (lsm-tree 3.1, `src/version/recovery.rs`). After a flipped bit, fjall may ask for more memory than there is. That
/// ends the process, while a panic could be caught.
pub(super) fn check_versions(directory: &Path) -> Result<()> {
    for keyspace in list_keyspaces(directory)? {
        let current = keyspace.join("current");
        match fs::read(&current) {
            // The process ended while it made the keyspace.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            read => check_newest(&keyspace, &read.map_err(|source| read_error(&current, source))?)?,
        }
    }
    Ok(())
}

fn check_newest(keyspace: &Path, current: &[u8]) -> Result<()> {
    let damaged = || IndexError::Engine { reason: format!("the list of tables in {} is damaged", keyspace.display()) };
    let (number, rest) = current.split_first_chunk::<8>().ok_or_else(damaged)?;
    // The zero is the kind of checksum.
    let (checksum, [0]) = rest.split_first_chunk::<16>().ok_or_else(damaged)? else { return Err(damaged()) };
    let path = keyspace.join(format!("v{}", u64::from_le_bytes(*number)));
    let list = match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(damaged()),
        list => list.map_err(|source| read_error(&path, source))?,
    };
    if xxh3_128(&list) == u128::from_le_bytes(*checksum) { Ok(()) } else { Err(damaged()) }
}
