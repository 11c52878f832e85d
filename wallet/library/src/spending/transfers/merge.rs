//! Merges many small coins into a few large ones. Nodes limit the size of a transaction, and so the number of coins that one
//! payment can spend.

use std::cmp::Reverse;

use tally_wallet_core::plan::{FeeLimit, Request, key_input, most_inputs};

use super::TransferPlans;
use crate::payments::{OnlineWallet, Result, transfer_command};
use crate::spending::{FeeRequest, LockedWallet, Plan, PlanKind, Pricing};

/// A coin must be worth this many times its own fee. Otherwise merging could cost more than it brings.
const LEAST_WORTH: u64 = 3;

impl LockedWallet {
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
            plans.push(Plan::new(PlanKind::Transfer, pricing.plan(nodes, &request, batch)?, transfer_command()));
        }
        self.limit_transfers(plans, fee)
    }
}
