//! A local testnet can go back to a saved state, or be made again. Its owner has then undone the later payments on
//! purpose, so the wallet must not send them again as it does after a reorg. It forgets their orders instead.
//!
//! The testnet can also go forward again, to a later saved state. So an order with a purpose is only put aside. If the
//! network has one of its transactions again, it returns, and its purpose is not paid twice.
//!
//! A node that does not answer may have any of the missing transactions. Their orders are then *unchecked*: the wallet
//! neither forgets them nor calls them paid, and searches again with each command.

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
    /// In a chain or a mempool, now or when the network was restored: the wallet's own history, and those of
    /// [`Book::all_txids`].
    pub txids: BTreeSet<Txid>,
    /// Whether the nodes that have answered have all history. Otherwise no missing transaction is known to be undone.
    pub has_all_history: bool,
    /// The names of the nodes that have not answered.
    pub silent_nodes: Vec<String>,
    pub tip: Height,
}

/// The orders and transactions that going back may have undone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Unchecked {
    orders: BTreeSet<OrderId>,
    /// The transactions from before that no search has found.
    txids: BTreeSet<Txid>,
    /// The nodes that have not answered the last search.
    silent_nodes: Vec<String>,
}

/// What going back has not undone: a search has found it, or it came later.
struct Kept {
    /// For the finished orders of which the book has no whole txid.
    orders: BTreeSet<OrderId>,
    txids: BTreeSet<Txid>,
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
    /// Only while a node is silent.
    #[serde(skip_serializing_if = "Option::is_none")]
    unchecked: Option<Unchecked>,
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

    /// A new chain ends the search in the old one.
    pub fn note_chain(&mut self, chain: ChainId) {
        if self.chain.as_ref() != Some(&chain) {
            self.forgotten.unchecked = None;
        }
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

        let all = Unchecked { orders: self.all_ids(), txids: self.all_txids(archived), silent_nodes: Vec::new() };
        let forgotten = self.check(all, survivors, archived);

        // Later payments are found by their height.
        for order in &mut self.orders {
            order.height = order.height.min(Some(survivors.tip));
        }
        forgotten
    }

    /// Continues [`Book::go_back`] with a new search for the [unchecked transactions](Book::unchecked_txids). Returns
    /// the orders that it forgets.
    pub fn go_back_further(&mut self, survivors: &Survivors, archived: &[Receipt]) -> Vec<OrderRef> {
        let Some(mut unchecked) = self.forgotten.unchecked.take() else { return Vec::new() };

        // The owner has ended the hold of these, so they belong to the new chain.
        let is_released =
            |txid: &Txid| self.graph.contains(txid) && !self.holds.contains_key(txid) && !self.is_left_alone(txid);
        unchecked.txids.retain(|txid| !is_released(txid));

        self.check(unchecked, survivors, archived)
    }

    /// Forgets the orders that a search has not found, or leaves them unchecked if a node was silent.
    fn check(&mut self, unchecked: Unchecked, survivors: &Survivors, archived: &[Receipt]) -> Vec<OrderRef> {
        let missing = &unchecked.txids - &survivors.txids;
        let known = &self.all_txids(archived) | &survivors.txids;
        let kept = Kept { orders: &self.all_ids() - &unchecked.orders, txids: &known - &missing };

        let mut forgotten = Vec::new();
        self.forgotten.unchecked = None;
        if survivors.has_all_history && survivors.silent_nodes.is_empty() {
            forgotten = self.forget_undone(&kept, archived);
        } else if survivors.has_all_history {
            let orders = BTreeSet::from_iter(self.clone().forget_undone(&kept, archived).into_iter().map(OrderRef::id));
            if !orders.is_empty() || !missing.is_empty() {
                let silent_nodes = survivors.silent_nodes.clone();
                self.forgotten.unchecked = Some(Unchecked { orders, txids: missing, silent_nodes });
            }
        }

        self.recall(&survivors.txids);
        self.hold_undone(&kept.txids);
        forgotten
    }

    fn all_ids(&self) -> BTreeSet<OrderId> {
        (1..=self.last_id.0).map(OrderId).collect()
    }

