//! Methods about transactions, in the mempool or in a block, and `sendrawtransaction`.

use std::collections::BTreeMap;
use std::sync::Arc;

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use rayon::slice::ParallelSlice;
use serde_json::Value;
use tally_node_core::chain::ids::HashedTransaction;
use tally_node_core::mempool::{Accepted, ChunkView, Entry, Mempool, MempoolError, Relatives};
use tally_node_core::node::witness_checks::{VerifiedWitnesses, WitnessCheck};
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, FeeRate, Timestamp};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{MISC_ERROR, RpcError, VERIFY_ERROR};
use tally_rpc::jsonrpc;
use tally_rpc::mempool::{
    EntryFees, MempoolChunk, MempoolCluster, MempoolEntry, MempoolInfo, RawMempool, SavedMempool,
};
use tally_rpc::rules::Refusal;
use tally_rpc::transaction::{AcceptVerdict, BaseFee};

use super::chain::verbosity;
use super::lookup::{find, place_of, spent_coins};
use super::refusals;
use super::transaction_info::{Details, transaction_info};
use super::{arguments_of, json_of};
use crate::driver::{Core, NodeHandle, Stopped};
use crate::machine::task::blocking;
use crate::rpc::{Context, Result, undecodable};

pub(super) fn decoderawtransaction(context: &Context, arguments: &Arguments) -> Result<Value> {
    let transaction = decode_transaction(&arguments.required::<String>("hexstring")?)?;
    json_of(&transaction_info(&transaction, &context.params, Details::default()))
}

pub(super) async fn getrawtransaction(context: &Context, arguments: &Arguments) -> Result<Value> {
    let txid: Txid = arguments.required("txid")?;
    let level = verbosity(arguments, 0)?;
    let block: Option<BlockHash> = arguments.optional("blockhash")?;
    let Some(located) = find(context, txid, block).await? else {
        return Err(RpcError::not_found(format!("no transaction {txid} is known")));
    };
    if level == 0 {
        return json_of(&hex::encode(encode::encode(&located.transaction)));
    }
    let place = match located.block {
        Some((hash, _)) => Some(place_of(context, hash).await?),
        None => None,
    };
    let spent = if level == 2 { spent_coins(context, &located).await? } else { None };
    let details = Details { spent: spent.as_deref(), hex: true, place };
    json_of(&transaction_info(&located.transaction, &context.params, details))
}

pub(super) fn decode_transaction(text: &str) -> Result<Transaction> {
    encode::decode_hex(text, MAX_BLOCK_SIZE).map_err(|error| undecodable("the transaction", error))
}

const MAX_LISTED: usize = 25;

/// Number of entries that `getrawmempool` describes in one turn of the node's thread, which takes about 1 ms.
const DESCRIBED_AT_A_TIME: usize = 500;

/// Default maximum fee rate in notches per 1,000 bytes, which protects against typing mistakes.
const DEFAULT_MAX_FEE_RATE: u64 = 10_000_000;

pub(super) async fn getmempoolinfo(context: &Context) -> Result<Value> {
    let loaded = context.keeper.is_loaded();
    let info = context.node.call(move |core, now| {
        let mempool = core.node.mempool();
        let policy = mempool.policy();
        MempoolInfo {
            loaded,
            size: mempool.len() as u64,
            bytes: mempool.bytes() as u64,
            usage: mempool.memory_usage() as u64,
            total_fee: mempool.total_fees(),
            maxmempool: policy.max_bytes as u64,
            mempoolminfee: mempool.min_fee_rate(now),
            minrelaytxfee: policy.min_fee_rate,
            incrementalrelayfee: policy.incremental_fee_rate,
            fullrbf: true,
            limitclustercount: policy.max_cluster_count as u64,
            limitclustersize: policy.max_cluster_size as u64,
        }
    });
    json_of(&info.await?)
}

pub(super) async fn getrawmempool(context: &Context, arguments: &Arguments) -> Result<RawMempool> {
    if arguments.optional("verbose")?.unwrap_or(false) {
        return Ok(RawMempool::Entries(describe_all(&context.node).await?));
    }
    let ids = context.node.call(|core, _| core.node.mempool().entries().map(|entry| entry.txid).collect());
    Ok(RawMempool::Ids(ids.await?))
}

/// All entries, sorted by id. The node works on other things in between, so transactions that come or leave in the
/// meantime may be missing.
async fn describe_all(node: &NodeHandle) -> Result<BTreeMap<Txid, MempoolEntry>, Stopped> {
    let mut all = BTreeMap::new();
    let mut last = 0;
    loop {
        let page = node.call(move |core, _| {
            let mempool = core.node.mempool();
            let entries = mempool.entries_after(last).take(DESCRIBED_AT_A_TIME);
            let described = entries.filter_map(|entry| Some((entry.sequence, entry.txid, describe(mempool, entry)?)));
            described.collect::<Vec<_>>()
        });
        let page = page.await?;
        let Some((sequence, ..)) = page.last() else {
            return Ok(all);
        };
        last = *sequence;
        all.extend(page.into_iter().map(|(_, txid, entry)| (txid, entry)));
    }
}

