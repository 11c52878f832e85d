//! How long does it take until new rules apply, and what if nobody asks the miners?
//!
//! A share p of the miners is ready, and signals that in its blocks. A window of n blocks decides for the change if t
//! of them signal. That happens with the probability q, the tail of a binomial distribution, so it takes 1 / q windows
//! on average. One more window gives everybody else time to upgrade.
//!
//! Such a *soft fork* forbids something, so nodes without the new rule follow all the same. A *hard fork* allows what
//! was forbidden: here some nodes pay miners twice as much. The others refuse these blocks, and there are two networks
//! from then on. They share all coins from before, so a payment on one of them is valid on the other too: somebody
//! replays it there.
//!
//! Experiment: the signals on a real chain, with the nodes' own rules. For each chain also a world whose nodes disagree
//! about the reward. Measured: blocks from the first signal that counts to the first block under the new rule.

use std::sync::Arc;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::testing::{self, TestChain};
use tally_primitives::deployment::{Deployment, DeploymentState, RuleChange};
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_sim::network::{Network, all_linked};
use tally_sim::world::{World, WorldConfig};

use crate::lab::{About, Axis, Estimate, Lab, Row, Run, Series, Share, happens};

const WINDOW: u32 = 20;
const THRESHOLD: u32 = 15;

/// After this many windows without a decision, a run ends. With the shares above that hardly ever happens.
const MOST_WINDOWS: u32 = 2_000;

const HOSTS: usize = 6;
/// Hosts that pay miners twice as much, the last ones.
const GENEROUS: usize = 3;
const DELAY_MS: u64 = 10;
/// Longer than a block or a payment needs to reach everybody.
const PAUSE_MS: u64 = 10_000;

pub struct Upgrade;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// Blocks from the start of the deployment to the first one under the new rule.
    blocks: u32,
    hard_fork: HardFork,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct HardFork {
    /// Networks afterwards, by their nodes' tips.
    networks: usize,
    /// Whether a payment that was made on one of them is confirmed on both.
    is_replayed: bool,
}

/// The probability that at least `THRESHOLD` of `WINDOW` blocks signal.
fn decided_by_window(share: f64) -> f64 {
    let mut term = (1.0 - share).powi(WINDOW.cast_signed());
    let mut below = 0.0;
    for signals in 0..THRESHOLD {
        below += term;
        term *= f64::from(WINDOW - signals) / f64::from(signals + 1) * share / (1.0 - share);
    }
    1.0 - below
}

fn theory(share: f64) -> f64 {
    f64::from(WINDOW) * (1.0 / decided_by_window(share) + 1.0)
}

/// Mines until the new rule applies. Each miner signals with this probability.
fn blocks_until_active(share: f64, run: Run) -> u32 {
    let deployment = Deployment {
        name: RuleChange::FilterCommitments,
        bit: 0,
        start: Height::new(WINDOW),
        end: Height::new(WINDOW * (MOST_WINDOWS + 1)),
        threshold: THRESHOLD,
        window: WINDOW,
    };
    let params = Arc::new(Params { deployments: vec![deployment], ..Params::clone(&testing::params()) });
    let mut chain = TestChain::open_with(params, MemoryStore::new()).expect("an empty store opens");
    let mut random = run.random();
    loop {
        let status = chain.chain.deployments()[0].1;
        if matches!(status.state, DeploymentState::Active | DeploymentState::Failed) {
            return status.since.get() - WINDOW;
        }
        let block = if happens(share, &mut random) { chain.next().signal(0) } else { chain.next() };
        chain.offer(&block.build()).expect("the block obeys all rules");
    }
}

/// Some nodes pay miners twice as much from one moment on. Then somebody pays on their chain.
fn hard_fork(run: Run) -> HardFork {
    let mut world = World::new(WorldConfig::new(run.seed, HOSTS, all_linked(HOSTS), Network::constant(DELAY_MS)));
    let step = |world: &mut World, miners: &[usize]| {
        for miner in miners {
            world.mine_on(*miner);
        }
        world.run(PAUSE_MS);
    };
    world.run(PAUSE_MS);
    step(&mut world, &[0]);
    let rules = world.params().clone();
    let twice = Amount::from_notches(2 * rules.subsidy.to_notches());
    let generous = Arc::new(Params { subsidy: twice, ..Params::clone(&rules) });
    for host in HOSTS - GENEROUS..HOSTS {
        world.adopt(host, generous.clone());
    }
    world.run(PAUSE_MS);
    step(&mut world, &[0, HOSTS - 1]);
    step(&mut world, &[0, HOSTS - 1]);
    let mut tips: Vec<_> = (0..HOSTS).filter_map(|host| Some(world.node(host)?.chain().tip().hash)).collect();
    tips.sort_unstable();
    tips.dedup();
    // Alice pays on one network. Whoever sees that can send the same payment on the other one.
    let payment = testing::pay_on(&rules, &testing::allocations(&rules)[0], 5_000);
    let txid = payment.txid();
    world.submit(HOSTS - 1, payment.clone());
    world.submit(0, payment);
    step(&mut world, &[0, HOSTS - 1]);
    let is_replayed = [0, HOSTS - 1].iter().all(|host| world.confirmations(*host, &txid) > 0);
    HardFork { networks: tips.len(), is_replayed }
}

impl Lab for Upgrade {
    type Point = u32;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "upgrade",
        parameter: "percent_ready",
        quantity: "blocks until new rules apply that 15 of 20 blocks must signal",
        rule: "the share of windows that decide is credible at 99.9 % (binomial); every hard fork makes two networks, and payments are replayed on both",
        title: "How long new rules take",
        x: Axis::linear("miners that are ready, in percent"),
        y: Axis::logarithmic("blocks"),
    };

    fn experiment(&self, percent: &u32, run: Run) -> Sample {
        Sample { blocks: blocks_until_active(f64::from(*percent) / 100.0, run), hard_fork: hard_fork(run) }
    }

    fn row(&self, percent: &u32, samples: &[Sample]) -> Row {
        let ready = f64::from(*percent) / 100.0;
        let blocks = Estimate::over(samples, |sample| f64::from(sample.blocks));

        // The last window of each chain decided, and those before it did not.
        let windows: u32 = samples.iter().map(|sample| sample.blocks / WINDOW - 1).sum();
        let deciding_windows = Share { hits: samples.len(), trials: windows as usize };

        let hard_forks = samples.len();
        let with_two_networks = samples.iter().filter(|sample| sample.hard_fork.networks == 2).count();
        let replayed = samples.iter().filter(|sample| sample.hard_fork.is_replayed).count();

        let windows_fit = deciding_windows.is_credible(decided_by_window(ready));
        let every_fork_makes_two_networks = with_two_networks == hard_forks;
        let every_payment_is_replayed = replayed == hard_forks;
        let pass = windows_fit && every_fork_makes_two_networks && every_payment_is_replayed;

        Row::new(f64::from(*percent), &blocks, theory(ready), pass).with([
            ("hard_forks", hard_forks as f64),
            ("with_two_networks", with_two_networks as f64),
            ("payments_replayed", replayed as f64),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let x = Self::ABOUT.x;
        vec![Series::measured(rows), Series::curve("theory", x, 55.0, 99.0, |percent| theory(percent / 100.0))]
    }
}
