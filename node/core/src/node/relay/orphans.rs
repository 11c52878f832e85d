//! Orphans: transactions whose parents have not come yet.
//!
//! Anybody can invent orphans without end, so they are limited, and no peer may push out what another sent. Every
//! orphan counts for the share of each peer that sent it. A peer over its share loses its own oldest orphan; if others
//! sent that one too, it stays on their account. What counts is memory, of which many small inputs take far more than
//! their encoding has bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Timestamp;

use crate::node::limits::{MAX_ORPHAN_BYTES_PER_PEER, MAX_ORPHANS_PER_PEER, ORPHAN_EXPIRY_MS};
use crate::node::peers::peer::PeerId;

/// Memory of an input beyond its encoding: its entries in the index below, generously.
const ORPHAN_INPUT_BYTES: usize = 400;
/// Memory of a policy or a part of one. A number, because the real size differs between processors, and nodes must
/// decide alike on all of them: a simulated world can be repeated in a browser.
const POLICY_NODE_BYTES: usize = 40;
const _: () = assert!(size_of::<SpendingPolicy>() <= POLICY_NODE_BYTES);

#[derive(Debug, Default)]
pub(crate) struct OrphanPool {
    orphans: BTreeMap<Wtxid, Orphan>,
    by_outpoint: BTreeSet<(OutPoint, Wtxid)>,
    by_peer: BTreeMap<PeerId, Account>,
    expiries: BTreeSet<(Timestamp, Wtxid)>,
    sequence: u64,
}

#[derive(Debug)]
struct Orphan {
    transaction: Arc<Transaction>,
    bytes: usize,
    expires: Timestamp,
    senders: BTreeMap<PeerId, u64>,
}

#[derive(Debug, Default)]
struct Account {
    /// By the order in which they came.
    orphans: BTreeMap<u64, Wtxid>,
    bytes: usize,
}

impl OrphanPool {
    pub fn insert(&mut self, now: Timestamp, peer: PeerId, wtxid: Wtxid, transaction: Arc<Transaction>) {
        let bytes = self.orphans.get(&wtxid).map_or_else(|| memory(&transaction), |orphan| Some(orphan.bytes));
        let Some(bytes) = bytes.filter(|bytes| *bytes <= MAX_ORPHAN_BYTES_PER_PEER) else {
            return;
        };
        if !self.orphans.contains_key(&wtxid) {
            let expires = now.saturating_add_millis(ORPHAN_EXPIRY_MS);
            for input in &transaction.inputs {
                self.by_outpoint.insert((input.outpoint, wtxid));
            }
            self.expiries.insert((expires, wtxid));
            let orphan = Orphan { transaction, bytes, expires, senders: BTreeMap::new() };
            self.orphans.insert(wtxid, orphan);
        }
        let Some(orphan) = self.orphans.get_mut(&wtxid) else {
            return;
        };
        if orphan.senders.contains_key(&peer) {
            return;
        }
        self.sequence += 1;
        orphan.senders.insert(peer, self.sequence);
        let account = self.by_peer.entry(peer).or_default();
        account.orphans.insert(self.sequence, wtxid);
        account.bytes += bytes;
        self.enforce_share(peer);
    }

    /// Puts an orphan on the account of one more peer, and returns it. An announcement is cheap, so it pushes nothing
    /// out: otherwise a peer could make us look up the same coins without end.
    pub fn share(&mut self, now: Timestamp, peer: PeerId, wtxid: &Wtxid) -> Option<Arc<Transaction>> {
        let orphan = self.orphans.get(wtxid).filter(|orphan| !orphan.senders.contains_key(&peer))?;
        let is_full = |account: &Account| {
            account.orphans.len() >= MAX_ORPHANS_PER_PEER || account.bytes + orphan.bytes > MAX_ORPHAN_BYTES_PER_PEER
        };
        if self.by_peer.get(&peer).is_some_and(is_full) {
            return None;
        }

        let transaction = Arc::clone(&orphan.transaction);
        self.insert(now, peer, *wtxid, Arc::clone(&transaction));
        Some(transaction)
    }

