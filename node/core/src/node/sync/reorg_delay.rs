//! Speed: a node that downloads two long branches does not follow whichever is ahead at the moment.
//!
//! The headers already show which branch will win. A deep reorganisation to another one would soon be undone, so it waits.
//! But the winner's blocks may never come. So the wait has a deadline, and no delivery moves that.

use tally_primitives::units::Timestamp;

use crate::chain::index::EntryId;
use crate::chain::{Chain, SYNC_GAP_BLOCKS};
use crate::node::limits::{MAX_REORG_DELAY_MS, MAX_UNDELAYED_REORG_BLOCKS, MIN_REORG_DELAY_MS};
use crate::node::sync::ChainSync;

#[derive(Debug, Default)]
pub(super) struct ReorgDelay {
    deadline: Option<Timestamp>,
    /// The length of the last wait; 0 once the node has caught up.
    last_ms: u64,
    is_waiting: bool,
}

impl ReorgDelay {
    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.deadline.filter(|_| self.is_waiting)
    }

    /// Each wait is twice as long as the last, because the reorganisations get deeper.
    fn wait(&mut self, now: Timestamp) {
        if self.deadline.is_none() {
            self.last_ms = (2 * self.last_ms).clamp(MIN_REORG_DELAY_MS, MAX_REORG_DELAY_MS);
            self.deadline = Some(now.saturating_add_millis(self.last_ms));
        }
        self.is_waiting = self.deadline > Some(now);
    }

    /// A deadline in the future stays. Otherwise a peer could renew it by taking the lead for a moment.
    fn pause(&mut self, now: Timestamp) {
        self.deadline.take_if(|deadline| *deadline <= now);
        self.is_waiting = false;
    }
}

impl ChainSync {
    /// Whether the move to `candidate`, the stored block with the most work, has to wait.
    pub fn delays_reorg(&mut self, candidate: Option<EntryId>, chain: &Chain, now: Timestamp) -> bool {
        if chain.tip_id() == chain.index().best_header() {
            self.reorg_delay = ReorgDelay::default();
        } else if candidate.is_some_and(|candidate| self.would_be_undone(candidate, chain)) {
            self.reorg_delay.wait(now);
        } else {
            self.reorg_delay.pause(now);
        }
        self.reorg_delay.is_waiting
    }

    /// Whether this is a deep reorganisation, while a peer offers a long branch that beats `candidate`.
    fn would_be_undone(&self, candidate: EntryId, chain: &Chain) -> bool {
        let index = chain.index();
        let height_of = |id| index.get(id).height.get();

        let depth = chain.tip().height.get() - height_of(index.fork(candidate, chain.tip_id()));
        if depth <= MAX_UNDELAYED_REORG_BLOCKS || chain.has_given_up() {
            return false;
        }

        let Some(&best) = self.download_targets(chain).first() else { return false };
        let fork = index.fork(candidate, best);
        let is_long = height_of(best) - height_of(fork) > SYNC_GAP_BLOCKS;
        fork != candidate && is_long && index.get(best).work > index.get(candidate).work
    }
}
