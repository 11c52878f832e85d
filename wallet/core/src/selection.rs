//! Coin selection: the function [`select`] chooses the coins that a payment spends.
//!
//! What counts is the total cost of a payment: its fee today, and later the fee for spending its change, at a long-term rate. Two answers compete:
//! as few coins as possible with change ([`fewest_coins`]), and coins that fit without change ([`branch_and_bound`]). When fees are low, many
//! small coins that fit cost less than the change that they save, so they win. When fees are high, they are left alone.

mod branch_and_bound;
mod fewest_coins;

use std::cmp::Reverse;

use tally_primitives::transaction::{DUST_LIMIT, MAX_RELAYED_SIZE, OutPoint};
use tally_primitives::units::{Amount, FeeRate};

use self::branch_and_bound::{Goal, Tolerance};
use crate::ledger::saturating_sum;

/// The expected fee rate when a coin is spent later, like Bitcoin Core's `-consolidatefeerate`.
pub(crate) const LONG_TERM_RATE: FeeRate = FeeRate::from_notches_per_byte(10);

/// Instead of making change, a payment may exceed the requested fee rate by this much.
const MAX_EXCESS_RATE: FeeRate = FeeRate::from_notches_per_byte(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub value: Amount,
    /// The encoded size of the input that spends it, including the witness.
    pub input_size: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Target {
    pub amount: Amount,
    /// The value of coins that are spent in any case. Their inputs are part of `fixed_size`.
    pub given: Amount,
    /// The size of the transaction without selected inputs and without change.
    pub fixed_size: usize,
    pub change_size: usize,
    pub change_input_size: usize,
    pub rate: FeeRate,
    /// The expected fee rate when the change is spent.
    pub long_term_rate: FeeRate,
    /// Decides between equally good coins, so that the choice reveals nothing about the others.
    pub seed: u64,
}

impl Target {
    /// The minimum change: more than dust, and more than it will cost to spend.
    fn good_change(&self) -> Amount {
        DUST_LIMIT.max(self.long_term_rate.fee_for(self.change_input_size))
    }

    /// How much a transaction of `size` bytes may leave to the fee instead of making change.
    pub(crate) fn most_excess(&self, size: usize) -> Amount {
        let worthless = self.rate.fee_for(self.change_size).checked_add(self.good_change());
        MAX_EXCESS_RATE.fee_for(size).min(worthless.unwrap_or(Amount::ZERO))
    }

    /// The effective value that the selected coins must have without change. Below zero if `given` is enough.
    fn needed(&self) -> Millinotches {
        millinotches(self.amount) + fee_millinotches(self.rate, self.fixed_size) - millinotches(self.given)
    }

    /// The fee for the change output.
    fn change_fee(&self) -> Millinotches {
        fee_millinotches(self.rate, self.change_size)
    }
}

/// A [`Target::seed`]. Any number that nobody else knows will do. The same coins lead to the same seed, so that a dry run shows the real payment.
pub(crate) fn seed_of<'a>(amount: Amount, coins: impl Iterator<Item = &'a OutPoint>) -> u64 {
    coins.fold(amount.to_notches(), |seed, coin| {
        let bytes = coin.txid.as_bytes().first_chunk().copied().unwrap_or_default();
        seed.rotate_left(7) ^ u64::from_le_bytes(bytes) ^ u64::from(coin.index)
    })
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// Indices in the list of candidates, ascending.
    pub chosen: Vec<usize>,
    /// Without change the fee may exceed the requested rate by one notch per byte, and by more only if the coins allow nothing else.
    pub fee: Amount,
    pub change: Option<Amount>,
    pub size: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SelectionError {
    #[error("not enough funds: {needed} TALLY needed (fee included), {available} TALLY spendable{}", unused(*too_small, *frozen))]
    NotEnough {
        needed: Amount,
        available: Amount,
        /// The part of `available` in coins that are worth less than their own fee.
        too_small: Amount,
        /// Zero unless the caller sets it, because frozen coins are not candidates.
        frozen: Amount,
    },
    #[error("the transaction needs so many small coins that it would have {size} bytes; nodes relay up to {max}{}", enough_for(*most))]
    TooLarge {
        size: usize,
        max: usize,
        /// The largest amount that fits.
        most: Amount,
    },
}

fn enough_for(most: Amount) -> String {
    // Zero if the owner has named too many coins.
    if most == Amount::ZERO { String::new() } else { format!(", which is enough for {most} TALLY") }
}

/// The part of the error about coins that exist but do not help.
fn unused(too_small: Amount, frozen: Amount) -> String {
    let mut text = String::new();
    if too_small > Amount::ZERO {
        text += &format!(", of which {too_small} TALLY are in coins worth less than their fee");
    }
    if frozen > Amount::ZERO {
        text += &format!("; {frozen} TALLY more are frozen");
    }
    text
}

/// Thousandths of a notch. Fee rates are per 1,000 bytes, so in this unit nothing is rounded before the end.
type Millinotches = i128;

const ONE_NOTCH: Millinotches = 1000;

/// A candidate at the payment's fee rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Coin {
    /// In the list of candidates.
    index: usize,
    /// What it adds to a payment: its value minus `fee`.
    effective_value: Millinotches,
    /// The fee for its input.
    fee: Millinotches,
    /// The size of its input.
    size: usize,
}

