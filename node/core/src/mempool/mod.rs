//! The mempool: transactions that are valid in the next block and wait for one.
//!
//! A payment goes through these functions, in this order:
//!
//! 1. [`Mempool::accept`] receives it. It looks up the coins, and applies the consensus rules as if the transaction
//!    were in the next block, and the node's own relay policy. Cheap checks come first, signatures late.
//! 2. A double spend is found in one of two ways. If a block has spent the coin, the lookup does not find it
//!    ([`MempoolError::MissingInputs`]). If a transaction here spends it, the new one may replace the old one if it
//!    pays more (replace-by-fee).
//! 3. If the pool is full now, the transactions that pay least are evicted.
//! 4. The payment waits until a miner takes it from a block template. [`Mempool::follow`] removes it when its block is
//!    connected, and puts it back if a reorganisation disconnects the block.
//!
//! Transactions that spend each other's outputs form a *cluster*. Each cluster is kept in the order in which a miner
//! earns most, split into *chunks* that are best mined together. The best chunks are mined first, and the worst are
//! evicted first. [`queue`] cuts that order into the next blocks, and [`forecast`] advises a fee rate.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These are the *parts* of the mempool. Each owns its state and has no access to [`Mempool`].
//!
//! | module | what |
//! |---|---|
//! | `error` | why a transaction is refused |
//! | `cluster` | the best order in which to mine transactions that depend on each other |
//! | [`pool`] | the transactions, their indexes, and the order of their chunks |
//! | `removed` | the transactions that were replaced, evicted or refused lately |
//! | `inflow` | the transactions that arrived during the last few blocks |
//! | [`estimate`] | which fee rates were enough in past blocks |
//!
//! These add methods to [`Mempool`], which combine the parts.
//!
//! | module | what |
//! |---|---|
//! | `replace` | when a double spend replaces a transaction (replace-by-fee) |
//! | [`accept`] | the checks of a new transaction, eviction and expiry |
//! | [`package`] | a parent and a child that are judged together (child pays for parent) |
//! | `follow` | what a new block or a reorganisation changes |
//! | [`queue`] | the next blocks, and how many bytes each holds |
//! | [`forecast`] | the fee rate that confirms a transaction in time |

pub mod accept;
pub(crate) mod cluster;
mod error;
pub mod estimate;
mod follow;
pub mod forecast;
mod inflow;
pub mod package;
pub mod pool;
pub mod queue;
mod removed;
mod replace;

use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_rpc::events::RemovalReason;

use crate::chain::{Chain, TipChange};
use crate::mempool::estimate::{Estimator, SavedEstimates};
use crate::mempool::inflow::Inflow;
use crate::mempool::pool::Pool;
use crate::mempool::removed::RemovedTransactions;

