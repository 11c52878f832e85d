//! Methods about addresses, for wallets.
//!
//! Confirmed coins and transactions come from the store, without the node's thread. Unconfirmed ones come from the
//! mempool. Both must belong to the same tip: if a block comes in between, the query is repeated.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;
use tally_node_core::chain::store::ChainStore;
use tally_node_core::mempool::{Entry, Mempool};
use tally_node_store::Store;
use tally_node_store::index::records::{HistoryRow, TransactionPlace, outpoint_key, outpoint_of};
use tally_node_store::read::query::View;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, HashParseError, LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{
    AddressHistory, AddressQuery, AddressSummary, AddressTransaction, AddressUtxo, AddressUtxos, AddressValidity,
};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;

use super::json_of;
use crate::rpc::{Context, QueryError, Result, store_error};

const MAX_ADDRESSES: usize = 1000;

/// Maximum number of coins or transactions in an answer. The last block may add some more.
const MAX_ROWS: usize = 100_000;

/// How often a query is repeated because a block came in between.
const MAX_ATTEMPTS: usize = 10;

pub(super) fn validateaddress(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text: String = arguments.required("address")?;
    json_of(&match Address::parse_for(&text, &context.params) {
        Ok(address) => {
            AddressValidity { isvalid: true, address: Some(address.to_string()), lock: Some(address.lock), error: None }
        }
        Err(error) => AddressValidity { isvalid: false, address: None, lock: None, error: Some(error.to_string()) },
    })
}

#[derive(Clone)]
struct Query {
    addresses: BTreeMap<LockHash, Address>,
    since: Option<BlockHash>,
    limit: usize,
    /// Whether the answer may be a part. Otherwise too many rows are an error.
    in_parts: bool,
    after: Option<String>,
}

impl Query {
    fn read(context: &Context, arguments: &Arguments) -> Result<Self> {
        let query: AddressQuery = arguments.required("query")?;
        if query.addresses.is_empty() || query.addresses.len() > MAX_ADDRESSES {
            return Err(RpcError::invalid_parameter(format!("addresses must have 1 to {MAX_ADDRESSES} addresses")));
        }
        let parse = |text: &String| {
            let address = Address::parse_for(text, &context.params);
            let address = address.map_err(|error| RpcError::not_found(error.to_string()))?;
            Ok((address.lock, address))
        };
        let addresses = query.addresses.iter().map(parse).collect::<Result<_>>()?;
        let limit = query.limit.unwrap_or(MAX_ROWS);
        if !(1..=MAX_ROWS).contains(&limit) {
            return Err(RpcError::invalid_parameter(format!("limit must be from 1 to {MAX_ROWS}")));
        }
        Ok(Self { addresses, since: query.since, limit, in_parts: query.limit.is_some(), after: query.after })
    }

    /// The mempool's transactions of the addresses, parents before children.
    fn unconfirmed(&self, mempool: &Mempool) -> Vec<Entry> {
        let entries = self.addresses.keys().flat_map(|lock| mempool.entries_by_lock(lock));
        let in_order: BTreeMap<u64, &Entry> = entries.map(|entry| (entry.sequence, entry)).collect();
        in_order.into_values().cloned().collect()
    }

    /// Where the next part begins, if there is one. An error if the client did not ask for parts.
    fn next(&self, next: Option<String>) -> Result<Option<String>, QueryError> {
        if next.is_some() && !self.in_parts { Err(QueryError::TooMany { max: self.limit }) } else { Ok(next) }
    }
}

/// The store and the mempool at the same tip, to which an answer belongs.
struct Moment<'a> {
    view: View<'a>,
    height: Height,
    tip: BlockHash,
    /// Only the transactions of the query's addresses.
    pool: Vec<Entry>,
}

impl<'a> Moment<'a> {
    /// `None` if the store has another tip by now.
    fn new(store: &'a Store, tip: Option<BlockHash>, pool: Vec<Entry>) -> Result<Option<Self>, QueryError> {
        let view = store.view();
        match tip {
            Some(tip) if view.tip() == Some(tip) => Ok(Some(Self { height: view.height()?, view, tip, pool })),
            _ => Ok(None),
        }
    }
}

