//! What peers hear about: our new tip at once, transactions after a delay, and the lowest fee rate that we accept.
//!
//! Peers that want new blocks at once get them in compact form (BIP 152): they have most of the transactions already,
//! so short ids of six bytes are enough.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_primitives::block::Header;
use tally_primitives::hash::{BlockHash, Wtxid};
use tally_primitives::units::{FeeRate, Timestamp};
use tally_wire::{CompactBlock, InventoryItem, Message};

use crate::chain::index::{BlockIndex, EntryId};
use crate::input::{Random, Recent, first_u64};
use crate::mempool::Entry;
use crate::node::Node;
use crate::node::discovery::buckets::Purpose;
use crate::node::limits::{
    FEE_FILTER_HURRY_MS, FEE_FILTER_MEAN_MS, KNOWN_TRANSACTIONS, MAX_ANNOUNCED_HEADERS, MAX_ANNOUNCEMENT_QUEUE,
    MAX_HIGH_BANDWIDTH_PEERS, MAX_INVENTORY_SENT, MAX_TRICKLE_MEANS,
};
use crate::node::peers::peer::{Direction, PeerId, Role};
use crate::node::peers::state::Peer;

impl Node {
    /// Tells all peers of the new tip. In initial sync nobody needs to hear of it.
    pub(crate) fn announce_tip(&mut self) {
        if self.chain.is_syncing() {
            return;
        }
        let tip = self.chain.tip_id();
        let lack_it = self.net.peers.ready().filter(|peer| !self.has_block(peer, tip));
        let ids: Vec<PeerId> = lack_it.map(|peer| peer.id).collect();
        for id in ids {
            self.announce_tip_to(id);
        }
    }

    /// Tells one peer of the tip, unless it has it: by the block, if it wants that, by headers, or only by the hash.
    pub(crate) fn announce_tip_to(&mut self, id: PeerId) {
        let index = self.chain.index();
        let tip_id = self.chain.tip_id();
        let Some(peer) = self.net.peers.get(&id) else {
            return;
        };
        if self.has_block(peer, tip_id) {
            return;
        }
        let has_parent = |entry| index.parent(entry).is_some_and(|parent| self.has_block(peer, parent));
        let lowest = index.ancestry(tip_id).take(MAX_ANNOUNCED_HEADERS).position(has_parent);
        if lowest == Some(0) && peer.compact.wants_push && self.push_to(id, tip_id) {
            return;
        }
        let Some(lowest) = lowest else {
            return self.send(id, Message::Inventory(vec![InventoryItem::Block(self.chain.tip().hash)]));
        };
        let headers = self.net.tip_headers.up_to(self.chain.index(), tip_id, lowest + 1);
        if let Some(peer) = self.net.peers.get_mut_untimed(&id) {
            peer.headers.told = Some(tip_id);
        }
        self.send(id, Message::Headers(headers));
    }

    pub(crate) fn announce_transaction(&mut self, wtxid: Wtxid) {
        let ids: Vec<PeerId> = self.net.peers.ready().map(|peer| peer.id).collect();
        for id in ids {
            self.queue_announcement(id, wtxid);
        }
    }

    /// Announces a transaction also to the peers that have heard of it: they may have dropped it.
    pub(super) fn announce_again(&mut self, wtxid: Wtxid) {
        for peer in self.net.peers.values_mut() {
            peer.announcer.note_lacking(&wtxid);
        }
        self.announce_transaction(wtxid);
    }

    /// Tells a peer of the mempool's entries after this `sequence`. What its queue cannot hold is its backlog.
    pub(crate) fn announce_mempool(&mut self, id: PeerId, after: u64) {
        let mut entries = self.mempool.entries_after(after);
        let batch: Vec<Wtxid> = entries.by_ref().take(MAX_ANNOUNCEMENT_QUEUE).map(|entry| entry.wtxid).collect();
        let rest = entries.next().map(|entry| entry.sequence.saturating_sub(1));
        drop(entries);

        if let Some(peer) = self.net.peers.get_mut_untimed(&id) {
            peer.announcer.backlog_after = rest;
        }
        for wtxid in batch {
            self.queue_announcement(id, wtxid);
        }
    }

