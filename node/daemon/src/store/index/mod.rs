//! The index behind a small trait, so that the storage engine can be replaced. An engine has tables of keys and values,
//! all bytes. It knows nothing of coins or blocks: `super::records` gives the records their meaning and their
//! checksums.
//!
//! What an engine must guarantee, and what the tests check:
//! - [`IndexStore::commit`] is atomic, and survives a power cut when it returns.
//! - It never panics: if the library below panics, the caller gets an [`IndexError`].

mod batch;
pub mod fjall;
mod journal;
pub mod redb;
pub mod sled;
mod strays;

use std::any::Any;
use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Display;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Arc, Mutex};
use std::{fmt, io};

use serde::Deserialize;
use tally_primitives::sync::lock;
use tally_process::system::{can_sync_directory, sync_directory};

use self::fjall::{FjallIndex, Limits};
use self::redb::{FILE, RedbIndex};
use self::sled::SledIndex;
use crate::machine::{is_refusal, is_refusal_text, system_error};

pub use self::batch::{IndexBatch, Write, Writes};

pub type Result<T, E = IndexError> = std::result::Result<T, E>;

/// The priority of writing and merging the index, as `nice` counts it. Relaying a block is more urgent than writing rows
/// that somebody may read later.
pub const NICENESS: i32 = 10;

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
    /// Lock and OutPoint → nothing: the unspent coins of a lock.
    Unspent,
    /// Lock, height and position → what a transaction did to the lock.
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

/// Why the index failed. A damaged index is rebuilt from the flat files. If the system refused to read or write, the
/// index stays as it is.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    #[error("the index engine failed: {reason}")]
    Engine { reason: String },
    /// The engine panicked, which counts as damage.
    #[error("the index engine panicked: {reason}")]
    Panicked { reason: String },
    /// The engine has stopped after an earlier failure. Only a check can tell whether anything is damaged.
    #[error("the index engine has stopped after an earlier failure: {reason}")]
    Stopped { reason: String },
    #[error("{action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: std::io::Error },
    #[error("a value of {size} bytes in table {table:?}; at most {max} are kept")]
    ValueTooLong { table: Table, size: usize, max: usize },
}

/// Called for each key and value of a walk. `Break` ends the walk.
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
    pub fn of_prefix(prefix: &'a [u8], end: &'a Option<Vec<u8>>) -> Self {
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

    /// The process is about to end: from now on, commits do not wait for work that the next start can do.
    fn hurry(&self) {}

    /// Recommended maximum number of writes in a batch.
    fn batch_limit(&self) -> usize {
        usize::MAX
    }
}

/// A storage engine of the index. Decision record 0012 compares them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// A log-structured tree with sorted runs.
    #[default]
    Fjall,
    /// A tree of pages over a log.
    Sled,
    /// A B-tree that is copied on write, in one file.
    Redb,
}