async fn at_one_moment<R: Send + 'static>(
    context: &Context,
    query: Query,
    question: impl Fn(&Moment<'_>, &Query) -> Result<R, QueryError> + Copy + Send + 'static,
) -> Result<R> {
    let query = Arc::new(query);
    for _ in 0..MAX_ATTEMPTS {
        let store = context.store.clone();
        let asked = Arc::clone(&query);
        let (pool, tip) =
            context.node.call(move |core, _| (asked.unconfirmed(core.node.mempool()), store.tip())).await?;
        let tip = tip.map_err(store_error)?;

        let asked = Arc::clone(&query);
        let answer =
            context.read(move |store| Moment::new(store, tip, pool)?.map(|at| question(&at, &asked)).transpose());
        if let Some(answer) = answer.await?? {
            return Ok(answer);
        }
    }
    Err(blocks_come_too_fast())
}

fn blocks_come_too_fast() -> RpcError {
    RpcError::internal("new blocks come too fast to answer this; try again")
}

/// At most as many entries as were asked for, and whether there are more.
type Part<T> = (Vec<T>, bool);

pub(super) async fn getaddressutxos(context: &Context, arguments: &Arguments) -> Result<AddressUtxos> {
    let query = Query::read(context, arguments)?;
    let after = query.after.as_deref().map(CoinPlace::parse).transpose()?;
    at_one_moment(context, query, move |at, query| answer_coins(at, query, after)).await
}

/// The transactions of the chain, block by block, and then those of the mempool.
pub(super) async fn getaddresshistory(context: &Context, arguments: &Arguments) -> Result<AddressHistory> {
    let query = Query::read(context, arguments)?;
    let after = query.after.as_deref().map(HistoryPlace::parse).transpose()?;
    let history = at_one_moment(context, query, move |at, query| answer_history(at, query, after)).await?;
    Ok(AddressHistory { history_from: context.store.history_from(), ..history })
}

/// The end of a part: a whole block, or after the tip a transaction of the mempool.
#[derive(Clone, Copy)]
pub(super) struct HistoryPlace {
    block: BlockHash,
    waiting: Option<Txid>,
}

impl HistoryPlace {
    pub(super) fn parse(text: &str) -> Result<Self> {
        let odd = |error: HashParseError| RpcError::invalid_parameter(format!("after: {error}"));
        let (block, waiting) = text.split_once(':').map_or((text, None), |(block, txid)| (block, Some(txid)));
        let block = block.parse::<BlockHash>().map_err(odd)?;
        let waiting = waiting.map(str::parse::<Txid>).transpose().map_err(odd)?;
        Ok(Self { block, waiting })
    }

    fn to_text(self) -> String {
        match self.waiting {
            Some(txid) => format!("{}:{txid}", self.block),
            None => self.block.to_string(),
        }
    }
}

/// For each transaction, its effect on all addresses of the query together.
type Rows = BTreeMap<TransactionPlace, (HistoryRow, Vec<Address>)>;

fn answer_history(at: &Moment<'_>, query: &Query, after: Option<HistoryPlace>) -> Result<AddressHistory, QueryError> {
    let mut from = Height::GENESIS;
    for block in query.since.iter().chain(after.as_ref().map(|place| &place.block)) {
        let height = at.view.active_height(block)?.ok_or(QueryError::NotActive { hash: *block })?;
        from = from.max(height.next());
    }
    let (rows, end) = rows(&at.view, query, from, at.height)?;
    let mut transactions = confirmed_transactions(at, rows)?;
    let next = if end < at.height {
        at.view.active(end)?.map(|block| HistoryPlace { block, waiting: None })
    } else {
        let waiting = unconfirmed_transactions(at, query)?;
        let (part, has_more) = part_of(waiting, after, query.limit.saturating_sub(transactions.len()))?;
        let last = part.last().map(|last| last.txid).or(after.and_then(|place| place.waiting));
        transactions.extend(part);
        has_more.then_some(HistoryPlace { block: at.tip, waiting: last })
    };
    let next = query.next(next.map(HistoryPlace::to_text))?;
    Ok(AddressHistory { height: at.height, tip: at.tip, transactions, next, history_from: None })
}

/// The mempool transactions after the end of the last part.
fn part_of(
    mut waiting: Vec<AddressTransaction>,
    after: Option<HistoryPlace>,
    limit: usize,
) -> Result<Part<AddressTransaction>, QueryError> {
    if let Some(txid) = after.and_then(|place| place.waiting) {
        let last = waiting.iter().position(|entry| entry.txid == txid).ok_or(QueryError::NotWaiting { txid })?;
        waiting.drain(..=last);
    }
    let has_more = waiting.len() > limit;
    waiting.truncate(limit);
    Ok((waiting, has_more))
}