    /// Goes on with each backlog, once for each new tip: a peer ignores announcements that come all at once.
    pub(crate) fn announce_backlogs(&mut self) {
        let backlogs = self.net.peers.ready().filter_map(|peer| Some((peer.id, peer.announcer.backlog_after?)));
        for (id, after) in backlogs.collect::<Vec<_>>() {
            self.announce_mempool(id, after);
        }
    }

    /// Whether a peer may have this transaction. One that could ask during the delay would learn where it started.
    pub(crate) fn may_serve(&self, id: PeerId, entry: &Entry) -> bool {
        self.net.relay.returned.contains(&entry.wtxid)
            || self.net.peers.get(&id).is_some_and(|peer| peer.relays() && !peer.announcer.delays(entry))
    }

    fn queue_announcement(&mut self, id: PeerId, wtxid: Wtxid) {
        let (now, net) = (self.now, &mut self.net);
        if let Some(peer) = net.peers.get_mut(&id).filter(|peer| peer.relays()) {
            let direction = peer.role.direction();
            if peer.announcer.queue.len() >= MAX_ANNOUNCEMENT_QUEUE
                && let Some(entry) = self.mempool.get_by_wtxid(&wtxid)
            {
                return peer.announcer.add_to_backlog(entry);
            }
            peer.announcer.queue(wtxid, || net.trickle.flush_time(direction, now, &mut net.random));
        }
    }

    /// Sends the queues whose delay is over, parents before children.
    pub(crate) fn send_due_announcements(&mut self) {
        let now = self.now;
        for id in self.net.peers.due_by(now) {
            let peer = self.net.peers.get(&id).filter(|peer| peer.is_ready());
            if peer.is_some_and(|peer| peer.announcer.flush_at.is_some_and(|at| at <= now)) {
                self.send_announcements(id);
            }
        }
    }

    fn send_announcements(&mut self, id: PeerId) {
        let (now, mempool, net) = (self.now, &self.mempool, &mut self.net);
        let Some(peer) = net.peers.get_mut(&id) else {
            return;
        };
        let (direction, min_rate) = (peer.role.direction(), peer.fee_filter.theirs);
        let is_wanted = |wtxid: &Wtxid| mempool.get_by_wtxid(wtxid).is_some_and(|entry| entry.rate() >= min_rate);
        // Without any delay the rest follows in a turn of its own.
        let soonest = now.saturating_add_millis(1);
        let next = || net.trickle.flush_time(direction, now, &mut net.random).max(soonest);
        let items = peer.announcer.flush(is_wanted, next);
        peer.announcer.flushed_up_to = mempool.entries().next_back().map_or(0, |entry| entry.sequence);
        if !items.is_empty() {
            self.send(id, Message::Inventory(items));
        }
    }

    /// Tells a peer the lowest fee rate that our mempool accepts, if that is news.
    pub(crate) fn send_fee_filter(&mut self, id: PeerId) {
        let rate = self.mempool.min_fee_rate(self.now);
        let moves = self.mempool.floor_moves();
        let net = &mut self.net;
        let news = net.peers.get_mut(&id).and_then(|peer| peer.fee_filter.tell(rate, moves, self.now, &mut net.random));
        if let Some(rate) = news {
            self.send(id, Message::FeeFilter { rate });
        }
    }

    pub(crate) fn send_fee_filters(&mut self, due: &[PeerId]) {
        for id in due {
            let peer = self.net.peers.get(id).filter(|peer| peer.is_ready());
            if peer.is_some_and(|peer| peer.fee_filter.next_at.is_some_and(|at| at <= self.now)) {
                self.send_fee_filter(*id);
            }
        }
    }

