//! The coin set as the chain sees it: a cache over a store that lags behind.
//!
//! A coin is looked for in four places, in this order: what has changed since the last change set (`dirty`), what was
//! handed out and may not be in the store yet (`in_flight`), coins that were asked for lately (`recent`), and the
//! store. A coin that is made and spent between two change sets never leaves the first place.
//!
//! **A hash of the set** ([`CoinSetHash`]) is the same for the same coins, in whatever order they were made. Nobody can
//! choose coins so that two different sets have the same hash (see [`tally_primitives::lattice_hash`]). So a coin set
//! from elsewhere is the right one if its hash and its count are. Its holder must see to it that no coin is in it
//! twice.
//!
//! **Count, sum and hash** ([`CoinFigures`]) are computed when somebody asks: hashing every coin of a full block takes
//! as long as connecting it, and no peer waits for the result.

use std::collections::hash_map::Entry;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::SetDigest;
use tally_primitives::lattice_hash::LatticeHash;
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
    pub fn get_to_spend(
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

    pub fn revert(&mut self, changes: &CoinChanges) {
        for (outpoint, change) in changes {
            change_coin(&mut self.dirty, *outpoint, change.now, change.before);
        }
    }

    /// Number of coin operations that the next change set has.
    pub fn dirty_len(&self) -> usize {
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

/// Bytes that are hashed: the outpoint's encoding, then the coin's.
const ELEMENT_SIZE: usize = 32 + 4 + 8 + 32 + 4 + 1;

/// A hash of a set of coins, with 2 KB of state. One more coin costs one hash, not a walk over the set.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoinSetHash(LatticeHash);

impl CoinSetHash {
    /// Adds a coin that is not in the set.
    pub fn insert(&mut self, outpoint: &OutPoint, coin: &Coin) {
        self.0.insert(&element(outpoint, coin));
    }

    /// Removes a coin that is in the set.
    pub fn remove(&mut self, outpoint: &OutPoint, coin: &Coin) {
        self.0.remove(&element(outpoint, coin));
    }

    /// Adds coins that are not in the set. Many together take less time than one by one.
    pub fn insert_each(&mut self, coins: &[(&OutPoint, &Coin)]) {
        self.0.insert_each(&elements(coins));
    }

    /// Removes coins that are in the set.
    pub fn remove_each(&mut self, coins: &[(&OutPoint, &Coin)]) {
        self.0.remove_each(&elements(coins));
    }

    /// Adds the coins of another set, none of which is in this one.
    pub fn insert_all(&mut self, other: &CoinSetHash) {
        self.0.insert_all(&other.0);
    }

    /// 32 bytes that stand for the state, to be shown to people.
    pub fn digest(&self) -> SetDigest {
        self.0.digest()
    }
}

fn elements(coins: &[(&OutPoint, &Coin)]) -> Vec<[u8; ELEMENT_SIZE]> {
    coins.iter().map(|(outpoint, coin)| element(outpoint, coin)).collect()
}

/// The bytes that are hashed. All coins have the same length, so no two of them have the same bytes.
fn element(outpoint: &OutPoint, coin: &Coin) -> [u8; ELEMENT_SIZE] {
    let mut bytes = [0; ELEMENT_SIZE];
    let mut rest = &mut bytes[..];
    let mut put = |field: &[u8]| {
        let (place, behind) = std::mem::take(&mut rest).split_at_mut(field.len());
        place.copy_from_slice(field);
        rest = behind;
    };
    put(outpoint.txid.as_bytes());
    put(&outpoint.index.to_le_bytes());
    put(&coin.output.value.to_notches().to_le_bytes());
    put(coin.output.lock.as_bytes());
    put(&coin.height.get().to_le_bytes());
    put(&[u8::from(coin.coinbase)]);
    bytes
}

impl fmt::Display for CoinSetHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.digest().fmt(f)
    }
}

impl fmt::Debug for CoinSetHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CoinSetHash({self})")
    }
}

/// The figures after one change set. Copies share the result.
#[derive(Debug, Clone, Default)]
pub struct CoinFigures(Arc<Figures>);

#[derive(Default)]
struct Figures {
    known: OnceLock<CoinStats>,
    /// What they follow from, until they are known. This list can be long, so nothing walks it by recursion.
    follow: Mutex<Option<(CoinFigures, Arc<CoinChanges>)>>,
}

impl CoinFigures {
    pub fn known(stats: CoinStats) -> Self {
        Self(Arc::new(Figures { known: OnceLock::from(stats), follow: Mutex::default() }))
    }

    pub fn after(&self, changes: Arc<CoinChanges>) -> Self {
        let follow = Mutex::new(Some((self.clone(), changes)));
        Self(Arc::new(Figures { known: OnceLock::new(), follow }))
    }

    /// The figures, computed at the first call.
    pub fn get(&self) -> CoinStats {
        let unknown: Vec<CoinFigures> = std::iter::successors(self.previous(), CoinFigures::previous).collect();
        for earlier in unknown.into_iter().rev() {
            earlier.compute();
        }
        self.compute()
    }

    /// `None` once these figures are known, or while another thread computes them.
    fn previous(&self) -> Option<CoinFigures> {
        lock(&self.0.follow).as_ref().map(|(before, _)| before.clone())
    }

    /// The previous figures must be known.
    fn compute(&self) -> CoinStats {
        *self.0.known.get_or_init(|| {
            let follow = lock(&self.0.follow).take();
            follow.map_or_else(CoinStats::default, |(before, changes)| before.compute().after(&changes))
        })
    }
}

impl fmt::Debug for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.known.fmt(f)
    }
}

impl Drop for Figures {
    fn drop(&mut self) {
        let mut follow = lock(&self.follow).take();
        while let Some(before) = follow.and_then(|(before, _)| Arc::into_inner(before.0)) {
            follow = lock(&before.follow).take();
        }
    }
}

impl PartialEq for CoinFigures {
    fn eq(&self, other: &Self) -> bool {
        self.get() == other.get()
    }
}

#[cfg(test)]
mod tests;
