//! Which engine has made an index.
//!
//! Names such as `conf`, `db` and `version` are common, and the operator's files may be in the same directory. So the
//! content decides, and names count only if no engine is proven.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::names::{Engine, Signature, fjall, redb};
use super::ownership::Maker;
use super::tree;

impl Signature {
    fn is_in(&self, directory: &Path) -> bool {
        first_bytes(&directory.join(self.file), self.start.len()).is_some_and(|start| start == self.start)
    }
}

fn first_bytes(path: &Path, count: usize) -> Option<Vec<u8>> {
    // Opening a pipe would wait forever.
    if !path.is_file() {
        return None;
    }

    let mut bytes = vec![0; count];
    File::open(path).ok()?.read_exact(&mut bytes).ok().map(|()| bytes)
}

/// Whether a directory has one of the two keyspaces of fjall's index.
fn has_keyspace(directory: &Path) -> bool {
    ["0", "1"].iter().any(|number| directory.join(fjall::KEYSPACES).join(number).join(fjall::TABLES).is_dir())
}

/// `db` is such a common name that it needs a second sign.
fn has_sign_of_sled(directory: &Path) -> bool {
    // A segment begins with a checksum of 4 bytes, and its position in the log with the lower 63 bits inverted.
    let has_segment = first_bytes(&directory.join("db"), 12).is_some_and(|header| header.ends_with(&[0xff, 0x7f]));

    let own = Engine::Sled.entries_in(directory).unwrap_or_default();
    let has_snapshot = own.iter().any(|path| path.extension().is_some_and(|digits| digits.len() == 16));
    let is_alone =
        own.contains(&directory.join("blobs")) && tree::entries(directory).is_ok_and(|all| all.len() == own.len());

    has_segment || has_snapshot || is_alone
}

impl Engine {
    /// Whether `directory` has content that only this engine writes.
    pub(crate) fn is_proven_in(self, directory: &Path) -> bool {
        self.signature().is_in(directory) || (self == Self::Fjall && has_keyspace(directory))
    }

    /// Whether `directory` looks like an index of this engine whose signature is damaged.
    pub(crate) fn is_likely_in(self, directory: &Path) -> bool {
        let has = |name: &str| Maker::Engine(self).has_made(&directory.join(name));
        match self {
            Self::Fjall => has(fjall::KEYSPACES) && has("version"),
            Self::Sled => has("db") && has_sign_of_sled(directory),
            Self::Redb => has(redb::FILE),
        }
    }

    /// `None` also if several engines are proven: one of the databases may be another program's.
    pub(crate) fn proven_in(directory: &Path) -> Option<Self> {
        let proven: Vec<Self> = Self::ALL.into_iter().filter(|engine| engine.is_proven_in(directory)).collect();
        match proven[..] {
            [only] => Some(only),
            // Only a node writes this journal.
            [Self::Fjall, ..] if directory.join(fjall::JOURNAL).is_file() => Some(Self::Fjall),
            _ => None,
        }
    }

    /// The proven engine, or else a likely one. That is not enough to delete a file.
    pub fn found_in(directory: &Path) -> Option<Self> {
        Self::proven_in(directory).or_else(|| Self::ALL.into_iter().find(|engine| engine.is_likely_in(directory)))
    }

    /// The engine in a directory that the node has made for itself, where any of its files is enough.
    pub(crate) fn of_own_directory(directory: &Path) -> io::Result<Option<Self>> {
        for engine in Self::found_in(directory).into_iter().chain(Self::ALL) {
            if !engine.entries_in(directory)?.is_empty() {
                return Ok(Some(engine));
            }
        }
        Ok(None)
    }

    pub(crate) fn entries_in(self, directory: &Path) -> io::Result<Vec<PathBuf>> {
        Maker::Engine(self).entries_in(directory)
    }
}
