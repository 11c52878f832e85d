//! What the owner knows about each order.
//!
//! An order is *in doubt* only if its owner has a reason to doubt it: its `send` ended without a result, or a command has reported a setback.
//! Only then can an equal `send` mean that order. A payment that the wallet has sent again is not in doubt.
//! A refused `broadcast` puts no other order in doubt, and a draft does so only once a node has it.
//!
//! A block may also confirm a payment that its owner has cancelled. An owner who does not know that yet expects the
//! next `send` to that recipient to take its place, but it would pay a second time. So that `send` puts the order in
//! doubt, and is refused until the owner says which payment they mean.
//!
//! A doubt ends:
//! - when `send` or `retry` reports the order, and exits with 0 or reaches its `--timeout`;
//! - when a `bump` or `cancel` reports that it has made the order's removed payment again;
//! - when the owner cancels or abandons the order, or uses `--again` once it is paid;
//! - after Ctrl-C or SIGTERM in a wait that has printed the txid: when a `bump` or `speed-up` of the order or of a
//!   descendant exits with 0. A dry run or a draft does not count, and the orders that it drops stay in doubt.
//!
//! If the reader of the output has gone before the txid is printed, the order stays in doubt. A crash between storing
//! and printing leaves a doubt that the owner does not know of.

use core::ops::Not;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;

use crate::orders::{
    Attempt, Book, Effect, Fate, Intent, Order, OrderId, Receipt, Review, SendRequest, Stage, Status, Terms, View,
};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Doubt {
    #[serde(rename = "is_in_doubt", skip_serializing_if = "Not::not")]
    exists: bool,
    /// Whether the `send` without a result had `--again`. Then that command repeats the order too.
    #[serde(skip_serializing_if = "Not::not")]
    is_again: bool,
    /// Whether the command had printed the txid, and was interrupted while it waited for a confirmation.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) is_wait_interrupted: bool,
    /// Whether a `send` to one of its recipients came before the owner knew that the cancelled order is paid.
    #[serde(skip_serializing_if = "Not::not")]
    pub(crate) has_cancellation_failed: bool,
}

impl Doubt {
    pub fn exists(self) -> bool {
        self.exists
    }

    pub(crate) fn concerns(self, intent: Intent) -> bool {
        match intent {
            Intent::Unstated => self.exists,
            Intent::Again => self.is_again,
            Intent::New => false,
        }
    }

    pub(crate) fn begin(&mut self) {
        self.exists = true;
    }

    pub(crate) fn await_result(&mut self, intent: Intent) {
        self.begin();
        self.is_again |= intent == Intent::Again;
        self.is_wait_interrupted = false;
        self.has_cancellation_failed = false;
    }

    pub(crate) fn end(&mut self) {
        *self = Doubt::default();
    }
}

/// An attempt is not where its owner has last heard of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusChange {
    Arrived(Txid),
    Gone(Txid),
    /// The wallet could not send it again, or must leave that to a contract.
    Unsent(Txid),
}

impl StatusChange {
    pub fn txid(self) -> Txid {
        let (StatusChange::Arrived(txid) | StatusChange::Gone(txid) | StatusChange::Unsent(txid)) = self;
        txid
    }
}

