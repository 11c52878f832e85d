//! What reaches a node: a tick, a connection, a message, or the end of a connection.

use std::net::SocketAddr;

use tally_node_core::node::Node;
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_wire::{FrameError, Message};

use crate::network::address::address_of;
use crate::network::connection::{Endpoint, Side};
use crate::network::transport::{Arrival, Delivery};
use crate::world::World;

/// Callers have ports above those that hosts listen on.
const FIRST_CALLER_PORT: u16 = 20_000;
const CALLER_PORTS: u32 = 40_000;

impl World {
    /// Lets a node do what is due now, unless it has put that off in the meantime.
    pub(super) fn tick(&mut self, host: usize) {
        let now = self.now();
        if !self.hosts[host].take_tick(now) {
            return;
        }
        self.statistics.note_step();

        if self.invariants.allow_tick(now, host) {
            self.timeline.note(host, "tick", &[]);
            self.with_node(host, Node::tick);
        }
    }

    /// A call reaches the called host, or its answer reaches the caller.
    pub(super) fn open(&mut self, end: Endpoint) {
        let Some(connection) = self.transport.connection(end.connection) else {
            return;
        };
        let host = connection.host_at(end);
        let mut address = address_of(connection.host_at(end.other()));

        let is_open = self.node(host).is_some() && self.transport.open(end);
        if !is_open {
            self.transport.remove(end.connection);
            if end.side == Side::Caller {
                self.call_failed(host, address);
            }
            return;
        }

        self.hosts[host].add_endpoint(end);
        self.timeline.note(host, "open", &end.connection.to_le_bytes());

        let direction = match end.side {
            Side::Caller => Direction::Outbound,
            Side::Called => Direction::Inbound,
        };
        if direction == Direction::Inbound {
            address.set_port(FIRST_CALLER_PORT + u16::try_from(end.connection % CALLER_PORTS).unwrap_or(0));
        }
        self.with_node(host, |node, now| node.handle_peer_connected(now, end.peer_id(), address, direction));
    }

    pub(super) fn call_failed(&mut self, host: usize, address: SocketAddr) {
        self.timeline.note(host, "call failed", &address.port().to_le_bytes());
        self.with_node(host, |node, now| node.handle_dial_failed(now, address));
    }

    /// A packet is at the end of its way. The network decides whether the node gets anything.
    pub(super) fn arrive(&mut self, to: Endpoint, packet: u32) {
        match self.transport.receive(to, packet) {
            Arrival::Dropped | Arrival::Held => {}
            Arrival::Closed => self.lose_connection(to.connection, &[to.side], "closed by the other side"),
            Arrival::Message(message, bytes) => self.deliver(to, message, bytes),
            Arrival::Frames(frames) => {
                for frame in frames {
                    self.deliver_frame(to, frame);
                }
            }
        }
    }

    fn deliver_frame(&mut self, to: Endpoint, frame: Result<Message, FrameError>) {
        match frame {
            Ok(message) => {
                let bytes = self.transport.counted_bytes(&message);
                self.deliver(to, message, bytes);
            }
            Err(error) => {
                self.damage.found += 1;
                if let Some(host) = self.transport.host_at(to) {
                    self.with_node(host, |node, now| node.handle_bad_frame(now, to.peer_id(), error));
                }
            }
        }
    }

    fn deliver(&mut self, to: Endpoint, message: Message, bytes: usize) {
        let Some(Delivery { sender, receiver, empties_send_queue }) = self.transport.deliver(to, &message, bytes)
        else {
            return;
        };

        self.timeline.note(receiver, message.kind().name(), &to.connection.to_le_bytes());
        match self.observer {
            None => self.read_message(receiver, to.peer_id(), message),
            Some(_) => self.read_observed(receiver, sender, to.peer_id(), message),
        }

        if empties_send_queue {
            self.with_node(sender, |node, now| node.handle_send_queue(now, to.other().peer_id(), 0));
        }
    }

    fn read_message(&mut self, host: usize, peer: PeerId, message: Message) {
        self.with_node(host, |node, now| node.handle_message(now, peer, message));
    }

    /// A host's node reads a message, and the observer records the result.
    fn read_observed(&mut self, host: usize, sender: usize, peer: PeerId, message: Message) {
        if let Some(observer) = &mut self.observer {
            observer.begin_reading(sender, &message, self.hosts[host].node());
        }

        self.read_message(host, peer, message.clone());

        let clock = self.host_time(host);
        if let Some(observer) = &mut self.observer {
            observer.finish_reading(self.timeline.now(), host, message, self.hosts[host].node(), clock);
        }
    }

    /// A connection ends, and the nodes at these sides notice.
    pub(super) fn lose_connection(&mut self, number: u32, noticing: &[Side], why: &str) {
        let Some(connection) = self.transport.remove(number) else {
            return;
        };

        for &side in noticing {
            let end = Endpoint { connection: number, side };
            let host = connection.host_at(end);
            if self.hosts[host].remove_endpoint(end) {
                self.with_node(host, |node, now| node.handle_peer_gone(now, end.peer_id(), why));
            }
        }
    }
}
