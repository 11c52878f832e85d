//! Selects a payment's coins so that it cannot confirm together with earlier ones. A first attempt has none.

use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::{Ledger, OwnedCoin, sum};
use tally_wallet_core::orders::{Agreement, Book, OrderError, OrderId, OrderRef, SendRequest, View};
use tally_wallet_core::plan::Request;

use super::pricing::{PricedPayment, Pricing};
use super::{Result, SyncedState, WalletError};
use crate::sources::Nodes;

pub(crate) struct Planner<'a> {
    pub synced: &'a SyncedState,
    pub ledger: &'a Ledger,
    pub nodes: &'a mut Nodes,
    pub pricing: Pricing,
}

impl Planner<'_> {
    /// Plans an attempt that spends the agreed coins, as far as the wallet still has them.
    pub fn plan_within(
        &mut self,
        order: OrderRef,
        agreement: &Agreement,
        mut request: Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let refusal = |problem| WalletError::BeyondAgreement { order, problem };
        if agreement.is_lost() {
            return Err(refusal("an earlier version of the wallet has not kept them"));
        }

        request.must_spend = coins.iter().filter(|coin| agreement.includes(&coin.outpoint)).cloned().collect();
        let outpoints: Vec<OutPoint> = request.must_spend.iter().map(|coin| coin.outpoint).collect();
        if outpoints.len() < agreement.min_coins() {
            return Err(refusal("one that it needs is spent, frozen or missing"));
        }
        if !agreement.allows(&outpoints, sum(&request.must_spend)) {
            return Err(refusal("a larger coin has replaced one of them"));
        }

        let planned = self.plan_conflicting(&Conflicts { cancelled: Vec::new(), own: Some(order.id()) }, request, &[]);
        planned.map_err(|error| if error.lacks_funds() { refusal("they are not enough now") } else { error })
    }

    /// If the usual choice of coins does not conflict with the earlier orders, some coins are prescribed.
    pub fn plan_conflicting(
        &mut self,
        conflicts: &Conflicts,
        mut request: Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let Planner { synced, ledger, nodes, pricing } = self;
        let usual = pricing.plan(nodes, &request, coins)?;
        if conflicts.needed_coins(synced.book(), synced.view(), &usual.payment.spent).is_ok() {
            return Ok(usual);
        }

        // Only its ancestors show that a coin descends from a rival.
        let all = [&request.must_spend, coins].concat();
        let mut book = synced.book().clone();
        let mut view = synced.view().clone();
        synced.fetch_ancestors(ledger, nodes, &all)?.add_to(&mut book, &mut view)?;

        let needed = conflicts.needed_coins(&book, &view, &all).map_err(|error| match error {
            OrderError::MayConfirm { order, .. } if conflicts.cancelled.contains(&order) => {
                synced.still_cancelling(error, order)
            }
            _ => synced.with_reference(error),
        })?;
        let (needed, others): (Vec<_>, Vec<_>) =
            coins.iter().cloned().partition(|coin| needed.contains(&coin.outpoint));
        request.must_spend.extend(needed);
        pricing.plan(nodes, &request, &others)
    }
}

/// The orders whose payments must not confirm together with a new transaction.
#[derive(Debug)]
pub(crate) struct Conflicts {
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
