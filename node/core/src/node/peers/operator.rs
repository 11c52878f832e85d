//! What the operator can do about peers: add and remove them, end connections, ban addresses.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;

use crate::input::Random;
use crate::node::Node;
use crate::node::discovery::outbound::dial_timeout_ms;
use crate::node::limits::{MAX_MANUAL_PEERS, MAX_REDIAL_MS, MIN_REDIAL_MS, STABLE_CONNECTION_MS};
use crate::node::output::Output;
use crate::node::peers::bans::{Ban, BanError, BanTarget};
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::peer::PeerId;
use crate::node::peers::state::Peer;

impl Node {
    /// Calls a peer, and calls it again whenever the connection is lost.
    pub fn add_node(&mut self, now: Timestamp, address: SocketAddr) -> Result<(), ManualPeerError> {
        self.turn(now, |node| {
            if node.net.discovery.book.is_own(address) {
                return Err(ManualPeerError::Own { address });
            }
            let connected = node.outbound_to(address).is_some_and(Peer::is_ready);
            node.net.redial.add(address, now, connected)?;
            if !connected {
                node.dial_added_nodes();
            }
            Ok(())
        })
    }

    /// Undoes [`Node::add_node`], and ends the connection.
    pub fn remove_node(&mut self, now: Timestamp, address: SocketAddr) -> Result<(), ManualPeerError> {
        self.turn(now, |node| {
            node.net.redial.remove(address)?;
            if let Some(id) = node.outbound_to(address).map(|peer| peer.id) {
                node.disconnect(id, DisconnectReason::ByHand);
            }
            Ok(())
        })
    }

    pub fn try_node(&mut self, now: Timestamp, address: SocketAddr) {
        self.turn(now, |node| {
            if node.outbound_to(address).is_none() {
                node.output(Output::Dial { address });
            }
        });
    }

    /// The peers that [`Node::add_node`] was called for, and whether they are connected.
    pub fn added_nodes(&self) -> impl Iterator<Item = (SocketAddr, bool)> {
        let is_connected = |address| self.outbound_to(address).is_some_and(Peer::is_ready);
        self.net.redial.addresses().map(move |address| (address, is_connected(address)))
    }

    pub(crate) fn dial_added_nodes(&mut self) {
        for address in self.net.redial.due(self.now, &mut self.net.random) {
            self.output(Output::Dial { address });
        }
    }

    /// Ends a connection. False if there is none with this number.
    pub fn disconnect_peer(&mut self, now: Timestamp, id: PeerId) -> bool {
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| peer.id == id)
    }

    /// Ends the connections to an address, or to the peer that listens there. False if there are none.
    pub fn disconnect_address(&mut self, now: Timestamp, address: SocketAddr) -> bool {
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| {
            peer.address == address || peer.listen_address() == Some(address)
        })
    }

    fn disconnect_all(&mut self, now: Timestamp, reason: DisconnectReason, which: impl Fn(&Peer) -> bool) -> bool {
        self.turn(now, |node| {
            let ids: Vec<PeerId> = node.net.peers.values().filter(|peer| which(peer)).map(|peer| peer.id).collect();
            for id in &ids {
                node.disconnect(*id, reason.clone());
            }
            !ids.is_empty()
        })
    }

    /// Bans an address, or one node on it, until a given date, and ends its connections.
    pub fn ban(&mut self, now: Timestamp, target: BanTarget, until: Timestamp) -> Result<(), BanError> {
        self.net.bans.ban(now, target, until)?;
        self.disconnect_all(now, DisconnectReason::Banned, |peer| {
            let (ip, port) = peer.identity();
            ip == target.ip && (target.port.is_none() || port == target.port)
        });
        Ok(())
    }

    pub fn unban(&mut self, target: BanTarget) -> Result<(), BanError> {
        self.net.bans.unban(target)
    }

    pub fn clear_bans(&mut self) {
        self.net.bans.clear();
    }

    pub fn bans(&self, now: Timestamp) -> impl Iterator<Item = &Ban> {
        self.net.bans.iter(now)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ManualPeerError {
    #[error("{address} was already added")]
    AlreadyAdded { address: SocketAddr },
    #[error("{address} was not added")]
    NotAdded { address: SocketAddr },
    #[error("{address} is this node itself")]
    Own { address: SocketAddr },
    #[error("{max} peers have been added, which is the limit: remove one first")]
    TooMany { max: usize },
}

/// The peers that the operator added, and when to call them again.
///
/// The first pause is short, since a node that restarts is back within a second.
#[derive(Debug, Default)]
pub struct Redial {
    added: BTreeMap<SocketAddr, AddedPeer>,
    /// When something is due: computed once, since it is asked for after every message.
    pub(crate) next_timeout: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug, Default)]
