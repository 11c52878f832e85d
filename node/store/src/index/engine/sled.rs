//! The engine sled 0.34.7. Tests showed several faults of sled, and each rule here avoids one:
//! - Each batch is one transaction over all trees. `apply_batch` takes gigabytes of memory.
//! - After each batch, `flush()` is called, and then the file `db` is synced, which sled itself forgets: without that,
//!   a power cut lost finished batches. There is no background flusher. The directory and its parent are synced when
//!   they are made.
//! - Values have at most 4 KB, because larger ones go to blob files that sled never syncs.
//! - An unfinished `snap.*.generating` is removed before opening.
//! - Other files named `snap.*`, such as an editor's backup, are moved: sled would read them as its newest snapshot.
//! - Opening fails if no thread can start: sled would wait forever for its pool of threads.
//! - Opening waits a moment if the database was just closed, because sled's own threads release it a little later than
//!   its last handle.
//! - While it opens, sled overwrites what it cannot read. So the module `open` makes a backup first.
//! - Every call runs under `catch_unwind`: a single flipped bit can make sled panic.

use std::fs::{File, OpenOptions};
use std::io;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use sled::Transactional;
use sled::transaction::{ConflictableTransactionError, TransactionError, TransactionalTree};

use super::strays::{move_strays, move_top_strays};
use super::{
    Engine, EngineFault, IndexError, IndexStore, Range, Result, Table, Visitor, Writes, drop_guarded, guarded_by,
    io_error, require_content, sync_with_parent,
};
use crate::system::failpoint;

/// The longest value in bytes that sled writes to its log, which is synced.
pub const MAX_VALUE_SIZE: usize = 4096;

/// Larger transactions take gigabytes of memory.
const BATCH_LIMIT: usize = 20_000;

/// How long opening waits for sled's own threads to release the database, and how often it tries. The lock of the data
/// directory keeps other processes out.
const RELEASE_LIMIT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(2);

pub struct SledIndex {
    /// `None` only while it is dropped.
    database: Option<sled::Db>,
    trees: Vec<sled::Tree>,
    directory: PathBuf,
    log: File,
}

impl SledIndex {
    /// Opens the index in `directory`, or makes an empty one; `cache_bytes` is sled's page cache.
    pub fn open(directory: &Path, cache_bytes: u64) -> Result<Self> {
        remove_half_made_snapshots(directory).map_err(|source| io_error("cleaning", directory, source))?;
        move_top_strays(directory, Engine::Sled)?;
        require_thread().map_err(|source| io_error("starting a thread for", directory, source))?;

        let (database, trees) = guarded(|| {
            let database = open_database(directory, cache_bytes)?;
            let trees =
                Table::ALL.iter().map(|table| database.open_tree(table.name())).collect::<Result<Vec<_>, _>>()?;
            database.flush()?;
            Ok((database, trees))
        })?;
        let path = directory.join("db");
        // Windows only syncs files that are open for writing.
        let log = OpenOptions::new().write(true).open(&path).map_err(|source| io_error("opening", &path, source))?;
        log.sync_all().map_err(|source| io_error("syncing", directory, source))?;
        sync_with_parent(directory)?;
        Ok(Self { database: Some(database), trees, directory: directory.to_owned(), log })
    }

    /// Fails if `directory` has no index, and moves other programs' files out of what a backup would replace.
    pub fn prepare_for_backup(directory: &Path) -> Result<()> {
        require_content(&directory.join("db"))?;

        // `blobs` may be replaced or deleted as a whole, and an editor's backup in it may be somebody's only copy.
        move_strays(directory, &directory.join("blobs"), |name| name.parse::<u64>().is_err() && name != ".DS_Store")
    }

    /// As [`SledIndex::open`], but an error names the file that is probably damaged.
    pub fn open_existing(directory: &Path, cache_bytes: u64) -> Result<Self> {
        Self::open(directory, cache_bytes).map_err(|error| error.in_file(&likely_culprit(directory)))
    }

    fn tree(&self, table: Table) -> &sled::Tree {
        &self.trees[table as usize]
    }
}

/// The file to name if sled cannot open an index: an empty one, or else the whole directory.
fn likely_culprit(directory: &Path) -> PathBuf {
    let mut paths = Engine::Sled.entries_in(directory).into_iter().flatten();
    paths.find(|path| path.is_file() && require_content(path).is_err()).unwrap_or_else(|| directory.to_owned())
}

