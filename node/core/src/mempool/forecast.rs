//! The fee rate that confirms a transaction within a number of blocks.
//!
//! Miners first take everything that pays more: what waits in the mempool (the *queue*), and what arrives in the
//! meantime (the *inflow*). The forecast expects the inflow of the last few blocks to go on, and to vary as it has.
//! It advises the lowest rate at which both together leave room in time. The inflow counts also while the queue is
//! short, because the queue is shortest just after a full block. An estimate reads at most 48 blocks of the queue.
//!
//! Just after a start the node has seen no inflow, and may lack the queue. Only then does the
//! [record of past blocks](super::estimate) decide.

use std::cmp::Reverse;

use tally_primitives::units::FeeRate;

use crate::mempool::Mempool;
use crate::mempool::estimate::MAX_TARGET_BLOCKS;
use crate::mempool::inflow::Arrived;

/// The size of a payment with one input, one recipient and change.
pub const USUAL_SIZE: usize = 260;

/// No transaction fits into this many bytes, and a full block leaves about as many unused.
const UNUSED_BYTES: usize = 127;

/// The advice is this far above the rate to beat, in notches per 1,000 bytes. At the same rate, earlier transactions
/// would go first.
const STEP: u64 = 100;

/// The forecast expects the average inflow and 1.3 standard deviations. A normal distribution stays below that in nine
/// cases of ten.
const MARGIN_PERCENT: u64 = 130;

/// Times are in hundredths of the interval between two blocks.
const ONE_BLOCK: u64 = 100;

/// The inflow is averaged over at least this many blocks, so that a single burst is not taken for a trend. After a
/// start, it is unknown until this many blocks have come, or enough transactions to fill them.
const MIN_OBSERVED_BLOCKS: u64 = 3;

/// The fee rates for one target.
#[derive(Debug, Clone)]
pub struct Forecast {
    blocks: u32,
    /// The bytes of transactions in a block.
    room: usize,
    /// The highest rate first. Each level includes those before it.
    levels: Vec<Level>,
    /// The time in which the inflow has arrived, and the part of it since the last block.
    observed_time: u64,
    time_since_block: u64,
    /// No transaction must beat more than this, however large.
    ceiling: Option<FeeRate>,
    /// The advice if blocks have room.
    floor: Option<FeeRate>,
    minimum: FeeRate,
}

/// The bytes that compete at a fee rate.
#[derive(Debug, Clone, Copy)]
struct Level {
    rate: FeeRate,
    queued: u64,
    arrived: u64,
    /// The variance of the bytes that arrive in one interval.
    variance: u64,
}

/// A chunk of the queue, or a transaction of the inflow.
struct Competitor {
    rate: FeeRate,
    size: u64,
    /// The index of the interval in which it has arrived. `None` in the queue.
    interval: Option<usize>,
}

impl Forecast {
    /// The fee rate to offer for `size` bytes that must be in one block. `None` if blocks have room, and the node has
    /// seen too few confirmations to say that its minimum is enough.
    pub fn rate_for(&self, size: usize) -> Option<FeeRate> {
        let to_beat = (1..=self.blocks).map(|block| self.rate_to_beat(block, size)).fold(self.ceiling, Option::min);

        let above = to_beat.map(|rate| rate.to_notches_per_kilobyte().saturating_add(STEP));
        above.map(|rate| FeeRate::from_notches_per_kilobyte(rate).max(self.minimum)).max(self.floor)
    }

    /// The highest rate whose transactions leave no room for `size` bytes in the block with this number, from 1.
    fn rate_to_beat(&self, block: u32, size: usize) -> Option<FeeRate> {
        let earlier_blocks = u64::from(block - 1);
        let room_before = earlier_blocks * (self.room - UNUSED_BYTES) as u64;
        // The best transaction always gets in, however large.
        let room_beside = self.room.saturating_sub(size).max(UNUSED_BYTES) as u64;
        let time_left = (u64::from(block) * ONE_BLOCK - self.time_since_block).max(ONE_BLOCK / 2);

        let leaves_room = |level: &Level| {
            // The variances of the intervals add up, so the margin grows only with the square root of their number.
            let margin = level.variance.saturating_mul(block.into()).isqrt() * MARGIN_PERCENT / 100;
            let ahead = level.queued + self.average_inflow(level, time_left) + margin;

            // Gaps in several blocks do not add up. A large transaction must fit beside the inflow of one block. If
            // that is only one payment, it can wait for a block without one.
            let has_gap = block == 1 || self.average_inflow(level, ONE_BLOCK) <= room_beside.max(USUAL_SIZE as u64);
            ahead <= room_before + room_beside && has_gap
        };
        self.levels.get(self.levels.partition_point(leaves_room)).map(|level| level.rate)
    }

    fn average_inflow(&self, level: &Level, time: u64) -> u64 {
        (level.arrived * time).div_ceil(self.observed_time)
    }
}

