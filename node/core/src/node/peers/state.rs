//! What the node keeps about each peer, and the list of all of them.

use std::net::{IpAddr, SocketAddr};

use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::peer_address::Target;
use tally_wire::{Services, Version};

use crate::input::{RateLimit, WallClock};
use crate::node::Node;
use crate::node::discovery::Contact;
use crate::node::limits::MAX_SEND_QUEUE_BYTES;
use crate::node::peers::PeerPing;
use crate::node::peers::bans::{Avoided, BanTarget};
use crate::node::peers::peer::{Direction, PeerId, PeerInfo, Role};
use crate::node::relay::announce::{Announcer, PeerCompact, PeerFeeFilter};
use crate::node::serve::ServeQueue;
use crate::node::sync::download::PeerDownload;
use crate::node::sync::headers::PeerHeaders;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Handshake {
    AwaitsVersion,
    /// The peer's `Version` came and we acknowledged it. The peer has not acknowledged ours.
    AwaitsAck,
    Done,
}

#[derive(Debug)]
pub(crate) struct Peer {
    pub id: PeerId,
    /// The address that is used for bans and network groups.
    pub address: SocketAddr,
    /// See [`PeerInfo::dialled`].
    pub dialled: Option<Target>,
    pub role: Role,
    pub connected_at: Timestamp,
    pub handshake: Handshake,
    /// How long the handshake may take.
    pub handshake_limit_ms: u64,
    /// In the `Version` that we send. If it comes back to us, we have called ourselves.
    pub our_nonce: u64,
    /// The tip that our `Version` named.
    pub told_tip: BlockHash,
    pub version: Option<Version>,
    pub ping: PeerPing,
    pub headers: PeerHeaders,
    pub download: PeerDownload,
    pub announcer: Announcer,
    pub serve: ServeQueue,
    pub compact: PeerCompact,
    pub fee_filter: PeerFeeFilter,
    pub last_block_at: Option<Timestamp>,
    pub last_transaction_at: Option<Timestamp>,
    /// Messages of unknown kinds: a newer version of the protocol may send a few.
    pub unknown_frames: RateLimit,
    /// Why it is about to hang up, in its own words.
    pub farewell: Option<String>,
}

