//! The two transactions of a double spend, as the attacker's wallet signs them.

use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Transaction};
use tally_primitives::units::FeeRate;
use tally_testnet_core::attack::PRICE_TALLY;

use crate::files::Error;
use crate::network::Wallet;

/// Two payments that spend the same coin. A chain can contain only one of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Payments {
    pub(super) to_merchant: SignedPayment,
    pub(super) to_attacker: SignedPayment,
}

impl Payments {
    /// Without a `fee_rate`, the wallet chooses one.
    pub(super) fn sign(wallet: &Wallet<'_>, merchant: &Address, fee_rate: Option<FeeRate>) -> Result<Payments, Error> {
        let price = PRICE_TALLY.to_string();
        let to_merchant = SignedPayment::sign(wallet, merchant, &price, fee_rate)?;

        // In the explorer, a new address would look like a stranger.
        let input = to_merchant.transaction.inputs.first();
        let input = input.ok_or_else(|| dry_run_failed("it has no input".to_owned()))?;
        let own = Address::new(merchant.prefix.clone(), input.witness.policy.hash());

        // The wallet selects coins by the amount alone, so the same amount usually spends the same coins. If it does
        // not, the attacker pays herself everything, and that includes the coin.
        for amount in [price.as_str(), "max"] {
            let to_attacker = SignedPayment::sign(wallet, &own, amount, fee_rate)?;
            if to_merchant.conflicts_with(&to_attacker) {
                return Ok(Payments { to_merchant, to_attacker });
            }
        }
        Err(dry_run_failed("it does not spend the same coin twice".to_owned()))
    }
}

/// A signed transaction that the wallet has not sent to any node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SignedPayment {
    pub(super) txid: Txid,
    pub(super) hex: String,
    pub(super) transaction: Transaction,
}

impl SignedPayment {
    fn sign(
        wallet: &Wallet<'_>,
        to: &Address,
        amount: &str,
        fee_rate: Option<FeeRate>,
    ) -> Result<SignedPayment, Error> {
        let to = to.to_string();
        let fee_rate = fee_rate.map(|rate| format!("--fee-rate={rate}"));
        let mut arguments = vec!["send", &to, amount, "--again", "--dry-run", "--json"];
        arguments.extend(fee_rate.as_deref());
        let answer: Value = wallet.ask(&arguments).map_err(Error::without_code)?;

        let hex = answer["hex"].as_str().unwrap_or_default().to_owned();
        let transaction: Transaction = encode::decode_hex(&hex, MAX_ENCODED_SIZE)
            .map_err(|error| dry_run_failed(format!("cannot read its transaction: {error}")))?;
        Ok(SignedPayment { txid: transaction.txid(), hex, transaction })
    }

    fn conflicts_with(&self, other: &SignedPayment) -> bool {
        let spends = |coin| other.transaction.inputs.iter().any(|input| input.outpoint == coin);
        self.txid != other.txid && self.transaction.inputs.iter().any(|input| spends(input.outpoint))
    }
}

fn dry_run_failed(reason: String) -> Error {
    Error::Wallet { command: "wallet send --dry-run".to_owned(), reason }
}
