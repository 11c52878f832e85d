//! Checks that a directory belongs to a node, and to this chain.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use tally_local::node_files::replaced_names;
use tally_primitives::hash::BlockHash;
use tally_process::disks;
use tally_process::files::{self, FileLock, MAX_SMALL_BYTES, create_directory, is_lock_file, list_directory};

use super::closed_store::{flat_files, read_if_there};
use super::config::StoreConfig;
use super::error::OpenError;
use crate::directory::lock::lock_directory;
use crate::directory::names::{Engine, fjall, redb};
use crate::directory::ownership::Maker;
use crate::directory::{BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, KEY_FILE, LOCK_FILE};
use crate::flat::Kind;
use crate::system::refusal::is_refusal;

/// Takes the lock of a directory that is new, or belongs to this chain.
pub(crate) fn lock_own(config: &StoreConfig) -> Result<FileLock, OpenError> {
    let directory = &config.directory;
    refuse_foreign_files(directory)?;
    create_directory(directory).map_err(OpenError::io("make the directory", directory))?;
    let lock = lock_directory(directory)?;

    // The first block of the block files decides: the genesis file may be damaged or deleted.
    if !has_right_genesis_file(config)?
        && let Some(found) = first_block(config)?.or_else(|| genesis_in(directory))
        && found != config.genesis
    {
        return Err(OpenError::OtherChain { directory: directory.clone(), found, expected: config.genesis });
    }
    Ok(lock)
}

/// The hash of the first stored block. If a bad directory keeps it from being read, the error names that directory.
fn first_block(config: &StoreConfig) -> Result<Option<BlockHash>, OpenError> {
    flat_files(config, Kind::Block).first().or_else(|error| {
        require_directories(&config.directory)?;
        Err(error.into())
    })
}

/// Fails if a part of the store is not a directory, or is a link to a disk that is not mounted.
pub(crate) fn require_directories(directory: &Path) -> Result<(), OpenError> {
    for part in [INDEX_DIRECTORY, BLOCKS_DIRECTORY].map(|name| directory.join(name)) {
        if let Ok(target) = fs::read_link(&part)
            && matches!(part.try_exists(), Ok(false))
        {
            return Err(OpenError::DeadLink { link: part, target });
        }

        match fs::metadata(&part) {
            Ok(found) if !found.is_dir() => return Err(OpenError::NotADirectory { path: part }),
            // For example, a link that leads to itself.
            Err(source) if !matches!(source.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
                return Err(OpenError::Io { action: "open", path: part, source });
            }
            _ => {}
        }
    }
    Ok(())
}

/// Makes the directory of the blocks and the genesis file, once it is decided that the store opens.
pub fn complete(config: &StoreConfig) -> Result<(), OpenError> {
    let blocks = config.directory.join(BLOCKS_DIRECTORY);
    create_directory(&blocks).map_err(OpenError::io("make the directory", &blocks))?;
    // Without it, only a warning is lost that may never be needed.
    let _ = disks::remember(&config.directory);

    if !has_right_genesis_file(config)? {
        let path = config.directory.join(GENESIS_FILE);
        fs::write(&path, genesis_text(config)).map_err(OpenError::io("write", &path))?;
    }
    Ok(())
}

fn genesis_text(config: &StoreConfig) -> String {
    format!("{}\n", config.genesis)
}

fn has_right_genesis_file(config: &StoreConfig) -> Result<bool, OpenError> {
    Ok(read_if_there(&config.directory.join(GENESIS_FILE))? == Some(genesis_text(config)))
}

/// What is wrong with the genesis file, if the block files belong to this chain. [`complete`] writes it again.
pub fn inspect_genesis(config: &StoreConfig) -> Result<Option<String>, OpenError> {
    let is_wrong = !has_right_genesis_file(config)? && flat_files(config, Kind::Block).first()? == Some(config.genesis);
    let path = config.directory.join(GENESIS_FILE);
    Ok(is_wrong.then(|| format!("{} does not name the chain of the block files", path.display())))
}

/// Fails if a directory has files with the names that a node uses, but never belonged to a node. Such names are common
/// (`peers.dat`, `index`), and a node replaces files that it cannot read: so somebody who gives the wrong directory could
/// lose files. Files with other names do no harm.
/// Also fails if the disk is missing that had the directory.
pub fn refuse_foreign_files(directory: &Path) -> Result<(), OpenError> {
    if belongs_to_node(directory)? {
        return Ok(());
    }
    disks::require(directory).map_err(|source| OpenError::Io {
        action: "use the directory",
        path: directory.to_owned(),
        source,
    })?;
    match replaced_names().find(|name| holds_something(&directory.join(name))) {
        Some(found) => Err(OpenError::NotANodes { directory: directory.to_owned(), found }),
        None => Ok(()),
    }
}

/// The chain that a data directory belongs to, if its genesis file says that.
pub fn genesis_in(directory: &Path) -> Option<BlockHash> {
    files::read_text(&directory.join(GENESIS_FILE), MAX_SMALL_BYTES).ok()?.trim().parse().ok()
}

/// Whether a directory belongs to a node. One sign is enough, because the others may be damaged or deleted: the genesis
/// file, the node's key, block files, or an index.
/// Fails if the system refuses to show that, perhaps because the files belong to another user.
pub fn belongs_to_node(directory: &Path) -> Result<bool, OpenError> {
    let is_key =
        |text: &str| text.lines().next().is_some_and(|line| hex::decode(line).is_ok_and(|key| key.len() == 32));
    let mut blocks = fs::read_dir(directory.join(BLOCKS_DIRECTORY)).into_iter().flatten().flatten();
    Ok(text_of(directory, GENESIS_FILE)?.trim().parse::<BlockHash>().is_ok()
        || is_key(&text_of(directory, KEY_FILE)?)
        || blocks.any(|entry| entry.file_name().to_str().is_some_and(|name| Kind::Block.number_of(name).is_some()))
        || has_sign_of_index(&directory.join(INDEX_DIRECTORY)))
}

/// sled's files are not a sign, because many programs have files with those names.
fn has_sign_of_index(index: &Path) -> bool {
    let has = |engine, name| index.join(name).exists() && Maker::Engine(engine).has_made(&index.join(name));
    has(Engine::Fjall, fjall::KEYSPACES) || has(Engine::Redb, redb::FILE)
}

/// The text of a small file; empty if it is missing or damaged.
fn text_of(directory: &Path, name: &str) -> Result<String, OpenError> {
    let path = directory.join(name);
    match files::read_text(&path, MAX_SMALL_BYTES) {
        Err(source) if is_refusal(&source) => Err(OpenError::Io { action: "read", path, source }),
        text => Ok(text.unwrap_or_default()),
    }
}

/// Whether a file or directory has content. A node that was killed during its first start leaves empty files and a lock
/// with its process id: they do not count.
fn holds_something(path: &Path) -> bool {
    if let Ok(entries) = list_directory(path) {
        return !entries.is_empty();
    }
    let is_lock = path.ends_with(LOCK_FILE) && is_lock_file(path);
    !is_lock && path.metadata().is_ok_and(|found| found.is_dir() || found.len() > 0)
}

#[cfg(test)]
mod tests;
