//! The clock by which the miners of a local testnet date their blocks. It stands still while no blocks come.
//!
//! ASERT compares a block's time with a fixed schedule. By the wall clock, a network that was stopped for a night is
//! thousands of blocks late, and its difficulty stays at the minimum until all of them are mined. The rules let a miner
//! choose any time after the median (HDR-05), so miners can leave the night out.
//!
//! Nodes exchange no messages about this clock. Each reads it from the chain, as a Lamport clock: it is never earlier
//! than the tip. Blocks of others are still checked against the wall clock (HDR-06).

use tally_consensus::header::MEDIAN_TIME_SPAN;

use crate::chain::Tip;

/// The clock stops when the chain is this many blocks behind its schedule.
const MAX_BLOCKS_LATE: u32 = 5;

/// When ASERT expects each block.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Schedule {
    /// The time of block 1.
    pub(crate) anchor_time: u32,
    pub(crate) spacing_seconds: u32,
}

/// All times are in seconds since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NetworkClock {
    /// How far it was behind the wall clock when the tip came.
    pub(crate) seconds_behind: u32,
    /// Where it stops until the next block.
    stops_at: u32,
}

impl NetworkClock {
    /// The clock after a new tip. A node that has no clock yet continues at the tip's time.
    pub(crate) fn at_tip(before: Option<NetworkClock>, tip: &Tip, schedule: Schedule, date: u32) -> NetworkClock {
        let stops_at = schedule.latest_time_after(tip);

        // Other programs date their blocks by the wall clock. Following such a block would bring the pause back.
        let chain_time = if tip.time <= stops_at { tip.time } else { tip.median_time_past };
        let time = before.map_or(chain_time, |clock| clock.time(date).max(chain_time));

        NetworkClock { seconds_behind: date.saturating_sub(time), stops_at }
    }

    /// What it shows when the wall clock shows `date`.
    pub(crate) fn time(self, date: u32) -> u32 {
        date.saturating_sub(self.seconds_behind).min(self.stops_at)
    }
}

impl Schedule {
    fn latest_time_after(self, tip: &Tip) -> u32 {
        let after = |time: u32, blocks: u32| time.saturating_add(blocks.saturating_mul(self.spacing_seconds));
        let by_schedule = after(self.anchor_time, tip.height.get().saturating_add(MAX_BLOCKS_LATE));

        // A pause that is in the chain already cannot be undone. Such a chain only gets no later.
        let span = tip.height.next().get().min(u32::try_from(MEDIAN_TIME_SPAN).unwrap_or(u32::MAX));
        let by_median = after(tip.median_time_past, span.div_ceil(2));

        by_schedule.max(by_median)
    }
}

#[cfg(test)]
mod tests;
