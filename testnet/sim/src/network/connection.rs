//! The connections between hosts, and the state of their ends.

use std::collections::VecDeque;

use tally_node_core::node::peers::peer::PeerId;
use tally_wire::{Decoder, FrameError, Message};

use crate::events::{VirtualTime, short};
use crate::network::topology::Link;

pub use crate::network::bit_flips::Damage;
pub use crate::network::packet::Packet;

/// A sender's node hears that its peer has read messages only after this many bytes. A report for each message would
/// double the work.
const REPORT_BYTES: usize = 100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Caller = 0,
    Called = 1,
}

impl Side {
    pub const BOTH: [Side; 2] = [Side::Caller, Side::Called];
}

/// Names one end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub connection: u32,
    pub side: Side,
}

impl Endpoint {
    /// The node's own end of its connection to this peer.
    pub fn for_peer(peer: PeerId) -> Option<Endpoint> {
        let connection = u32::try_from(peer.0 / 2).ok()?;
        let side = if peer.0.is_multiple_of(2) { Side::Caller } else { Side::Called };
        Some(Endpoint { connection, side })
    }

    /// The id by which the node at this end knows its peer at the other.
    pub fn peer_id(self) -> PeerId {
        PeerId(2 * u64::from(self.connection) + self.side as u64)
    }

    pub fn other(self) -> Endpoint {
        let side = match self.side {
            Side::Caller => Side::Called,
            Side::Called => Side::Caller,
        };
        Endpoint { side, ..self }
    }
}

/// All connections, by number. A number is never used again.
#[derive(Default)]
pub(super) struct Connections {
    by_number: Vec<Option<Box<Connection>>>,
}

impl Connections {
    /// Returns the connection's number.
    pub fn insert(&mut self, connection: Connection) -> u32 {
        self.by_number.push(Some(Box::new(connection)));
        short(self.by_number.len() - 1)
    }

    pub fn remove(&mut self, number: u32) -> Option<Box<Connection>> {
        self.by_number.get_mut(number as usize)?.take()
    }

    pub fn get(&self, number: u32) -> Option<&Connection> {
        self.by_number.get(number as usize)?.as_deref()
    }

    pub fn get_mut(&mut self, number: u32) -> Option<&mut Connection> {
        self.by_number.get_mut(number as usize)?.as_deref_mut()
    }

    /// The oldest first.
    pub fn numbers(&self) -> impl Iterator<Item = u32> {
        (0..short(self.by_number.len())).filter(|number| self.get(*number).is_some())
    }
}

#[derive(Debug)]
pub(crate) struct Connection {
    /// By [`Side`].
    ends: [End; 2],
    one_way_micros: u64,
}

impl Connection {
    pub(super) fn new(caller: usize, called: usize, one_way_micros: u64, now: VirtualTime) -> Connection {
        Connection { ends: [End::new(caller, now), End::new(called, now)], one_way_micros }
    }

    pub fn host_at(&self, end: Endpoint) -> usize {
        self.end(end).host
    }

    pub(super) fn end(&self, end: Endpoint) -> &End {
        &self.ends[end.side as usize]
    }

    pub(super) fn end_mut(&mut self, end: Endpoint) -> &mut End {
        &mut self.ends[end.side as usize]
    }

    /// The caller, and the called host.
    pub(super) fn link(&self) -> Link {
        let [caller, called] = &self.ends;
        (caller.host, called.host)
    }

    pub(super) fn one_way_micros(&self) -> u64 {
        self.one_way_micros
    }
}

#[derive(Debug)]
pub(super) struct End {
    host: usize,
    /// Whether the connection is open as far as this end knows.
    is_open: bool,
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

impl End {
    fn new(host: usize, now: VirtualTime) -> End {
        End { host, is_open: false, last_arrival: now, under_way: 0, read_bytes: 0, rare: None }
    }

    pub fn is_open(&self) -> bool {
        self.is_open
    }

    pub fn open(&mut self) {
        self.is_open = true;
    }

    pub fn close(&mut self) {
        self.is_open = false;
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
