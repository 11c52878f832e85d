//! When a thread may hash, and how much. This has no clock of its own.
//!
//! [`Limiter`] is the rate limit: a schedule of hashes. A thread reserves the next piece of it, and sleeps until that
//! piece begins. If it wakes late, it hashes at once. So the total is exact over seconds, as long as the processor is
//! fast enough. If it is not, the engine makes up for at most [`CREDIT_MAX`], and forgets the rest. A thread wakes late
//! on purpose, and then hashes several pieces, because every wake-up costs energy.
//!
//! `BatchSize` is how much a thread hashes before it checks for a new job.

use std::time::Duration;

/// How much lost time the engine makes up for.
pub const CREDIT_MAX: Duration = Duration::from_secs(1);

/// How much too early a piece may begin. It is not worth sleeping for less.
pub(crate) const SLACK: Duration = Duration::from_millis(2);

/// The time that one reservation covers.
const PIECE: Duration = Duration::from_millis(10);

/// The longest time that a thread sleeps to save wake-ups.
const SLEEP_MAX: Duration = Duration::from_millis(100);

/// A job that ends with a hit loses the hashes that are overdue. With this many sleeps for a hit, that is below 1 %.
const SLEEPS_PER_HIT: f64 = 64.0;

/// A reserved piece of the schedule.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Slot {
    /// How many hashes it allows, at least 1.
    pub hashes: u32,
    /// When it begins, in seconds of the caller's time.
    begins: f64,
    /// Which setting of the limit it belongs to.
    setting: u64,
}

/// The schedule. The caller passes the time since a moment of its choice, which must never go back.
#[derive(Clone, Debug)]
pub struct Limiter {
    /// The highest hash rate; `None`: no limit.
    rate: Option<f64>,
    /// When the next piece begins, in seconds.
    next: f64,
    /// Counts changes of the rate. Each one makes all earlier slots worthless.
    setting: u64,
}

impl Limiter {
    #[must_use]
    pub fn new(rate: Option<f64>, now: Duration) -> Limiter {
        Limiter { rate, next: now.as_secs_f64(), setting: 0 }
    }

    /// Changes the rate. Earlier slots are no longer valid.
    pub fn set_rate(&mut self, rate: Option<f64>, now: Duration) {
        *self = Limiter { rate, next: now.as_secs_f64(), setting: self.setting + 1 };
    }

    /// Reserves the next piece, of at most `hashes_max` (and at least 1) hashes.
    pub fn reserve(&mut self, hashes_max: u32, now: Duration) -> Slot {
        let now = now.as_secs_f64();
        let hashes_max = hashes_max.max(1);
        let Some(rate) = self.rate else {
            return Slot { hashes: hashes_max, begins: now, setting: self.setting };
        };
        #[expect(clippy::cast_possible_truncation, reason = "a cast from f64 saturates, and the minimum follows")]
        #[expect(clippy::cast_sign_loss, reason = "a rate is positive")]
        let hashes = ((rate * PIECE.as_secs_f64()) as u32).clamp(1, hashes_max);
        let begins = self.next.max(now - CREDIT_MAX.as_secs_f64());
        self.next = begins + f64::from(hashes) / rate;
        Slot { hashes, begins, setting: self.setting }
    }

    /// How long to sleep before using this slot; zero: use it now; `None`: it is worthless.
    #[must_use]
    pub fn wait(&self, slot: &Slot, now: Duration) -> Option<Duration> {
        if slot.setting != self.setting {
            return None;
        }
        let seconds = slot.begins - now.as_secs_f64();
        if seconds <= SLACK.as_secs_f64() {
            return Some(Duration::ZERO);
        }
        // A very low rate means a very long wait. The caller asks again after an hour.
        Some(Duration::from_secs_f64(seconds.min(3600.0)))
    }

    /// The shortest sleep of a thread that is ahead of the schedule, if each hash is a hit with this chance.
    pub(super) fn min_sleep(&self, chance: f64, now: Duration) -> Duration {
        let seconds_per_hit = self.rate.map_or(0.0, |rate| 1.0 / (rate * chance));
        let longest = (seconds_per_hit / SLEEPS_PER_HIT).min(SLEEP_MAX.as_secs_f64());

        // Miners that wake together would find blocks together. The clock's last digits keep them apart.
        let percent = 100 - now.subsec_micros() % 50;
        Duration::from_secs_f64(longest) * percent / 100
    }

    /// Returns the unused hashes of a slot to the schedule.
    pub(crate) fn give_back(&mut self, slot: &Slot, unused: u32) {
        if let Some(rate) = self.rate
            && slot.setting == self.setting
        {
            self.next -= f64::from(unused.min(slot.hashes)) / rate;
        }
    }

    /// Begins again after a pause, which the engine does not make up for.
    pub fn begin(&mut self, now: Duration) {
        self.next = self.next.max(now.as_secs_f64());
    }
}

/// How long a batch should take. A new job must reach every thread within 5 ms, so this leaves time for a busy
/// processor.
const BATCH_TIME: Duration = Duration::from_millis(1);

const HASHES_MIN: u32 = 64;
const HASHES_MAX: u32 = 1 << 20;

/// The size of a thread's batches, adapted to its speed.
#[derive(Clone, Copy, Debug)]
pub(super) struct BatchSize {
    hashes: u32,
}

impl BatchSize {
    /// Starts small, so that the first batch is short even on a slow processor.
    pub(super) fn new() -> BatchSize {
        BatchSize { hashes: HASHES_MIN }
    }

    pub(super) fn hashes(self) -> u32 {
        self.hashes
    }

    /// Adapts the size to the time that a batch took. One measurement can only halve or double it, because the thread
    /// may have lost the processor for a moment. A batch that is much smaller than the size (under a low limit) does
    /// not count.
    pub(super) fn learn(&mut self, hashes: u32, took: Duration) {
        if hashes < self.hashes / 2 {
            return;
        }
        let ideal = f64::from(hashes) * BATCH_TIME.as_secs_f64() / took.as_secs_f64().max(1e-9);
        #[expect(clippy::cast_possible_truncation, reason = "a cast from f64 saturates, and the clamp follows")]
        #[expect(clippy::cast_sign_loss, reason = "hashes and times are positive")]
        let ideal = ideal as u32;
        self.hashes = ideal.clamp(self.hashes / 2, self.hashes.saturating_mul(2)).clamp(HASHES_MIN, HASHES_MAX);
    }
}

/// The average number of hashes until one meets the target, divided by `parts`; at least 1. If one result ends a job,
/// the rest of its batch is wasted. On a network with easy targets, batches of a millisecond would waste most hashes.
pub(super) fn hashes_until_hit(target: &[u8; 32], parts: u32) -> u32 {
    let hashes = 1.0 / chance(target) / f64::from(parts);
    #[expect(clippy::cast_possible_truncation, reason = "a cast from f64 saturates, and the minimum follows")]
    #[expect(clippy::cast_sign_loss, reason = "a quotient of positive numbers")]
    let hashes = hashes as u32;
    hashes.max(1)
}

/// The chance that one hash meets a target (most significant byte first): (target + 1) / 2^256.
#[must_use]
pub fn chance(target: &[u8; 32]) -> f64 {
    let target = target.iter().fold(0.0, |sum, byte| sum * 256.0 + f64::from(*byte));
    (target + 1.0) / 2.0_f64.powi(256)
}

#[cfg(test)]
mod tests;
