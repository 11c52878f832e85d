//! Measures, copies, moves and deletes whole directories.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

use tally_process::files::{create_directory, list_directory, remove_if_there, sync_name};
use tally_process::system::{bytes_on_disk, link_file, sync_directory};

use crate::machine::failpoint;

/// Whether there is nothing of this name. A link to a disk that is not mounted is something.
pub fn is_absent(path: &Path) -> bool {
    path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
}

/// Whether this thread may change a file, or all files below a directory. True if there is nothing of this name.
pub fn can_write_all(path: &Path) -> bool {
    match list_directory(path) {
        Ok(entries) => entries.iter().map(fs::DirEntry::path).all(|path| path.is_symlink() || can_write_all(&path)),
        Err(_) => !File::options()
            .read(true)
            .write(true)
            .open(path)
            .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied),
    }
}

/// Size of all files in a directory and its subdirectories, without their holes; 0 if it cannot be read.
pub fn directory_bytes(directory: &Path) -> u64 {
    let bytes = |entry: fs::DirEntry| {
        let metadata = entry.metadata().ok()?;
        Some(if metadata.is_dir() { directory_bytes(&entry.path()) } else { bytes_on_disk(&metadata) })
    };
    fs::read_dir(directory).into_iter().flatten().flatten().filter_map(bytes).sum()
}

/// Copies a directory, if it exists. Finished files become links.
pub fn copy_tree(from: &Path, to: &Path, is_finished: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }

    fs::create_dir(to)?;
    for entry in list_directory(from)? {
        let path = entry.path();
        let copy = to.join(entry.file_name());
        if path.is_dir() {
            copy_tree(&path, &copy, is_finished)?;
        } else if is_finished(&path) {
            link_file(&fs::canonicalize(&path)?, &copy)?;
        } else {
            copy_file(&path, &copy)?;
        }
    }
    Ok(())
}

/// Copies the content of a file, if it exists. It does not copy the permissions, because the original may be read-only.
pub fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut original = match File::open(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        original => original?,
    };
    io::copy(&mut original, &mut File::create(to)?).map(drop)
}

/// Moves the entries with certain names into another directory. Both directories stay, because each may be a link or a
/// mount point. After an interruption, the next call moves the rest.
pub fn move_entries(from: &Path, to: &Path, is_meant: &dyn Fn(&str) -> bool) -> io::Result<()> {
    create_directory(to)?;
    for entry in entries(from, is_meant)? {
        move_path(&entry.path(), &to.join(entry.file_name()))?;
    }

    sync_directory(to)?;
    sync_directory(from)
}

/// Moves a file or a directory, also to another disk.
pub fn move_path(from: &Path, to: &Path) -> io::Result<()> {
    failpoint::hit("flat.move")?;
    match fs::rename(from, to) {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
        outcome => return outcome,
    }
    if from.is_dir() {
        move_entries(from, to, &|_| true)?;
        sync_name(to)?;
        return fs::remove_dir_all(from);
    }

    let part = to.with_extension("part");
    // Windows only syncs files that are open for writing.
    let copied = fs::copy(from, &part).and_then(|_| File::options().write(true).open(&part)?.sync_all());
    if let Err(error) = copied.and_then(|()| fs::rename(&part, to)) {
        // The disk may be full, so the incomplete copy goes.
        let _ = fs::remove_file(&part);
        return Err(error);
    }

    sync_name(to)?;
    fs::remove_file(from)
}

/// Deletes the entries with certain names. The directory stays, because it may be a link or a mount point.
pub fn delete_entries(directory: &Path, is_meant: &dyn Fn(&str) -> bool) -> io::Result<()> {
    if is_absent(directory) {
        return Ok(());
    }

    for entry in entries(directory, is_meant)? {
        failpoint::hit("index.delete")?;
        if entry.file_type()?.is_dir() { fs::remove_dir_all(entry.path())? } else { remove_if_there(&entry.path())? }
    }
    sync_directory(directory)
}

pub fn entries(directory: &Path, is_meant: &dyn Fn(&str) -> bool) -> io::Result<Vec<fs::DirEntry>> {
    let mut entries = list_directory(directory)?;
    entries.retain(|entry| is_meant(&entry.file_name().to_string_lossy()));
    Ok(entries)
}
