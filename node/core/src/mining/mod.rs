//! Block templates: what a miner needs to know to make the next block, and which transactions are in it.

pub(crate) mod clock;
mod repeatable;

use std::collections::{BTreeMap, BTreeSet};
use std::iter;
use std::sync::Arc;

use tally_consensus::subsidy::subsidy;
use tally_primitives::block::{Block, Header};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, Wtxid};
use tally_primitives::merkle;
use tally_primitives::pow::{CompactTarget, Target};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

use crate::chain::Chain;
use crate::input::WallClock;
use crate::mempool::cluster::{Cluster, Set, compare_rates};
use crate::mempool::pool::{ALONE, ChunkKey, Pool};
use crate::mempool::{Entry, Mempool};

pub use crate::mempool::queue::RESERVED_SIZE;

/// A block without its coinbase and its proof of work.
#[derive(Debug, Clone)]
pub struct BlockTemplate {
    /// The version, with the signals of a miner that is ready for new rules. The bits that miners may roll are zero.
    pub version: u32,
    pub prev_block: BlockHash,
    pub height: Height,
    pub bits: CompactTarget,
    pub target: Target,
    /// The lowest time allowed, in seconds since the Unix epoch.
    pub min_time: u32,
    /// The time when the template was made, but not less than `min_time`.
    pub current_time: u32,
    /// The node's clock. A header that is too far ahead of it is refused.
    pub clock: WallClock,
    /// What the coinbase may pay out: subsidy and fees.
    pub coinbase_value: Amount,
    /// What the coinbase says about the filters below it, once that rule is active.
    pub filter_commitment: Option<FilterCommitment>,
    pub transactions: Vec<Entry>,
}

impl BlockTemplate {
    /// The block on top of the chain's tip that pays most, within the mempool's [cap](Mempool::block_cap).
    ///
    /// It has only a coinbase while a long reorganisation is under way, since the mempool's transactions were checked
    /// for another tip.
    pub fn build(chain: &Chain, mempool: &Mempool, now: Timestamp) -> Self {
        let tip = chain.tip();
        let height = tip.height.next();
        let bits = chain.next_bits();
        let transactions = match mempool.is_in_step(chain) {
            true => select(mempool, mempool.next_block_room()),
            false => Vec::new(),
        };
        let fees = transactions.iter().map(|transaction| transaction.fee);
        let subsidy = subsidy(chain.params(), height);
        let min_time = tip.median_time_past.saturating_add(1);
        Self {
            version: chain.signalling_version(),
            prev_block: tip.hash,
            height,
            bits,
            target: bits.to_target().unwrap_or_else(|_| chain.params().target_limit()),
            min_time,
            clock: chain.clock(),
            current_time: chain.date(now).as_seconds().max(min_time),
            // Fees are parts of coins that exist, so the sum stays far from overflowing.
            coinbase_value: Amount::checked_sum(fees.chain([subsidy])).unwrap_or(subsidy),
            // A coinbase need not have one. If the store fails, the chain reports it.
            filter_commitment: chain.filter_commitment_above(chain.tip_id()).ok().flatten(),
            transactions,
        }
    }

    pub fn fees(&self) -> Amount {
        let fees = self.transactions.iter().map(|transaction| transaction.fee);
        Amount::checked_sum(fees).unwrap_or_default()
    }

    /// A coinbase that pays everything to one lock; `extra` follows the height in its memo.
    pub fn coinbase(&self, payout: LockHash, extra: &[u8]) -> Transaction {
        let reward = Output { value: self.coinbase_value, lock: payout };
        let commitment = self.filter_commitment.map(FilterCommitment::output);
        Transaction::coinbase(self.height, extra, iter::once(reward).chain(commitment).collect())
    }

    pub fn block(&self, payout: LockHash, extra: &[u8]) -> Block {
        self.block_with(self.coinbase(payout, extra))
    }

    pub fn block_with(&self, coinbase: Transaction) -> Block {
        let rest = self.transactions.iter();
        let leaves: Vec<Wtxid> = iter::once(coinbase.wtxid()).chain(rest.clone().map(|entry| entry.wtxid)).collect();
        let rest = rest.map(|entry| Transaction::clone(&entry.transaction));
        Block { header: self.header(merkle::root(&leaves)), transactions: iter::once(coinbase).chain(rest).collect() }
    }

    /// A header without proof of work.
    pub fn header(&self, merkle_root: MerkleRoot) -> Header {
        let (version, prev_block, time, bits) = (self.version, self.prev_block, self.current_time, self.bits);
        Header { version, prev_block, merkle_root, time, bits, nonce: 0 }
    }
}

