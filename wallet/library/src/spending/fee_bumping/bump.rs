//! Replaces an unconfirmed payment by one with a higher fee. Both are attempts of the same order, and spend the same
//! coins. So at most one of them can confirm.

use tally_wallet_core::orders::Command;

use super::Original;
use crate::payments::Result;
use crate::payments::replacement::{BumpOptions, PlannedBump};
use crate::spending::plan::Signers;
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind};

impl LockedWallet {
    /// The higher fee comes from the change or from another coin. With `from_payment` it may come from a recipient's amount.
    pub fn plan_bump(&mut self, original: Original, fee: FeeRequest, from_payment: bool) -> Result<Plan> {
        let Original { order, replaceable } = original;
        let txid = replaceable.payment.txid;

        let pricing = self.urgent_pricing(fee)?;
        self.synced.refuse_if_paid_otherwise(&txid)?;

        let options = BumpOptions { limit: fee.limit(), from_payment };
        let PlannedBump { priced, recipients } = replaceable.plan_bump(&mut self.online, pricing, options)?;

        let recipients = recipients.into_iter().map(|lock| self.online.wallet.address_to(lock)).collect();
        let kind = PlanKind::Bump { original: txid, old_rate: replaceable.to_beat.rate, recipients };
        let command = if replaceable.is_cancellation { Command::Cancel(order) } else { Command::Bump(order) };
        let signers = Signers::new(replaceable.spendable.signer, replaceable.spendable.missing);
        self.compare_with_orders(Plan::new(kind, priced, signers, command))
    }
}
