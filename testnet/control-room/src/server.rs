//! The HTTP server of the control room: the page, the state and the events for everybody, the controls for those who
//! have the token. Of the page's scripts, only `room.js` and `connection.js` know that there is a server.

use std::convert::Infallible;
use std::future::pending;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{DefaultBodyLimit, FromRequest, Path, Query, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::map_request_with_state;
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use futures_util::stream;
use maud::{DOCTYPE, PreEscaped, html};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tally_net::files::{Error, Kind};
use tally_primitives::hash::BlockHash;
use tally_process::failure::Failure;
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::controls::Action;
use tally_tls::server::ServerCertificate;
use tally_ui::page as stage;
use tally_ui::scripts::{Script, join};
use tally_web::door::{Door, Pass};
use tally_web::listener::Limited;
use tally_web::page::{self, Frame, Link};
use tally_web::security::{AllowedHosts, protect_site};
use tally_web::server::{Encryption, Server as WebServer};
use tally_web::site::SiteUrl;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, broadcast, oneshot};
use tokio::time::timeout;

use super::access::{SITE, has_token};
use super::controls::{self, Controls};
use super::explorers::{self, Audience, ForwardedLinks};
use super::visitors::Visitors;
use crate::class;
use crate::hub::Hub;
use crate::queue::{Priority, Queue};
use crate::scene::{OpenPage, PageId, Scene};

const BATCH: Duration = Duration::from_millis(80);

const SCENE_TICK: Duration = Duration::from_millis(250);

/// Marks the controls of a scene, which are undone at its end.
const SCENE_HEADER: &str = "x-tally-scene";

/// After this time without events the server sends a comment or a ping, so that the connection stays open.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// A WebSocket whose client reads nothing for this long is closed.
const SEND_LIMIT: Duration = Duration::from_secs(30);

/// Pages send nothing through their WebSocket.
const MAX_RECEIVED_BYTES: usize = 1 << 10;

/// A test fills the room and holds both ends of each connection, within the 256 open files that macOS allows.
const MAX_PAGES: usize = if cfg!(test) { 8 } else { 64 };

/// One connection for every page, and as many for other requests. When all are in use, the one that was idle for
/// longest is closed.
const CONNECTIONS: usize = 2 * MAX_PAGES;

/// Connections that are kept for requests with the token.
const KEPT_PLACES: usize = MAX_PAGES / 2;

/// An idle connection is closed after this time, or when another needs its slot. No control takes longer.
const IDLE_LIMIT: Duration = crate::access::CONTROL_LIMIT;

/// Requests for single blocks need no token. They have places of their own, so that they cannot delay controls.
const BLOCKS_AT_ONCE: usize = 8;

const BODY_LIMIT: Duration = Duration::from_secs(10);

/// The same without the token.
const STRANGERS_BODY_LIMIT: Duration = Duration::from_secs(1);

const MAX_BODY_BYTES: usize = 16 << 10;

/// The state of an attack lists its blocks, which may be thousands.
const MAX_ATTACK_BYTES: usize = 4 << 20;

/// Dropping it stops the server.
#[derive(Debug)]
pub struct Server {
    url: String,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

#[derive(Clone)]
struct App {
    address: SocketAddr,
    hub: Arc<Hub>,
    /// `None` if the nodes run elsewhere.
    controls: Option<Arc<Controls>>,
    scene: Arc<Scene>,
    /// Host names that browsers may use, beside addresses and localhost.
    hosts: AllowedHosts,
    token: Arc<str>,
    /// `None` if everybody may look.
    door: Option<Door>,
    pages: Arc<Semaphore>,
    queue: Arc<Queue>,
    blocks_at_once: Arc<Semaphore>,
}

impl Server {
    /// Serves in a thread of its own. If it `is_closed`, visitors need a token. With a certificate, it speaks TLS.
    pub fn start(
        address: SocketAddr,
        controls: &Arc<Controls>,
        token: &str,
        is_closed: bool,
        certificate: Option<ServerCertificate>,
        public: Option<SiteUrl>,
    ) -> Result<Server, Error> {
        let token: Arc<str> = token.into();
        let door = is_closed.then(|| Door::new(SITE, Visitors::new(&controls.net.layout.token_key(), &token)));
        let hosts = |port| {
            let forwarded = crate::access::codespace_host(port, |name| std::env::var(name).ok());
            AllowedHosts::new(forwarded.as_slice()).with_public(public)
        };

        Server::open(address, &controls.hub, Some(Arc::clone(controls)), hosts, token, door, certificate)
    }

