//! The way of a message from one end of a connection to the other, in the order of its steps.
//!
//! The network drops a message in two of them, both times because its connection is closed or gone:
//! [`Transport::accept`] and [`Transport::receive`].

use tally_primitives::random::Random;
use tally_wire::{FrameError, Message};

use crate::events::VirtualTime;
use crate::network::connection::Endpoint;
use crate::network::delay::Journey;
use crate::network::packet::Packet;
use crate::network::transport::Transport;

/// Bytes that a frame adds to a message: magic, length, checksum.
const FRAME_BYTES: usize = 12;

/// A message that the network will carry.
pub(crate) struct Accepted {
    pub receiver: usize,
    /// See [`Transport::counted_bytes`].
    pub bytes: usize,
}

/// A packet on its way.
pub(crate) struct InFlight {
    pub arrives_at: VirtualTime,
    pub to: Endpoint,
    /// The index for [`Transport::receive`].
    pub packet: u32,
}

/// What becomes of a packet at the end of its way.
pub(crate) enum Arrival {
    /// The receiver has closed its end, or the connection is gone, as after a partition or a cut line.
    Dropped,
    /// A partition holds it until it heals.
    Held,
    /// The other end has closed the connection.
    Closed,
    /// A message, and its counted bytes.
    Message(Message, usize),
    /// The frames that this piece completes. A damaged frame is an error.
    Frames(Vec<Result<Message, FrameError>>),
}

/// A message that the receiver's node reads now.
pub(crate) struct Delivery {
    pub sender: usize,
    pub receiver: usize,
    /// Whether the sender's node must then hear that its send queue is empty.
    pub empties_send_queue: bool,
}

impl Transport {
    /// Accepts a message from its sender. `None` if it is dropped, because the sender's end is not open.
    pub fn accept(&mut self, from: Endpoint, message: &Message) -> Option<Accepted> {
        let connection = self.connections.get_mut(from.connection)?;
        if !connection.end(from).is_open() {
            return None;
        }

        if message.is_bulk() {
            connection.end_mut(from.other()).note_sent();
        }
        Some(Accepted { receiver: connection.host_at(from.other()), bytes: self.counted_bytes(message) })
    }

    /// The bytes that a message counts for on a line, or 0 if nothing depends on them.
    pub fn counted_bytes(&self, message: &Message) -> usize {
        if self.counts_bytes || message.is_bulk() {
            self.transit.bytes_of(message, FRAME_BYTES + message.payload_size())
        } else {
            0
        }
    }

    /// Sends a packet that takes the time of this many bytes. `None` if the connection is gone.
    pub fn transmit(
        &mut self,
        now: VirtualTime,
        to: Endpoint,
        packet: Packet,
        bytes: usize,
        random: &mut Random,
    ) -> Option<InFlight> {
        let connection = self.connections.get_mut(to.connection)?;
        let journey = Journey {
            from: connection.host_at(to.other()),
            to: connection.host_at(to),
            one_way_micros: connection.one_way_micros(),
            bytes,
        };

        let earliest = self.transit.arrival(now, journey, random);
        let arrives_at = connection.end_mut(to).in_order(earliest);
        Some(InFlight { arrives_at, to, packet: self.packets.insert(packet) })
    }

    /// Decides what becomes of a packet that arrives now.
    pub fn receive(&mut self, to: Endpoint, packet: u32) -> Arrival {
        let Some(packet) = self.packets.remove(packet) else {
            return Arrival::Dropped;
        };
        let Some(connection) = self.connections.get_mut(to.connection) else {
            return Arrival::Dropped;
        };

        let (caller, called) = connection.link();
        let end = connection.end_mut(to);
        if self.reachability.is_partitioned(caller, called) {
            end.hold(packet, self.magic);
            return Arrival::Held;
        }

        match packet {
            Packet::Close => Arrival::Closed,
            _ if !end.is_open() => Arrival::Dropped,
            Packet::Message(message, bytes) => Arrival::Message(message, bytes),
            Packet::Bytes(bytes) => Arrival::Frames(end.decode(&bytes, self.magic)),
        }
    }

    /// Notes that a message which has arrived is read. `None` if the connection is gone.
    pub fn deliver(&mut self, to: Endpoint, message: &Message, bytes: usize) -> Option<Delivery> {
        let connection = self.connections.get_mut(to.connection)?;
        let empties_send_queue = message.is_bulk() && connection.end_mut(to).note_read(bytes);

        Some(Delivery { sender: connection.host_at(to.other()), receiver: connection.host_at(to), empties_send_queue })
    }
}
