//! Carries out what a node wants done. The daemon does this with sockets and files, and the simulator with its event
//! queue.

use tally_node_core::chain::store::ChangeSet;
use tally_node_core::event::Event as NodeEvent;
use tally_node_core::node::Output;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::encode;
use tally_wire::Message;

use crate::events::short;
use crate::network::Journey;
use crate::network::address::host_at;
use crate::network::connection::{Connection, Packet, connection_of};
use crate::network::packet::pieces;
use crate::world::{Death, Event, Next, World};

/// Bytes that a frame adds to a message: magic, length, checksum.
const FRAME_BYTES: usize = 12;

impl World {
    pub(super) fn carry_out(&mut self, host: usize, output: Output) {
        match output {
            Output::Send { peer, message } => self.send(host, peer, message),
            // Hosts have no names here.
            Output::Dial { target } => target.ip().into_iter().for_each(|address| self.dial(host, address)),
            Output::Disconnect { peer, reason, .. } => {
                self.timeline.note(host, "disconnect", reason.to_string().as_bytes());
                self.timeline.trace(host, || format!("disconnects {peer}: {reason}"));
                self.check_disconnect(host, peer, &reason);
                if let Some(observer) = &mut self.observer {
                    observer.note_disconnect(&reason);
                }
                self.close(host, peer);
            }
            Output::Commit(changes) => self.commit(host, *changes),
            // Hosts know from their configuration which peers to call.
            Output::ResolveSeeds { .. } | Output::KeepAddresses { .. } => {}
            Output::Emit(event) => {
                self.timeline.note(host, "event", &encode_event(&event));
                self.timeline.trace(host, || format!("{event:?}"));
                self.statistics.note_event(self.timeline.now(), host, &event);
                if let Some(observer) = &mut self.observer {
                    observer.note_event(self.timeline.now(), host, &event);
                }
            }
            Output::Halt { reason, .. } => self.invariants.report(format!("host {host} halts: {reason}")),
        }
    }

    /// Sends a node's message. A hostile owner may hold it back, or repeat it.
    fn send(&mut self, host: usize, peer: PeerId, message: Message) {
        let copies = self.hosts[host].malice.as_mut().map_or(1, |malice| malice.copies(&message));
        for _ in 1..copies {
            self.send_now(host, peer, message.clone());
        }
        if copies > 0 {
            self.send_now(host, peer, message);
        }
    }

    /// Puts a message on the line to a peer, if the connection is still open.
    pub(crate) fn send_now(&mut self, host: usize, peer: PeerId, message: Message) {
        let Some((number, end)) = connection_of(peer) else {
            return;
        };
        let bulk = message.is_bulk();
        let Some(connection) = self.connection_mut(number).filter(|connection| connection.ends[end].open) else {
            return;
        };
        if bulk {
            connection.ends[1 - end].note_sent();
        }
        let receiver = connection.ends[1 - end].host;
        let to_honest = self.mischief.are_all_honest() || self.hosts[receiver].is_honest();
        self.timeline.trace(host, || format!("sends {} to {peer}", message.kind()));
        self.statistics.note_message(&message);
        if let Some(observer) = &mut self.observer {
            observer.note_sent(self.timeline.now(), host, receiver, &message);
        }
        let bytes = if bulk || self.counts_bytes { self.size_on_line(&message) } else { 0 };
        let traffic = &mut self.hosts[host].traffic;
        traffic.honest_bytes += if to_honest { bytes as u64 } else { 0 };
        if self.framed {
            let pieces = pieces(self.params.magic, &message, &mut self.random);
            // The first piece takes the time of the whole message on the line, and the others arrive with it.
            for (position, mut piece) in pieces.into_iter().enumerate() {
                self.damage.strike(&mut piece);
                self.put_on_line(number, 1 - end, piece, if position == 0 { bytes } else { 0 });
            }
        } else {
            self.put_on_line(number, 1 - end, Packet::Message(message, bytes), bytes);
        }
    }

    pub(super) fn size_on_line(&self, message: &Message) -> usize {
        self.transit.bytes_of(message, FRAME_BYTES + message.payload_size())
    }

    pub(crate) fn put_on_line(&mut self, number: u32, to: usize, packet: Packet, bytes: usize) {
        let Some(connection) = self.connections.get_mut(number as usize).and_then(Option::as_mut) else {
            return;
        };
        let (from, receiver) = (connection.ends[1 - to].host, connection.ends[to].host);
        let journey = Journey { from, to: receiver, one_way_micros: connection.one_way_micros, bytes };
        let at = self.transit.arrival(self.timeline.now(), journey, &mut self.random);
        let at = connection.ends[to].in_order(at);
        let packet = self.packets.insert(packet);
        self.timeline.push(at, Next::Arrive { connection: number, end: to == 1, packet });
    }

