//! Which inbound peers get a connection slot.
//!
//! If all slots are taken, a newcomer evicts a peer that is of less use than the others. Otherwise an attacker could
//! take every slot and keep honest newcomers out. An attacker must not be able to buy protection cheaply either. Some
//! peers stay because of groups that only we rank, some for short round trips, some for news that they brought, and
//! half of the rest for having been here longest (as in Bitcoin Core).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Group};
use tally_wire::limits::RateLimit;

use crate::node::discovery::buckets::{Purpose, Secret, address_bytes, machine};
use crate::node::discovery::outbound::FindingConfig;
use crate::node::limits::{
    CALL_REFILL_MS, CALLS_AT_ONCE, MAX_CALLERS, PROTECTED_BY_BLOCK, PROTECTED_BY_GROUP, PROTECTED_BY_PING,
    PROTECTED_BY_TRANSACTION,
};
use crate::node::peers::bans::BanList;
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::peer::{PeerId, Role};
use crate::node::peers::{Peer, PeerTable};

#[derive(Debug)]
pub(crate) struct InboundPeers {
    max: usize,
    max_per_group: usize,
    groups: AddressGroups,
    secret: Secret,
    /// How many more connections each address may open.
    rates: BTreeMap<IpAddr, RateLimit>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Slot {
    Free,
    /// This peer has to leave for the newcomer.
    Evict(PeerId),
}

impl InboundPeers {
    pub fn new(max: usize, finding: &FindingConfig, secret: Secret) -> InboundPeers {
        let max_per_group = finding.max_inbound_per_group;
        InboundPeers { max, max_per_group, groups: finding.groups, secret, rates: BTreeMap::new() }
    }

    /// Finds a slot for a new inbound connection, or the reason to refuse it.
    pub fn find_slot(
        &mut self,
        address: SocketAddr,
        peers: &PeerTable,
        bans: &BanList,
        now: Timestamp,
    ) -> Result<Slot, DisconnectReason> {
        self.check_group(address, peers, now)?;
        if peers.with_role(Role::Inbound).count() < self.max {
            return Ok(Slot::Free);
        }

        let is_avoided = |address: SocketAddr| bans.is_avoided_caller(now, address.ip().to_canonical());
        let mut avoided = Vec::new();
        let mut others = Vec::new();
        for peer in peers.with_role(Role::Inbound) {
            let list = if is_avoided(peer.address()) { &mut avoided } else { &mut others };
            list.push(self.eviction_candidate(peer));
        }

        let is_newcomer_avoided = is_avoided(address);
        match find_victim_for(is_newcomer_avoided, avoided, others) {
            Some(id) => Ok(Slot::Evict(id)),
            None if is_newcomer_avoided => Err(DisconnectReason::Discouraged),
            None => Err(DisconnectReason::Full { max: self.max }),
        }
    }

    /// One address may not connect too often, and one network may not take too many slots.
    fn check_group(&mut self, address: SocketAddr, peers: &PeerTable, now: Timestamp) -> Result<(), DisconnectReason> {
        if !self.groups.limits(address.ip()) {
            return Ok(());
        }
        if self.is_too_often(address.ip(), now) {
            return Err(DisconnectReason::TooOften);
        }

        let group = self.groups.group(address);
        let members = peers.with_role(Role::Inbound).filter(|peer| self.groups.group(peer.address()) == group);
        if members.count() >= self.max_per_group {
            return Err(DisconnectReason::GroupFull { max: self.max_per_group });
        }
        Ok(())
    }

    fn is_too_often(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        let ip = machine(ip);
        if self.rates.len() >= MAX_CALLERS && !self.rates.contains_key(&ip) {
            self.prune_rates(now);
        }

        let full = || RateLimit::new(CALLS_AT_ONCE, CALL_REFILL_MS);
        self.rates.entry(ip).or_insert_with(full).take(1, now) == 0
    }

