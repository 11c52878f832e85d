//! Package relay for one parent with one child. As in Bitcoin Core, it needs no message of its own.
//!
//! A fee filter holds back a parent that pays too little, but not its child. The child arrives as an orphan, and the
//! node asks for the parent. The mempool refuses the parent for its fee, so the node keeps it here, judges the orphan
//! again, and offers both as a [`Package`]. The same happens at the next hop.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Timestamp;

use crate::mempool::MempoolError;
use crate::mempool::package::{AcceptedPackage, Package, PackageError};
use crate::node::Node;
use crate::node::output::Delivered;
use crate::node::peers::peer::PeerId;
use crate::node::relay::RelayMemory;

/// Few are enough: the node asks for a forgotten parent again when its child arrives.
const MAX_CHEAP_PARENTS: usize = 100;
/// In encoded bytes.
const MAX_CHEAP_PARENT_BYTES: usize = 1_000_000;

impl Node {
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

    fn accept_package(&mut self, package: &Package) -> Result<AcceptedPackage, PackageError> {
        let result = self.mempool.accept_package(package, &self.chain, self.now);
        match &result {
            Ok(AcceptedPackage { parent, child }) => {
                self.net.relay.cheap_parents.remove(&parent.txid);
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

    /// Handles a transaction with missing inputs. True if the mempool accepts it in a package.
    pub(super) fn take_orphan(&mut self, senders: &[PeerId], child: &Arc<Transaction>, missing: &[OutPoint]) -> bool {
        let txids: BTreeSet<Txid> = missing.iter().map(|outpoint| outpoint.txid).collect();
        match self.net.relay.cheap_parents.among(&txids).as_slice() {
            [parent] if txids.len() == 1 => return self.take_package(parent, senders, child, missing),
            [] | [_] => self.wait_for_parents(senders, child, missing),
            // A child pays for one parent only. Asking for the parents again would never end.
            _ => {
                self.net.relay.rejected.insert(child.wtxid());
            }
        }
        false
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
                self.net.relay.cheap_parents.remove(&parent.txid);
                self.reject_transaction(&parent.senders, parent.transaction.wtxid(), &error);

                // Anybody can send the parent with a false witness. The child's other senders may have the true one.
                let others: Vec<PeerId> = senders.iter().copied().filter(|id| !parent.senders.contains(id)).collect();
                self.wait_for_parents(&others, child, missing);
            }
        }
        false
    }
}

impl RelayMemory {
    /// Keeps a transaction that was refused for its fee rate. Its orphans are judged again.
    pub(super) fn keep_cheap_parent(&mut self, senders: &[PeerId], transaction: Arc<Transaction>) {
        let txid = transaction.txid();
        let size = transaction.encoded_size();
        self.cheap_parents.insert(CheapParent { txid, size, transaction, senders: senders.to_vec() });

        // Such parents cost nothing, so they must not queue an orphan twice.
        let mut children = self.orphans.children(&txid);
        for queued in &self.ready {
            children.remove(queued);
        }
        self.ready.extend(children);
    }

    /// Whether a refused transaction is judged again, because an orphan may pay for it.
    pub(super) fn reconsiders(&self, txid: &Txid, wtxid: &Wtxid) -> bool {
        self.rejected.contains(wtxid) && !self.cheap_parents.contains(txid) && !self.orphans.children(txid).is_empty()
    }
}

/// The last transactions that were refused for their fee rate, oldest first.
#[derive(Debug, Default)]
pub(super) struct CheapParents(VecDeque<CheapParent>);

#[derive(Debug, Clone)]
struct CheapParent {
    txid: Txid,
    size: usize,
    transaction: Arc<Transaction>,
    senders: Vec<PeerId>,
}

impl CheapParents {
    fn insert(&mut self, parent: CheapParent) {
        self.remove(&parent.txid);
        self.0.push_back(parent);
        while self.0.len() > MAX_CHEAP_PARENTS || self.bytes() > MAX_CHEAP_PARENT_BYTES {
            self.0.pop_front();
        }
    }

    fn remove(&mut self, txid: &Txid) {
        self.0.retain(|parent| parent.txid != *txid);
    }

    fn contains(&self, txid: &Txid) -> bool {
        self.0.iter().any(|parent| parent.txid == *txid)
    }

    fn among(&self, txids: &BTreeSet<Txid>) -> Vec<CheapParent> {
        self.0.iter().filter(|parent| txids.contains(&parent.txid)).cloned().collect()
    }

    fn bytes(&self) -> usize {
        self.0.iter().map(|parent| parent.size).sum()
    }
}