/// Selects coins for `target`. The result depends only on the arguments.
///
/// # Errors
/// If the coins are not enough, or the transaction would be too large for nodes to relay.
pub fn select(candidates: &[Candidate], target: &Target) -> Result<Selection, SelectionError> {
    // 1. Compute each coin's effective value: its value minus the fee for its own input. Leave out coins that add nothing.
    let coins = useful_coins(candidates, target.rate);
    if coins.iter().map(|coin| coin.effective_value).sum::<Millinotches>() < target.needed() {
        return Err(not_enough(candidates, target));
    }

    // 2. Select as few coins as possible that also leave change, preferably enough to be worth spending. Among equally few, a seeded
    // draw decides. This answer costs the fees for its inputs and for the change output, and the later fee for spending the change.
    let with_change = select_with_change(&coins, target);
    let cost_to_beat = with_change.as_ref().map_or(Millinotches::MAX, |chosen| cost_with_change(chosen, target));

    // 3. Search for coins that need no change (branch and bound). Their excess goes to the miner, so it may be at most one notch
    // per byte, and less than useful change. This answer costs its inputs' fees and the excess, and wins if it is cheaper.
    let without_change = select_without_change(&coins, target, cost_to_beat);

    // 4. If neither step has an answer, the coins are too few for any change. Search again, and let the miner get a larger excess.
    let chosen = without_change.or(with_change).unwrap_or_else(|| select_with_larger_excess(&coins, target));

    // 5. Compute the exact fee of the chosen coins. What is left becomes change, unless it is so little that the miner gets it.
    let selection = split_fee_and_change(candidates, target, &chosen)?;
    check_size(candidates, target, selection.size)?;
    Ok(selection)
}

/// Selects every coin that is worth more than its own fee, for a payment of everything that is left after `target.amount` and the fee. Returns this
/// rest too.
pub fn select_all(candidates: &[Candidate], target: &Target) -> Result<(Selection, Amount), SelectionError> {
    let chosen = sorted_indices(&useful_coins(candidates, target.rate));
    let size = size_of(candidates, target, &chosen);
    let fee = target.rate.fee_for(size);

    let rest = sum_of(candidates, target, &chosen).checked_sub(fee).and_then(|rest| rest.checked_sub(target.amount));
    let Some(rest) = rest.filter(|rest| *rest >= DUST_LIMIT) else {
        let amount = target.amount.checked_add(DUST_LIMIT).unwrap_or(target.amount);
        return Err(not_enough(candidates, &Target { amount, ..*target }));
    };

    check_size(candidates, target, size)?;
    Ok((Selection { chosen, fee, change: None, size }, rest))
}

/// The candidates that are worth more than their fee, most valuable first.
fn useful_coins(candidates: &[Candidate], rate: FeeRate) -> Vec<Coin> {
    let mut coins = Vec::with_capacity(candidates.len());
    for (index, candidate) in candidates.iter().enumerate() {
        let fee = fee_millinotches(rate, candidate.input_size);
        let effective_value = millinotches(candidate.value) - fee;
        if effective_value > 0 {
            coins.push(Coin { index, effective_value, fee, size: candidate.input_size });
        }
    }

    // Of equal coins the smaller input first, then the earlier one, so that the order is always the same.
    coins.sort_by_key(|coin| (Reverse(coin.effective_value), coin.size, coin.index));
    coins
}

/// Prefers change that is worth spending later. If the coins are not enough for that, any change that is not dust will do.
fn select_with_change(coins: &[Coin], target: &Target) -> Option<Vec<Coin>> {
    let leaving = |change: Amount| {
        let needed = target.needed() + target.change_fee() + millinotches(change);
        fewest_coins::draw(coins, needed, target.seed)
    };

    leaving(target.good_change()).or_else(|| leaving(DUST_LIMIT))
}

fn cost_with_change(chosen: &[Coin], target: &Target) -> Millinotches {
    let input_fees: Millinotches = chosen.iter().map(|coin| coin.fee).sum();
    let later_fee = fee_millinotches(target.long_term_rate, target.change_input_size);
    input_fees + target.change_fee() + later_fee
}

