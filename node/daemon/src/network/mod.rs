//! Encrypted connections to peers, over TCP or [`quic`]. Each connection has two tasks, which turn bytes into messages and back.
//!
//! Nothing here makes decisions: every connection, message and failure goes to the driver's inbox as a [`PeerEvent`], in
//! the order in which it happened. The first event of a connection has its [`Link`], through which the driver sends.
//!
//! Memory is limited, for each peer and for all together, so that hostile peers cannot exhaust it. Received messages
//! wait for room in the inbox ([`INBOX_BYTES_PER_PEER`], [`TOTAL_INBOX_BYTES`]). Long messages that never end are
//! dropped ([`TOTAL_UNFINISHED_BYTES`]). A peer that does not read its messages is disconnected ([`QUEUE_BYTES`],
//! [`TOTAL_QUEUE_BYTES`]).

pub mod connection;
pub mod dial;
pub(crate) mod identity;
pub mod link;
pub mod proxy;
pub mod quic;

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use mdns_sd::{IfKind, ResolvedService, ServiceDaemon, ServiceEvent, ServiceInfo};
use rustix::net::sockopt::set_ipv6_v6only;
use serde::Deserialize;
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_process::threads;
use tally_web::accepting::Accepting;
use tally_wire::peer_address::Target;
use tally_wire::{FrameError, Message};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::machine::task::boxed;
use crate::machine::{CommandError, SPARE_INBOUND, clock, share_descriptors};
use connection::{Line, Unfinished};
use dial::Attempts;
use identity::TorHost;
use proxy::Proxy;
use quic::QuicPeers;

pub use tally_wire::identity::{NodeId, NodeKey};

pub use dial::{dial, resolve_seeds};
pub use link::{Backlog, Link, SendError, Traffic};

/// Maximum size of one peer's messages that wait for the driver. Above it, its connection is not read for a while.
pub const INBOX_BYTES_PER_PEER: usize = 1 << 20;

/// Maximum size of messages that wait to be written to one peer. Above it, the peer is disconnected. This is enough for
/// 16 full blocks to a slow peer.
pub const QUEUE_BYTES: usize = 24 << 20;

/// Maximum number of urgent messages that wait to be written to one peer. If a peer does not read, they are mostly
/// answers to pings.
pub const URGENT_MESSAGES: usize = 2_000;

/// The same for all other messages. This many small payments have 2 MB.
pub const QUEUE_MESSAGES: usize = 20_000;

/// Maximum size of messages that wait to be written to all peers. Above it, the peer that has read nothing for the
/// longest time is disconnected.
pub const TOTAL_QUEUE_BYTES: usize = 40 << 20;

/// Maximum size of all peers' messages that wait for the driver. Above it, no connection is read for a while.
pub const TOTAL_INBOX_BYTES: usize = 16 << 20;

/// Maximum size of all unfinished long messages. Above it, the peer that began one first is disconnected.
pub const TOTAL_UNFINISHED_BYTES: usize = 24 << 20;

/// Number of events that may wait for the driver. It is small, because connections wait in a fair queue for a place
/// here, each with one event: so a peer that floods the node can delay others only by its own share.
pub const INBOX_EVENTS: usize = 32;

/// Room in the inbox is counted in units of this many bytes.
const ROOM_UNIT: usize = 1024;

#[derive(Debug)]
pub enum PeerEvent {
    Connected {
        peer: PeerId,
        remote: Remote,
        link: Link,
    },
    Message {
        peer: PeerId,
        message: Message,
        /// Its room in the inbox, from the peer's share and from that of all peers. Dropping them releases the room.
        room: [OwnedSemaphorePermit; 2],
    },
    BadFrame {
        peer: PeerId,
        error: FrameError,
    },
    /// Some queued messages were written to a peer.
    Drained {
        peer: PeerId,
    },
    Gone {
        peer: PeerId,
        reason: String,
    },
    DialFailed {
        target: Target,
    },
    Seed {
        name: String,
        /// Empty if the lookup failed.
        addresses: Vec<SocketAddr>,
    },
    /// A node of this network was found on the LAN.
    Neighbour {
        address: SocketAddr,
    },
}

/// The other end of a connection.
#[derive(Clone, Debug)]
pub enum Remote {
    Inbound(SocketAddr),
    /// What was dialled, and where it was found, unless only the proxy knows that.
    Outbound(Target, Option<SocketAddr>),
}

impl fmt::Display for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Remote::Inbound(address) => address.fmt(f),
            Remote::Outbound(target, _) => target.fmt(f),
        }
    }
}

/// The identities that some peers must prove.
pub type Pins = Arc<Mutex<BTreeMap<Target, NodeId>>>;

/// Which callers a node that encrypts accepts without encryption: programs of people who write a node of their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AcceptPlaintext {
    /// Those on the same machine. Nobody else can read what they say.
    #[default]
    Local,
    All,
    None,
}

