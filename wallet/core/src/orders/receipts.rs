//! Settled and cancelled are permanent. So such an order shrinks to a receipt, and without a purpose it disappears.

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;

use super::{Book, Order, Place, Review, Stage, Status, View};
use crate::label::Label;
use crate::policies::UnixTime;

/// An order in short.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Without a purpose, a receipt is stored only until a `send` has reported it.
    pub purpose: Option<Label>,
    /// See [`super::Terms::digest`].
    pub digest: String,
    pub status: Status,
    /// The attempt that the status is about, with its fee and size.
    pub txid: Txid,
    pub fee: Amount,
    pub size: usize,
    /// When the order was made. Wallet files of format 4 did not store it.
    pub time: Option<UnixTime>,
    /// Whether the transaction pays other recipients or amounts than the order names.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub pays_otherwise: bool,
}

impl Review<'_> {
    /// `None` before the first attempt.
    pub fn receipt(&self, order: &Order) -> Option<Receipt> {
        let attempt = self.subject(order)?;
        let transaction = self.book.graph.get(&attempt.txid);
        let differs = |transaction: &Transaction| !order.terms.are_met_by(transaction, attempt.max_to);
        Some(Receipt {
            purpose: order.purpose.clone(),
            digest: order.terms.digest.clone(),
            status: self.status(order),
            txid: attempt.txid,
            fee: attempt.fee,
            size: transaction.map_or(0, Transaction::encoded_size),
            time: order.attempts.first().map(|first| first.time),
            pays_otherwise: !attempt.is_cancellation && transaction.is_some_and(differs),
        })
    }
}

impl Book {
    /// Turns finished orders into receipts, and forgets the transactions that no order needs. An order stays as it is while the owner has not
    /// heard the news about one of its attempts, which are among `untold`.
    pub fn tidy(&mut self, view: &View, untold: &[Txid]) {
        let review = self.review(view);
        let (mut orders, mut receipts) = (Vec::new(), Vec::new());
        for order in &self.orders {
            let mut kept = order.clone();
            if untold.iter().any(|txid| order.attempt(txid).is_some()) {
                orders.push(kept);
                continue;
            }
            let status = review.status(order);
            // This must be stored, because the final transaction that proves it is forgotten below.
            for attempt in kept.attempts.iter_mut().filter(|_| status.is_finished()) {
                attempt.stage = Stage::Dead;
            }
            let was_sent = || order.payments().any(|attempt| !matches!(attempt.stage, Stage::Draft | Stage::Refused));
            match status {
                Status::Settled if order.is_in_doubt && !order.terms.recipients.is_empty() => {
                    receipts.extend(review.receipt(order));
                }
                Status::Settled | Status::Cancelled if order.purpose.is_some() => {
                    receipts.extend(review.receipt(order))
                }
                Status::Settled | Status::Cancelled => {}
                // Somebody waits for the money of a failed order, so it stays until the owner repeats or cancels it.
                Status::Failed if order.purpose.is_none() && (order.terms.recipients.is_empty() || !was_sent()) => {}
                _ => orders.push(kept),
            }
        }
        let open = orders.iter().flat_map(|order| &order.attempts).filter(|attempt| attempt.stage != Stage::Dead);
        let open: Vec<Txid> = open.map(|attempt| attempt.txid).collect();
        let is_final = |txid: &Txid| view.places.get(txid) == Some(&Place::Final);
        let mut needed = self.graph.lineage(&open, &is_final);
        let rivals: Vec<Txid> = open.iter().flat_map(|txid| review.rivals(*txid)).collect();
        needed.extend(open.into_iter().chain(rivals));
        needed.sort_unstable();
        self.graph.0.retain(|txid, _| needed.binary_search(txid).is_ok());
        self.orders = orders;
        self.receipts.extend(receipts);
    }
}
