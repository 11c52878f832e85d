//! The two transactions of a double spend, as the attacker's wallet signs them.

use std::cmp::Reverse;

use serde::Deserialize;
use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Transaction};
use tally_primitives::units::{Amount, FeeRate};
use tally_testnet_core::attack::{PRICE_TALLY, PRICE_WITH_CHANGE_TALLY};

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
        let coins = wallet.ask(&["coins", "--json"]).map_err(Error::into_program_failure)?;
        let mut options: Vec<String> =
            choose_coins(coins).iter().map(|coin| format!("--coins={}:{}", coin.txid, coin.index)).collect();
        options.extend(fee_rate.map(|rate| format!("--fee-rate={rate}")));

        let price = PRICE_TALLY.to_string();
        let to_merchant = SignedPayment::sign(wallet, merchant, &price, &options)?;

        // In the explorer, a new address would look like a stranger.
        let input = to_merchant.transaction.inputs.first();
        let input = input.ok_or_else(|| dry_run_failed("it has no input".to_owned()))?;
        let own = Address::new(merchant.prefix.clone(), input.witness.policy.hash());

        // If the wallet selects the coins, the same amount usually spends the same ones. Otherwise the
        // attacker pays herself everything, and that includes the coin.
        for amount in [price.as_str(), "max"] {
            let to_attacker = SignedPayment::sign(wallet, &own, amount, &options)?;
            if to_merchant.conflicts_with(&to_attacker) {
                return Ok(Payments { to_merchant, to_attacker });
            }
        }
        Err(dry_run_failed("it does not spend the same coin twice".to_owned()))
    }
}

/// The part that we need of `wallet coins --json`.
#[derive(Deserialize)]
struct ListedCoin {
    txid: Txid,
    index: u32,
    value: Amount,
    confirmations: u32,
    spendable: bool,
}

/// More coins would make a payment that does not fit the block of a rush hour.
const MOST_COINS: usize = 5;

/// The largest confirmed coins that leave real change. The wallet's own selection avoids change, and may leave a few
/// notches. Empty if there are no such coins.
fn choose_coins(mut coins: Vec<ListedCoin>) -> Vec<ListedCoin> {
    coins.retain(|coin| coin.spendable && coin.confirmations > 0);
    coins.sort_by_key(|coin| Reverse(coin.value));

    let wanted = Amount::from_tally(PRICE_WITH_CHANGE_TALLY);
    let is_enough = |count: &usize| Amount::checked_sum(coins.iter().take(*count).map(|coin| coin.value)) >= wanted;
    let count = (1..=MOST_COINS).find(is_enough).unwrap_or(0);

    coins.truncate(count);
    coins
}

/// A signed transaction that the wallet has not sent to any node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SignedPayment {
    pub(super) txid: Txid,
    pub(super) hex: String,
    pub(super) transaction: Transaction,
}

impl SignedPayment {
    fn sign(wallet: &Wallet<'_>, to: &Address, amount: &str, options: &[String]) -> Result<SignedPayment, Error> {
        let to = to.to_string();
        let mut arguments = vec!["send", &to, amount, "--again", "--dry-run", "--json"];
        arguments.extend(options.iter().map(String::as_str));
        let answer: Value = wallet.ask(&arguments).map_err(Error::into_program_failure)?;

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
