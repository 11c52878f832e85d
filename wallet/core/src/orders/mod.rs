//! Orders: why the wallet cannot pay twice.
//!
//! A signed transaction that has left the wallet cannot be called back. Answers get lost, nodes forget transactions, and a miner may confirm one that
//! everybody else has replaced. So the wallet never asks whether a transaction has failed. It follows one rule instead:
//!
//! > An [`Order`] is what the owner wants, and its [`Attempt`]s are transactions. **Each new attempt conflicts with all attempts that can still
//! > confirm.**
//!
//! No chain contains two transactions that conflict, so no chain pays an order twice. [`Book::add`] enforces the rule, and the caller stores the
//! book before the transaction leaves. Everything else follows from the book and one [`View`] of the chain, without any further state.
//!
//! | file | question |
//! |---|---|
//! | `graph.rs` | when do two transactions conflict? |
//! | `review.rs` | what is the status of an order, and what must be sent again? |
//! | `repeat.rs` | which order does a `send` repeat, and what does it do then? |
//! | `receipts.rs` | what remains of a finished order? |
//!
//! `tests/orders` explores every state of small worlds with these functions.

mod graph;
mod receipts;
mod repeat;
mod review;

use serde::{Deserialize, Serialize};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{LockHash, Txid, sha256};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::Amount;

use crate::label::Label;
use crate::policies::UnixTime;

pub use graph::{Graph, Stored, in_hex};
pub use receipts::Receipt;
pub use repeat::{OrderError, Repeat, Wish};
pub use review::{FINAL_DEPTH, Fate, Place, Review, Status, View};

/// The orders of a wallet on one network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Book {
    /// The oldest first. An order is known by its position.
    pub orders: Vec<Order>,
    pub graph: Graph,
    pub receipts: Vec<Receipt>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub terms: Terms,
    /// An idempotency key, such as the number of an invoice.
    pub purpose: Option<Label>,
    pub is_cancelled: bool,
    /// Whether the owner has a reason to repeat `send`: it reported no result, or the order had a setback since.
    pub is_in_doubt: bool,
    /// Whether `send --again` has made it, and has reported no result yet. Until then the same command repeats it.
    pub is_again: bool,
    /// The oldest first.
    pub attempts: Vec<Attempt>,
}

/// Who is to get how much. An order without recipients only moves coins to this wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    pub recipients: Vec<Recipient>,
    /// A hash that is the same for the same recipients and amounts, in any order.
    pub digest: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    pub to: LockHash,
    pub amount: SendAmount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum SendAmount {
    /// The fee comes on top.
    Exactly(Amount),
    /// Everything that is left after the other recipients and the fee.
    Max,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub txid: Txid,
    pub time: UnixTime,
    pub fee: Amount,
    /// The recipient whose amount pays the fee.
    pub max_to: Option<LockHash>,
    /// A cancellation pays the coins back to this wallet.
    pub is_cancellation: bool,
    /// Whether the owner has cancelled or changed the order since. Then the wallet never sends this attempt again.
    pub is_withdrawn: bool,
    pub stage: Stage,
}

/// What the owner has last heard of an attempt. In every stage but the last it may still confirm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// Somebody else must sign it. Signatures do not change its txid.
    Draft,
    Unanswered,
    Refused,
    Accepted,
    /// It was replaced, or a coin that it spends is missing.
    Gone,
    /// No chain can contain it any more.
    Dead,
}

impl Book {
    pub fn is_empty(&self) -> bool {
        self.orders.is_empty() && self.receipts.is_empty()
    }

    /// Adds an order that has no attempt yet, and returns its position.
    pub fn open(&mut self, terms: Terms, purpose: Option<Label>) -> usize {
        self.orders.push(Order { terms, purpose, ..Order::default() });
        self.orders.len() - 1
    }

    /// The position of the order that has this attempt.
    pub fn order_with(&self, txid: &Txid) -> Option<usize> {
        self.orders.iter().position(|order| order.attempt(txid).is_some())
    }

