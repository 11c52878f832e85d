//! Which blocks to ask for, and which peers.
//!
//! Each peer is asked for blocks of its own best chain, if that has at least the work of our tip. So a peer that holds
//! back the blocks of one chain cannot hide another.
//!
//! If a peer delivers nothing in time, others are asked too. Then the time that it is allowed doubles, and shrinks
//! again with every block that it delivers. Each peer has its own time, so that nobody can buy time for others by being
//! late. A peer that stalls is dropped only when others have delivered in its place.
//!
//! While the node connects large blocks, it does not read what its peers have sent. So their time starts again.
//!
//! Blocks that our own store has lost (a damaged disk) are fetched again, from one peer after the other.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_wire::{InventoryItem, Message};

use crate::chain::Chain;
use crate::chain::index::{BlockIndex, Entry, EntryId};
use crate::chain::store::BlockStatus;
use crate::node::limits::{
    MAX_BLOCKS_IN_FLIGHT, MAX_STALL_TIMEOUT_MS, MAX_STALLS, MIN_STALL_TIMEOUT_MS, RECENT_BLOCKS_SERVED,
};
use crate::node::output::{Asks, Output};
use crate::node::peers::peer::PeerId;
use crate::node::sync::window::{DownloadWindow, first_missing};
use crate::node::sync::{ChainSync, SyncPeer};

/// Choosing what to request.
impl ChainSync {
    /// Asks for missing blocks wherever a peer has a free slot.
    pub fn schedule_downloads(
        &mut self,
        chain: &Chain,
        supports_compact: impl Fn(PeerId) -> bool,
        now: Timestamp,
    ) -> Asks {
        let index = chain.index();
        let mut asks = Vec::new();
        // Each block that is asked for is one that the chain waits for, or one that was lost.
        if index.unlinked() + chain.lost_bodies().len() <= self.in_flight.len() {
            self.windows = Vec::new();
            return asks;
        }

        let mut earlier = std::mem::take(&mut self.windows);
        let mut targets = self.download_targets(chain);
        while let Some(&target) = targets.first() {
            let offers = self.offers_toward(index, target);
            // A peer that only lags behind on this branch needs no window of its own.
            targets.retain(|other| *other != target && offers.iter().all(|offer| offer.last != *other));

            if let Some(mut window) = DownloadWindow::toward(index, target, &mut earlier) {
                asks.extend(self.request_from_window(&mut window, &offers, chain, &supports_compact, now));
                self.windows.push(window);
            }
        }
        asks
    }

    /// Asks for the blocks of one branch, lowest first.
    fn request_from_window(
        &mut self,
        window: &mut DownloadWindow,
        offers: &[Offer],
        chain: &Chain,
        supports_compact: impl Fn(PeerId) -> bool,
        now: Timestamp,
    ) -> Asks {
        let index = chain.index();
        let mut asks = Vec::new();
        let mut next_height = 0;
        while let Some(block) = window.next_from(next_height, index, |entry| self.needs_request(entry))
            && self.peers_of(offers.iter()).any(|(_, peer)| peer.download.has_slot())
        {
            let entry = index.get(block);
            next_height = entry.height.get() + 1;
            if self.compact.is_fetching(&entry.hash) {
                continue;
            }

            match self.source_of(entry, offers) {
                BlockSource::Ask(id) => {
                    self.assign(id, entry.hash, now);
                    let is_compact = supports_compact(id) && self.prefers_compact(id, block, chain);
                    let item = if is_compact { InventoryItem::CompactBlock } else { InventoryItem::Block };
                    asks.push((id, item(entry.hash)));
                }
                BlockSource::KeepWaiting(id) => self.assign(id, entry.hash, now),
                BlockSource::None => {}
                BlockSource::AllBusy => next_height = next_change(offers, entry.height.get()).unwrap_or(u32::MAX),
            }
        }
        asks
    }

    fn needs_request(&self, block: &Entry) -> bool {
        block.status < BlockStatus::Stored && !self.in_flight.contains_key(&block.hash)
    }

