//! The candidates for the tip, and which of them is the best.
//!
//! A block is a candidate if the node has its body and all bodies below it, and none of these blocks is marked invalid.
//! It need not be valid: only connecting it shows that.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::pow::Work;

use crate::chain::active::ActiveChain;
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::store::{ChainStore, StoreError};

/// After a restart the node looks up which of two equal branches was complete first, but only this far below the highest
/// block. To look further down would delay the start, and an old branch hardly ever has as much work as the chain.
const ORDERED_BLOCKS: u32 = 1_000;

/// The greatest is the best: the one with the most work. Of two equal ones it is the one that was complete first, so that
/// a node does not swing between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Candidate {
    work: Work,
    sequence: Reverse<u64>,
    id: EntryId,
}

impl Candidate {
    pub fn of(index: &BlockIndex, id: EntryId) -> Self {
        let entry = index.get(id);
        Self { work: entry.work, sequence: Reverse(entry.sequence), id }
    }
}

pub(super) struct Candidates {
    /// Some may be worse than the tip, until [`Candidates::drop_outdone`].
    ranked: BTreeSet<Candidate>,
    /// The best one, while the node waits for the blocks of a still better branch.
    delayed: Option<EntryId>,
    /// Counts blocks as they become candidates.
    sequence: u64,
    /// An active block that cannot be disconnected (`repair`). Only its descendants are candidates.
    reorg_floor: Option<EntryId>,
}

impl Candidates {
    pub fn new() -> Self {
        Self { ranked: BTreeSet::new(), delayed: None, sequence: 1, reorg_floor: None }
    }

    /// The block that the chain has to move to; `None` if it stays at `tip`.
    pub fn best(&self, index: &BlockIndex, tip: EntryId) -> Option<EntryId> {
        self.best_even_if_delayed(index, tip).filter(|best| Some(*best) != self.delayed)
    }

    pub fn best_even_if_delayed(&self, index: &BlockIndex, tip: EntryId) -> Option<EntryId> {
        let best = self.ranked.last()?;
        (*best > Candidate::of(index, tip)).then_some(best.id)
    }

    pub fn set_delayed(&mut self, candidate: Option<EntryId>) {
        self.delayed = candidate;
    }

    /// Marks a body as stored. If it closes a gap, the stored blocks above it become candidates too.
    pub fn add_stored(&mut self, index: &mut BlockIndex, id: EntryId) {
        for complete in index.set_stored(id, || self.next_sequence()) {
            self.add(index, complete);
        }
    }

    pub fn add(&mut self, index: &BlockIndex, id: EntryId) {
        let entry = index.get(id);
        if entry.linked && !entry.is_invalid() && self.is_reachable(index, id) {
            self.ranked.insert(Candidate::of(index, id));
        }
    }

    /// Searches the whole index: after blocks were marked or lost, any block may be the best. This is how the old tip
    /// becomes a candidate again when a reorg fails.
    pub fn rebuild(&mut self, index: &BlockIndex, tip: EntryId) {
        self.ranked.clear();
        self.delayed = None;

        let tip_work = index.get(tip).work;
        for id in index.ids().filter(|id| index.get(*id).work >= tip_work) {
            self.add(index, id);
        }
    }

    /// Forgets the candidates that are no better than the tip.
    pub fn drop_outdone(&mut self, index: &BlockIndex, tip: EntryId) {
        let tip = Candidate::of(index, tip);
        self.ranked.retain(|candidate| *candidate > tip);
        if self.ranked.is_empty() {
            // An emptied set keeps its memory, which would be read after every message.
            self.ranked = BTreeSet::new();
        }
    }

    pub fn reorg_floor(&self) -> Option<EntryId> {
        self.reorg_floor
    }

    /// Call [`Candidates::rebuild`] afterwards.
    pub fn set_reorg_floor(&mut self, floor: Option<EntryId>) {
        self.reorg_floor = floor;
    }

    pub fn note_disconnected(&mut self, id: EntryId) {
        self.reorg_floor.take_if(|floor| *floor == id);
    }

    /// Whether the chain can move to this block without disconnecting the reorg floor.
    pub fn is_reachable(&self, index: &BlockIndex, id: EntryId) -> bool {
        self.reorg_floor.is_none_or(|floor| index.leads_to(floor, id))
    }

    /// Of two equal branches the one that was complete first wins, also after a restart: the store knows the order.
    pub fn restore_order(
        &mut self,
        index: &mut BlockIndex,
        active: &ActiveChain,
        store: &dyn ChainStore,
    ) -> Result<(), StoreError> {
        // A branch is complete when its last body has come, which need not be the highest. Parents come first here.
        let mut complete_at: BTreeMap<EntryId, u64> = BTreeMap::new();
        for id in recent_rivals(index, active) {
            if let Some(arrival) = store.arrival(&index.get(id).hash)? {
                let below = index.parent(id).and_then(|parent| complete_at.get(&parent)).copied();
                complete_at.insert(id, arrival.max(below.unwrap_or(0)));
            }
        }

        let mut order: Vec<EntryId> = complete_at.keys().copied().collect();
        order.sort_by_key(|id| complete_at.get(id));
        for id in order {
            index.set_sequence(id, self.next_sequence());
        }

        // Whatever came first, the tip was preferred.
        index.set_sequence(active.tip_id(), 0);
        Ok(())
    }

    fn next_sequence(&mut self) -> u64 {
        self.sequence += 1;
        self.sequence
    }
}

/// The complete blocks beside the active chain, and the active blocks of the same heights.
fn recent_rivals(index: &BlockIndex, active: &ActiveChain) -> BTreeSet<EntryId> {
    // The index was loaded by height, so the latest are at its end.
    let highest = index.ids().rev().find(|id| index.get(*id).linked).unwrap_or(active.tip_id());
    let lowest = index.get(highest).height.get().saturating_sub(ORDERED_BLOCKS);

    let mut rivals = BTreeSet::new();
    for id in index.ids().rev().take_while(|id| index.get(*id).height.get() > lowest) {
        let on_chain = active.at(index.get(id).height);
        if index.get(id).linked && on_chain != Some(id) {
            rivals.insert(id);
            rivals.extend(on_chain);
        }
    }
    rivals
}
