//! A temporary copy of a data directory.

use std::path::{Path, PathBuf};

use tally_process::files::FileLock;
use tally_process::system::can_write;

use super::closed_store::{engine_of_index, flat_files};
use super::config::StoreConfig;
use super::error::OpenError;
use crate::directory::lock::share_lock;
use crate::directory::ownership::{Maker, index_entries};
use crate::directory::temporary::TemporaryDirectory;
use crate::directory::tree::{copy_entries, copy_file};
use crate::directory::{BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE};
use crate::flat::Kind;
use crate::index::engine::fjall::is_table;

/// `node check` opens this if the original cannot or must not be written: a check connects the latest blocks, and
/// converts an old index. Finished files are links in it. Dropping this removes it.
pub struct Shadow {
    original: PathBuf,
    copy: TemporaryDirectory,
    _lock: Option<FileLock>,
}

impl Shadow {
    pub fn if_read_only(config: &StoreConfig) -> Result<Option<Self>, OpenError> {
        if can_write(&config.directory) { Ok(None) } else { Self::of(config).map(Some) }
    }

    pub fn of(config: &StoreConfig) -> Result<Self, OpenError> {
        let directory = &config.directory;
        let lock = share_lock(directory)?;
        let failed = |path: &Path| OpenError::io("copy", path);
        let copy = TemporaryDirectory::new().map_err(failed(directory))?;

        for name in [GENESIS_FILE, REBUILD_FILE, RULES_FILE] {
            copy_file(&directory.join(name), &copy.path().join(name)).map_err(failed(&directory.join(name)))?;
        }

        let blocks = directory.join(BLOCKS_DIRECTORY);
        if blocks.exists() {
            let growing = newest_files(config)?;
            let is_finished = |path: &Path| !growing.iter().any(|file| file == path);
            let files = Maker::FlatFiles.entries_in(&blocks).map_err(failed(&blocks))?;
            copy_entries(&files, &copy.path().join(BLOCKS_DIRECTORY), &is_finished).map_err(failed(&blocks))?;
        }

        let index = directory.join(INDEX_DIRECTORY);
        if index.exists() {
            let entries = index_entries(&index, engine_of_index(config)?).map_err(failed(&index))?;
            copy_entries(&entries, &copy.path().join(INDEX_DIRECTORY), &is_table).map_err(failed(&index))?;
        }
        Ok(Self { original: directory.to_owned(), copy, _lock: lock })
    }

    pub fn config(&self, config: &StoreConfig) -> StoreConfig {
        StoreConfig { directory: self.copy.path().to_owned(), prune_target: None, ..config.clone() }
    }

    /// Replaces the path of the copy in a message by that of the original.
    pub fn translate(&self, message: &str) -> String {
        message.replace(&self.copy.path().display().to_string(), &self.original.display().to_string())
    }
}

/// The last file of each kind. It may end with a torn record, which opening the store removes, so it is copied.
fn newest_files(config: &StoreConfig) -> Result<Vec<PathBuf>, OpenError> {
    let mut newest = Vec::new();
    for kind in [Kind::Block, Kind::Undo] {
        let files = flat_files(config, kind);
        newest.extend(files.numbers()?.last().map(|number| files.path(*number)));
    }
    Ok(newest)
}

#[cfg(test)]
mod tests;
