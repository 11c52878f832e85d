//! `/address/{address}`: the balance, the history and the coins of an address.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::store::StoreError;
use tally_node_core::mempool::Entry;
use tally_node_store::index::records::TransactionPlace;
use tally_node_store::read::holdings::Holdings;
use tally_node_store::read::query::View;
use tally_present::names::Name;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height};

use super::person::{self, PersonsWallet};
use super::{App, Asked};
use crate::web::parts::{self, Failure, Page, Paging, Result, sum};

/// The node's thread copies at most this many unconfirmed transactions for one page.
const MAX_COPIED: usize = 1000;

const COINS: usize = 20;

const HISTORY: usize = 25;

const MAX_WAITING: usize = 50;

#[derive(Serialize)]
pub(super) struct AddressPage {
    address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    wallet: Option<PersonsWallet>,
    lock: LockHash,
    height: Height,
    balance: Amount,
    /// Whether `balance` includes all coins.
    whole_balance: bool,
    /// The part of the balance that is in immature coinbases, which the next block cannot spend yet.
    immature: Amount,
    /// What unconfirmed transactions add and spend.
    pending_received: Amount,
    pending_spent: Amount,
    coin_count: usize,
    /// Whether `coin_count` includes all coins.
    all_coins: bool,
    #[serde(flatten)]
    paging: Paging,
    /// Newest first.
    coins: Vec<CoinRow>,
    /// The newest of `waiting_count`.
    waiting: Vec<HistoryRow>,
    waiting_count: usize,
    /// The node has no history below this block.
    #[serde(skip_serializing_if = "Option::is_none")]
    history_from: Option<Height>,
    /// Newest first.
    history: Vec<HistoryRow>,
    newest: bool,
    /// The `before` of the next page of the history.
    next: Option<String>,
}

#[derive(Serialize)]
struct CoinRow {
    outpoint: OutPoint,
    value: Amount,
    height: Height,
    coinbase: bool,
    spent_by: Option<Txid>,
}

#[derive(Serialize)]
struct HistoryRow {
    txid: Txid,
    /// The height of its block; `None` while it is unconfirmed.
    height: Option<Height>,
    /// The time of its block, or the time when it entered the mempool.
    time: u32,
    received: Amount,
    spent: Amount,
}

pub(super) async fn read(app: &App, text: &str, asked: &Asked) -> Result<AddressPage> {
    let context = &app.context;
    let address = Address::parse_for(text, &context.params)
        .map_err(|error| Failure::bad(format!("This is not an address of this network: {error}")))?;
    let before = asked.before.as_deref().map(place_of).transpose()?;
    let lock = address.lock;
    let page = asked.page;
    let maturity = context.params.coinbase_maturity;

    let own = context
        .node
        .call(move |core, _| core.node.mempool().entries_by_lock(&lock).take(MAX_COPIED).cloned().collect::<Vec<_>>());
    let own = own.await?;
    let picture = if own.len() == MAX_COPIED { Some(app.pool.picture().await?) } else { None };

    let read = context.read(move |store| {
        let holdings = store.holdings(&lock, coins_needed(page), maturity)?;
        let unconfirmed = picture.as_ref().map_or(&own, |picture| &picture.waiting);
        Reading { view: &store.view(), unconfirmed, holdings }.page(address, before, page)
    });
    let page = read.await??;

    let owners = app.owners().await?;
    let name = owners.of(&page.lock).cloned();
    let is_first_page = asked.before.is_none() && asked.page.is_none();
    let wallet = if is_first_page { person::read(app, &page.address, owners).await? } else { None };
    Ok(AddressPage { name, wallet, history_from: app.context.store.history_from(), ..page })
}

/// The coins up to the end of a page, and one that shows whether the list goes on.
fn coins_needed(page: Option<usize>) -> usize {
    page.unwrap_or(1).saturating_mul(COINS).saturating_add(1)
}

/// Parses a place in the links between pages.
pub(super) fn place_of(text: &str) -> Result<TransactionPlace> {
    let parse = || {
        let (height, position) = text.split_once('-')?;
        Some(TransactionPlace { height: Height::new(height.parse().ok()?), position: position.parse().ok()? })
    };
    parse().ok_or_else(|| Failure::bad("before and after must be a place in the chain: HEIGHT-POSITION."))
}

struct Reading<'a> {
    view: &'a View<'a>,
    /// At least the mempool's transactions of the address.
    unconfirmed: &'a [Entry],
    holdings: Holdings,
}