pub(super) async fn getmempoolentry(context: &Context, arguments: &Arguments) -> Result<Value> {
    let txid: Txid = arguments.required("txid")?;
    let entry = context.node.call(move |core, _| {
        let mempool = core.node.mempool();
        mempool.get(&txid).and_then(|entry| describe(mempool, entry))
    });
    json_of(&entry.await?.ok_or_else(|| not_waiting(&txid))?)
}

fn not_waiting(txid: &Txid) -> RpcError {
    RpcError::not_found(format!("{txid} is not in the mempool"))
}

pub(super) fn describe(mempool: &Mempool, entry: &Entry) -> Option<MempoolEntry> {
    let Relatives { parents, children, ancestors, descendants, chunk } = mempool.relatives(&entry.txid)?;
    Some(MempoolEntry {
        vsize: entry.size as u64,
        time: entry.time.as_seconds(),
        height: entry.judged_at.checked_sub_blocks(1).unwrap_or(entry.judged_at),
        descendantcount: descendants.count as u64,
        descendantsize: descendants.size as u64,
        ancestorcount: ancestors.count as u64,
        ancestorsize: ancestors.size as u64,
        chunksize: chunk.size as u64,
        wtxid: entry.wtxid,
        fees: EntryFees {
            base: entry.fee,
            modified: entry.fee,
            ancestor: ancestors.fee,
            descendant: descendants.fee,
            chunk: chunk.fee,
        },
        depends: parents,
        spentby: children,
        bip125_replaceable: true,
    })
}

pub(super) async fn getmempoolcluster(context: &Context, arguments: &Arguments) -> Result<Value> {
    let txid: Txid = arguments.required("txid")?;
    let chunks = context.node.call(move |core, _| core.node.mempool().cluster(&txid));
    let chunks = chunks.await?.ok_or_else(|| not_waiting(&txid))?;
    json_of(&MempoolCluster {
        clustersize: chunks.iter().map(|chunk| chunk.totals.size as u64).sum(),
        txcount: chunks.iter().map(|chunk| chunk.totals.count as u64).sum(),
        chunks: chunks
            .into_iter()
            .map(|ChunkView { totals, txids }| MempoolChunk {
                chunkfee: totals.fee,
                chunksize: totals.size as u64,
                txs: txids,
            })
            .collect(),
    })
}

pub(super) async fn savemempool(context: &Context) -> Result<Value> {
    let path = context.keeper.save().await.map_err(|error| RpcError::new(MISC_ERROR, error.to_string()))?;
    json_of(&SavedMempool { filename: path.display().to_string() })
}

/// The maximum fee rate; `None` if it is set to 0, which means no limit.
pub(super) fn max_fee_rate(arguments: &Arguments) -> Result<Option<FeeRate>> {
    let rate = arguments.optional("maxfeerate")?.unwrap_or(DEFAULT_MAX_FEE_RATE);
    Ok((rate > 0).then(|| FeeRate::from_notches_per_kilobyte(rate)))
}

/// Why an otherwise valid transaction is refused, if its fee is far too high.
fn too_generous(accepted: &Accepted, max: Option<FeeRate>) -> Option<Refusal> {
    excessive_fee(accepted.fee, accepted.size, max)
}

pub(super) fn excessive_fee(fee: Amount, size: usize, max: Option<FeeRate>) -> Option<Refusal> {
    let allowed = max?.fee_for(size).to_notches();
    let fee = fee.to_notches();
    (fee > allowed)
        .then(|| format!("the fee of {fee} notches is more than maxfeerate allows ({allowed})"))
        .map(refusals::of_excessive_fee)
}

pub(super) fn decode_list(arguments: &Arguments, name: &'static str) -> Result<Vec<Transaction>> {
    let texts: Vec<String> = arguments.required(name)?;
    if texts.is_empty() || texts.len() > MAX_LISTED {
        return Err(RpcError::invalid_parameter(format!("{name} must have 1 to {MAX_LISTED} transactions")));
    }
    texts.iter().map(|text| decode_transaction(text)).collect()
}

pub(super) async fn testmempoolaccept(context: &Context, arguments: &Arguments) -> Result<Value> {
    let max = max_fee_rate(arguments)?;
    let transactions: Vec<_> = decode_list(arguments, "rawtxs")?.into_iter().map(Arc::new).collect();
    let listed = transactions.clone();
    let outcomes = context.node.call(move |core, now| {
        let counts = |accepted: &Accepted| too_generous(accepted, max).is_none();
        core.node.mempool().check_list(&listed, counts, core.node.chain(), now)
    });

    let mut verdicts = Vec::new();
    for (transaction, outcome) in transactions.iter().zip(outcomes.await?) {
        let outcome = match outcome {
            Ok(accepted) => too_generous(&accepted, max).map_or(Ok(accepted), Err),
            Err(error) => Err(refusals::of_transaction(context, transaction.txid(), &error).await),
        };
        verdicts.push(verdict(transaction, outcome));
    }
    json_of(&verdicts)
}

