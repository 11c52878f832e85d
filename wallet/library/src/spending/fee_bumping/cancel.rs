//! Replaces an unconfirmed payment by a transaction that pays its coins back. For the child of a speed-up that cancels only
//! the child, and the payment goes on.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::spends;
use tally_wallet_core::orders::{Command, Event, Order, OrderId, Receipt};

use super::{Original, added_coins};
use crate::payments::Result;
use crate::payments::removal::Removal;
use crate::payments::unconfirmed::sped_up_by;
use crate::spending::plan::Signers;
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind, Warning};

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

    pub fn plan_cancellation(&mut self, original: Original, fee: FeeRequest) -> Result<Plan> {
        let Original { order, replaceable } = original;
        let txid = replaceable.payment.txid;
        let is_child_only = !self.payments_that_go_on(txid)?.is_empty();

        let pricing = self.urgent_pricing(fee)?;
        let priced = replaceable.plan_cancellation(&mut self.online.nodes, pricing, fee.limit())?;

        let kind = PlanKind::Cancellation {
            original: txid,
            is_child_only,
            is_back_to_policy: replaceable.spendable.keeps_change(),
            added: added_coins(&priced.payment, |coin| spends(&replaceable.payment.transaction, coin)),
        };
        let signers = Signers::new(replaceable.spendable.signer, replaceable.spendable.missing);
        self.compare_with_orders(Plan::new(kind, priced, signers, Command::Cancel(order)))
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

    /// The payments that go on if this transaction is cancelled. After a speed-up, the newest txid that the owner has seen
    /// is the child's.
    pub fn payments_that_go_on(&mut self, child: Txid) -> Result<Vec<Warning>> {
        let payments = sped_up_by(&mut self.online, &self.synced, child)?;
        Ok(payments.into_iter().map(|payment| Warning::CancelsOnlyChild { child, payment }).collect())
    }
}
