//! What every room needs: time, random numbers, limits, and records of an earlier run.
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

pub(crate) use tally_wire::limits::RateLimit;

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
    pub const fn millis_to(self, later: WallClock) -> i64 {
        later.ahead_millis.saturating_sub(self.ahead_millis)
    }
}

/// Random numbers: the same seed gives the same ones on every machine and in every version.
///
/// SplitMix64 (Steele, Lea, Flood 2014) has ten lines, so there is no dependency whose next version might return other
/// numbers. It is good enough for delays, nonces and choices among peers. Never use it for secrets.
#[derive(Clone, Debug)]
pub struct Random {
    state: u64,
}

/// No exponential delay is longer than this many times its mean. One in 3,000 would be.
const MAX_MEANS: u64 = 8;

impl Random {
    pub const fn new(seed: u64) -> Random {
        Random { state: seed }
    }

    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number below `bound`; 0 when `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        let product = u128::from(self.next_u64()) * u128::from(bound);
        u64::try_from(product >> 64).unwrap_or(0)
    }

    /// A position in a list of `length`; 0 when it is empty.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).unwrap_or(0)
    }

    /// A number from `low` to `high`, both included.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low.saturating_add(self.below(high.saturating_sub(low).saturating_add(1)))
    }

    /// True with a probability of `numerator` / `denominator`.
    pub fn chance(&mut self, numerator: u64, denominator: u64) -> bool {
        self.below(denominator) < numerator
    }

    /// The waiting time until the next event of a Poisson process, in the unit of `mean`.
    pub fn exponential(&mut self, mean: u64) -> u64 {
        // 53 random bits: a fraction in (0, 1].
        let fraction = ((self.next_u64() >> 11) + 1) as f64 / (1_u64 << 53) as f64;
        let delay = -natural_log(fraction) * mean as f64;
        // Never negative and bounded, so the conversion is exact enough.
        #[expect(clippy::cast_possible_truncation, reason = "0 <= delay < 37 * mean")]
        let delay = delay as u64;
        delay.min(mean.saturating_mul(MAX_MEANS))
    }
}

/// ln of a positive, finite number. Only additions, multiplications and divisions, which every machine rounds alike;
/// the system's own `ln` differs in its last bit from one to the next, and so would the simulator's worlds.
fn natural_log(x: f64) -> f64 {
    let (mut mantissa, mut exponent) = (x, 0.0);
    while mantissa < 0.75 {
        mantissa *= 2.0;
        exponent -= 1.0;
    }
    while mantissa > 1.5 {
        mantissa /= 2.0;
        exponent += 1.0;
    }
    // ln m = 2 artanh((m - 1) / (m + 1)), whose series converges fast here: |z| <= 1/5.
    let z = (mantissa - 1.0) / (mantissa + 1.0);
    let square = z * z;
    let mut sum = 0.0;
    for odd in (1..=21).rev().step_by(2) {
        sum = sum * square + 1.0 / f64::from(odd);
    }
    2.0 * z * sum + exponent * core::f64::consts::LN_2
}

pub(crate) fn first_u64(hash: &[u8; 32]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = *hash;
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// The last `CAPACITY` different keys, each with a value. The oldest are forgotten first.
#[derive(Debug)]
pub(crate) struct Recent<K, const CAPACITY: usize, V = ()> {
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

    pub fn remove_range(&mut self, range: RangeInclusive<K>) {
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
