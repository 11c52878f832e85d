//! Methods about mining: block templates for miners, and the blocks that they find.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use tally_consensus::error::RuleId;
use tally_node_core::chain::store::BlockStatus;
use tally_node_core::chain::{BlockFate, Chain, ChainError};
use tally_node_core::mempool::queue::MAX_BLOCK_ROOM;
use tally_node_core::mining::BlockTemplate as CoreTemplate;
use tally_node_core::node::Node;
use tally_present::human::HashRate;
use tally_present::miner_name::MinerName;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header, MAX_BLOCK_SIZE};
use tally_primitives::deployment::DeploymentState;
use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash::Txid;
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{CLIENT_IN_INITIAL_DOWNLOAD, MISC_ERROR, RpcError, VERIFY_REJECTED};
use tally_rpc::mining::{
    BlockTemplate, CoinbaseTransaction, MiningInfo, NextBlock, TemplateRequest, TemplateTransaction,
};
use tokio::time::Instant;

use super::chain::difficulty;
use super::{json_of, refusals};
use crate::driver::WorkStamp;
use crate::driver::warnings::describe_warning;
use crate::rpc::{Context, Result, chain_error, undecodable};

pub(super) async fn getmininginfo(context: &Context) -> Result<Value> {
    let miner = context.miner.as_ref().map(|status| status.read());
    let warnings = context.node.warnings();
    let info = context.node.call(move |core, _| {
        let chain = core.node.chain();
        let tip = chain.tip();
        let limit = chain.params().target_limit();
        let next = chain.next_bits();
        MiningInfo {
            blocks: tip.height,
            bits: tip.bits,
            difficulty: difficulty(chain.params(), tip.bits),
            target: tip.bits.to_target().unwrap_or(limit),
            networkhashps: hash_rate(chain, HASH_RATE_BLOCKS, tip.height),
            pooledtx: core.node.mempool().len() as u64,
            chain: chain.params().name.clone(),
            next: NextBlock {
                height: tip.height.next(),
                bits: next,
                difficulty: difficulty(chain.params(), next),
                target: next.to_target().unwrap_or(limit),
            },
            miner,
            warnings,
        }
    });
    json_of(&info.await?)
}

/// Accepts more than Bitcoin Core: `nblocks` of 0 or less means 120, and any negative `height` means the tip.
pub(super) async fn getnetworkhashps(context: &Context, arguments: &Arguments) -> Result<Value> {
    let blocks: i64 = arguments.optional("nblocks")?.unwrap_or(HASH_RATE_BLOCKS);
    let height: i64 = arguments.optional("height")?.unwrap_or(-1);
    let rate = context.ask(move |chain| {
        let tip = chain.tip().height;
        let height = if height < 0 { Some(tip) } else { u32::try_from(height).ok().map(Height::new) };
        let height = height.filter(|height| *height <= tip)?;
        Some(hash_rate(chain, blocks, height))
    });
    let missing = || RpcError::invalid_parameter("the chain has no block at this height");
    json_of(&rate.await?.ok_or_else(missing)?)
}

pub(crate) const HASH_RATE_BLOCKS: i64 = 120;

/// The work of the last `blocks` blocks up to `height`, divided by the time they took; 0 if they took none.
pub(crate) fn hash_rate(chain: &Chain, blocks: i64, height: Height) -> f64 {
    let blocks = if blocks <= 0 { HASH_RATE_BLOCKS } else { blocks };
    // The time between genesis and the first block says nothing about the hash rate.
    let available = height.get().saturating_sub(1);
    let span = u32::try_from(blocks).unwrap_or(u32::MAX).min(available);
    let entry_at = |height: u32| chain.block_at(Height::new(height)).and_then(|hash| chain.index().entry(&hash));
    let lowest = height.get() - span;
    let times = (lowest..=height.get()).filter_map(|height| entry_at(height).map(|entry| entry.header.time));
    let (first, last) = times.fold((u32::MAX, 0), |(first, last), time| (first.min(time), last.max(time)));
    let (Some(from), Some(to)) = (entry_at(lowest), entry_at(height.get())) else {
        return 0.0;
    };
    match last.checked_sub(first) {
        Some(seconds) if seconds > 0 => (to.work.to_f64() - from.work.to_f64()) / f64::from(seconds),
        _ => 0.0,
    }
}

pub(super) fn getstratuminfo(context: &Context) -> Result<Value> {
    let none = || RpcError::new(MISC_ERROR, "this node has no Stratum server: start it with --stratum-listen");
    json_of(&context.stratum.as_ref().ok_or_else(none)?.info())
}

