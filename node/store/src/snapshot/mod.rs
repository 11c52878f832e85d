//! A coin set in one file: written by a node that has verified the history, and loaded by one that starts without it.
//!
//! The file contains a head (network, block, number of coins and their digest), all headers up to the block, the coins
//! in ascending order, and an end mark. Loading checks the headers' proof of work and that the coins match the digest.
//! It cannot check that the digest is the right one for the block: for that, the user has to trust somebody.
//!
//! | module | what |
//! |---|---|
//! | `chunks` | the parts of the file, with their checksums |
//! | `write` | from a store into a file |
//! | `load` | from a file into a new store |

mod chunks;
mod load;
mod write;

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::StoreError;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::units::{Amount, Height};

use super::OpenError;
use super::flat::FlatError;

pub use self::load::load;
pub use self::write::{coins_at, write};

type Result<T, E = SnapshotError> = std::result::Result<T, E>;

pub const SNAPSHOT_VERSION: u32 = 2;

/// The first chunk: what the file contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub version: u32,
    pub genesis: BlockHash,
    pub block: BlockHash,
    pub height: Height,
    pub coins: u64,
    pub total: Amount,
    pub digest: SetDigest,
}

#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("cannot {action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} is damaged at byte {offset}: {what}", path.display())]
    Damaged { path: PathBuf, offset: u64, what: String },
    #[error("the snapshot belongs to another network: its genesis block is {found}, this network's is {expected}")]
    OtherChain { found: BlockHash, expected: BlockHash },
    #[error("the digest of the snapshot's coins is {found}, not {expected} as expected")]
    OtherCoins {
        /// The digest in the file's head, or the one computed from its coins.
        found: SetDigest,
        /// The one given by the user, or by the file's head.
        expected: SetDigest,
    },
    #[error("the data directory {} is not empty; a snapshot can only be loaded into a new one", directory.display())]
    NotEmpty { directory: PathBuf },
    #[error("the chain has only {height} blocks: too few for a snapshot {depth} blocks below the tip")]
    TooShort { height: Height, depth: u32 },
    #[error("block {block} is no longer stored, so a snapshot this far below the tip is impossible")]
    NoHistory { block: BlockHash },
    #[error("the snapshot's header at height {height} is invalid: {error}")]
    Header { height: u32, error: ChainError },
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Flat(#[from] FlatError),
}

fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> SnapshotError {
    let path = path.to_owned();
    move |source| SnapshotError::Io { action, path, source }
}

/// Called with the number of coins done so far, and the total.
pub type Progress<'a> = &'a mut dyn FnMut(u64, u64);

#[cfg(test)]
mod tests;
