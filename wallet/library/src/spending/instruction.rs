//! What the owner has said about a payment.

use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{Label, saturating_sum, sum};
use tally_wallet_core::orders::{Balances, Intent, Options, Recipient, SendAmount, SendRequest, Terms};

use super::coins::Funds;
use super::{FeeRequest, LockedWallet};
use crate::payments::{OnlineWallet, Result, Wallet};

#[derive(Debug, Default)]
pub struct Instruction {
    pub payees: Vec<Payee>,
    /// An idempotency key: the wallet pays each purpose at most once.
    pub purpose: Option<Label>,
    pub intent: Intent,
    pub memo: String,
    pub label: Option<Label>,
    /// The name of the policy that pays; `None` for the wallet's own coins.
    pub from: Option<String>,
    /// The coins to spend. If there are none, the wallet selects them.
    pub coins: Vec<OutPoint>,
    pub fee: FeeRequest,
}

#[derive(Debug)]
pub struct Payee {
    pub address: Address,
    pub amount: SendAmount,
    pub label: Option<Label>,
    /// The amount in the recipient's link.
    pub requested: Option<Amount>,
}

impl Payee {
    pub fn new(address: Address, amount: SendAmount) -> Payee {
        Payee { address, amount, label: None, requested: None }
    }
}

impl Instruction {
    /// A plain payment to one recipient.
    pub fn to(address: Address, amount: Amount) -> Instruction {
        Instruction { payees: vec![Payee::new(address, SendAmount::Exactly(amount))], ..Instruction::default() }
    }

    /// Who gets how much.
    pub fn terms(&self, params: &Params) -> Terms {
        let recipients = self.payees.iter().map(|payee| Recipient { to: payee.address.lock, amount: payee.amount });
        Terms::new(recipients.collect(), &params.address_prefix)
    }

    /// `None` if the wallet's own coins pay.
    pub(super) fn policy<'a>(&self, wallet: &'a Wallet) -> Result<Option<&'a SpendingPolicy>> {
        let Some(name) = &self.from else { return Ok(None) };
        Ok(Some(&wallet.policy_named(name)?.policy))
    }

    /// The part that an order keeps.
    pub(super) fn to_request(&self, locked: &mut LockedWallet) -> Result<SendRequest> {
        let OnlineWallet { wallet, nodes } = &mut locked.online;
        let terms = self.terms(&wallet.params);

        let policy = self.policy(wallet)?;
        let from = policy.map(|policy| policy.hash());
        let mut options = Options { memo: self.memo.clone(), label: self.label.clone(), from, balances: None };

        // `max` is another payment once more money has come.
        if terms.max_to().is_some() {
            let Funds { coins, withheld, .. } = Funds::find(wallet, &locked.synced, nodes, policy, &[])?;
            let before = saturating_sum([sum(&coins), withheld.waiting()]);
            options.balances = Some(Balances { before, after: before });
        }

        Ok(SendRequest { terms, purpose: self.purpose.clone(), options, intent: self.intent })
    }
}
