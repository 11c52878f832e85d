//! A listener with a limit on connections, on which [`Server`](crate::server::Server) serves.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context as Task, Poll, ready};
use std::time::Duration;

use axum::serve::Listener;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, Sleep, sleep};

use crate::accepting::Accepting;
use crate::places::{Place, Places};

#[cfg(test)]
mod tests;

/// How long a connection may be idle. This is longer than the longest long poll.
const IDLE_LIMIT: Duration = Duration::from_secs(120);

/// A listener with a limit on connections.
#[derive(Debug)]
pub struct Limited {
    accepting: Accepting,
    places: Arc<Places>,
    idle_limit: Duration,
}

impl Limited {
    /// Accepts at most `connections` at a time, each of which may be idle for two minutes.
    pub fn new(listener: TcpListener, connections: usize) -> Self {
        Self {
            accepting: Accepting::new(listener, "HTTP clients"),
            places: Places::new(connections),
            idle_limit: IDLE_LIMIT,
        }
    }

    /// Changes the limit for idle connections. It must be longer than the longest answer to a stranger takes.
    #[must_use]
    pub fn with_idle_limit(mut self, limit: Duration) -> Self {
        self.idle_limit = limit;
        self
    }

    /// How long a connection may be idle.
    pub(crate) fn idle_limit(&self) -> Duration {
        self.idle_limit
    }

    pub(crate) fn places(&self) -> &Arc<Places> {
        &self.places
    }

    /// Accepts the next connection. If there are too many, an idle one is closed for it.
    pub(crate) async fn next_connection(&self) -> (Watched, Arc<Place>) {
        let (stream, client) = self.accept_stream().await;
        let place = self.places.take().await;
        (self.watch(stream, client, Arc::clone(&place)), place)
    }

    async fn accept_stream(&self) -> (TcpStream, SocketAddr) {
        let (stream, address) = self.accepting.next().await;
        // If this fails, answers are only slower.
        let _ = stream.set_nodelay(true);
        (stream, address)
    }

    fn watch(&self, stream: TcpStream, client: SocketAddr, place: Arc<Place>) -> Watched {
        let (idle_limit, idle) = (self.idle_limit, Box::pin(sleep(self.idle_limit)));
        Watched { stream, client, idle_limit, idle, stalled: false, place }
    }
}

/// For `axum::serve`. There a connection is never closed for another one.
impl Listener for Limited {
    type Io = Watched;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Watched, SocketAddr) {
        let place = self.places.take_apart().await;
        let (stream, address) = self.accept_stream().await;
        (self.watch(stream, address, place), address)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.accepting.listener().local_addr()
    }
}

/// A connection that ends when it is idle for too long.
#[derive(Debug)]
pub struct Watched {
    stream: TcpStream,
    client: SocketAddr,
    idle_limit: Duration,
    idle: Pin<Box<Sleep>>,
    /// The client does not read.
    stalled: bool,
    place: Arc<Place>,
}

impl Watched {
    /// The address at the other end.
    pub(crate) fn client(&self) -> SocketAddr {
        self.client
    }

    /// Waits for the first byte, and tells whether it begins a TLS connection.
    pub(crate) async fn begins_with_tls(&self) -> io::Result<bool> {
        const HANDSHAKE: u8 = 22;
        let mut first = [0];
        Ok(self.stream.peek(&mut first).await? == 1 && first[0] == HANDSHAKE)
    }

    fn moved(&mut self) {
        let end = Instant::now() + self.idle_limit;
        self.idle.as_mut().reset(end);
    }

    /// Ready when the connection has been idle for too long. A known client that waits for its answer is not idle:
    /// thousands of blocks may take a slow disk minutes.
    fn poll_idle(&mut self, task: &mut Task<'_>) -> Poll<()> {
        ready!(self.idle.as_mut().poll(task));
        if self.stalled || !self.place.serves_known_client() {
            return Poll::Ready(());
        }

        self.moved();
        task.waker().wake_by_ref();
        Poll::Pending
    }
}

impl AsyncRead for Watched {
    fn poll_read(mut self: Pin<&mut Self>, task: &mut Task<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match Pin::new(&mut self.stream).poll_read(task, buffer) {
            Poll::Ready(result) => {
                self.moved();
                Poll::Ready(result)
            }
            Poll::Pending => self.poll_idle(task).map(|()| Err(io::ErrorKind::TimedOut.into())),
        }
    }
}

impl AsyncWrite for Watched {
    fn poll_write(mut self: Pin<&mut Self>, task: &mut Task<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(task, bytes);
        if result.is_ready() {
            self.moved();
        }
        if self.stalled != result.is_pending() {
            self.stalled = result.is_pending();
            self.place.set_stalled(self.stalled);
        }
        result
    }

    fn poll_flush(mut self: Pin<&mut Self>, task: &mut Task<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(task)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, task: &mut Task<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(task)
    }
}
