//! Why a data directory cannot be used.

use std::io;
use std::path::{Path, PathBuf};

use tally_node_core::chain::store::StoreError;
use tally_primitives::hash::BlockHash;

use super::problem::Irreplaceable;
use crate::directory::lock::LockError;
use crate::flat::FlatError;
use crate::index::engine::{Engine, IndexError};
use crate::index::records::INDEX_VERSION;

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Lock(#[from] LockError),
    #[error("cannot {action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("the data directory {} holds another chain: its genesis is {found}, this network's is {expected}", directory.display())]
    OtherChain { directory: PathBuf, found: BlockHash, expected: BlockHash },
    /// It has files that are not a node's, and that a node would replace.
    #[error("{} holds {found}, but was never a node's data directory", directory.display())]
    NotANodes {
        directory: PathBuf,
        /// The name that a node would use itself.
        found: &'static str,
    },
    #[error("the drive of {} cannot sync a directory, which the index engine {engine} needs", directory.display())]
    NoDirectorySync { directory: PathBuf, engine: Engine },
    #[error("the working directory cannot be used, and the index engine {engine} needs it: {source}")]
    NoWorkingDirectory { engine: Engine, source: io::Error },
    #[error(transparent)]
    Irreplaceable(Box<Irreplaceable>),
    #[error("{} is a link to {}, which does not exist", link.display(), target.display())]
    DeadLink { link: PathBuf, target: PathBuf },
    #[error("{} is a file, but must be a directory", path.display())]
    NotADirectory { path: PathBuf },
    #[error("{} is not the node's, and the index engine {engine} would take it for its own", path.display())]
    ForeignEntry { path: PathBuf, engine: Engine },
    #[error("{} has databases of several engines, and only one can be the node's index", index.display())]
    SeveralEngines { index: PathBuf },
    #[error("cannot finish the change to the verified store: the empty file {} is missing", mark.display())]
    AbsentDisk { mark: PathBuf },
    /// The operator has given the store up, and a part of it has moved.
    #[error("cannot move the rest of the store to {}: {source}", path.display())]
    HalfSetAside { path: PathBuf, source: io::Error },
    #[error("the index in {} has version {version}, but this program reads only versions up to {INDEX_VERSION}", directory.display())]
    NewerIndex { directory: PathBuf, version: u32 },
    #[error("cannot convert the index in {} to its new format: {reason}", directory.display())]
    Migration { directory: PathBuf, reason: String },
    #[error(transparent)]
    Flat(#[from] FlatError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl OpenError {
    pub(crate) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::Io { action, path, source }
    }
}

impl From<Irreplaceable> for OpenError {
    fn from(reason: Irreplaceable) -> Self {
        Self::Irreplaceable(Box::new(reason))
    }
}

impl From<IndexError> for OpenError {
    fn from(error: IndexError) -> Self {
        Self::Store(error.into())
    }
}
