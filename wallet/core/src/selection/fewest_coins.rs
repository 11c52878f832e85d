//! Selects as few coins as possible for a payment with change.
//!
//! The largest coins show how few are enough. Then chance replaces them by other coins, so the recipient learns little about the rest of the wallet,
//! and large coins are not always broken first. That costs nothing, because the number of inputs stays the same.

use tally_primitives::random::Random;

use super::{Coin, Millinotches};

/// Returns coins whose effective values add up to `needed`, or `None` if all are not enough. `coins` are sorted, most valuable first.
pub(super) fn draw(coins: &[Coin], needed: Millinotches, seed: u64) -> Option<Vec<Coin>> {
    // Take the largest coins until they are enough.
    let mut chosen = Vec::new();
    let mut surplus = -needed;
    while surplus < 0 {
        let coin = *coins.get(chosen.len())?;
        surplus += coin.effective_value;
        chosen.push(coin);
    }

    // Draw a replacement for each. The smallest comes first, because the most other coins can replace it.
    let mut random = Random::new(seed);
    let mut is_chosen: Vec<bool> = (0..coins.len()).map(|index| index < chosen.len()).collect();
    for index in (0..chosen.len()).rev() {
        let coin = chosen[index];
        let large_enough = coins.partition_point(|other| other.effective_value >= coin.effective_value - surplus);
        let drawn = random.index(large_enough);

        if !is_chosen[drawn] && coins[drawn].fee <= coin.fee {
            surplus += coins[drawn].effective_value - coin.effective_value;
            chosen[index] = coins[drawn];
            is_chosen.swap(index, drawn);
        }
    }

    Some(chosen)
}
