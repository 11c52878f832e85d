//! How does the difficulty follow the hash rate? ASERT, which the nodes compute at each block, against Bitcoin's window
//! of 2,016 blocks.
//!
//! **ASERT.** The difficulty is D = 2^(s/H), where s is how many seconds the chain is ahead of its schedule and H is
//! the half-life. If the hash rate becomes f times as large, blocks come f times as fast, s grows, and ds/dt = f
//! 2^(−s/H) − 1. So dD/dt = (ln 2 / H) (f − D), which is solved by
//!
//! D(t) = f − (f − 1) 2^(−t/H)
//!
//! **The error halves in each half-life**, up or down, however large it is. The expected spacing, in units of the one
//! wanted, is D/f. It is within 10 % again after t = H log₂(10 |1 − 1/f|), when (t + H log₂ D(t)) / T blocks have been
//! found. In the end the chain is exactly H log₂ f seconds further ahead of its schedule than before: one half-life if
//! the hash rate doubles.
//!
//! **The window.** Every 2,016 blocks Bitcoin multiplies the target by how long they took, at most by 4 and at least by
//! 1/4. It measures from the window's first block to its last, so 2,015 intervals, and divides by 2,016. In the long
//! run blocks therefore come 2016/2015 of the spacing apart. After a step at a window's first block nothing happens for
//! 2,016 blocks.
//!
//! **A pool that hops** mines only while the difficulty is low. Let the hash rate be 1 without the pool and R with it,
//! and let the pool mine while the difficulty is below √R. The window's difficulty then swings between 1 and m = min(R,
//! 4) forever, and it is low while the pool mines. The mean spacing is (m + 1/R) / 2, and a hash of the pool earns (1 +
//! m R) / (1 + R) times as much as one of the others. With ASERT the difficulty stays at √R, and a hash earns the same
//! for all, except for a block's step.
//!
//! Experiment: ASERT as the nodes compute it, and the window as a model. How far ahead the chain settles is measured on
//! many chains whose times are random. Everything else is measured on one chain whose blocks take exactly their
//! expected times, so that it can be compared with the formulas to a few parts in a thousand.

use tally_consensus::difficulty::{ANCHOR_HEIGHT, next_bits};
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::random::Random;
use tally_primitives::units::Height;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Uncertain, whole};
use crate::simulated::intervals::exponential;
use crate::simulated::pow::chance;

const SECONDS_PER_HOUR: f64 = 3_600.0;

/// How near the spacing must be to count as right again.
const NEAR: f64 = 0.1;

/// How far a chain of single blocks may be from the formulas, which treat time as continuous.
const TOLERANCE: f64 = 0.01;
const TOLERANCE_SPACINGS: f64 = 2.0;

/// Half-lives after a step until only 2^−20 of the error is left.
const SETTLING: f64 = 20.0;
/// Half-lives in which is measured.
const MEASURING: f64 = 20.0;
/// Half-lives in which a pool hops.
const HOPPING: f64 = 40.0;

#[derive(Clone, Debug)]
pub struct Retarget {
    /// Seconds that a block should take.
    pub spacing: u32,
    /// ASERT's half-life, in seconds.
    pub half_life: u32,
}

/// How a rule comes back to the wanted spacing after a step.
struct Recovery {
    seconds: f64,
    blocks: f64,
    /// The longest expected interval, in spacings.
    worst: f64,
}

impl Recovery {
    fn is_close_to(&self, theory: &Recovery, spacing_seconds: f64) -> bool {
        is_close(self.seconds, theory.seconds, TOLERANCE_SPACINGS * spacing_seconds)
            && is_close(self.blocks, theory.blocks, TOLERANCE_SPACINGS)
            && is_close(self.worst, theory.worst, 0.0)
    }
}

/// What a hopping pool does to a chain, and earns.
struct Hopping {
    /// The mean spacing, in units of the one wanted.
    spacing: f64,
    /// What a hash of the pool earns, compared with one of the others.
    gain: f64,
}

impl Hopping {
    fn is_close_to(&self, theory: &Hopping) -> bool {
        is_close(self.spacing, theory.spacing, 0.0) && is_close(self.gain, theory.gain, 0.0)
    }

    /// Whether the spacing stays right, and a hash earns the same for all except for this step of the difficulty.
    fn gains_nothing_beyond(&self, step: f64) -> bool {
        is_close(self.spacing, 1.0, 0.0) && is_close(self.gain, 1.0, TOLERANCE + step)
    }
}

