//! The inflow: the transactions that have arrived during the last few blocks, whether they still wait or not.
//!
//! Time is counted in blocks, never in seconds, so a paused network looks the same at any moment. Transactions that
//! return from a reorganisation or from `mempool.dat` have not arrived. The inflow is not saved, and has at most
//! 96,000 entries.

use std::collections::{BTreeMap, VecDeque};

use tally_primitives::units::FeeRate;

use crate::mempool::pool::Entry;

/// The intervals between blocks that are kept. The last one is not over yet.
const INTERVALS: usize = 12;

/// An interval keeps this many arrivals, those that pay most. They fill more than a block of the largest size.
const MAX_ARRIVALS: usize = 8_000;

#[derive(Debug)]
pub(super) struct Inflow {
    /// The oldest first. Each has the sizes of its arrivals.
    intervals: VecDeque<BTreeMap<ArrivalKey, usize>>,
    /// The blocks that the node has seen come, after its start and its sync.
    blocks_seen: u32,
    /// Whether the last block left the tip below the best header.
    is_catching_up: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ArrivalKey {
    rate: FeeRate,
    sequence: u64,
}

impl ArrivalKey {
    fn of(entry: &Entry) -> ArrivalKey {
        ArrivalKey { rate: entry.rate(), sequence: entry.sequence }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Arrived {
    pub(super) rate: FeeRate,
    pub(super) size: usize,
}

impl Inflow {
    pub(super) fn new() -> Inflow {
        Inflow { intervals: VecDeque::from([BTreeMap::new()]), blocks_seen: 0, is_catching_up: false }
    }

    /// Counts a new transaction. A replacement takes its predecessor's place: it needs no more room in blocks.
    pub(super) fn add(&mut self, entry: &Entry, replaced: &[Entry]) {
        let index = match replaced {
            [] => Some(self.intervals.len() - 1),
            _ => replaced.iter().filter_map(|old| self.remove(old)).min(),
        };
        let Some(interval) = index.and_then(|index| self.intervals.get_mut(index)) else { return };

        interval.insert(ArrivalKey::of(entry), entry.size);
        if interval.len() > MAX_ARRIVALS {
            interval.pop_first();
        }
    }

    /// Returns the index of the interval that had it.
    fn remove(&mut self, entry: &Entry) -> Option<usize> {
        self.intervals.iter_mut().position(|interval| interval.remove(&ArrivalKey::of(entry)).is_some())
    }

    /// Begins the next interval. `is_behind` says whether the node knows of a higher block than this one.
    pub(super) fn note_block(&mut self, is_behind: bool) {
        if self.intervals.len() == INTERVALS {
            self.intervals.pop_front();
        }
        self.intervals.push_back(BTreeMap::new());

        // The last block of a sync is an old one too.
        if !is_behind && !self.is_catching_up {
            self.blocks_seen = self.blocks_seen.saturating_add(1);
        }
        self.is_catching_up = is_behind;
    }

    pub(super) fn blocks_seen(&self) -> u32 {
        self.blocks_seen
    }

    /// The arrivals of each interval, the oldest interval first.
    pub(super) fn intervals(&self) -> impl Iterator<Item = impl Iterator<Item = Arrived>> {
        self.intervals.iter().map(|interval| interval.iter().map(|(key, size)| Arrived { rate: key.rate, size: *size }))
    }
}

#[cfg(test)]
mod tests;