    /// The ends of the chains that peers have and that are worth having, best first.
    pub(super) fn download_targets(&self, chain: &Chain) -> Vec<EntryId> {
        let index = chain.index();
        let wanted_work = self.wanted_work(chain);
        let mut targets: Vec<EntryId> = self.ready_peers().filter_map(|(_, peer)| peer.headers.best()).collect();
        targets.retain(|id| {
            let entry = index.get(*id);
            !entry.linked && !entry.is_invalid() && entry.work >= wanted_work
        });

        targets.sort_by_key(|id| (Reverse(index.get(*id).work), *id));
        targets.dedup();
        targets
    }

    /// What each peer has on the way to `target`. Peers that have nothing new are left out.
    fn offers_toward(&self, index: &BlockIndex, target: EntryId) -> Vec<Offer> {
        let offers = self.ready_peers().filter_map(|(id, peer)| {
            let best = peer.headers.best().filter(|best| !index.get(*best).linked)?;
            let last = if best == target { best } else { index.fork(best, target) };
            let heights = peer.first_kept_height(index)..index.get(last).height.get() + 1;
            Some(Offer { peer: id, heights, last })
        });
        offers.collect()
    }

    fn peers_of<'a>(&self, offers: impl Iterator<Item = &'a Offer>) -> impl Iterator<Item = (PeerId, &SyncPeer)> {
        offers.filter_map(|offer| Some((offer.peer, self.peers.get(offer.peer)?)))
    }

    /// Which peer to ask: of those that have the block, first those that are late with nothing, then the least busy.
    fn source_of(&self, block: &Entry, offers: &[Offer]) -> BlockSource {
        let owners = || self.peers_of(offers.iter().filter(|offer| offer.heights.contains(&block.height.get())));
        let has_slot = |(_, peer): &(PeerId, &SyncPeer)| peer.download.has_slot();

        let mut punctual = owners().filter(|(_, peer)| peer.download.late.is_empty()).peekable();
        if punctual.peek().is_some() {
            return least_busy(punctual.filter(has_slot)).map_or(BlockSource::AllBusy, BlockSource::Ask);
        }

        let mut unasked = owners().filter(|(_, peer)| !peer.download.late.contains(&block.hash)).peekable();
        if unasked.peek().is_some() {
            return least_busy(unasked.filter(has_slot)).map_or(BlockSource::None, BlockSource::Ask);
        }
        least_busy(owners()).map_or(BlockSource::AllBusy, BlockSource::KeepWaiting)
    }

    /// The compact form is worth asking for if the block is new, because we are likely to have its transactions.
    fn prefers_compact(&self, id: PeerId, block: EntryId, chain: &Chain) -> bool {
        let entry = chain.index().get(block);
        let is_next = entry.header.prev_block == chain.tip().hash;
        is_next && !chain.is_syncing() && !self.compact.wants_whole(&entry.hash, id)
    }

    fn assign(&mut self, id: PeerId, hash: BlockHash, now: Timestamp) {
        if let Some(peer) = self.peers.get_mut(id) {
            peer.download.assign(hash, now);
            self.in_flight.insert(hash, id);
        }
    }

    /// Asks for each block that our store has lost, from a peer that has not been asked for it.
    pub fn request_lost_blocks(&mut self, chain: &Chain, now: Timestamp) -> Vec<Output> {
        let mut requests = Vec::new();
        for hash in chain.lost_bodies() {
            if self.in_flight.contains_key(hash) {
                continue;
            }

            let was_asked = |id: &PeerId| self.lost_asked.get(hash).is_some_and(|asked| asked.contains(id));
            let free = self.ready_peers().filter(|(id, peer)| peer.download.has_slot() && !was_asked(id));
            if let Some(id) = least_busy(free) {
                self.lost_asked.entry(*hash).or_default().insert(id);
                self.assign(id, *hash, now);
                requests.push(Output::Send { peer: id, message: Message::GetData(vec![InventoryItem::Block(*hash)]) });
            }
        }
        requests
    }

    pub fn lost_block_restored(&mut self, hash: &BlockHash) {
        self.lost_asked.remove(hash);
    }

    /// Every peer may be asked again for the blocks that are still lost.
    pub fn forget_lost_requests(&mut self) {
        self.lost_asked.clear();
    }
}