impl Engine {
    pub const ALL: [Self; 3] = [Self::Fjall, Self::Sled, Self::Redb];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Fjall => "fjall",
            Self::Sled => "sled",
            Self::Redb => "redb",
        }
    }

    /// Name of a file that only this engine makes.
    const fn mark(self) -> &'static str {
        match self {
            Self::Fjall => "keyspaces",
            Self::Sled => "conf",
            Self::Redb => FILE,
        }
    }

    /// The engine that made the index in `directory`; `None` if there is no index.
    pub fn found_in(directory: &Path) -> Option<Self> {
        Self::ALL.into_iter().find(|engine| directory.join(engine.mark()).exists())
    }

    /// Whether the engine works on the drive of `directory`. fjall fails where it cannot sync a directory.
    pub fn works_in(self, directory: &Path) -> bool {
        self != Self::Fjall || can_sync_directory(directory)
    }

    /// The engine of a new index on the drive of `directory`, unless another is asked for.
    pub fn default_in(directory: &Path) -> Self {
        if Self::default().works_in(directory) { Self::default() } else { Self::Redb }
    }

    /// Opens the index in `directory`, or makes an empty one; `cache_bytes` is the engine's own cache.
    pub fn open(self, directory: &Path, cache_bytes: u64) -> Result<Box<dyn IndexStore>> {
        Ok(match self {
            Self::Fjall => Box::new(FjallIndex::open(directory, cache_bytes, Limits::USUAL)?),
            Self::Sled => Box::new(SledIndex::open(directory, cache_bytes)?),
            Self::Redb => Box::new(RedbIndex::open(directory, cache_bytes)?),
        })
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Engine {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let engine = Self::ALL.into_iter().find(|engine| engine.name() == name);
        engine.ok_or_else(|| format!("there is no index engine {name:?}: give fjall, sled or redb"))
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
pub fn end_of(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

fn without_table(prefixed: &[u8]) -> &[u8] {
    prefixed.get(1..).unwrap_or_default()
}

/// The cause of an engine's error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    /// The system refused. The data may be sound.
    Refusal,
    /// The engine has stopped after an earlier failure, and does not say which.
    Stopped,
    Damage,
}

impl Cause {
    pub fn of_io(error: &io::Error) -> Self {
        if is_refusal(error) { Self::Refusal } else { Self::Damage }
    }

    /// The cause of an error whose `source()` is the system's error, if there was one.
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        let mut cause = Some(error);
        while let Some(error) = cause {
            if let Some(error) = error.downcast_ref::<io::Error>() {
                return Self::of_io(error);
            }
            cause = error.source();
        }
        Self::Damage
    }
}

/// Runs a call into an engine, which may panic when it reads damaged data. A panic becomes an error.
fn guarded<T, E: Error + 'static>(call: impl FnOnce() -> Result<T, E>) -> Result<T> {
    guarded_by(call, |error| Cause::of(error))
}

/// The same for an engine whose errors need a function of their own (`judge`) to find the cause.
fn guarded_by<T, E: Display>(call: impl FnOnce() -> Result<T, E>, judge: impl FnOnce(&E) -> Cause) -> Result<T> {
    // After a panic the index is dropped, so nothing uses what the closure may have left half changed.
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(error_of(judge(&error), &error)),
        Err(panic) => Err(error_of_panic(panic.as_ref())),
    }
}

fn error_of(cause: Cause, error: &dyn Display) -> IndexError {
    match cause {
        Cause::Refusal => refused(error),
        Cause::Stopped => IndexError::Stopped { reason: error.to_string() },
        Cause::Damage => IndexError::Engine { reason: error.to_string() },
    }
}

fn error_of_panic(panic: &(dyn Any + Send)) -> IndexError {
    let text = panic.downcast_ref::<&str>().copied().or(panic.downcast_ref::<String>().map(String::as_str));
    let reason = text.unwrap_or("no message").to_owned();
    // Some engines panic if the system refuses, for example a thread.
    if is_refusal_text(&reason) { refused(&reason) } else { IndexError::Panicked { reason } }
}

fn refused(reason: &dyn Display) -> IndexError {
    let source = system_error(&reason.to_string());
    IndexError::Io { action: "writing", path: PathBuf::from("the index"), source }
}

/// Drops an engine. Engines write a last time then, and may panic.
fn drop_guarded(call: impl FnOnce()) {
    let outcome = guarded(|| {
        call();
        Ok::<_, IndexError>(())
    });
    if let Err(error) = outcome {
        tracing::warn!(%error, "cannot close the index cleanly");
    }
}

/// Makes the names in a directory durable, and its own name.
fn sync_with_parent(directory: &Path) -> Result<()> {
    sync_directory(directory)
        .and_then(|()| sync_directory(directory.parent().unwrap_or(directory)))
        .map_err(|source| io_error("syncing", directory, source))
}

fn io_error(action: &'static str, path: &Path, source: io::Error) -> IndexError {
    IndexError::Io { action, path: path.to_owned(), source }
}

/// The error of an unreadable file. Unless the system refuses, the file is damaged.
fn read_error(path: &Path, source: io::Error) -> IndexError {
    match Cause::of_io(&source) {
        Cause::Refusal => io_error("reading", path, source),
        _ => IndexError::Engine { reason: format!("{} cannot be read: {source}", path.display()) },
    }
}

/// An engine in memory, for tests. All clones have the same content.
#[derive(Clone, Debug, Default)]
pub struct MemoryIndex {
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
