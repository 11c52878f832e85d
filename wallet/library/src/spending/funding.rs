//! The payment into a swap or channel. It is planned and signed like every other. But the contract's state file must get it
//! before the wallet file does, and the contract may send it again days later. So it is sent as a finished transaction.

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;
use tally_wallet_core::orders::{Circumstances, Command};
use tally_wallet_core::plan::{DEFAULT_MAX_FEE, FeeLimit, Recipient, Request, SendAmount};

use super::pricing::{DEFAULT_BLOCKS, Pricing};
use super::{Plan, PlanKind};
use crate::events::WalletEvent;
use crate::payments::{LockedState, OnlineWallet, Result};

impl OnlineWallet {
    /// Signs a payment of `amount` into a contract and sends nothing.
    pub fn fund(&mut self, synced: &LockedState, to: LockHash, amount: Amount) -> Result<Transaction> {
        let plan = self.plan_funding(synced, to, amount)?;
        if let Some(held_back) = plan.price.held_back(&plan.payment, &mut self.nodes) {
            self.wallet.events.emit(WalletEvent::FundingHeldBack(held_back));
        }
        Ok(plan.sign(&self.wallet)?.transaction)
    }

    /// The payment always spends the largest coin. So if copies of a state file pay at the same moment on two machines, both spend this coin (a double
    /// spend), and only one of the payments can ever be confirmed. For this, the sync must be older than the look that found the contract unpaid.
    ///
    /// So the payment often has change, even where other coins would match the amount. And if two copies of a wallet
    /// fund different contracts at the same moment, one transaction is refused and its contract is cancelled.
    fn plan_funding(&mut self, synced: &LockedState, to: LockHash, amount: Amount) -> Result<Plan> {
        let snapshot = &synced.snapshot;
        let mut coins = self.wallet.spendable(snapshot);
        coins.sort_by_key(|coin| (coin.height.is_some(), coin.value, coin.outpoint));

        let mut pricing = Pricing::estimate(DEFAULT_BLOCKS, &mut self.nodes)?;
        pricing.exclude_strangers(synced);

        let request = Request {
            recipients: vec![Recipient { to, amount: SendAmount::Exactly(amount) }],
            change_to: self.wallet.change_lock()?,
            must_spend: coins.pop().into_iter().collect(),
            ..Request::all_to(to, pricing.usual().rate, FeeLimit::UpTo(DEFAULT_MAX_FEE))
        };
        let planned = pricing.plan(&mut self.nodes, &request, &coins);
        let priced = planned.map_err(|error| error.with_withheld(self.wallet.withheld(snapshot)))?;
        Ok(Plan::new(PlanKind::Funding, priced))
    }

    /// Sends the funding of a swap or channel, or its fee bump, and returns that. `contract` is the command that
    /// continues it.
    pub fn send_funding(
        &mut self,
        synced: &mut LockedState,
        funding: &Transaction,
        contract: String,
    ) -> Result<Transaction> {
        let funding = synced.planned_version(&funding.txid()).unwrap_or(funding).clone();

        let signed =
            synced.dated_now(Command::Fund { terms: self.wallet.terms_of(&funding), contract }, funding.clone());
        let attempt = synced.prepare(self, signed, Circumstances::default(), &synced.coins_of(&funding))?;
        synced.send_out(self, attempt)?;
        Ok(funding)
    }
}
