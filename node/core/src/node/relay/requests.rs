//! Which peer to ask for an announced transaction: the first announcer, and the next one when it does not deliver.
//!
//! Each peer has its own share of requests and of announcements, so that a peer that announces without end takes
//! nothing from the others.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::units::Timestamp;
use tally_wire::InventoryItem;

use crate::node::limits::{
    MAX_ANNOUNCED_TRANSACTIONS, MAX_TRANSACTIONS_IN_FLIGHT, MAX_WANTED_TRANSACTIONS, TRANSACTION_TIMEOUT_MS,
};
use crate::node::output::Asks;
use crate::node::peers::peer::PeerId;

#[derive(Debug, Default)]
pub(crate) struct TransactionRequests {
    wanted: BTreeMap<InventoryItem, Wanted>,
    peers: BTreeMap<PeerId, PeerRequests>,
    deadlines: BTreeSet<(Timestamp, InventoryItem)>,
    /// Counts announcements, so that they are served in the order in which they came.
    sequence: u64,
    /// While the node downloads the chain, announcements are only noted: it could not judge the transactions.
    is_paused: bool,
}

#[derive(Debug, Default)]
struct Wanted {
    /// The peers that have announced it and were not asked, by the announcement's number.
    announcers: BTreeMap<u64, PeerId>,
    asked: Option<(PeerId, Timestamp)>,
}

#[derive(Debug, Default)]
struct PeerRequests {
    /// What it has announced and was not asked for, by the announcement's number.
    announced: BTreeMap<u64, InventoryItem>,
    in_flight: BTreeSet<InventoryItem>,
}

impl TransactionRequests {
    /// A peer says that it has `item`. Returns what to ask now.
    pub fn announced(&mut self, now: Timestamp, peer: PeerId, item: InventoryItem) -> Asks {
        let is_crowded = self.wanted.len() >= MAX_WANTED_TRANSACTIONS;
        // When there is little room, everybody has some, and nobody takes that of others.
        let most = if is_crowded { MAX_TRANSACTIONS_IN_FLIGHT } else { MAX_ANNOUNCED_TRANSACTIONS };
        let requests = self.peers.entry(peer).or_default();
        let wanted = self.wanted.entry(item).or_default();
        let known = requests.in_flight.contains(&item) || wanted.announcers.values().any(|id| *id == peer);
        if known || requests.announced.len() >= most {
            self.drop_if_idle(item);
            return Vec::new();
        }
        self.sequence += 1;
        requests.announced.insert(self.sequence, item);
        wanted.announcers.insert(self.sequence, peer);
        self.ask(now, item).into_iter().collect()
    }

    /// The peers that have announced `item`, whether they were asked or not.
    pub fn announcers(&self, item: &InventoryItem) -> Vec<PeerId> {
        let Some(wanted) = self.wanted.get(item) else {
            return Vec::new();
        };
        wanted.announcers.values().copied().chain(wanted.asked.map(|(peer, _)| peer)).collect()
    }

    pub fn pause(&mut self) {
        self.is_paused = true;
    }

    /// Returns what to ask for of all that was announced since [`TransactionRequests::pause`].
    pub fn resume(&mut self, now: Timestamp) -> Asks {
        if !std::mem::take(&mut self.is_paused) {
            return Vec::new();
        }
        let peers: Vec<PeerId> = self.peers.keys().copied().collect();
        peers.into_iter().flat_map(|peer| self.use_free_slots(now, peer)).collect()
    }

    /// The transaction came, from any peer or in a block. Returns what to ask for now that a slot is free.
    pub fn no_longer_wanted(&mut self, now: Timestamp, item: InventoryItem) -> Asks {
        let asked = self.release(item);
        for (sequence, peer) in self.wanted.remove(&item).into_iter().flat_map(|wanted| wanted.announcers) {
            if let Some(requests) = self.peers.get_mut(&peer) {
                requests.announced.remove(&sequence);
            }
        }
        asked.map_or_else(Vec::new, |peer| self.use_free_slots(now, peer))
    }

