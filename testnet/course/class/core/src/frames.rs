//! The binary messages of the WebSocket: the number of a cable, and bytes that one of its ends has sent. They are a
//! piece of a stream, as over TCP.

use std::sync::Arc;

/// The number in front.
const NUMBER_BYTES: usize = 4;

/// The longest piece. Longer ones are split.
pub const MAX_PIECE_BYTES: usize = 64 << 10;

/// The longest binary message.
pub const MAX_FRAME_BYTES: usize = NUMBER_BYTES + MAX_PIECE_BYTES;

/// What a waiting message costs beside its content. So a flood of empty ones reaches a limit too.
pub const OVERHEAD_BYTES: usize = 64;

pub fn join(cable: u32, bytes: &[u8]) -> Vec<u8> {
    [&cable.to_le_bytes()[..], bytes].concat()
}

/// The cable and the bytes; `None` if the message is too short or too long.
pub fn split(frame: &[u8]) -> Option<(u32, &[u8])> {
    let (number, bytes) = frame.split_first_chunk::<NUMBER_BYTES>()?;
    (frame.len() <= MAX_FRAME_BYTES).then_some((u32::from_le_bytes(*number), bytes))
}

/// What a relay and the lecturer's machine tell each other about one phone. Its number is the relay's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Relayed {
    /// Its connection began.
    Came,
    /// Its connection has ended, or must end.
    Gone,
    Text(Arc<str>),
    Frame(Vec<u8>),
    /// About the relay itself, so the number means nothing.
    Notice(Notice),
}

/// What a relay tells the lecturer's machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notice {
    /// It has refused a phone, because it has no room.
    Full,
    /// The class has used up its rate.
    Throttled,
}

/// The longest text for a phone behind a relay. The welcome has the network file, which grows with the people who have
/// money at first.
pub const MAX_TEXT_BYTES: usize = 4 << 20;

/// The longest message between a relay and the lecturer's machine.
pub const MAX_RELAYED_BYTES: usize = NUMBER_BYTES + 1 + MAX_TEXT_BYTES;

impl Relayed {
    /// The bytes of its content.
    pub fn size(&self) -> usize {
        match self {
            Relayed::Came | Relayed::Gone | Relayed::Notice(_) => 0,
            Relayed::Text(text) => text.len(),
            Relayed::Frame(frame) => frame.len(),
        }
    }

    pub fn pack(&self, phone: u32) -> Vec<u8> {
        let (kind, bytes) = match self {
            Relayed::Came => (0, &[][..]),
            Relayed::Gone => (1, &[][..]),
            Relayed::Text(text) => (2, text.as_bytes()),
            Relayed::Frame(bytes) => (3, &bytes[..]),
            Relayed::Notice(Notice::Full) => (5, &[][..]),
            Relayed::Notice(Notice::Throttled) => (6, &[][..]),
        };
        [&phone.to_le_bytes()[..], &[kind], bytes].concat()
    }

    /// The phone, and what is about it; `None` if the message makes no sense.
    pub fn unpack(message: &[u8]) -> Option<(u32, Relayed)> {
        let (phone, rest) = message.split_first_chunk::<NUMBER_BYTES>()?;
        let (kind, bytes) = rest.split_first()?;
        let relayed = match kind {
            0 => Relayed::Came,
            1 => Relayed::Gone,
            2 => Relayed::Text(str::from_utf8(bytes).ok()?.into()),
            3 => Relayed::Frame(bytes.to_vec()),
            5 => Relayed::Notice(Notice::Full),
            6 => Relayed::Notice(Notice::Throttled),
            _ => return None,
        };
        Some((u32::from_le_bytes(*phone), relayed))
    }
}
