//! What the node knows: `/` shows its state and the last blocks, `/forks` all branches, and `/peers` the connected peers.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::Chain;
use tally_node_core::node::peers::peer::PeerInfo;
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
use tally_rpc::chain::{ChainTip, ChainTipStatus, DeploymentInfo, SignalStatistics};
use tally_rpc::network::ConnectionType;

use super::branch::Reason;
use super::{App, Asked};
use crate::driver::Core;
use crate::rpc::methods::chain::{body, difficulty};
use crate::rpc::methods::mining::{HASH_RATE_BLOCKS, hash_rate};
use crate::rpc::methods::network::{ConnectedPeer, count_peers, describe};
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

pub(super) async fn read_tip(app: &App, asked: &Asked) -> Result<TipPage> {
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

/// Maximum number of branches in the list. The highest are shown.
const MAX_BRANCHES: usize = 100;

/// Maximum number of blocks in the list of a branch. The highest are shown.
const MAX_BLOCKS: usize = 20;

#[derive(Serialize)]
pub(super) struct ForksPage {
    known: usize,
    branches: Vec<Branch>,
}

#[derive(Serialize)]
struct Branch {
    #[serde(flatten)]
    tip: ChainTip,
    chainwork: Work,
    #[serde(skip)]
    reason: Option<Reason>,
    /// The last block that the branch has in common with the active chain.
    fork: Option<ForkPoint>,
    /// The highest blocks of the branch, highest first.
    blocks: Vec<BlockHash>,
}

#[derive(Serialize)]
struct ForkPoint {
    height: Height,
    hash: BlockHash,
}

pub(super) async fn read_forks(app: &App) -> Result<ForksPage> {
    let page = app.context.ask(|chain| {
        let mut tips = chain.tips();
        let known = tips.len();
        // The active branch stays first.
        if let Some(others) = tips.get_mut(1..) {
            others.sort_by_key(|tip| std::cmp::Reverse((tip.height, tip.hash)));
        }
        let branches = tips.into_iter().take(MAX_BRANCHES).filter_map(|tip| branch(chain, tip)).collect();
        ForksPage { known, branches }
    });
    Ok(page.await?)
}

fn branch(chain: &Chain, tip: ChainTip) -> Option<Branch> {
    let index = chain.index();
    let id = index.find(&tip.hash)?;
    let own = usize::try_from(tip.branchlen).unwrap_or(usize::MAX);
    let blocks = index.ancestry(id).take(own.min(MAX_BLOCKS)).map(|id| index.get(id).hash).collect();
    let fork = tip.height.checked_sub_blocks(tip.branchlen).filter(|_| own > 0);
    let fork = fork.and_then(|height| Some(ForkPoint { height, hash: chain.block_at(height)? }));
    Some(Branch { chainwork: index.get(id).work, reason: Reason::of(chain, &tip.hash), tip, fork, blocks })
}

/// The state of a branch in one word, and what the node has done with it. `tip.status` alone is not enough, because it
/// is only about the last block.
fn status(branch: &Branch) -> (&'static str, &'static str) {
    let is_stale = branch.reason.is_some_and(Reason::is_stale);

    match branch.tip.status {
        ChainTipStatus::Active => ("active", "The chain that this node follows."),
        ChainTipStatus::Invalid => ("invalid", "One of its blocks breaks a rule, or was marked as invalid manually."),
        ChainTipStatus::HeadersOnly => ("headers only", "Not all of its blocks have been downloaded."),
        _ if !is_stale => ("pending", "All its blocks are stored."),
        ChainTipStatus::ValidFork => ("stale", "It was the active chain."),
        ChainTipStatus::ValidHeaders if branch.tip.connectedlen > 0 => {
            ("stale", "Its lower blocks were in the active chain.")
        }
        ChainTipStatus::ValidHeaders => ("never active", "All its blocks are stored."),
    }
}

impl Page for ForksPage {
    const HERE: &'static str = "/forks";

    fn title(&self) -> String {
        if self.known == 1 { "One branch".to_owned() } else { format!("{} branches", self.known) }
    }

    fn content(&self) -> Markup {
        html! {
            @if self.branches.len() < self.known { p { "The " (self.branches.len()) " highest are listed." } }
            @for branch in &self.branches {
                @let (word, meaning) = status(branch);
                section.panel.branch {
                    h2 { "Height " (branch.tip.height) ", " (word) }
                    p.faint { (meaning) @if let Some(reason) = branch.reason { " It is not active: " (reason.explanation()) } }
                    dl {
                        dt { "Tip" } dd { (parts::whole_block(&branch.tip.hash)) }
                        @if let Some(fork) = &branch.fork {
                            dt { "Forks at" } dd { "block " (parts::block_at(fork.height)) }
                            dt { "Own blocks" } dd {
                                (branch.tip.branchlen) ": "
                                @for (index, hash) in branch.blocks.iter().enumerate() { @if index > 0 { ", " } (parts::block(hash)) }
                                @if branch.blocks.len() < usize::try_from(branch.tip.branchlen).unwrap_or(usize::MAX) { " …" }
                            }
                            @if branch.tip.connectedlen > 0 {
                                dt { "Once active" } dd { (branch.tip.connectedlen) " of " (branch.tip.branchlen) ", from the fork up" }
                            }
                        }
                        dt { "Work" } dd { (parts::scaled(branch.chainwork.to_f64())) "hashes" }
                    }
                }
            }
        }
    }
}

#[derive(Serialize)]
pub(super) struct PeersPage {
    peers: Vec<PeerRow>,
}

#[derive(Serialize)]
struct PeerRow {
    #[serde(flatten)]
    peer: ConnectedPeer,
    /// The highest block that it has announced, or that we have sent to it.
    height: Option<Height>,
}

pub(super) async fn read_peers(app: &App) -> Result<PeersPage> {
    let peers = app.context.node.call(|core, now| {
        let ready = core.node.peers(now).filter(|peer| peer.ready);
        let height = |peer: &PeerInfo| peer.best_known.map(|(_, height)| height).max(peer.sent_height);
        ready.map(|peer| PeerRow { height: height(&peer), peer: describe(core, &peer) }).collect()
    });
    Ok(PeersPage { peers: peers.await? })
}

fn kind(kind: ConnectionType) -> &'static str {
    match kind {
        ConnectionType::Inbound => "inbound",
        ConnectionType::Manual => "outbound, added manually",
        ConnectionType::OutboundFullRelay => "outbound",
        ConnectionType::BlockRelayOnly => "outbound, blocks only",
        ConnectionType::Feeler => "outbound, to test whether it answers",
    }
}

