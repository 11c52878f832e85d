//! Moves a store out of the way, so that the node can begin again: for `reindex --from-scratch`, and after a reorg below
//! the kept blocks.
//!
//! The files move to `set-aside/moving`, which then gets a number as its name. It is a data directory that the node
//! never deletes. After an interruption, the next start moves the rest ([`finish`]).

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use tally_process::files::{create_directory, sync_name};
use tally_process::system::{free_bytes, mount_point};

use super::directory::{
    BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE, SECOND_DIRECTORY, SET_ASIDE_DIRECTORY,
};
use super::error::OpenError;
use super::flat::Kind;
use super::index::Engine;
use super::{migrate, tree};

const MOVING: &str = "moving";

/// What happens to a second store that verifies a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SecondStore {
    Moves,
    Stays,
}

/// Returns the directory that has the store afterwards. The data directory must be locked.
pub fn set_aside(data_dir: &Path, second: SecondStore) -> Result<PathBuf, OpenError> {
    let moving = data_dir.join(SET_ASIDE_DIRECTORY).join(MOVING);
    let move_all = || {
        require_room(data_dir, &moving)?;
        create_directory(&moving)?;
        sync_name(&moving)?;
        sync_name(&data_dir.join(SET_ASIDE_DIRECTORY))?;

        if second == SecondStore::Moves {
            tree::move_entries(data_dir, &moving, &|name| name == SECOND_DIRECTORY)?;
        }
        move_store(data_dir, &moving)
    };
    move_all().map_err(OpenError::io("move the store to", &moving))
}

pub fn finish(data_dir: &Path) -> Result<(), OpenError> {
    let moving = data_dir.join(SET_ASIDE_DIRECTORY).join(MOVING);
    if moving.exists() {
        move_store(data_dir, &moving).map_err(OpenError::io("move the store to", &moving))?;
    }
    Ok(())
}

/// Files on another disk are copied.
fn require_room(data_dir: &Path, moving: &Path) -> io::Result<()> {
    let disk = mount_point(moving)?;
    let parts = [INDEX_DIRECTORY, BLOCKS_DIRECTORY].map(|name| data_dir.join(name));
    let elsewhere = parts.iter().filter(|part| mount_point(part).is_ok_and(|other| other != disk));
    let needed: u64 = elsewhere.map(|part| tree::directory_bytes(part)).sum();

    if free_bytes(&disk).is_none_or(|free| free >= needed) {
        return Ok(());
    }
    Err(io::Error::new(ErrorKind::StorageFull, format!("that needs {} MB of free space", needed.div_ceil(1_000_000))))
}

fn move_store(data_dir: &Path, moving: &Path) -> io::Result<PathBuf> {
    let is_of_store = |name: &str| Engine::any_owns(name) || migrate::owns(name) || Kind::any_owns(name);
    for name in [INDEX_DIRECTORY, BLOCKS_DIRECTORY] {
        let part = data_dir.join(name);
        if part.is_dir() {
            tree::move_entries(&part, &moving.join(name), &is_of_store)?;
        } else if !tree::is_absent(&part) {
            // A link to a disk that is gone.
            fs::rename(&part, moving.join(name))?;
        }
    }

    // Without its file of rules, the data directory counts as unused.
    tree::copy_file(&data_dir.join(GENESIS_FILE), &moving.join(GENESIS_FILE))?;
    tree::move_entries(data_dir, moving, &|name| [REBUILD_FILE, RULES_FILE].contains(&name))?;

    let mut number = 1;
    while !tree::is_absent(&moving.with_file_name(number.to_string())) {
        number += 1;
    }
    let kept = moving.with_file_name(number.to_string());
    fs::rename(moving, &kept)?;
    sync_name(&kept)?;
    Ok(kept)
}
