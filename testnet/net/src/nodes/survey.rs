//! One look at all nodes, and the state that follows from it.

mod pace;

use std::collections::BTreeMap;

use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_rpc::chain::{ChainTip, ChainTipStatus};
use tally_rpc::client::Client;
use tally_rpc::node_file::RefusedBlock;
use tally_testnet_core::state::{Agreement, INVALIDATED, Mining, NetworkState, NodeStatus, RefusedBranch, Tip};
use tally_testnet_core::topology::{self, Link};

use super::homes::{self, Traversal};
use super::links::client;
use super::observer::{Health, Observer, Reading, connected_links};
use crate::files::Layout;
use crate::network::{NodeState, Settings, State};
use pace::Pace;

/// How a node's warning begins if every new block would be dated too far ahead of its clock (HDR-06). Warnings are texts
/// without a code.
const CHAIN_AHEAD: &str = "the newest blocks are dated ahead of this machine's clock";

#[derive(Clone, Debug, PartialEq)]
pub struct Survey {
    pub processes: State,
    /// By node; `None` if it does not answer.
    pub health: Vec<Option<Health>>,
    /// The pairs of nodes that are connected.
    pub links: Vec<Link>,
    /// Of the nodes that answer, and encrypt their connections.
    pub identities: BTreeMap<usize, String>,
    pub state: NetworkState,
    /// How nodes behind routers have reached each other. Empty for a network without routers.
    pub calls: Vec<Traversal>,
}

/// A refused block, and the nodes that have checked it themselves.
struct Verdict {
    block: RefusedBlock,
    judges: Vec<usize>,
}

impl Survey {
    pub fn take(observer: &mut Observer, processes: State) -> Survey {
        let readings = observer.read(&processes.nodes);
        let health = readings.iter().map(|reading| Some(reading.as_ref()?.health.clone())).collect();

        let mut survey = Survey::new(processes, health, connected_links(&readings));
        survey.calls = homes::calls(&survey.processes, &readings);
        survey.add_details(readings);
        survey.with_refusals(&observer.layout)
    }

    pub fn new(processes: State, health: Vec<Option<Health>>, links: Vec<Link>) -> Survey {
        let state = NetworkState::default();
        let mut survey = Survey { processes, health, links, identities: BTreeMap::new(), state, calls: Vec::new() };
        survey.state = survey.state_with(&survey.links);
        survey
    }

    /// Adds why nodes behind routers have not met. This reads their whole logs.
    pub fn with_problems(mut self, layout: &Layout) -> Survey {
        for call in
            self.calls.iter_mut().filter(|call| call.reached_by.is_none() && self.health[call.link.from].is_some())
        {
            call.problem =
                self.identities.get(&call.link.to).and_then(|id| homes::problem_with(layout, &call.from, id));
        }
        self
    }

    fn state_with(&self, links: &[Link]) -> NetworkState {
        let Survey { processes, health, .. } = self;
        let nodes: Vec<_> =
            processes.nodes.iter().zip(health).map(|(node, health)| status(node, health.as_ref())).collect();

        let cannot_mine = |health: &Health| health.warnings.iter().any(|warning| warning.starts_with(CHAIN_AHEAD));
        let is_blocked = self.answering().next().is_some() && health.iter().flatten().all(cannot_mine);
        let mining = if is_blocked { Mining::ChainAheadOfClock } else { processes.mining };

        let mut state = NetworkState::new(&nodes, links, processes.cut.len(), mining);
        state.own_programs = processes.own_programs.keys().copied().collect();
        state.failing.clone_from(&processes.failing);
        state
    }

    /// The links between nodes that answer, except those that are cut.
    fn planned_links(&self) -> Vec<Link> {
        let count = self.processes.nodes.len();
        let answers = |index: usize| self.health.get(index).is_some_and(Option::is_some);

        let mut links = if self.processes.routers.is_empty() { topology::links(count) } else { homes::links(count) };
        links.retain(|link| !self.processes.cut.contains(link) && answers(link.from) && answers(link.to));
        links
    }

