//! Compact filters of the active chain's blocks, for wallets that keep no chain.
//!
//! A filter depends on its block alone, so connecting a block does not need it. The store makes filters when it has
//! time. If somebody asks earlier, the chain makes the last few itself.

use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader};

/// Most filters that the chain makes for one answer. The store may be this many blocks behind.
pub const MAX_FILTERS_MADE: u32 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FilterRecord {
    pub block: BlockHash,
    pub hash: FilterHash,
    /// Commits to this filter and to all below it.
    pub header: FilterHeader,
}

impl FilterRecord {
    /// `previous` is the filter header of the block below.
    pub fn new(block: BlockHash, filter: &BlockFilter, previous: &FilterHeader) -> FilterRecord {
        let hash = filter.hash();
        FilterRecord { block, hash, header: hash.header(previous) }
    }
}
