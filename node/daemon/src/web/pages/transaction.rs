//! `/tx/{txid}`: a transaction's coins, its bytes, and the spending policies of its inputs.

use maud::{Markup, html};
use serde::Serialize;
use tally_node_store::index::records::fee;
use tally_present::conflict::Outcome;
use tally_present::fate::{Place, Rival, SpendStatus, TransactionFate};
use tally_present::flow::{self, Role};
use tally_present::status::TransactionStatus;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, SigHash, Txid, Wtxid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::outbid::Outbid;

use super::story::Story;
use super::witness::{Facts, WitnessReport};
use super::{App, Asked, branch, bytes};
use crate::machine::task::blocking;
use crate::rpc::methods::{fate, fees};
use crate::web::parts::{self, Failure, Memo, Page, Paging, Result};

const ROWS: usize = 20;

#[derive(Serialize)]
pub(super) struct TransactionPage {
    txid: Txid,
    wtxid: Wtxid,
    version: u32,
    size: usize,
    coinbase: bool,
    status: TransactionStatus,
    place: Place,
    /// `None` for a coinbase, and if the spent coins are unknown.
    fee: Option<Amount>,
    fee_rate: Option<FeeRate>,
    /// The message that every signature signs, if the spent coins are known.
    sighash: Option<SigHash>,
    memo: Memo,
    /// For a coinbase: the height of the first block that may spend its outputs.
    spendable_from: Option<Height>,
    input_count: usize,
    output_count: usize,
    #[serde(flatten)]
    paging: Paging,
    inputs: Vec<InputRow>,
    outputs: Vec<OutputRow>,
    headline: String,
    lost_to: Option<RivalRow>,
    won_against: Option<RivalRow>,
    /// Set if higher fees keep the transaction out of the next block.
    #[serde(skip_serializing_if = "Option::is_none")]
    outbid: Option<Outbid>,
    /// The coins and the bytes.
    #[serde(skip)]
    pictures: Markup,
}

#[derive(Serialize)]
struct RivalRow {
    txid: Txid,
    outcome: Outcome,
}

impl RivalRow {
    fn of(rival: &Rival) -> RivalRow {
        RivalRow { txid: rival.txid, outcome: rival.outcome }
    }

