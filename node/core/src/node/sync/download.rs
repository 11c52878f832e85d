//! Which blocks to ask for, and which peers.
//!
//! Each peer is asked for blocks of its own best chain, if that has at least the work of our tip. So a peer that holds
//! back the blocks of one chain cannot hide another.
//!
//! If a peer delivers nothing in time, others are asked too. Then the time that it is allowed doubles, and shrinks
//! again with every block that it delivers. Each peer has its own time, so that nobody can buy time for others by being
//! late. A peer that stalls is dropped only when others have delivered in its place.
//!
//! Blocks that our own store has lost (a damaged disk) are fetched again, from one peer after the other.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::{InventoryItem, Message, Services};

use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::store::BlockStatus;
use crate::node::Node;
use crate::node::limits::{
    DOWNLOAD_WINDOW_BLOCKS, MAX_BLOCKS_IN_FLIGHT, MAX_STALL_TIMEOUT_MS, MAX_STALLS, MIN_STALL_TIMEOUT_MS,
    RECENT_BLOCKS_SERVED,
};
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::peer::PeerId;
use crate::node::peers::state::Peer;

impl Node {
    /// Asks for missing blocks wherever a peer has a free slot.
    pub(crate) fn schedule_downloads(&mut self) {
        // Each block that is asked for is one that the chain waits for, or one that was lost.
        if self.chain.index().unlinked() + self.chain.lost_bodies().len() <= self.net.blocks_in_flight.len() {
            return;
        }
        let mut asks = Vec::new();
        for target in self.download_targets() {
            for (id, hash) in self.missing_toward(target) {
                if !self.net.peers.ready().any(|peer| peer.download.has_slot()) {
                    break;
                }
                if self.net.blocks_in_flight.contains_key(&hash) || self.net.compact.is_fetching(&hash) {
                    continue;
                }
                match self.source_of(id, &hash) {
                    Some(BlockSource::Ask(peer)) => {
                        self.assign(peer, hash);
                        asks.push((peer, self.block_request(peer, id)));
                    }
                    Some(BlockSource::KeepWaiting(peer)) => self.assign(peer, hash),
                    None => {}
                }
            }
        }
        self.ask_for(asks);
    }

    /// The ends of the chains that peers have and that are worth having, best first.
    fn download_targets(&self) -> Vec<EntryId> {
        let index = self.chain.index();
        let wanted_work = self.wanted_work();
        let mut targets: Vec<EntryId> = self.net.peers.ready().filter_map(|peer| peer.headers.best).collect();
        targets.retain(|id| {
            let entry = index.get(*id);
            !entry.linked && !entry.is_invalid() && entry.work >= wanted_work
        });
        targets.sort_by_key(|id| (std::cmp::Reverse(index.get(*id).work), *id));
        targets.dedup();
        targets
    }

    /// The missing blocks of the window on the way to `target`, lowest first.
    fn missing_toward(&self, target: EntryId) -> Vec<(EntryId, BlockHash)> {
        let index = self.chain.index();
        let top = index.get(target).height.get();
        let Some(first) = self.first_unlinked(target) else {
            return Vec::new();
        };
        let last = top.min(first.saturating_add(DOWNLOAD_WINDOW_BLOCKS - 1));
        let Some(end) = index.ancestor(target, Height::new(last)) else {
            return Vec::new();
        };
        let window = index.ancestry(end).take_while(|id| index.get(*id).height.get() >= first);
        let missing = window.filter(|id| index.get(*id).status < BlockStatus::Stored);
        let mut blocks: Vec<(EntryId, BlockHash)> = missing.map(|id| (id, index.get(id).hash)).collect();
        blocks.reverse();
        blocks
    }

