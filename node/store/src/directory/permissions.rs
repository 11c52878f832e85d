//! Which users may read and write a data directory.

use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use tally_process::files::list_directory;
use tally_process::system::{OtherUser, close_to_others, close_tree_to_others, command_to_close, rights_of_others};

use super::names::Engine;
use super::ownership::{Maker, index_entries};
use super::{BLOCKS_DIRECTORY, GENESIS_FILE, INDEX_DIRECTORY, LOCK_FILE, is_node_file_name, tree};

/// Lets root work as the owner of a data directory. Files that root makes would lock that user's node out.
///
/// Root stays root if the owner could not use the store anyway.
pub fn act_as_owner(data_dir: &Path) -> Option<OtherUser> {
    // fjall uses the whole path, which may lead through a directory that only root can enter.
    let data_dir = &std::path::absolute(data_dir).ok()?;
    let index = data_dir.join(INDEX_DIRECTORY);
    let engine = Engine::found_in(&index);
    let owner = OtherUser::owner_of(data_dir)?;

    let can_use_part = |entries: io::Result<Vec<PathBuf>>| match entries {
        Ok(entries) => entries.iter().all(|path| tree::can_write_all(path)),
        Err(error) => error.kind() != ErrorKind::PermissionDenied,
    };
    let can_use_files = [LOCK_FILE, GENESIS_FILE].iter().all(|name| tree::can_write_all(&data_dir.join(name)));
    let can_use_index = can_use_part(index_entries(&index, engine));
    let can_use_blocks = can_use_part(Maker::FlatFiles.entries_in(&data_dir.join(BLOCKS_DIRECTORY)));

    (can_use_files && can_use_index && can_use_blocks).then_some(owner)
}

/// The permissions of the group and all others to read a file, and to enter a directory.
const OTHERS_READ: u32 = 0o044;
const OTHERS_ENTER: u32 = 0o011;

/// Closes the node's files to other users, and the data directory itself unless it also holds files that others may
/// read. If it stays open, that is logged.
///
/// Whoever can read a file can also lock it, and so prevent the node from starting. The files also show which payments
/// this node has sent itself.
pub fn protect(data_dir: &Path) {
    if let Some(reason) = left_open(data_dir) {
        tracing::warn!(path = %data_dir.display(), "other users of this machine can open the data directory: {reason}");
    }
}

/// Closes a data directory. If others can still enter it, returns the reason, and what to do.
fn left_open(data_dir: &Path) -> Option<String> {
    let reason = match close_directory(data_dir) {
        Ok(None) => return None,
        Ok(Some(shared)) => format!(
            "it holds {shared}, which may be shared on purpose; the node's own files are closed. Move {shared} elsewhere, and the next start closes the directory"
        ),
        Err(error) => format!("{error}; run the node as the owner of the directory and of everything in it"),
    };
    (rights(data_dir) & OTHERS_ENTER != 0).then_some(reason)
}

fn rights(path: &Path) -> u32 {
    rights_of_others(path).unwrap_or(0)
}

pub fn check_password_file(path: &Path) {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if let Some(command) = command_to_close(path).filter(|_| rights(directory) & OTHERS_ENTER != 0) {
        let shown = path.display();
        tracing::warn!("other users of this machine can read the password in {shown}; close the file: {command}");
    }
}

/// Returns the name of a file that may be shared on purpose, if there is one. Then only the node's files are closed.
fn close_directory(data_dir: &Path) -> io::Result<Option<String>> {
    let mut outcome = Ok(());
    let mut shared = None;
    for entry in list_directory(data_dir)? {
        if entry.file_name().to_str().is_some_and(is_node_file_name) {
            outcome = outcome.and(close_node_file(&entry.path()));
        } else if may_be_shared(&entry) {
            shared = Some(entry.file_name().to_string_lossy().into_owned());
        }
    }
    if shared.is_none() {
        outcome = outcome.and(close_to_others(data_dir));
    }
    outcome.map(|()| shared)
}

/// Closes an entry of the data directory. A link may lead to anybody's file, so it counts only where it puts `blocks`
/// or `index` on another disk.
pub(super) fn close_node_file(path: &Path) -> io::Result<()> {
    if path.ends_with(BLOCKS_DIRECTORY) && path.is_dir() {
        close_part(path, &Maker::FlatFiles.entries_in(path)?)
    } else if path.ends_with(INDEX_DIRECTORY) && path.is_dir() {
        close_part(path, &index_entries(path, Engine::proven_in(path))?)
    } else {
        close_unless_link(path)
    }
}

/// Closes the node's entries of `blocks` or `index`. The directory stays open if others need it to reach further entries.
fn close_part(part: &Path, own: &[PathBuf]) -> io::Result<()> {
    let mut outcome = Ok(());
    for path in own {
        outcome = outcome.and(close_unless_link(path));
    }

    if fs::read_dir(part)?.count() == own.len() {
        outcome = outcome.and(close_to_others(part));
    }
    outcome
}

fn close_unless_link(path: &Path) -> io::Result<()> {
    if path.is_symlink() { Ok(()) } else { close_tree_to_others(path) }
}

/// Whether somebody else may need a file that is not the node's. Nobody shares configuration files, logs, hidden files,
/// and what others cannot read anyway (`nohup.out`).
fn may_be_shared(entry: &DirEntry) -> bool {
    let path = entry.path();
    let is_hidden = entry.file_name().to_string_lossy().starts_with('.') && path.is_file();
    let is_nodes = path.extension().is_some_and(|extension| extension == "toml" || extension == "log");
    !is_hidden && !is_nodes && rights(&path) & OTHERS_READ != 0
}

#[cfg(test)]
mod tests;
