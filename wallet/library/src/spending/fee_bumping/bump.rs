//! Replaces an unconfirmed payment by one with a higher fee. Both are attempts of the same order, and spend the same
//! coins. So at most one of them can confirm.

use tally_primitives::hash::LockHash;
use tally_wallet_core::keys::Keychain;
use tally_wallet_core::plan::{Parents, Recipient, Request, SendAmount};

use super::Original;
use crate::payments::{OnlineWallet, Result, WaitingError, Wallet, WalletError};
use crate::spending::pricing::{PricedPayment, Pricing, if_short};
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind};

impl LockedWallet {
    /// The higher fee comes from the change or from another coin. With `from_payment` it may come from a recipient's amount.
    pub fn plan_bump(&mut self, original: Original, fee: FeeRequest, from_payment: bool) -> Result<Plan> {
        let txid = original.payment.txid;
        self.synced.refuse_if_paid_otherwise(&txid)?;
        let priced = original.price_bump(&mut self.online, fee, from_payment)?;

        let wallet = &mut self.online.wallet;
        let recipients = original.recipients(original.change_lock(wallet)?);
        let recipients = recipients.iter().map(|recipient| wallet.address_to(recipient.to)).collect();
        let kind = PlanKind::Bump { original: txid, old_rate: original.to_beat.rate, recipients };
        self.join_order(original, kind, priced)
    }
}

impl Original {
    /// If the change and other coins are not enough, and after `send … max`, only a recipient's amount is left.
    pub(super) fn price_bump(
        &self,
        online: &mut OnlineWallet,
        fee: FeeRequest,
        from_payment: bool,
    ) -> Result<PricedPayment> {
        let mut pricing = Pricing::urgent(fee, &mut online.nodes)?.for_replacement();
        let change = self.change_lock(&mut online.wallet)?;
        let pays_itself = self.pays_itself(&mut online.wallet)?;

        let same_amounts = Request {
            recipients: self.recipients(change),
            rate: pricing.usual().rate,
            memo: self.payment.transaction.memo.clone(),
            change_to: change.unwrap_or(self.spendable.change_to),
            limit: fee.limit(),
            must_spend: self.spent.clone(),
            input_size: self.spendable.input_size,
            parents: Parents::default(),
        };
        let smaller_amount = with_fee_from_payment(&same_amounts, self.max_to);
        let other_coins = &self.spendable.coins;

        let mut plan = |request, coins| self.outbid(&mut pricing, &mut online.nodes, request, coins);
        let planned = if pays_itself {
            // Another coin would only make the transaction larger and more expensive, so it comes last.
            let without_others = if_short(plan(&same_amounts, &[]), || plan(&smaller_amount, &[]));
            if_short(without_others, || plan(&same_amounts, other_coins))
        } else if !from_payment {
            plan(&same_amounts, other_coins)
        } else if change.is_some() {
            if_short(plan(&same_amounts, other_coins), || plan(&smaller_amount, &[]))
        } else {
            plan(&smaller_amount, &[])
        };

        let mut priced = planned.map_err(|error| match error.with_withheld(self.spendable.withheld) {
            // The recipients' amounts were not tried, so the owner can still allow that.
            WalletError::NotEnough(lack) if !from_payment && !pays_itself => WaitingError::NotEnough(lack).into(),
            error => error,
        })?;
        priced.payment.max_to = priced.payment.max_to.or(self.max_to);
        Ok(priced)
    }

    /// A payment with a single output has no change: if that output is the wallet's own, the wallet has paid itself.
    fn change_lock(&self, wallet: &mut Wallet) -> Result<Option<LockHash>> {
        let outputs = &self.payment.transaction.outputs;
        if outputs.len() == 1 {
            return Ok(None);
        }

        for output in outputs {
            let path = wallet.path_of(&output.lock)?;
            let is_change = match &self.spendable.signer {
                None => path.is_some_and(|path| path.keychain == Keychain::Change),
                Some(_) if self.spendable.keeps_change() => output.lock == self.spendable.change_to,
                Some(_) => path.is_some(),
            };
            if is_change {
                return Ok(Some(output.lock));
            }
        }
        Ok(None)
    }

    /// Whether nobody else receives anything: after `wallet cancel` and `wallet coins merge`, and if the owner has paid an
    /// address of this wallet.
    fn pays_itself(&self, wallet: &mut Wallet) -> Result<bool> {
        for output in &self.payment.transaction.outputs {
            if output.lock != self.spendable.change_to && wallet.path_of(&output.lock)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn recipients(&self, change: Option<LockHash>) -> Vec<Recipient> {
        let outputs = self.payment.transaction.outputs.iter().filter(|output| Some(output.lock) != change);
        outputs.map(|output| Recipient { to: output.lock, amount: SendAmount::Exactly(output.value) }).collect()
    }
}

/// The same request, but one recipient gets what is left: the one who got that before (`max`), else the one who gets
/// the most.
fn with_fee_from_payment(request: &Request, max_to: Option<LockHash>) -> Request {
    let mut request = request.clone();
    let last = request.recipients.iter_mut().max_by_key(|recipient| (Some(recipient.to) == max_to, recipient.amount));
    if let Some(last) = last {
        last.amount = SendAmount::Max;
    }
    request
}
