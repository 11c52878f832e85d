//! Builds a fork that no node can see, from the active chains of two nodes.

use std::collections::BTreeSet;

use serde_json::json;
use tally_present::flow;
use tally_present::forks::{BlockLabel, Fork, Side, Unlisted};
use tally_present::miner_name::MinerName;
use tally_present::status::BranchStatus;
use tally_primitives::block::Block;
use tally_primitives::units::Height;
use tally_rpc::chain::HeaderInfo;
use tally_rpc::client::Client;

use super::view::View;
use crate::show::Result;
use crate::show::blocks::fetch;

/// `leader` has at least the work of `rival`. `None` if one of them has joined the other in the meantime.
pub(super) fn between(leader: &View, rival: &View) -> Result<Option<Fork>> {
    let client = &leader.node.client;
    let lower_tip = leader.tip.height.min(rival.tip.height);
    let root_height = last_common_height(client, &rival.node.client, lower_tip)?;
    if root_height == lower_tip {
        return Ok(None);
    }

    let root = client.header(&client.block_hash(root_height)?)?;
    let other = side(rival, &root)?;
    let is_tie = leader.tip.chainwork == rival.tip.chainwork;
    Ok(Some(Fork {
        node: Some(leader.name()),
        root: label(client, root_height)?,
        active: side(leader, &root)?,
        standing: if is_tie { BranchStatus::EqualWork } else { BranchStatus::LessWork },
        invalid_from: None,
        once_active: 0,
        blocks_since: 0,
        payments: Vec::new(),
        unlisted: Unlisted::default(),
        unread_blocks: other.length,
        other,
    }))
}

/// A binary search: two chains that share a block also share all blocks below it.
fn last_common_height(one: &Client, other: &Client, highest: Height) -> Result<Height> {
    let mut common = 0;
    let mut different = highest.next().get();

    while common + 1 < different {
        let middle = Height::new(common.midpoint(different));
        if one.block_hash(middle)? == other.block_hash(middle)? {
            common = middle.get();
        } else {
            different = middle.get();
        }
    }
    Ok(Height::new(common))
}

/// The node's active blocks above the root. The first two and the last two get labels.
fn side(view: &View, root: &HeaderInfo) -> Result<Side> {
    let length = view.tip.height.get() - root.height.get();

    let mut blocks = Vec::new();
    for number in BTreeSet::from([1, 2, length - 1, length]).range(1..=length) {
        blocks.push(label(&view.node.client, root.height.saturating_add(*number))?);
    }
    Ok(Side { length, work: view.tip.chainwork - root.chainwork, blocks })
}

fn label(client: &Client, height: Height) -> Result<BlockLabel> {
    let hash = client.block_hash(height)?;
    let block: Option<Block> = fetch(client, "getblock", &json!(hash))?;

    let coinbase = block.as_ref().and_then(|block| block.transactions.first());
    Ok(BlockLabel {
        height,
        hash,
        payments: block.as_ref().map(|block| block.transactions.len().saturating_sub(1)),
        mined_by: coinbase.and_then(MinerName::of_coinbase),
        reward_lock: coinbase.and_then(|coinbase| flow::reward_lock(coinbase, height)),
    })
}
