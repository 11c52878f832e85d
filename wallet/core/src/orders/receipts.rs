//! Settled and cancelled are permanent. So such an order shrinks to a receipt, and without a purpose to its outcome.
//!
//! Outcomes stay in the wallet file, at about 40 bytes each. In `FILE.receipts` they would give every busy wallet a
//! second file to back up. Without `--wait`, `retry` trusts an outcome even if a reorg of 100 blocks has removed the
//! payment. A cancelled order that still has its receipt is refused with exit code 4, as scripts expect.

use std::collections::BTreeSet;
use std::mem;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;

use super::safeguards::Doubt;
use super::{Book, Options, Order, OrderId, OrderRef, Place, Review, Stage, Status, View};
use crate::label::Label;
use crate::policies::UnixTime;

/// An order in short.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// `None` if the order was finished before orders had numbers.
    pub order: Option<OrderId>,
    /// Without a purpose, the book keeps a receipt only while it is in doubt, or if the order was abandoned.
    pub purpose: Option<Label>,
    /// See [`super::Terms::digest`].
    pub digest: String,
    pub status: Status,
    /// The attempt that the status is about, with its fee and size.
    pub txid: Txid,
    pub fee: Amount,
    pub size: usize,
    /// The other attempts of a finished order with a purpose. A local testnet may go back to one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_txids: Vec<Txid>,
    /// When the order was made. Wallet files of format 4 did not store it.
    pub time: Option<UnixTime>,
    /// Whether the transaction pays other recipients or amounts than the order names.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub pays_otherwise: bool,
    #[serde(flatten)]
    pub doubt: Doubt,
    /// Only while it is in doubt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub options: Option<Options>,
}

impl Receipt {
    /// A receipt that knows only what every format has stored.
    pub(crate) fn new(purpose: Label, digest: String, status: Status, txid: Txid) -> Receipt {
        Receipt {
            order: None,
            purpose: Some(purpose),
            digest,
            status,
            txid,
            fee: Amount::ZERO,
            size: 0,
            other_txids: Vec::new(),
            time: None,
            pays_otherwise: false,
            doubt: Doubt::default(),
            options: None,
        }
    }

    pub(super) fn txids(&self) -> impl Iterator<Item = Txid> {
        self.other_txids.iter().copied().chain([self.txid])
    }

    /// Whether only a `send` with its purpose needs it.
    pub fn can_be_archived(&self) -> bool {
        self.purpose.is_some() && !self.doubt.exists()
    }
}

pub(super) struct Outcome {
    pub order: OrderRef,
    status: Status,
    /// The first bytes of the txid that the status is about.
    txid_prefix: [u8; 4],
}

impl Outcome {
    fn new(order: OrderRef, receipt: &Receipt) -> Outcome {
        let [a, b, c, d, ..] = *receipt.txid.as_bytes();
        Outcome { order, status: receipt.status, txid_prefix: [a, b, c, d] }
    }

    fn parse(text: &str, status: Status) -> Option<Outcome> {
        let (order, prefix) = text.split_once('=')?;
        Some(Outcome { order: order.parse().ok()?, status, txid_prefix: const_hex::decode_to_array(prefix).ok()? })
    }
}

/// The outcomes of all finished orders, each as ` 7-3fa9=0c51e2d4`. They stay forever, and as text they are small and
/// need no decoding.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Outcomes {
    settled: String,
    cancelled: String,
    failed: String,
}

impl Outcomes {
    fn add(&mut self, outcome: Outcome) {
        let list = match outcome.status {
            Status::Settled => &mut self.settled,
            Status::Cancelled => &mut self.cancelled,
            _ => &mut self.failed,
        };
        list.push_str(&format!(" {}={}", outcome.order, const_hex::encode(outcome.txid_prefix)));
    }

    /// Keeps the outcomes of these orders and transactions, and returns the orders of the others.
    pub(super) fn remove_all_but(&mut self, orders: &BTreeSet<OrderId>, txids: &BTreeSet<Txid>) -> Vec<OrderRef> {
        let prefixes: BTreeSet<&[u8]> = txids.iter().map(|txid| &txid.as_bytes()[..4]).collect();
        let Outcomes { settled, cancelled, failed } = mem::take(self);

        let mut removed = Vec::new();
        for (list, status) in [(settled, Status::Settled), (cancelled, Status::Cancelled), (failed, Status::Failed)] {
            for outcome in list.split_whitespace().filter_map(|text| Outcome::parse(text, status)) {
                if orders.contains(&outcome.order.id()) || prefixes.contains(&outcome.txid_prefix[..]) {
                    self.add(outcome);
                } else {
                    removed.push(outcome.order);
                }
            }
        }
        removed
    }

