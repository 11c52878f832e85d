//! Connections come and go, and both sides say who they are before anything else is said.
//!
//! The caller sends `Version` at once. The called one answers with its own, even to a stranger, so that the stranger
//! learns which network this is. Each acknowledges the other's with `VersionAck`. Then the connection is *ready*.

use std::net::SocketAddr;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tally_wire::peer_address::Target;
use tally_wire::version::PROTOCOL_VERSION;
use tally_wire::{FrameError, Message, MessageKind, Services, Version};

use crate::input::RateLimit;
use crate::node::Node;
use crate::node::limits::{
    HANDSHAKE_TIMEOUT_MS, MAX_UNKNOWN_FRAMES_PER_MINUTE, MAX_USER_AGENT_KEPT, MIN_PROTOCOL_VERSION,
    PROXY_HANDSHAKE_TIMEOUT_MS,
};
use crate::node::output::Output;
use crate::node::peers::PeerPing;
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::{Direction, PeerId, Role};
use crate::node::peers::state::{Handshake, Peer};
use crate::node::relay::announce::{Announcer, PeerCompact, PeerFeeFilter};
use crate::node::serve::ServeQueue;
use crate::node::sync::download::PeerDownload;
use crate::node::sync::headers::PeerHeaders;

impl Node {
    /// A connection is open: one that somebody else opened, or ours to an IP address.
    pub fn handle_peer_connected(&mut self, now: Timestamp, id: PeerId, address: SocketAddr, direction: Direction) {
        match direction {
            Direction::Inbound => self.turn(now, |node| node.on_connected(id, address, Role::Inbound, None)),
            Direction::Outbound => self.handle_peer_reached(now, id, Target::Ip(address), Some(address)),
        }
    }

    /// An [`Output::Dial`] has succeeded. `found_at` is the peer's IP address, unless only a proxy knows it.
    pub fn handle_peer_reached(&mut self, now: Timestamp, id: PeerId, target: Target, found_at: Option<SocketAddr>) {
        let Some(address) = found_at.or_else(|| target.key()) else { return };
        self.turn(now, |node| {
            let role = node.role_of(&target);
            let resolved = match (&target, found_at) {
                (Target::Name(..), Some(address)) => Target::Ip(address),
                _ => target.clone(),
            };
            node.net.redial.connected(&target, &resolved);
            if node.outbound_to(&resolved).is_some() {
                let reason = DisconnectReason::AlreadyConnected;
                return node.output(Output::Disconnect { peer: id, address, reason });
            }
            node.on_connected(id, address, role, Some(resolved));
        });
    }

    fn on_connected(&mut self, id: PeerId, address: SocketAddr, role: Role, dialled: Option<Target>) {
        let peer = self.new_peer(id, address, role, dialled);
        // The ban comes first: a banned address must not drive anybody out.
        let refusal = self.ban_of(&peer).or_else(|| self.admit(&peer).err());
        self.net.discovery.note_peer(id, peer.contact());
        self.net.peers.insert(id, peer);
        if let Some(reason) = refusal {
            self.disconnect(id, reason);
        } else if role != Role::Inbound {
            self.send_version(id);
        }
    }

    fn new_peer(&self, id: PeerId, address: SocketAddr, role: Role, dialled: Option<Target>) -> Peer {
        let now = self.now;
        Peer {
            id,
            address,
            dialled,
            role,
            connected_at: now,
            handshake: Handshake::AwaitsVersion,
            handshake_limit_ms: match self.config.finding.behind_proxy {
                true => PROXY_HANDSHAKE_TIMEOUT_MS,
                false => HANDSHAKE_TIMEOUT_MS,
            },
            our_nonce: self.net.secret.nonce(id, now),
            told_tip: BlockHash::ZERO,
            version: None,
            ping: PeerPing::new(now),
            headers: PeerHeaders::default(),
            download: PeerDownload::default(),
            announcer: Announcer::default(),
            serve: ServeQueue::new(now),
            compact: PeerCompact::default(),
            fee_filter: PeerFeeFilter::default(),
            last_block_at: None,
            last_transaction_at: None,
            unknown_frames: RateLimit::new(MAX_UNKNOWN_FRAMES_PER_MINUTE, 60_000 / MAX_UNKNOWN_FRAMES_PER_MINUTE),
            farewell: None,
        }
    }

    fn role_of(&mut self, target: &Target) -> Role {
        let called_for = self.net.discovery.call_answered(target);
        if self.net.redial.contains(target) { Role::Manual } else { called_for.unwrap_or(Role::Manual) }
    }

    pub(crate) fn outbound_to(&self, target: &Target) -> Option<&Peer> {
        self.net.peers.values().find(|peer| peer.dialled.as_ref() == Some(target))
    }

