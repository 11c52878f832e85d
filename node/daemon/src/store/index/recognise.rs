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
use crate::store::tree;

/// The first bytes of one of an engine's files.
pub struct Signature {
    pub file: &'static str,
    start: &'static [u8],
}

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
        let has = |name: &str| Maker::Engine(self).has_made(&directory.join(name));
        match self {
            Self::Fjall => has(fjall::KEYSPACES) && has("version"),
            Self::Sled => has("db") && has_sign_of_sled(directory),
            Self::Redb => has(redb::FILE),
        }
    }

    /// `None` also if several engines are proven: one of the databases may be another program's.
    pub fn proven_in(directory: &Path) -> Option<Self> {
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