    fn forget_undone(&mut self, kept: &Kept, archived: &[Receipt]) -> Vec<OrderRef> {
        let mut forgotten = self.forget_open(&kept.txids);
        forgotten.extend(self.forget_finished(kept, archived));
        forgotten.sort_by_key(|order| order.id());
        forgotten.dedup_by_key(|order| order.id());

        self.forgotten.ids.extend(forgotten.iter().map(|order| order.id()));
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

    fn forget_finished(&mut self, kept: &Kept, archived: &[Receipt]) -> Vec<OrderRef> {
        let archived = Vec::from_iter(archived.iter().filter(|receipt| !self.has_forgotten(receipt)).cloned());
        let is_undone = |receipt: &Receipt| receipt.txids().all(|txid| !kept.txids.contains(&txid));

        let surviving = self.receipts.iter().chain(&archived).filter(|receipt| !is_undone(receipt));
        let surviving: BTreeSet<OrderId> = surviving.filter_map(|receipt| receipt.order).collect();
        let mut references = self.outcomes.remove_all_but(&(&surviving | &kept.orders), &kept.txids);

        let mut undone: Vec<Receipt> = self.receipts.extract_if(.., |receipt| is_undone(receipt)).collect();
        undone.extend(archived.into_iter().filter(is_undone));
        references.extend(undone.iter().filter_map(|receipt| Some(OrderRef::new(receipt.order?, receipt.txid))));

        self.forgotten.receipts.extend(undone.into_iter().filter(|receipt| receipt.purpose.is_some()));
        references
    }

    /// What is left of the undone transactions must not be sent: the attempts of orders that stay, and their ancestors.
    fn hold_undone(&mut self, survivors: &BTreeSet<Txid>) {
        let undone = self.graph.0.keys().filter(|txid| !survivors.contains(txid) && !self.is_left_alone(txid));

        for txid in Vec::from_iter(undone.copied()) {
            self.hold_without_rival(txid);
        }
    }

    /// The wallet sends no draft, and a contract decides about its funding itself.
    fn is_left_alone(&self, txid: &Txid) -> bool {
        let is_draft = |order: &Order| order.attempt(txid).is_some_and(Attempt::is_draft);
        self.order_with(txid).is_some_and(|order| order.contract.is_some() || is_draft(order))
    }

    /// The transactions that the wallet still searches for. `None` if it waits for no node.
    pub fn unchecked_txids(&self) -> Option<&BTreeSet<Txid>> {
        self.forgotten.unchecked.as_ref().map(|unchecked| &unchecked.txids)
    }

    /// The nodes that must answer before the wallet knows what was undone.
    pub fn silent_nodes(&self) -> Vec<String> {
        self.forgotten.unchecked.as_ref().map(|unchecked| unchecked.silent_nodes.clone()).unwrap_or_default()
    }

    /// Whether only a silent node keeps the wallet from forgetting this order.
    pub fn is_unchecked(&self, id: OrderId) -> bool {
        self.forgotten.unchecked.as_ref().is_some_and(|unchecked| unchecked.orders.contains(&id))
    }

    /// [`Book::is_unchecked`] for a finished order, which may have no number.
    pub fn is_receipt_unchecked(&self, receipt: &Receipt) -> bool {
        self.unchecked_txids().is_some_and(|missing| receipt.txids().all(|txid| missing.contains(&txid)))
    }

    /// Whether it depends on a silent node if this purpose is used or free. That node may also have the payment of a
    /// purpose that the wallet has forgotten earlier.
    pub fn is_purpose_unchecked(&self, purpose: &Label, archived: &[Receipt]) -> bool {
        if self.forgotten.unchecked.is_none() {
            return false;
        }
        let wanted = Some(purpose.normalised());
        let has_purpose = |other: &Option<Label>| other.as_ref().map(Label::normalised) == wanted;

        let open = Vec::from_iter(self.orders.iter().filter(|order| has_purpose(&order.purpose)));
        let finished = Vec::from_iter(self.receipts.iter().chain(archived).filter(|one| has_purpose(&one.purpose)));
        if open.is_empty() && finished.is_empty() {
            return self.forgotten.orders.iter().any(|order| has_purpose(&order.purpose))
                || self.forgotten.receipts.iter().any(|receipt| has_purpose(&receipt.purpose));
        }

        open.iter().any(|order| self.is_unchecked(order.id))
            || finished.iter().any(|receipt| self.is_receipt_unchecked(receipt))
    }

    /// The transactions with which a forgotten purpose would be used again.
    pub fn forgotten_txids(&self) -> BTreeSet<Txid> {
        let open = self.forgotten.orders.iter().flat_map(|order| &order.attempts).map(|attempt| attempt.txid);
        open.chain(self.forgotten.receipts.iter().flat_map(Receipt::txids)).collect()
    }

    /// Whether the wallet could send this transaction again, also for an order that it has forgotten.
    pub fn has_transaction(&self, txid: &Txid) -> bool {
        self.graph.contains(txid) || self.forgotten.graph.contains(txid)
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
