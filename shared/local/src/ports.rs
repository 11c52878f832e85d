//! Ports for other people's programs, which cannot take a free one and report it as a node does.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::ops::Range;
use std::process;
use std::sync::atomic::{AtomicU32, Ordering};

/// Below the ports that the system gives out for port 0 and for outgoing connections.
const PORTS: Range<u32> = 10_000..19_000;

/// An address of this machine that stays free until a program has started. Port 0 would not do: the system may give that
/// port to somebody else as soon as we close it.
pub fn free_address() -> io::Result<SocketAddr> {
    PORTS.clone().find_map(|_| bind_next()).map_or_else(|| TcpListener::bind("127.0.0.1:0"), Ok)?.local_addr()
}

/// Each process begins at another port, and each call tries the next one.
fn bind_next() -> Option<TcpListener> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let number = process::id().wrapping_mul(997).wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed));

    let port = u16::try_from(PORTS.start + number % (PORTS.end - PORTS.start)).ok()?;
    TcpListener::bind(("127.0.0.1", port)).ok()
}
