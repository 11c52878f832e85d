//! The key for a peer that only a proxy finds, by its name.
//!
//! An address book, its file, bans and network groups go by IP address and port. A node behind a proxy looks up no names,
//! and an onion service has no IP address. Such a peer gets a *stand-in*: an IPv6 address from the hash of its name. It
//! means something to this node only, and is never dialled or told to others.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use tally_primitives::hash::sha256;

/// Unique local addresses (RFC 4193) begin with `fd` and five bytes of the owner's choice: these spell `TALLY`.
const PREFIX: [u8; 6] = *b"\xfdTALLY";

/// The stand-in for the peer at this host and port.
pub fn stand_in(host: &str, port: u16) -> SocketAddr {
    let mut bytes = [0; 16];
    bytes[..PREFIX.len()].copy_from_slice(&PREFIX);
    let hash = sha256(host.to_ascii_lowercase().as_bytes());
    for (byte, hashed) in bytes[PREFIX.len()..].iter_mut().zip(hash) {
        *byte = hashed;
    }
    SocketAddr::new(Ipv6Addr::from(bytes).into(), port)
}

/// Whether this address is a stand-in.
pub fn is_stand_in(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.octets().starts_with(&PREFIX))
}

#[cfg(test)]
mod tests;
