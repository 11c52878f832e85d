//! The peers that the operator added, and when to dial them again.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

use crate::node::limits::{MAX_MANUAL_PEERS, MAX_REDIAL_MS, MIN_REDIAL_MS, STABLE_CONNECTION_MS, dial_timeout_ms};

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
    next_timeout: Option<Timestamp>,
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

    pub(crate) fn targets(&self) -> impl Iterator<Item = &Target> {
        self.added.keys()
    }

    /// The IP address that an added name led to last. Any other target stays as it is.
    pub(crate) fn resolve(&self, target: Target) -> Target {
        self.added.get(&target).map_or(target, |peer| peer.resolved.clone())
    }

    pub(crate) fn next_timeout(&self) -> Option<Timestamp> {
        self.next_timeout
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
