//! What travels on a connection: messages as they are, or encoded frames in pieces.

use tally_node_core::input::Random;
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

/// A list whose free places are used again, for packets on their way. An event then needs only the place's number.
#[derive(Debug)]
pub(crate) struct Slab<T> {
    places: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Default for Slab<T> {
    fn default() -> Self {
        Slab { places: Vec::new(), free: Vec::new() }
    }
}

impl<T> Slab<T> {
    /// Puts something into a free place, and returns its number.
    pub fn insert(&mut self, thing: T) -> u32 {
        match self.free.pop() {
            Some(place) => {
                self.places[place as usize] = Some(thing);
                place
            }
            None => {
                self.places.push(Some(thing));
                short(self.places.len() - 1)
            }
        }
    }

    pub fn remove(&mut self, place: u32) -> Option<T> {
        let thing = self.places.get_mut(place as usize)?.take()?;
        self.free.push(place);
        Some(thing)
    }
}