    /// Serves a page without controls, for nodes that run elsewhere.
    pub fn watching(
        address: SocketAddr,
        hub: &Arc<Hub>,
        hosts: AllowedHosts,
        certificate: Option<ServerCertificate>,
    ) -> Result<Server, Error> {
        // Nobody learns this token.
        Server::open(address, hub, None, |_| hosts, tally_net::web::new_token()?.into(), None, certificate)
    }

    fn open(
        address: SocketAddr,
        hub: &Arc<Hub>,
        controls: Option<Arc<Controls>>,
        hosts_for_port: impl FnOnce(u16) -> AllowedHosts,
        token: Arc<str>,
        door: Option<Door>,
        certificate: Option<ServerCertificate>,
    ) -> Result<Server, Error> {
        let places = |count| Arc::new(Semaphore::new(count));
        let pages = places(MAX_PAGES);
        let queue = Arc::new(Queue::new());
        let (hub, blocks_at_once) = (Arc::clone(hub), places(BLOCKS_AT_ONCE));

        let failed = |source| Error::Web { address, source };
        let listener = TcpListener::bind(address).map_err(failed)?;
        listener.set_nonblocking(true).map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        let hosts = hosts_for_port(address.port());

        let audience = match &controls {
            Some(controls) if door.is_some() => Audience::Visitors { key: controls.net.layout.token_key() },
            _ => Audience::of_open_room(address, &token)?,
        };
        let scene = Arc::default();
        let app = App { address, hub, controls, scene, hosts, token, door, pages, queue, blocks_at_once };

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
        let url = format!("{}://{address}", if certificate.is_some() { "https" } else { "http" });
        let encryption = certificate.map(|own| Encryption { certificate: Arc::new(own), asks_clients: false });
        let (stop, stopped) = oneshot::channel();
        let thread = std::thread::spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    () = serve(listener, app, audience, encryption) => {}
                    _ = stopped => {}
                }
            });
            // Without waiting for controls that still work. What they started is stopped by others.
            runtime.shutdown_background();
        });
        Ok(Server { url, stop: Some(stop), thread: Some(thread) })
    }

    pub fn url(&self) -> &str {
        &self.url
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The thread ends when this sender is gone.
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

async fn serve(listener: TcpListener, app: App, audience: Audience, encryption: Option<Encryption>) {
    let Ok(listener) = tokio::net::TcpListener::from_std(listener) else {
        return;
    };
    let hub = Arc::clone(&app.hub);
    let token = Arc::clone(&app.token);
    let hosts = app.hosts.clone();
    let door = app.door.clone();
    let class = app.controls.as_ref().and_then(|controls| controls.class.clone());
    tokio::spawn(watch_scene(app.clone()));

    let routes = Router::new()
        .merge(router_assets().route_layer(map_request_with_state(app.clone(), notice_loading)))
        .route("/api/state", get(state))
        .route("/api/events", get(events))
        .route("/api/block/{hash}", get(block))
        .route("/api/control", post(control))
        .route("/api/attack", post(attack))
        .route("/api/scene/{page}", post(scene).delete(scene))
        .route("/api/save", post(save))
        .route("/api/restore", post(restore))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(app)
        .merge(explorers::routes(Arc::clone(&hub), audience));
    let routes = match door {
        Some(door) => door.close(routes),
        None => routes,
    };
    // Phones have no token, and see nothing of the control room.
    let routes = match &class {
        Some(class) => routes.merge(class.routes()),
        None => routes,
    };
    let routes = protect_site(routes, hosts);

    let connections = CONNECTIONS + if class.is_some() { class::CONNECTIONS } else { 0 };
    let server = WebServer::new(Limited::new(listener, connections).with_idle_limit(IDLE_LIMIT))
        .encrypted(encryption)
        .keep_room(KEPT_PLACES, move |request| has_token(&request.headers, &token));

    // Never resolves: the server ends when this function is dropped.
    let serving = server.serve(routes, pending());
    let flushing = async {
        loop {
            hub.pause(BATCH).await;
            hub.flush();
        }
    };
    let running_class = async {
        match class {
            Some(class) => class.run().await,
            None => pending().await,
        }
    };
    tokio::select! {
        () = serving => {}
        () = flushing => {}
        () = running_class => {}
    }
}

async fn notice_loading(State(app): State<App>, request: Request) -> Request {
    if request.uri().path() == "/" {
        app.scene.expect_page();
    }
    request
}

async fn watch_scene(app: App) {
    while let Some(controls) = app.controls.clone() {
        app.hub.pause(SCENE_TICK).await;

        let scene = Arc::clone(&app.scene);
        // If this fails, the next tick tries again.
        let _ = tokio::task::spawn_blocking(move || scene.tick(&controls)).await;
    }
}

/// `/api/scene/N`: the page that listens at `/api/events?page=N` joins the scene with `POST`, and leaves it with
/// `DELETE`. Only our own page sends this.
async fn scene(State(app): State<App>, Path(page): Path<PageId>, request: Request) -> Response {
    let Some(controls) = controls_for(&app, request.headers()) else {
        return refuse_stranger(&app, request).await;
    };

    let joins = request.method() == Method::POST;
    let scene = Arc::clone(&app.scene);
    let work = move || {
        if joins {
            scene.join(page);
        } else {
            scene.leave(page, &controls);
        }
        Ok(json!({ "ok": true }))
    };
    carry_out(&app, Priority::Urgent, work).await
}

async fn state(State(app): State<App>, request: Parts) -> Response {
    app.hub.note_use();
    let mut state = app.hub.with(|model, now_ms| model.snapshot(now_ms));

    if let Some(links) = ForwardedLinks::for_request(&request, app.address) {
        for node in state.nodes.iter_mut().filter(|node| node.web.is_some()) {
            node.web = Some(links.url_of(&node.name));
        }
    }
    Json(state).into_response()
}

/// The bytes that a block's hash is made of. Like the explorer, this is for everybody.
async fn block(State(app): State<App>, Path(hash): Path<String>) -> Response {
    let Ok(hash) = hash.parse::<BlockHash>() else {
        return refusal(StatusCode::BAD_REQUEST, "a block's hash has 64 hex digits", None, Kind::Usage);
    };
    let Ok(place) = Arc::clone(&app.blocks_at_once).try_acquire_owned() else {
        return refusal(StatusCode::TOO_MANY_REQUESTS, "too many requests at the same time", None, Kind::Other);
    };
    let found = tokio::task::spawn_blocking(move || {
        let _place = place;
        controls::describe_block(&app.hub.clients(), hash)
    });
    match found.await {
        Ok(Ok(block)) => Json(block).into_response(),
        Ok(Err(error)) => refusal(StatusCode::NOT_FOUND, &error.to_string(), None, error.kind()),
        Err(error) => refusal(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string(), None, Kind::Other),
    }
}

struct Watcher {
    hub: Arc<Hub>,
    next: Option<Arc<str>>,
    batches: broadcast::Receiver<Arc<str>>,
    /// What a visitor of a closed room has shown.
    pass: Option<(Door, Pass)>,
    links: Option<ForwardedLinks>,
    _place: OwnedSemaphorePermit,
    _page: Option<OpenPage>,
}

#[derive(Deserialize)]
struct EventsQuery {
    page: Option<PageId>,
}

/// Sends events as long as the client wants them, as a stream or through a WebSocket. A browser allows six streams for
/// all its tabs, and they would keep every other request waiting; it allows many more WebSockets.
async fn events(
    State(app): State<App>,
    Query(query): Query<EventsQuery>,
    pass: Option<Extension<Pass>>,
    request: Parts,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    let Ok(place) = Arc::clone(&app.pages).try_acquire_owned() else {
        return refusal(StatusCode::SERVICE_UNAVAILABLE, "too many pages are open", Some("close one"), Kind::Other);
    };
    let (first, batches) = app.hub.join();
    let pass = app.door.zip(pass.map(|Extension(pass)| pass));
    let links = ForwardedLinks::for_request(&request, app.address);
    let page = query.page.map(|page| app.scene.connect(page));
    let watcher = Watcher { hub: app.hub, next: Some(first), batches, pass, links, _place: place, _page: page };
    if let Ok(upgrade) = upgrade {
        let upgrade = upgrade.max_message_size(MAX_RECEIVED_BYTES).max_frame_size(MAX_RECEIVED_BYTES);
        return upgrade.on_upgrade(|socket| watcher.send_all(socket));
    }
    let body = stream::unfold(watcher, |mut watcher| async {
        let bytes = match watcher.next().await? {
            // Our JSON has no line breaks, which would end the message.
            News::Batch(batch) => format!("data: {batch}\n\n").into(),
            News::Nothing => Bytes::from_static(b":\n\n"),
        };
        Some((Ok::<Bytes, Infallible>(bytes), watcher))
    });
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // Otherwise nginx holds events back until its buffer is full.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    (headers, Body::from_stream(body)).into_response()
}

enum News {
    /// An array of events in JSON.
    Batch(Arc<str>),
    /// Nothing has happened for a while.
    Nothing,
}

impl Watcher {
    /// What to send next; `None` when the room closes, or when the visitor's token has ended.
    async fn next(&mut self) -> Option<News> {
        let mut news = self.wait().await?;
        if let (News::Batch(batch), Some(links)) = (&mut news, &self.links) {
            *batch = links.rewrite(batch, &self.hub.nodes()).into();
        }

        self.pass.as_ref().is_none_or(|(door, pass)| door.is_open_for(pass)).then_some(news)
    }

    async fn wait(&mut self) -> Option<News> {
        if let Some(first) = self.next.take() {
            return Some(News::Batch(first));
        }
        match timeout(KEEP_ALIVE, self.batches.recv()).await {
            Ok(Ok(batch)) => Some(News::Batch(batch)),
            Ok(Err(RecvError::Lagged(_))) => {
                // The page was too slow and missed events. The whole state replaces them.
                let (state, batches) = self.hub.join();
                self.batches = batches;
                Some(News::Batch(state))
            }
            Ok(Err(RecvError::Closed)) => None,
            Err(_) => Some(News::Nothing),
        }
    }

    async fn send_all(mut self, mut socket: WebSocket) {
        loop {
            let message = tokio::select! {
                news = self.next() => match news {
                    Some(News::Batch(batch)) => Message::text(&*batch),
                    Some(News::Nothing) => Message::Ping(Bytes::new()),
                    None => return,
                },
                // Only reading shows that the client is gone.
                received = socket.recv() => match received {
                    Some(Ok(_)) => continue,
                    Some(Err(_)) | None => return,
                },
            };
            if !matches!(timeout(SEND_LIMIT, socket.send(message)).await, Ok(Ok(()))) {
                return;
            }
        }
    }
}

/// The controls, for a client that has the token.
fn controls_for(app: &App, headers: &HeaderMap) -> Option<Arc<Controls>> {
    app.controls.clone().filter(|_| has_token(headers, &app.token))
}

async fn refuse_stranger(app: &App, request: Request) -> Response {
    // Read the body, because unread bytes would reset the connection before the client has read the answer. Not for
    // long, because anybody can do this.
    let _ = timeout(STRANGERS_BODY_LIMIT, to_bytes(request.into_body(), MAX_BODY_BYTES)).await;
    if app.controls.is_none() {
        let hint = "control its nodes where they run, for example with docker or kubectl";
        return refusal(StatusCode::CONFLICT, "this page only shows the network", Some(hint), Kind::Other);
    }
    let hint = "open the address that `testnet up` printed, with #token=… at its end";
    refusal(StatusCode::UNAUTHORIZED, "controls need the token", Some(hint), Kind::Other)
}

/// `POST /api/save`, for `testnet save`: saves the network as `saved.tar.gz` in its own directory. The client gets no
/// part of it, and cannot choose the place.
async fn save(State(app): State<App>, request: Request) -> Response {
    let Some(controls) = controls_for(&app, request.headers()) else {
        return refuse_stranger(&app, request).await;
    };
    carry_out(&app, Priority::Exclusive, move || controls.save().map(|()| json!({ "ok": true }))).await
}

/// `POST /api/restore`, for `testnet restore`. That command has unpacked the file in the network's directory, so a
/// client cannot name any other.
async fn restore(State(app): State<App>, request: Request) -> Response {
    let Some(controls) = controls_for(&app, request.headers()) else {
        return refuse_stranger(&app, request).await;
    };
    let scene = Arc::clone(&app.scene);
    match read_json(request).await {
        Ok(request) => {
            carry_out(&app, Priority::Exclusive, move || Ok(json!(scene.restore(&controls, &request)?))).await
        }
        Err(refusal) => refusal,
    }
}

/// `POST /api/attack`: an attack reports its state, or `null` if that has not changed. It gets the miners' `speed` and
/// the allowed `steps`. Controls that take long must not delay it.
async fn attack(State(app): State<App>, request: Request) -> Response {
    let Some(controls) = controls_for(&app, request.headers()) else {
        return refuse_stranger(&app, request).await;
    };
    let body = timeout(BODY_LIMIT, to_bytes(request.into_body(), MAX_ATTACK_BYTES)).await;
    let state = body.ok().and_then(|body| serde_json::from_slice::<Option<AttackState>>(&body.ok()?).ok());
    let Some(state) = state else {
        return refusal(
            StatusCode::BAD_REQUEST,
            "expected the state of an attack, as JSON of at most 4 MiB",
            None,
            Kind::Usage,
        );
    };
    match tokio::task::spawn_blocking(move || controls.follow_attack(state)).await {
        Ok(reply) => Json(reply).into_response(),
        Err(error) => refusal(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string(), None, Kind::Other),
    }
}

async fn control(State(app): State<App>, request: Request) -> Response {
    let Some(controls) = controls_for(&app, request.headers()) else {
        return refuse_stranger(&app, request).await;
    };
    let is_of_scene = request.headers().contains_key(SCENE_HEADER);
    let scene = Arc::clone(&app.scene);
    let action: Action = match read_json(request).await {
        Ok(action) => action,
        Err(refusal) => return refusal,
    };

    let priority = Priority::of(&action);
    let work = move || {
        let outcome = scene.run(&controls, &action, is_of_scene)?;
        let mut reply = action.reply(&outcome.answer);
        if let Some(warning) = outcome.warning {
            reply["warning"] = json!(warning);
        }
        Ok(reply)
    };
    carry_out(&app, priority, work).await
}

async fn read_json<T: DeserializeOwned>(request: Request) -> Result<T, Response> {
    match timeout(BODY_LIMIT, Json::<T>::from_request(request, &())).await {
        Ok(Ok(Json(value))) => Ok(value),
        Ok(Err(rejection)) => Err(refusal(StatusCode::BAD_REQUEST, &rejection.body_text(), None, Kind::Usage)),
        Err(_) => Err(refusal(StatusCode::REQUEST_TIMEOUT, "the request did not arrive in time", None, Kind::Other)),
    }
}

/// Does the work of a control when it is its turn, and answers with its result.
async fn carry_out(
    app: &App,
    priority: Priority,
    work: impl FnOnce() -> Result<Value, Error> + Send + 'static,
) -> Response {
    let Some(turn) = app.queue.turn(priority).await else {
        let hint = Some("this one was not carried out; send it again later");
        return refusal(StatusCode::TOO_MANY_REQUESTS, "too many controls wait for their turn", hint, Kind::InUse);
    };
    let done = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        work()
    });
    match done.await {
        Ok(Ok(reply)) => Json(reply).into_response(),
        Ok(Err(error)) => {
            let status = if error.kind().is_bad_request() { StatusCode::BAD_REQUEST } else { StatusCode::CONFLICT };
            let answer =
                if let Error::Refusal(refusal) = &error { refusal.to_json() } else { to_json(&error.failure()) };
            (status, Json(answer)).into_response()
        }
        Err(error) => refusal(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string(), None, Kind::Other),
    }
}

