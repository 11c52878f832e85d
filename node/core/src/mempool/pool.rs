//! The transactions of the mempool: found by id, by coin, by lock and by age, and sorted by the fee rates of their
//! chunks. No rules are checked here.
//!
//! No function here goes through all entries. A change touches a few places in each map, and the clusters that it
//! belongs to.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tally_primitives::hash::{LockHash, Txid, Wtxid};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};

use crate::mempool::cluster::{self, Chunk, Cluster, Member, Set, compare_rates};

#[derive(Debug, Clone)]
pub struct Entry {
    pub transaction: Arc<Transaction>,
    pub txid: Txid,
    pub wtxid: Wtxid,
    pub fee: Amount,
    /// In encoded bytes.
    pub size: usize,
    /// The date when it came.
    pub time: Timestamp,
    /// The height of the next block when it was last checked. It is valid in every block from there on, unless a
    /// reorganisation changes its coins. Of two entries, the one with the higher `sequence` never has the lower height.
    pub judged_at: Height,
    /// Counts entries as they come; parents always have a lower number than their children.
    pub sequence: u64,
    /// The tip's height when it came, if the fee estimator follows it.
    pub followed: Option<Height>,
    /// The lowest `sequence` in its cluster.
    pub(crate) cluster: u64,
}

impl Entry {
    pub fn new(
        transaction: Arc<Transaction>,
        ids: (Txid, Wtxid),
        fee: Amount,
        time: Timestamp,
        height: Height,
    ) -> Self {
        let (txid, wtxid) = ids;
        let size = transaction.encoded_size();
        Self { transaction, txid, wtxid, fee, size, time, judged_at: height, sequence: 0, followed: None, cluster: 0 }
    }

    pub fn rate(&self) -> FeeRate {
        FeeRate::of(self.fee, self.size)
    }

    /// Bytes of memory that it takes: its own and those of the transaction, in blocks as the allocator hands them out,
    /// and its places in the pool's maps and clusters. Measured in `tests/pool_memory.rs` and by
    /// `cargo bench -p tally-benches --bench mempool`.
    pub fn memory(&self) -> usize {
        transaction_memory(&self.transaction)
            + block(size_of::<Self>())
            + FIXED_PLACES
            + self.transaction.inputs.len() * in_tree(size_of::<(OutPoint, u64)>())
            + (self.transaction.inputs.len() + self.transaction.outputs.len()) * in_tree(size_of::<(LockPrefix, u64)>())
    }

    /// The locks of the coins that it spends and makes. An input shows the spending policy whose hash is the lock.
    pub fn locks(&self) -> impl Iterator<Item = LockHash> {
        locks_of(&self.transaction)
    }

    pub(crate) fn totals(&self) -> Totals {
        Totals { count: 1, size: self.size, fee: self.fee }
    }

    pub(crate) fn as_member(&self) -> Member {
        Member::new(self.sequence, self.fee, self.size)
    }
}

fn locks_of(transaction: &Transaction) -> impl Iterator<Item = LockHash> {
    let spent = transaction.inputs.iter().map(|input| input.witness.policy.hash());
    spent.chain(transaction.outputs.iter().map(|output| output.lock))
}

/// The first bytes of a lock. Whole locks would make the index more than twice as large.
type LockPrefix = u64;

fn prefix_of(lock: &LockHash) -> LockPrefix {
    lock.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}

#[derive(Debug, Default)]
pub struct Pool {
    entries: BTreeMap<u64, Box<Entry>>,
    by_txid: BTreeMap<Txid, u64>,
    by_wtxid: BTreeMap<Wtxid, u64>,
    pub(super) spenders: BTreeMap<OutPoint, u64>,
    by_lock: BTreeSet<(LockPrefix, u64)>,
    /// Transactions that have left but are still in `by_lock`, so that the relay of a block does not wait for their
    /// removal. [`Pool::clean_up`] removes a few at a time.
    departed: Vec<Departed>,
    departed_memory: usize,
    by_time: BTreeSet<(Timestamp, u64)>,
    /// Clusters with at least two members, by the lowest number in each.
    pub(crate) clusters: BTreeMap<u64, Cluster>,
    /// Those of all clusters, best first.
    pub(crate) chunks: BTreeSet<ChunkKey>,
    memory: usize,
    bytes: usize,
    fees: u64,
    sequence: u64,
    /// Counts entries that came or left.
    pub(crate) changes: u64,
}

