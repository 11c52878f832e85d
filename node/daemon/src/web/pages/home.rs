//! `/`: the node's state, and the last blocks.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::block::Block;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_primitives::human::{HashRate, duration};
use tally_primitives::miner_name::MinerName;
use tally_primitives::owners::Owners;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_rpc::chain::{DeploymentInfo, SignalStatistics};

use super::{App, Asked};
use crate::driver::Core;
use crate::rpc::methods::chain::{body, difficulty};
use crate::rpc::methods::mining::{HASH_RATE_BLOCKS, hash_rate};
use crate::rpc::methods::network::count_peers;
use crate::web::parts::{self, Failure, Page, Result};

const BLOCKS: u32 = 15;

#[derive(Serialize)]
pub(super) struct TipPage {
    network: String,
    #[serde(flatten)]
    state: NodeState,
    mempool: MempoolState,
    /// Number of unspent coins in the index, which may be slightly behind the tip.
    coins: u64,
    coin_value: Amount,
    uptime_seconds: u64,
    /// Changes of the rules, by name.
    deployments: BTreeMap<String, DeploymentInfo>,
    /// Newest first.
    blocks: Vec<BlockRow>,
    newest: bool,
}

#[derive(Serialize)]
struct NodeState {
    height: Height,
    hash: BlockHash,
    time: u32,
    headers: Height,
    in_step: bool,
    difficulty: f64,
    network_hashes_per_second: f64,
    chainwork: Work,
    peers_in: usize,
    peers_out: usize,
}

#[derive(Serialize)]
struct MempoolState {
    transactions: usize,
    bytes: usize,
    fees: Amount,
    min_fee_rate: FeeRate,
}

#[derive(Serialize)]
struct BlockRow {
    height: Height,
    hash: BlockHash,
    time: u32,
    transactions: usize,
    size: usize,
    /// The address to which the coinbase pays most.
    miner: Option<Address>,
    /// The name in the coinbase. Anybody can write any name there.
    miner_name: Option<MinerName>,
    /// That name, or else the owner of the address.
    mined_by: Option<MinerName>,
}

pub(super) async fn read(app: &App, asked: &Asked) -> Result<TipPage> {
    let before =
        asked.before.as_deref().map(|text| parts::height(text).ok_or_else(|| Failure::bad("before must be a height.")));
    let before = before.transpose()?;
    let context = &app.context;
    let (state, mempool, deployments, hashes) = context
        .node
        .call(move |core, now| {
            let pool = core.node.mempool();
            let mempool = MempoolState {
                transactions: pool.len(),
                bytes: pool.bytes(),
                fees: pool.total_fees(),
                min_fee_rate: pool.min_fee_rate(now),
            };
            let chain = core.node.chain();
            (state(core, now), mempool, chain.describe_deployments(), last_blocks(core, before))
        })
        .await?;

    let owners = app.owners().await?;
    let mut blocks = Vec::with_capacity(hashes.len());
    for (height, hash) in hashes {
        // A block that has just left the chain is still stored.
        if let Some(block) = body(context, hash).await? {
            blocks.push(BlockRow::of(&block, height, hash, &context.params, &owners));
        }
    }
    let coins = context.read(|store| store.stats()).await?;
    Ok(TipPage {
        network: context.params.name.clone(),
        state,
        mempool,
        coins: coins.count,
        coin_value: coins.total,
        uptime_seconds: context.started.elapsed().as_secs(),
        deployments,
        blocks,
        newest: before.is_none(),
    })
}

fn state(core: &Core, now: Timestamp) -> NodeState {
    let (chain, progress) = (core.node.chain(), core.node.sync_progress());
    let tip = chain.tip();
    let (peers_in, peers_out) = count_peers(core, now);
    NodeState {
        height: tip.height,
        hash: tip.hash,
        time: tip.time,
        headers: progress.headers,
        in_step: progress.headers == progress.blocks,
        difficulty: difficulty(chain.params(), tip.bits),
        network_hashes_per_second: hash_rate(chain, HASH_RATE_BLOCKS, tip.height),
        chainwork: tip.work,
        peers_in,
        peers_out,
    }
}

fn last_blocks(core: &Core, before: Option<Height>) -> Vec<(Height, BlockHash)> {
    let chain = core.node.chain();
    let end = chain.tip().height.next();
    let end = before.map_or(end, |before| before.min(end)).get();
    let heights = (end.saturating_sub(BLOCKS)..end).rev().map(Height::new);
    heights.filter_map(|height| Some((height, chain.block_at(height)?))).collect()
}

impl BlockRow {
    fn of(block: &Block, height: Height, hash: BlockHash, params: &Params, owners: &Owners) -> Self {
        let outputs = block.transactions.first().map(|coinbase| coinbase.outputs.as_slice()).unwrap_or_default();
        // The outputs of the genesis block are the network's initial allocations. Nobody mined them.
        let paid = outputs.iter().filter(|_| height > Height::GENESIS).max_by_key(|output| output.value);
        Self {
            height,
            hash,
            time: block.header.time,
            transactions: block.transactions.len(),
            size: block.encoded_size(),
            miner: paid.map(|output| Address::new(params.address_prefix.clone(), output.lock)),
            miner_name: block.transactions.first().and_then(MinerName::of_coinbase),
            mined_by: block.transactions.first().and_then(|coinbase| owners.miner(coinbase, height)),
        }
    }
}

impl Page for TipPage {
    const HERE: &'static str = "/";