    /// The lowest height on the way to `target` at which a block is missing, found by halving.
    pub(crate) fn first_unlinked(&self, target: EntryId) -> Option<u32> {
        let index = self.chain.index();
        let (mut linked, mut unlinked) = (0, index.get(target).height.get());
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

    fn has_shown(&self, peer: &Peer, id: EntryId) -> bool {
        let index = self.chain.index();
        let height = index.get(id).height;
        peer.headers.best.is_some_and(|best| index.ancestor(best, height) == Some(id))
    }

    /// Whether a peer can deliver a block that it has shown: some have deleted old blocks.
    fn still_has(&self, peer: &Peer, id: EntryId) -> bool {
        let services = peer.services();
        if services.contains(Services::FULL_CHAIN) || !services.contains(Services::RECENT_BLOCKS) {
            return true;
        }
        let index = self.chain.index();
        let top = peer.headers.best.map_or(0, |best| index.get(best).height.get());
        index.get(id).height.get().saturating_add(RECENT_BLOCKS_SERVED) > top
    }

    /// Whether the next block that this node needs is one that all peers have deleted.
    pub(crate) fn needs_deleted_blocks(&self) -> bool {
        if self.chain.index().unlinked() == 0 || !self.net.blocks_in_flight.is_empty() {
            return false;
        }
        let best = self.download_targets().first().copied();
        let next = best.and_then(|target| self.missing_toward(target).first().copied());
        next.is_some_and(|(id, _)| {
            let mut owners = self.net.peers.ready().filter(|peer| self.has_shown(peer, id)).peekable();
            owners.peek().is_some() && owners.all(|peer| !self.still_has(peer, id))
        })
    }

    /// Which peer to ask: of those that have the block, first those that are late with nothing, then the least busy.
    fn source_of(&self, id: EntryId, hash: &BlockHash) -> Option<BlockSource> {
        let has_it = |peer: &&Peer| self.has_shown(peer, id) && self.still_has(peer, id);
        let owners: Vec<&Peer> = self.net.peers.ready().filter(has_it).collect();
        let prompt: Vec<&Peer> = owners.iter().copied().filter(|peer| peer.download.late.is_empty()).collect();
        let choice = if prompt.is_empty() { owners } else { prompt };
        let least_busy = |peers: &mut dyn Iterator<Item = &Peer>| {
            peers.min_by_key(|peer| (peer.download.in_flight.len(), peer.id)).map(|peer| peer.id)
        };
        let mut unasked = choice.iter().copied().filter(|peer| !peer.download.late.contains(hash)).peekable();
        if unasked.peek().is_some() {
            return least_busy(&mut unasked.filter(|peer| peer.download.has_slot())).map(BlockSource::Ask);
        }
        least_busy(&mut choice.iter().copied()).map(BlockSource::KeepWaiting)
    }

    /// How to ask for a block: in compact form if it is new, so that we are likely to have its transactions.
    fn block_request(&self, peer: PeerId, id: EntryId) -> InventoryItem {
        let entry = self.chain.index().get(id);
        let is_next = entry.header.prev_block == self.chain.tip().hash;
        let is_willing = self.net.peers.get(&peer).is_some_and(|peer| peer.compact.supported);
        if is_next && is_willing && !self.chain.is_syncing() && !self.net.compact.wants_whole(&entry.hash, peer) {
            InventoryItem::CompactBlock(entry.hash)
        } else {
            InventoryItem::Block(entry.hash)
        }
    }

    pub(super) fn assign(&mut self, id: PeerId, hash: BlockHash) {
        if let Some(peer) = self.net.peers.get_mut(&id) {
            peer.download.assign(hash, self.now);
            self.net.blocks_in_flight.insert(hash, id);
        }
    }

    /// The right block came from `id`: nobody else needs to send it.
    pub(super) fn block_arrived(&mut self, id: PeerId, hash: &BlockHash) {
        self.net.compact.forget_block(hash);
        if let Some(responsible) = self.net.blocks_in_flight.remove(hash)
            && let Some(peer) = self.net.peers.get_mut(&responsible)
        {
            peer.download.release(hash);
        }
        if let Some(peer) = self.net.peers.get_mut(&id) {
            peer.download.release(hash);
            peer.download.delivered(self.now);
        }
        self.count_stalls(hash);
    }

    /// The peers that are late with this block have stalled once more.
    fn count_stalls(&mut self, hash: &BlockHash) {
        let late = self.net.peers.values().filter(|peer| peer.download.late.contains(hash));
        let late: Vec<PeerId> = late.map(|peer| peer.id).collect();
        for id in late {
            if let Some(blocks) = self.net.peers.get_mut(&id).and_then(|peer| peer.download.stalled(hash)) {
                self.disconnect(id, DisconnectReason::BlockStall { blocks });
            }
        }
    }

    /// A peer sent something else than the block, or does not have it: others are asked.
    pub(crate) fn block_not_delivered(&mut self, id: PeerId, hash: &BlockHash) {
        if self.net.blocks_in_flight.get(hash) == Some(&id) {
            self.net.blocks_in_flight.remove(hash);
        }
        if let Some(peer) = self.net.peers.get_mut(&id) {
            peer.download.release(hash);
        }
    }

    /// Nobody needs to send this block any more, because it is invalid, for example. No peer is blamed.
    pub(super) fn block_not_wanted(&mut self, hash: &BlockHash) {
        self.net.compact.forget_block(hash);
        self.net.blocks_in_flight.remove(hash);
        for peer in self.net.peers.values_mut() {
            peer.download.release(hash);
        }
    }

    /// A peer did not complete a block. It is asked for it again only if nobody else has it.
    pub(super) fn prefer_others_than(&mut self, id: PeerId, hash: &BlockHash) {
        let Some(entry) = self.chain.index().find(hash) else {
            return;
        };
        let elsewhere = self.net.peers.ready().any(|peer| peer.id != id && self.has_shown(peer, entry));
        if let Some(peer) = self.net.peers.get_mut(&id)
            && elsewhere
        {
            peer.download.late.insert(*hash);
        }
    }

    /// Asks other peers for blocks that have not come in time, if others have them.
    pub(crate) fn tick_downloads(&mut self, due: &[PeerId]) {
        let mut somebody_late = false;
        for id in due {
            let peer = self.net.peers.get(id).filter(|peer| peer.is_ready());
            if peer.is_none_or(|peer| peer.download.deadline.is_none_or(|deadline| deadline > self.now)) {
                continue;
            }
            somebody_late = true;
            let elsewhere = self.available_elsewhere(*id);
            for hash in &elsewhere {
                self.net.blocks_in_flight.remove(hash);
            }
            if let Some(peer) = self.net.peers.get_mut(id) {
                peer.download.time_over(elsewhere, self.now);
            }
        }
        if somebody_late {
            self.schedule_downloads();
        }
    }

    /// The blocks in flight from a peer that another peer has and is not itself late with.
    fn available_elsewhere(&self, id: PeerId) -> Vec<BlockHash> {
        let index = self.chain.index();
        let Some(peer) = self.net.peers.get(&id) else {
            return Vec::new();
        };
        let has = |other: &Peer, hash: &BlockHash| {
            let entry = index.find(hash);
            other.id != id
                && !other.download.late.contains(hash)
                && entry.is_some_and(|entry| self.has_shown(other, entry) || self.chain.is_lost(hash))
        };
        let elsewhere = |hash: &&BlockHash| self.net.peers.ready().any(|other| has(other, hash));
        peer.download.in_flight.iter().filter(elsewhere).copied().collect()
    }

    pub fn body_lost(&mut self, now: Timestamp, hash: &BlockHash) {
        self.turn(now, |node| {
            node.chain.body_lost(hash);
            node.schedule_downloads();
        });
    }

    pub(crate) fn schedule_lost(&mut self) {
        let is_asked = |hash: &BlockHash| self.net.blocks_in_flight.contains_key(hash);
        let wanted: Vec<BlockHash> = self.chain.lost_bodies().iter().copied().filter(|hash| !is_asked(hash)).collect();
        for hash in wanted {
            let asked = self.net.lost_asked.entry(hash).or_default();
            let free = self.net.peers.ready().filter(|peer| peer.download.has_slot() && !asked.contains(&peer.id));
            let Some(peer) = free.min_by_key(|peer| (peer.download.in_flight.len(), peer.id)).map(|peer| peer.id)
            else {
                continue;
            };
            asked.insert(peer);
            self.assign(peer, hash);
            self.send(peer, Message::GetData(vec![InventoryItem::Block(hash)]));
        }
    }

    pub(super) fn on_lost_body(&mut self, id: PeerId, block: Arc<Block>, hash: BlockHash) {
        let header = block.header;
        let ids = Arc::new(BlockIds::of(&block));
        match self.receive_block(block, ids) {
            Ok(_) => {
                self.net.lost_asked.remove(&hash);
                self.block_arrived(id, &hash);
            }
            Err(error) => self.block_refused(Sender { peer: id, answers_for_it: true }, &header, error),
        }
    }
}

enum BlockSource {
    Ask(PeerId),
    /// Only this peer has it, and it is late: go on waiting.
    KeepWaiting(PeerId),
}

#[derive(Debug)]
pub(crate) struct PeerDownload {
    /// Asked of it, and not late.
    pub in_flight: BTreeSet<BlockHash>,
    /// Asked of it, not delivered in time, now asked of others too.
    late: BTreeSet<BlockHash>,
    pub deadline: Option<Timestamp>,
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
    pub fn expects(&self, hash: &BlockHash) -> bool {
        self.in_flight.contains(hash) || self.late.contains(hash)
    }

