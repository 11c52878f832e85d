//! The record of past blocks: which fee rate was enough lately to be confirmed within a number of blocks? The
//! [forecast](super::forecast) needs it after a start. The record cannot tell whether a lower rate would have been enough.
//!
//! Fee rates are sorted into buckets, each a fifth higher than the one below. For every bucket the record says how many
//! transactions were confirmed within 1, 2, … blocks. Old blocks count less and less. The estimate is the lowest rate
//! above which 85 of 100 transactions were confirmed in time. With too few transactions there is no estimate.
//!
//! Transactions that still wait are only counted, by fee rate and by the height at which they came. The record survives
//! a restart without them: they are counted again when the mempool is restored.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{FeeRate, Height};

use crate::input::{SavedError, decode_saved, encode_saved};

#[derive(Debug, Clone, Default)]
pub(crate) struct Estimator {
    /// By number. Empty buckets are missing.
    buckets: BTreeMap<usize, RateBucket>,
    /// How many transactions wait, by height and by bucket. Those of more than [`MAX_TARGET_BLOCKS`] are one height.
    pub(super) waiting: BTreeMap<Height, [u32; BUCKETS]>,
    height: Height,
}

/// Its lists are empty until there is something to count.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RateBucket {
    /// Confirmed, however late.
    confirmed: u64,
    /// `within[n]`: confirmed within n + 1 blocks.
    #[serde(with = "encode::list")]
    within: Vec<u64>,
    /// `in_vain[n]`: left unconfirmed after waiting for at least n + 1 blocks.
    #[serde(with = "encode::list")]
    in_vain: Vec<u64>,
}

/// Longest wait that is recorded, in blocks.
pub const MAX_TARGET_BLOCKS: u32 = 48;

const TARGETS: usize = MAX_TARGET_BLOCKS as usize;
/// One transaction. Counts are fixed-point numbers, so that they have the same result on every machine.
const ONE: u64 = 1_000_000;
/// With each block, all counts fall by 5 of 1,000: after 138 blocks a confirmation counts half.
const DECAY_PER_MILLE: u64 = 995;
/// An estimate needs at least this many transactions.
const SUFFICIENT: u64 = 3 * ONE;
/// Share that must have been confirmed in time, in percent.
const SUCCESS_PERCENT: u64 = 85;
/// Buckets up to about 10,000 notches a byte.
const BUCKETS: usize = 52;

impl Estimator {
    /// A transaction with this fee rate entered the mempool when the tip was at `since`.
    pub fn entered(&mut self, rate: FeeRate, since: Height) {
        let count = &mut self.waiting.entry(self.known_since(since)).or_insert([0; BUCKETS])[bucket_of(rate)];
        *count = count.saturating_add(1);
    }

    /// A transaction left the mempool unconfirmed: its fee rate was too low for as many blocks as it has waited.
    pub fn left(&mut self, rate: FeeRate, since: Height) {
        self.waits_no_more(rate, since);
        let waited = self.height.get().saturating_sub(since.get());
        if waited > 0 {
            let waited = usize::try_from(waited).unwrap_or(usize::MAX);
            let bucket = self.buckets.entry(bucket_of(rate)).or_default();
            bucket.in_vain.resize(TARGETS, 0);
            bucket.in_vain.iter_mut().take(waited).for_each(|count| *count += ONE);
        }
    }

    /// A block was connected. `confirmed` are the fee rates of transactions that had waited here, and since when.
    pub fn block(&mut self, height: Height, confirmed: impl IntoIterator<Item = (FeeRate, Height)>) {
        if height > self.height {
            self.height = height;
            for bucket in self.buckets.values_mut() {
                let counts = bucket.within.iter_mut().chain(&mut bucket.in_vain);
                for count in counts.chain([&mut bucket.confirmed]) {
                    *count = *count * DECAY_PER_MILLE / 1000;
                }
            }
            self.merge_longest();
        }
        for (rate, since) in confirmed {
            self.note_confirmed(rate, since, height);
        }
    }

    fn note_confirmed(&mut self, rate: FeeRate, since: Height, height: Height) {
        self.waits_no_more(rate, since);
        let Some(waited) = height.checked_sub_blocks(since.get()).filter(|blocks| blocks.get() > 0) else {
            return; // After a reorganisation the wait means nothing.
        };
        let bucket = self.buckets.entry(bucket_of(rate)).or_default();
        bucket.confirmed += ONE;
        let first = usize::try_from(waited.get() - 1).unwrap_or(usize::MAX);
        bucket.within.resize(TARGETS, 0);
        bucket.within.iter_mut().skip(first).for_each(|count| *count += ONE);
    }

    fn waits_no_more(&mut self, rate: FeeRate, since: Height) {
        let since = self.known_since(since);
        if let Some(counts) = self.waiting.get_mut(&since) {
            let count = &mut counts[bucket_of(rate)];
            *count = count.saturating_sub(1);
            if counts.iter().all(|count| *count == 0) {
                self.waiting.remove(&since);
            }
        }
    }

    /// The height under which a transaction is counted that has waited since `since`.
    fn known_since(&self, since: Height) -> Height {
        since.max(Height::new(self.height.get().saturating_sub(MAX_TARGET_BLOCKS)))
    }

