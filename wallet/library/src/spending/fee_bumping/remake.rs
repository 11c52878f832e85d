//! The last step of a replacement: the later payments that it has removed are made again.

use tally_wallet_core::orders::{Caller, Event};

use crate::payments::pricing::minimum_rate;
use crate::payments::{OrderHandling, Result, SyncOptions, WalletError};
use crate::sources::Scope;
use crate::spending::{FeeRequest, FoundOrder, LockedWallet, Remake, SentPayment, Warning};

pub enum RemakeOutcome {
    Sent(Box<SentPayment>),
    /// Without an error, the order needs no new transaction or the signature of somebody else, or the replacement itself
    /// has got no answer.
    Dropped {
        error: Option<WalletError>,
        warning: Option<Warning>,
    },
}

impl LockedWallet {
    /// Retries each removed order, parents first. The owner has agreed to that together with the replacement.
    ///
    /// `report` gets each outcome before the wallet file says that the owner knows it.
    pub fn remake_removed(&mut self, replacement: &SentPayment, mut report: impl FnMut(&Remake, RemakeOutcome)) {
        let plan = &replacement.signed.plan;
        let replaced = Vec::from_iter(plan.replaces());
        let consent = self.consent;
        self.consent.is_given = true;

        // Without the node's answer, the removed payments may still be in its mempool.
        let is_answered = replacement.unanswered.is_none();

        for remake in &plan.remakes {
            let outcome = match if is_answered { self.pay_again(remake) } else { Ok(None) } {
                Ok(Some(sent)) => RemakeOutcome::Sent(Box::new(sent)),
                failed => {
                    let warning = Warning::of_removed(&self.synced, remake.removed, &replaced);
                    RemakeOutcome::Dropped { error: failed.err(), warning }
                }
            };
            report(remake, outcome);

            if is_answered {
                // If this write fails, the next sync only reports the removal again.
                let _ = self.synced.record(&mut self.online.wallet, Event::RemovalHandled(remake.removed.txid));
            }
        }
        self.consent = consent;
    }

    fn pay_again(&mut self, remake: &Remake) -> Result<Option<SentPayment>> {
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
        if plan.missing().is_some() {
            return Ok(None);
        }

        let signed = self.sign(plan)?;
        let approved = self.approve(signed)?;
        let stored = self.store(approved)?;
        self.broadcast(stored).map(Some)
    }
}