    fn enforce_share(&mut self, peer: PeerId) {
        while let Some(account) = self.by_peer.get(&peer)
            && (account.orphans.len() > MAX_ORPHANS_PER_PEER || account.bytes > MAX_ORPHAN_BYTES_PER_PEER)
            && let Some(oldest) = account.orphans.values().next().copied()
        {
            self.forget_sender(peer, oldest);
        }
    }

    /// Takes an orphan off a peer's account, and out of the pool if no other peer sent it.
    fn forget_sender(&mut self, peer: PeerId, wtxid: Wtxid) {
        let Some(orphan) = self.orphans.get_mut(&wtxid) else {
            return;
        };
        let Some(sequence) = orphan.senders.remove(&peer) else {
            return;
        };
        let (bytes, is_last) = (orphan.bytes, orphan.senders.is_empty());
        self.discharge(peer, sequence, bytes);
        if is_last {
            self.take(&wtxid);
        }
    }

    fn discharge(&mut self, peer: PeerId, sequence: u64, bytes: usize) {
        if let Some(account) = self.by_peer.get_mut(&peer) {
            account.orphans.remove(&sequence);
            account.bytes -= bytes;
            if account.orphans.is_empty() {
                self.by_peer.remove(&peer);
            }
        }
    }

    pub fn take(&mut self, wtxid: &Wtxid) -> Option<(Arc<Transaction>, Vec<PeerId>)> {
        let orphan = self.orphans.remove(wtxid)?;
        for input in &orphan.transaction.inputs {
            self.by_outpoint.remove(&(input.outpoint, *wtxid));
        }
        self.expiries.remove(&(orphan.expires, *wtxid));
        for (peer, sequence) in &orphan.senders {
            self.discharge(*peer, *sequence, orphan.bytes);
        }
        Some((orphan.transaction, orphan.senders.into_keys().collect()))
    }

    pub fn children(&self, parent: &Txid) -> BTreeSet<Wtxid> {
        let from = (OutPoint { txid: *parent, index: 0 }, Wtxid::ZERO);
        let children = self.by_outpoint.range(from..).take_while(|(spent, _)| spent.txid == *parent);
        children.map(|(_, wtxid)| *wtxid).collect()
    }

    /// The orphans that spend this coin. At most one of them can ever be confirmed: the others would be double spends.
    pub fn spenders(&self, outpoint: &OutPoint) -> Vec<Wtxid> {
        let from = (*outpoint, Wtxid::ZERO);
        self.by_outpoint.range(from..).take_while(|(spent, _)| spent == outpoint).map(|(_, wtxid)| *wtxid).collect()
    }

    pub fn contains(&self, wtxid: &Wtxid) -> bool {
        self.orphans.contains_key(wtxid)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Wtxid, &Arc<Transaction>)> {
        self.orphans.iter().map(|(wtxid, orphan)| (wtxid, &orphan.transaction))
    }

    pub fn len(&self) -> usize {
        self.orphans.len()
    }

    pub fn peer_gone(&mut self, peer: PeerId) {
        let Some(account) = self.by_peer.get(&peer) else {
            return;
        };
        let sent: Vec<Wtxid> = account.orphans.values().copied().collect();
        for wtxid in sent {
            self.forget_sender(peer, wtxid);
        }
    }

    pub fn expire(&mut self, now: Timestamp) {
        while let Some((expires, wtxid)) = self.expiries.first().copied()
            && expires <= now
        {
            self.expiries.remove(&(expires, wtxid));
            self.take(&wtxid);
        }
    }
}

/// What a transaction takes here, in bytes; `None` if it can never be valid, whatever its parents are.
fn memory(transaction: &Transaction) -> Option<usize> {
    let mut nodes = 0;
    for input in &transaction.inputs {
        input.witness.policy.check_limits().ok()?;
        nodes += policy_nodes(&input.witness.policy);
    }
    Some(transaction.encoded_size() + transaction.inputs.len() * ORPHAN_INPUT_BYTES + nodes * POLICY_NODE_BYTES)
}

fn policy_nodes(policy: &SpendingPolicy) -> usize {
    match policy {
        SpendingPolicy::Threshold { of, .. } => 1 + of.iter().map(policy_nodes).sum::<usize>(),
        _ => 1,
    }
}

#[cfg(test)]
mod tests;
