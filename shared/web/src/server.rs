//! Serves pages and requests, with limits that honest clients never notice.
//!
//! A stranger has 10 seconds for the headers of a request, counted from its connection or its last answer. So it gains
//! nothing by sending a byte now and then. A client that has proved its identity may pause for longer, because some
//! libraries keep one connection for hours and fail when it is closed. Some places are kept for such clients, so that
//! strangers cannot shut out the owner.
//!
//! With TLS, the same limits hold from the first byte on. A client that speaks plain HTTP then learns how to ask.

use std::convert::Infallible;
use std::fmt;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context as Task, Poll};
use std::time::{Duration, Instant};

use axum::Router;
use axum::body::{Body, HttpBody};
use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Request, Response, StatusCode, header};
use axum::response::IntoResponse;
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::rt::{Sleep, Timer};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tally_tls::certificate::fingerprint;
use tally_tls::server::ServerCertificate;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::listener::{Limited, Watched};
use crate::places::{NotBegun, Open, Place};
use crate::security::Encrypted;

#[cfg(test)]
mod tests;

/// How long a stranger may take until the end of a request's headers, counted from its connection or its last answer.
pub(crate) const HEADER_LIMIT: Duration = Duration::from_secs(10);

/// Decides whether a request proves who sent it.
type Knows = Arc<dyn Fn(&mut Parts) -> bool + Send + Sync>;

/// What clients may do.
#[derive(Clone)]
struct Rules {
    header_limit: Duration,
    /// The same for clients that have proved their identity.
    known_header_limit: Duration,
    knows: Knows,
}

/// A server on a listener that the caller opened.
pub struct Server {
    listener: Limited,
    rules: Rules,
    encryption: Option<Encryption>,
}

/// How a server speaks TLS.
#[derive(Clone, Debug)]
pub struct Encryption {
    /// What it shows to clients.
    pub certificate: Arc<ServerCertificate>,
    /// Whether clients may show a certificate, too, which is then in [`Encrypted`].
    pub asks_clients: bool,
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("listener", &self.listener).finish_non_exhaustive()
    }
}

impl Server {
    /// A server that treats all clients as strangers.
    pub fn new(listener: Limited) -> Self {
        let rules = Rules {
            header_limit: HEADER_LIMIT,
            known_header_limit: listener.idle_limit(),
            knows: Arc::new(|_: &mut Parts| false),
        };
        Self { listener, rules, encryption: None }
    }

    /// Speaks TLS and nothing else, or with `None` plain HTTP.
    #[must_use]
    pub fn encrypted(self, encryption: Option<Encryption>) -> Self {
        Self { encryption, ..self }
    }

    /// Keeps some places free of strangers' requests. `knows` decides whether a request proves who sent it. After that
    /// its connection may be idle for longer.
    ///
    /// The client's address is in the request's extensions, as [`ConnectInfo`]. What `knows` adds there reaches the
    /// routes, so that nothing has to be decided twice.
    #[must_use]
    pub fn keep_room(mut self, places: usize, knows: impl Fn(&mut Parts) -> bool + Send + Sync + 'static) -> Self {
        self.listener.places().keep(places);
        self.rules.knows = Arc::new(knows);
        self
    }

    /// Serves until `stop` is ready, and then finishes its answers. If this is dropped, connections are still served.
    pub async fn serve(self, router: Router, stop: impl Future<Output = ()> + Send) {
        let Self { listener, rules, encryption } = self;
        // This prepares the routes once instead of for each request.
        let router: Router = router.with_state(());
        let (stopping, stopped) = watch::channel(false);
        let mut stop = pin!(stop);
        loop {
            let (stream, place) = tokio::select! {
                connection = listener.next_connection() => connection,
                () = stop.as_mut() => break,
            };
            let visit = Visit { client: stream.client(), place, rules: rules.clone(), stopped: stopped.clone() };
            match encryption.clone() {
                None => tokio::spawn(visit.attend(stream, None, router.clone())),
                Some(encryption) => tokio::spawn(visit.attend_encrypted(stream, encryption, router.clone())),
            };
        }
        stopping.send_replace(true);
        let places = Arc::clone(listener.places());
        // No new connections from here on.
        drop(listener);
        places.all_free().await;
    }
}

/// One connection.
struct Visit {
    client: SocketAddr,
    place: Arc<Place>,
    rules: Rules,
    stopped: watch::Receiver<bool>,
}

