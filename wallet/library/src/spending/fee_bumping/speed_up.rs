//! Leaves a payment as it is. The wallet spends one of its outputs, to itself, with a fee that is enough for both (child
//! pays for parent). Miners can include the child only together with its parent, so this works for payments from others
//! too. If the node refuses the wallet's own payment alone, it gets both as a package. Light mode cannot send packages.

use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::orders::Order;
use tally_wallet_core::plan::{FeeLimit, Request};

use super::added_coins;
use super::unconfirmed::WaitingPayment;
use crate::payments::{OnlineWallet, Result, WaitingError, WalletError, transfer_command};
use crate::spending::pricing::{PricedPayment, Pricing, RateSource, if_short, incremental_rate, step_above};
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind};

impl LockedWallet {
    /// Here a rate that the owner names is that of child and ancestors together.
    pub fn plan_speed_up(&mut self, txid: Txid, fee: FeeRequest) -> Result<Plan> {
        // 1. Find the payment, and the output that the child will spend.
        let parent = WaitingPayment::find(&mut self.online, &self.synced, txid)?;
        self.synced.refuse_if_paid_otherwise(&txid)?;
        let output = parent.best_output(&self.online.wallet, &self.synced.snapshot)?;

        // 2. Choose the fee rate.
        let mut pricing = match fee.rate {
            Some(rate) => Pricing::flat(rate, RateSource::Given),
            None => Pricing::urgent(fee, &mut self.online.nodes)?,
        };
        let old_rate = parent.prepare_child(&mut pricing, &self.synced, &mut self.online.nodes)?;
        pricing.raise_to(step_above(old_rate, incremental_rate(&mut self.online.nodes)?));
        let wanted = pricing.usual().rate;
        if old_rate >= wanted {
            return Err(WaitingError::FastEnough { txid, rate: old_rate, wanted }.into());
        }

        // 3. Plan the child. It gets an order of its own, without recipients.
        let child = self.plan_child(&parent, output, pricing, fee.limit())?;
        let unsent_order = self.synced.book().order_with(&txid).filter(|_| !self.synced.view().has(&txid));
        let kind = PlanKind::SpeedUp {
            parent: txid,
            old_rate,
            unsent_order: unsent_order.map(Order::id),
            added: added_coins(&child.payment, |coin| coin.txid == txid),
        };
        self.compare_with_orders(Plan::new(kind, child), transfer_command())
    }

    fn plan_child(
        &mut self,
        parent: &WaitingPayment,
        output: OwnedCoin,
        mut pricing: Pricing,
        limit: FeeLimit,
    ) -> Result<PricedPayment> {
        let OnlineWallet { wallet, nodes } = &mut self.online;
        let snapshot = &self.synced.snapshot;

        let must_spend = vec![output];
        let to = wallet.lock_back(snapshot, &must_spend)?;
        let mut request = Request { must_spend, ..Request::all_to(to, pricing.usual().rate, limit) };

        // If the payment brought too little to pay for both, another coin helps.
        let planned = if_short(pricing.plan(nodes, &request, &[]), || {
            request.must_spend.extend(parent.other_coins(wallet, snapshot).into_iter().max_by_key(|coin| coin.value));
            pricing.plan(nodes, &request, &[])
        });
        let child = planned.map_err(|error| error.with_withheld(wallet.withheld(snapshot)))?;

        // The usual limit counts that coin as sent, although only the payment is at stake.
        // So the fee for an incoming payment must not exceed what it brings, unless `--max-fee` allows that.
        let fee = child.payment.fee;
        match parent.received_from_others(wallet) {
            Some(received) if limit == FeeLimit::Usual && fee > received => {
                Err(WalletError::FeeAboveReceived { fee, received })
            }
            _ => Ok(child),
        }
    }
}