/// The last template of a node. All its miners ask at the same moment, when the tip has changed, and one template serves them.
#[derive(Debug, Default)]
pub struct TemplateCache(Option<(Origin, Arc<BlockTemplate>)>);

/// Everything that a template depends on.
#[derive(Debug, PartialEq)]
struct Origin {
    tip: BlockHash,
    /// The changes of the mempool, if it is in step with the chain.
    changes: Option<u64>,
    block_room: usize,
    clock: WallClock,
    second: u32,
}

impl TemplateCache {
    /// Calls `build` only if it would return another template than last time.
    pub fn get(
        &mut self,
        chain: &Chain,
        mempool: &Mempool,
        now: Timestamp,
        build: impl FnOnce() -> BlockTemplate,
    ) -> Arc<BlockTemplate> {
        let changes = mempool.is_in_step(chain).then_some(mempool.changes);
        let origin = Origin {
            tip: chain.tip().hash,
            changes,
            block_room: mempool.block_room(),
            clock: chain.clock(),
            second: chain.date(now).as_seconds(),
        };
        self.0.take_if(|(last, _)| *last != origin);
        Arc::clone(&self.0.get_or_insert_with(|| (origin, Arc::new(build()))).1)
    }
}

/// Chooses transactions with at most `room` bytes, parents before children.
///
/// The pool keeps the chunks of all clusters sorted by fee rate. So the block is filled with the best chunks until
/// there is no room, which takes no longer in a large pool than in a small one. If the last chunk fills the room
/// exactly, no other choice pays more.
///
/// Usually the last chunk does not fit. Then its cluster is *opened*: the rest of it is offered in smaller *packages*,
/// each a transaction with the ancestors that it needs.
///
/// Chunks are better than packages alone where several children pay for a parent together, but near the end of the room
/// either may be lucky. So if there was such a chunk, the block is filled with packages alone too, and the better
/// result is used.
fn select(pool: &Pool, room: usize) -> Vec<Entry> {
    let mut best = Selection::fill(pool, room, false);
    if best.is_tight && !best.has_met_packages_alone {
        let by_packages = Selection::fill(pool, room, true);
        if by_packages.fees > best.fees {
            best = by_packages;
        }
    }
    best.chosen.into_iter().filter_map(|number| pool.entry(number)).cloned().collect()
}

struct Selection<'a> {
    pool: &'a Pool,
    /// Whether all chunks are split into packages, and not only those that do not fit.
    packages_alone: bool,
    room: usize,
    chosen: Vec<u64>,
    fees: u64,
    opened: BTreeMap<u64, OpenedCluster<'a>>,
    misfits: usize,
    /// The best package of each opened cluster.
    packages: BTreeSet<ChunkKey>,
    /// Whether anything did not fit.
    is_tight: bool,
    has_met_packages_alone: bool,
}

/// In a block that is nearly full, the search ends after this many packages in a row that do not fit.
const MAX_FAILURES: usize = 1_000;
/// With more room than this, the search goes on: large transactions that do not fit must not keep small ones out.
const NEARLY_FULL: usize = 4_000;
/// Most clusters that are opened because a chunk does not fit: each takes time, and few are needed.
const MAX_MISFITS: usize = 1_000;
/// No transaction has fewer bytes: version, lists, one input with the shortest policy, one output.
const LEAST_SIZE: usize = 128;

impl<'a> Selection<'a> {
    fn fill(pool: &'a Pool, room: usize, packages_alone: bool) -> Self {
        let mut selection = Self {
            pool,
            packages_alone,
            room,
            chosen: Vec::new(),
            fees: 0,
            opened: BTreeMap::new(),
            misfits: 0,
            packages: BTreeSet::new(),
            is_tight: false,
            has_met_packages_alone: true,
        };
        selection.run();
        selection
    }

    fn run(&mut self) {
        let mut chunks = self.pool.chunks.iter().peekable();
        let mut failures = 0;
        while failures <= MAX_FAILURES || self.room >= NEARLY_FULL {
            if self.room < LEAST_SIZE {
                self.is_tight = true;
                return;
            }
            while chunks.next_if(|key| self.opened.contains_key(&key.cluster)).is_some() {}
            let package = self.packages.first().copied();
            let fits = match (chunks.peek().copied(), package) {
                (Some(chunk), package) if package.is_none_or(|package| *chunk < package) => {
                    chunks.next();
                    self.take_chunk(chunk)
                }
                (_, Some(package)) => self.take_package(package),
                (_, None) => return,
            };
            failures = if fits { 0 } else { failures + 1 };
        }
    }

