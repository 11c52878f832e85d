//! The result of an attack, and of a series of attacks.

use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_testnet_core::attack::formula::{probability, usual_hits};
use tally_testnet_core::attack::{Terms, Verdict};

/// The result that `--json` prints.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outcome {
    #[serde(flatten)]
    pub verdict: Verdict,
    #[serde(flatten)]
    pub terms: Terms,
    pub gave_up: bool,
    pub shipped: bool,
    /// The payment to the merchant.
    pub payment: Txid,
    /// The payment of the same coin to the attacker.
    pub conflict: Txid,
    /// The honest node that gave the verdict.
    pub asked: String,
}

const CONFIDENCE: f64 = 0.99;

/// The result of many attacks on the same terms, as `--json` prints it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Series {
    #[serde(flatten)]
    pub terms: Terms,
    pub runs: u32,
    pub double_spends: u32,
    pub probability_by_theory: f64,
    /// The usual number of successes: 99 of 100 such series are within.
    pub interval: (u32, u32),
    pub pass: bool,
    pub attacks: Vec<Outcome>,
}

impl Series {
    pub fn of(terms: Terms, attacks: Vec<Outcome>) -> Series {
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let runs = count(attacks.len());
        let double_spends = count(attacks.iter().filter(|attack| attack.verdict.double_spent).count());
        let probability_by_theory = probability(&terms);
        let interval = usual_hits(runs, probability_by_theory, CONFIDENCE);
        let pass = (interval.0..=interval.1).contains(&double_spends);
        Series { terms, runs, double_spends, probability_by_theory, interval, pass, attacks }
    }
}
