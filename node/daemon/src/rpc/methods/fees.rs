//! Methods about the fee market: the queue of the next blocks, and the fee rate that gets into one.

use serde_json::Value;
use tally_node_core::mempool::Mempool;
use tally_node_core::mempool::estimate::MAX_TARGET_BLOCKS;
use tally_node_core::mempool::forecast::USUAL_SIZE;
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::hash::Txid;
use tally_primitives::units::Timestamp;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;
use tally_rpc::mempool::{FeeEstimate, MempoolQueue, QueuedBlock, QueuedTransaction, SizeStep};
use tally_rpc::outbid::Outbid;

use super::json_of;
use super::transactions::describe;
use crate::rpc::{Context, Result};

const MAX_CONFIRMATION_TARGET: u32 = 1008;

/// `getmempoolqueue` ends after this many blocks, or when they have this many bytes.
const MAX_QUEUED_BLOCKS: usize = 16;
const MAX_QUEUED_BYTES: usize = 4 * MAX_BLOCK_SIZE;

/// `estimatesmartfee` tries this many sizes, up to that of a block or of the largest cluster.
const SIZE_STEPS: usize = 20;

pub(super) async fn getmempoolqueue(context: &Context) -> Result<Value> {
    json_of(&context.node.call(|core, _| queue(core.node.mempool())).await?)
}

fn queue(mempool: &Mempool) -> MempoolQueue {
    let count = (MAX_QUEUED_BYTES / mempool.block_room()).min(MAX_QUEUED_BLOCKS);

    let blocks = mempool.queue().take(count).map(|block| {
        let transactions =
            block.transactions.iter().map(|queued| QueuedTransaction { txid: queued.entry.txid, feerate: queued.rate });
        QueuedBlock::new(transactions.collect(), block.bytes as u64)
    });

    let blockcap = mempool.block_cap().map(|cap| cap as u64);
    MempoolQueue { size: mempool.len() as u64, blockcap, blocks: blocks.collect() }
}

/// What a wallet would conclude from `getmempoolqueue` and `getmempoolentry`.
pub(crate) fn outbid(mempool: &Mempool, txid: Txid) -> Option<Outbid> {
    let entry = describe(mempool, mempool.get(&txid)?)?;
    Outbid::in_queue(&queue(mempool), txid, &entry)
}

/// Any `estimate_mode` is accepted and ignored, because there is only one estimator.
pub(super) async fn estimatesmartfee(context: &Context, arguments: &Arguments) -> Result<Value> {
    let target: u32 = arguments.required("conf_target")?;
    if target == 0 || target > MAX_CONFIRMATION_TARGET {
        let message = format!("conf_target must be from 1 to {MAX_CONFIRMATION_TARGET}, not {target}");
        return Err(RpcError::invalid_parameter(message));
    }

    let blocks = target.min(MAX_TARGET_BLOCKS);
    json_of(&context.node.call(move |core, now| forecast(core.node.mempool(), blocks, now)).await?)
}

fn forecast(mempool: &Mempool, blocks: u32, now: Timestamp) -> FeeEstimate {
    let forecast = mempool.forecast(blocks);
    // A full mempool refuses lower rates, even if blocks would take them.
    let rate_for = |size| forecast.rate_for(size).map(|rate| rate.max(mempool.min_fee_rate(now)));
    let feerate = rate_for(USUAL_SIZE);

    let step = mempool.block_room().min(mempool.policy().max_cluster_size).div_ceil(SIZE_STEPS);
    let sizes = (0..SIZE_STEPS).map(|index| USUAL_SIZE + index * step);
    let larger = sizes.filter_map(|size| {
        let higher = rate_for(size + step).filter(|rate| Some(*rate) > rate_for(size))?;
        Some(SizeStep { above: size as u64, feerate: higher })
    });

    let errors = Vec::from_iter(feerate.is_none().then(|| "not enough transactions for an estimate".to_owned()));
    FeeEstimate { feerate, errors, blocks, larger: larger.collect() }
}
