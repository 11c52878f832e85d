//! The owner cancels a payment, and makes it again or corrects it. The cancelled one may still confirm, so the new one
//! must conflict with it.
//!
//! | the new payment | conflicts with the cancelled one |
//! |---|---|
//! | is equal, and has no purpose | until the cancellation is final |
//! | shares a recipient | until a block has the cancellation |
//! | is the first that shares a recipient | also until the cancellation is final, if it has a coin for that |
//! | is a second payment (`--again`, or a click) | not at all |
//!
//! That also holds if the wallet has signed or seen the cancellation of a co-signer or a copy. `partial create` follows
//! the rule without a question. A policy can spend the coin of a cancellation only once that is confirmed. For a second
//! payment, the owner first abandons the cancelling order, or retries the confirmed one.
//!
//! `abandoned` is a status of its own, because `cancelled` promises that the order cannot confirm, and `cancelling`
//! that equal payments conflict with it.

use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;

use crate::orders::graph::inputs;
use crate::orders::{Attempt, Book, Command, Intent, Order, OrderId, Review, SendRequest, Signed, Status, Terms};

/// How far the cancellation of an order has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancellation {
    /// The order had no coins to pay back, so the wallet has only stopped sending it.
    Missing,
    Unconfirmed,
    /// A block has a transaction that conflicts with the payment, but that block is not final.
    Confirmed,
}

impl Order {
    /// The other orders whose place this one takes.
    pub(crate) fn replaced_orders(&self) -> impl Iterator<Item = OrderId> {
        self.conflicts_with.into_iter().chain(self.also_conflicts_with.iter().copied())
    }

    pub(crate) fn replaces(&self, other: &Order) -> bool {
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

    /// Whether an order is being cancelled, and the next block could pay it nevertheless.
    fn may_confirm_next(&self, order: &Order) -> bool {
        self.is_being_cancelled(order) && order.payments().any(|payment| self.fits_chain(payment))
    }

    /// Only for an order that is being cancelled.
    pub fn cancellation_of(&self, order: &Order) -> Cancellation {
        if !self.may_confirm_next(order) {
            Cancellation::Confirmed
        } else if order.is_cancelled && !order.attempts.iter().any(|attempt| attempt.is_cancellation) {
            Cancellation::Missing
        } else {
            Cancellation::Unconfirmed
        }
    }

    /// Whether the attempts of `order` must still conflict with the payments of an order whose place it takes. If that
    /// one was paid after all, the owner is asked about it as a substitute.
    pub(crate) fn must_exclude(&self, order: &Order, replaced: &Order) -> bool {
        self.may_confirm_next(replaced) || (self.is_being_cancelled(replaced) && replaced.is_equal_to(&order.terms))
    }

    /// The cancelled orders that a payment must conflict with. `existing` is its own order, unless it begins one.
    pub fn orders_to_replace(&self, request: &SendRequest, existing: Option<OrderId>) -> Vec<OrderId> {
        let own = existing.and_then(|id| self.book.order(id).ok());
        if !may_correct(request, own) {
            return Vec::new();
        }

        let mut orders = self.related(&request.terms).orders;
        orders.retain(|order| self.may_confirm_next(order) || self.is_repeated_by(order, request));
        orders.into_iter().map(Order::id).filter(|id| Some(*id) != existing).collect()
    }

    /// The cancelled orders that only a reorg could still pay, and that a payment corrects. It conflicts with them if it
    /// has a coin for that, such as one that descends from the cancellation. `existing` is its own order, unless it
    /// begins one.
    pub fn orders_to_replace_if_possible(&self, request: &SendRequest, existing: Option<OrderId>) -> Vec<OrderId> {
        let own = existing.and_then(|id| self.book.order(id).ok());

        let mut orders = self.related(&request.terms).orders;
        orders.retain(|order| self.is_being_cancelled(order) && !self.may_confirm_next(order));
        orders.retain(|order| Some(order.id) != existing && !self.is_repeated_by(order, request));
        orders.retain(|order| {
            own.is_some_and(|own| own.replaces(order))
                || (may_correct(request, own) && self.is_first_correction(&request.terms, order))
        });
        orders.into_iter().map(Order::id).collect()
    }

    /// Whether these terms pay a recipient of the cancelled order who has no payment in its place yet. A correction
    /// that is a draft, stuck or cancelled does not count, because the owner may be making it again.
    fn is_first_correction(&self, terms: &Terms, cancelled: &Order) -> bool {
        let mut corrections: Vec<&Order> = self.book.orders.iter().filter(|order| order.replaces(cancelled)).collect();
        corrections.retain(|order| {
            let status = self.status(order);
            !status.needs_attempt() && !status.is_stopped() && !self.is_being_cancelled(order)
        });

        let mut shared = terms.recipients.iter().filter(|recipient| cancelled.terms.pays(&recipient.to));
        shared.any(|recipient| corrections.iter().all(|order| !order.terms.pays(&recipient.to)))
    }

    /// Whether a `send` makes this cancelled order again.
    pub(crate) fn is_repeated_by(&self, order: &Order, request: &SendRequest) -> bool {
        request.purpose.is_none()
            && request.intent == Intent::Unstated
            && order.is_equal_to(&request.terms)
            && self.is_being_cancelled(order)
    }

    /// An order that has paid any of these recipients, although its owner may think that it is being cancelled.
    pub fn failed_cancellation(&self, terms: &Terms) -> Option<OrderId> {
        let receipts = self.related_receipts(terms);
        let refused =
            receipts.iter().find(|receipt| self.may_seem_cancelled(receipt)).and_then(|receipt| receipt.order);
        refused.or_else(|| self.paid_though_cancelled(terms).first().map(|order| order.id))
    }

    /// The orders that have paid any of these recipients although they were cancelled, unless a command has said so.
    /// After the cancellation of a co-signer or a copy, an equal order counts until `retry`.
    pub fn paid_though_cancelled(&self, terms: &Terms) -> Vec<&Order> {
        let mut orders = self.related(terms).orders;
        orders.retain(|order| {
            self.is_paid_though_cancelled(order) && (!order.is_payment_told || order.is_equal_to(terms))
        });
        orders
    }

    /// The cancelled orders to any of these recipients that the next block could pay, together with a new transaction
    /// that spends these coins.
    pub fn cancelling_beside(&self, terms: &Terms, coins: &[OutPoint]) -> Vec<&Order> {
        let mut orders = self.related(terms).orders;
        orders.retain(|order| self.may_confirm_next(order) && self.coins_that_exclude(order, coins).is_err());
        orders
    }

    /// Whether no block has a transaction that conflicts with this attempt.
    fn fits_chain(&self, attempt: &Attempt) -> bool {
        !self.is_dead(attempt) && !self.rivals(attempt.txid).iter().any(|rival| self.view.is_confirmed(rival))
    }

    /// The payment that the owner has made in place of a cancelled one. `txid` is that one, or its cancellation.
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
        let repeats = |new: &Order| new.id == order.id || (new.replaces(order) && new.is_equal_to(&order.terms));
        let is_remake = |new: &&Order| is_wanted(new) && repeats(new);
        let remake = self.book.orders.iter().filter(is_remake).min_by_key(|new| new.id != order.id)?;
        let newest = self.paying_attempt(remake).or(remake.payments().next_back())?;
        was_cancelled.then_some(newest.txid)
    }

