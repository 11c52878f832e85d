//! The names of the files in `blocks` and `index`, and the kinds and engines that they belong to.

use std::ffi::OsStr;
use std::fmt;
use std::str::FromStr;

use serde::Deserialize;

pub mod fjall {
    /// It has a numbered directory for each keyspace. Number 0 has the names of the others.
    pub const KEYSPACES: &str = "keyspaces";
    pub const TABLES: &str = "tables";
    /// Our own journal of small commits.
    pub const JOURNAL: &str = "recent.log";
}

pub mod redb {
    pub const FILE: &str = "index.redb";
}

/// The directories of a copy that replaces the index.
pub mod replacement {
    pub const COPYING: &str = "migration-copying";
    pub const COPIED: &str = "migration-copied";
    pub const MOVING: &str = "migration-moving";

    pub const STEPS: [&str; 3] = [COPYING, COPIED, MOVING];
}

/// What a flat file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Blocks, in the order in which they were stored.
    Block,
    /// The coins that each block spent, in the order in which the blocks were connected.
    Undo,
}

impl Kind {
    /// The first four bytes of every record of this kind.
    pub const fn magic(self) -> [u8; 4] {
        match self {
            Self::Block => *b"TBlk",
            Self::Undo => *b"TUnd",
        }
    }

    /// The first part of the file names.
    pub(crate) const fn stem(self) -> &'static str {
        match self {
            Self::Block => "blocks",
            Self::Undo => "undo",
        }
    }

    /// A file name such as `blocks-00000.dat`.
    pub fn file_name(self, number: u32) -> String {
        format!("{}-{number:05}.dat", self.stem())
    }

    pub(crate) fn number_of(self, file_name: &str) -> Option<u32> {
        let number = file_name.strip_prefix(self.stem())?.strip_prefix('-')?.strip_suffix(".dat")?.parse().ok()?;
        (self.file_name(number) == file_name).then_some(number)
    }
}

/// A storage engine of the index. Decision record 0012 compares them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// A log-structured tree with sorted runs.
    #[default]
    Fjall,
    /// A tree of pages over a log.
    Sled,
    /// A B-tree that is copied on write, in one file.
    Redb,
}

impl Engine {
    pub const ALL: [Self; 3] = [Self::Fjall, Self::Sled, Self::Redb];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Fjall => "fjall",
            Self::Sled => "sled",
            Self::Redb => "redb",
        }
    }

    pub const fn signature(self) -> Signature {
        match self {
            Self::Fjall => Signature { file: "version", start: b"FJL" },
            Self::Sled => Signature { file: "conf", start: b"segment_size: " },
            Self::Redb => Signature { file: redb::FILE, start: b"redb\x1a" },
        }
    }

    /// Whether the engine takes an entry of this name for its own when it lists the index, or fails on it.
    pub(crate) fn parses_name(self, name: &OsStr) -> bool {
        match self {
            Self::Fjall => name.to_str().is_none_or(|name| name.to_ascii_lowercase().ends_with(".jnl")),
            Self::Sled => name.as_encoded_bytes().starts_with(b"snap."),
            Self::Redb => false,
        }
    }
}

impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Engine {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let engine = Self::ALL.into_iter().find(|engine| engine.name() == name);
        engine.ok_or_else(|| format!("there is no index engine {name:?}: give fjall, sled or redb"))
    }
}

/// The first bytes of one of an engine's files.
pub struct Signature {
    pub file: &'static str,
    pub start: &'static [u8],
}