    /// Whether cut links and stopped nodes alone divide the network.
    fn is_split_by_plan(&self) -> bool {
        matches!(self.state_with(&self.planned_links()).agreement, Agreement::Split { .. })
    }

    /// Adds the identities, the bans, and the pace of miners that work on one chain.
    fn add_details(&mut self, readings: Vec<Option<Reading>>) {
        let planned = self.planned_links();
        let mut miners = Vec::new();
        for (index, reading) in readings.into_iter().enumerate() {
            let Some(Reading { identity, ban, mining, .. }) = reading else { continue };
            let should_have_peers = planned.iter().any(|link| link.from == index || link.to == index);

            self.identities.extend(identity.map(|identity| (index, identity)));
            self.state.banning.extend(ban.filter(|_| should_have_peers).map(|ban| (index, ban)));
            miners.push(mining);
        }

        if let (Mining::Running { spacing_seconds }, Agreement::InSync(_)) = (self.state.mining, &self.state.agreement)
        {
            self.state.pace_ms = Pace::of(&miners).and_then(|pace| pace.unless_near(spacing_seconds));
        }
    }

    /// If the nodes disagree, finds out whether some follow a block that others have refused.
    fn with_refusals(mut self, layout: &Layout) -> Survey {
        if matches!(self.state.agreement, Agreement::InSync(_) | Agreement::NoAnswer) {
            return self;
        }

        let mut verdicts: BTreeMap<BlockHash, Verdict> = BTreeMap::new();
        // Nodes with the same tip have the same chain, so one answers for all.
        let mut clients = BTreeMap::new();
        for (index, health) in self.answering() {
            let node = &self.processes.nodes[index];
            clients.extend(client(layout, node).map(|client| (health.tip, client)));
            for block in RefusedBlock::read_all(&layout.node_dir(&node.name)) {
                verdicts.entry(block.hash).or_insert(Verdict { block, judges: Vec::new() }).judges.push(index);
            }
        }

        let mut branches: Vec<_> =
            verdicts.values().filter_map(|verdict| self.find_branch(layout, verdict, &clients)).collect();
        // A partition may last for hours, and explains the different tips by itself.
        if !self.is_split_by_plan() {
            branches.extend(self.find_invalidated(layout, &branches, &clients));
        }

        branches.sort_by_key(|branch| branch.height);
        if !branches.is_empty() {
            self.state.agreement = Agreement::Refused { branches };
        }
        self
    }

    /// The branches that nodes have marked as invalid without a broken rule, and that keep them behind the others.
    fn find_invalidated(
        &self,
        layout: &Layout,
        refused: &[RefusedBranch],
        clients: &BTreeMap<BlockHash, Client>,
    ) -> Vec<RefusedBranch> {
        let mut branches: BTreeMap<BlockHash, RefusedBranch> = BTreeMap::new();
        for (index, own) in self.answering() {
            let is_behind = self.answering().any(|(_, other)| other.work > own.work);
            if !is_behind || refused.iter().any(|branch| branch.refusers.contains(&index)) {
                continue;
            }

            let tips = client(layout, &self.processes.nodes[index]).and_then(|client| client.chain_tips().ok());
            let mut invalid = tips.into_iter().flatten().filter(|tip| tip.status == ChainTipStatus::Invalid);
            if let Some(branch) = invalid.find_map(|tip| self.followed_branch(&tip, own, clients)) {
                branches.entry(branch.hash).or_insert(branch).refusers.push(index);
            }
        }
        branches.into_values().collect()
    }

    /// The branch up to a tip that `refuser` calls invalid, still without refusers. `None` if no node follows it.
    fn followed_branch(
        &self,
        tip: &ChainTip,
        refuser: &Health,
        clients: &BTreeMap<BlockHash, Client>,
    ) -> Option<RefusedBranch> {
        let (_, followers) = self.followers_of(&tip.hash, clients)?;
        let follower = clients.get(&self.health[*followers.first()?].as_ref()?.tip)?;
        let height = tip.height.checked_sub_blocks(tip.branchlen)?.next();

        Some(RefusedBranch {
            hash: follower.block_hash(height).ok()?,
            height,
            rule: INVALIDATED.to_owned(),
            reason: "it is marked as invalid".to_owned(),
            refusers: Vec::new(),
            has_more_work: self.most_work(&followers)? > refuser.work,
            followers,
        })
    }

