//! What does proof of work cost, and is a block ever due?
//!
//! A hash meets a target t with the probability p = (t + 1) / 2²⁵⁶, whatever was tried before. So the number of hashes
//! that a search needs is geometrically distributed. It is 1/p in the mean, and more than n with the probability (1 −
//! p)ⁿ, which is nearly e^(−k) for n = k/p. A search that has failed so far needs 1/p *more* hashes in the mean. Chance
//! has no memory, so nobody's block is ever due.
//!
//! Experiment: real headers, each a new one of 80 bytes, hashed twice with SHA-256. The rules of consensus
//! ([`check_header_alone`]) check every header that is found, with a single hash. Measured: the hashes that each search
//! needs.

use tally_consensus::header::{VERSION_TOP_BITS, check_header_alone};
use tally_primitives::block::Header;
use tally_primitives::hash::MerkleRoot;
use tally_primitives::params::Params;
use tally_primitives::pow::Target;
use tally_primitives::random::Random;
use tally_sim::events::random_hash;

use crate::lab::{
    About, Axis, Comparison, Estimate, Figures, Lab, Point, Row, Run, Series, Share, Uncertain, all_allow, whole,
};

/// The most zero bits that can be asked for: a search takes 16 million hashes.
pub const MAX_ZERO_BITS: u32 = 24;

/// The most searches for all numbers of zero bits together. Each takes up to 32 bytes of memory.
pub const MAX_SEARCHES: u64 = 5_000_000;

/// Where the plot ends, in means, and its points for each.
const PLOT_MEANS: u32 = 5;
const POINTS_PER_MEAN: u32 = 4;

#[derive(Clone, Debug)]
pub struct Pow {
    /// Headers searched for each number of zero bits, spread over the runs.
    pub searches: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// Hashes that each search needed.
    hashes: Vec<u64>,
    /// Headers that were found and that the rules refuse. There must not be any.
    refused: u64,
}

/// The probability that a hash meets the target: (t + 1) / 2²⁵⁶.
pub fn chance(target: &Target) -> f64 {
    target.to_be_bytes().iter().rev().fold(1.0, |sum, byte| (sum + f64::from(*byte)) / 256.0)
}

/// The exact probability that a search needs more hashes than this many times the mean.
pub fn longer(chance: f64, means: f64) -> f64 {
    (1.0 - chance).powf(whole(means / chance) as f64)
}

/// The target of hashes that begin with this many zero bits, as far as the compact form can express it: it drops the
/// last bits of 2^(256 − n) − 1.
pub fn target_of(zero_bits: u32) -> Target {
    let mut bytes = [0xff; 32];
    let zero_bytes = (zero_bits / 8) as usize;
    bytes[..zero_bytes].fill(0);
    bytes[zero_bytes] >>= zero_bits % 8;
    let target = Target::from_be_bytes(bytes);
    target.to_compact().to_target().unwrap_or(target)
}

impl Lab for Pow {
    type Point = u32;
    type Sample = Found;

    const ABOUT: About = About {
        lab: "pow",
        parameter: "zero_bits",
        quantity: "hashes until a header's hash is low enough (real headers, real hashes)",
        rule: "mean, shares and what is left after a mean in vain all within intervals that together fail one row in a thousand, and every header valid",
        title: "Searches that need more hashes than that",
        x: Axis::linear("hashes, in means"),
        y: Axis::linear("share of searches"),
    };

    fn experiment(&self, zero_bits: &u32, run: Run) -> Found {
        let (target, mut random) = (target_of(*zero_bits), run.random());
        let mut found = Found::default();
        for _ in 0..run.part_of(self.searches) {
            let (header, hashes) = search(&target, &mut random);
            found.hashes.push(hashes);
            found.refused += u64::from(check_header_alone(&header, &target).is_err());
        }
        found
    }

