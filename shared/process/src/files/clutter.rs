//! Files that file managers and editors leave in any directory that somebody opens with them. They are not our data, and
//! they do not show that a directory is in use.

use std::ffi::OsStr;
use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::path::Path;

use super::remove_if_there;

/// View settings and thumbnails of Finder, Explorer and Dolphin.
const METADATA: [&str; 7] =
    [".ds_store", ".localized", "icon\r", "thumbs.db", "ehthumbs.db", "desktop.ini", ".directory"];

/// Directories that systems make at the top of a drive, and that archivers and Jupyter make anywhere.
const DIRECTORIES: [&str; 10] = [
    ".fseventsd",
    ".spotlight-v100",
    ".temporaryitems",
    ".trashes",
    ".appledouble",
    "__macosx",
    "$recycle.bin",
    "system volume information",
    "lost+found",
    ".ipynb_checkpoints",
];

const BACKUP_ENDINGS: [&str; 5] = ["~", ".swp", ".swo", ".bak", ".orig"];

/// Whether a file manager, an editor or the system made the file of this name.
///
/// ```text
/// .DS_Store   ._alice.wallet   Thumbs.db   desktop.ini   node.toml~   .node.toml.swp   #node.toml#
/// ```
pub fn is_clutter(name: impl AsRef<OsStr>) -> bool {
    let name = lowercase(name.as_ref());
    is_metadata(&name) || is_backup(&name) || DIRECTORIES.contains(&name.as_str())
}

/// The entries of a directory without the clutter, sorted by name.
pub fn list_directory(directory: &Path) -> io::Result<Vec<DirEntry>> {
    let mut entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    entries.retain(|entry| !is_clutter(entry.file_name()));
    entries.sort_by_cached_key(DirEntry::file_name);
    Ok(entries)
}

/// Removes a directory that holds nothing but a file manager's metadata. Fails if there is anything else, also an
/// editor's backup, which may be somebody's only copy.
pub fn remove_empty_directory(directory: &Path) -> io::Result<()> {
    let entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
    if !entries.iter().all(|entry| is_metadata(&lowercase(&entry.file_name()))) {
        return Err(ErrorKind::DirectoryNotEmpty.into());
    }

    for entry in entries {
        remove_if_there(&entry.path())?;
    }
    fs::remove_dir(directory)
}

fn lowercase(name: &OsStr) -> String {
    name.to_string_lossy().to_ascii_lowercase()
}

/// On a drive without extended attributes, macOS keeps them in `._NAME`, and Windows in `NAME:Zone.Identifier`.
fn is_metadata(name: &str) -> bool {
    METADATA.contains(&name) || name.starts_with("._") || name.ends_with(":zone.identifier")
}

fn is_backup(name: &str) -> bool {
    let is_from_emacs = name.starts_with(".#") || (name.starts_with('#') && name.ends_with('#'));
    is_from_emacs || BACKUP_ENDINGS.iter().any(|ending| name.ends_with(ending))
}
