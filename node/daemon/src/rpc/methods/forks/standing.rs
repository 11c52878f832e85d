//! Why a branch or a block is not in the active chain.

use std::cmp::Ordering;

use tally_node_core::chain::Chain;
use tally_node_core::chain::index::Entry;
use tally_present::forks::Standing;
use tally_primitives::hash::BlockHash;

/// Why the chain that ends with this block is not the active one.
pub(crate) fn standing(chain: &Chain, end: &Entry) -> Standing {
    match end.work.cmp(&chain.tip().work) {
        _ if end.is_invalid() => Standing::Invalid,
        Ordering::Less => Standing::LessWork,
        Ordering::Equal => Standing::EqualWork,
        Ordering::Greater if end.linked => Standing::NotConnected,
        Ordering::Greater => Standing::Downloading,
    }
}

/// Compares the active chain with the best valid chain through this block. `None` for a block that is unknown or
/// active.
pub(crate) fn standing_of(chain: &Chain, hash: &BlockHash) -> Option<Standing> {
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

#[cfg(test)]
mod tests;