impl Peer {
    pub fn is_ready(&self) -> bool {
        self.handshake == Handshake::Done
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

    pub fn contact(&self) -> Contact {
        Contact {
            address: self.address,
            listen_address: self.listen_address(),
            role: self.role,
            services: self.services().of_node(),
            connected_at: self.connected_at,
            is_ready: self.is_ready(),
            relays: self.relays(),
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

/// All peers, and when something is due at one of them.
///
/// After each of thousands of messages a second, the node has to know when it must wake up next. Looking at every peer
/// would cost more than the messages. So this list remembers which peers may have changed.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    /// In the order of their numbers. There are a hundred or two: a list is smaller than a tree, and as quick.
    list: Vec<ListedPeer>,
    /// The earliest of their due times, as of the last [`Peers::update_due_times`].
    pub next_due: Option<Timestamp>,
    /// Peers that may have changed since the last [`Peers::update_due_times`].
    touched: Vec<PeerId>,
    /// Peers for which too much waited when they were sent something.
    pub slow: Vec<PeerId>,
}

#[derive(Debug)]
struct ListedPeer {
    id: PeerId,
    due: Option<Timestamp>,
    /// Boxed: the list moves, and a peer is large.
    peer: Box<Peer>,
}

impl Peers {
    fn place(&self, id: &PeerId) -> Result<usize, usize> {
        self.list.binary_search_by_key(id, |known| known.id)
    }

    pub fn contains_key(&self, id: &PeerId) -> bool {
        self.place(id).is_ok()
    }

    pub fn get(&self, id: &PeerId) -> Option<&Peer> {
        self.place(id).ok().map(|place| &*self.list[place].peer)
    }

    pub fn get_mut(&mut self, id: &PeerId) -> Option<&mut Peer> {
        let place = self.place(id).ok()?;
        if self.touched.last() != Some(id) {
            self.touched.push(*id);
        }
        Some(&mut *self.list[place].peer)
    }

    /// As [`Peers::get_mut`], to change something that has no due time: saves the look at the others.
    pub fn get_mut_untimed(&mut self, id: &PeerId) -> Option<&mut Peer> {
        let place = self.place(id).ok()?;
        Some(&mut *self.list[place].peer)
    }

    pub fn ready_mut(&mut self, id: &PeerId) -> Option<&mut Peer> {
        self.get_mut(id).filter(|peer| peer.is_ready())
    }

    pub fn values(&self) -> impl Iterator<Item = &Peer> {
        self.list.iter().map(|known| &*known.peer)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut Peer> {
        self.touched.extend(self.list.iter().map(|known| known.id));
        self.list.iter_mut().map(|known| &mut *known.peer)
    }

    pub fn ready(&self) -> impl Iterator<Item = &Peer> {
        self.values().filter(|peer| peer.is_ready())
    }

    pub fn with_role(&self, role: Role) -> usize {
        self.values().filter(|peer| peer.role == role).count()
    }

    pub fn insert(&mut self, id: PeerId, peer: Peer) {
        let known = ListedPeer { id, due: None, peer: Box::new(peer) };
        match self.place(&id) {
            Ok(place) => self.list[place] = known,
            Err(place) => self.list.insert(place, known),
        }
        self.touched.push(id);
    }

    pub fn remove(&mut self, id: &PeerId) -> Option<Peer> {
        let place = self.place(id).ok()?;
        let ListedPeer { peer, due, .. } = self.list.remove(place);
        if due == self.next_due {
            self.find_next_due();
        }
        Some(*peer)
    }

    pub fn update_due_times(&mut self) {
        let mut was_next = false;
        while let Some(id) = self.touched.pop() {
            let Ok(place) = self.place(&id) else {
                continue;
            };
            let known = &mut self.list[place];
            let due = due(&known.peer);
            if due != known.due {
                was_next |= known.due == self.next_due;
                known.due = due;
                self.next_due = self.next_due.into_iter().chain(due).min();
            }
        }
        if was_next {
            self.find_next_due();
        }
    }

    fn find_next_due(&mut self) {
        self.next_due = self.list.iter().filter_map(|known| known.due).min();
    }

    pub fn due_by(&mut self, now: Timestamp) -> Vec<PeerId> {
        self.update_due_times();
        if self.next_due.is_none_or(|due| due > now) {
            return Vec::new();
        }
        self.list.iter().filter(|known| known.due.is_some_and(|due| due <= now)).map(|known| known.id).collect()
    }

    /// We sent a peer this many bytes, which wait until the driver says that they are gone.
    pub fn note_sent(&mut self, id: &PeerId, bytes: usize) {
        let Some(peer) = self.get_mut_untimed(id) else {
            return;
        };
        peer.serve.queued_bytes = peer.serve.queued_bytes.saturating_add(bytes);
        if peer.serve.queued_bytes > MAX_SEND_QUEUE_BYTES {
            self.slow.push(*id);
        }
    }
}

fn due(peer: &Peer) -> Option<Timestamp> {
    if !peer.is_ready() {
        return Some(peer.connected_at.saturating_add_millis(peer.handshake_limit_ms));
    }
    let due = [
        Some(peer.ping.due()),
        peer.headers.due(),
        peer.download.deadline,
        peer.announcer.flush_at,
        peer.fee_filter.next_at,
    ];
    due.into_iter().flatten().min()
}

impl Node {
    pub fn peers(&self, now: Timestamp) -> impl Iterator<Item = PeerInfo> {
        self.net.peers.values().map(move |peer| self.peer_info(now, peer))
    }

    pub fn is_ready(&self, id: PeerId) -> bool {
        self.net.peers.get(&id).is_some_and(Peer::is_ready)
    }

    pub fn avoided(&self, now: Timestamp) -> impl Iterator<Item = &Avoided> {
        self.net.bans.avoided(now)
    }

    fn peer_info(&self, now: Timestamp, peer: &Peer) -> PeerInfo {
        let (index, clock) = (self.chain.index(), self.chain.clock());
        let version = peer.version.as_ref();
        let blocks = peer.download.in_flight.iter();
        PeerInfo {
            id: peer.id,
            address: peer.address,
            dialled: peer.dialled.clone(),
            listen_address: peer.listen_address(),
            direction: peer.role.direction(),
            role: peer.role,
            relays: peer.relays(),
            ready: peer.is_ready(),
            protocol: version.map_or(0, |version| version.protocol),
            user_agent: version.map_or_else(String::new, |version| version.user_agent.clone()),
            start_height: version.map_or(Height::GENESIS, |version| version.height),
            best_known: peer.headers.best.map(|best| (index.get(best).hash, index.get(best).height)),
            sent_height: peer.headers.told.map(|told| index.get(told).height),
            time_offset_millis: peer.clock_offset(clock),
            connected_at: clock.date(peer.connected_at),
            last_block_at: peer.last_block_at.map(|at| clock.date(at)),
            last_transaction_at: peer.last_transaction_at.map(|at| clock.date(at)),
            ping_millis: peer.ping.last_millis,
            min_ping_millis: peer.ping.min_millis,
            ping_wait_millis: peer.ping.wait_millis(now),
            blocks_in_flight: blocks.filter_map(|hash| index.entry(hash).map(|entry| entry.height)).collect(),
            transactions_in_flight: self.net.relay.requests.in_flight(peer.id),
            pushes_to_us: self.net.high_bandwidth.is_chosen(peer.id),
            we_push: peer.compact.wants_push,
            fee_filter: peer.fee_filter.theirs,
        }
    }
}
