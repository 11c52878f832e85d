//! A transaction from its arrival to the mempool, and on to other peers. It comes from a wallet
//! ([`Node::submit_transaction`]) or from a peer ([`Node::on_transaction`]), alone or in a
//! [package](crate::node::relay::package).

use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Timestamp;
use tally_rpc::events::{Event, RemovalReason};

use crate::mempool::package::{AcceptedPackage, Package, PackageError};
use crate::mempool::{Accepted, KeptTransaction, MempoolError};
use crate::node::Node;
use crate::node::limits::ORPHANS_PER_TURN;
use crate::node::output::Delivered;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::relay::package::{CheapParent, MissingParents};

/// From the driver.
impl Node {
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
                node.transaction_relay.announce_again(wtxid, &node.mempool, now, &mut node.random);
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

    /// Accepts a package from a wallet or from the operator, and passes it on.
    pub fn submit_package(&mut self, now: Timestamp, package: &Package) -> Result<AcceptedPackage, PackageError> {
        self.turn(now, |node| {
            let result = node.accept_package(package);
            if let Ok(AcceptedPackage { parent, child }) = &result {
                node.note_delivery(Delivered::Transaction(parent.txid), None);
                node.note_delivery(Delivered::Transaction(child.txid), None);
            }
            node.retry_orphans();
            result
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

/// From a peer.
impl Node {
    pub(crate) fn on_transaction(&mut self, id: PeerId, transaction: Arc<Transaction>) {
        // Over a connection for blocks only, nothing else is accepted.
        if !self.transaction_relay.relays(id) {
            return;
        }

        let txid = transaction.txid();
        let wtxid = transaction.wtxid();
        self.transaction_relay.note_known(id, &wtxid);
        let announcers = self.transaction_relay.announcers(wtxid);
        let asks = self.transaction_relay.arrived(txid, wtxid, self.now);
        self.ask_for(asks);

        if self.chain.is_syncing() {
            return self.transaction_relay.note_early(&[id], wtxid);
        }
        if self.transaction_relay.is_orphan(&wtxid) {
            // One more peer has sent it: it counts for that one's share too.
            self.share_orphan(id, &wtxid);
            return self.transaction_relay.keep_orphan(&[id], wtxid, &transaction, self.now);
        }
        let is_known = self.mempool.contains_wtxid(&wtxid) || self.transaction_relay.knows(&wtxid);
        if is_known && !self.transaction_relay.reconsiders(&txid, &wtxid) {
            return;
        }

        if self.take_transaction(&[id], wtxid, transaction) {
            self.peers.note_new_transaction(id, self.now);
        }
        for announcer in announcers {
            self.share_orphan(announcer, &wtxid);
        }
        self.retry_orphans();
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
            Err(MempoolError::ReorgUnderway) => self.transaction_relay.postpone(senders, wtxid, &transaction, self.now),
            Err(MempoolError::Chain(error)) if error.is_fatal() => self.halt(&error),
            Err(error) => {
                self.reject_transaction(senders, wtxid, &error);
                if error.is_low_fee_rate() {
                    self.transaction_relay.keep_cheap_parent(senders, transaction);
                }
            }
        }
        false
    }

    fn reject_transaction(&mut self, senders: &[PeerId], wtxid: Wtxid, error: &MempoolError) {
        self.transaction_relay.note_rejected(wtxid);
        if matches!(error, MempoolError::NotFinal { .. }) {
            self.transaction_relay.note_early(senders, wtxid);
        }
        if let MempoolError::Rule(error) = error {
            for sender in senders {
                self.punish(*sender, Violation::Transaction { wtxid, error: error.clone() });
            }
        }
    }
}

/// Orphans and packages.
impl Node {
    /// Handles a transaction with missing inputs. True if the mempool accepts it in a package.
    fn take_orphan(&mut self, senders: &[PeerId], child: &Arc<Transaction>, missing: &[OutPoint]) -> bool {
        match self.transaction_relay.missing_parents(missing) {
            MissingParents::Unknown => self.wait_for_parents(senders, child, missing),
            MissingParents::OneCheap(parent) => return self.take_package(&parent, senders, child, missing),
            MissingParents::SeveralCheap => self.transaction_relay.note_rejected(child.wtxid()),
        }
        false
    }

    fn wait_for_parents(&mut self, senders: &[PeerId], orphan: &Arc<Transaction>, missing: &[OutPoint]) {
        self.transaction_relay.keep_orphan(senders, orphan.wtxid(), orphan, self.now);
        let asks = self.transaction_relay.request_parents(senders, missing, &self.mempool, self.now);
        self.ask_for(asks);
    }

    pub(crate) fn share_orphan(&mut self, id: PeerId, wtxid: &Wtxid) {
        let asks = self.transaction_relay.share_orphan(id, wtxid, &self.chain, &self.mempool, self.now);
        self.ask_for(asks);
    }

    /// Judges some of the orphans again whose parents have come: a thousand orphans must not hold up a block.
    pub(crate) fn retry_orphans(&mut self) {
        if !self.mempool.is_in_step(&self.chain) {
            return;
        }
        for _ in 0..ORPHANS_PER_TURN {
            let Some(wtxid) = self.transaction_relay.next_ready() else {
                return;
            };
            if let Some((transaction, senders)) = self.transaction_relay.remove_orphan(&wtxid) {
                self.take_transaction(&senders, wtxid, transaction);
            }
        }
    }

    pub fn orphan_count(&self) -> usize {
        self.transaction_relay.orphan_count()
    }

    fn take_package(
        &mut self,
        parent: &CheapParent,
        senders: &[PeerId],
        child: &Arc<Transaction>,
        missing: &[OutPoint],
    ) -> bool {
        let Some(package) = Package::new(parent.transaction.clone(), child.clone()) else {
            return false;
        };

        match self.accept_package(&package) {
            Ok(accepted) => {
                self.note_delivery(Delivered::Transaction(parent.txid), parent.senders.first().copied());
                self.note_delivery(Delivered::Transaction(accepted.child.txid), senders.first().copied());
                return true;
            }
            Err(PackageError::Child(error)) => self.reject_transaction(senders, child.wtxid(), &error),
            Err(PackageError::Parent(error)) => {
                self.transaction_relay.forget_cheap_parent(&parent.txid);
                self.reject_transaction(&parent.senders, parent.transaction.wtxid(), &error);

                // Anybody can send the parent with a false witness. The child's other senders may have the true one.
                let others: Vec<PeerId> = senders.iter().copied().filter(|id| !parent.senders.contains(id)).collect();
                self.wait_for_parents(&others, child, missing);
            }
        }
        false
    }

    fn accept_package(&mut self, package: &Package) -> Result<AcceptedPackage, PackageError> {
        let result = self.mempool.accept_package(package, &self.chain, self.now);
        match &result {
            Ok(AcceptedPackage { parent, child }) => {
                self.transaction_relay.forget_cheap_parent(&parent.txid);
                self.transaction_accepted(parent);
                self.transaction_accepted(child);
            }
            Err(PackageError::Parent(MempoolError::Chain(error)) | PackageError::Child(MempoolError::Chain(error))) => {
                self.halt_if_fatal(error);
            }
            Err(_) => {}
        }
        result
    }
}

/// After the mempool has accepted a transaction.
impl Node {
    fn transaction_accepted(&mut self, accepted: &Accepted) {
        self.emit_accepted(&accepted.txid);
        self.emit_removed(&accepted.replaced, RemovalReason::Replaced);
        self.emit_removed(&accepted.evicted, RemovalReason::Evicted);

        self.announce_transaction(accepted.wtxid);
        self.transaction_relay.parent_came(&accepted.txid);
    }

    /// Queues the transaction for all peers. Each queue is sent at the end of the turn in which its delay is over.
    fn announce_transaction(&mut self, wtxid: Wtxid) {
        self.transaction_relay.announce(wtxid, &self.mempool, self.now, &mut self.random);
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
}

#[cfg(test)]
mod tests;
