//! How a lecturer paces an attack: it asks before each phase, and all miners pause until the answer comes.

use serde::{Deserialize, Serialize};

use super::race::Phase;

/// How long the miners stay paused after the attacker has published. If the nodes still disagree then, only further
/// blocks can decide.
pub const PUBLISHING_PAUSE_SECONDS: u64 = 10;

/// How far an attack may go, and who it waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pacing {
    /// The last phase that may begin without a question to the lecturer.
    allowed: Phase,
    /// Whether all miners should pause: while the attack waits for a lecturer, and while the race starts or ends.
    pub is_paused: bool,
    /// The next phase, if it waits for a lecturer on the page.
    pub waits_for: Option<Phase>,
    /// The next phase, if it waits for a lecturer in a terminal. [`Phase::Done`] while that shows the last screen.
    pub waits_for_enter: Option<Phase>,
}

impl Pacing {
    pub fn allows(&self, phase: Phase) -> bool {
        phase <= self.allowed
    }

    /// Lets a phase begin as soon as it is due. After [`Phase::Done`] is allowed, the attack never asks.
    pub fn allow(&mut self, phase: Phase) {
        self.allowed = phase;
        self.waits_for = None;
        self.waits_for_enter = None;
    }

    pub(super) fn waits_for_lecturer(&self) -> bool {
        self.waits_for.is_some() || self.waits_for_enter.is_some()
    }

    /// An attack that has ended waits for nobody, and releases the miners.
    pub(super) fn end(&mut self) {
        *self = Pacing { allowed: self.allowed, ..Pacing::default() };
    }
}
