//! The changes that wait for the next flush, and the limit of their memory.
//!
//! A kill loses them. The flat files have their blocks, so the next start connects those again. Headers without a block
//! come from the peers again.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tally_node_core::chain::ids::IdMap;
use tally_node_core::chain::store::{ChangeSet, CoinChange, CoinFigures, CoinStats, IndexRecord, MAX_COIN_OPERATIONS};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};

use super::records::Meta;
use crate::flat::{Ends, Place, PlacedRecord, RecordId};

/// Memory of a coin's change in bytes, including its share of the map's empty places.
const COIN_BYTES: usize = 107;
/// Memory of a transaction's ids, and of its rows during a flush.
const TRANSACTION_BYTES: usize = 300;
/// Memory of a header, of a block's move, or of a record's place, with its rows.
const RECORD_BYTES: usize = 400;

/// What readers search before the index.
pub struct WriteBuffer {
    buffers: Mutex<Buffers>,
    /// Maximum memory in bytes.
    cache_bytes: usize,
    /// What the engine takes in one transaction.
    max_writes: usize,
}

/// The state of a buffer that has changes.
pub struct Usage {
    pub age: Duration,
    pub bytes: usize,
    pub is_full: bool,
}

/// The changes that one flush writes.
pub struct Flushing {
    pub changes: Arc<Buffer>,
    pub log: Log,
}

impl WriteBuffer {
    pub fn new(cache_bytes: u64, max_writes: usize) -> Self {
        let cache_bytes = usize::try_from(cache_bytes).unwrap_or(usize::MAX);
        Self { buffers: Mutex::default(), cache_bytes, max_writes }
    }

    /// `ends` are those of the flat files after `appended`.
    pub fn add(&self, changes: &ChangeSet, appended: &[PlacedRecord], ends: Ends) {
        lock(&self.buffers).current.add(changes, appended, ends);
    }

    /// `None` if nothing waits for the next flush.
    pub fn usage(&self) -> Option<Usage> {
        let current = &lock(&self.buffers).current;
        Some(Usage {
            age: current.since?.elapsed(),
            bytes: current.bytes(),
            is_full: current.is_full(self.cache_bytes) || current.writes() >= self.max_writes,
        })
    }

    /// Takes the changes for a flush, if there are any. Readers still find them here.
    pub fn begin_flush(&self) -> Option<Flushing> {
        lock(&self.buffers).take()
    }

    /// Notes that the index has the changes from [`WriteBuffer::begin_flush`].
    pub fn finish_flush(&self) {
        lock(&self.buffers).is_flushing = false;
    }

    pub fn tip(&self) -> Option<BlockHash> {
        lock(&self.buffers).find(|buffer| buffer.tip)
    }

    /// For each outpoint its latest change, or `None` if the index must answer.
    pub fn changes_at(&self, outpoints: &[OutPoint]) -> Vec<Option<Change>> {
        let buffers = lock(&self.buffers);
        outpoints.iter().map(|outpoint| buffers.find(|buffer| buffer.coins.get(outpoint).copied())).collect()
    }

    /// The place of a record that is not in the index yet. After the flush only the index can answer, because pruning
    /// removes places there.
    pub fn place(&self, record: RecordId) -> Option<Place> {
        let buffers = lock(&self.buffers);
        if buffers.is_flushing { buffers.find(|buffer| buffer.place(record)) } else { buffers.current.place(record) }
    }

    /// Computes the figures of the UTXO set, which frees the change sets that they follow from.
    pub fn compute_stats(&self) -> Option<CoinStats> {
        let figures = lock(&self.buffers).find(|buffer| buffer.stats.clone());

        // Hashing takes long, so the lock is released first.
        figures.map(|figures| figures.get())
    }
}

#[derive(Default)]
struct Buffers {
    current: Buffer,
    /// That of the last flush. When it is in the index, it still saves reads of young coins, which are spent most.
    flushed: Option<Arc<Buffer>>,
    /// Whether the index still lacks the changes of `flushed`.
    is_flushing: bool,
}

impl Buffers {
    fn take(&mut self) -> Option<Flushing> {
        self.current.since?;

        let next = self.flushed.take().and_then(Arc::into_inner).map(Buffer::emptied).unwrap_or_default();
        let mut buffer = std::mem::replace(&mut self.current, next);
        let log = std::mem::take(&mut buffer.log);
        let changes = Arc::new(buffer);

        self.flushed = Some(Arc::clone(&changes));
        self.is_flushing = true;
        Some(Flushing { changes, log })
    }

    /// The answer of the latest changes that have one.
    fn find<T>(&self, answer: impl Fn(&Buffer) -> Option<T>) -> Option<T> {
        answer(&self.current).or_else(|| self.flushed.as_deref().and_then(answer))
    }
}

/// What has happened to a coin since the last flush. (A [`CoinChange`] takes half as much memory again.)
#[derive(Clone, Copy)]
pub enum Change {
    Made(Coin),
    Spent(Coin),
    /// A reorganisation has confirmed the same transaction at another height.
    Moved(Coin),
}

impl Change {
    fn of(change: &CoinChange) -> Option<Self> {
        match (change.before, change.now) {
            (None, Some(coin)) => Some(Self::Made(coin)),
            (Some(coin), None) => Some(Self::Spent(coin)),
            (Some(_), Some(coin)) => Some(Self::Moved(coin)),
            (None, None) => None,
        }
    }

