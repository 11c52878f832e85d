//! Methods about blocks, branches and unspent coins.

use std::sync::Arc;

use serde_json::Value;
use tally_consensus::block::check_block;
use tally_node_core::chain::index::EntryId;
use tally_node_core::chain::query::{Rewind, RewindStep};
use tally_node_core::chain::store::{BlockUndo, ChainStore, StoreError};
use tally_node_core::chain::{Activation, Chain, ChainError};
use tally_node_core::node::Node;
use tally_node_store::Store;
use tally_node_store::index::records::SnapshotBase;
use tally_present::miner_name::MinerName;
use tally_primitives::address::Address;
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::arguments::Arguments;
use tally_rpc::chain::{BlockInfo, BlockTransactions, BlockchainInfo, HeaderInfo, SnapshotInfo, TxOut, TxOutSetInfo};
use tally_rpc::error::{MISC_ERROR, RpcError};
use tally_rpc::transaction::TransactionInfo;

use super::transaction_info::{Details, transaction_info};
use super::{Answer, json_of};
use crate::driver::{ChainStatus, Core};
use crate::machine::task::blocking;
use crate::rpc::{Context, Result, chain_error, reports_damage, store_error, unknown_block};

pub(super) async fn getblockhash(context: &Context, arguments: &Arguments) -> Result<Value> {
    let height: Height = arguments.required("height")?;
    let hash = context.ask(move |chain| chain.block_at(height)).await?;
    json_of(&hash.ok_or_else(|| RpcError::invalid_parameter(format!("the chain has no block {}", height.get())))?)
}

/// The difficulty: the network's easiest target divided by this one.
pub(crate) fn difficulty(params: &Params, bits: CompactTarget) -> f64 {
    let limit = params.target_limit();
    bits.to_target().map_or(0.0, |target| target.difficulty(&limit))
}

pub(super) async fn getblockchaininfo(context: &Context) -> Result<Value> {
    let (size_on_disk, meta, pruned) =
        context.read(move |store| (store.bytes_on_disk(), store.meta(), store.is_pruned())).await?;
    let prune_target_size = context.store.prune_target();
    let verified = context.store.is_snapshot_verified();
    let ChainStatus { tip, headers, initial_sync, genesis, .. } = context.node.chain_status()?;
    let params = &context.params;
    let snapshot = meta.snapshot.as_ref().map(|base| snapshot_warning(base, verified));
    let warnings = snapshot.into_iter().chain(context.node.warnings()).collect();
    json_of(&BlockchainInfo {
        chain: params.name.clone(),
        blocks: tip.height,
        headers,
        bestblockhash: tip.hash,
        genesishash: genesis,
        bits: tip.bits,
        target: tip.bits.to_target().unwrap_or_else(|_| params.target_limit()),
        difficulty: difficulty(params, tip.bits),
        time: tip.time,
        mediantime: tip.median_time_past,
        verificationprogress: if headers == tip.height {
            1.0
        } else {
            f64::from(tip.height.get()) / f64::from(headers.get().max(1))
        },
        initialblockdownload: initial_sync,
        chainwork: tip.work,
        size_on_disk,
        pruned,
        pruneheight: (prune_target_size.is_some() || meta.blocks_from > Height::GENESIS).then_some(meta.blocks_from),
        prune_target_size,
        snapshot: meta.snapshot.map(|SnapshotBase { height, block, digest }| SnapshotInfo {
            height,
            blockhash: block,
            digest,
            verified,
        }),
        warnings,
    })
}

fn snapshot_warning(base: &SnapshotBase, verified: bool) -> String {
    let height = base.height;
    if verified {
        return format!(
            "this node began with a snapshot of block {height}, which it has verified; the next start adds the blocks before it"
        );
    }
    format!(
        "this node began with a snapshot of block {height}: it has not verified the blocks up to there yet, and does not have their transactions"
    )
}

/// Everything that the chain knows about a header. The caller must fill in `n_tx`, for which the block must be read.
pub(crate) fn header_info(chain: &Chain, hash: &BlockHash) -> Option<HeaderInfo> {
    let index = chain.index();
    let id: EntryId = index.find(hash)?;
    let entry = index.get(id);
    let header = &entry.header;
    let active = chain.is_active(hash);
    Some(HeaderInfo {
        hash: *hash,
        confirmations: chain.confirmations(hash).map_or(-1, i64::from),
        height: entry.height,
        version: header.version,
        version_hex: format!("{:08x}", header.version),
        merkleroot: header.merkle_root,
        time: header.time,
        mediantime: index.median_time_past(id),
        nonce: header.nonce,
        bits: header.bits,
        target: header.bits.to_target().unwrap_or_else(|_| chain.params().target_limit()),
        difficulty: difficulty(chain.params(), header.bits),
        chainwork: entry.work,
        n_tx: 0,
        previousblockhash: (entry.height > Height::GENESIS).then_some(header.prev_block),
        nextblockhash: active.then(|| chain.block_at(entry.height.next())).flatten(),
    })
}

