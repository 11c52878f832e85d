//! How often does an attacker undo a payment that has z confirmations: a double spend?
//!
//! An attacker pays a merchant. From that moment on the attacker mines a private chain without the payment. The
//! merchant ships when the payment has z confirmations, which is when the others have found z blocks. The attacker then
//! publishes the private chain as soon as it wins.
//!
//! Each block is the attacker's with a fixed probability, whoever found the last one. So the race is a walk, decided by
//! coin tosses, and no nodes take part. Let q be the attacker's share of the hash rate and p = 1 − q. While the others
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
//!
//! Experiment: the race as a walk. `testnet attack` runs it with real nodes. Measured: the share of races that the
//! attacker wins.

use tally_node_core::input::Random;
use tally_stage::attack::Terms;

use crate::labs::{About, Axis, Figures, Lab, Row, Run, Series, Share, Uncertain, happens};

/// The risk that merchants are usually advised to accept.
const ACCEPTED_RISK: f64 = 0.001;

#[derive(Clone, Debug)]
pub struct DoubleSpend {
    pub race: Race,
    /// Races for each number of confirmations, spread over the runs.
    pub trials: u64,
}

impl Lab for DoubleSpend {
    type Point = u32;
    type Sample = Share;

    const ABOUT: About = About {
        lab: "double-spend",
        parameter: "confirmations",
        quantity: "share of races that the attacker wins (a walk, without nodes)",
        rule: "theory within the 99.9 % interval (Wilson's, over independent races)",
        title: "Payments undone, against confirmations",
        x: Axis::linear("confirmations"),
        y: Axis::linear("share of payments undone"),
    };

    fn experiment(&self, confirmations: &u32, run: Run) -> Share {
        let mut random = run.random();
        let mut won = Share::default();
        for _ in 0..run.part_of(self.trials) {
            won.count(self.race.run(*confirmations, &mut random));
        }
        won
    }

    fn row(&self, confirmations: &u32, samples: &[Share]) -> Row {
        let won = Share::total(samples, |share| *share);
        let theory = self.race.success(*confirmations);
        let estimate = nakamoto(self.race.share, *confirmations);
        Row::new(f64::from(*confirmations), &won, theory, won.allows(theory))
            .with([("exact", theory), ("nakamoto", estimate)])
    }

    fn series(&self, rows: &[Row], _: &[Share]) -> Vec<Series> {
        vec![Series::measured(rows), Series::theory(rows), Series::more(rows, "nakamoto", "Nakamoto 2008", true)]
    }

    fn figures(&self, _: &[Row], _: &[Share]) -> Figures {
        let needed = self.race.confirmations_needed(ACCEPTED_RISK);
        vec![("share", self.race.share), ("confirmations_for_a_risk_of_0.001", f64::from(needed))]
    }
}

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
    const fn needed(self) -> u32 {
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

/// The attacker usually gives up when the others are this many blocks more than the confirmations ahead. With 3 confirmations and 60 % of
/// the hash rate, this costs her less than one attack in a hundred, and a hopeless race ends after about 20 blocks.
const GIVES_UP_BEYOND_CONFIRMATIONS: u32 = 7;

pub fn terms(share: f64, confirmations: u32, give_up_at: Option<u32>) -> Terms {
    let usual = confirmations.saturating_add(GIVES_UP_BEYOND_CONFIRMATIONS);
    Terms { share, confirmations, give_up_at: give_up_at.unwrap_or(usual) }
}

/// The probability that such an attack succeeds. It is exact at a constant difficulty.
pub fn probability(terms: &Terms) -> f64 {
    let race = Race { share: terms.share, rule: Rule::Strict, premined: 0 };
    race.success_giving_up(terms.confirmations, terms.give_up_at)
}

/// The experiment ends when catching up has become less probable than this.
const HOPELESS: f64 = 1e-10;

impl Race {
    /// The exact probability that the attacker wins against a merchant who waits for these confirmations, by the sum
    /// above.
    pub fn success(&self, confirmations: u32) -> f64 {
        let odds = self.odds();
        let goal = confirmations + self.rule.needed();
        let mut failure = 0.0;
        let mut probability = (1.0 - self.share).powi(confirmations.cast_signed());
        for found in 0..goal.saturating_sub(self.premined) {
            let short = goal - self.premined - found;
            failure += probability * (1.0 - odds.powi(short.cast_signed()));
            probability *= self.share * f64::from(confirmations + found) / f64::from(found + 1);
        }
        1.0 - failure
    }

    /// The fewest confirmations with which the attacker wins less often than this.
    pub fn confirmations_needed(&self, risk: f64) -> u32 {
        const NOBODY_WAITS_LONGER: u32 = 100_000;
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

    /// Runs one race. Returns whether the attacker wins.
    pub fn run(&self, confirmations: u32, random: &mut Random) -> bool {
        let hopeless = self.hopeless();
        let (mut others, mut own) = (0_u32, self.premined);
        loop {
            let goal = others + self.rule.needed();
            if others >= confirmations && own >= goal {
                return true;
            }
            if others >= confirmations && goal - own > hopeless {
                return false;
            }
            if happens(self.share, random) {
                own += 1;
            } else {
                others += 1;
            }
        }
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
    fn odds(&self) -> f64 {
        self.share / (1.0 - self.share)
    }

    /// How many blocks short make it hopeless.
    fn hopeless(&self) -> u32 {
        let mut short = 0;
        let mut chance = 1.0;
        while chance > HOPELESS {
            chance *= self.odds();
            short += 1;
        }
        short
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

/// Nakamoto's estimate (2008, section 11): the attacker's blocks are Poisson distributed, and an equal chain is enough.
pub fn nakamoto(share: f64, confirmations: u32) -> f64 {
    let odds = share / (1.0 - share);
    let mean = f64::from(confirmations) * odds;
    let mut failure = 0.0;
    let mut probability = (-mean).exp();
    for found in 0..=confirmations {
        failure += probability * (1.0 - odds.powi((confirmations - found).cast_signed()));
        probability *= mean / f64::from(found + 1);
    }
    1.0 - failure
}