#[derive(Debug)]
struct Departed {
    transaction: Arc<Transaction>,
    sequence: u64,
    /// The [`Entry::memory`] that it had.
    memory: usize,
}

/// A chunk's place: the best rate first, of equal ones the oldest cluster, and in it the better chunk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ChunkKey {
    pub(crate) fee: u64,
    pub(crate) cluster: u64,
    pub(crate) size: u32,
    /// The chunk's index in its cluster; [`ALONE`] if the cluster has a single member.
    pub(crate) index: u32,
}

/// The index of a chunk that is a whole cluster. Most are, and so [`Pool`] stores no [`Cluster`] for them.
pub(crate) const ALONE: u32 = u32::MAX;

impl Ord for ChunkKey {
    fn cmp(&self, other: &Self) -> Ordering {
        compare_rates((other.fee, other.size), (self.fee, self.size))
            .then(self.cluster.cmp(&other.cluster))
            .then(self.index.cmp(&other.index))
    }
}

impl PartialOrd for ChunkKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ChunkKey {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for ChunkKey {}

impl ChunkKey {
    fn alone(member: &Member) -> Self {
        Self { fee: member.fee, cluster: member.id, size: member.size, index: ALONE }
    }

    pub(crate) fn rate(&self) -> FeeRate {
        FeeRate::of(Amount::from_notches(self.fee), self.size as usize)
    }
}

impl Pool {
    pub fn get(&self, txid: &Txid) -> Option<&Entry> {
        self.number(txid).and_then(|number| self.entry(number))
    }

    pub fn get_by_wtxid(&self, wtxid: &Wtxid) -> Option<&Entry> {
        self.by_wtxid.get(wtxid).and_then(|number| self.entry(*number))
    }

    pub fn contains(&self, txid: &Txid) -> bool {
        self.by_txid.contains_key(txid)
    }

    /// Whether a transaction with exactly these witnesses is here.
    pub(crate) fn contains_wtxid(&self, wtxid: &Wtxid) -> bool {
        self.by_wtxid.contains_key(wtxid)
    }

    pub fn wtxids(&self) -> impl Iterator<Item = &Wtxid> {
        self.by_wtxid.keys()
    }

    /// All entries, in the order in which they came: parents before children.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.values().map(Box::as_ref)
    }

    /// Entries with a higher `sequence` than this, as they came: so all can be looked at in small steps.
    pub fn entries_after(&self, sequence: u64) -> impl Iterator<Item = &Entry> {
        self.entries.range(sequence.saturating_add(1)..).map(|(_, entry)| entry.as_ref())
    }

    /// The entries that pay to a lock or spend from it, parents before children. It also returns those of a lock with
    /// the same first eight bytes, so the caller must compare the locks.
    pub fn entries_by_lock(&self, lock: &LockHash) -> impl Iterator<Item = &Entry> {
        let prefix = prefix_of(lock);
        self.by_lock.range((prefix, 0)..=(prefix, u64::MAX)).filter_map(|(_, number)| self.entry(*number))
    }

    pub fn oldest(&self) -> Option<&Entry> {
        self.by_time.first().and_then(|(_, number)| self.entry(*number))
    }

    /// The transaction here that spends a coin. Another one that spends it too would be a double spend.
    pub fn spender(&self, outpoint: &OutPoint) -> Option<Txid> {
        self.spenders.get(outpoint).and_then(|number| self.entry(*number)).map(|entry| entry.txid)
    }

