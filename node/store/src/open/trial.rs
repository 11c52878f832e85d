//! Opens an index on trial: the node looks at it, and may still refuse it.
//!
//! Every engine discards data while it opens. After a trial the files are as before, unless [`IndexStore::end_trial`] was
//! called. fjall and redb can hold their changes back. sled cannot, so its files are copied first.

use std::path::{Path, PathBuf};
use std::sync::Mutex;

use tally_primitives::sync::lock;

use super::moves::replacement::Backup;
use crate::index::engine::fjall::{FjallIndex, Limits};
use crate::index::engine::redb::RedbIndex;
use crate::index::engine::sled::SledIndex;
use crate::index::engine::{
    AfterTrial, BLOCK_CACHE_BYTES, Engine, IndexStore, PAGE_CACHE_BYTES, Range, Result, Table, Visitor, Writes,
    io_error,
};

/// Opens an existing index for reading.
pub fn open_on_trial(engine: Engine, directory: &Path) -> Result<Box<dyn IndexStore>> {
    Ok(match engine {
        Engine::Fjall => Box::new(FjallIndex::open_on_trial(directory, BLOCK_CACHE_BYTES, Limits::USUAL)?),
        Engine::Sled => Box::new(SledWithBackup::open(directory)?),
        Engine::Redb => Box::new(RedbIndex::open_on_trial(directory, PAGE_CACHE_BYTES)?),
    })
}

/// While it opens, sled overwrites what it cannot read, even after a single failed read. So an index that must not be
/// lost has a backup until all of it has been checked. Checking the copy instead would not help: the original would need
/// a second opening, where one failed read can destroy it.
struct SledWithBackup {
    index: SledIndex,
    directory: PathBuf,
    /// Dropping it restores the files. It is declared after `index`, so that sled has closed them by then. `None` after
    /// the trial, or if the disk has no room for it.
    backup: Mutex<Option<Backup>>,
}

impl SledWithBackup {
    fn open(directory: &Path) -> Result<Self> {
        SledIndex::prepare_for_backup(directory)?;

        let backup = Backup::of(directory, Engine::Sled).map_err(|source| io_error("copying", directory, source))?;
        if backup.is_none() {
            let path = directory.display();
            tracing::warn!("no room for a temporary copy of the index in {path}, so sled may change a damaged one");
        }

        let index = SledIndex::open_existing(directory, PAGE_CACHE_BYTES)?;
        Ok(Self { index, directory: directory.to_owned(), backup: Mutex::new(backup) })
    }
}

impl IndexStore for SledWithBackup {
    /// sled skips a segment that it cannot read, and reports nothing.
    fn is_suspect(&self) -> bool {
        lock(&self.backup).is_some()
    }

    fn end_trial(&self) -> Result<AfterTrial> {
        let mut backup = lock(&self.backup);
        if let Some(backup) = &*backup {
            backup.discard().map_err(|source| io_error("deleting a copy in", &self.directory, source))?;
        }

        *backup = None;
        Ok(AfterTrial::Ready)
    }

    fn commit(&self, writes: &dyn Writes) -> Result<()> {
        self.index.commit(writes)
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.index.get(table, key)
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        self.index.range(table, range, visit)
    }

    fn verify(&self) -> Result<()> {
        self.index.verify()
    }

    fn tidy(&self) {
        self.index.tidy();
    }

    fn hurry(&self) {
        self.index.hurry();
    }

    fn batch_limit(&self) -> usize {
        self.index.batch_limit()
    }
}