/// A block, from the store or from the blocks that are not stored yet.
pub(crate) async fn body(context: &Context, hash: BlockHash) -> Result<Option<Arc<Block>>> {
    let stored = context.read(move |store| store.block(&hash)).await?.map_err(store_error)?;
    if stored.is_some() {
        return Ok(stored);
    }
    context.ask(move |chain| chain.block(&hash)).await?.map_err(chain_error)
}

/// The undo data of a block, from the store or from the blocks that are not stored yet.
pub(crate) async fn undo(context: &Context, hash: BlockHash) -> Result<Option<Arc<BlockUndo>>> {
    let stored = context.read(move |store| store.recent_undo(&hash)).await?.map_err(store_error)?;
    if stored.is_some() {
        return Ok(stored);
    }
    context.ask(move |chain| chain.undo(&hash)).await?.map_err(chain_error)
}

pub(super) async fn getblockheader(context: &Context, arguments: &Arguments) -> Result<Value> {
    let hash: BlockHash = arguments.required("blockhash")?;
    if !arguments.optional("verbose")?.unwrap_or(true) {
        let header = context.ask(move |chain| chain.header(&hash).copied()).await?;
        let header = header.ok_or_else(|| unknown_block(hash))?;
        return json_of(&hex::encode(header.to_bytes()));
    }
    let info = context.ask(move |chain| header_info(chain, &hash)).await?;
    let mut info = info.ok_or_else(|| unknown_block(hash))?;
    info.n_tx = body(context, hash).await?.map_or(0, |block| block.transactions.len() as u64);
    json_of(&info)
}

/// `true` and `false` are Bitcoin Core's old forms of 1 and 0.
pub(super) fn verbosity(arguments: &Arguments, default: u8) -> Result<u8> {
    let level = match arguments.optional::<Value>("verbosity")? {
        None => default,
        Some(Value::Bool(verbose)) => u8::from(verbose),
        Some(_) => arguments.required("verbosity")?,
    };
    if level <= 2 {
        Ok(level)
    } else {
        Err(RpcError::invalid_parameter(format!("verbosity must be 0, 1 or 2, not {level}")))
    }
}

pub(super) async fn getblock(context: &Context, arguments: &Arguments) -> Result<Answer> {
    let hash: BlockHash = arguments.required("blockhash")?;
    let level = verbosity(arguments, 1)?;
    let info = context.ask(move |chain| header_info(chain, &hash)).await?;
    let header = info.ok_or_else(|| unknown_block(hash))?;
    let block = body(context, hash).await?;
    let block = block.ok_or_else(|| no_body(context, &hash, header.height))?;
    if level == 0 {
        let hex = blocking(move || hex::encode(encode::encode(block.as_ref()))).await?;
        return Ok(Answer::Value(Value::String(hex)));
    }
    let undo = if level == 2 { undo(context, hash).await? } else { None };
    let params = Arc::clone(&context.params);
    let describe = move || {
        let tx = match level {
            1 => BlockTransactions::Ids(block.transactions.iter().map(|transaction| transaction.txid()).collect()),
            _ => BlockTransactions::Full(describe_all(&block, undo.as_deref(), &params)),
        };
        let header = HeaderInfo { n_tx: block.transactions.len() as u64, ..header };
        let miner = block.transactions.first().and_then(MinerName::of_coinbase);
        Box::new(BlockInfo { header, size: block.encoded_size() as u64, miner, tx })
    };
    Ok(Answer::Block(blocking(describe).await?))
}

fn describe_all(block: &Block, undo: Option<&BlockUndo>, params: &Params) -> Vec<TransactionInfo> {
    let describe = |(position, transaction): (usize, &Transaction)| {
        let spent = undo.zip(position.checked_sub(1)).and_then(|(undo, index)| undo.spent.get(index));
        let details = Details { spent: spent.map(Vec::as_slice), hex: true, place: None };
        transaction_info(transaction, params, details)
    };
    block.transactions.iter().enumerate().map(describe).collect()
}