    /// The height of a block, and the nodes that have it in their active chains. `None` if no node has.
    fn followers_of(&self, hash: &BlockHash, clients: &BTreeMap<BlockHash, Client>) -> Option<(Height, Vec<usize>)> {
        let mut followers = Vec::new();
        let mut height = None;
        for (tip, client) in clients {
            if let Some(header) = client.header(hash).ok().filter(|header| header.confirmations > 0) {
                height = Some(header.height);
                followers.extend(self.answering().filter(|(_, health)| health.tip == *tip).map(|(index, _)| index));
            }
        }
        followers.sort_unstable();
        Some((height?, followers))
    }

    /// `None` if no node follows the block, or if none refuses it any more.
    fn find_branch(
        &self,
        layout: &Layout,
        verdict: &Verdict,
        clients: &BTreeMap<BlockHash, Client>,
    ) -> Option<RefusedBranch> {
        let hash = verdict.block.hash;
        let (height, followers) = self.followers_of(&hash, clients)?;

        // Nodes do not relay a refused block. Those that never saw it count if they have the rules of a judge.
        let old_rules = Settings::load(layout).ok().flatten().map(|settings| settings.old_rules).unwrap_or_default();
        let rules_of = |index: &usize| (self.processes.own_programs.get(index), old_rules.contains(index));
        let strict: Vec<_> = verdict.judges.iter().filter(|judge| !followers.contains(judge)).map(rules_of).collect();
        let mut refusers: Vec<usize> = self.answering().map(|(index, _)| index).collect();
        refusers.retain(|index| !followers.contains(index) && strict.contains(&rules_of(index)));

        let has_more_work = self.most_work(&followers)? > self.most_work(&refusers)?;

        // Whole amounts read better without their decimals.
        let text = one_line(&verdict.block.reason).replace(".00000000", "");
        // The reason begins with the rule's ID.
        let (rule, reason) = text.split_once(": ").unwrap_or(("?", &text));
        Some(RefusedBranch {
            hash,
            height,
            rule: rule.to_owned(),
            reason: reason.to_owned(),
            refusers,
            followers,
            has_more_work,
        })
    }

    /// Whether every node has accepted or refused each better chain that can reach it.
    pub(crate) fn has_all_verdicts(&self) -> bool {
        match &self.state.agreement {
            Agreement::NoAnswer => true,
            // Otherwise the nodes are still connecting.
            Agreement::Split { .. } => self.is_split_by_plan() || !self.state.banning.is_empty(),
            Agreement::CatchingUp { .. } => false,
            Agreement::InSync(_) | Agreement::Tied { .. } => {
                self.answering().count() == 1 || self.answering().all(|(_, health)| health.peers > 0)
            }
            Agreement::Refused { branches } => {
                let refuses = |node, other| {
                    branches.iter().any(|branch| branch.refusers.contains(&node) && branch.followers.contains(&other))
                };
                let is_behind = |(node, own): (usize, &Health)| {
                    self.answering().any(|(other, health)| health.work > own.work && !refuses(node, other))
                };
                self.state.cut_links > 0 || !self.state.banning.is_empty() || !self.answering().any(is_behind)
            }
        }
    }

    fn answering(&self) -> impl Iterator<Item = (usize, &Health)> {
        self.health.iter().enumerate().filter_map(|(index, health)| Some((index, health.as_ref()?)))
    }

    fn most_work(&self, nodes: &[usize]) -> Option<Work> {
        self.answering().filter(|(index, _)| nodes.contains(index)).map(|(_, health)| health.work).max()
    }
}

fn status(node: &NodeState, health: Option<&Health>) -> NodeStatus {
    match health {
        Some(health) => NodeStatus::At(Tip { hash: health.tip, height: health.height, work: health.work }),
        None if node.pid.is_some() => NodeStatus::Silent,
        None => NodeStatus::Down,
    }
}

#[cfg(test)]
mod tests;
