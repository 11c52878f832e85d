//! `/search?q=…`: leads to the page of whatever `tally show` would show for the same text.

use maud::{Markup, html};
use serde::Serialize;
use tally_present::fate::Found;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode::decode_hex;
use tally_primitives::transaction::Transaction;
use tally_rpc::query::{Kind, Query};

use super::App;
use crate::rpc::methods::search::find_all;
use crate::web::parts::{self, Failure, Page, Result, SearchForm};

/// The page that was found. HTML redirects to it, JSON has its path.
#[derive(Serialize)]
pub(super) struct SearchPage {
    kind: ItemKind,
    path: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum ItemKind {
    Overview,
    Mempool,
    Forks,
    Block,
    Transaction,
    Coin,
    Address,
}

pub(super) async fn read(app: &App, form: SearchForm<'_>) -> Result<SearchPage> {
    let names = app.names().await?;
    let addresses_of = |name: &str| name.parse().map(|name| names.addresses_of(&name)).unwrap_or_default();
    let query = Query::read(form.text, |name| !addresses_of(name).is_empty()).map_err(|error| {
        Failure::bad(format!("Cannot search: {error}. Give a height, an id or its start, an address or a name."))
    })?;

    let (text, kind) = match query {
        Query::Overview => return Ok(SearchPage { kind: ItemKind::Overview, path: "/".to_owned() }),
        Query::Mempool => return Ok(SearchPage { kind: ItemKind::Mempool, path: "/mempool".to_owned() }),
        Query::Forks => return Ok(SearchPage { kind: ItemKind::Forks, path: "/forks".to_owned() }),
        Query::Person(name) => {
            let found = Vec::from_iter(addresses_of(&name).into_iter().cloned().map(Found::Address));
            return page_of(app, &name, Kind::Any, &found).await;
        }
        Query::Tip => (app.context.ask(|chain| chain.tip().hash).await?.to_string(), Kind::Block),
        Query::Raw(hex) => (id_of(&hex)?, Kind::Any),
        Query::Search { text, kind } => (text, kind),
    };
    page_of(app, &text, kind, &find_all(&app.context, &text, form.block).await?).await
}

fn id_of(hex: &str) -> Result<String> {
    let txid = decode_hex(hex, MAX_BLOCK_SIZE).map(|transaction: Transaction| transaction.txid().to_string());
    let id = txid.or_else(|_| decode_hex(hex, MAX_BLOCK_SIZE).map(|block: Block| block.hash().to_string()));
    id.map_err(|_| Failure::unknown("These digits are too many for an id, and are not a whole transaction or block."))
}

/// `found` is everything that fits the text.
async fn page_of(app: &App, text: &str, kind: Kind, found: &[Found]) -> Result<SearchPage> {
    let chosen = kind.choose(text, found).map_err(|problem| {
        let list = Vec::from_iter(found.iter().map(Found::to_string));
        Failure::unknown(format!("{problem}: {}.", list.join(", ")))
    })?;

    Ok(match chosen {
        &Found::Block(hash) => {
            let height = app.context.ask(move |chain| chain.height_of(&hash)).await?;
            let typed = height.filter(|_| height == parts::height(text));
            let path = typed.map_or_else(|| format!("/block/{hash}"), |height| format!("/block/{height}"));
            SearchPage { kind: ItemKind::Block, path }
        }
        Found::Transaction(txid) => {
            SearchPage { kind: ItemKind::Transaction, path: parts::transaction_path(txid, None) }
        }
        Found::Coin(coin) => SearchPage { kind: ItemKind::Coin, path: parts::coin_path(coin) },
        Found::Address(address) => SearchPage { kind: ItemKind::Address, path: format!("/address/{address}") },
    })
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
