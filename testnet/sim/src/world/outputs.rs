//! Carries out what a node wants done. The daemon does this with sockets and files, and the simulator with its event
//! queue.

use std::net::SocketAddr;

use tally_node_core::node::Output;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::encode;
use tally_rpc::events::Event as NodeEvent;
use tally_wire::Message;

use crate::network::address::host_at;
use crate::network::connection::Endpoint;
use crate::network::packet::{Packet, pieces};
use crate::network::transport::Accepted;
use crate::world::World;
use crate::world::timeline::{Event, Next};

impl World {
    pub(super) fn carry_out(&mut self, host: usize, output: Output) {
        match output {
            Output::Send { peer, message } => self.send_for_node(host, peer, message),
            Output::Dial { target } => {
                // Hosts have no names here.
                if let Some(address) = target.ip() {
                    self.dial(host, address);
                }
            }
            Output::Disconnect { peer, reason, .. } => self.disconnect(host, peer, &reason),
            Output::Commit(changes) => {
                if let Err(error) = self.hosts[host].commit(*changes) {
                    self.invariants.report(format!("host {host}: {error}"));
                }
            }
            // Hosts know from their configuration which peers to call.
            Output::ResolveSeeds { .. } | Output::KeepAddresses { .. } => {}
            Output::Emit(event) => self.emit(host, &event),
            Output::Halt { reason, .. } => self.invariants.report(format!("host {host} halts: {reason}")),
        }
    }

    /// Sends a node's message. A hostile owner may withhold it, or repeat it.
    fn send_for_node(&mut self, host: usize, peer: PeerId, message: Message) {
        let Some(from) = Endpoint::for_peer(peer) else {
            return;
        };

        let copies = self.hosts[host].malice().map_or(1, |malice| malice.copies(&message));
        for _ in 1..copies {
            self.send(host, from, message.clone());
        }
        if copies > 0 {
            self.send(host, from, message);
        }
    }

    /// Gives a message to the network, which drops it if the host's end of the connection is not open.
    pub(super) fn send(&mut self, host: usize, from: Endpoint, message: Message) {
        let Some(Accepted { receiver, bytes }) = self.transport.accept(from, &message) else {
            return;
        };

        self.timeline.trace(host, || format!("sends {} to {}", message.kind(), from.peer_id()));
        self.statistics.note_message(&message);
        if let Some(observer) = &mut self.observer {
            observer.note_sent(self.timeline.now(), host, receiver, &message);
        }
        // The first test usually saves a read of the receiver, which is far away in memory.
        if self.mischief.are_all_honest() || self.hosts[receiver].is_honest() {
            self.hosts[host].note_sent_to_honest(bytes);
        }

        if self.is_framed {
            self.transmit_frame(from.other(), &message, bytes);
        } else {
            self.transmit(from.other(), Packet::Message(message, bytes), bytes);
        }
    }

    fn transmit_frame(&mut self, to: Endpoint, message: &Message, bytes: usize) {
        let pieces = pieces(self.params.magic, message, &mut self.random);
        for (index, mut piece) in pieces.into_iter().enumerate() {
            self.damage.strike(&mut piece);

            // The first piece takes the time of the whole message on the line, and the others arrive with it.
            self.transmit(to, piece, if index == 0 { bytes } else { 0 });
        }
    }

    fn transmit(&mut self, to: Endpoint, packet: Packet, bytes: usize) {
        if let Some(in_flight) = self.transport.transmit(self.now(), to, packet, bytes, &mut self.random) {
            self.timeline.push_arrival(in_flight);
        }
    }

    /// Calls an address. The called host notices after one way, and the caller knows the result after a round trip.
    fn dial(&mut self, host: usize, address: SocketAddr) {
        let called = host_at(address, self.hosts.len()).filter(|called| *called != host);
        let one_way_micros = called.map_or(0, |called| self.transport.one_way_micros(host, called));
        let called_at = self.now().plus_micros(one_way_micros);
        let answered_at = called_at.plus_micros(one_way_micros);

        if let Some(called) = called
            && self.node(called).is_some()
            && let Some(own_end) = self.transport.connect(self.now(), host, called)
        {
            self.timeline.push(called_at, Next::Open(own_end.other()));
            self.timeline.push(answered_at, Next::Open(own_end));
        } else {
            self.timeline.push(answered_at, Next::Planned(Box::new(Event::CallFailed { host, address })));
        }
    }

    fn disconnect(&mut self, host: usize, peer: PeerId, reason: &DisconnectReason) {
        self.timeline.note(host, "disconnect", reason.to_string().as_bytes());
        self.timeline.trace(host, || format!("disconnects {peer}: {reason}"));
        if let Some(observer) = &mut self.observer {
            observer.note_disconnect(reason);
        }

        let Some(end) = Endpoint::for_peer(peer) else {
            return;
        };
        if let DisconnectReason::Violation { violation } = reason
            && let Some(accused) = self.transport.host_at(end.other())
        {
            self.check_accusation(host, accused, violation);
        }

        if self.hosts[host].remove_endpoint(end) {
            self.close_end(end);
        }
    }

    /// Nobody may accuse an honest host of breaking a rule. Where lines damage messages, accusations are only counted.
    fn check_accusation(&mut self, host: usize, accused: usize, violation: &Violation) {
        if !self.hosts[accused].is_honest() {
            return;
        }

        if self.damage.flipped > 0 {
            self.damage.accused += 1;
        } else {
            self.invariants.report(format!("host {host} accuses host {accused}, which is honest: {violation}"));
        }
    }

    /// Closes one end of a connection. What it sent before still arrives, and then the other end notices.
    pub(super) fn close_end(&mut self, end: Endpoint) {
        self.transport.close(end);
        self.transmit(end.other(), Packet::Close, 0);
    }

    fn emit(&mut self, host: usize, event: &NodeEvent) {
        let now = self.now();
        self.timeline.note(host, "event", &encode_event(event));
        self.timeline.trace(host, || format!("{event:?}"));

        self.statistics.note_event(now, host, event);
        if let Some(observer) = &mut self.observer {
            observer.note_event(now, host, event);
        }
    }
}

fn encode_event(event: &NodeEvent) -> Vec<u8> {
    match event {
        // Enough to tell events of one kind apart.
        NodeEvent::BlockConnected { hash, .. } | NodeEvent::BlockDisconnected { hash, .. } => encode::encode(hash),
        NodeEvent::TipChanged { new, reorg_depth, .. } => encode::encode(&(new, reorg_depth)),
        NodeEvent::HeaderTip { hash, .. } | NodeEvent::BlockRejected { hash, .. } => encode::encode(hash),
        NodeEvent::TransactionAccepted { txid, .. } | NodeEvent::TransactionRemoved { txid, .. } => {
            encode::encode(txid)
        }
        NodeEvent::PeerConnected { peer, .. } | NodeEvent::PeerDisconnected { peer, .. } => encode::encode(peer),
        // Only subscribers that read too slowly get this.
        NodeEvent::Missed { count } => encode::encode(count),
    }
}
