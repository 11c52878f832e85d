//! Traffic: miners, and somebody who pays.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_node_core::input::Random;
use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::params::Params;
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

/// Somebody who spends random coins. The payer does not care whether another node has seen a coin spent, so partitions
/// lead to double spends, as in real life.
#[derive(Debug)]
pub struct Payer {
    params: Arc<Params>,
    coins: VecDeque<(OutPoint, Output)>,
    /// Payments that some node accepted.
    pub(super) paid: usize,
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