    /// The driver could not decode what a peer sent. Messages of unknown kinds are skipped, for they may come from a
    /// newer version. After any other error nobody knows where the next message begins.
    pub fn handle_bad_frame(&mut self, now: Timestamp, id: PeerId, error: FrameError) {
        self.turn(now, |node| node.on_bad_frame(id, error));
    }

    fn on_bad_frame(&mut self, id: PeerId, error: FrameError) {
        let Some(peer) = self.net.peers.get_mut(&id) else {
            return;
        };
        if error.is_violation() {
            self.punish(id, Violation::Frame { error });
        } else if error.is_fatal() {
            // The caller may be on another network: our own Version tells it which one this is.
            if peer.role.direction() == Direction::Inbound && peer.handshake == Handshake::AwaitsVersion {
                self.send_version(id);
            }
            self.disconnect(id, DisconnectReason::BadFrame { error });
        } else if peer.unknown_frames.take(1, self.now) == 0 {
            self.punish(id, Violation::UnknownFlood { max: MAX_UNKNOWN_FRAMES_PER_MINUTE });
        }
    }

    /// A connection ended from the other side, or broke. Nothing happens if the node ended it itself.
    pub fn handle_peer_gone(&mut self, now: Timestamp, id: PeerId, why: &str) {
        self.turn(now, |node| {
            let farewell = node.net.peers.get_mut(&id).and_then(|peer| peer.farewell.take());
            let why = farewell.map_or_else(|| why.to_owned(), |said| format!("the peer says: {said}"));
            node.forget_peer(id, &DisconnectReason::Closed { why });
        });
    }

    pub fn handle_dial_failed(&mut self, now: Timestamp, target: impl Into<Target>) {
        let target = target.into();
        self.turn(now, |node| {
            node.net.redial.dial_failed(&target, now, &mut node.net.random);
            node.net.discovery.call_failed(&target, now);
        });
    }

    pub(crate) fn punish(&mut self, id: PeerId, violation: Violation) {
        let Some(peer) = self.net.peers.get(&id) else {
            return;
        };
        if let Some(target) = peer.blamed() {
            self.net.bans.avoid(self.now, target, violation.to_string());
        }
        self.disconnect(id, violation.into());
    }

    /// Hangs up, and says why.
    pub(crate) fn disconnect(&mut self, id: PeerId, reason: DisconnectReason) {
        // A node need not explain itself to itself, nor to those who only had to show that they are there.
        let is_said = !matches!(reason, DisconnectReason::SelfConnection | DisconnectReason::FeelerDone);
        if is_said {
            self.send(id, reason.to_goodbye());
        }
        if let Some(address) = self.forget_peer(id, &reason) {
            self.output(Output::Disconnect { peer: id, address, reason });
        }
    }

    /// Forgets a peer, and asks others for what it was asked for. Returns its address, if it was known.
    fn forget_peer(&mut self, id: PeerId, reason: &DisconnectReason) -> Option<SocketAddr> {
        let peer = self.net.peers.remove(&id)?;
        if let Some(dialled) = &peer.dialled {
            let lasted_ms = if peer.is_ready() { self.now.millis_since(peer.connected_at) } else { 0 };
            self.net.redial.lost(dialled, lasted_ms, self.now, &mut self.net.random);
        }
        self.net.discovery.peer_gone(id, self.now);
        if peer.is_ready() {
            self.emit(Event::PeerDisconnected { peer: id.0, reason: reason.to_string() });
        }
        for hash in &peer.download.in_flight {
            self.net.blocks_in_flight.remove(hash);
        }
        self.compact_peer_gone(id);
        self.net.high_bandwidth.peer_gone(id);
        self.net.turns.peer_gone(id);
        self.net.relay.orphans.peer_gone(id);
        let asks = self.net.relay.requests.peer_gone(self.now, id);
        self.ask_for(asks);
        self.net.peer_left = true;
        Some(peer.address)
    }

    pub(crate) fn send_version(&mut self, id: PeerId) {
        let tip = self.chain.tip();
        let Some(peer) = self.net.peers.get_mut(&id) else {
            return;
        };
        peer.told_tip = tip.hash;
        let blocks_only = matches!(peer.role, Role::BlockOnly | Role::Feeler);
        let ours = self.config.services();
        let version = Version {
            protocol: PROTOCOL_VERSION,
            services: if blocks_only { ours.with(Services::BLOCKS_ONLY) } else { ours },
            genesis: self.chain.genesis_hash(),
            time: self.chain.date(self.now),
            nonce: peer.our_nonce,
            user_agent: self.config.user_agent.clone(),
            listen_port: if self.config.finding.behind_proxy { 0 } else { self.config.listen_port },
            height: tip.height,
            chain_work: tip.work,
        };
        self.send(id, Message::Version(Box::new(version)));
    }

