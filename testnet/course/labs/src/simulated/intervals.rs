//! How far apart are blocks, and how long do confirmations take?
//!
//! Each miner finds blocks at random moments, at a rate of its own. Together that is one Poisson process: the time from
//! a block to the next is exponentially distributed with the mean T, and below x with the probability 1 − e^(−x/T).
//!
//! Waiting has no memory. Somebody who looks at a random moment waits T for the next block, not T/2. The last block was
//! T ago just as well, so the interval around a random moment is 2 T long: long intervals hold more moments (the
//! inspection paradox).
//!
//! k blocks take k T in the mean, with the variance k T². They take at most x with the probability (A. K. Erlang, 1909)
//!
//! 1 − e^(−x/T) Σ (x/T)^j / j! for j from 0 to k − 1
//!
//! Experiment: blocks as moments on a line, without nodes, in units of T. Measured: six figures, from blocks and from
//! random moments.

use std::collections::BTreeMap;

use tally_primitives::random::Random;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Point, Row, Run, Series, Uncertain, all_allow};

/// The most confirmations that can be waited for.
pub const MAX_CONFIRMATIONS: u32 = 100;

/// Time before the first moment that counts. By then there has been a block, except in one run of 10¹⁷.
const WARM_UP: f64 = 40.0;

/// A chain takes about 40 bytes for each block, so a longer run consists of several chains.
const MAX_CHAIN_BLOCKS: u64 = 500_000;

/// Times for which the plot shows the share of shorter intervals.
const PLOTTED: [f64; 10] = [0.1, 0.25, 0.5, 0.75, 1.0, 1.5, 2.0, 3.0, 4.0, 5.0];

#[derive(Clone, Debug)]
pub struct Intervals {
    /// Miners. The second has twice the hash rate of the first, the third three times, and so on.
    pub miners: u32,
    /// Confirmations that somebody waits for: 1 to [`MAX_CONFIRMATIONS`].
    pub confirmations: Vec<u32>,
    /// The limit, in mean waits, for the share of shorter waits.
    pub within: f64,
    /// Blocks, and as many random moments, spread over the runs.
    pub blocks: u64,
}

/// Means over one run for a number of blocks k.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Waits {
    /// From a random moment to the k-th block after it.
    from_a_moment: f64,
    /// From the block before that moment to the same block.
    around: f64,
    /// From a block to the k-th after it.
    from_a_block: f64,
    /// The square of that time's distance from k.
    variance: f64,
    /// The share of times from a block, and from a moment, that are below the limit.
    block_within: f64,
    moment_within: f64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Observed {
    waits: BTreeMap<u32, Waits>,
    /// Shares of intervals, and of intervals around random moments, below each of [`PLOTTED`].
    intervals: Vec<f64>,
    around: Vec<f64>,
}

/// The probability that `blocks` blocks take at most `time` mean intervals.
pub fn erlang(blocks: u32, time: f64) -> f64 {
    let (mut term, mut sum) = ((-time).exp(), 0.0);
    for number in 1..=blocks {
        sum += term;
        term *= time / f64::from(number);
    }
    1.0 - sum
}

impl Lab for Intervals {
    type Point = u32;
    type Sample = Observed;

    const ABOUT: About = About {
        lab: "intervals",
        parameter: "confirmations",
        quantity: "time from a random moment to that many blocks, in mean intervals (moments on a line, without nodes)",
        rule: "the waits from a moment and from a block, the time around a moment, the variance and both shares of short waits within intervals (Student's t over independent worlds) that together fail one row in a thousand",
        title: "Intervals that are shorter",
        x: Axis::linear("time, in mean intervals"),
        y: Axis::linear("share"),
    };
    const MEASURES_ALL_POINTS: bool = true;

    fn experiment(&self, _: &u32, run: Run) -> Observed {
        let mut random = run.random();
        let blocks = run.part_of(self.blocks).max(1);
        let chains = blocks.div_ceil(MAX_CHAIN_BLOCKS);

        let mut mean = self.observe_chain(blocks / chains, &mut random);
        for count in 2..=chains {
            mean.include(&self.observe_chain(blocks / chains, &mut random), count);
        }
        mean
    }

