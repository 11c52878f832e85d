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

pub(crate) mod announce;
pub(crate) mod orphans;
mod package;
mod rebroadcast;
pub(crate) mod requests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Timestamp;
use tally_rpc::events::{Event, RemovalReason};
use tally_wire::InventoryItem;

use crate::input::Recent;
use crate::mempool::{Accepted, KeptTransaction, MempoolError};
use crate::node::Node;
use crate::node::limits::{CONFIRMED_TRANSACTIONS, MAX_EARLY_TRANSACTIONS, ORPHANS_PER_TURN, REJECTED_TRANSACTIONS};
use crate::node::output::Delivered;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::relay::orphans::OrphanPool;
use crate::node::relay::package::CheapParents;
use crate::node::relay::requests::{Asks, TransactionRequests};

impl Node {
    pub(crate) fn on_transaction(&mut self, id: PeerId, transaction: Arc<Transaction>) {
        // Over a connection for blocks only, nothing else is accepted.
        let Some(peer) = self.net.peers.get_mut_untimed(&id).filter(|peer| peer.relays()) else {
            return;
        };
        let (txid, wtxid) = (transaction.txid(), transaction.wtxid());
        peer.announcer.note_known(&wtxid);
        let announcers = self.net.relay.requests.announcers(&InventoryItem::Transaction(wtxid));
        let asks = self.net.relay.arrived(txid, wtxid, self.now);
        self.ask_for(asks);
        if self.chain.is_syncing() {
            return self.net.relay.came_early(&[id], wtxid);
        }
        if self.net.relay.orphans.contains(&wtxid) {
            // One more peer has sent it: it counts for that one's share too.
            self.share_orphan(id, &wtxid);
            self.net.relay.keep_orphan(&[id], wtxid, &transaction, self.now);
        } else if !self.knows_transaction(&wtxid) || self.net.relay.reconsiders(&txid, &wtxid) {
            let is_news = self.take_transaction(&[id], wtxid, transaction);
            if let Some(peer) = self.net.peers.get_mut_untimed(&id).filter(|_| is_news) {
                peer.last_transaction_at = Some(self.now);
            }
            for announcer in announcers {
                self.share_orphan(announcer, &wtxid);
            }
            self.retry_orphans();
        }
    }

    /// If this is an orphan, one more peer has it. That peer can send the parents if the others leave or stay silent.
    pub(crate) fn share_orphan(&mut self, id: PeerId, wtxid: &Wtxid) {
        if self.net.peers.contains_key(&id)
            && let Some(orphan) = self.net.relay.orphans.share(self.now, id, wtxid)
        {
            let spent = orphan.inputs.iter().map(|input| input.outpoint);
            let missing: Vec<OutPoint> = spent.filter(|spent| matches!(self.chain.coin(spent), Ok(None))).collect();
            self.ask_for_parents(&[id], &missing);
        }
    }

    /// Once the node has caught up, it asks again for the transactions that came too early.
    pub(crate) fn ask_for_early_transactions(&mut self) {
        if self.chain.tip().height < self.chain.best_header().height {
            return;
        }

        let mut asks = Vec::new();
        for (wtxid, sender) in std::mem::take(&mut self.net.relay.early) {
            if self.net.peers.contains_key(&sender) && !self.knows_transaction(&wtxid) {
                asks.extend(self.net.relay.requests.announced(self.now, sender, InventoryItem::Transaction(wtxid)));
            }
        }
        self.ask_for(asks);
    }

    /// Whether a transaction need not be asked for: it is here, was refused or was confirmed.
    pub(crate) fn knows_transaction(&self, wtxid: &Wtxid) -> bool {
        self.mempool.contains_wtxid(wtxid) || self.net.relay.knows(wtxid)
    }

