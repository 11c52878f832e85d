//! Addresses of peers as people write them: `host:port`, `id@host:port` if only that node will do, or `id` alone for
//! that node wherever it is. A node dials the [`Target`] in it.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use tally_primitives::parsing::printable::quoted;
use tally_primitives::serde_as_text;

use crate::identity::{NodeId, NodeIdParseError};
use crate::onion::OnionAddress;
use crate::stand_in::stand_in;

/// The longest name that DNS knows.
const MAX_NAME: usize = 253;

/// The address of a peer, and perhaps its identity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAddress {
    /// If set, only the node with this identity will do.
    pub id: Option<NodeId>,
    /// Where to connect.
    pub place: Place,
}

/// Where a peer is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// An IP address with a port.
    Address(SocketAddr),
    /// Something to look up or complete: `host:port`, `host`, or an IP address without a port.
    Name(String),
}

/// What a node dials. Only an IP address says where the peer is: the other kinds are looked up at each attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// An IP address and a port.
    Ip(SocketAddr),
    /// A host name in lower case, and a port. DNS or a proxy looks it up. An address with the name of an interface,
    /// `[fe80::1%eth0]`, is a name too: the number of the interface may change.
    Name(String, u16),
    /// An onion service and its port. Only Tor finds it.
    Onion(OnionAddress, u16),
    /// A node wherever it is. Rendezvous nodes find it.
    Identity(NodeId),
}

impl Target {
    /// The address, if that is what this is.
    pub fn ip(&self) -> Option<SocketAddr> {
        if let Target::Ip(address) = self { Some(*address) } else { None }
    }

    /// Its key in an address book: the IP address, or a [stand-in](crate::stand_in). An identity is never in one.
    pub fn key(&self) -> Option<SocketAddr> {
        match self {
            Target::Ip(address) => Some(*address),
            Target::Name(host, port) => Some(stand_in(host, *port)),
            Target::Onion(onion, port) => Some(stand_in(&onion.to_string(), *port)),
            Target::Identity(_) => None,
        }
    }
}

impl From<SocketAddr> for Target {
    fn from(address: SocketAddr) -> Target {
        Target::Ip(address)
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Ip(address) => address.fmt(f),
            Target::Name(host, port) => write!(f, "{host}:{port}"),
            Target::Onion(onion, port) => write!(f, "{onion}:{port}"),
            Target::Identity(id) => id.fmt(f),
        }
    }
}

/// Why a text is not a peer's address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum PeerAddressError {
    /// The part before the `@` is not an identity.
    #[error("{source}")]
    Id {
        #[from]
        source: NodeIdParseError,
    },
    #[error("{:?} is not an address; give IP:PORT, NAME:PORT or PORT, with ID@ before it if only that node will do", quoted(.text))]
    Place { text: String },
}

impl PeerAddress {
    /// The identity, if it stands in place of an address. No host has such a name: DNS allows 63 letters between two dots.
    pub fn identity_alone(&self) -> Option<NodeId> {
        match (&self.id, &self.place) {
            (None, Place::Name(name)) => name.parse().ok(),
            _ => None,
        }
    }

    /// The identity that the peer must prove, if any.
    pub fn identity(&self) -> Option<NodeId> {
        self.id.or_else(|| self.identity_alone())
    }

    /// What to dial, with this port if none is named.
    pub fn target(&self, default_port: u16) -> Target {
        if let Some(id) = self.identity_alone() {
            return Target::Identity(id);
        }
        let text = self.host_and_port(default_port);
        if let Ok(address) = text.parse() {
            return Target::Ip(address);
        }
        let (host, port) = text.rsplit_once(':').unwrap_or((&text, ""));
        let port = port.parse().unwrap_or(default_port);
        if is_scoped_place(host) {
            // The names of interfaces are case-sensitive.
            return Target::Name(host.to_owned(), port);
        }
        host.parse().map_or_else(|_| Target::Name(host.to_ascii_lowercase(), port), |onion| Target::Onion(onion, port))
    }

    /// What to look up: `host:port`, with this port if none is named.
    pub fn host_and_port(&self, default_port: u16) -> String {
        match &self.place {
            Place::Address(address) => address.to_string(),
            Place::Name(name) => with_default_port(name, default_port),
        }
    }
}

/// `host:port`, with this port if `text` names none.
pub fn with_default_port(text: &str, port: u16) -> String {
    let is_bare_ipv6 = text.parse::<Ipv6Addr>().is_ok() || is_scoped_ip(text);
    let has_port = text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    match (is_bare_ipv6, has_port) {
        (true, _) => format!("[{text}]:{port}"),
        (false, true) => text.to_owned(),
        (false, false) => format!("{text}:{port}"),
    }
}

/// Whether this is an IPv6 address with an interface: `fe80::1%eth0`.
fn is_scoped_ip(text: &str) -> bool {
    text.split_once('%').is_some_and(|(ip, interface)| ip.parse::<Ipv6Addr>().is_ok() && is_name(interface))
}

/// The same, also in brackets and with a port.
fn is_scoped_place(text: &str) -> bool {
    let Some((ip, rest)) = text.strip_prefix('[').and_then(|text| text.split_once(']')) else {
        return is_scoped_ip(text);
    };
    is_scoped_ip(ip) && (rest.is_empty() || rest.strip_prefix(':').is_some_and(|port| port.parse::<u16>().is_ok()))
}

fn is_name(text: &str) -> bool {
    let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    !text.is_empty() && text.len() <= MAX_NAME && text.bytes().all(is_usual)
}

impl FromStr for PeerAddress {
    type Err = PeerAddressError;

    fn from_str(text: &str) -> Result<Self, PeerAddressError> {
        // People write lists with a space after the comma.
        let text = text.trim_matches(' ');
        let (id, place) = match text.split_once('@') {
            Some((id, place)) => (Some(id.parse()?), place),
            None => (None, text),
        };
        // Such a name is an identity that has lost or gained a digit while it was copied.
        if (48..=80).contains(&place.len()) && place.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            place.parse::<NodeId>()?;
        }
        let wrong = || PeerAddressError::Place { text: place.to_owned() };
        if let Ok(address) = place.parse::<SocketAddr>() {
            return Ok(Self { id, place: Place::Address(address) });
        }
        // A port alone means this machine.
        if let Ok(port) = place.parse::<u16>() {
            return Ok(Self { id, place: Place::Address((Ipv4Addr::LOCALHOST, port).into()) });
        }
        if place.parse::<IpAddr>().is_ok() || is_scoped_place(place) {
            return Ok(Self { id, place: Place::Name(place.to_owned()) });
        }
        let (name, port) = place.split_once(':').map_or((place, None), |(name, port)| (name, Some(port)));
        // An IP address here has a wrong port behind it. It is not a name.
        let is_host = is_name(name) && name.parse::<Ipv4Addr>().is_err();
        if !is_host || port.is_some_and(|port| port.parse::<u16>().is_err()) {
            return Err(wrong());
        }
        Ok(Self { id, place: Place::Name(place.to_owned()) })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Address(address) => address.fmt(f),
            Place::Name(name) => f.write_str(name),
        }
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(id) = self.id {
            write!(f, "{id}@")?;
        }
        self.place.fmt(f)
    }
}

serde_as_text!(PeerAddress);

#[cfg(test)]
mod tests;
