//! Soft forks: how far each deployment is on a branch.
//!
//! Everything here is asked about the block *above* a known one, since that is the block to make or to judge. The answers
//! depend on its ancestors alone, so each branch has its own, and a reorganisation needs no care.

use std::collections::BTreeMap;

use tally_consensus::deployment::{DeploymentStatus, signals};
use tally_consensus::error::RuleId;
use tally_consensus::header::VERSION_TOP_BITS;
use tally_primitives::deployment::{Deployment, DeploymentState, RuleChange};
use tally_primitives::sync::lock;
use tally_primitives::units::Height;
use tally_rpc::chain::{Bip9Info, Bip9Statistics, DeploymentInfo, FullDeploymentInfo, SignalStatistics};

use crate::chain::Chain;
use crate::chain::index::EntryId;

/// The status of the window above a block that ends its own window.
pub(super) type WindowStatuses = BTreeMap<(RuleChange, EntryId), DeploymentStatus>;

impl Chain {
    /// The network's deployments, with their status for the block above the tip.
    pub fn deployments(&self) -> Vec<(&Deployment, DeploymentStatus)> {
        self.deployments_above(self.tip_id())
    }

    /// The same for the block above `parent`.
    pub fn deployments_above(&self, parent: EntryId) -> Vec<(&Deployment, DeploymentStatus)> {
        self.params.deployments.iter().map(|it| (it, self.deployment_above(it, parent))).collect()
    }

    /// How far a deployment is for the block above `parent`.
    pub fn deployment_above(&self, deployment: &Deployment, parent: EntryId) -> DeploymentStatus {
        let window = deployment.window;
        let height = self.index.get(parent).height.next().get();
        let mut known = lock(&self.window_statuses);
        // Go down to a window whose status is known, and from there up again.
        let mut ends = Vec::new();
        let mut first = height - height % window;
        let mut status = loop {
            let below = Height::new(first).checked_sub_blocks(1);
            let Some(end) = below.and_then(|below| self.index.ancestor(parent, below)) else {
                break DeploymentStatus::first(deployment);
            };
            if let Some(status) = known.get(&(deployment.name, end)) {
                break *status;
            }
            ends.push(end);
            first -= window;
        };
        for end in ends.into_iter().rev() {
            let signals = self.signals_in_window(deployment, end).into_iter().filter(|signals| *signals).count();
            let signals = u32::try_from(signals).unwrap_or(u32::MAX);
            status = status.next(deployment, self.index.get(end).height.next(), signals);
            known.insert((deployment.name, end), status);
        }
        status
    }

    /// How far a deployment is for a block itself.
    pub(super) fn deployment_of(&self, deployment: &Deployment, block: EntryId) -> DeploymentStatus {
        let parent = self.index.parent(block);
        parent.map_or(DeploymentStatus::first(deployment), |parent| self.deployment_above(deployment, parent))
    }

    /// Whether each block signals, of those in the window of `last` up to it, upwards.
    pub fn signals_in_window(&self, deployment: &Deployment, last: EntryId) -> Vec<bool> {
        let blocks = self.index.get(last).height.get() % deployment.window + 1;
        let versions = self.index.ancestry(last).zip(0..blocks).map(|(id, _)| self.index.get(id).header.version);
        let mut signals: Vec<bool> = versions.map(|version| signals(version, deployment.bit)).collect();
        signals.reverse();
        signals
    }

    /// The first block under the rules of a change, if that is the block above `parent` or one below.
    pub(super) fn active_since(&self, change: RuleChange, parent: EntryId) -> Option<Height> {
        let status = self.deployment_above(self.params.deployment(change)?, parent);
        (status.state == DeploymentState::Active).then_some(status.since)
    }

    /// The version of a block on the tip whose miner is ready for every change that this node knows.
    pub fn signalling_version(&self) -> u32 {
        let deployments = self.deployments().into_iter();
        let wanted = deployments.filter(|(_, status)| status.state.wants_signals());
        wanted.fold(VERSION_TOP_BITS, |version, (deployment, _)| version | 1 << deployment.bit)
    }
}

impl Chain {
    /// The changes of the rules, as they are for the block above the tip.
    pub fn describe_deployments(&self) -> BTreeMap<String, DeploymentInfo> {
        self.describe_deployments_above(self.tip_id()).into_iter().map(|(name, full)| (name, full.info)).collect()
    }

    /// The same for the block above `parent`.
    pub fn describe_deployments_above(&self, parent: EntryId) -> BTreeMap<String, FullDeploymentInfo> {
        let next = self.index.get(parent).height.next();
        let describe = |(deployment, status): (&Deployment, DeploymentStatus)| {
            // At the end of a window, the next one has no blocks yet.
            let has_blocks = !next.get().is_multiple_of(deployment.window);
            let signals = if has_blocks { self.signals_in_window(deployment, parent) } else { Vec::new() };
            let height = match status.state {
                DeploymentState::Active => Some(status.since),
                DeploymentState::LockedIn => Some(status.since.saturating_add(deployment.window)),
                _ => None,
            };
            let rules = RuleId::ALL.iter().filter(|rule| rule.change() == Some(deployment.name));
            let info = DeploymentInfo {
                kind: "bip8".to_owned(),
                active: status.state == DeploymentState::Active,
                height,
                rules: rules.map(ToString::to_string).collect(),
                bit: deployment.bit,
                start_height: deployment.start,
                end_height: deployment.end,
                status: status.state,
                since: status.since,
                statistics: statistics(deployment, &signals),
                signalling: marks(&signals),
            };
            let bip9 = self.describe_like_core(deployment, parent, status.state);
            (deployment.name.to_string(), FullDeploymentInfo { info, bip9 })
        };
        self.deployments_above(parent).into_iter().map(describe).collect()
    }

    fn describe_like_core(&self, deployment: &Deployment, block: EntryId, next: DeploymentState) -> Bip9Info {
        let DeploymentStatus { state, since } = self.deployment_of(deployment, block);
        let signals = state.wants_signals().then(|| self.signals_in_window(deployment, block));
        let is_open = state == DeploymentState::Started;
        let describe = |SignalStatistics { period, threshold, elapsed, count, possible }| Bip9Statistics {
            period,
            threshold: is_open.then_some(threshold),
            elapsed,
            count,
            possible: is_open.then_some(possible),
        };
        Bip9Info {
            bit: signals.is_some().then_some(deployment.bit),
            min_activation_height: Height::GENESIS,
            status: state,
            since,
            status_next: next,
            statistics: signals.as_ref().map(|signals| describe(statistics(deployment, signals))),
            signalling: signals.map(|signals| marks(&signals)),
        }
    }
}

/// Counts the signals of a window's blocks so far.
fn statistics(deployment: &Deployment, signals: &[bool]) -> SignalStatistics {
    let Deployment { threshold, window, .. } = *deployment;
    let [elapsed, count] = [signals.len(), signals.iter().filter(|signals| **signals).count()]
        .map(|blocks| u32::try_from(blocks).unwrap_or(u32::MAX));
    let possible = threshold.saturating_sub(count) <= window.saturating_sub(elapsed);
    SignalStatistics { period: window, threshold, elapsed, count, possible }
}

fn marks(signals: &[bool]) -> String {
    signals.iter().map(|signals| if *signals { '#' } else { '-' }).collect()
}