#[derive(Clone, Debug)]
pub struct TransportConfig {
    pub magic: u32,
    /// The port of seeds without one.
    pub default_port: u16,
    /// Maximum number of inbound peers. [`SPARE_INBOUND`] more connections are accepted, so that the node can choose.
    pub max_inbound: usize,
    /// The node's key. Without it, connections are not encrypted.
    pub key: Option<NodeKey>,
    pub accept_plaintext: AcceptPlaintext,
    pub pins: Pins,
    /// If set, all connections to peers go through it, and names are not looked up here.
    pub proxy: Option<Arc<Proxy>>,
}

/// Minimum time between warnings that anybody can cause by connecting, in seconds.
const WARNING_PAUSE_SECONDS: u64 = 10;

#[derive(Clone)]
pub struct Transport {
    config: Arc<TransportConfig>,
    inbox: mpsc::Sender<PeerEvent>,
    next_peer: Arc<AtomicU64>,
    inbound: Arc<Semaphore>,
    warned_at: Arc<AtomicU64>,
    waiting: Arc<AtomicUsize>,
    /// Room for all messages that wait for the driver.
    room: Arc<Semaphore>,
    unfinished: Arc<Unfinished>,
    attempts: Arc<Attempts>,
    /// Empty if the node has no UDP port.
    quic: Arc<OnceLock<QuicPeers>>,
    /// If set, only inbound peers from there see the node's key.
    tor: Arc<Mutex<Option<TorHost>>>,
}

impl Transport {
    pub fn new(config: TransportConfig, inbox: mpsc::Sender<PeerEvent>) -> Self {
        Self {
            inbox,
            next_peer: Arc::new(AtomicU64::new(1)),
            inbound: Arc::new(Semaphore::new(config.max_inbound + share_descriptors(SPARE_INBOUND))),
            config: Arc::new(config),
            warned_at: Arc::default(),
            waiting: Arc::default(),
            room: Arc::new(Semaphore::new(TOTAL_INBOX_BYTES / ROOM_UNIT)),
            unfinished: Arc::new(Unfinished::new(TOTAL_UNFINISHED_BYTES)),
            attempts: Arc::default(),
            quic: Arc::default(),
            tor: Arc::default(),
        }
    }

    pub fn is_encrypted(&self) -> bool {
        self.config.key.is_some()
    }

    /// From now on this peer must prove this identity; `None` accepts any.
    pub fn set_pin(&self, target: Target, id: Option<NodeId>) {
        let mut pins = lock(&self.config.pins);
        match id {
            Some(id) => pins.insert(target, id),
            None => pins.remove(&target),
        };
    }

    pub fn pin(&self, target: &Target) -> Option<NodeId> {
        lock(&self.config.pins).get(target).copied()
    }

    /// From now on, inbound peers that do not come from this Tor see a random identity.
    pub(crate) fn reserve_identity_for(&self, tor: TorHost) {
        *lock(&self.tor) = Some(tor);
    }

    /// Whether the identity is reserved for Tor, and this inbound connection comes from elsewhere.
    fn bypasses_tor(&self, stream: &TcpStream) -> bool {
        let Some(tor) = *lock(&self.tor) else {
            return false;
        };
        match (stream.peer_addr(), stream.local_addr()) {
            (Ok(source), Ok(destination)) => !tor.may_have_sent(source.ip(), destination.ip()),
            _ => true,
        }
    }

    pub fn has_proxy(&self) -> bool {
        self.config.proxy.is_some()
    }

    pub fn waiting_bytes(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    pub async fn met_neighbour(&self, address: SocketAddr) {
        let _ = self.inbox.send(PeerEvent::Neighbour { address }).await;
    }

    fn may_warn(&self) -> bool {
        let (now, last) = (clock::now().as_millis() / 1000, self.warned_at.load(Ordering::Relaxed));
        now.saturating_sub(last) >= WARNING_PAUSE_SECONDS
            && self.warned_at.compare_exchange(last, now, Ordering::Relaxed, Ordering::Relaxed).is_ok()
    }
}

/// Length of the system's queue of connections that are not accepted yet.
const BACKLOG: u32 = 256;

/// Opens a listening socket. `[::]` also accepts IPv4 connections, and becomes `0.0.0.0` if the system has no IPv6.
/// The hint of an error names `option`.
pub fn bind(address: SocketAddr, option: &str) -> Result<TcpListener, CommandError> {
    let opened = open(address).or_else(|error| match is_everywhere(address) {
        true => open(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), address.port())),
        false => Err(error),
    });
    opened.map_err(|error| {
        let cause = if error.kind() == io::ErrorKind::AddrInUse { "another program may be using it; " } else { "" };
        let hint = format!("{cause}give another address with {option}");
        CommandError::failure(format!("cannot listen on {address}: {error}")).with_hint(hint)
    })
}

