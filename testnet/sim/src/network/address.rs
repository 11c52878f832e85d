//! The addresses of hosts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Every host listens on this port, each on its own address.
pub const PORT: u16 = 9_740;

/// The first byte of the first host's address.
const FIRST_NETWORK: usize = 11;
/// 127.0.0.0/8 is skipped: nodes do not call loopback addresses.
const LOOPBACK_NETWORK: usize = 127;

/// As many as there are such addresses.
pub const MAX_HOSTS: usize = (255 - FIRST_NETWORK) * 256;

/// Where a host listens. Each has its own network (/16), since nodes choose peers from different networks.
pub fn address_of(host: usize) -> SocketAddr {
    let mut first = FIRST_NETWORK + host / 256;
    if first >= LOOPBACK_NETWORK {
        first += 1;
    }
    let byte = |number: usize| u8::try_from(number % 256).unwrap_or(0);
    SocketAddr::new(IpAddr::V4(Ipv4Addr::new(byte(first), byte(host), 0, 1)), PORT)
}

/// The host that listens at an address, of `hosts` hosts.
pub fn host_at(address: SocketAddr, hosts: usize) -> Option<usize> {
    let IpAddr::V4(ip) = address.ip() else {
        return None;
    };
    let [first, second, ..] = ip.octets().map(usize::from);
    let network = first.checked_sub(FIRST_NETWORK + usize::from(first > LOOPBACK_NETWORK))?;
    let host = network * 256 + second;
    (host < hosts && address_of(host) == address).then_some(host)
}
