//! Results about mining, and the block template (BIP 22, BIP 23).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_present::miner_name::MinerName;
use tally_primitives::block::{Header, MAX_BLOCK_SIZE};
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, Txid, Wtxid};
use tally_primitives::pow::{CompactTarget, Target};
use tally_primitives::units::{Amount, Height};

use crate::fields;

/// `getmininginfo`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MiningInfo {
    /// Height of the tip.
    pub blocks: Height,
    /// The tip's compact target.
    #[serde(with = "fields::bits")]
    pub bits: CompactTarget,
    /// The network's easiest target divided by the tip's.
    pub difficulty: f64,
    /// The tip's target.
    #[serde(with = "fields::target")]
    pub target: Target,
    /// Hash rate of the whole network, estimated from the last blocks' work and times.
    pub networkhashps: f64,
    /// Transactions in the mempool.
    pub pooledtx: u64,
    /// The network's name.
    pub chain: String,
    /// The difficulty of the next block.
    pub next: NextBlock,
    /// The node's own miner, if it has one (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub miner: Option<OwnMiner>,
    /// Warnings for the node's owner.
    pub warnings: Vec<String>,
}

/// `generateblock`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratedBlock {
    /// Its hash.
    pub hash: BlockHash,
    /// The encoded block, if it was not submitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hex: Option<String>,
}

/// The difficulty of the next block.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NextBlock {
    /// One more than that of the tip.
    pub height: Height,
    /// Its compact target.
    #[serde(with = "fields::bits")]
    pub bits: CompactTarget,
    /// The network's easiest target divided by it.
    pub difficulty: f64,
    /// The highest hash that it may have, in full.
    #[serde(with = "fields::target")]
    pub target: Target,
}

/// The miner inside a node (`node --mine`).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OwnMiner {
    /// The name that it leaves in its blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<MinerName>,
    /// How many threads it uses.
    pub threads: u32,
    /// The highest hash rate allowed; 0 while the miner is paused, absent without a limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<f64>,
    /// Hashes since the node started.
    pub hashes: u64,
    /// Hash rate over the last seconds.
    pub hashespersec: f64,
}

/// The parameter of `getblocktemplate`. Every field may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateRequest {
    /// The last template's `longpollid`. With it, the node answers only when there is a better template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longpollid: Option<String>,
    /// `template` (the default), or `proposal` to check `data` as a block without its work (BIP 23).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// The proposed block in hex, in either form that `submitblock` accepts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// Accepted for miners that send it, and ignored (BIP 9).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<Vec<String>>,
    /// Accepted for miners that send it, and ignored (BIP 22).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capabilities: Option<Vec<String>>,
}

/// `getblocktemplate`. The first transaction is the coinbase: `coinbasetxn`, or one that the miner creates. Its memo
/// begins with the height in 8 bytes, and may have more. Its outputs may pay `coinbasevalue` at most.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockTemplate {
    /// The header's version. The miner may change bits 13 to 28.
    pub version: u32,
    /// The parent.
    pub previousblockhash: BlockHash,
    /// The other transactions, in the block's order.
    pub transactions: Vec<TemplateTransaction>,
    /// Subsidy and fees.
    pub coinbasevalue: Amount,
    /// Send this with the next request to wait for a better template.
    pub longpollid: String,
    /// The highest hash that the header may have.
    #[serde(with = "fields::target")]
    pub target: Target,
    /// The target in compact form.
    #[serde(with = "fields::bits")]
    pub bits: CompactTarget,
    /// The block's height.
    pub height: Height,
    /// The least time that the header may have.
    pub mintime: u32,
    /// The node's time.
    pub curtime: u32,
    /// The largest size of a block in bytes.
    pub sizelimit: u64,
    /// What a miner may change (BIP 23).
    pub mutable: Vec<String>,
    /// First and last nonce, 8 hex digits each.
    pub noncerange: String,
    /// The lock of an output of value 0 that a coinbase should have (rule BLK-07); missing while the rule is not active.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default_filter_commitment: Option<LockHash>,
    /// What else the method can do (BIP 23).
    #[serde(default)]
    pub capabilities: Vec<String>,
    /// Changes of the rules that are active (BIP 9).
    #[serde(default)]
    pub rules: Vec<String>,
    /// Changes of the rules for which a block can signal, each with its version bit (BIP 9). `version` has these bits, and
    /// a miner that is not ready clears them.
    #[serde(default)]
    pub vbavailable: BTreeMap<String, u8>,
    /// Bits of the header's version that must be set (BIP 9).
    #[serde(default)]
    pub vbrequired: u32,
    /// A coinbase that pays the node's own address. It differs in every answer. Missing if the node has no address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coinbasetxn: Option<CoinbaseTransaction>,
}

impl BlockTemplate {
    /// A template without transactions and reward. Set the other fields with `..BlockTemplate::new(…)`.
    pub fn new(version: u32, previousblockhash: BlockHash, height: Height, target: Target, time: u32) -> Self {
        BlockTemplate {
            version,
            previousblockhash,
            transactions: Vec::new(),
            coinbasevalue: Amount::ZERO,
            longpollid: String::new(),
            target,
            bits: target.to_compact(),
            height,
            mintime: time,
            curtime: time,
            sizelimit: MAX_BLOCK_SIZE as u64,
            mutable: Vec::new(),
            noncerange: "00000000ffffffff".to_owned(),
            default_filter_commitment: None,
            capabilities: Vec::new(),
            rules: Vec::new(),
            vbavailable: BTreeMap::new(),
            vbrequired: 0,
            coinbasetxn: None,
        }
    }

    /// A header without proof of work.
    pub fn header(&self, merkle_root: MerkleRoot) -> Header {
        let (version, prev_block, bits) = (self.version, self.previousblockhash, self.bits);
        Header { version, prev_block, merkle_root, time: self.curtime.max(self.mintime), bits, nonce: 0 }
    }
}

/// A whole coinbase. Its id is the first leaf of the Merkle tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoinbaseTransaction {
    /// The encoded transaction, hex.
    pub data: String,
    /// Its id.
    pub txid: Txid,
    /// The same id: a coinbase has no witnesses.
    pub hash: Wtxid,
    /// The sum of the template's fees, as a negative number of notches.
    pub fee: i64,
    /// Always true: a block needs a coinbase.
    pub required: bool,
}

/// One transaction of a template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateTransaction {
    /// The encoded transaction, hex.
    pub data: String,
    /// Id without witnesses.
    pub txid: Txid,
    /// Id with witnesses: the leaf of the Merkle tree.
    pub hash: Wtxid,
    /// Its fee in notches.
    pub fee: Amount,
    /// Encoded size in bytes.
    pub size: u64,
    /// Which transactions of the template must come before it, counted from 1.
    #[serde(default)]
    pub depends: Vec<u32>,
}