    /// Brings forward the fee filters that a sudden change of our minimum made urgent.
    pub(crate) fn hurry_fee_filters(&mut self) {
        // While the minimum cannot move, nothing is planned.
        if !self.mempool.floor_moves() {
            return;
        }
        let rate = self.mempool.min_fee_rate(self.now);
        let net = &mut self.net;
        for peer in net.peers.values_mut().filter(|peer| peer.is_ready()) {
            peer.fee_filter.hurry(rate, self.now, &mut net.random);
        }
    }

    /// Pushes a block that was checked as far as that is possible without its coins, before we have connected it.
    pub(crate) fn push_block(&mut self, hash: &BlockHash) {
        if let Some((id, takers)) = self.push_takers(hash) {
            for taker in takers {
                self.push_to(taker, id);
            }
        }
    }

    /// Pushes a compact block whose transactions are all at hand when only its header is checked. BIP 152 allows that,
    /// and it saves every node on the way the time in which it puts the block together.
    pub(crate) fn push_unchecked(&mut self, hash: &BlockHash, make: impl FnOnce(u64) -> Option<CompactBlock>) {
        if self.push_takers(hash).is_some_and(|(_, takers)| !takers.is_empty())
            && let Some(compact) = make(self.short_id_nonce(hash))
        {
            self.net.made_compact.put(*hash, Arc::new(compact));
            self.push_block(hash);
        }
    }

    /// What we pushed unchecked is not what the header commits to. Its takers are told again of the real block.
    pub(crate) fn take_back_push(&mut self, hash: &BlockHash) {
        self.net.made_compact.remove(hash);
        if let Some(id) = self.chain.index().find(hash) {
            for peer in self.net.peers.values_mut().filter(|peer| peer.headers.told == Some(id)) {
                peer.headers.told = None;
            }
        }
    }

    /// A peer was first with the new tip: asks it to push the next blocks to us.
    pub(crate) fn ask_to_push(&mut self, id: PeerId) {
        let peers = &self.net.peers;
        let is_willing = peers.get(&id).is_some_and(|peer| peer.is_ready() && peer.compact.supported);
        if self.chain.is_syncing() || !is_willing {
            return;
        }
        let is_outbound = |id| peers.get(&id).is_some_and(|peer| peer.role != Role::Inbound);
        let change = self.net.high_bandwidth.note_first(id, is_outbound);
        for (peer, high_bandwidth) in [(change.start, true), (change.stop, false)] {
            if let Some(peer) = peer {
                self.send(peer, Message::SendCompact { high_bandwidth });
            }
        }
    }

    /// The peers that want this block pushed. Only one on top of our tip is: everything below it is validated.
    fn push_takers(&self, hash: &BlockHash) -> Option<(EntryId, Vec<PeerId>)> {
        let index = self.chain.index();
        let id = index.find(hash)?;
        let parent = index.parent(id).filter(|parent| *parent == self.chain.tip_id())?;
        if self.chain.is_syncing() || index.get(id).is_invalid() {
            return None;
        }
        let wants_it = |peer: &&Peer| self.has_block(peer, parent) && !self.has_block(peer, id);
        let takers = self.net.peers.ready().filter(|peer| peer.compact.wants_push).filter(wants_it);
        Some((id, takers.map(|peer| peer.id).collect()))
    }

    /// Sends a block in compact form to a peer; false if its body cannot be read.
    pub(crate) fn push_to(&mut self, peer: PeerId, id: EntryId) -> bool {
        let hash = self.chain.index().get(id).hash;
        let Some(compact) = self.compact_form(&hash) else {
            return false;
        };
        if let Some(peer) = self.net.peers.get_mut_untimed(&peer) {
            peer.headers.told = Some(id);
        }
        self.send(peer, Message::CompactBlock(compact));
        true
    }

