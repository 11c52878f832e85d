//! Selects a payment's coins so that it cannot confirm together with earlier ones. A first attempt has none.

use std::cmp::Reverse;

use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::orders::{Book, OrderError, OrderId, SendRequest, View};
use tally_wallet_core::plan::Request;

use super::pricing::{PricedPayment, Pricing, if_short};
use crate::payments::{OnlineWallet, Result, SyncedState};
use crate::sources::Nodes;

/// The orders whose payments must not confirm together with a new transaction.
#[derive(Debug, Default)]
pub(super) struct Conflicts {
    /// The cancelled orders that it repeats or corrects.
    pub cancelled: Vec<OrderId>,
    /// Further ones that it corrects, and that only a reorg could pay. Without a coin for them, it pays all the same.
    pub optional: Vec<OrderId>,
    /// Its own order, unless it begins one.
    pub own: Option<OrderId>,
}

impl Conflicts {
    pub fn of(synced: &SyncedState, request: &SendRequest, own: Option<OrderId>) -> Conflicts {
        let review = synced.review();
        Conflicts {
            cancelled: review.orders_to_replace(request, own),
            optional: review.orders_to_replace_if_possible(request, own),
            own,
        }
    }

    /// The orders that it must conflict with. Its own order is the last.
    pub fn orders(&self) -> Vec<OrderId> {
        self.cancelled.iter().copied().chain(self.own).collect()
    }

    /// The optional orders that a transaction from these coins conflicts with.
    pub fn optional_met_by(&self, synced: &SyncedState, coins: &[OwnedCoin]) -> Vec<OrderId> {
        if self.optional.is_empty() {
            return Vec::new();
        }
        synced.review().orders_excluded_by(&outpoints(coins), &self.optional)
    }

    /// If the usual choice of coins does not conflict with these orders, some coins are prescribed.
    pub fn plan(
        &self,
        online: &mut OnlineWallet,
        synced: &SyncedState,
        mut pricing: Pricing,
        request: Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let OnlineWallet { wallet, nodes } = online;
        let usual = pricing.plan(nodes, &request, coins)?;
        if self.needed_coins(synced.book(), synced.view(), &usual.payment.spent).is_ok()
            && self.optional_met_by(synced, &usual.payment.spent) == self.optional
        {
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
        let preferred = self.preferred_coins(&book, &view, coins, &needed);

        // A preferred coin may be worth less than its own fee.
        let planned = plan_spending(&preferred, &mut pricing, nodes, &request, coins);
        if_short(planned, || plan_spending(&needed, &mut pricing, nodes, &request, coins))
    }

    /// Those of the `coins` that make a transaction conflict with all orders but the optional ones.
    fn needed_coins(&self, book: &Book, view: &View, coins: &[OwnedCoin]) -> Result<Vec<OutPoint>, OrderError> {
        let coins = outpoints(coins);
        let mut needed = Vec::new();
        for id in self.orders() {
            needed.extend(book.review(view).coins_that_exclude(book.order(id)?, &coins)?);
        }
        Ok(needed)
    }

    /// The `needed` coins, and further ones for as many optional orders as possible.
    fn preferred_coins(&self, book: &Book, view: &View, coins: &[OwnedCoin], needed: &[OutPoint]) -> Vec<OutPoint> {
        // A needed coin adds no input, a confirmed one waits for no parent, and a large one may be enough alone.
        let mut candidates = coins.to_vec();
        candidates.sort_by_key(|coin| (!needed.contains(&coin.outpoint), coin.height.is_none(), Reverse(coin.value)));
        let candidates = outpoints(&candidates);

        let review = book.review(view);
        let mut preferred = needed.to_vec();
        for order in self.optional.iter().filter_map(|id| book.order(*id).ok()) {
            preferred.extend(review.coins_that_exclude(order, &candidates).unwrap_or_default());
        }
        preferred
    }
}

/// Plans a payment that spends the `prescribed` ones among the `coins` in any case.
fn plan_spending(
    prescribed: &[OutPoint],
    pricing: &mut Pricing,
    nodes: &mut Nodes,
    request: &Request,
    coins: &[OwnedCoin],
) -> Result<PricedPayment> {
    let (chosen, others): (Vec<_>, Vec<_>) =
        coins.iter().cloned().partition(|coin| prescribed.contains(&coin.outpoint));

    let mut request = request.clone();
    request.must_spend.extend(chosen);
    pricing.plan(nodes, &request, &others)
}

fn outpoints(coins: &[OwnedCoin]) -> Vec<OutPoint> {
    coins.iter().map(|coin| coin.outpoint).collect()
}
