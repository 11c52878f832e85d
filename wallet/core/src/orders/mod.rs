//! Orders: why one order is never paid twice.
//!
//! A signed transaction that has left the wallet cannot be called back. Answers get lost, nodes forget transactions, and a miner may confirm one that
//! everybody else has replaced. So the wallet never asks whether a transaction has failed. It follows one rule instead:
//!
//! > An [`Order`] is what the owner wants, and its [`Attempt`]s are transactions. **Each new attempt conflicts with all attempts that can still
//! > confirm.**
//!
//! No chain contains two transactions that conflict, so no chain pays an order twice. [`Book::add_attempt`] enforces the rule, and the caller stores the book
//! before the transaction leaves. Each status follows from the book and one [`View`] of the chain.
//!
//! Read the types below, and then these files:
//!
//! | file | question |
//! |---|---|
//! | `terms.rs` | does a transaction pay what the owner wants? |
//! | `graph.rs` | when do two transactions conflict? |
//! | `review.rs` | what is the status of an order, and what must be sent again? |
//! | `commands.rs` | which order does a `send` or `retry` mean, and what does that order need? |
//! | `machine.rs` | how does an order change? |
//!
//! A first reader can skip the rest:
//!
//! | file | question |
//! |---|---|
//! | [`safeguards`] | could two orders pay the same bill? It has doubt, holds, remakes and substitutes |
//! | `agreement.rs` | which coins may another attempt spend? |
//! | `reference.rs` | how does advice name an order? |
//! | `batch.rs` | how do many orders begin at once? |
//! | `receipts.rs` | what remains of a finished order? |
//! | `going_back.rs` | which orders does a local testnet undo when it goes back? |
//!
//! `tests/checker.rs` explores every state of small worlds with these functions.

mod agreement;
mod batch;
mod commands;
mod going_back;
mod graph;
mod machine;
mod receipts;
mod reference;
mod review;
pub mod safeguards;
mod terms;

use core::fmt;
use core::ops::{Not, RangeInclusive};
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::ChainId;
use tally_primitives::units::{Amount, Height};

use self::safeguards::{Doubt, Hold};
use crate::label::Label;
use crate::policies::UnixTime;

pub use agreement::Agreement;
pub use batch::Transfers;
pub use commands::{Balances, Caller, Intent, Options, OrderError, SendRequest, Step};
pub use going_back::Survivors;
pub use graph::{Graph, Stored, in_hex};
pub use machine::{Answer, Circumstances, CoinChoice, Command, Effect, Event, Facts, Sending, Signed};
pub use receipts::Receipt;
pub use reference::OrderRef;
pub use review::{FINAL_DEPTH, Fate, OwnPayment, Place, Review, Status, View};
pub use terms::{Recipient, SendAmount, Terms};

/// The orders of a wallet on one network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Book {
    /// The oldest first.
    pub(crate) orders: Vec<Order>,
    /// Copies of the book share it until one of them changes it: after a merge it has megabytes.
    pub(crate) graph: Arc<Graph>,
    pub(crate) receipts: Vec<Receipt>,
    last_id: OrderId,
    /// Of open orders, and of finished ones that are in doubt.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    agreements: BTreeMap<OrderId, Agreement>,
    /// Transactions of the wallet, each with the orders that began while it was known and not final.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    earlier_payments: BTreeMap<Txid, RangeInclusive<OrderId>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    holds: BTreeMap<Txid, Hold>,
    outcomes: receipts::Outcomes,
    highest_tip: Option<Height>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chain: Option<ChainId>,
    #[serde(skip_serializing_if = "going_back::Forgotten::is_empty")]
    forgotten: going_back::Forgotten,
}

