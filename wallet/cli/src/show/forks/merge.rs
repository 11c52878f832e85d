//! Joins the views of all nodes, so that each fork appears once.
//!
//! Together, the nodes' blocks form one tree. One leaf has the most work, and every other leaf is a fork. If a node
//! still follows such a leaf, the network is split. Otherwise the branch is stale, and a node that saw it describes it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tally_present::forks::{Fork, Side};
use tally_present::status::BranchStatus;
use tally_primitives::hash::BlockHash;
use tally_process::threads::in_parallel;
use tally_rpc::chain::{ChainTip, ChainTipStatus};

use super::seen::SeenFork;
use super::split;
use super::view::View;

/// As many as one node describes.
const MAX_FORKS: usize = 10;

pub(super) struct Merged {
    pub(super) count: usize,
    /// The splits, and then the stale branches with the highest blocks.
    pub(super) newest: Vec<SeenFork>,
}

pub(super) fn merge(views: &[View]) -> Merged {
    let leaves = followed_leaves(views);
    let stale = stale_leaves(views);
    let tree = Tree { views, leader: leaves.first().copied(), stale };
    let rivals = leaves.get(1..).unwrap_or_default();

    let splits = in_parallel(rivals.iter().take(MAX_FORKS), |rival| tree.describe_split(rival));
    let mut newest = Vec::from_iter(splits.into_iter().flatten());
    let count = newest.len() + rivals.len().saturating_sub(MAX_FORKS) + tree.stale.len();

    let mut ends = Vec::from_iter(tree.stale.values());
    ends.sort_by_key(|end| Reverse((end.height, end.hash)));
    let room = MAX_FORKS - newest.len();
    newest.extend(ends.into_iter().filter_map(|end| tree.describe_stale(&end.hash)).take(room));
    Merged { count, newest }
}

/// The first node on each valid leaf, most work first. A node that only lags is not on a leaf.
fn followed_leaves(views: &[View]) -> Vec<&View> {
    let invalid = Vec::from_iter(views.iter().flat_map(|view| view.ends.values()).filter(|end| is_invalid(end)));
    let mut valid = Vec::from_iter(views.iter().filter(|view| !invalid.iter().any(|end| view.follows(&end.hash))));
    valid.sort_by_key(|view| Reverse(view.tip.chainwork));

    let mut leaves: Vec<&View> = Vec::new();
    for view in valid {
        if !leaves.iter().any(|leaf| leaf.follows(&view.tip.hash)) {
            leaves.push(view);
        }
    }
    leaves
}

/// The ends of branches that no node continues or follows. An invalid branch counts even if a node follows it.
fn stale_leaves(views: &[View]) -> BTreeMap<BlockHash, &ChainTip> {
    let mut leaves = BTreeMap::new();
    for end in views.iter().flat_map(|view| view.ends.values()) {
        let is_continued = views.iter().any(|view| view.inner_blocks.get(&end.hash) == Some(&false));
        let is_followed = views.iter().any(|view| view.follows(&end.hash));
        if !is_continued && (!is_followed || is_invalid(end)) {
            leaves.insert(end.hash, end);
        }
    }
    leaves
}

fn is_invalid(end: &ChainTip) -> bool {
    end.status == ChainTipStatus::Invalid
}

struct Tree<'a> {
    views: &'a [View],
    /// The first node on the valid chain with the most work.
    leader: Option<&'a View>,
    stale: BTreeMap<BlockHash, &'a ChainTip>,
}

impl Tree<'_> {
    /// `None` if the split ends or a node stops while it is asked.
    fn describe_split(&self, rival: &View) -> Option<SeenFork> {
        let leader = self.leader?;

        // A node that has both sides of a tie also knows the payments.
        let on_leader = self.views.iter().filter(|view| view.tip.hash == leader.tip.hash);
        let mut described = on_leader.filter_map(|view| view.fork_to(&rival.tip.hash));
        let known = described.find(|fork| fork.standing == BranchStatus::EqualWork);
        let fork = known.cloned().or_else(|| split::between(leader, rival).ok()?)?;

        // A node that lags is on a side as soon as it has passed the root.
        let side_of =
            |leaf: &View| self.names(|view| leaf.follows(&view.tip.hash) && view.tip.height > fork.root.height);
        Some(SeenFork {
            seen_by: self.names(|view| self.has_seen(view, &fork)),
            on_active: side_of(leader),
            on_other: side_of(rival),
            fork,
        })
    }

    /// Prefers a node on the best chain that has seen the end of the contest, and then one that dropped the branch.
    fn describe_stale(&self, end: &BlockHash) -> Option<SeenFork> {
        let described = self.views.iter().filter_map(|view| Some((view, view.fork_to(end)?)));
        let (_, fork) = described.min_by_key(|(view, fork)| {
            let is_leading = self.leader.is_some_and(|leader| leader.follows(&view.tip.hash));
            Reverse((is_leading, fork.standing.has_lost(), fork.once_active, view.tip.chainwork))
        })?;

        Some(SeenFork {
            seen_by: self.names(|view| self.has_seen(view, fork)),
            on_active: Vec::new(),
            on_other: self.names(|view| view.follows(end)),
            fork: fork.clone(),
        })
    }

    /// A node may have seen a fork from the opposite side, or only the first blocks of the other branch.
    fn has_seen(&self, view: &View, fork: &Fork) -> bool {
        if last_hash(&fork.other).is_some_and(|end| view.ends.contains_key(&end)) {
            return true;
        }

        let mut partial = view.forks.newest.iter().filter(|own| {
            // A stale leaf is a fork of its own.
            last_hash(&own.other).is_some_and(|end| !self.stale.contains_key(&end))
        });
        partial.any(|own| {
            let is_opposite = first_hash(&own.active) == first_hash(&fork.other)
                && first_hash(&own.other) == first_hash(&fork.active);
            is_opposite || first_hash(&own.other) == first_hash(&fork.other)
        })
    }

    fn names(&self, is_wanted: impl Fn(&View) -> bool) -> Vec<String> {
        self.views.iter().filter(|view| is_wanted(view)).map(View::name).collect()
    }
}

fn first_hash(side: &Side) -> Option<BlockHash> {
    side.blocks.first().map(|block| block.hash)
}

fn last_hash(side: &Side) -> Option<BlockHash> {
    side.blocks.last().map(|block| block.hash)
}
