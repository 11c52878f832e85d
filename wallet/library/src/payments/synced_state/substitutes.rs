//! Collects what the orders need to tell whether the owner has paid in another way: the wallet's own transactions, and
//! what the node cannot show.

use std::collections::BTreeMap;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::ledger::{Record, Snapshot};
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{Attempt, FINAL_DEPTH, Fate, Order, OwnPayment, Place, Status, Terms};

use super::SyncedState;
use crate::payments::Wallet;
use crate::payments::lookup::fetch;
use crate::sources::{Nodes, Result};

pub(super) fn blind_spots_of(wallet: &Wallet, nodes: &mut Nodes, snapshot: &Snapshot) -> Vec<BlindSpot> {
    let mut spots = Vec::from_iter(wallet.chain.tips.shorter_chain().cloned());
    if nodes.light_client().is_some() && !wallet.file.state().policies.is_empty() {
        spots.push(BlindSpot::Policies);
    }
    spots.extend(snapshot.gap_until.map(BlindSpot::Snapshot));
    spots
}

impl SyncedState {
    /// See [`Circumstances::earlier_payments`](tally_wallet_core::orders::Circumstances::earlier_payments).
    pub(super) fn earlier_payments(&mut self, wallet: &Wallet, nodes: &mut Nodes, terms: &Terms) -> Vec<Txid> {
        if terms.recipients.is_empty() {
            return Vec::new();
        }

        // Without these, `retry` may only ask a needless question.
        let of_policies =
            self.foreign.policy_payments(nodes, &wallet.params.address_prefix, wallet.file.state()).unwrap_or_default();
        let snapshot = &self.snapshot;
        let recent = wallet.chain.ledger.since(snapshot.height.checked_sub_blocks(FINAL_DEPTH).unwrap_or_default());
        let may_pay = |record: &&Record| {
            let details = wallet.chain.cache.details(&record.txid);
            record.is_ours()
                && Place::at(record.height, snapshot.height) != Place::Final
                && details.is_none_or(|details| details.outputs.iter().any(|(_, lock)| terms.pays(lock)))
        };
        snapshot.waiting.iter().chain(recent).chain(&of_policies).filter(may_pay).map(|record| record.txid).collect()
    }

    /// Adds the transactions that may have paid a stuck or unsent order to the view, or to its blind spots.
    pub(super) fn find_own_payments(&mut self, wallet: &mut Wallet, nodes: &mut Nodes) -> Result<()> {
        for payment in self.later_payments(wallet, nodes)? {
            if wallet.chain.cache.details(&payment.txid).is_none()
                && let Some(transaction) = self.stored_or_fetched(nodes, &payment.txid)?
            {
                wallet.chain.cache.learn(payment.txid, &transaction);
            }

            match wallet.chain.cache.details(&payment.txid) {
                Some(details) => {
                    let payees = Some(details.outputs.iter().map(|(_, lock)| *lock).collect());
                    self.view.own_payments.push(OwnPayment { payees, ..payment });
                }
                None => self.blind_spots.push(BlindSpot::Pruned(payment)),
            }
        }
        Ok(())
    }

    /// Call this before anything is sent again. A transaction that the node cannot show holds nothing back.
    pub(super) fn hold_paid_otherwise(&mut self, nodes: &mut Nodes) -> Result<()> {
        if self.view.own_payments.is_empty() {
            return Ok(());
        }

        let review = self.review();
        let mut substitutes = BTreeMap::new();
        for txid in self.book.orders().iter().flat_map(|order| review.substitutes_for_unsent(order)) {
            if !substitutes.contains_key(&txid)
                && let Some(transaction) = self.stored_or_fetched(nodes, &txid)?
            {
                substitutes.insert(txid, transaction);
            }
        }
        self.book.hold_paid_otherwise(&self.view, &substitutes);
        Ok(())
    }

    pub(crate) fn stored_or_fetched(&self, nodes: &mut Nodes, txid: &Txid) -> Result<Option<Transaction>> {
        self.book.graph().get(txid).map_or_else(|| fetch(nodes, txid), |stored| Ok(Some(stored.clone())))
    }

    /// The wallet's transactions that may be later than a stuck or unsent order, without their recipients.
    fn later_payments(&mut self, wallet: &Wallet, nodes: &mut Nodes) -> Result<Vec<OwnPayment>> {
        let review = self.book.review(&self.view);
        let is_stuck = |order: &&Order| match review.status(order) {
            Status::Unsent => !order.terms().recipients.is_empty(),
            status => status.needs_attempt(),
        };
        let stuck: Vec<&Order> = self.book.orders().iter().filter(is_stuck).collect();
        if stuck.is_empty() {
            return Ok(Vec::new());
        }

        let of_policies = self.foreign.policy_payments(nodes, &wallet.params.address_prefix, wallet.file.state())?;
        let records = self.snapshot.waiting.iter().chain(wallet.chain.ledger.records()).chain(&of_policies);
        let payments = records.filter(|record| record.is_ours()).map(|&Record { txid, height, time, .. }| OwnPayment {
            txid,
            height,
            time,
            payees: None,
        });
        // The wallet keeps sending these, so they count like those in the mempool.
        let unsent = self.book.attempts().filter(|attempt| review.fate(attempt.txid) == Fate::Unsent);
        let unsent = unsent.map(|&Attempt { txid, time, .. }| OwnPayment { txid, height: None, time, payees: None });

        let is_later = |payment: &OwnPayment| stuck.iter().any(|order| review.may_substitute(order, payment));
        Ok(payments.chain(unsent).filter(is_later).collect())
    }
}
