//! The index behind a small trait, so that the storage engine can be replaced. An engine has tables of keys and values,
//! all bytes. It knows nothing of coins or blocks: `super::records` gives the records their meaning and their
//! checksums.
//!
//! What an engine must guarantee, and what the tests check:
//! - [`IndexStore::commit`] is atomic, and survives a power cut when it returns.
//! - All calls may come from several threads at once. They may wait for each other, but none fails because of another.
//! - It never panics: if the library below panics, the caller gets an [`IndexError`].
//!
//! | module | what |
//! |---|---|
//! | `batch` | the writes of one transaction |
//! | `cause` | whether an engine's error is damage or a refusal |
//! | [`strays`] | other programs' files among an engine's own |
//! | `journal` | our own log of small commits, for fjall |
//! | [`fjall`] | the default engine |
//! | [`sled`], [`redb`] | the other two |

mod batch;
mod cause;
pub mod fjall;
mod journal;
pub(crate) mod redb;
pub(crate) mod sled;
pub(crate) mod strays;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Arc, Mutex};

use tally_primitives::sync::lock;
use tally_process::system::{can_sync_directory, sync_directory};

use self::cause::{EngineFault, drop_guarded, guarded, guarded_by, read_error};
use self::fjall::{FjallIndex, Limits};
use self::redb::RedbIndex;
use self::sled::SledIndex;
use crate::directory::tree;

pub use self::batch::{IndexBatch, Write, Writes, fetch_each};
pub use self::cause::IndexError;
pub(crate) use self::cause::io_error;
pub use crate::directory::names::Engine;

pub(crate) type Result<T, E = IndexError> = std::result::Result<T, E>;

/// The priority of writing and merging the index, as `nice` counts it. Relaying a block is more urgent than writing rows
/// that somebody may read later.
pub const NICENESS: i32 = 10;

/// fjall's cache. With half of it, listing the coins of a miner takes half as long again.
pub(crate) const BLOCK_CACHE_BYTES: u64 = 8 << 20;
/// The cache of sled and redb.
pub(crate) const PAGE_CACHE_BYTES: u64 = 16 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Table {
    /// The description of the index, in one record.
    Meta,
    /// OutPoint → Coin.
    Coins,
    /// Block hash → header, height, status.
    Headers,
    /// Kind and block hash → place in the flat files.
    Places,
    /// Height → block hash, in the active chain.
    Active,
    /// Txid → height and position, in the active chain.
    Transactions,
    /// A lock's tag and OutPoint → nothing: the unspent coins of a lock.
    Unspent,
    /// A lock's tag, height and position → what a transaction did to the lock.
    History,
}

impl Table {
    /// In the order of their numbers.
    pub const ALL: [Self; 8] = [
        Self::Meta,
        Self::Coins,
        Self::Headers,
        Self::Places,
        Self::Active,
        Self::Transactions,
        Self::Unspent,
        Self::History,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Meta => "meta",
            Self::Coins => "coins",
            Self::Headers => "headers",
            Self::Places => "places",
            Self::Active => "active",
            Self::Transactions => "transactions",
            Self::Unspent => "unspent",
            Self::History => "history",
        }
    }
}

/// Called for each key and value of a walk. `Break` ends the walk.
///
/// It must not call the engine: a check that waits for the end of the walk would block that call forever.
pub type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

#[derive(Clone, Copy, Debug)]
pub struct Range<'a> {
    pub from: &'a [u8],
    /// The first key after the range; `None` for the end of the table.
    pub to: Option<&'a [u8]>,
    /// Whether to walk from the last key to the first.
    pub backwards: bool,
}

impl<'a> Range<'a> {
    /// The keys that begin with `prefix`; `end` is its [`end_of`].
    pub(crate) fn of_prefix(prefix: &'a [u8], end: &'a Option<Vec<u8>>) -> Self {
        Self { from: prefix, to: end.as_deref(), backwards: false }
    }

    /// The first key and the first one after the range, each with its table's number; `None` for an empty range.
    fn prefixed(&self, table: Table) -> Option<(Vec<u8>, Vec<u8>)> {
        let from = prefixed(table, self.from);
        let to = self.to.map_or_else(|| vec![table as u8 + 1], |to| prefixed(table, to));
        (from < to).then_some((from, to))
    }
}

pub trait IndexStore: Send + Sync {
    /// Applies all of the writes or none. On return they survive a power cut.
    fn commit(&self, writes: &dyn Writes) -> Result<()>;

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>>;