impl Review<'_> {
    /// The attempts that have arrived or are gone.
    pub(crate) fn news(&self) -> Vec<StatusChange> {
        let untold = self.book.orders.iter().filter(|order| self.has_untold_payment(order));
        let untold: Vec<&Attempt> = untold.filter_map(|order| self.paying_attempt(order)).collect();

        let change = |attempt: &Attempt| match self.fate(attempt.txid) {
            Fate::There(_) if untold.contains(&attempt) => Some(StatusChange::Arrived(attempt.txid)),
            Fate::There(_) => {
                let is_surprise = matches!(attempt.stage, Stage::Unanswered | Stage::Refused | Stage::Gone);
                (is_surprise && self.is_planned(&attempt.txid)).then_some(StatusChange::Arrived(attempt.txid))
            }
            Fate::Unsent => None,
            Fate::Blocked { by: Some(rival) } if !self.view.has(&rival) => None,
            Fate::Held if attempt.was_accepted() && self.has_untold_hold(&attempt.txid) => {
                Some(StatusChange::Gone(attempt.txid))
            }
            Fate::Blocked { .. } | Fate::Held => attempt.is_expected().then_some(StatusChange::Gone(attempt.txid)),
        };
        self.book.attempts().filter(|attempt| !self.view.hidden.contains(&attempt.txid)).filter_map(change).collect()
    }

    /// The attempts of other orders that the owner expects in vain. One that is blocked by an unsent rival is not
    /// [news](Review::news) yet.
    pub(crate) fn untold_losses_beside(&self, id: OrderId) -> Vec<Txid> {
        let others = self.book.orders.iter().filter(|order| order.id != id).flat_map(|order| &order.attempts);
        let expected = others.filter(|attempt| attempt.is_expected()).map(|attempt| attempt.txid);
        expected.filter(|txid| matches!(self.fate(*txid), Fate::Blocked { .. } | Fate::Held)).collect()
    }

    /// Whether a cancelled order is paid, and no command has said so.
    pub(super) fn has_untold_payment(&self, order: &Order) -> bool {
        order.is_cancelled && !order.is_abandoned && !order.is_payment_told && self.status(order).is_paid()
    }

    /// Whether a `send` to one of its recipients may be meant to take the place of this paid order.
    pub(crate) fn may_seem_cancelled(&self, receipt: &Receipt) -> bool {
        let open = receipt.order.and_then(|id| self.book.order(id).ok());
        let was_refused = receipt.doubt.has_cancellation_failed && receipt.status.is_paid();
        was_refused || open.is_some_and(|order| self.has_untold_payment(order))
    }

    /// The orders that a new one with these terms may repeat, as a second click does after the first has failed. People
    /// also repeat a `send` that has only printed a draft.
    pub(crate) fn orders_repeated_by(&self, terms: &Terms) -> Vec<OrderId> {
        if terms.recipients.is_empty() {
            return Vec::new();
        }

        let is_unpaid = |status: Status| status.is_setback() || status == Status::Unsigned;
        let equal = self.related(terms).equal_orders.into_iter();
        equal.filter(|order| is_unpaid(self.status(order))).map(Order::id).collect()
    }

    /// Whether nobody has signed this order, and a repetition of its `send` was paid. The next equal `send` is then the
    /// next payment.
    fn is_spare_draft(&self, order: &Order) -> bool {
        let is_paid_twin = |other: &&Order| other.may_be_same_as(order) && self.paying_attempt(other).is_some();
        order.payments().all(Attempt::is_draft) && self.related(&order.terms).equal_orders.iter().any(is_paid_twin)
    }

    /// Whether a new order is known to be a payment of its own, and no substitute for one in doubt.
    pub(crate) fn is_distinct(&self, request: &SendRequest) -> bool {
        let has_doubts = || self.related(&request.terms).orders.iter().any(|order| order.doubt.exists);
        request.purpose.is_some() || request.intent != Intent::Unstated || !has_doubts()
    }

    /// Whether a successful `bump` or `speed-up` counts as the order's [result](crate::orders::Event::ResultPrinted). It does
    /// not if the `send` has printed nothing: a script may still repeat that command.
    pub fn higher_fee_ends_doubt(&self, order: &Order) -> bool {
        order.doubt.is_wait_interrupted && !order.is_cancelled && !self.status(order).is_setback()
    }

    /// The orders whose payments are ancestors of this transaction in the mempool. Its fee counts for them too.
    pub fn pending_ancestors(&self, txid: Txid) -> Vec<&Order> {
        let mut ancestors = self.book.graph.lineage(&[txid], &|txid| self.view.is_confirmed(txid));
        ancestors.retain(|ancestor| *ancestor != txid);

        let is_ancestor = |attempt: &Attempt| ancestors.contains(&attempt.txid);
        self.book.orders.iter().filter(|order| self.paying_attempt(order).is_some_and(is_ancestor)).collect()
    }

    /// The waiting orders that are blocked once a node has this transaction.
    pub(crate) fn dropped_by(&self, txid: Txid) -> Vec<&Order> {
        let view = self.view_with(txid);
        let later = self.book.review(&view);

        let is_dropped = |attempt: &Attempt| {
            attempt.stage != Stage::Gone
                && !attempt.is_withdrawn
                && later.fate(attempt.txid) == Fate::Blocked { by: Some(txid) }
        };
        let blocked = self.book.orders.iter().filter(|order| later.status(order) == Status::Blocked);
        blocked.filter(|order| later.subject(order).is_some_and(is_dropped)).collect()
    }
}

