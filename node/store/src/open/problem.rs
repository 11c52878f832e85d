//! Why a store cannot be opened as it is, and why its block files cannot replace its index.

use std::path::PathBuf;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::index::engine::Engine;

/// A reason not to use the index.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("{} is missing", .0.display())]
    MissingIndex(PathBuf),
    /// The directory may be a mount point without its disk.
    #[error("{} is empty, or has no files of an index", .0.display())]
    EmptyIndex(PathBuf),
    /// A rebuild or the load of a snapshot was interrupted before the index had its coins.
    #[error("{} was not finished", .0.display())]
    Unfinished(PathBuf),
    #[error("{} cannot be used: {what}", index.display())]
    Damaged { index: PathBuf, what: String },
    /// The files between the end of the index and the first block file are pruned.
    #[error("{} lacks the latest changes, or {} is missing", index.display(), file.display())]
    Outdated { index: PathBuf, file: PathBuf },
    #[error("{} is missing, or shorter than the index says", .0.display())]
    ShortFile(PathBuf),
    /// The index is sound, but cannot leave its branch. The text names the file that has lost a record.
    #[error("{0}")]
    BlockedReorg(String),
    #[error("{} marks the index as damaged: {reason}", mark.display())]
    Marked { mark: PathBuf, reason: String },
    #[error("{found} made the index, and {asked} is asked for")]
    OtherEngine { found: Engine, asked: Engine },
    #[error("a reindex would delete the index")]
    Reindex,
}

/// An unusable index that the block files cannot replace. Only the operator can decide whether to give up the chain.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem}. The index cannot be rebuilt from the block files: {gap}")]
pub struct Irreplaceable {
    pub problem: Problem,
    pub gap: Gap,
}

/// What the block files lack.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    /// The directory may be a mount point without its disk.
    #[error("{} has no blocks", .0.display())]
    NoBlocks(PathBuf),
    #[error("the first blocks are gone (pruned, or lost)")]
    Pruned,
    #[error("the coins came from a snapshot of block {0}")]
    Snapshot(Height),
    #[error("block 1 is not there, so the coins probably came from a snapshot")]
    NoFirstBlock,
    #[error("{} is missing", .0.display())]
    MissingFile(PathBuf),
    /// The index names the block.
    #[error("block {hash} at height {height} is damaged in {}, so a new index would end below it", path.display())]
    DamagedBlock { height: Height, hash: BlockHash, path: PathBuf },
    /// Only the undo data show that the chain was longer.
    #[error("the block after height {height} is damaged or missing, in {} or a later file", path.display())]
    EndsEarly { height: Height, path: PathBuf },
}
