//! Changes of the rules: which of them are active on a branch, and the commitments to filters that the first one brought.
//!
//! Everything here is asked about the block *above* a known one, since that is the block to make or to judge. The answers
//! depend on its ancestors alone, so each branch has its own, and a reorganisation needs no care.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard};

use tally_consensus::block::check_filter_commitments;
use tally_consensus::deployment::{DeploymentStatus, signals};
use tally_consensus::error::RuleId;
use tally_consensus::header::VERSION_TOP_BITS;
use tally_primitives::block::Block;
use tally_primitives::deployment::{Deployment, DeploymentState, MAX_SIGNAL_BIT, RuleChange};
use tally_primitives::filter::BlockFilter;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::units::Height;
use tally_rpc::chain::{Bip9Info, Bip9Statistics, DeploymentInfo, FullDeploymentInfo, SignalStatistics};

use crate::chain::index::EntryId;
use crate::chain::store::StoreError;
use crate::chain::{Chain, ChainError};
use crate::input::Recent;

/// Commitments remembered: the next blocks are made and judged by the last few.
const COMMITMENTS: usize = 16;

/// Blocks that are read to find the last commitment. Further down, the store's filters are faster.
const BLOCKS_READ: usize = 100;

/// Records of filters that are read together: about a megabyte.
const RECORDS_READ: usize = 10_000;

/// Blocks below the tip that are checked against rules that they were not judged by.
const RECHECKED_BLOCKS: usize = 2_000;

/// What was found out before. It can be found again at any time.
#[derive(Debug, Default)]
pub(super) struct Known {
    /// The status of the window above a block that ends its own window.
    windows: BTreeMap<(RuleChange, EntryId), DeploymentStatus>,
    /// The commitment of the height above a block; `None` if it cannot be known.
    commitments: Recent<BlockHash, COMMITMENTS, Option<FilterCommitment>>,
    watch: SignalWatch,
}

