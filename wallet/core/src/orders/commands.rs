//! Which order `send` and `retry` mean, and what that order needs. These functions change nothing.
//!
//! `retry` names its order, and so does a `send` with a purpose. Any other `send` depends on the earlier orders with the same recipients and amounts:
//!
//! | earlier order | the wallet can ask | it cannot |
//! |---|---|---|
//! | none is in doubt | a new order | a new order |
//! | in doubt, without a purpose, with the same [`Options`] | it asks | that order |
//! | any other in doubt | it asks | an error |
//! | paid, while its owner thinks that it is being cancelled | it asks | an error |
//!
//! The last row also holds for an order that only shares a recipient.
//!
//! Only `send` and `retry` sign for a blocked or failed order, because `bump` would have to guess its options.

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Amount;

use super::{Order, OrderId, Receipt, Review, Status, Terms};
use crate::label::Label;

/// What a `send` asks for.
#[derive(Clone, Debug, Default)]
pub struct SendRequest {
    pub terms: Terms,
    pub purpose: Option<Label>,
    pub options: Options,
    pub intent: Intent,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Intent {
    #[default]
    Unstated,
    /// `--again`: a second payment. If the command ends without a result, it is safe to run it once more.
    Again,
    /// A new order in any case, such as a click on a button.
    New,
}

/// What tells two `send`s with the same terms apart. Fees do not count, and coins only for `max`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub memo: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub label: Option<Label>,
    /// The policy whose coins it spends, if not the wallet's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<LockHash>,
    /// Only for `max`, which is another amount once more money has come.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub balances: Option<Balances>,
}

/// The money in a payment's source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Balances {
    pub before: Amount,
    pub after: Amount,
}

/// The person or program that runs the command.
#[derive(Clone, Debug, Default)]
pub struct Caller {
    /// [`Book::doubts`](super::Book::doubts) before this command has printed any news.
    pub doubts: Vec<OrderId>,
    pub can_be_asked: bool,
    /// Whether the caller overrules [`OrderError::MaybePaid`].
    pub pays_anyway: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Sign the first attempt of a new order. It may repeat an equal order that is being cancelled.
    Begin { conflicts_with: Option<OrderId> },
    /// Sign another attempt.
    Sign(OrderId),
    /// Pay nothing, and print this.
    Report(Box<Receipt>),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OrderError {
    #[error("'{purpose}' {} {txid}, to other recipients or with another amount: nothing was sent", done(*status))]
    Different { purpose: Label, order: Option<OrderId>, txid: Txid, status: Status },
    #[error("the order for '{purpose}' {} (transaction {txid}): nothing was sent", ended(*status))]
    Ended { purpose: Label, order: Option<OrderId>, txid: Txid, status: Status },
    #[error("order {order} {}: nothing was sent", ended(*status))]
    Stopped { order: OrderId, status: Status },
    #[error(
        "order {order} ({status}) has the same recipients and amounts, and you may mean that one: nothing was sent"
    )]
    Ambiguous { order: OrderId, status: Status },
    #[error(
        "order {order} pays a recipient of this payment, and is confirmed although it was cancelled: nothing was sent"
    )]
    PaidAfterAll { order: OrderId },
    #[error("your transaction {txid} pays a recipient of order {order}, perhaps in its place: nothing was sent")]
    MaybePaid { order: OrderId, txid: Txid },
    #[error("{txid} pays this order, but with other recipients or amounts: nothing was sent")]
    PaidOtherwise { txid: Txid },
    #[error("{txid} may still confirm, and the coins that can be spent now do not prevent that: nothing was sent")]
    MayConfirm { order: OrderId, txid: Txid },
    #[error("the same transaction, {txid}, belongs to another order: nothing was sent")]
    Taken { txid: Txid },
    #[error("order {order} funds a swap or channel, which decides whether it is still safe: nothing was sent")]
    Contract { order: OrderId, command: String },
    #[error("order {order} only moves coins to this wallet, so nobody waits for it: nothing was sent")]
    NoRecipient { order: OrderId },
    #[error("order {order} is {status}: the node has its transaction {txid}")]
    NotStuck { order: OrderId, txid: Txid, status: Status },
    #[error("order {order} is finished, and needs nothing")]
    Finished { order: OrderId },
    #[error("order {order} was undone when the local testnet went back: nothing was sent")]
    Forgotten { order: OrderId },
    #[error("this wallet has no order {order}")]
    Unknown { order: OrderId },
}

