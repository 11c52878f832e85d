//! A host's line, and how long a message takes on it.

use crate::events::VirtualTime;

/// Bytes of a message that fit into one packet: Ethernet's 1,500 without the headers of IP and TCP with time stamps.
pub const SEGMENT_BYTES: usize = 1_448;

const MICROS_PER_SECOND: u64 = 1_000_000;

/// A host's line, in bits a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bandwidth {
    pub up_bits: u64,
    pub down_bits: u64,
}

/// A host's line up and its line down, and until when they are busy.
///
/// Long messages wait for them, in the order in which they are sent. A message that fits into one packet takes only its
/// own time, since lines interleave the packets of different connections. Up and down overlap: the receiver's line is
/// already busy while the sender's still is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AccessLink {
    bandwidth: Bandwidth,
    up_free: VirtualTime,
    down_free: VirtualTime,
}

impl AccessLink {
    pub fn new(bandwidth: Bandwidth) -> AccessLink {
        AccessLink { bandwidth, up_free: VirtualTime::ZERO, down_free: VirtualTime::ZERO }
    }

    /// When the last bit of a message leaves that is sent now.
    pub fn send(&mut self, now: VirtualTime, bytes: usize) -> VirtualTime {
        let takes = micros(bytes, self.bandwidth.up_bits);
        occupy(&mut self.up_free, now, takes, bytes)
    }

    /// When the last bit of a message has arrived, if the first arrives at `first` and the last not before `last`.
    pub fn receive(&mut self, first: VirtualTime, last: VirtualTime, bytes: usize) -> VirtualTime {
        let takes = micros(bytes, self.bandwidth.down_bits);
        occupy(&mut self.down_free, first, takes, bytes).max(last)
    }
}

/// Keeps a line busy from `from` on, after the messages that wait already. Short messages do not wait, and no other
/// message waits for them.
fn occupy(free: &mut VirtualTime, from: VirtualTime, takes: u64, bytes: usize) -> VirtualTime {
    if bytes <= SEGMENT_BYTES {
        return from.plus_micros(takes);
    }
    *free = from.max(*free).plus_micros(takes);
    *free
}

fn micros(bytes: usize, bits_per_second: u64) -> u64 {
    (bytes as u64).saturating_mul(8 * MICROS_PER_SECOND) / bits_per_second.max(1)
}