    fn find(&self, id: OrderId) -> Option<Outcome> {
        let find_in = |list: &str, status| {
            let start = list.rfind(&format!(" {id}-"))?;
            Outcome::parse(list[start..].split_whitespace().next()?, status)
        };
        find_in(&self.settled, Status::Settled)
            .or_else(|| find_in(&self.cancelled, Status::Cancelled))
            .or_else(|| find_in(&self.failed, Status::Failed))
    }
}

impl Review<'_> {
    /// `None` before the first attempt.
    pub fn receipt(&self, order: &Order) -> Option<Receipt> {
        let attempt = self.subject(order)?;
        let transaction = self.book.graph.get(&attempt.txid);
        let differs = |transaction: &Transaction| !order.terms.are_met_by(transaction, attempt.max_to);

        // Any amount meets `max`, so a rival pays the same only if its order is equal too.
        let rival_differs = |txid: Txid| {
            self.book.order_with(&txid).is_none_or(|other| other.terms.digest != order.terms.digest)
                || self.book.graph.get(&txid).is_some_and(differs)
        };

        Some(Receipt {
            order: Some(order.id),
            purpose: order.purpose.clone(),
            digest: order.terms.digest.clone(),
            status: self.status(order),
            txid: attempt.txid,
            fee: attempt.fee,
            size: transaction.map_or(0, Transaction::encoded_size),
            other_txids: Vec::new(),
            time: order.attempts.first().map(|first| first.time),
            pays_otherwise: !attempt.is_cancellation && transaction.is_some_and(differs)
                || self.partial_payment(order).is_some_and(rival_differs),
            doubt: order.doubt,
            options: order.options.clone().filter(|_| order.doubt.exists()),
        })
    }

    /// The finished orders whose owner has heard all news about them. One that stops each `send` to its recipients stays
    /// whole, because a receipt does not name them.
    pub fn ended_orders(&self) -> Vec<&Order> {
        let news = self.news();
        let finished = self.book.orders.iter().filter(|order| match self.status(order) {
            Status::Settled => !order.doubt.has_cancellation_failed,
            status => status.is_finished(),
        });
        finished.filter(|order| news.iter().all(|news| order.attempt(&news.txid()).is_none())).collect()
    }
}

impl Book {
    /// The status of a finished order. `None` if the order is open, or if an older file has not kept its outcome.
    pub fn outcome(&self, id: OrderId) -> Option<Status> {
        self.find_outcome(id).map(|outcome| outcome.status)
    }

    /// Which of the wallet's transactions has settled a finished order.
    pub fn find_settlement(&self, id: OrderId, mut txids: impl Iterator<Item = Txid>) -> Option<Txid> {
        let outcome = self.find_outcome(id).filter(|outcome| outcome.status == Status::Settled)?;
        txids.find(|txid| txid.as_bytes().starts_with(&outcome.txid_prefix))
    }

    /// In an older file, only a receipt can have the outcome.
    pub(super) fn find_outcome(&self, id: OrderId) -> Option<Outcome> {
        self.outcomes.find(id).or_else(|| {
            let receipt = self.receipts.iter().find(|receipt| receipt.order == Some(id))?;
            Some(Outcome::new(OrderRef::new(id, receipt.txid), receipt))
        })
    }

    /// Call this before the book drops a receipt.
    pub(super) fn keep_outcome_of_receipt(&mut self, id: OrderId) {
        if self.order(id).is_err()
            && self.outcomes.find(id).is_none()
            && let Some(outcome) = self.find_outcome(id)
        {
            self.outcomes.add(outcome);
        }
    }

    /// The book to store once another file has the receipts that [can be archived](Receipt::can_be_archived).
    pub fn without_archived(&self) -> Book {
        let mut book = self.clone();
        book.receipts.retain(|receipt| !receipt.can_be_archived());
        book
    }

