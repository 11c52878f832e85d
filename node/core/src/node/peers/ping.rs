//! Is the peer still there, and how far away is it?
//!
//! We send a `Ping` with a number that only this peer learns, and the peer repeats it in a `Pong`. The time between the
//! two is the round trip. A peer that does not answer is gone, even if its connection still looks open.

use tally_primitives::units::Timestamp;

use crate::node::limits::PONG_TIMEOUT_MS;

#[derive(Debug)]
pub(crate) struct PeerPing {
    /// The ping that waits for its pong: its number, and when it was sent.
    waiting: Option<(u64, Timestamp)>,
    next_at: Timestamp,
    last_millis: Option<u64>,
    min_millis: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PingStep {
    Send { nonce: u64 },
    GiveUp,
}

impl PeerPing {
    /// The first ping is due as soon as the handshake is done.
    pub fn new(now: Timestamp) -> PeerPing {
        PeerPing { waiting: None, next_at: now, last_millis: None, min_millis: None }
    }

    pub fn due(&self) -> Timestamp {
        match self.waiting {
            Some((_, since)) => since.saturating_add_millis(PONG_TIMEOUT_MS),
            None => self.next_at,
        }
    }

    /// Time has passed. `nonce` makes the number of the next ping.
    pub fn tick(&mut self, now: Timestamp, interval_ms: u64, nonce: impl FnOnce() -> u64) -> Option<PingStep> {
        if now < self.due() {
            return None;
        }
        if self.waiting.is_some() {
            return Some(PingStep::GiveUp);
        }
        let nonce = nonce();
        self.waiting = Some((nonce, now));
        self.next_at = now.saturating_add_millis(interval_ms);
        Some(PingStep::Send { nonce })
    }

    /// A pong came. One with another number proves nothing, so it is ignored.
    pub fn pong(&mut self, nonce: u64, now: Timestamp) {
        if let Some((expected, since)) = self.waiting
            && expected == nonce
        {
            let millis = now.millis_since(since);
            self.waiting = None;
            self.last_millis = Some(millis);
            self.min_millis = Some(self.min_millis.map_or(millis, |min| min.min(millis)));
        }
    }

    pub fn wait_millis(&self, now: Timestamp) -> Option<u64> {
        self.waiting.map(|(_, since)| now.millis_since(since))
    }

    pub fn last_millis(&self) -> Option<u64> {
        self.last_millis
    }

    /// The shortest round trip: the one that load and queues delayed least.
    pub fn min_millis(&self) -> Option<u64> {
        self.min_millis
    }
}

#[cfg(test)]
mod tests;
