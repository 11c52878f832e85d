//! What a sync has found. Every decision about an order needs this value, and only a scan of the chain can make one.
//!
//! | file | what |
//! |---|---|
//! | `local_testnet` | notices that the wallet's local testnet has gone back, and what it has undone |
//! | `observe` | makes the value: asks where the transactions of the orders are |
//! | `substitutes` | the last step of that: has the owner paid a stuck or unsent order in another way? |
//! | `ancestors` | fetches the ancestors of a new transaction |
//! | `merges` | which large transactions the book need not keep |
//! | `locked` | [`LockedState`]: the same value with the wallet's lock, which can change and store the orders |
//! | `attempts` | its steps for a transaction: add it to its order, store it, and broadcast it |

mod ancestors;
mod attempts;
mod local_testnet;
mod locked;
mod merges;
mod observe;
mod substitutes;

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::ledger::{OwnedCoin, Snapshot, saturating_sum};
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{Book, Fate, Order, OrderError, OrderId, OrderRef, Review, View};

use super::lookup::ForeignHistory;
use super::{Result, Wallet, WalletError};
use crate::events::Advice;

pub(super) use attempts::Refusals;
pub(crate) use attempts::{NewAttempt, StoredAttempt, transfer_command};
pub use locked::{LockedState, note_interrupted_wait};
pub(super) use observe::observe;

/// A wallet's coins and orders, as of one sync. Its orders can only be read.
#[derive(Debug)]
pub struct SyncedState {
    /// The tip, the coins and the unconfirmed transactions.
    pub snapshot: Snapshot,
    book: Book,
    view: View,
    blind_spots: Vec<BlindSpot>,
    earlier_book: Book,
    pub(super) foreign: ForeignHistory,
    /// The stored orders that its book lacks, because the local testnet has undone them.
    pub(super) forgotten: Vec<OrderRef>,
}

impl SyncedState {
    pub fn book(&self) -> &Book {
        &self.book
    }

    /// Where the transactions of the orders are: in a block, in the mempool, or in neither.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// What the node could not show, for example because it is behind or pruned.
    pub fn blind_spots(&self) -> &[BlindSpot] {
        &self.blind_spots
    }

    /// The orders before the sync reported their status changes: what the owner knew when they typed the command.
    pub(crate) fn earlier_book(&self) -> &Book {
        &self.earlier_book
    }