    /// Offers a transaction that these peers sent to the mempool; true if that accepts it.
    fn take_transaction(&mut self, senders: &[PeerId], wtxid: Wtxid, transaction: Arc<Transaction>) -> bool {
        match self.mempool.accept(transaction.clone(), &self.chain, self.now) {
            Ok(accepted) => {
                self.note_delivery(Delivered::Transaction(accepted.txid), senders.first().copied());
                self.transaction_accepted(&accepted);
                return true;
            }
            Err(MempoolError::MissingInputs { missing }) => return self.take_orphan(senders, &transaction, &missing),
            Err(MempoolError::ReorgUnderway) => {
                self.net.relay.keep_orphan(senders, wtxid, &transaction, self.now);
                self.net.relay.postponed = true;
            }
            Err(MempoolError::Chain(error)) if error.is_fatal() => self.halt(&error),
            Err(error) => {
                self.reject_transaction(senders, wtxid, &error);
                if error.is_low_fee_rate() {
                    self.net.relay.keep_cheap_parent(senders, transaction);
                }
            }
        }
        false
    }

    fn reject_transaction(&mut self, senders: &[PeerId], wtxid: Wtxid, error: &MempoolError) {
        self.net.relay.rejected.insert(wtxid);
        if matches!(error, MempoolError::NotFinal { .. }) {
            self.net.relay.came_early(senders, wtxid);
        }
        if let MempoolError::Rule(error) = error {
            for sender in senders {
                self.punish(*sender, Violation::Transaction { wtxid, error: error.clone() });
            }
        }
    }

    fn wait_for_parents(&mut self, senders: &[PeerId], orphan: &Arc<Transaction>, missing: &[OutPoint]) {
        self.net.relay.keep_orphan(senders, orphan.wtxid(), orphan, self.now);
        self.ask_for_parents(senders, missing);
    }

    /// A peer that has the child should have the parents.
    fn ask_for_parents(&mut self, senders: &[PeerId], missing: &[OutPoint]) {
        let parents: BTreeSet<Txid> = missing.iter().map(|outpoint| outpoint.txid).collect();
        let mut asks = Vec::new();
        for parent in parents.into_iter().filter(|parent| !self.mempool.contains(parent)) {
            for sender in senders.iter().filter(|sender| self.net.peers.contains_key(sender)) {
                asks.extend(self.net.relay.requests.announced(self.now, *sender, InventoryItem::Parent(parent)));
            }
        }
        self.ask_for(asks);
    }

    fn transaction_accepted(&mut self, accepted: &Accepted) {
        self.emit_accepted(&accepted.txid);
        self.emit_removed(&accepted.replaced, RemovalReason::Replaced);
        self.emit_removed(&accepted.evicted, RemovalReason::Evicted);
        self.announce_transaction(accepted.wtxid);
        self.net.relay.parent_came(&accepted.txid);
    }

    pub(crate) fn emit_accepted(&mut self, txid: &Txid) {
        if let Some(entry) = self.mempool.get(txid) {
            let size = u32::try_from(entry.size).unwrap_or(u32::MAX);
            let event = Event::TransactionAccepted { txid: *txid, wtxid: entry.wtxid, fee: entry.fee, size };
            self.emit(event);
        }
    }

    fn emit_removed(&mut self, txids: &[Txid], reason: RemovalReason) {
        for txid in txids {
            self.emit(Event::TransactionRemoved { txid: *txid, reason });
        }
    }

    /// Judges some of the orphans again whose parents have come: a thousand orphans must not hold up a block.
    pub(crate) fn retry_orphans(&mut self) {
        if !self.mempool.is_in_step(&self.chain) {
            return;
        }
        for _ in 0..ORPHANS_PER_TURN {
            let Some(wtxid) = self.net.relay.next_ready() else {
                return;
            };
            if let Some((transaction, senders)) = self.net.relay.orphans.take(&wtxid) {
                self.take_transaction(&senders, wtxid, transaction);
            }
        }
    }

    pub(crate) fn ask_others_for_transactions(&mut self) {
        let asks = self.net.relay.requests.expire(self.now);
        self.ask_for(asks);
    }

    pub fn orphan_count(&self) -> usize {
        self.net.relay.orphans.len()
    }

