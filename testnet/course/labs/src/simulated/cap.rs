//! What can clients read and write on each side of a partition, and how much of it holds afterwards?
//!
//! M of ten equal miners are cut off from the others until all together have found n blocks. The smaller side has found
//! B of them, binomially distributed with the share M/10. Before the split somebody has signed two payments of the same
//! coin, a double spend, and each side hears of one. A client trusts its payment as soon as its own node shows k
//! confirmations, so the client on the smaller side does if B ≥ k.
//!
//! When the sides meet, all nodes move to the chain with more work. Of two equal chains the one that gets the next
//! block wins. So what the client trusted is undone with the probability
//!
//! Σ P(B = b) · (1 if b < n − b, the others' share if b = n − b, else 0) over b ≥ k, divided by P(B ≥ k)
//!
//! E. Brewer's conjecture (2000; proved by S. Gilbert and N. Lynch, 2002): of consistency, availability and tolerance
//! to partitions a system has at most two. A blockchain answers on both sides, and gives up consistency while the
//! network is split. A system that answers only where a majority is does the opposite.
//!
//! Experiment: real nodes, and clients that read and write on both sides. Measured: the answers during the split, and
//! what is left of them.

use core::cmp::Ordering;

use tally_node_core::testing;
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_sim::world::World;

use crate::lab::{About, Axis, Figures, Lab, Row, Run, Series, Share, Uncertain, all_allow};
use crate::simulated::partition::{HOSTS, Side, Sides, double_spend, meet, split_world};

/// Between two blocks, so that every node on a side has the last one when the next is found.
const SPACING_MS: u64 = 1_000;

/// The fee of the payments that are made during the split, in notches.
const WRITE_FEE: u64 = 7_000;

#[derive(Clone, Debug)]
pub struct Cap {
    /// Hosts on the smaller side, fewer than half of [`HOSTS`].
    pub minority: usize,
    /// Blocks that both sides together find during the split.
    pub blocks: u32,
}

/// What the clients of one split saw.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    /// Confirmations that each side's payment had before the sides met.
    seen: Sides<u32>,
    /// Whether each side's payment is gone afterwards.
    undone: Sides<bool>,
    /// Reads and writes during the split, and those that succeeded.
    answered: Share,
    /// Afterwards all nodes agree, one payment of the two is confirmed, and no other is lost.
    consistent: bool,
}

impl Sample {
    fn is_fully_answered(&self) -> bool {
        self.answered.hits == self.answered.trials && self.answered.hits > 0
    }
}

/// The probability that a payment is undone that has these confirmations on a side with this share of the hash rate,
/// and the probability that it gets that many.
pub fn undone(share: f64, blocks: u32, confirmations: u32) -> (f64, f64) {
    let (mut gone, mut trusted) = (0.0, 0.0);
    // P(B = b), from b = 0 on.
    let mut probability = (1.0 - share).powi(blocks.cast_signed());
    for found in 0..=blocks {
        let others = blocks - found;
        if found >= confirmations {
            trusted += probability;
            gone += probability
                * match found.cmp(&others) {
                    Ordering::Less => 1.0,
                    Ordering::Equal => 1.0 - share,
                    Ordering::Greater => 0.0,
                };
        }
        probability *= f64::from(others) / f64::from(found + 1) * share / (1.0 - share);
    }
    (if trusted > 0.0 { gone / trusted } else { 0.0 }, trusted)
}

