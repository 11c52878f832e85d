//! A reverse proxy that shows each node's explorer at `/explorer/NODE/`, so that one forwarded port is enough.
//!
//! These pages share their origin with the page that holds the control token, and students change their nodes. So the
//! proxy trusts no node. It builds each request and each response itself, and copies only the parts that it knows.
//! It forwards the path, query and `Accept` of `GET` and `HEAD` requests. It blocks a node's scripts, its cookies, and
//! its redirects to other places. The only script that runs on its pages is the room's own copy of [`live`].

mod inquiry;
mod leads;
mod navigation;
mod outage;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::http::{Extensions, HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use serde::Deserialize;
use tally_net::files::Error;
use tally_net::network::{NodeState, now_seconds};
use tally_net::web::new_token;
use tally_rpc::rights::Rights;
use tally_rpc::token::{Claims, TokenKey};
use tally_web::live;
use tally_web::site::SiteUrl;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use ureq::RequestBuilder;
use ureq::typestate::WithoutBody;

use crate::access::{has_token, same_token};
use crate::hub::Hub;
use inquiry::{Inquiries, Question};
use leads::{Leads, WantedPage};
use navigation::Navigation;

pub use inquiry::nodes_with_page;

const MAX_PAGE_BYTES: u64 = 8 << 20;

/// A request waits this long for its turn, and then this long for the node's whole response.
const TIME_LIMIT: Duration = Duration::from_secs(10);

const FETCHES_AT_ONCE: usize = 8;

/// Includes the requests that wait. It leaves most connections to the control room itself.
const MAX_REQUESTS: usize = 48;

/// How long the token is valid with which the proxy opens a closed explorer.
const TOKEN_SECONDS: u32 = 60;

/// For everything but pages. Both `sandbox` and `default-src` forbid scripts.
const NOTHING_RUNS: &str = "sandbox; default-src 'none'; frame-ancestors 'none'";

/// For pages, in front of the policy that allows only the room's script. Without `allow-same-origin`, the server would
/// refuse the page's stylesheets as requests of another site.
const PAGE_SANDBOX: &str = "sandbox allow-forms allow-same-origin allow-scripts";

const HTML: &str = "text/html; charset=utf-8";

/// Anything else becomes plain text. The room's page may load scripts from its whole origin, so no response of a node
/// may have the type of a script.
const CONTENT_TYPES: [&str; 5] = [
    HTML,
    "text/css; charset=utf-8",
    "application/json",
    "text/plain; version=0.0.4; charset=utf-8",
    "application/openmetrics-text; version=1.0.0; charset=utf-8",
];

/// Who may see the explorers.
pub enum Audience {
    /// The room is closed, and its door has checked each visitor's token. The explorers have the same key.
    Visitors { key: PathBuf },
    /// The room is open, perhaps through a proxy, but the explorers are not. A link cannot send a header, so the owner's page
    /// exchanges the control token for a cookie (`NAME=VALUE`) that opens only the explorers.
    Owner { token: Arc<str>, cookie: String },
}

impl Audience {
    pub fn of_open_room(room: SocketAddr, token: &Arc<str>) -> Result<Audience, Error> {
        // All ports of a host share their cookies, so each room needs its own name.
        let cookie = format!("tally-explorers-{}={}", room.port(), new_token()?);
        Ok(Audience::Owner { token: Arc::clone(token), cookie })
    }

    fn admits(&self, headers: &HeaderMap) -> bool {
        let Audience::Owner { token, cookie } = self else { return true };
        let lines = headers.get_all(header::COOKIE).into_iter().filter_map(|line| line.to_str().ok());
        has_token(headers, token) || lines.flat_map(|line| line.split("; ")).any(|given| same_token(given, cookie))
    }

