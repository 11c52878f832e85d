//! Telling peers what is new: blocks at once, or miners work on an old tip; transactions after a short random delay,
//! which hides where they came from. Neither is sent to peers that have it already, for every node would send these
//! bytes again.
//!
//! **A transaction** is announced by its hash (`Inventory`). A peer that lacks it asks for it (`GetData`), checks it
//! (`Transaction`), and announces it in turn. If its parents are unknown it waits as an *orphan*, and the parents are
//! asked for. If blocks have room and leave it out, it is announced again.
//!
//! **A new block** is pushed in compact form (`CompactBlock`, BIP 152) to peers that asked for that, before we have
//! connected it. The others get its header (`Headers`) once it is our tip.
//!
//! [`TransactionRelay`] has the state for transactions, and [`blocks::BlockRelay`] that for blocks. Both only read the
//! chain and the mempool, and return what is to be sent.

mod announce;
pub(crate) mod blocks;
mod fee_filter;
mod orphans;
pub(crate) mod package;
mod rebroadcast;
mod requests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Timestamp;
use tally_wire::InventoryItem;

use crate::chain::Chain;
use crate::input::Recent;
use crate::mempool::Mempool;
use crate::node::limits::{CONFIRMED_TRANSACTIONS, MAX_EARLY_TRANSACTIONS, REJECTED_TRANSACTIONS};
use crate::node::output::Asks;
use crate::node::peers::Peer;
use crate::node::peers::map::{PeerMap, Timed};
use crate::node::peers::peer::{Direction, PeerId};
use crate::node::relay::announce::{Announcer, Trickle};
use crate::node::relay::fee_filter::PeerFeeFilter;
use crate::node::relay::orphans::OrphanPool;
use crate::node::relay::package::CheapParents;
use crate::node::relay::requests::TransactionRequests;

/// What each peer has heard of, and the transactions that are not in the mempool: announced, waiting for their parents,
/// refused, or confirmed.
#[derive(Debug)]
pub(crate) struct TransactionRelay {
    /// The peers whose handshake is done.
    peers: PeerMap<RelayPeer>,
    trickle: Trickle,
    requests: TransactionRequests,
    orphans: OrphanPool,
    cheap_parents: CheapParents,
    /// Orphans one of whose parents has come: they are judged again.
    ready: VecDeque<Wtxid>,
    /// Orphans came during a long reorganisation. They may not lack a parent at all, and are judged again at its end.
    postponed: bool,
    rejected: Recent<Wtxid, REJECTED_TRANSACTIONS>,
    confirmed: Recent<Wtxid, CONFIRMED_TRANSACTIONS>,
    /// Back in the mempool after a reorganisation. They were in a block, so they are no secret.
    returned: Recent<Wtxid, CONFIRMED_TRANSACTIONS>,
    /// Not final on our tip, with a sender whose chain may be longer.
    early: BTreeMap<Wtxid, PeerId>,
    rebroadcasts: rebroadcast::Schedule,
}

#[derive(Debug)]
struct RelayPeer {
    direction: Direction,
    /// False for a connection for blocks only.
    relays: bool,
    announcer: Announcer,
    fee_filter: PeerFeeFilter,
}

impl Timed for RelayPeer {
    fn due(&self) -> Option<Timestamp> {
        self.announcer.due().into_iter().chain(self.fee_filter.due()).min()
    }
}

impl TransactionRelay {
    /// The arguments are the mean delays before a transaction is announced.
    pub fn new(outbound_mean_ms: u64, inbound_mean_ms: u64) -> TransactionRelay {
        TransactionRelay {
            peers: PeerMap::default(),
            trickle: Trickle::new(outbound_mean_ms, inbound_mean_ms),
            requests: TransactionRequests::default(),
            orphans: OrphanPool::default(),
            cheap_parents: CheapParents::default(),
            ready: VecDeque::new(),
            postponed: false,
            rejected: Recent::default(),
            confirmed: Recent::default(),
            returned: Recent::default(),
            early: BTreeMap::new(),
            rebroadcasts: rebroadcast::Schedule::default(),
        }
    }

