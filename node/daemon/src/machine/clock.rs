//! The machine's clocks. Only this module reads them for the node.
//!
//! [`now`] begins with the time of the wall clock at the start of the process. After that it only moves forward, even
//! if people or time servers change the wall clock. So all timeouts use it. [`date`] is the wall clock, for headers,
//! files and people. On your own network, [`set_ahead`] moves the date forward, so that a lesson about next week does
//! not have to wait.

use std::sync::atomic::{AtomicI64, AtomicU32, AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tally_node_core::input::WallClock;
use tally_present::clocks::{Clocks, MachineTime};
use tally_primitives::sync::lock;
use tally_primitives::units::Timestamp;
use tally_process::system::steady_clock;

/// Smaller differences do not mean that somebody has set the clock: the two clocks are read one after the other, and
/// time servers correct them slightly.
const SET_MILLIS: u64 = 1_000;

static CLOCK: LazyLock<Clock> = LazyLock::new(|| Clock::start(steady_clock(), wall()));

static AHEAD_MILLIS: AtomicU64 = AtomicU64::new(0);

static BLOCKS_BEHIND_SECONDS: AtomicU32 = AtomicU32::new(0);

/// Only its steps and side blocks count.
static BLOCK_DATES: Mutex<Clocks> = Mutex::new(Clocks::at(MachineTime(0)));

/// The current time, for timeouts.
pub fn now() -> Timestamp {
    CLOCK.now(steady_clock())
}

pub fn date() -> Timestamp {
    wall().saturating_add_millis(AHEAD_MILLIS.load(Ordering::Relaxed))
}

/// The date in seconds, for the end of tokens. [`set_ahead`] does not change it: a lesson must not lock out its class.
pub fn unix_seconds() -> u32 {
    u32::try_from(wall().as_millis() / 1_000).unwrap_or(u32::MAX)
}

/// Moves the date ahead of the wall clock. It never moves back, so the largest value so far counts, and is returned.
pub fn set_ahead(seconds: u32) -> u64 {
    let millis = u64::from(seconds) * 1_000;
    AHEAD_MILLIS.fetch_max(millis, Ordering::Relaxed).max(millis) / 1_000
}

/// All clocks at this moment, for ages and for the dates of blocks.
pub fn clocks() -> Clocks {
    let mut clocks = lock(&BLOCK_DATES).clone();
    clocks.now = MachineTime(unix_seconds());
    clocks.ahead_seconds = u32::try_from(AHEAD_MILLIS.load(Ordering::Relaxed) / 1_000).unwrap_or(u32::MAX);
    clocks.behind_seconds = BLOCKS_BEHIND_SECONDS.load(Ordering::Relaxed);
    clocks
}

/// Keeps the steps and the side blocks of these clocks.
pub fn set_block_dates(clocks: Clocks) {
    *lock(&BLOCK_DATES) = clocks;
}

pub fn set_blocks_behind(seconds: u32) {
    BLOCKS_BEHIND_SECONDS.store(seconds, Ordering::Relaxed);
}

/// The time of the machine's wall clock. A time before 1970 counts as 1970.
fn wall() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// How far [`date`] is ahead of [`now`], in milliseconds. This only changes when somebody sets the clock.
pub fn date_ahead_millis() -> i64 {
    // Added at the end: otherwise a step of one second would look like a small correction.
    let moved = i64::try_from(AHEAD_MILLIS.load(Ordering::Relaxed)).unwrap_or(i64::MAX);
    CLOCK.date_ahead_millis(steady_clock(), wall()).saturating_add(moved)
}

/// The date at a time of [`now`].
pub fn date_of(moment: Timestamp) -> Timestamp {
    WallClock::ahead_by(date_ahead_millis()).date(moment)
}

struct Clock {
    /// The steady clock when the process started.
    began: Duration,
    shown: Timestamp,
    ahead_millis: AtomicI64,
}

impl Clock {
    fn start(steady: Duration, date: Timestamp) -> Self {
        Self { began: steady, shown: date, ahead_millis: AtomicI64::new(0) }
    }

    fn now(&self, steady: Duration) -> Timestamp {
        let passed = steady.saturating_sub(self.began).as_millis();
        self.shown.saturating_add_millis(u64::try_from(passed).unwrap_or(u64::MAX))
    }

    fn date_ahead_millis(&self, steady: Duration, date: Timestamp) -> i64 {
        let signed = |time: Timestamp| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        let measured = signed(date).saturating_sub(signed(self.now(steady)));
        let known = self.ahead_millis.load(Ordering::Relaxed);
        if measured.abs_diff(known) < SET_MILLIS {
            return known;
        }
        self.ahead_millis.store(measured, Ordering::Relaxed);
        measured
    }
}

#[cfg(test)]
mod tests;
