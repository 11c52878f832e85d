//! The UDP socket. Knocks must use the same port as QUIC, because a router opens for one port only.

use std::future::poll_fn;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, Runtime, TokioRuntime, UdpPoller};
use socket2::{Domain, Socket, Type};
use tally_meet::message::Knock;
use tally_wire::groups::canonical;
use tokio::sync::mpsc;

/// Knocks that may wait for the finder. More are dropped, as a full line would do.
const KNOCKS_WAITING: usize = 256;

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
    is_ipv6: bool,
    knocks: mpsc::Sender<Knocked>,
}

impl Port {
    pub fn new(socket: UdpSocket) -> io::Result<(Arc<Port>, mpsc::Receiver<Knocked>)> {
        let is_ipv6 = socket.local_addr()?.is_ipv6();
        let (knocks, knocked) = mpsc::channel(KNOCKS_WAITING);
        Ok((Arc::new(Port { socket: TokioRuntime.wrap_udp_socket(socket)?, is_ipv6, knocks }), knocked))
    }

    /// A knock that cannot leave counts as lost.
    pub async fn knock(&self, to: SocketAddr, from: Option<IpAddr>, knock: Knock) {
        let destination = match to.ip() {
            IpAddr::V4(ip) if self.is_ipv6 => SocketAddr::new(ip.to_ipv6_mapped().into(), to.port()),
            _ => to,
        };
        let mut poller = Arc::clone(&self.socket).create_io_poller();
        let _ = poll_fn(|context| poller.as_mut().poll_writable(context)).await;
        let contents = &knock.to_bytes();
        let _ = self.socket.try_send(&Transmit { destination, ecn: None, contents, segment_size: None, src_ip: from });
    }
}

impl AsyncUdpSocket for Port {
    fn poll_recv(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = ready!(self.socket.poll_recv(context, buffers, metas))?;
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
        self.socket.try_send(transmit)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.socket.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.socket.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.socket.may_fragment()
    }
}