fn refusal(status: StatusCode, error: &str, hint: Option<&str>, kind: Kind) -> Response {
    (status, Json(to_json(&Failure::new(kind, error, hint.map(str::to_owned))))).into_response()
}

/// The answer with an error. The subcommand that sent the request fails with the same kind and facts.
fn to_json(failure: &Failure<Kind>) -> Value {
    let mut answer = json!({ "error": failure.message, "kind": failure.kind, "code": failure.kind.exit_code() });
    if let Some(hint) = &failure.hint {
        answer["hint"] = json!(hint);
    }
    if !failure.facts.is_empty() {
        answer["facts"] = json!(failure.facts);
    }
    answer
}

/// The scripts of this server. The first one starts the page.
const SCRIPTS: [(&str, &str); 2] =
    [("room.js", include_str!("page/room.js")), ("connection.js", include_str!("page/connection.js"))];
const EMBEDDED: (&str, &str) = ("frame.js", include_str!("page/frame.js"));
const STYLE: &str = "/room.css";
const LINKS: [Link<'static>; 1] = [Link { href: "/", text: "Control room" }];

pub fn router_assets<S: Clone + Send + Sync + 'static>() -> Router<S> {
    let router = Router::new()
        .route("/", get(|| async { frame().response(&stage::content()) }))
        .route(
            "/frame",
            get(|| async { embedded().map(Html).map_err(|reason| (StatusCode::INTERNAL_SERVER_ERROR, reason)) }),
        )
        .route(page::STYLESHEET, get(page::stylesheet))
        .route(STYLE, get(|| async { page::css(stage::STYLES) }));
    SERVED_SCRIPTS.iter().fold(router, |router, Script { name, text }| {
        router.route(&format!("/{name}"), get(move || async move { page::javascript(text) }))
    })
}

