//! Which engine has made an index.
//!
//! Names such as `conf`, `db` and `version` are common, and the operator's files may be in the same directory. So the
//! content decides, and names count only if no engine is proven.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::{Engine, fjall, redb};
use crate::store::ownership::Maker;

/// The first bytes of one of an engine's files.
pub struct Signature {
    pub file: &'static str,
    start: &'static [u8],
}

impl Signature {
    fn is_in(&self, directory: &Path) -> bool {
        let path = directory.join(self.file);
        let mut start = vec![0; self.start.len()];

        // Opening a pipe would wait forever.
        path.is_file()
            && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
            && start == self.start
    }
}

impl Engine {
    pub const fn signature(self) -> Signature {
        match self {
            Self::Fjall => Signature { file: "version", start: b"FJL" },
            Self::Sled => Signature { file: "conf", start: b"segment_size: " },
            Self::Redb => Signature { file: redb::FILE, start: b"redb\x1a" },
        }
    }

    /// Whether `directory` has content that only this engine writes.
    pub fn is_proven_in(self, directory: &Path) -> bool {
        self.signature().is_in(directory) || (self == Self::Fjall && fjall::has_keyspace(directory))
    }

    /// Whether `directory` looks like an index of this engine whose signature is damaged.
    pub fn is_likely_in(self, directory: &Path) -> bool {
        let names: &[&str] = match self {
            Self::Fjall => &[fjall::KEYSPACES, "version"],
            Self::Sled => &["blobs", "db"],
            Self::Redb => &[redb::FILE],
        };
        names.iter().all(|name| Maker::Engine(self).has_made(&directory.join(name)))
    }

    pub fn proven_in(directory: &Path) -> Option<Self> {
        Self::ALL.into_iter().find(|engine| engine.is_proven_in(directory))
    }

    /// The proven engine, or else a likely one. That is not enough to delete a file.
    pub fn found_in(directory: &Path) -> Option<Self> {
        Self::proven_in(directory).or_else(|| Self::ALL.into_iter().find(|engine| engine.is_likely_in(directory)))
    }

    /// The engine in a directory that the node has made for itself, where any of its files is enough.
    pub fn of_own_directory(directory: &Path) -> io::Result<Option<Self>> {
        for engine in Self::found_in(directory).into_iter().chain(Self::ALL) {
            if !engine.entries_in(directory)?.is_empty() {
                return Ok(Some(engine));
            }
        }
        Ok(None)
    }

    pub fn entries_in(self, directory: &Path) -> io::Result<Vec<PathBuf>> {
        Maker::Engine(self).entries_in(directory)
    }

    /// Whether the engine takes an entry of this name for its own when it lists the index, or fails on it.
    pub fn parses_name(self, name: &OsStr) -> bool {
        match self {
            Self::Fjall => name.to_str().is_none_or(|name| name.to_ascii_lowercase().ends_with(".jnl")),
            Self::Sled => name.as_encoded_bytes().starts_with(b"snap."),
            Self::Redb => false,
        }
    }
}
