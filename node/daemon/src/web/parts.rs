//! What all pages have in common: the answer as HTML for people and as JSON for programs, the parts of a page, and the
//! drawing of transactions.

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Serialize;
use serde_json::json;
use tally_node_core::chain::store::StoreError;
use tally_present::clocks::{Age, BlockTime, NodeDate};
use tally_present::date;
use tally_present::flow::CoinState;
use tally_present::human::{ShortId, counted};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::parsing::printable::is_misleading;
use tally_primitives::transaction::{COINBASE_HEIGHT_SIZE, OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, INVALID_PARAMETER, RpcError};
use tally_web::live;
use tally_web::page::{Frame, Link};

use super::{EXPLORER_STYLE, flow};
use crate::driver::Stopped;
use crate::machine::clock;
use crate::machine::task::ThreadEnded;
use crate::rpc::{reports_damage, store_error};

pub(super) type Result<T, E = Failure> = std::result::Result<T, E>;

const LINKS: [Link<'static>; 4] = [
    Link { href: "/", text: "Chain" },
    Link { href: "/mempool", text: "Mempool" },
    Link { href: "/forks", text: "Forks" },
    Link { href: "/peers", text: "Peers" },
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Html,
    Json,
}

impl Format {
    /// JSON if the client accepts it but not HTML. Browsers accept HTML, and anything else too.
    pub(super) fn wanted(headers: &HeaderMap) -> Self {
        let accept = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
        let kinds: Vec<_> =
            accept.flat_map(|value| value.split(',')).filter_map(|kind| kind.split(';').next()).collect();
        let has = |wanted: &str| kinds.iter().any(|kind| kind.trim().eq_ignore_ascii_case(wanted));
        if has("application/json") && !has("text/html") { Self::Json } else { Self::Html }
    }
}

/// A page. As JSON it has the fields of the type.
pub(super) trait Page: Serialize {
    /// The path of its entry in the navigation, if it has one.
    const HERE: &'static str = "";

    fn title(&self) -> String;

    /// The path of another page to redirect to.
    fn elsewhere(&self) -> Option<&str> {
        None
    }

    /// The block that the page is about. Its updates stay with that block, and its search also looks there.
    fn block(&self) -> Option<BlockHash> {
        None
    }

    fn content(&self) -> Markup;
}

#[derive(Debug)]
pub(super) struct Failure {
    status: StatusCode,
    reason: String,
    damage: bool,
}

impl Failure {
    pub(super) fn new(status: StatusCode, reason: impl Into<String>) -> Self {
        Self { status, reason: reason.into(), damage: false }
    }

    pub(super) fn bad(reason: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, reason)
    }

    /// The node does not know what the client asks for.
    pub(super) fn unknown(reason: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, reason)
    }
}

impl From<Stopped> for Failure {
    fn from(stopped: Stopped) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, stopped.to_string())
    }
}

impl From<ThreadEnded> for Failure {
    fn from(error: ThreadEnded) -> Self {
        RpcError::from(error).into()
    }
}

impl From<RpcError> for Failure {
    fn from(error: RpcError) -> Self {
        let status = match error.code {
            INVALID_ADDRESS_OR_KEY => StatusCode::NOT_FOUND,
            INVALID_PARAMETER => StatusCode::BAD_REQUEST,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self { status, damage: reports_damage(&error), reason: error.message }
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        store_error(error).into()
    }
}

/// The damage of the store because of which an answer failed. It is attached to the response.
#[derive(Clone, Debug)]
pub(super) struct FoundDamage(pub(super) String);

/// How one request is answered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reply<'a> {
    pub network: &'a str,
    pub format: Format,
    /// Set for the pages that update themselves.
    pub version: Option<&'a str>,
    pub search: SearchForm<'a>,
}

impl<'a> Reply<'a> {
    pub(super) fn new(network: &'a str, format: Format) -> Self {
        Reply { network, format, version: None, search: SearchForm::default() }
    }

