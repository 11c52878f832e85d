//! Traffic: miners, and somebody who pays.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_node_core::input::Random;
use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::block::Block;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::events::short;
use crate::world::news::What;
use crate::world::{Event, Next, World};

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

impl World {
    pub fn blocks_mined(&self) -> u64 {
        self.blocks
    }

    pub fn payments(&self) -> usize {
        self.payer.paid
    }

    pub fn start_mining(&mut self, miners: Vec<Miner>) {
        self.mining = true;
        self.miners = miners;
        for miner in 0..self.miners.len() {
            self.schedule_block(miner);
        }
    }

    pub fn stop_mining(&mut self) {
        self.mining = false;
    }

    pub fn start_payments(&mut self, mean_ms: u64) {
        self.payments_mean_ms = Some(mean_ms);
        self.schedule_payment(mean_ms);
    }

    fn schedule_block(&mut self, miner: usize) {
        // In microseconds: with several blocks a second, whole milliseconds would change the results.
        let delay = self.random.exponential(self.miners[miner].mean_ms.saturating_mul(1_000));
        self.queue.push(self.now.plus_micros(delay), Next::Mine { miner: short(miner) });
    }

    fn schedule_payment(&mut self, mean_ms: u64) {
        let delay = self.random.exponential(mean_ms);
        self.queue.push(self.now.plus_millis(delay), Next::Pay);
    }

    pub(crate) fn find_block(&mut self, miner: usize) {
        if self.mining {
            self.mine_on(self.miners[miner].host);
            self.schedule_block(miner);
        }
    }

    /// Finds a block on a host now, with real but trivial work, and submits it to the host's node.
    pub fn mine_on(&mut self, host: usize) {
        self.find_block_on(host, testing::lock_of(&testing::key(1_000)), &[]);
    }

    /// The same for this reward, with these bytes in the coinbase. `None` if the node does not run.
    pub(crate) fn find_block_on(&mut self, host: usize, reward: LockHash, memo: &[u8]) -> Option<(BlockHash, Height)> {
        self.find_block_with(host, reward, memo, false)
    }

    /// A miner on this host finds a block that commits to wrong filters. Nodes without that rule accept it.
    pub fn mine_wrong_on(&mut self, host: usize) -> Option<(BlockHash, Height)> {
        self.find_block_with(host, testing::lock_of(&testing::key(1_000)), &[], true)
    }

    pub(crate) fn find_block_with(
        &mut self,
        host: usize,
        reward: LockHash,
        memo: &[u8],
        is_wrong: bool,
    ) -> Option<(BlockHash, Height)> {
        let mut template = self.node(host)?.template(self.host_time(host));
        if is_wrong {
            template.filter_commitment = Some(FilterCommitment::after(None, &FilterHash::default()));
        }
        // The number makes the block differ from all others.
        let extra = [memo, &self.blocks.to_le_bytes()].concat();
        let block = Arc::new(testing::mine_template(&template, reward, &extra));
        self.blocks += 1;
        self.block_bytes += block.encoded_size() as u64;
        let (hash, height) = (block.hash(), template.height);
        self.log.note(self.now, host, "mine", hash.as_bytes());
        self.log.trace(self.now, host, || format!("mines {hash}"));
        let (prev, transactions) = (template.prev_block, block.transactions.len());
        self.tell(What::Mined { node: host, hash, prev, height, transactions });
        if let Some(millis) = self.submits_after_ms {
            for other in (0..self.hosts.len()).filter(|other| *other != host) {
                self.schedule(millis, Event::SubmitBlock { host: other, block: block.clone() });
            }
        }
        self.submit_block(host, block);
        Some((hash, height))
    }

    /// Submits a block to a host's node, in the steps of the daemon's `submitblock`: the node stages the block, which
    /// checks and stores it and sends it to the peers that want it at once, and connects it with its next ticks.
    pub(crate) fn submit_block(&mut self, host: usize, block: Arc<Block>) {
        let hash = block.hash();
        let staged = self.with_node(host, |node, now| node.stage_block(now, block));
        while self.hosts[host].tick_at == Some(self.now) {
            self.tick(host);
        }
        let refused = match staged {
            Some(Err(error)) => Some(error),
            _ => self.node(host).and_then(|node| node.fate_of(&hash).err()),
        };
        // The block was made from a node's own template, so every node must accept it. A node that crashed on the way
        // says nothing.
        if let Some(error) = refused {
            self.violations.push(format!("host {host} refuses a template's block: {error}"));
        }
    }

    pub(crate) fn pay(&mut self) {
        let Some(mean_ms) = self.payments_mean_ms else {
            return;
        };
        let host = self.random.index(self.hosts.len());
        if let Some(node) = self.hosts[host].node.as_ref()
            && let Some(payment) = self.payer.payment(node, &mut self.random)
        {
            self.submit(host, payment);
        }
        self.schedule_payment(mean_ms);
    }

    /// Submits a payment to a host's node, and remembers its outputs for the payer. Returns whether the node accepts
    /// it.
    pub fn submit(&mut self, host: usize, payment: Transaction) -> bool {
        let accepted = self.hand_in(host, Arc::new(payment.clone()));
        self.log.trace(self.now, host, || format!("payment {}: accepted = {accepted}", payment.txid()));
        if accepted {
            self.payment_bytes += payment.encoded_size() as u64;
            self.payer.accepted(&payment);
        }
        accepted
    }

    /// Gives a payment to a host's node, as a wallet does. Returns whether the node accepts it.
    pub(crate) fn hand_in(&mut self, host: usize, payment: Arc<Transaction>) -> bool {
        let txid = payment.txid();
        let answer = self.with_node(host, |node, now| node.submit_transaction(now, payment));
        let accepted = matches!(answer, Some(Ok(_)));
        self.log.note(self.now, host, if accepted { "pay" } else { "pay refused" }, txid.as_bytes());
        accepted
    }
}

/// Whether a coin exists for a node, confirmed or in the mempool, and nothing spends it.
fn is_spendable(node: &Node, outpoint: &OutPoint) -> bool {
    let exists = node.mempool().output(outpoint).is_some() || matches!(node.chain().coin(outpoint), Ok(Some(_)));
    exists && node.mempool().spender(outpoint).is_none()
}
