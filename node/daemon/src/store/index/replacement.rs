//! Replaces an index by a copy, so that neither a kill nor a full disk loses it.
//!
//! All of it happens inside `index`, which may be a link or a disk of its own. The name of one directory says how far it
//! has come:
//!
//! 1. The copy is made in `migration-copying`.
//! 2. It is renamed to `migration-copied`, and the files of the index are deleted.
//! 3. It is renamed to `migration-moving`, and its files move up into `index`.
//!
//! The next start discards step 1, or finishes steps 2 and 3 ([`finish`]).

use std::fs;
use std::io;
use std::path::Path;

use tally_process::system::sync_directory;

use super::Engine;
use crate::machine::failpoint;
use crate::store::tree;

pub const COPYING: &str = "migration-copying";
pub const COPIED: &str = "migration-copied";
pub const MOVING: &str = "migration-moving";

pub const STEPS: [&str; 3] = [COPYING, COPIED, MOVING];

/// Replaces the index by a complete copy, or deletes an incomplete one.
pub fn finish(index: &Path) -> io::Result<()> {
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
    fs::rename(index.join(from), index.join(to))?;
    sync_directory(index)
}
