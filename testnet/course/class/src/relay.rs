//! `testnet relay`: a meeting point for a class whose Wi-Fi keeps devices apart. The lecturer's machine and the phones
//! both call it, and it passes on what they say. Cables between nodes are encrypted, so it cannot read them; it can
//! read names and votes. It keeps nothing.
//!
//! At the UDP port with the same number, it introduces the nodes of students' computers to each other, so that they
//! need it less.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use clap::Args as ClapArgs;
use futures_util::{SinkExt, StreamExt};
use tally_class_core::frames::{MAX_RELAYED_BYTES, Notice, Relayed};
use tally_class_core::words::{JoinError, ToPhone};
use tally_net::files::Error;
use tally_net::terminal::{Interrupts, show_warnings, tell_line};
use tally_net::web::{CertificateArgs, THIS_MACHINE};
use tally_primitives::sync::lock;
use tally_process::listen::ListenAddress;
use tally_process::system::raise_open_files;
use tally_process::{lines, threads};
use tally_quic::Quic;
use tally_tls::server::ServerCertificate;
use tally_web::listener::Limited;
use tally_web::security::{AllowedHosts, protect_site};
use tally_web::server::{Encryption, Server};
use tally_web::site::SiteUrl;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::bridge::{code_of, find_program};
use super::join::{PROGRAM, assets, code, limited, page, program};
use super::queue::{Queue, QueueWriter, attend, is_written};

/// Proves that a class belongs to who calls.
pub const SECRET_HEADER: &str = "x-tally-class";

/// The UDP port at which the relay introduces nodes. Behind a proxy, the address of the page has another one.
pub const MEETING_HEADER: &str = "x-tally-meeting-port";

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet relay --listen 0.0.0.0:8080                                       on a server that everybody can reach
  testnet relay --listen 0.0.0.0:443 --tls-certificate site.pem --allow-host relay.example.org

Then start the class with `testnet up --class --relay http://SERVER:8080`. Open the port for TCP and for UDP.")]
pub struct RelayArgs {
    /// Accept connections at this address, port or both; port 0 means any free port
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080")]
    pub listen: ListenAddress,
    /// Host name under which browsers may open the page, beside addresses and localhost; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub allow_host: Vec<String>,
    /// Public URL of the page for phones, if a proxy is in front, such as `https://example.org/relay/`
    #[arg(long, value_name = "URL")]
    pub public_url: Option<SiteUrl>,
    /// Classes at the same time
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    pub classes: u16,
    /// Phones of each class
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = clap::value_parser!(u16).range(1..=500))]
    pub phones: u16,
    /// Kilobytes a second that each class may send, in both directions together
    #[arg(long, value_name = "KB", default_value_t = 4_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub rate: u32,
    #[command(flatten)]
    pub certificate: CertificateArgs,
}

struct Relay {
    args: RelayArgs,
    program: Option<Vec<u8>>,
    meeting_port: Option<u16>,
    classes: Mutex<BTreeMap<String, Arc<Meeting>>>,
}

/// A class whose lecturer is there.
struct Meeting {
    class: QueueWriter,
    phones: Mutex<BTreeMap<u32, QueueWriter>>,
    /// One for each phone that may still come.
    places: Semaphore,
    next_phone: AtomicU32,
    /// Until when the class has used up its rate.
    paid_until: Mutex<Instant>,
    nanos_a_byte: u64,
    /// When the lecturer last heard of that.
    warned: Mutex<Option<Instant>>,
}

impl Meeting {
    fn new(class: QueueWriter, args: &RelayArgs) -> Meeting {
        Meeting {
            class,
            phones: Mutex::default(),
            places: Semaphore::new(args.phones.into()),
            next_phone: AtomicU32::new(0),
            paid_until: Mutex::new(Instant::now()),
            nanos_a_byte: 1_000_000 / u64::from(args.rate),
            warned: Mutex::default(),
        }
    }

    fn tell(&self, notice: Notice) {
        // Notices have a share of their own.
        self.class.to(u32::MAX).send(Relayed::Notice(notice));
    }

