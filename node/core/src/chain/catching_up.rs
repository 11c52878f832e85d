//! Whether the node is catching up. In that time miners, transactions and announcements wait.
//!
//! Headers are cheap to pass on, and their blocks may never come: their maker has left, or wants to keep this node
//! waiting. So a node waits only while blocks of the best chain arrive.

use crate::chain::index::{BlockIndex, EntryId};

/// A node more blocks than this behind its best header is catching up, and stores changes of many blocks together.
pub const SYNC_GAP_BLOCKS: u32 = 24;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CatchingUp {
    has_progress: bool,
    has_given_up: bool,
}

impl CatchingUp {
    /// A block was stored or connected.
    pub(super) fn note_block(&mut self, index: &BlockIndex, id: EntryId) {
        if index.leads_to(id, index.best_header()) {
            *self = CatchingUp { has_progress: true, has_given_up: false };
        }
    }

    /// Whether a block on the way to the best header was stored or connected since the last call.
    pub fn take_progress(&mut self) -> bool {
        std::mem::take(&mut self.has_progress)
    }

    /// Stops waiting, until the next block on the way to the best header.
    pub fn give_up(&mut self) {
        self.has_given_up = true;
    }

    pub(super) fn has_given_up(self) -> bool {
        self.has_given_up
    }
}