fn done(status: Status) -> &'static str {
    if status.is_paid() { "was paid in" } else { "was ordered in" }
}

fn ended(status: Status) -> &'static str {
    match status {
        Status::Cancelling => "is being cancelled, but may still confirm",
        Status::Cancelled => "was cancelled",
        Status::Abandoned => "was abandoned, but may still confirm",
        _ => "was replaced or lost under an earlier version of the wallet",
    }
}

impl Options {
    /// The options that a transaction shows.
    pub(super) fn of(transaction: &Transaction) -> Options {
        let policy = transaction.inputs.first().map(|input| &input.witness.policy);
        let from = policy.filter(|policy| !matches!(policy, SpendingPolicy::Key(_))).map(SpendingPolicy::hash);
        Options { memo: String::from_utf8(transaction.memo.clone()).unwrap_or_default(), from, ..Options::default() }
    }
}

impl Review<'_> {
    /// `coins` are those that the `send` names, if any. `archived` are the receipts that have left the book, as far as
    /// they may have the purpose.
    pub fn send(
        &self,
        request: &SendRequest,
        coins: &[OutPoint],
        caller: &Caller,
        archived: &[Receipt],
    ) -> Result<Step, OrderError> {
        match &request.purpose {
            Some(purpose) => self.send_for(purpose, &request.terms, caller, archived),
            None => self.send_without_purpose(request, coins, caller),
        }
    }

    fn send_for(
        &self,
        purpose: &Label,
        terms: &Terms,
        caller: &Caller,
        archived: &[Receipt],
    ) -> Result<Step, OrderError> {
        let wanted = Some(purpose.normalised());
        let has_purpose = |other: &Option<Label>| other.as_ref().map(Label::normalised) == wanted;
        let open = self.book.orders.iter().filter(|order| has_purpose(&order.purpose));
        let finished = self.book.receipts.iter().chain(archived).filter(|receipt| has_purpose(&receipt.purpose));

        // Several may fit, because older wallets have paid purposes that look the same.
        let all = open.filter_map(|order| self.receipt(order)).chain(finished.cloned());
        let best =
            all.min_by_key(|one| (one.digest != terms.digest, one.status.is_stopped(), !one.status.is_setback()));
        let Some(mut receipt) = best else { return Ok(Step::Begin { conflicts_with: None }) };

        // Beside a restored wallet file, the number in an archived receipt may belong to another order.
        receipt.order.take_if(|id| self.book.order(*id).is_ok_and(|order| !has_purpose(&order.purpose)));

        let Receipt { txid, status, .. } = receipt;
        let order = receipt.order.and_then(|id| self.book.order(id).ok());
        if status.is_stopped() || status == Status::Unknown && order.is_none() {
            return Err(OrderError::Ended { purpose: purpose.clone(), order: receipt.order, txid, status });
        }
        let may_change = matches!(status, Status::Paused | Status::Unsigned | Status::Failed);
        if receipt.digest != terms.digest && !may_change {
            return Err(OrderError::Different { purpose: purpose.clone(), order: receipt.order, txid, status });
        }

        match order {
            Some(order) => self.retry(order.id, caller),
            None => Ok(Step::Report(Box::new(receipt))),
        }
    }

    fn send_without_purpose(
        &self,
        request: &SendRequest,
        coins: &[OutPoint],
        caller: &Caller,
    ) -> Result<Step, OrderError> {
        let related = self.related_receipts(&request.terms);
        let (equal, others): (Vec<_>, Vec<_>) = related.iter().partition(|one| one.digest == request.terms.digest);

        let is_surprise = |receipt: &&&Receipt| request.intent == Intent::Unstated && self.may_seem_cancelled(receipt);
        if let Some(&&Receipt { order: Some(order), status, .. }) = equal.iter().find(is_surprise) {
            return Err(OrderError::Ambiguous { order, status });
        }
        if let Some(order) = others.iter().find(is_surprise).and_then(|receipt| receipt.order) {
            return Err(OrderError::PaidAfterAll { order });
        }

        let is_same = |receipt: &Receipt| {
            self.is_same_command(receipt, request) && !self.is_max_of_other_coins(receipt, request, coins)
        };
        let may_be_meant = |receipt: &&Receipt| {
            receipt.doubt.concerns(request.intent)
                && receipt.order.is_some_and(|id| caller.doubts.contains(&id))
                && !receipt.status.is_stopped()
                && (request.intent == Intent::Unstated || is_same(receipt))
        };

        let likeliest =
            equal.into_iter().filter(may_be_meant).min_by_key(|one| (!is_same(one), !one.status.is_setback()));
        if let Some(receipt @ Receipt { order: Some(order), status, .. }) = likeliest {
            if caller.can_be_asked || !is_same(receipt) {
                return Err(OrderError::Ambiguous { order: *order, status: *status });
            }
            return self.retry(*order, caller);
        }

        // The owner has cancelled a payment and makes it again. Only one of the two may confirm.
        let repeated =
            self.related(&request.terms).equal_orders.into_iter().find(|order| self.is_repeated_by(order, request));
        Ok(match repeated {
            Some(order) if order.is_cancelled && order.purpose.is_none() => Step::Sign(order.id),
            _ => Step::Begin { conflicts_with: repeated.map(Order::id) },
        })
    }

    fn is_max_of_other_coins(&self, earlier: &Receipt, request: &SendRequest, coins: &[OutPoint]) -> bool {
        let agreed = earlier.order.and_then(|id| self.book.agreements.get(&id));
        request.terms.max_to().is_some() && agreed.is_some_and(|agreed| !agreed.has_same_coins(coins))
    }

    /// What an older wallet file did not store matches.
    fn is_same_command(&self, earlier: &Receipt, request: &SendRequest) -> bool {
        let new = &request.options;
        let shown = || Some(Options { label: new.label.clone(), ..Options::of(self.book.graph.get(&earlier.txid)?) });
        let Some(old) = earlier.options.clone().or_else(shown) else { return earlier.purpose.is_none() };

        let has_its_coins = matches!(earlier.status, Status::Settled | Status::Paid | Status::Pending | Status::Unsent);
        let expected = old.balances.map(|old| if has_its_coins { old.after } else { old.before });
        let has_new_money = expected.zip(new.balances).is_some_and(|(expected, now)| now.before > expected);

        earlier.purpose.is_none()
            && old.memo == new.memo
            && old.label == new.label
            && old.from == new.from
            && !has_new_money
    }

    /// What an order needs. It is safe to do that at any time, and any number of times. Before it signs, a wallet
    /// checks the order's [blind spot](Review::blind_spot) and its [agreement](super::Book::agreement).
    pub fn retry(&self, id: OrderId, caller: &Caller) -> Result<Step, OrderError> {
        let receipt = match self.book.receipts.iter().find(|receipt| receipt.order == Some(id)) {
            Some(receipt) => receipt.clone(),
            None => self.receipt(self.book.order(id)?).ok_or(OrderError::Unknown { order: id })?,
        };
        let status = receipt.status;
        if status.is_stopped() {
            return Err(OrderError::Stopped { order: id, status });
        }
        if !status.is_setback() && status != Status::Unsigned {
            return Ok(Step::Report(Box::new(receipt)));
        }

        let order = self.book.order(id)?;
        if let Some(command) = order.contract.clone() {
            return Err(OrderError::Contract { order: id, command });
        }
        if status == Status::Unsent {
            return Ok(Step::Report(Box::new(receipt)));
        }
        if order.terms.recipients.is_empty() {
            return Err(OrderError::NoRecipient { order: id });
        }
        // An earlier version of the order has arrived, and no attempt could conflict with it.
        if let Some(earlier) = order.payments().find(|attempt| self.view.has(&attempt.txid) && !self.is_dead(attempt)) {
            return Err(OrderError::PaidOtherwise { txid: earlier.txid });
        }
        match self.substitute(order) {
            Some(txid) if !caller.pays_anyway => Err(OrderError::MaybePaid { order: id, txid }),
            _ => Ok(Step::Sign(id)),
        }
    }

    /// The `send` that an order stands for.
    pub fn request_of(&self, order: &Order) -> SendRequest {
        let shown = || order.payments().find_map(|attempt| self.book.graph.get(&attempt.txid)).map(Options::of);
        let options = order.options.clone().or_else(shown).unwrap_or_default();
        SendRequest { terms: order.terms.clone(), purpose: order.purpose.clone(), options, intent: Intent::Unstated }
    }
}
