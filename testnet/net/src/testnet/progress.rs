//! Waiting for nodes. An old chain may take an hour to open or to fetch, so a wait ends only when the progress does.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use tally_primitives::units::Height;
use tally_process::system::processor_seconds;
use tally_testnet_core::topology::node_name;

use crate::nodes::Health;
use crate::owner::Status;

/// A wait fails after this time without progress.
pub const STALL_LIMIT: Duration = Duration::from_secs(60);

/// A wait that compares a measure of progress at intervals. A greater value is better.
#[derive(Debug)]
pub struct Wait<T> {
    started: Instant,
    limit: Duration,
    measured_at: Instant,
    best: Option<T>,
}

impl<T: Ord> Wait<T> {
    pub fn start() -> Wait<T> {
        let started = Instant::now();
        Wait { started, limit: STALL_LIMIT, measured_at: started, best: None }
    }

    /// A wait with its own limit, whose progress at the start is known.
    pub fn start_at(progress: T, limit: Duration) -> Wait<T> {
        Wait { limit, best: Some(progress), ..Wait::start() }
    }

    pub fn set_limit(&mut self, limit: Duration) {
        self.limit = limit;
    }

    /// For a measure that costs nothing: the limit then counts from the last progress itself.
    pub fn has_stalled_at(&mut self, now: Instant, progress: T) -> bool {
        let progress = Some(progress);
        if progress > self.best {
            self.best = progress;
            self.measured_at = now;
        }
        now >= self.measured_at + self.limit
    }

    pub fn has_stalled(&mut self, now: Instant, measure: impl FnOnce() -> T) -> bool {
        if now < self.measured_at + self.limit {
            return false;
        }

        let progress = Some(measure());
        if progress <= self.best {
            return true;
        }
        self.best = progress;
        self.measured_at = now;
        false
    }

    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// The time until the next look. Short at first, because the user waits; later the nodes need the processor.
    pub fn pause(&self) -> Duration {
        (self.elapsed() / 50).clamp(Duration::from_millis(1), Duration::from_millis(500))
    }
}

/// How far the nodes' start is: how many answer, and the processor time of the others. A node that opens its chain
/// answers nothing, but it uses the processor.
pub fn start_progress(status: &Status) -> impl Ord + use<> {
    let (ready, others): (Vec<usize>, _) =
        (0..status.desired.nodes.len()).partition(|node| status.observed.is_ready(*node));
    let pids = others.into_iter().filter_map(|node| status.processes.nodes[node].pid);
    (ready.len(), pids.filter_map(processor_seconds).sum::<u64>())
}

/// The last answer of each node. A busy node may miss a question, and has lost no block by that.
#[derive(Debug)]
pub struct LastAnswers(Vec<Option<Health>>);

/// How far the nodes' sync is.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Syncing {
    /// It counts first, because a node's first answer may show that the others lack more than it seemed.
    answered: usize,
    /// The headers and blocks that these nodes together still lack.
    lacking: Reverse<u64>,
}

impl LastAnswers {
    pub fn new(health: Vec<Option<Health>>) -> LastAnswers {
        LastAnswers(health)
    }

    pub fn update(&mut self, health: &[Option<Health>]) {
        for (last, answer) in self.0.iter_mut().zip(health) {
            if answer.is_some() {
                last.clone_from(answer);
            }
        }
    }

    pub fn progress(&self) -> Syncing {
        let nodes = || self.0.iter().flatten();
        let lacking = lacking(nodes().map(|node| node.headers), nodes().map(|node| node.height));
        Syncing { answered: nodes().count(), lacking: Reverse(lacking) }
    }
}

/// The headers and blocks that nodes with these heights together lack. Heights alone would not do as a measure of
/// progress: they also grow on two branches that never meet.
pub(super) fn lacking(headers: impl Iterator<Item = Height> + Clone, blocks: impl Iterator<Item = Height>) -> u64 {
    let best = headers.clone().map(Height::get).max().unwrap_or(0);
    headers.chain(blocks).map(|height| u64::from(best.saturating_sub(height.get()))).sum()
}

/// How far the slowest node is, unless it is only a few blocks behind.
pub fn describe_sync(health: &[Option<Health>]) -> Option<String> {
    const FEW_BLOCKS: u32 = 20;

    let best = health.iter().flatten().map(|node| node.height).max()?;
    let answering = health.iter().enumerate().filter_map(|(index, node)| Some((index, node.as_ref()?)));
    let (index, node) = answering.min_by_key(|(_, node)| node.height)?;

    let name = node_name(index);
    let text = format!("{name} has {} headers and {} of {best} blocks", node.headers, node.height);
    (best.get() - node.height.get() > FEW_BLOCKS).then_some(text)
}

#[cfg(test)]
mod tests;
