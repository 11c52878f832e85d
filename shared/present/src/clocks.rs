//! The three clocks of a node, and the one place that compares them. All count seconds since 1970.
//!
//! | clock | dates | on a local testnet |
//! |---|---|---|
//! | [`MachineTime`] | orders in a wallet, and everything in the user's day | |
//! | [`NodeDate`] | mempool entries and peers | ahead of the machine, by one spacing for each block on demand |
//! | [`BlockTime`] | headers | behind the node's date, by the pauses in which nobody mined |
//!
//! On a public network they agree.
//!
//! ```
//! use tally_present::clocks::{BlockTime, Clocks, MachineTime, NodeDate, Step};
//! use tally_primitives::units::Height;
//!
//! let mut clocks = Clocks::at(MachineTime(10_000));
//! clocks.ahead_seconds = 300;
//! assert_eq!(clocks.age(NodeDate(10_295)).to_string(), "5 s ago");
//!
//! let block = Step { height: Height::new(7), time: BlockTime(6_000), arrived: MachineTime(9_995) };
//! clocks.add_arrival(block);
//! assert_eq!(clocks.block_age(block.height, block.time, None).to_string(), "5 s ago");
//! ```

use core::fmt::{self, Display, Formatter};
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::human::duration;

/// How early [`Clocks::date_of_block`] may be. Times are whole seconds, and a block takes a moment to arrive.
const TOLERANCE_SECONDS: u32 = 2;

/// Beyond this number, the step that changes least is removed.
const MAX_STEPS: usize = 500;

/// This many of the newest steps are never removed, because the ages of new blocks show every second.
const EXACT_STEPS: usize = 50;

const MAX_SIDE_BLOCKS: usize = 250;

/// From this difference on, a block's time needs an explanation.
const NOTED_SECONDS: u32 = 120;

/// A time by the machine's wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MachineTime(pub u32);

/// A time by a node's date, which `setclockahead` moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeDate(pub u32);

/// The time in a block's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct BlockTime(pub u32);

/// A node's clocks at one moment, as `getclocks` returns them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clocks {
    /// That moment.
    pub now: MachineTime,
    /// How far the node's date is ahead of the machine's clock.
    pub ahead_seconds: u32,
    /// How far the times of the newest blocks are behind the node's date.
    pub behind_seconds: u32,
    /// Where block time and the machine's clock have moved apart, by height. Below the first step they agree.
    pub steps: Vec<Step>,
    /// When the newest blocks outside the active chain arrived. The steps do not apply to them.
    #[serde(default)]
    pub side_blocks: BTreeMap<BlockHash, MachineTime>,
}

/// From `height` on, a block with this `time` arrived at the machine's time `arrived`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the sentence above names the fields")]
pub struct Step {
    pub height: Height,
    pub time: BlockTime,
    pub arrived: MachineTime,
}

/// How long ago something was, as text: `5 s ago` or `2 min ahead`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Age {
    seconds: i64,
}

impl Clocks {
    /// Three clocks that agree.
    pub const fn at(now: MachineTime) -> Clocks {
        Clocks { now, ahead_seconds: 0, behind_seconds: 0, steps: Vec::new(), side_blocks: BTreeMap::new() }
    }

    fn date(&self) -> NodeDate {
        NodeDate(self.now.0.saturating_add(self.ahead_seconds))
    }

    /// The age of something that the node has dated.
    pub fn age(&self, date: NodeDate) -> Age {
        Age { seconds: i64::from(self.date().0) - i64::from(date.0) }
    }

    /// The time that has really passed since a block arrived. Every view shows this age. A block of the active chain
    /// needs no `hash`.
    pub fn block_age(&self, height: Height, time: BlockTime, hash: Option<&BlockHash>) -> Age {
        let arrived = self.date_of_any_block(height, time, hash);

        // Only a local testnet has steps. On other networks, miners follow a date that `setclockahead` has moved.
        if self.steps.is_empty() && arrived > self.now {
            return self.age(NodeDate(time.0));
        }
        Age { seconds: i64::from(self.now.0) - i64::from(arrived.0) }
    }