impl Reading<'_> {
    fn page(&self, address: Address, before: Option<TransactionPlace>, page: Option<usize>) -> Result<AddressPage> {
        let lock = address.lock;
        let holdings = &self.holdings;
        let pending = self.pending(&lock)?;

        let mut rows = self.view.history_before(&lock, before, HISTORY + 1)?;
        let next = (rows.len() > HISTORY).then(|| rows.get(HISTORY - 1)).flatten();
        let next = next.map(|(place, _)| format!("{}-{}", place.height, place.position));
        rows.truncate(HISTORY);
        let history = rows.into_iter().map(|(place, row)| {
            let time = self.time(place.height)?;
            Ok(HistoryRow {
                txid: row.txid,
                height: Some(place.height),
                time,
                received: row.received,
                spent: row.spent,
            })
        });

        let found = holdings.newest.len();
        let listed = if found < coins_needed(page) { found } else { holdings.coin_count };
        let paging = Paging::of(page, listed, COINS)?;
        let coin_row = |(_, (outpoint, coin)): (usize, &(OutPoint, Coin))| CoinRow {
            outpoint: *outpoint,
            value: coin.output.value,
            height: coin.height,
            coinbase: coin.coinbase,
            spent_by: pending.spenders.get(outpoint).copied(),
        };
        Ok(AddressPage {
            name: None,
            wallet: None,
            lock,
            height: holdings.height,
            balance: holdings.balance,
            whole_balance: holdings.is_whole_balance,
            immature: holdings.immature,
            pending_received: pending.received,
            pending_spent: pending.spent,
            coin_count: holdings.coin_count,
            all_coins: holdings.is_whole_count,
            paging,
            coins: paging.rows(&holdings.newest).map(coin_row).collect(),
            waiting_count: pending.rows.len(),
            waiting: pending.rows.into_iter().take(MAX_WAITING).collect(),
            history_from: None,
            history: history.collect::<Result<_, StoreError>>()?,
            newest: before.is_none(),
            next,
            address,
        })
    }

    fn time(&self, height: Height) -> Result<u32, StoreError> {
        let hash = self.view.active(height)?;
        let record = hash.map(|hash| self.view.header(&hash)).transpose()?.flatten();
        Ok(record.map_or(0, |record| record.header.time))
    }

    /// The values of the lock's coins that unconfirmed transactions make or spend.
    fn pending_coins(&self, lock: &LockHash) -> Result<BTreeMap<OutPoint, Amount>, StoreError> {
        let mut own = BTreeMap::new();
        for entry in self.unconfirmed {
            for input in entry.transaction.inputs.iter().filter(|input| input.witness.policy.hash() == *lock) {
                own.extend(self.view.coin(&input.outpoint)?.map(|coin| (input.outpoint, coin.output.value)));
            }
            for (index, output) in (0u32..).zip(&entry.transaction.outputs).filter(|(_, output)| output.lock == *lock) {
                own.insert(OutPoint { txid: entry.txid, index }, output.value);
            }
        }
        Ok(own)
    }

    fn pending(&self, lock: &LockHash) -> Result<Pending, StoreError> {
        let own = self.pending_coins(lock)?;
        let mut pending = Pending::default();
        for entry in self.unconfirmed {
            let (received, spent) = effect(entry, lock, &own);
            // The copy of the mempool may be older than the chain, so a transaction in it may already be confirmed.
            let touches = received > Amount::ZERO || spent > Amount::ZERO;
            if !touches || self.view.transaction(&entry.txid)?.is_some() {
                continue;
            }
            pending.received = sum([pending.received, received]);
            pending.spent = sum([pending.spent, spent]);
            let spends = entry.transaction.inputs.iter().map(|input| input.outpoint);
            pending
                .spenders
                .extend(spends.filter(|outpoint| own.contains_key(outpoint)).map(|outpoint| (outpoint, entry.txid)));
            pending.rows.push(HistoryRow {
                txid: entry.txid,
                height: None,
                time: entry.time.as_seconds(),
                received,
                spent,
            });
        }
        pending.rows.sort_unstable_by_key(|row| (std::cmp::Reverse(row.time), row.txid));
        Ok(pending)
    }
}

#[derive(Default)]
struct Pending {
    received: Amount,
    spent: Amount,
    spenders: BTreeMap<OutPoint, Txid>,
    rows: Vec<HistoryRow>,
}

