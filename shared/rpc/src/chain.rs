//! Results about blocks, the chain and the coin set.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_present::miner_name::MinerName;
use tally_primitives::address::Address;
use tally_primitives::deployment::{Deployment, DeploymentState};
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, SetDigest, Txid};
use tally_primitives::pow::{CompactTarget, Target, Work};
use tally_primitives::units::{Amount, Height};

use crate::fields;
use crate::transaction::TransactionInfo;

/// `getblockchaininfo`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlockchainInfo {
    /// The network's name.
    pub chain: String,
    /// Height of the tip.
    pub blocks: Height,
    /// Height of the best header known.
    pub headers: Height,
    /// The tip.
    pub bestblockhash: BlockHash,
    /// The genesis block. Each network has its own (not in Core).
    pub genesishash: BlockHash,
    /// The tip's compact target.
    #[serde(with = "fields::bits")]
    pub bits: CompactTarget,
    /// The tip's target.
    #[serde(with = "fields::target")]
    pub target: Target,
    /// The network's easiest target divided by the tip's.
    pub difficulty: f64,
    /// The tip's time, seconds since the Unix epoch.
    pub time: u32,
    /// Median of the times of the last 11 blocks.
    pub mediantime: u32,
    /// The part of the known chain that the node has checked, from 0 to 1.
    pub verificationprogress: f64,
    /// Whether the node still downloads the chain.
    pub initialblockdownload: bool,
    /// Work in the chain up to the tip.
    pub chainwork: Work,
    /// Bytes of the store.
    pub size_on_disk: u64,
    /// Whether the node deletes old blocks.
    pub pruned: bool,
    /// The node has all blocks from this height on. Absent if it has every block. After a snapshot it is present
    /// although `pruned` is false, because the node deletes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pruneheight: Option<Height>,
    /// The most bytes that blocks may take. Absent without a limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prune_target_size: Option<u64>,
    /// The snapshot from which the node began, if it did (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<SnapshotInfo>,
    /// Warnings for the node's owner.
    pub warnings: Vec<String>,
}

/// `getblockheader` with verbosity 1, and the first part of [`BlockInfo`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct HeaderInfo {
    /// The block's hash.
    pub hash: BlockHash,
    /// 1 for the tip, -1 for a block that is not in the active chain.
    pub confirmations: i64,
    /// The block's height.
    pub height: Height,
    /// The header's version.
    pub version: u32,
    /// The version as 8 hex digits.
    #[serde(rename = "versionHex")]
    pub version_hex: String,
    /// Root of the Merkle tree over wtxids.
    pub merkleroot: MerkleRoot,
    /// The header's time, seconds since the Unix epoch.
    pub time: u32,
    /// Median of the times of this block and the 10 before it.
    pub mediantime: u32,
    /// The header's nonce.
    pub nonce: u32,
    /// The compact target.
    #[serde(with = "fields::bits")]
    pub bits: CompactTarget,
    /// The highest hash that the block may have, in full.
    #[serde(with = "fields::target")]
    pub target: Target,
    /// The network's easiest target divided by this one.
    pub difficulty: f64,
    /// Work in the chain up to this block.
    pub chainwork: Work,
    /// How many transactions the block has; 0 if the node does not have its body.
    #[serde(rename = "nTx")]
    pub n_tx: u64,
    /// The parent; absent for genesis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previousblockhash: Option<BlockHash>,
    /// The next block of the active chain, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nextblockhash: Option<BlockHash>,
}

/// `getblock` with verbosity 1 or 2.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlockInfo {
    /// The header's fields.
    #[serde(flatten)]
    pub header: HeaderInfo,
    /// Encoded size in bytes.
    pub size: u64,
    /// The name that the miner left in the coinbase (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub miner: Option<MinerName>,
    /// The transactions.
    pub tx: BlockTransactions,
}

/// A block's transactions: ids with verbosity 1, everything with verbosity 2.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum BlockTransactions {
    /// Verbosity 1.
    Ids(Vec<Txid>),
    /// Verbosity 2.
    Full(Vec<TransactionInfo>),
}

/// `getdeploymentinfo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentsInfo {
    /// The block above which the states hold.
    pub hash: BlockHash,
    /// Its height.
    pub height: Height,
    /// The changes of the rules that the network can adopt, by name.
    pub deployments: BTreeMap<String, DeploymentInfo>,
}

/// How far a change of the rules is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentInfo {
    /// How the network decides: `bip8`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Whether the next block must obey the new rules.
    pub active: bool,
    /// The first block under the new rules, as soon as it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<Height>,
    /// The new rules, such as `BLK-07`.
    pub rules: Vec<String>,
    /// The bit of the version by which blocks signal.
    pub bit: u8,
    /// The first block whose signal counts.
    pub start_height: Height,
    /// Without a decision before this height, the change has failed.
    pub end_height: Height,
    /// The state of the next block.
    pub status: DeploymentState,
    /// The first block with this state.
    pub since: Height,
    /// The window that has the next block.
    pub statistics: SignalStatistics,
    /// Its blocks so far, `#` for one that signals and `-` for another.
    pub signalling: String,
    /// What Bitcoin Core says. Only `getdeploymentinfo` has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bip9: Option<Bip9Info>,
}

