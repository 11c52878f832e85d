//! Replaces a network's files by unpacked ones, so that a kill at any moment leaves the old state or the new one.
//!
//! One rename decides: the directory with the new files gets the name [`RESTORING`]. Before that, nothing has changed.
//! After that, [`finish`] does the rest, and may be repeated. Every `up` calls it before it starts a node.
//!
//! | in that directory | until |
//! |---|---|
//! | `obsolete.json`, a list of old files | they are all deleted |
//! | `files/` | they are all in their places |
//! | `conditions.json`, the links and the miners | the nodes have started with them |

use std::fs;
use std::path::{Component, Path, PathBuf};

use tally_process::files::{list_directory, sync_name};
use tally_process::system::replace_file;

use super::{Conditions, is_node};
use crate::files::{self, Error, Layout};

pub(crate) const RESTORING: &str = "saved-network.restoring";

const OBSOLETE: &str = "obsolete.json";
pub(super) const FILES: &str = "files";
pub(super) const CONDITIONS: &str = "conditions.json";

/// Decides for the files in `unpacked`. The `obsolete` paths are relative to the network's directory.
pub(super) fn commit(layout: &Layout, unpacked: &Path, obsolete: &[PathBuf]) -> Result<(), Error> {
    files::save_json(&unpacked.join(OBSOLETE), &obsolete)?;
    forget(layout)?;

    let dir = directory(layout);
    fs::rename(unpacked, &dir).map_err(Error::file("write", &dir))
}

/// Completes a replacement, if one is decided. No node may run.
pub fn finish(layout: &Layout) -> Result<(), Error> {
    let dir = directory(layout);
    let new_files = dir.join(FILES);
    // We make no links, and would empty their targets.
    if !new_files.is_dir() || new_files.is_symlink() || dir.is_symlink() {
        return Ok(());
    }
    // The decision must survive a power cut before anything is deleted.
    sync_name(&dir).map_err(Error::file("write", &dir))?;

    let list = dir.join(OBSOLETE);
    let obsolete: Vec<PathBuf> = files::load_json(layout, &list)?.unwrap_or_default();
    for path in obsolete.iter().filter(|path| is_inside(path)) {
        files::remove_all(&layout.dir().join(path))?;
    }
    // Otherwise a repetition would delete the new files.
    files::remove_if_there(&list)?;
    sync_name(&list).map_err(Error::file("remove", &list))?;

    move_into(&new_files, layout.dir())?;
    files::remove_all(&new_files)
}

/// The links and miners of a restored network that has not started since.
pub(crate) fn conditions(layout: &Layout) -> Option<Conditions> {
    let conditions: Conditions = files::json_in(&directory(layout).join(CONDITIONS))?;
    conditions.mistake().is_none().then_some(conditions)
}

/// Removes those conditions. Call it only after [`finish`].
pub(crate) fn forget(layout: &Layout) -> Result<(), Error> {
    files::remove_all(&directory(layout))
}

fn directory(layout: &Layout) -> PathBuf {
    layout.dir().join(RESTORING)
}

/// The list may be a stranger's.
fn is_inside(path: &Path) -> bool {
    path.file_name().is_some() && path.components().all(|part| matches!(part, Component::Normal(_)))
}

/// A node's directory keeps its other files, such as its settings and its key.
fn move_into(from: &Path, to: &Path) -> Result<(), Error> {
    for entry in list_directory(from).map_err(Error::file("read", from))? {
        let target = to.join(entry.file_name());
        if entry.file_name().to_str().is_some_and(is_node) && target.is_dir() {
            move_into(&entry.path(), &target)?;
        } else {
            replace_file(&entry.path(), &target).map_err(Error::file("write", &target))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