    /// The proxy's own token for a closed explorer. The node has the key, so it learns nothing from this token.
    fn token_for_node(&self) -> Option<String> {
        let Audience::Visitors { key } = self else { return None };
        let end = now_seconds().saturating_add(TOKEN_SECONDS);
        TokenKey::read(key)?
            .sign(&Claims { user: "control-room".to_owned(), rights: Rights::pages(), end, fingerprint: None })
            .ok()
    }
}

struct Proxy {
    hub: Arc<Hub>,
    audience: Audience,
    requests: Semaphore,
    fetches: Arc<Semaphore>,
    inquiries: Arc<Inquiries>,
}

pub fn routes(hub: Arc<Hub>, audience: Audience) -> Router {
    let fetches = Arc::new(Semaphore::new(FETCHES_AT_ONCE));
    let proxy = Proxy { hub, audience, requests: Semaphore::new(MAX_REQUESTS), fetches, inquiries: Arc::default() };

    Router::new()
        .route("/explorer/log-in", post(log_in))
        .route(outage::SCRIPT_PATH, get(outage::script))
        .route("/explorer/{node}", get(show_page))
        .route("/explorer/{node}/", get(show_page))
        .route(&format!("/explorer/{{node}}{}", live::SCRIPT_PATH), get(live::script))
        .route("/explorer/{node}/{*page}", get(show_page))
        .with_state(Arc::new(proxy))
}

fn path_of(node: &str) -> String {
    format!("/explorer/{node}")
}

/// Sets the cookie of [`Audience::Owner`]. It has no `Path`, so browsers send it only below `/explorer`.
async fn log_in(State(proxy): State<Arc<Proxy>>, headers: HeaderMap) -> Response {
    match &proxy.audience {
        Audience::Owner { token, cookie } if has_token(&headers, token) => {
            let is_encrypted = SiteUrl::of(&headers, &Extensions::new()).is_encrypted();
            let cookie = format!("{cookie}; HttpOnly; SameSite=Lax{}", if is_encrypted { "; Secure" } else { "" });
            (StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response()
        }
        _ => StatusCode::NO_CONTENT.into_response(),
    }
}

#[derive(Deserialize)]
struct Route {
    node: String,
}

async fn show_page(
    State(proxy): State<Arc<Proxy>>,
    Path(Route { node }): Path<Route>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let Some(page) = page_of(&node, &uri) else { return Failure::UnknownNode.response(&node) };
    let failure = match proxy.forward(&node, &page, &headers).await {
        Ok(response) => return response,
        Err(failure) => failure,
    };

    let state = match failure {
        _ if wants_json(&uri, &headers) => return failure.response(&node),
        Failure::Stopped => "is not running",
        Failure::NoAnswer | Failure::TooSlow => "does not answer",
        _ => return failure.response(&node),
    };
    let page = outage::page(&proxy.navigation(&node, &page), state);
    (failure.explain().0, Html(page)).into_response()
}

fn page_of(node: &str, uri: &Uri) -> Option<WantedPage> {
    let page = uri.path_and_query()?.as_str().strip_prefix(&path_of(node))?;
    Some(WantedPage::parse(page.trim_start_matches('/')))
}

fn wants_json(uri: &Uri, headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|accept| accept.to_str().ok()).unwrap_or_default();
    uri.path().ends_with(".json") || (accept.contains("application/json") && !accept.contains("text/html"))
}

impl Proxy {
    async fn forward(&self, node: &str, page: &WantedPage, headers: &HeaderMap) -> Result<Response, Failure> {
        if !self.audience.admits(headers) {
            return Err(Failure::NoToken);
        }

        let _request = self.requests.try_acquire().map_err(|_| Failure::Busy)?;
        let Ok(Ok(turn)) = timeout(TIME_LIMIT, Arc::clone(&self.fetches).acquire_owned()).await else {
            return Err(Failure::Busy);
        };

        let request = PageRequest {
            address: self.address_of(node)?,
            page: page.clone(),
            navigation: self.navigation(node, page),
            prefix: path_of(node),
            accept: headers.get(header::ACCEPT).cloned(),
            token: self.audience.token_for_node(),
        };
        let hub = Arc::clone(&self.hub);
        let inquiries = Arc::clone(&self.inquiries);

        let fetched = tokio::task::spawn_blocking(move || {
            // The turn lasts as long as the thread works, also if the browser disconnects.
            let _turn = turn;
            request.respond(|| inquiries.answer(&hub, request.question(), request.token.as_deref()))
        });
        fetched.await.map_err(|error| Failure::Unreadable(error.to_string()))?
    }

    fn address_of(&self, name: &str) -> Result<SocketAddr, Failure> {
        let node = self.hub.nodes().into_iter().find(|node| node.name == name).ok_or(Failure::UnknownNode)?;
        local_explorer(&node)
    }