    fn row(&self, zero_bits: &u32, samples: &[Found]) -> Row {
        let chance = chance(&target_of(*zero_bits));
        let mean = 1.0 / chance;
        let hashes = all_hashes(samples);

        let needed = Estimate::over(&hashes, |hashes| *hashes as f64).against(mean);
        let over_one_mean = share_over(1.0, &hashes, chance);
        let over_three_means = share_over(3.0, &hashes, chance);
        let left_after_a_mean = hashes_left_after(whole(mean) as u64, &hashes).against(mean);

        let figures_fit = all_allow(&[&needed, &over_one_mean, &over_three_means, &left_after_a_mean]);
        let every_header_is_valid = samples.iter().all(|sample| sample.refused == 0);

        Row::new(f64::from(*zero_bits), &needed.measured, needed.theory, figures_fit && every_header_is_valid).with([
            ("over_1_mean", over_one_mean.measured.value()),
            ("over_1_theory", over_one_mean.theory),
            ("over_3_means", over_three_means.measured.value()),
            ("over_3_theory", over_three_means.theory),
            ("more_after_1_mean", left_after_a_mean.measured.mean),
        ])
    }

    fn series(&self, rows: &[Row], samples: &[Found]) -> Vec<Series> {
        let theory = Series::curve("e^−x", Self::ABOUT.x, 0.0, f64::from(PLOT_MEANS), |means| (-means).exp());
        let hashes = all_hashes(&samples[samples.len() - samples.len() / rows.len()..]);
        let hardest = mean_at_the_hardest(rows);
        vec![
            theory,
            survivors("searches that need more (hardest target)", &hashes, 0, hardest),
            survivors("of those in vain for a mean: still more", &hashes, whole(hardest) as u64, hardest),
        ]
    }

    fn figures(&self, rows: &[Row], _: &[Found]) -> Figures {
        vec![
            ("searches", self.searches as f64),
            ("hashes_to_check", 1.0),
            ("hashes_to_find_at_the_hardest", mean_at_the_hardest(rows)),
            ("hashes_to_find_on_mainnet_at_least", 1.0 / chance(&Params::mainnet().target_limit())),
        ]
    }
}

/// The share of searches that need more hashes than this many times the mean.
fn share_over(means: f64, hashes: &[u64], chance: f64) -> Comparison<Share> {
    let mean = 1.0 / chance;
    let limit = whole(means * mean) as u64;
    Share::over(hashes, |hashes| *hashes > limit).against(longer(chance, means))
}

/// How many more hashes a search needs after this many have failed.
fn hashes_left_after(failed: u64, hashes: &[u64]) -> Estimate {
    let longer: Vec<u64> = hashes.iter().copied().filter(|hashes| *hashes > failed).collect();
    Estimate::over(&longer, |hashes| (hashes - failed) as f64)
}

fn mean_at_the_hardest(rows: &[Row]) -> f64 {
    rows.last().map_or(0.0, |row| row.theory)
}

fn all_hashes(samples: &[Found]) -> Vec<u64> {
    samples.iter().flat_map(|sample| sample.hashes.iter().copied()).collect()
}

/// Finds a new header whose hash meets the target. Returns it with the number of hashes that this took.
fn search(target: &Target, random: &mut Random) -> (Header, u64) {
    let params = Params::mainnet();
    let mut header = Header {
        version: VERSION_TOP_BITS,
        prev_block: params.genesis_hash(),
        merkle_root: MerkleRoot::from_bytes(random_hash(random)),
        time: params.genesis_time,
        bits: target.to_compact(),
        nonce: 0,
    };
    header.find_nonce(|hash| target.is_met_by(hash)).expect("the target is easy");
    (header, u64::from(header.nonce) + 1)
}

/// Of the searches that need more than `start` hashes, the share that needs more than x means beyond `start`.
fn survivors(name: &'static str, hashes: &[u64], start: u64, mean: f64) -> Series {
    let candidates: Vec<u64> = hashes.iter().copied().filter(|hashes| *hashes > start).collect();
    let point = |step: u32| {
        let x = f64::from(step) / f64::from(POINTS_PER_MEAN);
        let share = Share::over(&candidates, |hashes| *hashes > start + whole(x * mean) as u64);
        Point { x, y: share.value(), interval: Some(share.printed()) }
    };
    Series { name, points: (0..=PLOT_MEANS * POINTS_PER_MEAN).map(point).collect(), is_line: false }
}