/// The formulas above.
impl Retarget {
    fn recovery_theory(&self, factor: f64) -> Recovery {
        let half_life = self.half_life();
        let seconds = half_life * ((1.0 - 1.0 / factor).abs() / NEAR).log2().max(0.0);
        let difficulty = factor - (factor - 1.0) * (-seconds / half_life).exp2();
        let blocks = (seconds + half_life * difficulty.log2()) / self.seconds();
        Recovery { seconds, blocks, worst: (1.0 / factor).max(1.0) }
    }

    /// A block's step of the difficulty, which is all that a hopping pool can use with ASERT.
    fn asert_step(&self, factor: f64) -> f64 {
        let jump = factor.max(1.0 / factor);
        (jump.sqrt() - 1.0) * core::f64::consts::LN_2 * self.seconds() / self.half_life()
    }

    fn hopping_theory(factor: f64) -> Hopping {
        let jump = factor.max(1.0 / factor);
        let swing = jump.min(CLAMP);
        Hopping { spacing: (1.0 / jump + swing) / 2.0 * LONG_RUN, gain: (1.0 + swing * jump) / (1.0 + jump) }
    }
}

impl Lab for Retarget {
    type Point = f64;
    type Sample = f64;

    const ABOUT: About = About {
        lab: "retarget",
        parameter: "factor",
        quantity: "half-lives ahead of schedule, compared with before the hash rate changed by that factor (the nodes' ASERT, without nodes)",
        rule: "half-lives ahead within the 99.9 % interval (Student's t over independent chains); ASERT's recovery within 1 %, or two spacings, of its formulas; a hopping pool's spacing and gain within 1 % of their formulas, and under ASERT within 1 % of 1 (the gain may differ by one block's step more)",
        title: "Expected spacing after the hash rate has changed",
        x: Axis::linear("blocks"),
        y: Axis::linear("expected spacing, in units of the one wanted"),
    };

    fn experiment(&self, factor: &f64, run: Run) -> f64 {
        let (mut rule, mut random) = (self.asert(), run.random());
        let before = self.mean_ahead(&mut rule, 1.0, &mut random);
        self.mean_ahead(&mut rule, *factor, &mut random) - before
    }

    fn row(&self, factor: &f64, samples: &[f64]) -> Row {
        let factor = *factor;
        let ahead = Estimate::of(samples);
        let theory = factor.log2();

        let asert = self.after_step(self.asert(), factor);
        let asert_theory = self.recovery_theory(factor);
        let window = self.after_step(self.window(), factor);

        let hop_asert = self.hop(self.asert(), factor);
        let hop_window = self.hop(self.window(), factor);
        let hop_window_theory = Self::hopping_theory(factor);

        let recovery_fits = asert.is_close_to(&asert_theory, self.seconds());
        let hopping_fits =
            hop_asert.gains_nothing_beyond(self.asert_step(factor)) && hop_window.is_close_to(&hop_window_theory);

        Row::new(factor, &ahead, theory, ahead.allows(theory) && recovery_fits && hopping_fits).with([
            ("asert_hours", asert.seconds / SECONDS_PER_HOUR),
            ("asert_hours_theory", asert_theory.seconds / SECONDS_PER_HOUR),
            ("asert_blocks", asert.blocks),
            ("asert_blocks_theory", asert_theory.blocks),
            ("asert_worst_interval", asert.worst),
            ("window_hours", window.seconds / SECONDS_PER_HOUR),
            ("window_blocks", window.blocks),
            ("window_worst_interval", window.worst),
            ("hop_asert_spacing", hop_asert.spacing),
            ("hop_asert_gain", hop_asert.gain),
            ("hop_window_spacing", hop_window.spacing),
            ("hop_window_spacing_theory", hop_window_theory.spacing),
            ("hop_window_gain", hop_window.gain),
            ("hop_window_gain_theory", hop_window_theory.gain),
        ])
    }

    fn series(&self, _: &[Row], _: &[f64]) -> Vec<Series> {
        let (slow, fast) = (0.5, 2.0);
        vec![
            self.course("ASERT, half the hash rate", self.asert(), slow),
            self.course("window, half", self.window(), slow),
            self.course("ASERT, double", self.asert(), fast),
            self.course("window, double", self.window(), fast),
        ]
    }

