//! Package relay for one parent with one child. As in Bitcoin Core, it needs no message of its own.
//!
//! A fee filter holds back a parent that pays too little, but not its child. The child arrives as an orphan, and the
//! node asks for the parent. The mempool refuses the parent for its fee, so the node keeps it here, judges the orphan
//! again, and offers both as a [`Package`](crate::mempool::package::Package). The same happens at the next hop.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};

use crate::node::peers::peer::PeerId;
use crate::node::relay::TransactionRelay;

/// Few are enough: the node asks for a forgotten parent again when its child arrives.
const MAX_CHEAP_PARENTS: usize = 100;
/// In encoded bytes.
const MAX_CHEAP_PARENT_BYTES: usize = 1_000_000;

/// What an orphan's missing parents are to us.
pub(crate) enum MissingParents {
    /// At least one of them has to come from a peer.
    Unknown,
    /// It lacks only this one, which it may pay for.
    OneCheap(CheapParent),
    /// A child pays for one parent only. Asking for the parents again would never end.
    SeveralCheap,
}

impl TransactionRelay {
    pub fn missing_parents(&self, missing: &[OutPoint]) -> MissingParents {
        let txids: BTreeSet<Txid> = missing.iter().map(|outpoint| outpoint.txid).collect();
        match self.cheap_parents.among(&txids).as_slice() {
            [parent] if txids.len() == 1 => MissingParents::OneCheap((*parent).clone()),
            [] | [_] => MissingParents::Unknown,
            _ => MissingParents::SeveralCheap,
        }
    }

    /// Keeps a transaction that was refused for its fee rate. Its orphans are judged again.
    pub fn keep_cheap_parent(&mut self, senders: &[PeerId], transaction: Arc<Transaction>) {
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

    pub fn forget_cheap_parent(&mut self, txid: &Txid) {
        self.cheap_parents.remove(txid);
    }

    /// Whether a refused transaction is judged again, because an orphan may pay for it.
    pub fn reconsiders(&self, txid: &Txid, wtxid: &Wtxid) -> bool {
        self.rejected.contains(wtxid) && !self.cheap_parents.contains(txid) && !self.orphans.children(txid).is_empty()
    }
}

/// The last transactions that were refused for their fee rate, oldest first.
#[derive(Debug, Default)]
pub(super) struct CheapParents(VecDeque<CheapParent>);

#[derive(Debug, Clone)]
pub(crate) struct CheapParent {
    pub txid: Txid,
    size: usize,
    pub transaction: Arc<Transaction>,
    pub senders: Vec<PeerId>,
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

    fn among(&self, txids: &BTreeSet<Txid>) -> Vec<&CheapParent> {
        self.0.iter().filter(|parent| txids.contains(&parent.txid)).collect()
    }

    fn bytes(&self) -> usize {
        self.0.iter().map(|parent| parent.size).sum()
    }
}