    fn row(&self, confirmations: &u32, samples: &[Observed]) -> Row {
        let mean = f64::from(*confirmations);
        let waits: Vec<Waits> = samples.iter().map(|sample| sample.waits[confirmations]).collect();

        let from_a_moment = Estimate::over(&waits, |waits| waits.from_a_moment).against(mean);
        let from_a_block = Estimate::over(&waits, |waits| waits.from_a_block).against(mean);
        let around = Estimate::over(&waits, |waits| waits.around).against(mean + 1.0);
        let variance = Estimate::over(&waits, |waits| waits.variance).against(mean);

        let within = erlang(*confirmations, self.within * mean);
        // Waits overlap, so a run has only one independent wait for each `mean` blocks.
        let of_share = within * (1.0 - within) * mean * samples.len() as f64 / self.blocks as f64;
        let block_within = Estimate::over(&waits, |waits| waits.block_within).with_variance(of_share).against(within);
        let moment_within = Estimate::over(&waits, |waits| waits.moment_within).with_variance(of_share).against(within);

        let all_six_fit =
            all_allow(&[&from_a_moment, &from_a_block, &around, &variance, &block_within, &moment_within]);

        Row::new(mean, &from_a_moment.measured, from_a_moment.theory, all_six_fit).with([
            ("from_a_block", from_a_block.measured.mean),
            ("variance", variance.measured.mean),
            ("around", around.measured.mean),
            ("around_theory", around.theory),
            ("within", block_within.measured.mean),
            ("within_theory", block_within.theory),
        ])
    }

    fn series(&self, _: &[Row], samples: &[Observed]) -> Vec<Series> {
        let x = Self::ABOUT.x;
        vec![
            plotted("intervals", samples, |sample| &sample.intervals),
            Series::curve("1 − e^−x", x, 0.0, 5.0, |time| erlang(1, time)),
            plotted("intervals around random moments", samples, |sample| &sample.around),
            Series::curve("1 − (1 + x) e^−x", x, 0.0, 5.0, |time| erlang(2, time)),
        ]
    }

    fn figures(&self, _: &[Row], _: &[Observed]) -> Figures {
        vec![("miners", f64::from(self.miners)), ("within_times_the_mean", self.within)]
    }
}

impl Observed {
    /// Turns the mean of `count - 1` chains into that of `count`.
    fn include(&mut self, chain: &Observed, count: u64) {
        let include = |mean: &mut f64, figure: f64| *mean += (figure - *mean) / count as f64;

        for (mean, waits) in self.waits.values_mut().zip(chain.waits.values()) {
            include(&mut mean.from_a_moment, waits.from_a_moment);
            include(&mut mean.around, waits.around);
            include(&mut mean.from_a_block, waits.from_a_block);
            include(&mut mean.variance, waits.variance);
            include(&mut mean.block_within, waits.block_within);
            include(&mut mean.moment_within, waits.moment_within);
        }

        let shares = self.intervals.iter_mut().chain(&mut self.around);
        for (mean, share) in shares.zip(chain.intervals.iter().chain(&chain.around)) {
            include(mean, *share);
        }
    }
}

impl Intervals {
    fn observe_chain(&self, blocks: u64, random: &mut Random) -> Observed {
        let end = blocks as f64;
        let most = self.confirmations.iter().copied().max().unwrap_or(1) as usize;
        let chain = Chain::grow(self.miners, end, most, random);
        let moments: Vec<f64> = (0..blocks).map(|_| random.fraction() * end).collect();
        let intervals = chain.times[chain.first..].windows(2).take(moments.len()).map(|pair| pair[1] - pair[0]);
        let around = moments.iter().map(|moment| {
            let next = chain.after(*moment);
            chain.times[next] - chain.times[next - 1]
        });
        let waits = self.confirmations.iter().map(|count| (*count, self.waits(&chain, &moments, *count)));
        Observed {
            waits: waits.collect(),
            intervals: shares_below(&intervals.collect::<Vec<_>>()),
            around: shares_below(&around.collect::<Vec<_>>()),
        }
    }

