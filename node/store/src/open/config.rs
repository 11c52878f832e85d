//! The settings of a store.

use std::path::PathBuf;

use tally_node_core::chain::signatures::Verification;
use tally_primitives::hash::BlockHash;

use crate::flat::FILE_SIZE_LIMIT;
use crate::index::engine::Engine;

/// The default limit of the memory for changes that are not in the index yet, in bytes. A buffer then has room for
/// 114,688 coins.
const DEFAULT_CACHE_BYTES: u64 = 48 * 1024 * 1024;

#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// The data directory; made if it does not exist.
    pub directory: PathBuf,
    pub genesis: BlockHash,
    /// Storage engine of the index; `None` for the engine of the existing index, or the default for a new one.
    pub engine: Option<Engine>,
    /// Maximum memory for changes that are not in the index yet, in bytes.
    pub cache_bytes: u64,
    pub file_limit: u64,
    /// Maximum size of all blocks and undo data in bytes. Above it, the oldest files are deleted.
    pub prune_target: Option<u64>,
    /// How `catch_up` verifies signatures.
    pub verification: Verification,
    /// Whether this store verifies the snapshot of another one.
    pub is_second: bool,
}

impl StoreConfig {
    pub fn new(directory: impl Into<PathBuf>, genesis: BlockHash) -> Self {
        Self {
            directory: directory.into(),
            genesis,
            engine: None,
            cache_bytes: DEFAULT_CACHE_BYTES,
            file_limit: FILE_SIZE_LIMIT,
            prune_target: None,
            verification: Verification::default(),
            is_second: false,
        }
    }
}
