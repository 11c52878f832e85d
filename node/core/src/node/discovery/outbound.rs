//! Which kind of peer is missing, and which address to call for it.
//!
//! The node keeps a few peers for everything and two for blocks only. Now and then it sends a *feeler*, which only
//! finds out whether somebody answers. Peers are chosen from the address book, each from another group than those we
//! have: an attacker that wants to be all of our peers needs addresses in many networks. Peers that the operator added
//! come on top (`peers::operator`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use tally_primitives::hash::BlockHash;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::Services;
use tally_wire::groups::{AddressGroups, Group, canonical};
use tally_wire::peer_address::Target;
use tally_wire::stand_in::is_stand_in;

use crate::node::discovery::Discovery;
use crate::node::discovery::address_book::SavedBook;
use crate::node::discovery::buckets::{EclipseDefences, Secret};
use crate::node::limits::{
    BLOCK_ONLY_PEERS, CALL_PACE_MS, FEELER_MEAN_MS, MAX_ANCHORS, MAX_INBOUND_PER_GROUP, MAX_SEARCH_PAUSE_MS,
    MIN_SEARCH_PAUSE_MS, MIN_STALE_TIP_MS, OUTBOUND_PEERS, SAVE_ANCHORS_MS, SAVE_BOOK_MS, STALE_TIP_SPACINGS,
    dial_timeout_ms,
};
use crate::node::output::Output;
use crate::node::peers::bans::BanList;
use crate::node::peers::peer::{PeerId, Role};

/// By default a node calls only the peers that it was told to call. [`FindingConfig::standard`] is for real nodes.
#[derive(Clone, Debug)]
pub struct FindingConfig {
    /// How many peers to call for blocks, transactions and addresses.
    pub full_peers: usize,
    /// How many peers to call for blocks only: nothing passes by which others could find them out.
    pub block_only_peers: usize,
    pub groups: AddressGroups,
    pub defences: EclipseDefences,
    /// Seeds, in addition to those of the network: `seed.example.org`, `seed.example.org:9740`, `192.0.2.1:9740`.
    pub seeds: Vec<String>,
    /// Where others can call this node, if that is known. Peers that we call are told.
    pub own_address: Option<SocketAddr>,
    /// All connections to peers pass through a proxy that hides where this node is. So peers are not told where it
    /// listens, nor addresses of its own LAN.
    pub behind_proxy: bool,
    /// The secret of a new address book. `None`: derived from the seed of [`Node::new`](crate::node::Node::new).
    pub secret: Option<Secret>,
    pub saved: Option<SavedBook>,
    /// Whether the node asks for addresses, tells them and keeps them. Simulations of thousands of nodes do without.
    pub gossip: bool,
    pub max_inbound_per_group: usize,
}

impl FindingConfig {
    /// The settings of a real node: 8 peers for everything and 2 for blocks only.
    pub fn standard() -> FindingConfig {
        FindingConfig { full_peers: OUTBOUND_PEERS, block_only_peers: BLOCK_ONLY_PEERS, ..FindingConfig::default() }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.full_peers > 0 || self.block_only_peers > 0
    }
}

impl Default for FindingConfig {
    fn default() -> FindingConfig {
        FindingConfig {
            full_peers: 0,
            block_only_peers: 0,
            groups: AddressGroups::default(),
            defences: EclipseDefences::ALL,
            seeds: Vec::new(),
            own_address: None,
            behind_proxy: false,
            secret: None,
            saved: None,
            gossip: true,
            max_inbound_per_group: MAX_INBOUND_PER_GROUP,
        }
    }
}

/// What the rest of the node demands of the next peer.
pub(crate) struct Wanted<'a> {
    pub bans: &'a BanList,
    /// Addresses that the operator added, which are called anyway.
    pub added: Vec<SocketAddr>,
    /// The node is so far behind that a peer with recent blocks is not enough.
    pub old_blocks: bool,
}

impl Discovery {
    /// Asks seeds, makes the next call and saves the book, each if it is due.
    pub fn find_peers(&mut self, wanted: &Wanted<'_>, now: Timestamp, random: &mut Random) -> Vec<Output> {
        let is_time_to_call = self.calls.tick(now);
        let mut outputs = Vec::from_iter(self.ask_seeds(now, random));
        if is_time_to_call {
            self.book.decide_contests(now);
            outputs.extend(self.call_somebody(wanted, now, random));
        }
        if self.book.take_changed() {
            self.save_book_by(now.saturating_add_millis(SAVE_BOOK_MS));
        }
        if self.save_book_at.is_some_and(|at| at <= now) {
            outputs.extend(self.save_book());
        }
        outputs
    }

    pub fn watch_tip(&mut self, tip: BlockHash, now: Timestamp) {
        if self.tip_age.tick(tip, self.params.spacing_seconds, now) {
            self.calls.wake(now);
        }
    }

    pub fn extra_peer_dropped(&mut self) {
        self.tip_age.wants_extra_peer = false;
    }

