//! `/block/{hash or height}`: a block's header, its proof of work, and its transactions.

use std::sync::Arc;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::Chain;
use tally_node_core::chain::store::BlockUndo;
use tally_primitives::block::Block;
use tally_primitives::flow::CoinState;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::miner_name::MinerName;
use tally_primitives::owners::Owners;
use tally_primitives::transaction::{Coin, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::chain::HeaderInfo;

use super::branch::Reason;
use super::{App, Asked};
use crate::machine::task::blocking;
use crate::rpc::methods::chain::{body, header_info, undo};
use crate::store::records::fee;
use crate::web::parts::{self, Failure, MAX_TILES, Memo, Page, Paging, Piece, Pieces, Result};

const TRANSACTIONS: usize = 50;

#[derive(Serialize)]
pub(super) struct BlockPage {
    #[serde(flatten)]
    header: HeaderInfo,
    fate: ChainStatus,
    #[serde(skip)]
    reason: Option<Reason>,
    /// Whether the block was deleted, or never stored.
    #[serde(skip)]
    is_pruned: bool,
    /// `None` if only the header is stored.
    body: Option<Body>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum ChainStatus {
    Active,
    /// Its chain has more work than the active one, and is not connected yet.
    Pending,
    Stale,
    Invalid,
}

impl ChainStatus {
    /// The state of the coins that such a block makes.
    fn coin_state(self) -> CoinState {
        match self {
            ChainStatus::Active => CoinState::Unspent,
            ChainStatus::Pending => CoinState::Waiting,
            ChainStatus::Stale | ChainStatus::Invalid => CoinState::Lost,
        }
    }
}

#[derive(Serialize)]
struct Body {
    size: usize,
    fees: Option<Amount>,
    /// The sum of the coinbase's outputs.
    claimed: Amount,
    /// The name in the coinbase. Anybody can write any name there.
    miner: Option<MinerName>,
    /// That name, or else the owner of the reward.
    mined_by: Option<MinerName>,
    memo: Memo,
    #[serde(flatten)]
    paging: Paging,
    transactions: Vec<Row>,
    #[serde(skip)]
    pieces: Pieces,
}

#[derive(Serialize)]
struct Row {
    position: usize,
    txid: Txid,
    size: usize,
    inputs: usize,
    outputs: usize,
    /// Of all outputs.
    value: Amount,
    /// Without the change, which may be a guess.
    paid: Amount,
    /// `alice → bob`, if one of them has a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    parties: Option<String>,
    fee: Option<Amount>,
}

pub(super) async fn read(app: &App, id: &str, asked: &Asked) -> Result<BlockPage> {
    let context = &app.context;
    let mut page = if let Some(height) = parts::height(id) {
        let found = context.ask(move |chain| about(chain, &chain.block_at(height)?)).await?;
        found.ok_or_else(|| Failure::unknown(format!("The chain has no block {height} yet.")))?
    } else {
        let hash: BlockHash =
            id.parse().map_err(|_| Failure::bad("Give the height of a block or its hash: 64 hexadecimal digits."))?;
        let found = context.ask(move |chain| about(chain, &hash)).await?;
        found.ok_or_else(|| Failure::unknown(format!("This node knows no block {hash}.")))?
    };

    let hash = page.header.hash;
    page.is_pruned = page.header.height < context.store.blocks_from();
    if let Some(block) = body(context, hash).await? {
        page.header.n_tx = block.transactions.len() as u64;
        // A block that was never connected has no undo data, and a block without payments needs none.
        let undo = undo(context, hash).await?;
        let paging = Paging::of(asked.page, block.transactions.len(), TRANSACTIONS)?;
        let owners = app.owners().await?;
        let height = page.header.height;
        page.body = Some(blocking(move || Body::of(&block, height, undo.as_ref(), paging, &owners)).await?);
    }
    Ok(page)
}

/// The page as far as the chain knows it, without the store.
fn about(chain: &Chain, hash: &BlockHash) -> Option<BlockPage> {
    let header = header_info(chain, hash)?;
    let reason = Reason::of(chain, hash);

    let fate = match reason {
        Some(reason) if reason.is_stale() => ChainStatus::Stale,
        Some(_) => ChainStatus::Pending,
        None if header.confirmations >= 0 => ChainStatus::Active,
        None => ChainStatus::Invalid,
    };
    Some(BlockPage { header, fate, reason, is_pruned: false, body: None })
}

impl Body {
    fn of(block: &Block, height: Height, undo: Option<&Arc<BlockUndo>>, paging: Paging, owners: &Owners) -> Self {
        let spent = |position: usize| -> Option<&[Coin]> {
            let index = position.checked_sub(1)?;
            undo.and_then(|undo| undo.spent.get(index)).map(Vec::as_slice)
        };
        let fee_of = |position: usize, transaction: &Transaction| spent(position).map(|spent| fee(transaction, spent));
        let payments = || block.transactions.iter().enumerate().skip(1);
        let fees = payments().map(|(position, transaction)| fee_of(position, transaction)).collect::<Option<Vec<_>>>();
        let value = |transaction: &Transaction| parts::sum(transaction.outputs.iter().map(|output| output.value));
        let row = |(position, transaction): (usize, &Transaction)| Row {
            position,
            txid: transaction.txid(),
            size: transaction.encoded_size(),
            inputs: transaction.inputs.len(),
            outputs: transaction.outputs.len(),
            value: value(transaction),
            paid: owners.paid(transaction),
            parties: owners.describe(transaction),
            fee: fee_of(position, transaction),
        };
        let coinbase = block.transactions.first();
        let piece = |(position, transaction): (usize, &Transaction)| {
            let (txid, size) = (transaction.txid(), transaction.encoded_size());
            Piece {
                txid,
                size,
                rate: fee_of(position, transaction).map(|fee| FeeRate::of(fee, size)),
                paid: owners.paid(transaction),
                parties: owners.describe(transaction),
            }
        };
        let rest = payments().skip(MAX_TILES).map(|(_, transaction)| transaction.encoded_size()).sum();
        Self {
            size: block.encoded_size(),
            fees: fees.and_then(Amount::checked_sum),
            claimed: coinbase.map_or(Amount::ZERO, value),
            miner: coinbase.and_then(MinerName::of_coinbase),
            mined_by: coinbase.and_then(|coinbase| owners.miner(coinbase, height)),
            memo: coinbase.map_or_else(Memo::default, Memo::of),
            pieces: Pieces { first: payments().take(MAX_TILES).map(piece).collect(), rest },
            paging,
            transactions: paging.rows(&block.transactions).map(row).collect(),
        }
    }
}

impl Page for BlockPage {
    fn title(&self) -> String {
        format!("Block {}", self.header.height)
    }

    fn content(&self) -> Markup {
        html! {
            (self.around())
            (self.verdict())
            @if let Some(body) = self.body.as_ref().filter(|body| !body.pieces.first.is_empty()) {
                @let state = self.fate.coin_state();
                (parts::drawing(&body.pieces, state, self.elsewhere_in()))
            }
            (self.fields())
            @match &self.body {
                Some(body) => { (self.list(body)) }
                None if self.is_pruned => {
                    p.warn { "Only the header of this block is stored: the node is pruned, or began with a snapshot." }
                }
                None => { p.warn { "Only the header of this block has been downloaded." } }
            }
        }
    }
}

impl BlockPage {
    /// The block's hash, which links to its transactions need if it is not in the active chain.
    fn elsewhere_in(&self) -> Option<&BlockHash> {
        (self.fate != ChainStatus::Active).then_some(&self.header.hash)
    }

    fn around(&self) -> Markup {
        html! {
            nav.paging aria-label="Neighbouring blocks" {
                @if let Some(previous) = &self.header.previousblockhash { a href={ "/block/" (previous) } rel="prev" { "Previous block" } }
                @if let Some(next) = &self.header.nextblockhash { a href={ "/block/" (next) } rel="next" { "Next block" } }
            }
        }
    }

    fn verdict(&self) -> Markup {
        html! {
            @match self.fate {
                ChainStatus::Active => {
                    p { span.good { "In the active chain" } ", " (parts::count(usize::try_from(self.header.confirmations).unwrap_or(0), "confirmation")) "." }
                }
                ChainStatus::Pending | ChainStatus::Stale => {
                    p.warn { "Not in the active chain: " (self.reason.map_or("", Reason::explanation)) " " a href="/forks" { "All branches" } }
                }
                ChainStatus::Invalid => {
                    p.bad { "Invalid: this block or one of its ancestors breaks a rule, or was marked as invalid manually. " a href="/forks" { "All branches" } }
                }
            }
        }
    }

    fn fields(&self) -> Markup {
        let header = &self.header;
        html! {
            div.panel {
                dl {
                    dt { "Hash" } dd.hash { (header.hash) }
                    dt { "Target" } dd {
                        span.hash { (header.target) } br;
                        @if header.height == Height::GENESIS { span.faint { "The genesis block needs no proof of work: it is valid by definition." } }
                        @else if header.target.is_met_by(&header.hash) { span.good { "The hash is not above the target: this proves the work." } }
                        @else { span.bad { "The hash is above the target." } }
                    }
                    dt { "Difficulty" } dd { (format!("{:.3}", header.difficulty)) ", bits " code { (header.bits) } }
                    dt { "Time" } dd { (parts::time(header.time)) }
                    dt { "Median time" } dd { (parts::utc(header.mediantime)) }
                    dt { "Previous" } dd { @if let Some(previous) = &header.previousblockhash { (parts::whole_block(previous)) } @else { "none: this is the genesis block" } }
                    dt { "Merkle root" } dd.hash { (header.merkleroot) }
                    dt { "Version" } dd { code { (header.version_hex) } }
                    dt { "Nonce" } dd { code { (header.nonce) } }
                    dt { "Work up to here" } dd { (parts::scaled(header.chainwork.to_f64())) "hashes" }
                    @if let Some(miner) = self.body.as_ref().and_then(|body| body.miner.as_ref()) {
                        dt { "Mined by" } dd { (parts::miner(miner)) " " span.faint { "(the name in the block, not proven)" } }
                    } @else if let Some(miner) = self.body.as_ref().and_then(|body| body.mined_by.as_ref()) {
                        dt { "Mined by" } dd { (parts::miner(miner)) " " span.faint { "(the owner of the reward)" } }
                    }
                    @if let Some(body) = &self.body {
                        dt { "Size" } dd { (parts::count(body.size, "byte")) }
                        dt { "Coinbase" } dd { (parts::amount(body.claimed)) @if let Some(fees) = body.fees { ", of which fees " (parts::amount(fees)) } }
                        @if !body.memo.is_empty() { dt { "Miner's memo" } dd { (body.memo.markup()) } }
                    }
                }
            }
        }
    }
    fn list(&self, body: &Body) -> Markup {
        let headings = html! {
            th.number { "No." } th { "Transaction" } th.number { "Inputs" } th.number { "Outputs" } th.number title="The outputs without the change, which may be a guess" { "Pays (TALLY)" }
            th.number { "Fee (notches)" } th.number { "Bytes" }
        };
        let rows = html! {
            @for row in &body.transactions {
                tr {
                    td.number { (row.position) }
                    td { (parts::transaction(&row.txid, self.elsewhere_in())) @if row.position == 0 { " " span.faint { "coinbase" } } @if let Some(parties) = &row.parties { " " span.faint { (parties) } } }
                    td.number { (row.inputs) }
                    td.number { (row.outputs) }
                    td.number { (row.paid) }
                    td.number { @if row.position == 0 { "–" } @else if let Some(fee) = row.fee { (parts::grouped(fee.to_notches())) } @else { "unknown" } }
                    td.number { (parts::grouped(row.size as u64)) }
                }
            }
        };
        html! {
            h2 { (parts::count(usize::try_from(self.header.n_tx).unwrap_or(0), "transaction")) }
            (parts::table(&headings, &rows))
            (body.paging.links(&format!("/block/{}?", self.header.hash)))
        }
    }
}
