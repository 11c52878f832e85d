//! The 51 % attack, a double spend with real nodes. The attacker pays a merchant. In private she mines a chain in which
//! the same coin goes back to herself, and publishes it when the merchant has shipped the goods.
//!
//! Nothing is faked. The nodes, miners and wallets are the usual programs. Each side has the hash rate to which its
//! miners are limited. The attacker's chain reaches the others over the peer protocol, and an honest node gives the
//! verdict over RPC.
//!
//! A module imports only from those above it: [`nodes`] of both sides, [`screen`], [`race`].

mod nodes;
pub mod race;
mod screen;

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_process::files::FileLock;
use tally_testnet_core::attack::formula::{probability, usual_hits};
use tally_testnet_core::attack::{AttackState, Terms, Verdict};
use tally_testnet_core::words::whole;

use crate::files::{self, Error, Layout, TemporaryDir};
use crate::network::{self, Clock, NetworkSize, Programs, rules};
use crate::nodes::{Plan, Supervisor};
use crate::terminal::Interrupts;
use crate::testnet::Testnet;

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

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Make {
    /// Honest nodes.
    pub nodes: u8,
    /// Hash rate of everybody together, the attacker included, in H/s.
    pub hashrate: u64,
    /// Seconds between blocks if everybody mined on the same chain.
    pub spacing: f64,
    /// The attacker's share of the hash rate.
    pub share: f64,
}

/// A network made for one attack: the same nodes, wallets and files as `testnet up` makes, in a temporary directory.
/// Only the difficulty is different: it never changes. Dropping it stops and removes everything.
pub struct OwnNetwork {
    pub layout: Layout,
    testnet: Testnet,
    _lock: FileLock,
    _dir: TemporaryDir,
}

impl OwnNetwork {
    /// Returns when the nodes agree.
    pub fn start(make: &Make, keep: bool, programs: &Programs, interrupts: &Interrupts) -> Result<OwnNetwork, Error> {
        let dir = TemporaryDir::new("attack", keep)?;
        let layout = Layout::create(Some(dir.path()))?;
        let lock = layout.lock(Duration::ZERO)?;
        let honest = whole((make.hashrate as f64 * (1.0 - make.share)).round()) as u64;
        let size = NetworkSize { nodes: make.nodes, hashrate: honest, made_for_hashrate: make.hashrate };
        let params = params(make)?;
        let settings = network::create(&layout, &programs.wallet, params.clone(), size)?;

        let supervisor = Supervisor::start(&layout, Plan::all(&settings, &programs.node))?;
        let testnet = Testnet::around(supervisor, programs.clone(), settings, params.spacing_seconds);
        let network = OwnNetwork { layout, testnet, _lock: lock, _dir: dir };
        network.testnet.wait_for_nodes(interrupts, &mut |_| {})?;
        network.testnet.connect(interrupts, &mut |_| {})?;
        Ok(network)
    }

    pub fn check(&mut self) -> Result<(), Error> {
        self.testnet.supervisor().check(None)
    }
}

impl Drop for OwnNetwork {
    fn drop(&mut self) {
        // If the directory is kept, it must not say that the network runs.
        for path in [self.layout.state(), self.layout.condition()] {
            let _ = files::remove_if_there(&path);
        }
    }
}

/// Rules as `up` makes them, but every block has the same target, which fits the hash rate of everybody together. So
/// this is the race of the textbook: the probability that the next block is the attacker's never changes.
fn params(make: &Make) -> Result<Params, Error> {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "positive, and far below 2^64")]
    let (seconds, hashes) = (make.spacing.ceil() as u32, (make.hashrate as f64 * make.spacing) as u64);
    let params = rules::fresh(make.hashrate, seconds)?;
    Ok(Params { half_life_seconds: None, limit: rules::easiest_target(hashes, 1), ..params })
}

#[cfg(test)]
mod tests;