/// The rows of whole blocks, until there are enough, and the height up to which they are complete.
fn rows(view: &View<'_>, query: &Query, from: Height, tip: Height) -> Result<(Rows, Height), QueryError> {
    let (mut rows, mut end) = (Rows::new(), tip);
    for (lock, address) in &query.addresses {
        let (found, more) = view.history(lock, from..=end, query.limit)?;
        if found.is_empty() {
            continue;
        }
        if let Some((last, _)) = found.last().filter(|_| more) {
            end = last.height;
        }
        for (place, row) in found {
            let (sum, addresses) = rows
                .entry(place)
                .or_insert_with(|| (HistoryRow { received: Amount::ZERO, spent: Amount::ZERO, ..row }, Vec::new()));
            sum.received = add(sum.received, row.received);
            sum.spent = add(sum.spent, row.spent);
            addresses.push(address.clone());
        }

        // From the end, so that each address costs only the rows that it adds.
        let excess = rows.len().checked_sub(query.limit);
        let last = excess.and_then(|excess| rows.keys().nth_back(excess)).map(|place| place.height);
        if let Some(last) = last.filter(|last| rows.last_key_value().is_some_and(|(place, _)| place.height > *last)) {
            end = end.min(last);
        }
        rows.split_off(&TransactionPlace { height: end.next(), position: 0 });
    }
    Ok((rows, end))
}

fn confirmed_transactions(at: &Moment<'_>, rows: Rows) -> Result<Vec<AddressTransaction>, QueryError> {
    let mut transactions = Vec::with_capacity(rows.len());
    let mut block = (None, BlockHash::ZERO, 0);
    for (place, (row, addresses)) in rows {
        if block.0 != Some(place.height) {
            let hash = at.view.active(place.height)?.unwrap_or_default();
            block = (Some(place.height), hash, at.view.header(&hash)?.map_or(0, |record| record.header.time));
        }
        transactions.push(AddressTransaction {
            txid: row.txid,
            addresses,
            height: Some(place.height),
            block_hash: Some(block.1),
            time: block.2,
            received: row.received,
            spent: row.spent,
            fee: row.fee,
            confirmations: at.height.get().saturating_sub(place.height.get()) + 1,
        });
    }
    Ok(transactions)
}

fn unconfirmed_transactions(at: &Moment<'_>, query: &Query) -> Result<Vec<AddressTransaction>, QueryError> {
    // Outputs to the addresses, which later transactions may spend.
    let mut made: BTreeMap<OutPoint, Amount> = BTreeMap::new();
    let mut transactions = Vec::new();
    for entry in &at.pool {
        let mut touched: BTreeMap<LockHash, Address> = BTreeMap::new();
        let mut touches = |lock: &LockHash| {
            let address = query.addresses.get(lock);
            touched.extend(address.map(|address| (*lock, address.clone())));
            address.is_some()
        };
        let (mut received, mut spent) = (Amount::ZERO, Amount::ZERO);
        for (index, output) in (0u32..).zip(&entry.transaction.outputs) {
            if touches(&output.lock) {
                made.insert(OutPoint { txid: entry.txid, index }, output.value);
                received = add(received, output.value);
            }
        }
        for input in &entry.transaction.inputs {
            // An input shows the spending policy of its coin. The coin's lock is the hash of that policy.
            if touches(&input.witness.policy.hash()) {
                let value = match made.get(&input.outpoint) {
                    Some(value) => *value,
                    None => at.view.coin(&input.outpoint)?.map_or(Amount::ZERO, |coin| coin.output.value),
                };
                spent = add(spent, value);
            }
        }
        if !touched.is_empty() {
            transactions.push(AddressTransaction {
                txid: entry.txid,
                addresses: touched.into_values().collect(),
                height: None,
                block_hash: None,
                time: entry.time.as_seconds(),
                received,
                spent,
                fee: entry.fee,
                confirmations: 0,
            });
        }
    }
    Ok(transactions)
}

/// Sums of valid transactions are far below the limit of the type.
fn add(sum: Amount, value: Amount) -> Amount {
    sum.checked_add(value).unwrap_or(sum)
}

/// The end of a part: its last entry. Outputs of the mempool come before the coins of the chain.
#[derive(Clone, Copy)]
pub(super) enum CoinPlace {
    Waiting(OutPoint),
    Chain(LockHash, OutPoint),
}