impl Mempool {
    /// The fee rates for a confirmation within this many blocks. A longer target never costs more.
    pub fn forecast(&self, target: u32) -> Forecast {
        let target = target.clamp(1, MAX_TARGET_BLOCKS);
        let room = self.block_room().max(USUAL_SIZE);

        let intervals = self.busy_intervals(room);
        let arrived = Vec::from_iter(intervals.iter().map(|interval| bytes_of(interval)));
        let time_since_block = time_since_block(&arrived);
        let whole_intervals = arrived.len().saturating_sub(1) as u64;
        let observed_time = (whole_intervals * ONE_BLOCK + time_since_block).max(MIN_OBSERVED_BLOCKS * ONE_BLOCK);

        // Without the inflow, later blocks would look emptier than they will be.
        let blocks_known = u64::from(self.inflow.blocks_seen()).max(arrived.iter().sum::<u64>() / room as u64);
        let blocks = if blocks_known < MIN_OBSERVED_BLOCKS { 1 } else { target };

        let levels = levels_of(self.best_chunks(room, blocks), &intervals);

        let minimum = self.policy.min_fee_rate;
        let floor = match self.inflow.blocks_seen() {
            0 => self.recorded_rate(target),
            _ => self.estimate(MAX_TARGET_BLOCKS).and(Some(minimum)),
        };
        Forecast { blocks, room, levels, observed_time, time_since_block, ceiling: self.ceiling(), floor, minimum }
    }

    /// The best chunks, until they overfill this many blocks. A chunk that is larger than a block takes only one.
    fn best_chunks(&self, room: usize, blocks: u32) -> Vec<Competitor> {
        let mut best = Vec::new();
        let mut bytes = 0;

        for chunk in &self.chunks {
            let size = u64::from(chunk.size).min(room as u64);
            best.push(Competitor { rate: chunk.rate(), size, interval: None });

            bytes += size;
            if bytes > u64::from(blocks) * room as u64 {
                break;
            }
        }
        best
    }

    /// The inflow since it first filled half a block: the quiet blocks before a rush say nothing about it. One sender's
    /// large transaction is not a trend either, so it counts as at most a quarter of a block.
    fn busy_intervals(&self, room: usize) -> Vec<Vec<Arrived>> {
        let capped = |arrived: Arrived| Arrived { size: arrived.size.min(room / 4), ..arrived };
        let mut intervals: Vec<Vec<Arrived>> = self.inflow.intervals().map(|all| all.map(capped).collect()).collect();

        let first_busy = intervals.iter().position(|interval| 2 * bytes_of(interval) >= room as u64).unwrap_or(0);
        intervals.split_off(first_busy)
    }

    /// The best rate that waits, or that has arrived in two intervals. A single burst that is over does not count.
    fn ceiling(&self) -> Option<FeeRate> {
        let best_of_each = self.inflow.intervals().filter_map(|all| all.map(|arrived| arrived.rate).max());
        let mut best_of_each = Vec::from_iter(best_of_each);
        best_of_each.sort_by_key(|rate| Reverse(*rate));

        let second_best = best_of_each.get(1).copied();
        self.chunks.first().map(|chunk| chunk.rate()).max(second_best)
    }

    /// The record's lowest rate for this target or a shorter one, or else that for the nearest longer one.
    fn recorded_rate(&self, target: u32) -> Option<FeeRate> {
        let in_time = (1..=target).filter_map(|blocks| self.estimate(blocks)).min();
        in_time.or_else(|| (target..=MAX_TARGET_BLOCKS).find_map(|blocks| self.estimate(blocks)))
    }
}

/// Adds up the queue and the inflow, from the highest rate down.
fn levels_of(queue: Vec<Competitor>, intervals: &[Vec<Arrived>]) -> Vec<Level> {
    let mut competitors = queue;
    for (index, interval) in intervals.iter().enumerate() {
        let competitor = |it: &Arrived| Competitor { rate: it.rate, size: it.size as u64, interval: Some(index) };
        competitors.extend(interval.iter().map(competitor));
    }
    competitors.sort_by_key(|competitor| Reverse(competitor.rate));

    let mut levels = Vec::new();
    let mut queued = 0;
    let mut arrived = vec![0; intervals.len()];
    let mut variance = 0;
    for equals in competitors.chunk_by(|one, other| one.rate == other.rate) {
        for Competitor { size, interval, .. } in equals {
            match interval {
                Some(index) => arrived[*index] += size,
                None => queued += size,
            }
        }

        // The last interval is not over. More transactions may arrive more evenly, but a lower rate is never safer.
        variance = sample_variance(&arrived[..arrived.len() - 1]).max(variance);
        levels.push(Level { rate: equals[0].rate, queued, arrived: arrived.iter().sum(), variance });
    }
    levels
}

fn sample_variance(values: &[u64]) -> u64 {
    let count = values.len() as u64;
    if count < 2 {
        return 0;
    }

    let mean = values.iter().sum::<u64>() / count;
    values.iter().map(|value| value.abs_diff(mean).saturating_pow(2)).fold(0, u64::saturating_add) / (count - 1)
}

fn bytes_of(interval: &[Arrived]) -> u64 {
    interval.iter().map(|arrived| arrived.size as u64).sum()
}

/// How much of the current interval is over, without a clock: its arrivals as a share of those of an average interval.
/// A fixed half would overrate a crowd that pays right after each block, as the testnet's does.
fn time_since_block(arrived: &[u64]) -> u64 {
    let Some((current, earlier)) = arrived.split_last() else { return 0 };

    let share = (ONE_BLOCK * current * earlier.len() as u64).checked_div(earlier.iter().sum());
    share.map_or(ONE_BLOCK / 2, |share| share.min(ONE_BLOCK))
}
