//! Replaces an unconfirmed payment by a transaction that pays its coins back. For the child of a speed-up that cancels only
//! the child, and the payment goes on.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::spends;
use tally_wallet_core::orders::{Event, Order, OrderId, Receipt};
use tally_wallet_core::plan::Request;

use super::{Original, added_coins};
use crate::payments::Result;
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind, Pricing, Removal, Warning};

pub enum CancelStep {
    /// [`LockedWallet::find_original`] says why, if this transaction cannot be replaced.
    Replace(Txid),
    /// The node already has a cancellation.
    Report(Box<Receipt>),
    /// The order has no coins to pay back, so the wallet can only stop sending it.
    Withdraw(OrderId),
}

/// What it means to stop sending an order.
pub struct Withdrawal {
    order: OrderId,
    /// Its payments that the node lacks.
    absent: Vec<Txid>,
    /// The payments that spend from them, which the wallet cannot send either.
    pub drops: Vec<Txid>,
    pub warnings: Vec<Warning>,
}

impl LockedWallet {
    /// Decides how to cancel the order that has this transaction, whichever of its attempts it is.
    pub fn find_cancel_step(&self, typed: Txid) -> CancelStep {
        let synced = &self.synced;
        let view = synced.view();
        let Some(order) = synced.book().order_with(&typed).filter(|_| !view.is_confirmed(&typed)) else {
            return CancelStep::Replace(typed);
        };

        let review = synced.review();
        let confirmed = order.payments().find(|attempt| view.is_confirmed(&attempt.txid));
        let current = review.current(order).filter(|attempt| synced.node_has_parents(&attempt.txid));
        let Some(attempt) = confirmed.or(current) else { return CancelStep::Withdraw(order.id()) };

        let txid = attempt.txid;
        if view.has(&txid) {
            if !attempt.is_cancellation {
                return CancelStep::Replace(txid);
            }
            if order.is_cancelled()
                && txid != typed
                && let Some(receipt) = review.receipt(order)
            {
                return CancelStep::Report(Box::new(receipt));
            }
        }

        if !view.is_confirmed(&txid) && synced.spends_own_coins(&self.online.wallet, &txid) {
            CancelStep::Replace(txid)
        } else {
            CancelStep::Withdraw(order.id())
        }
    }

    /// Pays the coins back to this wallet, or to their policy.
    pub fn plan_cancellation(&mut self, original: Original, fee: FeeRequest) -> Result<Plan> {
        let Original { payment, spendable, spent, .. } = &original;
        let is_child_only = !self.payments_that_go_on(payment.txid)?.is_empty();

        let nodes = &mut self.online.nodes;
        let mut pricing = Pricing::urgent(fee, nodes)?.for_replacement();
        let mut request = Request {
            must_spend: spent.clone(),
            input_size: spendable.input_size,
            ..Request::all_to(spendable.change_to, pricing.usual().rate, fee.limit())
        };

        // If the coins cannot pay the fee, another one helps.
        let mut planned = original.outbid(&mut pricing, nodes, &request, &[]);
        if planned.as_ref().is_err_and(|error| error.selection().is_some()) {
            request.must_spend.extend(spendable.coins.iter().max_by_key(|coin| coin.value).cloned());
            planned = original.outbid(&mut pricing, nodes, &request, &[]);
        }
        let priced = planned.map_err(|error| error.with_withheld(spendable.withheld))?;

        let kind = PlanKind::Cancellation {
            original: payment.txid,
            is_child_only,
            is_back_to_policy: spendable.keeps_change(),
            added: added_coins(&priced.payment, |coin| spends(&payment.transaction, coin)),
        };
        self.join_order(original, kind, priced)
    }

    /// `typed` is the attempt that the owner has named.
    pub fn plan_withdrawal(&mut self, order: OrderId, typed: Txid) -> Result<Withdrawal> {
        let payments = self.synced.book().order(order)?.payments().map(|attempt| attempt.txid);
        let absent: Vec<Txid> = payments.filter(|txid| !self.synced.view().has(txid)).collect();
        let removal = Removal::find(&mut self.online, &self.synced, &absent, &BTreeSet::new())?;

        let warnings = Warning::of_removal(&self.synced, &removal, &[typed], |_| false);
        Ok(Withdrawal { order, absent, drops: removal.payments(), warnings })
    }

    /// Call this once the owner has seen the warnings, and has agreed.
    pub fn withdraw(&mut self, withdrawal: &Withdrawal) -> Result<()> {
        let LockedWallet { synced, online, .. } = self;
        synced.check_still_waiting(online, &withdrawal.absent)?;

        // The warnings put those orders in doubt.
        let warned = withdrawal.drops.iter().filter_map(|txid| synced.book().order_with(txid)).map(Order::id).collect();
        synced.handle(Event::Cancel(withdrawal.order))?;
        synced.record(&mut online.wallet, Event::Listed(warned))
    }
}
