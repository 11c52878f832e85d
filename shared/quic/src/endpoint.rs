//! Calls peers by their address or their identity, and accepts their calls.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use quinn::{Endpoint, EndpointConfig, Incoming, TokioRuntime};
use tally_meet::FinderConfig;
use tally_meet::limits::MAX_TALKS_PER_GROUP;
use tally_meet::table::Id;
use tally_primitives::hash::BlockHash;
use tally_wire::groups::{AddressGroups, Group, canonical};
use tally_wire::identity::{NodeId, NodeKey};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::finding::{Finding, Input};
use crate::port::Port;
use crate::session::{OPEN_TALK, PEER, PeerStreams, QuicError, Sessions, TALK, server_config};

/// Callers that may be in their handshake at the same time. One network has [`MAX_TALKS_PER_GROUP`] of these places.
const MAX_HANDSHAKES: usize = 256;

/// Who uses a port.
#[derive(Clone, Debug)]
pub struct QuicConfig {
    /// The key of its identity.
    pub key: NodeKey,
    /// Its network.
    pub genesis: BlockHash,
    /// Where the calls of peers go. Without it, nobody can call, and strangers get no answer.
    pub callers: Option<mpsc::Sender<PeerStreams>>,
    /// Where others reach the port, if its owner knows more than this machine does.
    pub external_address: Option<SocketAddr>,
    /// Which addresses count as one owner's.
    pub groups: AddressGroups,
}

/// A UDP port with QUIC on it. Its tasks end with their runtime.
#[derive(Clone, Debug)]
pub struct Quic {
    sessions: Sessions,
    finding: mpsc::Sender<Input>,
}

impl Quic {
    /// Starts its tasks on the current runtime.
    pub fn start(socket: UdpSocket, config: QuicConfig) -> io::Result<Quic> {
        let QuicConfig { key, genesis, callers, external_address, groups } = config;
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(|error| io::Error::other(error.to_string()))?;
        let (is_callable, own_addresses) = (callers.is_some(), Vec::new());
        let finder = FinderConfig { id: Id(key.id().to_bytes()), secret, is_callable, own_addresses, groups };

        let (port, knocks) = Port::new(socket)?;
        let server = is_callable.then(|| server_config(&[PEER, TALK])).transpose()?;
        let (shared, runtime) = (Arc::clone(&port), Arc::new(TokioRuntime));
        let endpoint = Endpoint::new_with_abstract_socket(EndpointConfig::default(), server, shared, runtime)?;
        let sessions = Sessions { endpoint, key, genesis };
        let finding = Finding::start(finder, (port, knocks), external_address.map(canonical), sessions.clone());
        let quic = Quic { finding, sessions };
        if let Some(callers) = callers {
            tokio::spawn(quic.clone().accept(callers, groups));
        }
        Ok(quic)
    }

    /// Starts a port that accepts no peers, and introduces the nodes of any network that name it as their anchor.
    pub fn start_meeting_point(socket: UdpSocket) -> io::Result<Quic> {
        let (key, callers) = (NodeKey::generate().map_err(io::Error::other)?, Some(mpsc::channel(1).0));
        let (genesis, groups) = (BlockHash::ZERO, AddressGroups::Public);
        let quic = Quic::start(socket, QuicConfig { key, genesis, callers, external_address: None, groups })?;
        quic.sessions.endpoint.set_server_config(Some(server_config(&[OPEN_TALK])?));
        Ok(quic)
    }

    /// Names a public node at which this one waits for callers, and which it asks for others.
    pub async fn add_anchor(&self, address: SocketAddr) {
        let _ = self.finding.send(Input::Anchor(canonical(address))).await;
    }

    /// Calls a peer at its address. `id` is the identity that it must prove, if one is known.
    pub async fn call(&self, address: SocketAddr, id: Option<NodeId>) -> Result<PeerStreams, QuicError> {
        let address = canonical(address);
        if !self.ask(|answer| Input::Probe(address, answer)).await? {
            return Err(QuicError::Silent);
        }
        self.sessions.call(address, PEER, id).await?.into_peer(None).await
    }

    /// Calls a peer wherever it is.
    pub async fn call_identity(&self, id: NodeId) -> Result<PeerStreams, QuicError> {
        let way = self.ask(|answer| Input::Find(Id(id.to_bytes()), answer)).await??;
        self.sessions.call(way.address, PEER, Some(id)).await?.into_peer(way.meeting_point).await
    }

    /// Ends all connections. Otherwise the other sides would notice only after a long silence.
    pub fn close(&self) {
        self.sessions.endpoint.close(0_u8.into(), &[]);
    }

    /// Waits until they have had time to hear of it.
    pub async fn closed(&self) {
        self.sessions.endpoint.wait_idle().await;
    }

    async fn ask<T>(&self, question: impl FnOnce(oneshot::Sender<T>) -> Input) -> io::Result<T> {
        let (answer, answered) = oneshot::channel();
        let _ = self.finding.send(question(answer)).await;
        answered.await.map_err(|_| io::Error::other("the program stops"))
    }

    async fn accept(self, callers: mpsc::Sender<PeerStreams>, groups: AddressGroups) {
        let mut handshakes: Vec<(Group, JoinHandle<()>)> = Vec::new();
        while let Some(incoming) = self.sessions.endpoint.accept().await {
            // The sender of a packet can be forged. A caller first repeats a number from a short answer, which costs no memory.
            if !incoming.remote_address_validated() {
                let _ = incoming.retry();
                continue;
            }
            handshakes.retain(|(_, task)| !task.is_finished());
            let (address, group) = (incoming.remote_address(), groups.group(incoming.remote_address()));
            let of_its_group = handshakes.iter().filter(|(other, _)| *other == group).count();
            if handshakes.len() >= MAX_HANDSHAKES || of_its_group >= MAX_TALKS_PER_GROUP {
                incoming.refuse();
                continue;
            }
            let (quic, callers) = (self.clone(), callers.clone());
            let task = tokio::spawn(async move {
                if let Err(error) = quic.answer(incoming, callers).await {
                    tracing::debug!(%address, %error, "not connected");
                }
            });
            handshakes.push((group, task));
        }
    }

    async fn answer(&self, incoming: Incoming, callers: mpsc::Sender<PeerStreams>) -> Result<(), QuicError> {
        let session = self.sessions.answer(incoming).await?;
        if session.is_talk {
            let _ = self.finding.send(Input::Opened(Box::new(session))).await;
        } else {
            let meeting_point = self.ask(|answer| Input::Introducer(Id(session.peer.to_bytes()), answer)).await?;
            let _ = callers.send(session.into_peer(meeting_point).await?).await;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
