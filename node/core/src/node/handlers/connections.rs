//! A connection from its beginning to its end.
//!
//! The side that dialled sends `Version` at once. The other answers with its own, even to a stranger, so that the
//! stranger learns which network this is. Each acknowledges the other's with `VersionAck`. Then the peer is *ready*.
//! When it leaves, every part of the node forgets it, and others are asked for whatever it was asked for.

use std::cmp::Reverse;
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tally_wire::peer_address::Target;
use tally_wire::version::PROTOCOL_VERSION;
use tally_wire::{FrameError, Message, Services, Version};

use crate::node::Node;
use crate::node::discovery::Contact;
use crate::node::inbound::Slot;
use crate::node::limits::{
    EXTRA_PEER_TRIAL_MS, HANDSHAKE_TIMEOUT_MS, MAX_UNKNOWN_FRAMES_PER_MINUTE, MAX_USER_AGENT_KEPT,
    MIN_PROTOCOL_VERSION, PONG_TIMEOUT_MS, PROXY_HANDSHAKE_TIMEOUT_MS,
};
use crate::node::output::Output;
use crate::node::peers::Peer;
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::{Direction, PeerId, Role};
use crate::node::peers::ping::PingStep;

/// A connection opens.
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
            node.redial.connected(&target, &resolved);

            if node.peers.outbound_to(&resolved).is_some() {
                let reason = DisconnectReason::AlreadyConnected;
                return node.output(Output::Disconnect { peer: id, address, reason });
            }
            node.on_connected(id, address, role, Some(resolved));
        });
    }

    pub fn handle_dial_failed(&mut self, now: Timestamp, target: impl Into<Target>) {
        let target = target.into();
        self.turn(now, |node| {
            node.redial.dial_failed(&target, now, &mut node.random);
            node.discovery.call_failed(&target, now);
        });
    }

    fn role_of(&mut self, target: &Target) -> Role {
        let called_for = self.discovery.call_answered(target);
        if self.redial.contains(target) { Role::Manual } else { called_for.unwrap_or(Role::Manual) }
    }

    fn on_connected(&mut self, id: PeerId, address: SocketAddr, role: Role, dialled: Option<Target>) {
        let limit_ms = if self.config.finding.behind_proxy { PROXY_HANDSHAKE_TIMEOUT_MS } else { HANDSHAKE_TIMEOUT_MS };
        let peer = Peer::new(id, address, role, dialled, self.secret.nonce(id, self.now), limit_ms, self.now);
        let admission = self.admit(&peer);

        self.discovery.note_peer(id, Contact::of(&peer));
        self.request_queues.add_peer(id, self.now);
        self.peers.insert(peer);

        if let Err(reason) = admission {
            self.disconnect(id, reason);
        } else if role != Role::Inbound {
            self.send_version(id);
        }
    }

    /// Finds a slot for a new connection. If all are taken, another peer has to leave.
    fn admit(&mut self, peer: &Peer) -> Result<(), DisconnectReason> {
        // The ban comes first: a banned address must not evict anybody.
        self.check_ban(peer)?;

        if peer.role() == Role::Inbound
            && let Slot::Evict(victim) = self.inbound.find_slot(peer.address(), &self.peers, &self.bans, self.now)?
        {
            self.disconnect(victim, DisconnectReason::Evicted);
        }
        Ok(())
    }

    fn check_ban(&self, peer: &Peer) -> Result<(), DisconnectReason> {
        let (ip, port) = peer.identity();
        if self.bans.is_banned(self.now, ip, port) { Err(DisconnectReason::Banned) } else { Ok(()) }
    }
}

/// The handshake.
impl Node {
    fn send_version(&mut self, id: PeerId) {
        let tip = self.chain.tip();
        let Some(peer) = self.peers.get_mut(id) else {
            return;
        };
        peer.note_version_sent(tip.hash);

        let blocks_only = matches!(peer.role(), Role::BlockOnly | Role::Feeler);
        let ours = self.config.services();
        let version = Version {
            protocol: PROTOCOL_VERSION,
            services: if blocks_only { ours.with(Services::BLOCKS_ONLY) } else { ours },
            genesis: self.chain.genesis_hash(),
            time: self.chain.date(self.now),
            nonce: peer.our_nonce(),
            user_agent: self.config.user_agent.clone(),
            listen_port: if self.config.finding.behind_proxy { 0 } else { self.config.listen_port },
            height: tip.height,
            chain_work: tip.work,
        };
        self.send(id, Message::Version(Box::new(version)));
    }

