//! Coin selection. What counts is the total cost of a payment: its fee now, and later the fee for spending its change, at a long-term rate. Two
//! answers compete: coins that fit without change ([`search`]), and as few coins as possible with change ([`few`]). When fees are low, several small
//! coins cost less than the change that they save, so they are used up. When fees are high, they are left alone.

use tally_primitives::random::Random;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate};

use crate::ledger::saturating_sum;

pub use tally_primitives::transaction::{DUST_LIMIT as DUST, MAX_RELAYED_SIZE as MAX_TRANSACTION_SIZE};

/// The expected fee rate when a coin is spent later, like Bitcoin Core's `-consolidatefeerate`.
pub const LONG_TERM_RATE: FeeRate = FeeRate::from_notches_per_byte(10);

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
        DUST.max(self.long_term_rate.fee_for(self.change_input_size))
    }

    /// How much a transaction of `size` bytes may leave to the fee instead of making change.
    pub fn most_excess(&self, size: usize) -> Amount {
        let worthless = self.rate.fee_for(self.change_size).checked_add(self.good_change());
        MAX_EXCESS_RATE.fee_for(size).min(worthless.unwrap_or(Amount::ZERO))
    }

    /// The value that selected coins must have, in thousandths of a notch. Below zero if `given` is enough.
    fn wanted(&self) -> i128 {
        millinotches(self.amount) + fee_millinotches(self.rate, self.fixed_size) - millinotches(self.given)
    }
}