    fn navigation(&self, node: &str, page: &WantedPage) -> Navigation {
        let listed = self.hub.nodes().into_iter().filter(|other| other.name == node || local_explorer(other).is_ok());
        Navigation { node: node.to_owned(), nodes: listed.map(|other| other.name).collect(), page: page.path.clone() }
    }
}

/// A node reports its address itself, and must not send the proxy to another machine.
fn local_explorer(node: &NodeState) -> Result<SocketAddr, Failure> {
    let addresses = node.reachable().ok_or(Failure::Stopped)?;
    addresses.web.filter(|web| web.ip().is_loopback()).ok_or(Failure::NoExplorer)
}

/// The time limit covers the whole response. `token` opens a closed explorer.
fn request_to_node(url: &str, token: Option<&str>, limit: Duration) -> RequestBuilder<WithoutBody> {
    let config = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).max_redirects(0);
    let request = config.timeout_global(Some(limit)).build().new_agent().get(url);

    match token {
        Some(token) => request.header(header::AUTHORIZATION, format!("Bearer {token}")),
        None => request,
    }
}

/// The parts of a node's response that the proxy passes on.
struct NodeResponse {
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
}

/// A node learns nothing else about a request.
struct PageRequest {
    address: SocketAddr,
    page: WantedPage,
    /// The room adds this to the node's page.
    navigation: Navigation,
    /// The node begins its links with this path. The room's server adds the path of `--public-url` in front.
    prefix: String,
    accept: Option<HeaderValue>,
    token: Option<String>,
}

impl PageRequest {
    /// The node's page, with the room's links.
    fn respond(&self, find_leads: impl Fn() -> Leads) -> Result<Response, Failure> {
        let mut response = self.fetch(&self.page.path_with_version(), TIME_LIMIT)?;

        // The node cannot know that other nodes have learnt something.
        let is_outdated = |shown: &String| *shown != find_leads().version();
        if response.status == StatusCode::NO_CONTENT && self.page.leads_version.as_ref().is_some_and(is_outdated) {
            response = self.fetch(&self.page.path, TIME_LIMIT)?;
        }

        let NodeResponse { status, headers, mut body } = response;
        if headers[header::CONTENT_TYPE] == HTML {
            // As text, the page cannot begin with the mark of another encoding, in which it could hide a refresh.
            let mut page = self.navigation.add_to(&String::from_utf8_lossy(&body));
            if status == StatusCode::NOT_FOUND || (status == StatusCode::OK && self.page.is_forks()) {
                page = find_leads().add_to(&page, &self.page.path);
            }
            // This comes last, because the room's links repeat a path that the node may have chosen.
            body = without_refresh(&page).into_bytes();
        }
        Ok((status, headers, Body::from(body)).into_response())
    }

    fn question(&self) -> Question {
        let node = self.navigation.node.clone();
        match self.page.is_forks() {
            true => Question::Forks { node },
            false => Question::Page { node, path: self.page.path.clone() },
        }
    }

    fn fetch(&self, path: &str, limit: Duration) -> Result<NodeResponse, Failure> {
        let url = format!("http://{}/{path}", self.address);
        let mut request =
            request_to_node(&url, self.token.as_deref(), limit).header("x-forwarded-prefix", &self.prefix);
        if let Some(accept) = &self.accept {
            request = request.header(header::ACCEPT, accept);
        }

        let mut answer = request.call()?;
        let headers = self.safe_headers(answer.status(), answer.headers())?;
        let body = answer.body_mut().with_config().limit(MAX_PAGE_BYTES).read_to_vec()?;
        Ok(NodeResponse { status: answer.status(), headers, body })
    }

    fn safe_headers(&self, status: StatusCode, sent: &HeaderMap) -> Result<HeaderMap, Failure> {
        if status.is_informational() {
            return Err(Failure::Unreadable(format!("unexpected status {status}")));
        }

        let kind =
            sent.get(header::CONTENT_TYPE).and_then(|kind| CONTENT_TYPES.into_iter().find(|known| kind == known));
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind.unwrap_or("text/plain; charset=utf-8")));

        let policy = match kind {
            Some(HTML) => format!("{PAGE_SANDBOX}; {}", live::content_security_policy()),
            _ => NOTHING_RUNS.to_owned(),
        };
        let policy = HeaderValue::try_from(policy).unwrap_or(HeaderValue::from_static(NOTHING_RUNS));
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);

        if status.is_redirection() {
            let location = sent.get(header::LOCATION).filter(|location| is_below(&self.prefix, location));
            headers.insert(header::LOCATION, location.ok_or(Failure::ForeignRedirect)?.clone());
        }
        Ok(headers)
    }
}