    fn call_somebody(&mut self, wanted: &Wanted<'_>, now: Timestamp, random: &mut Random) -> Option<Output> {
        let Some(role) = self.missing_role(now) else {
            self.calls.rest(self.config.defences.feelers, now);
            return None;
        };
        let found = self.find_candidate(role, wanted, now);
        if role == Role::Feeler {
            self.calls.plan_feeler(now, random);
        }
        let Some((address, target)) = found.and_then(|address| Some((address, self.book.target(address)?))) else {
            self.calls.found_nobody(now);
            return None;
        };
        self.calls.begin(address, role, dial_timeout_ms(&target), now);
        // Offline every call fails, which says nothing about the addresses.
        self.book.attempt(address, now, self.is_online());
        Some(Output::Dial { target })
    }

    /// The connections, and the calls that are under way.
    fn slots(&self) -> impl Iterator<Item = (SocketAddr, Role)> {
        self.contacts().map(|peer| (peer.address, peer.role)).chain(self.calls.open())
    }

    fn missing_role(&self, now: Timestamp) -> Option<Role> {
        let count = |role| self.slots().filter(|(_, other)| *other == role).count();
        let lacks_block_only = count(Role::BlockOnly) < self.config.block_only_peers;
        let lacks_full = count(Role::Full) < self.config.full_peers + usize::from(self.tip_age.wants_extra_peer);
        let wants_feeler = self.config.defences.feelers && self.calls.feeler_at <= now && count(Role::Feeler) == 0;
        // Anchors are called before all others.
        if lacks_block_only && (!self.anchors.is_empty() || !lacks_full) {
            Some(Role::BlockOnly)
        } else if lacks_full {
            Some(Role::Full)
        } else {
            wants_feeler.then_some(Role::Feeler)
        }
    }

    fn find_candidate(&mut self, role: Role, wanted: &Wanted<'_>, now: Timestamp) -> Option<SocketAddr> {
        let taken = self.taken_addresses(&wanted.added);
        let FindingConfig { behind_proxy, groups, defences, .. } = self.config;
        let is_free = |address: SocketAddr| (behind_proxy || !is_stand_in(address.ip())) && !taken.contains(&address);
        if role == Role::BlockOnly {
            while let Some(anchor) = self.anchors.pop() {
                if is_free(anchor) && wanted.bans.may_call(now, anchor) {
                    return Some(anchor);
                }
            }
        }
        if role == Role::Feeler
            && let Some(contested) = self.book.contested(now).filter(|address| is_free(*address))
        {
            return Some(contested);
        }
        let distinct = defences.distinct_groups && role != Role::Feeler;
        let taken_groups = if distinct { self.taken_groups() } else { BTreeSet::new() };
        self.book.choose(now, role == Role::Feeler, |address, entry| {
            let has_blocks = entry.services.contains(Services::FULL_CHAIN)
                || (!wanted.old_blocks && entry.services.contains(Services::RECENT_BLOCKS));
            has_blocks
                && is_free(address)
                && !taken_groups.contains(&groups.group(address))
                && wanted.bans.may_call(now, address)
        })
    }

    fn taken_addresses(&self, added: &[SocketAddr]) -> BTreeSet<SocketAddr> {
        let peers = self.contacts().filter_map(|peer| peer.listen_address);
        let calls = self.calls.open().map(|(address, _)| address);
        peers.chain(calls).chain(added.iter().copied()).map(canonical).collect()
    }

    fn taken_groups(&self) -> BTreeSet<Group> {
        let lasting = self.slots().filter(|(_, role)| !matches!(role, Role::Inbound | Role::Feeler));
        lasting.map(|(address, _)| self.book.group(address)).collect()
    }

    /// The driver has opened a connection. Returns what it is for, if discovery asked for it.
    pub fn call_answered(&mut self, target: &Target) -> Option<Role> {
        self.calls.answered(target.key()?)
    }

    pub fn call_failed(&mut self, target: &Target, now: Timestamp) {
        if self.call_answered(target).is_some() {
            self.calls.wake(now);
        }
    }

    /// A peer that we called has shown that it is a node of this network.
    pub fn call_succeeded(&mut self, id: PeerId, now: Timestamp) {
        let Some(peer) = self.contact(id) else {
            return;
        };
        if let Some(address) = peer.listen_address.filter(|address| self.book.target(*address).is_some())
            && self.config.gossip
        {
            self.book.good(address, peer.services, now);
        }
        if peer.role == Role::BlockOnly {
            self.save_book_by(now.saturating_add_millis(SAVE_ANCHORS_MS));
        }
    }

    pub fn peer_gone(&mut self, id: PeerId, now: Timestamp) {
        let Some(peer) = self.peers.remove(&id).map(|peer| peer.contact) else {
            return;
        };
        self.plan_gossip();
        if peer.role != Role::Inbound && peer.is_ready && now.millis_since(peer.connected_at) >= SAVE_BOOK_MS {
            self.book.was_there(peer.address, now);
        }
        if peer.role.is_automatic() {
            self.calls.wake(now);
        }
    }

    fn save_book_by(&mut self, at: Timestamp) {
        self.save_book_at = Some(self.save_book_at.map_or(at, |earlier| earlier.min(at)));
    }

