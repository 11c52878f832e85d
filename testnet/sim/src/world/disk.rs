//! The stores of all hosts. Each host sees only what its own node has committed, but what several hosts have is in
//! memory once.
//!
//! The archive keeps bodies, headers and undo data by hash for the whole world, and a host notes which of them it has.
//! A coin set never changes. A change set makes a new one, and hosts that make the same change to the same set share
//! the result. So thousands of hosts in step need little more memory than one.
//!
//! Sharing is also a test: two hosts must never store different data under the same hash.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, Weak};

use tally_node_core::chain::store::{
    BlockStatus, BlockUndo, ChainStore, ChangeSet, CoinChanges, CoinStats, IndexRecord, StoreError,
};
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

/// Everything that any host of a world has stored.
#[derive(Debug, Default)]
pub struct Archive {
    places: BTreeMap<BlockHash, usize>,
    blocks: Vec<Archived>,
    /// The coin sets that are in use, by tip.
    coins: BTreeMap<BlockHash, Vec<Weak<CoinSet>>>,
}

/// What any host has of a block.
#[derive(Debug, Default)]
struct Archived {
    header: Option<(Header, Height)>,
    body: Option<Arc<Block>>,
    undo: Option<Arc<BlockUndo>>,
}

/// Unspent coins, and the sets that changes have made of them.
#[derive(Debug, Default)]
struct CoinSet {
    coins: BTreeMap<OutPoint, Coin>,
    /// The same coins by owner, made when somebody asks.
    by_lock: OnceLock<BTreeMap<LockHash, Vec<(OutPoint, Coin)>>>,
    next: Mutex<Vec<(Arc<CoinChanges>, Weak<CoinSet>)>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Has {
    record: Option<(BlockStatus, bool)>,
    body: bool,
    undo: bool,
}

/// The store of one host. Clones are handles to the same data, so a node can start again on what an earlier one
/// committed.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    archive: Arc<Mutex<Archive>>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    has: Vec<Has>,
    tip: Option<BlockHash>,
    stats: CoinStats,
    coins: Arc<CoinSet>,
}

/// The parameters of a network, and a store with its chain so far.
#[derive(Clone, Debug)]
pub struct History {
    pub params: Arc<Params>,
    pub disk: Disk,
}

impl Archive {
    fn place(&mut self, hash: BlockHash) -> usize {
        let next = self.blocks.len();
        let place = *self.places.entry(hash).or_insert(next);
        if place == next {
            self.blocks.push(Archived::default());
        }
        place
    }

    /// If two hosts stored different bodies under one hash, BLK-02 or BLK-03 would have a hole.
    fn keep_body(&mut self, hash: BlockHash, block: Arc<Block>) -> Result<usize, StoreError> {
        let place = self.place(hash);
        let body = self.blocks[place].body.get_or_insert_with(|| block.clone());
        if !Arc::ptr_eq(body, &block) && *body != block {
            return Err(StoreError::Damaged { what: format!("two bodies of block {hash} were stored") });
        }
        Ok(place)
    }

    fn keep_undo(&mut self, hash: BlockHash, undo: Arc<BlockUndo>) -> Result<usize, StoreError> {
        let place = self.place(hash);
        let kept = self.blocks[place].undo.get_or_insert_with(|| undo.clone());
        if *kept != undo {
            return Err(StoreError::Damaged { what: format!("block {hash} spent different coins on different hosts") });
        }
        Ok(place)
    }

    fn change_coins(&mut self, tip: BlockHash, from: &CoinSet, changes: Arc<CoinChanges>) -> Arc<CoinSet> {
        let mut next = lock(&from.next);
        let known = next.iter().find(|(known, _)| *known == changes).and_then(|(_, set)| set.upgrade());
        if let Some(set) = known {
            return set;
        }
        let mut coins = from.coins.clone();
        for (outpoint, change) in changes.iter() {
            match change.now {
                Some(coin) => coins.insert(*outpoint, coin),
                None => coins.remove(outpoint),
            };
        }
        let sets = self.coins.entry(tip).or_default();
        sets.retain(|set| set.strong_count() > 0);
        let equal = sets.iter().filter_map(Weak::upgrade).find(|set| set.coins == coins);
        let set = equal.unwrap_or_else(|| {
            let set = Arc::new(CoinSet { coins, ..CoinSet::default() });
            sets.push(Arc::downgrade(&set));
            set
        });
        next.retain(|(_, set)| set.strong_count() > 0);
        next.push((changes, Arc::downgrade(&set)));
        set
    }
}

impl CoinSet {
    fn of(&self, lock: &LockHash) -> &[(OutPoint, Coin)] {
        let by_lock = self.by_lock.get_or_init(|| {
            let mut by_lock = BTreeMap::<LockHash, Vec<(OutPoint, Coin)>>::new();
            for (outpoint, coin) in &self.coins {
                by_lock.entry(coin.output.lock).or_default().push((*outpoint, *coin));
            }
            by_lock
        });
        by_lock.get(lock).map(Vec::as_slice).unwrap_or_default()
    }
}

