//! The coin set as the chain sees it: a cache over a store that lags behind.
//!
//! A coin is looked for in four places, in this order: what has changed since the last change set (`dirty`), what was
//! handed out and may not be in the store yet (`in_flight`), coins that were asked for lately (`recent`), and the
//! store. A coin that is made and spent between two change sets never leaves the first place.

use std::collections::hash_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard};

use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};

use crate::chain::ids::IdMap;
use crate::chain::store::{ChainStore, CoinChange, CoinChanges, CoinStats, StoreError};

/// Most recent coins in each of two generations (about 100 bytes each): as many as a map holds before it doubles.
const RECENT_COINS: usize = 28_672;

/// The coin set, with everything that the store does not have yet.
#[derive(Debug, Default)]
pub struct CoinsCache {
    dirty: CoinChanges,
    /// The oldest first.
    in_flight: Vec<Arc<CoinChanges>>,
    /// Behind a lock, since asking for a coin puts it here.
    recent: Mutex<RecentCoins>,
}

/// Coins that the store has too. When the younger generation is full, it replaces the older one.
#[derive(Debug, Default)]
struct RecentCoins {
    generations: [IdMap<OutPoint, Coin>; 2],
}

impl RecentCoins {
    fn get(&self, outpoint: &OutPoint) -> Option<Coin> {
        self.generations.iter().find_map(|generation| generation.get(outpoint)).copied()
    }

    fn insert(&mut self, outpoint: OutPoint, coin: Coin) {
        let [young, old] = &mut self.generations;
        young.insert(outpoint, coin);
        if young.len() >= RECENT_COINS {
            *old = std::mem::take(young);
        }
    }

    fn remove(&mut self, outpoint: &OutPoint) {
        for generation in &mut self.generations {
            generation.remove(outpoint);
        }
    }
}

impl CoinsCache {
    /// The unspent coin at `outpoint`, if there is one. It stays in memory, since a block will probably spend it soon.
    pub fn get(&self, store: &dyn ChainStore, outpoint: &OutPoint) -> Result<Option<Coin>, StoreError> {
        if let Some(known) = self.find(outpoint) {
            return Ok(known);
        }
        let coin = store.coin(outpoint)?;
        if let Some(coin) = coin {
            self.recent().insert(*outpoint, coin);
        }
        Ok(coin)
    }

    /// The coins at `outpoints`, in that order. They do not stay in memory, since a block is about to spend them.
    pub(crate) fn get_to_spend(
        &self,
        store: &dyn ChainStore,
        outpoints: &[OutPoint],
    ) -> Result<Vec<Option<Coin>>, StoreError> {
        let mut coins: Vec<Option<Coin>> = Vec::with_capacity(outpoints.len());
        let (mut places, mut unknown) = (Vec::new(), Vec::new());
        for outpoint in outpoints {
            let known = self.find(outpoint);
            if known.is_none() {
                places.push(coins.len());
                unknown.push(*outpoint);
            }
            coins.push(known.flatten());
        }
        if !unknown.is_empty() {
            for (place, coin) in places.into_iter().zip(store.coins_at(&unknown)?) {
                coins[place] = coin;
            }
        }
        Ok(coins)
    }

    /// What is known of a coin without asking the store: that it is unspent, that it is not, or nothing.
    fn find(&self, outpoint: &OutPoint) -> Option<Option<Coin>> {
        if let Some(dirty) = self.dirty.get(outpoint) {
            return Some(dirty.now);
        }
        if let Some(change) = self.in_flight.iter().rev().find_map(|changes| changes.get(outpoint)) {
            return Some(change.now);
        }
        self.recent().get(outpoint).map(Some)
    }

    fn recent(&self) -> MutexGuard<'_, RecentCoins> {
        lock(&self.recent)
    }

    pub fn apply(&mut self, changes: &CoinChanges) {
        self.dirty.reserve(changes.len());
        for (outpoint, change) in changes {
            change_coin(&mut self.dirty, *outpoint, change.before, change.now);
        }
    }

    /// Number of coin operations that the next change set has.
    pub(crate) fn dirty_len(&self) -> usize {
        self.dirty.len()
    }

    pub fn stats(&self, sealed: CoinStats) -> CoinStats {
        sealed.after(&self.dirty)
    }

    /// Everything that has changed, for a change set. It stays visible here until [`CoinsCache::applied`].
    pub fn seal(&mut self) -> Arc<CoinChanges> {
        let changes = Arc::new(std::mem::take(&mut self.dirty));
        self.in_flight.push(Arc::clone(&changes));
        changes
    }

    /// Notes that the store has everything that was sealed.
    pub fn applied(&mut self) {
        let mut recent = lock(&self.recent);
        for changes in std::mem::take(&mut self.in_flight) {
            // New coins are not in `recent`.
            for (outpoint, change) in changes.iter().filter(|(_, change)| change.before.is_some()) {
                match change.now {
                    // The younger generation is asked first.
                    Some(coin) => recent.insert(*outpoint, coin),
                    None => recent.remove(outpoint),
                }
            }
        }
    }
}

/// Notes that a coin was `before` and is `now`. Changes that cancel each other out leave no trace.
///
/// A coin is never made twice: a txid names one transaction forever, since each transaction spends coins that are gone
/// afterwards, and a coinbase names its height (BLK-05).
pub fn change_coin(changes: &mut CoinChanges, outpoint: OutPoint, before: Option<Coin>, now: Option<Coin>) {
    match changes.entry(outpoint) {
        Entry::Vacant(vacant) => {
            if before != now {
                vacant.insert(CoinChange { before, now });
            }
        }
        Entry::Occupied(known) if known.get().before == now => {
            known.remove();
        }
        Entry::Occupied(mut known) => known.get_mut().now = now,
    }
}
