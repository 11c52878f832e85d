//! Damage on the line. The receiver's decoder rejects the frame, and its node closes the connection.

use tally_primitives::random::Random;

use crate::network::packet::Packet;

/// Bits that flip on the lines between hosts. This happens to pieces of frames, so only in framed worlds.
#[derive(Debug)]
pub struct Damage {
    /// One of this many pieces gets a wrong bit. With `None` no piece does.
    pub one_in: Option<u64>,
    pub flipped: u64,
    /// Frames that their receivers found damaged.
    pub found: u64,
    /// How often a host was accused of breaking the protocol although only the line had changed its messages.
    pub accused: u64,
    /// Its own, so that worlds without damage do not depend on it.
    random: Random,
}

impl Damage {
    pub fn new(seed: u64) -> Damage {
        Damage { one_in: None, flipped: 0, found: 0, accused: 0, random: Random::new(!seed) }
    }

    pub(crate) fn strike(&mut self, packet: &mut Packet) {
        let (Some(one_in), Packet::Bytes(bytes)) = (self.one_in, packet) else {
            return;
        };
        if self.random.chance(1, one_in) {
            let position = self.random.index(bytes.len());
            if let Some(byte) = bytes.get_mut(position) {
                *byte ^= 1 << self.random.below(8);
                self.flipped += 1;
            }
        }
    }
}