/// Why the node has the header of a block, but not the block.
pub(crate) fn no_body(context: &Context, hash: &BlockHash, height: Height) -> RpcError {
    let kept_from = context.store.blocks_from();
    RpcError::new(
        MISC_ERROR,
        if height < kept_from {
            format!("block {hash} is not available: this node has the blocks from height {kept_from} (pruned data)")
        } else {
            format!("block {hash} has not been downloaded yet, or was damaged and is downloaded again")
        },
    )
}

/// Marks a block as invalid (`invalidateblock`), or takes that back (`reconsiderblock`).
pub(super) async fn judge(
    context: &Context,
    arguments: &Arguments,
    change: fn(&mut Node, Timestamp, &BlockHash) -> Result<Activation, ChainError>,
) -> Result<Value> {
    let hash: BlockHash = arguments.required("blockhash")?;
    let outcome = context.node.call(move |core, now| change(&mut core.node, now, &hash)).await?;
    outcome.map_err(chain_error)?;

    // A long reorganisation takes many turns of the node. The answer waits for the last one.
    while context.node.call(|core, _| core.node.chain().activation_pending()).await? {
        tokio::time::sleep(REORG_POLL).await;
    }
    Ok(Value::Null)
}

/// How often [`judge`] asks whether the reorganisation has ended.
const REORG_POLL: std::time::Duration = std::time::Duration::from_millis(20);

pub(super) async fn gettxout(context: &Context, arguments: &Arguments) -> Result<Value> {
    let txid: Txid = arguments.required("txid")?;
    let outpoint = OutPoint { txid, index: arguments.required("n")? };
    let include_mempool = arguments.optional("include_mempool")?.unwrap_or(true);
    let found = context.node.call(move |core, _| look_up(core, &outpoint, include_mempool)).await;
    json_of(&found?.map_err(chain_error)?)
}

fn look_up(core: &Core, outpoint: &OutPoint, include_mempool: bool) -> Result<Option<TxOut>, ChainError> {
    let (chain, mempool) = (core.node.chain(), core.node.mempool());
    if include_mempool && mempool.spender(outpoint).is_some() {
        return Ok(None);
    }
    let tip = chain.tip();
    let waiting = if include_mempool { mempool.output(outpoint) } else { None };
    let (output, confirmations, coinbase) = match waiting {
        Some(output) => (output, 0, false),
        None => match chain.coin(outpoint)? {
            Some(coin) => {
                let confirmations = tip.height.get().saturating_sub(coin.height.get()) + 1;
                (coin.output, confirmations, coin.coinbase)
            }
            None => return Ok(None),
        },
    };
    Ok(Some(TxOut {
        bestblock: tip.hash,
        confirmations,
        value: output.value,
        lock: output.lock,
        address: Address::new(chain.params().address_prefix.clone(), output.lock),
        coinbase,
    }))
}

pub(super) async fn gettxoutsetinfo(context: &Context) -> Result<Value> {
    let disk_size = context.read(move |store| store.bytes_on_disk()).await?;
    let info = context.ask(move |chain| {
        let (tip, stats) = (chain.tip(), chain.coin_stats());
        TxOutSetInfo {
            height: tip.height,
            bestblock: tip.hash,
            txouts: stats.count,
            hash_serialized: stats.hash.to_string(),
            total_amount: stats.total,
            disk_size,
        }
    });
    json_of(&info.await?)
}

/// Maximum number of blocks to disconnect, because all their coins stay in memory.
const MAX_REWIND: u32 = 1_000;

/// Number of blocks in one turn of the node's thread.
const AT_A_TIME: usize = 4;

/// How often the check begins again because new blocks came in between.
const ATTEMPTS: usize = 20;

/// Checks the last blocks again, level by level, with Bitcoin Core's defaults. The node repairs damage that this finds.
///
/// | level | what |
/// |---|---|
/// | 0 | reads the blocks, and compares their hashes |
/// | 1 | checks all rules that need no coins |
/// | 2 | reads the undo data |
/// | 3 | disconnects the blocks in memory, and compares their coins |
/// | 4 | connects them again with all witnesses, then checks the whole index, and the count, sum and hash of all coins |
pub(super) async fn verifychain(context: &Context, arguments: &Arguments) -> Result<Value> {
    let level: u8 = arguments.optional("checklevel")?.unwrap_or(3);
    let blocks: u32 = arguments.optional("nblocks")?.unwrap_or(6);
    if level > 4 {
        return Err(RpcError::invalid_parameter("checklevel must be from 0 to 4"));
    }
    let verified = loop {
        let first = context.store.blocks_from();
        let verified = verify(context, level, if blocks == 0 { u32::MAX } else { blocks }).await;
        // A block that was pruned during the check is missing, but the data is not corrupt.
        if verified.is_ok() || context.store.blocks_from() == first {
            break verified;
        }
    };
    match verified {
        Ok(()) => Ok(Value::Bool(true)),
        Err(error) if reports_damage(&error) => {
            tracing::error!(what = error.message, "verifychain");
            // The driver then checks the whole store, and repairs it.
            context.store.damage().suspect(&error.message);
            Ok(Value::Bool(false))
        }
        Err(error) => Err(error),
    }
}