/// The number of an order, from 1 on. A book never gives it to another order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OrderId(pub u64);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Order {
    id: OrderId,
    /// Stored from the second attempt on, because a repeated attempt moves to the end of the list.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<OrderRef>,
    pub(crate) terms: Terms,
    /// An idempotency key, such as the number of an invoice.
    pub(crate) purpose: Option<Label>,
    /// The oldest first.
    pub(crate) attempts: Vec<Attempt>,
    #[serde(flatten)]
    pub(crate) doubt: Doubt,
    pub(crate) is_cancelled: bool,
    /// Whether the owner has ended a cancelled order without waiting for proof that it cannot confirm.
    #[serde(skip_serializing_if = "Not::not")]
    is_abandoned: bool,
    /// Whether a command has said that a block has the payment of this cancelled order.
    #[serde(skip_serializing_if = "Not::not")]
    is_payment_told: bool,
    /// `None` in older wallet files, like the height.
    options: Option<Options>,
    /// The `--max-fee` that the owner has named for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_fee: Option<Amount>,
    /// The tip when the order began.
    height: Option<Height>,
    /// For the funding of a swap or channel: the command that continues it. Only that command sends the funding again.
    #[serde(skip_serializing_if = "Option::is_none")]
    contract: Option<String>,
    /// An equal order that was being cancelled when this one began. The rule covers its attempts too.
    #[serde(skip_serializing_if = "Option::is_none")]
    conflicts_with: Option<OrderId>,
    /// The other cancelled orders whose place it takes: further equal ones, and those that it corrects.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    also_conflicts_with: Vec<OrderId>,
    /// The equal orders that needed `retry` or a signature when this one began. The owner may have meant one payment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    may_repeat: Vec<OrderId>,
    /// Whether the order is known to be no substitute for an earlier one.
    is_distinct: bool,
    /// Transactions that pay the same recipients for something else: those of finished orders, and those that the
    /// owner has overruled with `retry --anyway`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    other_payments: Vec<Txid>,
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
    pub(crate) stage: Stage,
}

/// What the owner has last heard of an attempt. In every stage but the last it may still confirm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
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

impl fmt::Display for OrderId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Book {
    /// Whether the book has nothing to store.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Book::default()
    }

    pub fn orders(&self) -> &[Order] {
        &self.orders
    }

    pub fn graph(&self) -> &Graph {
        &self.graph
    }

    pub(crate) fn graph_mut(&mut self) -> &mut Graph {
        Arc::make_mut(&mut self.graph)
    }

    pub fn receipts(&self) -> &[Receipt] {
        &self.receipts
    }

    pub fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.orders.iter().flat_map(|order| &order.attempts)
    }

    pub fn attempt(&self, txid: &Txid) -> Option<&Attempt> {
        self.orders.iter().find_map(|order| order.attempt(txid))
    }

    pub fn order(&self, id: OrderId) -> Result<&Order, OrderError> {
        Ok(&self.orders[self.index_of(id)?])
    }

    /// The order that has this attempt.
    pub fn order_with(&self, txid: &Txid) -> Option<&Order> {
        self.orders.iter().find(|order| order.attempt(txid).is_some())
    }

    fn order_mut(&mut self, id: OrderId) -> Result<&mut Order, OrderError> {
        let index = self.index_of(id)?;
        Ok(&mut self.orders[index])
    }

    fn index_of(&self, id: OrderId) -> Result<usize, OrderError> {
        match self.orders.binary_search_by_key(&id, Order::id) {
            Ok(index) => Ok(index),
            Err(_) if self.forgotten.ids.contains(&id) => Err(OrderError::Forgotten { order: id }),
            Err(_) if (OrderId(1)..=self.last_id).contains(&id) => Err(OrderError::Finished { order: id }),
            Err(_) => Err(OrderError::Unknown { order: id }),
        }
    }

    /// An order with the next number. It is not in the book yet.
    pub(crate) fn new_order(&self, terms: Terms) -> Order {
        Order { id: OrderId(self.last_id.0 + 1), terms, ..Order::default() }
    }

    /// Adds an order, or replaces the one with its number.
    pub(crate) fn put(&mut self, order: Order) {
        self.last_id = self.last_id.max(order.id);
        match self.order_mut(order.id) {
            Ok(known) => *known = order,
            Err(_) => self.orders.push(order),
        }
    }

    fn set_stage(&mut self, txid: &Txid, stage: Stage) {
        let mut attempts = self.orders.iter_mut().flat_map(|order| &mut order.attempts);
        if let Some(attempt) = attempts.find(|attempt| attempt.txid == *txid) {
            attempt.stage = stage;
        }
    }

    /// Numbers the orders of a wallet file of format 5. That kept a receipt without a purpose only while it was in doubt.
    pub(crate) fn assign_numbers(&mut self) {
        if self.last_id != OrderId::default() {
            return;
        }
        for receipt in self.receipts.iter_mut().filter(|receipt| receipt.purpose.is_none()) {
            self.last_id.0 += 1;
            receipt.order = Some(self.last_id);
            receipt.doubt.begin();
        }
        for order in &mut self.orders {
            self.last_id.0 += 1;
            order.id = self.last_id;
        }
    }
}