    /// Nobody waits for a lost transfer, and without its transaction no conflict could ever end it.
    fn end_lost_transfers(&mut self) {
        let transfers =
            self.orders.iter_mut().filter(|order| order.terms.recipients.is_empty() && order.purpose.is_none());
        for attempt in transfers.flat_map(|order| &mut order.attempts) {
            if attempt.stage == Stage::Gone && !self.graph.contains(&attempt.txid) {
                attempt.stage = Stage::Dead;
            }
        }
    }

    pub(super) fn tidy(&mut self, view: &View) {
        self.end_lost_transfers();

        let review = self.review(view);
        let with_options = |order: &Order| Order { options: Some(review.request_of(order).options), ..order.clone() };
        let ended = review.ended_orders().into_iter();
        let ended: Vec<_> = ended.filter_map(|order| Some((with_options(order), review.receipt(order)?))).collect();

        for (order, receipt) in ended {
            if receipt.status == Status::Failed && (order.purpose.is_some() || !order.terms.recipients.is_empty()) {
                self.keep_failed(order, &receipt);
            } else {
                self.shrink(view, &order, receipt);
            }
        }
        self.forget_transactions(view, &[]);
        self.forget_circumstances();
    }

    /// Somebody waits for the money of a failed order, so it stays until the owner retries or cancels it. Nobody waits for a mere draft.
    fn keep_failed(&mut self, mut order: Order, receipt: &Receipt) {
        if order.purpose.is_none() && !order.doubt.exists() && order.payments().all(|attempt| attempt.is_draft()) {
            return self.finish(&order, receipt);
        }
        // This must be stored, because the book forgets the final transaction that proves it.
        for attempt in &mut order.attempts {
            attempt.stage = Stage::Dead;
        }
        self.put(order);
    }

    fn shrink(&mut self, view: &View, order: &Order, mut receipt: Receipt) {
        self.finish(order, &receipt);

        if receipt.status == Status::Settled && !order.terms.recipients.is_empty() {
            let is_unpaid = |other: &&mut Order| !other.payments().any(|attempt| view.is_confirmed(&attempt.txid));
            for other in self.orders.iter_mut().filter(is_unpaid) {
                if order.differs_from(other) && order.terms.shares_recipient(&other.terms) {
                    other.other_payments.push(receipt.txid);
                }
            }
        } else {
            receipt.doubt.end();
        }
        if receipt.purpose.is_some() {
            let attempts = order.attempts.iter().map(|attempt| attempt.txid);
            receipt.other_txids = attempts.filter(|txid| *txid != receipt.txid).collect();
        }
        if receipt.purpose.is_some() || receipt.doubt.exists() || order.is_abandoned {
            self.receipts.push(receipt);
        }
    }

    fn finish(&mut self, order: &Order, receipt: &Receipt) {
        self.orders.retain(|other| other.id != order.id);
        self.outcomes.add(Outcome::new(order.reference(), receipt));
    }

    fn forget_circumstances(&mut self) {
        let open: BTreeSet<OrderId> = self.orders.iter().map(Order::id).collect();
        let doubts = self.doubts();

        self.agreements.retain(|id, _| open.contains(id) || doubts.contains(id));
        self.earlier_payments
            .retain(|_, orders| open.range(orders.start()..).next().is_some_and(|id| id <= orders.end()));
    }

    /// Keeps the attempts that can still confirm, their ancestors that are not final, and their rivals. The `unneeded`
    /// attempts stay only as ancestors or rivals of others.
    pub fn forget_transactions(&mut self, view: &View, unneeded: &[Txid]) {
        let review = self.review(view);
        let open = self.attempts().filter(|attempt| attempt.stage != Stage::Dead && !unneeded.contains(&attempt.txid));
        let open: Vec<Txid> = open.map(|attempt| attempt.txid).collect();

        let mut needed = self.graph.lineage(&open, &|txid| view.places.get(txid) == Some(&Place::Final));
        needed.extend(open.iter().flat_map(|txid| review.rivals(*txid)));
        needed.extend(open);
        needed.sort_unstable();

        let is_needed = |txid: &Txid| needed.binary_search(txid).is_ok();
        if !self.graph.0.keys().all(is_needed) {
            self.graph_mut().0.retain(|txid, _| is_needed(txid));
        }
        self.holds.retain(|txid, _| self.graph.contains(txid));
    }
}
