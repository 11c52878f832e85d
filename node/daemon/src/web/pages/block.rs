//! `/block/{hash or height}`: how a block is made, from its transactions to its hash.

mod header;
mod tree;

use std::sync::Arc;

use maud::{Markup, html};
use serde::{Serialize, Serializer};
use tally_node_core::chain::Chain;
use tally_node_core::chain::store::{BlockStatus, BlockUndo};
use tally_node_store::index::records::fee;
use tally_present::flow::CoinState;
use tally_present::human::large_number;
use tally_present::miner_name::MinerName;
use tally_present::owners::Owners;
use tally_present::status::BranchStatus;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::chain::HeaderInfo;

use super::{App, Asked, branch};
use crate::machine::task::blocking;
use crate::rpc::Context;
use crate::rpc::methods::chain::{body, header_info, undo};
use crate::rpc::methods::forks::payments::{Followed, follow};
use crate::rpc::methods::status::StatusSearch;
use crate::rpc::methods::summaries::BlockId;
use crate::web::colours::Palette;
use crate::web::parts::{self, Failure, MAX_TILES, Memo, Page, Paging, Piece, Pieces, Result};
use header::Attempt;
use tree::{Span, Tree};

const TRANSACTIONS: usize = 50;

/// Maximum number of links to other blocks of the same height.
const MAX_RIVALS: usize = 10;

#[derive(Serialize)]
pub(super) struct BlockPage {
    #[serde(flatten)]
    header: HeaderInfo,
    #[serde(rename = "fate", serialize_with = "serialize_fate")]
    status: BranchStatus,
    /// The 80 bytes.
    header_hex: String,
    /// The header's hash with its nonce, and with the nonces before and after. The genesis block has none.
    nonces: Option<[Attempt; 3]>,
    /// The other blocks of this height, the active one first.
    same_height: Vec<Rival>,
    #[serde(skip)]
    raw: Header,
    /// What has become of the payments of a block outside the active chain.
    #[serde(skip)]
    followed: Option<Followed>,
    #[serde(skip)]
    was_active: bool,
    /// Whether the block was deleted, or never stored.
    #[serde(skip)]
    is_pruned: bool,
    /// `None` if only the header is stored.
    body: Option<Body>,
}

#[derive(Serialize)]
struct Rival {
    hash: BlockHash,
    active: bool,
}

fn serialize_fate<S: Serializer>(status: &BranchStatus, serializer: S) -> std::result::Result<S::Ok, S::Error> {
    serializer.serialize_str(match status {
        BranchStatus::Active => "active",
        BranchStatus::Downloading | BranchStatus::NotConnected => "pending",
        BranchStatus::LessWork | BranchStatus::EqualWork => "stale",
        BranchStatus::Invalid => "invalid",
    })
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
    merkle_tree: Tree,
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

/// The block that a path names. An open page stays with the block that it has `shown`, even if another one takes its
/// height: the reader is to see it drop.
pub(super) async fn find(context: &Context, id: &str, shown: Option<BlockHash>) -> Result<BlockId> {
    let Some(height) = parts::height(id) else {
        let hash: BlockHash =
            id.parse().map_err(|_| Failure::bad("Give the height of a block or its hash: 64 hexadecimal digits."))?;
        let height = context.ask(move |chain| chain.index().entry(&hash).map(|entry| entry.height)).await?;
        return Ok(BlockId { height: height.ok_or_else(|| unknown(hash))?, hash });
    };

    let hash = context.ask(move |chain| {
        let shown = shown.filter(|shown| chain.index().entry(shown).is_some_and(|entry| entry.height == height));
        shown.or_else(|| chain.block_at(height))
    });
    let hash = hash.await?.ok_or_else(|| Failure::unknown(format!("The chain has no block {height} yet.")))?;
    Ok(BlockId { height, hash })
}

fn unknown(hash: BlockHash) -> Failure {
    Failure::unknown(format!("This node knows no block {hash}."))
}

pub(super) async fn read(app: &App, id: BlockId, asked: &Asked) -> Result<BlockPage> {
    let context = &app.context;
    let BlockId { height, hash } = id;
    let mut page = context.ask(move |chain| about(chain, &hash)).await?.ok_or_else(|| unknown(hash))?;

    page.is_pruned = height < context.store.blocks_from();
    if let Some(block) = body(context, hash).await? {
        page.header.n_tx = block.transactions.len() as u64;
        // A block that was never connected has no undo data, and a block without payments needs none.
        let undo = undo(context, hash).await?;
        let paging = Paging::of(asked.page, block.transactions.len(), TRANSACTIONS)?;
        let owners = app.owners().await?;

        if page.status != BranchStatus::Active {
            let mut followed = follow(context, &mut StatusSearch::new(context), &[id]).await?;
            followed.listed.iter_mut().for_each(|listed| listed.learn_names(&owners));
            page.followed = Some(followed);
        }
        page.body = Some(blocking(move || Body::of(&block, height, undo.as_ref(), paging, &owners)).await?);
    }
    Ok(page)
}

/// The page as far as the chain knows it, without the store.
fn about(chain: &Chain, hash: &BlockHash) -> Option<BlockPage> {
    let header = header_info(chain, hash)?;
    let raw = *chain.header(hash)?;

    let active = chain.block_at(header.height).map(|hash| Rival { hash, active: true });
    let inactive = branch::inactive_at(chain, header.height).into_iter().map(|hash| Rival { hash, active: false });
    let rivals = active.into_iter().chain(inactive).filter(|rival| rival.hash != *hash);

    Some(BlockPage {
        header_hex: hex::encode(raw.to_bytes()),
        nonces: (header.height > Height::GENESIS).then(|| header::attempts(&raw, &header.target)),
        same_height: rivals.take(MAX_RIVALS).collect(),
        header,
        status: chain.branch_status(hash)?,
        raw,
        followed: None,
        was_active: chain.index().entry(hash)?.status == BlockStatus::Connected,
        is_pruned: false,
        body: None,
    })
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
            merkle_tree: Tree::of(&block.wtxids()),
        }
    }

    /// The fees are not new money. They are unknown in a block that was never connected.
    fn describe_reward(&self) -> String {
        let fees = self.fees.filter(|fees| *fees > Amount::ZERO);
        match fees.zip(fees.and_then(|fees| self.claimed.checked_sub(fees))) {
            Some((fees, new)) => format!("{} new + {} fees", new.short(), fees.short()),
            None => format!("{} TALLY", self.claimed.short()),
        }
    }
}

