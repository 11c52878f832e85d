//! What the chain asks of a store, and what it hands out to be stored.
//!
//! The chain reads through [`ChainStore`]. It never writes: changes leave as [`ChangeSet`]s, and the driver applies
//! each of them as a whole. So the chain runs on any store: on files and a database in the daemon, in memory in tests
//! and in the simulator.

pub mod memory;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use rayon::iter::ParallelIterator;
use rayon::slice::ParallelSlice;
use serde::{Deserialize, Serialize};
use tally_primitives::block::{Block, Header};
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height};

use crate::chain::coins::{CoinFigures, CoinSetHash};
use crate::chain::filters::FilterRecord;
use crate::chain::ids::{BlockIds, IdMap};
use crate::chain::index::{BlockIndex, EntryId};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("the store could not {action}: {reason}")]
    Io {
        /// A verb and its object: "read coin …".
        action: String,
        reason: String,
    },
    /// A record was read, and it is not what was written.
    #[error("the store is damaged: {what}")]
    Damaged { what: String },
}

/// The reading half of a store. Every answer reflects all change sets that were applied, and no part of another.
pub trait ChainStore: Send {
    /// Every known header, in any order. Empty for a new store.
    fn index(&self) -> Result<Vec<IndexRecord>, StoreError>;
    /// The block that the coin set belongs to; `None` for a new store.
    fn tip(&self) -> Result<Option<BlockHash>, StoreError>;
    /// An unspent coin; `None` if it is spent or was never there.
    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>, StoreError>;
    /// Several coins, in the order asked for. A store on a disk looks for many at the same time.
    fn coins_at(&self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>, StoreError> {
        outpoints.iter().map(|outpoint| self.coin(outpoint)).collect()
    }
    /// A block's body, whether it is on the active chain or not.
    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError>;
    /// When a body was stored, higher for later ones: it tells which of two equal branches was there first.
    fn arrival(&self, _hash: &BlockHash) -> Result<Option<u64>, StoreError> {
        Ok(None)
    }
    /// The coins that a block spent. Present for every block that was ever connected.
    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>, StoreError>;
    /// Whether the block and its undo data are there. A store on a disk knows that without reading them.
    fn can_disconnect(&self, hash: &BlockHash) -> Result<bool, StoreError> {
        Ok(self.block(hash)?.is_some() && self.undo(hash)?.is_some())
    }
    /// Blocks below this height may be missing on purpose: they were pruned, or a snapshot replaced them.
    fn first_kept_height(&self) -> Height {
        Height::GENESIS
    }
    /// Figures of the coin set at [`ChainStore::tip`], from the last change set with a tip.
    fn coin_stats(&self) -> Result<CoinStats, StoreError>;
    /// Records of the active chain's filters. The last ones may be missing, or still be those of another branch.
    fn filter_records(&self, _from: Height, _max: usize) -> Result<Vec<FilterRecord>, StoreError> {
        Ok(Vec::new())
    }
    /// At most `max` filters with their hashes, up to the one with which they reach `target_bytes`.
    fn filters_from(
        &self,
        _from: Height,
        _max: usize,
        _target_bytes: usize,
    ) -> Result<Vec<(FilterHash, BlockFilter)>, StoreError> {
        Ok(Vec::new())
    }
    /// Looks for damage that no single read shows: coins that do not match their count, sum and hash.
    fn audit(&self) -> Result<(), StoreError> {
        Ok(())
    }
}

/// How far a block has come on this node. Each state includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum BlockStatus {
    /// The header obeys the HDR rules; the body has not been stored.
    HeaderOnly,
    /// The body is stored and obeys the rules that need no coins (BLK-01 to BLK-05, TX).
    Stored,
    /// The block was connected once: it is valid altogether, and its undo data is stored.
    Connected,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexRecord {
    pub header: Header,
    pub height: Height,
    pub status: BlockStatus,
    /// This very block broke a rule, or the operator invalidated it. Its descendants are not marked in the store.
    pub invalid: bool,
}

/// The coins that a block spent: for each transaction but the coinbase, in the order of its inputs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockUndo {
    /// `spent[i]` belongs to the block's transaction `i + 1`.
    pub spent: Vec<Vec<Coin>>,
}

/// A coin before and afterwards; the two differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CoinChange {
    /// `None` if the coin was not in the set.
    pub before: Option<Coin>,
    /// `None` if the coin is spent. If it was there before, a reorganisation has confirmed it at another height.
    pub now: Option<Coin>,
}

/// Changes of the coin set. Nothing may depend on their order.
pub type CoinChanges = IdMap<OutPoint, CoinChange>;

