//! The wallet's coins and payments as their owner sees them: their status, the balance, and the history.

use core::cmp::Ordering;
use core::fmt;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize, Serializer};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::parsing::printable::is_misleading;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{AddressTransaction, AddressUtxo};

use crate::keys::{KeyPath, Keychain};
use crate::policies::UnixTime;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedCoin {
    pub outpoint: OutPoint,
    pub value: Amount,
    pub lock: LockHash,
    pub path: KeyPath,
    /// `None` in the mempool.
    pub height: Option<Height>,
    pub coinbase: bool,
    /// The unconfirmed transaction that spends it, if there is one.
    pub spent_by: Option<Txid>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CoinStatus {
    /// In a block, and mature if it was mined.
    Confirmed,
    Pending,
    /// Mined, and not spendable in the next block.
    Immature {
        matures_at: Height,
    },
    Spent {
        by: Txid,
    },
}

/// A coin that the owner named, and that cannot be spent now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the coin {outpoint} cannot be spent: {reason}")]
pub struct CoinError {
    pub outpoint: OutPoint,
    pub reason: String,
}

impl OwnedCoin {
    pub fn from_utxo(utxo: AddressUtxo, path: KeyPath) -> OwnedCoin {
        OwnedCoin {
            outpoint: OutPoint { txid: utxo.txid, index: utxo.index },
            value: utxo.value,
            lock: utxo.address.lock,
            path,
            height: utxo.height,
            coinbase: utxo.coinbase,
            spent_by: utxo.spent_by,
        }
    }

    pub fn status(&self, tip: Height, maturity: u32) -> CoinStatus {
        let Some(height) = self.height.filter(|_| self.spent_by.is_none()) else {
            return self.spent_by.map_or(CoinStatus::Pending, |by| CoinStatus::Spent { by });
        };
        // The next block is the first that could spend it.
        let matures_at = height.saturating_add(if self.coinbase { maturity } else { 0 });
        if tip.next() < matures_at { CoinStatus::Immature { matures_at } } else { CoinStatus::Confirmed }
    }

    /// Whether `send` may use the coin: it is confirmed, or change. Other unconfirmed coins are not spent, because their payer can still replace
    /// them. [`crate::ledger::Snapshot::is_safe`] checks that change really comes from this wallet.
    pub fn is_spendable(&self, tip: Height, maturity: u32) -> bool {
        match self.status(tip, maturity) {
            CoinStatus::Confirmed => true,
            CoinStatus::Pending => self.path.keychain == Keychain::Change,
            CoinStatus::Immature { .. } | CoinStatus::Spent { .. } => false,
        }
    }

    /// Why [`OwnedCoin::is_spendable`] is false.
    pub fn why_not(&self, tip: Height, maturity: u32) -> String {
        match self.status(tip, maturity) {
            CoinStatus::Immature { matures_at } => format!("it was mined and matures in block {matures_at}"),
            CoinStatus::Spent { by } => format!("{by} spends it already"),
            CoinStatus::Pending | CoinStatus::Confirmed => {
                "it is not confirmed yet, and the payer can still replace it".to_owned()
            }
        }
    }

    pub fn output(&self) -> Output {
        Output { value: self.value, lock: self.lock }
    }
}

/// The coins that a payment may spend: mature, not spent by an unconfirmed payment, not frozen.
pub fn spendable(coins: &[OwnedCoin], tip: Height, maturity: u32, frozen: &BTreeSet<OutPoint>) -> Vec<OwnedCoin> {
    let may_spend = |coin: &&OwnedCoin| coin.is_spendable(tip, maturity) && !frozen.contains(&coin.outpoint);
    coins.iter().filter(may_spend).cloned().collect()
}

/// How many blocks confirm something at this height, with its own; 0 in the mempool.
pub fn confirmations(height: Option<Height>, tip: Height) -> u32 {
    height.map_or(0, |height| (tip.get() + 1).saturating_sub(height.get()))
}

/// Nobody has as much as a sum that overflows, so the largest amount can stand for it.
pub fn saturating_sum(amounts: impl IntoIterator<Item = Amount>) -> Amount {
    Amount::checked_sum(amounts).unwrap_or(Amount::from_notches(u64::MAX))
}

/// Saturates, because the coins of an honest node never overflow.
pub fn sum<'a>(coins: impl IntoIterator<Item = &'a OwnedCoin>) -> Amount {
    saturating_sum(coins.into_iter().map(|coin| coin.value))
}

