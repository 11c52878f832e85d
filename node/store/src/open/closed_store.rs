//! The files of a store that is not open: what they show, and how the index is deleted.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use tally_process::files::{self, MAX_SMALL_BYTES};

use super::config::StoreConfig;
use super::error::OpenError;
use crate::directory::names::{Engine, replacement};
use crate::directory::ownership::{find_obstacle, index_entries};
use crate::directory::{BLOCKS_DIRECTORY, INDEX_DIRECTORY, REBUILD_FILE, RULES_FILE, tree};
use crate::flat::{FlatError, FlatFiles, Kind, Position};

/// The files of a closed store.
pub(crate) fn flat_files(config: &StoreConfig, kind: Kind) -> FlatFiles {
    FlatFiles::open(&config.directory.join(BLOCKS_DIRECTORY), kind, Position::default(), config.file_limit)
}

pub fn is_pruned(config: &StoreConfig) -> Result<bool, FlatError> {
    Ok(flat_files(config, Kind::Block).numbers()?.first().is_some_and(|first| *first > 0))
}

pub(crate) fn has_blocks(config: &StoreConfig) -> Result<bool, FlatError> {
    Ok(flat_files(config, Kind::Block).bytes()? > 0)
}

/// Whether a node has finished a start with this store.
pub(crate) fn has_run(config: &StoreConfig) -> bool {
    !tree::is_absent(&config.directory.join(RULES_FILE))
}

/// The configured engine, or else that of an interrupted rebuild.
pub(crate) fn wanted_engine(config: &StoreConfig) -> Result<Option<Engine>, OpenError> {
    let mark = read_if_there(&config.directory.join(REBUILD_FILE))?;
    Ok(config.engine.or_else(|| mark?.lines().nth(1)?.parse().ok()))
}

/// The engine that has made the index. The names of the other engines are the operator's.
pub(crate) fn engine_of_index(config: &StoreConfig) -> Result<Option<Engine>, OpenError> {
    let index = config.directory.join(INDEX_DIRECTORY);
    if index.is_dir() {
        fs::read_dir(&index).map_err(OpenError::io("read", &index))?;
    }

    let wanted = wanted_engine(config)?;
    let proven = wanted.filter(|engine| engine.is_proven_in(&index));
    let proven =
        proven.or_else(|| Engine::proven_in(&index.join(replacement::MOVING))).or_else(|| Engine::proven_in(&index));
    if proven.is_some() {
        return Ok(proven);
    }
    if Engine::ALL.iter().any(|engine| engine.is_proven_in(&index)) {
        return Err(OpenError::SeveralEngines { index });
    }

    // Names alone count only where an index of that engine is to be expected.
    let had_index = has_run(config) || has_blocks(config).unwrap_or(true);
    let is_expected = |engine: &Engine| had_index && wanted.is_none_or(|wanted| wanted == *engine);
    Ok(Engine::ALL.into_iter().filter(is_expected).find(|engine| engine.is_likely_in(&index)))
}

/// Fails if `engine` would read or overwrite a foreign entry of `index`. `current` has made the index that is there.
pub(crate) fn refuse_obstacles(index: &Path, current: Option<Engine>, engine: Engine) -> Result<(), OpenError> {
    match find_obstacle(index, current, engine).map_err(OpenError::io("read", index))? {
        Some(path) => Err(OpenError::ForeignEntry { path, engine }),
        None => Ok(()),
    }
}

/// Deletes the index that `engine` has made, and the undo data. Connecting the blocks makes both again.
pub(crate) fn delete_index(config: &StoreConfig, engine: Option<Engine>) -> Result<(), OpenError> {
    flat_files(config, Kind::Undo).delete_all()?;

    let index = config.directory.join(INDEX_DIRECTORY);
    let deleted = index_entries(&index, engine).and_then(|entries| tree::delete_entries(&index, &entries));
    deleted.map_err(OpenError::io("empty", &index))
}

pub fn read_if_there(path: &Path) -> Result<Option<String>, OpenError> {
    match files::read(path, MAX_SMALL_BYTES) {
        Ok(text) => Ok(Some(String::from_utf8_lossy(&text).into_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(source) => Err(OpenError::Io { action: "read", path: path.to_owned(), source }),
    }
}

pub fn remove_if_there(path: &Path) -> Result<(), OpenError> {
    files::remove_if_there(path).map_err(|source| OpenError::Io { action: "remove", path: path.to_owned(), source })
}