impl CoinPlace {
    pub(super) fn parse(text: &str) -> Result<Self> {
        let place = |bytes: Vec<u8>| match bytes.split_first_chunk::<32>() {
            _ if bytes.len() == 36 => outpoint_of(&bytes).map(Self::Waiting),
            Some((lock, outpoint)) => Some(Self::Chain(LockHash::from_bytes(*lock), outpoint_of(outpoint)?)),
            None => None,
        };
        let place = hex::decode(text).ok().and_then(place);
        place.ok_or_else(|| {
            RpcError::invalid_parameter("after must be the value of `next` in the last answer".to_owned())
        })
    }

    fn of(utxo: &AddressUtxo) -> Self {
        match utxo.height {
            Some(_) => Self::Chain(utxo.address.lock, outpoint(utxo)),
            None => Self::Waiting(outpoint(utxo)),
        }
    }

    fn to_text(self) -> String {
        match self {
            Self::Waiting(outpoint) => hex::encode(outpoint_key(&outpoint)),
            Self::Chain(lock, outpoint) => hex::encode(lock.as_bytes()) + &hex::encode(outpoint_key(&outpoint)),
        }
    }
}

fn answer_coins(at: &Moment<'_>, query: &Query, after: Option<CoinPlace>) -> Result<AddressUtxos, QueryError> {
    // The mempool comes first. If a payment comes between two parts, its change may be missing once, but no spent coin
    // is shown as unspent.
    let ((mut waiting, mut has_more), after) = match after {
        Some(CoinPlace::Chain(lock, outpoint)) => ((Vec::new(), false), Some((lock, outpoint))),
        Some(CoinPlace::Waiting(last)) => (made_in(&at.pool, query, Some(last)), None),
        None => (made_in(&at.pool, query, None), None),
    };
    let mut utxos = Vec::new();
    if !has_more {
        (utxos, has_more) = confirmed_coins(&at.view, query, after, query.limit - waiting.len())?;
    }
    let last = utxos.last().or(waiting.last());
    let next = query.next(last.filter(|_| has_more).map(|last| CoinPlace::of(last).to_text()))?;
    utxos.append(&mut waiting);
    mark_spent(&mut utxos, &at.pool);
    Ok(AddressUtxos { height: at.height, tip: at.tip, utxos, next })
}

/// The coins of the chain after a place, lock by lock.
fn confirmed_coins(
    view: &View<'_>,
    query: &Query,
    after: Option<(LockHash, OutPoint)>,
    limit: usize,
) -> Result<Part<AddressUtxo>, QueryError> {
    let mut utxos = Vec::<AddressUtxo>::new();
    let first = after.map_or(LockHash::ZERO, |(lock, _)| lock);
    for (lock, address) in query.addresses.range(first..) {
        let after = after.filter(|(last, _)| last == lock).map(|(_, outpoint)| outpoint);
        let (coins, has_more) = view.unspent(lock, after.as_ref(), limit - utxos.len())?;
        utxos.extend(coins.into_iter().map(|(outpoint, coin)| confirmed_utxo(outpoint, address, &coin)));
        if has_more {
            return Ok((utxos, true));
        }
    }
    Ok((utxos, false))
}

fn confirmed_utxo(outpoint: OutPoint, address: &Address, coin: &Coin) -> AddressUtxo {
    AddressUtxo {
        height: Some(coin.height),
        coinbase: coin.coinbase,
        ..waiting_utxo(outpoint, address, coin.output.value)
    }
}

fn waiting_utxo(OutPoint { txid, index }: OutPoint, address: &Address, value: Amount) -> AddressUtxo {
    AddressUtxo { txid, index, address: address.clone(), value, height: None, coinbase: false, spent_by: None }
}

fn outpoint(utxo: &AddressUtxo) -> OutPoint {
    OutPoint { txid: utxo.txid, index: utxo.index }
}

/// The outputs of the mempool after a place, sorted by outpoint.
fn made_in(pool: &[Entry], query: &Query, after: Option<OutPoint>) -> Part<AddressUtxo> {
    let mut utxos = Vec::new();
    for entry in pool {
        for (index, output) in (0u32..).zip(&entry.transaction.outputs) {
            let outpoint = OutPoint { txid: entry.txid, index };
            if let Some(address) = query.addresses.get(&output.lock)
                && after.is_none_or(|after| outpoint > after)
            {
                utxos.push(waiting_utxo(outpoint, address, output.value));
            }
        }
    }
    utxos.sort_unstable_by_key(outpoint);
    let has_more = utxos.len() > query.limit;
    utxos.truncate(query.limit);
    (utxos, has_more)
}

