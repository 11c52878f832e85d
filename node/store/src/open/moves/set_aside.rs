//! Moves a store out of the way, so that the node can begin again: for `reindex --from-scratch`, and after a reorg below
//! the kept blocks.
//!
//! The files move to `set-aside/moving`, which then gets a number as its name. It is a data directory that the node
//! never deletes. After an interruption, the next start moves the rest ([`finish`]).

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use tally_process::files::{create_directory, sync_name};
use tally_process::system::{can_write, free_bytes, mount_point, replace_file};

use crate::directory::ownership::{Maker, index_entries};
use crate::directory::{
    BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE, SECOND_DIRECTORY, SET_ASIDE_DIRECTORY,
    tree,
};
use crate::index::engine::Engine;
use crate::open::closed_store::engine_of_index;
use crate::open::config::StoreConfig;
use crate::open::error::OpenError;

const MOVING: &str = "moving";

/// Each may be a link or a mount point, so only its files move.
const PARTS: [&str; 2] = [INDEX_DIRECTORY, BLOCKS_DIRECTORY];

/// What happens to a second store that verifies a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SecondStore {
    Moves,
    Stays,
}

/// Returns the directory that has the store afterwards. The data directory must be locked.
pub fn set_aside(config: &StoreConfig, second: SecondStore) -> Result<PathBuf, OpenError> {
    let data_dir = &config.directory;
    let moving = data_dir.join(SET_ASIDE_DIRECTORY).join(MOVING);
    let begin = || {
        create_directory(&moving)?;
        sync_name(&moving)?;
        sync_name(&data_dir.join(SET_ASIDE_DIRECTORY))
    };

    // After an interruption, the file that identifies the engine may have moved.
    let engine = Engine::proven_in(&moving.join(INDEX_DIRECTORY)).or(engine_of_index(config)?);

    // Once it has begun, there is no way back.
    for part in PARTS.map(|name| data_dir.join(name)) {
        if part.is_dir() && !can_write(&part) {
            return Err(OpenError::Io { action: "empty", path: part, source: ErrorKind::PermissionDenied.into() });
        }
    }
    begin().map_err(OpenError::io("make the directory", &moving))?;

    move_store(data_dir, &moving, engine, second).map_err(|source| OpenError::HalfSetAside { path: moving, source })
}

pub fn finish(config: &StoreConfig) -> Result<(), OpenError> {
    if config.directory.join(SET_ASIDE_DIRECTORY).join(MOVING).exists() {
        // If the second store was to move, it has moved first.
        let kept = set_aside(config, SecondStore::Stays)?;
        tracing::warn!(path = %kept.display(), "finished setting the old store aside; the node begins at genesis");
    }
    Ok(())
}

fn move_store(data_dir: &Path, moving: &Path, engine: Option<Engine>, second: SecondStore) -> io::Result<PathBuf> {
    if second == SecondStore::Moves {
        tree::move_entries(data_dir, moving, &[data_dir.join(SECOND_DIRECTORY)])?;
    }
    move_part(&data_dir.join(INDEX_DIRECTORY), &moving.join(INDEX_DIRECTORY), |index| index_entries(index, engine))?;
    move_part(&data_dir.join(BLOCKS_DIRECTORY), &moving.join(BLOCKS_DIRECTORY), |blocks| {
        Maker::FlatFiles.entries_in(blocks)
    })?;

    // Without its file of rules, the data directory counts as unused.
    tree::copy_file(&data_dir.join(GENESIS_FILE), &moving.join(GENESIS_FILE))?;
    tree::move_entries(data_dir, moving, &[REBUILD_FILE, RULES_FILE].map(|name| data_dir.join(name)))?;
    give_number(moving)
}

/// Files on another disk are copied. If there is no room for that, they are set aside on their own disk.
fn move_part(part: &Path, target: &Path, own_entries: impl Fn(&Path) -> io::Result<Vec<PathBuf>>) -> io::Result<()> {
    if !part.is_dir() {
        // It may be a link to a disk that is gone.
        return if tree::is_absent(part) { Ok(()) } else { replace_file(part, target) };
    }

    let entries = own_entries(part)?;
    let on_own_disk = part.join(SET_ASIDE_DIRECTORY).join(MOVING);
    let disk = mount_point(target)?;
    let has_room =
        disk == mount_point(part)? || free_bytes(&disk).is_none_or(|free| free > 2 * tree::total_bytes(&entries));
    if target.exists() || (has_room && !on_own_disk.exists()) {
        return tree::move_entries(part, target, &entries);
    }

    tree::move_entries(part, &on_own_disk, &entries)?;
    let kept = give_number(&on_own_disk)?;
    tracing::warn!(path = %kept.display(), "the data directory has no room, so these old files stay on their own disk");
    Ok(())
}

/// Renames a directory to the first free number.
fn give_number(moving: &Path) -> io::Result<PathBuf> {
    let mut number = 1;
    while !tree::is_absent(&moving.with_file_name(number.to_string())) {
        number += 1;
    }

    let kept = moving.with_file_name(number.to_string());
    replace_file(moving, &kept)?;
    sync_name(&kept)?;
    Ok(kept)
}