pub fn spends(transaction: &Transaction, coin: OutPoint) -> bool {
    transaction.inputs.iter().any(|input| input.outpoint == coin)
}

pub fn spends_any(transaction: &Transaction, inputs: &[Input]) -> bool {
    inputs.iter().any(|input| spends(transaction, input.outpoint))
}

/// The three parts do not overlap. A coin that an unconfirmed transaction spends is in none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Balance {
    pub confirmed: Amount,
    /// Unconfirmed payments from others, and unconfirmed change. When the wallet pays, the coins that it spends leave `confirmed` at once, and the
    /// change shows here until a block has it.
    pub pending: Amount,
    pub immature: Amount,
}

impl Balance {
    /// `None` if the sum overflows, which cannot happen with an honest node.
    pub fn of(coins: &[OwnedCoin], tip: Height, maturity: u32) -> Option<Balance> {
        let mut balance = Balance::default();
        for coin in coins {
            let part = match coin.status(tip, maturity) {
                CoinStatus::Confirmed => &mut balance.confirmed,
                CoinStatus::Pending => &mut balance.pending,
                CoinStatus::Immature { .. } => &mut balance.immature,
                CoinStatus::Spent { .. } => continue,
            };
            *part = part.checked_add(coin.value)?;
        }
        Some(balance)
    }
}

/// What a transaction added to the wallet, or took from it. JSON has it as a signed number of notches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Net {
    received: Amount,
    spent: Amount,
}

impl Net {
    pub fn new(received: Amount, spent: Amount) -> Net {
        Net { received, spent }
    }

    pub fn to_notches(self) -> i128 {
        i128::from(self.received.to_notches()) - i128::from(self.spent.to_notches())
    }

    /// The balance after this change. `None` if it would be below zero.
    pub fn apply_to(self, balance: Amount) -> Option<Amount> {
        balance.checked_add(self.received)?.checked_sub(self.spent)
    }

    /// The change without the fee. `None` only for sums that no chain can have.
    pub fn without_fee(self, fee: Amount) -> Option<Net> {
        Some(Net { received: self.received.checked_add(fee)?, ..self })
    }
}

impl fmt::Display for Net {
    /// TALLY with a sign: `+12.50000000`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self.received.checked_sub(self.spent) {
            Some(gain) => format!("+{gain}"),
            None => format!("-{}", self.spent.checked_sub(self.received).unwrap_or_default()),
        };
        f.pad(&text)
    }
}

impl Serialize for Net {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_i128(self.to_notches())
    }
}

/// What a node says about a transaction of the wallet, without what changes with every block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// `None` in the mempool.
    pub height: Option<Height>,
    pub txid: Txid,
    /// The block's time, or the time when the node first saw the transaction.
    pub time: UnixTime,
    pub received: Amount,
    pub spent: Amount,
    pub fee: Amount,
    /// The wallet's addresses in the transaction.
    pub paths: Vec<KeyPath>,
}

impl Record {
    /// What a node has answered about addresses with these paths.
    pub fn of(transaction: AddressTransaction, paths: Vec<KeyPath>) -> Record {
        let AddressTransaction { height, txid, time, received, spent, fee, .. } = transaction;
        Record { height, txid, time: UnixTime(time), received, spent, fee, paths }
    }

    /// Adds what is known about more addresses in the same transaction. `None` if the sums overflow.
    pub fn add(&mut self, other: Record) -> Option<()> {
        self.received = self.received.checked_add(other.received)?;
        self.spent = self.spent.checked_add(other.spent)?;
        self.paths.extend(other.paths);
        Some(())
    }