    /// A block in compact form, with the transactions that our own mempool lacks: they are likely to be news to others.
    pub(crate) fn compact_form(&mut self, hash: &BlockHash) -> Option<Arc<CompactBlock>> {
        if let Some(made) = self.net.made_compact.get(hash) {
            return Some(Arc::clone(made));
        }
        let block = self.body(hash)?;
        let ids = self.chain.block_ids(hash, &block);
        // A connected block's transactions have left the mempool, which does not know any more what it lacked.
        let is_connected = self.chain.is_active(hash);
        let mempool = &self.mempool;
        let is_news =
            |place: usize| !is_connected && ids.wtxids.get(place).is_some_and(|wtxid| !mempool.contains_wtxid(wtxid));
        let compact = Arc::new(CompactBlock::new(&block, &ids.wtxids, self.short_id_nonce(hash), is_news));
        self.net.made_compact.put(*hash, Arc::clone(&compact));
        Some(compact)
    }

    /// If this were predictable, somebody could prepare transactions with equal short ids.
    fn short_id_nonce(&self, hash: &BlockHash) -> u64 {
        self.net.secret.hash(Purpose::ShortIds, &[hash.as_bytes()])
    }
}

/// The headers that were announced last. Most peers are told the same, so they share it.
#[derive(Debug, Default)]
pub(crate) struct TipHeaders(Option<Arc<[Header]>>);

impl TipHeaders {
    /// The last `count` headers up to `tip`, lowest first.
    fn up_to(&mut self, index: &BlockIndex, tip: EntryId, count: usize) -> Arc<[Header]> {
        let is_made = |made: &&Arc<[Header]>| made.len() == count && made.last() == Some(&index.get(tip).header);
        if let Some(made) = self.0.as_ref().filter(is_made) {
            return Arc::clone(made);
        }
        let mut headers: Vec<Header> = index.ancestry(tip).take(count).map(|entry| index.get(entry).header).collect();
        headers.reverse();
        Arc::clone(self.0.insert(headers.into()))
    }
}

#[derive(Debug, Default)]
pub(crate) struct Announcer {
    queue: VecDeque<Wtxid>,
    pub flush_at: Option<Timestamp>,
    /// Transactions that either side announced, by eight bytes of their wtxid: a collision only delays a payment.
    known: Recent<u64, KNOWN_TRANSACTIONS>,
    /// The mempool's entries after this `sequence` did not fit into the queue.
    backlog_after: Option<u64>,
    /// The mempool's newest `sequence` when the queue was last sent.
    flushed_up_to: u64,
}

impl Announcer {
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
    pub fn note_known(&mut self, wtxid: &Wtxid) -> bool {
        self.known.insert(first_u64(wtxid.as_bytes()))
    }

    /// The peer may lack this transaction, although it has heard of it.
    pub fn note_lacking(&mut self, wtxid: &Wtxid) {
        self.known.remove(&first_u64(wtxid.as_bytes()));
    }

    /// Queues a transaction, unless the peer knows it. `flush_time` says when a queue that begins now is sent.
    pub fn queue(&mut self, wtxid: Wtxid, flush_time: impl FnOnce() -> Timestamp) {
        if !self.known.contains(&first_u64(wtxid.as_bytes())) && self.queue.len() < MAX_ANNOUNCEMENT_QUEUE {
            self.queue.push_back(wtxid);
            self.flush_at.get_or_insert_with(flush_time);
        }
    }

