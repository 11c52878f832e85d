//! The money of the network's people, as the stage draws it: piles of equal coins, and their sum.

use std::collections::BTreeMap;

use tally_primitives::flow::{self, CoinState};
use tally_primitives::units::Amount;
use tally_testnet_core::coins::{Coin, CoinCounts, Maturity, UnlistedCoins};

use super::Room;
use crate::model::{Event, PileView, WalletView};

/// The shortest time between two questions to the wallets.
const ASKING_MS: u64 = 1_000;

/// More piles of unconfirmed coins than this are drawn as one.
const WAITING_PILES: usize = 2;

impl Room {
    /// The wallets whose coins may have changed since the last call. The caller must ask them.
    pub fn wallets_to_ask(&mut self, now_ms: u64) -> Vec<WalletView> {
        if !self.money_moved || now_ms.saturating_sub(self.balances_asked_ms) < ASKING_MS {
            return Vec::new();
        }
        (self.money_moved, self.balances_asked_ms) = (false, now_ms);
        self.setup.wallets.clone()
    }

    /// Takes over all unspent coins of a wallet.
    pub fn set_coins(&mut self, name: &str, coins: &[Coin]) {
        let mut counts = CoinCounts::new();
        for coin in coins {
            *counts.entry(*coin).or_default() += 1;
        }
        self.set_coin_counts(name, &counts, &[]);
    }

    /// The same for coins that are counted already.
    pub fn set_coin_counts(&mut self, name: &str, coins: &CoinCounts, unlisted: &[UnlistedCoins]) {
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
            ..wallet.clone()
        };
        if *wallet != fresh {
            *wallet = fresh;
            let wallets = self.setup.wallets.clone();
            self.tell(Event::Wallets { wallets });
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