    fn figures(&self, _: &[Row], _: &[f64]) -> Figures {
        vec![
            ("spacing_seconds", self.seconds()),
            ("half_life_seconds", self.half_life()),
            ("window_blocks", WINDOW as f64),
            ("window_long_run_error", LONG_RUN - 1.0),
        ]
    }
}

fn is_close(measured: f64, formula: f64, slack: f64) -> bool {
    (measured - formula).abs() <= slack.max(TOLERANCE * formula.abs())
}

impl Retarget {
    fn asert(&self) -> Asert {
        Asert::new(self.spacing, self.half_life)
    }

    fn window(&self) -> Window {
        Window::new(self.spacing)
    }

    fn seconds(&self) -> f64 {
        f64::from(self.spacing)
    }

    fn half_life(&self) -> f64 {
        f64::from(self.half_life)
    }

    /// Blocks that are found in this many half-lives on schedule.
    fn blocks_in(&self, half_lives: f64) -> usize {
        whole((half_lives * self.half_life() / self.seconds()).ceil())
    }

    /// How many half-lives a chain with random times is ahead of its schedule, in the mean over some blocks.
    fn mean_ahead(&self, rule: &mut Asert, rate: f64, random: &mut Random) -> f64 {
        let mut next_ahead = || {
            let expected = rule.difficulty() / rate * self.seconds();
            rule.found_after(expected * exponential(random));
            rule.seconds_ahead()
        };
        for _ in 0..self.blocks_in(SETTLING) {
            next_ahead();
        }
        let blocks = self.blocks_in(MEASURING);
        let sum: f64 = (0..blocks).map(|_| next_ahead()).sum();
        sum / blocks as f64 / self.half_life()
    }

    /// Changes the hash rate of a chain whose blocks take their expected times.
    fn after_step(&self, mut rule: impl Rule, factor: f64) -> Recovery {
        let mut recovery = Recovery { seconds: 0.0, blocks: 0.0, worst: 1.0 };
        // ASERT recovers within eight half-lives, and finds fewer blocks in them than these. The window needs two
        // windows.
        let most = self.blocks_in(16.0).max(4 * WINDOW);
        let (mut seconds, mut is_near) = (0.0, false);
        for block in 0..most {
            let spacing = rule.difficulty() / factor;
            recovery.worst = recovery.worst.max(spacing);
            match (spacing - 1.0).abs() <= NEAR {
                true if !is_near => (recovery.seconds, recovery.blocks, is_near) = (seconds, block as f64, true),
                false => is_near = false,
                true => {}
            }
            seconds += spacing * self.seconds();
            rule.found_after(spacing * self.seconds());
        }
        recovery
    }

    /// Lets a pool come when the difficulty is low, and go when it is high.
    fn hop(&self, mut rule: impl Rule, factor: f64) -> Hopping {
        let jump = factor.max(1.0 / factor);
        let before = rule.whole_cycles(self.blocks_in(SETTLING));
        let blocks = rule.whole_cycles(self.blocks_in(HOPPING));
        let (mut seconds, mut pool_seconds, mut pool_blocks, mut others_blocks) = (0.0, 0.0, 0.0, 0.0);
        for block in 0..before + blocks {
            let is_low = rule.difficulty() < jump.sqrt();
            let rate = if is_low { jump } else { 1.0 };
            let spacing = rule.difficulty() / rate;
            rule.found_after(spacing * self.seconds());
            if block < before {
                continue;
            }
            seconds += spacing;
            pool_seconds += if is_low { spacing } else { 0.0 };
            pool_blocks += (rate - 1.0) / rate;
            others_blocks += 1.0 / rate;
        }

        // A pool has no hashes at a factor of 1, and near 1 the difficulty may never be low enough. It then gains nothing.
        let pool_hashes = pool_seconds * (jump - 1.0);
        let gain = if pool_hashes > 0.0 { (pool_blocks / pool_hashes) / (others_blocks / seconds) } else { 1.0 };
        Hopping { spacing: seconds / blocks as f64, gain }
    }

    /// The expected spacing of three windows after a step.
    fn course(&self, name: &'static str, mut rule: impl Rule, factor: f64) -> Series {
        const PARTS: usize = 24;
        let mut points = Vec::new();
        for block in 0..3 * WINDOW {
            let spacing = rule.difficulty() / factor;
            if block % (WINDOW / PARTS) == 0 {
                points.push((block as f64, spacing));
            }
            rule.found_after(spacing * self.seconds());
        }
        Series::line(name, points)
    }
}

