//! What every module needs: time, memories of limited size, and records of an earlier run.
//!
//! A node looks at no clock and throws no dice. Its driver passes in the time with each call, and one seed at the
//! start. So the same calls always lead to the same result.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash::{BlockHash, sha256d};
use tally_primitives::units::Timestamp;

/// How the *date* stands to `now`.
///
/// `now` comes with every call and only moves forward: everything that waits goes by it. The date is what the machine's
/// wall clock shows, and people and time servers set that forward and back. Headers, bans, the ages of addresses and
/// payments, and everything that peers and people are shown are dates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WallClock {
    ahead_millis: i64,
}

impl WallClock {
    /// A wall clock that is ahead of `now`, or behind it if negative.
    pub const fn ahead_by(millis: i64) -> WallClock {
        WallClock { ahead_millis: millis }
    }

    pub const fn date(self, now: Timestamp) -> Timestamp {
        Timestamp::from_millis(now.as_millis().saturating_add_signed(self.ahead_millis))
    }

    /// The moment of `now` at which it will be this date, unless the clock is set again.
    pub const fn moment(self, date: Timestamp) -> Timestamp {
        Timestamp::from_millis(date.as_millis().saturating_add_signed(self.ahead_millis.saturating_neg()))
    }

    /// How far it was set forward to become `later`, in milliseconds.
    pub(crate) const fn millis_to(self, later: WallClock) -> i64 {
        later.ahead_millis.saturating_sub(self.ahead_millis)
    }
}

pub(crate) fn first_u64(hash: &[u8; 32]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = *hash;
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// The last `CAPACITY` different keys, each with a value. The oldest are forgotten first.
#[derive(Debug)]
pub struct Recent<K, const CAPACITY: usize, V = ()> {
    items: BTreeMap<K, V>,
    order: VecDeque<K>,
}

impl<K, const CAPACITY: usize, V> Default for Recent<K, CAPACITY, V> {
    fn default() -> Self {
        Recent { items: BTreeMap::new(), order: VecDeque::new() }
    }
}

impl<K: Ord + Copy, const CAPACITY: usize, V> Recent<K, CAPACITY, V> {
    /// Remembers a value; false when there was one for this key, which is lost.
    pub fn put(&mut self, key: K, value: V) -> bool {
        if self.items.insert(key, value).is_some() {
            return false;
        }
        self.order.push_back(key);
        if self.order.len() > CAPACITY
            && let Some(oldest) = self.order.pop_front()
        {
            self.items.remove(&oldest);
        }
        true
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.items.get(key)
    }

    pub fn contains(&self, key: &K) -> bool {
        self.items.contains_key(key)
    }

    pub fn remove(&mut self, key: &K) {
        self.remove_range(*key..=*key);
    }

    pub(crate) fn remove_range(&mut self, range: RangeInclusive<K>) {
        while let Some(key) = self.items.range(range.clone()).next().map(|(key, _)| *key) {
            self.items.remove(&key);
        }
        // Further back, a forgotten key keeps its place until its turn comes, which saves a search.
        while self.order.front().is_some_and(|oldest| !self.items.contains_key(oldest)) {
            self.order.pop_front();
        }
    }

    pub fn clear(&mut self) {
        self.items.clear();
        self.order.clear();
    }
}

impl<K: Ord + Copy, const CAPACITY: usize> Recent<K, CAPACITY> {
    /// Remembers a key; false when it was remembered already.
    pub fn insert(&mut self, key: K) -> bool {
        self.put(key, ())
    }
}

/// A record begins with its format (u32) and the network's genesis …
const HEAD_BYTES: usize = 4 + 32;
/// … and ends with a checksum, so that a damaged file is noticed.
const CHECKSUM_BYTES: usize = 32;

pub(crate) fn encode_saved(record: &impl Serialize) -> Vec<u8> {
    let mut bytes = encode::encode(record);
    bytes.extend_from_slice(&sha256d(&bytes));
    bytes
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SavedError {
    #[error("its checksum is wrong")]
    WrongChecksum,
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// Values that no node writes.
    #[error("its counts make no sense")]
    Senseless,
    #[error("its format is {found}, this program reads {known}")]
    WrongFormat { found: u32, known: u32 },
    #[error("it belongs to the network with genesis {found}")]
    WrongNetwork { found: BlockHash },
}

pub(crate) fn decode_saved<T: DeserializeOwned>(
    bytes: &[u8],
    max_bytes: usize,
    known: u32,
    genesis: BlockHash,
) -> Result<T, SavedError> {
    let split = bytes.split_at_checked(bytes.len().saturating_sub(CHECKSUM_BYTES));
    let (record, _) = split.filter(|(record, sum)| sha256d(record) == **sum).ok_or(SavedError::WrongChecksum)?;
    // The rest depends on these two.
    let (format, network): (u32, BlockHash) = encode::decode(record.get(..HEAD_BYTES).unwrap_or(record), HEAD_BYTES)?;
    if format != known {
        return Err(SavedError::WrongFormat { found: format, known });
    }
    if network != genesis {
        return Err(SavedError::WrongNetwork { found: network });
    }
    Ok(encode::decode(record, max_bytes)?)
}

#[cfg(test)]
mod tests;
