//! Replaces a store that began with a snapshot by the second store, which has the blocks from genesis.
//!
//! Only files move. `index` and `blocks` stay, because each may be a link or a disk of its own. The name of the second
//! index says how far the replacement has come, and after an interruption the next start continues ([`finish`]):
//!
//! 1. `index-checked`: the first store's block files get the numbers after those of the second store, and stay on their
//!    disk. The rest of the first store is deleted.
//! 2. `index-moving`: the second store's files move up.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tally_process::files::{Readers, create_directory, remove_if_there, replace, sync_name};

use super::set_aside::{SecondStore, set_aside};
use crate::directory::ownership::Maker;
use crate::directory::{BLOCKS_DIRECTORY, INDEX_DIRECTORY, REBUILD_FILE, SECOND_DIRECTORY, tree};
use crate::flat::Kind;
use crate::index::engine::{Engine, strays};
use crate::open::closed_store::{delete_index, flat_files, refuse_obstacles};
use crate::open::config::StoreConfig;
use crate::open::error::OpenError;

/// The file of the second store that says why it replaces the first.
pub const VERDICT_FILE: &str = "verdict";

const CHECKED: &str = "index-checked";
const MOVING: &str = "index-moving";

/// An empty file in `index` and in `blocks` during the replacement. A mount point without its disk lacks it.
const MARK: &str = "taking-over";

fn marks(first: &Path) -> [PathBuf; 2] {
    [INDEX_DIRECTORY, BLOCKS_DIRECTORY].map(|name| first.join(name).join(MARK))
}

/// The second store of a node. It is not pruned before it replaces the first.
pub fn second_store(config: &StoreConfig) -> StoreConfig {
    let directory = config.directory.join(SECOND_DIRECTORY);
    let found = |data_dir: &Path| Engine::found_in(&data_dir.join(INDEX_DIRECTORY));
    let engine = config.engine.or_else(|| found(&directory)).or_else(|| found(&config.directory));
    StoreConfig { directory, engine, prune_target: None, is_second: true, ..config.clone() }
}

/// Fails for an unreadable file that the node would keep. After the replacement it would have another name.
pub fn require_readable(config: &StoreConfig) -> Result<(), OpenError> {
    let second = second_store(config);
    flat_files(config, Kind::Block).require_readable()?;
    flat_files(&second, Kind::Block).require_readable()?;
    Ok(flat_files(&second, Kind::Undo).require_readable()?)
}

/// The data directory must be locked, both stores must be closed, and the second one must be sound.
pub fn take_over(config: &StoreConfig) -> Result<(), OpenError> {
    let index = config.directory.join(INDEX_DIRECTORY);
    let second = second_store(config);
    engine_to_delete(&index, &second.directory.join(INDEX_DIRECTORY))?;

    create_directory(&index).and_then(|()| sync_name(&index)).map_err(OpenError::io("make the directory", &index))?;
    for mark in marks(&config.directory) {
        replace(&mark, b"", Readers::Owner).map_err(OpenError::io("write", &mark))?;
    }

    let begun = advance(&second.directory, INDEX_DIRECTORY, CHECKED);
    begun.map_err(OpenError::io("replace the store by", &second.directory))?;
    finish(config)
}

pub fn finish(config: &StoreConfig) -> Result<(), OpenError> {
    let first = &config.directory;
    let second = &first.join(SECOND_DIRECTORY);
    let failed = || OpenError::io("replace the store by", second);

    let has_begun = second.join(CHECKED).exists() || second.join(MOVING).exists();
    let is_first_deleted = [INDEX_DIRECTORY, BLOCKS_DIRECTORY].iter().all(|name| tree::is_absent(&first.join(name)));
    if is_first_deleted && (has_begun || second.join(VERDICT_FILE).exists()) {
        return abandon(config);
    }

    if !has_begun {
        return Ok(());
    }
    if let Some(mark) = marks(first).into_iter().find(|mark| tree::is_absent(mark)) {
        return Err(OpenError::AbsentDisk { mark });
    }

    if second.join(CHECKED).exists() {
        let engine = engine_to_delete(&first.join(INDEX_DIRECTORY), &second.join(CHECKED))?;

        // Perhaps no peer has the newest blocks yet. Their undo data may come from wrong coins, and are made again.
        let last_of_second = flat_files(&second_store(config), Kind::Block).numbers()?.pop();
        flat_files(config, Kind::Block).renumber_from(last_of_second.map_or(0, |last| last.saturating_add(1)))?;
        delete_index(config, engine)?;
        if let Some(new) = Engine::found_in(&second.join(CHECKED)) {
            strays::free_names(&first.join(INDEX_DIRECTORY), new)?;
        }

        remove_if_there(&first.join(REBUILD_FILE)).and_then(|()| advance(second, CHECKED, MOVING)).map_err(failed())?;
    }
    move_up(second, first).map_err(failed())
}

/// The operator has deleted the first store to begin again, so the second one has nothing to replace.
fn abandon(config: &StoreConfig) -> Result<(), OpenError> {
    let kept = set_aside(config, SecondStore::Moves)?;
    tracing::warn!(
        path = %kept.display(),
        "the directories of the blocks and of the index are both gone; beginning at genesis, with the second store set aside"
    );
    Ok(())
}

fn advance(second: &Path, from: &str, to: &str) -> io::Result<()> {
    tree::move_path(&second.join(from), &second.join(to))?;
    sync_name(&second.join(to))
}

/// The engine of the first index. Fails if the files of the second index would meet a foreign entry there.
fn engine_to_delete(first_index: &Path, second_index: &Path) -> Result<Option<Engine>, OpenError> {
    let Some(new) = Engine::found_in(second_index) else { return Ok(None) };

    let proven = if new.is_proven_in(first_index) { Some(new) } else { Engine::proven_in(first_index) };
    let old = proven.or(new.is_likely_in(first_index).then_some(new));
    refuse_obstacles(first_index, old, new).map(|()| old)
}

fn move_up(second: &Path, first: &Path) -> io::Result<()> {
    let blocks = second.join(BLOCKS_DIRECTORY);
    if blocks.exists() {
        tree::move_entries(&blocks, &first.join(BLOCKS_DIRECTORY), &Maker::FlatFiles.entries_in(&blocks)?)?;
        fs::remove_dir_all(blocks)?;
    }

    let index = second.join(MOVING);
    if let Some(engine) = Engine::of_own_directory(&index)? {
        tree::move_entries(&index, &first.join(INDEX_DIRECTORY), &engine.entries_in(&index)?)?;
    }

    remove_if_there(&second.join(VERDICT_FILE))?;
    fs::remove_dir_all(second)?;
    sync_name(second)?;
    marks(first).iter().try_for_each(|mark| remove_if_there(mark))
}
