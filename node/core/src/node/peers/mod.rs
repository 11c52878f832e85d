//! The peer table: who is connected, and what each peer has said about itself.
//!
//! A node cannot trust a single peer, and peers come and go. Both sides of a new connection exchange `Version` and
//! `VersionAck`. Then the peer is *ready*, and `Ping` and `Pong` show that it is still there.
//!
//! The table knows nothing of blocks, transactions or requests. The modules for those keep their own state for each
//! peer.

pub mod bans;
pub(crate) mod clock_skew;
pub mod connection;
pub(crate) mod map;
pub mod operator;
pub mod peer;
pub(crate) mod ping;

use std::net::{IpAddr, SocketAddr};

use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::units::Timestamp;
use tally_wire::limits::RateLimit;
use tally_wire::peer_address::Target;
use tally_wire::{MessageKind, Services, Version};

use crate::input::WallClock;
use crate::node::limits::MAX_UNKNOWN_FRAMES_PER_MINUTE;
use crate::node::peers::bans::BanTarget;
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::map::{PeerMap, Timed};
use crate::node::peers::peer::{Direction, PeerId, Role};
use crate::node::peers::ping::{PeerPing, PingStep};

#[derive(Debug, Default)]
pub(crate) struct PeerTable {
    peers: PeerMap<Peer>,
}

impl PeerTable {
    pub fn insert(&mut self, peer: Peer) {
        self.peers.insert(peer.id, peer);
    }

    pub fn remove(&mut self, id: PeerId) -> Option<Peer> {
        self.peers.remove(id)
    }

    pub fn contains(&self, id: PeerId) -> bool {
        self.peers.contains(id)
    }

    pub fn get(&self, id: PeerId) -> Option<&Peer> {
        self.peers.get(id)
    }

    pub fn get_mut(&mut self, id: PeerId) -> Option<&mut Peer> {
        self.peers.get_mut(id)
    }

    /// All peers, in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Peer> {
        self.peers.values()
    }

    pub fn ready(&self) -> impl Iterator<Item = &Peer> {
        self.iter().filter(|peer| peer.is_ready())
    }

    pub fn with_role(&self, role: Role) -> impl Iterator<Item = &Peer> {
        self.iter().filter(move |peer| peer.role == role)
    }

    pub fn outbound_to(&self, target: &Target) -> Option<&Peer> {
        self.iter().find(|peer| peer.dialled.as_ref() == Some(target))
    }

    /// If this peer's `Version` has one of our own nonces, we have connected to ourselves. Returns the other end.
    pub fn other_end_of(&self, id: PeerId, nonce: u64) -> Option<PeerId> {
        let direction = self.get(id)?.direction();

        // The other end has not finished its handshake either, and sees the connection from the other side.
        let is_other_end = |peer: &&Peer| peer.our_nonce == nonce && peer.direction() != direction && !peer.is_ready();
        self.iter().find(is_other_end).map(Peer::id)
    }

    /// The peer brought the block that became the tip.
    pub fn note_new_block(&mut self, id: PeerId, now: Timestamp) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.last_block_at = Some(now);
        }
    }

    /// The peer brought a transaction that entered the mempool.
    pub fn note_new_transaction(&mut self, id: PeerId, now: Timestamp) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.last_transaction_at = Some(now);
        }
    }

    /// The peers whose handshake is late, or whose ping or pong is due.
    pub fn due_by(&mut self, now: Timestamp) -> Vec<PeerId> {
        self.peers.due_by(now)
    }

    pub fn next_timeout(&mut self) -> Option<Timestamp> {
        self.peers.next_due()
    }
}

#[derive(Debug)]
pub(crate) struct Peer {
    id: PeerId,
    address: SocketAddr,
    dialled: Option<Target>,
    role: Role,
    connected_at: Timestamp,
    handshake: Handshake,
    handshake_limit_ms: u64,
    our_nonce: u64,
    /// The tip that our `Version` named.
    told_tip: BlockHash,
    version: Option<Version>,
    ping: PeerPing,
    last_block_at: Option<Timestamp>,
    last_transaction_at: Option<Timestamp>,
    /// Messages of unknown kinds: a newer version of the protocol may send a few.
    unknown_frames: RateLimit,
    /// Why the peer is about to disconnect, in its own words.
    goodbye: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Handshake {
    AwaitsVersion,
    /// The peer's `Version` came and we acknowledged it. The peer has not acknowledged ours.
    AwaitsAck,
    Done,
}

impl Timed for Peer {
    fn due(&self) -> Option<Timestamp> {
        let handshake_deadline = self.connected_at.saturating_add_millis(self.handshake_limit_ms);
        Some(if self.is_ready() { self.ping.due() } else { handshake_deadline })
    }
}

/// The steps of a connection.
impl Peer {
    /// `our_nonce` goes into our `Version`. If it comes back to us, we have connected to ourselves.
    pub fn new(
        id: PeerId,
        address: SocketAddr,
        role: Role,
        dialled: Option<Target>,
        our_nonce: u64,
        handshake_limit_ms: u64,
        now: Timestamp,
    ) -> Peer {
        Peer {
            id,
            address,
            dialled,
            role,
            connected_at: now,
            handshake: Handshake::AwaitsVersion,
            handshake_limit_ms,
            our_nonce,
            told_tip: BlockHash::ZERO,
            version: None,
            ping: PeerPing::new(now),
            last_block_at: None,
            last_transaction_at: None,
            unknown_frames: RateLimit::new(MAX_UNKNOWN_FRAMES_PER_MINUTE, 60_000 / MAX_UNKNOWN_FRAMES_PER_MINUTE),
            goodbye: None,
        }
    }