impl Book {
    /// The orders in doubt, also those that have shrunk to a receipt.
    pub fn doubts(&self) -> Vec<OrderId> {
        let open = self.orders.iter().filter(|order| order.doubt.exists).map(Order::id);
        let finished = self.receipts.iter().filter(|receipt| receipt.doubt.exists).filter_map(|receipt| receipt.order);
        open.chain(finished).collect()
    }

    /// A command has printed the order's txid, and was interrupted while it waited. The order stays in doubt, but
    /// [a higher fee can end that](Review::higher_fee_ends_doubt). The caller stores the book.
    pub fn note_interrupted_wait(&mut self, id: OrderId) {
        if let Ok(order) = self.order_mut(id) {
            order.doubt.is_wait_interrupted = order.doubt.exists;
        }
    }

    /// A `send` without a purpose or `--again` calls this before [`Event::OwnerLooks`](crate::orders::Event::OwnerLooks). Its
    /// own news comes too late for its owner, and a script may repeat it unchanged.
    pub fn doubt_failed_cancellations(&mut self, view: &View, terms: &Terms) {
        let review = self.review(view);
        let mut failed = review.paid_though_cancelled(terms);
        // An equal `send` means an order in doubt anyway.
        failed.retain(|order| order.is_cancelled || !order.doubt.exists || !order.is_equal_to(terms));

        let failed: Vec<OrderId> = failed.into_iter().map(Order::id).collect();
        for order in self.orders.iter_mut().filter(|order| failed.contains(&order.id)) {
            order.doubt.begin();
            order.doubt.has_cancellation_failed = true;
        }
    }

    /// The doubt is stored first: the owner may act on the news even if the program crashes right after printing it.
    pub(crate) fn tell_news(&mut self, view: &View, has_resent: bool) -> Vec<Effect> {
        let review = self.review(view);
        let mut news = review.news();
        if has_resent {
            news.extend(
                review.unsent().into_iter().filter(|txid| self.order_with(txid).is_some()).map(StatusChange::Unsent),
            );
        }

        let concerned: Vec<OrderId> =
            news.iter().filter_map(|change| self.order_with(&change.txid())).map(Order::id).collect();
        self.doubt_setbacks(view, &concerned);
        [Effect::Store].into_iter().chain(news.into_iter().map(Effect::Tell)).collect()
    }

    pub(crate) fn note_news_printed(&mut self, view: &View) {
        for change in self.review(view).news() {
            let stage = if matches!(change, StatusChange::Arrived(_)) { Stage::Accepted } else { Stage::Gone };
            self.set_stage(&change.txid(), stage);

            if self.holds.contains_key(&change.txid()) {
                let is_told = self.review(view).fate(change.txid()) == Fate::Held;
                self.holds.entry(change.txid()).and_modify(|hold| hold.is_told = is_told);
            }

            if let Some(id) = self.order_with(&change.txid()).map(Order::id) {
                self.note_status_told(view, id);
            }
        }
    }

