//! Peers over QUIC: their calls, and ours by address or by identity. [`tally_quic`] finds the way and proves who is there.
//!
//! The node's core knows peers by address only. So an identity gets a stand-in with port 0, and each call looks for it again.

use std::collections::BTreeMap;
use std::io;
use std::mem::{Discriminant, discriminant};
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Deserialize;
use tally_node_core::node::peers::peer::Direction;
use tally_primitives::sync::lock;
use tally_quic::{NoWay, PeerStreams, Quic, QuicConfig, QuicError};
use tally_wire::identity::NodeId;
use tally_wire::stand_in::{is_stand_in, stand_in};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::Transport;
use super::connection::{self, Line};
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
    /// What the log last said about each identity that cannot be reached.
    failures: Mutex<BTreeMap<NodeId, Option<Discriminant<NoWay>>>>,
}

pub(super) fn stand_in_for(id: NodeId) -> SocketAddr {
    stand_in(&id.to_string(), 0)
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
        let _ = self.quic.set(QuicPeers {
            port,
            is_preferred,
            meeting_point,
            has_anchor: watch::Sender::new(false),
            failures: Mutex::default(),
        });
        meeting_point.inspect(|address| self.wait_at(*address));
        let transport = self.clone();
        tokio::spawn(boxed(async move {
            while let Some(streams) = called.recv().await {
                // Callers over TCP and QUIC share the slots. Without one, the connection ends here.
                if let Ok(slot) = Arc::clone(&transport.inbound).try_acquire_owned() {
                    let (address, line) = (streams.address, Line::Quic(Box::new(streams)));
                    connection::start(transport.clone(), line, address, Direction::Inbound, Some(slot)).await;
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
        if let Some(quic) = self.quic.get().filter(is_wanted).filter(|_| !is_stand_in(address.ip())) {
            let (port, has_anchor) = (quic.port.clone(), quic.has_anchor.clone());
            tokio::spawn(boxed(async move {
                port.add_anchor(address).await;
                has_anchor.send_replace(true);
            }));
        }
    }

    /// The identity that this address stands for.
    pub(super) fn identity_at(&self, address: SocketAddr) -> Option<NodeId> {
        (address.port() == 0).then(|| self.pin(address)).flatten()
    }
}

impl QuicPeers {
    /// The node calls again and again, so the log says each reason once.
    pub async fn call_identity(&self, id: NodeId) -> Result<PeerStreams, QuicError> {
        let mut called = self.port.call_identity(id).await;
        // At the start, the node has no peer yet that it could ask.
        if matches!(called, Err(QuicError::NoWay(NoWay::NobodyToAsk))) && !lock(&self.failures).contains_key(&id) {
            let mut has_anchor = self.has_anchor.subscribe();
            let _ = timeout(FIRST_PEER_PATIENCE, until_set(&mut has_anchor)).await;
            called = self.port.call_identity(id).await;
        }
        let mut failures = lock(&self.failures);
        match &called {
            Ok(_) => drop(failures.remove(&id)),
            Err(error) => {
                let kind = if let QuicError::NoWay(reason) = error { Some(discriminant(reason)) } else { None };
                if failures.insert(id, kind) != Some(kind) {
                    tracing::warn!(
                        "cannot reach {id}: {error}. Blocks and payments go through other peers; the node keeps trying"
                    );
                }
            }
        }
        called
    }
}
