//! The last block of a chain, and how it moves.

use tally_primitives::hash::BlockHash;
use tally_primitives::pow::{CompactTarget, Work};
use tally_primitives::units::Height;

/// A block on a chain, with what is needed to build on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tip {
    pub hash: BlockHash,
    pub height: Height,
    /// The work of the chain up to it.
    pub work: Work,
    /// In seconds since the Unix epoch.
    pub time: u32,
    /// The median time of the block and the ten below it: a child's time must be greater.
    pub median_time_past: u32,
    pub bits: CompactTarget,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    pub hash: BlockHash,
    pub height: Height,
}

/// How the active chain has changed. A block that was disconnected and connected again is not in it. The blocks
/// themselves are asked for by hash ([`Chain::block`](super::Chain::block)), so a reorganisation of any depth needs little
/// memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TipChange {
    /// Blocks that left, from the old tip downwards.
    pub disconnected: Vec<Position>,
    /// Blocks that joined, upwards to the new tip.
    pub connected: Vec<Position>,
}

impl TipChange {
    pub fn is_empty(&self) -> bool {
        self.disconnected.is_empty() && self.connected.is_empty()
    }

    pub fn reorg_depth(&self) -> u32 {
        u32::try_from(self.disconnected.len()).unwrap_or(u32::MAX)
    }
}