    pub fn now(self) -> Option<Coin> {
        match self {
            Self::Made(coin) | Self::Moved(coin) => Some(coin),
            Self::Spent(_) => None,
        }
    }

    /// This change and then another one. `None` if they cancel each other out.
    fn then(self, next: Self) -> Option<Self> {
        match (self, next) {
            (Self::Made(_), Self::Spent(_)) => None,
            (Self::Made(_), Self::Moved(coin)) => Some(Self::Made(coin)),
            (Self::Spent(_), Self::Made(coin)) => Some(Self::Moved(coin)),
            (_, next) => Some(next),
        }
    }
}

/// A block that joined the active chain or left it. The flush reads it and its undo data from the flat files: kept
/// here, they would take as much memory as their rows.
pub struct Move {
    pub hash: BlockHash,
    pub is_connected: bool,
    /// Empty if the chain has not passed them on.
    pub txids: Vec<Txid>,
}

/// The changes between two flushes.
#[derive(Default)]
pub struct Buffer {
    pub coins: IdMap<OutPoint, Change>,
    /// Places of new records in the flat files.
    pub places: HashMap<RecordId, Place>,
    log: Log,
    tip: Option<BlockHash>,
    stats: Option<CoinFigures>,
    /// The ends of the files of blocks and undo data after these changes.
    ends: Ends,
    /// When the first change came; `None` while the buffer is empty.
    since: Option<Instant>,
}

/// The part of a buffer that only the flush reads.
#[derive(Default)]
pub struct Log {
    pub headers: Vec<IndexRecord>,
    pub moves: Vec<Move>,
    /// The transactions of `moves`. Large ones count several times, as if each changed four coins.
    pub transactions: usize,
}

impl Buffer {
    /// The description of the index after these changes.
    pub fn update(&self, before: Meta) -> Meta {
        let mut meta = before.with_ends(self.ends);
        if self.tip.is_some() {
            meta.tip = self.tip;
            meta.stats = self.stats.as_ref().map_or(meta.stats, CoinFigures::get);
        }
        meta
    }

    fn place(&self, record: RecordId) -> Option<Place> {
        self.places.get(&record).copied()
    }

    fn bytes(&self) -> usize {
        self.coins.len() * COIN_BYTES + self.log_bytes()
    }

    fn log_bytes(&self) -> usize {
        let records = self.log.headers.len() + self.log.moves.len() + self.places.len();
        self.log.transactions * TRANSACTION_BYTES + records * RECORD_BYTES
    }

    fn writes(&self) -> usize {
        self.coins.len() * 2 + self.log.transactions * 5 + self.log.headers.len()
    }

    /// Whether the buffer must be flushed before the next change set. Half of `cache_bytes` is for the coins of the two
    /// buffers, and half for the rows of one flush.
    fn is_full(&self, cache_bytes: usize) -> bool {
        let max_coins = cache_bytes / 4 / COIN_BYTES;

        // A map that has no room doubles. One block with very many outputs may have made it do so.
        let capacity = self.coins.capacity();
        let has_room = self.coins.len() + MAX_COIN_OPERATIONS.min(capacity / 4) <= capacity;
        let takes_more_coins = (has_room || 2 * capacity <= max_coins) && self.coins.len() <= max_coins;

        self.since.is_some() && (!takes_more_coins || self.log_bytes() > cache_bytes / 2)
    }

    fn add(&mut self, changes: &ChangeSet, appended: &[PlacedRecord], ends: Ends) {
        for (outpoint, change) in changes.coins.iter() {
            self.add_coin(*outpoint, change);
        }
        self.places.extend(appended.iter().map(|appended| (appended.record, appended.place)));
        self.log.add(changes);

        if changes.tip.is_some() {
            self.tip = changes.tip;
            self.stats = changes.stats.clone();
        }
        self.ends = ends;
        self.since.get_or_insert_with(Instant::now);
    }

    /// An empty buffer. It keeps the memory of this one's map, unless most of that was unused.
    fn emptied(mut self) -> Self {
        if self.coins.len() < self.coins.capacity() / 2 {
            return Self::default();
        }

        self.coins.clear();
        Self { coins: self.coins, ..Self::default() }
    }

    fn add_coin(&mut self, outpoint: OutPoint, change: &CoinChange) {
        let Some(change) = Change::of(change) else {
            return;
        };
        match self.coins.entry(outpoint) {
            Entry::Vacant(vacant) => {
                vacant.insert(change);
            }
            Entry::Occupied(mut known) => match known.get().then(change) {
                Some(both) => {
                    known.insert(both);
                }
                None => {
                    known.remove();
                }
            },
        }
    }
}

impl Log {
    fn add(&mut self, changes: &ChangeSet) {
        let ids: &HashMap<_, _> = &changes.ids.iter().cloned().collect();
        let txids = move |hash: &BlockHash| ids.get(hash).map(|ids| ids.txids.clone()).unwrap_or_default();
        let moves = |is_connected| move |hash: &BlockHash| Move { hash: *hash, is_connected, txids: txids(hash) };
        self.moves.extend(changes.disconnected.iter().map(moves(false)));
        self.moves.extend(changes.connected.iter().map(moves(true)));

        // Disconnected blocks come without ids.
        let with_ids: usize = changes.ids.iter().map(|(_, ids)| ids.txids.len()).sum();
        self.transactions += with_ids.max(changes.coins.len() / 4);
        self.headers.extend_from_slice(&changes.index);
    }
}

#[cfg(test)]
mod tests;
