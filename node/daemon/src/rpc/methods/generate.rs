//! Blocks on demand: `generatetoaddress` and `generateblock`.

use std::sync::Arc;

use serde_json::Value;
use tally_kernels::{Prepared, kernel};
use tally_node_core::chain::{BlockFate, ChainError};
use tally_node_core::mining::BlockTemplate as CoreTemplate;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::pow::Target;
use tally_primitives::transaction::Transaction;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, MISC_ERROR, RpcError, VERIFY_REJECTED};
use tally_rpc::mining::GeneratedBlock;

use super::mining::check_clock;
use super::transactions::decode_transaction;
use super::{json_of, refusals};
use crate::driver::Stopped;
use crate::machine::task::blocking;
use crate::rpc::{Context, Result, chain_error};

const MAX_GENERATED: u32 = 10_000;

/// Without `maxtries`, a block may need this many hashes on average, which take some minutes. There is no default
/// for `maxtries`: with Bitcoin Core's million, a call would return too few blocks and report success.
const MAX_EXPECTED_TRIES: f64 = 4e9;

pub(super) async fn generatetoaddress(context: &Context, arguments: &Arguments) -> Result<Value> {
    let count: u32 = arguments.required("nblocks")?;
    let text: String = arguments.required("address")?;
    let max_tries: Option<u64> = arguments.optional("maxtries")?;
    if count > MAX_GENERATED {
        return Err(RpcError::invalid_parameter(format!("nblocks must be at most {MAX_GENERATED}")));
    }
    let address = parse_address(context, &text)?;
    let mut hashes = Vec::new();
    for _ in 0..count {
        match mine_one(context, address.lock, max_tries).await {
            Ok(Some(hash)) => hashes.push(hash),
            Ok(None) => break,
            Err(error) if hashes.is_empty() => return Err(error),
            Err(error) => {
                let message = format!("{} of {count} blocks were mined: {}", hashes.len(), error.message);
                return Err(RpcError { message, ..error });
            }
        }
    }
    json_of(&hashes)
}

fn parse_address(context: &Context, text: &str) -> Result<Address> {
    Address::parse_for(text, &context.params).map_err(|error| RpcError::new(INVALID_ADDRESS_OR_KEY, error.to_string()))
}

/// Mines a block with chosen transactions. As with Bitcoin Core, the coinbase claims no fees.
pub(super) async fn generateblock(context: &Context, arguments: &Arguments) -> Result<Value> {
    let payout = parse_address(context, &arguments.required::<String>("output")?)?.lock;
    let is_submitted = arguments.optional("submit")?.unwrap_or(true);
    let mut chosen = Vec::new();
    for text in arguments.required::<Vec<String>>("transactions")? {
        chosen.push(match text.parse::<Txid>() {
            Ok(txid) => waiting_transaction(context, txid).await?,
            Err(_) => decode_transaction(&text)?,
        });
    }

    // If another block comes first, begin again on the new tip.
    loop {
        let search = prepare_search(context, payout, chosen.clone()).await?;
        let Some(block) = finish_search(context, search).await? else {
            continue;
        };

        if !is_submitted {
            let hex = Some(hex::encode(encode::encode(&block)));
            return json_of(&GeneratedBlock { hash: block.hash(), hex });
        }
        if let Some(hash) = submit(context, block).await? {
            return json_of(&GeneratedBlock { hash, hex: None });
        }
    }
}

/// Builds a block with the chosen transactions on the tip, and checks that it lacks only the proof of work.
async fn prepare_search(context: &Context, payout: LockHash, chosen: Vec<Transaction>) -> Result<Search> {
    check_clock(context).await?;
    let memo = context.coinbases.next_memo();
    let prepared = context.node.call(move |core, now| {
        let mut template = core.node.template(now);
        let fees = template.fees();
        template.coinbase_value = template.coinbase_value.checked_sub(fees).unwrap_or_default();
        template.transactions.clear();
        let mut block = template.block(payout, &memo);
        block.transactions.extend(chosen);
        block.header.merkle_root = block.merkle_root();
        let checked = core.node.chain().check_proposal(&block, now);
        (template, block, checked)
    });
    let (template, block, checked) = prepared.await?;

    if let Err(ChainError::Rule { error, .. }) = &checked {
        return Err(refusals::to_error(VERIFY_REJECTED, refusals::of_block(context, &block, error).await));
    }
    checked.map_err(chain_error)?;
    check_effort(&template)?;
    Ok(Search::new(block, template.target))
}

