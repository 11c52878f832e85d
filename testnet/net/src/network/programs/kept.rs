//! Keeps the programs that a network began with, although `cargo build` replaces their files.
//!
//! An open file keeps its content when its name is given to another file. So a start only opens the programs, and they
//! are copied when one is needed after a replacement. A hard link would fail across file systems.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Seek};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use tally_primitives::sync::lock;

use crate::files::copy::Version;

#[derive(Debug)]
pub(super) struct Kept {
    originals: BTreeMap<PathBuf, File>,
    /// The directory for the copies.
    dir: PathBuf,
    is_copied: Mutex<bool>,
}

impl Kept {
    pub(super) fn open(paths: &[&PathBuf], dir: PathBuf) -> Kept {
        let open = |path: &&PathBuf| Some((PathBuf::clone(path), File::open(path).ok()?));
        Kept { originals: paths.iter().filter_map(open).collect(), dir, is_copied: Mutex::new(false) }
    }

    /// Where the program is that was at this path.
    pub(super) fn locate(&self, path: &Path) -> PathBuf {
        let mut is_copied = lock(&self.is_copied);
        if !*is_copied {
            if !self.originals.iter().any(|(path, original)| is_replaced(path, original)) {
                return path.to_owned();
            }
            match self.copy_all() {
                Ok(()) => *is_copied = true,
                // The start fails then, which is better than a node with other rules.
                Err(error) => tracing::warn!("cannot copy the network's programs to {}: {error}", self.dir.display()),
            }
        }
        self.copy_of(path)
    }

    /// All of them, because a program looks for the others beside itself.
    fn copy_all(&self) -> io::Result<()> {
        // Not the directories above: `git clean` deletes the network together with the programs.
        if !self.dir.is_dir() {
            fs::create_dir(&self.dir)?;
        }

        for (path, mut original) in &self.originals {
            let mut copy = File::create(self.copy_of(path))?;
            original.rewind()?;
            io::copy(&mut original, &mut copy)?;
            copy.set_permissions(original.metadata()?.permissions())?;
        }
        Ok(())
    }

    fn copy_of(&self, path: &Path) -> PathBuf {
        self.dir.join(path.file_name().unwrap_or_default())
    }
}

fn is_replaced(path: &Path, original: &File) -> bool {
    fs::metadata(path).map(Version::from).ok() != original.metadata().map(Version::from).ok()
}