/// All scripts are served side by side, whatever folders they come from. A test shows that none is refused.
static SERVED_SCRIPTS: LazyLock<Vec<Script>> = LazyLock::new(|| {
    let flatten = |script: Script| Some(Script { text: script.with_flat_imports("./").ok()?, name: script.name });
    scripts().into_iter().filter_map(flatten).collect()
});

fn scripts() -> Vec<Script> {
    let own = SCRIPTS.map(|(name, text)| Script::new(name, text));
    own.into_iter().chain(stage::scripts()).collect()
}

fn frame() -> Frame<'static> {
    Frame { site: SITE, title: "Control room", links: &LINKS, here: "/", script: Some("/room.js"), style: Some(STYLE) }
}

/// The whole page in one file, for a frame in somebody else's page. Its script is [`EMBEDDED`], which gets the events
/// by messages.
fn embedded() -> Result<String, String> {
    let (name, text) = EMBEDDED;
    let mut scripts = stage::scripts();
    scripts.push(Script::new(name, text));
    let script = join(&scripts, name)?;

    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="color-scheme" content="light dark";
                // Otherwise links such as #details would lead to the page around the frame.
                base href="about:srcdoc";
                style { (PreEscaped(page::STYLES)) (PreEscaped(stage::STYLES)) }
            }
            body {
                main #content { (stage::content()) }
                script type="module" { (PreEscaped(script)) }
            }
        }
    };
    Ok(page.into_string())
}

#[cfg(test)]
mod tests;