    /// Makes `order` take the place of the cancelled orders that its next attempt repeats or corrects.
    pub(crate) fn link_to_cancelling(&self, order: &mut Order, signed: &Signed) {
        let coins = inputs(&signed.stored.transaction);
        let mut replaced = match &signed.command {
            Command::Begin { wish, .. } => self.orders_replaced_by(wish, None, &coins),
            Command::Retry { wish, .. } => self.orders_replaced_by(wish, Some(order.id), &coins),
            // The coins of a finished transaction were chosen earlier or elsewhere, so it replaces only the orders that
            // it happens to conflict with.
            Command::Broadcast { .. } => {
                let request = SendRequest { terms: order.terms.clone(), ..SendRequest::default() };
                self.orders_excluded_by(&coins, &self.orders_replaced_by(&request, None, &coins))
            }
            Command::Bump(_) | Command::Cancel(_) | Command::Fund { .. } => Vec::new(),
        };

        replaced.retain(|id| *id != order.id && order.replaced_orders().all(|known| known != *id));
        order.also_conflicts_with.extend(replaced);
    }

    /// The cancelled orders whose place a payment from these coins takes.
    fn orders_replaced_by(&self, request: &SendRequest, existing: Option<OrderId>, coins: &[OutPoint]) -> Vec<OrderId> {
        let optional = self.orders_to_replace_if_possible(request, existing);
        [self.orders_to_replace(request, existing), self.orders_excluded_by(coins, &optional)].concat()
    }

    /// Those of the `orders` that cannot be paid together with a transaction that spends these coins.
    pub fn orders_excluded_by(&self, coins: &[OutPoint], orders: &[OrderId]) -> Vec<OrderId> {
        let orders = orders.iter().filter_map(|id| self.book.order(*id).ok());
        orders.filter(|order| self.coins_that_exclude(order, coins).is_ok()).map(Order::id).collect()
    }
}

/// Whether a payment may be meant in place of a cancelled one. A second payment is not, and a retry of its `own` order
/// takes the place of no further orders.
fn may_correct(request: &SendRequest, own: Option<&Order>) -> bool {
    let is_retry = own.is_some_and(|order| !order.is_cancelled && order.is_equal_to(&request.terms));
    !is_retry && request.intent == Intent::Unstated && !request.terms.recipients.is_empty()
}

impl Book {
    /// The owner has made this payment again too, so no other order takes its place any more.
    pub(crate) fn unlink_remade(&mut self, id: OrderId) {
        for order in &mut self.orders {
            order.also_conflicts_with.retain(|other| *other != id);
        }
    }
}
