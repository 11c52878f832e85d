//! Every limit of the Stratum server, with its reason; and the gate, which decides who may connect.

use std::collections::BTreeMap;
use std::net::IpAddr;

use tally_primitives::units::Timestamp;
use tally_stratum::Difficulty;

use crate::input::Random;
use crate::node::discovery::buckets::machine;
use crate::stratum::job::{EXTRANONCE1_SIZE, Seat, TAG_SIZE};
use crate::stratum::session::DisconnectReason;

/// The longest line from a miner. The longest honest one, `mining.configure`, has about 300 bytes.
pub const MAX_LINE_BYTES: usize = 4096;
/// The longest user name: an address has about 65 characters, and a worker's name may follow.
pub const MAX_USER_CHARS: usize = 160;
pub const MAX_WORKER_CHARS: usize = 64;
/// How much is kept of the name that a miner's program gives itself.
pub const MAX_AGENT_CHARS: usize = 64;

pub const MAX_CONNECTIONS: usize = 256;
/// Connections from one address (IPv6: from one /64), such as a room full of miners.
pub const MAX_CONNECTIONS_PER_ADDRESS: usize = 64;
/// How long the address of a connection that misbehaved is avoided: callers from there make room first.
pub const AVOID_MS: u64 = 600_000;
/// The pause after which the log reports refusals of the same address again.
pub const QUIET_MS: u64 = 600_000;
/// Addresses that are remembered for either reason. With more, the one whose time ends first is forgotten.
pub const MAX_REMEMBERED_ADDRESSES: usize = 1_024;

/// The time for `mining.subscribe`. Miners send it at once, so a silent connection soon loses its place.
pub const SUBSCRIBE_TIMEOUT_MS: u64 = 10_000;
/// The time for `mining.subscribe` and `mining.authorize` together.
pub const AUTHORIZE_TIMEOUT_MS: u64 = 30_000;
/// How often miners hear why there is no work. Some hang up after two minutes of silence.
pub const EXPLAIN_MS: u64 = 60_000;
/// A connection that has work and is silent for this long is closed. Honest miners send a share every few seconds.
pub const IDLE_TIMEOUT_MS: u64 = 600_000;

/// Requests that a miner may send at once. A fast miner sends many while its first difficulty is far too low.
pub const REQUEST_BURST: u64 = 2_000;
pub const REQUEST_REFILL_MS: u64 = 10;
/// Bad requests that a miner may send at once: lines that make no sense, and shares that are refused for more than
/// being late. A connection with more good shares than bad requests may send more: it may be a proxy for many miners,
/// one of them broken. Shares of refused users do not count.
pub const BAD_BURST: u64 = 50;
pub const BAD_REFILL_MS: u64 = 2_000;

/// Jobs whose shares still count. A new tip ends them all.
pub const MAX_JOBS: usize = 8;
/// Shares of one job that are remembered, to recognise duplicates. After that the job accepts no more.
pub const MAX_SHARES_PER_JOB: usize = 512;
/// Shares after which the miner gets a new job, so that honest miners never fill one.
pub const RENEW_AFTER_SHARES: usize = 256;
/// The interval at which a job is sent again with the present time. Miners abandon a job after 120 s (minerd) or 300 s.
pub const REFRESH_MS: u64 = 30_000;
/// The shortest interval between jobs that only bring higher fees. Each new job costs a miner a moment.
pub const FEES_PAUSE_MS: u64 = 5_000;

/// The difficulty of a new connection: 4 million hashes a share, about a second for one core.
pub const START_DIFFICULTY: Difficulty = Difficulty::power_of_two(-10);
/// At the lowest difficulty every hash is a share.
pub const MIN_DIFFICULTY: Difficulty = Difficulty::power_of_two(-32);
/// At the highest difficulty a share takes 2^80 hashes.
pub const MAX_DIFFICULTY: Difficulty = Difficulty::power_of_two(48);
pub const SHARES_PER_MINUTE: u64 = 20;
/// A share need never be harder than a block, unless blocks would come as a flood.
pub const MAX_RATE_FACTOR: f64 = 64.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TurnedAway {
    #[error("all connection slots are taken")]
    Full,
    /// The last places are kept for other addresses.
    #[error("few connection slots are left, and this address has as many connections already")]
    NearlyFull,
    #[error("there are {MAX_CONNECTIONS_PER_ADDRESS} connections from this address already")]
    FullForAddress,
}

