//! Where a block is among the branches: why it is not in the active chain, and which other blocks have its height.

use std::collections::BTreeSet;

use tally_node_core::chain::Chain;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_rpc::forks::Standing;

use crate::rpc::methods::forks::standing;

/// Compares the active chain with the best valid chain through this block. `None` for a block that is unknown or
/// active.
pub(super) fn standing_of(chain: &Chain, hash: &BlockHash) -> Option<Standing> {
    let index = chain.index();
    let id = index.find(hash).filter(|_| !chain.is_active(hash))?;
    let block = index.get(id);
    if block.is_invalid() {
        return Some(Standing::Invalid);
    }

    // An old chain has many stale branches, and none of them can change the result.
    let leaves = index.leaves().iter().filter(|leaf| index.get(**leaf).work >= chain.tip().work);
    let leaves = leaves.filter(|leaf| index.ancestor(**leaf, block.height) == Some(id));
    let last_valid = |leaf: &_| index.ancestry(*leaf).map(|id| index.get(id)).find(|entry| !entry.is_invalid());
    let best = leaves.filter_map(last_valid).max_by_key(|end| (end.work, end.linked)).unwrap_or(block);

    Some(standing(chain, best))
}

/// Why a block is not in the active chain: a sentence without its capital letter.
pub(super) fn explanation(standing: Standing) -> &'static str {
    match standing {
        Standing::LessWork => "another chain has more work.",
        Standing::EqualWork => {
            "both chains have equal work, and this node got the other one first. The next block decides."
        }
        Standing::Downloading => "its chain has more work, but this node is still downloading the blocks.",
        Standing::NotConnected => "its chain has more work, but this node has not connected the blocks.",
        Standing::Invalid => "this block or one of its ancestors breaks a rule, or was marked as invalid manually.",
    }
}

/// The blocks of this height outside the active chain.
pub(super) fn inactive_at(chain: &Chain, height: Height) -> BTreeSet<BlockHash> {
    let index = chain.index();
    let active = chain.block_at(height);

    let blocks = index.leaves().iter().filter_map(|leaf| index.ancestor(*leaf, height));
    blocks.map(|id| index.get(id).hash).filter(|hash| Some(*hash) != active).collect()
}

#[cfg(test)]
mod tests;