    /// Counts bytes on the lecturer's connection, and waits if the class has used up its rate. Each direction keeps
    /// half of it, so neither stops the other.
    async fn pace(&self, bytes: usize) {
        /// A block may come faster.
        const AHEAD: Duration = Duration::from_secs(1);
        const BETWEEN_WARNINGS: Duration = Duration::from_secs(5);
        let (cost, now) = (Duration::from_nanos(self.nanos_a_byte.saturating_mul(bytes as u64)), Instant::now());
        let debt = {
            let mut paid_until = lock(&self.paid_until);
            *paid_until = (*paid_until).max(now) + cost;
            (*paid_until - now).saturating_sub(AHEAD)
        };
        if debt.is_zero() {
            return;
        }
        if lock(&self.warned).is_none_or(|warned| warned.elapsed() > BETWEEN_WARNINGS) {
            *lock(&self.warned) = Some(now);
            self.tell(Notice::Throttled);
        }
        sleep(debt.min(2 * cost)).await;
    }

    /// Passes on what a phone says. One that sends faster than its share of the lecturer's connection has to wait.
    async fn attend_phone(&self, socket: WebSocket) {
        let Ok(_place) = self.places.try_acquire() else {
            self.tell(Notice::Full);
            return refuse(socket).await;
        };
        let number = self.next_phone.fetch_add(1, Ordering::Relaxed);
        let ((line, queue), class) = (QueueWriter::new(), self.class.to(number));
        lock(&self.phones).insert(number, line);
        if class.send(Relayed::Came) {
            attend(socket, queue, Some(&class), |what| _ = class.send(what)).await;
        }
        lock(&self.phones).remove(&number);
        class.send(Relayed::Gone);
        // The place is taken until then, so that no more shares wait than there are places.
        class.flush().await;
    }

    /// Reads and writes until the lecturer's connection ends.
    async fn attend_lecturer(&self, socket: WebSocket, mut queue: Queue) {
        let (mut to_class, mut from_class) = socket.split();
        let writing = async {
            while let Some((number, what)) = queue.next().await
                && is_written(to_class.send(Message::binary(what.pack(number)))).await
            {
                self.pace(what.size()).await;
            }
        };
        let reading = async {
            while let Some(Ok(message)) = from_class.next().await {
                let Message::Binary(message) = message else { continue };
                if let Some((number, what)) = Relayed::unpack(&message) {
                    self.send_to_phone(number, what);
                }
                self.pace(message.len()).await;
            }
        };
        tokio::select! {
            () = writing => {}
            () = reading => {}
        }
    }

    fn send_to_phone(&self, number: u32, what: Relayed) {
        let mut phones = lock(&self.phones);
        if what == Relayed::Gone || phones.get(&number).is_some_and(|line| !line.send(what)) {
            // The connection ends when its line is dropped.
            phones.remove(&number);
        }
    }
}

/// Tells a phone that there is no room. A page cannot read why a WebSocket did not open, so this answers its hello, as
/// the class would.
async fn refuse(mut socket: WebSocket) {
    const HELLO_LIMIT: Duration = Duration::from_secs(5);
    let _ = timeout(HELLO_LIMIT, socket.recv()).await;
    if let Ok(refusal) = serde_json::to_string(&ToPhone::Refused { reason: JoinError::Full }) {
        is_written(socket.send(Message::text(refusal))).await;
    }
}