/// Decides who may connect, and gives each connection the bytes that make its coinbases different from all others.
///
/// Many miners may share an address, behind a router or a container's proxy. So a connection that misbehaves does not
/// shut out its neighbours: only when the server is full must they make room.
#[derive(Debug)]
pub struct Gate {
    places: usize,
    random: Random,
    tag: [u8; TAG_SIZE],
    /// Open connections, by their extranonce1.
    inside: BTreeMap<[u8; EXTRANONCE1_SIZE], Guest>,
    arrivals: u64,
    /// Addresses of connections that were closed because they misbehaved.
    avoided: Remembered,
    /// Addresses whose refusal was already logged.
    reported: Remembered,
    /// The connection that must end because the last one took its place.
    displaced: Option<Seat>,
}

#[derive(Debug)]
struct Guest {
    machine: IpAddr,
    arrival: u64,
}

impl Gate {
    /// Nodes with different seeds never give two miners the same headers to hash.
    pub fn new(seed: u64) -> Gate {
        Gate::with_places(seed, MAX_CONNECTIONS)
    }

    pub fn with_places(seed: u64, places: usize) -> Gate {
        let mut random = Random::new(seed);
        let tag = random.next_u64().to_le_bytes();
        Gate {
            places,
            random,
            tag,
            inside: BTreeMap::new(),
            arrivals: 0,
            avoided: Remembered::new(AVOID_MS),
            reported: Remembered::new(QUIET_MS),
            displaced: None,
        }
    }

    /// Accepts a connection until [`Gate::leave`]. Call [`Gate::take_displaced`] afterwards: another may have to end.
    pub fn admit(&mut self, now: Timestamp, address: IpAddr) -> Result<Seat, TurnedAway> {
        let machine = machine(address);
        let from_there = self.inside.values().filter(|guest| guest.machine == machine).count();
        if from_there >= MAX_CONNECTIONS_PER_ADDRESS {
            return Err(TurnedAway::FullForAddress);
        }
        let free = self.places.saturating_sub(self.connections());
        if free > 0 && from_there >= free {
            return Err(TurnedAway::NearlyFull);
        }
        if free == 0 && !self.make_room(now, machine) {
            return Err(TurnedAway::Full);
        }
        let extranonce1 = loop {
            let number = u32::try_from(self.random.below(1 << 32)).unwrap_or_default().to_be_bytes();
            if !self.inside.contains_key(&number) {
                break number;
            }
        };
        self.arrivals += 1;
        self.inside.insert(extranonce1, Guest { machine, arrival: self.arrivals });
        Ok(Seat { extranonce1, tag: self.tag })
    }

    pub fn take_displaced(&mut self) -> Option<Seat> {
        self.displaced.take()
    }

    /// Frees the place of a connection that has ended. Returns true if its address is avoided from now on.
    pub fn leave(&mut self, now: Timestamp, address: IpAddr, seat: &Seat, reason: DisconnectReason) -> bool {
        self.inside.remove(&seat.extranonce1);
        reason.is_abuse() && self.avoided.insert(now, machine(address))
    }

    /// Notes that an address was turned away. True if the log should say so: only a miner's first attempt is logged.
    pub fn note_refusal(&mut self, now: Timestamp, address: IpAddr) -> bool {
        self.reported.insert(now, machine(address))
    }

    pub fn connections(&self) -> usize {
        self.inside.len()
    }

    /// Displaces a connection from an avoided address, unless the newcomer has such an address too. The latest one must
    /// go: a broken miner connects again and again, while the honest ones beside it stay connected.
    fn make_room(&mut self, now: Timestamp, newcomer: IpAddr) -> bool {
        let avoided = &self.avoided;
        if avoided.contains(now, newcomer) {
            return false;
        }
        let candidates = self.inside.iter().filter(|(_, guest)| avoided.contains(now, guest.machine));
        let Some(extranonce1) = candidates.max_by_key(|(_, guest)| guest.arrival).map(|(number, _)| *number) else {
            return false;
        };
        self.inside.remove(&extranonce1);
        self.displaced = Some(Seat { extranonce1, tag: self.tag });
        true
    }
}

#[derive(Debug)]
struct Remembered {
    millis: u64,
    until: BTreeMap<IpAddr, Timestamp>,
}

impl Remembered {
    fn new(millis: u64) -> Remembered {
        Remembered { millis, until: BTreeMap::new() }
    }

    /// Remembers an address from now on. Returns true if it is new.
    fn insert(&mut self, now: Timestamp, machine: IpAddr) -> bool {
        self.until.retain(|_, until| *until > now);
        let is_new = self.until.insert(machine, now.saturating_add_millis(self.millis)).is_none();
        if self.until.len() > MAX_REMEMBERED_ADDRESSES {
            let first = self.until.iter().min_by_key(|(_, until)| **until).map(|(machine, _)| *machine);
            self.until.retain(|machine, _| Some(*machine) != first);
        }
        is_new
    }

    fn contains(&self, now: Timestamp, machine: IpAddr) -> bool {
        self.until.get(&machine).is_some_and(|until| *until > now)
    }
}

#[cfg(test)]
mod tests;