    pub(super) fn with<P: Page>(self, page: Result<P>) -> Response {
        let page = match page {
            Ok(page) => page,
            Err(failure) => return self.refuse(failure),
        };
        let response = match (self.format, page.elsewhere()) {
            (Format::Json, _) => json_answer(StatusCode::OK, &page),
            (Format::Html, Some(path)) => Redirect::to(path).into_response(),
            (Format::Html, None) => {
                let reply = Reply { search: SearchForm { text: "", block: page.block() }, ..self };
                reply.html_page(StatusCode::OK, &page.title(), P::HERE, &page.content())
            }
        };
        vary(response)
    }

    pub(super) fn refuse(self, Failure { status, reason, damage }: Failure) -> Response {
        // A transaction that the node does not know may still arrive. Other failures have no version: a wrong request
        // stays wrong, and an open page must ask again after a failure of the node.
        let reply = Reply { version: self.version.filter(|_| status == StatusCode::NOT_FOUND), ..self };

        let mut response = match self.format {
            Format::Json => json_answer(status, &json!({ "status": status.as_u16(), "error": reason })),
            Format::Html => {
                let title = status.canonical_reason().unwrap_or("Error");
                reply.html_page(status, title, "", &html! { p.reason { (reason) } })
            }
        };
        if damage {
            response.extensions_mut().insert(FoundDamage(reason));
        }
        vary(response)
    }

    fn html_page(self, status: StatusCode, title: &str, here: &str, content: &Markup) -> Response {
        let site = format!("Tallystick {}", self.network);
        let frame = Frame { site: &site, title, links: &LINKS, here, script: None, style: Some(EXPLORER_STYLE) };
        let script = html! { @if self.version.is_some() { (live::script_element()) } };
        let content = html! {
            div.title {
                h1 { (title) }
                @if let Some(version) = self.version { (live::controls(version)) }
            }
            (content)
        };

        let page = frame.around(&script, &self.search.markup(), &content);
        let policy = [(header::CONTENT_SECURITY_POLICY, live::content_security_policy())];
        (status, policy, Html(page.into_string())).into_response()
    }
}

fn vary(mut response: Response) -> Response {
    response.headers_mut().insert(header::VARY, HeaderValue::from_static("Accept"));
    response
}

fn json_answer(status: StatusCode, answer: &impl Serialize) -> Response {
    match serde_json::to_vec_pretty(answer) {
        Ok(mut body) => {
            body.push(b'\n');
            (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
        }
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")).into_response(),
    }
}

/// What the search form at the top of a page has in it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SearchForm<'a> {
    /// The text of a search that has failed, so that the reader can correct it.
    pub text: &'a str,
    /// The block whose page has the form.
    pub block: Option<BlockHash>,
}

impl SearchForm<'_> {
    fn markup(self) -> Markup {
        html! {
            form.search role="search" action="/search" {
                label for="q" { "Find a block, transaction or address" }
                input #q name="q" value=(self.text) placeholder="height, id, address or name" autocomplete="off" spellcheck="false" maxlength="8000" required;
                @if let Some(block) = self.block { input type="hidden" name="block" value=(block); }
                button { "Find" }
            }
        }
    }
}

/// A table, which can be wider than the screen.
pub(super) fn table(headings: &Markup, rows: &Markup) -> Markup {
    html! { div.table { table { thead { tr { (headings) } } tbody { (rows) } } } }
}

pub(super) fn short_id(txid: &Txid) -> String {
    ShortId::WIDE.of(txid)
}

pub(super) fn short_address(address: &Address) -> String {
    ShortId::ADDRESS.of(address)
}

/// A link with a shortened hash. The title has the whole hash.
fn short_link(href: &str, text: &str, form: ShortId) -> Markup {
    html! { a.hash href=(href) title=(text) { (form.of(text)) } }
}

pub(super) fn block(hash: &BlockHash) -> Markup {
    let hash = hash.to_string();
    short_link(&format!("/block/{hash}"), &hash, ShortId::WIDE)
}

pub(super) fn block_at(height: Height) -> Markup {
    html! { a href={ "/block/" (height) } { (height) } }
}

pub(super) fn whole_block(hash: &BlockHash) -> Markup {
    html! { a.hash href={ "/block/" (hash) } { (hash) } }
}

/// The path of a transaction's page. `block` is needed if it is not in the active chain.
pub(super) fn transaction_path(txid: &Txid, block: Option<&BlockHash>) -> String {
    match block {
        Some(block) => format!("/tx/{txid}?block={block}"),
        None => format!("/tx/{txid}"),
    }
}

