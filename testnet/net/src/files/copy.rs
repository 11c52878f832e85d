//! Copies the chain of a node, even while it runs. A node that starts from the copy need not verify it from genesis.
//!
//! The copy is what a `kill -9` would leave, and a node starts from that: the index as it was at one moment, and block
//! files that are no older.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

/// A node that changes its index during so many rounds is too busy.
const MAX_ROUNDS: usize = 20;

/// Changes whenever a file does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    length: u64,
    modified: Option<SystemTime>,
}

impl From<fs::Metadata> for Version {
    fn from(metadata: fs::Metadata) -> Version {
        Version { length: metadata.len(), modified: metadata.modified().ok() }
    }
}

/// Files by their path inside a data directory.
type Listing = BTreeMap<PathBuf, Version>;

pub(crate) fn copy_chain(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    copy_at_one_moment(from, to, &["genesis", "rules.json", "filters", "index"])?;
    // These files only grow.
    list(from, to, &["blocks"])?.keys().try_for_each(|path| fs::copy(from.join(path), to.join(path)).map(drop))
}

/// Copies what has changed, until a round finds no change.
fn copy_at_one_moment(from: &Path, to: &Path, names: &[&str]) -> io::Result<()> {
    let mut copied = Listing::new();
    for _ in 0..MAX_ROUNDS {
        let current = list(from, to, names)?;
        if current == copied {
            return Ok(());
        }

        for path in copied.keys().filter(|path| !current.contains_key(*path)) {
            unless_gone(fs::remove_file(to.join(path)))?;
        }
        for (path, _) in current.iter().filter(|(path, version)| copied.get(*path) != Some(version)) {
            unless_gone(fs::copy(from.join(path), to.join(path)))?;
        }
        copied = current;
    }
    Err(io::Error::other("the node changes its index faster than it can be copied"))
}

/// Lists these files and directories, and makes the same directories in `to`.
fn list(from: &Path, to: &Path, names: &[&str]) -> io::Result<Listing> {
    let mut listing = Listing::new();
    let mut open: Vec<PathBuf> = names.iter().map(PathBuf::from).collect();
    while let Some(path) = open.pop() {
        let Some(metadata) = unless_gone(fs::metadata(from.join(&path)))? else { continue };
        if metadata.is_dir() {
            fs::create_dir_all(to.join(&path))?;
            let entries = tally_process::files::list_directory(&from.join(&path))?;
            open.extend(entries.iter().map(|entry| path.join(entry.file_name())));
        } else {
            listing.insert(path, metadata.into());
        }
    }
    Ok(listing)
}

/// The node removes files when it has merged them.
fn unless_gone<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
