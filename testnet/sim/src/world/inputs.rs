//! What reaches a node: a tick, a connection, a message, or the end of a connection.

use tally_node_core::node::Node;
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_wire::Message;

use crate::network::address::address_of;
use crate::network::connection::{Packet, peer_id};
use crate::world::World;
use crate::world::news::{Item, Letter, Refused, Way, What};
use crate::world::observer::{Reading, block_in};

/// Callers have ports above those that hosts listen on.
const FIRST_CALLER_PORT: u16 = 20_000;
const CALLER_PORTS: u32 = 40_000;

impl World {
    /// Lets a node do what is due now, unless it has put that off in the meantime.
    pub(super) fn tick(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        if machine.tick_at != Some(self.timeline.now()) {
            return;
        }
        machine.tick_at = None;
        self.statistics.note_step();

        if self.invariants.allow_tick(self.timeline.now(), host) {
            self.timeline.note(host, "tick", &[]);
            self.with_node(host, Node::tick);
        }
    }

    pub(crate) fn call_failed(&mut self, host: usize, address: std::net::SocketAddr) {
        self.timeline.note(host, "call failed", &address.port().to_le_bytes());
        self.with_node(host, |node, now| node.handle_dial_failed(now, address));
    }

    /// A call reaches the called host (end 1), or its answer reaches the caller (end 0).
    pub(crate) fn open(&mut self, number: u32, end: usize) {
        let Some(connection) = self.connection(number) else {
            return;
        };
        let (host, other) = (connection.ends[end].host, connection.ends[1 - end].host);
        // There is an answer only if the called host has accepted.
        let accepted = end == 1 || connection.ends[1].open;
        if self.hosts[host].node.is_none() || self.are_apart(host, other) || !accepted {
            self.connections[number as usize] = None;
            if end == 0 {
                return self.call_failed(host, address_of(other));
            }
            return;
        }
        if let Some(connection) = self.connection_mut(number) {
            connection.ends[end].open = true;
        }
        self.hosts[host].connections.push(number);
        self.hosts[host].traffic.connections += 1;
        self.timeline.note(host, "open", &number.to_le_bytes());
        let mut address = address_of(other);
        let direction = if end == 0 { Direction::Outbound } else { Direction::Inbound };
        if direction == Direction::Inbound {
            address.set_port(FIRST_CALLER_PORT + u16::try_from(number % CALLER_PORTS).unwrap_or(0));
        }
        let peer = peer_id(number, end);
        self.with_node(host, |node, now| node.handle_peer_connected(now, peer, address, direction));
    }

    pub(crate) fn arrive(&mut self, number: u32, end: usize, packet: Packet) {
        let magic = self.params.magic;
        let Some(connection) = self.connections.get_mut(number as usize).and_then(Option::as_mut) else {
            return;
        };
        let (here, there) = (connection.ends[end].host, connection.ends[1 - end].host);
        if self.partition.as_ref().is_some_and(|partition| partition.separates(here, there)) {
            return connection.ends[end].hold(packet, magic);
        }
        let open = connection.ends[end].open;
        match packet {
            Packet::Close => self.lose_connection(number, &[end], "closed by the other side"),
            Packet::Message(message, bytes) if open => self.deliver(number, end, message, bytes),
            Packet::Bytes(bytes) if open => {
                for message in connection.ends[end].decode(&bytes, magic) {
                    match message {
                        Ok(message) => {
                            let counts = self.counts_bytes || message.is_bulk();
                            let bytes = if counts { self.size_on_line(&message) } else { 0 };
                            self.deliver(number, end, message, bytes);
                        }
                        Err(error) => {
                            let peer = peer_id(number, end);
                            self.damage.found += 1;
                            self.with_node(here, |node, now| node.handle_bad_frame(now, peer, error));
                        }
                    }
                }
            }
            Packet::Message(..) | Packet::Bytes(_) => {}
        }
    }

    fn deliver(&mut self, number: u32, end: usize, message: Message, bytes: usize) {
        let bulk = message.is_bulk();
        let Some(connection) = self.connection_mut(number) else {
            return;
        };
        let (here, sender) = (connection.ends[end].host, connection.ends[1 - end].host);
        let all_read = bulk && connection.ends[end].note_read(bytes);
        self.timeline.note(here, message.kind().name(), &number.to_le_bytes());
        let (peer, sender_peer) = (peer_id(number, end), peer_id(number, 1 - end));
        match self.observer {
            None => self.read_message(here, peer, message),
            Some(_) => self.read_observed(here, sender, peer, message),
        }
        if all_read {
            self.with_node(sender, |node, now| node.handle_send_queue(now, sender_peer, 0));
        }
    }

    pub(crate) fn read_message(&mut self, host: usize, peer: PeerId, message: Message) {
        self.with_node(host, |node, now| node.handle_message(now, peer, message));
    }

    /// A host's node reads a message, and the observer records the result.
    pub(crate) fn read_observed(&mut self, host: usize, sender: usize, peer: PeerId, message: Message) {
        let block = block_in(&message, self.node(host));
        if let Some(observer) = &mut self.observer {
            observer.reading = Some(Reading { sender, accepted: false, refused: None });
        }
        self.read_message(host, peer, message.clone());
        let (clock, now) = (self.host_time(host), self.timeline.now());
        let node = self.hosts.get(host).and_then(|machine| machine.node.as_ref());
        let Some((observer, reading)) =
            self.observer.as_mut().and_then(|observer| observer.reading.take().map(|reading| (observer, reading)))
        else {
            return;
        };
        if let Some(hash) = block.filter(|hash| node.is_some_and(|node| node.chain().has_body(hash))) {
            observer.news.add(now, What::Arrived { item: Item::Block(hash), from: sender, to: host });
        }
        let mut refused = reading.refused;
        // A node says nothing about a payment that it does not accept, so ask why.
        if let (Message::Transaction(payment), Some(node)) = (&message, node)
            && !reading.accepted
            && refused.is_none()
        {
            let error = node.mempool().check(payment.clone(), node.chain(), clock).err();
            refused = error.as_ref().and_then(Refused::by_mempool);
        }
        observer.keep(host, Letter { at_ms: now.as_millis(), way: Way::In, peer: sender, message, refused });
    }

    /// A connection ends, and the nodes at these ends notice.
    pub(crate) fn lose_connection(&mut self, number: u32, noticing: &[usize], why: &str) {
        let Some(connection) = self.connections.get_mut(number as usize).and_then(Option::take) else {
            return;
        };
        for end in noticing {
            let (host, peer) = (connection.ends[*end].host, peer_id(number, *end));
            if self.remove_connection(host, number) {
                self.with_node(host, |node, now| node.handle_peer_gone(now, peer, why));
            }
        }
    }
}
