//! Which server the miner tries next, and after what pause.

use std::time::Duration;

use tally_primitives::random::Random;

/// The longest pause after the first round of failures.
const PAUSE_FIRST: Duration = Duration::from_millis(500);

const PAUSE_MAX: Duration = Duration::from_secs(30);

/// After this long with work from a server, its failure counts as a new outage, and pauses are short again.
const GOOD_SERVICE: Duration = Duration::from_secs(10);

/// Chooses the next server when one fails, and when to try it. After each round the pause is longer. It differs for
/// each miner, so that thousands of them do not come back in the same moment.
#[derive(Clone, Debug)]
pub(super) struct Rotation {
    servers: usize,
    current: usize,
    pause: Duration,
    /// The miner has followed a `client.reconnect` of the present server.
    followed: bool,
    random: Random,
}

impl Rotation {
    /// `servers` is how many there are, at least 1. The seed decides the pauses.
    pub(super) fn new(servers: usize, seed: u64) -> Rotation {
        Rotation { servers: servers.max(1), current: 0, pause: PAUSE_FIRST, followed: false, random: Random::new(seed) }
    }

    pub(super) fn current(&self) -> usize {
        self.current
    }

    /// Moves on to the next server, and returns how long to pause. `served` is how long the present one gave work.
    pub(super) fn failed(&mut self, served: Duration) -> Duration {
        if served >= GOOD_SERVICE {
            self.pause = PAUSE_FIRST;
        }

        self.followed = false;
        self.skip();
        if self.current != 0 {
            return Duration::ZERO;
        }

        let longest = self.pause;
        self.pause = (self.pause * 2).min(PAUSE_MAX);
        // A random time from half the longest pause to all of it.
        longest.mul_f64(0.5 + 0.5 * self.random.fraction())
    }

    /// Whether to follow a server that asks the miner to connect again after it gave work for this time. If not, it
    /// counts as failed.
    ///
    /// After short service the miner follows only once, and only if the server gave work or named another port.
    /// Otherwise a server that sends its miners in circles would keep them forever.
    pub(super) fn follow(&mut self, served: Duration, is_elsewhere: bool) -> bool {
        let is_worth_a_try = !self.followed && (is_elsewhere || !served.is_zero());
        self.followed = served >= GOOD_SERVICE || is_worth_a_try;
        self.followed
    }

    pub(super) fn return_to(&mut self, server: usize) {
        self.current = server;
        self.followed = false;
    }

    /// Moves on to the next server without a pause.
    pub(super) fn skip(&mut self) {
        self.current = (self.current + 1) % self.servers;
    }
}

#[cfg(test)]
mod tests;
