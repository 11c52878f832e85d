//! Reports the state of an attack to its file and to the control room, which answers with the pace.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tally_process::files::is_held;
use tally_testnet_core::attack::formula::probability;
use tally_testnet_core::attack::{AttackState, Terms};

use crate::files::{self, Error, Layout};
use crate::network::Clock;

/// Whether an attack on this network waits until somebody lets it continue.
pub fn attack_waits(layout: &Layout) -> bool {
    // A killed attack leaves its record behind.
    is_held(&layout.attack_lock())
        && files::json_in(&layout.attack()).is_some_and(|attack: AttackState| attack.is_waiting())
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

/// Holds the state of an attack, and passes each change on to `attack.json` and to the control room.
pub struct AttackReporter<'a> {
    /// The current state.
    pub now: AttackState,
    /// The last answer of the control room.
    pub pace: Pace,
    path: PathBuf,
    room: CallRoom<'a>,
    written: Option<AttackState>,
    is_reported: bool,
}

impl<'a> AttackReporter<'a> {
    pub fn new(layout: &Layout, terms: Terms, room: CallRoom<'a>) -> AttackReporter<'a> {
        let now = AttackState::new(terms, probability(&terms), Clock::default().now_ms());
        AttackReporter { now, pace: Pace::default(), path: layout.attack(), room, written: None, is_reported: false }
    }

    pub(super) fn has_changed(&self) -> bool {
        self.written.as_ref() != Some(&self.now)
    }

    /// Saves and reports what has changed, and learns the pace. If the room does not answer, the next call tries again.
    pub fn sync(&mut self) -> Result<(), Error> {
        if self.has_changed() {
            files::replace(&self.path, &(files::json(&self.now)? + "\n"))?;
            self.written = Some(self.now.clone());
            self.is_reported = false;
        }

        if let Ok(pace) = (self.room)(Some(&self.now).filter(|_| !self.is_reported)) {
            self.pace = pace;
            self.is_reported = true;
        }
        Ok(())
    }
}