impl Order {
    pub fn id(&self) -> OrderId {
        self.id
    }

    pub fn terms(&self) -> &Terms {
        &self.terms
    }

    /// Whether it has these very recipients and amounts.
    pub fn is_equal_to(&self, terms: &Terms) -> bool {
        self.terms.digest == terms.digest
    }

    pub fn is_cancelled(&self) -> bool {
        self.is_cancelled
    }

    pub fn height(&self) -> Option<Height> {
        self.height
    }

    /// The highest fee that a `retry` may pay without a limit of its own.
    pub fn max_fee(&self) -> Option<Amount> {
        self.max_fee
    }

    pub fn attempts(&self) -> &[Attempt] {
        &self.attempts
    }

    pub fn attempt(&self, txid: &Txid) -> Option<&Attempt> {
        self.attempts.iter().find(|attempt| attempt.txid == *txid)
    }

    /// The attempts that pay the recipients, the oldest first.
    pub fn payments(&self) -> impl DoubleEndedIterator<Item = &Attempt> {
        self.attempts.iter().filter(|attempt| !attempt.is_cancellation)
    }

    /// The command that continues the swap or channel which this order funds.
    pub fn contract(&self) -> Option<&str> {
        self.contract.as_deref()
    }

    /// Whether this order is known to be another payment than that one.
    fn differs_from(&self, other: &Order) -> bool {
        self.id != other.id
            && !other.replaces(self)
            && !self.may_be_same_as(other)
            && (self.id < other.id || self.is_distinct || self.purpose.is_some())
    }

    /// Whether one of the two [may repeat](Order::may_repeat) the other.
    fn may_be_same_as(&self, other: &Order) -> bool {
        self.may_repeat.contains(&other.id) || other.may_repeat.contains(&self.id)
    }
}

impl Attempt {
    pub(crate) fn new(txid: Txid, time: UnixTime, stage: Stage) -> Attempt {
        Attempt { txid, time, fee: Amount::ZERO, max_to: None, is_cancellation: false, is_withdrawn: false, stage }
    }

    /// Whether somebody else must still sign it.
    pub fn is_draft(&self) -> bool {
        self.stage == Stage::Draft
    }

    pub fn is_unanswered(&self) -> bool {
        self.stage == Stage::Unanswered
    }

    /// Whether a node has had it at some time, as far as the owner knows.
    pub fn was_accepted(&self) -> bool {
        matches!(self.stage, Stage::Accepted | Stage::Gone)
    }

    /// Whether the owner expects it to confirm.
    pub fn is_expected(&self) -> bool {
        matches!(self.stage, Stage::Accepted | Stage::Unanswered)
    }

    /// Whether only a command of the owner may send it.
    fn is_held(&self) -> bool {
        self.is_withdrawn || matches!(self.stage, Stage::Draft | Stage::Refused | Stage::Dead)
    }
}

#[cfg(test)]
mod tests;
