//! Speed: the download window of each branch, kept from one block to the next.
//!
//! Downloads are scheduled after every block. To search a thousand headers for missing blocks each time would cost more
//! than a small block does. So a window lists them once, and only its new part is searched when it moves.

use std::collections::BTreeMap;

use tally_primitives::units::Height;

use crate::chain::index::{BlockIndex, Entry, EntryId};
use crate::node::limits::DOWNLOAD_WINDOW_BLOCKS;

/// A block that has left the list never returns to it. So all windows must be dropped when a request fails.
#[derive(Debug)]
pub(super) struct DownloadWindow {
    last: EntryId,
    /// The blocks up to `last` that may need a request, by height.
    open: BTreeMap<u32, EntryId>,
    /// [`BlockIndex::bodies_lost`] when the list was made.
    bodies_lost: u64,
}

impl DownloadWindow {
    /// The window on the way to `target`; `None` if no block is missing. It continues one of `earlier` if it can.
    pub fn toward(index: &BlockIndex, target: EntryId, earlier: &mut Vec<DownloadWindow>) -> Option<DownloadWindow> {
        let height_of = |id| index.get(id).height.get();
        let first = first_unlinked(index, target)?;
        let last_height = height_of(target).min(first.saturating_add(DOWNLOAD_WINDOW_BLOCKS - 1));
        let last = index.ancestor(target, Height::new(last_height))?;

        let previous = earlier.iter().position(|window| window.leads_to(index, last)).map(|at| earlier.swap_remove(at));
        let first_new = previous.as_ref().map_or(first, |window| first.max(height_of(window.last) + 1));
        let mut open = previous.map(|window| window.open).unwrap_or_default();
        open.extend((first_new..=last_height).rev().zip(index.ancestry(last)));

        Some(DownloadWindow { last, open, bodies_lost: index.bodies_lost() })
    }

    fn leads_to(&self, index: &BlockIndex, block: EntryId) -> bool {
        self.bodies_lost == index.bodies_lost() && index.leads_to(self.last, block)
    }

    /// The lowest block from this height on that needs a request. The blocks that it skips leave the list.
    pub fn next_from(
        &mut self,
        height: u32,
        index: &BlockIndex,
        needs_request: impl Fn(&Entry) -> bool,
    ) -> Option<EntryId> {
        loop {
            let (&found, &block) = self.open.range(height..).next()?;
            if needs_request(index.get(block)) {
                return Some(block);
            }
            self.open.remove(&found);
        }
    }
}

/// The lowest block on the way to `target` that is missing.
pub(crate) fn first_missing(index: &BlockIndex, target: EntryId) -> Option<EntryId> {
    index.ancestor(target, Height::new(first_unlinked(index, target)?))
}

/// The lowest height on the way to `target` at which a block is missing, found by binary search.
fn first_unlinked(index: &BlockIndex, target: EntryId) -> Option<u32> {
    let mut linked = 0;
    let mut unlinked = index.get(target).height.get();
    while unlinked - linked > 1 {
        let middle = linked + (unlinked - linked) / 2;
        let id = index.ancestor(target, Height::new(middle))?;
        if index.get(id).linked {
            linked = middle;
        } else {
            unlinked = middle;
        }
    }
    (!index.get(target).linked).then_some(unlinked)
}