impl Visit {
    /// Serves the connection until it ends, is dismissed, or the server stops.
    async fn attend<S>(self, stream: S, encrypted: Option<Encrypted>, router: Router)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let Self { client, place, rules, stopped } = self;
        let header_limit = rules.header_limit;
        let more = rules.known_header_limit.saturating_sub(header_limit);
        let timer = HeaderTimer { place: Arc::clone(&place), more };
        let seat = Arc::clone(&place);
        let service = service_fn(move |request: Request<Incoming>| {
            let (mut parts, body) = request.into_parts();
            parts.extensions.insert(ConnectInfo(client));
            if let Some(encrypted) = encrypted {
                parts.extensions.insert(encrypted);
            }
            let open = seat.begin((rules.knows)(&mut parts), body.is_end_stream());
            let body = Guarded { body, _guard: Arrival(Arc::clone(&seat)) };
            answer(open, router.clone(), Request::from_parts(parts, body))
        });
        let connection = http1::Builder::new()
            .timer(timer)
            .header_read_timeout(header_limit)
            .serve_connection(TokioIo::new(stream), service)
            .with_upgrades();
        let mut connection = pin!(connection);
        let mut stopping = pin!(stops(stopped));
        let mut is_stopping = false;
        loop {
            tokio::select! {
                // An error means that the client is gone or does not speak HTTP.
                _ = connection.as_mut() => return,
                () = place.dismissed() => return,
                () = stopping.as_mut(), if !is_stopping => {
                    is_stopping = true;
                    connection.as_mut().graceful_shutdown();
                }
            }
        }
    }

    /// The same for a server with a certificate. The handshake has the time of a request's headers.
    async fn attend_encrypted(self, stream: Watched, encryption: Encryption, router: Router) {
        let begun = tokio::select! {
            begun = timeout(self.rules.header_limit, shake_hands(stream, &encryption)) => begun,
            () = self.place.dismissed() => return,
            () = stops(self.stopped.clone()) => return,
        };
        match begun {
            Ok(Ok(Begun::Encrypted(stream))) => {
                let shown = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
                let encrypted = Encrypted { client: shown.map(fingerprint) };
                self.attend(*stream, Some(encrypted), router).await;
            }
            Ok(Ok(Begun::Plain(stream))) => self.attend(stream, None, Router::new().fallback(ask_for_tls)).await,
            // The client is gone, was too slow, or does not trust the certificate.
            Ok(Err(_)) | Err(_) => {}
        }
    }
}

/// Ready when the server stops. If the server was dropped, open connections continue.
async fn stops(mut stopped: watch::Receiver<bool>) {
    if stopped.wait_for(|stopped| *stopped).await.is_err() {
        pending::<()>().await;
    }
}

enum Begun {
    Encrypted(Box<TlsStream<Watched>>),
    /// The client speaks plain HTTP.
    Plain(Watched),
}

async fn shake_hands(stream: Watched, encryption: &Encryption) -> io::Result<Begun> {
    if !stream.begins_with_tls().await? {
        return Ok(Begun::Plain(stream));
    }
    let acceptor = TlsAcceptor::from(encryption.certificate.config(encryption.asks_clients));
    Ok(Begun::Encrypted(Box::new(acceptor.accept(stream).await?)))
}

/// Answers plain HTTP with the status that RFC 2817 has for this.
async fn ask_for_tls(request: axum::extract::Request) -> impl IntoResponse {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or("HOST:PORT");
    let headers = [(header::UPGRADE, "TLS/1.2, HTTP/1.1"), (header::CONNECTION, "upgrade, close")];
    (StatusCode::UPGRADE_REQUIRED, headers, format!("this server only speaks TLS: use https://{host}\n"))
}

/// The timer of one connection. hyper uses it only for the end of a request's headers, with one limit for all requests
/// of a connection. So this timer adds the time that known clients have beyond that.
struct HeaderTimer {
    place: Arc<Place>,
    /// What known clients have beyond the limit for strangers.
    more: Duration,
}

impl Timer for HeaderTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        let more = if self.place.is_known() { self.more } else { Duration::ZERO };
        TokioTimer::new().sleep_until(deadline + more)
    }

    fn now(&self) -> Instant {
        TokioTimer::new().now()
    }
}

async fn answer(
    open: Result<Open, NotBegun>,
    router: Router,
    request: Request<Arriving>,
) -> Result<Response<Answer>, Infallible> {
    let open = match open {
        Ok(open) => open,
        Err(NotBegun::Busy) => return Ok(busy()),
        // The connection is closed before the client could read an answer.
        Err(NotBegun::Leaving) => pending().await,
    };
    let response = TowerToHyperService::new(router).call(request).await?;
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        open.set_apart();
    }
    Ok(response.map(|body| Guarded { body, _guard: Some(open) }))
}

/// The answer to a stranger when strangers have too many open requests.
fn busy() -> Response<Answer> {
    let body = Body::from("the server is busy: try again in a moment\n");
    let mut response = Response::new(Guarded { body, _guard: None });
    *response.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

/// The body of a request. While it arrives, its connection waits for the client, however slow that is.
type Arriving = Guarded<Incoming, Arrival>;

/// A body that keeps its request open until it is sent.
type Answer = Guarded<Body, Option<Open>>;

struct Arrival(Arc<Place>);

impl Drop for Arrival {
    /// The reader drops the body when it has read it.
    fn drop(&mut self) {
        self.0.set_arrived();
    }
}

/// A body, and what ends with it.
struct Guarded<B, G> {
    body: B,
    _guard: G,
}

impl<B: HttpBody + Unpin, G: Unpin> HttpBody for Guarded<B, G> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, task: &mut Task<'_>) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        Pin::new(&mut self.body).poll_frame(task)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
