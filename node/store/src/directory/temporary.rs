//! Directories for temporary copies of an index, which may be gigabytes. Not even a killed process leaves one for long.

use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_process::files::{FileLock, is_held, open_lock_file};
use tally_process::system::{DirBuilderExt, is_own, may_be_running};

/// The process id and a number follow.
const PREFIX: &str = "tally-check-";
const LOCK_FILE: &str = ".in-use";

/// A new directory that nobody else can enter. Dropping this removes it.
pub struct TemporaryDirectory {
    path: PathBuf,
    /// A process in another container cannot tell by the id whether this one runs.
    lock: Option<FileLock>,
}

impl TemporaryDirectory {
    pub fn new() -> io::Result<Self> {
        remove_abandoned();

        let mut number = 0;
        let path = loop {
            let path = std::env::temp_dir().join(format!("{PREFIX}{}-{number}", std::process::id()));
            match DirBuilder::new().mode(0o700).create(&path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                made => break made.map(|()| path)?,
            }
        };

        let lock = FileLock::acquire(|| open_lock_file(&path.join(LOCK_FILE)), Duration::ZERO).ok();
        Ok(Self { path, lock })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TemporaryDirectory {
    fn drop(&mut self) {
        self.lock = None;
        remove(&self.path);
    }
}

/// Removes the directories of processes that have ended.
pub fn remove_abandoned() {
    remove_where(|pid, path| {
        let lock = path.join(LOCK_FILE);
        let was_locked = lock.metadata().is_ok_and(|file| file.len() > 0);
        (was_locked || !may_be_running(pid)) && !is_held(&lock)
    });
}

/// Removes the directories of this process, which is about to exit.
pub fn remove_all_own() {
    remove_where(|pid, _| pid == std::process::id());
}

fn remove_where(is_meant: impl Fn(u32, &Path) -> bool) {
    let pid_in = |name: &str| name.strip_prefix(PREFIX)?.split_once('-')?.0.parse().ok();
    for entry in fs::read_dir(std::env::temp_dir()).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().to_str().and_then(pid_in).is_some_and(|pid| is_own(&path) && is_meant(pid, &path)) {
            remove(&path);
        }
    }
}

fn remove(path: &Path) {
    // After Ctrl-C, another thread may still add a file.
    if let Err(error) = fs::remove_dir_all(path).or_else(|_| fs::remove_dir_all(path))
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %path.display(), %error, "cannot remove a temporary copy");
    }
}