    /// Accepts a transaction from a wallet or from the operator, and passes it on. A known one is announced again.
    pub fn submit_transaction(
        &mut self,
        now: Timestamp,
        transaction: Arc<Transaction>,
    ) -> Result<Accepted, MempoolError> {
        self.turn(now, |node| {
            let result = node.mempool.accept(transaction, &node.chain, now);
            if let Ok(accepted) = &result {
                node.note_delivery(Delivered::Transaction(accepted.txid), None);
            }
            if let Err(MempoolError::AlreadyInMempool { txid }) = &result
                && let Some(wtxid) = node.mempool.get(txid).map(|entry| entry.wtxid)
            {
                node.announce_again(wtxid);
            }
            node.follow_submission(result)
        })
    }

    /// Accepts a transaction that the mempool held when the node was stopped, and passes it on.
    pub fn restore_transaction(&mut self, now: Timestamp, kept: KeptTransaction) -> Result<Accepted, MempoolError> {
        self.turn(now, |node| {
            let result = node.mempool.accept_again(kept, &node.chain, now);
            node.follow_submission(result)
        })
    }

    fn follow_submission(&mut self, result: Result<Accepted, MempoolError>) -> Result<Accepted, MempoolError> {
        match &result {
            Ok(accepted) => {
                self.transaction_accepted(accepted);
                self.retry_orphans();
            }
            Err(MempoolError::Chain(error)) => self.halt_if_fatal(error),
            Err(_) => {}
        }
        result
    }
}

/// Transactions that are not in the mempool: announced, waiting for their parents, refused, or confirmed.
#[derive(Debug, Default)]
pub(crate) struct RelayMemory {
    pub requests: TransactionRequests,
    pub orphans: OrphanPool,
    cheap_parents: CheapParents,
    /// Orphans one of whose parents has come: they are judged again.
    ready: VecDeque<Wtxid>,
    /// Orphans came during a long reorganisation. They may not lack a parent at all, and are judged again when it is over.
    postponed: bool,
    rejected: Recent<Wtxid, REJECTED_TRANSACTIONS>,
    confirmed: Recent<Wtxid, CONFIRMED_TRANSACTIONS>,
    /// Back in the mempool after a reorganisation. They were in a block, so they are no secret.
    pub returned: Recent<Wtxid, CONFIRMED_TRANSACTIONS>,
    /// Not final on our tip, with a sender whose chain may be longer.
    early: BTreeMap<Wtxid, PeerId>,
    rebroadcasts: rebroadcast::Schedule,
}

impl RelayMemory {
    fn came_early(&mut self, senders: &[PeerId], wtxid: Wtxid) {
        if let Some(sender) = senders.first().filter(|_| self.early.len() < MAX_EARLY_TRANSACTIONS) {
            self.early.insert(wtxid, *sender);
        }
    }

    pub fn knows(&self, wtxid: &Wtxid) -> bool {
        self.orphans.contains(wtxid) || self.rejected.contains(wtxid) || self.confirmed.contains(wtxid)
    }

    /// A transaction came, from a peer or in a block. Returns what to ask for now that it is not awaited any more.
    pub fn arrived(&mut self, txid: Txid, wtxid: Wtxid, now: Timestamp) -> Asks {
        let mut asks = self.requests.no_longer_wanted(now, InventoryItem::Transaction(wtxid));
        asks.extend(self.requests.no_longer_wanted(now, InventoryItem::Parent(txid)));
        asks
    }

    pub fn keep_orphan(&mut self, senders: &[PeerId], wtxid: Wtxid, transaction: &Arc<Transaction>, now: Timestamp) {
        for sender in senders {
            self.orphans.insert(now, *sender, wtxid, Arc::clone(transaction));
        }
    }

    pub fn has_ready_orphans(&self) -> bool {
        self.postponed || !self.ready.is_empty()
    }

    pub fn parent_came(&mut self, parent: &Txid) {
        self.ready.extend(self.orphans.children(parent));
    }

    pub fn next_ready(&mut self) -> Option<Wtxid> {
        if std::mem::take(&mut self.postponed) {
            self.ready = self.orphans.iter().map(|(wtxid, _)| *wtxid).collect();
        }
        self.ready.pop_front()
    }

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