fn select_without_change(coins: &[Coin], target: &Target, cost_to_beat: Millinotches) -> Option<Vec<Coin>> {
    // The excess may raise the fee rate only a little, and it must be too small for a good change output.
    let tolerance = Tolerance {
        base: fee_millinotches(MAX_EXCESS_RATE, target.fixed_size),
        per_byte: fee_millinotches(MAX_EXCESS_RATE, 1),
        most: target.change_fee() + millinotches(target.good_change()) - ONE_NOTCH,
    };
    let chosen = branch_and_bound::search(coins, &Goal { needed: target.needed(), tolerance, cost_to_beat })?;

    // A close fit may need more coins than a transaction has room for, while fewer coins with change would fit.
    let size = target.fixed_size + chosen.iter().map(|coin| coin.size).sum::<usize>();
    (size <= MAX_RELAYED_SIZE).then_some(chosen)
}

/// Accepts every excess that is too small for a change output. If the search ends without an answer, all coins are spent.
fn select_with_larger_excess(coins: &[Coin], target: &Target) -> Vec<Coin> {
    let most = target.change_fee() + millinotches(DUST_LIMIT);
    let tolerance = Tolerance { base: most, per_byte: 0, most };
    let goal = Goal { needed: target.needed(), tolerance, cost_to_beat: Millinotches::MAX };

    branch_and_bound::search(coins, &goal).unwrap_or_else(|| coins.to_vec())
}

/// The payment gets change if the excess is too large to leave to the miner, and the change is not dust.
fn split_fee_and_change(
    candidates: &[Candidate],
    target: &Target,
    coins: &[Coin],
) -> Result<Selection, SelectionError> {
    let chosen = sorted_indices(coins);
    let size = size_of(candidates, target, &chosen);

    let too_little = || not_enough(candidates, target);
    let left_over = sum_of(candidates, target, &chosen).checked_sub(target.amount).ok_or_else(too_little)?;
    let excess = left_over.checked_sub(target.rate.fee_for(size)).ok_or_else(too_little)?;

    let size_with_change = size + target.change_size;
    let fee_with_change = target.rate.fee_for(size_with_change);
    let change = left_over.checked_sub(fee_with_change).unwrap_or_default();

    if excess > target.most_excess(size) && change >= DUST_LIMIT {
        Ok(Selection { chosen, fee: fee_with_change, change: Some(change), size: size_with_change })
    } else {
        Ok(Selection { chosen, fee: left_over, change: None, size })
    }
}

fn check_size(candidates: &[Candidate], target: &Target, size: usize) -> Result<(), SelectionError> {
    if size > MAX_RELAYED_SIZE {
        let most = most_that_fits(candidates, target);
        return Err(SelectionError::TooLarge { size, max: MAX_RELAYED_SIZE, most });
    }
    Ok(())
}

/// The largest amount that one transaction can pay, with the most valuable coins. It leaves room for a change output, which a smaller amount needs.
fn most_that_fits(candidates: &[Candidate], target: &Target) -> Amount {
    let Some(mut room) = MAX_RELAYED_SIZE.checked_sub(target.fixed_size + target.change_size) else {
        return Amount::ZERO;
    };

    let mut most = millinotches(target.given) - fee_millinotches(target.rate, target.fixed_size);
    for coin in useful_coins(candidates, target.rate) {
        let Some(left) = room.checked_sub(coin.size) else { break };
        room = left;
        most += coin.effective_value;
    }

    u64::try_from(most / ONE_NOTCH).map_or(Amount::ZERO, Amount::from_notches)
}

fn not_enough(candidates: &[Candidate], target: &Target) -> SelectionError {
    let useful = sorted_indices(&useful_coins(candidates, target.rate));
    let fee = target.rate.fee_for(size_of(candidates, target, &useful));

    let everything: Vec<usize> = (0..candidates.len()).collect();
    let available = sum_of(candidates, target, &everything);

    SelectionError::NotEnough {
        needed: saturating_sum([target.amount, fee]),
        available,
        too_small: available.checked_sub(sum_of(candidates, target, &useful)).unwrap_or_default(),
        frozen: Amount::ZERO,
    }
}

fn sorted_indices(coins: &[Coin]) -> Vec<usize> {
    let mut indices: Vec<usize> = coins.iter().map(|coin| coin.index).collect();
    indices.sort_unstable();
    indices
}

fn size_of(candidates: &[Candidate], target: &Target, chosen: &[usize]) -> usize {
    target.fixed_size + chosen.iter().map(|index| candidates[*index].input_size).sum::<usize>()
}

/// Saturates. Coins of an honest node never overflow, and a sum that is too small only leads to an error.
fn sum_of(candidates: &[Candidate], target: &Target, chosen: &[usize]) -> Amount {
    let values = chosen.iter().map(|index| candidates[*index].value);
    saturating_sum(values.chain([target.given]))
}

fn millinotches(amount: Amount) -> Millinotches {
    Millinotches::from(amount.to_notches()) * ONE_NOTCH
}

fn fee_millinotches(rate: FeeRate, size: usize) -> Millinotches {
    Millinotches::from(rate.to_notches_per_kilobyte()) * size as Millinotches
}

#[cfg(test)]
mod tests;
