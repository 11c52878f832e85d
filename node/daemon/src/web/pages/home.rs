//! `/`: the last blocks with their forks, the latest payments, and the node's state.

mod payments;
mod strip;

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::Chain;
use tally_present::forks::{BlockLabel, Fork};
use tally_present::human::{HashRate, duration, large_number};
use tally_present::miner_name::MinerName;
use tally_present::owners::Owners;
use tally_primitives::address::Address;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_rpc::chain::{DeploymentInfo, SignalStatistics};

use super::{App, Asked, forks};
use crate::driver::Core;
use crate::rpc::Context;
use crate::rpc::methods::chain::difficulty;
use crate::rpc::methods::deployments::describe_deployments;
use crate::rpc::methods::mining::{HASH_RATE_BLOCKS, hash_rate};
use crate::rpc::methods::network::count_peers;
use crate::rpc::methods::summaries::{BlockId, summary};
use crate::web::chain;
use crate::web::colours::Palette;
use crate::web::parts::{self, Failure, Page, Result};
use payments::LOOK_BACK;
pub(super) use payments::RecentPayments;

/// Number of blocks in the table.
const BLOCKS: usize = 15;

#[derive(Serialize)]
pub(super) struct HomePage {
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
    /// The newest forks among the last blocks. Pages of older blocks have neither these nor payments.
    forks: Vec<Fork>,
    payments: Vec<payments::Row>,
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
    /// The transactions without the coinbase.
    payments: usize,
    size: usize,
    /// The address to which the coinbase pays most.
    miner: Option<Address>,
    /// The name in the coinbase. Anybody can write any name there.
    miner_name: Option<MinerName>,
    /// That name, or else the owner of the address.
    mined_by: Option<MinerName>,
    #[serde(skip)]
    label: BlockLabel,
}

/// What only the node's thread knows, at one moment.
struct Snapshot {
    state: NodeState,
    mempool: MempoolState,
    deployments: BTreeMap<String, DeploymentInfo>,
    /// Newest first.
    chain: Vec<BlockId>,
}

pub(super) async fn read(app: &App, asked: &Asked, version: &str) -> Result<HomePage> {
    let before =
        asked.before.as_deref().map(|text| parts::height(text).ok_or_else(|| Failure::bad("before must be a height.")));
    let before = before.transpose()?;

    let context = &app.context;
    let snapshot = context.node.call(move |core, now| Snapshot::take(core, now, before)).await?;
    let coins = context.read(|store| store.stats()).await?;
    let owners = app.owners().await?;

    let mut page = HomePage {
        network: context.params.name.clone(),
        state: snapshot.state,
        mempool: snapshot.mempool,
        coins: coins.count,
        coin_value: coins.total,
        uptime_seconds: context.started.elapsed().as_secs(),
        deployments: snapshot.deployments,
        blocks: read_rows(context, &snapshot.chain, &owners).await?,
        newest: before.is_none(),
        forks: Vec::new(),
        payments: Vec::new(),
    };

    if page.newest {
        let mut known = app.forks.get(context, version).await?;
        known.newest.retain(|fork| fork.blocks_since < LOOK_BACK);
        known.learn_names(&owners);

        page.forks = known.newest;
        page.payments = payments::latest(app, &snapshot.chain, &page.forks, &owners).await?;
    }
    Ok(page)
}