impl State {
    fn has_mut(&mut self, place: usize) -> &mut Has {
        if self.has.len() <= place {
            self.has.resize(place + 1, Has::default());
        }
        &mut self.has[place]
    }
}

impl Disk {
    /// An empty store of another host.
    pub(crate) fn in_archive(archive: &Arc<Mutex<Archive>>) -> Disk {
        Disk { archive: archive.clone(), state: Arc::default() }
    }

    /// Applies a change set, all of it or nothing.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] for a bug of the core: the change set deletes a coin that is missing, inserts one that
    /// exists, or differs from what other hosts stored under the same hash.
    pub fn apply(&self, changes: ChangeSet) -> Result<(), StoreError> {
        let mut state = lock(&self.state);
        for (outpoint, change) in changes.coins.iter() {
            if change.before != state.coins.coins.get(outpoint).copied() {
                return Err(StoreError::Damaged { what: format!("a change set does not fit at coin {outpoint}") });
            }
        }
        self.write_bodies(&mut state, changes.blocks, changes.undo)?;
        let mut archive = lock(&self.archive);
        for record in changes.index {
            let place = archive.place(record.header.hash());
            archive.blocks[place].header = Some((record.header, record.height));
            state.has_mut(place).record = Some((record.status, record.invalid));
        }
        if let Some(tip) = changes.tip {
            state.tip = Some(tip);
            let coins = archive.change_coins(tip, &state.coins, changes.coins);
            state.coins = coins;
        }
        state.stats = changes.stats.map_or(state.stats, |stats| stats.get());
        Ok(())
    }

    /// Writes what a crash in the middle of [`Disk::apply`] leaves: bodies and undo data are written first, and nothing
    /// refers to them yet.
    pub(crate) fn apply_torn(&self, changes: ChangeSet) -> Result<(), StoreError> {
        self.write_bodies(&mut lock(&self.state), changes.blocks, changes.undo)
    }

    fn write_bodies(
        &self,
        state: &mut State,
        blocks: Vec<(BlockHash, Arc<Block>)>,
        undo: Vec<(BlockHash, Arc<BlockUndo>)>,
    ) -> Result<(), StoreError> {
        let mut archive = lock(&self.archive);
        for (hash, block) in blocks {
            let place = archive.keep_body(hash, block)?;
            state.has_mut(place).body = true;
        }
        for (hash, undo) in undo {
            let place = archive.keep_undo(hash, undo)?;
            state.has_mut(place).undo = true;
        }
        Ok(())
    }

    /// A store with the same content, which then goes its own way.
    pub fn copy(&self) -> Disk {
        let state = lock(&self.state);
        let State { has, tip, stats, coins } = &*state;
        let copy = State { has: has.clone(), tip: *tip, stats: *stats, coins: coins.clone() };
        Disk { archive: self.archive.clone(), state: Arc::new(Mutex::new(copy)) }
    }

    /// The coins that belong to a lock, by outpoint.
    pub fn coins_of(&self, owner: &LockHash) -> Vec<(OutPoint, Coin)> {
        lock(&self.state).coins.of(owner).to_vec()
    }

    pub fn count_coins(&self) -> CoinStats {
        let coins = lock(&self.state).coins.clone();
        let mut stats = CoinStats::default();
        coins.coins.iter().for_each(|(outpoint, coin)| stats.insert(outpoint, coin));
        stats
    }

    /// Reads something of a block, if this host has it.
    fn find<T>(&self, hash: &BlockHash, has: impl Fn(Has) -> bool, get: impl Fn(&Archived) -> Option<T>) -> Option<T> {
        let state = lock(&self.state);
        let archive = lock(&self.archive);
        let place = *archive.places.get(hash)?;
        let here = *state.has.get(place)?;
        if has(here) { get(archive.blocks.get(place)?) } else { None }
    }
}

impl ChainStore for Disk {
    fn index(&self) -> Result<Vec<IndexRecord>, StoreError> {
        let state = lock(&self.state);
        let archive = lock(&self.archive);
        let record = |(has, archived): (&Has, &Archived)| {
            let (status, invalid) = has.record?;
            let (header, height) = archived.header?;
            Some(IndexRecord { header, height, status, invalid })
        };
        Ok(state.has.iter().zip(&archive.blocks).filter_map(record).collect())
    }

    fn tip(&self) -> Result<Option<BlockHash>, StoreError> {
        Ok(lock(&self.state).tip)
    }

    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>, StoreError> {
        Ok(lock(&self.state).coins.coins.get(outpoint).copied())
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError> {
        Ok(self.find(hash, |has| has.body, |archived| archived.body.clone()))
    }

    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>, StoreError> {
        Ok(self.find(hash, |has| has.undo, |archived| archived.undo.as_deref().cloned()))
    }

    fn coin_stats(&self) -> Result<CoinStats, StoreError> {
        Ok(lock(&self.state).stats)
    }
}