    pub fn entry(&self, tip: Height) -> Entry {
        Entry {
            txid: self.txid,
            height: self.height,
            time: self.time,
            net: Net::new(self.received, self.spent),
            fee: if self.is_ours() { self.fee } else { Amount::ZERO },
            confirmations: confirmations(self.height, tip),
            ended: None,
            is_unsent: false,
            is_ours: self.is_ours(),
            paths: self.paths.clone(),
        }
    }

    /// Whether this wallet paid: the transaction spends coins of the wallet.
    pub fn is_ours(&self) -> bool {
        self.spent > Amount::ZERO
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub txid: Txid,
    pub height: Option<Height>,
    pub time: UnixTime,
    /// Including the fee.
    pub net: Net,
    /// The fee that this wallet paid: zero for payments from others.
    pub fee: Amount,
    pub confirmations: u32,
    /// Only for a payment that is gone. It neither added nor took anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<Ending>,
    /// Whether no node has the payment now. The wallet sends it again.
    #[serde(rename = "unsent", skip_serializing_if = "core::ops::Not::not")]
    pub is_unsent: bool,
    #[serde(skip)]
    pub is_ours: bool,
    #[serde(skip)]
    pub paths: Vec<KeyPath>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Ending {
    pub reason: EndReason,
    /// The transaction that spent its coins instead (a double spend), if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<Txid>,
    /// What it would have added or taken, without the fee.
    pub net: Net,
    /// Whether a reorganisation (reorg) is the reason.
    #[serde(skip)]
    pub is_reorganised: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum EndReason {
    Replaced,
    /// Its block is no longer in the chain, or a coin that it spends no longer exists.
    Lost,
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.reason, self.by) {
            (EndReason::Replaced, Some(by)) => write!(f, "{} replaced by {by}", self.net),
            (EndReason::Replaced, None) => write!(f, "{} replaced", self.net),
            (EndReason::Lost, _) if self.is_reorganised => write!(f, "{} lost in a reorganisation", self.net),
            (EndReason::Lost, _) if self.net.to_notches() > 0 => {
                write!(f, "{} lost: the payer's coin is gone", self.net)
            }
            (EndReason::Lost, _) => write!(f, "{} lost with a coin that it spent", self.net),
        }
    }
}

impl Entry {
    /// Unconfirmed transactions first, then the highest block.
    pub fn newest_first(a: &Entry, b: &Entry) -> Ordering {
        let height = |entry: &Entry| entry.height.unwrap_or(Height::new(u32::MAX));
        height(b).cmp(&height(a)).then(b.time.cmp(&a.time)).then(a.txid.cmp(&b.txid))
    }
}

/// The recipients and the memo of a transaction. A node's history of the wallet's addresses does not contain them, so they come from the transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// Positions and locks of the outputs. Outputs that return to the lock of an input are left out, unless there are no others.
    pub outputs: Vec<(u32, LockHash)>,
    /// Empty for a coinbase, whose memo belongs to the miner.
    pub memo: Vec<u8>,
}

impl From<&Transaction> for Details {
    fn from(transaction: &Transaction) -> Details {
        let spent: BTreeSet<LockHash> = transaction.inputs.iter().map(|input| input.witness.policy.hash()).collect();
        let outputs: Vec<(u32, LockHash)> =
            (0..).zip(&transaction.outputs).map(|(index, output)| (index, output.lock)).collect();
        let payments: Vec<(u32, LockHash)> =
            outputs.iter().filter(|(_, lock)| !spent.contains(lock)).copied().collect();
        Details {
            outputs: if payments.is_empty() { outputs } else { payments },
            memo: if transaction.is_coinbase() { Vec::new() } else { transaction.memo.clone() },
        }
    }
}

/// `None` if the memo is not text, or if a terminal cannot show it safely.
pub fn readable(memo: &[u8]) -> Option<&str> {
    let text = core::str::from_utf8(memo).ok()?;
    (!text.is_empty() && !text.contains(is_misleading)).then_some(text)
}

#[cfg(test)]
mod tests;