pub use crate::mempool::error::MempoolError;
pub use crate::mempool::pool::{ChunkView, Entry, Relatives};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Accepted {
    pub txid: Txid,
    pub wtxid: Wtxid,
    pub fee: Amount,
    /// In encoded bytes.
    pub size: usize,
    pub replaced: Vec<Txid>,
    pub evicted: Vec<Txid>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PoolUpdate {
    pub changes: TipChange,
    pub removed: Vec<(Txid, RemovalReason)>,
    /// Transactions of disconnected blocks that are here again.
    pub returned: Vec<Txid>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptTransaction {
    pub time: Timestamp,
    pub followed: Option<Height>,
    pub transaction: Arc<Transaction>,
}

impl KeptTransaction {
    pub fn of(entry: &Entry) -> Self {
        Self { time: entry.time, followed: entry.followed, transaction: entry.transaction.clone() }
    }
}

/// Departed transactions may keep this much memory until new ones arrive: a little more than those of a full block.
const MAX_DEPARTED_BYTES: usize = 8_000_000;

/// The memory that one step frees beyond that: a few hundred ordinary transactions.
const CLEANING_STEP_BYTES: usize = 250_000;

/// The rules for the transactions of a [`Pool`]. Anybody may read the pool through it; nobody else changes it.
#[derive(Debug)]
pub struct Mempool {
    policy: RelayPolicy,
    pool: Pool,
    floor: FeeFloor,
    estimator: Estimator,
    inflow: Inflow,
    removed: RemovedTransactions,
    /// The chain's tip for which everything here is valid.
    tip: BlockHash,
    block_cap: Option<usize>,
}

impl Deref for Mempool {
    type Target = Pool;

    fn deref(&self) -> &Pool {
        &self.pool
    }
}

impl Mempool {
    pub fn new(policy: RelayPolicy, tip: BlockHash) -> Self {
        Self {
            policy,
            pool: Pool::default(),
            floor: FeeFloor::default(),
            estimator: Estimator::default(),
            inflow: Inflow::new(),
            removed: RemovedTransactions::default(),
            tip,
            block_cap: None,
        }
    }

    pub fn policy(&self) -> &RelayPolicy {
        &self.policy
    }

    /// Whether everything here is valid on the chain's tip. It need not be while a long reorganisation is under way.
    pub fn is_in_step(&self, chain: &Chain) -> bool {
        self.tip == chain.tip().hash
    }

    /// Transactions that were replaced, evicted or refused lately. Other miners may have them in their blocks.
    pub fn removed(&self) -> impl Iterator<Item = (&Wtxid, &Arc<Transaction>)> {
        self.removed.iter()
    }

    /// The lowest fee rate accepted now: that of the relay policy, or more if the pool was full lately.
    pub fn min_fee_rate(&self, now: Timestamp) -> FeeRate {
        self.floor.rate(now, self.pool.memory_usage(), self.policy.max_bytes).max(self.policy.min_fee_rate)
    }

    /// Whether [`Mempool::min_fee_rate`] may change by itself.
    pub(crate) fn floor_moves(&self) -> bool {
        self.floor.rate != FeeRate::ZERO
    }

    /// Whether nothing changes here as time passes: no transaction can expire, and no minimum falls.
    pub(crate) fn is_at_rest(&self) -> bool {
        self.pool.is_empty() && !self.floor_moves()
    }

    /// Whether transactions that have left keep too much memory.
    pub(crate) fn needs_cleaning(&self) -> bool {
        self.pool.departed_memory() > MAX_DEPARTED_BYTES
    }

    pub(crate) fn clean_one_step(&mut self) {
        self.pool.clean_up(CLEANING_STEP_BYTES);
    }

    /// The lowest fee rate with which transactions were confirmed in time; `None` if there are too few to tell. A
    /// wallet should pay the rate of [`Mempool::forecast`] instead.
    pub fn estimate(&self, blocks: u32) -> Option<FeeRate> {
        self.estimator.estimate(blocks).map(|rate| rate.max(self.policy.min_fee_rate))
    }

    pub fn save_estimates(&self, genesis: BlockHash) -> SavedEstimates {
        self.estimator.save(genesis)
    }

    /// Continues with the record of an earlier run. What was seen since the start is forgotten.
    pub fn restore_estimates(&mut self, saved: &SavedEstimates) {
        self.estimator = Estimator::restore(saved);
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelayPolicy {
    pub min_fee_rate: FeeRate,
    /// A replacement pays this much on top for its own bytes, as does what comes after an eviction.
    pub incremental_fee_rate: FeeRate,
    /// Memory for all entries, in bytes.
    pub max_bytes: usize,
    /// Most transactions in a cluster: those connected by unconfirmed parents and children. At most 128.
    pub max_cluster_count: usize,
    /// Most encoded bytes in a cluster.
    pub max_cluster_size: usize,
    pub max_replaced: usize,
    /// How long a transaction may wait by the time of the chain, in milliseconds.
    pub expiry_millis: u64,
}

impl Default for RelayPolicy {
    fn default() -> Self {
        Self {
            min_fee_rate: FeeRate::from_notches_per_byte(1),
            incremental_fee_rate: FeeRate::from_notches_per_byte(1),
            max_bytes: 300_000_000,
            max_cluster_count: 64,
            max_cluster_size: 101_000,
            max_replaced: 100,
            expiry_millis: 14 * 24 * 60 * 60 * 1000,
        }
    }
}

/// Time in which the raised minimum halves, in milliseconds. It falls faster if the pool has room again.
const HALF_LIFE_MILLIS: u64 = 12 * 60 * 60 * 1000;

/// A minimum fee rate that rises when the mempool is full, and falls again with time. Without it, a full mempool would
/// accept a transaction, evict it at once, and accept the next one like it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct FeeFloor {
    rate: FeeRate,
    since: Timestamp,
}

impl FeeFloor {
    /// The rate now, in a pool that is filled to `memory` of `max_bytes`.
    pub fn rate(&self, now: Timestamp, memory: usize, max_bytes: usize) -> FeeRate {
        let half_life = match memory {
            few if few < max_bytes / 4 => HALF_LIFE_MILLIS / 4,
            some if some < max_bytes / 2 => HALF_LIFE_MILLIS / 2,
            _ => HALF_LIFE_MILLIS,
        };
        let elapsed = now.millis_since(self.since);
        let halvings = u32::try_from(elapsed / half_life).unwrap_or(u32::MAX);
        let start = self.rate.to_notches_per_kilobyte().checked_shr(halvings).unwrap_or(0);
        // Within a half-life the rate falls in a straight line: integers have the same result on every machine.
        let within = u128::from(elapsed % half_life);
        let half_life = u128::from(half_life);
        let rate = u128::from(start) * (2 * half_life - within) / (2 * half_life);
        FeeRate::from_notches_per_kilobyte(u64::try_from(rate).unwrap_or(u64::MAX))
    }

    /// Raises the minimum to `rate`, unless it is higher now.
    pub fn raise(&mut self, rate: FeeRate, now: Timestamp, memory: usize, max_bytes: usize) {
        let current = self.rate(now, memory, max_bytes);
        *self = Self { rate: rate.max(current), since: now };
    }
}

#[cfg(test)]
mod tests;
