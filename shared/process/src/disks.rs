//! Remembers which directories are on another disk. If that disk is missing, a program must not silently begin again in an
//! empty directory of the system's disk.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, path};

use tally_primitives::parsing::text;

use crate::files::{
    FileLock, LockError, NewFile, beside, create_directory, is_missing, open_lock_file_of, read_replaced,
};
use crate::system::{OpenOptionsExt, as_owner_of_home, mount_point};

/// Far more than the directories that somebody has on other disks. A longer file loses the lines of deleted ones.
const LONG_BYTES: usize = 512 << 10;

/// Far above [`LONG_BYTES`], because a file must be read before it can be shortened.
const MAX_BYTES: u64 = 16 << 20;

/// How long to wait for another program that changes the file.
const LOCK_PATIENCE: Duration = Duration::from_secs(10);

/// Each line has the place where a disk was mounted, a tab, and a directory on it. The last one about a directory counts.
struct Disks {
    file: PathBuf,
    text: String,
    /// False if an editor has saved the file in another encoding, or with other line ends.
    is_plain: bool,
    is_long: bool,
}

impl Disks {
    /// Owners edit the file, and one that cannot be read may name any directory.
    fn read(home: &Path) -> io::Result<Disks> {
        let file = file_in(home);

        // Checked before reading: after a failed read, another program may have created the file.
        if file.symlink_metadata().is_err() {
            return Ok(Disks { file, text: String::new(), is_plain: true, is_long: false });
        }

        let explain =
            |error| io::Error::other(format!("cannot read which disks it needs in {}: {error}", file.display()));
        let bytes = read_replaced(&file, MAX_BYTES).map_err(explain)?;
        let text = text::decode(&bytes).map_err(io::Error::from).map_err(explain)?;

        Ok(Disks { is_plain: bytes == text.as_bytes(), is_long: bytes.len() > LONG_BYTES, file, text })
    }

    /// Where the disk of a directory was mounted, if a line names it or one above it.
    fn mount_of(&self, directory: &Path) -> Option<&Path> {
        let lines = self.text.lines().rev().filter_map(|line| line.split_once('\t'));
        lines.filter(|(_, known)| directory.starts_with(known)).map(|(mount, _)| Path::new(mount)).next()
    }

    fn lacks(&self, location: &Location<'_>) -> bool {
        self.mount_of(location.directory).map_or(location.needs_protection, |known| known != location.mount)
    }

    fn add(self, mount: &Path, directory: &Path) -> io::Result<()> {
        let gap = if self.text.is_empty() || self.text.ends_with('\n') { "" } else { "\n" };
        let line = format!("{gap}{}\t{}\n", mount.display(), directory.display());

        if !self.is_plain {
            return self.replace(&format!("{}{line}", self.text));
        }
        // One write, so that the lines of two programs cannot mix.
        OpenOptions::new().append(true).create(true).mode(0o600).open(&self.file)?.write_all(line.as_bytes())
    }

    /// Drops the lines of directories that are gone from a disk that is there.
    fn drop_deleted(self) -> io::Result<()> {
        let mut deleted: BTreeSet<&Path> = BTreeSet::new();
        let mut kept = Vec::new();

        for line in self.text.lines().rev() {
            if let Some((mount, directory)) = line.split_once('\t') {
                let directory = Path::new(directory);
                // A line that a dropped one has overruled must not count again.
                let is_overruled = directory.ancestors().any(|above| deleted.contains(above));
                if is_overruled || is_deleted(Path::new(mount), directory) {
                    deleted.insert(directory);
                    continue;
                }
            }
            kept.push(format!("{line}\n"));
        }

        kept.reverse();
        if deleted.is_empty() { Ok(()) } else { self.replace(&kept.concat()) }
    }

    /// After a kill, the file is the old or the new one. A link stays a link, and the file keeps its owner.
    fn replace(&self, text: &str) -> io::Result<()> {
        let file = fs::canonicalize(&self.file)?;
        let mut new = NewFile::create_among_others(&file)?;
        new.keep_owner(&file);
        new.write_all(text.as_bytes())?;
        new.finish()
    }
}

/// Where a directory is now.
struct Location<'a> {
    mount: &'a Path,
    directory: &'a Path,
    /// Whether it gets a line even if it has had none.
    needs_protection: bool,
}

/// While a disk is missing, its directories seem to be gone too. But their paths then lead to another disk.
fn is_deleted(mount: &Path, directory: &Path) -> bool {
    is_missing(directory) && mount_point(directory).is_ok_and(|found| found == mount)
}

fn file_in(home: &Path) -> PathBuf {
    home.join(".tallystick").join("disks")
}

fn home() -> Option<PathBuf> {
    env::home_dir().filter(|home| home.is_absolute())
}

/// Fails if a directory is on a disk that is not mounted. Call this before something new begins in it.
pub fn require(directory: &Path) -> io::Result<()> {
    let Some(home) = home() else { return Ok(()) };
    let disks = as_owner_of_home(&home, || Disks::read(&home))?;

    let directory = path::absolute(directory)?;
    match disks.mount_of(&directory) {
        Some(mount) if mount_point(&directory)? != mount => Err(io::Error::new(
            ErrorKind::NotFound,
            format!(
                "its disk is not mounted at {}; to begin again without it, delete the directory's line in {}",
                mount.display(),
                disks.file.display()
            ),
        )),
        _ => Ok(()),
    }
}

/// Remembers the disk of a directory. Those on the system's disk or beside the home directory are always there, and
/// temporary ones are not missed.
pub fn remember(directory: &Path) -> io::Result<()> {
    let Some(home) = home() else { return Ok(()) };
    let directory = path::absolute(directory)?;
    let mount = mount_point(&directory)?;
    let real_path = fs::canonicalize(&directory)?;
    let is_temporary = fs::canonicalize(env::temp_dir()).is_ok_and(|temporary| real_path.starts_with(temporary));

    as_owner_of_home(&home, || {
        let is_elsewhere = mount.parent().is_some() && mount_point(&file_in(&home))? != mount;
        let needs_protection = is_elsewhere && !is_temporary;
        update(&home, &Location { mount: &mount, directory: &directory, needs_protection })
    })
}

/// Shortens a long file, and adds a line if the location is new.
fn update(home: &Path, location: &Location<'_>) -> io::Result<()> {
    let disks = Disks::read(home)?;
    if !disks.is_long && !disks.lacks(location) {
        return Ok(());
    }

    // A line that one program adds while another replaces the file would be lost. So each takes the lock, and then reads
    // the file again. Some drives have no locks: then two programs must not do this at the same moment.
    create_directory(disks.file.parent().unwrap_or(home))?;
    let lock_file = beside(&disks.file, ".lock");
    let lock = FileLock::acquire(|| open_lock_file_of(&disks.file, &lock_file), LOCK_PATIENCE);

    if disks.is_long && !matches!(lock, Err(LockError::Held { .. })) {
        // A full disk may still have room for one line.
        let _ = Disks::read(home)?.drop_deleted();
    }

    let disks = Disks::read(home)?;
    if disks.lacks(location) { disks.add(location.mount, location.directory) } else { Ok(()) }
}

#[cfg(test)]
mod tests;
