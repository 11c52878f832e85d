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

use std::ops::{Index, IndexMut};

use tally_node_core::testing;
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_sim::network::{Network, all_linked};
use tally_sim::world::{Miner, World, WorldConfig};

use crate::lab::{About, Axis, Estimate, Lab, Row, Run, Series, Uncertain, mean_of};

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

/// A side of a split network, by its number of hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Larger,
    Smaller,
}

impl Side {
    pub(super) const BOTH: [Side; 2] = [Side::Larger, Side::Smaller];
}

/// A value for each side.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Sides<T> {
    pub(super) larger: T,
    pub(super) smaller: T,
}

impl<T> Sides<T> {
    pub(super) fn from_fn(value: impl Fn(Side) -> T) -> Sides<T> {
        Sides { larger: value(Side::Larger), smaller: value(Side::Smaller) }
    }
}

impl<T> Index<Side> for Sides<T> {
    type Output = T;

    fn index(&self, side: Side) -> &T {
        match side {
            Side::Larger => &self.larger,
            Side::Smaller => &self.smaller,
        }
    }
}

impl<T> IndexMut<Side> for Sides<T> {
    fn index_mut(&mut self, side: Side) -> &mut T {
        match side {
            Side::Larger => &mut self.larger,
            Side::Smaller => &mut self.smaller,
        }
    }
}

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

/// What the theory says about the blocks that are lost: they are the smaller of two Poisson numbers.
pub(super) struct BlocksLost {
    pub(super) mean: f64,
    variance: f64,
    /// How often the smaller side wins: with the greater number, or with the same number and the next block.
    minority_wins: f64,
}

/// `majority` is the number of hosts on the larger side.
pub(super) fn blocks_lost(majority: usize, length: f64) -> BlocksLost {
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
    BlocksLost { mean: lost, variance: squares - lost * lost, minority_wins: wins }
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
    let hosts = Sides { larger: 0, smaller: majority };
    let before = world.height(hosts.larger);
    let paid = Paid::on_both_sides(&mut world, hosts);

    world.start_mining(Miner::equal(HOSTS, SPACING_MS));
    world.run(u64::from(length) * SPACING_MS);
    world.stop_mining();
    let minority_tip = world.node(hosts.smaller).map(|node| node.chain().tip().hash);
    let found = Sides::from_fn(|side| world.height(hosts[side]) - before);

    meet(&mut world, |world| world.random.index(HOSTS));
    let is_active = world.node(hosts.larger).zip(minority_tip).is_some_and(|(node, tip)| node.chain().is_active(&tip));
    let minority_won = found.smaller > 0 && is_active;

    Sample {
        blocks_lost: if minority_won { found.larger } else { found.smaller },
        minority_won,
        payments_lost: paid.alone.iter().filter(|payment| !is_confirmed(&world, payment)).count(),
        odd_pairs: paid.pairs.iter().filter(|pair| !is_one_confirmed(&world, pair)).count(),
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
        let theory = blocks_lost(MAJORITY, f64::from(*length));
        let lost = Estimate::over(samples, |sample| f64::from(sample.blocks_lost)).with_variance(theory.variance);
        let payments_lost: usize = samples.iter().map(|sample| sample.payments_lost).sum();

        let one_of_each_double_spend_is_confirmed = samples.iter().all(|sample| sample.odd_pairs == 0);
        let pass = lost.allows(theory.mean) && payments_lost == 0 && one_of_each_double_spend_is_confirmed;

        Row::new(f64::from(*length), &lost, theory.mean, pass).with([
            ("minority_wins", mean_of(samples, |sample| f64::from(sample.minority_won))),
            ("minority_wins_theory", theory.minority_wins),
            ("payments_lost", payments_lost as f64),
            ("double_payments_dead", (PAYMENTS * samples.len()) as f64),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        let x = Self::ABOUT.x;
        vec![
            Series::measured(rows),
            Series::curve("theory", x, 0.0, 45.0, |length| blocks_lost(MAJORITY, length).mean),
            Series::curve("0.3 m", x, 0.0, 45.0, |length| 0.3 * length),
        ]
    }
}

struct Paid {
    alone: Vec<Transaction>,
    /// Double spends: one payment on each side, of the same coin.
    pairs: Vec<Sides<Transaction>>,
}

impl Paid {
    fn on_both_sides(world: &mut World, hosts: Sides<usize>) -> Paid {
        let params = world.params().clone();
        let coins = testing::allocations(&params);
        let mut paid = Paid { alone: Vec::new(), pairs: Vec::new() };

        for number in 0..PAYMENTS {
            let own_coins = Sides { larger: &coins[2 * number], smaller: &coins[2 * number + 1] };
            for side in Side::BOTH {
                let payment = testing::pay_on(&params, own_coins[side], 5_000);
                world.submit(hosts[side], payment.clone());
                paid.alone.push(payment);
            }

            let coin = &coins[2 * PAYMENTS + number];
            let pair = double_spend(&params, coin);
            for side in Side::BOTH {
                world.submit(hosts[side], pair[side].clone());
            }
            paid.pairs.push(pair);
        }
        paid
    }
}

/// Two payments of one coin, one for each side. Their fees make them differ.
pub(super) fn double_spend(params: &Params, coin: &(OutPoint, Output)) -> Sides<Transaction> {
    Sides { larger: testing::pay_on(params, coin, 5_000), smaller: testing::pay_on(params, coin, 6_000) }
}

fn is_one_confirmed(world: &World, pair: &Sides<Transaction>) -> bool {
    is_confirmed(world, &pair.larger) != is_confirmed(world, &pair.smaller)
}

fn is_confirmed(world: &World, payment: &Transaction) -> bool {
    world.confirmations(0, &payment.txid()) > 0
}