    /// Counts those together that have waited longest.
    fn merge_longest(&mut self) {
        let longest = self.known_since(Height::GENESIS);
        while let Some(first) = self.waiting.first_entry().filter(|first| *first.key() < longest) {
            let counts = first.remove();
            let merged = self.waiting.entry(longest).or_insert([0; BUCKETS]);
            merged.iter_mut().zip(counts).for_each(|(merged, count)| *merged = merged.saturating_add(count));
        }
    }

    /// The lowest fee rate with which transactions were confirmed in time; `None` if there are too few to tell.
    pub fn estimate(&self, blocks: u32) -> Option<FeeRate> {
        let target = blocks.clamp(1, MAX_TARGET_BLOCKS);
        let slot = usize::try_from(target - 1).ok()?;
        let overdue = self.overdue(target);
        let mut answer = None;
        let (mut in_time, mut total) = (0u64, 0u64);
        for (index, overdue) in overdue.into_iter().enumerate().rev() {
            total += overdue;
            if let Some(bucket) = self.buckets.get(&index) {
                let count = |counts: &[u64]| counts.get(slot).copied().unwrap_or(0);
                in_time += count(&bucket.within);
                total += bucket.confirmed + count(&bucket.in_vain);
            }
            // If too few were in time, the search still goes on. Otherwise a few expensive transactions that were late,
            // by accident or on purpose, would hide thousands of cheaper ones that were in time.
            if total >= SUFFICIENT && in_time * 100 >= total * SUCCESS_PERCENT {
                answer = Some(lower_end(index));
                (in_time, total) = (0, 0);
            }
        }
        answer
    }

    /// For each bucket, the transactions that still wait after `target` blocks.
    fn overdue(&self, target: u32) -> Vec<u64> {
        let mut overdue = vec![0; BUCKETS];
        let late = self.waiting.iter().take_while(|(since, _)| self.height.get().saturating_sub(since.get()) >= target);
        for (_, counts) in late {
            overdue.iter_mut().zip(counts).for_each(|(sum, count)| *sum += u64::from(*count) * ONE);
        }
        overdue
    }

    pub(crate) fn save(&self, genesis: BlockHash) -> SavedEstimates {
        let number = |number: &usize| u32::try_from(*number).unwrap_or(u32::MAX);
        let buckets = self.buckets.iter().map(|(at, bucket)| (number(at), bucket.clone())).collect();
        SavedEstimates { format: FORMAT, genesis, height: self.height, buckets }
    }

    pub(crate) fn restore(saved: &SavedEstimates) -> Estimator {
        let number = |number: &u32| usize::try_from(*number).ok();
        let buckets = saved.buckets.iter().filter_map(|(at, bucket)| Some((number(at)?, bucket.clone()))).collect();
        Estimator { buckets, height: saved.height, ..Estimator::default() }
    }
}

/// Lower end of the lowest bucket, in notches per kilobyte.
const LOWEST_RATE: u64 = 1_000;
const LOWER_ENDS: [u64; BUCKETS] = {
    let mut ends = [LOWEST_RATE; BUCKETS];
    let mut bucket = 1;
    while bucket < BUCKETS {
        ends[bucket] = ends[bucket - 1] * 6 / 5;
        bucket += 1;
    }
    ends
};

fn lower_end(bucket: usize) -> FeeRate {
    FeeRate::from_notches_per_kilobyte(LOWER_ENDS.get(bucket).copied().unwrap_or(u64::MAX))
}

fn bucket_of(rate: FeeRate) -> usize {
    LOWER_ENDS.partition_point(|end| *end <= rate.to_notches_per_kilobyte()).saturating_sub(1)
}

/// The part of an estimator that survives a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedEstimates {
    format: u32,
    genesis: BlockHash,
    height: Height,
    #[serde(with = "encode::list")]
    buckets: Vec<(u32, RateBucket)>,
}

const FORMAT: u32 = 2;

pub const MAX_SAVED_BYTES: usize = 256 + BUCKETS * (2 * TARGETS + 4) * 8;

/// No count gets this high, since old transactions count less and less.
const MAX_COUNT: u64 = 10_000_000 * ONE;

impl SavedEstimates {
    pub fn decode(bytes: &[u8], genesis: BlockHash) -> Result<SavedEstimates, SavedError> {
        let saved: SavedEstimates = decode_saved(bytes, MAX_SAVED_BYTES, FORMAT, genesis)?;
        if saved.makes_sense() { Ok(saved) } else { Err(SavedError::Senseless) }
    }

    fn makes_sense(&self) -> bool {
        let is_possible = |(number, bucket): &(u32, RateBucket)| {
            usize::try_from(*number).is_ok_and(|number| number < BUCKETS)
                && [&bucket.within, &bucket.in_vain].iter().all(|counts| counts.is_empty() || counts.len() == TARGETS)
                && bucket.within.iter().all(|count| *count <= bucket.confirmed)
                && bucket.in_vain.iter().chain([&bucket.confirmed]).all(|count| *count <= MAX_COUNT)
        };
        self.buckets.iter().all(is_possible)
    }

    pub fn encode(&self) -> Vec<u8> {
        encode_saved(self)
    }

    /// The height of the last block that was counted.
    pub fn height(&self) -> Height {
        self.height
    }

    pub fn is_empty(&self) -> bool {
        self.buckets.is_empty()
    }
}
