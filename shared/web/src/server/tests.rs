use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::to_bytes;
use axum::extract::Request;
use axum::routing::{get, post};
use tally_tls::certificate::CertificateFiles;
use tally_tls::client::{Trust, configure};
use tally_tls::first_contact::FirstContact;
use tally_tls::server::ServerCertificate;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::{Encryption, Server};
use crate::listener::Limited;
use crate::security::{AllowedHosts, Encrypted, protect};

/// How long a test waits before it fails.
const DEADLINE: Duration = Duration::from_secs(60);

/// A limit that ends no connection while a test runs.
const NEVER: Duration = Duration::from_secs(3600);

/// A limit that is over soon.
const SOON: Duration = Duration::from_millis(50);

async fn server(places: usize, header_limit: Duration) -> (Server, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let mut server = Server::new(Limited::new(listener, places));
    server.rules.header_limit = header_limit;
    (server, address)
}

fn routes() -> Router {
    Router::new().route("/", get(async || "hello"))
}

/// A route that says when it has begun, and answers after `finish`.
fn slow_route(router: Router, finish: &Arc<Notify>) -> (Router, mpsc::UnboundedReceiver<()>) {
    let (begun, beginnings) = mpsc::unbounded_channel();
    let finish = Arc::clone(finish);
    let answer = move || {
        let (begun, finish) = (begun.clone(), Arc::clone(&finish));
        async move {
            // The test may have ended.
            let _ = begun.send(());
            finish.notified().await;
            "done"
        }
    };
    (router.route("/slow", get(answer)), beginnings)
}

async fn has_begun(beginnings: &mut mpsc::UnboundedReceiver<()>) {
    timeout(DEADLINE, beginnings.recv()).await.expect("in time").expect("a request");
}

async fn connect(address: SocketAddr) -> TcpStream {
    TcpStream::connect(address).await.expect("connected")
}

/// Sends a request and keeps the connection.
async fn ask(address: SocketAddr, path: &str, more: &str) -> TcpStream {
    let mut stream = connect(address).await;
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\n{more}\r\n");
    stream.write_all(request.as_bytes()).await.expect("written");
    stream
}

/// A connection on which a first request was answered.
async fn answered(address: SocketAddr, more: &str) -> TcpStream {
    loop {
        let mut stream = ask(address, "/", more).await;
        let mut answer = Vec::new();
        // On a busy machine even this request may be too late. Then send another one.
        while matches!(timeout(DEADLINE, stream.read_buf(&mut answer)).await.expect("in time"), Ok(1..)) {
            if answer.ends_with(b"hello") {
                return stream;
            }
        }
    }
}

/// The status of an answer.
async fn status(stream: &mut TcpStream) -> u16 {
    let mut line = [0; 12];
    timeout(DEADLINE, stream.read_exact(&mut line)).await.expect("in time").expect("an answer");
    std::str::from_utf8(&line[9..]).expect("text").parse().expect("a number")
}

/// Waits until the other side has closed the connection.
async fn closed(stream: &mut TcpStream) {
    let mut rest = Vec::new();
    // The system may also report the closed connection as a reset.
    let _ = timeout(DEADLINE, stream.read_to_end(&mut rest)).await.expect("it is closed in time");
}

#[tokio::test]
async fn silence_ends_at_the_limit() {
    let (server, address) = server(4, SOON).await;
    tokio::spawn(server.serve(routes(), pending()));
    closed(&mut connect(address).await).await;
    closed(&mut answered(address, "").await).await;
}

#[tokio::test]
async fn known_clients_may_pause_for_longer() {
    let (server, address) = server(4, SOON).await;
    let server = server.keep_room(1, |request| request.headers.contains_key("x-token"));
    tokio::spawn(server.serve(routes(), pending()));
    let mut known = answered(address, "x-token: 1\r\n").await;
    // This one got its answer later, and has to go all the same.
    closed(&mut answered(address, "").await).await;
    known.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("written");
    assert_eq!(status(&mut known).await, 200);
}