fn verdict(transaction: &Transaction, outcome: Result<Accepted, Refusal>) -> AcceptVerdict {
    let accepted = outcome.as_ref().ok();
    AcceptVerdict {
        txid: transaction.txid(),
        wtxid: transaction.wtxid(),
        allowed: accepted.is_some(),
        vsize: accepted.map(|accepted| accepted.size as u64),
        fees: accepted.map(|accepted| BaseFee { base: accepted.fee }),
        reject_reason: outcome.as_ref().err().map(|refusal| refusal.reason.clone()),
        cause: outcome.err().map(|refusal| refusal.cause).unwrap_or_default(),
    }
}

pub(crate) const SEND_METHOD: &str = "sendrawtransaction";

/// Maximum number of transactions in one turn of the node's thread. They take some milliseconds, in which peers have to
/// wait. Those of one group are verified on all processors.
pub(crate) const MAX_GROUP: usize = 128;

#[derive(Clone)]
struct Given {
    submitted: HashedTransaction,
    max: Option<FeeRate>,
}

fn read(arguments: &Arguments) -> Result<Given> {
    let transaction = decode_transaction(&arguments.required::<String>("hexstring")?)?;
    Ok(Given { max: max_fee_rate(arguments)?, submitted: HashedTransaction::new(transaction) })
}

pub(super) async fn sendrawtransaction(context: &Context, arguments: &Arguments) -> Result<Value> {
    let given = read(arguments)?;
    let outcome = context.node.call(move |core, now| submit(core, now, &given));
    answer(context, outcome.await?).await
}

struct Submission {
    txid: Txid,
    error: Option<MempoolError>,
}

async fn answer(context: &Context, submission: Result<Submission>) -> Result<Value> {
    let Submission { txid, error } = submission?;
    match error {
        None | Some(MempoolError::AlreadyInMempool { .. }) => json_of(&txid),
        Some(error) => Err(refusals::transaction_error(context, txid, &error).await),
    }
}

/// Submits at most [`MAX_GROUP`] transactions in order. Each may spend outputs of those before it. The answers have the
/// same order.
///
/// All processors decode them and verify their signatures. Then the node accepts them in one turn of its thread.
pub(crate) async fn send_group(context: &Context, requests: Vec<jsonrpc::Params>) -> Vec<Result<Value>> {
    let count = requests.len();
    send_all(context, requests).await.unwrap_or_else(|error| vec![Err(error); count])
}

async fn send_all(context: &Context, requests: Vec<jsonrpc::Params>) -> Result<Vec<Result<Value>>> {
    let given: Vec<Result<Given>> = blocking(move || requests.into_par_iter().map(parse).collect()).await?;
    let submitted: Vec<HashedTransaction> = given.iter().flatten().map(|given| given.submitted.clone()).collect();
    let checks = context.node.call(move |core, _| core.node.witness_checks(&submitted)).await?;
    let verified: Vec<VerifiedWitnesses> = blocking(move || {
        let share = checks.len().div_ceil(rayon::current_num_threads()).max(1);
        checks.par_chunks(share).flat_map_iter(WitnessCheck::verify).collect()
    })
    .await?;
    let taken = context.node.call(move |core, now| {
        for verdict in &verified {
            core.node.chain().note_verified(verdict);
        }
        given.into_iter().map(|given| submit(core, now, &given?)).collect::<Vec<_>>()
    });

    let mut answers = Vec::new();
    for submission in taken.await? {
        answers.push(answer(context, submission).await);
    }
    Ok(answers)
}

fn parse(params: jsonrpc::Params) -> Result<Given> {
    read(&arguments_of(SEND_METHOD, params)?)
}

/// Submits a transaction to the node, unless its fee is far too high.
fn submit(core: &mut Core, now: Timestamp, given: &Given) -> Result<Submission> {
    let Given { submitted: HashedTransaction { transaction, txid, .. }, max } = given;
    let allowed = max.map(|max| max.fee_for(transaction.encoded_size()));
    if allowed.zip(core.node.fee_of(transaction)).is_some_and(|(allowed, fee)| fee > allowed) {
        let checked = core.node.mempool().check(transaction.clone(), core.node.chain(), now);
        // If anything else is wrong with it, `submit_transaction` below finds that too.
        if let Some(refusal) = checked.ok().and_then(|accepted| too_generous(&accepted, *max)) {
            return Err(refusals::to_error(VERIFY_ERROR, refusal));
        }
    }
    Ok(Submission { txid: *txid, error: core.node.submit_transaction(now, transaction.clone()).err() })
}
