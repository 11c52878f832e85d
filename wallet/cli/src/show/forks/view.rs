//! What each node of a local testnet knows about the branches of the chain.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use tally_present::forks::{Fork, Forks};
use tally_primitives::hash::BlockHash;
use tally_process::threads::in_parallel;
use tally_rpc::chain::{ChainTip, HeaderInfo};
use tally_rpc::client::ClientError;

use crate::show::nodes::{Node, WORK_LIMIT};

/// An old chain has thousands of stale branches. Only the highest ones are compared between the nodes.
const MAX_COMPARED: usize = 50;

pub(super) struct View {
    pub(super) node: Node,
    pub(super) tip: HeaderInfo,
    pub(super) forks: Forks,
    /// The last block of each branch that competes with the active chain.
    pub(super) ends: BTreeMap<BlockHash, ChainTip>,
    /// The tips and ends of other nodes that are in the middle of a branch here, and whether that branch is active.
    pub(super) inner_blocks: BTreeMap<BlockHash, bool>,
}

/// The views of the nodes that answer. Fails only if none does.
pub(super) fn collect(nodes: Vec<Node>) -> Result<Vec<View>, ClientError> {
    let views = answered(in_parallel(nodes, View::ask))?;

    let mut ends = Vec::from_iter(views.iter().flat_map(|view| view.ends.values()).map(|end| (end.height, end.hash)));
    ends.sort_unstable_by_key(|end| Reverse(*end));
    ends.dedup();
    let highest = ends.into_iter().take(MAX_COMPARED).map(|(_, hash)| hash);
    let compared = BTreeSet::from_iter(highest.chain(views.iter().map(|view| view.tip.hash)));

    answered(in_parallel(views, |view| view.look_up(&compared)))
}

fn answered(mut answers: Vec<Result<View, ClientError>>) -> Result<Vec<View>, ClientError> {
    if answers.iter().any(Result::is_ok) {
        answers.retain(Result::is_ok);
    }
    answers.into_iter().collect()
}

impl View {
    fn ask(node: Node) -> Result<View, ClientError> {
        let client = &node.client;
        let tip = client.header(&client.best_block_hash()?)?;
        let ends = client.chain_tips()?.into_iter().filter(|end| end.is_fork(tip.height));
        let ends = ends.map(|end| (end.hash, end)).collect();

        let mut forks: Forks = client.call_within(WORK_LIMIT, "getforks", Vec::new())?;
        for fork in &mut forks.newest {
            fork.node = Some(node.local.name.clone());
        }
        Ok(View { node, tip, forks, ends, inner_blocks: BTreeMap::new() })
    }

    /// A block that the node knows, but with which none of its branches ends, is in the middle of one.
    fn look_up(mut self, blocks: &BTreeSet<BlockHash>) -> Result<View, ClientError> {
        let unlisted = blocks.iter().filter(|hash| **hash != self.tip.hash && !self.ends.contains_key(hash));
        let calls = Vec::from_iter(unlisted.map(|hash| ("getblockheader", vec![json!(hash)])));
        if calls.is_empty() {
            return Ok(self);
        }

        let known = self.node.client.call_batch(WORK_LIMIT, calls)?.into_iter().flatten();
        let headers = known.filter_map(|header| serde_json::from_value::<HeaderInfo>(header).ok());
        self.inner_blocks = headers.map(|header| (header.hash, header.confirmations > 0)).collect();
        Ok(self)
    }

    pub(super) fn name(&self) -> String {
        self.node.local.name.clone()
    }

    /// Whether the active chain has this block, which must be the tip or an end of some node.
    pub(super) fn follows(&self, hash: &BlockHash) -> bool {
        self.tip.hash == *hash || self.inner_blocks.get(hash) == Some(&true)
    }

    /// The node's own description of the branch that ends with this block.
    pub(super) fn fork_to(&self, end: &BlockHash) -> Option<&Fork> {
        self.forks.newest.iter().find(|fork| fork.other.blocks.last().is_some_and(|block| block.hash == *end))
    }
}
