//! A local testnet can go back to a saved state, or be made again. Its owner has then undone the later payments on
//! purpose, so the wallet must not send them again as it does after a reorg. It forgets their orders instead.
//!
//! The testnet can also go forward again, to a later saved state. So an order with a purpose is only put aside. If the
//! network has one of its transactions again, it returns, and its purpose is not paid twice.

use std::collections::BTreeSet;
use std::mem;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::params::ChainId;
use tally_primitives::units::Height;

use super::{Attempt, Book, Graph, Order, OrderId, OrderRef, Receipt};
use crate::label::Label;

/// What the nodes of a testnet have after it has gone back.
#[derive(Clone, Debug, Default)]
pub struct Survivors {
    /// In a chain or a mempool: the wallet's own history, and those of [`Book::all_txids`].
    pub txids: BTreeSet<Txid>,
    /// Whether every node has answered, and has all history. Only then is a missing transaction known to be undone.
    pub is_complete: bool,
    pub tip: Height,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Forgotten {
    pub ids: BTreeSet<OrderId>,
    /// The open orders with a purpose, and their attempts.
    orders: Vec<Order>,
    graph: Graph,
    /// The finished orders with a purpose.
    receipts: Vec<Receipt>,
}

impl Forgotten {
    pub fn is_empty(&self) -> bool {
        *self == Forgotten::default()
    }
}

impl Book {
    /// The chain of a local testnet that these orders belong to.
    pub fn chain(&self) -> Option<&ChainId> {
        self.chain.as_ref()
    }

    pub fn note_chain(&mut self, chain: ChainId) {
        self.chain = Some(chain);
    }

    /// The transactions that [`Book::go_back`] must know about. `archived` are the receipts that have left the book.
    pub fn all_txids(&self, archived: &[Receipt]) -> BTreeSet<Txid> {
        let open = self.attempts().map(|attempt| attempt.txid).chain(self.graph.0.keys().copied());
        let finished = self.receipts.iter().chain(archived).flat_map(Receipt::txids);
        open.chain(finished).chain(self.forgotten_txids()).collect()
    }

    /// Follows a testnet that has gone back. Returns the orders that it forgets.
    pub fn go_back(&mut self, survivors: &Survivors, archived: &[Receipt]) -> Vec<OrderRef> {
        self.highest_tip = Some(survivors.tip);

        let mut forgotten = Vec::new();
        if survivors.is_complete {
            forgotten.extend(self.forget_open(&survivors.txids));
            forgotten.extend(self.forget_finished(&survivors.txids, archived));
            forgotten.sort_by_key(|order| order.id());
            forgotten.dedup_by_key(|order| order.id());
            self.forgotten.ids.extend(forgotten.iter().map(|order| order.id()));
        }
        self.recall(&survivors.txids);

        // Later payments are found by their height.
        for order in &mut self.orders {
            order.height = order.height.min(Some(survivors.tip));
        }
        self.hold_undone(&survivors.txids);
        forgotten
    }

    fn forget_open(&mut self, survivors: &BTreeSet<Txid>) -> Vec<OrderRef> {
        let is_undone = |order: &mut Order| {
            let stays = order.contract.is_some() || order.attempts.iter().all(Attempt::is_draft);
            !stays && order.attempts.iter().all(|attempt| !survivors.contains(&attempt.txid))
        };
        let undone: Vec<Order> = self.orders.extract_if(.., is_undone).collect();
        let references = undone.iter().map(Order::reference).collect();

        for order in undone.into_iter().filter(|order| order.purpose.is_some()) {
            self.forgotten.graph.extend(order.attempts.iter().filter_map(|it| self.graph.0.get(&it.txid)).cloned());
            self.forgotten.orders.push(order);
        }
        references
    }

