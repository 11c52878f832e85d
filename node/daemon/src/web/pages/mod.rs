//! The pages of the explorer. A new one is a file here, and a line in [`explore`].
//!
//! Each page is a value that is read first and then written as HTML or as JSON, so both say the same. The work for a
//! page is limited: lists have pages, few pages are made at the same time, and the node's thread is only asked for what
//! it alone knows.

mod address;
mod block;
mod bytes;
mod fate;
mod mempool;
mod overview;
mod story;
mod transaction;
mod witness;

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use axum::routing::{MethodRouter, get};
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::names::{self, Names};
use tally_primitives::text;
use tally_primitives::units::Height;
use tokio::sync::Semaphore;

use super::parts::{self, Failure, Format, FoundDamage, Page, Result, refuse, respond};
use crate::machine::task::blocking;
use crate::rpc::Context;
use crate::rpc::methods::spenders::find_lost;
use crate::rpc::methods::transactions::find;
use mempool::Pool;

/// Maximum number of pages that are made at the same time. There are more threads that read the disk, so RPC always
/// gets one.
const PAGES_AT_A_TIME: usize = 4;

struct App {
    context: Arc<Context>,
    pool: Pool,
    turns: Semaphore,
    /// The file of `--web-names`.
    names: Option<PathBuf>,
    /// False after a warning about that file, so that visitors cannot fill the log.
    has_names: AtomicBool,
}

impl App {
    /// The names as they are now. Without them, pages show addresses.
    async fn names(&self) -> Result<Names> {
        let Some(path) = self.names.clone() else { return Ok(Names::default()) };
        let names = blocking(move || read_names(&path).map_err(|why| format!("{}: {why}", path.display()))).await?;
        let had_names = self.has_names.swap(names.is_ok(), Ordering::Relaxed);
        if let Some(why) = names.as_ref().err().filter(|_| had_names) {
            tracing::warn!("the explorer shows no names: {why}");
        }
        Ok(names.unwrap_or_default())
    }
}

fn read_names(path: &Path) -> Result<Names, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| text::read_limited(file, names::MAX_FILE_BYTES, &mut bytes));
    read.map_err(|error| error.to_string())?;
    Names::from_toml(&text::decode(&bytes).map_err(|error| error.to_string())?)
}

pub(super) fn explorer(context: Arc<Context>, names: Option<PathBuf>) -> MethodRouter {
    let pool = Pool::new(context.node.clone());
    let app = App { context, pool, turns: Semaphore::new(PAGES_AT_A_TIME), names, has_names: AtomicBool::new(true) };
    get(explore).fallback(refuse_method).with_state(Arc::new(app))
}

/// The query parameters. Each page uses those that it needs.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Asked {
    #[serde(default)]
    pub(super) q: String,
    /// The number of a page of a list, from 1.
    pub(super) page: Option<usize>,
    /// Where a list with the newest entries first continues.
    pub(super) before: Option<String>,
    /// Where the search for a spender continues.
    pub(super) after: Option<String>,
    /// The block of a transaction that is not in the active chain.
    pub(super) block: Option<String>,
}

async fn explore(
    State(app): State<Arc<App>>,
    uri: Uri,
    headers: HeaderMap,
    asked: Result<Query<Asked>, QueryRejection>,
) -> Response {
    let path = uri.path();
    let (path, format) = match path.strip_suffix(".json") {
        Some(path) => (path, Format::Json),
        None => (path, Format::wanted(&headers)),
    };
    let network = app.context.params.name.as_str();
    let Ok(Query(asked)) = asked else {
        return refuse(network, format, Failure::bad("The parameters after the ? are invalid."));
    };
    // This cannot fail, because the semaphore is never closed.
    let _turn = app.turns.acquire().await;
    let parts: Vec<_> = path.trim_start_matches('/').split('/').collect();
    let response = match parts.as_slice() {
        ["" | "index"] => respond(network, format, overview::read_tip(&app, &asked).await),
        ["block", id] => respond(network, format, block::read(&app, id, &asked).await),
        ["tx", txid] => respond(network, format, transaction::read(&app, txid, &asked).await),
        ["spender", txid, index] => {
            respond(network, format, fate::read_spender(&app.context, txid, index, asked.after.as_deref()).await)
        }
        ["address", address] => respond(network, format, address::read(&app, address, &asked).await),
        ["mempool"] => respond(network, format, mempool::read(&app).await),
        ["peers"] => respond(network, format, overview::read_peers(&app).await),
        ["forks"] => respond(network, format, overview::read_forks(&app).await),
        ["search"] => respond(network, format, read_search(&app, &asked.q).await),
        _ => refuse(network, format, Failure::unknown(format!("There is no page {path}."))),
    };
    if let Some(FoundDamage(what)) = response.extensions().get() {
        app.context.store.suspect(what);
    }
    response
}

async fn refuse_method(State(app): State<Arc<App>>, headers: HeaderMap) -> Response {
    let failure = Failure::new(StatusCode::METHOD_NOT_ALLOWED, "The explorer only accepts GET requests.");
    refuse(&app.context.params.name, Format::wanted(&headers), failure)
}

const MAX_LETTERS: usize = 100;

