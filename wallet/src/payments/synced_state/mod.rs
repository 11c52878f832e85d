//! What a sync has found. Every decision about an order needs this value, and only a scan of the chain can make one.
//!
//! | file | what |
//! |---|---|
//! | `observe` | makes the value: asks where the transactions of the orders are |
//! | `substitutes` | the last step of that: has the owner paid a stuck order in another way? |
//! | `ancestors` | fetches the ancestors of a new transaction |
//! | `store` | writes the orders to the wallet file |
//! | `broadcast` | adds a transaction to its order, stores it, and broadcasts it |

mod ancestors;
mod broadcast;
mod observe;
mod store;
mod substitutes;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;

use super::{Result, Wallet, WalletError};
use crate::events::Advice;
use crate::ledger::Snapshot;
use crate::orders::{
    Answer, BlindSpot, Book, Effect, Event, Order, OrderError, OrderId, OrderRef, Review, Terms, View,
};
use crate::policies::UnixTime;

pub use broadcast::{Outgoing, StoredAttempt};
pub(super) use observe::{Observation, observe};

/// A wallet's coins and orders, as of one sync. After the next sync, use only the value that it returns.
#[derive(Debug)]
pub struct SyncedState {
    /// The tip, the coins and the unconfirmed transactions.
    pub snapshot: Snapshot,
    /// A working copy of the orders in the wallet file. [`Self::handle`] changes it, and [`Self::store`] writes it.
    book: Book,
    view: View,
    blind_spots: Vec<BlindSpot>,
    earlier_doubts: Vec<OrderId>,
}

/// Questions about the orders.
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

    /// The orders that were in doubt before the sync reported their status changes.
    pub fn earlier_doubts(&self) -> &[OrderId] {
        &self.earlier_doubts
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
                WalletError::StillCancelling { source: error, order }
            }
            OrderError::Ambiguous { order, .. }
            | OrderError::MaybePaid { order, .. }
            | OrderError::MayConfirm { order, .. }
                if !matches!(self.book.order(order), Err(OrderError::Unknown { .. })) =>
            {
                WalletError::Undecided { source: error, order: self.book.reference(order) }
            }
            _ => error.into(),
        }
    }

    /// A higher fee makes a paused order pay after all, so it needs the same care as `retry`.
    pub fn refuse_if_paid_otherwise(&self, attempt: &Txid) -> Result<()> {
        let review = self.review();
        if let Some(order) = self.book.order_with(attempt)
            && review.status(order).needs_attempt()
            && let Some(txid) = review.substitute(order)
        {
            return Err(self.with_reference(OrderError::MaybePaid { order: order.id(), txid }));
        }
        Ok(())
    }

    /// Whether a block has this transaction.
    pub fn is_confirmed(&self, wallet: &Wallet, txid: &Txid) -> bool {
        self.view.is_confirmed(txid) || wallet.chain.ledger.records().any(|record| record.txid == *txid)
    }

    /// A node accepts the replacement of an attempt only if it has the transactions that the attempt spends from.
    pub fn node_has_parents(&self, attempt: &Txid) -> bool {
        let graph = self.book.graph();
        self.view.has(attempt)
            || graph.inputs(attempt).all(|coin| self.view.has(&coin.txid) || !graph.contains(&coin.txid))
    }

    /// Whether all coins of an attempt belong to this wallet or to its policies. Those of a sweep do not.
    pub fn spends_own_coins(&self, wallet: &Wallet, attempt: &Txid) -> bool {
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

        match (review.substitute(order), review.blind_spot(order, &self.blind_spots)) {
            (Some(txid), _) => Advice::CheckSubstitute { order: order.reference(), txid },
            (None, Some(spot)) => Advice::AskAnotherNode { order: order.reference(), spot: spot.clone() },
            (None, None) => Advice::Retry { order: order.reference() },
        }
    }
}

/// Changes in memory.
impl SyncedState {
    /// See [`Book::handle`].
    pub fn handle(&mut self, event: Event) -> Result<Vec<Effect>, OrderError> {
        self.book.handle(&mut self.view, event)
    }

    /// The order with this transaction. A transaction that another copy of the wallet has made gets a new order, in
    /// memory.
    pub fn import(&mut self, wallet: &Wallet, transaction: &Transaction, answer: Answer) -> Result<OrderId> {
        let terms = wallet.terms_of(transaction);
        self.handle(Event::Import { transaction: transaction.clone(), terms, time: UnixTime::now(), answer })?;
        Ok(self.book.order_with(&transaction.txid()).map(Order::id).expect("the book has imported it"))
    }

    /// See [`Book::doubt_failed_cancellations`].
    pub(super) fn doubt_failed_cancellations(&mut self, terms: &Terms) {
        self.book.doubt_failed_cancellations(&self.view, terms);
    }

    /// Counts a transaction that a node has accepted as in the mempool. A peer need not announce it back.
    pub(super) fn assume_in_mempool(&mut self, txid: Txid) {
        self.view = self.review().view_with(txid);
    }
}
