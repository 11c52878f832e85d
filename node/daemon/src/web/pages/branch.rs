//! Where a block is among the branches: why it is not in the active chain, and which other blocks have its height.

use std::collections::BTreeSet;

use tally_node_core::chain::Chain;
use tally_present::forks::Standing;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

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
