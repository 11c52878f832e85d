//! The last act of a random world: a miner joins late, and must confirm the payments that it missed.

use tally_node_core::testing;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::world::World;

const FEE: u64 = 5_000;

/// Longer than a block needs, and than a round of announcing again.
const PAUSE_MS: u64 = 60_000;

/// Blocks within which the miner must have confirmed everything.
const MAX_BLOCKS: usize = 40;

type Coin = (OutPoint, Output);

impl World {
    /// An honest host is away while another mines and accepts payments that are final only on its newest block. Then
    /// the first starts again, and is the only miner.
    pub(crate) fn let_a_miner_join_late(&mut self) {
        let honest: Vec<usize> = (0..self.hosts.len()).filter(|host| self.hosts[*host].is_honest()).collect();
        if honest.len() < 2 {
            return;
        }
        let index = self.random.index(honest.len());
        let miner = honest[index];
        let payer = honest[(index + 1 + self.random.index(honest.len() - 1)) % honest.len()];

        self.kill(miner);
        if self.pay_at_the_earliest(payer).is_none() {
            self.invariants.report(format!("host {payer} refuses a payment that has just become final"));
        }
        self.start(miner);
        self.run(3 * PAUSE_MS);

        for _ in 0..MAX_BLOCKS {
            self.mine_on(miner);
            self.run(PAUSE_MS);
            if honest.iter().filter_map(|host| self.node(*host)).all(|node| node.mempool().oldest().is_none()) {
                break;
            }
        }
        self.run(3 * PAUSE_MS);
    }

    /// Spends a reward that has just matured and a coin whose time lock has just ended. A backlog of descendants
    /// follows, which are orphans for a node that is behind.
    fn pay_at_the_earliest(&mut self, host: usize) -> Option<()> {
        let key = testing::rich_key();
        let maturity = self.params.coinbase_maturity as usize;
        let count = maturity + self.random.index(20);
        let rewards: Vec<Coin> = (0..count).map(|_| self.mine_reward(host)).collect::<Option<_>>()?;

        let time_lock = SpendingPolicy::After(Height::new(self.height(host) + 2));
        let value = rewards[0].1.value.checked_sub(Amount::from_notches(FEE))?;
        let locked = Output { value, lock: time_lock.hash() };
        let locked = self.submit_for_coin(host, testing::spend(&self.params, &key, &rewards[..1], vec![locked]))?;
        self.mine_on(host);

        let mut unlocking = testing::pay_on(&self.params, &locked, FEE);
        unlocking.inputs[0].witness.policy = time_lock;
        unlocking.inputs[0].witness.signatures.clear();
        self.submit_for_coin(host, unlocking)?;

        let mut coin = *rewards.get(count + 1 - maturity)?;
        for _ in 0..self.random.between(2, 8) {
            coin = self.submit_for_coin(host, testing::pay_on(&self.params, &coin, FEE))?;
        }
        Some(())
    }

    fn mine_reward(&mut self, host: usize) -> Option<Coin> {
        let (hash, _) = self.find_block_on(host, testing::lock_of(&testing::rich_key()), &[])?;
        let block = self.node(host)?.chain().block(&hash).ok()??;
        testing::outputs_of(block.transactions.first()?).first().copied()
    }

    /// The payment's first output, if the node accepts it.
    fn submit_for_coin(&mut self, host: usize, payment: Transaction) -> Option<Coin> {
        let coin = *testing::outputs_of(&payment).first()?;
        self.submit(host, payment).then_some(coin)
    }
}
