//! What the operator can do about peers: add and remove them, end connections, ban addresses.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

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
    /// Dials a peer, and dials it again whenever the connection is lost.
    pub fn add_node(&mut self, now: Timestamp, target: impl Into<Target>) -> Result<(), ManualPeerError> {
        let target = target.into();
        self.turn(now, |node| {
            if target.key().is_some_and(|key| node.net.discovery.book.is_own(key)) {
                return Err(ManualPeerError::Own { target });
            }
            let connected = node.outbound_to(&target).is_some_and(Peer::is_ready);
            node.net.redial.add(target, now, connected)?;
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
            let resolved = node.net.redial.remove(&target)?;
            if let Some(id) = node.outbound_to(&resolved).map(|peer| peer.id) {
                node.disconnect(id, DisconnectReason::ByHand);
            }
            Ok(())
        })
    }

    /// Dials a peer once.
    pub fn try_node(&mut self, now: Timestamp, target: Target) {
        self.turn(now, |node| {
            if node.outbound_to(&target).is_none() {
                node.output(Output::Dial { target });
            }
        });
    }

    /// The peers that [`Node::add_node`] was called for.
    pub fn added_nodes(&self) -> impl Iterator<Item = &Target> {
        self.net.redial.added.keys()
    }

    pub(crate) fn dial_added_nodes(&mut self) {
        for target in self.net.redial.due(self.now, &mut self.net.random) {
            self.output(Output::Dial { target });
        }
    }

    /// Ends a connection. False if there is none with this number.
    pub fn disconnect_peer(&mut self, now: Timestamp, id: PeerId) -> bool {
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| peer.id == id)
    }

    /// Ends the connections to an address, to the peer that listens there, or to the one that was dialled in this way.
    /// False if there are none.
    pub fn disconnect_address(&mut self, now: Timestamp, target: impl Into<Target>) -> bool {
        let target = target.into();
        let resolved = self.net.redial.added.get(&target).map_or(target, |peer| peer.resolved.clone());
        self.disconnect_all(now, DisconnectReason::ByHand, |peer| {
            let is_there = |address| peer.address == address || peer.listen_address() == Some(address);
            peer.dialled.as_ref() == Some(&resolved) || resolved.ip().is_some_and(is_there)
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

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ManualPeerError {
    #[error("{target} was already added")]
    AlreadyAdded { target: Target },
    #[error("{target} was not added")]
    NotAdded { target: Target },
    #[error("{target} is this node itself")]
    Own { target: Target },
    #[error("{max} peers have been added, which is the limit: remove one first")]
    TooMany { max: usize },
}

/// The peers that the operator added, and when to call them again.
///
/// The first pause is short, since a node that restarts is back within a second.
#[derive(Debug, Default)]
pub struct Redial {
    added: BTreeMap<Target, AddedPeer>,
    /// When something is due: computed once, since it is asked for after every message.
    pub(crate) next_timeout: Option<Timestamp>,
}

#[derive(Debug)]
struct AddedPeer {
    /// The target, or the IP address that its name led to last. Several names may lead to one connection.
    resolved: Target,
    /// When to call it, or to give up the call that is under way; `None` while it is connected.
    due: Option<Timestamp>,
    /// The driver was asked to call, and has not answered.
    is_called: bool,
    failures: u32,
}

impl Redial {
    /// Adds a peer; it is called with the next [`Redial::due`].
    pub fn add(&mut self, target: Target, now: Timestamp, connected: bool) -> Result<(), ManualPeerError> {
        if self.added.contains_key(&target) {
            return Err(ManualPeerError::AlreadyAdded { target });
        }
        if self.added.len() >= MAX_MANUAL_PEERS {
            return Err(ManualPeerError::TooMany { max: MAX_MANUAL_PEERS });
        }
        let due = (!connected).then_some(now);
        self.added.insert(target.clone(), AddedPeer { resolved: target, due, is_called: false, failures: 0 });
        self.find_next();
        Ok(())
    }

    /// Removes a target and the names that lead to it. Returns what it led to.
    pub fn remove(&mut self, target: &Target) -> Result<Target, ManualPeerError> {
        let removed = self.added.extract_if(.., |added, peer| added == target || peer.resolved == *target).last();
        self.find_next();
        removed.map(|(_, peer)| peer.resolved).ok_or_else(|| ManualPeerError::NotAdded { target: target.clone() })
    }

    /// This node itself has answered there. A name that led there stays, because it may have other addresses.
    pub(crate) fn remove_own(&mut self, target: &Target) {
        self.added.remove(target);
        self.find_next();
    }

    pub fn contains(&self, target: &Target) -> bool {
        self.added.contains_key(target)
    }

    /// The added peers as the address book knows them.
    pub fn keys(&self) -> impl Iterator<Item = SocketAddr> {
        self.added.values().filter_map(|peer| peer.resolved.key())
    }

    /// The peers to dial now. The driver answers each with a connection or a failure.
    pub(crate) fn due(&mut self, now: Timestamp, random: &mut Random) -> Vec<Target> {
        let mut due = Vec::new();
        if self.next_timeout.is_none_or(|next| next > now) {
            return due;
        }
        for (target, peer) in &mut self.added {
            if peer.due.is_none_or(|due| due > now) {
                continue;
            }
            if peer.is_called {
                peer.fail(now, random);
            } else {
                (peer.due, peer.is_called) = (Some(now.saturating_add_millis(dial_timeout_ms(target))), true);
                due.push(target.clone());
            }
        }
        self.find_next();
        due
    }

    fn find_next(&mut self) {
        self.next_timeout = self.added.values().filter_map(|peer| peer.due).min();
    }

    pub(crate) fn connected(&mut self, target: &Target, resolved: &Target) {
        if let Some(peer) = self.added.get_mut(target) {
            (peer.resolved, peer.due, peer.is_called) = (resolved.clone(), None, false);
            self.find_next();
        }
    }

    pub(crate) fn dial_failed(&mut self, target: &Target, now: Timestamp, random: &mut Random) {
        if let Some(peer) = self.added.get_mut(target)
            && peer.is_called
        {
            peer.fail(now, random);
            self.find_next();
        }
    }

    /// A connection has ended. `lasted_ms` is how long it was good for something.
    pub(crate) fn lost(&mut self, resolved: &Target, lasted_ms: u64, now: Timestamp, random: &mut Random) {
        for peer in self.added.values_mut().filter(|peer| peer.resolved == *resolved) {
            if lasted_ms >= STABLE_CONNECTION_MS {
                peer.failures = 0;
            }
            peer.fail(now, random);
        }
        self.find_next();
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
