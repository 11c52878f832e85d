//! Notices that most miners signal a soft fork which this node does not know, so that it can warn its operator.

use tally_consensus::deployment::signals;
use tally_primitives::deployment::{DeploymentState, MAX_SIGNAL_BIT};
use tally_primitives::sync::lock;
use tally_primitives::units::Height;

use crate::chain::Chain;
use crate::chain::index::EntryId;

/// Blocks that are counted together to notice unknown changes. A node cannot know the windows of a change that it does
/// not know, so these are short.
const WATCHED_BLOCKS: usize = 20;

/// Signals among them that mean "most miners".
const MOST_BLOCKS: usize = 15;

/// Most miners signal a change of the rules that this node does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnknownChange {
    pub bit: u8,
    /// The last block of the first window in which most blocks signalled.
    pub noticed_at: Height,
}

/// Looks for signals of unknown changes, each block of the active chain once.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SignalWatch {
    /// Blocks that were looked at, and the last one of them.
    checked: usize,
    last: Option<EntryId>,
    found: Option<UnknownChange>,
}

impl Chain {
    /// A change that most miners have signalled and that is not among the network's deployments. It may be active, and
    /// this node would not know.
    pub fn unknown_change(&self) -> Option<UnknownChange> {
        let mut watch = *lock(&self.signal_watch);
        if watch.checked > 0 && self.active.blocks().get(watch.checked - 1).copied() != watch.last {
            // Another branch.
            watch = SignalWatch::default();
        }
        while watch.found.is_none()
            && let Some(blocks) = self.active.blocks().get(watch.checked..watch.checked + WATCHED_BLOCKS)
        {
            watch.checked += WATCHED_BLOCKS;
            watch.last = blocks.last().copied();
            let noticed_at = watch.last.map_or(Height::GENESIS, |id| self.index.get(id).height);
            let is_strange = |bit, id| signals(self.index.get(id).header.version, bit) && !self.explains(bit, id);
            let count = |bit| blocks.iter().filter(|id| is_strange(bit, **id)).count();
            let unknown = (0..=MAX_SIGNAL_BIT).find(|bit| count(*bit) >= MOST_BLOCKS);
            watch.found = unknown.map(|bit| UnknownChange { bit, noticed_at });
        }
        *lock(&self.signal_watch) = watch;
        watch.found
    }

    /// Whether a block's signal can belong to one of the network's deployments. Only a change that has failed can be
    /// replaced in a network file, and then the new one may have its bit. So signals before the start are of an earlier
    /// try, and those after the activation of miners that still set the bit.
    fn explains(&self, bit: u8, block: EntryId) -> bool {
        let mut deployments = self.params.deployments.iter().filter(|deployment| deployment.bit == bit);
        deployments.any(|deployment| self.deployment_of(deployment, block).state != DeploymentState::Failed)
    }
}