pub fn run(args: &RelayArgs) -> Result<(), Error> {
    let interrupts = Interrupts::catch()?;
    show_warnings();
    raise_open_files(u64::from(args.phones) * u64::from(args.classes) + 100);
    let address = args.listen.or(THIS_MACHINE);
    let failed = |source| Error::Web { address, source };
    let listener = std::net::TcpListener::bind(address).map_err(failed)?;
    listener.set_nonblocking(true).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    let certificate = args.certificate.files().map(ServerCertificate::open).transpose()?;
    let scheme = if certificate.is_some() { "https" } else { "http" };
    let encryption = certificate.map(|own| Encryption { certificate: Arc::new(own), asks_clients: false });
    let runtime = threads::runtime(2).map_err(Error::system("start threads"))?;
    let connections = (usize::from(args.phones) + 20) * usize::from(args.classes);
    let meeting_point = runtime.block_on(async { Quic::start_meeting_point(tally_quic::bind(address)?) });
    if let Err(error) = &meeting_point {
        lines::say(&format!(
            "warning: cannot use UDP port {}: {error}; the relay carries all connections",
            address.port()
        ));
    }
    let meeting_port = meeting_point.is_ok().then_some(address.port());
    let relay = Relay { args: args.clone(), program: find_program(), meeting_port, classes: Mutex::default() };
    let hosts = AllowedHosts::new(&args.allow_host).with_public(args.public_url.clone());
    runtime.spawn(async move {
        let Ok(listener) = tokio::net::TcpListener::from_std(listener) else { return };
        let server = Server::new(Limited::new(listener, connections)).encrypted(encryption);
        server.serve(protect_site(routes(relay), hosts), std::future::pending()).await;
    });
    tell_line(&format!("{scheme}://{address}"))?;
    interrupts.wait_forever();
    runtime.shutdown_background();
    Ok(())
}

fn routes(relay: Relay) -> Router {
    let picture = |Extension(site): Extension<SiteUrl>, Path((class, name)): Path<(String, String)>| async move {
        code(&site, &format!("/{class}"), &name)
    };
    Router::new()
        .route("/", get(|| async { "A relay for Tallystick classes. Open the address that your lecturer shows.\n" }))
        .route("/{class}", get(open))
        .route("/{class}/socket", get(phone))
        .route("/{class}/class", get(lecturer))
        .route("/{class}/code/{name}", get(picture))
        .route(PROGRAM, get(|State(relay): State<Arc<Relay>>| async move { program(relay.program.as_ref()) }))
        .merge(assets())
        .with_state(Arc::new(relay))
}

const NO_CLASS: (StatusCode, &str) = (StatusCode::NOT_FOUND, "no such class is open: is the address right?\n");

async fn open(State(relay): State<Arc<Relay>>, Path(class): Path<String>) -> Response {
    if !lock(&relay.classes).contains_key(&class) {
        return NO_CLASS.into_response();
    }
    Html(page(&format!("/{class}"), relay.program.as_deref()).into_string()).into_response()
}

async fn phone(State(relay): State<Arc<Relay>>, Path(class): Path<String>, upgrade: WebSocketUpgrade) -> Response {
    let Some(meeting) = lock(&relay.classes).get(&class).cloned() else {
        return NO_CLASS.into_response();
    };
    let mut answer = limited(upgrade).on_upgrade(|socket| async move { meeting.attend_phone(socket).await });
    if let Some(port) = relay.meeting_port {
        answer.headers_mut().insert(MEETING_HEADER, port.into());
    }
    answer
}

async fn lecturer(
    State(relay): State<Arc<Relay>>,
    Path(class): Path<String>,
    headers: HeaderMap,
    upgrade: WebSocketUpgrade,
) -> Response {
    let secret = headers.get(SECRET_HEADER).and_then(|secret| secret.to_str().ok()).unwrap_or_default();
    if code_of(secret) != class {
        return (StatusCode::FORBIDDEN, "this class belongs to somebody else\n").into_response();
    }
    let is_new =
        |classes: &BTreeMap<String, _>| !classes.contains_key(&class) && classes.len() >= relay.args.classes.into();
    if is_new(&lock(&relay.classes)) {
        return (StatusCode::SERVICE_UNAVAILABLE, "the relay has no room for another class now\n").into_response();
    }
    let upgrade = upgrade.max_message_size(MAX_RELAYED_BYTES).max_frame_size(MAX_RELAYED_BYTES);
    upgrade.on_upgrade(|socket| async move {
        let (line, queue) = QueueWriter::new();
        let meeting = Arc::new(Meeting::new(line, &relay.args));
        // An earlier connection of the same class ends with its phones, which call again.
        lock(&relay.classes).insert(class.clone(), Arc::clone(&meeting));
        meeting.attend_lecturer(socket, queue).await;
        let mut classes = lock(&relay.classes);
        if classes.get(&class).is_some_and(|known| Arc::ptr_eq(known, &meeting)) {
            classes.remove(&class);
        }
        drop(classes);
        lock(&meeting.phones).clear();
    })
}
