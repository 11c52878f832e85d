//! Results about transactions that wait for a block.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::units::{Amount, FeeRate, Height};

/// `getmempoolinfo`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MempoolInfo {
    /// Whether the mempool already accepts transactions.
    pub loaded: bool,
    /// Transactions in it.
    pub size: u64,
    /// Their encoded bytes.
    pub bytes: u64,
    /// Memory used, in bytes, estimated.
    pub usage: u64,
    /// Sum of all fees.
    pub total_fee: Amount,
    /// Bytes allowed.
    pub maxmempool: u64,
    /// The lowest fee rate that the mempool accepts now.
    pub mempoolminfee: FeeRate,
    /// The least fee rate that is ever relayed.
    pub minrelaytxfee: FeeRate,
    /// How much more a replacement must pay.
    pub incrementalrelayfee: FeeRate,
    /// Whether every transaction may be replaced by one that pays more.
    pub fullrbf: bool,
    /// The most transactions in a cluster.
    pub limitclustercount: u64,
    /// The most bytes in a cluster.
    pub limitclustersize: u64,
}

/// `getmempoolentry`, and the values of `getrawmempool` when verbose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MempoolEntry {
    /// Encoded size in bytes (Core's name for it).
    pub vsize: u64,
    /// When it came, seconds since the Unix epoch.
    pub time: u32,
    /// The tip's height when it came.
    pub height: Height,
    /// It and its unconfirmed descendants.
    pub descendantcount: u64,
    /// Their bytes.
    pub descendantsize: u64,
    /// It and its unconfirmed ancestors.
    pub ancestorcount: u64,
    /// Their bytes.
    pub ancestorsize: u64,
    /// Size of the transactions that are mined together with it, itself included.
    pub chunksize: u64,
    /// Id with witnesses.
    pub wtxid: Wtxid,
    /// Fees of it and its family.
    pub fees: EntryFees,
    /// Unconfirmed transactions that it spends from.
    pub depends: Vec<Txid>,
    /// Unconfirmed transactions that spend from it.
    pub spentby: Vec<Txid>,
    /// Whether it may be replaced by one that pays more.
    #[serde(rename = "bip125-replaceable")]
    pub bip125_replaceable: bool,
}

impl MempoolEntry {
    /// Its own fee rate.
    pub fn rate(&self) -> FeeRate {
        FeeRate::of(self.fees.base, usize::try_from(self.vsize).unwrap_or(usize::MAX))
    }

    /// The fee rate by which miners rank it: that of its chunk.
    pub fn chunk_rate(&self) -> FeeRate {
        FeeRate::of(self.fees.chunk, usize::try_from(self.chunksize).unwrap_or(usize::MAX))
    }
}

/// Fees of a mempool entry, in notches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryFees {
    /// Its own.
    pub base: Amount,
    /// Its own, as mining counts it.
    pub modified: Amount,
    /// Its own and its ancestors'.
    pub ancestor: Amount,
    /// Its own and its descendants'.
    pub descendant: Amount,
    /// The fees of the transactions that are mined together with it, its own included.
    pub chunk: Amount,
}

/// `getmempoolcluster`: a cluster of waiting transactions, each of which depends on another one or is needed by it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MempoolCluster {
    /// Bytes of all.
    pub clustersize: u64,
    /// How many transactions there are.
    pub txcount: u64,
    /// The transactions in the order of mining: the best fee rate first.
    pub chunks: Vec<MempoolChunk>,
}

/// Transactions that are mined together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MempoolChunk {
    /// All fees, in notches.
    pub chunkfee: Amount,
    /// All bytes.
    pub chunksize: u64,
    /// Their ids, parents before children.
    pub txs: Vec<Txid>,
}

/// `getmempoolqueue`: the mempool as the blocks that would confirm it, if no other transactions came.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MempoolQueue {
    /// The number of transactions in the mempool. The blocks of a large mempool have fewer.
    pub size: u64,
    /// The most bytes of transactions that this node puts into a block, if `setblockcap` has set that.
    pub blockcap: Option<u64>,
    /// The next block first.
    pub blocks: Vec<QueuedBlock>,
}

/// A block of a [`MempoolQueue`]. Each fee rate is that of a whole chunk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedBlock {
    /// The number of its transactions.
    pub count: u64,
    /// Their encoded bytes.
    pub bytes: u64,
    /// The fee rate of its first transaction.
    pub maxfeerate: FeeRate,
    /// The fee rate of its last transaction.
    pub minfeerate: FeeRate,
    /// The first [`QueuedBlock::LISTED`] of them, the highest fee rate first.
    pub transactions: Vec<QueuedTransaction>,
}

/// A transaction of a [`QueuedBlock`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedTransaction {
    /// Its id.
    pub txid: Txid,
    /// The fee rate of its chunk.
    pub feerate: FeeRate,
}

impl MempoolQueue {
    /// Whether some transactions do not fit into the next block.
    pub fn is_congested(&self) -> bool {
        self.blocks.len() > 1
    }
}

impl QueuedBlock {
    /// A block lists at most this many transactions.
    pub const LISTED: usize = 100;

    /// A block with all these transactions, the highest fee rate first.
    pub fn new(mut transactions: Vec<QueuedTransaction>, bytes: u64) -> QueuedBlock {
        let count = transactions.len() as u64;
        let maxfeerate = transactions.first().map_or(FeeRate::ZERO, |first| first.feerate);
        let minfeerate = transactions.last().map_or(FeeRate::ZERO, |last| last.feerate);

        transactions.truncate(Self::LISTED);
        QueuedBlock { count, bytes, maxfeerate, minfeerate, transactions }
    }
}

/// `savemempool`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedMempool {
    /// The path of the file.
    pub filename: String,
}

/// `getrawmempool`: ids, or entries when verbose.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum RawMempool {
    /// Not verbose.
    Ids(Vec<Txid>),
    /// Verbose.
    Entries(BTreeMap<Txid, MempoolEntry>),
}

/// `estimatesmartfee`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeEstimate {
    /// Notches per 1,000 bytes, for a payment with one input and two outputs. Absent if blocks have room and the node
    /// has not seen enough payments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub feerate: Option<FeeRate>,
    /// Why there is no fee rate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<String>,
    /// The number of blocks within which a payment should confirm. It may be less than was asked for.
    pub blocks: u32,
    /// The sizes at which the rate rises, the smallest first: a large transaction needs a larger gap in a block.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub larger: Vec<SizeStep>,
}

/// A step of [`FeeEstimate::larger`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SizeStep {
    /// The rate is for more bytes than this. The ancestors that a transaction pays for count too.
    pub above: u64,
    /// Notches per 1,000 bytes.
    pub feerate: FeeRate,
}