    pub fn add_peer(&mut self, peer: &Peer) {
        let state = RelayPeer {
            direction: peer.direction(),
            relays: peer.relays(),
            announcer: Announcer::default(),
            fee_filter: PeerFeeFilter::default(),
        };
        self.peers.insert(peer.id(), state);
    }

    /// Forgets a peer. Returns what to ask others for instead.
    pub fn remove_peer(&mut self, id: PeerId, now: Timestamp) -> Asks {
        self.peers.remove(id);
        self.orphans.peer_gone(id);
        self.requests.peer_gone(now, id)
    }

    /// Whether transactions pass over this connection.
    pub fn relays(&self, id: PeerId) -> bool {
        self.peers.get(id).is_some_and(|peer| peer.relays)
    }

    pub fn next_timeout(&mut self) -> Option<Timestamp> {
        self.peers.next_due().into_iter().chain(self.requests.next_timeout()).min()
    }
}

/// Requesting transactions.
impl TransactionRelay {
    /// A peer has announced a transaction. Returns the request for it, if we lack it and nobody else is asked.
    pub fn request(&mut self, id: PeerId, wtxid: Wtxid, mempool: &Mempool, now: Timestamp) -> Asks {
        if mempool.contains_wtxid(&wtxid) || self.knows(&wtxid) {
            return Vec::new();
        }
        self.requests.announced(now, id, InventoryItem::Transaction(wtxid))
    }

    /// Whether a transaction outside the mempool need not be asked for: it is an orphan, refused or confirmed.
    pub fn knows(&self, wtxid: &Wtxid) -> bool {
        self.orphans.contains(wtxid) || self.rejected.contains(wtxid) || self.confirmed.contains(wtxid)
    }

    /// The peers that have announced a transaction that has not come yet.
    pub fn announcers(&self, wtxid: Wtxid) -> Vec<PeerId> {
        self.requests.announcers(&InventoryItem::Transaction(wtxid))
    }

    /// A transaction came, from a peer or in a block. Returns what to ask for now that it is not awaited any more.
    pub fn arrived(&mut self, txid: Txid, wtxid: Wtxid, now: Timestamp) -> Asks {
        let mut asks = self.requests.no_longer_wanted(now, InventoryItem::Transaction(wtxid));
        asks.extend(self.requests.no_longer_wanted(now, InventoryItem::Parent(txid)));
        asks
    }

    pub fn not_found(&mut self, id: PeerId, item: InventoryItem, now: Timestamp) -> Asks {
        self.requests.not_found(now, id, item)
    }

    /// Asks other announcers for what has not come in time.
    pub fn expire_requests(&mut self, now: Timestamp) -> Asks {
        self.requests.expire(now)
    }

    /// While the node downloads the chain it cannot judge transactions, so announcements are only noted.
    pub fn pause_requests(&mut self) {
        self.requests.pause();
    }

    pub fn resume_requests(&mut self, now: Timestamp) -> Asks {
        self.requests.resume(now)
    }

    pub fn requests_in_flight(&self, id: PeerId) -> usize {
        self.requests.in_flight(id)
    }

    /// The transaction is not asked for again until the tip moves.
    pub fn note_rejected(&mut self, wtxid: Wtxid) {
        self.rejected.insert(wtxid);
    }

    /// The transaction may be valid on a later tip.
    pub fn note_early(&mut self, senders: &[PeerId], wtxid: Wtxid) {
        if let Some(sender) = senders.first().filter(|_| self.early.len() < MAX_EARLY_TRANSACTIONS) {
            self.early.insert(wtxid, *sender);
        }
    }

    /// Once the node has caught up, it asks again for the transactions that came too early.
    pub fn request_early(&mut self, chain: &Chain, mempool: &Mempool, now: Timestamp) -> Asks {
        let mut asks = Vec::new();
        if chain.tip().height < chain.best_header().height {
            return asks;
        }

        for (wtxid, sender) in std::mem::take(&mut self.early) {
            if self.peers.contains(sender) {
                asks.extend(self.request(sender, wtxid, mempool, now));
            }
        }
        asks
    }
}

/// Orphans.
impl TransactionRelay {
    pub fn keep_orphan(&mut self, senders: &[PeerId], wtxid: Wtxid, transaction: &Arc<Transaction>, now: Timestamp) {
        for sender in senders {
            self.orphans.insert(now, *sender, wtxid, Arc::clone(transaction));
        }
    }

