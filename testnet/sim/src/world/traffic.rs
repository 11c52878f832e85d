//! When miners find blocks, and when and with which coins somebody pays.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

/// The number of coins that the payer remembers. The oldest are forgotten.
const MAX_COINS: usize = 300;

/// How many coins the payer tries before a payment is skipped.
const ATTEMPTS: usize = 8;

/// A miner on a host. It finds blocks at random moments (a Poisson process).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Miner {
    pub host: usize,
    pub mean_ms: u64,
}

impl Miner {
    /// An equal miner on each host. Together they find a block every `spacing_ms`.
    pub fn equal(hosts: usize, spacing_ms: u64) -> Vec<Miner> {
        (0..hosts).map(|host| Miner { host, mean_ms: hosts as u64 * spacing_ms }).collect()
    }
}

/// The miners of a world. A miner is known by its index.
#[derive(Default)]
pub(super) struct Mining {
    miners: Vec<Miner>,
    is_running: bool,
}

impl Mining {
    pub fn start(&mut self, miners: Vec<Miner>) {
        self.miners = miners;
        self.is_running = true;
    }

    pub fn stop(&mut self) {
        self.is_running = false;
    }

    /// The host on which a miner finds its block. `None` if mining has stopped since the block was scheduled.
    pub fn host_of(&self, miner: usize) -> Option<usize> {
        self.is_running.then(|| self.miners[miner].host)
    }

    /// In microseconds: with several blocks a second, whole milliseconds would change the results.
    pub fn micros_to_next_block(&self, miner: usize, random: &mut Random) -> u64 {
        random.exponential(self.miners[miner].mean_ms.saturating_mul(1_000))
    }
}

/// The random payments of a world.
pub(super) struct Payments {
    payer: Payer,
    /// Mean time between payments. `None` if nobody pays.
    mean_ms: Option<u64>,
}

impl Payments {
    pub fn new(params: Arc<Params>) -> Payments {
        Payments { payer: Payer::new(params), mean_ms: None }
    }

    pub fn start(&mut self, mean_ms: u64) {
        self.mean_ms = Some(mean_ms);
    }

    pub fn stop(&mut self) {
        self.mean_ms = None;
    }

    pub fn is_running(&self) -> bool {
        self.mean_ms.is_some()
    }

    /// `None` if nobody pays.
    pub fn millis_to_next_payment(&self, random: &mut Random) -> Option<u64> {
        self.mean_ms.map(|mean_ms| random.exponential(mean_ms))
    }

    /// See [`Payer::payment`].
    pub fn draw_payment(&self, node: &Node, random: &mut Random) -> Option<Transaction> {
        self.payer.payment(node, random)
    }

    pub fn note_accepted(&mut self, payment: &Transaction) {
        self.payer.accepted(payment);
    }

    pub fn accepted_count(&self) -> usize {
        self.payer.paid
    }
}

/// Somebody who spends random coins. The payer does not care whether another node has seen a coin spent, so partitions
/// lead to double spends, as in real life.
#[derive(Debug)]
pub struct Payer {
    params: Arc<Params>,
    coins: VecDeque<(OutPoint, Output)>,
    /// Payments that some node accepted.
    paid: usize,
}

impl Payer {
    /// A payer who owns the coins that genesis allocates.
    pub fn new(params: Arc<Params>) -> Payer {
        let mut payer = Payer { coins: VecDeque::new(), paid: 0, params };
        payer.remember(testing::allocations(&payer.params));
        payer
    }

    /// A payment with a coin that is unspent for this node, if the payer finds one.
    pub fn payment(&self, node: &Node, random: &mut Random) -> Option<Transaction> {
        for _ in 0..ATTEMPTS {
            let coin = self.coins.get(random.index(self.coins.len()))?;
            let fee = random.between(2_000, 20_000);
            let parts = random.between(1, 3);
            if is_spendable(node, &coin.0) && coin.1.value > Amount::from_notches(100 * fee) {
                return Some(testing::split(&self.params, coin, parts, fee));
            }
        }
        None
    }

    /// Remembers the outputs of an accepted payment, to spend them next.
    pub fn accepted(&mut self, transaction: &Transaction) {
        self.paid += 1;
        self.remember(testing::outputs_of(transaction));
    }

    fn remember(&mut self, coins: Vec<(OutPoint, Output)>) {
        self.coins.extend(coins);
        while self.coins.len() > MAX_COINS {
            self.coins.pop_front();
        }
    }
}

/// Whether a coin exists for a node, confirmed or in the mempool, and nothing spends it.
fn is_spendable(node: &Node, outpoint: &OutPoint) -> bool {
    let exists = node.mempool().output(outpoint).is_some() || matches!(node.chain().coin(outpoint), Ok(Some(_)));
    exists && node.mempool().spender(outpoint).is_none()
}