/// What has to be stored together: all of it or nothing.
///
/// The coins always match the tip: with `tip` absent there are no coin operations. Change sets are applied in the order
/// in which they were handed out. Blocks and undo must be durable before the rest refers to them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChangeSet {
    pub blocks: Vec<(BlockHash, Arc<Block>)>,
    pub undo: Vec<(BlockHash, Arc<BlockUndo>)>,
    /// New or changed headers; a record replaces the one with the same hash.
    pub index: Vec<IndexRecord>,
    /// At most about 14,000 changes, or those of one block.
    pub coins: Arc<CoinChanges>,
    /// The block that the coin set belongs to afterwards.
    pub tip: Option<BlockHash>,
    /// Figures of the coin set afterwards; present whenever `tip` is.
    pub stats: Option<CoinFigures>,
    /// Blocks that left the active chain, from the old tip downwards: the net effect of this change set.
    pub disconnected: Vec<BlockHash>,
    /// Blocks that then joined the active chain, upwards.
    pub connected: Vec<BlockHash>,
    /// The ids of transactions of some of these blocks, so that the driver need not hash them again.
    pub ids: Vec<(BlockHash, Arc<BlockIds>)>,
}

impl ChangeSet {
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
            && self.undo.is_empty()
            && self.index.is_empty()
            && self.coins.is_empty()
            && self.tip.is_none()
    }
}

/// Changes that one processor hashes: fewer are not worth handing to another one.
const HASHED_TOGETHER: usize = 512;

/// Figures of a coin set, equal on all nodes with the same tip. They take 2 KB, so do not copy them for every coin.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoinStats {
    pub count: u64,
    pub total: Amount,
    pub hash: CoinSetHash,
}

impl CoinStats {
    /// The figures after these changes. Many are hashed on all processors, since a sum does not depend on the order.
    pub fn after(self, changes: &CoinChanges) -> Self {
        if changes.len() <= HASHED_TOGETHER {
            return self.after_each(changes);
        }
        let changes: Vec<_> = changes.iter().collect();
        let parts = changes.par_chunks(HASHED_TOGETHER).map(|part| Self::default().after_each(part.iter().copied()));
        parts.collect::<Vec<_>>().iter().fold(self, Self::and)
    }

    fn after_each<'a>(mut self, changes: impl IntoIterator<Item = (&'a OutPoint, &'a CoinChange)>) -> Self {
        let (mut gone, mut new) = (Vec::new(), Vec::new());
        for (outpoint, change) in changes {
            gone.extend(change.before.as_ref().map(|coin| (outpoint, coin)));
            new.extend(change.now.as_ref().map(|coin| (outpoint, coin)));
        }
        gone.iter().for_each(|(_, coin)| self.subtract(coin));
        new.iter().for_each(|(_, coin)| self.add(coin));
        self.hash.remove_each(&gone);
        self.hash.insert_each(&new);
        self
    }

    /// Both sets together; sums wrap around.
    fn and(mut self, other: &Self) -> Self {
        self.count = self.count.wrapping_add(other.count);
        self.total = Amount::from_notches(self.total.to_notches().wrapping_add(other.total.to_notches()));
        self.hash.insert_all(&other.hash);
        self
    }

    /// Counts a coin. Sums wrap around: damaged figures lead to odd figures, and an audit finds them.
    fn add(&mut self, coin: &Coin) {
        self.count = self.count.wrapping_add(1);
        self.total = Amount::from_notches(self.total.to_notches().wrapping_add(coin.output.value.to_notches()));
    }

    fn subtract(&mut self, coin: &Coin) {
        self.count = self.count.wrapping_sub(1);
        self.total = Amount::from_notches(self.total.to_notches().wrapping_sub(coin.output.value.to_notches()));
    }

    pub fn insert(&mut self, outpoint: &OutPoint, coin: &Coin) {
        self.add(coin);
        self.hash.insert(outpoint, coin);
    }

    pub fn remove(&mut self, outpoint: &OutPoint, coin: &Coin) {
        self.subtract(coin);
        self.hash.remove(outpoint, coin);
    }

    /// The figures with one more coin. For many coins, [`CoinStats::insert`] does not copy the state each time.
    pub fn with(mut self, outpoint: &OutPoint, coin: &Coin) -> Self {
        self.insert(outpoint, coin);
        self
    }
}

/// With this many bytes of bodies, a change set leaves even during initial sync.
const MAX_BODY_BYTES: usize = 8 << 20;
/// The same for index records.
const MAX_INDEX_RECORDS: usize = 4_000;
/// Most coin operations of a change set with several blocks: this bounds the store's memory and time. With a few more,
/// their map would double.
pub const MAX_COIN_OPERATIONS: usize = 14_000;

pub(crate) struct SealedCoins {
    pub coins: Arc<CoinChanges>,
    pub tip: BlockHash,
    pub stats: CoinFigures,
}

