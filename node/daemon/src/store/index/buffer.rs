//! The changes that wait for the next flush, and the limit of their memory.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Instant;

use tally_node_core::chain::coins::CoinFigures;
use tally_node_core::chain::ids::IdMap;
use tally_node_core::chain::store::{ChangeSet, CoinChange, IndexRecord, MAX_COIN_OPERATIONS};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint};

use crate::store::flat::{Kind, Place, Position};

/// Memory of a coin's change in bytes, including its share of the map's empty places.
const COIN_BYTES: usize = 107;
/// Memory of a transaction's ids, and of its rows during a flush.
const TRANSACTION_BYTES: usize = 300;
/// Memory of a header, of a block's move, or of a record's place, with its rows.
const RECORD_BYTES: usize = 400;

pub(in crate::store) type Appended = ((Kind, BlockHash), Place);

/// What has happened to a coin since the last flush. (A [`CoinChange`] takes half as much memory again.)
#[derive(Clone, Copy)]
pub(in crate::store) enum Change {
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
pub(in crate::store) struct Move {
    pub hash: BlockHash,
    pub is_connected: bool,
    /// Empty if the chain has not passed them on.
    pub txids: Vec<Txid>,
}

#[derive(Default)]
pub(in crate::store) struct Buffer {
    pub coins: IdMap<OutPoint, Change>,
    /// Places of new records in the flat files.
    pub places: HashMap<(Kind, BlockHash), Place>,
    log: Log,
    pub tip: Option<BlockHash>,
    pub stats: Option<CoinFigures>,
    /// The ends of the files of blocks and undo data after these changes.
    pub ends: (Position, Position),
    /// When the first change came; `None` while the buffer is empty.
    pub since: Option<Instant>,
}

/// The part of a buffer that only the flush reads.
#[derive(Default)]
pub(in crate::store) struct Log {
    pub headers: Vec<IndexRecord>,
    pub moves: Vec<Move>,
    /// The transactions of `moves`. Large ones count several times, as if each changed four coins.
    pub transactions: usize,
}

impl Buffer {
    pub fn bytes(&self) -> usize {
        self.coins.len() * COIN_BYTES + self.log_bytes()
    }

    fn log_bytes(&self) -> usize {
        let records = self.log.headers.len() + self.log.moves.len() + self.places.len();
        self.log.transactions * TRANSACTION_BYTES + records * RECORD_BYTES
    }

    pub fn writes(&self) -> usize {
        self.coins.len() * 2 + self.log.transactions * 5 + self.log.headers.len()
    }

    /// Whether the buffer must be flushed before the next change set. Half of `cache_bytes` is for the coins of the two
    /// buffers, and half for the rows of one flush.
    pub fn is_full(&self, cache_bytes: usize) -> bool {
        let max_coins = cache_bytes / 4 / COIN_BYTES;

        // A map that has no room doubles. One block with very many outputs may have made it do so.
        let capacity = self.coins.capacity();
        let has_room = self.coins.len() + MAX_COIN_OPERATIONS.min(capacity / 4) <= capacity;
        let takes_more_coins = (has_room || 2 * capacity <= max_coins) && self.coins.len() <= max_coins;

        self.since.is_some() && (!takes_more_coins || self.log_bytes() > cache_bytes / 2)
    }

    pub fn add(&mut self, changes: &ChangeSet, places: Vec<Appended>, ends: (Position, Position)) {
        for (outpoint, change) in changes.coins.iter() {
            self.add_coin(*outpoint, change);
        }
        self.places.extend(places);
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

/// What readers search before the index.
#[derive(Default)]
pub(in crate::store) struct Buffers {
    pub current: Buffer,
    /// That of the last flush. When it is in the index, it still saves reads of young coins, which are spent most.
    flushed: Option<Arc<Buffer>>,
    /// Whether the index still lacks the changes of `flushed`.
    is_flushing: bool,
}

impl Buffers {
    /// Takes the current buffer for a flush, if it has changes. Readers still find them here.
    pub fn take(&mut self) -> Option<(Arc<Buffer>, Log)> {
        self.current.since?;

        let next = self.flushed.take().and_then(Arc::into_inner).map(Buffer::emptied).unwrap_or_default();
        let mut buffer = std::mem::replace(&mut self.current, next);
        let log = std::mem::take(&mut buffer.log);
        let buffer = Arc::new(buffer);
        self.flushed = Some(Arc::clone(&buffer));
        self.is_flushing = true;
        Some((buffer, log))
    }

    /// Notes that the index has the changes from [`Buffers::take`].
    pub fn finish_flush(&mut self) {
        self.is_flushing = false;
    }

    /// The answer of the latest changes that have one.
    pub fn find<T>(&self, answer: impl Fn(&Buffer) -> Option<T>) -> Option<T> {
        answer(&self.current).or_else(|| self.flushed.as_deref().and_then(answer))
    }

    pub fn tip(&self) -> Option<BlockHash> {
        self.find(|buffer| buffer.tip)
    }

    pub fn stats(&self) -> Option<CoinFigures> {
        self.find(|buffer| buffer.stats.clone())
    }

    /// The place of a record that is not in the index yet. After the flush only the index can answer, because pruning
    /// removes places there.
    pub fn place(&self, kind: Kind, hash: &BlockHash) -> Option<Place> {
        let place_in = |buffer: &Buffer| buffer.places.get(&(kind, *hash)).copied();
        if self.is_flushing { self.find(place_in) } else { place_in(&self.current) }
    }
}

#[cfg(test)]
mod tests;