    /// Adds a chunk to the block, or opens its cluster. False if it does not fit.
    fn take_chunk(&mut self, key: &ChunkKey) -> bool {
        let fits = key.size as usize <= self.room;
        self.is_tight |= !fits;
        if key.index == ALONE {
            if fits {
                self.take([key.cluster], key.fee, key.size as usize);
            }
            return fits;
        }
        if self.misfits == MAX_MISFITS && (!fits || key.index > 0) {
            // Skipped, with all chunks that depend on it.
            return false;
        }
        self.misfits += usize::from(!fits);
        let Some(cluster) = self.pool.clusters.get(&key.cluster) else {
            return false;
        };
        let index = key.index as usize;
        let is_package = cluster.chunks.get(index).is_some_and(|chunk| chunk.is_package);
        self.has_met_packages_alone &= is_package;
        if !fits || (self.packages_alone && !is_package) {
            self.open(key, cluster);
        } else {
            self.take(cluster.chunk_members(index).iter().map(|member| member.id), key.fee, key.size as usize);
        }
        fits
    }

    fn take(&mut self, numbers: impl IntoIterator<Item = u64>, fee: u64, size: usize) {
        self.chosen.extend(numbers);
        self.fees = self.fees.saturating_add(fee);
        self.room = self.room.saturating_sub(size);
    }

    /// Offers the cluster in packages, from this chunk on.
    fn open(&mut self, chunk: &ChunkKey, cluster: &'a Cluster) {
        let start = cluster.chunks.get(chunk.index as usize).map_or(0, |chunk| chunk.start);
        if cluster.members[start..].iter().all(|member| member.size as usize > self.room) {
            // None of it fits, now or later.
            return;
        }
        let opened = OpenedCluster::new(cluster, Set::below(cluster.members.len()) - Set::below(start));
        self.packages.extend(opened.best(chunk.cluster, self.room));
        self.opened.insert(chunk.cluster, opened);
    }

    /// Adds a package of an opened cluster to the block, and finds the next one. False if it does not fit any more.
    fn take_package(&mut self, key: ChunkKey) -> bool {
        self.packages.remove(&key);
        let Some(opened) = self.opened.get_mut(&key.cluster) else {
            return false;
        };
        let place = key.index as usize;
        let (fee, size) = opened.packages.get(place).copied().unwrap_or((0, usize::MAX));
        let fits = size <= self.room;
        self.is_tight |= !fits;
        if fits {
            let numbers = opened.take(place);
            self.take(numbers, fee, size);
        }
        let next = self.opened.get(&key.cluster).and_then(|opened| opened.best(key.cluster, self.room));
        self.packages.extend(next);
        fits
    }
}

struct OpenedCluster<'a> {
    cluster: &'a Cluster,
    ancestors: Vec<Set>,
    /// Members that are not in the block yet.
    left: Set,
    /// For each member, the fee and size of its package: the member and its ancestors, as far as they are left.
    packages: Vec<(u64, usize)>,
}

impl<'a> OpenedCluster<'a> {
    fn new(cluster: &'a Cluster, left: Set) -> Self {
        let ancestors = cluster.ancestors();
        let packages = ancestors.iter().map(|set| cluster.total(*set & left)).collect();
        Self { cluster, ancestors, left, packages }
    }

    /// The best package that fits, by the rate of the whole package or of the transaction itself, whichever is lower.
    fn best(&self, cluster: u64, room: usize) -> Option<ChunkKey> {
        let fitting = self.left.iter().filter(|place| self.packages[*place].1 <= room);
        let key = |place: usize| {
            let (own, package) = (self.cluster.members[place], self.packages[place]);
            let package = (package.0, u32::try_from(package.1).unwrap_or(u32::MAX));
            let (fee, size) =
                if compare_rates((own.fee, own.size), package).is_lt() { (own.fee, own.size) } else { package };
            ChunkKey { fee, size, cluster, index: u32::try_from(place).unwrap_or(u32::MAX) }
        };
        fitting.map(key).min()
    }

    /// Removes a member with its ancestors, and returns their numbers, parents first.
    fn take(&mut self, place: usize) -> Vec<u64> {
        let taken = self.ancestors[place] & self.left;
        self.left = self.left - taken;
        for other in self.left.iter() {
            let (fee, size) = self.cluster.total(self.ancestors[other] & taken);
            let package = &mut self.packages[other];
            *package = (package.0.saturating_sub(fee), package.1.saturating_sub(size));
        }
        taken.iter().map(|place| self.cluster.members[place].id).collect()
    }
}

#[cfg(test)]
mod tests;