impl Snapshot {
    fn take(core: &Core, now: Timestamp, before: Option<Height>) -> Snapshot {
        let chain = core.node.chain();
        let pool = core.node.mempool();
        let mempool = MempoolState {
            transactions: pool.len(),
            bytes: pool.bytes(),
            fees: pool.total_fees(),
            min_fee_rate: pool.min_fee_rate(now),
        };

        Snapshot {
            state: state(core, now),
            mempool,
            deployments: describe_deployments(chain, chain.tip_id()),
            chain: last_blocks(chain, before),
        }
    }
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

fn last_blocks(chain: &Chain, before: Option<Height>) -> Vec<BlockId> {
    let end = chain.tip().height.next();
    let end = before.map_or(end, |before| before.min(end)).get();

    let heights = (end.saturating_sub(LOOK_BACK)..end).rev().map(Height::new);
    heights.filter_map(|height| Some(BlockId { height, hash: chain.block_at(height)? })).collect()
}

/// Leaves out the blocks that the node has pruned.
async fn read_rows(context: &Context, chain: &[BlockId], owners: &Owners) -> Result<Vec<BlockRow>> {
    let mut rows = Vec::new();
    for &id in chain.iter().take(BLOCKS) {
        let Some(summary) = summary(context, id).await? else { continue };
        let mut label = id.label(Some(&summary));
        label.learn_name(owners);

        rows.push(BlockRow {
            height: id.height,
            hash: id.hash,
            time: summary.time,
            transactions: summary.payments + 1,
            payments: summary.payments,
            size: summary.size,
            miner: summary.reward_lock.map(|lock| Address::new(context.params.address_prefix.clone(), lock)),
            miner_name: summary.miner_name,
            mined_by: label.mined_by.clone(),
            label,
        });
    }
    Ok(rows)
}

impl Page for HomePage {
    const HERE: &'static str = "/";

    fn title(&self) -> String {
        if self.newest { format!("The chain is at block {}", self.state.height) } else { "Older blocks".to_owned() }
    }

    fn content(&self) -> Markup {
        let miners = self.blocks.iter().filter_map(|block| block.mined_by.as_ref());
        let palette = Palette::of(miners.chain(self.forks.iter().flat_map(forks::miners)));
        if !self.newest {
            return self.table(&palette);
        }

        let drawn = Vec::from_iter(self.blocks.iter().take(strip::BLOCKS).rev().map(|block| block.label.clone()));
        html! {
            (self.introduction())
            (strip::markup(&drawn, &self.forks, self.mempool.transactions, &palette))
            (payments::markup(&self.payments, self.mempool.transactions))
            (self.about_node())
            (self.table(&palette))
            @if !self.deployments.is_empty() {
                h2 { "New rules" }
                dl { @for (name, deployment) in &self.deployments { dt { (name) } dd { (progress(deployment)) } } }
            }
        }
    }
}

impl HomePage {
    fn introduction(&self) -> Markup {
        let state = &self.state;

        html! {
            p.faint.lead {
                @if state.height > Height::GENESIS { "Last block: " (parts::block_age(state.height, state.time, None)) ". " }
                (chain::legend())
            }
            @if !state.in_step {
                p.warn { "This node is synchronising: block " (state.height) " of " (state.headers) "." }
                progress max=(state.headers) value=(state.height) aria-label="Synchronisation" {}
            }
        }
    }

    fn about_node(&self) -> Markup {
        let state = &self.state;
        let peers = state.peers_in + state.peers_out;

        html! {
            h2 { "This node" }
            p {
                "It started " span data-age=(self.uptime_seconds) { (duration(self.uptime_seconds)) " ago" }
                ", and has " a href="/peers" { (parts::count(peers, "peer")) } ". "
                @if state.in_step && peers > 0 { "It is in sync. " }
                "The last blocks suggest a hash rate of " (HashRate::new(state.network_hashes_per_second)) ". "
                "The difficulty is " (format!("{:.3}", state.difficulty))
                ", and the chain has " (large_number(state.chainwork.to_f64(), 1)) " hashes of work. "
                "It has " (parts::count(usize::try_from(self.coins).unwrap_or(usize::MAX), "unspent coin")) " with " (self.coin_value.short()) " TALLY."
            }
        }
    }

    fn table(&self, palette: &Palette<'_>) -> Markup {
        let headings = html! {
            th.number { "Height" } th { "Block" } th { "Time" } th.number { "Payments" } th.number { "Bytes" } th { "Mined by" }
        };
        let rows = html! {
            @for block in &self.blocks {
                tr {
                    td.number { (parts::block_at(block.height)) }
                    td { (parts::block(&block.hash)) }
                    (parts::confirmation_time_cell(block.height, block.time))
                    td.number { (parts::grouped(block.payments as u64)) }
                    td.number { (parts::grouped(block.size as u64)) }
                    td {
                        @if let Some(name) = &block.mined_by { (palette.miner(name)) }
                        @else if let Some(miner) = &block.miner { (parts::address(miner)) }
                        @else { span.faint { "nobody" } }
                    }
                }
            }
        };

        html! {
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