    /// A peer does not have what it was asked for: another announcer is asked.
    pub fn not_found(&mut self, now: Timestamp, peer: PeerId, item: InventoryItem) -> Asks {
        let asked = self.wanted.get(&item).and_then(|wanted| wanted.asked);
        if asked.is_none_or(|(asked, _)| asked != peer) {
            return Vec::new();
        }
        self.release(item);
        let mut asks: Asks = self.ask(now, item).into_iter().collect();
        self.drop_if_idle(item);
        asks.extend(self.use_free_slots(now, peer));
        asks
    }

    pub fn expire(&mut self, now: Timestamp) -> Asks {
        let mut asks = Vec::new();
        while let Some((deadline, item)) = self.deadlines.first().copied()
            && deadline <= now
        {
            match self.wanted.get(&item).and_then(|wanted| wanted.asked) {
                Some((peer, _)) => asks.extend(self.not_found(now, peer, item)),
                None => {
                    self.deadlines.remove(&(deadline, item));
                }
            }
        }
        asks
    }

    pub fn peer_gone(&mut self, now: Timestamp, peer: PeerId) -> Asks {
        let Some(requests) = self.peers.remove(&peer) else {
            return Vec::new();
        };
        for (sequence, item) in requests.announced {
            if let Some(wanted) = self.wanted.get_mut(&item) {
                wanted.announcers.remove(&sequence);
            }
            self.drop_if_idle(item);
        }
        let mut asks = Vec::new();
        for item in requests.in_flight {
            self.release(item);
            asks.extend(self.ask(now, item));
            self.drop_if_idle(item);
        }
        asks
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    pub fn in_flight(&self, peer: PeerId) -> usize {
        self.peers.get(&peer).map_or(0, |requests| requests.in_flight.len())
    }

    /// Asks the first announcer that has a free slot, unless somebody is asked already.
    fn ask(&mut self, now: Timestamp, item: InventoryItem) -> Option<(PeerId, InventoryItem)> {
        let wanted = self.wanted.get_mut(&item)?;
        if wanted.asked.is_some() || self.is_paused {
            return None;
        }
        let has_slot = |peer: &PeerId| {
            self.peers.get(peer).is_some_and(|requests| requests.in_flight.len() < MAX_TRANSACTIONS_IN_FLIGHT)
        };
        let (sequence, peer) = wanted.announcers.iter().find(|(_, peer)| has_slot(peer)).map(|(s, p)| (*s, *p))?;
        let deadline = now.saturating_add_millis(TRANSACTION_TIMEOUT_MS);
        wanted.announcers.remove(&sequence);
        wanted.asked = Some((peer, deadline));
        let requests = self.peers.get_mut(&peer)?;
        requests.announced.remove(&sequence);
        requests.in_flight.insert(item);
        self.deadlines.insert((deadline, item));
        Some((peer, item))
    }

    /// Frees the slot of the peer that was asked, and returns that peer.
    fn release(&mut self, item: InventoryItem) -> Option<PeerId> {
        let (peer, deadline) = self.wanted.get_mut(&item)?.asked.take()?;
        self.deadlines.remove(&(deadline, item));
        if let Some(requests) = self.peers.get_mut(&peer) {
            requests.in_flight.remove(&item);
        }
        Some(peer)
    }

    /// Asks a peer for the oldest of its announcements that nobody else is asked for, while it has free slots.
    fn use_free_slots(&mut self, now: Timestamp, peer: PeerId) -> Asks {
        let Some(requests) = self.peers.get(&peer) else {
            return Vec::new();
        };
        let free = MAX_TRANSACTIONS_IN_FLIGHT.saturating_sub(requests.in_flight.len());
        let unasked = |item: &&InventoryItem| self.wanted.get(item).is_some_and(|wanted| wanted.asked.is_none());
        let next: Vec<InventoryItem> = requests.announced.values().filter(unasked).take(free).copied().collect();
        next.into_iter().filter_map(|item| self.ask(now, item)).collect()
    }

    fn drop_if_idle(&mut self, item: InventoryItem) {
        let idle = |wanted: &Wanted| wanted.asked.is_none() && wanted.announcers.is_empty();
        if self.wanted.get(&item).is_some_and(idle) {
            self.wanted.remove(&item);
        }
    }
}

#[cfg(test)]
mod tests;
