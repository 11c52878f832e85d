//! What is lost when a split network reconnects?
//!
//! Seven of ten equal miners are cut off from the other three for m spacings. Both sides go on mining. When they meet,
//! all nodes move to the chain with more work, and the other side's blocks are gone: a deep reorganisation. The sides
//! find Poisson(0.7 m) and Poisson(0.3 m) blocks, and the smaller of the two numbers is lost. Usually these are the
//! blocks of the three, but after a short split sometimes those of the seven.
//!
//! Payments are not lost with their blocks: they return to the mempools and are confirmed again. The exception is a
//! double spend. When both sides confirmed different payments of the same coin, only one of them survives.
//!
//! Experiment: real nodes, with payments on both sides and with double spends across the split. Measured: blocks lost,
//! and what became of the payments.

use tally_node_core::testing;
use tally_primitives::transaction::Transaction;
use tally_sim::network::{Network, all_linked};
use tally_sim::world::{Miner, World, WorldConfig};

use crate::lab::{About, Axis, Estimate, Lab, Row, Run, Series, Uncertain};

pub(super) const HOSTS: usize = 10;
/// Hosts of the larger side. The others are the smaller one.
const MAJORITY: usize = 7;

const SPACING_MS: u64 = 10_000;

/// One way. So short that no block is lost for another reason.
const DELAY_MS: u64 = 1;

/// How long the split lasts, in spacings.
pub const LENGTHS: [u32; 5] = [2, 5, 10, 20, 40];

/// Payments of each kind on each side.
const PAYMENTS: usize = 3;

/// Longer than the longest pause before a node calls a lost peer again.
const MEET_MS: u64 = 100_000;

pub struct Partition;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    pub(super) blocks_lost: u32,
    minority_won: bool,
    /// Payments without a double spend that are not confirmed at the end.
    payments_lost: usize,
    /// Double spends of which not exactly one payment is confirmed.
    odd_pairs: usize,
}

/// The mean and the variance of the smaller of two Poisson numbers, and how often the smaller side wins: with the
/// greater number, or with the same number and the next block. `majority` is the number of hosts on the larger side.
pub(super) fn blocks_lost(majority: usize, length: f64) -> (f64, f64, f64) {
    let share = majority as f64 / HOSTS as f64;
    let (larger, smaller) = (poisson(share * length), poisson((1.0 - share) * length));
    let (mut lost, mut squares, mut wins) = (0.0, 0.0, 0.0);
    for (a, p) in larger.iter().enumerate() {
        for (b, q) in smaller.iter().enumerate() {
            lost += p * q * a.min(b) as f64;
            squares += p * q * a.min(b).pow(2) as f64;
            if b > a {
                wins += p * q;
            } else if a == b && a > 0 {
                wins += p * q * (1.0 - share);
            }
        }
    }
    (lost, squares - lost * lost, wins)
}

fn poisson(mean: f64) -> Vec<f64> {
    const MOST: u32 = 120;
    let mut term = (-mean).exp();
    let mut all = vec![term];
    for number in 1..=MOST {
        term *= mean / f64::from(number);
        all.push(term);
    }
    all
}

/// Hosts with a block in common, of which those from `first` on are then cut off.
pub(super) fn split_world(first: usize, seed: u64) -> World {
    let mut world = World::new(WorldConfig::new(seed, HOSTS, all_linked(HOSTS), Network::constant(DELAY_MS)));
    world.run(1_000);
    world.mine_on(0);
    world.run(1_000);
    world.split_from(first);
    world
}

/// The sides meet. The first block decides between equal chains. The second confirms the payments that have returned
/// because of that.
pub(super) fn meet(world: &mut World, mut next_miner: impl FnMut(&mut World) -> usize) {
    world.reconnect(MEET_MS);
    for _ in 0..2 {
        let miner = next_miner(world);
        world.mine_on(miner);
        world.run(MEET_MS);
    }
}

