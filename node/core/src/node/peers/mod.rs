//! Who is connected, and who may stay.
//!
//! A node cannot trust a single peer, and peers come and go. A connection begins with `handle_peer_connected`, which
//! finds a slot for it (`admit`). Both sides exchange `Version` and `VersionAck` (`handshake`). Then `Ping` and `Pong`
//! show that the peer is still there. After `disconnect` or `handle_peer_gone`, whatever the peer was asked for is asked
//! of others.
//!
//! If all slots are taken, who has to leave for a newcomer? If nobody had to, an attacker could take every slot and keep
//! honest newcomers out. So the newcomer takes the place of a peer that is of less use than the others. An attacker must
//! not be able to buy protection cheaply either: some peers stay because of groups that only we rank, some for short
//! round trips, some for news that they brought, and half of the rest for having been here longest (as in Bitcoin Core).

pub mod bans;
pub mod connection;
mod handshake;
pub mod operator;
pub mod peer;
pub(crate) mod state;

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use tally_primitives::units::Timestamp;
use tally_wire::Message;

use crate::input::RateLimit;
use crate::node::Node;
use crate::node::discovery::buckets::{Group, Purpose, address_bytes, machine};
use crate::node::limits::{
    CALL_REFILL_MS, CALLS_AT_ONCE, EXTRA_PEER_TRIAL_MS, MAX_CALLERS, MAX_CLOCK_OFFSET_MS, MAX_CLOCK_SAMPLES,
    MIN_CLOCK_SAMPLES, PONG_TIMEOUT_MS, PROTECTED_BY_BLOCK, PROTECTED_BY_GROUP, PROTECTED_BY_PING,
    PROTECTED_BY_TRANSACTION,
};
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::peer::{PeerId, Role};
use crate::node::peers::state::Peer;

impl Node {
    /// Why a peer is refused even if slots are free: the operator has banned it.
    fn ban_of(&self, peer: &Peer) -> Option<DisconnectReason> {
        let (ip, port) = peer.identity();
        self.net.bans.is_banned(self.now, ip, port).then_some(DisconnectReason::Banned)
    }

    /// Finds a slot for a new connection. If all are taken, another peer has to leave.
    fn admit(&mut self, peer: &Peer) -> Result<(), DisconnectReason> {
        if peer.role != Role::Inbound {
            return Ok(());
        }
        self.check_group(peer)?;
        if self.net.peers.with_role(Role::Inbound) < self.config.max_inbound {
            return Ok(());
        }
        let is_avoided = |peer: &Peer| self.net.bans.is_avoided_caller(self.now, peer.address.ip().to_canonical());
        let (mut avoided, mut others) = (Vec::new(), Vec::new());
        for other in self.net.peers.values().filter(|other| other.role == Role::Inbound) {
            let list = if is_avoided(other) { &mut avoided } else { &mut others };
            list.push(self.eviction_candidate(other));
        }
        let is_newcomer_avoided = is_avoided(peer);
        match find_victim_for(is_newcomer_avoided, avoided, others) {
            Some(id) => {
                self.disconnect(id, DisconnectReason::Evicted);
                Ok(())
            }
            None if is_newcomer_avoided => Err(DisconnectReason::Discouraged),
            None => Err(DisconnectReason::Full { max: self.config.max_inbound }),
        }
    }

    /// One address may not call too often, and one network may not take too many slots.
    fn check_group(&mut self, peer: &Peer) -> Result<(), DisconnectReason> {
        let groups = self.config.finding.groups;
        if !groups.limits(peer.address.ip()) {
            return Ok(());
        }
        if self.net.callers.is_too_often(peer.address.ip(), self.now) {
            return Err(DisconnectReason::TooOften);
        }
        let (group, max) = (groups.group(peer.address), self.config.finding.max_inbound_per_group);
        let inbound = self.net.peers.values().filter(|other| other.role == Role::Inbound);
        if inbound.filter(|other| groups.group(other.address) == group).count() >= max {
            return Err(DisconnectReason::GroupFull { max });
        }
        Ok(())
    }