fn is_everywhere(address: SocketAddr) -> bool {
    address.is_ipv6() && address.ip().is_unspecified()
}

fn open(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    if is_everywhere(address) {
        set_ipv6_v6only(&socket, false)?;
    }
    socket.set_reuseaddr(tally_process::system::NEEDS_REUSE_ADDRESS)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// The address of an inbound peer. A socket for IPv4 and IPv6 reports IPv4 addresses as `::ffff:192.0.2.1`, which
/// limits and bans would not recognise.
pub fn caller(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

pub async fn listen(transport: Transport, listener: TcpListener) {
    let listener = Accepting::new(listener, "peers");
    loop {
        // At the limit, further connections wait in the system's queue.
        let Ok(slot) = Arc::clone(&transport.inbound).acquire_owned().await else {
            return;
        };
        let (stream, address) = listener.next().await;
        let (line, remote) = (Line::Tcp(stream), Remote::Inbound(caller(address)));
        tokio::spawn(boxed(connection::start(transport.clone(), line, remote, Some(slot))));
    }
}

const SERVICE: &str = "_tallystick._tcp.local.";

const GENESIS_KEY: &str = "genesis";

/// Number of digits of the genesis hash in an announcement, enough to tell networks apart.
const GENESIS_DIGITS: usize = 16;

/// Number of digits of a node's identity in its name, enough to tell the nodes of a LAN apart.
const NAME_DIGITS: usize = 16;

/// Announces the node on the LAN and looks for others, until it is dropped.
pub struct Lan {
    daemon: ServiceDaemon,
}

impl Lan {
    pub fn start(id: NodeId, genesis: BlockHash, listen: SocketAddr, transport: Transport) -> Result<Self, String> {
        let describe = |error: mdns_sd::Error| error.to_string();
        let daemon = ServiceDaemon::new().map_err(describe)?;
        if listen.ip().is_loopback() {
            daemon.enable_interface(vec![IfKind::LoopbackV4, IfKind::LoopbackV6]).map_err(describe)?;
        }
        daemon.register(announcement(id, genesis, listen).map_err(describe)?).map_err(describe)?;
        let found = daemon.browse(SERVICE).map_err(describe)?;
        let name = name_of(id);
        let runtime = Handle::current();
        let look = move || {
            // Ends when the daemon ends.
            while let Ok(event) = found.recv() {
                if let ServiceEvent::ServiceResolved(service) = event {
                    for address in neighbours(&service, &name, genesis) {
                        tracing::debug!(%address, "found on the LAN");
                        runtime.block_on(transport.met_neighbour(address));
                    }
                }
            }
        };
        threads::spawn("lan", look).map_err(|error| error.to_string())?;
        Ok(Self { daemon })
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        // This also tells the other nodes of the LAN that the node is gone.
        if let Err(error) = self.daemon.shutdown() {
            tracing::debug!(%error, "leaving the LAN");
        }
    }
}

fn name_of(id: NodeId) -> String {
    id.to_string().chars().take(NAME_DIGITS).collect()
}

fn genesis_digits(genesis: BlockHash) -> String {
    genesis.to_string().chars().take(GENESIS_DIGITS).collect()
}

fn announcement(id: NodeId, genesis: BlockHash, listen: SocketAddr) -> Result<ServiceInfo, mdns_sd::Error> {
    let name = name_of(id);
    let genesis = genesis_digits(genesis);
    let host = format!("tallystick-{name}.local.");
    let properties: &[(&str, &str)] = &[(GENESIS_KEY, &genesis)];
    if listen.ip().is_unspecified() {
        let info = ServiceInfo::new(SERVICE, &name, &host, "", listen.port(), properties)?;
        return Ok(info.enable_addr_auto());
    }
    ServiceInfo::new(SERVICE, &name, &host, listen.ip(), listen.port(), properties)
}

/// The address of another node of the same network; empty for this node itself and for other networks.
fn neighbours(service: &ResolvedService, own_name: &str, genesis: BlockHash) -> Vec<SocketAddr> {
    let is_ours = service.fullname.split('.').next() == Some(own_name);
    let same_network = service.get_property_val_str(GENESIS_KEY) == Some(&genesis_digits(genesis));
    if is_ours || !same_network {
        return Vec::new();
    }
    let mut addresses: Vec<IpAddr> = service.addresses.iter().map(mdns_sd::ScopedIp::to_ip_addr).collect();
    // One address is enough. IPv4 comes first, because every LAN has it.
    addresses.sort();
    addresses.into_iter().take(1).map(|ip| SocketAddr::new(ip, service.port)).collect()
}

#[cfg(test)]
mod tests;