    /// An output of a transaction here, spent or not.
    pub fn output(&self, outpoint: &OutPoint) -> Option<Output> {
        self.get(&outpoint.txid)?.transaction.outputs.get(outpoint.index as usize).copied()
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Total size in encoded bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Bytes of memory, as the limit of the relay policy counts them.
    pub fn memory_usage(&self) -> usize {
        self.memory
    }

    pub fn total_fees(&self) -> Amount {
        Amount::from_notches(self.fees)
    }

    /// An entry by its number, which is its [`Entry::sequence`].
    pub(crate) fn entry(&self, number: u64) -> Option<&Entry> {
        self.entries.get(&number).map(Box::as_ref)
    }

    pub(crate) fn number(&self, txid: &Txid) -> Option<u64> {
        self.by_txid.get(txid).copied()
    }

    pub(crate) fn txids(&self, numbers: impl IntoIterator<Item = u64>) -> Vec<Txid> {
        numbers.into_iter().filter_map(|number| self.entry(number)).map(|entry| entry.txid).collect()
    }

    pub(crate) fn spenders_of(&self, txid: Txid) -> BTreeSet<u64> {
        let all = OutPoint { txid, index: 0 }..=OutPoint { txid, index: u32::MAX };
        self.spenders.range(all).map(|(_, number)| *number).collect()
    }

    /// The numbers of a chunk's entries, parents first.
    pub(crate) fn chunk_numbers(&self, key: &ChunkKey) -> Vec<u64> {
        match self.clusters.get(&key.cluster) {
            Some(cluster) => cluster.chunk_members(key.index as usize).iter().map(|member| member.id).collect(),
            None => vec![key.cluster],
        }
    }

    /// The entries whose outputs a transaction spends, as numbers.
    pub(crate) fn parents_of(&self, transaction: &Transaction) -> Vec<u64> {
        let spent = transaction.inputs.iter().map(|input| input.outpoint.txid);
        let mut parents: Vec<u64> = spent.filter_map(|txid| self.number(&txid)).collect();
        parents.sort_unstable();
        parents.dedup();
        parents
    }

    /// Adds an entry. Nothing here may spend its coins or its outputs. An entry that was here before keeps its number.
    pub fn insert(&mut self, mut entry: Entry) {
        // Freeing more than it adds keeps the entries and the departed ones together within the pool's limit.
        let memory = entry.memory();
        self.clean_up(2 * memory);

        if entry.sequence == 0 {
            self.sequence += 1;
            entry.sequence = self.sequence;
        }
        let number = entry.sequence;
        entry.cluster = number;
        let parents = self.parents_of(&entry.transaction);
        self.by_txid.insert(entry.txid, number);
        self.by_wtxid.insert(entry.wtxid, number);
        self.spenders.extend(entry.transaction.inputs.iter().map(|input| (input.outpoint, number)));
        self.by_lock.extend(entry.locks().map(|lock| (prefix_of(&lock), number)));
        self.by_time.insert((entry.time, number));
        self.changes += 1;
        self.memory += memory;
        self.bytes += entry.size;
        self.fees = self.fees.saturating_add(entry.fee.to_notches());
        let member = entry.as_member();
        self.entries.insert(number, Box::new(entry));
        if parents.is_empty() {
            self.chunks.insert(ChunkKey::alone(&member));
            return;
        }
        let numbers = self.clusters_of(&parents);
        let parts: Vec<Vec<Member>> = numbers.into_iter().map(|cluster| self.lift_cluster(cluster)).collect();
        self.put_cluster(&cluster::joined(&parts, member, &parents));
    }

    /// A pool with only the clusters that these transactions spend from or conflict with.
    pub(crate) fn copy_around(&self, transactions: &[Arc<Transaction>]) -> Pool {
        let outpoints = transactions.iter().flat_map(|transaction| &transaction.inputs).map(|input| input.outpoint);
        let touched =
            outpoints.flat_map(|outpoint| [self.number(&outpoint.txid), self.spenders.get(&outpoint).copied()]);
        let clusters = self.clusters_of(&touched.flatten().collect::<Vec<_>>());
        let numbers = self.closure(clusters, |cluster, _| (0..cluster.members.len()).collect());

        let mut copy = Pool { sequence: self.sequence, ..Pool::default() };
        for entry in numbers.into_iter().filter_map(|number| self.entry(number)) {
            copy.insert(entry.clone());
        }
        copy
    }

    pub(crate) fn clusters_of(&self, numbers: &[u64]) -> BTreeSet<u64> {
        numbers.iter().filter_map(|number| self.entry(*number)).map(|entry| entry.cluster).collect()
    }

    /// Removes entries; their descendants stay. Parents come first in the result.
    pub(crate) fn remove_all(&mut self, numbers: impl IntoIterator<Item = u64>) -> Vec<Entry> {
        let mut touched = BTreeSet::new();
        let mut removed = Vec::new();
        for number in numbers {
            let Some(entry) = self.entries.remove(&number) else {
                continue;
            };
            self.forget(&entry);
            if self.clusters.contains_key(&entry.cluster) {
                touched.insert(entry.cluster);
            } else {
                self.chunks.remove(&ChunkKey::alone(&entry.as_member()));
            }
            removed.push(*entry);
        }
        for cluster in touched {
            let members = self.lift_cluster(cluster);
            for group in cluster::apart(&members, |number| self.entries.contains_key(&number)) {
                self.put_cluster(&group);
            }
        }
        removed.sort_unstable_by_key(|entry| entry.sequence);
        removed
    }

    fn forget(&mut self, entry: &Entry) {
        self.changes += 1;
        self.by_txid.remove(&entry.txid);
        self.by_wtxid.remove(&entry.wtxid);
        for input in &entry.transaction.inputs {
            self.spenders.remove(&input.outpoint);
        }
        self.by_time.remove(&(entry.time, entry.sequence));
        self.bytes = self.bytes.saturating_sub(entry.size);
        self.fees = self.fees.saturating_sub(entry.fee.to_notches());

        let memory = entry.memory();
        self.memory = self.memory.saturating_sub(memory);
        self.departed_memory += memory;
        self.departed.push(Departed { transaction: Arc::clone(&entry.transaction), sequence: entry.sequence, memory });
    }

    pub(super) fn departed_memory(&self) -> usize {
        self.departed_memory
    }

    /// Frees departed transactions until their memory adds up to `bytes`, or none is left.
    pub(super) fn clean_up(&mut self, bytes: usize) {
        let goal = self.departed_memory.saturating_sub(bytes);
        while self.departed_memory > goal
            && let Some(Departed { transaction, sequence, memory }) = self.departed.pop()
        {
            self.departed_memory -= memory;
            // An entry that has returned has its old number, and needs its locks.
            if !self.entries.contains_key(&sequence) {
                for lock in locks_of(&transaction) {
                    self.by_lock.remove(&(prefix_of(&lock), sequence));
                }
            }
        }

        if self.departed.is_empty() {
            self.departed.shrink_to_fit();
        }
    }

    /// Removes a cluster, and returns its members. Parents come first.
    fn lift_cluster(&mut self, number: u64) -> Vec<Member> {
        let Some(cluster) = self.clusters.remove(&number) else {
            let member = self.entry(number).map(Entry::as_member);
            if let Some(member) = &member {
                self.chunks.remove(&ChunkKey::alone(member));
            }
            return member.into_iter().collect();
        };
        for key in keys(number, &cluster) {
            self.chunks.remove(&key);
        }
        cluster.members
    }

    /// Adds a cluster. Its members must be sorted by number.
    fn put_cluster(&mut self, members: &[Member]) {
        let Some(number) = members.first().map(|member| member.id) else {
            return;
        };
        for member in members {
            if let Some(entry) = self.entries.get_mut(&member.id) {
                entry.cluster = number;
            }
        }
        if let [alone] = members {
            self.chunks.insert(ChunkKey::alone(alone));
            return;
        }
        let cluster = Cluster::of(members);
        self.chunks.extend(keys(number, &cluster));
        self.clusters.insert(number, cluster);
    }
}

fn keys(number: u64, cluster: &Cluster) -> impl Iterator<Item = ChunkKey> {
    let chunks = (0u32..).zip(&cluster.chunks);
    chunks.map(move |(index, chunk)| ChunkKey { fee: chunk.fee, cluster: number, size: chunk.size, index })
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Totals {
    pub count: usize,
    /// In encoded bytes.
    pub size: usize,
    pub fee: Amount,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relatives {
    /// Transactions whose outputs it spends, in the order in which they came.
    pub parents: Vec<Txid>,
    /// Transactions that spend its outputs, in the order in which they came.
    pub children: Vec<Txid>,
    /// It and all its ancestors.
    pub ancestors: Totals,
    /// It and all its descendants.
    pub descendants: Totals,
    /// The transactions that are best mined together with it, itself included.
    pub chunk: Totals,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChunkView {
    /// Its transactions, parents before children.
    pub txids: Vec<Txid>,
    pub totals: Totals,
}

impl Pool {
    pub fn relatives(&self, txid: &Txid) -> Option<Relatives> {
        let entry = self.get(txid)?;
        let parents = self.txids(self.parents_of(&entry.transaction));
        let children = self.txids(self.spenders_of(*txid));
        let Some((cluster, place)) = self.position(entry) else {
            let own = entry.totals();
            return Some(Relatives { parents, children, ancestors: own, descendants: own, chunk: own });
        };
        let totals = |set: Set| {
            let (fee, size) = cluster.total(set);
            Totals { count: set.len(), size, fee: Amount::from_notches(fee) }
        };
        let ancestors = cluster.ancestors().get(place).copied().unwrap_or_default();
        let chunk = cluster.chunks.iter().find(|chunk| place < chunk.end)?;
        Some(Relatives {
            parents,
            children,
            ancestors: totals(ancestors),
            descendants: totals(cluster.descendants(Set::one(place))),
            chunk: totals((chunk.start..chunk.end).collect()),
        })
    }

    /// The cluster of a transaction, in the order in which it would be mined: chunks, best first.
    pub fn cluster(&self, txid: &Txid) -> Option<Vec<ChunkView>> {
        let entry = self.get(txid)?;
        let Some((cluster, _)) = self.position(entry) else {
            return Some(vec![ChunkView { txids: vec![*txid], totals: entry.totals() }]);
        };
        let view = |(index, chunk): (usize, &Chunk)| {
            let members = cluster.chunk_members(index);
            let totals =
                Totals { count: members.len(), size: chunk.size as usize, fee: Amount::from_notches(chunk.fee) };
            ChunkView { txids: self.txids(members.iter().map(|member| member.id)), totals }
        };
        Some(cluster.chunks.iter().enumerate().map(view).collect())
    }

    /// Unconfirmed transactions that this one depends on, in the order in which they came.
    pub fn ancestors(&self, txid: &Txid) -> Vec<Txid> {
        let all = self.with_ancestors(self.number(txid));
        self.txids(all).into_iter().filter(|other| other != txid).collect()
    }

    /// Transactions that depend on this one, in the order in which they came.
    pub fn descendants(&self, txid: &Txid) -> Vec<Txid> {
        let all = self.with_descendants(self.number(txid));
        self.txids(all).into_iter().filter(|other| other != txid).collect()
    }

    pub(crate) fn with_descendants(&self, from: impl IntoIterator<Item = u64>) -> BTreeSet<u64> {
        self.closure(from, |cluster, place| cluster.descendants(Set::one(place)))
    }

    pub(crate) fn with_ancestors(&self, from: impl IntoIterator<Item = u64>) -> BTreeSet<u64> {
        self.closure(from, |cluster, place| cluster.ancestors().get(place).copied().unwrap_or_default())
    }

    fn closure(&self, from: impl IntoIterator<Item = u64>, reach: impl Fn(&Cluster, usize) -> Set) -> BTreeSet<u64> {
        let mut found = BTreeSet::new();
        for entry in from.into_iter().filter_map(|number| self.entry(number)) {
            match self.position(entry) {
                Some((cluster, place)) => {
                    found.extend(reach(cluster, place).iter().map(|place| cluster.members[place].id));
                }
                None => {
                    found.insert(entry.sequence);
                }
            }
        }
        found
    }

    /// An entry's cluster and its place there; `None` if it has no relatives.
    fn position(&self, entry: &Entry) -> Option<(&Cluster, usize)> {
        let cluster = self.clusters.get(&entry.cluster)?;
        Some((cluster, cluster.place(entry.sequence)?))
    }
}

/// Bytes of an entry in the maps that have every entry once, and as a member of a cluster.
const FIXED_PLACES: usize = in_tree(size_of::<(u64, usize)>())
    + 2 * in_tree(size_of::<(Txid, u64)>())
    + in_tree(size_of::<(Timestamp, u64)>())
    + in_tree(size_of::<[u64; 3]>())
    + size_of::<Member>();

/// Bytes that an item of this size takes in a B-tree. Nodes have room for 11 items, and are two thirds full on average.
/// The nodes above the leaves add a twelfth, and every node has a head.
const fn in_tree(item: usize) -> usize {
    item * 8 / 5 + 4
}

/// Bytes that the allocator needs for a block: with a word more, in steps of 16, at least 32 (as in the C library).
const fn block(asked: usize) -> usize {
    match asked {
        0 => 0,
        1..=24 => 32,
        _ => (asked + 8).next_multiple_of(16),
    }
}

fn transaction_memory(transaction: &Transaction) -> usize {
    let of_witness = |input: &Input| {
        let witness = &input.witness;
        policy_memory(&witness.policy)
            + block(witness.signatures.capacity() * 64)
            + block(witness.preimages.capacity() * 32)
    };
    let counts = 2 * size_of::<usize>();
    block(counts + size_of::<Transaction>())
        + block(transaction.inputs.capacity() * size_of::<Input>())
        + transaction.inputs.iter().map(of_witness).sum::<usize>()
        + block(transaction.outputs.capacity() * size_of::<Output>())
        + block(transaction.memo.capacity())
}

/// Bytes that a policy has on the heap. This cannot recurse far: the checks allow a depth of four.
fn policy_memory(policy: &SpendingPolicy) -> usize {
    match policy {
        SpendingPolicy::Threshold { of, .. } => {
            block(of.capacity() * size_of::<SpendingPolicy>()) + of.iter().map(policy_memory).sum::<usize>()
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests;
