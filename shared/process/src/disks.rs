//! Remembers which directories are on another disk. If that disk is missing, a program must not silently begin again in an
//! empty directory of the system's disk.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::{env, path};

use tally_primitives::text;

use crate::files::{Readers, create_directory, read, replace_among_others};
use crate::system::{OpenOptionsExt, as_owner_of_home, mount_point};

/// Far more than the directories that somebody has on other disks.
const MAX_BYTES: u64 = 1 << 20;

/// Each line has the place where a disk was mounted, a tab, and a directory on it. The last one about a directory counts.
struct Disks {
    file: PathBuf,
    text: String,
    /// False if an editor has saved the file in another encoding, or with other line ends.
    is_plain: bool,
}

impl Disks {
    /// Owners edit the file, and one that cannot be read may name any directory.
    fn read(home: &Path) -> io::Result<Disks> {
        let file = home.join(".tallystick").join("disks");

        // Checked before reading: after a failed read, another program may have created the file.
        if file.symlink_metadata().is_err() {
            return Ok(Disks { file, text: String::new(), is_plain: true });
        }

        let explain =
            |error| io::Error::other(format!("cannot read which disks it needs in {}: {error}", file.display()));
        let bytes = read(&file, MAX_BYTES).map_err(explain)?;
        let text = text::decode(&bytes).map_err(io::Error::from).map_err(explain)?;

        Ok(Disks { is_plain: bytes == text.as_bytes(), file, text })
    }

    /// Where the disk of a directory was mounted, if a line names it or one above it.
    fn mount_of(&self, directory: &Path) -> Option<&Path> {
        let lines = self.text.lines().rev().filter_map(|line| line.split_once('\t'));
        lines.filter(|(_, known)| directory.starts_with(known)).map(|(mount, _)| Path::new(mount)).next()
    }

    fn add(self, mount: &Path, directory: &Path) -> io::Result<()> {
        let gap = if self.text.is_empty() || self.text.ends_with('\n') { "" } else { "\n" };
        let line = format!("{gap}{}\t{}\n", mount.display(), directory.display());
        create_directory(self.file.parent().unwrap_or(Path::new(".")))?;

        if !self.is_plain {
            return replace_among_others(&self.file, (self.text + &line).as_bytes(), Readers::Owner);
        }
        // One write, so that the lines of two programs cannot mix.
        OpenOptions::new().append(true).create(true).mode(0o600).open(&self.file)?.write_all(line.as_bytes())
    }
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
        let disks = Disks::read(&home)?;
        let is_elsewhere = mount.parent().is_some() && mount_point(&disks.file)? != mount;
        let is_news = match disks.mount_of(&directory) {
            Some(known) => known != mount,
            None => is_elsewhere && !is_temporary,
        };
        if is_news { disks.add(&mount, &directory) } else { Ok(()) }
    })
}

#[cfg(test)]
mod tests;