#[tokio::test]
async fn a_byte_now_and_then_does_not_help() {
    let (server, address) = server(4, SOON).await;
    tokio::spawn(server.serve(routes(), pending()));
    let mut slow = connect(address).await;
    slow.write_all(b"GET / HTTP/1.1\r\nx: ").await.expect("written");
    let sending = async {
        // This fails when the other side has closed.
        while slow.write_all(b"x").await.is_ok() {
            sleep(SOON / 10).await;
        }
    };
    timeout(DEADLINE, sending).await.expect("it is closed in time");
}

#[tokio::test]
async fn silent_connections_make_room_for_the_next() {
    let (server, address) = server(2, NEVER).await;
    tokio::spawn(server.serve(routes(), pending()));
    let (mut first, mut second) = (connect(address).await, connect(address).await);
    let mut third = ask(address, "/", "").await;
    assert_eq!(status(&mut third).await, 200);
    closed(&mut first).await;
    second.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n").await.expect("written");
    assert_eq!(status(&mut second).await, 200, "one place was enough");
}

#[tokio::test]
async fn strangers_cannot_keep_the_owner_out() {
    let (server, address) = server(3, NEVER).await;
    let (routes, mut beginnings) = slow_route(routes(), &Arc::default());
    let server = server.keep_room(1, |request| request.headers.contains_key("x-token"));
    tokio::spawn(server.serve(routes, pending()));
    let mut held = Vec::new();
    for _ in 0..2 {
        held.push(ask(address, "/slow", "").await);
        has_begun(&mut beginnings).await;
    }
    let mut stranger = ask(address, "/", "").await;
    assert_eq!(status(&mut stranger).await, 503);
    closed(&mut stranger).await;
    assert_eq!(status(&mut ask(address, "/", "x-token: 1\r\n").await).await, 200);
}

/// Requests that arrive slowly cannot keep others out, not even those of known clients.
#[tokio::test]
async fn requests_that_arrive_slowly_make_room() {
    let (server, address) = server(3, NEVER).await;
    let server = server.keep_room(1, |request| request.headers.contains_key("x-token"));
    let (begun, mut beginnings) = mpsc::unbounded_channel();
    let read = move |request: Request| {
        // The test may have ended.
        let _ = begun.send(());
        async { to_bytes(request.into_body(), 100).await.unwrap_or_default() }
    };
    tokio::spawn(server.serve(routes().route("/read", post(read)), pending()));
    let mut slow = Vec::new();
    for _ in 0..3 {
        let mut stream = connect(address).await;
        let request = "POST /read HTTP/1.1\r\nhost: localhost\r\nx-token: 1\r\ncontent-length: 9\r\n\r\nslow";
        stream.write_all(request.as_bytes()).await.expect("written");
        has_begun(&mut beginnings).await;
        slow.push(stream);
    }
    for _ in 0..2 {
        assert_eq!(status(&mut ask(address, "/", "x-token: 1\r\n").await).await, 200);
    }
}

#[tokio::test]
async fn a_stop_waits_for_open_requests_only() {
    let (server, address) = server(4, NEVER).await;
    let (stop, finish) = (Arc::new(Notify::new()), Arc::default());
    let (routes, mut beginnings) = slow_route(routes(), &finish);
    let stopped = Arc::clone(&stop);
    let serving = tokio::spawn(server.serve(routes, async move { stopped.notified().await }));
    let mut silent = connect(address).await;
    let mut answered = ask(address, "/slow", "").await;
    has_begun(&mut beginnings).await;
    stop.notify_one();
    closed(&mut silent).await;
    finish.notify_one();
    assert_eq!(status(&mut answered).await, 200);
    timeout(DEADLINE, serving).await.expect("in time").expect("it ended");
}

/// A server with TLS, and what its clients need to trust it.
async fn encrypted(places: usize, header_limit: Duration) -> (Server, SocketAddr, Arc<Trust>) {
    let directory = tempfile::tempdir().expect("a directory");
    let files = CertificateFiles::own(directory.path(), "test", &[]).expect("a certificate");
    let certificate = Arc::new(ServerCertificate::open(files).expect("a certificate"));
    let fingerprint = certificate.fingerprint();
    let (server, address) = server(places, header_limit).await;
    let own = Box::new(move || Some(fingerprint));
    let trust = Trust { server: address.to_string(), known: None, own, first_contact: FirstContact::Refuse };
    (server.encrypted(Some(Encryption { certificate, asks_clients: true })), address, Arc::new(trust))
}