/// What has changed and is not stored yet, until it leaves as a change set and the store has it.
#[derive(Debug, Default)]
pub(crate) struct Writes {
    new_bodies: Vec<BlockHash>,
    new_undo: Vec<BlockHash>,
    body_bytes: usize,
    index: BTreeSet<EntryId>,
    disconnected: Vec<BlockHash>,
    connected: Vec<BlockHash>,
    ids: Vec<(BlockHash, Arc<BlockIds>)>,
    tip_moved: bool,
    /// Bodies and undo data that only we have: pending or in flight.
    bodies: BTreeMap<BlockHash, Arc<Block>>,
    undo: BTreeMap<BlockHash, Arc<BlockUndo>>,
    queue: VecDeque<ChangeSet>,
}

impl Writes {
    pub fn add_body(&mut self, hash: BlockHash, block: Arc<Block>) {
        self.body_bytes += block.encoded_size();
        self.new_bodies.push(hash);
        self.bodies.insert(hash, block);
    }

    pub fn add_undo(&mut self, hash: BlockHash, undo: Arc<BlockUndo>) {
        self.new_undo.push(hash);
        self.undo.insert(hash, undo);
    }

    pub fn add_ids(&mut self, hash: BlockHash, ids: Arc<BlockIds>) {
        self.ids.push((hash, ids));
    }

    pub fn touch(&mut self, id: EntryId) {
        self.index.insert(id);
    }

    pub fn connected(&mut self, hash: BlockHash) {
        self.tip_moved = true;
        if self.connected.is_empty() && self.disconnected.last() == Some(&hash) {
            self.disconnected.pop();
        } else {
            self.connected.push(hash);
        }
    }

    pub fn disconnected(&mut self, hash: BlockHash) {
        self.tip_moved = true;
        if self.connected.last() == Some(&hash) {
            self.connected.pop();
        } else {
            self.disconnected.push(hash);
        }
    }

    pub fn body(&self, hash: &BlockHash) -> Option<Arc<Block>> {
        self.bodies.get(hash).cloned()
    }

    pub fn undo(&self, hash: &BlockHash) -> Option<Arc<BlockUndo>> {
        self.undo.get(hash).cloned()
    }

    /// Whether anything should leave soon. Headers alone can wait.
    pub fn has_news(&self) -> bool {
        self.tip_moved || !self.new_bodies.is_empty()
    }

    pub fn is_empty(&self) -> bool {
        !self.has_news() && self.index.is_empty() && self.new_undo.is_empty()
    }

    pub fn is_full(&self, coin_operations: usize) -> bool {
        self.body_bytes >= MAX_BODY_BYTES
            || self.index.len() >= MAX_INDEX_RECORDS
            || coin_operations >= MAX_COIN_OPERATIONS
    }

    pub fn tip_moved(&self) -> bool {
        self.tip_moved
    }

    /// Makes a change set of everything pending. `coins` are needed if the tip has moved, and only then.
    pub fn seal(&mut self, index: &BlockIndex, coins: Option<SealedCoins>) {
        let bodies = &self.bodies;
        let undo = &self.undo;
        let mut changes = ChangeSet {
            blocks: drain(&mut self.new_bodies, |hash| bodies.get(hash).cloned()),
            undo: drain(&mut self.new_undo, |hash| undo.get(hash).cloned()),
            index: std::mem::take(&mut self.index).into_iter().map(|id| index.get(id).to_record()).collect(),
            disconnected: std::mem::take(&mut self.disconnected),
            connected: std::mem::take(&mut self.connected),
            ids: std::mem::take(&mut self.ids),
            ..ChangeSet::default()
        };
        if let Some(SealedCoins { coins, tip, stats }) = coins {
            changes.coins = coins;
            changes.tip = Some(tip);
            changes.stats = Some(stats);
        }
        self.tip_moved = false;
        self.body_bytes = 0;
        self.queue.push_back(changes);
    }

    pub fn take(&mut self) -> Option<ChangeSet> {
        let oldest = self.queue.pop_front();
        if self.queue.is_empty() {
            // An emptied queue keeps its room.
            self.queue = VecDeque::new();
        }
        oldest
    }

    pub fn all_taken(&self) -> bool {
        self.queue.is_empty()
    }

    /// Notes that the store has everything that was taken. That must be everything that was sealed.
    pub fn applied(&mut self) {
        keep(&mut self.bodies, &self.new_bodies);
        keep(&mut self.undo, &self.new_undo);
    }
}

/// Forgets everything that does not wait to be stored.
fn keep<T>(known: &mut BTreeMap<BlockHash, T>, waiting: &[BlockHash]) {
    let waiting: BTreeSet<&BlockHash> = waiting.iter().collect();
    known.retain(|hash, _| waiting.contains(hash));
}

fn drain<T>(hashes: &mut Vec<BlockHash>, find: impl Fn(&BlockHash) -> Option<T>) -> Vec<(BlockHash, T)> {
    std::mem::take(hashes).into_iter().filter_map(|hash| find(&hash).map(|found| (hash, found))).collect()
}