struct AddedPeer {
    /// When to call it, or to give up the call that is under way; `None` while it is connected.
    due: Option<Timestamp>,
    /// The driver was asked to call, and has not answered.
    is_called: bool,
    failures: u32,
}

impl Redial {
    /// Adds a peer; it is called with the next [`Redial::due`].
    pub fn add(&mut self, address: SocketAddr, now: Timestamp, connected: bool) -> Result<(), ManualPeerError> {
        if self.added.contains_key(&address) {
            return Err(ManualPeerError::AlreadyAdded { address });
        }
        if self.added.len() >= MAX_MANUAL_PEERS {
            return Err(ManualPeerError::TooMany { max: MAX_MANUAL_PEERS });
        }
        let due = (!connected).then_some(now);
        self.added.insert(address, AddedPeer { due, ..AddedPeer::default() });
        self.find_next();
        Ok(())
    }

    pub fn remove(&mut self, address: SocketAddr) -> Result<(), ManualPeerError> {
        let removed = self.added.remove(&address).map(|_| ()).ok_or(ManualPeerError::NotAdded { address });
        self.find_next();
        removed
    }

    pub fn contains(&self, address: SocketAddr) -> bool {
        self.added.contains_key(&address)
    }

    pub fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.added.keys().copied()
    }

    /// The peers to call now. The driver answers each with a connection or a failure.
    pub(crate) fn due(&mut self, now: Timestamp, random: &mut Random) -> Vec<SocketAddr> {
        let mut due = Vec::new();
        if self.next_timeout.is_none_or(|next| next > now) {
            return due;
        }
        for (address, peer) in &mut self.added {
            if peer.due.is_none_or(|due| due > now) {
                continue;
            }
            if peer.is_called {
                peer.fail(now, random);
            } else {
                let end = now.saturating_add_millis(dial_timeout_ms(*address));
                *peer = AddedPeer { due: Some(end), is_called: true, ..*peer };
                due.push(*address);
            }
        }
        self.find_next();
        due
    }

    fn find_next(&mut self) {
        self.next_timeout = self.added.values().filter_map(|peer| peer.due).min();
    }

    pub(crate) fn connected(&mut self, address: SocketAddr) {
        if let Some(peer) = self.added.get_mut(&address) {
            *peer = AddedPeer { due: None, is_called: false, ..*peer };
            self.find_next();
        }
    }

    pub(crate) fn dial_failed(&mut self, address: SocketAddr, now: Timestamp, random: &mut Random) {
        if let Some(peer) = self.added.get_mut(&address)
            && peer.is_called
        {
            peer.fail(now, random);
            self.find_next();
        }
    }

    /// The connection has ended. `lasted_ms` is how long it was good for something.
    pub(crate) fn lost(&mut self, address: SocketAddr, lasted_ms: u64, now: Timestamp, random: &mut Random) {
        if let Some(peer) = self.added.get_mut(&address) {
            if lasted_ms >= STABLE_CONNECTION_MS {
                peer.failures = 0;
            }
            peer.fail(now, random);
            self.find_next();
        }
    }
}

impl AddedPeer {
    /// The pause doubles with each failure. It is random, lest all nodes that lost the same peer call at once.
    fn fail(&mut self, now: Timestamp, random: &mut Random) {
        let pause = MIN_REDIAL_MS.saturating_mul(1 << self.failures.min(20)).min(MAX_REDIAL_MS);
        let pause = random.between(pause - pause / 4, pause + pause / 4);
        self.failures = self.failures.saturating_add(1);
        (self.due, self.is_called) = (Some(now.saturating_add_millis(pause)), false);
    }
}

#[cfg(test)]
mod tests;
