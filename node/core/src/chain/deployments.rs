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

use crate::chain::Chain;
use crate::chain::index::EntryId;

/// The status of the window above a block that ends its own window.
pub(super) type WindowStatuses = BTreeMap<(RuleChange, EntryId), DeploymentStatus>;

/// How far a deployment is for one block, with the signals that count toward its next status.
#[derive(Clone, Debug)]
pub struct DeploymentProgress<'a> {
    pub deployment: &'a Deployment,
    pub status: DeploymentStatus,
    /// Whether each earlier block of the same window signals, the lowest first.
    pub signals: Vec<bool>,
}

impl DeploymentProgress<'_> {
    /// The rules that the deployment brings.
    pub fn rules(&self) -> impl Iterator<Item = RuleId> {
        RuleId::ALL.iter().copied().filter(|rule| rule.change() == Some(self.deployment.name))
    }
}

impl Chain {
    /// The network's deployments, with their status for the block above the tip.
    pub fn deployments(&self) -> Vec<(&Deployment, DeploymentStatus)> {
        self.params.deployments.iter().map(|it| (it, self.deployment_above(it, self.tip_id()))).collect()
    }

    /// The progress of each of the network's deployments, for the block above `parent`.
    pub fn deployment_progress(&self, parent: EntryId) -> impl Iterator<Item = DeploymentProgress<'_>> {
        let height = self.index.get(parent).height.next();

        self.params.deployments.iter().map(move |deployment| {
            let begins_window = height.get().is_multiple_of(deployment.window);
            let signals = if begins_window { Vec::new() } else { self.signals_in_window(deployment, parent) };
            DeploymentProgress { deployment, status: self.deployment_above(deployment, parent), signals }
        })
    }

    /// How far a deployment is for the block above `parent`.
    fn deployment_above(&self, deployment: &Deployment, parent: EntryId) -> DeploymentStatus {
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
    pub fn deployment_of(&self, deployment: &Deployment, block: EntryId) -> DeploymentStatus {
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
    pub(crate) fn signalling_version(&self) -> u32 {
        let deployments = self.deployments().into_iter();
        let wanted = deployments.filter(|(_, status)| status.state.wants_signals());
        wanted.fold(VERSION_TOP_BITS, |version, (deployment, _)| version | 1 << deployment.bit)
    }
}
