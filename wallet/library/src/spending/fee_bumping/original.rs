//! Replace by fee (RBF): plans a transaction that spends the coins of an unconfirmed payment. Nodes accept it only if it
//! pays a higher fee, and only one of the two can confirm.

use tally_primitives::hash::{LockHash, Txid};
use tally_wallet_core::ledger::{OwnedCoin, spends};
use tally_wallet_core::orders::{Command, Order};
use tally_wallet_core::plan::{FeeLimit, Request, ToBeat, plan_replacement};

use super::unconfirmed::WaitingPayment;
use crate::payments::{OnlineWallet, Result, SyncedState, WaitingError, lock_of};
use crate::sources::Nodes;
use crate::spending::coins::SpendableCoins;
use crate::spending::pricing::{Price, PricedPayment, Pricing, RateSource, incremental_rate, parents_of, step_above};
use crate::spending::{LockedWallet, Plan, PlanKind};

/// An unconfirmed payment that this wallet can replace.
#[derive(Debug)]
pub struct Original {
    pub(super) payment: WaitingPayment,
    pub(super) is_cancellation: bool,
    pub(super) to_beat: ToBeat,
    /// The coins that a replacement may add, and the keys for all its coins.
    pub(super) spendable: SpendableCoins,
    /// The coins that the payment spends. A replacement spends all of them. With only one, it might not conflict with an
    /// earlier attempt, because `bump` may have added that very coin.
    pub(super) spent: Vec<OwnedCoin>,
    /// The recipient who has got what was left (`max`).
    pub(super) max_to: Option<LockHash>,
}

impl LockedWallet {
    /// Finds a payment, its coins, and the fees that a replacement must outbid. If it has no order, it gets one.
    pub fn find_original(&mut self, txid: Txid) -> Result<Original> {
        let payment = WaitingPayment::find(&mut self.online, &self.synced, txid)?;
        payment.find_or_add_order(&self.online.wallet, &mut self.synced)?;
        Original::new(&mut self.online, &self.synced, payment)
    }

    /// The replacement joins the order of the original. A fee bump of a cancellation is a cancellation too.
    pub(super) fn join_order(&mut self, original: Original, kind: PlanKind, priced: PricedPayment) -> Result<Plan> {
        let order = original.payment.find_or_add_order(&self.online.wallet, &mut self.synced)?;
        let cancels = original.is_cancellation || matches!(kind, PlanKind::Cancellation { .. });
        let command = if cancels { Command::Cancel(order) } else { Command::Bump(order) };
        self.compare_with_orders(Plan::new(kind, priced).with_keys_of(original.spendable), command)
    }
}

impl Original {
    /// Fails if the payment's coins are somebody else's.
    pub(super) fn new(online: &mut OnlineWallet, synced: &SyncedState, payment: WaitingPayment) -> Result<Original> {
        let order = synced.book().order_with(&payment.txid);
        let (spent, spendable) = find_coins(online, synced, &payment, order)?;
        let to_beat = payment.to_beat(&spent, incremental_rate(&mut online.nodes)?);

        let attempt = order.and_then(|order| order.attempt(&payment.txid));
        let is_cancellation = attempt.is_some_and(|attempt| attempt.is_cancellation);
        let max_to = attempt.and_then(|attempt| attempt.max_to);
        Ok(Original { payment, is_cancellation, to_beat, spendable, spent, max_to })
    }

    /// Selects the coins of a replacement. It pays the higher of two fees: what a replacement needs, and what miners ask.
    pub(super) fn outbid(
        &self,
        pricing: &mut Pricing,
        nodes: &mut Nodes,
        request: &Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let PricedPayment { payment, price: least } = self.plan_least(pricing.clone(), request, coins)?;

        let market = pricing.price(nodes, payment.size, parents_of(&payment.spent))?;
        if payment.fee < market.fee_for(payment.size) {
            return pricing.plan(nodes, request, coins);
        }

        request.limit.check(payment.fee, payment.size, payment.amount(), market.paid)?;
        Ok(PricedPayment { payment, price: Price { unpaid: market.unpaid, ..least } })
    }

    /// The replacement without regard to its ancestors. A fee rate that the owner named is kept or refused. An estimate
    /// is raised as far as nodes demand.
    fn plan_least(&self, mut pricing: Pricing, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment> {
        // Nodes demand less if the new payment is larger than the old one, but then it would hardly be faster.
        pricing.raise_to(step_above(self.to_beat.rate, self.to_beat.incremental));
        let price = pricing.usual();

        let request = Request { rate: price.rate, limit: FeeLimit::NONE, ..request.clone() };
        let (payment, least) = plan_replacement(&request, coins, &self.to_beat)?;
        if least == price.rate {
            return Ok(PricedPayment { payment, price });
        }
        if price.source == RateSource::Given {
            return Err(WaitingError::TooLow { wanted: price.rate, least }.into());
        }
        Ok(PricedPayment { payment, price: Price { rate: least, source: RateSource::Replacement, ..price } })
    }
}

/// The coins that the payment spends, and others that it could add. Fails if they are somebody else's.
fn find_coins(
    online: &mut OnlineWallet,
    synced: &SyncedState,
    payment: &WaitingPayment,
    order: Option<&Order>,
) -> Result<(Vec<OwnedCoin>, SpendableCoins)> {
    let OnlineWallet { wallet, nodes } = online;
    let snapshot = &synced.snapshot;
    let inputs = &payment.transaction.inputs;

    let policy = inputs.first().and_then(|input| wallet.file.state().policies.get(&lock_of(input)));
    let Some(name) = policy.map(|known| known.name.clone()) else {
        let spent = payment.own_coins(snapshot)?;
        let coins = payment.other_coins(wallet, snapshot);
        let change_to = wallet.lock_back(snapshot, &spent)?;
        return Ok((spent, SpendableCoins { coins, change_to, ..SpendableCoins::of_wallet(wallet, snapshot)? }));
    };

    let attempts: Vec<Txid> = match order {
        Some(order) => order.attempts().iter().map(|attempt| attempt.txid).collect(),
        None => vec![payment.txid],
    };
    let mut spendable = SpendableCoins::of_policy(wallet, synced, nodes, &name, &attempts)?;
    let spent = Vec::from_iter(spendable.coins.extract_if(.., |coin| spends(&payment.transaction, coin.outpoint)));
    if spent.len() != inputs.len() {
        return Err(WaitingError::NotOurs { txid: payment.txid }.into());
    }
    Ok((spent, spendable))
}
