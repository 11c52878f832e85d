//! What a new transaction may do against its owner's intention. The wallet cannot know that, so it warns and goes on.

use std::collections::BTreeMap;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::orders::safeguards::Cancellation;
use tally_wallet_core::orders::{Book, Order, OrderId, Terms};

use super::{Payer, Removal, Removed};
use crate::events::{Advice, HeldBack};
use crate::payments::{SyncedState, Wallet};

pub enum Warning {
    /// The fee does not pay for the unconfirmed ancestors that keep the transaction out of the next block.
    HeldBack(HeldBack),
    /// A payment disappears together with the `replaced` transactions. `advice` is for an order of this wallet that is
    /// still to be paid.
    Removes { removed: Removed, replaced: Vec<Txid>, advice: Option<Advice> },
    /// The cancelled transaction only speeds up this payment, which goes on. It `is_own` if this wallet pays it.
    CancelsOnlyChild { child: Txid, payment: Txid, is_own: bool },
    /// People paste an address into the wrong row, or type it twice.
    RepeatedAddress { address: Address, outputs: usize },
    /// This order is being cancelled, but may confirm together with the new transaction. It pays the same, or at least one
    /// of the recipients.
    BesideCancelling { order: OrderId, is_equal: bool, cancellation: Cancellation },
    /// Such an order is confirmed, although it was cancelled.
    PaidThoughCancelled { order: OrderId, is_equal: bool },
    /// A draft does not reserve its coins, so only one of the two can confirm.
    TakesCoinOfDraft { draft: Txid, order: OrderId },
}

impl Warning {
    /// One for each removed payment that the wallet does not make again, parents first.
    pub(crate) fn of_removal(
        synced: &SyncedState,
        removal: &Removal,
        replaced: &[Txid],
        is_remade: impl Fn(Txid) -> bool,
    ) -> Vec<Warning> {
        let dropped = removal.transactions.iter().rev().filter(|removed| !is_remade(removed.txid));
        dropped.filter_map(|removed| Warning::of_removed(synced, *removed, replaced)).collect()
    }

    /// `None` if nobody waits for the money of that transaction.
    pub(super) fn of_removed(synced: &SyncedState, removed: Removed, replaced: &[Txid]) -> Option<Warning> {
        let order = match removed.payer? {
            Payer::Order(id) => synced.book().order(id).ok(),
            Payer::OtherCopy | Payer::Stranger => None,
        };
        let advice = order.filter(|order| !order.is_cancelled()).map(|order| {
            let is_max = order.terms().max_to().is_some();
            let mut coins = synced.book().graph().inputs(&removed.txid).filter(|coin| replaced.contains(&coin.txid));
            match synced.advice(&synced.review(), order) {
                // Before the replacement is sent, no sync has seen its change.
                Advice::Retry { order } if is_max && coins.any(|coin| has_larger_successor(synced.book(), coin)) => {
                    Advice::StartAgain { order }
                }
                advice => advice,
            }
        });
        Some(Warning::Removes { removed, replaced: replaced.to_vec(), advice })
    }
}

/// Whether the newest attempt of the order that has made this change returns more. A `max` payment must not spend that.
fn has_larger_successor(book: &Book, change: OutPoint) -> bool {
    let Some(order) = book.order_with(&change.txid) else { return false };
    let old = book.graph().get(&change.txid).and_then(|old| old.outputs.get(change.index as usize));
    let new = order.attempts().last().and_then(|newest| book.graph().get(&newest.txid));
    let Some((old, new)) = old.zip(new) else { return false };

    let mut new_change = new.outputs.iter().filter(|output| !order.terms().pays(&output.lock));
    !order.terms().pays(&old.lock) && new_change.next().is_some_and(|output| output.value > old.value)
}

/// A transaction that is about to be sent, or to be handed to its signers.
pub(crate) struct NewTransaction<'a> {
    /// `None` if the wallet stores no order for it.
    pub order: Option<OrderId>,
    pub terms: &'a Terms,
    pub coins: &'a [OutPoint],
}

impl NewTransaction<'_> {
    pub fn repeated_addresses(&self, wallet: &Wallet) -> Vec<Warning> {
        let mut counts: BTreeMap<LockHash, usize> = BTreeMap::new();
        for recipient in &self.terms.recipients {
            *counts.entry(recipient.to).or_default() += 1;
        }

        let repeated = counts.into_iter().filter(|(_, outputs)| *outputs > 1);
        repeated.map(|(lock, outputs)| Warning::RepeatedAddress { address: wallet.address_to(lock), outputs }).collect()
    }

    /// A second payment, or one that was signed earlier, need not conflict with a cancelled one. That one may still
    /// confirm, or has.
    pub fn cancelled_orders(&self, synced: &SyncedState) -> Vec<Warning> {
        let mut warnings = Vec::new();
        if self.terms.recipients.is_empty() {
            return warnings;
        }

        for order in synced.review().cancelling_beside(self.terms, self.coins) {
            warnings.push(Warning::BesideCancelling {
                order: order.id(),
                is_equal: order.is_equal_to(self.terms),
                cancellation: synced.review().cancellation_of(order),
            });
        }

        // What this command has reported about an order came too late for its owner's decision.
        let earlier = synced.earlier_book().review(synced.view());
        for order in earlier.paid_though_cancelled(self.terms).into_iter().filter(|order| self.is_other(order)) {
            warnings.push(Warning::PaidThoughCancelled { order: order.id(), is_equal: order.is_equal_to(self.terms) });
        }
        warnings
    }

    /// The `named` transactions have a warning of their own.
    pub fn drafts_with_its_coins(&self, synced: &SyncedState, named: &[Txid]) -> Vec<Warning> {
        let book = synced.book();
        let mut warnings = Vec::new();

        for order in book.orders().iter().filter(|order| self.is_other(order) && !order.is_cancelled()) {
            let Some(draft) = order.attempts().last().filter(|attempt| attempt.is_draft()) else { continue };
            if !named.contains(&draft.txid) && book.graph().inputs(&draft.txid).any(|coin| self.coins.contains(&coin)) {
                warnings.push(Warning::TakesCoinOfDraft { draft: draft.txid, order: order.id() });
            }
        }
        warnings
    }

    fn is_other(&self, order: &Order) -> bool {
        self.order != Some(order.id())
    }
}
