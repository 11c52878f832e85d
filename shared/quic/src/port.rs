//! The UDP socket. Knocks must use the same port as QUIC, because a router opens for one port only.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::{Arc, PoisonError, RwLock};
use std::task::{Context, Poll, ready};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, Runtime, TokioRuntime, UdpPoller};
use socket2::{Domain, SockRef, Socket, Type};
use tally_meet::message::Knock;
use tally_wire::groups::canonical;
use tokio::sync::mpsc;

/// Knocks that may wait for the finder. More are dropped, as a full line would do.
const KNOCKS_WAITING: usize = 256;

/// Windows fails the next read with this error (`WSAENETRESET`) when a router reports that a packet's TTL has run out.
const TTL_EXPIRED: i32 = 10_052;

/// Opens a UDP socket. `[::]` also takes packets of IPv4.
pub fn bind(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    if address.is_ipv6() && address.ip().is_unspecified() {
        socket.set_only_v6(false)?;
    }
    socket.bind(&address.into())?;
    Ok(socket.into())
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Knocked {
    pub from: SocketAddr,
    /// Which of this machine's addresses it came to.
    pub to: Option<IpAddr>,
    pub knock: Knock,
}

/// A socket that takes the knocks out, and gives everything else to QUIC.
#[derive(Debug)]
pub(crate) struct Port {
    socket: Arc<dyn AsyncUdpSocket>,
    /// The same socket, to send without quinn's wrapper: that hides the TTL, and logs a warning for each unreachable address.
    sender: (UdpSocket, UdpSocketState),
    /// Held for writing while the TTL is low, so that no other packet leaves with it.
    ttl: RwLock<()>,
    bound: SocketAddr,
    knocks: mpsc::Sender<Knocked>,
}

impl Port {
    pub fn new(socket: UdpSocket) -> io::Result<(Arc<Port>, mpsc::Receiver<Knocked>)> {
        let (bound, sender) = (socket.local_addr()?, (socket.try_clone()?, UdpSocketState::new((&socket).into())?));
        let (knocks, knocked) = mpsc::channel(KNOCKS_WAITING);
        let port =
            Port { socket: TokioRuntime.wrap_udp_socket(socket)?, sender, ttl: RwLock::default(), bound, knocks };
        Ok((Arc::new(port), knocked))
    }

    /// A knock that cannot leave counts as lost.
    pub fn knock(&self, to: SocketAddr, from: Option<IpAddr>, knock: Knock) {
        let (destination, contents) = (self.destination(to), &knock.to_bytes());
        let _ = self.try_send(&Transmit { destination, ecn: None, contents, segment_size: None, src_ip: from });
    }

    pub fn knock_with_ttl(&self, to: SocketAddr, knock: Knock, ttl: u8) {
        let (_alone, socket) = (self.ttl.write().unwrap_or_else(PoisonError::into_inner), &self.sender.0);
        let options = SockRef::from(socket);
        // A socket has one of the two options, or both.
        let set = |four: Option<u32>, six: Option<u32>| {
            let _ = (four.map(|ttl| socket.set_ttl(ttl)), six.map(|hops| options.set_unicast_hops_v6(hops)));
        };
        let (four, six) = (socket.ttl().ok(), options.unicast_hops_v6().ok());
        set(four.map(|_| ttl.into()), six.map(|_| ttl.into()));
        let _ = socket.send_to(&knock.to_bytes(), self.destination(to));
        set(four, six);
    }

    /// It is sent twice, because nobody asks again if it gets lost.
    pub fn knock_from_new_port(&self, to: SocketAddr, knock: Knock) {
        let Ok(socket) = bind(SocketAddr::new(self.bound.ip(), 0)) else { return };
        for _ in 0..2 {
            let _ = socket.send_to(&knock.to_bytes(), self.destination(to));
        }
    }

    fn destination(&self, to: SocketAddr) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(ip) if self.bound.is_ipv6() => SocketAddr::new(ip.to_ipv6_mapped().into(), to.port()),
            _ => to,
        }
    }

    /// The addresses at which the socket can be reached without a router.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        if !self.bound.ip().is_unspecified() {
            return vec![canonical(self.bound)];
        }
        let ips = if_addrs::get_if_addrs().unwrap_or_default().into_iter().map(|interface| interface.ip());
        ips.filter(|ip| self.bound.is_ipv6() || ip.is_ipv4()).map(|ip| SocketAddr::new(ip, self.bound.port())).collect()
    }
}

impl AsyncUdpSocket for Port {
    fn poll_recv(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = match ready!(self.socket.poll_recv(context, buffers, metas)) {
            Err(error) if error.raw_os_error() == Some(TTL_EXPIRED) => 0,
            received => received?,
        };
        // The system may join packets of one size in a buffer: `stride` is that size.
        for (buffer, meta) in buffers.iter().zip(&mut metas[..count]) {
            if (1..=Knock::MAX_BYTES).contains(&meta.stride) {
                for knock in buffer[..meta.len].chunks(meta.stride).filter_map(Knock::from_bytes) {
                    let _ = self.knocks.try_send(Knocked { from: canonical(meta.addr), to: meta.dst_ip, knock });
                }
                meta.len = 0;
            }
        }
        Poll::Ready(Ok(count))
    }

    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Arc::clone(&self.socket).create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        // The system would refuse it with an error that quinn takes for a fault of the network card.
        if self.bound.ip().is_loopback() && !transmit.destination.ip().to_canonical().is_loopback() {
            return Ok(());
        }
        let (_usual, (socket, state)) = (self.ttl.read().unwrap_or_else(PoisonError::into_inner), &self.sender);
        match state.try_send(socket.into(), transmit) {
            // The wrapper makes the runtime wait for room.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return self.socket.try_send(transmit),
            Err(error) => tracing::debug!(to = %transmit.destination, %error, "a packet cannot leave"),
            Ok(()) => {}
        }
        Ok(())
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.sender.1.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.socket.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.socket.may_fragment()
    }
}
