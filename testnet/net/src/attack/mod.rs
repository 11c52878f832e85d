//! The 51 % attack, a double spend with real nodes. The attacker pays a merchant. In private she mines a chain in which
//! the same coin goes back to herself, and publishes it when the merchant has shipped the goods.
//!
//! Nothing is faked. The nodes, miners and wallets are the usual programs. Each side has the hash rate to which its
//! miners are limited. The attacker's chain reaches the others over the peer protocol, and an honest node gives the
//! verdict over RPC.
//!
//! A module imports only from those above it: [`network`], [`nodes`] of both sides, [`screen`], [`race`].

mod network;
mod nodes;
pub mod race;
mod screen;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_testnet_core::attack::formula::{probability, usual_hits};
use tally_testnet_core::attack::{AttackState, Terms, Verdict};

use crate::files::{self, Error, Layout};
use crate::network::Clock;

pub use network::AttackNetworkConfig;
pub use screen::AttackScreen;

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

/// Whether an attack on this network waits until somebody lets it continue.
pub fn attack_waits(layout: &Layout) -> bool {
    files::json_in(&layout.attack()).is_some_and(|attack: AttackState| attack.is_waiting())
}

/// What the control room answers to an attack. Without a room, miners work at their full hash rates.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Pace {
    /// The share of their hash rates at which miners work, from 0 to 1.
    pub speed: f64,
    /// How often an attack was told to go on.
    pub steps: u64,
}

impl Default for Pace {
    fn default() -> Pace {
        Pace { speed: 1.0, steps: 0 }
    }
}

/// Asks the control room for the pace, and tells it the attack's state if that has changed. The room never calls the
/// attack.
pub type CallRoom<'a> = &'a dyn Fn(Option<&AttackState>) -> Result<Pace, Error>;

/// The state of an attack, for its file and for the control room.
pub struct Record<'a> {
    pub now: AttackState,
    pub pace: Pace,
    path: PathBuf,
    room: CallRoom<'a>,
    written: Option<AttackState>,
    is_reported: bool,
}

impl<'a> Record<'a> {
    pub fn new(layout: &Layout, terms: Terms, room: CallRoom<'a>) -> Record<'a> {
        let now = AttackState::new(terms, probability(&terms), Clock::default().now_ms());
        Record { now, pace: Pace::default(), path: layout.attack(), room, written: None, is_reported: false }
    }

    fn has_changed(&self) -> bool {
        self.written.as_ref() != Some(&self.now)
    }

    /// Saves and reports what has changed, and learns the pace. If the room does not answer, the next call tries again.
    pub fn sync(&mut self) -> Result<(), Error> {
        if self.has_changed() {
            files::replace(&self.path, &(files::json(&self.now)? + "\n"))?;
            (self.written, self.is_reported) = (Some(self.now.clone()), false);
        }
        if let Ok(pace) = (self.room)(Some(&self.now).filter(|_| !self.is_reported)) {
            (self.pace, self.is_reported) = (pace, true);
        }
        Ok(())
    }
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

#[expect(deprecated, reason = "released paths keep working")]
pub use deprecated::{Make, OwnNetwork};
mod deprecated;

#[cfg(test)]
mod tests;