async fn verify(context: &Context, level: u8, blocks: u32) -> Result<()> {
    // Pruned blocks cannot be checked.
    let tip = context.node.chain_status()?.tip.height;
    let blocks = blocks.min((tip.get() + 1).saturating_sub(context.store.blocks_from().get()));
    if blocks > 0 {
        context.read(move |store| read(store, level, blocks)).await?.map_err(store_error)?;
    }
    if blocks > 0 && level >= 3 {
        rewind(context, blocks.min(MAX_REWIND), level >= 4).await?;
    }
    if level >= 4 {
        let check = |store: &Store| {
            store.settle();
            store.check_index().map(drop)
        };
        context.read(check).await?.map_err(store_error)?;
    }
    Ok(())
}

/// Levels 0 to 2: checks each block alone.
fn read(store: &Store, level: u8, blocks: u32) -> Result<(), StoreError> {
    let top = store.view().height()?.get();
    for height in (top.saturating_sub(blocks - 1)..=top).map(Height::new) {
        // After a reorganisation, there may be no block at this height any more.
        let Some(hash) = store.view().active(height)? else {
            break;
        };
        read_block(store, height, &hash, level)?;
    }
    Ok(())
}

fn read_block(store: &Store, height: Height, hash: &BlockHash, level: u8) -> Result<(), StoreError> {
    let wrong = |what: String| StoreError::Damaged { what: format!("block {hash}: {what}") };
    let block = store.block(hash)?.ok_or_else(|| wrong("it is missing".to_owned()))?;
    if block.hash() != *hash {
        return Err(wrong("it is another block".to_owned()));
    }
    if level >= 1 && height > Height::GENESIS {
        check_block(&block, height).map_err(|error| wrong(error.to_string()))?;
    }
    if level >= 2 {
        let undo = store.undo(hash)?.ok_or_else(|| wrong("its undo data are missing".to_owned()))?;
        let inputs = block.transactions.iter().skip(1).map(|transaction| transaction.inputs.len());
        if !inputs.eq(undo.spent.iter().map(Vec::len)) {
            return Err(wrong("its undo data do not fit".to_owned()));
        }
    }
    Ok(())
}

/// Levels 3 and 4: disconnects blocks in memory and connects them again, a few in each turn of the node's thread.
async fn rewind(context: &Context, blocks: u32, and_replay: bool) -> Result<()> {
    for _ in 0..ATTEMPTS {
        let mut rewind = context.node.call(|core, _| core.node.chain().rewind()).await?;
        let top = rewind.height();
        let lowest = Height::new(top.get().saturating_sub(blocks));
        let mut step = RewindStep::Good;
        while rewind.height() > lowest && step == RewindStep::Good {
            (rewind, step) = rewind_some(context, rewind, lowest, true).await?;
        }
        while and_replay && rewind.height() < top && step == RewindStep::Good {
            (rewind, step) = rewind_some(context, rewind, top, false).await?;
        }
        if step == RewindStep::Good {
            return Ok(());
        }
    }
    Err(RpcError::internal("new blocks come too fast to check this; try again"))
}

async fn rewind_some(context: &Context, mut rewind: Rewind, until: Height, down: bool) -> Result<(Rewind, RewindStep)> {
    let steps = context.node.call(move |core, _| {
        let chain = core.node.chain();
        let mut step = RewindStep::Good;
        for _ in 0..AT_A_TIME {
            if rewind.height() == until || step == RewindStep::Moved {
                break;
            }
            step = if down { chain.rewind_block(&mut rewind)? } else { chain.replay_block(&mut rewind)? };
        }
        Ok::<_, ChainError>((rewind, step))
    });
    steps.await?.map_err(|error| match error {
        ChainError::Inconsistent { what } => store_error(StoreError::Damaged { what }),
        error => chain_error(error),
    })
}
