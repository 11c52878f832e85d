//! What an IP address says about its owner: which network it is in, and how far away it is valid.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::stand_in::is_stand_in;

/// Addresses that one owner easily gets together: thousands in one network, but hardly any in others. So a group is an
/// IPv4 /16 or an IPv6 /32, the least that a provider gets (as in Bitcoin). By default each local address is a group of
/// its own, so that a classroom or a testnet on one laptop does not limit itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Group {
    /// The first two bytes.
    V4([u8; 2]),
    /// The first four bytes.
    V6([u8; 4]),
    /// An address that counts alone.
    Single(SocketAddr),
    /// Addresses from a seed, by a hash of its name.
    Seed(u64),
}

/// Which addresses are put into groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AddressGroups {
    /// Public addresses by network. Each local address (loopback, private) is a group of its own.
    #[default]
    Public,
    /// Local addresses by network too: to see on one machine what happens on the internet.
    All,
    /// **For the laboratory only**: one cheap network can then become all of a node's peers.
    None,
}

impl AddressGroups {
    /// The group of an address.
    pub fn group(self, address: SocketAddr) -> Group {
        let address = canonical(address);
        let single = match self {
            AddressGroups::Public => scope(address.ip()) != Scope::Public,
            AddressGroups::All => false,
            AddressGroups::None => true,
        };
        if single {
            return Group::Single(address);
        }
        match address.ip() {
            IpAddr::V4(ip) => v4(ip),
            IpAddr::V6(ip) => v6(ip),
        }
    }

    /// Whether the limits for groups apply to this address.
    pub fn limits(self, ip: IpAddr) -> bool {
        match self {
            AddressGroups::Public => scope(ip.to_canonical()) == Scope::Public,
            AddressGroups::All => true,
            AddressGroups::None => false,
        }
    }
}

fn v4(ip: Ipv4Addr) -> Group {
    let [a, b, ..] = ip.octets();
    Group::V4([a, b])
}

/// Tunnels contain their owner's IPv4 address. By prefix all would be one group, and by /48 each had thousands.
fn v6(ip: Ipv6Addr) -> Group {
    let octets = ip.octets();
    match octets {
        // Names have no network, and anybody can invent them: all together count as 16 networks.
        [a, b, c, _, _, _, hashed, ..] if is_stand_in(ip.into()) => Group::V6([a, b, c, hashed >> 4]),
        // 6to4 (RFC 3056).
        [0x20, 0x02, a, b, c, d, ..] => v4(Ipv4Addr::new(a, b, c, d)),
        // NAT64 (RFC 6052).
        [0x00, 0x64, 0xff, 0x9b, 0, 0, 0, 0, 0, 0, 0, 0, a, b, c, d] => v4(Ipv4Addr::new(a, b, c, d)),
        [a, b, c, d, ..] => Group::V6([a, b, c, d]),
    }
}

/// How far away an address is valid: 127.0.0.1 is another machine for our neighbour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// This machine.
    Loopback,
    /// This LAN, or that of a provider.
    Private,
    /// The internet.
    Public,
}

/// How far away this address is valid.
pub fn scope(ip: IpAddr) -> Scope {
    match ip.to_canonical() {
        ip if ip.is_loopback() => Scope::Loopback,
        IpAddr::V4(ip) => {
            let [a, b, ..] = ip.octets();
            // A provider's NAT (RFC 6598).
            let shared = a == 100 && (64..128).contains(&b);
            if ip.is_private() || ip.is_link_local() || shared { Scope::Private } else { Scope::Public }
        }
        // What a proxy reaches by name is the same for everybody.
        ip if is_stand_in(ip) => Scope::Public,
        IpAddr::V6(ip) if ip.is_unique_local() => Scope::Private,
        IpAddr::V6(_) => Scope::Public,
    }
}

/// The one form of an address: IPv4 as IPv4, without the sender's own interface number.
pub fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Whether a node can listen at this address.
pub fn is_dialable(address: SocketAddr) -> bool {
    let nonsense = match address.ip().to_canonical() {
        IpAddr::V4(ip) => {
            let [a, ..] = ip.octets();
            a == 0 || a >= 224
        }
        // A link-local address needs the name of an interface.
        IpAddr::V6(ip) => ip.is_unspecified() || ip.is_multicast() || ip.is_unicast_link_local(),
    };
    address.port() != 0 && !nonsense
}