    /// Walks over the keys that begin with `prefix`, in order.
    fn iter(&self, table: Table, prefix: &[u8], visit: Visitor<'_>) -> Result<()> {
        let end = end_of(prefix);
        self.range(table, Range::of_prefix(prefix, &end), visit)
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()>;

    /// Checks everything that the engine itself can check.
    fn verify(&self) -> Result<()>;

    /// Whether the index may have wrong rows without an error. Then the start checks all of it.
    fn is_suspect(&self) -> bool {
        false
    }

    /// The node has decided to keep this index. What was saved for a refusal is deleted.
    fn end_trial(&self) -> Result<AfterTrial> {
        Ok(AfterTrial::Ready)
    }

    /// No commit is expected soon, so this is the time for work that makes reads faster. It does not wait for that work.
    fn tidy(&self) {}

    /// The process is about to end: from now on, commits do not wait for work that the next start can do.
    fn hurry(&self) {}

    /// Recommended maximum number of writes in a batch.
    fn batch_limit(&self) -> usize {
        usize::MAX
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterTrial {
    Ready,
    /// This handle's commits would not reach the disk.
    OpenAgain,
}

impl Engine {
    /// Fails if the system refuses to open one of the engine's files. The engine's own error would not name it.
    pub fn require_readable(self, directory: &Path) -> Result<()> {
        let mut entries = self.entries_in(directory).map_err(|source| io_error("reading", directory, source))?;
        while let Some(path) = entries.pop() {
            let below = if path.is_dir() { tree::entries(&path) } else { File::open(&path).map(|_| Vec::new()) };
            entries.extend(below.map_err(|source| read_error(&path, source))?);
        }
        Ok(())
    }

    /// Whether the engine works on the drive of `directory`. fjall fails where it cannot sync a directory.
    pub(crate) fn works_in(self, directory: &Path) -> bool {
        self != Self::Fjall || can_sync_directory(directory)
    }

    /// The engine of a new index on the drive of `directory`, unless another is asked for.
    pub(crate) fn default_in(directory: &Path) -> Self {
        if Self::default().works_in(directory) { Self::default() } else { Self::Redb }
    }

    /// Opens the index in `directory`, or makes an empty one.
    pub fn open(self, directory: &Path) -> Result<Box<dyn IndexStore>> {
        Ok(match self {
            Self::Fjall => Box::new(FjallIndex::open(directory, BLOCK_CACHE_BYTES, Limits::USUAL)?),
            Self::Sled => Box::new(SledIndex::open(directory, PAGE_CACHE_BYTES)?),
            Self::Redb => Box::new(RedbIndex::open(directory, PAGE_CACHE_BYTES)?),
        })
    }
}

/// A key with its table's number before it, for engines that are only atomic, or only fast, within one table.
fn prefixed(table: Table, key: &[u8]) -> Vec<u8> {
    let mut prefixed = Vec::with_capacity(key.len() + 1);
    prefixed.push(table as u8);
    prefixed.extend_from_slice(key);
    prefixed
}

/// The first key after all that begin with `prefix`; `None` if there can be none.
pub(crate) fn end_of(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

fn without_table(prefixed: &[u8]) -> &[u8] {
    prefixed.get(1..).unwrap_or_default()
}

/// Fails if a file is missing or empty. An engine would begin a new one.
fn require_content(path: &Path) -> Result<()> {
    let length = fs::metadata(path).map_err(|source| read_error(path, source))?.len();
    if length > 0 { Ok(()) } else { Err(IndexError::DamagedFile(path.to_owned())) }
}

/// Makes the names in a directory durable, and its own name.
fn sync_with_parent(directory: &Path) -> Result<()> {
    sync_directory(directory)
        .and_then(|()| sync_directory(directory.parent().unwrap_or(directory)))
        .map_err(|source| io_error("syncing", directory, source))
}

/// An engine in memory, for tests. All clones have the same content.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryIndex {
    content: Arc<Mutex<BTreeMap<Vec<u8>, Vec<u8>>>>,
}

impl IndexStore for MemoryIndex {
    fn commit(&self, writes: &dyn Writes) -> Result<()> {
        let mut content = lock(&self.content);
        writes.for_each(|write| {
            match write.value {
                Some(value) => content.insert(write.prefixed.to_vec(), value.to_vec()),
                None => content.remove(write.prefixed),
            };
        });
        Ok(())
    }

    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>> {
        Ok(lock(&self.content).get(&prefixed(table, key)).cloned())
    }

    fn range(&self, table: Table, range: Range<'_>, visit: Visitor<'_>) -> Result<()> {
        let Some((from, to)) = range.prefixed(table) else {
            return Ok(());
        };
        let mut found: Vec<_> =
            lock(&self.content).range(from..to).map(|(key, value)| (key.clone(), value.clone())).collect();
        if range.backwards {
            found.reverse();
        }
        let _ = found.iter().try_for_each(|(key, value)| visit(without_table(key), value));
        Ok(())
    }

    fn verify(&self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