/// Returns the mined block, or `None` if the tip changes or no nonce is enough.
async fn finish_search(context: &Context, mut search: Search) -> Result<Option<Block>> {
    let work = context.node.work();
    loop {
        if *context.stop.borrow() {
            return Err(Stopped.into());
        }

        let (found, stepped) = blocking(move || (search.step(u64::MAX), search)).await?;
        search = stepped;
        if found.is_some() || search.is_exhausted() || work.borrow().tip != search.block.header.prev_block {
            return Ok(found);
        }
    }
}

async fn waiting_transaction(context: &Context, txid: Txid) -> Result<Transaction> {
    let found = context.node.call(move |core, _| core.node.mempool().get(&txid).map(|entry| entry.transaction.clone()));
    let found = found.await?.ok_or_else(|| RpcError::not_found(format!("no transaction {txid} waits for a block")))?;
    Ok(Transaction::clone(&found))
}

/// Mines a block on the tip, and begins again when the tip changes. `None` if `max_tries` hashes were not enough.
async fn mine_one(context: &Context, payout: LockHash, max_tries: Option<u64>) -> Result<Option<BlockHash>> {
    let mut work = context.node.work();
    let mut left = max_tries.unwrap_or(u64::MAX);
    loop {
        let tip = work.borrow_and_update().tip;
        check_clock(context).await?;
        let template = context.node.call(|core, now| core.node.template(now)).await?;
        if max_tries.is_none() {
            check_effort(&template)?;
        }
        // A new coinbase each time: the same input would give the same block again, even if that was marked as invalid
        // in the meantime.
        let block = template.block(payout, &context.coinbases.next_memo());
        let mut search = Search::new(block, template.target);
        while !search.is_exhausted() && work.borrow().tip == tip {
            if *context.stop.borrow() {
                return Err(Stopped.into());
            }
            if left == 0 {
                return Ok(None);
            }
            let (limit, first) = (left, search.next);
            let (found, stepped) = blocking(move || (search.step(limit), search)).await?;
            search = stepped;
            left -= search.next - first;
            if let Some(block) = found {
                match submit(context, block).await? {
                    Some(hash) => return Ok(Some(hash)),
                    None => break,
                }
            }
        }
    }
}

/// Refuses to mine at a difficulty at which the call would take too long.
fn check_effort(template: &CoreTemplate) -> Result<()> {
    let expected = template.target.work().to_f64();
    if expected <= MAX_EXPECTED_TRIES {
        return Ok(());
    }
    let message = format!(
        "a block needs about {expected:.1e} hashes, too many for one call: mine with `miner run` or `node --mine ADDRESS`, or give maxtries"
    );
    Err(RpcError::new(MISC_ERROR, message))
}

/// Submits a block. Returns its hash, or `None` if another block came first.
async fn submit(context: &Context, block: Block) -> Result<Option<BlockHash>> {
    let hash = block.hash();
    let fate = context.node.submit_block(Arc::new(block)).await?;
    let fate = fate.map_err(chain_error)?;
    Ok((fate == BlockFate::Connected).then_some(hash))
}

/// Number of nonces in the first step. On a devnet this is more than enough.
const FIRST_STEP: u64 = 64;

/// Each step is this many times longer than the one before.
const GROWTH: u64 = 4;

/// Number of nonces in the longest step, which takes less than a second even on slow machines.
const LONGEST_STEP: u64 = 1 << 19;

/// Tries the nonces of a block from 0, in steps, so that the caller can stop in between.
struct Search {
    block: Block,
    prepared: Prepared,
    next: u64,
    step: u64,
}

impl Search {
    fn new(block: Block, target: Target) -> Self {
        let prepared = Prepared::new(&block.header.to_bytes(), &target.to_be_bytes());
        Self { block, prepared, next: 0, step: FIRST_STEP }
    }

    /// Tries the next nonces, at most `limit`. Returns the block with the first one that is enough.
    fn step(&mut self, limit: u64) -> Option<Block> {
        let first = self.next;
        self.next = (first + self.step.min(limit)).min(1 << 32);
        self.step = (self.step * GROWTH).min(LONGEST_STEP);
        // If the first one does not fit into 32 bits, there is no nonce left.
        let nonces = u32::try_from(first).ok()?..=u32::try_from(self.next - 1).ok()?;
        let mut hits = Vec::new();
        kernel::best().scan(&self.prepared, nonces, &mut hits);
        let header = Header::from_bytes(&self.prepared.header_of(hits.into_iter().min()?));
        Some(Block { header, transactions: self.block.transactions.clone() })
    }

    fn is_exhausted(&self) -> bool {
        self.next >= 1 << 32
    }
}

#[cfg(test)]
mod tests;
