//! A `send` that repeats an order joins it, and so inherits its rule. That is why repeating a command is the only advice that anybody needs.
//!
//! With a purpose, `send` repeats the order that has this purpose. Without one, it repeats an order with the same recipients and amounts that is in
//! doubt. Once a `send` has reported that order, the next equal one is a new payment.

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::Input;

use super::{Book, Order, Receipt, Review, SendAmount, Stage, Status, Terms, View};
use crate::label::Label;

/// What a `send` asks for.
#[derive(Clone, Copy, Debug)]
pub struct Wish<'a> {
    pub terms: &'a Terms,
    pub purpose: Option<&'a Label>,
    /// The policy whose coins it spends, if not the wallet's own.
    pub from: Option<LockHash>,
    /// Whether the owner wants a second, equal payment.
    pub is_again: bool,
}

/// What a `send` does about an earlier order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Repeat {
    /// It pays nothing, and prints this.
    Report(Receipt),
    /// It signs a new attempt for the order at this position.
    Sign(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OrderError {
    #[error("'{purpose}' {} {txid}, to other recipients or with another amount: nothing was sent", done(*status))]
    Different { purpose: Label, txid: Txid, status: Status },
    #[error("the order for '{purpose}' {} (transaction {txid}): nothing was sent", ended(*status))]
    Ended { purpose: Label, txid: Txid, status: Status },
    #[error("{txid} pays this order, but with other recipients or amounts: nothing was sent")]
    PaidOtherwise { txid: Txid },
    #[error("{txid} may still confirm, and the coins that can be spent now do not prevent that: nothing was sent")]
    MayConfirm { txid: Txid },
    #[error("the same transaction, {txid}, belongs to another order: nothing was sent")]
    Taken { txid: Txid },
}

fn done(status: Status) -> &'static str {
    if matches!(status, Status::Paid | Status::Settled) { "was paid in" } else { "was ordered in" }
}

fn ended(status: Status) -> &'static str {
    match status {
        Status::Cancelling => "is being cancelled, but may still confirm",
        Status::Cancelled => "was cancelled",
        _ => "was replaced or lost under an earlier version of the wallet",
    }
}

impl Review<'_> {
    /// What a `send` does. `None` if it is a new order. `archived` are the receipts that have left the book, as far as they may have the purpose.
    pub fn repeat(&self, wish: Wish<'_>, archived: &[Receipt]) -> Result<Option<Repeat>, OrderError> {
        let Wish { terms, purpose, is_again, .. } = wish;
        let wanted = purpose.map(Label::normalised);
        let has_purpose = |other: &Option<Label>| other.as_ref().map(Label::normalised) == wanted;
        let orders = self.book.orders.iter().enumerate().filter(|(_, order)| match purpose {
            Some(_) => has_purpose(&order.purpose),
            None => self.is_equal(order, wish) && self.invites_repeat(order) && (order.is_again || !is_again),
        });
        let orders = orders.filter_map(|(place, order)| Some((Some(place), self.receipt(order)?)));
        let receipts = self.book.receipts.iter().chain(archived).filter(|_| !is_again);
        let receipts = receipts
            .filter(|receipt| has_purpose(&receipt.purpose) && (purpose.is_some() || receipt.digest == terms.digest));
        // Several may fit. Older wallets have paid purposes that look the same, and equal orders can be in doubt together.
        let found = orders.chain(receipts.map(|receipt| (None, receipt.clone()))).min_by_key(|(_, receipt)| {
            (receipt.digest != terms.digest, receipt.status == Status::Cancelling, !receipt.status.is_setback())
        });
        let Some((place, receipt)) = found else { return Ok(None) };
        let (txid, status, is_same) = (receipt.txid, receipt.status, receipt.digest == terms.digest);
        match (status, place, purpose.cloned()) {
            (Status::Cancelling | Status::Cancelled, _, Some(purpose)) | (Status::Unknown, None, Some(purpose)) => {
                Err(OrderError::Ended { purpose, txid, status })
            }
            (Status::Paused | Status::Unsigned | Status::Failed | Status::Cancelling, Some(place), _) => {
                Ok(Some(Repeat::Sign(place)))
            }
            (_, _, Some(purpose)) if !is_same => Err(OrderError::Different { purpose, txid, status }),
            (Status::Blocked, Some(place), _) => Ok(Some(Repeat::Sign(place))),
            _ => Ok(Some(Repeat::Report(receipt))),
        }
    }

    /// `max` from one policy is another amount than `max` from another one, or from the wallet's own coins.
    fn is_equal(&self, order: &Order, wish: Wish<'_>) -> bool {
        let has_max = wish.terms.recipients.iter().any(|recipient| recipient.amount == SendAmount::Max);
        let is_source = |Input { witness, .. }: &Input| match wish.from {
            Some(lock) => witness.policy.hash() == lock,
            None => matches!(witness.policy, SpendingPolicy::Key(_)),
        };
        let mut sent = order.payments().map(|attempt| self.book.graph.get(&attempt.txid));
        order.terms.digest == wish.terms.digest
            && (!has_max || sent.any(|paid| paid.is_none_or(|paid| paid.inputs.iter().any(is_source))))
    }

    fn invites_repeat(&self, order: &Order) -> bool {
        match self.status(order) {
            Status::Settled | Status::Paid | Status::Pending | Status::Unknown => {
                order.is_in_doubt || order.lacks_answer()
            }
            status => status != Status::Cancelled,
        }
    }
}

impl Order {
    fn lacks_answer(&self) -> bool {
        self.payments().any(|attempt| attempt.stage == Stage::Unanswered)
    }
}

impl Book {
    /// Remembers which orders have a setback. The owner may repeat them later, when the setback is long over. If the wallet has not tried to send
    /// again, an unsent order has none yet.
    pub fn note_setbacks(&mut self, view: &View, has_resent: bool) {
        let review = self.review(view);
        let is_setback = |status: Status| status.is_setback() && (has_resent || status != Status::Unsent);
        let setbacks: Vec<bool> =
            self.orders.iter().map(|order| is_setback(review.status(order)) || order.lacks_answer()).collect();
        self.orders.iter_mut().zip(setbacks).for_each(|(order, has_setback)| order.is_in_doubt |= has_setback);
    }

    /// A `send` has printed this transaction as its result.
    pub fn note_reported(&mut self, txid: &Txid) {
        self.receipts.retain(|receipt| receipt.purpose.is_some() || receipt.txid != *txid);
        if let Some(place) = self.order_with(txid) {
            let order = &mut self.orders[place];
            (order.is_in_doubt, order.is_again) = (false, false);
            for attempt in order.attempts.iter_mut().filter(|attempt| attempt.stage == Stage::Unanswered) {
                attempt.stage = if attempt.txid == *txid { Stage::Accepted } else { Stage::Gone };
            }
        }
    }
}
