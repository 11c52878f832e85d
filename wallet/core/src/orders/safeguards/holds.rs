//! A co-signer or another copy of the wallet can cancel a payment, and this book has no attempt for that. If the node
//! then forgot the cancellation, the wallet would send the payment again.
//!
//! So a payment is *on hold* once the wallet has signed or seen a transaction of its own that takes the payment's coins
//! and does not pay it. That may also be an accident, so the order is not cancelled: its owner retries or cancels it.
//!
//! A copy may also pay again, with other coins, what the node has forgotten. Then the first payment is on hold too.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_present::conflict::{Conflict, Outcome};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};

use crate::orders::{Attempt, Book, Order, OrderId, Review, Status, View};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Hold {
    /// It takes the payment's coins, or pays the same. The payment itself, if the local testnet has undone it.
    rival: Txid,
    /// Whether the rival only pays the coins back. Then an equal payment makes this one again.
    is_cancellation: bool,
    /// Whether a command has said that only the hold keeps the payment from being sent.
    pub is_told: bool,
}

impl Book {
    /// The transaction because of which this one is on hold.
    pub fn held_by(&self, txid: &Txid) -> Option<Txid> {
        self.holds.get(txid).map(|hold| hold.rival).filter(|rival| rival != txid)
    }

    /// Whether this transaction is on hold because the local testnet has gone back.
    pub fn is_undone(&self, txid: &Txid) -> bool {
        self.holds.get(txid).is_some_and(|hold| hold.rival == *txid)
    }

    /// Ends these holds for the transactions that the network has again.
    pub(crate) fn release_undone(&mut self, present: &BTreeSet<Txid>) {
        self.holds.retain(|txid, hold| hold.rival != *txid || !present.contains(txid));
    }

    pub(crate) fn hold_without_rival(&mut self, txid: Txid) {
        self.holds.entry(txid).or_insert(Hold { rival: txid, is_cancellation: false, is_told: false });
    }

    /// The hold on the order's newest payment.
    pub(crate) fn hold_of(&self, order: &Order) -> Option<Hold> {
        self.holds.get(&order.payments().next_back()?.txid).copied()
    }

    /// Whether a co-signer or a copy has cancelled an order, and this wallet has not.
    pub(super) fn is_cancelled_elsewhere(&self, order: &Order) -> bool {
        !order.is_cancelled && self.hold_of(order).is_some_and(|hold| hold.is_cancellation)
    }

    /// Whether this wallet has withdrawn a payment, or a co-signer or a copy has cancelled it.
    pub(super) fn is_unwanted(&self, payment: &Attempt) -> bool {
        payment.is_withdrawn || self.holds.get(&payment.txid).is_some_and(|hold| hold.is_cancellation)
    }

    /// The owner has heard that the order is paid, and still wants it.
    pub(super) fn release_if_paid(&mut self, view: &View, id: OrderId) {
        let payments = Vec::from_iter(self.order(id).into_iter().flat_map(Order::payments).map(|paid| paid.txid));
        if payments.iter().any(|txid| view.is_confirmed(txid)) {
            self.holds.retain(|txid, _| !payments.contains(txid));
        }
    }

    /// Puts the unsent orders on hold for which a [substitute](Review::substitutes_for_unsent) pays the same amount.
    pub fn hold_paid_otherwise(&mut self, view: &View, substitutes: &BTreeMap<Txid, Transaction>) {
        // Two unsent payments may be substitutes for each other. Once the first is on hold, the second is sent.
        let mut first_unchecked = 0;
        loop {
            let review = self.review(view);
            let mut orders = self.orders.iter().enumerate().skip(first_unchecked);
            let found = orders.find_map(|(index, order)| Some((index, review.duplicate_of(order, substitutes)?)));
            let Some((index, rival)) = found else { return };

            for payment in self.orders[index].payments() {
                self.holds.entry(payment.txid).or_insert(Hold { rival, is_cancellation: false, is_told: false });
            }
            first_unchecked = index + 1;
        }
    }

    /// Calls [`Book::hold_payments_against`] for the double spends that a node has.
    pub fn hold_double_spent(&mut self, view: &View, is_own: &dyn Fn(&LockHash) -> bool) {
        for txid in self.review(view).strangers_that_conflict() {
            if let Some(rival) = self.graph.get(&txid).cloned() {
                self.hold_payments_against(&rival, is_own);
            }
        }
    }

    /// Puts the payments on hold that `rival` would cancel, and returns them. `is_own` recognises the addresses of the
    /// wallet and of its policies.
    pub fn hold_payments_against(&mut self, rival: &Transaction, is_own: &dyn Fn(&LockHash) -> bool) -> Vec<Txid> {
        let is_cancellation = rival.outputs.iter().all(|output| is_own(&output.lock));
        let hold = Hold { rival: rival.txid(), is_cancellation, is_told: false };
        // The owner has decided about each attempt, and about what it replaces.
        if self.order_with(&hold.rival).is_some() {
            return Vec::new();
        }

        let own_inputs = rival.inputs.iter().filter(|input| is_own(&input.witness.policy.hash()));
        let coins: BTreeSet<OutPoint> = own_inputs.map(|input| input.outpoint).collect();
        let is_cancelled = |txid: &Txid| {
            self.graph.inputs(txid).any(|coin| coins.contains(&coin)) && self.leaves_unpaid(rival, txid, is_own)
        };
        let is_news = |txid: &Txid| self.holds.get(txid).is_none_or(|old| is_cancellation && !old.is_cancellation);
        let cancelled: Vec<Txid> = self.graph.0.keys().copied().filter(is_news).filter(is_cancelled).collect();

        self.holds.extend(cancelled.iter().map(|txid| (*txid, hold)));
        cancelled
    }

    /// Whether the wallet may send a stored transaction by itself, and `rival` does not pay its recipients.
    fn leaves_unpaid(&self, rival: &Transaction, txid: &Txid, is_own: &dyn Fn(&LockHash) -> bool) -> bool {
        let Some(loser) = self.graph.get(txid) else { return false };
        let conflict = Conflict { loser, winner: rival, was_confirmed: false };
        let Some(order) = self.order_with(txid) else {
            // Another copy has made this ancestor of an attempt.
            return conflict.outcome_for_payer(is_own) != Outcome::Replaced;
        };

        // Another signer may have completed a draft.
        let may_be_sent = |attempt: &Attempt| !attempt.is_held() || attempt.is_draft();
        order.payments().any(|attempt| attempt.txid == *txid && may_be_sent(attempt))
            && conflict.outcome_for_payer(|lock| !order.terms.pays(lock)) != Outcome::Replaced
            && !self.pays_in_full(order, rival)
    }
}

impl Review<'_> {
    /// Whether a hold has paused the order of this payment, and its owner does not know that.
    pub(super) fn has_untold_hold(&self, txid: &Txid) -> bool {
        let is_paused = |order: &Order| self.status(order) == Status::Paused;
        self.book.holds.get(txid).is_some_and(|hold| !hold.is_told) && self.book.order_with(txid).is_some_and(is_paused)
    }
}