    pub fn save_book(&mut self) -> Option<Output> {
        if !self.config.is_on() {
            return None;
        }
        self.save_book_at = None;
        let mut anchors: Vec<SocketAddr> = Vec::new();
        if self.config.defences.anchors {
            let block_only = self.contacts().filter(|peer| peer.is_ready && peer.role == Role::BlockOnly);
            anchors.extend(block_only.map(|peer| peer.address));
        }
        // Those of the last run that were not called yet are still the best that we know.
        anchors.extend(self.anchors.iter().copied());
        anchors.truncate(MAX_ANCHORS);
        Some(Output::KeepAddresses { book: self.book.save(self.genesis, anchors).encode() })
    }
}

/// Calls to peers that we have chosen: which ones are under way, and when to make the next.
#[derive(Debug)]
pub(crate) struct Calls {
    /// Calls that the driver has not answered, each with its purpose and its deadline.
    open: BTreeMap<SocketAddr, (Role, Timestamp)>,
    next_at: Timestamp,
    /// How long to wait when there is nobody to call: doubles each time.
    search_pause_ms: u64,
    feeler_at: Timestamp,
}

impl Calls {
    pub fn new(now: Timestamp) -> Calls {
        Calls {
            open: BTreeMap::new(),
            next_at: now,
            search_pause_ms: MIN_SEARCH_PAUSE_MS,
            feeler_at: now.saturating_add_millis(FEELER_MEAN_MS),
        }
    }

    /// Something has changed: if there was nobody to call, there may be somebody now.
    pub fn wake(&mut self, now: Timestamp) {
        self.search_pause_ms = MIN_SEARCH_PAUSE_MS;
        self.next_at = self.next_at.min(now.saturating_add_millis(CALL_PACE_MS));
    }

    /// The driver has answered a call. Returns what the call was for.
    pub fn answered(&mut self, address: SocketAddr) -> Option<Role> {
        self.open.remove(&canonical(address)).map(|(role, _)| role)
    }

    pub fn open(&self) -> impl Iterator<Item = (SocketAddr, Role)> {
        self.open.iter().map(|(address, (role, _))| (*address, *role))
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.open.values().map(|(_, deadline)| *deadline).chain([self.next_at]).min()
    }

    /// Forgets calls that the driver did not answer. Returns whether it is time for the next one.
    pub fn tick(&mut self, now: Timestamp) -> bool {
        let before = self.open.len();
        self.open.retain(|_, (_, deadline)| now < *deadline);
        if self.open.len() < before {
            self.wake(now);
        }
        self.next_at <= now
    }

    pub fn plan_feeler(&mut self, now: Timestamp, random: &mut Random) {
        self.feeler_at = now.saturating_add_millis(random.exponential(FEELER_MEAN_MS).max(CALL_PACE_MS));
    }

    pub fn begin(&mut self, address: SocketAddr, role: Role, timeout_ms: u64, now: Timestamp) {
        self.search_pause_ms = MIN_SEARCH_PAUSE_MS;
        self.next_at = now.saturating_add_millis(CALL_PACE_MS);
        self.open.insert(address, (role, now.saturating_add_millis(timeout_ms)));
    }

    pub fn found_nobody(&mut self, now: Timestamp) {
        self.next_at = now.saturating_add_millis(self.search_pause_ms);
        self.search_pause_ms = self.search_pause_ms.saturating_mul(2).min(MAX_SEARCH_PAUSE_MS);
    }

    /// No peer is missing. The next call is a feeler, if the node sends any.
    pub fn rest(&mut self, has_feelers: bool, now: Timestamp) {
        let look_again = now.saturating_add_millis(MAX_SEARCH_PAUSE_MS);
        let soonest = now.saturating_add_millis(CALL_PACE_MS);
        self.next_at = if has_feelers { self.feeler_at.clamp(soonest, look_again) } else { look_again };
    }
}

/// If no block comes for long, all our peers may be withholding a better chain, so somebody else is asked.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TipAge {
    tip: BlockHash,
    /// When it became the tip, or when we last asked somebody else.
    since: Timestamp,
    /// One peer more than usual is wanted.
    pub wants_extra_peer: bool,
}

impl TipAge {
    pub fn new(now: Timestamp) -> TipAge {
        TipAge { tip: BlockHash::ZERO, since: now, wants_extra_peer: false }
    }

    /// True if it is time to call an extra peer. Where blocks are mined on demand (spacing 0), no tip is ever stale.
    pub fn tick(&mut self, tip: BlockHash, spacing_seconds: u32, now: Timestamp) -> bool {
        if tip != self.tip {
            *self = TipAge { tip, ..TipAge::new(now) };
            return false;
        }
        let patience = (u64::from(spacing_seconds) * 1_000 * STALE_TIP_SPACINGS).max(MIN_STALE_TIP_MS);
        if spacing_seconds == 0 || now.millis_since(self.since) < patience {
            return false;
        }
        self.since = now;
        self.wants_extra_peer = true;
        true
    }
}

#[cfg(test)]
mod tests;