pub(super) fn setmininglimit(context: &Context, arguments: &Arguments) -> Result<Value> {
    let limit = arguments.optional("hashespersec")?.map(HashRate::per_second);
    let none = || RpcError::new(MISC_ERROR, "this node has no miner of its own: start it with --mine ADDRESS");
    let miner = context.miner.as_ref().ok_or_else(none)?;
    miner.set_limit(limit).map_err(|error| RpcError::invalid_parameter(error.to_string()))?;
    tracing::info!(limit, "the miner has a new limit");
    json_of(&miner.read())
}

pub(super) async fn setblockcap(context: &Context, arguments: &Arguments) -> Result<Value> {
    let bytes: Option<usize> = arguments.optional("size")?;
    if let Some(bytes) = bytes.filter(|bytes| !(1..=MAX_BLOCK_ROOM).contains(bytes)) {
        let message = format!("size must be from 1 to {MAX_BLOCK_ROOM} bytes, not {bytes}; null removes the cap");
        return Err(RpcError::invalid_parameter(message));
    }

    context.node.call(move |core, _| core.node.set_block_cap(bytes)).await?;
    Ok(Value::Null)
}

/// The longest duration of a long poll, so that the template's time stays current.
const LONG_POLL_LIMIT: Duration = Duration::from_secs(60);

/// How long a long poll waits after a new transaction, because many often come together.
const FEES_PAUSE: Duration = Duration::from_millis(500);

/// Number of random bytes in a coinbase. They are between the node's name and a counter.
const TAG_SIZE: usize = 8;

/// Makes coinbases for miners that make none, and for blocks on demand. Each is different, so that two miners never hash
/// the same blocks.
#[derive(Debug)]
pub struct Coinbases {
    payout: Option<Address>,
    name: Vec<u8>,
    tag: [u8; TAG_SIZE],
    next: AtomicU64,
}

impl Coinbases {
    /// Coinbases for miners pay `payout`. `tag` must be random: different in every run and on every node.
    pub fn new(payout: Option<Address>, name: Option<&MinerName>, tag: [u8; TAG_SIZE]) -> Self {
        let name = name.map(MinerName::memo_part).unwrap_or_default();
        Self { payout, name, tag, next: AtomicU64::new(0) }
    }

    /// The coinbase's memo after the height: the node's name, and a part that no other coinbase has.
    pub(super) fn next_memo(&self) -> Vec<u8> {
        let number = self.next.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        [&self.name[..], &self.tag, &number].concat()
    }

    /// The memo for a seeded testnet: the node's name and a counter, without the random tag.
    pub(super) fn repeatable_memo(&self, counter: u64) -> Vec<u8> {
        [&self.name[..], &counter.to_le_bytes()].concat()
    }

    /// The next coinbase; `None` if there is no address to pay.
    fn make(&self, template: &CoreTemplate) -> Option<CoinbaseTransaction> {
        let payout = self.payout.as_ref()?;
        let coinbase = template.coinbase(payout.lock, &self.next_memo());
        Some(CoinbaseTransaction {
            data: hex::encode(encode::encode(&coinbase)),
            txid: coinbase.txid(),
            hash: coinbase.wtxid(),
            fee: i64::try_from(template.fees().to_notches()).map_or(i64::MIN, |fees| -fees),
            required: true,
        })
    }
}

/// Templates with long polls (BIP 22), proposals and complete coinbases (BIP 23).
///
/// A miner may make its own coinbase (`coinbasevalue`, `height`), or use the one in `coinbasetxn`, which pays the node's
/// address. Bitcoin's miners do the latter, because they cannot make a coinbase in our format. `mutable` then names neither
/// `coinbase` nor `coinbase/append`, so they do not change it.
pub(super) async fn getblocktemplate(context: &Context, arguments: &Arguments) -> Result<Value> {
    let request: TemplateRequest = arguments.optional("template_request")?.unwrap_or_default();
    match request.mode.as_deref() {
        None | Some("template") => {}
        Some("proposal") => return propose(context, request.data.as_deref()).await,
        Some(mode) => {
            let message = format!("mode must be \"template\" or \"proposal\", not {mode:?}");
            return Err(RpcError::invalid_parameter(message));
        }
    }
    if let Some(id) = &request.longpollid {
        wait_for_change(context, id).await;
    }
    context.node.call(|core, now| check_clock(&core.node, now)).await??;
    // Read before the template is made. At worst, the next long poll is answered too early.
    let stamp = *context.node.work().borrow();
    let template = context.node.call(|core, now| {
        let chain = core.node.chain();
        let deployments = chain.deployments().into_iter().map(|(known, status)| (known.clone(), status.state));
        let deployments: Vec<_> = deployments.collect();
        (!chain.is_syncing()).then(|| (core.shared_template(now), deployments))
    });
    let (template, deployments) = template.await?.ok_or_else(|| {
        RpcError::new(CLIENT_IN_INITIAL_DOWNLOAD, "the chain is still being downloaded, so mining would be in vain")
    })?;
    let coinbasetxn = context.coinbases.make(&template);
    let active = deployments.iter().filter(|(_, state)| *state == DeploymentState::Active);
    let signalled = deployments.iter().filter(|(_, state)| state.wants_signals());
    json_of(&BlockTemplate {
        capabilities: ["proposal", "longpoll", "coinbasetxn", "coinbasevalue"].map(str::to_owned).to_vec(),
        rules: active.map(|(deployment, _)| deployment.name.to_string()).collect(),
        vbavailable: signalled.map(|(deployment, _)| (deployment.name.to_string(), deployment.bit)).collect(),
        ..template_answer(&template, stamp, coinbasetxn)
    })
}

