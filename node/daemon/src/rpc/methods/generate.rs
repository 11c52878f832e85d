//! Blocks on demand: `generatetoaddress` and `generateblock`.
//!
//! On a seeded testnet, such a block depends only on the chain, the node's name, the address and the transactions.
//! Handouts quote its hash.

use std::sync::Arc;

use serde_json::Value;
use tally_kernels::NonceSearch;
use tally_node_core::chain::{BlockFate, ChainError};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::node::Node;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::pow::Target;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Timestamp;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, MISC_ERROR, RpcError, VERIFY_ERROR};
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
    let hashes = generate_unsynced(context, arguments).await;

    // An error may report blocks too.
    let synced = context.node.synced().await;
    hashes.and_then(|hashes| Ok(synced.map(|()| hashes)?))
}

/// `generatetoaddress` without waiting for the disk. The caller must do that before it answers.
pub(in crate::rpc) async fn generate_unsynced(context: &Context, arguments: &Arguments) -> Result<Value> {
    let count: u32 = arguments.required("nblocks")?;
    let text: String = arguments.required("address")?;
    let mut tries_left: Option<u64> = arguments.optional("maxtries")?;
    if count > MAX_GENERATED {
        return Err(RpcError::invalid_parameter(format!("nblocks must be at most {MAX_GENERATED}")));
    }
    let address = parse_address(context, &text)?;

    let mut hashes = Vec::new();
    for _ in 0..count {
        match mine_one(context, address.lock, &mut tries_left).await {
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

/// Mines a block on the tip, and begins again when the tip changes. `None` if no tries are left.
async fn mine_one(context: &Context, payout: LockHash, tries_left: &mut Option<u64>) -> Result<Option<BlockHash>> {
    let mut attempts = Attempts::default();
    loop {
        let template = context.node.call(|core, now| next_template(&core.node, now)).await??;
        if tries_left.is_none() {
            check_effort(&template)?;
        }

        let block = template.block(payout, &attempts.next_memo(context, template.prev_block));
        match solve(context, block, template.target, tries_left).await? {
            Some(block) => {
                if let Some(hash) = submit(context, block).await? {
                    return Ok(Some(hash));
                }
            }
            None if *tries_left == Some(0) => return Ok(None),
            None => {}
        }
    }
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

    let mut attempts = Attempts::default();
    loop {
        let mut template = context.node.call(|core, now| next_template(&core.node, now)).await??;
        template.coinbase_value = template.coinbase_value.checked_sub(template.fees()).unwrap_or_default();
        template.transactions.clear();

        let mut block = template.block(payout, &attempts.next_memo(context, template.prev_block));
        block.transactions.extend_from_slice(&chosen);
        block.header.merkle_root = block.merkle_root();
        let Some(block) = check_on_tip(context, block).await? else { continue };
        check_effort(&template)?;

        let Some(block) = solve(context, block, template.target, &mut None).await? else { continue };
        if !is_submitted {
            let hex = Some(hex::encode(encode::encode(&block)));
            return json_of(&GeneratedBlock { hash: block.hash(), hex });
        }
        if let Some(hash) = submit(context, block).await? {
            context.node.synced().await?;
            return json_of(&GeneratedBlock { hash, hex: None });
        }
    }
}

/// Returns the block if it lacks only the proof of work, and `None` if another block came first.
async fn check_on_tip(context: &Context, block: Block) -> Result<Option<Block>> {
    let checked = context.node.call(move |core, now| {
        let chain = core.node.chain();
        let is_on_tip = block.header.prev_block == chain.tip().hash;
        is_on_tip.then(|| (chain.check_proposal(&block, now), block))
    });
    let Some((verdict, block)) = checked.await? else { return Ok(None) };

    if let Err(ChainError::Rule { error, .. }) = &verdict {
        return Err(refusals::to_error(VERIFY_ERROR, refusals::of_block(context, &block, error).await));
    }
    verdict.map(|()| Some(block)).map_err(chain_error)
}

async fn waiting_transaction(context: &Context, txid: Txid) -> Result<Transaction> {
    let found = context.node.call(move |core, _| core.node.mempool().get(&txid).map(|entry| entry.transaction.clone()));
    let found = found.await?.ok_or_else(|| RpcError::not_found(format!("no transaction {txid} waits for a block")))?;
    Ok(Transaction::clone(&found))
}

fn parse_address(context: &Context, text: &str) -> Result<Address> {
    Address::parse_for(text, &context.params).map_err(|error| RpcError::new(INVALID_ADDRESS_OR_KEY, error.to_string()))
}

fn next_template(node: &Node, now: Timestamp) -> Result<BlockTemplate> {
    check_clock(node, now)?;

    let template = node.template(now);
    let is_seeded = node.chain().params().testnet_seed().is_some();
    Ok(if is_seeded { template.repeatable(node.chain(), node.mempool()) } else { template })
}

/// The attempts at one block. Each needs another coinbase: the same one would give the same block again, even if that
/// is marked as invalid.
#[derive(Default)]
struct Attempts {
    /// The parent of the last attempt, and how many attempts came before it on that parent.
    parent: Option<BlockHash>,
    counter: u64,
}

impl Attempts {
    fn next_memo(&mut self, context: &Context, parent: BlockHash) -> Vec<u8> {
        self.counter = if self.parent == Some(parent) { self.counter + 1 } else { 0 };
        self.parent = Some(parent);

        match context.params.testnet_seed() {
            Some(_) => context.coinbases.repeatable_memo(self.counter),
            None => context.coinbases.next_memo(),
        }
    }
}

/// Refuses to mine at a difficulty at which the call would take too long.
fn check_effort(template: &BlockTemplate) -> Result<()> {
    let expected = template.target.work().to_f64();
    if expected <= MAX_EXPECTED_TRIES {
        return Ok(());
    }
    let message = format!(
        "a block needs about {expected:.1e} hashes, too many for one call: mine with `miner run` or `node --mine ADDRESS`, or give maxtries"
    );
    Err(RpcError::new(MISC_ERROR, message))
}

/// Does the proof of work. `None` if the tip changes, or if no tries or no nonces are left. Each failed hash
/// takes one of `tries_left`, if there is such a limit.
async fn solve(context: &Context, block: Block, target: Target, tries_left: &mut Option<u64>) -> Result<Option<Block>> {
    let mut search = NonceSearch::new(&block.header.to_bytes(), &target.to_be_bytes());
    loop {
        if *context.stop.borrow() {
            return Err(Stopped.into());
        }

        let limit = tries_left.unwrap_or(u64::MAX);
        let tries_before = search.tries();
        let solved;
        (solved, search) = match search.is_quick() {
            true => (search.step(limit), search),
            false => blocking(move || (search.step(limit), search)).await?,
        };
        if let Some(left) = tries_left {
            *left -= search.tries() - tries_before;
        }

        if let Some(nonce) = solved {
            let header = Header { nonce, ..block.header };
            return Ok(Some(Block { header, ..block }));
        }
        let is_stale = context.node.work().borrow().tip != block.header.prev_block;
        if *tries_left == Some(0) || search.is_exhausted() || is_stale {
            return Ok(None);
        }
    }
}

/// Submits a block, without waiting for the disk. `None` if another block came first, or if the node knows this one.
async fn submit(context: &Context, block: Block) -> Result<Option<BlockHash>> {
    let hash = block.hash();
    match context.node.submit_unsynced(Arc::new(block)).await? {
        Ok(BlockFate::Connected) => Ok(Some(hash)),
        Ok(_) | Err(ChainError::KnownInvalid { .. }) => Ok(None),
        Err(error) => Err(chain_error(error)),
    }
}

#[cfg(test)]
mod tests;
