//! What the chain asks of a store, and what it hands out to be stored.
//!
//! The chain reads through [`ChainStore`]. It never writes: changes leave as [`ChangeSet`]s, and the driver applies
//! each of them as a whole. So the chain runs on any store: on files and a database in the daemon, in memory in tests
//! and in the simulator.

pub mod memory;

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
    ///
    /// A coin that one change set creates and a later one spends is hashed, even if it never reaches the index. Hashing
    /// the store's buffer instead would move these figures from the core into every store.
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

/// Most coin operations of a change set with several blocks: this bounds the store's memory and time. With a few more,
/// their map would double.
pub const MAX_COIN_OPERATIONS: usize = 14_000;
