//! Peers over QUIC: their calls, and ours by address or by identity. [`tally_quic`] finds the way and proves who is there.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use tally_quic::{PeerStreams, Quic, QuicConfig, QuicError};
use tally_wire::identity::NodeId;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::connection::{self, Line};
use super::{Remote, Transport};
use crate::machine::task::{boxed, until_set};

/// What a node uses QUIC for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum UseQuic {
    /// Others can call by it, and identities are called by it.
    #[default]
    Accept,
    /// Addresses are called by it too, and by TCP if that fails.
    Prefer,
    /// No UDP port.
    Off,
}

/// How long the first call to an identity waits for a peer that speaks QUIC.
const FIRST_PEER_PATIENCE: Duration = Duration::from_secs(15);

pub(super) struct QuicPeers {
    pub port: Quic,
    pub is_preferred: bool,
    /// The one that the owner has chosen, in place of peers.
    meeting_point: Option<SocketAddr>,
    has_anchor: watch::Sender<bool>,
}

impl Transport {
    /// Accepts peers on this socket from now on. The callers of `config` are replaced.
    pub fn start_quic(
        &self,
        socket: UdpSocket,
        config: QuicConfig,
        is_preferred: bool,
        meeting_point: Option<SocketAddr>,
    ) -> io::Result<()> {
        let (callers, mut called) = mpsc::channel::<PeerStreams>(1);
        let port = Quic::start(socket, QuicConfig { callers: Some(callers), ..config })?;
        let _ = self.quic.set(QuicPeers { port, is_preferred, meeting_point, has_anchor: watch::Sender::new(false) });
        meeting_point.inspect(|address| self.wait_at(*address));
        let transport = self.clone();
        tokio::spawn(boxed(async move {
            while let Some(streams) = called.recv().await {
                // Callers over TCP and QUIC share the slots. Without one, the connection ends here.
                if let Ok(slot) = Arc::clone(&transport.inbound).try_acquire_owned() {
                    let (remote, line) = (Remote::Inbound(streams.address), Line::Quic(Box::new(streams)));
                    connection::start(transport.clone(), line, remote, Some(slot)).await;
                }
            }
        }));
        Ok(())
    }

    /// Tells the peers over QUIC that the node stops. For TCP, the system does that.
    pub fn close_quic(&self) {
        if let Some(quic) = self.quic.get() {
            quic.port.close();
        }
    }

    /// Lets the node wait for callers at this peer, and ask it for others.
    pub fn wait_at(&self, address: SocketAddr) {
        let is_wanted = |quic: &&QuicPeers| quic.meeting_point.is_none_or(|chosen| chosen == address);
        if let Some(quic) = self.quic.get().filter(is_wanted) {
            let (port, has_anchor) = (quic.port.clone(), quic.has_anchor.clone());
            let other_family = self.attempts.other_family(address);
            tokio::spawn(boxed(async move {
                for address in std::iter::once(address).chain(other_family) {
                    port.add_anchor(address).await;
                }
                has_anchor.send_replace(true);
            }));
        }
    }
}

impl QuicPeers {
    /// At the start, the node has no peer yet that it could ask. So the first attempt waits for one.
    pub async fn call_identity(&self, id: NodeId, is_first: bool) -> Result<PeerStreams, QuicError> {
        if is_first {
            let _ = timeout(FIRST_PEER_PATIENCE, until_set(&mut self.has_anchor.subscribe())).await;
        }
        self.port.call_identity(id).await
    }
}
