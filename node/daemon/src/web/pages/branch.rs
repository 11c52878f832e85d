//! Why a valid block is not in the active chain, for the pages of a block and of all branches.

use std::cmp::Ordering;

use tally_node_core::chain::Chain;
use tally_primitives::hash::BlockHash;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    LessWork,
    EqualWork,
    /// Its chain has more work, but the node lacks some of the blocks.
    Downloading,
    /// The same, but all blocks are stored.
    NotConnected,
}

impl Reason {
    /// Compares the active chain with the best valid chain through this block. `None` for a block that is unknown,
    /// invalid or active.
    pub(super) fn of(chain: &Chain, hash: &BlockHash) -> Option<Reason> {
        let index = chain.index();
        let id = index.find(hash).filter(|_| !chain.is_active(hash))?;
        let block = Some(index.get(id)).filter(|block| !block.is_invalid())?;

        // An old chain has many stale branches, and none of them can change the result.
        let leaves = index.leaves().iter().filter(|leaf| index.get(**leaf).work >= chain.tip().work);
        let leaves = leaves.filter(|leaf| index.ancestor(**leaf, block.height) == Some(id));
        let last_valid = |leaf: &_| index.ancestry(*leaf).map(|id| index.get(id)).find(|entry| !entry.is_invalid());
        let best = leaves.filter_map(last_valid).max_by_key(|end| (end.work, end.linked)).unwrap_or(block);

        Some(match best.work.cmp(&chain.tip().work) {
            Ordering::Less => Reason::LessWork,
            Ordering::Equal => Reason::EqualWork,
            Ordering::Greater if best.linked => Reason::NotConnected,
            Ordering::Greater => Reason::Downloading,
        })
    }

    /// False if the block is on its way into the active chain.
    pub(super) fn is_stale(self) -> bool {
        matches!(self, Reason::LessWork | Reason::EqualWork)
    }

    /// A sentence without its capital letter.
    pub(super) fn explanation(self) -> &'static str {
        match self {
            Reason::LessWork => "another chain has more work.",
            Reason::EqualWork => {
                "both chains have equal work, and this node got the other one first. The next block decides."
            }
            Reason::Downloading => "its chain has more work, but this node is still downloading the blocks.",
            Reason::NotConnected => "its chain has more work, but this node has not connected the blocks.",
        }
    }
}

#[cfg(test)]
mod tests;
