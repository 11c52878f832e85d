//! What a replacement (RBF) removes. A transaction's outputs disappear with it, and so does every transaction that
//! spends them. Only [`Removal::find`] looks for those, for warnings, questions, refusals and advice.
//!
//! An `unsigned` order reserves no coins, so a higher fee may add one of them, also when the owner follows advice.
//! `bump` and `cancel` then name that order.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_core::orders::{Attempt, Fate, Order, OrderId, Place, Review};

use crate::payments::{OnlineWallet, Result, SyncedState, Wallet};
use crate::sources::{Nodes, known};

/// Far more than a node's largest cluster. It ends the search if a node invents descendants.
const MAX_DESCENDANTS: usize = 500;

/// The waiting transactions that disappear together with the replaced ones, as far as the wallet file and the node show
/// them.
#[derive(Debug, Default)]
pub struct Removal {
    /// Children come before their parents.
    pub transactions: Vec<Removed>,
}

#[derive(Clone, Copy, Debug)]
pub struct Removed {
    pub txid: Txid,
    /// `None` if nobody waits for its money: it only moves coins within this wallet, as a cancellation does.
    pub payer: Option<Payer>,
    /// False if it does not spend from a replaced transaction, but conflicts with the new one in another way.
    pub is_descendant: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payer {
    Order(OrderId),
    /// Another copy of this wallet, which keeps the order.
    OtherCopy,
    Stranger,
}

impl Removal {
    /// What a transaction that spends `coins` removes, apart from the `replaced` ones and their other versions.
    /// Call this before the book gets the new transaction.
    pub fn find(
        online: &mut OnlineWallet,
        synced: &SyncedState,
        replaced: &[Txid],
        coins: &BTreeSet<OutPoint>,
    ) -> Result<Removal> {
        if replaced.is_empty() {
            return Ok(Removal::default());
        }
        let OnlineWallet { wallet, nodes } = online;
        let review = synced.review();
        let mut search = Search { wallet, nodes, synced, review, seen: BTreeSet::new(), found: Vec::new() };

        for txid in replaced {
            search.visit(*txid)?;
        }
        let descendants = search.seen.clone();

        // The node may have an earlier version of the payment, with descendants of its own. And an added coin may be
        // that of a draft.
        let rivals = search.spenders_in_file(|coin| coins.contains(&coin));
        for txid in &rivals {
            search.visit(*txid)?;
        }

        // A new cancellation cancels its order again, even if the owner has paid it since.
        let orders: Vec<&Order> = replaced.iter().filter_map(|txid| synced.book().order_with(txid)).collect();
        let is_replaced_cancellation = |attempt: &Attempt| attempt.is_cancellation && replaced.contains(&attempt.txid);
        let renewed = orders.iter().filter(|order| order.attempts().iter().any(is_replaced_cancellation));
        for order in renewed.filter(|order| !order.is_cancelled()) {
            if let Some(payment) = search.review.subject(order) {
                search.visit(payment.txid)?;
            }
        }

        let is_version =
            |txid: &Txid| rivals.contains(txid) && orders.iter().any(|order| order.attempt(txid).is_some());
        let others = search.found.iter().copied().filter(|txid| !replaced.contains(txid) && !is_version(txid));
        let removed = |txid| Removed { txid, payer: search.payer_of(txid), is_descendant: descendants.contains(&txid) };
        Ok(Removal { transactions: others.map(removed).collect() })
    }

    /// The same for a replacement that adds no coin.
    pub fn by_bump(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid) -> Result<Removal> {
        Removal::find(online, synced, &[txid], &synced.book().graph().inputs(&txid).collect())
    }

    /// The transactions whose money somebody waits for, parents first.
    pub fn payments(&self) -> Vec<Txid> {
        self.transactions.iter().rev().filter(|removed| removed.payer.is_some()).map(|removed| removed.txid).collect()
    }
}

/// The attempts in the mempool that spend one of a new transaction's `coins`. A `send` from a policy may take the coins
/// of the payment that it repeats.
pub(crate) fn replaced_by(synced: &SyncedState, coins: &BTreeSet<OutPoint>) -> Vec<Txid> {
    let attempts = synced.book().attempts().map(|attempt| attempt.txid);
    let waiting = attempts.filter(|txid| synced.view().places.get(txid) == Some(&Place::Mempool));
    waiting.filter(|txid| synced.book().graph().inputs(txid).any(|coin| coins.contains(&coin))).collect()
}

/// A depth-first search for descendants.
struct Search<'a> {
    wallet: &'a Wallet,
    nodes: &'a mut Nodes,
    synced: &'a SyncedState,
    review: Review<'a>,
    seen: BTreeSet<Txid>,
    found: Vec<Txid>,
}

impl Search<'_> {
    fn visit(&mut self, txid: Txid) -> Result<()> {
        if !self.seen.insert(txid) {
            return Ok(());
        }

        for child in self.children_of(txid)? {
            self.visit(child)?;
        }
        self.found.push(txid);
        Ok(())
    }

    /// Only the file has unsent children, and only a node has those of other people. Light mode sees at least who has
    /// spent the wallet's coins.
    fn children_of(&mut self, parent: Txid) -> Result<Vec<Txid>> {
        let mut children = self.spenders_in_file(|coin| coin.txid == parent);

        let own_outputs = self.synced.snapshot.coins.iter().filter(|coin| coin.outpoint.txid == parent);
        children.extend(own_outputs.filter_map(|coin| coin.spent_by));

        if self.nodes.light_client().is_none() && self.seen.len() < MAX_DESCENDANTS {
            let entry = known(self.nodes.ask(|node| node.mempool_entry(&parent)))?;
            children.extend(entry.into_iter().flat_map(|entry| entry.spentby).take(MAX_DESCENDANTS));
        }
        Ok(children)
    }

    /// The waiting transactions of the wallet file that spend such a coin.
    fn spenders_in_file(&self, is_such: impl Fn(OutPoint) -> bool) -> Vec<Txid> {
        let graph = self.synced.book().graph();
        graph.0.keys().copied().filter(|txid| graph.inputs(txid).any(&is_such) && self.is_waiting(*txid)).collect()
    }

    /// Whether it waits for a block, for a node that accepts it, or for signatures.
    fn is_waiting(&self, txid: Txid) -> bool {
        match self.review.fate(txid) {
            Fate::There(Place::Mempool) | Fate::Unsent => true,
            Fate::There(_) | Fate::Blocked { .. } => false,
            Fate::Held => {
                let is_open_draft = |attempt: &Attempt| attempt.is_draft() && !attempt.is_withdrawn;
                self.synced.view().hidden.contains(&txid)
                    || self.synced.book().attempt(&txid).is_some_and(is_open_draft)
            }
        }
    }

    fn payer_of(&self, txid: Txid) -> Option<Payer> {
        if let Some(order) = self.synced.book().order_with(&txid) {
            // The recipient of a cancelled payment still sees it while the node has it.
            let wanted = || self.review.subject(order).filter(|_| !order.is_cancelled());
            let is_payment = self.review.paying_attempt(order).or_else(wanted).is_some_and(|paid| paid.txid == txid);
            return (is_payment && self.wallet.pays_others(order.terms())).then_some(Payer::Order(order.id()));
        }

        match self.synced.snapshot.waiting.iter().find(|record| record.txid == txid && record.is_ours()) {
            Some(record) => (record.spent > saturating_sum([record.received, record.fee])).then_some(Payer::OtherCopy),
            None => Some(Payer::Stranger),
        }
    }
}