/// The result of a request.
impl ChainSync {
    /// The right block came from `id`, so nobody else needs to send it. Returns the peers to disconnect.
    pub fn block_arrived(&mut self, id: PeerId, hash: &BlockHash, now: Timestamp) -> Vec<Staller> {
        self.compact.forget_block(hash);
        if let Some(responsible) = self.in_flight.remove(hash)
            && let Some(peer) = self.peers.get_mut(responsible)
        {
            peer.download.release(hash);
        }

        if let Some(peer) = self.peers.get_mut(id) {
            peer.download.release(hash);
            peer.download.delivered(now);
        }
        self.count_stalls(hash)
    }

    /// No peer is responsible for this block any more, although it may still be missing.
    pub(super) fn cancel_request(&mut self, hash: &BlockHash) {
        if self.in_flight.remove(hash).is_some() {
            self.windows.clear();
        }
    }

    /// The peers that are late with this block have stalled once more.
    fn count_stalls(&mut self, hash: &BlockHash) -> Vec<Staller> {
        let late = self.peers.iter().filter(|(_, peer)| peer.download.late.contains(hash));
        let late: Vec<PeerId> = late.map(|(id, _)| id).collect();

        let mut stallers = Vec::new();
        for id in late {
            if let Some(blocks) = self.peers.get_mut(id).and_then(|peer| peer.download.stalled(hash)) {
                stallers.push(Staller { peer: id, blocks });
            }
        }
        stallers
    }

    /// A peer sent something else than the block, so others may be asked.
    pub fn block_not_delivered(&mut self, id: PeerId, hash: &BlockHash) {
        if self.in_flight.get(hash) == Some(&id) {
            self.cancel_request(hash);
        }
        if let Some(peer) = self.peers.get_mut(id) {
            peer.download.release(hash);
        }
    }

    /// A peer says that it lacks a block, or the transactions that complete it.
    pub fn block_not_found(&mut self, id: PeerId, hash: &BlockHash, now: Timestamp) -> Option<Output> {
        let request = self.compact.take(hash, id).and_then(|_| self.ask_next(hash, now));

        if let Some(peer) = self.peers.get_mut(id).filter(|peer| peer.download.expects(hash)) {
            // It does not have the chain that we thought. Its next announcement will say what it has. But every
            // peer is asked for a lost block, whatever its chain.
            if !self.lost_asked.contains_key(hash) {
                peer.headers.forget_best();
            }
            self.block_not_delivered(id, hash);
        }
        request
    }

    /// Nobody needs to send this block any more, because it is invalid, for example. No peer is blamed.
    pub fn block_not_wanted(&mut self, hash: &BlockHash) {
        self.compact.forget_block(hash);
        self.cancel_request(hash);
        for peer in self.peers.values_mut() {
            peer.download.release(hash);
        }
    }

    /// A peer did not complete a block. It is asked for it again only if nobody else has it.
    pub(super) fn prefer_others_than(&mut self, id: PeerId, hash: &BlockHash, index: &BlockIndex) {
        let Some(block) = index.find(hash) else {
            return;
        };

        let is_elsewhere = self.ready_peers().any(|(other, peer)| other != id && peer.headers.has_shown(index, block));
        if is_elsewhere && let Some(peer) = self.peers.get_mut(id) {
            peer.download.late.insert(*hash);
        }
    }