    /// Derives the statuses of the orders from the book and the view.
    pub fn review(&self) -> Review<'_> {
        self.book.review(&self.view)
    }

    /// Fails if the reference is that of an order which this file does not have.
    pub fn check_reference(&self, typed: OrderRef) -> Result<OrderId> {
        match typed.means(self.book.reference(typed.id())) {
            true => Ok(typed.id()),
            false => Err(WalletError::ForeignOrder { order: typed }),
        }
    }

    /// Adds the order's reference to an error that needs a decision about that order.
    pub fn with_reference(&self, error: OrderError) -> WalletError {
        match error {
            OrderError::MayConfirm { order, .. } if self.book.order(order).is_ok_and(Order::is_cancelled) => {
                self.still_cancelling(error, order)
            }
            OrderError::Ambiguous { order, .. }
            | OrderError::PaidAfterAll { order }
            | OrderError::MaybePaid { order, .. }
            | OrderError::MayConfirm { order, .. }
                if !matches!(self.book.order(order), Err(OrderError::Unknown { .. })) =>
            {
                WalletError::Undecided { source: error, order: self.book.reference(order) }
            }
            _ => error.into(),
        }
    }

    /// The error of a payment that cannot conflict with this cancelled order.
    pub(crate) fn still_cancelling(&self, source: OrderError, id: OrderId) -> WalletError {
        let cancellation = match self.book.order(id) {
            Ok(order) => self.review().cancellation_of(order),
            Err(error) => return error.into(),
        };
        WalletError::StillCancelling { source, order: self.book.reference(id), cancellation }
    }

    /// A higher fee makes a paused order pay after all, so it needs the same care as `retry`.
    pub(crate) fn refuse_if_paid_otherwise(&self, attempt: &Txid) -> Result<()> {
        let review = self.review();
        if let Some(order) = self.book.order_with(attempt)
            && review.status(order).needs_attempt()
            && let Some(txid) = review.substitute(order)
        {
            return Err(self.with_reference(OrderError::MaybePaid { order: order.id(), txid }));
        }
        Ok(())
    }

    /// The attempts of these orders that pay their recipients.
    pub fn payments_of(&self, orders: &[OrderId]) -> Vec<Txid> {
        let orders = orders.iter().filter_map(|id| self.book.order(*id).ok());
        orders.flat_map(Order::payments).map(|attempt| attempt.txid).collect()
    }

    /// The wallet's own coins that a transaction spends.
    pub(crate) fn coins_of(&self, transaction: &Transaction) -> Vec<OwnedCoin> {
        let inputs = BTreeSet::from_iter(transaction.inputs.iter().map(|input| input.outpoint));
        self.snapshot.coins.iter().filter(|coin| inputs.contains(&coin.outpoint)).cloned().collect()
    }

    /// Whether a block has this transaction.
    pub fn is_confirmed(&self, wallet: &Wallet, txid: &Txid) -> bool {
        self.view.is_confirmed(txid) || wallet.chain.ledger.records().any(|record| record.txid == *txid)
    }

    /// A node accepts the replacement of an attempt only if it has the transactions that the attempt spends from.
    pub(crate) fn node_has_parents(&self, attempt: &Txid) -> bool {
        let graph = self.book.graph();
        self.view.has(attempt)
            || graph.inputs(attempt).all(|coin| self.view.has(&coin.txid) || !graph.contains(&coin.txid))
    }

    /// Whether all coins of an attempt belong to this wallet or to its policies. Those of a sweep do not.
    pub(crate) fn spends_own_coins(&self, wallet: &Wallet, attempt: &Txid) -> bool {
        let Some(transaction) = self.book.graph().get(attempt) else { return false };
        transaction.inputs.iter().all(|input| wallet.is_mine_or_policy(&input.witness.policy.hash()))
    }

    /// The payment of this attempt's order that the wallet wants confirmed. It may have a higher fee.
    pub fn planned_version(&self, txid: &Txid) -> Option<&Transaction> {
        let review = self.review();
        let planned = self.book.order_with(txid)?.payments().rfind(|attempt| review.is_planned(&attempt.txid))?;
        self.book.graph().get(&planned.txid)
    }

    /// What the owner can do about an order that has a setback.
    pub fn advice(&self, review: &Review<'_>, order: &Order) -> Advice {
        if let Some(command) = order.contract() {
            return Advice::ContinueContract { command: command.to_owned() };
        }

        // `retry` only sends an unsent payment again.
        let substitute = review.substitute(order).filter(|_| review.status(order).needs_attempt());
        match (substitute, review.blind_spot(order, &self.blind_spots)) {
            (Some(txid), _) => Advice::CheckSubstitute { order: order.reference(), txid },
            (None, Some(spot)) => Advice::AskAnotherNode { order: order.reference(), spot: spot.clone() },
            (None, None) if self.has_lost_agreed_coins(review, order) => {
                Advice::StartAgain { order: order.reference() }
            }
            (None, None) => Advice::Retry { order: order.reference() },
        }
    }

    /// Whether an order with `max` or `--coins` can get no other attempt. The snapshot lacks the coins of policies.
    fn has_lost_agreed_coins(&self, review: &Review<'_>, order: &Order) -> bool {
        let Some(agreement) = self.book.agreement(order) else { return false };
        if !review.status(order).needs_attempt() || review.request_of(order).options.from.is_some() {
            return false;
        }

        let is_free = |coin: &&OwnedCoin| coin.spent_by.is_none_or(|by| order.attempt(&by).is_some());
        let agreed = self.snapshot.coins.iter().filter(|coin| agreement.includes(&coin.outpoint));
        let coins: Vec<&OwnedCoin> = agreed.filter(is_free).collect();
        let outpoints = Vec::from_iter(coins.iter().map(|coin| coin.outpoint));
        let value = saturating_sum(coins.iter().map(|coin| coin.value));
        if agreement.is_lost() || !agreement.allows(&outpoints, value) {
            return true;
        }

        // A missing coin may return, and so may the change of another stuck order.
        let Some(newest) = order.payments().next_back() else { return false };
        let is_replaced = matches!(review.fate(newest.txid), Fate::Blocked { by: Some(_) });
        let mut parents = self.book.graph().inputs(&newest.txid).filter_map(|coin| self.book.order_with(&coin.txid));
        let has_stuck_parent = parents.any(|parent| review.status(parent).needs_attempt());
        coins.len() < agreement.min_coins() && is_replaced && !has_stuck_parent
    }
}
