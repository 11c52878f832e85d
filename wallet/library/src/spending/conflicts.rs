//! Selects a payment's coins so that it cannot confirm together with earlier ones. A first attempt has none.

use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::orders::{Book, OrderError, OrderId, SendRequest, View};
use tally_wallet_core::plan::Request;

use super::pricing::{PricedPayment, Pricing};
use crate::payments::{OnlineWallet, Result, SyncedState};

/// The orders whose payments must not confirm together with a new transaction.
#[derive(Debug)]
pub(super) struct Conflicts {
    /// The cancelled orders that it repeats or corrects.
    pub cancelled: Vec<OrderId>,
    /// Its own order, unless it begins one.
    pub own: Option<OrderId>,
}

impl Conflicts {
    pub fn of(synced: &SyncedState, request: &SendRequest, own: Option<OrderId>) -> Conflicts {
        Conflicts { cancelled: synced.review().orders_to_replace(request, own), own }
    }

    /// Its own order is the last.
    pub fn orders(&self) -> Vec<OrderId> {
        self.cancelled.iter().copied().chain(self.own).collect()
    }

    /// If the usual choice of coins does not conflict with these orders, some coins are prescribed.
    pub fn plan(
        &self,
        online: &mut OnlineWallet,
        synced: &SyncedState,
        mut pricing: Pricing,
        mut request: Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let OnlineWallet { wallet, nodes } = online;
        let usual = pricing.plan(nodes, &request, coins)?;
        if self.needed_coins(synced.book(), synced.view(), &usual.payment.spent).is_ok() {
            return Ok(usual);
        }

        // Only its ancestors show that a coin descends from a rival.
        let all = [&request.must_spend, coins].concat();
        let mut book = synced.book().clone();
        let mut view = synced.view().clone();
        synced.fetch_ancestors(wallet.ledger(), nodes, &all)?.add_to(&mut book, &mut view)?;

        let needed = self.needed_coins(&book, &view, &all).map_err(|error| match error {
            OrderError::MayConfirm { order, .. } if self.cancelled.contains(&order) => {
                synced.still_cancelling(error, order)
            }
            _ => synced.with_reference(error),
        })?;
        let (needed, others): (Vec<_>, Vec<_>) =
            coins.iter().cloned().partition(|coin| needed.contains(&coin.outpoint));
        request.must_spend.extend(needed);
        pricing.plan(nodes, &request, &others)
    }

    /// Those of the `coins` that make a transaction conflict with all these orders.
    fn needed_coins(&self, book: &Book, view: &View, coins: &[OwnedCoin]) -> Result<Vec<OutPoint>, OrderError> {
        let coins: Vec<OutPoint> = coins.iter().map(|coin| coin.outpoint).collect();
        let mut needed = Vec::new();
        for id in self.orders() {
            needed.extend(book.review(view).coins_that_exclude(book.order(id)?, &coins)?);
        }
        Ok(needed)
    }
}