    fn markup(&self, words: fn(Outcome) -> [&'static str; 2]) -> Markup {
        let [before, after] = words(self.outcome);
        html! { p.bad[self.outcome == Outcome::DoubleSpent] { (before) (parts::transaction(&self.txid, None)) (after) "." } }
    }
}

pub(super) async fn read(app: &App, txid: &str, asked: &Asked) -> Result<TransactionPage> {
    let context = &app.context;
    let txid: Txid = txid.parse().map_err(|_| Failure::bad("Give the id of a transaction: 64 hexadecimal digits."))?;
    let block = asked.block.as_deref().map(str::parse::<BlockHash>).transpose();
    let block = block.map_err(|_| Failure::bad("block must be the hash of a block: 64 hexadecimal digits."))?;
    let mut fate = fate::read(context, txid, block).await?;

    let transaction = &fate.transaction;
    let followed = asked.coin;
    let paging = Paging::of(asked.page, transaction.inputs.len().max(transaction.outputs.len()), ROWS)?;
    let listed = paging.rows(&transaction.outputs).map(|(index, _)| index);
    let wanted = fate.drawn_outputs(followed).0.into_iter().chain(listed).collect();
    fate.fates = fate::of_outputs(context, transaction, &fate.status, wanted).await?;

    let owners = app.owners().await?;
    fate.learn_owners(&owners);

    let outbid = match fate.status {
        TransactionStatus::Waiting => context.node.call(move |core, _| fees::outbid(core.node.mempool(), txid)).await?,
        _ => None,
    };

    // Checking signatures takes time, so it is done on another thread.
    let params = context.params.clone();
    let page = blocking(move || judge(&Story { fate: &fate, followed, owners: &owners, params: &params }, paging));
    Ok(TransactionPage { outbid, ..page.await? })
}

fn judge(story: &Story<'_>, paging: Paging) -> TransactionPage {
    let TransactionFate { ref transaction, place, ref fates, ref roles, .. } = *story.fate;
    let spent = story.fate.spent.as_deref();
    let params = story.params;

    let sighash = spent.map(|spent| {
        let spent: Vec<Output> = spent.iter().map(|coin| coin.output).collect();
        transaction.sighash(&params.genesis_hash(), &spent)
    });
    let (fee, size) = (spent.map(|spent| fee(transaction, spent)), transaction.encoded_size());
    let matures = transaction.is_coinbase() && place.height() > Height::GENESIS;
    let inputs = paging.rows(&transaction.inputs).map(|(index, input)| {
        let coin = spent.and_then(|spent| spent.get(index));
        let facts = coin.zip(sighash.as_ref()).map(|(coin, sighash)| Facts { coin, sighash, height: place.height() });
        InputRow {
            index,
            outpoint: input.outpoint,
            coin: coin.map(|coin| CoinRow {
                value: coin.output.value,
                address: address_of(&coin.output, params),
                height: coin.height,
                coinbase: coin.coinbase,
            }),
            witness: WitnessReport::of(index, &input.witness, facts),
        }
    });
    let outputs = paging.rows(&transaction.outputs).map(|(index, output)| OutputRow {
        index,
        value: output.value,
        address: address_of(output, params),
        role: roles[index],
        is_filter_commitment: flow::is_commitment(transaction, index),
        fate: fates.get(&index).copied().unwrap_or(SpendStatus::NoCoin),
    });
    TransactionPage {
        txid: transaction.txid(),
        wtxid: transaction.wtxid(),
        version: transaction.version,
        size,
        coinbase: transaction.is_coinbase(),
        status: story.fate.status.clone(),
        place,
        fee,
        fee_rate: fee.map(|fee| FeeRate::of(fee, size)),
        memo: Memo::of(transaction),
        spendable_from: matures.then(|| place.height().saturating_add(params.coinbase_maturity)),
        input_count: transaction.inputs.len(),
        output_count: transaction.outputs.len(),
        inputs: inputs.collect(),
        sighash,
        paging,
        outputs: outputs.collect(),
        headline: story.fate.headline(story.owners),
        lost_to: story.fate.lost_to.as_ref().map(RivalRow::of),
        won_against: story.fate.won_against.as_ref().map(RivalRow::of),
        outbid: None,
        pictures: html! { (story.markup()) (bytes::markup(transaction, paging.skipped())) },
    }
}

fn address_of(output: &Output, params: &Params) -> Address {
    Address::new(params.address_prefix.clone(), output.lock)
}

impl Page for TransactionPage {
    fn title(&self) -> String {
        self.headline.clone()
    }

    fn content(&self) -> Markup {
        html! {
            (self.describe_status())
            @if let Some(outbid) = &self.outbid { p { (outbid) " " a href="/mempool" { "See the queue" } "." } }
            @if let Some(loser) = &self.won_against { (loser.markup(Outcome::about_winner)) }
            (self.pictures)
            h2 { "Details" }
            div.panel {
                dl {
                    dt { "Id" } dd.hash { (self.txid) }
                    dt { "With witnesses" } dd.hash { (self.wtxid) }
                    dt { "Size" } dd { (parts::count(self.size, "byte")) }
                    @if let (Some(fee), Some(rate)) = (self.fee, self.fee_rate) {
                        dt { "Fee" } dd { (parts::amount(fee)) ", " (parts::rate(rate)) " notch/byte" }
                    }
                    @if let Some(height) = self.spendable_from { dt { "Spendable" } dd { "from height " (height) ", because a coinbase must mature first" } }
                    @if !self.memo.is_empty() { dt { "Memo" } dd { (self.memo.markup()) } }
                    @if let Some(sighash) = &self.sighash { dt { "Signed message" } dd { span.hash { (sighash) } br; span.faint { "All signatures sign this one message. It covers the network, the transaction, and the value and lock of every spent coin." } } }
                }
            }
            (self.paging.links(&self.path()))
            (self.input_list())
            (self.output_list())
            (self.paging.links(&self.path()))
        }
    }
}

impl TransactionPage {
    fn path(&self) -> String {
        match &self.place {
            Place::Stale { block, .. } => format!("/tx/{}?block={block}&", self.txid),
            _ => format!("/tx/{}?", self.txid),
        }
    }

