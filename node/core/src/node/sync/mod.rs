//! Getting the chain with the most work: headers first, then blocks from several peers.
//!
//! Anybody can send us gigabytes of worthless blocks. A header has 80 bytes, and its proof of work cannot be faked. So
//! the node first finds out by headers whose chain has the most work, and asks for the blocks of that chain only.
//!
//! **Behind the network**, the node asks for headers (`GetHeaders`, `Headers`), then for blocks (`GetData`, `Block`),
//! up to 16 from each peer. Blocks may come in any order.
//!
//! **At the tip**, a new block comes unasked in compact form (`CompactBlock`). The node puts it together from its
//! mempool and asks only for the transactions that it lacks (`GetBlockTransactions`, `BlockTransactions`).
//!
//! [`ChainSync`] knows which blocks each peer has, and what each was asked for. It reads the chain, and returns the
//! requests to send. Read `headers`, then `download`, then `compact`.

pub(crate) mod compact;
pub(crate) mod download;
pub(crate) mod gate;
pub(crate) mod headers;
pub(crate) mod low_work;
mod reorg_delay;
pub(crate) mod window;

use std::collections::{BTreeMap, BTreeSet};

use tally_consensus::error::RuleError;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Timestamp;
use tally_wire::{Services, Version};

use crate::input::Recent;
use crate::node::discovery::buckets::Secret;
use crate::node::limits::{MAX_BLOCK_SOURCES, REFUSALS_REMEMBERED};
use crate::node::output::Output;
use crate::node::peers::map::{PeerMap, Timed};
use crate::node::peers::peer::PeerId;
use crate::node::sync::compact::CompactFetches;
use crate::node::sync::download::PeerDownload;
use crate::node::sync::headers::PeerHeaders;
use crate::node::sync::low_work::LowWorkChain;
use crate::node::sync::reorg_delay::ReorgDelay;
use crate::node::sync::window::DownloadWindow;

#[derive(Debug)]
pub(crate) struct ChainSync {
    minimum_chain_work: Work,
    secret: Secret,
    /// The peers whose `Version` we have accepted.
    peers: PeerMap<SyncPeer>,
    /// No peer claims more work than this.
    highest_claim: Work,
    /// Which peer is responsible for which block that was asked for.
    in_flight: BTreeMap<BlockHash, PeerId>,
    /// One for each branch that is being downloaded.
    windows: Vec<DownloadWindow>,
    reorg_delay: ReorgDelay,
    /// When the node last began to connect stored blocks.
    busy_at: Option<Timestamp>,
    /// Which peers were asked for which block that our store has lost. Forgotten once a minute.
    lost_asked: BTreeMap<BlockHash, BTreeSet<PeerId>>,
    compact: CompactFetches,
    /// Who sent the blocks that are stored and not connected.
    senders: Recent<BlockHash, MAX_BLOCK_SOURCES, Sender>,
    /// Why blocks were refused on connecting, for the miners that submitted them.
    refusals: Recent<BlockHash, REFUSALS_REMEMBERED, RuleError>,
}

#[derive(Debug)]
struct SyncPeer {
    /// The peer is not asked for anything before its handshake is done.
    is_ready: bool,
    /// The peer has deleted old blocks.
    is_pruned: bool,
    headers: PeerHeaders,
    /// A chain that has not shown enough work. Boxed, because it is large and rare.
    low_work: Option<Box<LowWorkChain>>,
    download: PeerDownload,
}

impl Timed for SyncPeer {
    fn due(&self) -> Option<Timestamp> {
        self.headers.due().into_iter().chain(self.download.due()).min()
    }
}

/// The peer whose copy of a block we stored: the first copy that was complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sender {
    pub peer: PeerId,
    /// Whether the peer must have validated it before. A compact block may be passed on after a look at its header.
    pub answers_for_it: bool,
}

impl ChainSync {
    pub fn new(minimum_chain_work: Work, secret: Secret) -> ChainSync {
        ChainSync {
            minimum_chain_work,
            secret,
            peers: PeerMap::default(),
            highest_claim: Work::ZERO,
            in_flight: BTreeMap::new(),
            windows: Vec::new(),
            reorg_delay: ReorgDelay::default(),
            busy_at: None,
            lost_asked: BTreeMap::new(),
            compact: CompactFetches::default(),
            senders: Recent::default(),
            refusals: Recent::default(),
        }
    }

    pub fn add_peer(&mut self, id: PeerId, version: &Version) {
        let services = version.services;
        let is_pruned = services.contains(Services::RECENT_BLOCKS) && !services.contains(Services::FULL_CHAIN);
        let headers = PeerHeaders::claiming(version.chain_work);
        let download = PeerDownload::default();

        self.peers.insert(id, SyncPeer { is_ready: false, is_pruned, headers, low_work: None, download });
        self.highest_claim = self.highest_claim.max(version.chain_work);
    }

    pub fn note_ready(&mut self, id: PeerId) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.is_ready = true;
        }
    }

    /// Forgets a peer. Returns the requests to those that complete its compact blocks instead.
    pub fn remove_peer(&mut self, id: PeerId, now: Timestamp) -> Vec<Output> {
        let Some(peer) = self.peers.remove(id) else {
            return Vec::new();
        };
        for hash in peer.download.in_flight() {
            self.cancel_request(hash);
        }

        let unfinished = self.compact.peer_gone(id);
        unfinished.iter().filter_map(|block| self.ask_next(block, now)).collect()
    }

    fn ready_peers(&self) -> impl Iterator<Item = (PeerId, &SyncPeer)> {
        self.peers.iter().filter(|(_, peer)| peer.is_ready)
    }

    /// The peers that are late with headers or blocks, or that may be asked again for headers.
    pub fn due_by(&mut self, now: Timestamp) -> Vec<PeerId> {
        self.peers.due_by(now)
    }

    pub fn next_timeout(&mut self) -> Option<Timestamp> {
        [self.peers.next_due(), self.compact.next_timeout(), self.reorg_delay.next_timeout()]
            .into_iter()
            .flatten()
            .min()
    }

    pub fn note_sender(&mut self, hash: BlockHash, sender: Sender) {
        self.senders.put(hash, sender);
    }

    pub fn sender_of(&self, hash: &BlockHash) -> Option<Sender> {
        self.senders.get(hash).copied()
    }

    pub fn forget_sender(&mut self, hash: &BlockHash) {
        self.senders.remove(hash);
    }

    pub fn note_refusal(&mut self, hash: BlockHash, error: RuleError) {
        self.refusals.put(hash, error);
    }

    pub fn refusal_of(&self, hash: &BlockHash) -> Option<&RuleError> {
        self.refusals.get(hash)
    }
}