/// The page that was found. HTML redirects to it, JSON has its path.
#[derive(Serialize)]
struct SearchPage {
    kind: ItemKind,
    path: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
enum ItemKind {
    Block,
    Transaction,
    Address,
}

async fn read_search(app: &App, asked: &str) -> Result<SearchPage> {
    let asked = asked.trim();
    if asked.is_empty() {
        return Err(Failure::bad("Give a height, the hash of a block, the id of a transaction or an address."));
    }
    if let Some(height) = parts::height(asked) {
        let (found, tip) = app.context.ask(move |chain| (chain.block_at(height), chain.tip().height)).await?;
        if found.is_some() {
            return Ok(SearchPage { kind: ItemKind::Block, path: format!("/block/{height}") });
        }
        // The first letters of an id may also be digits only.
        let page = find_shortened(app, asked).await?;
        return page.ok_or_else(|| Failure::unknown(format!("The chain has no block {height}: its tip is {tip}.")));
    }
    if let Ok(hash) = asked.parse::<BlockHash>() {
        if app.context.ask(move |chain| chain.header(&hash).is_some()).await? {
            return Ok(SearchPage { kind: ItemKind::Block, path: format!("/block/{hash}") });
        }
        let txid = Txid::from_bytes(hash.to_bytes());
        if find(&app.context, txid, None).await?.is_some() || find_lost(&app.context, txid).await?.is_some() {
            return Ok(SearchPage { kind: ItemKind::Transaction, path: format!("/tx/{txid}") });
        }
        return Err(Failure::unknown(format!("This node knows no block and no transaction {hash}.")));
    }
    if let Ok(address) = Address::parse_for(asked, &app.context.params) {
        return Ok(SearchPage { kind: ItemKind::Address, path: format!("/address/{address}") });
    }
    if let Some(page) = find_shortened(app, asked).await? {
        return Ok(page);
    }
    let short: String = asked.chars().take(MAX_LETTERS).collect();
    let dots = if short.len() < asked.len() { "…" } else { "" };
    Err(Failure::unknown(format!(
        "Nothing found for “{short}{dots}”. Give a height, a hash or id (64 hexadecimal digits, or the first of them) or an address of this network ({}1…).",
        app.context.params.address_prefix
    )))
}

impl Page for SearchPage {
    fn title(&self) -> String {
        "Found".to_owned()
    }

    fn elsewhere(&self) -> Option<&str> {
        Some(&self.path)
    }

    fn content(&self) -> Markup {
        html! { a href=(self.path) { (self.path) } }
    }
}

/// Fewer digits are probably a word or a number.
const MIN_DIGITS: usize = 4;

const ALL_DIGITS: usize = 64;

/// Number of recent blocks that are searched first, because people mostly look for these.
const LAST_BLOCKS: u32 = 5_000;

const ROWS_READ: usize = 10_000;

/// With two results, the search ends, and the user must give more digits.
const ENOUGH: usize = 2;

/// A shortened id: the first digits, or the first and the last ones with dots in between, as the pages show them.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ShortId {
    beginning: String,
    end: String,
}

impl ShortId {
    fn parse(text: &str) -> Option<ShortId> {
        let parts = ["…", "...", ".."].iter().find_map(|dots| text.split_once(dots));
        let (beginning, end) = parts.unwrap_or((text, ""));
        let are_digits = beginning.bytes().chain(end.bytes()).all(|letter| letter.is_ascii_hexdigit());
        let has_room = (MIN_DIGITS..ALL_DIGITS).contains(&(beginning.len() + end.len()));
        let short = || ShortId { beginning: beginning.to_ascii_lowercase(), end: end.to_ascii_lowercase() };
        (are_digits && has_room).then(short)
    }

    fn fits(&self, id: &str) -> bool {
        id.starts_with(&self.beginning) && id.ends_with(&self.end)
    }

    /// The last complete bytes. The index can search for ids by their end.
    fn last_bytes(&self) -> Vec<u8> {
        let odd = self.end.len() % 2;
        hex::decode(&self.end[odd..]).unwrap_or_default()
    }
}

/// The only block or transaction with a shortened id; `None` if there is none. Several are an error.
async fn find_shortened(app: &App, asked: &str) -> Result<Option<SearchPage>> {
    let Some(short) = ShortId::parse(asked) else {
        return Ok(None);
    };
    let mut found: BTreeSet<(ItemKind, String)> = BTreeSet::new();
    let picture = app.pool.picture().await?;
    let waiting = picture.waiting.iter().map(|waiting| waiting.txid.to_string()).filter(|txid| short.fits(txid));
    found.extend(waiting.take(ENOUGH).map(|txid| (ItemKind::Transaction, txid)));
    let last = app.context.ask(|chain| {
        let tip = chain.tip().height.get();
        let heights = (tip.saturating_sub(LAST_BLOCKS)..=tip).rev().map(Height::new);
        heights.filter_map(|height| chain.block_at(height)).collect::<Vec<_>>()
    });
    let blocks = last.await?.into_iter().map(|hash| hash.to_string()).filter(|hash| short.fits(hash));
    found.extend(blocks.take(ENOUGH).map(|hash| (ItemKind::Block, hash)));
    if found.len() < ENOUGH {
        let wanted = short.clone();
        let ids = app
            .context
            .read(move |store| store.view().ids_ending(&wanted.last_bytes(), ROWS_READ, ENOUGH, |id| wanted.fits(id)));
        let (blocks, transactions) = ids.await??;
        found.extend(blocks.into_iter().map(|hash| (ItemKind::Block, hash.to_string())));
        found.extend(transactions.into_iter().map(|txid| (ItemKind::Transaction, txid.to_string())));
    }
    if found.len() >= ENOUGH {
        let dots = if short.end.is_empty() { "" } else { "…" };
        let name = format!("{}{dots}{}", short.beginning, short.end);
        return Err(Failure::unknown(format!("“{name}” could be several blocks or transactions: give more digits.")));
    }
    let path = |kind, id: String| match kind {
        ItemKind::Transaction => format!("/tx/{id}"),
        _ => format!("/block/{id}"),
    };
    Ok(found.pop_first().map(|(kind, id)| SearchPage { kind, path: path(kind, id) }))
}

#[cfg(test)]
mod tests;
