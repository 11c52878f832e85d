//! Replaces an index by a copy, so that neither a kill nor a full disk loses it.
//!
//! All of it happens inside `index`, which may be a link or a disk of its own. The name of one directory says how far it
//! has come:
//!
//! 1. The copy is made in `migration-copying`.
//! 2. It is renamed to `migration-copied`, and the files of the index are deleted.
//! 3. It is renamed to `migration-moving`, and its files move up into `index`.
//!
//! The next start discards step 1, or finishes steps 2 and 3 ([`finish_in`]).

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use tally_process::system::{free_bytes, replace_file, sync_directory};

use crate::directory::names::replacement::{COPIED, COPYING, MOVING};
use crate::directory::{INDEX_DIRECTORY, tree};
use crate::index::engine::Engine;
use crate::open::error::OpenError;
use crate::system::failpoint;

/// Replaces the index of a data directory by a complete copy, or deletes an incomplete one.
pub fn finish_in(data_dir: &Path) -> Result<(), OpenError> {
    let index = data_dir.join(INDEX_DIRECTORY);
    finish(&index).map_err(OpenError::io("finish replacing", &index))
}

fn finish(index: &Path) -> io::Result<()> {
    if index.join(COPYING).is_dir() {
        fs::remove_dir_all(index.join(COPYING))?;
    }

    if index.join(COPIED).is_dir() {
        if let Some(engine) = Engine::of_own_directory(&index.join(COPIED))? {
            tree::delete_entries(index, &engine.entries_in(index)?)?;
        }
        advance(index, COPIED, MOVING)?;
    }

    let moving = index.join(MOVING);
    if moving.is_dir() {
        tree::move_entries(&moving, index, &tree::entries(&moving)?)?;
        fs::remove_dir_all(moving)?;
        sync_directory(index)?;
    }
    Ok(())
}

/// Begins another step. What was done before survives a power cut, and so does the new name.
pub fn advance(index: &Path, from: &str, to: &str) -> io::Result<()> {
    failpoint::hit("migrate.advance")?;
    sync_directory(index)?;
    replace_file(&index.join(from), &index.join(to))?;
    sync_directory(index)
}

/// A copy of an index whose engine changes the files while it opens them. It waits at step 2. So dropping it brings the
/// old files back, and after a kill the next start does.
pub struct Backup {
    index: PathBuf,
}

impl Backup {
    /// `None` if the disk has no room.
    pub fn of(index: &Path, engine: Engine) -> io::Result<Option<Self>> {
        // An earlier backup may have failed to come back.
        finish(index)?;

        let entries = engine.entries_in(index)?;
        if free_bytes(index).is_some_and(|free| free < 2 * tree::total_bytes(&entries)) {
            return Ok(None);
        }

        // Dropping it also deletes an incomplete copy.
        let backup = Self { index: index.to_owned() };
        let copy = index.join(COPYING);
        match tree::copy_entries(&entries, &copy, &|_| false).and_then(|()| tree::sync_all(&copy)) {
            Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => Ok(None),
            copied => copied.and_then(|()| advance(index, COPYING, COPIED)).map(|()| Some(backup)),
        }
    }

    /// Keeps the index as the engine has changed it.
    pub fn discard(&self) -> io::Result<()> {
        advance(&self.index, COPIED, COPYING)?;
        finish(&self.index)
    }
}

impl Drop for Backup {
    fn drop(&mut self) {
        if let Err(error) = finish(&self.index) {
            tracing::warn!(path = %self.index.display(), %error, "cannot restore the index from its copy; the next start does");
        }
    }
}