    /// Forgets the addresses that have their whole allowance again, or at least the one that has most.
    fn prune_rates(&mut self, now: Timestamp) {
        self.rates.retain(|_, rate| rate.left(now) < CALLS_AT_ONCE);

        let calmest = self.rates.iter().max_by_key(|(_, rate)| rate.left(now)).map(|(ip, _)| *ip);
        if self.rates.len() >= MAX_CALLERS
            && let Some(ip) = calmest
        {
            self.rates.remove(&ip);
        }
    }

    fn eviction_candidate(&self, peer: &Peer) -> EvictionCandidate {
        let group = self.groups.group(peer.address());
        let rank = |bytes: &[u8]| self.secret.hash(Purpose::Protection, &[bytes]);
        let group_rank = match group {
            Group::V4(bytes) => rank(&bytes),
            Group::V6(bytes) => rank(&bytes),
            // Peers of one machine have one rank, whatever their ports.
            Group::Single(_) | Group::Seed(_) => rank(&address_bytes(peer.address())[..16]),
        };

        EvictionCandidate {
            id: peer.id(),
            group,
            group_rank,
            min_ping: peer.ping().min_millis(),
            last_transaction_at: peer.last_transaction_at(),
            last_block_at: peer.last_block_at(),
            connected_at: peer.connected_at(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct EvictionCandidate {
    id: PeerId,
    group: Group,
    /// A number that only we can compute from the group.
    group_rank: u64,
    min_ping: Option<u64>,
    last_transaction_at: Option<Timestamp>,
    last_block_at: Option<Timestamp>,
    connected_at: Timestamp,
}

/// The peer to evict. Peers from avoided addresses go before all others. A newcomer from an avoided address evicts only
/// such peers.
fn find_victim_for(
    is_avoided: bool,
    avoided: Vec<EvictionCandidate>,
    others: Vec<EvictionCandidate>,
) -> Option<PeerId> {
    let youngest = avoided.iter().max_by_key(|peer| (peer.connected_at, peer.id)).map(|peer| peer.id);
    let least_useful = find_victim(avoided);
    if is_avoided {
        return least_useful;
    }
    least_useful.or(youngest).or_else(|| find_victim(others))
}

/// The peer to evict; `None` if all are protected.
fn find_victim(mut candidates: Vec<EvictionCandidate>) -> Option<PeerId> {
    protect(&mut candidates, PROTECTED_BY_GROUP, |peer| peer.group_rank);
    protect(&mut candidates, PROTECTED_BY_PING, |peer| peer.min_ping.unwrap_or(u64::MAX));
    protect(&mut candidates, PROTECTED_BY_TRANSACTION, |peer| Reverse(peer.last_transaction_at));
    protect(&mut candidates, PROTECTED_BY_BLOCK, |peer| Reverse(peer.last_block_at));
    let half = candidates.len() / 2;
    protect(&mut candidates, half, |peer| peer.connected_at);

    let mut groups: BTreeMap<Group, Vec<&EvictionCandidate>> = BTreeMap::new();
    for candidate in &candidates {
        groups.entry(candidate.group).or_default().push(candidate);
    }

    // The group with the most peers loses its youngest. Of equal groups, it is the one with the youngest peer.
    let youngest = |peers: &[&EvictionCandidate]| peers.iter().map(|peer| (peer.connected_at, peer.id)).max();
    let largest = groups.into_values().max_by_key(|peers| (peers.len(), youngest(peers)))?;
    youngest(&largest).map(|(_, id)| id)
}

/// Takes the first `count` candidates, in the order of `key`, off the list.
fn protect<K: Ord>(candidates: &mut Vec<EvictionCandidate>, count: usize, key: impl Fn(&EvictionCandidate) -> K) {
    candidates.sort_by_key(|candidate| (key(candidate), candidate.id));
    candidates.drain(..count.min(candidates.len()));
}

#[cfg(test)]
mod tests;
