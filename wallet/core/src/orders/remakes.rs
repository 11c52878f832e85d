//! The owner cancels a payment, and makes it again. The cancelled one may still confirm, so the new one must conflict
//! with it.
//!
//! That also holds if the wallet has signed or seen the cancellation of a co-signer or a copy. `partial create` follows
//! the rule without a question. A policy can spend the coin of a cancellation only once that is confirmed. For a second
//! payment, the owner first abandons the cancelling order, or retries the confirmed one.
//!
//! A payment with other amounts, or a second one, need not conflict. Its command only warns about the cancelled orders
//! to the same recipients.
//!
//! `abandoned` is a status of its own, because `cancelled` promises that the order cannot confirm, and `cancelling`
//! that equal payments conflict with it.

use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;

use super::graph::inputs;
use super::{Attempt, Book, Command, Order, OrderId, Receipt, Review, Signed, Status, Terms};

impl Order {
    /// The other orders whose place this one takes.
    pub(super) fn replaced_orders(&self) -> impl Iterator<Item = OrderId> {
        self.conflicts_with.into_iter().chain(self.also_conflicts_with.iter().copied())
    }

    pub(super) fn replaces(&self, other: &Order) -> bool {
        self.replaced_orders().any(|id| id == other.id)
    }
}

impl Review<'_> {
    /// Whether an order is unpaid and may still confirm, although this wallet, a co-signer or a copy has cancelled it.
    pub(super) fn is_being_cancelled(&self, order: &Order) -> bool {
        match self.status(order) {
            Status::Cancelling => true,
            Status::Pending | Status::Paused | Status::Blocked => self.book.is_cancelled_elsewhere(order),
            _ => false,
        }
    }

    /// Whether an order is paid, although its owner may think that it is being cancelled. After the cancellation
    /// of a co-signer or a copy, that lasts until `retry`.
    pub(super) fn is_paid_though_cancelled(&self, order: &Order) -> bool {
        self.has_untold_payment(order) || (self.book.is_cancelled_elsewhere(order) && self.status(order).is_paid())
    }

    /// The orders that a payment with these terms makes again.
    #[doc(hidden)]
    pub fn cancelling_orders(&self, terms: &Terms) -> Vec<OrderId> {
        let equal = self.related(terms).equal_orders.into_iter();
        equal.filter(|order| self.is_being_cancelled(order)).map(Order::id).collect()
    }

    /// An equal order that is paid, although its owner may think that it is being cancelled.
    #[doc(hidden)]
    pub fn failed_cancellation(&self, terms: &Terms) -> Option<OrderId> {
        let has_failed = |receipt: &Receipt| {
            let open = receipt.order.and_then(|id| self.book.order(id).ok());
            self.may_seem_cancelled(receipt) || open.is_some_and(|order| self.is_paid_though_cancelled(order))
        };
        self.equal_receipts(terms).into_iter().find(has_failed)?.order
    }

    /// The orders that have paid any of these recipients although they were cancelled, unless a command has said so.
    #[doc(hidden)]
    pub fn paid_though_cancelled(&self, terms: &Terms) -> Vec<&Order> {
        let mut orders = self.related(terms).orders;
        orders.retain(|order| self.is_paid_though_cancelled(order) && !order.is_payment_told);
        orders
    }

    /// The cancelled orders to any of these recipients that the next block could pay, together with a new transaction
    /// that spends these coins.
    #[doc(hidden)]
    pub fn cancelling_beside(&self, terms: &Terms, coins: &[OutPoint]) -> Vec<&Order> {
        let mut orders = self.related(terms).orders;
        orders.retain(|order| {
            self.is_being_cancelled(order)
                && order.payments().any(|payment| self.fits_chain(payment))
                && self.coins_that_exclude(order, coins).is_err()
        });
        orders
    }

    /// Whether no block has a transaction that conflicts with this attempt.
    fn fits_chain(&self, attempt: &Attempt) -> bool {
        !self.is_dead(attempt) && !self.rivals(attempt.txid).iter().any(|rival| self.view.is_confirmed(rival))
    }

    /// The payment that the owner has made in place of a cancelled one. `txid` is that one, or its cancellation.
    #[doc(hidden)]
    pub fn remake_of(&self, txid: &Txid) -> Option<Txid> {
        let order = self.book.order_with(txid)?;
        let old = order.attempt(txid)?;
        // If the cancellation has got lost, the old payment must be cancelled again.
        if self.paying_attempt(order).is_some_and(|paid| self.book.is_unwanted(paid)) {
            return None;
        }

        // New recipients or amounts withdraw an attempt too.
        let has_same_terms = self.book.graph.get(txid).is_none_or(|paid| order.terms.are_met_by(paid, old.max_to));
        let was_cancelled = old.is_cancellation || self.book.is_unwanted(old) && has_same_terms;

        let is_wanted = |new: &Order| !new.is_cancelled && !self.book.is_cancelled_elsewhere(new);
        let is_remake = |new: &&Order| is_wanted(new) && (new.id == order.id || new.replaces(order));
        let remake = self.book.orders.iter().filter(is_remake).min_by_key(|new| new.id != order.id)?;
        let newest = self.paying_attempt(remake).or(remake.payments().next_back())?;
        was_cancelled.then_some(newest.txid)
    }

    /// Makes `order` take the place of the equal orders that are being cancelled, if its next attempt makes them again.
    pub(super) fn link_to_cancelling(&self, order: &mut Order, signed: &Signed) {
        let is_remake = |other: &Order| match &signed.command {
            Command::Begin { conflicts_with, .. } => conflicts_with.is_some(),
            Command::Retry { .. } => order.is_cancelled,
            // Its coins were chosen earlier or elsewhere.
            Command::Broadcast { .. } if !order.terms.recipients.is_empty() => {
                self.coins_that_exclude(other, &inputs(&signed.stored.transaction)).is_ok()
            }
            _ => false,
        };

        let is_new = |other: &Order| other.id != order.id && !order.replaces(other) && is_remake(other);
        let mut others = self.cancelling_orders(&order.terms);
        others.retain(|id| self.book.order(*id).is_ok_and(is_new));
        order.also_conflicts_with.extend(others);
    }
}

impl Book {
    /// The owner has made this payment again too, so no other order takes its place any more.
    pub(super) fn unlink_remade(&mut self, id: OrderId) {
        for order in &mut self.orders {
            order.also_conflicts_with.retain(|other| *other != id);
        }
    }
}
