//! Announcing again what miners seem to lack.
//!
//! A peer can miss a transaction in many ways: it was on another branch, its mempool was full, a request timed out. The
//! sender sees none of them, but it sees the result: blocks have room and leave the transaction out. Such a block
//! begins a *round*, in which overdue transactions are announced again. Only blocks begin rounds, so no peer gets one
//! for free.
//!
//! A transaction is overdue after one whole round, then after 2, 4, 8 and every 16 rounds, until it expires. The node
//! treats its own transactions and those of others alike. A miner that chooses small blocks looks like one that lacks
//! transactions, so a round has a fixed size. Comparing mempools instead would need a new message, and would cost
//! traffic when nothing is missing. The simulator checks in every random world that valid transactions are confirmed.

use std::collections::BTreeMap;

use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::hash::Wtxid;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::mempool::Mempool;
use crate::node::limits::{MAX_REBROADCAST_GAP, MAX_REBROADCASTS, REBROADCAST_ROUND_MS};
use crate::node::relay::TransactionRelay;

/// A round lasts at least as long as a transaction may take for this many hops.
const HOPS_PER_ROUND: u64 = 3;

/// New transactions that one round adds to the schedule, so that a backlog does not stop the node.
const MAX_PLANNED: usize = 5_000;

/// Due entries that one round examines. An entry is *stale* if its transaction has left the mempool.
const MAX_EXAMINED: usize = 10_000;

impl TransactionRelay {
    /// Begins a round if a new block of this size had room, and the last round is over.
    pub fn rebroadcast(&mut self, block_bytes: usize, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        // A node with a cap expects the same of other miners.
        let full_bytes = mempool.block_cap().unwrap_or(MAX_BLOCK_SIZE);
        let has_room = block_bytes * 10 <= full_bytes * 9;
        if !has_room || self.rebroadcasts.round_ends.is_some_and(|end| now < end) {
            return;
        }

        let millis = self.trickle.longest_ms().saturating_mul(HOPS_PER_ROUND).max(REBROADCAST_ROUND_MS);
        self.rebroadcasts.round_ends = Some(now.saturating_add_millis(millis));
        for wtxid in self.rebroadcasts.next_round(mempool) {
            self.announce_again(wtxid, mempool, now, random);
        }
    }
}

/// When each transaction of the mempool is announced again.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    round: u64,
    round_ends: Option<Timestamp>,
    /// The mempool's entries up to this `sequence` are in `waiting`.
    seen: u64,
    waiting: BTreeMap<Due, Waiting>,
}

/// The longest overdue comes first, so that no transaction starves.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Due {
    round: u64,
    sequence: u64,
}

#[derive(Debug)]
struct Waiting {
    wtxid: Wtxid,
    /// Rounds since the last announcement. It doubles, because miners may know the transaction and refuse it.
    gap: u64,
}

impl Schedule {
    /// Returns what to announce again, parents before children.
    fn next_round(&mut self, mempool: &Mempool) -> Vec<Wtxid> {
        self.round += 1;

        // Stale entries leave only when they are due, so this bounds their memory.
        let room = (mempool.len() + MAX_EXAMINED).saturating_sub(self.waiting.len());
        for entry in mempool.entries_after(self.seen).take(room.min(MAX_PLANNED)) {
            self.plan(entry.sequence, Waiting { wtxid: entry.wtxid, gap: 1 });
            self.seen = entry.sequence;
        }

        let mut overdue = BTreeMap::new();
        let mut examined = 0;
        while overdue.len() < MAX_REBROADCASTS
            && examined < MAX_EXAMINED
            && let Some(first) = self.waiting.first_entry().filter(|first| first.key().round <= self.round)
        {
            examined += 1;
            let (due, Waiting { wtxid, gap }) = first.remove_entry();
            if mempool.get_by_wtxid(&wtxid).is_some_and(|entry| entry.sequence == due.sequence) {
                overdue.insert(due.sequence, wtxid);
                self.plan(due.sequence, Waiting { wtxid, gap: (2 * gap).min(MAX_REBROADCAST_GAP) });
            }
        }
        overdue.into_values().collect()
    }

    fn plan(&mut self, sequence: u64, waiting: Waiting) {
        self.waiting.insert(Due { round: self.round + waiting.gap, sequence }, waiting);
    }
}

#[cfg(test)]
mod tests;
