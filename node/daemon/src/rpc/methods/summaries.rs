//! What lists and drawings say about a block. A block never changes, so the node reads it once and remembers this.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tally_node_core::chain::index::Entry;
use tally_present::flow;
use tally_present::forks::BlockLabel;
use tally_present::miner_name::MinerName;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::sync::lock;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Height;

use super::chain::body;
use crate::rpc::{Context, Result};

/// Several times as many as the explorer's pages show together.
const MAX_SUMMARIES: usize = 4096;

const FIRST_COINS: usize = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BlockId {
    pub height: Height,
    pub hash: BlockHash,
}

#[derive(Clone, Debug)]
pub(crate) struct Summary {
    pub time: u32,
    pub size: usize,
    /// The transactions without the coinbase.
    pub payments: usize,
    pub miner_name: Option<MinerName>,
    pub reward_lock: Option<LockHash>,
    /// The first coins that its payments spend.
    pub first_coins: Arc<[OutPoint]>,
}

/// If it is full, it forgets the lowest block.
#[derive(Debug, Default)]
pub struct Summaries(Mutex<BTreeMap<BlockId, Summary>>);

/// `None` if the node has only the header.
pub(crate) async fn summary(context: &Context, id: BlockId) -> Result<Option<Summary>> {
    let Summaries(remembered) = &context.summaries;
    if let Some(summary) = lock(remembered).get(&id) {
        return Ok(Some(summary.clone()));
    }

    let Some(block) = body(context, id.hash).await? else { return Ok(None) };
    let summary = Summary::of(&block, id.height);

    let mut remembered = lock(remembered);
    if remembered.len() >= MAX_SUMMARIES {
        remembered.pop_first();
    }
    remembered.insert(id, summary.clone());
    Ok(Some(summary))
}

impl Summary {
    fn of(block: &Block, height: Height) -> Summary {
        let coinbase = block.transactions.first();
        let inputs = block.transactions.iter().skip(1).flat_map(|payment| &payment.inputs);

        Summary {
            time: block.header.time,
            size: block.encoded_size(),
            payments: block.transactions.len().saturating_sub(1),
            miner_name: coinbase.and_then(MinerName::of_coinbase),
            reward_lock: coinbase.and_then(|coinbase| flow::reward_lock(coinbase, height)),
            first_coins: inputs.take(FIRST_COINS).map(|input| input.outpoint).collect(),
        }
    }
}

impl BlockId {
    pub(super) fn of(block: &Entry) -> BlockId {
        BlockId { height: block.height, hash: block.hash }
    }

    pub(crate) fn label(self, summary: Option<&Summary>) -> BlockLabel {
        BlockLabel {
            height: self.height,
            hash: self.hash,
            payments: summary.map(|summary| summary.payments),
            mined_by: summary.and_then(|summary| summary.miner_name.clone()),
            reward_lock: summary.and_then(|summary| summary.reward_lock),
        }
    }
}
