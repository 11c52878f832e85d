//! `/tx/{txid}`: a transaction's confirmations, its inputs with their spending policies, and its outputs.

use std::collections::BTreeMap;
use std::sync::Arc;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::{ChainStore, StoreError};
use tally_primitives::address::Address;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, LockHash, SigHash, Txid, Wtxid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::error::RpcError;

use super::witness::{Facts, WitnessReport};
use super::{App, Asked};
use crate::driver::Core;
use crate::machine::task::blocking;
use crate::rpc::Context;
use crate::rpc::methods::transactions::{Located, find, spent_coins};
use crate::store::Store;
use crate::store::records::{TransactionPlace, fee};
use crate::web::parts::{self, Failure, Memo, Page, Paging, Result};

const ROWS: usize = 20;

#[derive(Serialize)]
pub(super) struct TransactionPage {
    txid: Txid,
    wtxid: Wtxid,
    version: u32,
    size: usize,
    coinbase: bool,
    place: Status,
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
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub(super) enum Status {
    Waiting {
        /// The height of the next block.
        next: Height,
    },
    Confirmed {
        block: BlockHash,
        height: Height,
        time: u32,
        position: usize,
        confirmations: u32,
    },
    /// Replaced or double-spent: another transaction spends the same coins.
    Replaced {
        by: Txid,
        next: Height,
    },
    Stale {
        block: BlockHash,
        height: Height,
        position: usize,
    },
}

impl Status {
    /// The height at which its inputs are checked.
    fn height(self) -> Height {
        match self {
            Self::Waiting { next } | Self::Replaced { next, .. } => next,
            Self::Confirmed { height, .. } | Self::Stale { height, .. } => height,
        }
    }

    pub(super) fn confirmed(self) -> Option<TransactionPlace> {
        match self {
            Self::Confirmed { height, position, .. } => {
                Some(TransactionPlace { height, position: u32::try_from(position).ok()? })
            }
            _ => None,
        }
    }
}

pub(super) async fn read(app: &App, txid: &str, asked: &Asked) -> Result<TransactionPage> {
    let context = &app.context;
    let txid: Txid = txid.parse().map_err(|_| Failure::bad("Give the id of a transaction: 64 hexadecimal digits."))?;
    let block = asked.block.as_deref().map(str::parse::<BlockHash>).transpose();
    let block = block.map_err(|_| Failure::bad("block must be the hash of a block: 64 hexadecimal digits."))?;
    let (located, place) = match find(context, txid, block).await? {
        Some(located) => {
            let place = place_of(app, located.block).await?;
            (located, place)
        }
        None if block.is_some() => {
            return Err(Failure::unknown(format!("There is no transaction {txid} in that block.")));
        }
        None => replaced(app, txid).await?,
    };
    let spent = spent_coins(context, &located).await?;
    let transaction = located.transaction;
    let rows = transaction.inputs.len().max(transaction.outputs.len());
    let paging = Paging::of(asked.page, rows, ROWS)?;
    let outputs = read_outputs(context, &transaction, place, paging).await?;
    let params = context.params.clone();
    // Checking signatures takes time, so it is done on another thread.
    let page = blocking(move || judge(&transaction, spent.as_deref(), &params, place, paging, outputs));
    Ok(page.await?)
}

async fn place_of(app: &App, block: Option<(BlockHash, usize)>) -> Result<Status> {
    let place = app.context.ask(move |chain| {
        let Some((block, position)) = block else {
            return Some(Status::Waiting { next: chain.tip().height.next() });
        };
        let (height, time) = (chain.height_of(&block)?, chain.header(&block)?.time);
        Some(match chain.confirmations(&block) {
            Some(confirmations) => Status::Confirmed { block, height, time, position, confirmations },
            None => Status::Stale { block, height, position },
        })
    });
    place.await?.ok_or_else(|| Failure::unknown("This node does not know the transaction's block."))
}

async fn replaced(app: &App, txid: Txid) -> Result<(Located, Status)> {
    let found = find_replaced(&app.context, txid).await?;
    let missing = || Failure::unknown(format!("There is no transaction {txid} in the mempool or in the active chain."));
    let (transaction, by) = found.ok_or_else(missing)?;
    let next = app.context.ask(|chain| chain.tip().height.next()).await?;
    Ok((Located { transaction, block: None }, Status::Replaced { by, next }))
}

/// The payment with this id, if it left the mempool recently, and the transaction that spends its coins instead.
///
/// Replaced payments are not stored, but the node remembers for a while which transactions left its mempool. So people who
/// search for such a payment find the one that replaced it.
pub(super) async fn find_replaced(context: &Context, txid: Txid) -> Result<Option<(Transaction, Txid)>> {
    let remembered = context.node.call(move |core, _| {
        let mempool = core.node.mempool();
        let (_, transaction) = mempool.removed().find(|(_, transaction)| transaction.txid() == txid)?;
        let rival = transaction.inputs.iter().find_map(|input| mempool.spender(&input.outpoint));
        Some((Arc::clone(transaction), rival))
    });
    let Some((transaction, waiting)) = remembered.await? else {
        return Ok(None);
    };
    let by = match waiting {
        Some(by) => Some(by),
        None => confirmed_rival(context, &transaction).await?,
    };
    Ok(by.map(|by| (Transaction::clone(&transaction), by)))
}

fn judge(
    transaction: &Transaction,
    spent: Option<&[Coin]>,
    params: &Params,
    place: Status,
    paging: Paging,
    outputs: Vec<OutputRow>,
) -> TransactionPage {
    let spent = spent.filter(|spent| spent.len() == transaction.inputs.len() && !transaction.is_coinbase());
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
    TransactionPage {
        txid: transaction.txid(),
        wtxid: transaction.wtxid(),
        version: transaction.version,
        size,
        coinbase: transaction.is_coinbase(),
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
        outputs,
    }
}

fn address_of(output: &Output, params: &Params) -> Address {
    Address::new(params.address_prefix.clone(), output.lock)
}

impl Page for TransactionPage {
    fn title(&self) -> String {
        if self.coinbase { "Coinbase transaction".to_owned() } else { "Transaction".to_owned() }
    }