fn require_thread() -> io::Result<()> {
    std::thread::Builder::new().spawn(|| ()).map(|thread| drop(thread.join()))
}

fn open_database(directory: &Path, cache_bytes: u64) -> Result<sled::Db, sled::Error> {
    let config = sled::Config::new().path(directory).cache_capacity(cache_bytes).flush_every_ms(None);
    let began = Instant::now();
    loop {
        match config.open() {
            Err(error) if is_held(&error) && began.elapsed() < RELEASE_LIMIT => std::thread::sleep(RETRY_PAUSE),
            result => return result,
        }
    }
}

/// Whether the database is open elsewhere. sled has no error of its own for that, only a text.
fn is_held(error: &sled::Error) -> bool {
    matches!(error, sled::Error::Io(error) if error.to_string().contains("could not acquire lock"))
}

impl IndexStore for SledIndex {
    fn commit(&self, writes: &dyn Writes) -> Result<()> {
        writes.try_for_each(|write| {
            let size = write.value.map_or(0, <[u8]>::len);
            if size > MAX_VALUE_SIZE {
                return Err(IndexError::ValueTooLong { table: write.table, size, max: MAX_VALUE_SIZE });
            }
            Ok(())
        })?;

        guarded(|| {
            self.trees.as_slice().transaction(|trees: &Vec<TransactionalTree>| apply(trees, writes)).map_err(
                |error| match error {
                    TransactionError::Storage(error) => error,
                    TransactionError::Abort(never) => match never {},
                },
            )?;
            failpoint::hit("index.commit.inside")?;
            self.tree(Table::Meta).flush()?;
            Ok(())
        })?;
        failpoint::hit("index.commit.flushed").map_err(|source| io_error("syncing", &self.directory, source))?;
        self.log.sync_data().map_err(|source| io_error("syncing", &self.directory, source))
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>> {
        guarded(|| {
            let value = self.tree(table).get(key)?;
            Ok(value.map(|value| value.to_vec()))
        })
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        guarded(|| {
            let end = range.to.map_or(Bound::Unbounded, Bound::Excluded);
            let mut entries = self.tree(table).range::<&[u8], _>((Bound::Included(range.from), end));
            while let Some(entry) = if range.backwards { entries.next_back() } else { entries.next() } {
                let (key, value) = entry?;
                if let ControlFlow::Break(()) = visit(&key, &value) {
                    break;
                }
            }
            Ok(())
        })
    }

    fn verify(&self) -> Result<()> {
        guarded(|| {
            // sled's own check formats the whole tree as text. Reading every page finds the same damage.
            for tree in &self.trees {
                for entry in tree.iter() {
                    entry?;
                }
            }
            Ok(())
        })
    }

    fn batch_limit(&self) -> usize {
        BATCH_LIMIT
    }
}

impl Drop for SledIndex {
    fn drop(&mut self) {
        let database = self.database.take();
        let trees = std::mem::take(&mut self.trees);
        // sled writes a last time when it is dropped, and may panic then.
        drop_guarded(move || {
            drop(trees);
            drop(database);
        });
    }
}

fn apply(
    trees: &[TransactionalTree],
    writes: &dyn Writes,
) -> Result<(), ConflictableTransactionError<std::convert::Infallible>> {
    writes.try_for_each(|write| {
        let tree = &trees[write.table as usize];
        match write.value {
            Some(value) => tree.insert(write.key, value)?,
            None => tree.remove(write.key)?,
        };
        Ok(())
    })
}

fn guarded<T>(call: impl FnOnce() -> Result<T, sled::Error>) -> Result<T> {
    guarded_by(call, cause_of)
}

fn cause_of(error: &sled::Error) -> EngineFault {
    match error {
        // It is still open elsewhere, and sound.
        error if is_held(error) => EngineFault::Refusal,
        sled::Error::Io(source) => EngineFault::of_io(source),
        sled::Error::Corruption { .. } => EngineFault::Damage,
        // sled has only these words for a damaged `conf` and for a missing page.
        sled::Error::Unsupported(_) | sled::Error::ReportableBug(_) | sled::Error::CollectionNotFound(_) => {
            EngineFault::Unexplained
        }
    }
}

fn remove_half_made_snapshots(directory: &Path) -> io::Result<()> {
    let mut entries = Engine::Sled.entries_in(directory)?;
    entries.retain(|path| path.extension().is_some_and(|ending| ending == "generating"));
    entries.iter().try_for_each(std::fs::remove_file)
}
