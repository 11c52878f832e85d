//! The lock of a data directory, which only one process may use.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_process::files::{self, FileLock, open_lock_file};

use super::LOCK_FILE;
use super::permissions::close_node_file;

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    #[error("the data directory {} is in use by {}", directory.display(), holder(*pid))]
    InUse { directory: PathBuf, pid: Option<u32> },
    /// The directory is on a read-only disk, or belongs to somebody else.
    #[error("the data directory {} cannot be written: {source}", directory.display())]
    NotWritable { directory: PathBuf, source: io::Error },
    /// The drive has no file locks.
    #[error("cannot lock the data directory {}: {source}", directory.display())]
    NoLocks { directory: PathBuf, source: io::Error },
    #[error("cannot use the lock file of the data directory {}: {source}", directory.display())]
    Io { directory: PathBuf, source: io::Error },
}

/// Containers count their processes on their own. So the id may belong to somebody else here: on a machine, 1 is never a
/// node, and this process is not the holder.
fn holder(pid: Option<u32>) -> String {
    match pid.filter(|pid| ![1, std::process::id()].contains(pid)) {
        Some(pid) => format!("process {pid}"),
        None => "another process, perhaps in a container".to_owned(),
    }
}

/// Whether the system lets this process only read.
pub fn is_read_only(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem)
}

impl LockError {
    fn of(directory: &Path, error: files::LockError) -> Self {
        let directory = directory.to_owned();
        match error {
            files::LockError::Held { pid } => Self::InUse { directory, pid },
            files::LockError::Unsupported(source) => Self::NoLocks { directory, source },
            files::LockError::Open(source) if is_read_only(&source) => Self::NotWritable { directory, source },
            files::LockError::Open(source) => Self::Io { directory, source },
        }
    }
}

const WAIT_LIMIT: Duration = Duration::from_secs(1);

/// Locks an existing directory. Waits up to a second for another holder.
pub fn lock_directory(directory: &Path) -> Result<FileLock, LockError> {
    let path = directory.join(LOCK_FILE);
    let lock = FileLock::acquire(|| open_lock_file(&path), WAIT_LIMIT);
    // `protect` reports it for the whole directory if other users can still read this file.
    let _ = close_node_file(&path);
    lock.map_err(|error| LockError::of(directory, error))
}

/// Takes a shared lock in a read-only directory, if it has a lock file. No node can use the directory while the lock is
/// held.
pub(crate) fn share_lock(directory: &Path) -> Result<Option<FileLock>, LockError> {
    let Ok(file) = File::open(directory.join(LOCK_FILE)) else {
        return Ok(None);
    };
    match FileLock::share(file) {
        Ok(lock) => Ok(Some(lock)),
        // The disk has no locks, so no node can use it.
        Err(files::LockError::Unsupported(_)) => Ok(None),
        Err(error) => Err(LockError::of(directory, error)),
    }
}

#[cfg(test)]
mod tests;
