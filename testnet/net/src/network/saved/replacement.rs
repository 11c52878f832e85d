//! Replaces a network's files by unpacked ones, so that a kill at any moment leaves the old state or the new one.
//!
//! One rename decides: [`Staging::commit`] gives the directory with the new files the name [`RESTORING`]. Before that,
//! nothing has changed. After that, [`finish`] does the rest, and may be repeated. Every `up` calls it before it starts a
//! node.
//!
//! | in that directory | until |
//! |---|---|
//! | `obsolete.json`, a list of old files | they are all deleted |
//! | `nodes.json`, the nodes that have new files in their own directories | those are all in their places |
//! | `files/` | they are all in their places |
//! | `conditions.json`, the links and the miners | the nodes have started with them |

use std::path::{Component, Path, PathBuf};

use tally_local::testnet::{NETWORK_FILE, SETTINGS_FILE};
use tally_process::files::{list_directory, sync_name};
use tally_process::system::replace_file;

use super::staging::{CONDITIONS, FILES, NODE_PARTS, NodeParts, OBSOLETE, RESTORING, Staging, UNPACKING, remove_part};
use super::{Conditions, is_node};
use crate::files::{self, Error, Kind, Layout};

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

    let NodeParts { id, mut nodes } = files::load_json(layout, &dir.join(NODE_PARTS))?.unwrap_or_default();
    nodes.retain(|name| is_node(name));
    if let Some(absent) = nodes.iter().map(|node| layout.node_dir(node)).find(|dir| !dir.is_dir()) {
        let error =
            Error::new(Kind::Io, format!("cannot complete the restore, because {} is missing", absent.display()));
        return Err(error.with_hint("mount its disk, or delete the network with `testnet down --delete`"));
    }

    let list = dir.join(OBSOLETE);
    let obsolete: Vec<PathBuf> = files::load_json(layout, &list)?.unwrap_or_default();
    for path in obsolete.iter().filter(|path| is_inside(path)) {
        files::remove_all(&layout.dir().join(path))?;
    }
    // Otherwise a repetition would delete the new files.
    files::remove_if_there(&list)?;
    sync_name(&list).map_err(Error::file("remove", &list))?;

    for node in &nodes {
        let part = Staging::of(layout, id).part_of(node);
        if part.is_dir() && !part.is_symlink() {
            move_into(&part, &layout.node_dir(node))?;
            remove_part(&part)?;
        }
    }
    move_into(&new_files, layout.dir())?;
    files::remove_all(&new_files)
}

/// Removes the unpacked files that nobody has committed. Call it only after [`finish`].
pub(crate) fn remove_unused(layout: &Layout) -> Result<(), Error> {
    let nodes = layout.names()?.into_iter().filter(|name| is_node(name)).map(|name| layout.node_dir(&name));
    let mut dirs = nodes.filter(|dir| dir.is_dir()).chain([layout.dir().to_owned()]);
    dirs.try_for_each(|dir| files::remove_all(&dir.join(UNPACKING)))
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
    let mut entries = list_directory(from).map_err(Error::file("read", from))?;
    // The network file marks a new directory as ours. One that has the settings holds a complete network.
    entries.sort_by_key(|entry| (entry.file_name() == SETTINGS_FILE, entry.file_name() != NETWORK_FILE));

    for entry in entries {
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