/// Fails if the node's clock is so far behind the chain that it would refuse every new block.
pub(super) fn check_clock(node: &Node, now: Timestamp) -> Result<()> {
    match node.chain_ahead(now) {
        Some(warning) => {
            Err(RpcError::new(VERIFY_REJECTED, describe_warning(&warning)).with_data(json!({ "rule": "HDR-06" })))
        }
        None => Ok(()),
    }
}

/// Waits until there is a better template than the one with this `id`, or the long poll has lasted long enough.
async fn wait_for_change(context: &Context, id: &str) {
    let now = *context.node.work().borrow();
    let Some(sequence) = id.strip_prefix(&now.tip.to_string()) else {
        return;
    };
    let known = WorkStamp { sequence: sequence.parse().unwrap_or(u64::MAX), ..now };
    let begun = Instant::now();
    tokio::select! {
        _ = context.node.better_work(known, begun + FEES_PAUSE, begun + LONG_POLL_LIMIT) => {}
        () = context.stopping() => {}
    }
}

fn template_answer(
    template: &CoreTemplate,
    stamp: WorkStamp,
    coinbasetxn: Option<CoinbaseTransaction>,
) -> BlockTemplate {
    let may_change_coinbase = coinbasetxn.is_none();
    let mutable = ["time", "transactions", "prevblock"].into_iter().chain(may_change_coinbase.then_some("coinbase"));
    BlockTemplate {
        transactions: transactions(template),
        coinbasevalue: template.coinbase_value,
        longpollid: format!("{}{}", stamp.tip, stamp.sequence),
        bits: template.bits,
        mintime: template.min_time,
        mutable: mutable.map(str::to_owned).collect(),
        default_filter_commitment: template.filter_commitment.map(|commitment| commitment.output().lock),
        coinbasetxn,
        ..BlockTemplate::new(
            template.version,
            template.prev_block,
            template.height,
            template.target,
            template.current_time,
        )
    }
}

/// The transactions, each with the numbers of the earlier ones that it spends.
fn transactions(template: &CoreTemplate) -> Vec<TemplateTransaction> {
    let mut numbers: BTreeMap<Txid, u32> = BTreeMap::new();
    let mut list = Vec::with_capacity(template.transactions.len());
    for (number, entry) in (1u32..).zip(&template.transactions) {
        let parents = entry.transaction.inputs.iter().map(|input| input.outpoint.txid);
        let mut depends: Vec<u32> = parents.filter_map(|txid| numbers.get(&txid).copied()).collect();
        depends.sort_unstable();
        depends.dedup();
        numbers.insert(entry.txid, number);

        list.push(TemplateTransaction {
            data: hex::encode(encode::encode(entry.transaction.as_ref())),
            txid: entry.txid,
            hash: entry.wtxid,
            fee: entry.fee,
            size: entry.size as u64,
            depends,
        });
    }
    list
}

pub(super) async fn submitblock(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text: String = arguments.required("hexdata")?;
    let block = Arc::new(decode(&text).map_err(|error| undecodable("the block", error))?);

    // The verdict of BIP 22: null if the block is connected, else the reason.
    match context.node.submit_block(Arc::clone(&block)).await? {
        Ok(BlockFate::Duplicate) => json_of(&"duplicate"),
        Ok(BlockFate::Stored) => json_of(&"inconclusive"),
        Ok(_) => Ok(Value::Null),
        Err(error) => json_of(&refusal(context, &block, &error).await?),
    }
}