    pub(super) fn are_apart(&self, a: usize, b: usize) -> bool {
        self.partition.as_ref().is_some_and(|partition| partition.separates(a, b))
            || self.cuts.contains(&(a.min(b), a.max(b)))
    }

    /// Opens a connection that a node asked for, if somebody answers there.
    fn dial(&mut self, host: usize, address: std::net::SocketAddr) {
        let called = host_at(address, self.hosts.len()).filter(|called| *called != host);
        let one_way_micros = called.map_or(0, |called| 1_000 * self.transit.network().latency.between(host, called));
        let reachable = called.filter(|called| !self.are_apart(host, *called) && self.hosts[*called].node.is_some());
        let there = self.timeline.now().plus_micros(one_way_micros);
        let back = there.plus_micros(one_way_micros);
        let Some(called) = reachable else {
            let failed = Box::new(Event::CallFailed { host, address });
            return self.timeline.push(back, Next::Planned(failed));
        };
        let number = short(self.connections.len());
        self.connections.push(Some(Box::new(Connection::new(host, called, one_way_micros, self.timeline.now()))));
        self.timeline.push(there, Next::Open { connection: number, end: true });
        self.timeline.push(back, Next::Open { connection: number, end: false });
    }

    /// Nobody may accuse an honest host of breaking a rule. Where lines damage messages, accusations are only counted.
    fn check_disconnect(&mut self, host: usize, peer: PeerId, reason: &DisconnectReason) {
        let DisconnectReason::Violation { violation } = reason else {
            return;
        };
        let accused = connection_of(peer).and_then(|(number, end)| Some(self.connection(number)?.ends[1 - end].host));
        let Some(accused) = accused.filter(|accused| self.hosts[*accused].is_honest()) else {
            return;
        };

        if self.damage.flipped > 0 {
            self.damage.accused += 1;
        } else {
            self.invariants.report(format!("host {host} accuses host {accused}, which is honest: {violation}"));
        }
    }

    /// A node closes a connection. What it sent before still arrives, and then the other side notices.
    fn close(&mut self, host: usize, peer: PeerId) {
        if let Some((number, _)) = connection_of(peer)
            && self.remove_connection(host, number)
        {
            self.close_end(host, number);
        }
    }

    /// Closes a host's end of a connection, and tells the other end.
    pub(crate) fn close_end(&mut self, host: usize, number: u32) {
        if let Some(connection) = self.connection_mut(number) {
            let end = connection.end_at(host);
            connection.ends[end].open = false;
            self.put_on_line(number, 1 - end, Packet::Close, 0);
        }
    }

    /// Removes a connection from a host's list. Returns false if it was not there.
    pub(super) fn remove_connection(&mut self, host: usize, number: u32) -> bool {
        let connections = &mut self.hosts[host].connections;
        let place = connections.iter().position(|other| *other == number);
        if let Some(place) = place {
            connections.swap_remove(place);
        }
        place.is_some()
    }

    /// Writes a change set to a host's store, unless the host dies in the middle of it.
    pub(crate) fn commit(&mut self, host: usize, changes: ChangeSet) {
        let machine = &mut self.hosts[host];
        let written = match machine.death {
            Some(Death::InCommit { torn: true }) => machine.disk.apply_torn(changes),
            Some(Death::InCommit { torn: false }) => Ok(()),
            _ => machine.disk.apply(changes),
        };
        if let Err(error) = written {
            self.invariants.report(format!("host {host}: {error}"));
        }
        if let Some(Death::InCommit { .. }) = self.hosts[host].death {
            self.kill(host);
        }
    }

    /// Counts an output that was carried out. It may have been the node's last one.
    pub(crate) fn count_output(&mut self, host: usize) {
        if let Some(Death::AfterOutputs(left)) = &mut self.hosts[host].death {
            *left = left.saturating_sub(1);
            if *left == 0 {
                self.kill(host);
            }
        }
    }

    /// A node dies, and everything that it has not committed is lost. Its peers notice when the end of the connection
    /// reaches them.
    pub(crate) fn kill(&mut self, host: usize) {
        if self.hosts[host].node.is_none() {
            return;
        }
        self.timeline.note(host, "crash", &[]);
        self.timeline.trace(host, || "crashes".to_owned());
        self.note_running(host, false);
        for number in self.hosts[host].crash() {
            self.close_end(host, number);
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