impl Page for PeersPage {
    const HERE: &'static str = "/peers";

    fn title(&self) -> String {
        parts::count(self.peers.len(), "peer")
    }

    fn content(&self) -> Markup {
        let headings = html! {
            th { "Address" } th { "Program" } th { "Connection" } th.number { "Ping" } th.number { "Height" }
            th.number { "Received" } th.number { "Sent" } th { "Since" }
        };
        let rows = html! { @for peer in &self.peers { (row(peer)) } };
        html! {
            @if self.peers.is_empty() { p { "No peers are connected." } }
            @else { (parts::table(&headings, &rows)) }
        }
    }
}

fn row(PeerRow { peer: ConnectedPeer { info: peer, route }, height }: &PeerRow) -> Markup {
    html! {
        tr {
            td { (peer.addr) }
            td { bdi { (peer.subver) } @if let Some(id) = &peer.node_id { br; code.faint { (id) } } }
            td {
                (kind(peer.connection_type))
                @if peer.transport_protocol_type == "v1" { ", " span.warn { "not encrypted" } }
                br; span.faint { (route) }
            }
            td.number { @if let Some(ping) = peer.pingtime { (format!("{:.1} ms", ping * 1000.0)) } @else { "–" } }
            td.number { @if let Some(height) = height { (height) } @else { "–" } }
            td.number { (parts::grouped(peer.bytesrecv)) }
            td.number { (parts::grouped(peer.bytessent)) }
            (parts::time_cell(peer.conntime))
        }
    }
}
