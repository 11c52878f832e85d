//! Results about transactions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{BlockHash, LockHash, Txid, Wtxid};
use tally_primitives::spending::Witness;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate};

use crate::rules::Cause;

/// `decoderawtransaction`, and a transaction in `getrawtransaction` and `getblock`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TransactionInfo {
    /// Id without witnesses, as in outpoints.
    pub txid: Txid,
    /// Id with witnesses, as in the Merkle tree.
    pub hash: Wtxid,
    /// Version of the format.
    pub version: u32,
    /// Encoded size in bytes.
    pub size: u64,
    /// Inputs; a coinbase has one entry without an outpoint.
    pub vin: Vec<InputInfo>,
    /// Outputs.
    pub vout: Vec<OutputInfo>,
    /// The memo, hex.
    pub memo: String,
    /// Inputs less outputs, where the inputs are known (`getblock` 2, `getrawtransaction` 2).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee: Option<Amount>,
    /// The encoded transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hex: Option<String>,
    /// Where and when it was confirmed. Left out in a block's list, which already says so.
    #[serde(flatten)]
    pub place: Option<TransactionPlace>,
}

impl TransactionInfo {
    /// Without its fee, its bytes and its block. `spent` is asked for the coin of each input, in their order.
    pub fn of(
        transaction: &Transaction,
        prefix: &AddressPrefix,
        mut spent: impl FnMut(&OutPoint) -> Option<Output>,
    ) -> TransactionInfo {
        let output = |n: u32, output: &Output| {
            let address = Address::new(prefix.clone(), output.lock);
            OutputInfo { value: output.value, n, lock: output.lock, address }
        };
        let spend = |input: &Input| {
            let OutPoint { txid, index: vout } = input.outpoint;
            let prevout = spent(&input.outpoint).map(|spent| output(vout, &spent));
            InputInfo::Spend(Box::new(SpendInfo { txid, vout, witness: input.witness.clone(), prevout }))
        };

        let memo = hex::encode(&transaction.memo);
        TransactionInfo {
            txid: transaction.txid(),
            hash: transaction.wtxid(),
            version: transaction.version,
            size: transaction.encoded_size() as u64,
            vin: match transaction.is_coinbase() {
                true => vec![InputInfo::Coinbase { coinbase: memo.clone() }],
                false => transaction.inputs.iter().map(spend).collect(),
            },
            vout: (0..).zip(&transaction.outputs).map(|(n, paid)| output(n, paid)).collect(),
            fee: None,
            memo,
            hex: None,
            place: None,
        }
    }
}

/// `getlosttransaction`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LostTransaction {
    /// With its block, if it was in one.
    #[serde(flatten)]
    pub transaction: TransactionInfo,
    /// The transaction that spends one of its coins instead (a double spend), if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<Txid>,
}

/// The block of a confirmed transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransactionPlace {
    /// Whether its block is in the active chain.
    pub in_active_chain: bool,
    /// The hash of its block.
    pub blockhash: BlockHash,
    /// 1 in the tip; 0 outside the active chain.
    pub confirmations: u32,
    /// The block's time, seconds since the Unix epoch.
    pub time: u32,
    /// The same.
    pub blocktime: u32,
}

/// One input.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum InputInfo {
    /// The coinbase's: it spends nothing.
    Coinbase {
        /// The memo, hex.
        coinbase: String,
    },
    /// Any other.
    Spend(Box<SpendInfo>),
}

/// An input that spends a coin.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SpendInfo {
    /// The transaction that created the coin.
    pub txid: Txid,
    /// The output's number in it.
    pub vout: u32,
    /// The revealed policy and what satisfies it.
    pub witness: Witness,
    /// The coin, where it is known (verbosity 2).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prevout: Option<OutputInfo>,
}

/// One output.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputInfo {
    /// Notches.
    pub value: Amount,
    /// The output's number.
    pub n: u32,
    /// Hash of the spending policy.
    pub lock: LockHash,
    /// The lock as an address of this network.
    pub address: Address,
}

/// One entry of `testmempoolaccept`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptVerdict {
    /// The transaction.
    pub txid: Txid,
    /// The same, witnesses included.
    pub wtxid: Wtxid,
    /// Whether the mempool would accept it.
    pub allowed: bool,
    /// Encoded size in bytes, if it is allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vsize: Option<u64>,
    /// Its fee, if it is allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<BaseFee>,
    /// Why not.
    #[serde(default, rename = "reject-reason", skip_serializing_if = "Option::is_none")]
    pub reject_reason: Option<String>,
    /// The facts of a refusal.
    #[serde(flatten)]
    pub cause: Cause,
}

/// The fee of one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BaseFee {
    /// Notches.
    pub base: Amount,
}

/// `submitpackage`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageResult {
    /// `success` if all transactions are in the mempool, otherwise `transaction failed`.
    pub package_msg: String,
    /// One entry for each submitted transaction.
    #[serde(rename = "tx-results")]
    pub tx_results: BTreeMap<Wtxid, PackageVerdict>,
    /// Double spends that left the mempool, with their descendants.
    #[serde(rename = "replaced-transactions")]
    pub replaced_transactions: Vec<Txid>,
}

/// One transaction of `submitpackage`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageVerdict {
    /// Id without witnesses.
    pub txid: Txid,
    /// Set if the mempool already has the transaction with other witnesses.
    #[serde(default, rename = "other-wtxid", skip_serializing_if = "Option::is_none")]
    pub other_wtxid: Option<Wtxid>,
    /// Encoded size in bytes, if it is in the mempool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vsize: Option<u64>,
    /// Its fees, if it is in the mempool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<PackageFees>,
    /// Why it is not in the mempool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The facts of a refusal.
    #[serde(flatten)]
    pub cause: Cause,
}

/// The fees of one transaction of `submitpackage`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackageFees {
    /// Its own fee in notches.
    pub base: Amount,
    /// The fee rate by which it was judged; missing if it was already in the mempool.
    #[serde(default, rename = "effective-feerate", skip_serializing_if = "Option::is_none")]
    pub effective_feerate: Option<FeeRate>,
    /// The transactions whose fees and sizes make up that rate.
    #[serde(default, rename = "effective-includes", skip_serializing_if = "Vec::is_empty")]
    pub effective_includes: Vec<Wtxid>,
}
