//! Announcing transactions: each peer has a queue, which is sent after a random delay.

use std::collections::VecDeque;

use tally_primitives::hash::Wtxid;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::{InventoryItem, Message};

use crate::input::{Recent, first_u64};
use crate::mempool::{Entry, Mempool};
use crate::node::limits::{KNOWN_TRANSACTIONS, MAX_ANNOUNCEMENT_QUEUE, MAX_INVENTORY_SENT, MAX_TRICKLE_MEANS};
use crate::node::output::Output;
use crate::node::peers::peer::{Direction, PeerId};
use crate::node::relay::{RelayPeer, TransactionRelay};

impl TransactionRelay {
    /// Queues a transaction of the mempool for all peers that have not heard of it.
    pub fn announce(&mut self, wtxid: Wtxid, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        for peer in self.peers.values_mut() {
            peer.queue(wtxid, mempool, |direction| self.trickle.flush_time(direction, now, random));
        }
    }

    /// Announces a transaction also to the peers that have heard of it: they may have dropped it.
    pub fn announce_again(&mut self, wtxid: Wtxid, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        for peer in self.peers.values_mut() {
            peer.announcer.note_lacking(&wtxid);
        }
        self.announce(wtxid, mempool, now, random);
    }

    /// Announces a transaction that a reorganisation has returned to the mempool.
    pub fn announce_returned(&mut self, wtxid: Wtxid, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        self.returned.insert(wtxid);
        self.announce(wtxid, mempool, now, random);
    }

    /// Tells a new peer of all transactions in the mempool.
    pub fn announce_mempool(&mut self, id: PeerId, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        if let Some(peer) = self.peers.get_mut(id) {
            peer.queue_entries_after(0, mempool, |direction| self.trickle.flush_time(direction, now, random));
        }
    }

    /// Continues each backlog, once for each new tip: a peer ignores announcements that come all at once.
    pub fn announce_backlogs(&mut self, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        let backlogs = self.peers.iter().filter_map(|(id, peer)| Some((id, peer.announcer.backlog_after?)));
        for (id, after) in backlogs.collect::<Vec<_>>() {
            if let Some(peer) = self.peers.get_mut(id) {
                peer.queue_entries_after(after, mempool, |direction| self.trickle.flush_time(direction, now, random));
            }
        }
    }

    /// Sends the queues whose delay is over, parents before children.
    pub fn send_due_announcements(&mut self, mempool: &Mempool, now: Timestamp, random: &mut Random) -> Vec<Output> {
        let mut outputs = Vec::new();
        for id in self.peers.due_by(now) {
            let is_due = |peer: &&mut RelayPeer| peer.announcer.flush_at.is_some_and(|at| at <= now);
            let Some(peer) = self.peers.get_mut(id).filter(is_due) else {
                continue;
            };

            let min_rate = peer.fee_filter.theirs();
            let is_wanted = |wtxid: &Wtxid| mempool.get_by_wtxid(wtxid).is_some_and(|entry| entry.rate() >= min_rate);
            // Without any delay the rest follows in a turn of its own.
            let soonest = now.saturating_add_millis(1);
            let next_flush = || self.trickle.flush_time(peer.direction, now, random).max(soonest);
            let items = peer.announcer.flush(is_wanted, next_flush);
            peer.announcer.flushed_up_to = mempool.entries().next_back().map_or(0, |entry| entry.sequence);

            if !items.is_empty() {
                outputs.push(Output::Send { peer: id, message: Message::Inventory(items) });
            }
        }
        outputs
    }

    /// The peer has announced or sent this transaction, so it need not hear of it.
    pub fn note_known(&mut self, id: PeerId, wtxid: &Wtxid) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.announcer.note_known(wtxid);
        }
    }

    /// The peer asked for this transaction and did not get it. If the transaction was confirmed and a reorganisation
    /// frees it again, the peer must hear of it once more.
    pub fn note_not_served(&mut self, id: PeerId, wtxid: &Wtxid) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.announcer.note_lacking(wtxid);
        }
    }

    /// Whether a peer may have this transaction. One that could ask during the delay would learn where it started.
    pub fn may_serve(&self, id: PeerId, entry: &Entry) -> bool {
        self.returned.contains(&entry.wtxid)
            || self.peers.get(id).is_some_and(|peer| peer.relays && !peer.announcer.delays(entry))
    }
}

impl RelayPeer {
    /// `flush_time` says when a queue that begins now is sent.
    fn queue(&mut self, wtxid: Wtxid, mempool: &Mempool, flush_time: impl FnOnce(Direction) -> Timestamp) {
        if !self.relays {
            return;
        }

        if self.announcer.queue.len() < MAX_ANNOUNCEMENT_QUEUE {
            self.announcer.queue(wtxid, || flush_time(self.direction));
        } else if let Some(entry) = mempool.get_by_wtxid(&wtxid) {
            self.announcer.add_to_backlog(entry);
        }
    }