    /// [`Event::NewsPrinted`](crate::orders::Event::NewsPrinted) for a `send` without a purpose or `--again`. The failed
    /// cancellations of other orders stay news: the next line of a script may make one of those payments again.
    pub fn note_news_printed_by_send(&mut self, view: &View) {
        let is_untold = |order: &Order| !order.is_payment_told && !order.doubt.has_cancellation_failed;
        let untold: Vec<bool> = self.orders.iter().map(is_untold).collect();

        self.note_news_printed(view);
        for (order, is_untold) in self.orders.iter_mut().zip(untold) {
            order.is_payment_told &= !is_untold;
        }
    }

    /// The owner has heard of this order. After a reorg, they may hear that it is being cancelled again.
    fn note_status_told(&mut self, view: &View, id: OrderId) {
        let cancelled = self.order(id).ok().filter(|order| order.is_cancelled || self.is_cancelled_elsewhere(order));
        let is_told = cancelled.is_some_and(|order| self.review(view).status(order).is_paid());
        if let Ok(order) = self.order_mut(id) {
            order.is_payment_told = is_told;
        }
    }

    pub(crate) fn doubt_setbacks(&mut self, view: &View, among: &[OrderId]) {
        if among.is_empty() {
            return;
        }
        let review = self.review(view);
        let orders = among.iter().filter_map(|id| self.order(*id).ok());
        let stuck = orders.filter(|order| review.status(order).is_setback() && !review.is_spare_draft(order));
        let doubtful = stuck.map(Order::id).collect();
        self.begin_doubts(doubtful);
    }

    /// The command that has signed this transaction warns about the orders that it drops. Returns them as they were.
    ///
    /// Only a replacement reports a draft as dropped. Any other payment may take a draft's coins, which are not reserved.
    pub(crate) fn doubt_dropped(&mut self, view: &View, txid: Txid, includes_drafts: bool) -> Vec<Order> {
        let review = self.review(view);
        let mut dropped = review.dropped_by(txid);
        dropped.retain(|order| includes_drafts || !order.payments().next_back().is_some_and(Attempt::is_draft));

        let dropped: Vec<Order> = dropped.into_iter().cloned().collect();
        self.begin_doubts(dropped.iter().map(Order::id).collect());
        dropped
    }

    fn begin_doubts(&mut self, orders: Vec<OrderId>) {
        for order in self.orders.iter_mut().filter(|order| orders.contains(&order.id)) {
            order.doubt.begin();
        }
    }

    pub(crate) fn note_result_printed(&mut self, view: &View, id: OrderId) {
        self.end_doubt(view, id);
        let Ok(order) = self.order_mut(id) else { return };
        for attempt in order.attempts.iter_mut().filter(|attempt| attempt.stage == Stage::Unanswered) {
            attempt.stage = if view.has(&attempt.txid) { Stage::Accepted } else { Stage::Gone };
        }
    }

    /// With `--again` the owner says that they know of the equal payment, and of a cancelled one that has confirmed.
    pub(crate) fn end_doubts_of_paid(&mut self, view: &View, terms: &Terms) {
        let mut known = self.review(view).related_receipts(terms);
        known.retain(|receipt| receipt.status.is_paid());
        known.retain(|receipt| receipt.digest == terms.digest || receipt.doubt.has_cancellation_failed);

        for id in known.into_iter().filter_map(|receipt| receipt.order) {
            self.end_doubt(view, id);
        }
    }

    fn end_doubt(&mut self, view: &View, id: OrderId) {
        self.note_status_told(view, id);
        self.release_if_paid(view, id);
        if let Ok(order) = self.order_mut(id) {
            order.doubt.end();
        }
        self.keep_outcome_of_receipt(id);
        self.receipts.retain(|receipt| receipt.order != Some(id) || receipt.purpose.is_some());
        for receipt in self.receipts.iter_mut().filter(|receipt| receipt.order == Some(id)) {
            receipt.doubt.end();
        }
    }
}