    fn forget_finished(&mut self, survivors: &BTreeSet<Txid>, archived: &[Receipt]) -> Vec<OrderRef> {
        let archived = Vec::from_iter(archived.iter().filter(|receipt| !self.has_forgotten(receipt)).cloned());
        let is_undone = |receipt: &Receipt| receipt.txids().all(|txid| !survivors.contains(&txid));

        let surviving = self.receipts.iter().chain(&archived).filter(|receipt| !is_undone(receipt));
        let surviving: BTreeSet<OrderId> = surviving.filter_map(|receipt| receipt.order).collect();
        let mut references = self.outcomes.remove_all_but(&surviving, survivors);

        let mut undone: Vec<Receipt> = self.receipts.extract_if(.., |receipt| is_undone(receipt)).collect();
        undone.extend(archived.into_iter().filter(is_undone));
        references.extend(undone.iter().filter_map(|receipt| Some(OrderRef::new(receipt.order?, receipt.txid))));

        self.forgotten.receipts.extend(undone.into_iter().filter(|receipt| receipt.purpose.is_some()));
        references
    }

    /// What is left of the undone transactions must not be sent: the attempts of orders that stay, and their ancestors.
    /// A contract decides about its funding itself.
    fn hold_undone(&mut self, survivors: &BTreeSet<Txid>) {
        let is_left_alone = |txid: &Txid| {
            let is_draft = |order: &Order| order.attempt(txid).is_some_and(Attempt::is_draft);
            self.order_with(txid).is_some_and(|order| order.contract.is_some() || is_draft(order))
        };
        let undone = self.graph.0.keys().filter(|txid| !survivors.contains(txid) && !is_left_alone(txid));

        for txid in Vec::from_iter(undone.copied()) {
            self.hold_without_rival(txid);
        }
    }

    /// The transactions with which a forgotten purpose would be used again.
    pub fn forgotten_txids(&self) -> BTreeSet<Txid> {
        let open = self.forgotten.orders.iter().flat_map(|order| &order.attempts).map(|attempt| attempt.txid);
        open.chain(self.forgotten.receipts.iter().flat_map(Receipt::txids)).collect()
    }

    /// Whether an archived receipt does not count. The archive only grows, so it still has the forgotten ones.
    pub fn has_forgotten(&self, receipt: &Receipt) -> bool {
        self.forgotten.receipts.iter().any(|old| old.txid == receipt.txid && old.order == receipt.order)
    }

    /// Takes back the forgotten purposes of which the network has one of these transactions.
    pub fn recall(&mut self, present: &BTreeSet<Txid>) {
        self.release_undone(present);

        for order in mem::take(&mut self.forgotten.orders) {
            let txids = Vec::from_iter(order.attempts.iter().map(|attempt| attempt.txid));
            if !self.may_recall(order.purpose.as_ref(), &txids, present) {
                self.forgotten.orders.push(order);
                continue;
            }

            let attempts = Vec::from_iter(txids.iter().filter_map(|txid| self.forgotten.graph.0.get(txid)).cloned());
            self.graph_mut().extend(attempts);
            self.forgotten.ids.remove(&order.id);
            self.orders.insert(self.orders.partition_point(|other| other.id < order.id), order);
        }

        for receipt in mem::take(&mut self.forgotten.receipts) {
            if self.may_recall(receipt.purpose.as_ref(), &Vec::from_iter(receipt.txids()), present) {
                self.forgotten.ids.retain(|id| Some(*id) != receipt.order);
                self.receipts.push(receipt);
            } else {
                self.forgotten.receipts.push(receipt);
            }
        }

        let needed = self.forgotten_txids();
        self.forgotten.graph.0.retain(|txid, _| needed.contains(txid));
    }

    /// A newer order may have taken the purpose, or have the very same transaction.
    fn may_recall(&self, purpose: Option<&Label>, txids: &[Txid], present: &BTreeSet<Txid>) -> bool {
        let is_purpose_taken = || {
            let open = self.orders.iter().map(|order| &order.purpose);
            let mut taken = open.chain(self.receipts.iter().map(|receipt| &receipt.purpose)).flatten();
            purpose.is_some_and(|purpose| taken.any(|other| other.normalised() == purpose.normalised()))
        };
        txids.iter().any(|txid| present.contains(txid))
            && txids.iter().all(|txid| self.order_with(txid).is_none())
            && !is_purpose_taken()
    }
}

#[cfg(test)]
mod tests;
