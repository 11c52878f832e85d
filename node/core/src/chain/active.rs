//! The active chain: the one branch of the index whose blocks are connected.

use tally_primitives::units::Height;

use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::tip::{Position, Tip, TipChange};

pub(super) struct ActiveChain {
    /// By height, genesis first.
    blocks: Vec<EntryId>,
    tip_id: EntryId,
    /// Computed once, since every message asks for it.
    tip: Tip,
}

impl ActiveChain {
    pub fn up_to(index: &BlockIndex, tip_id: EntryId) -> Self {
        let mut blocks: Vec<EntryId> = index.ancestry(tip_id).collect();
        blocks.reverse();
        Self { blocks, tip_id, tip: index.tip(tip_id) }
    }

    pub fn tip(&self) -> Tip {
        self.tip
    }

    pub fn tip_id(&self) -> EntryId {
        self.tip_id
    }

    pub fn blocks(&self) -> &[EntryId] {
        &self.blocks
    }

    pub fn at(&self, height: Height) -> Option<EntryId> {
        self.blocks.get(usize::try_from(height.get()).ok()?).copied()
    }

    /// Makes a child of the tip the new tip.
    pub fn push(&mut self, index: &BlockIndex, child: EntryId) {
        self.blocks.push(child);
        self.set_tip(index, child);
    }

    /// Makes the tip's parent the new tip. Genesis stays.
    pub fn pop(&mut self, index: &BlockIndex) {
        if let Some(parent) = index.parent(self.tip_id) {
            self.blocks.pop();
            self.set_tip(index, parent);
        }
    }

    fn set_tip(&mut self, index: &BlockIndex, id: EntryId) {
        self.tip_id = id;
        self.tip = index.tip(id);
    }

    pub fn changes_since(&self, index: &BlockIndex, old_tip: EntryId) -> TipChange {
        let fork = index.fork(old_tip, self.tip_id);
        let down_to_fork = |from: EntryId| -> Vec<Position> {
            let branch = index.ancestry(from).take_while(|id| *id != fork).map(|id| index.get(id));
            branch.map(|entry| Position { hash: entry.hash, height: entry.height }).collect()
        };

        let mut connected = down_to_fork(self.tip_id);
        connected.reverse();
        TipChange { disconnected: down_to_fork(old_tip), connected }
    }
}