impl DeploymentInfo {
    /// Describes a deployment that brings `rules`, and has had this `status` from the height `since`. `signals` has an
    /// entry for each block of the window so far.
    pub fn new(
        deployment: &Deployment,
        rules: impl Iterator<Item = impl ToString>,
        status: DeploymentState,
        since: Height,
        signals: &[bool],
    ) -> DeploymentInfo {
        let height = match status {
            DeploymentState::Active => Some(since),
            DeploymentState::LockedIn => Some(since.saturating_add(deployment.window)),
            _ => None,
        };

        DeploymentInfo {
            kind: "bip8".to_owned(),
            active: status == DeploymentState::Active,
            height,
            rules: rules.map(|rule| rule.to_string()).collect(),
            bit: deployment.bit,
            start_height: deployment.start,
            end_height: deployment.end,
            status,
            since,
            statistics: SignalStatistics::count(deployment, signals),
            signalling: signal_marks(signals),
            bip9: None,
        }
    }
}

/// How far a change is, with Bitcoin Core's names and meanings: for the named block itself, not for the one above it.
///
/// Core's `start_time` and `timeout` are missing, because our deployments begin and end at heights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bip9Info {
    /// The bit of the version by which blocks signal, while that matters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bit: Option<u8>,
    /// Below this height, a change that is locked in would have to wait. Always 0: none has to.
    pub min_activation_height: Height,
    /// The state of the named block.
    pub status: DeploymentState,
    /// The first block with this state.
    pub since: Height,
    /// The state of the block above it.
    pub status_next: DeploymentState,
    /// The signals in the window of the named block, while they matter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statistics: Option<Bip9Statistics>,
    /// The blocks of this window up to the named one, `#` for one that signals and `-` for another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signalling: Option<String>,
}

/// The signals in one window, as Bitcoin Core shows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bip9Statistics {
    /// The length of the window, in blocks.
    pub period: u32,
    /// How many of them must signal, if that is not decided yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub threshold: Option<u32>,
    /// How many blocks of the window exist, up to the named one.
    pub elapsed: u32,
    /// How many of these signal.
    pub count: u32,
    /// Whether enough can still signal, if that is not decided yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible: Option<bool>,
}

/// The signals in one window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignalStatistics {
    /// How many blocks the window has.
    pub period: u32,
    /// How many of them must signal.
    pub threshold: u32,
    /// How many blocks of the window exist.
    pub elapsed: u32,
    /// How many of the existing blocks signal.
    pub count: u32,
    /// Whether enough can still signal.
    pub possible: bool,
}

impl SignalStatistics {
    /// Counts the signals of a window. `signals` has an entry for each of its blocks so far.
    pub fn count(deployment: &Deployment, signals: &[bool]) -> SignalStatistics {
        let Deployment { threshold, window, .. } = *deployment;
        let elapsed = u32::try_from(signals.len()).unwrap_or(u32::MAX);
        let count = signals.iter().copied().map(u32::from).sum();

        let possible = threshold.saturating_sub(count) <= window.saturating_sub(elapsed);
        SignalStatistics { period: window, threshold, elapsed, count, possible }
    }
}

/// The field `signalling`: `#` for each block that signals, and `-` for each other one.
pub fn signal_marks(signals: &[bool]) -> String {
    signals.iter().map(|signals| if *signals { '#' } else { '-' }).collect()
}

/// One entry of `getchaintips`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainTip {
    /// Height of the branch's last block.
    pub height: Height,
    /// The last block's hash.
    pub hash: BlockHash,
    /// Blocks from the active chain to it; 0 for the active tip.
    pub branchlen: u32,
    /// How many of these blocks, from the lowest up, were once active (not in Core).
    pub connectedlen: u32,
    /// What the node knows about the branch.
    pub status: ChainTipStatus,
}

impl ChainTip {
    /// Whether it competes with an active chain of this height. Valid headers above the tip do not: the node is only
    /// catching up.
    pub fn is_fork(&self, active_height: Height) -> bool {
        self.status == ChainTipStatus::Invalid || self.height.checked_sub_blocks(self.branchlen) < Some(active_height)
    }
}

/// Bitcoin Core's word for how far a node has checked a branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChainTipStatus {
    /// A block of the branch breaks a rule.
    Invalid,
    /// The node does not have the bodies of all blocks.
    HeadersOnly,
    /// The node has all bodies, and the last block was never in the active chain.
    ValidHeaders,
    /// The branch was once the active chain. A reorganisation replaced it.
    ValidFork,
    /// The active chain.
    Active,
}

/// `gettxout`; null if the coin does not exist or is spent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxOut {
    /// The tip for which this holds.
    pub bestblock: BlockHash,
    /// 0 for an output of the mempool.
    pub confirmations: u32,
    /// Notches.
    pub value: Amount,
    /// Hash of the spending policy.
    pub lock: LockHash,
    /// The lock as an address of this network.
    pub address: Address,
    /// Whether a coinbase created it.
    pub coinbase: bool,
}

/// The snapshot from which a node began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotInfo {
    /// The height of its block. The node does not know the history below it.
    pub height: Height,
    /// The block after which the coins were saved.
    pub blockhash: BlockHash,
    /// Digest of its coins.
    pub digest: SetDigest,
    /// Whether the node has verified the history below by itself.
    pub verified: bool,
}

/// `gettxoutsetinfo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxOutSetInfo {
    /// The tip's height.
    pub height: Height,
    /// The tip.
    pub bestblock: BlockHash,
    /// How many coins there are.
    pub txouts: u64,
    /// Hash of the coin set, 64 hex digits. Two nodes have the same one only if they have the same coins.
    pub hash_serialized: String,
    /// Sum of all coins, in notches.
    pub total_amount: Amount,
    /// Bytes of the store.
    pub disk_size: u64,
}