impl Lab for Cap {
    type Point = u32;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "cap",
        parameter: "confirmations",
        quantity: "share of the payments that a client on the smaller side trusts, and that are gone when the sides meet",
        rule: "theory not refuted with 99.9 % (binomial, over independent splits) on both sides, and every read and write answered; afterwards all nodes agree, one payment of the double spend is confirmed, and no other is lost",
        title: "Trusted in a split, gone after it",
        x: Axis::linear("confirmations seen on one's own side"),
        y: Axis::linear("share of trusted payments undone"),
    };
    const MEASURES_ALL_POINTS: bool = true;

    fn experiment(&self, _: &u32, run: Run) -> Sample {
        let border = HOSTS - self.minority;
        let mut world = split_world(border, run.seed);
        let mut clients = Clients::new(&mut world, border);
        // All nodes on a side hear of its payment before the first block.
        world.run(SPACING_MS);
        let mut miners = Random::new(!run.seed);
        for _ in 0..self.blocks {
            world.mine_on(miners.index(HOSTS));
            world.run(SPACING_MS);
            clients.read_and_write(&mut world);
        }
        let seen = clients.read_doubles(&world);
        meet(&mut world, |_| miners.index(HOSTS));
        let seen_afterwards = clients.read_doubles(&world);
        Sample {
            seen,
            undone: Sides::from_fn(|side| seen_afterwards[side] == 0),
            answered: clients.answered,
            consistent: clients.is_consistent(&world),
        }
    }

    fn row(&self, confirmations: &u32, samples: &[Sample]) -> Row {
        let (smaller_theory, trusted_theory) = undone(self.share(), self.blocks, *confirmations);
        let (larger_theory, _) = undone(1.0 - self.share(), self.blocks, *confirmations);
        let smaller = share_undone(Side::Smaller, *confirmations, samples).against(smaller_theory);
        let larger = share_undone(Side::Larger, *confirmations, samples).against(larger_theory);

        let both_sides_fit = all_allow(&[&smaller, &larger]);
        let everything_is_answered = samples.iter().all(Sample::is_fully_answered);
        let all_agree_afterwards = samples.iter().all(|sample| sample.consistent);
        let pass = both_sides_fit && everything_is_answered && all_agree_afterwards;

        Row::new(f64::from(*confirmations), &smaller.measured, smaller.theory, pass).with([
            ("trusted", smaller.measured.trials as f64 / samples.len().max(1) as f64),
            ("trusted_theory", trusted_theory),
            ("larger_side_undone", larger.measured.value()),
            ("larger_side_theory", larger.theory),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        vec![
            Series::measured(rows),
            Series::theory(rows),
            Series::more(rows, "larger_side_undone", "larger side", false),
            Series::more(rows, "larger_side_theory", "theory, larger side", true),
        ]
    }

    fn figures(&self, _: &[Row], samples: &[Sample]) -> Figures {
        let answered = Share::total(samples, |sample| sample.answered);
        vec![
            ("smaller_side", self.share()),
            ("blocks", f64::from(self.blocks)),
            ("reads_and_writes", answered.trials as f64),
            ("availability", answered.value()),
            ("availability_if_only_a_majority_answered", 0.5),
        ]
    }
}

impl Cap {
    /// The smaller side's share of the hash rate.
    fn share(&self) -> f64 {
        self.minority as f64 / HOSTS as f64
    }
}

/// Of a side's payments that had these confirmations, the share that is gone afterwards.
fn share_undone(side: Side, confirmations: u32, samples: &[Sample]) -> Share {
    let trusted: Vec<&Sample> = samples.iter().filter(|sample| sample.seen[side] >= confirmations).collect();
    Share::over(&trusted, |sample| sample.undone[side])
}

/// A client on each side, and what they did.
struct Clients {
    /// The node that each client asks.
    hosts: Sides<usize>,
    /// The payments of one coin, one for each side.
    doubles: Sides<Transaction>,
    coins: Vec<(OutPoint, Output)>,
    written: Vec<Transaction>,
    answered: Share,
}

impl Clients {
    fn new(world: &mut World, border: usize) -> Clients {
        let params = world.params().clone();
        let mut coins = testing::allocations(&params);
        let coin = coins.pop().expect("genesis allocates coins");
        let doubles = double_spend(&params, &coin);
        let hosts = Sides { larger: 0, smaller: border };

        let mut answered = Share::default();
        for side in Side::BOTH {
            answered.count(world.submit(hosts[side], doubles[side].clone()));
        }

        Clients { hosts, doubles, coins, written: Vec::new(), answered }
    }

    /// Each client reads its balance (the coin of its payment) and the tip, and pays as long as it has coins.
    fn read_and_write(&mut self, world: &mut World) {
        for side in Side::BOTH {
            let host = self.hosts[side];
            let coin = OutPoint { txid: self.doubles[side].txid(), index: 0 };
            let answers = world.node(host).is_some_and(|node| {
                node.chain().coin(&coin).is_ok() && node.chain().header(&node.chain().tip().hash).is_some()
            });
            self.answered.count(answers);
            if let Some(coin) = self.coins.pop() {
                let payment = testing::pay_on(world.params(), &coin, WRITE_FEE);
                self.answered.count(world.submit(host, payment.clone()));
                self.written.push(payment);
            }
        }
    }

    /// The confirmations of each side's payment at its own node.
    fn read_doubles(&self, world: &World) -> Sides<u32> {
        Sides::from_fn(|side| world.confirmations(self.hosts[side], &self.doubles[side].txid()))
    }

    fn is_consistent(&self, world: &World) -> bool {
        world.agrees() && Side::BOTH.into_iter().all(|side| self.is_settled_at(self.hosts[side], world))
    }

    /// Whether a node has confirmed exactly one payment of the double spend, and all other payments.
    fn is_settled_at(&self, host: usize, world: &World) -> bool {
        let is_confirmed = Sides::from_fn(|side| world.confirmations(host, &self.doubles[side].txid()) > 0);
        let no_write_is_lost = self.written.iter().all(|payment| world.confirmations(host, &payment.txid()) > 0);
        is_confirmed.larger != is_confirmed.smaller && no_write_is_lost
    }
}
