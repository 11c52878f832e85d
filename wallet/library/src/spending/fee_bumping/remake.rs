//! The last step of a replacement: the later payments that it has removed are made again.

use tally_wallet_core::orders::{Caller, Event};

use crate::payments::{OrderHandling, Result, SyncOptions, WalletError};
use crate::sources::Scope;
use crate::spending::pricing::minimum_rate;
use crate::spending::{ApprovedPayment, FeeRequest, FoundOrder, LockedWallet, Remake, SentPayment, Warning};

/// What happens to one removed payment.
pub enum RemakeEvent<'a> {
    /// The warnings of its new plan, or the one that it is not made again.
    Warnings(&'a [Warning]),
    Sent(Box<SentPayment>),
    Failed(WalletError),
}

impl LockedWallet {
    /// Retries each removed order, parents first. The owner has agreed to that together with the replacement.
    ///
    /// `report` gets each event before the wallet file says that the owner knows it.
    pub fn remake_removed(&mut self, replacement: &SentPayment, mut report: impl FnMut(&Remake, RemakeEvent<'_>)) {
        let plan = &replacement.signed.plan;
        let replaced = Vec::from_iter(plan.replaces());

        // Without the node's answer, the removed payments may still be in its mempool.
        let is_answered = replacement.unanswered.is_none();

        for remake in &plan.remakes {
            let mut report = |event: RemakeEvent<'_>| report(remake, event);
            let sent = if is_answered { self.pay_again(remake, &mut report) } else { Ok(None) };
            let is_remade = matches!(sent, Ok(Some(_)));

            match sent {
                Ok(Some(sent)) => report(RemakeEvent::Sent(Box::new(sent))),
                Ok(None) => {}
                Err(error) => report(RemakeEvent::Failed(error)),
            }
            if !is_remade {
                report(RemakeEvent::Warnings(Warning::of_removed(&self.synced, remake.removed, &replaced).as_slice()));
            }
            if is_answered {
                // If this write fails, the next sync only reports the removal again.
                let _ = self.synced.record(&mut self.online.wallet, Event::RemovalHandled(remake.removed.txid));
            }
        }
    }

    /// `None` if the order needs no new transaction after all, or the signature of somebody else.
    fn pay_again(&mut self, remake: &Remake, report: &mut impl FnMut(RemakeEvent<'_>)) -> Result<Option<SentPayment>> {
        // The payment needs the change of the transaction before it, which only another sync finds.
        let options = SyncOptions { is_background: self.is_background, ..SyncOptions::new(Scope::Coins) };
        self.synced = self.online.lock_and_sync(SyncOptions { orders: OrderHandling::Observe, ..options })?;

        // A named rate pays nothing for ancestors.
        let rate = remake.rate.max(minimum_rate(&mut self.online.nodes)?);
        let fee = FeeRequest { rate: Some(rate), ..FeeRequest::default() };

        let caller = Caller::default();
        let FoundOrder::ToPay(_) = self.found_by(self.synced.review().retry(remake.order, &caller), &caller)? else {
            return Ok(None);
        };
        let plan = self.plan_retry(remake.order, fee)?;
        if !plan.missing.is_empty() {
            return Ok(None);
        }
        report(RemakeEvent::Warnings(&plan.warnings));

        let approved = ApprovedPayment(self.sign(plan)?);
        let stored = self.store(approved)?;
        self.broadcast(stored).map(Some)
    }
}