fn effect(entry: &Entry, lock: &LockHash, own: &BTreeMap<OutPoint, Amount>) -> (Amount, Amount) {
    let outputs = entry.transaction.outputs.iter().filter(|output| output.lock == *lock).map(|output| output.value);
    let inputs = entry.transaction.inputs.iter().filter_map(|input| own.get(&input.outpoint)).copied();
    (sum(outputs), sum(inputs))
}

impl Page for AddressPage {
    fn title(&self) -> String {
        match &self.name {
            Some(name) if self.wallet.is_some() => format!("The wallet of {name}"),
            Some(name) => format!("An address of {name}"),
            None => "Address".to_owned(),
        }
    }

    fn content(&self) -> Markup {
        html! {
            @if let Some(wallet) = &self.wallet {
                (wallet.markup())
                h2 { "Its published address" }
                p.faint { "The rest of this page is about this one address. The wallet keeps its change at other addresses." }
            }
            div.panel {
                dl {
                    dt { "Address" } dd.hash { (self.address) }
                    dt { "Lock" } dd.hash { (self.lock) }
                    dt { @if self.wallet.is_some() { "At this address" } @else { "Balance" } } dd {
                        @if !self.whole_balance { span.warn { "at least " } }
                        strong { (parts::amount(self.balance)) } " in "
                        @if !self.all_coins { "more than " }
                        (parts::count(self.coin_count, "coin"))
                    }
                    @if self.immature > Amount::ZERO { dt { "Immature" } dd { (parts::amount(self.immature)) " of the balance is from new coinbases and cannot be spent yet" } }
                    @if !self.waiting.is_empty() { dt { "Unconfirmed" } dd { "+" (parts::amount(self.pending_received)) ", −" (parts::amount(self.pending_spent)) } }
                }
            }
            @if self.newest && !self.waiting.is_empty() {
                h2 { "Unconfirmed" }
                @if self.waiting_count > self.waiting.len() { p.faint { "The newest " (self.waiting.len()) " of " (parts::count(self.waiting_count, "transaction")) "." } }
                (table(&self.waiting))
            }
            h2 { "History" }
            @if let Some(first) = self.history_from { p.faint { "This node knows the history only from block " (first) "." } }
            @else if self.history.is_empty() { p { "The active chain has no payment to this address." } }
            @if !self.history.is_empty() { (table(&self.history)) }
            nav.paging aria-label="Pages of the history" {
                @if !self.newest { a href={ "/address/" (self.address) } { "Newest" } }
                @if let Some(next) = &self.next { a href={ "/address/" (self.address) "?before=" (next) } { "Older" } }
            }
            @if self.newest { (self.coin_list()) }
        }
    }
}

impl AddressPage {
    fn coin_list(&self) -> Markup {
        let headings = html! { th { "Coin" } th.number { "Value (TALLY)" } th.number { "Height" } th { "Spent" } };
        let rows = html! {
            @for coin in &self.coins {
                tr {
                    td { (parts::coin(&coin.outpoint)) @if coin.coinbase { " " span.faint { "coinbase" } } }
                    td.number { (coin.value) }
                    td.number { (parts::block_at(coin.height)) }
                    td { @if let Some(spender) = &coin.spent_by { "by " (parts::transaction(spender, None)) ", " span.warn { "unconfirmed" } } @else { "no" } }
                }
            }
        };
        html! {
            h2 { "Coins" }
            @if !self.all_coins { p { "This list has only the coins of the newest transactions." } }
            @if self.coin_count == 0 { p { "None." } }
            @else { (parts::table(&headings, &rows)) (self.paging.links(&format!("/address/{}?", self.address))) }
        }
    }
}

fn table(rows: &[HistoryRow]) -> Markup {
    let headings = html! { th { "Transaction" } th.number { "Height" } th { "Time" } th.number { "Received (TALLY)" } th.number { "Spent (TALLY)" } };
    let rows = html! {
        @for row in rows {
            tr {
                td { (parts::transaction(&row.txid, None)) }
                td.number { @match &row.height { Some(height) => { (parts::block_at(*height)) } None => { span.warn { "unconfirmed" } } } }
                @match row.height {
                    Some(height) => { (parts::confirmation_time_cell(height, row.time)) }
                    None => { (parts::time_cell(row.time)) }
                }
                td.number { @if row.received > Amount::ZERO { span.good { "+" (row.received) } } }
                td.number { @if row.spent > Amount::ZERO { span.bad { "−" (row.spent) } } }
            }
        }
    };
    parts::table(&headings, &rows)
}