    /// Queues the mempool's entries after this `sequence`. What the queue cannot hold is the peer's backlog.
    fn queue_entries_after(
        &mut self,
        sequence: u64,
        mempool: &Mempool,
        mut flush_time: impl FnMut(Direction) -> Timestamp,
    ) {
        let mut entries = mempool.entries_after(sequence);
        let batch: Vec<Wtxid> = entries.by_ref().take(MAX_ANNOUNCEMENT_QUEUE).map(|entry| entry.wtxid).collect();
        self.announcer.backlog_after = entries.next().map(|entry| entry.sequence.saturating_sub(1));

        for wtxid in batch {
            self.queue(wtxid, mempool, &mut flush_time);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Announcer {
    queue: VecDeque<Wtxid>,
    flush_at: Option<Timestamp>,
    /// Transactions that either side announced, by eight bytes of their wtxid: a collision only delays a payment.
    known: Recent<u64, KNOWN_TRANSACTIONS>,
    /// The mempool's entries after this `sequence` did not fit into the queue.
    backlog_after: Option<u64>,
    /// The mempool's newest `sequence` when the queue was last sent.
    flushed_up_to: u64,
}

impl Announcer {
    pub fn due(&self) -> Option<Timestamp> {
        self.flush_at
    }

    fn add_to_backlog(&mut self, entry: &Entry) {
        let after = entry.sequence.saturating_sub(1);
        self.backlog_after = Some(self.backlog_after.map_or(after, |earlier| earlier.min(after)));
    }

    /// Whether the random delay of this transaction is still running.
    fn delays(&self, entry: &Entry) -> bool {
        let is_known = self.known.contains(&first_u64(entry.wtxid.as_bytes()));
        self.flush_at.is_some() && entry.sequence > self.flushed_up_to && !is_known
    }

    /// The peer has this transaction. True when that is news.
    fn note_known(&mut self, wtxid: &Wtxid) -> bool {
        self.known.insert(first_u64(wtxid.as_bytes()))
    }

    /// The peer may lack this transaction, although it has heard of it.
    fn note_lacking(&mut self, wtxid: &Wtxid) {
        self.known.remove(&first_u64(wtxid.as_bytes()));
    }

    /// Queues a transaction, unless the peer knows it. `flush_time` says when a queue that begins now is sent.
    fn queue(&mut self, wtxid: Wtxid, flush_time: impl FnOnce() -> Timestamp) {
        if !self.known.contains(&first_u64(wtxid.as_bytes())) && self.queue.len() < MAX_ANNOUNCEMENT_QUEUE {
            self.queue.push_back(wtxid);
            self.flush_at.get_or_insert_with(flush_time);
        }
    }

    /// Takes what is to be announced now. The rest of a long queue waits until `flush_time`.
    fn flush(
        &mut self,
        is_wanted: impl Fn(&Wtxid) -> bool,
        flush_time: impl FnOnce() -> Timestamp,
    ) -> Vec<InventoryItem> {
        let mut items = Vec::new();
        while items.len() < MAX_INVENTORY_SENT
            && let Some(wtxid) = self.queue.pop_front()
        {
            if is_wanted(&wtxid) && self.note_known(&wtxid) {
                items.push(InventoryItem::Transaction(wtxid));
            }
        }
        self.flush_at = (!self.queue.is_empty()).then(flush_time);
        items
    }
}

/// The random delays before transactions are announced: the first to tell of a payment is likely to be its source. In
/// the meantime several gather into one message.
#[derive(Debug)]
pub(super) struct Trickle {
    outbound_mean_ms: u64,
    inbound_mean_ms: u64,
    inbound_flush_at: Timestamp,
}

impl Trickle {
    pub fn new(outbound_mean_ms: u64, inbound_mean_ms: u64) -> Trickle {
        Trickle { outbound_mean_ms, inbound_mean_ms, inbound_flush_at: Timestamp::from_millis(0) }
    }

    pub fn longest_ms(&self) -> u64 {
        self.outbound_mean_ms.max(self.inbound_mean_ms).saturating_mul(MAX_TRICKLE_MEANS)
    }

    /// When a queue that begins now is sent. All callers hear of it together, so calling a hundred times gains nothing.
    fn flush_time(&mut self, direction: Direction, now: Timestamp, random: &mut Random) -> Timestamp {
        match direction {
            Direction::Outbound => now.saturating_add_millis(delay(self.outbound_mean_ms, random)),
            Direction::Inbound => {
                if self.inbound_flush_at <= now {
                    self.inbound_flush_at = now.saturating_add_millis(delay(self.inbound_mean_ms, random));
                }
                self.inbound_flush_at
            }
        }
    }
}

fn delay(mean_ms: u64, random: &mut Random) -> u64 {
    random.exponential(mean_ms).min(mean_ms.saturating_mul(MAX_TRICKLE_MEANS))
}

#[cfg(test)]
mod tests;