fn mark_spent(utxos: &mut [AddressUtxo], pool: &[Entry]) {
    let places: BTreeMap<OutPoint, usize> = utxos.iter().map(outpoint).zip(0..).collect();
    for entry in pool {
        for input in &entry.transaction.inputs {
            if let Some(place) = places.get(&input.outpoint) {
                utxos[*place].spent_by = Some(entry.txid);
            }
        }
    }
}

/// The number of coins that a summary lists.
const NEWEST_COINS: usize = 20;

pub(super) async fn getaddresssummary(context: &Context, arguments: &Arguments) -> Result<Value> {
    json_of(&summarize(context, Query::read(context, arguments)?.addresses).await?)
}

/// The balance of these addresses together, with the mempool.
pub(crate) async fn summarize(context: &Context, addresses: BTreeMap<LockHash, Address>) -> Result<AddressSummary> {
    let query = Query { addresses, since: None, limit: usize::MAX, in_parts: false, after: None };
    let maturity = context.params.coinbase_maturity;

    // The store may need several views for a long history, so the confirmed coins cannot be read within one moment.
    for _ in 0..MAX_ATTEMPTS {
        let draft = at_one_moment(context, query.clone(), SummaryDraft::of_mempool).await?;
        if let Some(summary) = context.read(move |store| draft.add_confirmed(store, maturity)).await?? {
            return Ok(summary);
        }
    }
    Err(blocks_come_too_fast())
}

/// A summary without the confirmed coins.
struct SummaryDraft {
    summary: AddressSummary,
    tip: BlockHash,
    /// The confirmed coins that the mempool spends.
    spent: BTreeMap<LockHash, BTreeMap<OutPoint, Amount>>,
}

impl SummaryDraft {
    fn of_mempool(at: &Moment<'_>, query: &Query) -> Result<Self, QueryError> {
        let (mut newest, _) = made_in(&at.pool, query, None);
        let paid: BTreeSet<LockHash> = newest.iter().map(|coin| coin.address.lock).collect();
        mark_spent(&mut newest, &at.pool);
        newest.retain(|coin| coin.spent_by.is_none());

        let mut used = Vec::new();
        for (lock, address) in &query.addresses {
            // The coins of a snapshot have no history.
            if paid.contains(lock)
                || !at.view.unspent(lock, None, 1)?.0.is_empty()
                || !at.view.history_before(lock, None, 1)?.is_empty()
            {
                used.push(address.clone());
            }
        }

        let mut spent: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for input in at.pool.iter().flat_map(|entry| &entry.transaction.inputs) {
            if let Some(coin) = at.view.coin(&input.outpoint)? {
                spent.entry(coin.output.lock).or_default().insert(input.outpoint, coin.output.value);
            }
        }

        let unconfirmed = newest.iter().map(|coin| coin.value).fold(Amount::ZERO, add);
        let summary = AddressSummary {
            height: at.height,
            balance: unconfirmed,
            is_whole_balance: true,
            unconfirmed,
            immature: Amount::ZERO,
            coin_count: newest.len(),
            is_whole_count: true,
            newest,
            used,
        };
        Ok(Self { summary, tip: at.tip, spent })
    }

    /// `None` if the store has another tip by now.
    fn add_confirmed(mut self, store: &Store, maturity: u32) -> Result<Option<AddressSummary>, QueryError> {
        let mut summary = self.summary;
        for address in &summary.used {
            let spent = self.spent.remove(&address.lock).unwrap_or_default();
            let spent_value = spent.values().copied().fold(Amount::ZERO, add);
            let holdings = store.holdings(&address.lock, NEWEST_COINS + spent.len(), maturity)?;

            summary.balance = add(summary.balance, holdings.balance.checked_sub(spent_value).unwrap_or_default());
            summary.is_whole_balance &= holdings.is_whole_balance;
            summary.immature = add(summary.immature, holdings.immature);
            summary.coin_count += holdings.coin_count.saturating_sub(spent.len());
            summary.is_whole_count &= holdings.is_whole_count;

            let unspent = holdings.newest.into_iter().filter(|(outpoint, _)| !spent.contains_key(outpoint));
            summary.newest.extend(unspent.map(|(outpoint, coin)| confirmed_utxo(outpoint, address, &coin)));
        }

        summary.newest.sort_by_key(|coin| (coin.height.map(Reverse), outpoint(coin)));
        summary.newest.truncate(NEWEST_COINS);
        Ok((store.view().tip() == Some(self.tip)).then_some(summary))
    }
}
