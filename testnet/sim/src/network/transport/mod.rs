//! The state of a network in use: its connections, the packets on their way, and which hosts are apart.
//!
//! It knows neither nodes nor the event queue. It returns when a packet will arrive and what has arrived, and the world
//! acts on that. This file opens and closes connections, and `deliver_or_drop` moves packets over them.

mod deliver_or_drop;

use tally_primitives::random::Random;

use crate::events::VirtualTime;
use crate::network::connection::{Connection, Connections, Endpoint, Side};
use crate::network::delay::{Network, Transit};
use crate::network::packet::PacketSlab;
use crate::network::partitions_and_cuts::{Partition, Reachability};

pub(crate) use crate::network::transport::deliver_or_drop::{Accepted, Arrival, Delivery, InFlight};

pub(crate) struct Transport {
    connections: Connections,
    packets: PacketSlab,
    transit: Transit,
    reachability: Reachability,
    /// The first bytes of every frame.
    magic: u32,
    /// Whether all messages are measured, and not only bulk ones.
    counts_bytes: bool,
}

impl Transport {
    /// With `counts_bytes` it measures all messages, even if their delays do not depend on their lengths.
    pub fn new(network: Network, magic: u32, counts_bytes: bool) -> Transport {
        let transit = Transit::new(network);
        Transport {
            connections: Connections::default(),
            packets: PacketSlab::default(),
            reachability: Reachability::default(),
            magic,
            counts_bytes: counts_bytes || transit.counts_bytes(),
            transit,
        }
    }

    pub fn network(&self) -> &Network {
        self.transit.network()
    }

    pub fn one_way_micros(&self, a: usize, b: usize) -> u64 {
        1_000 * self.network().latency.between(a, b)
    }

    pub fn connection(&self, number: u32) -> Option<&Connection> {
        self.connections.get(number)
    }

    /// `None` if the connection is gone.
    pub fn host_at(&self, end: Endpoint) -> Option<usize> {
        Some(self.connection(end.connection)?.host_at(end))
    }

    /// The numbers of the connections whose caller and called host meet a condition, the oldest first.
    pub fn connections_between(&self, matches: impl Fn(usize, usize) -> bool) -> Vec<u32> {
        let mut numbers = Vec::new();
        for number in self.connections.numbers() {
            if let Some((caller, called)) = self.connection(number).map(Connection::link)
                && matches(caller, called)
            {
                numbers.push(number);
            }
        }
        numbers
    }

    /// Makes a connection whose ends are not open yet, and returns the caller's end. `None` if the hosts are apart.
    pub fn connect(&mut self, now: VirtualTime, caller: usize, called: usize) -> Option<Endpoint> {
        if !self.reachability.can_connect(caller, called) {
            return None;
        }

        let connection = Connection::new(caller, called, self.one_way_micros(caller, called), now);
        Some(Endpoint { connection: self.connections.insert(connection), side: Side::Caller })
    }

    /// Opens an end, and returns whether that was possible. The hosts may have been separated since the call.
    pub fn open(&mut self, end: Endpoint) -> bool {
        let Some(connection) = self.connections.get_mut(end.connection) else {
            return false;
        };

        // The caller gets an answer only if the called host has accepted.
        let is_accepted = end.side == Side::Called || connection.end(end.other()).is_open();
        let (caller, called) = connection.link();
        if !is_accepted || !self.reachability.can_connect(caller, called) {
            return false;
        }

        connection.end_mut(end).open();
        true
    }

    /// Closes one end. From now on it drops what it should send, and what arrives.
    pub fn close(&mut self, end: Endpoint) {
        if let Some(connection) = self.connections.get_mut(end.connection) {
            connection.end_mut(end).close();
        }
    }

    /// Removes a connection. The packets on their way are dropped when they arrive.
    pub fn remove(&mut self, number: u32) -> Option<Box<Connection>> {
        self.connections.remove(number)
    }

    pub fn split(&mut self, partition: Partition) {
        self.reachability.split(partition);
    }

    /// Ends the partition, and sends the packets that it has held.
    pub fn heal(&mut self, now: VirtualTime, random: &mut Random) -> Vec<InFlight> {
        if !self.reachability.heal() {
            return Vec::new();
        }

        let numbers: Vec<u32> = self.connections.numbers().collect();
        let mut released = Vec::new();
        for number in numbers {
            for side in Side::BOTH {
                let to = Endpoint { connection: number, side };
                let held = self.connections.get_mut(number).map(|connection| connection.end_mut(to).release());
                for packet in held.into_iter().flatten() {
                    released.extend(self.transmit(now, to, packet, 0, random));
                }
            }
        }
        released
    }

    pub fn cut_line(&mut self, a: usize, b: usize) {
        self.reachability.cut_line(a, b);
    }

    pub fn heal_line(&mut self, a: usize, b: usize) {
        self.reachability.heal_line(a, b);
    }
}
