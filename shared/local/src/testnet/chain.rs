//! Which chain a network's directory holds. After `restore`, and after `reset` of a seeded network, the genesis block is
//! the same as before. Only this file tells those who remember the old chain that it is gone.

use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::ChainId;

/// The file with a [`Chain`], in the network's directory.
pub const CHAIN_FILE: &str = "chain.json";

/// Enough for the txids of full mempools.
const MAX_BYTES: u64 = 128 << 20;

/// The content of [`CHAIN_FILE`]. It changes only while no node runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// New for a new network, and after `reset`, `restore` and `up --from`.
    pub id: ChainId,
    /// The wallet files in the directory that were put back together with this chain.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restored_wallets: Vec<String>,
    /// What the nodes had when this chain was put back.
    #[serde(default, skip_serializing_if = "RestoredNodes::is_empty")]
    pub restored_nodes: RestoredNodes,
}

/// The state in which `restore` or `up --from` has put the nodes back. A kill or a reorg may remove a transaction
/// later, but going back has not undone that one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredNodes {
    /// The tips of all nodes.
    pub tips: BTreeSet<BlockHash>,
    /// The transactions in all mempools.
    pub mempools: BTreeSet<Txid>,
}

impl RestoredNodes {
    fn is_empty(&self) -> bool {
        self.tips.is_empty() && self.mempools.is_empty()
    }
}

impl Chain {
    /// `None` if the file is damaged, or if only earlier versions have run the network.
    pub fn in_directory(dir: &Path) -> Option<Chain> {
        serde_json::from_str(&super::read_text(&dir.join(CHAIN_FILE), MAX_BYTES)?).ok()
    }
}
