//! What the chain asks of a store, and what it hands out to be stored.
//!
//! The chain reads through [`ChainStore`]. It never writes: changes leave as [`ChangeSet`]s, and the driver applies
//! each of them as a whole. So the chain runs on any store: on files and a database in the daemon, in memory in tests
//! and in the simulator.

mod coin_set;
pub mod memory;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_primitives::block::{Block, Header};
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

use crate::chain::filters::FilterRecord;
use crate::chain::ids::BlockIds;

pub use coin_set::{CoinChange, CoinChanges, CoinFigures, CoinSetHash, CoinStats};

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
    /// A panic, or an error that damage may cause. Only reading the whole store can tell.
    #[error("{what}")]
    Unexplained { what: String },
    /// A block or its undo data were damaged before the store had finished storing them. All older data are sound.
    #[error("{what}")]
    DamagedNewBlock { what: String },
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

/// Most coin operations of a change set with several blocks: this bounds the store's memory and time. With a few more,
/// their map would double.
pub const MAX_COIN_OPERATIONS: usize = 14_000;
