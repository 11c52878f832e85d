//! Which peers get new blocks pushed, which push them to us, and the forms in which a block is announced.
//!
//! Peers that want new blocks at once get them in compact form (BIP 152): they have most of the transactions already,
//! so short ids of six bytes are enough.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use tally_primitives::block::{Block, Header};
use tally_primitives::hash::BlockHash;
use tally_wire::{CompactBlock, Message};

use crate::chain::Chain;
use crate::chain::index::{BlockIndex, EntryId};
use crate::input::Recent;
use crate::mempool::Mempool;
use crate::node::discovery::buckets::{Purpose, Secret};
use crate::node::limits::MAX_HIGH_BANDWIDTH_PEERS;
use crate::node::output::Output;
use crate::node::peers::Peer;
use crate::node::peers::peer::{Direction, PeerId};
use crate::node::sync::ChainSync;

#[derive(Debug)]
pub(crate) struct BlockRelay {
    secret: Secret,
    /// The peers that have sent `SendCompact`.
    peers: BTreeMap<PeerId, CompactPeer>,
    high_bandwidth: HighBandwidth,
    /// The compact form that was made last: several peers get the same.
    last_compact: Recent<BlockHash, 1, Arc<CompactBlock>>,
    /// The headers that were announced last, for the same reason.
    last_headers: Option<Arc<[Header]>>,
}

#[derive(Clone, Copy, Debug)]
struct CompactPeer {
    direction: Direction,
    wants_push: bool,
}

impl BlockRelay {
    pub fn new(secret: Secret) -> BlockRelay {
        BlockRelay {
            secret,
            peers: BTreeMap::new(),
            high_bandwidth: HighBandwidth::default(),
            last_compact: Recent::default(),
            last_headers: None,
        }
    }

    pub fn on_send_compact(&mut self, peer: &Peer, high_bandwidth: bool) {
        self.peers.insert(peer.id(), CompactPeer { direction: peer.direction(), wants_push: high_bandwidth });
    }

    pub fn remove_peer(&mut self, id: PeerId) {
        self.peers.remove(&id);
        self.high_bandwidth.peer_gone(id);
    }

    pub fn supports_compact(&self, id: PeerId) -> bool {
        self.peers.contains_key(&id)
    }

    pub fn wants_push(&self, id: PeerId) -> bool {
        self.peers.get(&id).is_some_and(|peer| peer.wants_push)
    }

    pub fn pushes_to_us(&self, id: PeerId) -> bool {
        self.high_bandwidth.is_chosen(id)
    }

    /// The peers to push this block to. Only a block on top of our tip is pushed: everything below it is validated.
    pub fn push_targets(&self, block: EntryId, chain: &Chain, sync: &ChainSync) -> Vec<PeerId> {
        let index = chain.index();
        let tip = chain.tip_id();
        if index.parent(block) != Some(tip) || chain.is_syncing() || index.get(block).is_invalid() {
            return Vec::new();
        }

        let willing = self.peers.iter().filter(|(_, peer)| peer.wants_push).map(|(id, _)| *id);
        willing.filter(|id| sync.has_block(*id, tip, index) && !sync.has_block(*id, block, index)).collect()
    }

    /// A peer was first with the new tip: asks it to push the next blocks to us, perhaps in the place of another.
    pub fn ask_to_push(&mut self, id: PeerId) -> Vec<Output> {
        if !self.supports_compact(id) {
            return Vec::new();
        }

        let is_outbound = |id| self.peers.get(&id).is_some_and(|peer| peer.direction == Direction::Outbound);
        let change = self.high_bandwidth.note_first(id, is_outbound);

        let send = |peer, high_bandwidth| Output::Send { peer, message: Message::SendCompact { high_bandwidth } };
        let start = change.start.map(|peer| send(peer, true));
        let stop = change.stop.map(|peer| send(peer, false));
        start.into_iter().chain(stop).collect()
    }

    /// The last `count` headers up to `tip`, lowest first.
    pub fn headers_up_to(&mut self, tip: EntryId, count: usize, index: &BlockIndex) -> Arc<[Header]> {
        let is_same = |last: &&Arc<[Header]>| last.len() == count && last.last() == Some(&index.get(tip).header);
        if let Some(last) = self.last_headers.as_ref().filter(is_same) {
            return Arc::clone(last);
        }

        let mut headers: Vec<Header> = index.ancestry(tip).take(count).map(|entry| index.get(entry).header).collect();
        headers.reverse();
        Arc::clone(self.last_headers.insert(headers.into()))
    }

    /// A block in compact form, with the transactions that our own mempool lacks: they are likely to be news to others.
    pub fn make_compact(
        &mut self,
        hash: &BlockHash,
        block: &Block,
        chain: &Chain,
        mempool: &Mempool,
    ) -> Arc<CompactBlock> {
        let ids = chain.block_ids(hash, block);
        // A connected block's transactions have left the mempool, which does not know any more what it lacked.
        let is_connected = chain.is_active(hash);
        let is_news =
            |index: usize| !is_connected && ids.wtxids.get(index).is_some_and(|wtxid| !mempool.contains_wtxid(wtxid));

        let compact = Arc::new(CompactBlock::new(block, &ids.wtxids, self.short_id_nonce(hash), is_news));
        self.cache_compact(*hash, Arc::clone(&compact));
        compact
    }

    /// If this were predictable, somebody could prepare transactions with equal short ids.
    pub fn short_id_nonce(&self, hash: &BlockHash) -> u64 {
        self.secret.hash(Purpose::ShortIds, &[hash.as_bytes()])
    }

    pub fn cache_compact(&mut self, hash: BlockHash, compact: Arc<CompactBlock>) {
        self.last_compact.put(hash, compact);
    }

    pub fn cached_compact(&self, hash: &BlockHash) -> Option<Arc<CompactBlock>> {
        self.last_compact.get(hash).cloned()
    }

    pub fn forget_compact(&mut self, hash: &BlockHash) {
        self.last_compact.remove(hash);
    }
}

/// The peers that push blocks to us: the last three whose copy of a block was complete first (a mere announcement is
/// cheap). The one that was first longest ago is in front.
///
/// Three are early enough, and each costs some kilobytes a block. One of them is a peer that we have called, as long as
/// there is one: an attacker can open many connections to us, but cannot choose which nodes we call.
#[derive(Debug, Default)]
struct HighBandwidth {
    chosen: VecDeque<PeerId>,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct PushChange {
    start: Option<PeerId>,
    stop: Option<PeerId>,
}

impl HighBandwidth {
    fn is_chosen(&self, peer: PeerId) -> bool {
        self.chosen.contains(&peer)
    }

    fn note_first(&mut self, peer: PeerId, is_outbound: impl Fn(PeerId) -> bool) -> PushChange {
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

    fn peer_gone(&mut self, peer: PeerId) {
        self.chosen.retain(|chosen| *chosen != peer);
    }
}

#[cfg(test)]
mod tests;