impl Page for BlockPage {
    fn title(&self) -> String {
        let height = self.header.height;
        match usize::try_from(self.header.n_tx).unwrap_or(0).checked_sub(1) {
            _ if height == Height::GENESIS => "Block 0 is the genesis block".to_owned(),
            None => format!("Block {height}"),
            Some(0) => format!("Block {height} has no payments"),
            Some(payments) => format!("Block {height} has {}", parts::count(payments, "payment")),
        }
    }

    fn block(&self) -> Option<BlockHash> {
        Some(self.header.hash)
    }

    fn content(&self) -> Markup {
        html! {
            (self.introduction())
            div.steps {
                (self.tree_step())
                h2 { "2. Its header " span { "has the root and the previous hash: 80 bytes, numbers last byte first. Elsewhere, such hashes are shown with their bytes reversed" } }
                (header::fields(&self.raw, self.header.height))
                (self.work_step())
            }
            h2 { "Details" }
            (self.details())
            @if let Some(body) = &self.body { (self.list(body)) }
        }
    }
}

impl BlockPage {
    /// The block's hash, which links to its transactions need if it is not in the active chain.
    fn elsewhere_in(&self) -> Option<&BlockHash> {
        (self.status != BranchStatus::Active).then_some(&self.header.hash)
    }

    fn introduction(&self) -> Markup {
        let header = &self.header;
        let confirmations = usize::try_from(header.confirmations).unwrap_or(0);
        let miner = self.body.as_ref().and_then(|body| body.mined_by.as_ref());

        html! {
            p.lead {
                @match self.status {
                    BranchStatus::Active => { span.good { (self.status.describe_block()) } ", with " (parts::count(confirmations, "confirmation")) "." }
                    BranchStatus::Invalid => { span.bad { (self.status.describe_block()) "." } }
                    BranchStatus::LessWork if self.was_active => { span.warn { "Dropped in a reorg. " (self.status.describe_block()) "." } }
                    _ => { span.warn { (self.status.describe_block()) "." } }
                }
                @if let Some(miner) = miner { " Mined by " bdi { (miner) } "." }
                @if let Some(previous) = &header.previousblockhash { " " a.step href={ "/block/" (previous) } rel="prev" { "← Previous block" } }
                @if let Some(next) = &header.nextblockhash { " " a.step href={ "/block/" (next) } rel="next" { "Next block →" } }
            }
            @if !self.same_height.is_empty() || self.status != BranchStatus::Active {
                p.lead {
                    @for (index, rival) in self.same_height.iter().enumerate() {
                        @if index == 0 { "Also at height " (header.height) ": " } @else { ", " }
                        (parts::block(&rival.hash))
                        @if rival.active { " (active)" }
                    }
                    " " a.step href="/forks" { "See the forks" }
                }
            }
            @if let Some(followed) = &self.followed {
                @for listed in &followed.listed { p.payment { (branch::payment(listed)) " is " (branch::verdict(&listed.fate)) "." } }
                @for remark in followed.unlisted.remarks() { p.faint { (remark) } }
            }
        }
    }

