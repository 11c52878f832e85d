//! The payer's wallet makes and signs the next payment.

use tally_primitives::units::Amount;
use tally_wallet_core::plan::ABSURD_RATE;

use super::{ChannelState, Terms};
use crate::contracts::ContractError;
use crate::payments::partial::PartialTransaction;
use crate::payments::{OnlineWallet, Result};

pub struct ChannelPayment {
    /// With all earlier payments.
    sum: Amount,
    transaction: PartialTransaction,
}

impl OnlineWallet {
    /// The payment of `sum` in total. It has the fee rate that blocks ask for today, if a node answers and enough is left.
    pub fn plan_channel_payment(&mut self, state: &ChannelState, sum: Amount) -> Result<ChannelPayment, ContractError> {
        if state.last.is_some() {
            return Err(ContractError::TakenBack);
        }

        let today = self.market().map_or(state.rate(), |today| today.min(ABSURD_RATE));
        match state.channel.payment(sum, today).or_else(|_| state.channel.payment(sum, state.channel.terms.rate)) {
            Err(ContractError::Exhausted { left }) => {
                Err(ContractError::Exhausted { left: left.checked_sub(state.paid).unwrap_or_default() })
            }
            transaction => Ok(ChannelPayment { sum, transaction: transaction? }),
        }
    }

    /// Signs the payment, and makes it the state's newest. Save the state before the receiver gets it.
    pub fn pay_channel(&mut self, state: &mut ChannelState, mut payment: ChannelPayment) -> Result<()> {
        // With every payment: the owner may have forgotten the policies or restored the wallet, and earlier versions paid the change to an address.
        let terms = &state.channel.terms;
        self.remember_channel(terms)?;
        self.remember(&terms.change_name(), &terms.change())?;

        self.wallet.sign_partial(&mut payment.transaction)?;
        state.paid = payment.sum;
        state.latest = Some(payment.transaction);
        Ok(())
    }

    /// Remembers the policy of the channel's own coin, unless the wallet knows it already.
    pub fn remember_channel(&mut self, terms: &Terms) -> Result<()> {
        let policy = terms.policy();
        if self.remembers(&policy) { Ok(()) } else { self.remember(&terms.name(), &policy) }
    }
}