    /// A remark to print after a block's time, if that is far from the machine's clock.
    pub fn note_on_block_time(&self) -> Option<String> {
        let difference = self.ahead_seconds.abs_diff(self.behind_seconds);
        if difference < NOTED_SECONDS {
            return None;
        }

        // The clocks do not show why blocks were late: a pause, too little hash rate, or bad luck.
        let direction = if self.ahead_seconds > self.behind_seconds { "ahead of" } else { "behind" };
        Some(format!("by the testnet's clock, which is {} {direction} the machine's", duration(difference.into())))
    }

    /// A node's date on the machine's clock. It is too early if the date was moved ahead since then.
    pub fn on_machine(&self, date: NodeDate) -> MachineTime {
        MachineTime(date.0.saturating_sub(self.ahead_seconds))
    }

    /// When a block of the active chain arrived, by the machine's clock. This is the date of its payments.
    pub fn date_of_block(&self, height: Height, time: BlockTime) -> MachineTime {
        let (below, above) = self.steps.split_at(self.steps.partition_point(|step| step.height <= height));
        let seconds = i64::from(time.0) + below.last().map_or(0, Step::offset);

        let date = MachineTime(u32::try_from(seconds).unwrap_or(time.0));
        above.first().map_or(date, |next| date.min(next.arrived))
    }

    /// When a block arrived that may be outside the active chain.
    pub fn date_of_any_block(&self, height: Height, time: BlockTime, hash: Option<&BlockHash>) -> MachineTime {
        let side_date = hash.and_then(|hash| self.side_blocks.get(hash).copied());
        side_date.unwrap_or_else(|| self.date_of_block(height, time))
    }

    /// Notes when a block outside the active chain arrived. The oldest such block may have to make room.
    pub fn add_side_block(&mut self, hash: BlockHash, arrived: MachineTime) {
        if self.side_blocks.len() >= MAX_SIDE_BLOCKS
            && let Some((&oldest, _)) = self.side_blocks.iter().min_by_key(|(_, arrived)| **arrived)
        {
            self.side_blocks.remove(&oldest);
        }
        self.side_blocks.insert(hash, arrived);
    }

    /// Notes the arrival of a new tip. Returns whether the steps have changed.
    pub fn add_arrival(&mut self, arrival: Step) -> bool {
        // Higher steps are those of a branch that was left.
        let count = self.steps.len();
        self.steps.retain(|step| step.height < arrival.height);
        let expected = self.date_of_block(arrival.height, arrival.time);
        if arrival.arrived.0.checked_sub(expected.0).is_some_and(|delay| delay <= TOLERANCE_SECONDS) {
            return self.steps.len() < count;
        }

        if self.steps.len() >= MAX_STEPS {
            let change = |index: &usize| self.steps[*index].offset().abs_diff(self.steps[index - 1].offset());
            let smallest = (1..self.steps.len() - EXACT_STEPS).min_by_key(change).unwrap_or_default();
            self.steps.remove(smallest);
        }
        self.steps.push(arrival);
        true
    }
}

impl Step {
    fn offset(&self) -> i64 {
        i64::from(self.arrived.0) - i64::from(self.time.0)
    }
}

impl Age {
    /// Negative for a time ahead.
    pub fn seconds(self) -> i64 {
        self.seconds
    }

    /// For a column of ages: without `ago`.
    pub fn short(self) -> String {
        u64::try_from(self.seconds).map_or_else(|_| self.to_string(), duration)
    }
}

impl Display for Age {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let direction = if self.seconds < 0 { "ahead" } else { "ago" };
        write!(formatter, "{} {direction}", duration(self.seconds.unsigned_abs()))
    }
}

#[cfg(test)]
mod tests;