/// Blocks in Bitcoin's window.
const WINDOW: usize = 2_016;
/// The spacing that the window settles at, since it measures 2,015 intervals and wants 2,016.
const LONG_RUN: f64 = 2_016.0 / 2_015.0;
/// The most that Bitcoin's rule changes the target by.
const CLAMP: f64 = 4.0;

/// Half-lives that a chain is ahead of its schedule when a lab begins. The easiest target is far away then.
const START_HALF_LIVES: u32 = 40;

/// A rule that gives each block its difficulty.
trait Rule {
    /// The next block's difficulty. It is 1 when a lab begins.
    fn difficulty(&self) -> f64;
    /// Adds a block that was found this long after the last one.
    fn found_after(&mut self, seconds: f64);
    /// Rounds a number of blocks up to whole cycles of what the rule repeats.
    fn whole_cycles(&self, blocks: usize) -> usize;
}

/// [`next_bits`], as every node calls it for every block.
struct Asert {
    params: Params,
    anchor_time: u32,
    /// Of the last block.
    height: Height,
    time: f64,
    start_chance: f64,
    bits: CompactTarget,
}

impl Asert {
    /// A chain of a mainnet with this spacing and half-life. It is [`START_HALF_LIVES`] ahead, and its hash rate keeps
    /// it there.
    fn new(spacing: u32, half_life: u32) -> Asert {
        let params = Params { spacing_seconds: spacing, half_life_seconds: Some(half_life), ..Params::mainnet() };
        let anchor_time = params.genesis_time;
        // Blocks that were all found at once put the chain ahead. The last one comes a little later, so that these are
        // whole half-lives: the chance is then halved a whole number of times, which every machine computes alike.
        // `exp2` may differ in its last digit, and so would the whole chain that follows.
        let ahead = START_HALF_LIVES * half_life;
        let blocks = ahead.div_ceil(spacing);
        let time = f64::from(anchor_time) + f64::from(blocks * spacing - ahead);
        let start_chance = chance(&params.target_limit()) / (1_u64 << START_HALF_LIVES) as f64;
        let height = ANCHOR_HEIGHT.saturating_add(blocks);
        let mut asert = Asert { time, bits: params.limit, anchor_time, height, start_chance, params };
        asert.compute();
        asert
    }

    fn seconds_ahead(&self) -> f64 {
        let blocks = self.height.get() - ANCHOR_HEIGHT.get();
        f64::from(blocks) * f64::from(self.params.spacing_seconds) - (self.time - f64::from(self.anchor_time))
    }

    fn compute(&mut self) {
        // Headers have whole seconds.
        let time = u32::try_from(whole(self.time)).unwrap_or(u32::MAX);
        self.bits = next_bits(&self.params, self.height.next(), time, Some(self.anchor_time));
    }
}

impl Rule for Asert {
    fn difficulty(&self) -> f64 {
        self.bits.to_target().map_or(1.0, |target| self.start_chance / chance(&target))
    }

    fn found_after(&mut self, seconds: f64) {
        self.time += seconds;
        self.height = self.height.next();
        self.compute();
    }

    fn whole_cycles(&self, blocks: usize) -> usize {
        blocks
    }
}

/// Bitcoin's rule: every [`WINDOW`] blocks, from the time between the window's first block and its last.
struct Window {
    spacing: f64,
    difficulty: f64,
    /// Blocks of this window that are found.
    found: usize,
    /// Seconds since its first block.
    taken: f64,
}

impl Window {
    fn new(spacing: u32) -> Window {
        Window { spacing: f64::from(spacing), difficulty: 1.0, found: 0, taken: 0.0 }
    }
}

impl Rule for Window {
    fn difficulty(&self) -> f64 {
        self.difficulty
    }

    fn found_after(&mut self, seconds: f64) {
        // The interval before a window's first block belongs to no window: that is the off-by-one.
        self.taken += if self.found == 0 { 0.0 } else { seconds };
        self.found += 1;
        if self.found == WINDOW {
            let easier = self.taken / (WINDOW as f64 * self.spacing);
            self.difficulty /= easier.clamp(1.0 / CLAMP, CLAMP);
            (self.found, self.taken) = (0, 0.0);
        }
    }

    fn whole_cycles(&self, blocks: usize) -> usize {
        blocks.div_ceil(2 * WINDOW) * 2 * WINDOW
    }
}
