//! How often an attacker undoes a payment that has z confirmations.
//!
//! An attacker pays a merchant. From that moment on the attacker mines a private chain without the payment. The
//! merchant ships when the payment has z confirmations, which is when the others have found z blocks. The attacker then
//! publishes the private chain as soon as it wins.
//!
//! Each block is the attacker's with a fixed probability, whoever found the last one. So the race is a
//! random walk. Let q be the attacker's share of the hash rate and p = 1 − q. While the others
//! find z blocks, the attacker finds k with the probability C(k + z − 1, k) p^z q^k (a negative binomial distribution).
//! An attacker who is d blocks short catches up with the probability (q/p)^d (the gambler's ruin). How many blocks are
//! short depends on what wins:
//!
//! - [`Rule::Strict`]: the chain with more work wins, so the attacker needs one block more than the others;
//! - [`Rule::Tie`]: an equal chain is enough, as if the attacker's always arrived first. A block mined in advance has
//!   the same effect: M. Rosenfeld, "Analysis of hashrate-based double-spending" (2012), has the attacker begin with
//!   one, and the strict rule. With a tie or that block, the probability is I_{4pq}(z, 1/2), an incomplete beta
//!   function (C. Grunspan and R. Pérez-Marco, "Double spend races", 2018).
//!
//! Nakamoto (2008, section 11) assumed that the others' z blocks take exactly their expected time. The attacker's
//! blocks are then Poisson distributed with the mean z q/p. That is why his figures are lower.
//!
//! A real attacker does not wait forever. One who gives up when the others are N blocks ahead loses a little: the sum
//! then goes over the ways to z blocks that were never so far behind, and what follows is the gambler's ruin between
//! two walls. With this limit even an attacker with more than half of the hash rate may lose.

use serde::{Deserialize, Serialize};

/// What the attacker's chain must be to win.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Longer than the others'.
    Strict,
    /// As long as the others'.
    Tie,
}

