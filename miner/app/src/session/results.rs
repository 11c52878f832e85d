//! Submits the engine's results, and counts what became of them.

use tally_kernels::Found;

use crate::report::Numbers;
use crate::source::{Submission, WorkSource};

/// When the miner has done enough. Without a number it mines until it is stopped.
#[derive(Clone, Copy, Debug)]
pub(super) struct Goal {
    /// Accepted results: shares for a pool, blocks for a node. Accepted and pending ones never exceed it.
    pub(super) results: Option<u64>,
    /// Accepted results that are blocks.
    pub(super) blocks: Option<u64>,
}

pub(super) struct Results<'a> {
    source: &'a dyn WorkSource,
    goal: Goal,
    /// Only the fields that count results are set.
    counts: Numbers,
    /// Results that were submitted and have no answer yet.
    pending: u64,
    /// The latest result that would exceed the goal if all pending ones are accepted.
    spare: Option<Found>,
}

impl<'a> Results<'a> {
    pub(super) fn new(source: &'a dyn WorkSource, goal: Goal) -> Results<'a> {
        Results { source, goal, counts: Numbers::default(), pending: 0, spare: None }
    }

    /// Submits a new result. If the pending ones may reach the goal already, it is kept in case one of them fails.
    pub(super) fn submit(&mut self, found: Found) {
        self.counts.found += 1;
        self.submit_or_keep(found);
    }

    fn submit_or_keep(&mut self, found: Found) {
        let most_accepted = self.counts.accepted + self.pending;

        if self.goal.results.is_some_and(|goal| most_accepted >= goal) {
            if self.spare.replace(found).is_some() {
                self.counts.dropped += 1;
            }
        } else if self.source.submit(found) {
            self.pending += 1;
        } else {
            self.counts.dropped += 1;
        }
    }

    pub(super) fn count_answer(&mut self, answer: &Submission) {
        if answer.refusal.is_none() {
            self.counts.accepted += 1;
            self.counts.blocks += u64::from(answer.is_block);
        } else if answer.is_stale {
            self.counts.stale += 1;
        } else {
            self.counts.rejected += 1;
        }

        self.stop_waiting_for(1);
    }

    /// The source did not send a result, because its job had ended.
    pub(super) fn count_stale(&mut self) {
        self.counts.stale += 1;
        self.stop_waiting_for(1);
    }

    /// The source did not send a result, because too many wait for an answer.
    pub(super) fn count_dropped(&mut self) {
        self.counts.dropped += 1;
        self.stop_waiting_for(1);
    }

    /// The connection ended before the server answered these results.
    pub(super) fn count_unanswered(&mut self, results: u64) {
        self.counts.unanswered += results;
        self.stop_waiting_for(results);
    }

    fn stop_waiting_for(&mut self, results: u64) {
        self.pending = self.pending.saturating_sub(results);

        if !self.is_goal_reached()
            && let Some(spare) = self.spare.take()
        {
            self.submit_or_keep(spare);
        }
    }

    pub(super) fn pending(&self) -> u64 {
        self.pending
    }

    pub(super) fn is_goal_reached(&self) -> bool {
        let has_all_results = self.goal.results.is_some_and(|goal| self.counts.accepted >= goal);
        let has_all_blocks = self.goal.blocks.is_some_and(|goal| self.counts.blocks >= goal);
        has_all_results || has_all_blocks
    }

    /// The counts, with the shares that were dropped on their way from the engine.
    pub(super) fn counts(&self, dropped_earlier: u64) -> Numbers {
        Numbers {
            found: self.counts.found + dropped_earlier,
            dropped: self.counts.dropped + dropped_earlier,
            ..self.counts
        }
    }
}

#[cfg(test)]
mod tests;