/// The page of a coin's transaction, whose picture marks this coin.
pub(super) fn coin_path(coin: &OutPoint) -> String {
    format!("/tx/{}?coin={}", coin.txid, coin.index)
}

pub(super) fn coin(coin: &OutPoint) -> Markup {
    html! { a.hash href=(coin_path(coin)) { (short_id(&coin.txid)) ":" (coin.index) } }
}

pub(super) fn transaction(txid: &Txid, block: Option<&BlockHash>) -> Markup {
    short_link(&transaction_path(txid, block), &txid.to_string(), ShortId::WIDE)
}

pub(super) fn address(address: &Address) -> Markup {
    let text = address.to_string();
    short_link(&format!("/address/{text}"), &text, ShortId::ADDRESS)
}

pub(super) fn amount(amount: Amount) -> Markup {
    html! { span.amount { (amount) } " TALLY" }
}

/// Valid amounts never add up to more than exists.
pub(super) fn sum(amounts: impl IntoIterator<Item = Amount>) -> Amount {
    Amount::checked_sum(amounts).unwrap_or(Amount::MAX_SUPPLY)
}

/// A fee rate in notches per byte.
pub(super) fn rate(rate: FeeRate) -> String {
    let (whole, thousandths) = (rate.to_notches_per_kilobyte() / 1000, rate.to_notches_per_kilobyte() % 1000);
    format!("{whole}.{thousandths:03}")
}

pub(super) fn count(number: usize, noun: &str) -> String {
    counted(grouped(number as u64), noun)
}

/// A height, if the text is one. A hash may also have only digits, but is longer.
pub(super) fn height(text: &str) -> Option<Height> {
    let is_number = text.len() <= 10 && text.bytes().all(|letter| letter.is_ascii_digit());
    text.parse().ok().filter(|_| is_number).map(Height::new)
}

/// A number with spaces between groups of three digits.
pub(super) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push('\u{202f}');
        }
        text.push(digit);
    }
    text
}

/// The time in a block's header, and the block's age.
pub(super) fn time(height: Height, seconds: u32, hash: &BlockHash) -> Markup {
    html! {
        time datetime=(date::iso(seconds)) { (utc(seconds)) }
        " " span.faint { "(" (block_age(height, seconds, Some(hash))) ")" }
        @if let Some(note) = clock::clocks().note_on_block_time() {
            br; span.faint { (note) }
        }
    }
}

/// When a transaction was confirmed. On a local testnet, that is not the time in its block's header.
pub(super) fn confirmation_time(height: Height, seconds: u32) -> Markup {
    let arrived = clock::clocks().date_of_block(height, BlockTime(seconds));
    html! {
        time datetime=(date::iso(arrived.0)) { (utc(arrived.0)) }
        " " span.faint { "(" (block_age(height, seconds, None)) ")" }
    }
}

/// A table cell that shows how long ago a date of this node is. The title has the time itself.
pub(super) fn time_cell(seconds: u32) -> Markup {
    let clocks = clock::clocks();
    let date = NodeDate(seconds);
    html! { td.time title=(utc(clocks.on_machine(date).0)) { (age(clocks.age(date))) } }
}

/// A table cell with the age of a block of the active chain. The title has the date of its arrival.
pub(super) fn confirmation_time_cell(height: Height, seconds: u32) -> Markup {
    let arrived = clock::clocks().date_of_block(height, BlockTime(seconds));
    html! { td.time title=(utc(arrived.0)) { (block_age(height, seconds, None)) } }
}

pub(super) fn block_age(height: Height, seconds: u32, hash: Option<&BlockHash>) -> Markup {
    age(clock::clocks().block_age(height, BlockTime(seconds), hash))
}

/// The page's script goes on counting from these seconds.
fn age(age: Age) -> Markup {
    html! { span data-age=(age.seconds()) { (age) } }
}

