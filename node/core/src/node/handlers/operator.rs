//! What the operator can do about peers: add and remove them, end connections, ban addresses, and list all of these.

use tally_primitives::units::{Height, Timestamp};
use tally_wire::peer_address::Target;

use crate::node::Node;
use crate::node::output::Output;
use crate::node::peers::Peer;
use crate::node::peers::bans::{Avoided, Ban, BanError, BanTarget};
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::operator::ManualPeerError;
use crate::node::peers::peer::{PeerId, PeerInfo};

impl Node {
    /// Dials a peer, and dials it again whenever the connection is lost.
    pub fn add_node(&mut self, now: Timestamp, target: impl Into<Target>) -> Result<(), ManualPeerError> {
        let target = target.into();
        self.turn(now, |node| {
            if target.key().is_some_and(|key| node.discovery.book().is_own(key)) {
                return Err(ManualPeerError::Own { target });
            }
            let connected = node.peers.outbound_to(&target).is_some_and(Peer::is_ready);
            node.redial.add(target, now, connected)?;
            if !connected {
                node.dial_added_nodes();
            }
            Ok(())
        })
    }

    /// Undoes [`Node::add_node`], and ends the connection. A name can also be given by the address that it led to.
    pub fn remove_node(&mut self, now: Timestamp, target: impl Into<Target>) -> Result<(), ManualPeerError> {
        let target = target.into();
        self.turn(now, |node| {
            let resolved = node.redial.remove(&target)?;
            if let Some(id) = node.peers.outbound_to(&resolved).map(Peer::id) {
                node.disconnect(id, DisconnectReason::ByHand);
            }
            Ok(())
        })
    }

    /// Dials a peer once.
    pub fn try_node(&mut self, now: Timestamp, target: Target) {
        self.turn(now, |node| {
            if node.peers.outbound_to(&target).is_none() {
                node.output(Output::Dial { target });
            }
        });
    }

    /// The peers that [`Node::add_node`] was called for.
    pub fn added_nodes(&self) -> impl Iterator<Item = &Target> {
        self.redial.targets()
    }

    pub(crate) fn dial_added_nodes(&mut self) {
        for target in self.redial.due(self.now, &mut self.random) {
            self.output(Output::Dial { target });
        }
    }

    /// Ends a connection. False if there is none with this number.
    pub fn disconnect_peer(&mut self, now: Timestamp, id: PeerId) -> bool {
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| peer.id() == id)
    }

    /// Ends the connections to an address, to the peer that listens there, or to the one that was dialled in this way.
    /// False if there are none.
    pub fn disconnect_address(&mut self, now: Timestamp, target: impl Into<Target>) -> bool {
        let target = target.into();
        let resolved = self.redial.resolve(target);
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| {
            let is_there = |address| peer.address() == address || peer.listen_address() == Some(address);
            peer.dialled() == Some(&resolved) || resolved.ip().is_some_and(is_there)
        })
    }

    fn disconnect_all(&mut self, now: Timestamp, reason: DisconnectReason, which: impl Fn(&Peer) -> bool) -> bool {
        self.turn(now, |node| {
            let ids: Vec<PeerId> = node.peers.iter().filter(|peer| which(peer)).map(Peer::id).collect();
            for id in &ids {
                node.disconnect(*id, reason.clone());
            }
            !ids.is_empty()
        })
    }

    /// Bans an address, or one node on it, until a given date, and ends its connections.
    pub fn ban(&mut self, now: Timestamp, target: BanTarget, until: Timestamp) -> Result<(), BanError> {
        self.bans.ban(now, target, until)?;
        self.disconnect_all(now, DisconnectReason::Banned, |peer| {
            let (ip, port) = peer.identity();
            ip == target.ip && (target.port.is_none() || port == target.port)
        });
        Ok(())
    }

    pub fn unban(&mut self, target: BanTarget) -> Result<(), BanError> {
        self.bans.unban(target)
    }

    pub fn clear_bans(&mut self) {
        self.bans.clear();
    }

    pub fn bans(&self, now: Timestamp) -> impl Iterator<Item = &Ban> {
        self.bans.iter(now)
    }

    pub fn avoided(&self, now: Timestamp) -> impl Iterator<Item = &Avoided> {
        self.bans.avoided(now)
    }

    pub fn peers(&self, now: Timestamp) -> impl Iterator<Item = PeerInfo> {
        self.peers.iter().map(move |peer| self.peer_info(now, peer))
    }

    pub fn is_ready(&self, id: PeerId) -> bool {
        self.peers.get(id).is_some_and(Peer::is_ready)
    }

    /// Collects what the parts of the node know about a peer.
    fn peer_info(&self, now: Timestamp, peer: &Peer) -> PeerInfo {
        let id = peer.id();
        let index = self.chain.index();
        let clock = self.chain.clock();
        let version = peer.version();
        let blocks = self.sync.blocks_in_flight_from(id);

        PeerInfo {
            id,
            address: peer.address(),
            dialled: peer.dialled().cloned(),
            listen_address: peer.listen_address(),
            direction: peer.direction(),
            role: peer.role(),
            relays: peer.relays(),
            ready: peer.is_ready(),
            protocol: version.map_or(0, |version| version.protocol),
            user_agent: version.map_or_else(String::new, |version| version.user_agent.clone()),
            start_height: version.map_or(Height::GENESIS, |version| version.height),
            best_known: self.sync.best_header_of(id).map(|best| (index.get(best).hash, index.get(best).height)),
            sent_height: self.sync.header_sent_to(id).map(|sent| index.get(sent).height),
            time_offset_millis: peer.clock_offset(clock),
            connected_at: clock.date(peer.connected_at()),
            last_block_at: peer.last_block_at().map(|at| clock.date(at)),
            last_transaction_at: peer.last_transaction_at().map(|at| clock.date(at)),
            ping_millis: peer.ping().last_millis(),
            min_ping_millis: peer.ping().min_millis(),
            ping_wait_millis: peer.ping().wait_millis(now),
            blocks_in_flight: blocks.filter_map(|hash| index.entry(hash).map(|entry| entry.height)).collect(),
            transactions_in_flight: self.transaction_relay.requests_in_flight(id),
            pushes_to_us: self.block_relay.pushes_to_us(id),
            we_push: self.block_relay.wants_push(id),
            fee_filter: self.transaction_relay.fee_filter_of(id),
        }
    }
}
