//! Checks the witnesses of a new block a few at a time, before the chain connects it.
//!
//! A node that checked thousands of witnesses in one go would not answer for a tenth of a second, in which its peers wait
//! for the transactions of that very block. If the whole block is good, the chain takes over the result. If anything is
//! wrong, the chain finds it again when it connects the block.

use std::sync::Arc;

use crate::chain::connect::{Connected, spent_at};
use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::witnesses::cache::VerifiedCache;
use crate::chain::witnesses::unchecked::Unchecked;

/// A child of the tip that obeys all rules, except perhaps those about witnesses.
#[derive(Debug)]
pub struct Ahead {
    id: EntryId,
    ids: Arc<BlockIds>,
    connected: Connected,
    /// Still to be checked.
    parts: Vec<Unchecked>,
}

impl Ahead {
    pub fn new(id: EntryId, ids: Arc<BlockIds>, connected: Connected, parts: Vec<Unchecked>) -> Self {
        Self { id, ids, connected, parts }
    }

    pub fn id(&self) -> EntryId {
        self.id
    }

    pub fn has_more(&self) -> bool {
        !self.parts.is_empty()
    }

    /// Checks the next part; `None` if it is bad.
    pub fn check_part(mut self, cache: &mut VerifiedCache) -> Option<Self> {
        let Some(part) = self.parts.pop() else { return Some(self) };
        if !part.is_good() {
            return None;
        }

        // Should another block come first, these witnesses need not be checked again.
        for index in part.indexes {
            if let Some(wtxid) = self.ids.wtxids.get(index) {
                cache.insert(*wtxid, spent_at(&part.undo, index), part.context.height);
            }
        }
        Some(self)
    }

    /// What the block does to the coins, if all of its witnesses are good.
    pub fn into_verified(self) -> Option<Connected> {
        (!self.has_more()).then_some(self.connected)
    }
}
