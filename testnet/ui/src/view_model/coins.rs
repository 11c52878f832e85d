//! The money of the network's people, as the stage draws it: piles of equal coins, and their sum.
//!
//! Coins are read from a node after its tip has changed, so they are known a little later than the block. Pages must
//! get both together: see [`ViewModel::waits_for_coins`].

use std::collections::BTreeMap;

use tally_present::flow::{self, CoinState};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Amount;
use tally_testnet_core::coins::{Coin, CoinCounts, Maturity, UnlistedCoins};

use super::ViewModel;
use crate::model::{PileView, WalletView};

/// If the wallets take longer than this to catch up, the pages get the blocks without the coins.
const MAX_WAIT_MS: u64 = 500;

/// More piles of unconfirmed coins than this are drawn as one.
const WAITING_PILES: usize = 2;

impl ViewModel {
    /// The wallets whose coins may have changed since the last call. The caller must ask them.
    pub fn wallets_to_ask(&mut self, now_ms: u64) -> Vec<WalletView> {
        if !std::mem::take(&mut self.money_moved) {
            return Vec::new();
        }
        self.asking_wallets_since_ms = self.asking_wallets_since_ms.or(Some(now_ms));
        self.setup.wallets.clone()
    }

    /// Call this when all wallets of [`ViewModel::wallets_to_ask`] have answered or failed.
    pub fn wallets_answered(&mut self) {
        if !self.money_moved {
            self.asking_wallets_since_ms = None;
        }
    }

    /// Whether the caller should put off [`ViewModel::drain`], because the coins that the pages show belong to an
    /// earlier chain than the waiting events.
    pub fn waits_for_coins(&self, now_ms: u64) -> bool {
        let shows_coins = self.setup.wallets.iter().any(|wallet| wallet.balance.is_some());
        let is_in_time = |since_ms: u64| now_ms.saturating_sub(since_ms) < MAX_WAIT_MS;
        shows_coins && self.asking_wallets_since_ms.map_or(self.money_moved, is_in_time)
    }

    /// Takes over all unspent coins of a wallet, as of the tip that its node has reported last.
    pub fn set_coins(&mut self, name: &str, coins: &[Coin]) {
        let mut counts = CoinCounts::new();
        for coin in coins {
            *counts.entry(*coin).or_default() += 1;
        }

        let wallet = self.setup.wallets.iter().find(|wallet| wallet.name == name);
        let tip = wallet.and_then(|wallet| self.node(wallet.node)?.tip);
        self.set_coin_counts(name, tip, &counts, &[]);
    }

    /// The same for coins that are counted already, as of `tip`.
    pub fn set_coin_counts(
        &mut self,
        name: &str,
        tip: Option<BlockHash>,
        coins: &CoinCounts,
        unlisted: &[UnlistedCoins],
    ) {
        let Some(wallet) = self.setup.wallets.iter_mut().find(|wallet| wallet.name == name) else {
            return;
        };
        let sum = |wanted: &[Maturity]| {
            let mut kinds = coins.iter().filter(|(coin, _)| wanted.contains(&coin.maturity));
            kinds.try_fold(Amount::ZERO, |sum, (coin, count)| sum.checked_add(coin.value.checked_mul(*count as u64)?))
        };
        let total = |listed: Option<Amount>, part: fn(&UnlistedCoins) -> Amount| {
            Amount::checked_sum(unlisted.iter().map(part).chain([listed?]))
        };
        let fresh = WalletView {
            balance: total(sum(&[Maturity::Spendable, Maturity::Change]), |coins| coins.spendable),
            immature: total(sum(&[Maturity::Immature]), |coins| coins.immature).unwrap_or_default(),
            coins: unlisted.iter().map(unlisted_pile).chain(piles(coins)).collect(),
            tip,
            ..wallet.clone()
        };
        if *wallet != fresh {
            *wallet = fresh;
            self.changes.wallets = true;
        }
    }
}

fn unlisted_pile(coins: &UnlistedCoins) -> PileView {
    let is_reward = coins.immature > Amount::ZERO;
    PileView { value: None, count: coins.more_than, has_more: true, state: CoinState::Unspent, is_reward }
}

/// Equal coins are one pile. The largest piles come first, and the coins that wait for a block last.
fn piles(coins: &CoinCounts) -> Vec<PileView> {
    let mut equal: BTreeMap<(CoinState, bool, Amount), usize> = BTreeMap::new();
    for (coin, count) in coins {
        let state = match coin.maturity {
            Maturity::Incoming | Maturity::Change => CoinState::Waiting,
            Maturity::Spendable | Maturity::Immature => CoinState::Unspent,
        };
        *equal.entry((state, coin.is_reward, flow::rounded(coin.value))).or_default() += count;
    }
    let pile =
        |((state, is_reward, value), count)| PileView { value: Some(value), count, has_more: false, state, is_reward };
    let (mut piles, waiting): (Vec<_>, Vec<_>) =
        equal.into_iter().map(pile).partition(|pile| pile.state == CoinState::Unspent);
    piles.sort_by_key(|pile| (pile.is_reward, std::cmp::Reverse(pile.value)));
    let worth = |pile: &PileView| pile.value.and_then(|value| value.checked_mul(pile.count as u64)).unwrap_or_default();
    let (drawn, _) = flow::fold(&piles.iter().map(worth).collect::<Vec<_>>());
    let (drawn, others): (Vec<_>, Vec<_>) = piles.into_iter().enumerate().partition(|(place, _)| drawn.contains(place));
    let others: Vec<PileView> = others.into_iter().map(|(_, pile)| pile).collect();

    let waiting = if waiting.len() > WAITING_PILES { Vec::from_iter(merged(&waiting)) } else { waiting };
    drawn.into_iter().map(|(_, pile)| pile).chain(merged(&others)).chain(waiting).collect()
}

/// Several piles as one. Its coins have different values.
fn merged(piles: &[PileView]) -> Option<PileView> {
    let (first, count) = (*piles.first()?, piles.iter().map(|pile| pile.count).sum());
    Some(if piles.len() == 1 { first } else { PileView { value: None, count, is_reward: false, ..first } })
}