    pub(crate) fn on_version(&mut self, id: PeerId, mut version: Version) {
        let Some(peer) = self.peers.get_mut(id) else {
            return;
        };

        // The decoder accepts only ASCII, but a driver may pass a message that it has built itself.
        version.user_agent.truncate(version.user_agent.floor_char_boundary(MAX_USER_AGENT_KEPT));
        if let Err(violation) = peer.on_version(version.clone()) {
            return self.punish(id, *violation);
        }
        let contact = Contact::of(peer);
        self.discovery.note_peer(id, contact);

        if let Some(other_end) = self.peers.other_end_of(id, version.nonce) {
            self.close_self_connection(id);
            return self.close_self_connection(other_end);
        }
        if contact.role == Role::Inbound {
            self.send_version(id);
        }

        if let Err(reason) = self.check_version(id, &version) {
            if matches!(reason, DisconnectReason::WrongGenesis { .. }) && contact.role != Role::Inbound {
                self.discovery.forget_address(contact.address);
            }
            return self.disconnect(id, reason);
        }
        if contact.role == Role::Feeler {
            self.discovery.call_succeeded(id, self.now);
            return self.disconnect(id, DisconnectReason::FeelerDone);
        }

        if let Some(peer) = self.peers.get_mut(id) {
            peer.accept_version();
            self.sync.add_peer(id, &version);
        }
        self.send(id, Message::VersionAck);
    }

    fn check_version(&self, id: PeerId, version: &Version) -> Result<(), DisconnectReason> {
        let ours = self.chain.genesis_hash();
        if version.genesis != ours {
            return Err(DisconnectReason::WrongGenesis { ours, theirs: version.genesis });
        }
        if version.protocol < MIN_PROTOCOL_VERSION {
            return Err(DisconnectReason::OldProtocol { theirs: version.protocol, min: MIN_PROTOCOL_VERSION });
        }

        // `Version` names the port at which an inbound peer listens, which may be banned.
        self.peers.get(id).map_or(Ok(()), |peer| self.check_ban(peer))
    }

    /// Closes one end of a connection to ourselves. The address is never dialled again.
    fn close_self_connection(&mut self, id: PeerId) {
        if let Some(peer) = self.peers.get(id)
            && let Some(dialled) = peer.dialled()
        {
            self.redial.remove_own(dialled);
            self.discovery.note_own_address(peer.address());
        }
        self.disconnect(id, DisconnectReason::SelfConnection);
    }

    pub(crate) fn on_version_ack(&mut self, id: PeerId) {
        match self.peers.get_mut(id).map(Peer::on_version_ack) {
            Some(Ok(true)) => self.on_ready(id),
            Some(Err(violation)) => self.punish(id, *violation),
            Some(Ok(false)) | None => {}
        }
    }

    /// Tells a new peer what it may have missed, and finds out whether its chain has more work than ours.
    fn on_ready(&mut self, id: PeerId) {
        let Some(peer) = self.peers.get(id) else {
            return;
        };
        self.discovery.note_peer(id, Contact::of(peer));
        self.sync.note_ready(id);
        self.transaction_relay.add_peer(peer);

        let inbound = peer.direction() == Direction::Inbound;
        let clock_offset = peer.clock_offset(self.chain.clock());
        let has_tip_moved = self.chain.tip().hash != peer.told_tip();
        self.emit(Event::PeerConnected { peer: id.0, address: peer.address(), inbound });

        if !inbound {
            self.clock_skew.add(clock_offset);
            self.discovery.call_succeeded(id, self.now);
            let outputs = self.discovery.ask_for_addresses(id, self.now);
            self.carry_out(outputs);
        }

        self.send(id, Message::SendCompact { high_bandwidth: false });
        let fee_filter = self.transaction_relay.send_fee_filter(id, &self.mempool, self.now, &mut self.random);
        self.carry_out(fee_filter);
        self.discovery.hear_listen_address(id, self.now, &mut self.random);

        if has_tip_moved {
            self.announce_tip_to(id);
        }
        self.transaction_relay.announce_mempool(id, &self.mempool, self.now, &mut self.random);
        self.sync_headers();
    }
}

/// Whether a peer may stay.
impl Node {
    /// Ends late handshakes, sends pings, and disconnects peers that do not answer them.
    pub(crate) fn tick_connections(&mut self) {
        let now = self.now;
        let due = self.peers.due_by(now);
        for &id in &due {
            if let Some(reason) = self.peers.get(id).and_then(|peer| peer.handshake_timeout(now)) {
                self.disconnect(id, reason);
            }
        }

        for id in due {
            let nonce = || self.secret.nonce(id, now);
            match self.peers.get_mut(id).and_then(|peer| peer.tick_ping(now, self.config.ping_interval_ms, nonce)) {
                Some(PingStep::Send { nonce }) => self.send(id, Message::Ping { nonce }),
                Some(PingStep::GiveUp) => {
                    self.disconnect(id, DisconnectReason::PingTimeout { millis: PONG_TIMEOUT_MS })
                }
                None => {}
            }
        }
    }

