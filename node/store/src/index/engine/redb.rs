//! The engine redb: a B-tree in one file, copied on write.
//!
//! - All tables are in one table of redb, where a key begins with its table's number.
//! - Every commit is durable, with "quick repair": redb syncs twice and saves which pages are free. Otherwise opening
//!   after a kill would read the whole file, which takes a second for a million coins.
//! - Only `check_integrity` checks the checksums of pages; it is `verify` here. Every call runs under `catch_unwind`.
//! - `check_integrity` fails while any transaction is open. So each transaction holds a lock from its start to its end.
//! - redb's errors have no `source()`, and after an error of the system it refuses everything without a reason
//!   ([`cause_of`], [`RedbIndex::call`]).

mod unchanged;

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{PoisonError, RwLock};

use redb::{Database, ReadOnlyTable, ReadableDatabase, TableDefinition, WriteTransaction};

use self::unchanged::UnchangedFile;
use super::{
    AfterTrial, EngineFault, IndexError, IndexStore, Range, Result, Table, Visitor, Writes, drop_guarded, guarded_by,
    io_error, prefixed, read_error, require_content, sync_with_parent, without_table,
};
use crate::directory::names::redb::FILE;
use crate::system::failpoint;

type Records = ReadOnlyTable<&'static [u8], &'static [u8]>;

const RECORDS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("records");

/// Maximum number of writes in a commit, because all changed pages stay in memory until it is done.
const BATCH_LIMIT: usize = 500_000;

pub struct RedbIndex {
    /// `None` only while it is dropped. A check takes the write lock, and all other calls the read lock.
    database: Option<RwLock<Database>>,
    is_damaged: AtomicBool,
    is_on_trial: bool,
}

impl RedbIndex {
    /// Opens the index in `directory`, or makes an empty one; `cache_bytes` is redb's page cache.
    pub fn open(directory: &Path, cache_bytes: u64) -> Result<Self> {
        std::fs::create_dir_all(directory).map_err(|source| io_error("making", directory, source))?;
        let cache = usize::try_from(cache_bytes).unwrap_or(usize::MAX);
        let path = directory.join(FILE);
        let is_new = !path.exists();
        let database = guarded(|| Database::builder().set_cache_size(cache).create(&path))
            .map_err(|error| error.in_file(&path))?;
        if is_new {
            let write = guarded(|| begin_write(&database))?;
            guarded(|| write.open_table(RECORDS).map(drop))?;
            guarded(|| write.commit())?;
        }
        sync_with_parent(directory)?;
        Ok(Self { database: Some(RwLock::new(database)), is_damaged: AtomicBool::new(false), is_on_trial: false })
    }

    /// Opens an existing index, and keeps all changes in memory.
    pub fn open_on_trial(directory: &Path, cache_bytes: u64) -> Result<Self> {
        let path = directory.join(FILE);
        require_content(&path)?;
        let file = UnchangedFile::open(&path).map_err(|source| read_error(&path, source))?;

        let cache = usize::try_from(cache_bytes).unwrap_or(usize::MAX);
        let database = guarded(|| Database::builder().set_cache_size(cache).create_with_backend(file));
        let database = database.map_err(|error| error.in_file(&path))?;
        Ok(Self { database: Some(RwLock::new(database)), is_damaged: AtomicBool::new(false), is_on_trial: true })
    }

    /// Runs a call into the open database. After damage, redb refuses all calls: these errors count as damage too.
    fn call<T, E: Into<redb::Error>>(&self, call: impl FnOnce() -> Result<T, E>) -> Result<T> {
        match guarded(call) {
            Err(IndexError::Stopped { reason }) if self.is_damaged.load(Ordering::Relaxed) => {
                Err(IndexError::Engine { reason })
            }
            Err(error @ IndexError::Engine { .. }) => {
                self.is_damaged.store(true, Ordering::Relaxed);
                Err(error)
            }
            outcome => outcome,
        }
    }

    fn database(&self) -> Result<&RwLock<Database>> {
        self.database.as_ref().ok_or_else(|| IndexError::Stopped { reason: "it is closed".to_owned() })
    }

    /// Reads the state after the last commit.
    fn read<T>(&self, read: impl FnOnce(&Records) -> Result<T, redb::StorageError>) -> Result<T> {
        let database = self.database()?.read().unwrap_or_else(PoisonError::into_inner);
        self.call(|| {
            let records = database.begin_read()?.open_table(RECORDS)?;
            read(&records).map_err(redb::Error::from)
        })
    }
}

fn guarded<T, E: Into<redb::Error>>(call: impl FnOnce() -> Result<T, E>) -> Result<T> {
    guarded_by(|| call().map_err(Into::into), cause_of)
}

fn cause_of(error: &redb::Error) -> EngineFault {
    match error {
        redb::Error::Io(error) => EngineFault::of_io(error),
        redb::Error::Corrupted(_) => EngineFault::Damage,
        // redb reads the names and types of its tables without a checksum.
        redb::Error::TableDoesNotExist(_)
        | redb::Error::TableIsMultimap(_)
        | redb::Error::TableTypeMismatch { .. }
        | redb::Error::TypeDefinitionChanged { .. }
        | redb::Error::UpgradeRequired(_) => EngineFault::Unexplained,
        redb::Error::PreviousIo | redb::Error::TransactionPoisoned | redb::Error::LockPoisoned(_) => {
            EngineFault::Stopped
        }
        _ => EngineFault::Refusal,
    }
}

fn begin_write(database: &Database) -> Result<WriteTransaction, redb::TransactionError> {
    let mut write = database.begin_write()?;
    write.set_quick_repair(true);
    Ok(write)
}

impl IndexStore for RedbIndex {
    fn commit(&self, writes: &dyn Writes) -> Result<()> {
        let database = self.database()?.read().unwrap_or_else(PoisonError::into_inner);
        self.call(|| {
            failpoint::hit("index.commit.inside")?;
            let write = begin_write(&database)?;
            {
                let mut records = write.open_table(RECORDS)?;
                writes.try_for_each(|write| match write.value {
                    Some(value) => records.insert(write.prefixed, value).map(drop),
                    None => records.remove(write.prefixed).map(drop),
                })?;
            }
            write.commit().map_err(redb::Error::from)
        })
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.read(|records| {
            let value = records.get(prefixed(table, key).as_slice())?;
            Ok(value.map(|value| value.value().to_vec()))
        })
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        let Some((from, to)) = range.prefixed(table) else {
            return Ok(());
        };
        self.read(|records| {
            let mut entries = records.range::<&[u8]>(from.as_slice()..to.as_slice())?;
            while let Some(entry) = if range.backwards { entries.next_back() } else { entries.next() } {
                let (key, value) = entry?;
                if let ControlFlow::Break(()) = visit(without_table(key.value()), value.value()) {
                    break;
                }
            }
            Ok(())
        })
    }

    fn verify(&self) -> Result<()> {
        let mut database = self.database()?.write().unwrap_or_else(PoisonError::into_inner);
        let is_sound = self.call(|| database.check_integrity())?;
        if is_sound { Ok(()) } else { Err(IndexError::Engine { reason: "its file was damaged".to_owned() }) }
    }

    fn end_trial(&self) -> Result<AfterTrial> {
        Ok(if self.is_on_trial { AfterTrial::OpenAgain } else { AfterTrial::Ready })
    }

    fn batch_limit(&self) -> usize {
        BATCH_LIMIT
    }
}

impl Drop for RedbIndex {
    fn drop(&mut self) {
        let database = self.database.take();
        drop_guarded(move || drop(database));
    }
}
