//! Remembers which directories are on another disk. If that disk is missing, a program must not silently begin again in an
//! empty directory of the system's disk.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::{env, path};

use tally_primitives::text;

use crate::files::{Readers, create_directory, replace_among_others};
use crate::system::{OpenOptionsExt, mount_point};

/// Far more than the directories that somebody has on other disks.
const MAX_BYTES: u64 = 1 << 20;

/// Each line has the place where a disk was mounted, a tab, and a directory on it. The last one about a directory counts.
struct Disks {
    file: PathBuf,
    text: String,
}

impl Disks {
    /// `None` without a home directory. Owners edit the file, and one that cannot be read may name any directory.
    fn read() -> io::Result<Option<Disks>> {
        let Some(home) = env::home_dir().filter(|home| home.is_absolute()) else { return Ok(None) };
        let file = home.join(".tallystick").join("disks");
        let mut bytes = Vec::new();
        let read = File::open(&file).and_then(|opened| text::read_limited(opened, MAX_BYTES, &mut bytes));
        match read.and_then(|()| Ok(text::decode(&bytes)?)) {
            Ok(text) => Ok(Some(Disks { file, text })),
            // Nothing is remembered yet.
            Err(_) if file.symlink_metadata().is_err() => Ok(Some(Disks { file, text: String::new() })),
            Err(error) => {
                Err(io::Error::other(format!("cannot read which disks it needs in {}: {error}", file.display())))
            }
        }
    }

    /// Where the disk of a directory was mounted, if a line names it or one above it.
    fn mount_of(&self, directory: &Path) -> Option<&Path> {
        let lines = self.text.lines().rev().filter_map(|line| line.split_once('\t'));
        lines.filter(|(_, known)| directory.starts_with(known)).map(|(mount, _)| Path::new(mount)).next()
    }
}

/// Fails if a directory is on a disk that is not mounted. Call this before something new begins in it.
pub fn require(directory: &Path) -> io::Result<()> {
    let Some(disks) = Disks::read()? else { return Ok(()) };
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
    let Some(disks) = Disks::read()? else { return Ok(()) };
    let (directory, mount) = (path::absolute(directory)?, mount_point(directory)?);
    let is_elsewhere = mount.parent().is_some() && mount_point(&disks.file)? != mount;
    let is_temporary = fs::canonicalize(&directory)?.starts_with(fs::canonicalize(env::temp_dir())?);
    let known = disks.mount_of(&directory);
    if known == Some(&mount) || known.is_none() && (!is_elsewhere || is_temporary) {
        return Ok(());
    }
    let gap = if disks.text.is_empty() || disks.text.ends_with('\n') { "" } else { "\n" };
    let line = format!("{gap}{}\t{}\n", mount.display(), directory.display());
    create_directory(disks.file.parent().unwrap_or(Path::new(".")))?;
    if fs::read(&disks.file).is_ok_and(|bytes| bytes != disks.text.as_bytes()) {
        // An editor has saved it in another form, which the new line would not fit.
        return replace_among_others(&disks.file, (disks.text + &line).as_bytes(), Readers::Owner);
    }
    // One write, so that the lines of two programs cannot mix.
    OpenOptions::new().append(true).create(true).mode(0o600).open(&disks.file)?.write_all(line.as_bytes())
}
