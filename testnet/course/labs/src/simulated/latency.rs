//! How many blocks are lost because news of a block takes time?
//!
//! N equal miners together find a block every T, and each block reaches all others after D. While the first block of a
//! height is on its way, others may find another one of the same height, and one of the two is lost: a stale block. The
//! well-known estimate of their share is x / (1 + x) with x = (N − 1)/N · D/T. It forgets that the finders of a height
//! know it already, and may find the next one before D is over.
//!
//! Exactly: the next height is reached with the first block found by somebody who has one of this height, or after D by
//! anybody. If this has not happened after a time s, all m blocks found by then had different finders (the birthday
//! problem). That has the probability
//!
//! P(s) = e^(−s/T) · Σ_m (s/T)^m / m! · Π_{j ≤ m} (1 − j/N)
//!
//! A height lasts ∫₀^D P(s) ds + P(D) · T. The share of blocks that counts is T divided by that.
//!
//! Experiment: real nodes that mine. The peer protocol is left out on purpose, since its one to three trips would make
//! D a mixture. Every block is submitted to the other nodes D after it was found. Checks, forks and the choice between
//! two equal blocks are the nodes' own. Measured: the share of blocks that are not in the chain at the end.

use tally_sim::network::Network;
use tally_sim::world::{Miner, World, WorldConfig};

use crate::lab::{About, Axis, Estimate, Lab, RULE, Row, Run, Series, Uncertain};

const MINERS: usize = 20;

const SPACING_MS: u64 = 10_000;

/// Delay over spacing, in thousandths.
pub const DELAYS_PER_MILLE: [u64; 6] = [20, 50, 100, 200, 500, 1_000];

#[derive(Clone, Copy, Debug)]
pub struct Latency {
    pub blocks: u64,
}

pub fn estimate(miners: usize, delay_over_spacing: f64) -> f64 {
    let x = (miners - 1) as f64 / miners as f64 * delay_over_spacing;
    x / (1.0 + x)
}

/// The exact share of blocks that are lost.
pub fn stale_share(miners: usize, delay_over_spacing: f64) -> f64 {
    // Simpson's rule, in units of the spacing.
    const STEPS: u32 = 200;
    let step = delay_over_spacing / f64::from(STEPS);
    let weight = |position: u32| match position {
        0 | STEPS => 1.0,
        odd if odd % 2 == 1 => 4.0,
        _ => 2.0,
    };
    let values = (0..=STEPS).map(|position| weight(position) * unreached(miners, f64::from(position) * step));
    let integral = values.sum::<f64>() * step / 3.0;
    let height_lasts = integral + unreached(miners, delay_over_spacing);
    1.0 - 1.0 / height_lasts
}

/// P(s): the probability that the next height has not been reached at this time after the first block of a height.
fn unreached(miners: usize, time: f64) -> f64 {
    let mut term = 1.0;
    let mut sum = 1.0;
    for found in 1..miners {
        term *= time / found as f64 * (1.0 - found as f64 / miners as f64);
        sum += term;
    }
    sum * (-time).exp()
}

/// The experiment: the share of blocks that are lost if a block reaches the other miners after this delay, in
/// thousandths of the spacing.
pub(super) fn lost(miners: usize, delay_per_mille: u64, blocks: u64, seed: u64) -> f64 {
    let delay_ms = delay_per_mille * SPACING_MS / 1_000;
    let mut world = World::new(WorldConfig::new(seed, miners, Vec::new(), Network::constant(1)));
    world.submits_after_ms = Some(delay_ms);
    world.start_mining(Miner::equal(miners, SPACING_MS));
    while world.blocks_mined() < blocks {
        world.run(SPACING_MS / 10);
    }
    world.stop_mining();
    world.run(2 * delay_ms + 1);
    let height = (0..miners).map(|host| world.height(host)).max().unwrap_or(0);
    1.0 - f64::from(height) / world.blocks_mined() as f64
}

impl Lab for Latency {
    type Point = u64;
    type Sample = f64;

    const ABOUT: About = About {
        lab: "latency",
        parameter: "delay_over_spacing",
        quantity: "share of blocks that are lost",
        rule: RULE,
        title: "Blocks lost because news travels slowly",
        x: Axis::logarithmic("delay / spacing"),
        y: Axis::linear("share of blocks lost"),
    };

    fn experiment(&self, per_mille: &u64, run: Run) -> f64 {
        lost(MINERS, *per_mille, self.blocks, run.seed)
    }

    fn row(&self, per_mille: &u64, samples: &[f64]) -> Row {
        let ratio = *per_mille as f64 / 1_000.0;
        let (lost, theory) = (Estimate::of(samples), stale_share(MINERS, ratio));
        let lost = lost.with_variance(theory * (1.0 - theory) / self.blocks as f64);
        Row::new(ratio, &lost, theory, lost.allows(theory)).with([("estimate", estimate(MINERS, ratio))])
    }

    fn series(&self, rows: &[Row], _: &[f64]) -> Vec<Series> {
        let [theory, estimate] = curves(MINERS);
        vec![Series::measured(rows), theory, estimate]
    }
}

/// The exact share and its estimate, for a plot.
pub(super) fn curves(miners: usize) -> [Series; 2] {
    let (x, from, to) = (Latency::ABOUT.x, 0.01, 1.5);
    [
        Series::curve("theory", x, from, to, |ratio| stale_share(miners, ratio)),
        Series::curve("x / (1 + x)", x, from, to, |ratio| estimate(miners, ratio)),
    ]
}
