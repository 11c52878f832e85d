//! Results about addresses: whether one is valid, and its coins and payments.

use serde::{Deserialize, Serialize};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::units::{Amount, Height};

/// `validateaddress`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressValidity {
    /// Whether it is an address of this network.
    pub isvalid: bool,
    /// The address, if it is valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The hash of the spending policy in the address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock: Option<LockHash>,
    /// What is wrong with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The parameter of `getaddressutxos` and `getaddresshistory`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressQuery {
    /// Addresses of this network, as text, so that the node can say which of them is wrong.
    pub addresses: Vec<String>,
    /// Only for `getaddresshistory`: leaves out this block and all before it. The block must be in the active chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<BlockHash>,
    /// Asks for parts of about this many entries. Without it, the node refuses a question whose answer is too long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
    /// The `next` of the previous part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

/// `getaddressutxos`: coins of the chain and outputs of the mempool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressUtxos {
    /// The tip's height for which this holds.
    pub height: Height,
    /// The tip for which this holds. If it changes between two parts, begin again.
    pub tip: BlockHash,
    /// The coins.
    pub utxos: Vec<AddressUtxo>,
    /// Set if this is only a part: the next question's `after`. Outputs of the mempool come first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// `getaddresssummary`: what addresses own together, as if the mempool were confirmed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressSummary {
    /// The tip's height for which this holds.
    pub height: Height,
    /// The sum of all unspent coins.
    pub balance: Amount,
    /// Otherwise `balance` is a lower bound: the history is too long for one call, or begins with a snapshot.
    pub is_whole_balance: bool,
    /// The part of the balance that is in outputs of the mempool.
    pub unconfirmed: Amount,
    /// The part of the balance that is in coinbases which the next block cannot spend.
    pub immature: Amount,
    /// The number of unspent coins.
    pub coin_count: usize,
    /// Otherwise `coin_count` is a lower bound.
    pub is_whole_count: bool,
    /// Up to 20 unspent coins, the newest first.
    pub newest: Vec<AddressUtxo>,
    /// The addresses that have ever been paid, for a wallet's gap limit.
    pub used: Vec<Address>,
}

/// One coin of an address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressUtxo {
    /// The transaction that created it.
    pub txid: Txid,
    /// The output's number in it.
    pub index: u32,
    /// Whose it is.
    pub address: Address,
    /// Notches.
    pub value: Amount,
    /// Where it was confirmed; null in the mempool.
    pub height: Option<Height>,
    /// Whether a coinbase made it.
    pub coinbase: bool,
    /// The mempool transaction that spends it, if there is one.
    pub spent_by: Option<Txid>,
}

/// `getaddresshistory`: transactions of the chain, oldest first, then those of the mempool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressHistory {
    /// The tip's height for which this holds.
    pub height: Height,
    /// The tip for which this holds. If it changes between two parts, begin again.
    pub tip: BlockHash,
    /// The addresses' payments, oldest first.
    pub transactions: Vec<AddressTransaction>,
    /// Set if this is only a part: the next question's `after`. Parts have whole blocks, the mempool comes last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The first block whose transactions the node knows, if it began with a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_from: Option<Height>,
}

/// One transaction that pays or spends from the given addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressTransaction {
    /// Its id.
    pub txid: Txid,
    /// Those of the given addresses that it pays or spends from.
    pub addresses: Vec<Address>,
    /// Where it was confirmed; null in the mempool.
    pub height: Option<Height>,
    /// The block; null in the mempool.
    pub block_hash: Option<BlockHash>,
    /// The block's time, or when it came into the mempool; seconds since the Unix epoch.
    pub time: u32,
    /// Sum of its outputs to the given addresses.
    pub received: Amount,
    /// Sum of the given addresses' coins that it spends.
    pub spent: Amount,
    /// Fee of the whole transaction; 0 for a coinbase.
    pub fee: Amount,
    /// 1 in the tip; 0 in the mempool.
    pub confirmations: u32,
}