    pub(super) fn has_slot(&self) -> bool {
        self.in_flight.len() < MAX_BLOCKS_IN_FLIGHT
    }

    pub(super) fn assign(&mut self, hash: BlockHash, now: Timestamp) {
        self.late.remove(&hash);
        self.in_flight.insert(hash);
        let deadline = self.next_deadline(now);
        self.deadline.get_or_insert(deadline);
    }

    fn next_deadline(&self, now: Timestamp) -> Timestamp {
        now.saturating_add_millis(self.timeout_ms)
    }

    /// The block is not awaited from this peer any more.
    pub(super) fn release(&mut self, hash: &BlockHash) {
        self.late.remove(hash);
        self.in_flight.remove(hash);
        if self.in_flight.is_empty() {
            // An emptied set keeps its memory, which counts with thousands of simulated nodes.
            self.in_flight = BTreeSet::new();
            self.deadline = None;
        }
    }

    /// It has delivered a block: it may take a little less time for the next.
    pub(super) fn delivered(&mut self, now: Timestamp) {
        self.stalls = 0;
        self.timeout_ms = (self.timeout_ms - self.timeout_ms / 8).max(MIN_STALL_TIMEOUT_MS);
        self.deadline = self.deadline.map(|_| self.next_deadline(now));
    }

    /// Its time is over. Others have these blocks too and are asked for them. For the rest we go on waiting.
    pub(super) fn time_over(&mut self, elsewhere: Vec<BlockHash>, now: Timestamp) {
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
    pub(super) fn stalled(&mut self, hash: &BlockHash) -> Option<u32> {
        self.stalls += u32::from(self.late.remove(hash));
        (self.stalls >= MAX_STALLS).then_some(self.stalls)
    }
}

/// The peer whose copy of a block we stored: the first copy that was complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sender {
    pub peer: PeerId,
    /// Whether the peer must have validated it before. A compact block may be passed on after a look at its header.
    pub answers_for_it: bool,
}

#[cfg(test)]
mod tests;
