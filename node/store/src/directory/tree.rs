//! Measures, copies, moves and deletes whole directories.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use tally_process::files::{create_directory, list_directory, remove_if_there, sync_name};
use tally_process::system::{bytes_on_disk, link_file, replace_file, sync_directory};

use crate::system::failpoint;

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

/// Size of these files and of all below these directories, without their holes. What cannot be read counts as 0.
pub fn total_bytes(paths: &[PathBuf]) -> u64 {
    let bytes = |path: &PathBuf| {
        let found = path.symlink_metadata().ok()?;
        Some(if found.is_dir() { total_bytes(&entries(path).ok()?) } else { bytes_on_disk(&found) })
    };
    paths.iter().filter_map(bytes).sum()
}

/// Copies files and directories into a new directory. Finished files become links.
pub fn copy_entries(paths: &[PathBuf], to: &Path, is_finished: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    fs::create_dir(to)?;
    for path in paths {
        let copy = same_name_in(to, path);
        if path.is_dir() {
            copy_entries(&entries(path)?, &copy, is_finished)?;
        } else if is_finished(path) {
            link_file(&fs::canonicalize(path)?, &copy)?;
        } else {
            copy_file(path, &copy)?;
        }
    }
    Ok(())
}

/// Makes a file durable, or a directory with everything below it.
pub fn sync_all(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        entries(path)?.iter().try_for_each(|entry| sync_all(entry))?;
        return sync_directory(path);
    }

    // Windows only syncs files that are open for writing.
    File::options().write(true).open(path)?.sync_all()
}

fn same_name_in(directory: &Path, path: &Path) -> PathBuf {
    directory.join(path.file_name().unwrap_or_default())
}

/// Copies the content of a file, if it exists. It does not copy the permissions, because the original may be read-only.
pub fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut original = match File::open(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        original => original?,
    };
    io::copy(&mut original, &mut File::create(to)?).map(drop)
}

/// Moves some entries of `from` into another directory. Both directories stay, because each may be a link or a mount
/// point.
pub fn move_entries(from: &Path, to: &Path, paths: &[PathBuf]) -> io::Result<()> {
    create_directory(to)?;
    for path in paths.iter().filter(|path| !is_absent(path)) {
        move_path(path, &same_name_in(to, path))?;
    }

    sync_directory(to)?;
    sync_directory(from)
}

/// Moves a file or a directory, also to another disk.
pub fn move_path(from: &Path, to: &Path) -> io::Result<()> {
    failpoint::hit("flat.move")?;
    match replace_file(from, to) {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
        outcome => return outcome,
    }
    if from.is_dir() {
        move_entries(from, to, &entries(from)?)?;
        sync_name(to)?;
        return fs::remove_dir_all(from);
    }

    // The usual ending `.part` might replace a file of the operator.
    let part = to.with_added_extension("tally-part");
    let copied = fs::copy(from, &part).and_then(|_| sync_all(&part));
    if let Err(error) = copied.and_then(|()| replace_file(&part, to)) {
        // The disk may be full, so the incomplete copy goes.
        let _ = fs::remove_file(&part);
        return Err(error);
    }

    sync_name(to)?;
    fs::remove_file(from)
}

/// Deletes some entries of a directory. The directory stays, because it may be a link or a mount point.
pub fn delete_entries(directory: &Path, paths: &[PathBuf]) -> io::Result<()> {
    if is_absent(directory) {
        return Ok(());
    }

    for path in paths {
        failpoint::hit("index.delete")?;
        if path.symlink_metadata()?.is_dir() { fs::remove_dir_all(path)? } else { remove_if_there(path)? }
    }
    sync_directory(directory)
}

/// The entries of a directory, if it exists, without those of file managers and editors.
pub fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    if is_absent(directory) {
        return Ok(Vec::new());
    }
    Ok(list_directory(directory)?.iter().map(fs::DirEntry::path).collect())
}
