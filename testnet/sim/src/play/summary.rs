//! A world in a few numbers, and the branches that its nodes know.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use tally_node_core::node::Node;
use tally_primitives::hash::BlockHash;
use tally_testnet_core::topology::node_name;

use crate::events::LogHash;
use crate::play::hosts::node_count;
use crate::world::World;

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

/// Every branch that a node knows, the best one first.
pub(super) fn branches(world: &World) -> Vec<Branch> {
    let nodes = (0..node_count(world)).filter_map(|index| Some((index, world.node(index)?)));
    let Some(best) = nodes.clone().map(|(_, node)| node).reduce(with_more_work) else {
        return Vec::new();
    };
    let best_tip = best.chain().tip();
    let best_chain = Branch { tip: best_tip.hash, height: best_tip.height.get(), length: 0, nodes: Vec::new() };

    let mut branches = BTreeMap::from([(best_tip.hash, best_chain)]);
    for (index, node) in nodes {
        for tip in node.chain().tips().into_iter().filter(|tip| node.chain().has_body(&tip.hash)) {
            let length = length_beside(best, node, tip.hash);
            if length > 0 {
                let branch = Branch { tip: tip.hash, height: tip.height.get(), length, nodes: Vec::new() };
                branches.entry(tip.hash).or_insert(branch);
            }
        }

        // A node that is behind follows the best chain too.
        let own_tip = node.chain().tip().hash;
        let followed = if branches.contains_key(&own_tip) { own_tip } else { best_tip.hash };
        if let Some(branch) = branches.get_mut(&followed) {
            branch.nodes.push(index);
        }
    }

    let mut branches: Vec<Branch> = branches.into_values().collect();
    branches.sort_by_key(|branch| (branch.tip != best_tip.hash, Reverse(branch.height), branch.tip));
    branches
}

/// Of two equally good tips, that of the first node counts as the better one.
fn with_more_work<'a>(first: &'a Node, second: &'a Node) -> &'a Node {
    if second.chain().tip().work > first.chain().tip().work { second } else { first }
}

/// How many blocks of a branch are not in the best chain.
fn length_beside(best: &Node, node: &Node, tip: BlockHash) -> u32 {
    let mut length = 0;
    let mut hash = tip;
    while !best.chain().is_active(&hash)
        && let Some(header) = node.chain().header(&hash)
    {
        length += 1;
        hash = header.prev_block;
    }
    length
}
