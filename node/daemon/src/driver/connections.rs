//! [`Connections`] passes the events of peers to the node, and sends, dials and disconnects for it.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use tally_node_core::node::Node;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::{Direction, PeerId, PeerInfo};
use tally_wire::peer_address::Target;
use tally_wire::{Message, Services};

use super::counters::TrafficTotal;
use super::log::DisconnectLog;
use crate::machine::clock;
use crate::machine::task::boxed;
use crate::network::dial::Hints;
use crate::network::{Backlog, Link, PeerEvent, Remote, TOTAL_QUEUE_BYTES, Traffic, Transport, dial, resolve_seeds};

pub(crate) struct Connections {
    links: BTreeMap<PeerId, Link>,
    transport: Transport,
    /// These peers stay connected until the node's current outputs are carried out.
    congested: Vec<CongestedPeer>,
    closed_traffic: TrafficTotal,
    log: DisconnectLog,
}

/// A peer that must be disconnected, because too many messages wait for it.
struct CongestedPeer {
    peer: PeerId,
    reason: String,
}

impl Connections {
    pub(super) fn new(transport: Transport) -> Self {
        Self {
            links: BTreeMap::new(),
            transport,
            congested: Vec::new(),
            closed_traffic: TrafficTotal::default(),
            log: DisconnectLog::default(),
        }
    }

    pub(super) fn handle_event(&mut self, node: &mut Node, event: PeerEvent) {
        let now = clock::now();
        match event {
            PeerEvent::Connected { peer, remote, link } => {
                self.links.insert(peer, link);
                match remote {
                    Remote::Inbound(address) => node.handle_peer_connected(now, peer, address, Direction::Inbound),
                    Remote::Outbound(target, found_at) => node.handle_peer_reached(now, peer, target, found_at),
                }
            }
            PeerEvent::Message { peer, message, room } => {
                // Ignores what a disconnected peer sent before it noticed.
                if self.links.contains_key(&peer) {
                    node.handle_message(now, peer, message);
                }
                drop(room);
            }
            PeerEvent::BadFrame { peer, error } => {
                tracing::debug!(peer = peer.0, %error, "bad frame");
                node.handle_bad_frame(now, peer, error);
            }
            PeerEvent::Drained { peer } => {
                if let Some(link) = self.links.get(&peer) {
                    let bytes = link.backlog().bytes;
                    node.handle_send_queue(now, peer, bytes);
                }
            }
            PeerEvent::Gone { peer, reason } => {
                if self.close(peer) {
                    node.handle_peer_gone(now, peer, &reason);
                }
            }
            PeerEvent::DialFailed { target } => node.handle_dial_failed(now, target),
            PeerEvent::Seed { name, addresses } => node.handle_seed(now, &name, &addresses),
            PeerEvent::Neighbour { address } => node.handle_neighbour(now, address),
        }
    }

    /// Runs when the node has finished the handshake with a peer.
    pub(super) fn on_peer_ready(&self, node: &Node, id: PeerId) {
        let Some(peer) = node.peers(clock::now()).find(|peer| peer.id == id) else { return };

        let address = peer.dialled.as_ref().map_or_else(|| peer.place(), Target::to_string);
        tracing::info!(peer = id.0, address, inbound = peer.dialled.is_none(), "peer connected");

        self.use_as_rendezvous_node(&peer);
    }

    /// Anybody can ask a node for its rendezvous nodes. So it never uses a block-only peer, which must stay unknown.
    fn use_as_rendezvous_node(&self, peer: &PeerInfo) {
        let speaks_quic = self.traffic(peer.id).is_some_and(|traffic| traffic.offers(Services::QUIC));
        if speaks_quic
            && peer.relays
            && let Some(Target::Ip(address)) = &peer.dialled
        {
            self.transport.wait_at(*address);
        }
    }

    /// Queues a message. If too much waits, a peer is marked for [`Connections::drop_congested_peer`].
    pub(super) fn send(&mut self, peer: PeerId, message: Message) {
        let Some(link) = self.links.get(&peer) else { return };

        if let Err(error) = link.send(message) {
            self.congested.push(CongestedPeer { peer, reason: error.to_string() });
        } else if self.transport.waiting_bytes() > TOTAL_QUEUE_BYTES {
            self.congested.extend(self.slowest_reader());
        }
    }

    /// The peer with waiting messages that has read nothing for the longest time.
    fn slowest_reader(&self) -> Option<CongestedPeer> {
        let backlogs = self.links.iter().map(|(peer, link)| (*peer, link.backlog()));
        let waiting = backlogs.filter(|(_, backlog)| backlog.bytes > 0);
        let (peer, backlog) = waiting.max_by_key(|(_, backlog)| (backlog.stalled_millis, backlog.bytes))?;

        let Backlog { bytes, stalled_millis } = backlog;
        let reason = format!("it has read none of {bytes} bytes for {stalled_millis} ms, and others need the memory");
        Some(CongestedPeer { peer, reason })
    }

    /// Disconnects one congested peer, and reports that to the node. Returns false if there is none.
    pub(super) fn drop_congested_peer(&mut self, node: &mut Node) -> bool {
        let Some(CongestedPeer { peer, reason }) = self.congested.pop() else { return false };

        self.close(peer);
        node.handle_peer_gone(clock::now(), peer, &reason);
        true
    }

    pub(super) fn dial(&self, node: &Node, target: Target) {
        let book = node.address_book();
        let key = target.key();

        // A seed reports no services, so only a peer that the node has met is known not to speak QUIC.
        let services = key.and_then(|key| book.services_if_tried(key));
        let may_speak_quic = services.is_none_or(|services| services.contains(Services::QUIC));

        let is_heard_of = key.is_some_and(|key| book.onion(key).is_some());
        let is_added = node.added_nodes().any(|added| *added == target);

        let hints = Hints { may_speak_quic, is_rumour: is_heard_of && !is_added, is_added };
        tokio::spawn(boxed(dial(self.transport.clone(), target, hints)));
    }

    /// The node asks its seeds when it knows no address, or when none answers.
    pub(super) fn resolve_seeds(&self, node: &Node, names: Vec<String>) {
        let known = node.address_book().len();
        if known > 0 && self.links.is_empty() {
            tracing::warn!(seeds = names.join(" "), known, "no known address answers, so the seeds are asked again");
        }

        tokio::spawn(boxed(resolve_seeds(self.transport.clone(), names)));
    }

    pub(super) fn log_disconnect(&mut self, node: &Node, peer: PeerId, address: SocketAddr, reason: &DisconnectReason) {
        self.log.write(peer, address, reason, node.chain().params());
    }

    /// Ends a connection. Returns false if it was closed already.
    pub(super) fn close(&mut self, peer: PeerId) -> bool {
        let Some(link) = self.links.remove(&peer) else { return false };
        self.closed_traffic.add(link.traffic());
        true
    }

    pub(crate) fn traffic(&self, peer: PeerId) -> Option<&Traffic> {
        self.links.get(&peer).map(Link::traffic)
    }

    /// The traffic of all connections since the start, open or closed.
    pub(crate) fn total_traffic(&self) -> TrafficTotal {
        let mut total = self.closed_traffic;
        for link in self.links.values() {
            total.add(link.traffic());
        }
        total
    }
}
