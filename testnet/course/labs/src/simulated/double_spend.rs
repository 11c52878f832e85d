//! How often does an attacker undo a payment that has z confirmations: a double spend?
//!
//! [`tally_testnet_core::attack::formula`] has the theory. The race is a walk, decided by coin tosses, and no nodes
//! take part.
//!
//! Experiment: the race as a walk. `testnet attack` runs it with real nodes. Measured: the share of races that the
//! attacker wins.

use tally_primitives::random::Random;
use tally_testnet_core::attack::formula::Race;

use crate::lab::{About, Axis, Figures, Lab, Row, Run, Series, Share, Uncertain, happens};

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
            won.count(run_race(&self.race, *confirmations, &mut random));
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

/// The experiment ends when catching up has become less probable than this.
const HOPELESS: f64 = 1e-10;

/// Runs one race. Returns whether the attacker wins.
pub fn run_race(race: &Race, confirmations: u32, random: &mut Random) -> bool {
    let hopeless = hopeless(race);
    let (mut others, mut own) = (0_u32, race.premined);
    loop {
        let goal = others + race.rule.needed();
        if others >= confirmations && own >= goal {
            return true;
        }
        if others >= confirmations && goal - own > hopeless {
            return false;
        }
        if happens(race.share, random) {
            own += 1;
        } else {
            others += 1;
        }
    }
}

/// How many blocks short make it hopeless.
fn hopeless(race: &Race) -> u32 {
    let mut short = 0;
    let mut chance = 1.0;
    while chance > HOPELESS {
        chance *= race.odds();
        short += 1;
    }
    short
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