async fn shake_hands(stream: TcpStream, trust: &Arc<Trust>) -> TlsStream<TcpStream> {
    let config = configure(trust, None).expect("settings");
    let name = "localhost".try_into().expect("a name");
    TlsConnector::from(Arc::new(config)).connect(name, stream).await.expect("a handshake")
}

/// The status line of the answer to a request.
async fn ask_encrypted(address: SocketAddr, trust: &Arc<Trust>, more: &str) -> String {
    let mut stream = shake_hands(connect(address).await, trust).await;
    let request = format!("GET / HTTP/1.1\r\nhost: {address}\r\n{more}\r\n");
    stream.write_all(request.as_bytes()).await.expect("written");
    let mut line = [0; 12];
    timeout(DEADLINE, stream.read_exact(&mut line)).await.expect("in time").expect("an answer");
    String::from_utf8_lossy(&line).into_owned()
}

#[tokio::test]
async fn pages_work_with_tls() {
    let (server, address, trust) = encrypted(4, NEVER).await;
    let is_encrypted = async |request: Request| {
        assert_eq!(request.extensions().get(), Some(&Encrypted { client: None }));
        "hello"
    };
    let routes = Router::new().route("/", get(is_encrypted));
    tokio::spawn(server.serve(protect(routes, AllowedHosts::default()), pending()));
    // Somebody between browser and server could have made a page without TLS.
    for (origin, status) in [("https", "HTTP/1.1 200"), ("http", "HTTP/1.1 403")] {
        let origin = format!("origin: {origin}://{address}\r\n");
        assert_eq!(ask_encrypted(address, &trust, &origin).await, status, "{origin}");
    }
}

#[tokio::test]
async fn websockets_work_with_tls() {
    let (server, address, trust) = encrypted(4, NEVER).await;
    let open = async |upgrade: axum::extract::WebSocketUpgrade| upgrade.on_upgrade(async |_| ());
    tokio::spawn(server.serve(Router::new().route("/", get(open)), pending()));
    let upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: dGFsbHlzdGljaw==\r\n";
    assert_eq!(ask_encrypted(address, &trust, upgrade).await, "HTTP/1.1 101");
}

#[tokio::test]
async fn plain_http_is_told_to_use_tls() {
    let (server, address, _) = encrypted(4, NEVER).await;
    tokio::spawn(server.serve(routes(), pending()));
    let mut stream = ask(address, "/", "").await;
    let mut answer = String::new();
    timeout(DEADLINE, stream.read_to_string(&mut answer)).await.expect("in time").expect("text");
    assert!(answer.starts_with("HTTP/1.1 426 "), "{answer}");
    assert!(answer.ends_with("this server only speaks TLS: use https://localhost\n"), "{answer}");
}

#[tokio::test]
async fn silence_in_a_handshake_ends_at_the_limit() {
    let (server, address, _) = encrypted(4, SOON).await;
    tokio::spawn(server.serve(routes(), pending()));
    closed(&mut connect(address).await).await;
    let mut begun = connect(address).await;
    // The first bytes of a handshake that never goes on.
    begun.write_all(&[22, 3, 1]).await.expect("written");
    closed(&mut begun).await;
}

#[tokio::test]
async fn a_handshake_makes_room_for_others() {
    let (server, address, trust) = encrypted(1, NEVER).await;
    tokio::spawn(server.serve(routes(), pending()));
    let mut silent = connect(address).await;
    silent.write_all(&[22]).await.expect("written");
    assert_eq!(ask_encrypted(address, &trust, "").await, "HTTP/1.1 200");
    closed(&mut silent).await;
}

#[tokio::test]
async fn a_stop_does_not_wait_for_handshakes() {
    let (server, address, trust) = encrypted(4, NEVER).await;
    let stop = Arc::new(Notify::new());
    let stopped = Arc::clone(&stop);
    let serving = tokio::spawn(server.serve(routes(), async move { stopped.notified().await }));
    let mut silent = connect(address).await;
    // Connections are accepted in their order.
    assert_eq!(ask_encrypted(address, &trust, "connection: close\r\n").await, "HTTP/1.1 200");
    stop.notify_one();
    timeout(DEADLINE, serving).await.expect("in time").expect("no panic");
    closed(&mut silent).await;
}
