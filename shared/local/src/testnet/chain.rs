//! Which chain a network's directory holds. After `restore`, and after `reset` of a seeded network, the genesis block is
//! the same as before. Only this file tells those who remember the old chain that it is gone.

use std::path::Path;

use serde::{Deserialize, Serialize};
use tally_primitives::params::ChainId;

/// The file with a [`Chain`], in the network's directory.
pub const CHAIN_FILE: &str = "chain.json";

/// The content of [`CHAIN_FILE`]. It changes only while no node runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// New for a new network, and after `reset`, `restore` and `up --from`.
    pub id: ChainId,
    /// The wallet files in the directory that were put back together with this chain.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restored_wallets: Vec<String>,
}

impl Chain {
    /// `None` if the file is damaged, or if only earlier versions have run the network.
    pub fn in_directory(dir: &Path) -> Option<Chain> {
        super::read_json(&dir.join(CHAIN_FILE))
    }
}