pub(super) fn utc(seconds: u32) -> String {
    date::utc(seconds) + " UTC"
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Memo {
    hex: String,
    /// The memo as text, if it is text. For a coinbase, without the height.
    text: Option<String>,
    /// The memo in hex, which is shown if it is not text. For a coinbase, without the height.
    #[serde(skip)]
    shown: String,
}

impl Memo {
    pub(super) fn of(transaction: &Transaction) -> Self {
        let skipped = if transaction.is_coinbase() { COINBASE_HEIGHT_SIZE } else { 0 };
        let bytes = transaction.memo.get(skipped..).unwrap_or_default();
        let text = std::str::from_utf8(bytes).ok().filter(|text| !text.is_empty() && !text.contains(is_misleading));
        Self { hex: hex::encode(&transaction.memo), text: text.map(str::to_owned), shown: hex::encode(bytes) }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.shown.is_empty()
    }

    pub(super) fn markup(&self) -> Markup {
        html! {
            @match &self.text {
                // `bdi` isolates the writing direction, so that a letter in the memo cannot reverse the rest of the
                // page.
                Some(text) => { q { bdi { (text) } } }
                None => { span.hash { (self.shown) } span.faint { " (hex, not text)" } }
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Paging {
    /// The number of this page, from 1.
    pub(super) page: usize,
    /// Number of pages, at least 1.
    pub(super) pages: usize,
    #[serde(skip)]
    size: usize,
}

impl Paging {
    /// The requested page of a list with this number of rows.
    pub(super) fn of(asked: Option<usize>, rows: usize, size: usize) -> Result<Self> {
        let pages = rows.div_ceil(size).max(1);
        let page = asked.unwrap_or(1);
        if page == 0 || page > pages {
            return Err(Failure::unknown(format!("There is no page {page}: the list has {}.", count(pages, "page"))));
        }
        Ok(Self { page, pages, size })
    }

    pub(super) fn skipped(self) -> usize {
        (self.page - 1) * self.size
    }

    pub(super) fn rows<T>(self, list: &[T]) -> impl Iterator<Item = (usize, &T)> {
        list.iter().enumerate().skip(self.skipped()).take(self.size)
    }

    /// Links to the other pages, if there are any. `path` must end with `?` or `&`.
    pub(super) fn links(self, path: &str) -> Markup {
        let link = |page: usize, text: &str| html! { a href={ (path) "page=" (page) } { (text) } };
        html! {
            @if self.pages > 1 {
                nav.paging aria-label="Pages of the list" {
                    @if self.page > 1 { (link(1, "First")) (link(self.page - 1, "Previous")) }
                    span { "Page " (self.page) " of " (self.pages) }
                    @if self.page < self.pages { (link(self.page + 1, "Next")) (link(self.pages, "Last")) }
                }
            }
        }
    }
}

/// Maximum number of tiles. All other transactions are in one more tile.
pub(super) const MAX_TILES: usize = 300;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Pieces {
    pub(super) first: Vec<Piece>,
    pub(super) rest: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) txid: Txid,
    pub(super) size: usize,
    pub(super) rate: Option<FeeRate>,
    /// Without the change.
    pub(super) paid: Amount,
    /// `alice → bob`, if one of them has a name.
    pub(super) parties: Option<String>,
}

/// Up to this many transactions are drawn as coins. A single tile would be a blank rectangle.
const MAX_COINS: usize = 8;

/// Draws a few transactions as the coins that they pay, and many as tiles. Each is a link to its transaction. `block`
/// is needed if that is not in the active chain.
pub(super) fn drawing(pieces: &Pieces, state: CoinState) -> Markup {
    html! {
        @if pieces.first.len() > MAX_COINS {
            (mosaic(pieces))
            p.faint { "Each tile is a payment, and its area is the payment's size. The stronger the colour, the higher the fee rate." }
        } @else {
            p.payments {
                @for piece in &pieces.first {
                    a href=(transaction_path(&piece.txid, None)) title=(about(piece)) {
                        (flow::coin(piece.paid, state, false)) span { (piece.parties.as_deref().unwrap_or("a payment of")) " " (piece.paid.short()) " TALLY" }
                    }
                }
            }
        }
    }
}

/// A squarified treemap. The area of a tile is the transaction's size, and its colour shows the fee rate.
fn mosaic(Pieces { first: pieces, rest }: &Pieces) -> Markup {
    let mut sizes: Vec<usize> = pieces.iter().map(|piece| piece.size).collect();
    sizes.extend(Some(*rest).filter(|rest| *rest > 0));
    let tiles = tiles(&sizes, Tile { x: 0.0, y: 0.0, width: WIDTH, height: HEIGHT });
    html! {
        svg.mosaic viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } role="img" aria-label="The payments, by size" {
            @for (index, tile) in tiles.iter().enumerate() {
                @match pieces.get(index) {
                    Some(piece) => {
                        a href=(transaction_path(&piece.txid, None)) {
                            (rectangle(tile, &format!("tile s{}", strength(piece.rate))))
                            title { (about(piece)) }
                        }
                    }
                    None => { g { (rectangle(tile, "tile others")) title { "all others: " (count(*rest, "byte")) } } }
                }
            }
        }
    }
}

/// Size of the drawing in its own units. A page scales it to its width.
const WIDTH: f64 = 1000.0;

const HEIGHT: f64 = 250.0;

#[derive(Clone, Copy, Debug, PartialEq)]
struct Tile {
    x: f64,
    y: f64,
    width: f64,
    height: f64,
}

fn rectangle(tile: &Tile, class: &str) -> Markup {
    let short = |length: f64| format!("{length:.1}");
    html! { rect class=(class) x=(short(tile.x)) y=(short(tile.y)) width=(short(tile.width)) height=(short(tile.height)) {} }
}

fn about(piece: &Piece) -> String {
    let rate = piece.rate.map(|known| format!(", {} notch/byte", rate(known))).unwrap_or_default();
    let name = piece.parties.clone().unwrap_or_else(|| piece.txid.to_string());
    format!("{name}: {}{rate}", count(piece.size, "byte"))
}

/// The fee rates at which a stronger colour begins, in notches per byte.
const STRENGTHS: [u64; 5] = [2, 5, 10, 50, 200];

fn strength(rate: Option<FeeRate>) -> usize {
    let rate = rate.map_or(0, |rate| rate.to_notches_per_kilobyte() / 1000);
    STRENGTHS.iter().filter(|from| rate >= **from).count()
}

/// Tiles for these sizes, which together fill the area. A row gets more tiles as long as that makes them more like
/// squares.
fn tiles(sizes: &[usize], area: Tile) -> Vec<Tile> {
    let all: usize = sizes.iter().sum();
    let scale = area.width * area.height / all.max(1) as f64;
    let areas: Vec<f64> = sizes.iter().map(|size| *size as f64 * scale).collect();
    let (mut free, mut tiles, mut first) = (area, Vec::with_capacity(areas.len()), 0);
    while first < areas.len() {
        let side = free.width.min(free.height);
        let mut end = first + 1;
        while end < areas.len() && longest(&areas[first..=end], side) <= longest(&areas[first..end], side) {
            end += 1;
        }
        free = lay(&areas[first..end], free, &mut tiles);
        first = end;
    }
    tiles
}

/// The worst ratio of length to width in a row of tiles along this side.
fn longest(row: &[f64], side: f64) -> f64 {
    let thickness = row.iter().sum::<f64>() / side;
    let ratio = |area: &f64| {
        let length = area / thickness;
        (length / thickness).max(thickness / length)
    };
    row.iter().map(ratio).fold(0.0, f64::max)
}

/// Puts a row along the shorter side of the free area, and returns the rest of that area.
fn lay(row: &[f64], free: Tile, tiles: &mut Vec<Tile>) -> Tile {
    let sum: f64 = row.iter().sum();
    let is_column = free.width >= free.height;
    let thickness = sum / free.width.min(free.height);
    let mut along = 0.0;
    for area in row {
        let length = area / thickness;
        tiles.push(match is_column {
            true => Tile { x: free.x, y: free.y + along, width: thickness, height: length },
            false => Tile { x: free.x + along, y: free.y, width: length, height: thickness },
        });
        along += length;
    }
    match is_column {
        true => Tile { x: free.x + thickness, width: (free.width - thickness).max(0.0), ..free },
        false => Tile { y: free.y + thickness, height: (free.height - thickness).max(0.0), ..free },
    }
}

#[cfg(test)]
mod tests;
