//! The start of a network: first its nodes must answer, then they must be linked, and then they must agree.

use std::time::{Duration, Instant};

use tally_present::human::counted;
use tally_testnet_core::state::Mining;
use tally_testnet_core::topology::Link;

use super::progress::{LastAnswers, STALL_LIMIT, Wait, describe_sync, start_progress};
use super::{NodeControl, Testnet};
use crate::files::Error;
use crate::nodes::links::sides;
use crate::nodes::{Health, Survey};
use crate::owner::{Desired, Stage};
use crate::terminal::Interrupts;

/// Between two looks while nodes behind routers meet, which may take seconds.
const MEETING_PAUSE: Duration = Duration::from_millis(100);

/// A start is over when the nodes have gained no header and no block for this time. Nodes that are silent, far behind
/// or behind routers get [`STALL_LIMIT`].
const SYNC_LIMIT: Duration = Duration::from_secs(20);

/// How long a start waits for the miners to decide a tie.
const TIE_LIMIT: Duration = Duration::from_secs(10);

/// What a start still waits for. Each text says how far it is.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Readiness {
    Ready,
    /// Some nodes do not answer, or lack peers.
    Connecting(String),
    /// Some nodes can get a better chain from their peers.
    Syncing(String),
    /// Linked nodes have different tips with equal work. Only a new block decides that.
    Tied(String),
}

fn readiness(desired: &Desired, survey: &Survey) -> Readiness {
    // Nodes disconnect a peer whose block they refuse. Only the user can end such a fork.
    if !survey.state.refused().is_empty() && survey.has_all_verdicts() {
        return Readiness::Ready;
    }

    let mut links = desired.open_links();
    if let Some(call) = survey.calls.iter().find(|call| !call.is_settled() && links.contains(&call.link)) {
        return Readiness::Connecting(call.to_string());
    }
    links.retain(|link| can_connect(link, survey));

    let nodes = desired.wanted_nodes();
    let shortfall = |what: &str, is_fine: &dyn Fn(usize) -> bool| {
        let fine = nodes.iter().filter(|node| is_fine(**node)).count();
        (fine < nodes.len()).then(|| format!("{fine} of {} nodes {what}", nodes.len()))
    };

    let answers = |node: usize| survey.health[node].is_some();
    let has_peers =
        |node| links.iter().all(|link| survey.links.contains(link) || ![link.from, link.to].contains(&node));
    if let Some(text) = shortfall("answer", &answers).or_else(|| shortfall("have all their peers", &has_peers)) {
        return Readiness::Connecting(text);
    }

    // Each node is compared with the first one that it can reach.
    let sides = sides(nodes.iter().copied(), &links);
    let agrees = |node: usize, are_equal: fn(&Health, &Health) -> bool| {
        let first = sides.iter().find(|side| side.contains(&node)).and_then(|side| survey.health[side[0]].as_ref());
        first.zip(survey.health[node].as_ref()).is_some_and(|(first, own)| are_equal(first, own))
    };
    match shortfall("are at the same tip", &|node| agrees(node, |first, own| first.tip == own.tip)) {
        None => Readiness::Ready,
        Some(text) if nodes.iter().all(|node| agrees(*node, |first, own| first.work == own.work)) => {
            Readiness::Tied(text)
        }
        Some(text) => Readiness::Syncing(describe_sync(&survey.health).unwrap_or(text)),
    }
}

/// A ban, or routers that let nothing through, keep a link from ever being connected.
fn can_connect(link: &Link, survey: &Survey) -> bool {
    let is_banned = [link.from, link.to].iter().any(|node| survey.state.banning.contains_key(node));
    let is_blocked = survey.calls.iter().any(|call| call.link == *link && call.reached_by.is_none());
    !is_banned && !is_blocked
}

impl Testnet {
    /// The first half of [`Testnet::wait_until_ready`], for a caller that has work to do in between: waits until all
    /// nodes answer, and points the wallets to them.
    pub fn wait_for_nodes(&self, interrupts: &Interrupts, progress: &mut dyn FnMut(&str)) -> Result<(), Error> {
        let started = self.status().desired.wanted_nodes();
        let mut wait = Wait::start();
        loop {
            let status = self.status();
            started.iter().try_for_each(|node| status.require_not_failing(*node))?;
            // Somebody has stopped a node, which then stays down.
            if status.desired.wanted_nodes() != started {
                status.require_no_failure()?;
            }

            let ready = started.iter().filter(|node| status.observed.is_ready(**node)).count();
            if ready == started.len() {
                break;
            }

            let text = format!("starting {}: {ready} answer", counted(started.len(), "node"));
            if wait.has_stalled(Instant::now(), || start_progress(&status)) {
                return Err(self.layout.not_in_sync(wait.elapsed(), text));
            }
            progress(&text);
            interrupts.pause(wait.pause())?;
        }

        for node in started.into_iter().map(|index| NodeControl::new(self, index)) {
            node.wait_for_mempool();
            node.import_blocks()?;
        }

        self.owner.call(|owner| {
            owner.stage = Stage::Connecting;
            owner.desired.is_isolated = false;
        });
        self.owner.call(|owner| owner.write_files())
    }

    /// Waits while the nodes start, connect and gain blocks. If they do not agree then, the survey says why: only a
    /// running network can be mended.
    pub fn wait_until_ready(&self, interrupts: &Interrupts, progress: &mut dyn FnMut(&str)) -> Result<Survey, Error> {
        if self.owner.call(|owner| owner.stage == Stage::Starting) {
            self.wait_for_nodes(interrupts, progress)?;
        }

        let mut survey = self.survey().with_problems(&self.layout);
        let mut answers = LastAnswers::new(survey.health.clone());
        let mut wait = Wait::start_at(answers.progress(), SYNC_LIMIT);
        loop {
            let expects_block = matches!(survey.state.mining, Mining::Running { .. }) && wait.elapsed() < TIE_LIMIT;
            let text = match readiness(&self.status().desired, &survey) {
                Readiness::Ready => break,
                Readiness::Tied(_) if !expects_block => break,
                Readiness::Connecting(text) | Readiness::Syncing(text) | Readiness::Tied(text) => text,
            };

            let is_busy = !survey.state.silent.is_empty() || describe_sync(&survey.health).is_some();
            wait.set_limit(if is_busy || !survey.calls.is_empty() { STALL_LIMIT } else { SYNC_LIMIT });
            answers.update(&survey.health);
            if wait.has_stalled(Instant::now(), || answers.progress()) {
                break;
            }

            progress(&text);
            interrupts.pause(if survey.calls.is_empty() { wait.pause() } else { MEETING_PAUSE })?;
            survey = self.survey().with_problems(&self.layout);
        }

        self.owner.call(|owner| owner.stage = Stage::Running);
        Ok(survey)
    }
}

#[cfg(test)]
mod tests;
