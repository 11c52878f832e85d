//! A store in memory: for tests, for the simulator, and for a node in a browser.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};

use crate::chain::store::{BlockUndo, ChainStore, ChangeSet, CoinStats, IndexRecord, StoreError};

/// Clones are handles to the same data, so a node can be started again on the data of one that was dropped.
#[derive(Debug, Clone, Default)]
pub struct MemoryStore {
    inner: Arc<Mutex<Inner>>,
}

#[derive(Debug, Clone, Default)]
struct Inner {
    blocks: BTreeMap<BlockHash, Arc<Block>>,
    /// The order in which bodies came.
    arrivals: BTreeMap<BlockHash, u64>,
    undo: BTreeMap<BlockHash, Arc<BlockUndo>>,
    index: BTreeMap<BlockHash, IndexRecord>,
    coins: BTreeMap<OutPoint, Coin>,
    tip: Option<BlockHash>,
    stats: CoinStats,
}

impl MemoryStore {
    pub fn new() -> Self {
        Self::default()
    }

    /// A copy of the data as they are now, as a disk image is of a disk.
    pub fn snapshot(&self) -> Self {
        Self { inner: Arc::new(Mutex::new(self.lock().clone())) }
    }

    /// Applies a change set, all of it or nothing. One that does not fit is a bug of the core.
    pub fn apply(&self, changes: ChangeSet) -> Result<(), StoreError> {
        let mut inner = self.lock();
        for (outpoint, change) in changes.coins.iter() {
            if change.before != inner.coins.get(outpoint).copied() {
                return Err(StoreError::Damaged { what: format!("a change set does not fit at coin {outpoint}") });
            }
        }
        for (hash, block) in changes.blocks {
            let arrival = inner.arrivals.len() as u64;
            inner.arrivals.entry(hash).or_insert(arrival);
            inner.blocks.insert(hash, block);
        }
        inner.undo.extend(changes.undo);
        inner.index.extend(changes.index.into_iter().map(|record| (record.header.hash(), record)));
        for (outpoint, change) in changes.coins.iter() {
            match change.now {
                Some(coin) => inner.coins.insert(*outpoint, coin),
                None => inner.coins.remove(outpoint),
            };
        }
        inner.tip = changes.tip.or(inner.tip);
        inner.stats = changes.stats.map_or(inner.stats, |stats| stats.get());
        Ok(())
    }

    pub fn coins(&self) -> BTreeMap<OutPoint, Coin> {
        self.lock().coins.clone()
    }

    /// The coins under those locks that are wanted.
    pub fn coins_under(&self, is_wanted: impl Fn(&LockHash) -> bool) -> Vec<(OutPoint, Coin)> {
        let inner = self.lock();
        let owned = inner.coins.iter().filter(|(_, coin)| is_wanted(&coin.output.lock));
        owned.map(|(outpoint, coin)| (*outpoint, *coin)).collect()
    }

    pub fn lose_coin(&self, outpoint: &OutPoint) {
        self.lock().coins.remove(outpoint);
    }

    pub fn lose_block(&self, hash: &BlockHash) {
        self.lock().blocks.remove(hash);
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        lock(&self.inner)
    }
}

impl ChainStore for MemoryStore {
    fn index(&self) -> Result<Vec<IndexRecord>, StoreError> {
        Ok(self.lock().index.values().cloned().collect())
    }

    fn tip(&self) -> Result<Option<BlockHash>, StoreError> {
        Ok(self.lock().tip)
    }

    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>, StoreError> {
        Ok(self.lock().coins.get(outpoint).copied())
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError> {
        Ok(self.lock().blocks.get(hash).cloned())
    }

    fn arrival(&self, hash: &BlockHash) -> Result<Option<u64>, StoreError> {
        Ok(self.lock().arrivals.get(hash).copied())
    }

    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>, StoreError> {
        Ok(self.lock().undo.get(hash).map(|undo| BlockUndo::clone(undo)))
    }

    fn coin_stats(&self) -> Result<CoinStats, StoreError> {
        Ok(self.lock().stats)
    }

    fn audit(&self) -> Result<(), StoreError> {
        let inner = self.lock();
        let found = inner.coins.iter().fold(CoinStats::default(), |stats, (outpoint, coin)| stats.with(outpoint, coin));
        if found == inner.stats {
            return Ok(());
        }
        Err(StoreError::Damaged { what: format!("it holds {} coins instead of {}", found.count, inner.stats.count) })
    }
}