    fn eviction_candidate(&self, peer: &Peer) -> EvictionCandidate {
        let group = self.config.finding.groups.group(peer.address);
        let rank = |bytes: &[u8]| self.net.secret.hash(Purpose::Protection, &[bytes]);
        let group_rank = match group {
            Group::V4(bytes) => rank(&bytes),
            Group::V6(bytes) => rank(&bytes),
            // Peers of one machine have one rank, whatever their ports.
            Group::Single(_) | Group::Seed(_) => rank(&address_bytes(peer.address)[..16]),
        };
        EvictionCandidate {
            id: peer.id,
            group,
            group_rank,
            min_ping: peer.ping.min_millis,
            last_transaction_at: peer.last_transaction_at,
            last_block_at: peer.last_block_at,
            connected_at: peer.connected_at,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Callers {
    by_address: BTreeMap<IpAddr, RateLimit>,
}

impl Callers {
    pub fn is_too_often(&mut self, ip: IpAddr, now: Timestamp) -> bool {
        let ip = machine(ip);
        if self.by_address.len() >= MAX_CALLERS && !self.by_address.contains_key(&ip) {
            self.make_room(now);
        }
        let full = || RateLimit::new(CALLS_AT_ONCE, CALL_REFILL_MS);
        self.by_address.entry(ip).or_insert_with(full).take(1, now) == 0
    }

    /// Forgets the addresses that have their whole allowance again, or at least the one that has most.
    fn make_room(&mut self, now: Timestamp) {
        self.by_address.retain(|_, caller| caller.left(now) < CALLS_AT_ONCE);
        let calmest = self.by_address.iter().max_by_key(|(_, caller)| caller.left(now)).map(|(ip, _)| *ip);
        if self.by_address.len() >= MAX_CALLERS
            && let Some(ip) = calmest
        {
            self.by_address.remove(&ip);
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct EvictionCandidate {
    pub id: PeerId,
    pub group: Group,
    /// A number that only we can compute from the group.
    pub group_rank: u64,
    pub min_ping: Option<u64>,
    pub last_transaction_at: Option<Timestamp>,
    pub last_block_at: Option<Timestamp>,
    pub connected_at: Timestamp,
}

/// Who has to leave for a newcomer. Callers from avoided addresses go before all others. A newcomer from an avoided
/// address drives out only its own kind.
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

/// Who has to leave; nobody, if all are protected.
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

impl Node {
    pub(crate) fn end_late_handshakes(&mut self, due: &[PeerId]) {
        for id in due {
            let Some(peer) = self.net.peers.get(id).filter(|peer| !peer.is_ready()) else {
                continue;
            };
            let millis = peer.handshake_limit_ms;
            if self.now.millis_since(peer.connected_at) >= millis {
                self.disconnect(*id, DisconnectReason::HandshakeTimeout { millis });
            }
        }
    }

    /// While the tip was stale there is one peer more than slots. After a while the least useful one goes.
    pub(crate) fn drop_extra_peer(&mut self) {
        let full = || self.net.peers.ready().filter(|peer| peer.role == Role::Full);
        let is_on_trial = |peer: &Peer| self.now.millis_since(peer.connected_at) < EXTRA_PEER_TRIAL_MS;
        if self.net.peers.with_role(Role::Full) <= self.config.finding.full_peers || full().any(is_on_trial) {
            return;
        }
        let least_useful = full()
            .filter(|peer| peer.download.in_flight.is_empty())
            .min_by_key(|peer| (peer.last_block_at, Reverse(peer.connected_at)));
        if let Some(id) = least_useful.map(|peer| peer.id) {
            self.net.discovery.extra_peer_dropped();
            self.disconnect(id, DisconnectReason::ExtraPeer);
        }
    }

    pub(crate) fn send_pings(&mut self, due: &[PeerId]) {
        let (now, secret) = (self.now, self.net.secret);
        for id in due {
            let Some(peer) = self.net.peers.ready_mut(id) else {
                continue;
            };
            match peer.ping.tick(now, self.config.ping_interval_ms, || secret.nonce(*id, now)) {
                Some(PingStep::Send { nonce }) => self.send(*id, Message::Ping { nonce }),
                Some(PingStep::GiveUp) => {
                    self.disconnect(*id, DisconnectReason::PingTimeout { millis: PONG_TIMEOUT_MS })
                }
                None => {}
            }
        }
    }
}

/// Is the peer still there, and how far away is it?
///
/// We send a `Ping` with a number that only this peer learns, and the peer repeats it in a `Pong`. The time between the
/// two is the round trip. A peer that does not answer is gone, even if its connection still looks open.
#[derive(Debug)]
pub(crate) struct PeerPing {
    /// The ping that waits for its pong: its number, and when it was sent.
    waiting: Option<(u64, Timestamp)>,
    next_at: Timestamp,
    pub last_millis: Option<u64>,
    /// The shortest round trip: the one that load and queues delayed least.
    pub min_millis: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PingStep {
    Send { nonce: u64 },
    GiveUp,
}

impl PeerPing {
    /// The first ping is due as soon as the handshake is done.
    pub fn new(now: Timestamp) -> PeerPing {
        PeerPing { waiting: None, next_at: now, last_millis: None, min_millis: None }
    }

    pub fn due(&self) -> Timestamp {
        match self.waiting {
            Some((_, since)) => since.saturating_add_millis(PONG_TIMEOUT_MS),
            None => self.next_at,
        }
    }

    /// Time has passed. `nonce` makes the number of the next ping.
    pub fn tick(&mut self, now: Timestamp, interval_ms: u64, nonce: impl FnOnce() -> u64) -> Option<PingStep> {
        if now < self.due() {
            return None;
        }
        if self.waiting.is_some() {
            return Some(PingStep::GiveUp);
        }
        let nonce = nonce();
        self.waiting = Some((nonce, now));
        self.next_at = now.saturating_add_millis(interval_ms);
        Some(PingStep::Send { nonce })
    }

    /// A pong came. One with another number proves nothing, so it is ignored.
    pub fn pong(&mut self, nonce: u64, now: Timestamp) {
        if let Some((expected, since)) = self.waiting
            && expected == nonce
        {
            let millis = now.millis_since(since);
            self.waiting = None;
            self.last_millis = Some(millis);
            self.min_millis = Some(self.min_millis.map_or(millis, |min| min.min(millis)));
        }
    }

    pub fn wait_millis(&self, now: Timestamp) -> Option<u64> {
        self.waiting.map(|(_, since)| now.millis_since(since))
    }
}

/// Do our peers' clocks differ from ours?
///
/// Our own clock decides what we accept. If the peers that we chose agree on another time, the operator is warned and
/// nothing more happens: a node that set its clock by its peers could be misled by them.
#[derive(Debug, Default)]
pub(crate) struct ClockSkew {
    /// How far the clocks of the last outbound peers were ahead of ours, in milliseconds.
    samples: VecDeque<i64>,
}

impl ClockSkew {
    pub fn add(&mut self, offset_millis: i64) {
        if self.samples.len() >= MAX_CLOCK_SAMPLES {
            self.samples.pop_front();
        }
        self.samples.push_back(offset_millis);
    }

    /// Our clock was set forward (back, if negative), so the others are less ahead by the same time.
    pub fn set_forward(&mut self, millis: i64) {
        for sample in &mut self.samples {
            *sample = sample.saturating_sub(millis);
        }
    }

    /// How far the peers' clocks are ahead, if that is so much that somebody should look at this machine's clock.
    pub fn warning(&self) -> Option<i64> {
        self.median().filter(|median| median.saturating_abs() > MAX_CLOCK_OFFSET_MS)
    }

    fn median(&self) -> Option<i64> {
        if self.samples.len() < MIN_CLOCK_SAMPLES {
            return None;
        }
        let mut sorted: Vec<i64> = self.samples.iter().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests;
