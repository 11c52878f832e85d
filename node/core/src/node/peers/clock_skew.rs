//! Do our peers' clocks differ from ours?
//!
//! Our own clock decides what we accept. If the peers that we chose agree on another time, the operator is warned and
//! nothing more happens: a node that set its clock by its peers could be misled by them.

use std::collections::VecDeque;

use crate::node::limits::{MAX_CLOCK_OFFSET_MS, MAX_CLOCK_SAMPLES, MIN_CLOCK_SAMPLES};

#[derive(Debug, Default)]
pub(crate) struct ClockSkew {
    /// How far the clocks of the last outbound peers were ahead of ours, in milliseconds.
    samples: VecDeque<i64>,
}

impl ClockSkew {
    pub fn add(&mut self, offset_millis: i64) {
        if self.samples.len() >= MAX_CLOCK_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back(offset_millis);
    }

    /// Our clock was set forward (back, if negative), so the others are less ahead by the same time.
    pub fn set_forward(&mut self, millis: i64) {
        for sample in &mut self.samples {
            *sample = sample.saturating_sub(millis);
        }
    }

    /// How far the peers' clocks are ahead, if that is so much that somebody should look at this machine's clock.
    pub fn warning(&self) -> Option<i64> {
        self.median().filter(|median| median.saturating_abs() > MAX_CLOCK_OFFSET_MS)
    }

    fn median(&self) -> Option<i64> {
        if self.samples.len() < MIN_CLOCK_SAMPLES {
            return None;
        }
        let mut sorted: Vec<i64> = self.samples.iter().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests;
