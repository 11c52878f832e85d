//! The server of RPC: asks [`access`](super::access) who may do what, reads requests within limits, and answers in the client's version of JSON-RPC, by
//! HTTP or by WebSocket.
//!
//! Half of its connections are reserved for clients that know the cookie or the password. Some answers are long: they are
//! made on other threads, a few at a time, so that they delay neither the node nor short answers.

use std::collections::BTreeSet;
use std::future::pending;
use std::io::{self, ErrorKind};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::ws::{CloseCode, CloseFrame, Message, Utf8Bytes, WebSocket, WebSocketUpgrade, close_code};
use axum::extract::{FromRequestParts, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use serde::Serialize;
use serde_json::Value;
use tally_rpc::error::{FORBIDDEN, IN_WARMUP, INVALID_REQUEST, METHOD_NOT_FOUND, OUT_OF_MEMORY, PARSE_ERROR, RpcError};
use tally_rpc::events::{Event, Topic};
use tally_rpc::jsonrpc::{self, Incoming, Version};
use tally_web::listener::Limited;
use tally_web::pieces::{PIECE_BYTES, Pieces};
use tally_web::server::{Encryption, Server};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, broadcast, mpsc};
use tokio::time::{interval, sleep, timeout};
use tungstenite::Error as WebSocketError;
use tungstenite::error::ProtocolError;

use super::access::{Caller, Guard};
use super::methods::generate::generate_unsynced;
use super::methods::transactions::{MAX_GROUP, SEND_METHOD, send_group};
use super::methods::{Answer, arguments_of, call};
use super::{Context, MAX_BATCH, MAX_BODY_BYTES, reports_damage};
use crate::machine::task::{Boxed, blocking, boxed, start_runtime};
use crate::machine::{HTTP_CONNECTIONS, share_descriptors};
use crate::rpc::Result;

#[derive(Clone)]
struct App {
    context: Arc<Context>,
    guard: Arc<Guard>,
    websockets: Arc<Semaphore>,
}

/// Answers requests until the node must stop, and finishes those that it has begun.
pub fn serve(
    listener: TcpListener,
    context: Arc<Context>,
    guard: Arc<Guard>,
    encryption: Option<Encryption>,
) -> io::Result<Boxed<'static>> {
    let app = App {
        context: Arc::clone(&context),
        guard: Arc::clone(&guard),
        websockets: Arc::new(Semaphore::new(MAX_WEBSOCKETS)),
    };
    let router = Router::new().fallback(any(answer)).with_state(app);
    let serving = server(listener, guard, encryption).serve(router, async move { context.stopping().await });
    run_apart("rpc", boxed(serving))
}

/// During a repair: answers all requests with code -28, which Bitcoin Core uses while it starts. Runs until it is
/// dropped.
pub async fn refuse_during_repair(listener: TcpListener, guard: Arc<Guard>, encryption: Option<Encryption>) {
    let router = Router::new().fallback(any(refuse));
    server(listener, guard, encryption).serve(router, pending()).await;
}

fn server(listener: TcpListener, guard: Arc<Guard>, encryption: Option<Encryption>) -> Server {
    let places = share_descriptors(HTTP_CONNECTIONS);
    // Clients without the right cookie or password can only take half of the places.
    let server = Server::new(Limited::new(listener, places)).encrypted(encryption);
    server.keep_room(places / 2, move |request| guard.recognise(request))
}

const BODY_LIMIT: Duration = Duration::from_secs(30);

/// Reading a longer body takes more than a moment.
const LONG_BODY: usize = 64 << 10;

/// Answers a POST, or turns a GET into a WebSocket.
async fn answer(State(app): State<App>, mut request: Request) -> Response {
    let caller = match Guard::admit(&mut request).await {
        Ok(caller) => caller,
        Err(refusal) => return refusal.into_response(),
    };
    let (mut parts, body) = request.into_parts();
    if parts.method == Method::GET {
        return match WebSocketUpgrade::from_request_parts(&mut parts, &app).await {
            Ok(upgrade) => open_websocket(app, caller, upgrade),
            Err(rejection) => rejection.into_response(),
        };
    }
    if parts.method != Method::POST {
        let allow = [(header::ALLOW, "GET, POST")];
        let text = "use POST for JSON-RPC, or GET to open a WebSocket\n";
        return (StatusCode::METHOD_NOT_ALLOWED, allow, text).into_response();
    }
    match read(body).await {
        Ok(body) => answer_body(&app, &caller, body).await,
        Err(response) => response,
    }
}