    fn describe_status(&self) -> Markup {
        html! {
            @match &self.place {
                Place::Waiting { .. } => { p.warn { "Unconfirmed: this transaction is in the mempool, but not in a block yet." } }
                Place::Replaced { .. } => { @if let Some(winner) = &self.lost_to { (winner.markup(Outcome::about_loser)) } }
                Place::Confirmed { block, height, time, confirmations, .. } => {
                    p {
                        span.good { (parts::count(usize::try_from(*confirmations).unwrap_or(0), "confirmation")) }
                        ": in block " (parts::block_at(*height)) " (" (parts::block(block)) "), " (parts::confirmation_time(*height, *time))
                    }
                }
                Place::Stale { block, height, .. } => {
                    p { "This transaction is " (branch::verdict(&self.status)) "." }
                    p.faint { "This page shows its copy in block " (height) " (" (parts::block(block)) "), which is not in the active chain." }
                }
            }
        }
    }

    fn input_list(&self) -> Markup {
        html! {
            @if !self.coinbase { h2 #inputs { "Signatures and policies of " (parts::count(self.input_count, "input")) } }
            @for input in &self.inputs { (input.markup()) }
        }
    }

    fn output_list(&self) -> Markup {
        let headings = html! { th.number { "No." } th { "To" } th.number { "Value (TALLY)" } th { "Spent" } };
        let rows = html! { @for output in &self.outputs { (output.markup(&self.txid)) } };
        html! {
            h2 #outputs { "Addresses of " (parts::count(self.output_count, "output")) }
            @if !self.outputs.is_empty() { (parts::table(&headings, &rows)) }
        }
    }
}

#[derive(Serialize)]
pub(super) struct InputRow {
    index: usize,
    outpoint: OutPoint,
    /// `None` if the coin is unknown.
    coin: Option<CoinRow>,
    witness: WitnessReport,
}

#[derive(Serialize)]
struct CoinRow {
    value: Amount,
    address: Address,
    height: Height,
    coinbase: bool,
}

impl InputRow {
    pub(super) fn markup(&self) -> Markup {
        html! {
            section.panel.input {
                p {
                    strong { "Input " (self.index) } ": "
                    @match &self.coin {
                        Some(coin) => {
                            (parts::amount(coin.value)) " of " (parts::address(&coin.address))
                            ", a coin from height " (parts::block_at(coin.height))
                            @if coin.coinbase { " (coinbase)" }
                        }
                        None => { span.warn { "an unknown coin" } }
                    }
                }
                p.faint { "Coin " (parts::coin(&self.outpoint)) }
                p {
                    "The revealed spending policy"
                    @match self.witness.valid {
                        Some(true) => { ": " span.good { "satisfied" } }
                        Some(false) => { ": " span.bad { "not satisfied" } }
                        None => {}
                    }
                }
                (self.witness.markup())
            }
        }
    }
}

#[derive(Serialize)]
pub(super) struct OutputRow {
    index: usize,
    value: Amount,
    address: Address,
    role: Role,
    /// It pays nobody (BLK-07).
    is_filter_commitment: bool,
    #[serde(flatten)]
    fate: SpendStatus,
}

impl OutputRow {
    fn markup(&self, txid: &Txid) -> Markup {
        html! {
            tr {
                td.number { (self.index) }
                td {
                    @if self.is_filter_commitment { (flow::COMMITMENT_TEXT) }
                    @else { (parts::address(&self.address)) }
                }
                td.number { (self.value) }
                td {
                    @match &self.fate {
                        SpendStatus::Unspent => { span.good { "no" } }
                        SpendStatus::SpenderWaits { spent_by } => { "by " (parts::transaction(spent_by, None)) ", " span.warn { "unconfirmed" } }
                        SpendStatus::Spent { spent_by, spent_at } => { "by " (parts::transaction(spent_by, None)) ", height " (spent_at) }
                        SpendStatus::SpentSomewhere => { "yes, " a href={ "/spender/" (txid) "/" (self.index) } { "search where" } }
                        SpendStatus::NoCoin => { span.faint { "–" } }
                    }
                }
            }
        }
    }
}