/// The experiment: hosts are split for a time, in spacings, and meet again.
pub(super) fn split(majority: usize, length: u32, seed: u64) -> Sample {
    let mut world = split_world(majority, seed);
    let before = world.height(0);
    let paid = Paid::on_both_sides(&mut world, majority);
    world.start_mining(Miner::equal(HOSTS, SPACING_MS));
    world.run(u64::from(length) * SPACING_MS);
    world.stop_mining();
    let smaller = world.node(majority).map(|node| node.chain().tip().hash);
    let found = [0, majority].map(|host| world.height(host) - before);
    meet(&mut world, |world| world.random.index(HOSTS));
    let is_active = world.node(0).zip(smaller).is_some_and(|(node, hash)| node.chain().is_active(&hash));
    let minority_won = found[1] > 0 && is_active;
    Sample {
        blocks_lost: if minority_won { found[0] } else { found[1] },
        minority_won,
        payments_lost: paid.alone.iter().filter(|payment| !is_confirmed(&world, payment)).count(),
        odd_pairs: paid.pairs.iter().filter(|[a, b]| is_confirmed(&world, a) == is_confirmed(&world, b)).count(),
    }
}

impl Lab for Partition {
    type Point = u32;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "partition",
        parameter: "spacings",
        quantity: "blocks that are lost when the sides meet",
        rule: "theory within the 99.9 % interval (Student's t over independent worlds), no payment lost, one of each double spend confirmed",
        title: "Blocks lost when 70 % and 30 % meet again",
        x: Axis::linear("length of the split, in spacings"),
        y: Axis::linear("blocks"),
    };

    fn experiment(&self, length: &u32, run: Run) -> Sample {
        split(MAJORITY, *length, run.seed)
    }

    fn row(&self, length: &u32, samples: &[Sample]) -> Row {
        let (theory, variance, wins_theory) = blocks_lost(MAJORITY, f64::from(*length));
        let lost = Estimate::over(samples, |sample| f64::from(sample.blocks_lost)).with_variance(variance);
        let payments_lost: usize = samples.iter().map(|sample| sample.payments_lost).sum();
        let is_sound = payments_lost == 0 && samples.iter().all(|sample| sample.odd_pairs == 0);
        Row::new(f64::from(*length), &lost, theory, is_sound && lost.allows(theory)).with([
            ("minority_wins", Estimate::over(samples, |sample| f64::from(u8::from(sample.minority_won))).mean),
            ("minority_wins_theory", wins_theory),
            ("payments_lost", payments_lost as f64),
            ("double_payments_dead", (PAYMENTS * samples.len()) as f64),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let x = Self::ABOUT.x;
        vec![
            Series::measured(rows),
            Series::curve("theory", x, 0.0, 45.0, |length| blocks_lost(MAJORITY, length).0),
            Series::curve("0.3 m", x, 0.0, 45.0, |length| 0.3 * length),
        ]
    }
}

struct Paid {
    alone: Vec<Transaction>,
    /// Double spends: one payment on each side, of the same coin.
    pairs: Vec<[Transaction; 2]>,
}

impl Paid {
    fn on_both_sides(world: &mut World, majority: usize) -> Paid {
        let params = world.params().clone();
        let coins = testing::allocations(&params);
        let mut paid = Paid { alone: Vec::new(), pairs: Vec::new() };
        for number in 0..PAYMENTS {
            for (side, host) in [(0, 0), (1, majority)] {
                let payment = testing::pay_on(&params, &coins[2 * number + side], 5_000);
                world.submit(host, payment.clone());
                paid.alone.push(payment);
            }
            let coin = &coins[2 * PAYMENTS + number];
            let pair = [5_000, 6_000].map(|fee| testing::pay_on(&params, coin, fee));
            world.submit(0, pair[0].clone());
            world.submit(majority, pair[1].clone());
            paid.pairs.push(pair);
        }
        paid
    }
}

fn is_confirmed(world: &World, payment: &Transaction) -> bool {
    world.confirmations(0, &payment.txid()) > 0
}