/// A sandbox that allows a script also follows `<meta http-equiv="refresh">`, to any site. With its hyphen as a
/// character reference, the word is no longer that attribute, but still looks the same in a memo.
fn without_refresh(page: &str) -> String {
    let mut safe = String::with_capacity(page.len());
    let mut copied = 0;

    for (start, _) in page.to_ascii_lowercase().match_indices("http-equiv") {
        let hyphen = start + "http".len();
        safe.push_str(&page[copied..hyphen]);
        safe.push_str("&#45;");
        copied = hyphen + 1;
    }
    safe + &page[copied..]
}

/// Browsers also read `%2e%2e` as `..` and `\` as `/`, so the path may have only plain characters.
fn is_below(prefix: &str, location: &HeaderValue) -> bool {
    let path = location.to_str().ok().and_then(|location| location.split(['?', '#']).next());
    let Some(page) = path.and_then(|path| path.strip_prefix(prefix)) else { return false };

    let is_plain = page.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte));
    is_plain && page.starts_with('/') && !page.contains("..")
}

#[derive(Debug, PartialEq, Eq)]
enum Failure {
    NoToken,
    Busy,
    UnknownNode,
    Stopped,
    NoExplorer,
    NoAnswer,
    TooSlow,
    TooLarge,
    ForeignRedirect,
    Unreadable(String),
}

impl From<ureq::Error> for Failure {
    fn from(error: ureq::Error) -> Failure {
        match error {
            ureq::Error::Timeout(_) => Failure::TooSlow,
            ureq::Error::Io(_) | ureq::Error::ConnectionFailed => Failure::NoAnswer,
            ureq::Error::BodyExceedsLimit(_) => Failure::TooLarge,
            error => Failure::Unreadable(error.to_string()),
        }
    }
}

impl Failure {
    fn response(&self, node: &str) -> Response {
        let (status, reason) = self.explain();
        (status, format!("cannot show the explorer of {node}: {reason}\n")).into_response()
    }

    fn explain(&self) -> (StatusCode, &str) {
        match self {
            Failure::NoToken => (
                StatusCode::UNAUTHORIZED,
                "it needs a token. Open the address that `testnet up` printed, or start the network with --closed and \
                 invite visitors with `testnet token`",
            ),
            Failure::Busy => (StatusCode::TOO_MANY_REQUESTS, "too many requests at the same time; try again"),
            Failure::UnknownNode => (StatusCode::NOT_FOUND, "this network has no such node"),
            Failure::Stopped => (StatusCode::SERVICE_UNAVAILABLE, "the node is not running"),
            Failure::NoExplorer => (StatusCode::NOT_FOUND, "the node has no explorer on this machine"),
            Failure::NoAnswer => (StatusCode::BAD_GATEWAY, "the node does not answer"),
            Failure::TooSlow => (StatusCode::GATEWAY_TIMEOUT, "the node did not answer in time"),
            Failure::TooLarge => (StatusCode::BAD_GATEWAY, "the page is too large"),
            Failure::ForeignRedirect => (StatusCode::BAD_GATEWAY, "the node redirects to a page outside its explorer"),
            Failure::Unreadable(reason) => (StatusCode::BAD_GATEWAY, reason.as_str()),
        }
    }
}

/// The addresses of the explorers for a client that cannot reach the nodes' own ports.
pub struct ForwardedLinks(SiteUrl);

impl ForwardedLinks {
    /// `None` if the client called the room's own port on this machine.
    pub fn for_request(request: &Parts, room: SocketAddr) -> Option<ForwardedLinks> {
        // Without the extensions, this ignores `--public-url`.
        let called = SiteUrl::of(&request.headers, &Extensions::new());
        let is_local = ["localhost", "127.0.0.1", "[::1]"].contains(&called.host())
            || called.host_in_certificate().parse() == Ok(room.ip());

        let is_direct = is_local && called.port() == room.port();
        (!is_direct).then(|| ForwardedLinks(SiteUrl::of(&request.headers, &request.extensions)))
    }

    pub fn url_of(&self, node: &str) -> String {
        format!("{}{}", self.0, path_of(node))
    }

    /// Replaces each node's `web` in JSON that was written once for all clients. No string in it can match, because
    /// the quotes in strings are escaped.
    pub fn rewrite(&self, json: &str, nodes: &[NodeState]) -> String {
        let field = |url: &str| format!("\"web\":\"{url}\"");
        let mut json = json.to_owned();

        for node in nodes {
            if let Some(direct) = node.addresses.and_then(|addresses| addresses.web_url()) {
                json = json.replace(&field(&direct), &field(&self.url_of(&node.name)));
            }
        }
        json
    }
}

#[cfg(test)]
mod tests;
