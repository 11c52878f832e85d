//! The pages of the explorer. A new one is a file here, and a line in [`explore`].
//!
//! Each page is a value that is read first and then written as HTML or as JSON, so both say the same. The work for a
//! page is limited: lists have pages, few pages are made at the same time, and the node's thread is only asked for what
//! it alone knows.

mod address;
mod block;
mod branch;
mod bytes;
mod forks;
mod home;
mod mempool;
mod peers;
mod person;
mod search;
mod spender;
mod story;
mod transaction;
mod version;
mod witness;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use serde::Deserialize;
use tally_local::testnet::address_list;
use tally_present::names::{self, Names};
use tally_present::owners::Owners;
use tally_process::files;
use tokio::sync::Semaphore;

use super::parts::{Failure, Format, FoundDamage, Page, Reply, Result, SearchForm};
use crate::machine::task::blocking;
use crate::rpc::Context;
use forks::KnownForks;
use home::RecentPayments;
use mempool::Pool;
use version::{Scope, Version};

/// Maximum number of pages that are made at the same time. There are more threads that read the disk, so RPC always
/// gets one.
const PAGES_AT_A_TIME: usize = 4;

struct App {
    context: Arc<Context>,
    pool: Pool,
    forks: KnownForks,
    payments: RecentPayments,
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

    fn testnet_dir(&self) -> Option<PathBuf> {
        self.names.as_deref()?.parent().filter(|_| self.context.params.is_local_testnet()).map(Path::to_owned)
    }

    /// On a local testnet, the wallets beside the file of names list more addresses of their owners.
    async fn owners(&self) -> Result<Owners> {
        let names = self.names().await?;
        let Some(dir) = self.testnet_dir() else { return Ok(names.into()) };

        Ok(blocking(move || address_list::read_owners(&dir, names)).await?)
    }
}

fn read_names(path: &Path) -> Result<Names, String> {
    Names::from_toml(&files::read_text(path, names::MAX_FILE_BYTES).map_err(|error| error.to_string())?)
}

pub(super) fn explorer(context: Arc<Context>, names: Option<PathBuf>) -> MethodRouter {
    let app = App {
        pool: Pool::new(context.node.clone()),
        forks: KnownForks::default(),
        payments: RecentPayments::default(),
        turns: Semaphore::new(PAGES_AT_A_TIME),
        context,
        names,
        has_names: AtomicBool::new(true),
    };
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
    /// The block of a transaction that is not in the active chain, or the block on whose page a search began.
    pub(super) block: Option<String>,
    /// The output of a transaction that the reader follows.
    pub(super) coin: Option<usize>,
    /// The version of the page that the browser has.
    #[serde(default)]
    since: String,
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
    let reply = Reply::new(&app.context.params.name, format);
    let Ok(Query(asked)) = asked else {
        return reply.refuse(Failure::bad("The parameters after the ? are invalid."));
    };

    let since = Version::parse(&asked.since);
    let live = Live { app: &app, reply, since };

    // This cannot fail, because the semaphore is never closed.
    let _turn = app.turns.acquire().await;
    let parts: Vec<_> = path.trim_start_matches('/').split('/').collect();
    let response = match parts.as_slice() {
        ["" | "index"] => live.answer(Scope::Node, async |version| home::read(&app, &asked, version).await).await,
        ["block", id] => {
            let found = block::find(&app.context, id, since.block).await;
            let scope = Scope::Block(found.as_ref().ok().copied());
            live.answer(scope, async |_| block::read(&app, found?, &asked).await).await
        }
        ["tx", txid] => live.answer(Scope::Node, async |_| transaction::read(&app, txid, &asked).await).await,
        ["spender", txid, index] => reply.with(spender::read(&app.context, txid, index, asked.after.as_deref()).await),
        ["address", address] => live.answer(Scope::Node, async |_| address::read(&app, address, &asked).await).await,
        ["mempool"] => live.answer(Scope::Node, async |_| mempool::read(&app).await).await,
        ["peers"] => live.answer(Scope::Peers, async |_| peers::read(&app).await).await,
        ["forks"] => live.answer(Scope::Node, async |version| forks::read(&app, version).await).await,
        ["search"] => {
            let search = SearchForm { text: &asked.q, block: asked.block.as_ref().and_then(|hash| hash.parse().ok()) };
            Reply { search, ..reply }.with(search::read(&app, search).await)
        }
        _ => reply.refuse(Failure::unknown(format!("There is no page {path}."))),
    };
    if let Some(FoundDamage(what)) = response.extensions().get() {
        app.context.store.damage().suspect(what);
    }
    response
}

/// A request for a page that updates itself.
#[derive(Clone, Copy)]
struct Live<'a> {
    app: &'a App,
    reply: Reply<'a>,
    /// The version of the page that the browser has.
    since: Version<'a>,
}

impl Live<'_> {
    /// `read` gets the hash of the node's state, and runs only if the browser has another.
    async fn answer<P: Page>(self, scope: Scope, read: impl AsyncFnOnce(&str) -> Result<P>) -> Response {
        let state = match version::read_state(self.app, scope).await {
            Ok(state) if state == self.since.state => return StatusCode::NO_CONTENT.into_response(),
            Ok(state) => state,
            Err(failure) => return self.reply.refuse(failure),
        };

        let page = read(&state).await;
        let version = Version { state: &state, block: page.as_ref().ok().and_then(Page::block) };
        Reply { version: Some(&version.to_text()), ..self.reply }.with(page)
    }
}

async fn refuse_method(State(app): State<Arc<App>>, headers: HeaderMap) -> Response {
    let failure = Failure::new(StatusCode::METHOD_NOT_ALLOWED, "The explorer only accepts GET requests.");
    Reply::new(&app.context.params.name, Format::wanted(&headers)).refuse(failure)
}