    /// If the peer is late, frees those of its blocks that others have. False if it is not late.
    pub fn expire_downloads(&mut self, id: PeerId, chain: &Chain, now: Timestamp) -> bool {
        let is_late = |peer: &&SyncPeer| peer.download.deadline.is_some_and(|deadline| deadline <= now);
        let Some(peer) = self.peers.get(id).filter(is_late) else {
            return false;
        };

        let is_excused = self.is_excused(peer, chain);
        let overdue = peer.download.in_flight().copied().filter(|hash| !is_excused || chain.is_lost(hash));
        let elsewhere: Vec<BlockHash> = overdue.filter(|hash| self.is_available_elsewhere(id, hash, chain)).collect();
        for hash in &elsewhere {
            self.cancel_request(hash);
        }

        if let Some(peer) = self.peers.get_mut(id) {
            peer.download.time_over(elsewhere, now);
        }
        true
    }

    /// The node begins to connect stored blocks, which can take seconds.
    pub fn note_busy(&mut self, now: Timestamp) {
        self.busy_at = Some(now);
    }

    /// Whether the node has spent some of the peer's time on connecting blocks. Only those of the peer's own chain
    /// count: they end below the block that it owes, so it cannot hold that back for long.
    fn is_excused(&self, peer: &SyncPeer, chain: &Chain) -> bool {
        let was_busy = self.busy_at.is_some_and(|at| peer.download.deadline <= Some(peer.download.next_deadline(at)));
        was_busy && peer.headers.has_shown(chain.index(), chain.tip_id())
    }

    /// Whether another peer has this block, and is not itself late with it.
    fn is_available_elsewhere(&self, id: PeerId, hash: &BlockHash, chain: &Chain) -> bool {
        let index = chain.index();
        let Some(block) = index.find(hash) else {
            return false;
        };

        let mut others = self.ready_peers().filter(|(other, peer)| *other != id && !peer.download.late.contains(hash));
        others.any(|(_, peer)| peer.headers.has_shown(index, block) || chain.is_lost(hash))
    }
}

/// What is in flight.
impl ChainSync {
    /// Whether the peer was asked for this block, in any form.
    pub fn expects_block(&self, id: PeerId, hash: &BlockHash) -> bool {
        self.peers.get(id).is_some_and(|peer| peer.download.expects(hash))
    }

    /// Whether a compact block answers a request to this peer. It does so only once, or the peer could delay the block
    /// forever.
    pub fn expects_compact_block(&self, id: PeerId, hash: &BlockHash) -> bool {
        self.expects_block(id, hash) && !self.compact.wants_whole(hash, id)
    }

    pub fn blocks_in_flight(&self) -> usize {
        self.in_flight.len()
    }

    pub fn blocks_in_flight_from(&self, id: PeerId) -> impl Iterator<Item = &BlockHash> {
        self.peers.get(id).into_iter().flat_map(|peer| peer.download.in_flight())
    }

    /// Whether the next block that this node needs is one that all peers have deleted.
    pub fn needs_deleted_blocks(&self, chain: &Chain) -> bool {
        let index = chain.index();
        if index.unlinked() == 0 || !self.in_flight.is_empty() {
            return false;
        }

        let best = self.download_targets(chain).first().copied();
        let Some(next) = best.and_then(|target| first_missing(index, target)) else {
            return false;
        };

        let mut owners = self.ready_peers().filter(|(_, peer)| peer.headers.has_shown(index, next)).peekable();
        owners.peek().is_some() && owners.all(|(_, peer)| index.get(next).height.get() < peer.first_kept_height(index))
    }
}

impl SyncPeer {
    /// The peer may have deleted the blocks below this height.
    fn first_kept_height(&self, index: &BlockIndex) -> u32 {
        let best = self.headers.best().filter(|_| self.is_pruned);
        best.map_or(0, |best| index.get(best).height.get().saturating_sub(RECENT_BLOCKS_SERVED - 1))
    }
}

fn least_busy<'a>(peers: impl Iterator<Item = (PeerId, &'a SyncPeer)>) -> Option<PeerId> {
    peers.min_by_key(|(id, peer)| (peer.download.in_flight.len(), *id)).map(|(id, _)| id)
}

/// The blocks of one branch that a peer can deliver.
struct Offer {
    peer: PeerId,
    heights: Range<u32>,
    /// The highest of them.
    last: EntryId,
}

