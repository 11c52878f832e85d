//! `testnet relay`: a meeting point for a class whose Wi-Fi keeps devices apart. The lecturer's machine and the phones both call it, and it passes on what they
//! say. Cables between nodes are encrypted, so it cannot read them; it can read names and votes. It keeps nothing.
//!
//! At the UDP port with the same number, it introduces the nodes of students' computers to each other, so that they need it less.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::extract::ws::WebSocketUpgrade;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use clap::Args as ClapArgs;
use tally_class::frames::{MAX_RELAYED_BYTES, Relayed};
use tally_process::lines;
use tally_process::listen::ListenAddress;
use tally_process::system::raise_open_files;
use tally_quic::Quic;
use tally_tls::server::ServerCertificate;
use tally_web::listener::Limited;
use tally_web::security::{AllowedHosts, protect_site};
use tally_web::server::{Encryption, Server};
use tally_web::site::SiteUrl;

use super::bridge::{code_of, find_program};
use super::join::{PROGRAM, assets, code, limited, page, program, shared_assets};
use super::line::{Line, attend};
use crate::control::THIS_MACHINE;
use crate::control::access::CertificateArgs;
use crate::files::Error;
use crate::nodes::lock;
use crate::terminal::{Interrupts, show_warnings, tell_line};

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
    /// Accept calls at this address, port or both; port 0 means any free port
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:8080")]
    pub listen: ListenAddress,
    /// Host name under which browsers may open the page, beside addresses and localhost; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub allow_host: Vec<String>,
    /// The whole address at which phones open the page, if a proxy is in front, such as `https://example.org/relay/`
    #[arg(long, value_name = "URL")]
    pub public_url: Option<SiteUrl>,
    /// Classes at the same time
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    pub classes: u16,
    /// Phones of each class
    #[arg(long, value_name = "N", default_value_t = 300, value_parser = clap::value_parser!(u16).range(1..=500))]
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
    class: Line,
    phones: Mutex<BTreeMap<u32, Line>>,
    next_phone: AtomicU32,
    /// Until when the class has used up its rate.
    paid_until: Mutex<Instant>,
    nanos_a_byte: u64,
}

impl Meeting {
    /// Counts bytes, and returns how long to wait before reading more.
    fn pace(&self, bytes: usize) -> Duration {
        /// A block may come faster.
        const AHEAD: Duration = Duration::from_secs(1);
        let cost = Duration::from_nanos(self.nanos_a_byte.saturating_mul(bytes as u64));
        let (mut paid_until, now) = (lock(&self.paid_until), Instant::now());
        *paid_until = (*paid_until).max(now) + cost;
        (*paid_until - now).saturating_sub(AHEAD)
    }
}

pub fn run(args: &RelayArgs) -> Result<(), Error> {
    const A_WHILE: Duration = Duration::from_secs(60);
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
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().map_err(failed)?;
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
    while !interrupts.wait(A_WHILE) {}
    runtime.shutdown_background();
    Ok(())
}

fn routes(relay: Relay) -> Router {
    let picture = |Extension(site): Extension<SiteUrl>, Path((class, name)): Path<(String, String)>| async move {
        code(&site, &format!("/{class}"), &name)
    };
    Router::new()
        .route(
            "/",
            get(|| async { "A meeting point for Tallystick classes. Open the address that your lecturer shows.\n" }),
        )
        .route("/{class}", get(open))
        .route("/{class}/socket", get(phone))
        .route("/{class}/class", get(lecturer))
        .route("/{class}/code/{name}", get(picture))
        .route(PROGRAM, get(|State(relay): State<Arc<Relay>>| async move { program(relay.program.as_ref()) }))
        .merge(assets())
        .merge(shared_assets())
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
    if lock(&meeting.phones).len() >= relay.args.phones.into() {
        return (StatusCode::SERVICE_UNAVAILABLE, "the class is full\n").into_response();
    }
    let mut answer = limited(upgrade).on_upgrade(|socket| async move {
        let number = meeting.next_phone.fetch_add(1, Ordering::Relaxed);
        let (line, queue) = Line::new();
        lock(&meeting.phones).insert(number, line);
        let class = meeting.class.to(0);
        let send = |what: Relayed| class.send(Relayed::Frame(what.pack(number)));
        if send(Relayed::Came) {
            attend(socket, queue, |what| {
                let pause = meeting.pace(what.size());
                send(what);
                pause
            })
            .await;
        }
        lock(&meeting.phones).remove(&number);
        send(Relayed::Gone);
    });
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
        let (line, queue) = Line::new();
        let meeting = Arc::new(Meeting {
            class: line,
            phones: Mutex::default(),
            next_phone: AtomicU32::new(0),
            paid_until: Mutex::new(Instant::now()),
            nanos_a_byte: 1_000_000 / u64::from(relay.args.rate),
        });
        // An earlier connection of the same class ends with its phones, which call again.
        lock(&relay.classes).insert(class.clone(), Arc::clone(&meeting));
        attend(socket, queue, |what| {
            let pause = meeting.pace(what.size());
            if let Relayed::Frame(frame) = what
                && let Some((number, what)) = Relayed::unpack(&frame)
            {
                let mut phones = lock(&meeting.phones);
                let is_over = what == Relayed::Gone || phones.get(&number).is_some_and(|line| !line.send(what));
                if is_over {
                    // The connection ends when its line is dropped.
                    phones.remove(&number);
                }
            }
            pause
        })
        .await;
        let mut classes = lock(&relay.classes);
        if classes.get(&class).is_some_and(|known| Arc::ptr_eq(known, &meeting)) {
            classes.remove(&class);
        }
        drop(classes);
        lock(&meeting.phones).clear();
    })
}
