//! What has changed and is not stored yet. It leaves as change sets, and stays readable until the store has them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;

use crate::chain::coins::CoinsCache;
use crate::chain::ids::BlockIds;
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::store::{BlockUndo, ChainStore, ChangeSet, CoinFigures, CoinStats, MAX_COIN_OPERATIONS, StoreError};

/// With this many bytes of bodies, a change set leaves even during initial sync.
const MAX_BODY_BYTES: usize = 8 << 20;
/// The same for index records.
const MAX_INDEX_RECORDS: usize = 4_000;
/// The same for coins. Another large block would not fit, and this change set would only wait in memory beside it.
const ENOUGH_COIN_OPERATIONS: usize = MAX_COIN_OPERATIONS * 2 / 3;

#[derive(Debug, Default)]
pub(super) struct Writes {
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
    /// Figures of the UTXO set after the last change set.
    sealed_stats: CoinFigures,
}

impl Writes {
    /// For a store whose UTXO set has these figures.
    pub fn after(stored: CoinStats) -> Self {
        Self { sealed_stats: CoinFigures::known(stored), ..Self::default() }
    }

    pub fn sealed_stats(&self) -> CoinStats {
        self.sealed_stats.get()
    }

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

    /// The block's entry in the index has changed.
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

    /// A body from here, or else from the store.
    pub fn read_body(&self, store: &dyn ChainStore, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError> {
        match self.body(hash) {
            Some(block) => Ok(Some(block)),
            None => store.block(hash),
        }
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
            || coin_operations >= ENOUGH_COIN_OPERATIONS
    }

    pub fn tip_moved(&self) -> bool {
        self.tip_moved
    }

    /// Makes a change set of everything pending. It has the coins only if the tip has moved.
    pub fn seal(&mut self, index: &BlockIndex, coins: &mut CoinsCache, tip: BlockHash) {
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

        if self.tip_moved {
            changes.coins = coins.seal();
            self.sealed_stats = self.sealed_stats.after(Arc::clone(&changes.coins));
            changes.stats = Some(self.sealed_stats.clone());
            changes.tip = Some(tip);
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