    fn waits(&self, chain: &Chain, moments: &[f64], confirmations: u32) -> Waits {
        let (mut sums, k) = (Waits::default(), confirmations as usize);
        let (mean, limit) = (f64::from(confirmations), self.within * f64::from(confirmations));
        let below = |time: f64| if time < limit { 1.0 } else { 0.0 };
        for moment in moments {
            let next = chain.after(*moment);
            let wait = chain.times[next + k - 1] - moment;
            sums.from_a_moment += wait;
            sums.moment_within += below(wait);
            sums.around += chain.times[next + k - 1] - chain.times[next - 1];
        }
        for pair in chain.times[chain.first..].windows(k + 1).take(moments.len()) {
            let time = pair[k] - pair[0];
            sums.from_a_block += time;
            sums.block_within += below(time);
            sums.variance += (time - mean) * (time - mean);
        }
        let count = moments.len() as f64;
        Waits {
            from_a_moment: sums.from_a_moment / count,
            around: sums.around / count,
            from_a_block: sums.from_a_block / count,
            variance: sums.variance / count,
            block_within: sums.block_within / count,
            moment_within: sums.moment_within / count,
        }
    }
}

/// The share of times below each of [`PLOTTED`].
fn shares_below(times: &[f64]) -> Vec<f64> {
    let share = |limit: &f64| times.iter().filter(|time| *time < limit).count() as f64 / times.len() as f64;
    PLOTTED.iter().map(share).collect()
}

fn plotted(name: &'static str, samples: &[Observed], shares: fn(&Observed) -> &Vec<f64>) -> Series {
    let point = |(place, x): (usize, &f64)| {
        let share = Estimate::over(samples, |sample| shares(sample)[place]);
        Point { x: *x, y: share.mean, interval: Some(share.printed()) }
    };
    Series { name, points: PLOTTED.iter().enumerate().map(point).collect(), is_line: false }
}

/// Blocks as moments.
struct Chain {
    times: Vec<f64>,
    /// The first block after time 0.
    first: usize,
}

impl Chain {
    /// Finds blocks from [`WARM_UP`] before time 0 on, until there are `end` and `more` after the first, and `more`
    /// after the time `end`.
    fn grow(miners: u32, end: f64, more: usize, random: &mut Random) -> Chain {
        let total: f64 = (1..=miners).map(f64::from).sum();
        let means: Vec<f64> = (1..=miners).map(|rate| total / f64::from(rate)).collect();
        let mut next: Vec<f64> = means.iter().map(|mean| mean * exponential(random) - WARM_UP).collect();
        let (mut times, mut since_zero, mut since_end) = (Vec::new(), 0.0, 0);
        while since_end <= more || since_zero < end + more as f64 + 1.0 {
            let Some(finder) = (0..next.len()).min_by(|a, b| next[*a].total_cmp(&next[*b])) else {
                break;
            };
            let time = next[finder];
            next[finder] += means[finder] * exponential(random);
            since_zero += if time > 0.0 { 1.0 } else { 0.0 };
            since_end += usize::from(time > end);
            times.push(time);
        }
        let first = times.partition_point(|time| *time <= 0.0);
        Chain { times, first }
    }

    fn after(&self, moment: f64) -> usize {
        self.times.partition_point(|time| *time <= moment).max(1)
    }
}

/// An exponentially distributed time with the mean 1. [`Random::exponential`] ends at eight means. Since waiting has no
/// memory, the rest is drawn again.
pub(crate) fn exponential(random: &mut Random) -> f64 {
    const UNIT: u64 = 1 << 40;
    const MEANS: u64 = 8;
    let mut before = 0.0;
    loop {
        let part = random.exponential(UNIT);
        if part < MEANS * UNIT {
            return before + part as f64 / UNIT as f64;
        }
        before += MEANS as f64;
    }
}
