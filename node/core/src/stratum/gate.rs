//! Which miners may connect, and which connection makes room when the server is full.

use std::collections::BTreeMap;
use std::net::IpAddr;

use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::node::discovery::buckets::machine;
use crate::stratum::constants::{
    AVOID_MS, MAX_CONNECTIONS, MAX_CONNECTIONS_PER_ADDRESS, MAX_REMEMBERED_ADDRESSES, QUIET_MS,
};
use crate::stratum::error::DisconnectReason;
use crate::stratum::job::{EXTRANONCE1_SIZE, Seat, TAG_SIZE};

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