    pub fn note_version_sent(&mut self, tip: BlockHash) {
        self.told_tip = tip;
    }

    pub fn on_version(&mut self, version: Version) -> Result<(), Box<Violation>> {
        if !self.awaits_version() {
            return Err(Box::new(Violation::HandshakeOrder { kind: MessageKind::Version }));
        }
        self.version = Some(version);
        Ok(())
    }

    pub fn accept_version(&mut self) {
        self.handshake = Handshake::AwaitsAck;
    }

    /// True if the peer becomes ready. A repeated `VersionAck` is harmless.
    pub fn on_version_ack(&mut self) -> Result<bool, Box<Violation>> {
        if self.awaits_version() {
            return Err(Box::new(Violation::HandshakeOrder { kind: MessageKind::VersionAck }));
        }
        Ok(std::mem::replace(&mut self.handshake, Handshake::Done) != Handshake::Done)
    }

    /// The reason to disconnect, if the handshake has taken too long.
    pub fn handshake_timeout(&self, now: Timestamp) -> Option<DisconnectReason> {
        let millis = self.handshake_limit_ms;
        let is_late = !self.is_ready() && now.millis_since(self.connected_at) >= millis;
        is_late.then_some(DisconnectReason::HandshakeTimeout { millis })
    }

    /// `nonce` makes the number of the next ping.
    pub fn tick_ping(&mut self, now: Timestamp, interval_ms: u64, nonce: impl FnOnce() -> u64) -> Option<PingStep> {
        if self.is_ready() { self.ping.tick(now, interval_ms, nonce) } else { None }
    }

    pub fn on_pong(&mut self, nonce: u64, now: Timestamp) {
        self.ping.pong(nonce, now);
    }

    /// Counts a message of an unknown kind. False if the peer has sent too many.
    pub fn tolerate_unknown_frame(&mut self, now: Timestamp) -> bool {
        self.unknown_frames.take(1, now) > 0
    }

    pub fn on_goodbye(&mut self, reason: &str) {
        self.goodbye = Some(one_line(reason));
    }
}

/// What other modules may know about a peer.
impl Peer {
    pub fn id(&self) -> PeerId {
        self.id
    }

    /// The address that is used for bans and network groups.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// See [`PeerInfo::dialled`](peer::PeerInfo::dialled).
    pub fn dialled(&self) -> Option<&Target> {
        self.dialled.as_ref()
    }

    pub fn role(&self) -> Role {
        self.role
    }

    pub fn direction(&self) -> Direction {
        self.role.direction()
    }

    pub fn connected_at(&self) -> Timestamp {
        self.connected_at
    }

    pub fn awaits_version(&self) -> bool {
        self.handshake == Handshake::AwaitsVersion
    }

    pub fn is_ready(&self) -> bool {
        self.handshake == Handshake::Done
    }

    pub fn our_nonce(&self) -> u64 {
        self.our_nonce
    }

    pub fn told_tip(&self) -> BlockHash {
        self.told_tip
    }

    pub fn version(&self) -> Option<&Version> {
        self.version.as_ref()
    }

    pub fn ping(&self) -> &PeerPing {
        &self.ping
    }

    pub fn last_block_at(&self) -> Option<Timestamp> {
        self.last_block_at
    }

    pub fn last_transaction_at(&self) -> Option<Timestamp> {
        self.last_transaction_at
    }

    pub fn goodbye(&self) -> Option<&str> {
        self.goodbye.as_deref()
    }

    /// Whether transactions and addresses pass over this connection.
    pub fn relays(&self) -> bool {
        let wants_blocks_only = self.services().contains(Services::BLOCKS_ONLY);
        !wants_blocks_only && !matches!(self.role, Role::BlockOnly | Role::Feeler)
    }

    pub fn services(&self) -> Services {
        self.version.as_ref().map_or(Services::NONE, |version| version.services)
    }

    /// How far its clock was ahead of ours at the handshake, in milliseconds, if ours had been set then as it is now.
    pub fn clock_offset(&self, ours: WallClock) -> i64 {
        let millis = |time: Timestamp| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        let offset = |version: &Version| millis(version.time).saturating_sub(millis(ours.date(self.connected_at)));
        self.version.as_ref().map_or(0, offset)
    }

    /// Where others can call the peer, as far as we know.
    pub fn listen_address(&self) -> Option<SocketAddr> {
        match &self.dialled {
            // A peer that was found by its identity may be behind NAT, and must not enter the address book.
            Some(dialled) => dialled.key(),
            None => {
                let port = self.version.as_ref().map(|version| version.listen_port).filter(|port| *port != 0);
                port.map(|port| SocketAddr::new(self.address.ip(), port))
            }
        }
    }

    /// What bans are compared with: the address, and the port. A caller that names another's port only harms itself.
    pub fn identity(&self) -> (IpAddr, Option<u16>) {
        let address = if self.dialled.is_some() { Some(self.address) } else { self.listen_address() };
        let port = address.map(|address| address.port());
        (self.address.ip().to_canonical(), port)
    }

    /// What to avoid if the peer breaks a rule: never the port that a caller names, which may be another node's.
    /// Callers on this machine all have one address, which says nothing.
    pub fn blamed(&self) -> Option<BanTarget> {
        let ip = self.address.ip().to_canonical();
        match self.role.direction() {
            Direction::Outbound => Some(BanTarget { ip, port: Some(self.address.port()) }),
            Direction::Inbound => (!ip.is_loopback()).then_some(BanTarget { ip, port: None }),
        }
    }
}
