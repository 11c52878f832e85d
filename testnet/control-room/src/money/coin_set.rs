//! One person's coins, kept so that a block or a reorg costs only what it changes.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_testnet_core::coins::{Coin, CoinCounts, Maturity};
use tally_wallet_core::ledger::KnownBlock;

/// After a deeper reorg, all coins are read again.
const STEPS_KEPT: usize = 100;

#[derive(Clone, Copy, Debug)]
pub struct Confirmed {
    pub value: Amount,
    pub height: Height,
    pub is_coinbase: bool,
}

impl Confirmed {
    fn as_mature(self) -> Coin {
        let is_reward = self.is_coinbase && self.height > Height::GENESIS;
        Coin { value: self.value, maturity: Maturity::Spendable, is_reward }
    }
}

/// What some blocks, or the mempool, do to a person's coins. A coin may be both created and spent.
pub struct Changes<C> {
    pub created: Vec<(OutPoint, C)>,
    pub spent: BTreeSet<OutPoint>,
}

impl<C> Default for Changes<C> {
    fn default() -> Changes<C> {
        Changes { created: Vec::new(), spent: BTreeSet::new() }
    }
}

/// The undo data of one [`CoinSet::connect`].
struct Step {
    from: KnownBlock,
    /// `None` if one of these coins had not been read yet.
    spent: Option<Vec<(OutPoint, Confirmed)>>,
}

pub struct CoinSet {
    tip: KnownBlock,
    coinbase_maturity: u32,
    coins: BTreeMap<OutPoint, Confirmed>,
    /// Of all coins, as if they were mature.
    counts: CoinCounts,
    /// The coins that may be immature, or that [`CoinSet::disconnect`] may remove.
    recent: BTreeMap<Height, BTreeSet<OutPoint>>,
    steps: VecDeque<Step>,
}

impl CoinSet {
    pub fn new(tip: KnownBlock, coinbase_maturity: u32) -> CoinSet {
        CoinSet {
            tip,
            coinbase_maturity,
            coins: BTreeMap::new(),
            counts: CoinCounts::new(),
            recent: BTreeMap::new(),
            steps: VecDeque::new(),
        }
    }

    pub fn tip(&self) -> KnownBlock {
        self.tip
    }

    /// Adds a coin that is unspent at the tip, unless it is known.
    pub fn insert(&mut self, outpoint: OutPoint, coin: Confirmed) {
        if self.coins.insert(outpoint, coin).is_some() {
            return;
        }
        *self.counts.entry(coin.as_mature()).or_default() += 1;
        if coin.height >= self.first_recent_height() {
            self.recent.entry(coin.height).or_default().insert(outpoint);
        }
    }

    fn remove(&mut self, outpoint: &OutPoint) -> Option<Confirmed> {
        let coin = self.coins.remove(outpoint)?;
        subtract(&mut self.counts, coin.as_mature());
        Some(coin)
    }

    fn first_recent_height(&self) -> Height {
        let oldest = self.steps.front().map_or(self.tip, |step| step.from);
        oldest.height.checked_sub_blocks(self.coinbase_maturity).unwrap_or_default()
    }

    /// Moves forward by one block or several.
    pub fn connect(&mut self, tip: KnownBlock, changes: Changes<Confirmed>) {
        if tip == self.tip {
            return;
        }

        for (outpoint, coin) in changes.created {
            self.insert(outpoint, coin);
        }
        let spent: Vec<_> = changes.spent.iter().filter_map(|spent| Some((*spent, self.remove(spent)?))).collect();

        self.steps.push_back(Step { from: self.tip, spent: (spent.len() == changes.spent.len()).then_some(spent) });
        self.tip = tip;
        if self.steps.len() > STEPS_KEPT {
            self.steps.pop_front();
            self.recent = self.recent.split_off(&self.first_recent_height());
        }
    }

    /// Undoes the last [`CoinSet::connect`]. If this returns false, the caller must start again with a new set.
    pub fn disconnect(&mut self) -> bool {
        let Some(Step { from, spent: Some(spent) }) = self.steps.pop_back() else { return false };
        self.tip = from;

        for (outpoint, coin) in spent {
            self.insert(outpoint, coin);
        }
        for outpoint in self.recent.split_off(&from.height.next()).values().flatten() {
            self.remove(outpoint);
        }
        true
    }

    /// The coins as their owner's wallet lists them.
    pub fn count_with(&self, mempool: &Changes<Coin>) -> CoinCounts {
        let mut counts = self.counts.clone();
        for coin in mempool.spent.iter().filter_map(|outpoint| self.coins.get(outpoint)) {
            subtract(&mut counts, coin.as_mature());
        }
        for (_, coin) in mempool.created.iter().filter(|(outpoint, _)| !mempool.spent.contains(outpoint)) {
            *counts.entry(*coin).or_default() += 1;
        }

        // A reward is mature if the next block may spend it.
        let last_mature = self.tip.height.next().checked_sub_blocks(self.coinbase_maturity);
        let young = self.recent.range(last_mature.map_or(Height::GENESIS, Height::next)..).flat_map(|(_, coins)| coins);
        for coin in young.filter_map(|outpoint| self.coins.get(outpoint)).filter(|coin| coin.is_coinbase) {
            subtract(&mut counts, coin.as_mature());
            *counts.entry(Coin { maturity: Maturity::Immature, ..coin.as_mature() }).or_default() += 1;
        }
        counts
    }
}

fn subtract(counts: &mut CoinCounts, coin: Coin) {
    if let Entry::Occupied(mut count) = counts.entry(coin) {
        *count.get_mut() -= 1;
        if *count.get() == 0 {
            count.remove();
        }
    }
}

#[cfg(test)]
mod tests;
