//! What travels on a connection: messages as they are, or encoded frames in pieces.

use tally_primitives::random::Random;
use tally_wire::{Message, encode_frame};

use crate::events::short;

#[derive(Clone, Debug)]
pub enum Packet {
    /// A message as it is, and its bytes on a line if those are counted.
    Message(Message, usize),
    Bytes(Vec<u8>),
    Close,
}

/// Cuts a frame into pieces at random places.
pub(crate) fn pieces(magic: u32, message: &Message, random: &mut Random) -> Vec<Packet> {
    let frame = encode_frame(magic, message);
    let mut rest = frame.as_slice();
    let mut pieces = Vec::new();
    while !rest.is_empty() {
        let (piece, after) = rest.split_at(1 + random.index(rest.len()));
        pieces.push(Packet::Bytes(piece.to_vec()));
        rest = after;
    }
    pieces
}

/// The packets on their way. An event holds only a packet's index here, which keeps the event queue small.
#[derive(Default)]
pub(super) struct PacketSlab {
    slots: Vec<Option<Packet>>,
    free: Vec<u32>,
}

impl PacketSlab {
    /// Puts a packet into a free slot, and returns its index.
    pub fn insert(&mut self, packet: Packet) -> u32 {
        match self.free.pop() {
            Some(index) => {
                self.slots[index as usize] = Some(packet);
                index
            }
            None => {
                self.slots.push(Some(packet));
                short(self.slots.len() - 1)
            }
        }
    }

    pub fn remove(&mut self, index: u32) -> Option<Packet> {
        let packet = self.slots.get_mut(index as usize)?.take()?;
        self.free.push(index);
        Some(packet)
    }
}