/// Checks a block that has no proof of work yet. The answer is null if it is valid, else the reason.
async fn propose(context: &Context, data: Option<&str>) -> Result<Value> {
    let text = data.ok_or_else(|| RpcError::invalid_parameter("a proposal needs the block as \"data\""))?;
    let block = Arc::new(decode(text).map_err(|error| undecodable("the block", error))?);
    let proposal = Arc::clone(&block);
    let judged = context.node.call(move |core, now| {
        let chain = core.node.chain();
        chain.check_body_if_known(&proposal)?;
        match known(chain, &proposal) {
            Some(word) => Ok(Some(word)),
            None => chain.check_proposal(&proposal, now).map(|()| None),
        }
    });

    match judged.await? {
        Ok(word) => json_of(&word),
        Err(error) => json_of(&refusal(context, &block, &error).await?),
    }
}

/// The verdict on a block that is already known, or that does not build on the tip.
fn known(chain: &Chain, block: &Block) -> Option<&'static str> {
    if let Some(entry) = chain.index().entry(&block.hash()) {
        return Some(match entry.status {
            _ if entry.is_invalid() => "duplicate-invalid",
            BlockStatus::Connected => "duplicate",
            _ => "duplicate-inconclusive",
        });
    }
    let parent = chain.index().entry(&block.header.prev_block);
    (parent.is_some() && block.header.prev_block != chain.tip().hash).then_some("stale-prevblk")
}

/// Decodes a block in our encoding, or as Bitcoin's miners write it. Only the number of transactions differs, which
/// Bitcoin writes in a compact form.
pub(super) fn decode(text: &str) -> Result<Block, DecodeError> {
    // Bitcoin's form is up to 7 bytes shorter, so it fits too.
    if text.len() / 2 > MAX_BLOCK_SIZE {
        return Err(DecodeError::TooLong { size: text.len() / 2, max: MAX_BLOCK_SIZE });
    }
    let bytes = encode::from_hex(text)?;
    encode::decode(&bytes, MAX_BLOCK_SIZE).or_else(|error| match with_own_count(&bytes) {
        Some(bytes) => encode::decode(&bytes, MAX_BLOCK_SIZE),
        None => Err(error),
    })
}

/// The same bytes with the number of transactions in our encoding; `None` if there is no compact number.
fn with_own_count(bytes: &[u8]) -> Option<Vec<u8>> {
    let (header, rest) = bytes.split_at_checked(Header::SIZE)?;
    let (first, rest) = rest.split_first()?;
    let (count, size) = match first {
        0xfd => (u64::from(u16::from_le_bytes(*rest.first_chunk()?)), 2),
        0xfe => (u64::from(u32::from_le_bytes(*rest.first_chunk()?)), 4),
        0xff => (u64::from_le_bytes(*rest.first_chunk()?), 8),
        small => (u64::from(*small), 0),
    };
    Some([header, &count.to_le_bytes(), rest.get(size..)?].concat())
}

/// The word of BIP 22, followed by the rule's ID and text.
async fn refusal(context: &Context, block: &Block, error: &ChainError) -> Result<String> {
    match (error, error.rule_id()) {
        (ChainError::KnownInvalid { .. }, _) => Ok("duplicate-invalid".to_owned()),
        // The text of a rule begins with its ID.
        (ChainError::Rule { error, .. }, Some(rule)) => {
            Ok(format!("{}: {}", word(rule), refusals::of_block(context, block, error).await.reason))
        }
        (other, Some(rule)) => Ok(format!("{}: {rule}: {other}", word(rule))),
        (other, None) => Err(chain_error(other.clone())),
    }
}

/// The word of BIP 22 for a block that breaks this rule, or of Bitcoin Core if BIP 22 has none.
fn word(rule: RuleId) -> &'static str {
    match rule {
        RuleId::Hdr01 => "high-hash",
        RuleId::Hdr02 | RuleId::Hdr03 => "bad-diffbits",
        RuleId::Hdr04 => "bad-prevblk",
        RuleId::Hdr05 => "time-too-old",
        RuleId::Hdr06 => "time-too-new",
        RuleId::Hdr07 => "bad-version",
        RuleId::Blk01 => "bad-cb-missing",
        RuleId::Blk02 => "bad-txnmrklroot",
        RuleId::Blk03 => "bad-txns-duplicate",
        RuleId::Blk04 => "bad-blk-length",
        RuleId::Blk05 => "bad-cb-height",
        RuleId::Blk06 => "bad-cb-amount",
        _ => "bad-txns",
    }
}

#[cfg(test)]
mod tests;