    /// Takes what is to be announced now. The rest of a long queue waits until `flush_time`.
    pub fn flush(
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
pub(crate) struct Trickle {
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
    pub fn flush_time(&mut self, direction: Direction, now: Timestamp, random: &mut Random) -> Timestamp {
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

/// Each side of a connection says the lowest fee rate that its mempool accepts, and hears of no payment below it.
///
/// The rate is rounded, since the exact one would show that connections under different addresses lead to the same
/// node. It is sent seldom: at the start, then about every ten minutes if it has changed, sooner if it has changed
/// much.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PeerFeeFilter {
    pub theirs: FeeRate,
    told: FeeRate,
    /// When to look whether it has changed.
    pub next_at: Option<Timestamp>,
}

/// Significant bits of a rate that is sent: steps of 13 to 25 percent.
const SIGNIFICANT_BITS: u32 = 3;

impl PeerFeeFilter {
    /// Our mempool accepts `rate` now. Returns what to tell the peer, if that is news, and plans the next look.
    pub fn tell(&mut self, rate: FeeRate, moves: bool, now: Timestamp, random: &mut Random) -> Option<FeeRate> {
        self.next_at = moves.then(|| next_look(now, random));
        if !is_worth_telling(self.told, rate) {
            return None;
        }
        self.told = rounded(rate);
        Some(self.told)
    }

    /// Our minimum may have moved: plans a look, a soon one if it has moved much.
    pub fn hurry(&mut self, rate: FeeRate, now: Timestamp, random: &mut Random) {
        let soon = now.saturating_add_millis(FEE_FILTER_HURRY_MS);
        if is_urgent(self.told, rate) && self.next_at.is_none_or(|at| at > soon) {
            self.next_at = Some(now.saturating_add_millis(random.below(FEE_FILTER_HURRY_MS)));
        } else if self.next_at.is_none() {
            self.next_at = Some(next_look(now, random));
        }
    }
}

fn next_look(now: Timestamp, random: &mut Random) -> Timestamp {
    now.saturating_add_millis(random.exponential(FEE_FILTER_MEAN_MS).max(1_000))
}

/// Rounded down, so that peers do not hold back what we would accept.
fn rounded(rate: FeeRate) -> FeeRate {
    let exact = rate.to_notches_per_kilobyte();
    let drop = (u64::BITS - exact.leading_zeros()).saturating_sub(SIGNIFICANT_BITS);
    FeeRate::from_notches_per_kilobyte(exact >> drop << drop)
}

/// Every fall counts, a rise only from a quarter on: else a rate that wavers would be sent again and again.
fn is_worth_telling(told: FeeRate, now: FeeRate) -> bool {
    let told_exact = told.to_notches_per_kilobyte();
    now < told || rounded(now).to_notches_per_kilobyte() >= told_exact.saturating_add(told_exact / 4).max(1)
}

fn is_urgent(told: FeeRate, now: FeeRate) -> bool {
    let (told, now) = (u128::from(told.to_notches_per_kilobyte()), u128::from(now.to_notches_per_kilobyte()));
    now * 4 < told * 3 || now * 3 > told * 4
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PeerCompact {
    pub supported: bool,
    pub wants_push: bool,
}

/// The peers that push blocks to us: the last three whose copy of a block was complete first (a mere announcement is
/// cheap). The one that was first longest ago is in front.
///
/// Three are early enough, and each costs some kilobytes a block. One of them is a peer that we have called, as long as
/// there is one: an attacker can open many connections to us, but cannot choose which nodes we call.
#[derive(Debug, Default)]
pub(crate) struct HighBandwidth {
    chosen: VecDeque<PeerId>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct PushChange {
    pub start: Option<PeerId>,
    pub stop: Option<PeerId>,
}

impl HighBandwidth {
    pub fn is_chosen(&self, peer: PeerId) -> bool {
        self.chosen.contains(&peer)
    }

    pub fn note_first(&mut self, peer: PeerId, is_outbound: impl Fn(PeerId) -> bool) -> PushChange {
        let was_chosen = self.is_chosen(peer);
        self.peer_gone(peer);
        self.chosen.push_back(peer);
        let stop = if self.chosen.len() > MAX_HIGH_BANDWIDTH_PEERS { self.drop_one(is_outbound) } else { None };
        PushChange { start: (!was_chosen).then_some(peer), stop }
    }

    /// Drops the peer in front, unless it is the only one that we have called: then the next.
    fn drop_one(&mut self, is_outbound: impl Fn(PeerId) -> bool) -> Option<PeerId> {
        let mut outbound = self.chosen.iter().filter(|peer| is_outbound(**peer));
        let keeps_front = outbound.next() == self.chosen.front() && outbound.next().is_none();
        self.chosen.remove(usize::from(keeps_front))
    }

    pub fn peer_gone(&mut self, peer: PeerId) {
        self.chosen.retain(|chosen| *chosen != peer);
    }
}

#[cfg(test)]
mod tests;