    /// Keeps a transaction that cannot be judged before the end of a reorganisation.
    pub fn postpone(&mut self, senders: &[PeerId], wtxid: Wtxid, transaction: &Arc<Transaction>, now: Timestamp) {
        self.keep_orphan(senders, wtxid, transaction, now);
        self.postponed = true;
    }

    /// If this is an orphan, one more peer has it. That peer can send the parents if the others leave or stay silent.
    pub fn share_orphan(
        &mut self,
        id: PeerId,
        wtxid: &Wtxid,
        chain: &Chain,
        mempool: &Mempool,
        now: Timestamp,
    ) -> Asks {
        if !self.orphans.contains(wtxid) || !self.peers.contains(id) {
            return Vec::new();
        }
        let Some(orphan) = self.orphans.share(now, id, wtxid) else {
            return Vec::new();
        };

        let spent = orphan.inputs.iter().map(|input| input.outpoint);
        let missing: Vec<OutPoint> = spent.filter(|spent| matches!(chain.coin(spent), Ok(None))).collect();
        self.request_parents(&[id], &missing, mempool, now)
    }

    /// A peer that has the child should have the parents.
    pub fn request_parents(
        &mut self,
        senders: &[PeerId],
        missing: &[OutPoint],
        mempool: &Mempool,
        now: Timestamp,
    ) -> Asks {
        let parents: BTreeSet<Txid> = missing.iter().map(|outpoint| outpoint.txid).collect();
        let mut asks = Vec::new();
        for parent in parents.into_iter().filter(|parent| !mempool.contains(parent)) {
            for sender in senders.iter().filter(|sender| self.peers.contains(**sender)) {
                asks.extend(self.requests.announced(now, *sender, InventoryItem::Parent(parent)));
            }
        }
        asks
    }

    pub fn parent_came(&mut self, parent: &Txid) {
        self.ready.extend(self.orphans.children(parent));
    }

    pub fn has_ready_orphans(&self) -> bool {
        self.postponed || !self.ready.is_empty()
    }

    /// The next orphan to judge again. It may have left the pool in the meantime.
    pub fn next_ready(&mut self) -> Option<Wtxid> {
        if std::mem::take(&mut self.postponed) {
            self.ready = self.orphans.iter().map(|(wtxid, _)| *wtxid).collect();
        }
        self.ready.pop_front()
    }

    /// Takes an orphan out of the pool, and returns it with its senders.
    pub fn remove_orphan(&mut self, wtxid: &Wtxid) -> Option<(Arc<Transaction>, Vec<PeerId>)> {
        self.orphans.take(wtxid)
    }

    pub fn expire_orphans(&mut self, now: Timestamp) {
        self.orphans.expire(now);
    }

    pub fn is_orphan(&self, wtxid: &Wtxid) -> bool {
        self.orphans.contains(wtxid)
    }

    pub fn orphans(&self) -> impl Iterator<Item = (&Wtxid, &Arc<Transaction>)> {
        self.orphans.iter()
    }

    pub fn orphan_count(&self) -> usize {
        self.orphans.len()
    }
}

/// Following the chain.
impl TransactionRelay {
    /// What was refused may be acceptable on the new tip, and after a reorganisation unconfirmed again.
    pub fn tip_moved(&mut self, is_reorg: bool) {
        self.rejected.clear();
        if is_reorg {
            self.confirmed.clear();
        }
    }

    /// A block holds this transaction. Returns what to ask for now.
    pub fn confirm(&mut self, transaction: &Transaction, txid: Txid, wtxid: Wtxid, now: Timestamp) -> Asks {
        // Nobody announces a coinbase.
        if !transaction.is_coinbase() {
            self.confirmed.insert(wtxid);
        }
        for input in &transaction.inputs {
            // The transaction itself, or a double spend that can never be valid now.
            for spender in self.orphans.spenders(&input.outpoint) {
                self.orphans.take(&spender);
            }
        }
        self.parent_came(&txid);
        self.arrived(txid, wtxid, now)
    }
}

#[cfg(test)]
mod tests;
