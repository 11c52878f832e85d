//! Finds coins that fit a payment without change: branch and bound (Murch 2016), as in Bitcoin Core.
//!
//! The search walks the tree of "with this coin" and "without it" depth first, the largest coins first. It cuts off every branch that cannot become
//! cheaper than the best answer so far, and skips coins that would leave too much excess.

use super::{Coin, Millinotches};

/// The search ends after this many nodes of the tree, with the best answer so far.
const MAX_VISITS: u32 = 100_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Goal {
    /// The minimum effective value of the coins.
    pub(super) needed: Millinotches,
    /// The excess that is allowed above `needed`.
    pub(super) tolerance: Tolerance,
    /// The answer must cost less. Its cost is the fees of its inputs and the excess.
    pub(super) cost_to_beat: Millinotches,
}

/// How much may be left to the fee: more in a larger transaction, up to a maximum.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tolerance {
    pub(super) base: Millinotches,
    /// For each byte of the inputs.
    pub(super) per_byte: Millinotches,
    pub(super) most: Millinotches,
}

impl Tolerance {
    fn for_inputs(&self, size: usize) -> Millinotches {
        self.most.min(self.base + self.per_byte * size as Millinotches)
    }
}

/// Returns the cheapest match that it finds. `coins` are sorted, most valuable first.
pub(super) fn search(coins: &[Coin], goal: &Goal) -> Option<Vec<Coin>> {
    let mut search = Search::new(coins, *goal);

    for _ in 0..MAX_VISITS {
        let missing = goal.needed - search.sum.effective_value;

        if missing <= 0 {
            search.keep_if_best(-missing);
        } else if let Some(index) = search.next_promising_coin(missing) {
            search.include(index);
            continue;
        }

        if !search.backtrack() {
            break;
        }
    }

    search.best
}

struct Search<'a> {
    coins: &'a [Coin],
    /// Its cost falls with each better answer.
    goal: Goal,
    best: Option<Vec<Coin>>,

    /// The coins of the current branch, and their sum.
    included: Vec<Included>,
    sum: Sum,
    /// The first coin about which the branch has not decided.
    next_index: usize,

    /// For each index, the effective value of that coin and all later ones.
    value_from: Vec<Millinotches>,
    lowest_fee: Millinotches,
    largest_size: usize,
}

struct Included {
    index: usize,
    sum_before: Sum,
}

#[derive(Clone, Copy, Default)]
struct Sum {
    effective_value: Millinotches,
    fee: Millinotches,
    size: usize,
}

impl<'a> Search<'a> {
    fn new(coins: &'a [Coin], goal: Goal) -> Search<'a> {
        let mut value_from = vec![0; coins.len() + 1];
        for index in (0..coins.len()).rev() {
            value_from[index] = value_from[index + 1] + coins[index].effective_value;
        }

        Search {
            coins,
            goal,
            best: None,
            included: Vec::new(),
            sum: Sum::default(),
            next_index: 0,
            value_from,
            lowest_fee: coins.iter().map(|coin| coin.fee).min().unwrap_or(0),
            largest_size: coins.iter().map(|coin| coin.size).max().unwrap_or(0),
        }
    }

    /// The current branch pays enough.
    fn keep_if_best(&mut self, excess: Millinotches) {
        let cost = self.sum.fee + excess;

        if cost < self.goal.cost_to_beat && excess <= self.goal.tolerance.for_inputs(self.sum.size) {
            self.goal.cost_to_beat = cost;
            self.best = Some(self.included.iter().map(|included| self.coins[included.index]).collect());
        }
    }

    /// The largest undecided coin that does not overshoot. Later coins are smaller: if this one cannot help, neither can they.
    fn next_promising_coin(&self, missing: Millinotches) -> Option<usize> {
        let most = missing + self.goal.tolerance.for_inputs(self.sum.size + self.largest_size);
        let too_large = self.coins[self.next_index..].partition_point(|coin| coin.effective_value > most);
        let index = self.next_index + too_large;
        let coin = self.coins.get(index)?;

        if self.value_from[index] < missing {
            return None;
        }

        let fewest_inputs = (missing + coin.effective_value - 1) / coin.effective_value;
        let lowest_cost = self.sum.fee + self.lowest_fee * fewest_inputs;
        (lowest_cost < self.goal.cost_to_beat).then_some(index)
    }

    fn include(&mut self, index: usize) {
        self.included.push(Included { index, sum_before: self.sum });
        self.next_index = index + 1;

        let coin = self.coins[index];
        self.sum.effective_value += coin.effective_value;
        self.sum.fee += coin.fee;
        self.sum.size += coin.size;
    }

    /// Continues without the coin that was included last. Returns false if the whole tree is searched.
    fn backtrack(&mut self) -> bool {
        let Some(Included { index, sum_before }) = self.included.pop() else { return false };
        self.sum = sum_before;

        // An equal coin in its place would only repeat the same search.
        let last = self.coins[index];
        let is_equal = |coin: &Coin| coin.effective_value == last.effective_value && coin.fee == last.fee;
        self.next_index = index + self.coins[index..].partition_point(is_equal);
        true
    }
}