impl Rule {
    /// How many blocks more the attacker's chain needs.
    pub const fn needed(self) -> u32 {
        match self {
            Rule::Strict => 1,
            Rule::Tie => 0,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Race {
    /// The attacker's share of the hash rate, q. It must be below a half, since an attacker with more always wins in
    /// the end. Only an attacker who gives up may have any share.
    pub share: f64,
    pub rule: Rule,
    /// Blocks that the attacker has when the payment is made.
    pub premined: u32,
}

/// The attacker usually gives up when the others are this many blocks more than the confirmations ahead. With 3
/// confirmations and 60 % of the hash rate, this costs her less than one attack in a hundred, and a hopeless race ends
/// after about 20 blocks.
const GIVES_UP_BEYOND_CONFIRMATIONS: u32 = 7;

/// The search for enough confirmations ends soon after this many.
pub(super) const NOBODY_WAITS_LONGER: u32 = 100_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Terms {
    /// The attacker's share of the hash rate, between 0 and 1.
    pub share: f64,
    /// Confirmations that the merchant waits for.
    pub confirmations: u32,
    /// The attacker gives up when her chain is this many blocks shorter.
    pub give_up_at: u32,
}

pub fn terms(share: f64, confirmations: u32, give_up_at: Option<u32>) -> Terms {
    let usual = confirmations.saturating_add(GIVES_UP_BEYOND_CONFIRMATIONS);
    Terms { share, confirmations, give_up_at: give_up_at.unwrap_or(usual) }
}

/// The probability that such an attack succeeds. It is exact at a constant difficulty.
pub fn probability(terms: &Terms) -> f64 {
    let race = Race { share: terms.share, rule: Rule::Strict, premined: 0 };
    race.success_giving_up(terms.confirmations, terms.give_up_at)
}

impl Race {
    /// The exact probability that the attacker wins against a merchant who waits for these confirmations, by the sum
    /// above.
    pub fn success(&self, confirmations: u32) -> f64 {
        let odds = self.odds();
        let goal = confirmations + self.rule.needed();
        let others = 1.0 - self.share;

        // From about a thousand confirmations on, p^z is too small for a float, and the rest of a term is too large. So
        // `weight` takes the factors p one at a time, as it grows.
        let mut weight = 1.0;
        let mut missing_factors = confirmations.cast_signed();

        let mut failure = 0.0;
        for found in 0..goal.saturating_sub(self.premined) {
            let short = goal - self.premined - found;
            failure += weight * others.powi(missing_factors) * (1.0 - odds.powi(short.cast_signed()));

            weight *= self.share * f64::from(confirmations + found) / f64::from(found + 1);
            while weight > 1.0 && missing_factors > 0 {
                weight *= others;
                missing_factors -= 1;
            }
        }
        1.0 - failure
    }

    /// The fewest confirmations with which the attacker wins less often than this.
    pub fn confirmations_needed(&self, risk: f64) -> u32 {
        let is_enough = |confirmations: &u32| self.success(*confirmations) < risk;
        let (mut low, mut high) = (0, 1);
        while !is_enough(&high) && high < NOBODY_WAITS_LONGER {
            (low, high) = (high, 2 * high);
        }
        while low < high {
            let middle = low.midpoint(high);
            if is_enough(&middle) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        low
    }

    /// The exact probability that the attacker wins who gives up as soon as the others' chain is `give_up` blocks
    /// longer, before the payment has its confirmations or after. For any share between 0 and 1. With `give_up` 0
    /// nothing is ever tried.
    pub fn success_giving_up(&self, confirmations: u32, give_up: u32) -> f64 {
        // With this many blocks the race is won as soon as the payment has its confirmations.
        let enough = confirmations + self.rule.needed();
        if give_up == 0 || self.premined >= enough {
            return if give_up == 0 { 0.0 } else { 1.0 };
        }
        // The probability of each number of own blocks, when the others have found `others`.
        let mut by_own = vec![0.0; enough as usize];
        by_own[self.premined as usize] = 1.0;
        let mut success = 0.0;
        for others in 0..confirmations {
            let mut next = vec![0.0; enough as usize];
            let mut climbing = 0.0;
            for (own, (here, next)) in (0..).zip(by_own.iter().zip(&mut next)) {
                let probability = here + climbing;
                climbing = probability * self.share;
                if others + 1 < own + give_up {
                    *next = probability * (1.0 - self.share);
                }
            }
            success += climbing;
            by_own = next;
        }
        let ends = (0..).zip(&by_own).map(|(own, probability)| {
            let to_win = enough - own;
            // An attacker who is too far behind by now has probability 0 above.
            let to_lose = (own + give_up).saturating_sub(confirmations);
            probability * first_at(self.share, to_win, to_lose)
        });
        success + ends.sum::<f64>()
    }

    /// The probability to catch up when one block short: q/p.
    pub fn odds(&self) -> f64 {
        self.share / (1.0 - self.share)
    }
}

/// The gambler's ruin between two walls: the probability that a walk which goes up with the probability `up` comes
/// `above` steps up before it comes `below` steps down.
fn first_at(up: f64, above: u32, below: u32) -> f64 {
    let (above, below) = (above.cast_signed(), below.cast_signed());
    let odds = up / (1.0 - up);
    // Of two equal forms, take the one whose powers stay below 1.
    if (odds - 1.0).abs() < 1e-9 {
        f64::from(below) / f64::from(above + below)
    } else if odds < 1.0 {
        (odds.powi(above) - odds.powi(above + below)) / (1.0 - odds.powi(above + below))
    } else {
        (1.0 - odds.powi(-below)) / (1.0 - odds.powi(-above - below))
    }
}

/// The numbers of hits that are no surprise when each of `trials` trials succeeds with this probability. On either side
/// of the range lies at most half of what the confidence leaves (the binomial distribution, exactly).
pub fn usual_hits(trials: u32, probability: f64, confidence: f64) -> (u32, u32) {
    let tail = (1.0 - confidence) / 2.0;
    let mut weights = vec![0.0; trials as usize + 1];
    weights[0] = 1.0;
    for done in 0..trials as usize {
        for hits in (0..=done + 1).rev() {
            let missed = if hits <= done { weights[hits] * (1.0 - probability) } else { 0.0 };
            let hit = if hits > 0 { weights[hits - 1] * probability } else { 0.0 };
            weights[hits] = missed + hit;
        }
    }
    let beyond = |weights: &mut dyn Iterator<Item = &f64>| {
        let mut sum = 0.0;
        let outside = weights.take_while(|weight| {
            sum += **weight;
            sum <= tail
        });
        u32::try_from(outside.count()).unwrap_or(trials).min(trials)
    };
    (beyond(&mut weights.iter()), trials - beyond(&mut weights.iter().rev()))
}

/// A selfish pool's long-run share of the chain's blocks (Eyal and Sirer, equation 8). `gamma` is the share of the
/// other miners that takes its side in a tie.
pub fn revenue(share: f64, gamma: f64) -> f64 {
    let others = 1.0 - share;
    let gained = share * others * others * (4.0 * share + gamma * (1.0 - 2.0 * share)) - share.powi(3);
    gained / (1.0 - share * (1.0 + (2.0 - share) * share))
}