/// Most miners signal a change of the rules that this node does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnknownChange {
    pub bit: u8,
    /// The last block of the first window in which most blocks signalled.
    pub noticed_at: Height,
}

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
        let mut known = self.known();
        // Go down to a window whose status is known, and from there up again.
        let mut ends = Vec::new();
        let mut first = height - height % window;
        let mut status = loop {
            let below = Height::new(first).checked_sub_blocks(1);
            let Some(end) = below.and_then(|below| self.index.ancestor(parent, below)) else {
                break DeploymentStatus::first(deployment);
            };
            if let Some(status) = known.windows.get(&(deployment.name, end)) {
                break *status;
            }
            ends.push(end);
            first -= window;
        };
        for end in ends.into_iter().rev() {
            let signals = self.signals_in_window(deployment, end).into_iter().filter(|signals| *signals).count();
            let signals = u32::try_from(signals).unwrap_or(u32::MAX);
            status = status.next(deployment, self.index.get(end).height.next(), signals);
            known.windows.insert((deployment.name, end), status);
        }
        status
    }

    /// How far a deployment is for a block itself.
    fn deployment_of(&self, deployment: &Deployment, block: EntryId) -> DeploymentStatus {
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
    fn active_since(&self, change: RuleChange, parent: EntryId) -> Option<Height> {
        let status = self.deployment_above(self.params.deployment(change)?, parent);
        (status.state == DeploymentState::Active).then_some(status.since)
    }

    /// Whether the block above `parent` must obey the rules of a change.
    pub fn is_active_above(&self, change: RuleChange, parent: EntryId) -> bool {
        self.active_since(change, parent).is_some()
    }

    /// The version of a block on the tip whose miner is ready for every change that this node knows.
    pub fn signalling_version(&self) -> u32 {
        let deployments = self.deployments().into_iter();
        let wanted = deployments.filter(|(_, status)| status.state.wants_signals());
        wanted.fold(VERSION_TOP_BITS, |version, (deployment, _)| version | 1 << deployment.bit)
    }

    /// The filter commitment of the block above `parent` (BLK-07). `None` if the rule is not active, or if the blocks
    /// are missing from which it follows: right above a snapshot, where only the history can tell.
    ///
    /// Usually `parent` has a commitment to go on from. If many miners in a row wrote none, the store's filters help.
    pub fn filter_commitment_above(&self, parent: EntryId) -> Result<Option<FilterCommitment>, ChainError> {
        let Some(since) = self.active_since(RuleChange::FilterCommitments, parent) else {
            return Ok(None);
        };
        let mut filters = Vec::new();
        let mut commitment = None;
        for id in self.index.ancestry(parent) {
            let (hash, height) = (self.index.get(id).hash, self.index.get(id).height);
            let known = self.known().commitments.get(&hash).copied();
            let is_far = known.is_none() && filters.len() >= BLOCKS_READ;
            let known = if is_far { Some(self.commitment_by_stored_filters(since, id)?) } else { known };
            if let Some(known) = known {
                commitment = known;
                if commitment.is_none() {
                    return Ok(self.unknown_above(parent));
                }
                break;
            }
            let Some(block) = self.sound_block(&hash)? else {
                return Ok(self.unknown_above(parent));
            };
            filters.push((hash, BlockFilter::of(&block, &hash).hash()));
            commitment = block.transactions.first().and_then(FilterCommitment::of_coinbase);
            if height < since {
                // It was written before the rule, and may say anything.
                commitment = None;
                break;
            }
            if commitment.is_some() {
                break;
            }
        }
        for (hash, filter) in filters.into_iter().rev() {
            let above = FilterCommitment::after(commitment, &filter);
            self.known().commitments.put(hash, Some(above));
            commitment = Some(above);
        }
        Ok(commitment)
    }

    /// Remembers that the commitment above a block cannot be known, so that nobody looks for it again.
    fn unknown_above(&self, parent: EntryId) -> Option<FilterCommitment> {
        self.known().commitments.put(self.index.get(parent).hash, None);
        None
    }

    /// The commitment of the height above a block, from the filters that the store has of all blocks since the rule began.
    /// `None` if it lacks one.
    fn commitment_by_stored_filters(&self, since: Height, id: EntryId) -> Result<Option<FilterCommitment>, ChainError> {
        let (mut next, last) = (since.get().saturating_sub(1), self.index.get(id).height.get());
        let mut commitment = None;
        while next <= last {
            let records = self.store.filter_records(Height::new(next), RECORDS_READ)?;
            let heights = (next..=last).map(Height::new);
            for (height, record) in heights.zip(&records) {
                if self.index.ancestor(id, height).map(|id| self.index.get(id).hash) != Some(record.block) {
                    return Ok(None);
                }
                commitment = Some(FilterCommitment::after(commitment, &record.hash));
            }
            if records.is_empty() {
                return Ok(None);
            }
            next = next.saturating_add(u32::try_from(records.len()).unwrap_or(u32::MAX));
        }
        Ok(commitment)
    }

    /// Removes the first block that breaks a new rule from the active chain, with those above it: an older version, or one
    /// with an older network file, may have connected it. Far below the tip there is none, because the branch of the other
    /// miners would have replaced it.
    pub fn recheck_new_rules(&mut self) -> Result<(), ChainError> {
        let Some(since) = self.active_since(RuleChange::FilterCommitments, self.tip_id()) else {
            return Ok(());
        };
        let first = usize::try_from(since.get()).unwrap_or(usize::MAX);
        let active = self.active.blocks();
        for height in first.max(active.len().saturating_sub(RECHECKED_BLOCKS)).max(1)..active.len() {
            let parent = active[height - 1];
            let hash = self.index.get(active[height]).hash;
            let coinbase = self.sound_block(&hash)?.and_then(|block| block.transactions.first().cloned());
            let Some(coinbase) = coinbase.filter(|coinbase| FilterCommitment::of_coinbase(coinbase).is_some()) else {
                continue;
            };
            let expected = self.filter_commitment_above(parent)?;
            if expected.is_some_and(|expected| check_filter_commitments(&coinbase, expected).is_err()) {
                return match self.invalidate_block(&hash) {
                    // The blocks below were deleted, so the node has to wait for a better branch.
                    Err(ChainError::TooDeep { .. }) => Ok(()),
                    removed => removed.map(drop),
                };
            }
        }
        Ok(())
    }

    /// A block, unless it is missing or damaged. In that case others notice it, and have it downloaded again.
    fn sound_block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, ChainError> {
        match self.block(hash) {
            Err(ChainError::Store(StoreError::Damaged { .. })) => Ok(None),
            block => block,
        }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        lock(&self.known)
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

/// Blocks that are counted together to notice unknown changes. A node cannot know the windows of a change that it does
/// not know, so these are short.
const WATCHED_BLOCKS: usize = 20;

/// Signals among them that mean "most miners".
const MOST_BLOCKS: usize = 15;

/// Looks for signals of unknown changes, each block of the active chain once.
#[derive(Clone, Copy, Debug, Default)]
struct SignalWatch {
    /// Blocks that were looked at, and the last one of them.
    checked: usize,
    last: Option<EntryId>,
    found: Option<UnknownChange>,
}

impl Chain {
    /// A change that most miners have signalled and that is not among the network's deployments. It may be active, and
    /// this node would not know.
    pub fn unknown_change(&self) -> Option<UnknownChange> {
        let mut watch = self.known().watch;
        if watch.checked > 0 && self.active.blocks().get(watch.checked - 1).copied() != watch.last {
            // Another branch.
            watch = SignalWatch::default();
        }
        while watch.found.is_none()
            && let Some(blocks) = self.active.blocks().get(watch.checked..watch.checked + WATCHED_BLOCKS)
        {
            watch.checked += WATCHED_BLOCKS;
            watch.last = blocks.last().copied();
            let noticed_at = watch.last.map_or(Height::GENESIS, |id| self.index.get(id).height);
            let is_strange = |bit, id| signals(self.index.get(id).header.version, bit) && !self.explains(bit, id);
            let count = |bit| blocks.iter().filter(|id| is_strange(bit, **id)).count();
            let unknown = (0..=MAX_SIGNAL_BIT).find(|bit| count(*bit) >= MOST_BLOCKS);
            watch.found = unknown.map(|bit| UnknownChange { bit, noticed_at });
        }
        self.known().watch = watch;
        watch.found
    }

    /// Whether a block's signal can belong to one of the network's deployments. Only a change that has failed can be
    /// replaced in a network file, and then the new one may have its bit. So signals before the start are of an earlier
    /// try, and those after the activation of miners that still set the bit.
    fn explains(&self, bit: u8, block: EntryId) -> bool {
        let mut deployments = self.params.deployments.iter().filter(|deployment| deployment.bit == bit);
        deployments.any(|deployment| self.deployment_of(deployment, block).state != DeploymentState::Failed)
    }
}