    fn content(&self) -> Markup {
        html! {
            (self.standing())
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
            Status::Stale { block, .. } => format!("/tx/{}?block={block}&", self.txid),
            _ => format!("/tx/{}?", self.txid),
        }
    }

    fn standing(&self) -> Markup {
        html! {
            @match &self.place {
                Status::Waiting { .. } => { p.warn { "Unconfirmed: this transaction is in the mempool, but not in a block yet." } }
                Status::Replaced { by, .. } => {
                    p.bad { "Replaced by " (parts::transaction(by, None)) ", which spends the same coins. Only one of the two can be confirmed." }
                }
                Status::Confirmed { block, height, time, confirmations, .. } => {
                    p {
                        span.good { (parts::count(usize::try_from(*confirmations).unwrap_or(0), "confirmation")) }
                        ": in block " (parts::block_at(*height)) " (" (parts::block(block)) "), " (parts::time(*time))
                    }
                }
                Status::Stale { block, height, .. } => {
                    p.bad { "In block " (height) " (" (parts::block(block)) "), which is not in the active chain. " a href={ "/tx/" (self.txid) } { "Look for it in the active chain" } }
                }
            }
        }
    }

    fn input_list(&self) -> Markup {
        html! {
            h2 { @if self.coinbase { "No inputs" } @else { (parts::count(self.input_count, "input")) } }
            @if self.coinbase { p { "A coinbase makes new coins (the subsidy) and collects the fees of the block." } }
            @for input in &self.inputs { (input.markup()) }
        }
    }

