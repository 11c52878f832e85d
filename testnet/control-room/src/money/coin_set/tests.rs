use tally_primitives::hash::{BlockHash, Txid};

use super::*;

const MATURITY: u32 = 10;

fn block(height: u8) -> KnownBlock {
    KnownBlock { height: Height::new(height.into()), hash: BlockHash::from_bytes([height; 32]) }
}

fn reward_of(height: u8) -> OutPoint {
    OutPoint { txid: Txid::from_bytes([height; 32]), index: 0 }
}

/// Connects a block with a reward. It spends the rewards of the given heights.
fn mine(coins: &mut CoinSet, height: u8, spent: &[u8]) {
    let reward = Confirmed { value: Amount::ONE_TALLY, height: block(height).height, is_coinbase: true };
    let spent = spent.iter().copied().map(reward_of).collect();
    coins.connect(block(height), Changes { created: vec![(reward_of(height), reward)], spent });
}

fn mined(blocks: u8) -> CoinSet {
    let mut coins = CoinSet::new(block(0), MATURITY);
    for height in 1..=blocks {
        mine(&mut coins, height, &[]);
    }
    coins
}

fn rewards(mature: usize, immature: usize) -> CoinCounts {
    let reward = |maturity| Coin { value: Amount::ONE_TALLY, maturity, is_reward: true };
    let counts = [(reward(Maturity::Spendable), mature), (reward(Maturity::Immature), immature)];
    counts.into_iter().filter(|(_, count)| *count > 0).collect()
}

#[test]
fn rewards_mature_with_the_tip() {
    assert_eq!(mined(9).count_with(&Changes::default()), rewards(0, 9));
    assert_eq!(mined(10).count_with(&Changes::default()), rewards(1, 9));
    assert_eq!(mined(250).count_with(&Changes::default()), rewards(241, 9));
}

#[test]
fn a_reorg_restores_spent_coins() {
    let mut coins = mined(200);
    mine(&mut coins, 201, &[1, 2, 191]);
    assert_eq!(coins.count_with(&Changes::default()), rewards(189, 9));

    for _ in 0..STEPS_KEPT {
        assert!(coins.disconnect());
    }
    assert_eq!(coins.tip(), block(101));
    assert_eq!(coins.count_with(&Changes::default()), rewards(92, 9));
    assert!(!coins.disconnect());
}

#[test]
fn spending_an_unread_coin_cannot_be_undone() {
    let mut coins = CoinSet::new(block(50), MATURITY);
    mine(&mut coins, 51, &[1]);
    assert!(!coins.disconnect());
}

#[test]
fn the_mempool_may_spend_its_own_coins() {
    let change = Coin { value: Amount::from_notches(7), maturity: Maturity::Change, is_reward: false };
    let created = vec![(reward_of(100), change), (reward_of(101), change)];
    let mempool = Changes { created, spent: [reward_of(1), reward_of(100)].into() };

    let mut expected = rewards(2, 9);
    expected.insert(change, 1);
    assert_eq!(mined(12).count_with(&mempool), expected);
}
