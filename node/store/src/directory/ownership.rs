//! Which entries of `blocks` and `index` are the node's.
//!
//! Each of the two may be a link to a disk that also has the operator's files. So the node deletes, moves, copies and
//! closes only the entries that [`Maker::has_made`] accepts, and asks that only about the engine of its index.
//!
//! The exact name and kind decide, because a stored list of the node's files could itself be lost or outdated.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tally_process::files::list_directory;

use super::names::{Engine, Kind, fjall, redb, replacement};
use super::tree;

/// A part of the store that makes files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Maker {
    /// In `blocks`. The others work in `index`.
    FlatFiles,
    Engine(Engine),
    /// A copy of the index that is about to replace it.
    Replacement,
}

impl Maker {
    /// Whether an entry has the exact name and kind of one of this maker's. Damaged content does not make a file foreign.
    pub fn has_made(self, path: &Path) -> bool {
        let Some(shape) = path.file_name().and_then(|name| self.shape_of(name.to_str()?)) else { return false };

        // The reader of an entry that cannot be examined names the reason, such as a link to a missing disk.
        let Ok(found) = fs::metadata(path) else { return !tree::is_absent(path) };
        match shape {
            Shape::File => found.is_file(),
            Shape::Directory(has_own_entries) => {
                found.is_dir() && list_directory(path).ok().is_none_or(|entries| has_own_entries(&entries))
            }
        }
    }

    /// What this maker stores under a name.
    fn shape_of(self, name: &str) -> Option<Shape> {
        let file_if = |is_own: bool| is_own.then_some(Shape::File);
        match self {
            Self::FlatFiles => file_if(Kind::Block.number_of(name).or(Kind::Undo.number_of(name)).is_some()),
            Self::Engine(Engine::Fjall) => match name {
                fjall::KEYSPACES => Some(Shape::Directory(are_keyspaces)),
                "lock" | "version" | fjall::JOURNAL => Some(Shape::File),
                _ => file_if(name.strip_suffix(".jnl").is_some_and(|number| is_number(number, 10))),
            },
            Self::Engine(Engine::Sled) => match name {
                "blobs" => Some(Shape::Directory(are_blobs)),
                "conf" | "db" => Some(Shape::File),
                _ => {
                    let finished = name.strip_suffix(".generating").unwrap_or(name);
                    file_if(finished.strip_prefix("snap.").is_some_and(|number| is_number(number, 16)))
                }
            },
            Self::Engine(Engine::Redb) => file_if(name == redb::FILE),
            Self::Replacement => replacement::STEPS.contains(&name).then_some(Shape::Directory(|_| true)),
        }
    }

    /// This maker's entries. The file that identifies an engine comes last, so an index that is half deleted or half moved
    /// still shows its engine.
    pub fn entries_in(self, directory: &Path) -> io::Result<Vec<PathBuf>> {
        let mut entries = tree::entries(directory)?;
        entries.retain(|path| self.has_made(path));

        if let Self::Engine(engine) = self {
            entries.sort_by_key(|path| path.ends_with(engine.signature().file));
        }
        Ok(entries)
    }
}

enum Shape {
    File,
    /// With a test of its entries.
    Directory(fn(&[fs::DirEntry]) -> bool),
}

fn is_number(text: &str, radix: u32) -> bool {
    !text.is_empty() && text.chars().all(|digit| digit.is_digit(radix))
}

/// Strays may be beside fjall's two keyspaces.
fn are_keyspaces(entries: &[fs::DirEntry]) -> bool {
    entries.is_empty() || entries.iter().any(|entry| matches!(entry.file_name().to_str(), Some("0" | "1")))
}

fn are_blobs(entries: &[fs::DirEntry]) -> bool {
    entries.iter().all(|entry| is_number(&entry.file_name().to_string_lossy(), 10) && !entry.path().is_dir())
}

/// All of the node's entries in `index`. `engine` has made that index.
pub fn index_entries(index: &Path, engine: Option<Engine>) -> io::Result<Vec<PathBuf>> {
    let mut entries = Maker::Replacement.entries_in(index)?;
    if let Some(engine) = engine {
        entries.extend(Maker::Engine(engine).entries_in(index)?);
    }
    Ok(entries)
}

/// A foreign entry of `index` that `engine` would read or overwrite. `current` has made the index that is there.
///
/// Stray files are no obstacle, because they move to `strays/`.
pub fn find_obstacle(index: &Path, current: Option<Engine>, engine: Engine) -> io::Result<Option<PathBuf>> {
    if !index.is_dir() {
        return Ok(None);
    }

    let maker = Maker::Engine(engine);
    let may_have_entries = current.is_none_or(|current| current == engine);
    for entry in fs::read_dir(index)? {
        let entry = entry?;
        let name = entry.file_name();
        let path = entry.path();

        let is_obstacle = match maker.shape_of(&name.to_string_lossy()) {
            Some(_) => !(may_have_entries && maker.has_made(&path)),
            None => engine.parses_name(&name) && path.is_dir(),
        };
        if is_obstacle {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests;
