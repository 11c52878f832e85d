//! Outbound connections. Names and identities are looked up at each attempt, so the node follows a peer that moves.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use tally_meet::output::NoWay;
use tally_primitives::sync::lock;
use tally_process::{lookup, threads};
use tally_quic::QuicError;
use tally_rpc::node_log;
use tally_wire::groups::canonical;
use tally_wire::peer_address::{Target, with_default_port};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::connection::{self, Line};
use super::{PeerEvent, Remote, Transport};
use crate::machine::task::boxed;

/// For each address, and for each of QUIC and TCP.
const DIAL_TIMEOUT: Duration = Duration::from_secs(5);

const RESOLVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Addresses of a name that one attempt tries. All their timeouts together are less than the node's core waits.
const ADDRESSES_PER_ATTEMPT: usize = 8;

const MAX_ADDRESSES: usize = 256;

/// What the node knows about a peer that it dials.
#[derive(Clone, Copy, Debug)]
pub struct Hints {
    /// False if the peer is known not to.
    pub may_speak_quic: bool,
    /// Only other peers have named it. There are many of those, so the log does not say how attempts go.
    pub is_rumour: bool,
    /// The operator has named it, and wants to know why it cannot be reached.
    pub is_added: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error("its name is not found: {0}")]
    NotFound(String),
    /// Each address that was tried, with what it did.
    #[error("{0}")]
    NoAnswer(String),
    #[error("an onion service can only be reached through Tor: give --proxy")]
    NoProxy,
    #[error("a connection by identity needs a UDP port, and this node has none")]
    NoPort,
    #[error(transparent)]
    Quic(#[from] QuicError),
    /// The proxy logs these itself.
    #[error(transparent)]
    Proxy(#[from] tally_process::proxy::ProxyError),
}

/// Opens a connection. Success or failure goes to the inbox.
pub async fn dial(transport: Transport, target: Target, hints: Hints) {
    match transport.open_line(&target, hints).await {
        Ok((line, found_at)) => {
            transport.attempts.succeeded(&target);
            connection::start(transport, line, Remote::Outbound(target, found_at), None).await;
        }
        Err(error) => {
            transport.attempts.failed(&target, &error, hints);
            let _ = transport.inbox.send(PeerEvent::DialFailed { target }).await;
        }
    }
}

impl Transport {
    /// The IP addresses of a target, as far as this machine may look them up. Fails if it can never be dialled as it is.
    pub async fn addresses_of(&self, target: &Target) -> Result<Vec<SocketAddr>, DialError> {
        match target {
            Target::Ip(address) => Ok(vec![*address]),
            Target::Identity(_) if self.quic.get().is_none() => Err(DialError::NoPort),
            Target::Onion(..) if !self.has_proxy() => Err(DialError::NoProxy),
            Target::Name(..) if !self.has_proxy() => look_up(&target.to_string()).await.map_err(DialError::NotFound),
            _ => Ok(Vec::new()),
        }
    }

    async fn open_line(&self, target: &Target, hints: Hints) -> Result<(Line, Option<SocketAddr>), DialError> {
        let mut addresses = self.addresses_of(target).await?;
        if let (Target::Identity(id), Some(quic)) = (target, self.quic.get()) {
            let streams = quic.call_identity(*id, !self.attempts.has_failed(target)).await?;
            let address = streams.address;
            return Ok((Line::Quic(Box::new(streams)), Some(address)));
        }
        if let Some(proxy) = &self.config.proxy {
            return Ok((Line::Tcp(proxy.connect(target, hints.is_rumour).await?), target.ip()));
        }
        // An address may accept connections and still not be the peer. So the next attempt begins with the next one.
        let first = self.attempts.begin(target, &addresses) % addresses.len().max(1);
        addresses.rotate_left(first);
        let mut failures = Vec::new();
        for address in addresses.into_iter().take(ADDRESSES_PER_ATTEMPT) {
            match self.open_line_at(target, address, hints).await {
                Ok(line) => return Ok((line, Some(address))),
                // The log names the target, which is this address.
                Err(reason) if target.ip().is_some() => failures.push(reason),
                Err(reason) => failures.push(format!("{address}: {reason}")),
            }
        }
        Err(DialError::NoAnswer(failures.join("; ")))
    }

    async fn open_line_at(&self, target: &Target, address: SocketAddr, hints: Hints) -> Result<Line, String> {
        // If the identity is wrong, TCP finds that too, and reports it.
        if let Some(quic) = self.quic.get().filter(|quic| quic.is_preferred && hints.may_speak_quic)
            && let Ok(Ok(streams)) = timeout(DIAL_TIMEOUT, quic.port.call(address, self.pin(target))).await
        {
            return Ok(Line::Quic(Box::new(streams)));
        }
        let connected = timeout(DIAL_TIMEOUT, TcpStream::connect(address)).await.map_err(|_| "no answer")?;
        connected.map(Line::Tcp).map_err(|error| error.to_string())
    }
}

/// Each look-up has its own thread, so that a silent name server cannot occupy the threads that read the disk.
async fn look_up(host_and_port: &str) -> Result<Vec<SocketAddr>, String> {
    let place = host_and_port.to_owned();
    let (sender, answer) = oneshot::channel();
    threads::spawn("lookup", move || drop(sender.send(lookup::look_up(&place)))).map_err(|error| error.to_string())?;
    let Ok(Ok(found)) = timeout(RESOLVE_TIMEOUT, answer).await else {
        return Err("the look-up takes too long".to_owned());
    };

    let dialled = |address| if has_interface(address) { address } else { canonical(address) };
    let addresses: Vec<_> =
        found.map_err(|error| error.to_string())?.into_iter().take(MAX_ADDRESSES).map(dialled).collect();
    if addresses.is_empty() { Err("it has no address".to_owned()) } else { Ok(addresses) }
}

fn has_interface(address: SocketAddr) -> bool {
    matches!(address, SocketAddr::V6(address) if address.scope_id() != 0)
}

/// Looks up the names of all seeds at once. Every result goes to the inbox when it arrives, even an empty one.
pub async fn resolve_seeds(transport: Transport, names: Vec<String>) {
    let mut lookups: JoinSet<()> = names.into_iter().map(|name| boxed(resolve_seed(transport.clone(), name))).collect();
    while lookups.join_next().await.is_some() {}
}

async fn resolve_seed(transport: Transport, name: String) {
    // The core leaves every valid name to the proxy.
    let found = match transport.has_proxy() {
        true => Err("it is not a valid name".to_owned()),
        false => look_up(&with_default_port(&name, transport.config.default_port)).await,
    };
    let addresses = found.unwrap_or_else(|reason| {
        tracing::warn!(seed = name, reason, "a seed is not found");
        Vec::new()
    });
    if !addresses.is_empty() && addresses.iter().copied().all(has_interface) {
        tracing::warn!(seed = name, "a link-local address cannot be a seed: give it with --connect");
    }

    tracing::debug!(seed = name, addresses = addresses.len(), "seed");
    let _ = transport.inbox.send(PeerEvent::Seed { name, addresses }).await;
}

/// How attempts have gone for the peers that the operator named. The node tries again and again, so the
/// log says each reason once.
#[derive(Debug, Default)]
pub(super) struct Attempts(Mutex<BTreeMap<Target, Attempt>>);

#[derive(Debug, Default)]
struct Attempt {
    count: usize,
    /// The addresses from the last look-up of its name.
    addresses: Vec<SocketAddr>,
    logged: Option<(Discriminant<DialError>, Option<Discriminant<NoWay>>)>,
}

impl Attempts {
    /// Returns how many came before.
    fn begin(&self, target: &Target, addresses: &[SocketAddr]) -> usize {
        if target.ip().is_some() {
            return 0;
        }
        let mut attempts = lock(&self.0);
        let attempt = attempts.entry(target.clone()).or_default();
        (attempt.count, attempt.addresses) = (attempt.count + 1, addresses.to_vec());
        attempt.count - 1
    }

    /// If a name has led to this address: its first address of the other family.
    pub fn other_family(&self, address: SocketAddr) -> Option<SocketAddr> {
        let attempts = lock(&self.0);
        let name = attempts.values().find(|attempt| attempt.addresses.contains(&address))?;
        name.addresses.iter().copied().find(|other| other.is_ipv6() != address.is_ipv6())
    }

    fn has_failed(&self, target: &Target) -> bool {
        lock(&self.0).get(target).is_some_and(|attempt| attempt.logged.is_some())
    }

    fn succeeded(&self, target: &Target) {
        if let Some(attempt) = lock(&self.0).get_mut(target) {
            attempt.logged = None;
        }
    }

    fn failed(&self, target: &Target, error: &DialError, hints: Hints) {
        let no_way = if let DialError::Quic(QuicError::NoWay(reason)) = error { Some(reason) } else { None };
        let kind = Some((discriminant(error), no_way.map(discriminant)));
        let is_news = || std::mem::replace(&mut lock(&self.0).entry(target.clone()).or_default().logged, kind) != kind;
        if (hints.is_added || target.ip().is_none()) && !matches!(error, DialError::Proxy(_)) && is_news() {
            let message = node_log::unreachable_message(target, error);
            tracing::warn!("{message}. The node keeps trying, and uses its other peers");
        } else {
            tracing::debug!(address = %target, reason = %error, "cannot connect");
        }
    }
}
