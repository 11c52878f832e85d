//! A connection between two hosts, and the state of its two ends.

use std::collections::VecDeque;

use tally_node_core::node::peers::peer::PeerId;
use tally_wire::{Decoder, FrameError, Message};

use crate::events::VirtualTime;

pub use crate::network::bit_flips::Damage;
pub use crate::network::packet::Packet;

/// A sender's node hears that its peer has read messages only after this many bytes. A report for each message would
/// double the work.
const REPORT_BYTES: usize = 100_000;

#[derive(Debug)]
pub(crate) struct End {
    pub host: usize,
    /// Whether the connection is open as far as this end knows.
    pub open: bool,
    /// When the last packet on its way to this end arrives. No packet overtakes another.
    last_arrival: VirtualTime,
    /// Messages on their way to this end that the sender's node counts as queued.
    under_way: u32,
    /// Their bytes that have arrived since the last report to the sender.
    read_bytes: usize,
    rare: Option<Box<Rare>>,
}

/// What most ends never need. Apart, so that thousands of them stay small.
#[derive(Debug)]
struct Rare {
    decoder: Decoder,
    /// Packets that a partition has stopped.
    held: VecDeque<Packet>,
}

/// A connection. End 0 has called end 1.
#[derive(Debug)]
pub(crate) struct Connection {
    pub ends: [End; 2],
    pub one_way_micros: u64,
}

/// The id by which the node at one end knows its peer at the other.
pub(crate) fn peer_id(connection: u32, end: usize) -> PeerId {
    PeerId(2 * u64::from(connection) + end as u64)
}

/// The connection and its end that a node means by this id.
pub(crate) fn connection_of(peer: PeerId) -> Option<(u32, usize)> {
    Some((u32::try_from(peer.0 / 2).ok()?, usize::from(peer.0 % 2 == 1)))
}

impl End {
    fn new(host: usize, now: VirtualTime) -> End {
        End { host, open: false, last_arrival: now, under_way: 0, read_bytes: 0, rare: None }
    }

    /// When a packet arrives that alone would arrive at `at`.
    pub fn in_order(&mut self, at: VirtualTime) -> VirtualTime {
        self.last_arrival = self.last_arrival.max(at);
        self.last_arrival
    }

    pub fn hold(&mut self, packet: Packet, magic: u32) {
        self.rare(magic).held.push_back(packet);
    }

    pub fn release(&mut self) -> VecDeque<Packet> {
        self.rare.as_mut().map(|rare| std::mem::take(&mut rare.held)).unwrap_or_default()
    }

    pub fn note_sent(&mut self) {
        self.under_way += 1;
    }

    /// Returns whether to report to the sender that everything has been read.
    pub fn note_read(&mut self, bytes: usize) -> bool {
        self.under_way = self.under_way.saturating_sub(1);
        self.read_bytes += bytes;
        let is_due = self.under_way == 0 && self.read_bytes >= REPORT_BYTES;
        if is_due {
            self.read_bytes = 0;
        }
        is_due
    }

    /// Decodes the messages that are complete with these bytes.
    pub fn decode(&mut self, bytes: &[u8], magic: u32) -> Vec<Result<Message, FrameError>> {
        let decoder = &mut self.rare(magic).decoder;
        decoder.push(bytes);
        let mut messages = Vec::new();
        loop {
            match decoder.next() {
                Ok(Some(message)) => messages.push(Ok(message)),
                Ok(None) => return messages,
                Err(error) => {
                    let fatal = error.is_fatal();
                    messages.push(Err(error));
                    if fatal {
                        return messages;
                    }
                }
            }
        }
    }

    fn rare(&mut self, magic: u32) -> &mut Rare {
        self.rare.get_or_insert_with(|| Box::new(Rare { decoder: Decoder::new(magic), held: VecDeque::new() }))
    }
}

impl Connection {
    pub fn new(caller: usize, called: usize, one_way_micros: u64, now: VirtualTime) -> Self {
        Connection { ends: [End::new(caller, now), End::new(called, now)], one_way_micros }
    }

    /// The end at one of its two hosts. A host never calls itself, so there is only one.
    pub fn end_at(&self, host: usize) -> usize {
        usize::from(self.ends[1].host == host)
    }
}
