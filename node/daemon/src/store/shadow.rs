//! A temporary copy of a data directory.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tally_process::files::FileLock;
use tally_process::system::can_write;

use super::config::StoreConfig;
use super::directory::{BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE, share_lock};
use super::error::OpenError;
use super::flat::Kind;
use super::index::fjall::is_table;
use super::temporary::TemporaryDirectory;
use super::tree::{copy_file, copy_tree};

/// `node check` opens this if the original cannot or must not be written: a check connects the latest blocks, and
/// converts an old index. Finished files are links in it. Dropping this removes it.
pub struct Shadow {
    original: PathBuf,
    copy: TemporaryDirectory,
    _lock: Option<FileLock>,
}

impl Shadow {
    pub fn if_read_only(directory: &Path) -> Result<Option<Self>, OpenError> {
        if can_write(directory) { Ok(None) } else { Self::of(directory).map(Some) }
    }

    pub fn of(directory: &Path) -> Result<Self, OpenError> {
        let lock = share_lock(directory)?;
        let failed = |path: &Path| OpenError::io("copy", path);
        let copy = TemporaryDirectory::new().map_err(failed(directory))?;

        for name in [GENESIS_FILE, REBUILD_FILE, RULES_FILE] {
            copy_file(&directory.join(name), &copy.path().join(name)).map_err(failed(&directory.join(name)))?;
        }

        let blocks = directory.join(BLOCKS_DIRECTORY);
        let growing = newest_files(&blocks).map_err(failed(&blocks))?;
        let is_finished = |path: &Path| !growing.iter().any(|file| file == path);
        copy_tree(&blocks, &copy.path().join(BLOCKS_DIRECTORY), &is_finished).map_err(failed(&blocks))?;

        let index = directory.join(INDEX_DIRECTORY);
        copy_tree(&index, &copy.path().join(INDEX_DIRECTORY), &is_table).map_err(failed(&index))?;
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
fn newest_files(blocks: &Path) -> io::Result<Vec<PathBuf>> {
    let mut newest = Vec::new();
    if !blocks.exists() {
        return Ok(newest);
    }
    for kind in [Kind::Block, Kind::Undo] {
        let mut last = None;
        for entry in fs::read_dir(blocks)? {
            last = last.max(entry?.file_name().to_str().and_then(|name| kind.number_of(name)));
        }
        newest.extend(last.map(|number| blocks.join(kind.file_name(number))));
    }
    Ok(newest)
}
