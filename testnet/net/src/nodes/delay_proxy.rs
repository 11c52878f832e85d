//! The nodes of a network run on one machine and hear each other at once, so two branches hardly ever grow by
//! themselves. A proxy carries the bytes of a link between two nodes, and delays them for as long as the user wants.
//!
//! The node that dials the link connects to the proxy, and the proxy connects to the other node.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_primitives::sync::lock;
use tally_process::threads;
use tally_testnet_core::refusal::Refusal;

use crate::files::Error;
use crate::network::MAX_DELAY;

/// Reads a delay in seconds.
pub fn delay(seconds: f64) -> Result<Duration, Error> {
    let delay = Duration::try_from_secs_f64(seconds).ok().filter(|delay| *delay <= MAX_DELAY);
    let values = || json!({ "high": MAX_DELAY.as_secs(), "seconds": seconds });
    delay.ok_or_else(|| Refusal::new("refusal.bad-delay", values()).into())
}

/// Bytes that are read at a time.
const PIECE: usize = 4 << 10;

/// Pieces under way in one direction: 4 MB, as much as the largest block. While there are more, the proxy does not
/// read, and the sender waits.
const MOST_PIECES: usize = 1 << 10;

const CONNECT_LIMIT: Duration = Duration::from_secs(2);

/// How soon a piece under way notices a new delay.
const LOOK: Duration = Duration::from_millis(50);

/// A connection is quick until nothing has passed for this long. Nodes hang up if their greeting takes a few seconds.
const SILENCE: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub struct DelayProxy {
    address: SocketAddr,
    ends: Mutex<Ends>,
    connections: Mutex<Vec<Weak<Greeting>>>,
}

#[derive(Clone, Copy, Debug)]
struct Ends {
    /// The node that is dialled; `None` until its address is known.
    to: Option<SocketAddr>,
    delay: Duration,
}

impl DelayProxy {
    /// Accepts connections until the process ends.
    pub fn open() -> io::Result<Arc<DelayProxy>> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let ends = Ends { to: None, delay: Duration::ZERO };
        let proxy = Arc::new(DelayProxy {
            address: listener.local_addr()?,
            ends: Mutex::new(ends),
            connections: Mutex::default(),
        });
        let same = Arc::clone(&proxy);
        threads::spawn("proxy", move || {
            for near in listener.incoming().flatten() {
                // If this fails, the node notices that the connection is closed, and dials again.
                let _ = same.connect(near);
            }
        })?;
        Ok(proxy)
    }

    /// The address at which the node that dials finds the other one.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Leads new connections to this node.
    pub(crate) fn lead_to(&self, node: SocketAddr) {
        lock(&self.ends).to = Some(node);
    }

    /// Sets how long each byte takes, in both directions.
    pub(crate) fn set_delay(&self, delay: Duration) {
        lock(&self.ends).delay = delay;
    }

    /// Whether nodes are connected through it, and have greeted each other.
    pub fn is_in_use(&self) -> bool {
        let mut connections = lock(&self.connections);
        connections.retain(|connection| connection.strong_count() > 0);
        let greetings: Vec<_> = connections.iter().filter_map(Weak::upgrade).collect();
        !greetings.is_empty() && greetings.iter().all(|greeting| greeting.is_over())
    }

    fn connect(self: &Arc<DelayProxy>, near: TcpStream) -> io::Result<()> {
        let to = lock(&self.ends).to.ok_or(io::ErrorKind::NotConnected)?;
        let far = TcpStream::connect_timeout(&to, CONNECT_LIMIT)?;
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let greeting = Arc::new(Greeting { last: Mutex::new(Some(Instant::now())) });
        lock(&self.connections).push(Arc::downgrade(&greeting));

        // Shared and not cloned, because each clone would count as an open file.
        let near = Arc::new(near);
        let far = Arc::new(far);
        for (from, to) in [(Arc::clone(&near), Arc::clone(&far)), (far, near)] {
            let (send, receive) = sync_channel(MOST_PIECES);
            let proxy = Arc::clone(self);
            let greeting = Arc::clone(&greeting);
            let source = Arc::clone(&from);
            threads::spawn("proxy-read", move || read(&source, &greeting, &send))?;
            threads::spawn("proxy-write", move || {
                // An error means that the receiver is gone.
                let _ = proxy.write(&to, &receive);
                // A closed side closes the other.
                let _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
            })?;
        }
        Ok(())
    }

    /// Writes each piece when its time has come, until there are no more.
    fn write(&self, mut to: &TcpStream, pieces: &Receiver<Piece>) -> io::Result<()> {
        for piece in pieces {
            while let Some(left) = self.left(&piece) {
                thread::sleep(left.min(LOOK));
            }
            to.write_all(&piece.bytes)?;
        }
        Ok(())
    }

    /// How long a piece is still under way.
    fn left(&self, piece: &Piece) -> Option<Duration> {
        let left = lock(&self.ends).delay.checked_sub(piece.sent.elapsed())?;
        (!piece.is_greeting && !left.is_zero()).then_some(left)
    }
}

struct Piece {
    sent: Instant,
    is_greeting: bool,
    bytes: Vec<u8>,
}

/// Reads until one side closes the connection.
fn read(mut from: &TcpStream, greeting: &Greeting, pieces: &SyncSender<Piece>) {
    let mut buffer = [0; PIECE];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        let piece = Piece { sent: Instant::now(), is_greeting: greeting.goes_on(), bytes: buffer[..length].to_vec() };
        if pieces.send(piece).is_err() {
            return;
        }
    }
}

/// The beginning of a connection, until its first silence.
#[derive(Debug)]
struct Greeting {
    /// When something passed last; `None` after the silence.
    last: Mutex<Option<Instant>>,
}

impl Greeting {
    fn is_over(&self) -> bool {
        lock(&self.last).is_none_or(|last| last.elapsed() >= SILENCE)
    }

    /// Whether bytes that pass now are still a part of it.
    fn goes_on(&self) -> bool {
        let is_over = self.is_over();
        *lock(&self.last) = (!is_over).then(Instant::now);
        !is_over
    }
}

#[cfg(test)]
mod tests;