    /// While the tip was stale there is one peer more than slots. After a while the least useful one goes.
    pub(crate) fn drop_extra_peer(&mut self) {
        let full = || self.peers.ready().filter(|peer| peer.role() == Role::Full);
        let is_on_trial = |peer: &Peer| self.now.millis_since(peer.connected_at()) < EXTRA_PEER_TRIAL_MS;
        if self.peers.with_role(Role::Full).count() <= self.config.finding.full_peers || full().any(is_on_trial) {
            return;
        }

        let idle = full().filter(|peer| self.sync.blocks_in_flight_from(peer.id()).next().is_none());
        let least_useful = idle.min_by_key(|peer| (peer.last_block_at(), Reverse(peer.connected_at())));
        if let Some(id) = least_useful.map(Peer::id) {
            self.discovery.extra_peer_dropped();
            self.disconnect(id, DisconnectReason::ExtraPeer);
        }
    }

    /// The driver could not decode what a peer sent. Messages of unknown kinds are skipped, for they may come from a
    /// newer version. After any other error nobody knows where the next message begins.
    pub fn handle_bad_frame(&mut self, now: Timestamp, id: PeerId, error: FrameError) {
        self.turn(now, |node| node.on_bad_frame(id, error));
    }

    fn on_bad_frame(&mut self, id: PeerId, error: FrameError) {
        let Some(peer) = self.peers.get_mut(id) else {
            return;
        };
        if error.is_violation() {
            self.punish(id, Violation::Frame { error });
        } else if error.is_fatal() {
            // The caller may be on another network: our own Version tells it which one this is.
            if peer.direction() == Direction::Inbound && peer.awaits_version() {
                self.send_version(id);
            }
            self.disconnect(id, DisconnectReason::BadFrame { error });
        } else if !peer.tolerate_unknown_frame(self.now) {
            self.punish(id, Violation::UnknownFlood { max: MAX_UNKNOWN_FRAMES_PER_MINUTE });
        }
    }

    /// Disconnects a peer that broke a rule, and avoids its address.
    pub(crate) fn punish(&mut self, id: PeerId, violation: Violation) {
        if let Some(target) = self.peers.get(id).and_then(Peer::blamed) {
            self.bans.avoid(self.now, target, violation.to_string());
        }
        self.disconnect(id, violation.into());
    }
}

/// A connection ends.
impl Node {
    /// A connection ended from the other side, or broke. Nothing happens if the node ended it itself.
    pub fn handle_peer_gone(&mut self, now: Timestamp, id: PeerId, why: &str) {
        self.turn(now, |node| {
            let goodbye = node.peers.get(id).and_then(Peer::goodbye);
            let why = goodbye.map_or_else(|| why.to_owned(), |said| format!("the peer says: {said}"));
            node.remove_peer(id, &DisconnectReason::Closed { why });
        });
    }

    /// Tells a peer why, and closes its connection.
    pub(crate) fn disconnect(&mut self, id: PeerId, reason: DisconnectReason) {
        // A node need not explain itself to itself, nor to those who only had to show that they are there.
        let is_said = !matches!(reason, DisconnectReason::SelfConnection | DisconnectReason::FeelerDone);
        if is_said {
            self.send(id, reason.to_goodbye());
        }
        if let Some(address) = self.remove_peer(id, &reason) {
            self.output(Output::Disconnect { peer: id, address, reason });
        }
    }

    /// Removes a peer from every part of the node. Returns its address, if it was known.
    fn remove_peer(&mut self, id: PeerId, reason: &DisconnectReason) -> Option<SocketAddr> {
        let peer = self.peers.remove(id)?;
        if peer.is_ready() {
            self.emit(Event::PeerDisconnected { peer: id.0, reason: reason.to_string() });
        }

        if let Some(dialled) = peer.dialled() {
            let lasted_ms = if peer.is_ready() { self.now.millis_since(peer.connected_at()) } else { 0 };
            self.redial.lost(dialled, lasted_ms, self.now, &mut self.random);
        }
        self.discovery.peer_gone(id, self.now);
        self.block_relay.remove_peer(id);
        self.request_queues.remove_peer(id);

        // Others take over what it was asked for. For headers and whole blocks, that happens at the end of the turn.
        let requests = self.sync.remove_peer(id, self.now);
        self.carry_out(requests);
        let asks = self.transaction_relay.remove_peer(id, self.now);
        self.ask_for(asks);
        self.peer_left = true;

        Some(peer.address())
    }
}