    pub(crate) fn on_version(&mut self, id: PeerId, mut version: Version) {
        let Some(peer) = self.net.peers.get_mut(&id) else {
            return;
        };
        if peer.handshake != Handshake::AwaitsVersion {
            let violation = Violation::HandshakeOrder { kind: MessageKind::Version };
            return self.punish(id, violation);
        }
        // Printable ASCII: every character is a byte.
        version.user_agent.truncate(MAX_USER_AGENT_KEPT);
        peer.version = Some(version.clone());
        self.net.discovery.note_peer(id, peer.contact());
        let (address, direction, role) = (peer.address, peer.role.direction(), peer.role);
        if self.is_self_connection(id, version.nonce) {
            return;
        }
        if direction == Direction::Inbound {
            self.send_version(id);
        }
        if let Some(reason) = self.unsuitable(id, &version) {
            if matches!(reason, DisconnectReason::WrongGenesis { .. }) && direction == Direction::Outbound {
                self.net.discovery.book.forget(address);
            }
            return self.disconnect(id, reason);
        }
        if role == Role::Feeler {
            self.net.discovery.call_succeeded(id, self.now);
            return self.disconnect(id, DisconnectReason::FeelerDone);
        }
        if let Some(peer) = self.net.peers.get_mut(&id) {
            peer.handshake = Handshake::AwaitsAck;
            peer.headers.claimed_work = version.chain_work;
            self.net.highest_claim = self.net.highest_claim.max(version.chain_work);
        }
        self.send(id, Message::VersionAck);
    }

    fn unsuitable(&self, id: PeerId, version: &Version) -> Option<DisconnectReason> {
        let ours = self.chain.genesis_hash();
        if version.genesis != ours {
            return Some(DisconnectReason::WrongGenesis { ours, theirs: version.genesis });
        }
        if version.protocol < MIN_PROTOCOL_VERSION {
            return Some(DisconnectReason::OldProtocol { theirs: version.protocol, min: MIN_PROTOCOL_VERSION });
        }
        // Now we know the port at which a caller listens, which may be banned.
        self.net.peers.get(&id).and_then(|peer| self.ban_of(peer))
    }

    /// A `Version` with a nonce of our own comes from ourselves: both ends are closed, and never called again.
    fn is_self_connection(&mut self, id: PeerId, nonce: u64) -> bool {
        let end = |peer: &Peer| (peer.id, peer.address, peer.role.direction());
        let Some(this) = self.net.peers.get(&id).map(end) else {
            return false;
        };
        // The other end of the same connection has not shaken hands either, and sees it from the other side.
        let is_other_end =
            |peer: &&Peer| peer.our_nonce == nonce && peer.role.direction() != this.2 && !peer.is_ready();
        let Some(other) = self.net.peers.values().find(is_other_end).map(end) else {
            return false;
        };
        for (id, address, _) in [this, other] {
            if let Some(dialled) = self.net.peers.get(&id).and_then(|peer| peer.dialled.as_ref()) {
                self.net.redial.remove_own(dialled);
                self.net.discovery.book.forget_own(address);
            }
            self.disconnect(id, DisconnectReason::SelfConnection);
        }
        true
    }

    pub(crate) fn on_version_ack(&mut self, id: PeerId) {
        let Some(peer) = self.net.peers.get_mut(&id) else {
            return;
        };
        match peer.handshake {
            Handshake::AwaitsVersion => {
                self.punish(id, Violation::HandshakeOrder { kind: MessageKind::VersionAck });
            }
            Handshake::AwaitsAck => {
                peer.handshake = Handshake::Done;
                self.net.discovery.note_peer(id, peer.contact());
                self.welcome(id);
            }
            // Said twice: harmless.
            Handshake::Done => {}
        }
    }

    /// The handshake is done: tell the peer what it may have missed, and see whether its chain has more work than ours.
    fn welcome(&mut self, id: PeerId) {
        let Some(peer) = self.net.peers.get(&id) else {
            return;
        };
        let (address, direction, told_tip) = (peer.address, peer.role.direction(), peer.told_tip);
        let offset = peer.clock_offset(self.chain.clock());
        self.emit(Event::PeerConnected { peer: id.0, address, inbound: direction == Direction::Inbound });
        if direction == Direction::Outbound {
            self.net.clock_skew.add(offset);
            self.net.discovery.call_succeeded(id, self.now);
            let outputs = self.net.discovery.ask_for_addresses(id, self.now);
            self.carry_out(outputs);
        }
        self.send(id, Message::SendCompact { high_bandwidth: false });
        self.send_fee_filter(id);
        self.net.discovery.hear_listen_address(id, self.now, &mut self.net.random);
        if self.chain.tip().hash != told_tip {
            self.announce_tip_to(id);
        }
        self.announce_mempool(id, 0);
        self.sync_headers();
    }
}
