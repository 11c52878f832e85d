//! A world in a few numbers, and the branches that its nodes know.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use tally_node_core::node::Node;
use tally_primitives::hash::BlockHash;
use tally_testnet_core::topology::node_name;

use crate::events::LogHash;
use crate::play::Play;

/// What has happened in a world until now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Summary {
    pub now_ms: u64,
    /// The greatest height of a node's tip.
    pub height: u32,
    /// Blocks that were found since the beginning, also those that no chain contains any more.
    pub blocks: u64,
    /// Every branch that a node knows, the best one first.
    pub branches: Vec<Branch>,
    pub payments: u64,
    pub actions: usize,
    pub events: u64,
    #[serde(rename = "hash")]
    pub log_hash: LogHash,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Branch {
    pub tip: BlockHash,
    pub height: u32,
    /// Its blocks that are not in the best chain. 0 for that chain itself.
    pub length: u32,
    #[serde(serialize_with = "write_names")]
    pub nodes: Vec<usize>,
}

fn write_names<S: Serializer>(nodes: &[usize], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(nodes.iter().copied().map(node_name))
}

impl Play {
    pub fn summary(&mut self) -> Summary {
        let log_hash = self.log_hash();
        let branches = self.branches();
        let followed = branches.iter().filter(|branch| !branch.nodes.is_empty());
        Summary {
            now_ms: self.now_ms(),
            height: followed.map(|branch| branch.height).max().unwrap_or(0),
            blocks: self.world.blocks_mined(),
            branches,
            payments: self.payments,
            actions: self.recorder.actions().len(),
            events: self.world.log().events(),
            log_hash,
        }
    }

    /// Every branch that a node knows, the best one first.
    pub fn branches(&self) -> Vec<Branch> {
        let nodes = || (0..self.settings().nodes).filter_map(|place| Some((place, self.world.node(place)?)));
        // Of equally good tips, that of the first node counts as the best.
        let best = nodes()
            .map(|(_, node)| node)
            .reduce(|best, node| if node.chain().tip().work > best.chain().tip().work { node } else { best });
        let Some(best) = best else {
            return Vec::new();
        };
        let best_tip = best.chain().tip();
        let branch = |tip, height, length| Branch { tip, height, length, nodes: Vec::new() };
        let mut branches = BTreeMap::from([(best_tip.hash, branch(best_tip.hash, best_tip.height.get(), 0))]);
        for (place, node) in nodes() {
            for tip in node.chain().tips().into_iter().filter(|tip| node.chain().has_body(&tip.hash)) {
                let length = length_beside(best, node, tip.hash);
                if length > 0 {
                    branches.entry(tip.hash).or_insert_with(|| branch(tip.hash, tip.height.get(), length));
                }
            }
            // A node that is behind follows the best chain too.
            let followed = branches.get_mut(&node.chain().tip().hash).map(|branch| branch.nodes.push(place));
            if followed.is_none()
                && let Some(branch) = branches.get_mut(&best_tip.hash)
            {
                branch.nodes.push(place);
            }
        }
        let mut branches: Vec<Branch> = branches.into_values().collect();
        branches.sort_by_key(|branch| (branch.tip != best_tip.hash, std::cmp::Reverse(branch.height), branch.tip));
        branches
    }
}

/// How many blocks of a branch are not in the best chain.
fn length_beside(best: &Node, node: &Node, tip: BlockHash) -> u32 {
    let (mut length, mut hash) = (0, tip);
    while !best.chain().is_active(&hash)
        && let Some(header) = node.chain().header(&hash)
    {
        (length, hash) = (length + 1, header.prev_block);
    }
    length
}
