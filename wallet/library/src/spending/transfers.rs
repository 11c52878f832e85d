//! Payments of this wallet to itself. A transaction has room for only some hundred coins, so these have many plans, with
//! one fee limit and one write of the wallet file for all.

use std::cmp::Reverse;

use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{saturating_sum, sum};
use tally_wallet_core::plan::{FeeLimit, Request, key_input, most_inputs};

use super::{ApprovedPayment, FeeRequest, LockedWallet, Plan, PlanKind, Pricing, pricing};
use crate::payments::{OnlineWallet, Result};

/// A coin must be worth this many times its own fee. Otherwise merging could cost more than it brings.
const LEAST_WORTH: u64 = 3;

/// The wallet file keeps each transaction until it is final. It needs four bytes for each byte, and may have 64 MiB.
const MAX_STORED_BYTES: usize = 10_000_000;

pub struct TransferPlans {
    /// Empty if no coin is worth its fee.
    pub plans: Vec<Plan>,
    /// The coins for which the wallet file has no room until these transactions are final.
    pub postponed: Amount,
}

impl TransferPlans {
    pub fn amount(&self) -> Amount {
        saturating_sum(self.plans.iter().map(|plan| plan.payment.amount()))
    }

    pub fn fee(&self) -> Amount {
        saturating_sum(self.plans.iter().map(|plan| plan.payment.fee))
    }
}

impl LockedWallet {
    /// Merges many small coins into a few large ones. Nodes limit the size of a transaction, and so the number of coins
    /// that one payment can spend.
    pub fn plan_merge(&mut self, fee: FeeRequest) -> Result<TransferPlans> {
        let OnlineWallet { wallet, nodes } = &mut self.online;
        let mut pricing = Pricing::ask(fee, nodes)?;
        let rate = pricing.usual().rate;

        // Only confirmed coins: nodes limit chains of unconfirmed transactions.
        let least = rate.fee_for(key_input()).checked_mul(LEAST_WORTH);
        let mut coins = wallet.spendable(&self.synced.snapshot);
        coins.retain(|coin| coin.height.is_some() && least.is_some_and(|least| coin.value >= least));
        coins.sort_by_key(|coin| Reverse(coin.value));

        // Merging a single coin would only cost a fee.
        let request = Request::all_to(wallet.change_lock()?, rate, FeeLimit::NONE);
        let mut plans = Vec::new();
        for batch in coins.chunks(most_inputs(key_input())).filter(|batch| batch.len() > 1) {
            plans.push(Plan::new(PlanKind::Transfer, pricing.plan(nodes, &request, batch)?));
        }
        self.limit_transfers(plans, fee)
    }

    /// Keeps as many plans as the wallet file has room for, but at least one. Fails if their fees are above the limit.
    pub(super) fn limit_transfers(&self, mut plans: Vec<Plan>, fee: FeeRequest) -> Result<TransferPlans> {
        if plans.is_empty() {
            return Ok(TransferPlans { plans, postponed: Amount::ZERO });
        }

        let stored = self.synced.book().graph().0.values();
        let mut bytes: usize = stored.map(|stored| stored.transaction.encoded_size()).sum();
        let fitting = plans.iter().take_while(|plan| {
            bytes += plan.payment.size;
            bytes <= MAX_STORED_BYTES
        });
        let later = plans.split_off(fitting.count().max(1));
        let transfers = TransferPlans { plans, postponed: sum(later.iter().flat_map(|plan| &plan.payment.spent)) };

        let size = transfers.plans.iter().map(|plan| plan.payment.size).sum();
        let parents = pricing::total(transfers.plans.iter().map(|plan| plan.price.paid));
        fee.limit().check(transfers.fee(), size, transfers.amount(), parents)?;
        Ok(transfers)
    }

    /// Stores the transfers and then broadcasts them, and stops at the first error. Calls `on_accepted` after each one that a
    /// node accepts.
    pub fn send_transfers(&mut self, approved: Vec<ApprovedPayment>, on_accepted: &mut dyn FnMut()) -> Result<()> {
        assert!(approved.iter().all(|it| matches!(it.0.plan.kind, PlanKind::Transfer)), "a batch stores no recipients");

        let signed = approved.into_iter().map(|ApprovedPayment(signed)| (signed.plan.payment, signed.transaction));
        self.synced.send_transfers(&mut self.online, &Vec::from_iter(signed), on_accepted)
    }
}