/// A [`Target::seed`]. Any number that nobody else knows will do. The same coins lead to the same seed, so that a dry run shows the real payment.
pub fn seed_of<'a>(amount: Amount, coins: impl Iterator<Item = &'a OutPoint>) -> u64 {
    coins.fold(amount.to_notches(), |seed, coin| {
        let bytes = coin.txid.as_bytes().first_chunk().copied().unwrap_or_default();
        seed.rotate_left(7) ^ u64::from_le_bytes(bytes) ^ u64::from(coin.index)
    })
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// Positions in the list of candidates, ascending.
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
        /// Added later by `WalletError::with_frozen` in the wallet, because frozen coins are not candidates.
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

/// A candidate with its value after its own fee, in thousandths of a notch, so that nothing is rounded before the end.
#[derive(Clone, Copy, Debug)]
struct Worth {
    position: usize,
    millinotches: i128,
    fee: i128,
    size: usize,
}

/// Selects coins for `target`. The result depends only on the arguments.
pub fn select(candidates: &[Candidate], target: &Target) -> Result<Selection, SelectionError> {
    let coins = worths(candidates, target.rate);
    let wanted = target.wanted();
    if coins.iter().map(|coin| coin.millinotches).sum::<i128>() < wanted {
        return Err(not_enough(candidates, target));
    }
    let change_fee = fee_millinotches(target.rate, target.change_size);
    let with_change = [target.good_change(), DUST]
        .into_iter()
        .find_map(|change| few(&coins, wanted + change_fee + millinotches(change), target.seed));
    let later = fee_millinotches(target.long_term_rate, target.change_input_size);
    let cost = |places: &Vec<usize>| places.iter().map(|place| coins[*place].fee).sum::<i128>() + change_fee + later;
    let exactly = Wanted {
        wanted,
        tolerance: Tolerance {
            base: fee_millinotches(MAX_EXCESS_RATE, target.fixed_size),
            per_byte: fee_millinotches(MAX_EXCESS_RATE, 1),
            most: change_fee + millinotches(target.good_change()) - 1000,
        },
        cheaper_than: with_change.as_ref().map_or(i128::MAX, cost),
    };
    // If neither is possible, the rest is too small for a change output, and there is no coin to add to it.
    let nearly = || {
        let most = change_fee + millinotches(DUST);
        let tolerance = Tolerance { base: most, per_byte: 0, most };
        search(&coins, &Wanted { tolerance, cheaper_than: i128::MAX, ..exactly })
    };
    // An exact match may need more coins than fit into a transaction, while fewer coins with change would fit.
    let has_room = |places: &Vec<usize>| {
        target.fixed_size + places.iter().map(|place| coins[*place].size).sum::<usize>() <= MAX_TRANSACTION_SIZE
    };
    let places = search(&coins, &exactly)
        .filter(has_room)
        .or(with_change)
        .or_else(nearly)
        .unwrap_or_else(|| (0..coins.len()).collect());
    finish(candidates, target, places.into_iter().map(|place| coins[place].position).collect())
}

/// Selects every coin that is worth more than its own fee, for a payment of everything that is left after `target.amount` and the fee. Returns this
/// rest too.
pub fn select_all(candidates: &[Candidate], target: &Target) -> Result<(Selection, Amount), SelectionError> {
    let mut chosen: Vec<usize> = worths(candidates, target.rate).into_iter().map(|coin| coin.position).collect();
    chosen.sort_unstable();
    let size = size_of(candidates, target, &chosen);
    let fee = target.rate.fee_for(size);
    let rest = sum_of(candidates, target, &chosen).checked_sub(fee).and_then(|rest| rest.checked_sub(target.amount));
    match rest {
        Some(rest) if rest >= DUST => {
            check_size(candidates, target, size)?;
            Ok((Selection { chosen, fee, change: None, size }, rest))
        }
        _ => {
            let amount = target.amount.checked_add(DUST).unwrap_or(target.amount);
            Err(not_enough(candidates, &Target { amount, ..*target }))
        }
    }
}

/// The candidates that are worth more than their fee, most valuable first.
fn worths(candidates: &[Candidate], rate: FeeRate) -> Vec<Worth> {
    let worth = |(position, candidate): (usize, &Candidate)| {
        let fee = fee_millinotches(rate, candidate.input_size);
        let millinotches = millinotches(candidate.value) - fee;
        (millinotches > 0).then_some(Worth { position, millinotches, fee, size: candidate.input_size })
    };
    let mut coins: Vec<Worth> = candidates.iter().enumerate().filter_map(worth).collect();
    // Of equal coins the smaller input first, then the earlier one, so that the order is always the same.
    coins.sort_by(|a, b| {
        b.millinotches.cmp(&a.millinotches).then(a.size.cmp(&b.size)).then(a.position.cmp(&b.position))
    });
    coins
}

/// Computes fee and change of selected coins.
fn finish(candidates: &[Candidate], target: &Target, mut chosen: Vec<usize>) -> Result<Selection, SelectionError> {
    chosen.sort_unstable();
    let size = size_of(candidates, target, &chosen);
    let left_over = sum_of(candidates, target, &chosen)
        .checked_sub(target.amount)
        .filter(|left_over| *left_over >= target.rate.fee_for(size))
        .ok_or_else(|| not_enough(candidates, target))?;
    let excess = left_over.checked_sub(target.rate.fee_for(size)).unwrap_or_default();
    let fee_with_change = target.rate.fee_for(size + target.change_size);
    let change =
        left_over.checked_sub(fee_with_change).filter(|change| *change >= DUST && excess > target.most_excess(size));
    let selection = match change {
        Some(_) => Selection { chosen, fee: fee_with_change, change, size: size + target.change_size },
        None => Selection { chosen, fee: left_over, change: None, size },
    };
    check_size(candidates, target, selection.size)?;
    Ok(selection)
}

fn check_size(candidates: &[Candidate], target: &Target, size: usize) -> Result<(), SelectionError> {
    if size > MAX_TRANSACTION_SIZE {
        let most = most_that_fits(candidates, target);
        return Err(SelectionError::TooLarge { size, max: MAX_TRANSACTION_SIZE, most });
    }
    Ok(())
}

/// The largest amount that one transaction can pay, with the most valuable coins and change. So every smaller amount fits too.
fn most_that_fits(candidates: &[Candidate], target: &Target) -> Amount {
    let Some(mut room) = MAX_TRANSACTION_SIZE.checked_sub(target.fixed_size + target.change_size) else {
        return Amount::ZERO;
    };
    let mut worth = millinotches(target.given) - fee_millinotches(target.rate, target.fixed_size);
    for coin in worths(candidates, target.rate) {
        let Some(left) = room.checked_sub(coin.size) else { break };
        room = left;
        worth += coin.millinotches;
    }
    u64::try_from(worth / 1000).map_or(Amount::ZERO, Amount::from_notches)
}

fn not_enough(candidates: &[Candidate], target: &Target) -> SelectionError {
    let useful: Vec<usize> = worths(candidates, target.rate).into_iter().map(|coin| coin.position).collect();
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

fn size_of(candidates: &[Candidate], target: &Target, chosen: &[usize]) -> usize {
    target.fixed_size + chosen.iter().map(|position| candidates[*position].input_size).sum::<usize>()
}

/// Saturates. Coins of an honest node never overflow, and a sum that is too small only leads to an error.
fn sum_of(candidates: &[Candidate], target: &Target, chosen: &[usize]) -> Amount {
    let values = chosen.iter().map(|position| candidates[*position].value);
    saturating_sum(values.chain([target.given]))
}

fn millinotches(amount: Amount) -> i128 {
    i128::from(amount.to_notches()) * 1000
}

/// The rate is per 1,000 bytes and the result in thousandths, so this needs no division.
fn fee_millinotches(rate: FeeRate, size: usize) -> i128 {
    i128::from(rate.to_notches_per_kilobyte()) * size as i128
}

/// The search ends after this many nodes of the tree, with the best answer so far.
const MAX_VISITS: u32 = 100_000;

/// All numbers are thousandths of a notch.
#[derive(Clone, Copy, Debug)]
struct Wanted {
    /// The minimum value of the coins.
    wanted: i128,
    /// How much more they may be worth.
    tolerance: Tolerance,
    /// The answer must cost less than this: the fees of the inputs and the excess.
    cheaper_than: i128,
}

/// How much may be left to the fee: more in a larger transaction, up to a maximum.
#[derive(Clone, Copy, Debug)]
struct Tolerance {
    base: i128,
    /// For each byte of the inputs.
    per_byte: i128,
    most: i128,
}

impl Tolerance {
    fn for_inputs(&self, size: usize) -> i128 {
        self.most.min(self.base + self.per_byte * size as i128)
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Sum {
    worth: i128,
    fee: i128,
    size: usize,
}

/// Finds coins that fit without change: the positions in `coins` (sorted, most valuable first) of the cheapest match.
///
/// Branch and bound (Murch 2016, as in Bitcoin Core) walks the tree of "with this coin" and "without it" depth first, the largest coins first. It cuts
/// off every branch that cannot become cheaper than the best answer so far, and skips coins that are larger than what is missing.
fn search(coins: &[Worth], question: &Wanted) -> Option<Vec<usize>> {
    let rest_from = suffix_sums(coins);
    let least_fee = coins.iter().map(|coin| coin.fee).min().unwrap_or(0);
    let largest = coins.iter().map(|coin| coin.size).max().unwrap_or(0);
    let mut price_to_beat = question.cheaper_than;
    let mut best = None;
    let mut taken: Vec<(usize, Sum)> = Vec::new();
    let (mut place, mut sum) = (0, Sum::default());
    for _ in 0..MAX_VISITS {
        let missing = question.wanted - sum.worth;
        if missing <= 0 {
            let price = sum.fee - missing;
            if price < price_to_beat && -missing <= question.tolerance.for_inputs(sum.size) {
                price_to_beat = price;
                best = Some(taken.iter().map(|(place, _)| *place).collect());
            }
        } else {
            let most = missing + question.tolerance.for_inputs(sum.size + largest);
            place += coins[place..].partition_point(|coin| coin.millinotches > most);
            // The next coins are smaller. If this one cannot help, neither can they.
            if let Some(coin) = coins.get(place)
                && rest_from[place] >= missing
                && sum.fee + least_fee * ((missing + coin.millinotches - 1) / coin.millinotches) < price_to_beat
            {
                taken.push((place, sum));
                sum = Sum { worth: sum.worth + coin.millinotches, fee: sum.fee + coin.fee, size: sum.size + coin.size };
                place += 1;
                continue;
            }
        }
        // Go back to the last coin taken, and continue without it. Skip equal coins: they would only repeat the same search.
        let Some((last, before)) = taken.pop() else { break };
        sum = before;
        let is_twin = |coin: &Worth| coin.millinotches == coins[last].millinotches && coin.fee == coins[last].fee;
        place = last + coins[last..].partition_point(is_twin);
    }
    best
}

/// For each position the value from there to the end, and a zero at the end.
fn suffix_sums(coins: &[Worth]) -> Vec<i128> {
    let mut sums = vec![0; coins.len() + 1];
    for place in (0..coins.len()).rev() {
        sums[place] = sums[place + 1] + coins[place].millinotches;
    }
    sums
}

/// Positions in `coins` (sorted, most valuable first) that are worth `wanted` together: as few as possible. `None` if all coins are not enough.
///
/// They are chosen at random, so the recipient learns nothing about the other coins, and large coins are not always broken first. It costs nothing,
/// because the number of inputs is the same as with the largest coins.
fn few(coins: &[Worth], wanted: i128, seed: u64) -> Option<Vec<usize>> {
    let mut places = Vec::new();
    let mut missing = wanted;
    for (place, coin) in coins.iter().enumerate() {
        if missing <= 0 {
            break;
        }
        missing -= coin.millinotches;
        places.push(place);
    }
    if missing > 0 {
        return None;
    }
    let mut chance = Random::new(seed);
    let mut to_spare = -missing;
    let mut is_taken: Vec<bool> = (0..coins.len()).map(|index| index < places.len()).collect();
    // The smallest of them first, because it can be replaced by the most other coins.
    for number in (0..places.len()).rev() {
        let (place, coin) = (places[number], coins[places[number]]);
        let enough = coins.partition_point(|other| other.millinotches >= coin.millinotches - to_spare);
        let other = chance.index(enough);
        if coins[other].fee <= coin.fee && !is_taken[other] {
            to_spare += coins[other].millinotches - coins[place].millinotches;
            places[number] = other;
            is_taken.swap(place, other);
        }
    }
    Some(places)
}

#[cfg(test)]
mod tests;