    fn output_list(&self) -> Markup {
        let headings = html! { th.number { "No." } th { "To" } th.number { "Value (TALLY)" } th { "Spent" } };
        let rows = html! { @for output in &self.outputs { (output.markup()) } };
        html! {
            h2 { (parts::count(self.output_count, "output")) }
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
                p.faint { "From output " (self.outpoint.index) " of " (parts::transaction(&self.outpoint.txid, None)) }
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
    /// It pays nobody (BLK-07).
    is_filter_commitment: bool,
    #[serde(flatten)]
    fate: SpendStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub(super) enum SpendStatus {
    Unspent,
    SpenderWaits {
        spent_by: Txid,
    },
    Spent {
        spent_by: Txid,
        spent_at: Height,
    },
    /// It is spent, but the search did not find the spender.
    SpentSomewhere,
    NoCoin,
}

impl OutputRow {
    pub(super) fn markup(&self) -> Markup {
        html! {
            tr {
                td.number { (self.index) }
                td {
                    @if self.is_filter_commitment { "commits to the filters of the blocks below" }
                    @else { (parts::address(&self.address)) }
                }
                td.number { (self.value) }
                td {
                    @match &self.fate {
                        SpendStatus::Unspent => { span.good { "no" } }
                        SpendStatus::SpenderWaits { spent_by } => { "by " (parts::transaction(spent_by, None)) ", " span.warn { "unconfirmed" } }
                        SpendStatus::Spent { spent_by, spent_at } => { "by " (parts::transaction(spent_by, None)) ", height " (spent_at) }
                        SpendStatus::SpentSomewhere => { "yes, " span.faint { "by an unknown transaction" } }
                        SpendStatus::NoCoin => { span.faint { "–" } }
                    }
                }
            }
        }
    }
}

async fn read_outputs(
    context: &Context,
    transaction: &Transaction,
    place: Status,
    paging: Paging,
) -> Result<Vec<OutputRow>> {
    let txid = transaction.txid();
    let listed: Vec<_> = paging.rows(&transaction.outputs).map(|(index, output)| (index, *output)).collect();
    let outpoint = |index: usize| OutPoint { txid, index: u32::try_from(index).unwrap_or(u32::MAX) };
    let outpoints: Vec<_> = listed.iter().map(|(index, _)| outpoint(*index)).collect();
    let mut fates = if matches!(place, Status::Stale { .. } | Status::Replaced { .. }) {
        vec![SpendStatus::NoCoin; listed.len()]
    } else {
        let waiting = matches!(place, Status::Waiting { .. });
        let fates = context.node.call(move |core, _| {
            outpoints.iter().map(|outpoint| fate(core, outpoint, waiting)).collect::<Result<Vec<_>, _>>()
        });
        fates.await?.map_err(|error| RpcError::internal(error.to_string()))?
    };
    if let Some(place) = place.confirmed().filter(|_| fates.contains(&SpendStatus::SpentSomewhere)) {
        let wanted: Vec<_> = listed.iter().map(|(index, output)| (outpoint(*index), output.lock)).collect();
        fates = context
            .read(move |store| {
                let mut search = Search { store, left: ALL_CANDIDATES, seen: BTreeMap::new() };
                for ((outpoint, lock), fate) in wanted.iter().zip(&mut fates) {
                    if *fate == SpendStatus::SpentSomewhere {
                        *fate = search.spender(outpoint, lock, place)?;
                    }
                }
                Ok::<_, StoreError>(fates)
            })
            .await??;
    }
    let rows = listed.iter().zip(fates).map(|((index, output), fate)| {
        let is_filter_commitment = transaction.is_coinbase() && FilterCommitment::of_output(output).is_some();
        OutputRow {
            index: *index,
            value: output.value,
            address: address_of(output, &context.params),
            is_filter_commitment,
            fate: if is_filter_commitment { SpendStatus::NoCoin } else { fate },
        }
    });
    Ok(rows.collect())
}

fn fate(core: &Core, outpoint: &OutPoint, waiting: bool) -> Result<SpendStatus, ChainError> {
    if let Some(spent_by) = core.node.mempool().spender(outpoint) {
        return Ok(SpendStatus::SpenderWaits { spent_by });
    }
    let exists = waiting || core.node.chain().coin(outpoint)?.is_some();
    Ok(if exists { SpendStatus::Unspent } else { SpendStatus::SpentSomewhere })
}

/// The confirmed transaction that spent the same coin as this one: the winner of a double spend.
pub(super) async fn confirmed_rival(context: &Context, transaction: &Transaction) -> Result<Option<Txid>> {
    let wanted: Vec<_> = transaction
        .inputs
        .iter()
        .map(|input| (input.outpoint, input.witness.policy.hash()))
        .take(INPUTS_SEARCHED)
        .collect();
    let found = context.read(move |store| {
        let mut search = Search { store, left: ALL_CANDIDATES, seen: BTreeMap::new() };
        for (outpoint, lock) in &wanted {
            let made = store.view().transaction(&outpoint.txid)?;
            if let Some(made) = made
                && let SpendStatus::Spent { spent_by, .. } = search.spender(outpoint, lock, made)?
            {
                return Ok(Some(spent_by));
            }
        }
        Ok::<_, StoreError>(None)
    });
    Ok(found.await??)
}

/// Maximum number of history rows in the search for a spender.
const ROWS_READ: usize = 2000;

/// Maximum number of transactions in the search for one output's spender.
const CANDIDATES: usize = 25;

/// Maximum number of transactions in the search for all outputs of a page.
const ALL_CANDIDATES: usize = 60;

/// Number of inputs for which a double spend is searched.
const INPUTS_SEARCHED: usize = 20;

/// Searches the transactions that spent outputs.
///
/// The store has no index from a coin to its spender. But the spender is also in the history of the coin's lock. So this
/// searches the next transactions there that spent something, up to a limit. If the limit is reached, the page says that the
/// spender is unknown.
struct Search<'a> {
    store: &'a Store,
    left: usize,
    seen: BTreeMap<TransactionPlace, Vec<OutPoint>>,
}

impl Search<'_> {
    fn spender(
        &mut self,
        outpoint: &OutPoint,
        lock: &LockHash,
        made: TransactionPlace,
    ) -> Result<SpendStatus, StoreError> {
        let next = TransactionPlace { height: made.height, position: made.position.saturating_add(1) };
        let candidates = self.store.view().spending_from(lock, next, CANDIDATES, ROWS_READ)?;
        for (place, row) in candidates {
            if !self.seen.contains_key(&place) {
                if self.left == 0 {
                    break;
                }
                self.left -= 1;
                let spends = self.inputs_at(place)?;
                self.seen.insert(place, spends);
            }
            if self.seen.get(&place).is_some_and(|spends| spends.contains(outpoint)) {
                return Ok(SpendStatus::Spent { spent_by: row.txid, spent_at: place.height });
            }
        }
        Ok(SpendStatus::SpentSomewhere)
    }

    fn inputs_at(&self, place: TransactionPlace) -> Result<Vec<OutPoint>, StoreError> {
        let hash = self.store.view().active(place.height)?;
        let block = hash.map(|hash| self.store.block(&hash)).transpose()?.flatten();
        let position = usize::try_from(place.position).unwrap_or(usize::MAX);
        let transaction = block.as_ref().and_then(|block| block.transactions.get(position));
        Ok(transaction.map(|found| found.inputs.iter().map(|input| input.outpoint).collect()).unwrap_or_default())
    }
}