/// The next height at which an offer begins or ends.
fn next_change(offers: &[Offer], height: u32) -> Option<u32> {
    let edges = offers.iter().flat_map(|offer| [offer.heights.start, offer.heights.end]);
    edges.filter(|edge| *edge > height).min()
}

enum BlockSource {
    Ask(PeerId),
    /// Only this peer has it, and it is late: go on waiting.
    KeepWaiting(PeerId),
    /// No peer can be asked for this block.
    None,
    /// No peer can be asked for any block that the same peers offer.
    AllBusy,
}

/// A peer in whose place others had to deliver too many blocks in a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Staller {
    pub peer: PeerId,
    pub blocks: u32,
}

#[derive(Debug)]
pub(super) struct PeerDownload {
    /// Asked of it, and not late.
    in_flight: BTreeSet<BlockHash>,
    /// Asked of it, not delivered in time, now asked of others too.
    late: BTreeSet<BlockHash>,
    deadline: Option<Timestamp>,
    timeout_ms: u64,
    /// Blocks in a row that others delivered in its place.
    stalls: u32,
}

impl Default for PeerDownload {
    fn default() -> PeerDownload {
        PeerDownload {
            in_flight: BTreeSet::new(),
            late: BTreeSet::new(),
            deadline: None,
            timeout_ms: MIN_STALL_TIMEOUT_MS,
            stalls: 0,
        }
    }
}

impl PeerDownload {
    pub fn due(&self) -> Option<Timestamp> {
        self.deadline
    }

    pub fn in_flight(&self) -> impl Iterator<Item = &BlockHash> {
        self.in_flight.iter()
    }

    fn expects(&self, hash: &BlockHash) -> bool {
        self.in_flight.contains(hash) || self.late.contains(hash)
    }

    fn has_slot(&self) -> bool {
        self.in_flight.len() < MAX_BLOCKS_IN_FLIGHT
    }

    fn assign(&mut self, hash: BlockHash, now: Timestamp) {
        self.late.remove(&hash);
        self.in_flight.insert(hash);
        let deadline = self.next_deadline(now);
        self.deadline.get_or_insert(deadline);
    }

    fn next_deadline(&self, now: Timestamp) -> Timestamp {
        now.saturating_add_millis(self.timeout_ms)
    }

    /// The block is not awaited from this peer any more.
    fn release(&mut self, hash: &BlockHash) {
        self.late.remove(hash);
        self.in_flight.remove(hash);
        if self.in_flight.is_empty() {
            // An emptied set keeps its memory, which counts with thousands of simulated nodes.
            self.in_flight = BTreeSet::new();
            self.deadline = None;
        }
    }

    /// It has delivered a block: it may take a little less time for the next.
    fn delivered(&mut self, now: Timestamp) {
        self.stalls = 0;
        self.timeout_ms = (self.timeout_ms - self.timeout_ms / 8).max(MIN_STALL_TIMEOUT_MS);
        self.deadline = self.deadline.map(|_| self.next_deadline(now));
    }

    /// Its time is over. Others have these blocks too and are asked for them. For the rest we go on waiting.
    fn time_over(&mut self, elsewhere: Vec<BlockHash>, now: Timestamp) {
        if !elsewhere.is_empty() {
            self.timeout_ms = (self.timeout_ms * 2).min(MAX_STALL_TIMEOUT_MS);
        }
        for hash in elsewhere {
            self.in_flight.remove(&hash);
            self.late.insert(hash);
        }
        self.deadline = (!self.in_flight.is_empty()).then(|| self.next_deadline(now));
    }

    /// Another peer delivered a block that this one is late with. Returns how many in a row, if there are too many.
    fn stalled(&mut self, hash: &BlockHash) -> Option<u32> {
        self.stalls += u32::from(self.late.remove(hash));
        (self.stalls >= MAX_STALLS).then_some(self.stalls)
    }
}

#[cfg(test)]
mod tests;