    fn title(&self) -> String {
        if self.newest { format!("Height {}", self.state.height) } else { "Older blocks".to_owned() }
    }

    fn content(&self) -> Markup {
        let headings = html! {
            th.number { "Height" } th { "Block" } th { "Time" } th.number { "Transactions" } th.number { "Bytes" } th { "Mined by" }
        };
        let rows = html! {
            @for block in &self.blocks {
                tr {
                    td.number { (parts::block_at(block.height)) }
                    td { (parts::block(&block.hash)) }
                    (parts::block_time_cell(block.time))
                    td.number { (parts::grouped(block.transactions as u64)) }
                    td.number { (parts::grouped(block.size as u64)) }
                    td {
                        @if let Some(name) = &block.mined_by { (parts::miner(name)) }
                        @else if let Some(miner) = &block.miner { (parts::address(miner)) }
                        @else { span.faint { "nobody" } }
                    }
                }
            }
        };
        html! {
            @if self.newest { (drawing(&self.blocks, self.mempool.transactions)) (self.figures()) }
            h2 { "Blocks" }
            (parts::table(&headings, &rows))
            nav.paging aria-label="Pages of the list" {
                @if !self.newest { a href="/" { "Newest" } }
                @if let Some(last) = self.blocks.last().filter(|block| block.height > Height::GENESIS) {
                    a href={ "/?before=" (last.height) } { "Older" }
                }
            }
        }
    }
}

impl TipPage {
    fn figures(&self) -> Markup {
        let state = &self.state;
        html! {
            @if !state.in_step {
                p.warn { "This node is synchronising: block " (state.height) " of " (state.headers) "." }
                progress max=(state.headers) value=(state.height) aria-label="Synchronisation" {}
            }
            div.cards {
                section.panel {
                    h2 { "Chain" }
                    dl {
                        dt { "Tip" } dd { (parts::whole_block(&state.hash)) }
                        dt { "Time" } dd { (parts::time(state.time)) }
                        dt { "Difficulty" } dd { (format!("{:.3}", state.difficulty)) }
                        dt { "Hash rate" } dd { (HashRate::new(state.network_hashes_per_second)) ", estimated from the last blocks" }
                        dt { "Work" } dd { (parts::scaled(state.chainwork.to_f64())) "hashes" }
                    }
                }
                section.panel {
                    h2 { a href="/mempool" { "Mempool" } }
                    dl {
                        dt { "Size" } dd { (parts::count(self.mempool.transactions, "transaction")) ", " (parts::count(self.mempool.bytes, "byte")) }
                        dt { "Fees" } dd { (parts::amount(self.mempool.fees)) }
                        dt { "Minimum rate" } dd { (parts::rate(self.mempool.min_fee_rate)) " notch/byte" }
                    }
                }
                section.panel {
                    h2 { a href="/peers" { "Node" } }
                    dl {
                        dt { "Synchronised" } dd { @if state.in_step { span.good { "yes" } } @else { span.warn { "no" } } }
                        dt { "Peers" } dd { (state.peers_in) " inbound, " (state.peers_out) " outbound" }
                        dt { "Coins" } dd { (parts::grouped(self.coins)) ", " (parts::amount(self.coin_value)) }
                        dt { "Uptime" } dd { (duration(self.uptime_seconds)) }
                    }
                }
                @if !self.deployments.is_empty() {
                    section.panel {
                        h2 { "New rules" }
                        dl { @for (name, deployment) in &self.deployments { dt { (name) } dd { (progress(deployment)) } } }
                    }
                }
            }
        }
    }
}

/// How far a change of the rules is.
fn progress(deployment: &DeploymentInfo) -> Markup {
    let SignalStatistics { period, threshold, elapsed, count, .. } = deployment.statistics;
    html! {
        @match deployment.status {
            DeploymentState::Defined => { "Miners can signal from block " (deployment.start_height) "." }
            DeploymentState::Started => {
                (count) " of the last " (parts::count(elapsed as usize, "block")) " signal. "
                (threshold) " of " (period) " decide."
                progress max=(threshold) value=(count) aria-label="Signals" {}
            }
            DeploymentState::LockedIn => { "Decided: they apply from block " (deployment.height.unwrap_or_default()) "." }
            DeploymentState::Active => { span.good { "Active" } " since block " (deployment.since) "." }
            DeploymentState::Failed => { "Too few miners signalled, so the old rules stay." }
        }
    }
}

/// Draws the last blocks as a chain, with the newest on the right, followed by the mempool as the next block. A thin band
/// has the miner's colour, as in the control room of a local testnet. Gold means payments.
fn drawing(blocks: &[BlockRow], waiting: usize) -> Markup {
    html! {
        // From right to left, so that a narrow page shows the newest ones.
        ol.strip reversed aria-label="The last blocks, newest first" {
            li { a.cube.next href="/mempool" { strong { "next" } span.band {} span { (parts::count(waiting, "payment")) } span { "waiting" } } }
            @for block in blocks {
                @let miner = block.mined_by.as_ref();
                @let paying = block.transactions.saturating_sub(1);
                li {
                    a.cube href={ "/block/" (block.height) } title=[miner.map(|miner| format!("mined by {miner}"))] {
                        strong { (block.height) }
                        span class={ "band " (parts::miner_class(miner)) } {}
                        span { @if let Some(miner) = miner { bdi { (miner) } } @else { "no name" } }
                        span { @if paying > 0 { i.dot.gold {} (parts::count(paying, "payment")) } @else { (parts::block_age(block.time)) } }
                    }
                }
            }
        }
    }
}