    pub fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.orders.iter().flat_map(|order| &order.attempts)
    }

    pub fn attempt_mut(&mut self, txid: &Txid) -> Option<&mut Attempt> {
        self.orders.iter_mut().flat_map(|order| &mut order.attempts).find(|attempt| attempt.txid == *txid)
    }

    /// Adds an attempt to an order, unless it could confirm together with an earlier one. It must not leave before the book is stored.
    pub fn add(
        &mut self,
        view: &View,
        place: usize,
        attempt: Attempt,
        transaction: Transaction,
    ) -> Result<(), OrderError> {
        let txid = attempt.txid;
        match self.order_with(&txid) {
            // One transaction would count as the payment of both.
            Some(other) if other != place => return Err(OrderError::Taken { txid }),
            Some(_) => self.orders[place].attempts.retain(|known| known.txid != txid),
            None => drop(self.review(view).coins_that_exclude(&self.orders[place], &graph::inputs(&transaction))?),
        }
        let order = &mut self.orders[place];
        order.is_cancelled = false;
        if attempt.is_cancellation {
            order.cancel();
        }
        order.attempts.push(attempt);
        self.graph.insert(transaction);
        Ok(())
    }

    /// The order for which somebody else has signed this transaction: a co-signer or another copy of the wallet has raised the fee. It must pay a
    /// recipient of the order, spend a coin of an attempt, and keep the rule. It joins only one order.
    pub fn order_for(&self, view: &View, transaction: &Transaction) -> Option<usize> {
        let (review, coins) = (self.review(view), graph::inputs(transaction));
        let txid = transaction.txid();
        let fits = |order: &Order| {
            let descends = |attempt: &Attempt| self.graph.lineage(&[attempt.txid], &|_| false).contains(&txid);
            let is_paid = |recipient: &Recipient| transaction.outputs.iter().any(|output| output.lock == recipient.to);
            let shares_coin = |attempt: &Attempt| self.graph.inputs(&attempt.txid).any(|coin| coins.contains(&coin));
            order.terms.recipients.iter().any(is_paid)
                && order.attempts.iter().filter(|attempt| attempt.stage != Stage::Dead).any(shares_coin)
                && !order.attempts.iter().any(descends)
                && review.coins_that_exclude(order, &coins).is_ok()
        };
        let candidates = self.orders.iter().enumerate().filter(|(_, order)| fits(order));
        candidates.min_by_key(|(_, order)| !order.terms.are_met_by(transaction, None)).map(|(place, _)| place)
    }

    /// Makes attempts of the stored transactions that others have signed for an order.
    pub fn adopt(&mut self, view: &View, now: UnixTime) {
        for txid in self.review(view).strangers_that_conflict() {
            if let Some(place) = self.graph.get(&txid).and_then(|transaction| self.order_for(view, transaction)) {
                self.orders[place].attempts.push(Attempt::new(txid, now, Stage::Accepted));
            }
        }
    }
}

impl Order {
    pub fn attempt(&self, txid: &Txid) -> Option<&Attempt> {
        self.attempts.iter().find(|attempt| attempt.txid == *txid)
    }

    /// The attempts that pay the recipients, the oldest first.
    pub fn payments(&self) -> impl DoubleEndedIterator<Item = &Attempt> {
        self.attempts.iter().filter(|attempt| !attempt.is_cancellation)
    }

    /// The wallet stops sending the payment. Others may still have it: only a cancellation in a block makes it impossible.
    pub fn cancel(&mut self) {
        self.is_cancelled = true;
        self.withdraw();
    }

    /// Gives the order other recipients or amounts. The rule still holds, so only one version can confirm.
    pub fn change_terms(&mut self, terms: Terms) {
        if terms.digest != self.terms.digest {
            self.withdraw();
        }
        self.terms = terms;
    }

    fn withdraw(&mut self) {
        self.attempts.iter_mut().for_each(|attempt| attempt.is_withdrawn |= !attempt.is_cancellation);
    }
}

impl Attempt {
    pub fn new(txid: Txid, time: UnixTime, stage: Stage) -> Attempt {
        Attempt { txid, time, fee: Amount::ZERO, max_to: None, is_cancellation: false, is_withdrawn: false, stage }
    }

    /// Whether only a command of the owner may send it.
    fn is_held(&self) -> bool {
        self.is_withdrawn || matches!(self.stage, Stage::Draft | Stage::Refused | Stage::Dead)
    }
}

impl Terms {
    pub fn new(recipients: Vec<Recipient>, prefix: &AddressPrefix) -> Terms {
        let line = |recipient: &Recipient| {
            let address = Address::new(prefix.clone(), recipient.to);
            match recipient.amount {
                SendAmount::Exactly(amount) => format!("{address} {amount}"),
                SendAmount::Max => format!("{address} max"),
            }
        };
        let mut lines: Vec<String> = recipients.iter().map(line).collect();
        lines.sort_unstable();
        Terms { recipients, digest: hex::encode(sha256(lines.join("\n").as_bytes())) }
    }

    /// The terms that a finished transaction pays. An output to the lock of an input is change too.
    pub fn of(
        transaction: &Transaction,
        max_to: Option<LockHash>,
        is_change: impl Fn(&LockHash) -> bool,
        prefix: &AddressPrefix,
    ) -> Terms {
        let spent: Vec<LockHash> = transaction.inputs.iter().map(|input| input.witness.policy.hash()).collect();
        let paid =
            transaction.outputs.iter().filter(|output| !is_change(&output.lock) && !spent.contains(&output.lock));
        let recipient = |output: &Output| Recipient {
            to: output.lock,
            amount: if max_to == Some(output.lock) { SendAmount::Max } else { SendAmount::Exactly(output.value) },
        };
        Terms::new(paid.map(recipient).collect(), prefix)
    }

    /// Whether each recipient has an output with their amount. The amount of `max_to` may differ, because it pays the fee.
    pub fn are_met_by(&self, transaction: &Transaction, max_to: Option<LockHash>) -> bool {
        let mut outputs = transaction.outputs.clone();
        let mut recipients = self.recipients.clone();
        // Exact amounts choose their outputs first.
        recipients.sort_by_key(|recipient| recipient.amount);
        recipients.iter().all(|Recipient { to, amount }| {
            let is_open = *amount == SendAmount::Max || max_to == Some(*to);
            let pays =
                |output: &Output| output.lock == *to && (is_open || *amount == SendAmount::Exactly(output.value));
            outputs.iter().position(pays).map(|found| outputs.swap_remove(found)).is_some()
        })
    }
}

#[cfg(test)]
mod tests;
