//! The lecturer's end of a relay: one connection, through which all phones speak. A student's computer opens its own in
//! the same way.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::http::HeaderMap;
use futures_util::{SinkExt, StreamExt};
use tally_class_core::frames::{MAX_TEXT_BYTES, Notice, Relayed};
use tally_process::lines;
use tally_tls::client::{Trust, configure, explain};
use tally_tls::first_contact::FirstContact;
use tally_tls::known::KnownServers;
use tally_ui::model::ClassWarning;
use tally_web::site::{SiteUrl, SiteUrlError};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{self, Message};
use tokio_tungstenite::{WebSocketStream, client_async};

use super::bridge::ClassBridge;
use super::queue::{OVERLOADED_BYTES, QueueWriter, is_written};
use super::relay::SECRET_HEADER;

/// Before the next attempt to connect.
pub const PAUSE: Duration = Duration::from_secs(2);

const CONNECT_LIMIT: Duration = Duration::from_secs(10);

/// Without phones, this keeps the connection alive.
const KEEP_ALIVE: Duration = Duration::from_secs(20);

/// A relay that says nothing for this long is gone, even if the system has not noticed.
const SILENCE: Duration = Duration::from_secs(60);

/// Connects to the relay again and again, as long as the class is open.
pub async fn keep(bridge: Arc<ClassBridge>, relay: String) {
    loop {
        let why = match call(&bridge, &relay).await {
            Ok(()) => "the connection has ended".to_owned(),
            Err(error) => error,
        };
        bridge.relay_is(Some(why));
        sleep(PAUSE).await;
    }
}

pub type Socket = WebSocketStream<Box<dyn Stream>>;

pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// Opens a connection, with TLS for `https://`.
async fn connect(relay: &SiteUrl) -> io::Result<Box<dyn Stream>> {
    let server = format!("{}:{}", relay.host(), relay.port());
    let stream = TcpStream::connect(&server).await?;
    stream.set_nodelay(true)?;
    if !relay.is_encrypted() {
        return Ok(Box::new(stream));
    }
    let first_contact = FirstContact::Remember(lines::say);
    let trust = Trust { server, known: KnownServers::of_user(), own: Box::new(|| None), first_contact };
    let config = configure(&Arc::new(trust), None).map_err(io::Error::other)?;
    let name = ServerName::try_from(relay.host_in_certificate().to_owned()).map_err(io::Error::other)?;
    Ok(Box::new(TlsConnector::from(Arc::new(config)).connect(name, stream).await?))
}

/// Opens the WebSocket at a path below a server's address. Also returns the headers of the answer.
pub async fn open_socket(server: &SiteUrl, path: &str, secret: Option<&str>) -> Result<(Socket, HeaderMap), String> {
    let url = format!("{server}/{path}").replacen("http", "ws", 1);
    let mut request = url.into_client_request().map_err(|error| error.to_string())?;
    if let Some(secret) = secret {
        request.headers_mut().insert(SECRET_HEADER, secret.parse().map_err(|_| "the class has no secret")?);
    }
    let opening = async {
        let stream = connect(server).await.map_err(|error| explain(&error))?;
        let (socket, answer) = client_async(request, stream).await.map_err(|error| match error {
            tungstenite::Error::Http(answer) => {
                let (status, body) = (answer.status(), answer.into_body().unwrap_or_default());
                let text = String::from_utf8_lossy(&body).trim().to_owned();
                // Other servers answer with a whole page.
                if text.is_empty() || text.starts_with('<') { format!("it answers {status}") } else { text }
            }
            error => error.to_string(),
        })?;
        Ok((socket, answer.into_parts().0.headers))
    };
    timeout(CONNECT_LIMIT, opening).await.unwrap_or_else(|_| Err("it does not answer".to_owned()))
}

async fn call(bridge: &Arc<ClassBridge>, relay: &str) -> Result<(), String> {
    let relay: SiteUrl = relay.parse().map_err(|error: SiteUrlError| error.to_string())?;
    let (socket, _) = open_socket(&relay, &format!("{}/class", bridge.code()), Some(bridge.secret())).await?;
    bridge.relay_is(None);
    pass_on(bridge, socket).await;
    Ok(())
}

/// Passes on what the phones and the class say, until the connection ends.
async fn pass_on(bridge: &Arc<ClassBridge>, socket: Socket) {
    let (line, mut queue) = QueueWriter::new();
    let (mut to_relay, mut from_relay) = socket.split();
    let sending = async {
        loop {
            let next = timeout(KEEP_ALIVE, queue.next()).await;
            let message = match next {
                // The relay would end the whole class.
                Ok(Some((phone, packet))) if packet.size() > MAX_TEXT_BYTES => {
                    bridge.warn(ClassWarning::TooLong);
                    Message::binary(Relayed::Gone.pack(phone))
                }
                Ok(Some((phone, packet))) => Message::binary(packet.pack(phone)),
                Ok(None) => return,
                Err(_) => Message::Ping(Vec::new().into()),
            };
            if queue.waiting_bytes() > OVERLOADED_BYTES {
                bridge.warn(ClassWarning::SlowRelay);
            }
            if !is_written(to_relay.send(message)).await {
                return;
            }
        }
    };
    let mut callers = BTreeMap::new();
    let reading = async {
        while let Ok(Some(Ok(message))) = timeout(SILENCE, from_relay.next()).await {
            let Message::Binary(message) = message else { continue };
            let Some((phone, what)) = Relayed::unpack(&message) else { continue };
            match what {
                Relayed::Came => drop(callers.insert(phone, bridge.handle_connected(line.to(phone)))),
                Relayed::Gone => {
                    callers.remove(&phone).iter().for_each(|caller| bridge.handle_disconnected(*caller));
                    line.to(phone).discard();
                }
                Relayed::Notice(Notice::Full) => bridge.warn(ClassWarning::RelayFull),
                Relayed::Notice(Notice::Throttled) => bridge.warn(ClassWarning::SlowRelay),
                what => {
                    if let Some(caller) = callers.get(&phone) {
                        bridge.handle_packet(*caller, &what);
                    }
                }
            }
        }
    };
    tokio::select! {
        () = sending => {}
        () = reading => {}
    }
    callers.into_values().for_each(|caller| bridge.handle_disconnected(caller));
}