/// The answer to each request during a repair. It closes the connection, so that the next one reaches the node itself.
async fn refuse(mut request: Request) -> Response {
    let caller = match Guard::admit(&mut request).await {
        Ok(caller) => caller,
        Err(refusal) => return refusal.into_response(),
    };
    let single = |answer: Option<jsonrpc::Response>| match answer {
        Some(answer) => json(status_of(&answer), &answer),
        None => StatusCode::NO_CONTENT.into_response(),
    };
    let mut response = match read(request.into_body()).await {
        Err(response) => response,
        Ok(body) => match Incoming::parse(&body, MAX_BATCH).map_err(Some).and_then(|all| caller.check_all(all)) {
            Err(refused) => single(refused),
            Ok(Incoming::Single(request)) => single(request.answer(in_repair())),
            Ok(Incoming::Batch(requests)) => {
                let answers: Vec<_> = requests
                    .into_iter()
                    .filter_map(|request| request.map_or_else(Some, |request| request.answer(in_repair())))
                    .collect();
                json(StatusCode::OK, &answers)
            }
        },
    };
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

fn in_repair() -> Result<Value> {
    let message = "the store is being repaired after damage; try again later";
    Err(RpcError::new(IN_WARMUP, message))
}

#[allow(clippy::result_large_err)] // The error is the answer.
async fn read(body: Body) -> Result<Bytes, Response> {
    match timeout(BODY_LIMIT, to_bytes(body, MAX_BODY_BYTES)).await {
        Ok(Ok(body)) => Ok(body),
        Ok(Err(_)) => Err((StatusCode::PAYLOAD_TOO_LARGE, format!("at most {MAX_BODY_BYTES} bytes\n")).into_response()),
        Err(_) => Err((StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time\n").into_response()),
    }
}

async fn answer_body(app: &App, caller: &Caller, body: Bytes) -> Response {
    let written = match parse(body).await.map_err(Some).and_then(|all| caller.check_all(all)) {
        Err(Some(refused)) => return json(status_of(&refused), &refused),
        Err(None) => None,
        Ok(incoming) => answer_incoming(&app.context, incoming).await,
    };
    let Some((status, mut text)) = written else {
        return StatusCode::NO_CONTENT.into_response();
    };
    text.push(b"\n");
    (status, [(header::CONTENT_TYPE, "application/json")], text.into_body()).into_response()
}

/// Reads requests. Long ones are read on another thread, so that others do not wait.
#[allow(clippy::result_large_err)] // The error is the answer.
async fn parse(body: Bytes) -> Result<Incoming, jsonrpc::Response> {
    if body.len() <= LONG_BODY {
        return Incoming::parse(&body, MAX_BATCH);
    }
    let parsed = blocking(move || Incoming::parse(&body, MAX_BATCH)).await;
    parsed.unwrap_or_else(|error| Err(jsonrpc::Response::failure(Version::Two, Value::Null, error.into())))
}

fn status_of(answer: &jsonrpc::Response) -> StatusCode {
    status(answer.version, answer.outcome.as_ref().err().map(|error| error.code))
}

/// In version 2.0 the body says everything. In older versions errors also have a status, as in Bitcoin Core.
fn status(version: Version, code: Option<i32>) -> StatusCode {
    match (version, code) {
        (Version::Two, Some(PARSE_ERROR)) => StatusCode::BAD_REQUEST,
        (Version::Two, _) | (Version::One, None) => StatusCode::OK,
        (Version::One, Some(METHOD_NOT_FOUND)) => StatusCode::NOT_FOUND,
        (Version::One, Some(INVALID_REQUEST)) => StatusCode::BAD_REQUEST,
        (Version::One, Some(FORBIDDEN)) => StatusCode::FORBIDDEN,
        (Version::One, Some(_)) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn json(status: StatusCode, answer: &impl Serialize) -> Response {
    match serde_json::to_vec(answer) {
        Ok(mut body) => {
            body.push(b'\n');
            (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
        }
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")).into_response(),
    }
}

const THREADS: usize = 2;

/// Maximum number of threads for slow work, such as reading the disk.
const SLOW_THREADS: usize = 16;

struct Threads(Option<Runtime>);

impl Drop for Threads {
    fn drop(&mut self) {
        // A runtime that is dropped by a task panics.
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Starts a server on threads of its own with this name. So nothing that its clients ask for can delay the threads that
/// carry the connections to peers. The returned future waits for the server's end, and dropping it ends the server.
pub(crate) fn run_apart(name: &'static str, server: Boxed<'static>) -> io::Result<Boxed<'static>> {
    let runtime = start_runtime(
        Builder::new_multi_thread().worker_threads(THREADS).max_blocking_threads(SLOW_THREADS).thread_name(name),
    )?;
    let running = runtime.spawn(server);
    let threads = Threads(Some(runtime));

    Ok(boxed(async move {
        if let Err(error) = running.await {
            tracing::error!(%error, "the {name} server has failed");
        }
        drop(threads);
    }))
}

const MAX_WEBSOCKETS: usize = 64;

/// Requests of one connection that are answered at the same time, so that a long poll does not block the others.
const REQUESTS_AT_ONCE: usize = 8;

/// How often the client is pinged. Pings keep an idle connection open, and show when it is dead.
const PING_INTERVAL: Duration = Duration::from_secs(30);

/// How often to check that the client's token has not expired or been revoked.
const TOKEN_INTERVAL: Duration = Duration::from_secs(1);

/// A client that reads nothing for this long is disconnected.
const SEND_LIMIT: Duration = Duration::from_secs(30);

/// How long the client has to read why its connection ends.
const CLOSE_LIMIT: Duration = Duration::from_secs(1);

fn open_websocket(app: App, caller: Caller, upgrade: WebSocketUpgrade) -> Response {
    let Ok(slot) = Arc::clone(&app.websockets).try_acquire_owned() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "too many WebSockets\n").into_response();
    };
    let upgrade = upgrade.max_message_size(MAX_BODY_BYTES).max_frame_size(MAX_BODY_BYTES);
    upgrade.on_upgrade(move |socket| async move {
        let events = app.context.node.subscribe();
        let (answers_in, answers) = mpsc::channel(REQUESTS_AT_ONCE);
        let session = Session {
            socket,
            context: app.context,
            guard: app.guard,
            caller,
            topics: BTreeSet::new(),
            answers_in,
            at_once: Arc::new(Semaphore::new(REQUESTS_AT_ONCE)),
            _slot: slot,
        };
        session.run(events, answers).await;
    })
}

/// A WebSocket connection: it answers requests, and sends the events that the client subscribed to.
struct Session {
    socket: WebSocket,
    context: Arc<Context>,
    guard: Arc<Guard>,
    caller: Caller,
    topics: BTreeSet<Topic>,
    answers_in: mpsc::Sender<Pieces>,
    at_once: Arc<Semaphore>,
    _slot: OwnedSemaphorePermit,
}

enum Over {
    /// The client is gone, or has stopped reading.
    Gone,
    /// The client closes the connection, and waits for our reply.
    Closed,
    Stopping,
    /// The client sent something unreadable.
    Refused(CloseCode, &'static str),
}

impl Over {
    fn from_error(error: axum::Error) -> Self {
        match error.into_inner().downcast_ref::<WebSocketError>() {
            Some(WebSocketError::Capacity(_)) => Self::Refused(close_code::SIZE, "the message is too large"),
            Some(WebSocketError::Utf8(_)) => Self::Refused(close_code::INVALID, "the text is not UTF-8"),
            Some(WebSocketError::Protocol(ProtocolError::ResetWithoutClosingHandshake)) => Self::Gone,
            Some(WebSocketError::Protocol(_)) => Self::Refused(close_code::PROTOCOL, "this is not a WebSocket frame"),
            _ => Self::Gone,
        }
    }
}

impl Session {
    async fn run(mut self, mut events: broadcast::Receiver<Event>, mut answers: mpsc::Receiver<Pieces>) {
        let (mut pings, mut token_checks) = (interval(PING_INTERVAL), interval(TOKEN_INTERVAL));
        let context = Arc::clone(&self.context);
        let stopping = context.stopping();
        tokio::pin!(stopping);
        let over = loop {
            // While the maximum number of requests is being answered, no more are read.
            let readable = self.at_once.available_permits() > 0;
            let step = tokio::select! {
                message = self.socket.recv(), if readable => match message {
                    Some(Ok(message)) => self.receive(message).await,
                    Some(Err(error)) => Err(Over::from_error(error)),
                    None => Err(Over::Gone),
                },
                Some(answer) = answers.recv() => self.send_answer(&answer).await,
                event = events.recv() => self.send_event(event).await,
                _ = pings.tick() => self.send(Message::Ping(Default::default())).await,
                _ = token_checks.tick(), if self.caller.has_token() => self.check_token(),
                () = &mut stopping => Err(Over::Stopping),
            };
            if let Err(over) = step {
                break over;
            }
        };
        self.close(over).await;
    }

    async fn close(&mut self, over: Over) {
        let (code, reason) = match over {
            Over::Gone => return,
            // tungstenite sends the reply during the next read.
            Over::Closed => return self.read_to_end().await,
            Over::Stopping => (close_code::AWAY, "the node stops"),
            Over::Refused(code, reason) => (code, reason),
        };
        if self.send(Message::Close(Some(CloseFrame { code, reason: reason.into() }))).await.is_err() {
            return;
        }
        self.read_to_end().await;
        if matches!(over, Over::Refused(..)) {
            // Unread bytes reset a connection when it is closed, so the client gets time to read the reason first.
            sleep(CLOSE_LIMIT).await;
        }
    }

    /// Reads until the client has closed its side too, or the time is up.
    async fn read_to_end(&mut self) {
        let _ = timeout(CLOSE_LIMIT, async { while let Some(Ok(_)) = self.socket.recv().await {} }).await;
    }

    async fn send(&mut self, message: Message) -> Result<(), Over> {
        match timeout(SEND_LIMIT, self.socket.send(message)).await {
            Ok(Ok(())) => Ok(()),
            _ => Err(Over::Gone),
        }
    }

    /// `answer` counts as unread until it is sent.
    async fn send_answer(&mut self, answer: &Pieces) -> Result<(), Over> {
        let text = Utf8Bytes::try_from(answer.concat()).map_err(|_| Over::Gone)?;
        self.send(Message::Text(text)).await
    }

    async fn send_json(&mut self, value: &impl Serialize) -> Result<(), Over> {
        let text = serde_json::to_string(value).map_err(|_| Over::Gone)?;
        self.send(Message::Text(text.into())).await
    }

    fn check_token(&self) -> Result<(), Over> {
        match self.guard.still_accepts(&self.caller) {
            true => Ok(()),
            false => Err(Over::Refused(close_code::POLICY, "the token has expired or was revoked: ask for a new one")),
        }
    }

    async fn receive(&mut self, message: Message) -> Result<(), Over> {
        self.check_token()?;
        let body = match message {
            Message::Text(text) => text.into(),
            Message::Binary(bytes) => bytes,
            Message::Close(_) => return Err(Over::Closed),
            Message::Ping(_) | Message::Pong(_) => return Ok(()),
        };
        match parse(body).await.map_err(Some).and_then(|all| self.caller.check_all(all)) {
            Err(Some(refused)) => self.send_json(&refused).await,
            Err(None) => Ok(()),
            Ok(Incoming::Single(request)) if matches!(request.method.as_str(), "subscribe" | "unsubscribe") => {
                let result = self.subscribe(&request);
                match request.answer(result) {
                    Some(answer) => self.send_json(&answer).await,
                    None => Ok(()),
                }
            }
            Ok(incoming) => {
                self.answer(incoming).await;
                Ok(())
            }
        }
    }

    /// Answers in a separate task, so that events continue in the meantime.
    async fn answer(&mut self, incoming: Incoming) {
        let Ok(permit) = Arc::clone(&self.at_once).acquire_owned().await else {
            return;
        };
        let context = Arc::clone(&self.context);
        let answers = self.answers_in.clone();
        tokio::spawn(boxed(async move {
            let written = answer_incoming(&context, incoming).await;
            drop(permit);
            if let Some((_, text)) = written {
                // The connection may have ended.
                let _ = answers.send(text).await;
            }
        }));
    }

    fn subscribe(&mut self, request: &jsonrpc::Request) -> Result<Value> {
        let arguments = arguments_of(&request.method, request.params.clone())?;
        if request.method == "unsubscribe" {
            self.topics.clear();
        } else {
            self.topics = arguments.required::<BTreeSet<Topic>>("topics")?;
        }
        Ok(Value::Bool(true))
    }

    async fn send_event(&mut self, event: Result<Event, broadcast::error::RecvError>) -> Result<(), Over> {
        let event = match event {
            Ok(event) => event,
            Err(broadcast::error::RecvError::Lagged(count)) => Event::Missed { count },
            Err(broadcast::error::RecvError::Closed) => return Err(Over::Stopping),
        };
        let topics = &self.topics;
        // Every subscriber must know that it missed events, whatever the topic.
        let is_wanted = event.topic().map_or(!topics.is_empty(), |topic| topics.contains(&topic));
        if is_wanted { self.send_json(&event.notification()).await } else { Ok(()) }
    }
}

/// Answers a request or a batch, with the status for HTTP; `None` if the client wants no answer.
///
/// Without the box, all methods would be compiled twice: for HTTP and for WebSocket.
fn answer_incoming(context: &Context, incoming: Incoming) -> Boxed<'_, Option<(StatusCode, Pieces)>> {
    boxed(async move {
        match incoming {
            Incoming::Single(request) => {
                let _turn = turn(&request.method).await;
                let answer = write(result_of(context, request).await?, MAX_ANSWER_BYTES).await;
                Some((status(answer.version, answer.code), answer.text))
            }
            Incoming::Batch(requests) => Some((StatusCode::OK, answer_batch(context, requests).await?)),
        }
    })
}

async fn result_of(context: &Context, mut request: jsonrpc::Request) -> Option<jsonrpc::Response<Answer>> {
    let params = std::mem::take(&mut request.params);
    let result = call(context, &request.method, params).await;
    conclude(context, &request, result)
}

fn conclude(
    context: &Context,
    request: &jsonrpc::Request,
    result: Result<Answer>,
) -> Option<jsonrpc::Response<Answer>> {
    if let Err(error) = &result {
        tracing::debug!(method = request.method, %error, "RPC refused");
        if reports_damage(error) {
            context.store.damage().suspect(&error.message);
        }
    }
    request.answer(result)
}

/// Answers the requests of a batch, one after another; `None` if the client wants no answer. Consecutive transactions
/// are submitted together, and consecutive blocks on demand wait for the disk together.
async fn answer_batch(context: &Context, requests: Vec<Result<jsonrpc::Request, jsonrpc::Response>>) -> Option<Pieces> {
    let mut list = List::new(MAX_ANSWER_BYTES);
    let mut requests = requests.into_iter().peekable();
    while let Some(request) = requests.next() {
        let answers = match (request, list.full()) {
            (Err(refused), _) => vec![refused.map(Answer::Value)],
            (Ok(request), Some(full)) => request.answer(Err(full)).into_iter().collect(),
            (Ok(request), None) if request.method == SEND_METHOD => {
                let mut group = vec![request];
                while group.len() < MAX_GROUP
                    && let Some(Ok(another)) =
                        requests.next_if(|next| next.as_ref().is_ok_and(|next| next.method == SEND_METHOD))
                {
                    group.push(another);
                }
                answer_group(context, group).await
            }
            (Ok(request), None) if request.method == GENERATE_METHOD => {
                let is_about_blocks = |next: &jsonrpc::Request| [GENERATE_METHOD, DATE_METHOD].contains(&&*next.method);
                let mut group = vec![request];
                while let Some(Ok(another)) = requests.next_if(|next| next.as_ref().is_ok_and(is_about_blocks)) {
                    group.push(another);
                }
                answer_blocks(context, group).await
            }
            (Ok(request), None) => {
                let _turn = turn(&request.method).await;
                if let Some(answer) = result_of(context, request).await {
                    list.add(answer).await;
                }
                continue;
            }
        };
        for answer in answers {
            list.add(answer).await;
        }
    }
    list.finish()
}

async fn answer_group(context: &Context, mut group: Vec<jsonrpc::Request>) -> Vec<jsonrpc::Response<Answer>> {
    let params = group.iter_mut().map(|request| std::mem::take(&mut request.params)).collect();
    let results = send_group(context, params).await;
    let answers = group.iter().zip(results);
    answers.filter_map(|(request, result)| conclude(context, request, result.map(Answer::Value))).collect()
}

const GENERATE_METHOD: &str = "generatetoaddress";

/// A testnet calls this between two blocks.
const DATE_METHOD: &str = "setclockahead";

async fn answer_blocks(context: &Context, mut group: Vec<jsonrpc::Request>) -> Vec<jsonrpc::Response<Answer>> {
    let mut results = Vec::new();
    for request in &mut group {
        let params = std::mem::take(&mut request.params);
        results.push(match request.method.as_str() {
            GENERATE_METHOD => match arguments_of(GENERATE_METHOD, params) {
                Ok(arguments) => generate_unsynced(context, &arguments).await.map(Answer::Value),
                Err(error) => Err(error),
            },
            method => call(context, method, params).await,
        });
    }

    // No block is reported before it survives a power cut.
    let synced = context.node.synced().await;
    let results = results.into_iter().map(|result| result.and_then(|answer| Ok(synced.map(|()| answer)?)));
    group.iter().zip(results).filter_map(|(request, result)| conclude(context, request, result)).collect()
}

/// Maximum length of an answer in bytes, for all requests of a batch together. The entries of a full mempool have less.
const MAX_ANSWER_BYTES: usize = 256 << 20;

/// Maximum length of all answers that clients have not read yet, in bytes.
const MAX_UNREAD_BYTES: usize = 512 << 20;

static ROOM: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(MAX_UNREAD_BYTES / PIECE_BYTES)));

const LONG: [&str; 5] = ["getaddresshistory", "getaddresssummary", "getaddressutxos", "getblock", "getrawmempool"];

/// Long answers that are made at a time. What they are made of needs several times the memory of their text.
static TURNS: Semaphore = Semaphore::const_new(2);

/// Waits until a long answer may be made, and keeps others waiting until the permit is dropped.
async fn turn(method: &str) -> Option<SemaphorePermit<'static>> {
    // This cannot fail, because the semaphore is never closed.
    if LONG.contains(&method) { TURNS.acquire().await.ok() } else { None }
}

struct Written {
    version: Version,
    code: Option<i32>,
    text: Pieces,
    /// Set if the answer did not fit. Then the text is this error.
    too_long: Option<RpcError>,
}

async fn write(answer: jsonrpc::Response<Answer>, max: usize) -> Written {
    if matches!(answer.outcome, Err(_) | Ok(Answer::Value(_))) {
        return write_now(&answer, max);
    }
    let (version, id) = (answer.version, answer.id.clone());
    let written = blocking(move || write_now(&answer, max)).await;
    written.unwrap_or_else(|error| write_now(&jsonrpc::Response { version, id, outcome: Err(error.into()) }, max))
}

fn write_now(answer: &jsonrpc::Response<Answer>, max: usize) -> Written {
    let mut text = Pieces::new(Arc::clone(&ROOM), max);
    let Err(failure) = serde_json::to_writer(&mut text, answer) else {
        let code = answer.outcome.as_ref().err().map(|error| error.code);
        return Written { version: answer.version, code, text, too_long: None };
    };
    let error = match failure.io_error_kind() {
        Some(ErrorKind::FileTooLarge) => too_long("an answer, or all answers to a batch,", MAX_ANSWER_BYTES),
        _ => too_long("all answers that clients have not read yet", MAX_UNREAD_BYTES),
    };
    let refusal = jsonrpc::Response::failure(answer.version, answer.id.clone(), error.clone());
    let mut text = Pieces::new(Arc::clone(&ROOM), max);
    text.push(&serde_json::to_vec(&refusal).unwrap_or_default());
    Written { version: answer.version, code: Some(OUT_OF_MEMORY), text, too_long: Some(error) }
}

fn too_long(what: &str, max: usize) -> RpcError {
    RpcError::new(OUT_OF_MEMORY, format!("{what} may have {} MiB: ask for less at once", max >> 20))
}

struct List {
    text: Pieces,
    max: usize,
    /// Why the node does nothing more for this batch.
    full: Option<RpcError>,
}

impl List {
    fn new(max: usize) -> Self {
        Self { text: Pieces::new(Arc::clone(&ROOM), max), max, full: None }
    }

    /// Adds an answer. If it does not fit, it becomes an error, and the list is full.
    async fn add(&mut self, answer: jsonrpc::Response<Answer>) {
        let left = self.max.saturating_sub(self.text.length());
        // Short answers always fit, because they may report something that has happened.
        let written = write(answer, left.max(PIECE_BYTES)).await;
        self.text.push(if self.text.length() == 0 { b"[" } else { b"," });
        self.text.append(written.text);
        if self.full.is_none() {
            let is_full = self.text.length() >= self.max;
            self.full = written.too_long.or_else(|| is_full.then(|| too_long("all answers to a batch", self.max)));
        }
    }

    fn full(&self) -> Option<RpcError> {
        self.full.clone()
    }

    /// The whole list; `None` if there are no answers.
    fn finish(mut self) -> Option<Pieces> {
        if self.text.length() == 0 {
            return None;
        }
        self.text.push(b"]");
        Some(self.text)
    }
}

#[cfg(test)]
mod tests;
