//! What a change set says about the UTXO set: which coins have changed, and the count, sum and hash of all coins.
//!
//! **A hash of the set** ([`CoinSetHash`]) is the same for the same coins, in whatever order they were made. Nobody can
//! choose coins so that two different sets have the same hash (see [`tally_primitives::arithmetic::lattice_hash`]). So a coin set
//! from elsewhere is the right one if its hash and its count are. Its holder must see to it that no coin is in it
//! twice.
//!
//! **Count, sum and hash** ([`CoinFigures`]) are computed when somebody asks: hashing every coin of a full block takes
//! as long as connecting it, and no peer waits for the result.

use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};

use rayon::iter::ParallelIterator;
use rayon::slice::ParallelSlice;
use serde::{Deserialize, Serialize};
use tally_primitives::arithmetic::lattice_hash::LatticeHash;
use tally_primitives::hash::SetDigest;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Amount;

use crate::chain::ids::IdMap;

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
        let mut gone = Vec::new();
        let mut new = Vec::new();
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