    fn tree_step(&self) -> Markup {
        let Some(body) = &self.body else {
            let reason = match self.is_pruned {
                true => "Only the header of this block is stored: the node is pruned, or began with a snapshot.",
                false => "Only the header of this block has been downloaded.",
            };
            return html! { h2 { "1. Its transactions " span { "are not on this node" } } p.warn { (reason) } };
        };

        let labels = Vec::from_iter(body.merkle_tree.spans().map(|span| self.label(body, &span)));
        html! {
            h2 {
                @if self.header.n_tx == 1 {
                    "1. Its only transaction " span { "is hashed, and that hash is the Merkle root" }
                } @else {
                    "1. Its transactions "
                    span {
                        "are hashed with their signatures (wtxids), and then in pairs, until one hash is left"
                        @if !body.merkle_tree.is_whole() { "; these are the last pairs" }
                    }
                }
            }
            (body.merkle_tree.markup(&labels))
        }
    }

    /// Says what is below a hash in the first row of the tree.
    fn label(&self, body: &Body, span: &Span) -> Markup {
        // The transactions of a whole tree fit one page of the list.
        let Some(row) = body.transactions.get(span.first).filter(|_| body.merkle_tree.is_whole()) else {
            let page = span.first / TRANSACTIONS + 1;
            return html! {
                a href={ "/block/" (self.header.hash) "?page=" (page) "#transactions" } { (parts::count(span.count, "transaction")) }
                small { "from no. " (span.first) }
            };
        };

        let path = parts::transaction_path(&row.txid, self.elsewhere_in());
        html! {
            @if row.position > 0 {
                a href=(path) { (row.parties.as_deref().unwrap_or("a payment of")) " " (row.paid.short()) }
                @if let Some(fee) = row.fee { small { "fee " (fee.short()) } }
            } @else if self.header.height == Height::GENESIS {
                a href=(path) { "the first coins" }
                small { (body.claimed.short()) " TALLY" }
            } @else {
                a href=(path) { "reward" @if let Some(miner) = &body.mined_by { " for " bdi { (miner) } } }
                small { (body.describe_reward()) }
            }
        }
    }

    fn work_step(&self) -> Markup {
        html! {
            @if let Some(attempts) = &self.nonces {
                h2 { "3. Its proof of work " span { "is a search: the miner changes the nonce until the header’s hash (SHA-256, twice) is not above the target" } }
                (header::proof(attempts, &self.header.target))
                p {
                    "Change a payment, and the root, the header and its hash change too. The search begins again. "
                    "That also holds for all later blocks, because each header has the previous hash."
                }
            } @else {
                h2 { "3. Its hash " span { "is that of the header (SHA-256, twice)" } }
                div.panel.attempts { code { (self.header.hash) } }
                p { "The genesis block needs no proof of work: it is valid by definition." }
            }
        }
    }

    fn details(&self) -> Markup {
        let header = &self.header;
        html! {
            div.panel {
                dl {
                    dt { "Hash" } dd.hash { (header.hash) }
                    dt { "Previous" } dd { @if let Some(previous) = &header.previousblockhash { (parts::whole_block(previous)) } @else { "none: this is the genesis block" } }
                    dt { "Merkle root" } dd.hash { (header.merkleroot) }
                    dt { "Difficulty" } dd { (format!("{:.3}", header.difficulty)) ", bits " code { (header.bits) } }
                    dt { "Time" } dd { (parts::time(header.height, header.time, &header.hash)) }
                    dt { "Median time" } dd { (parts::utc(header.mediantime)) }
                    dt { "Version" } dd { code { (header.version_hex) } }
                    dt { "Work up to here" } dd { (large_number(header.chainwork.to_f64(), 1)) " hashes" }
                    @if let Some(body) = &self.body {
                        @if let Some(miner) = &body.mined_by {
                            dt { "Mined by" } dd {
                                (Palette::of([miner]).miner(miner)) " "
                                span.faint { @if body.miner.is_some() { "(the name in the block, not proven)" } @else { "(the owner of the reward)" } }
                            }
                        }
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
            h2 #transactions { (parts::count(usize::try_from(self.header.n_tx).unwrap_or(0), "transaction")) }
            @if self.status == BranchStatus::Active && !body.pieces.first.is_empty() { (parts::drawing(&body.pieces, CoinState::Unspent)) }
            (parts::table(&headings, &rows))
            (body.paging.links(&format!("/block/{}?", self.header.hash)))
        }
    }
}
