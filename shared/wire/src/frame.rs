//! The frame around a message: magic (u32), length (u32), checksum (4 bytes of the payload's SHA-256d), payload.

use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash;

use crate::limits::{KIND_BYTES, MAX_USER_AGENT_BYTES};
use crate::message::{Message, MessageKind};
use crate::wrong_port;

/// The size of magic, length and checksum together.
pub const HEADER_BYTES: usize = 12;

/// Why the bytes of a peer are not a message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum FrameError {
    /// The frame belongs to another network, or is not a frame at all.
    #[error("{}", describe_magic(*found, *expected))]
    WrongMagic {
        expected: u32,
        /// The first four bytes, as far as they have arrived.
        found: u32,
    },
    /// The announced length is more than any frame may have (or any before the handshake is done).
    #[error("a frame of {length} bytes is announced, at most {max} are allowed")]
    TooLong { length: usize, max: usize },
    /// The announced length has no room for a kind.
    #[error("a frame of {length} bytes is announced, which cannot hold a message")]
    TooShort { length: usize },
    #[error("a {kind} of {length} bytes is announced, at most {max} are allowed")]
    KindTooLong { kind: MessageKind, length: usize, max: usize },
    /// The payload was changed on the way.
    #[error("the checksum of a {kind} is wrong")]
    WrongChecksum { kind: MessageKind },
    /// The payload is not the encoding of its kind.
    #[error("a {kind} does not decode: {source}")]
    Malformed { kind: MessageKind, source: DecodeError },
    /// A list is longer than its kind allows.
    #[error("a {kind} has {items} items, at most {max} are allowed")]
    TooManyItems { kind: MessageKind, items: usize, max: usize },
    /// The places of transactions in a block do not ascend, or are beyond the block; or too many bytes are sent whole.
    #[error("the transactions of a {kind} are not where they can be")]
    BadPlaces { kind: MessageKind },
    /// The user agent is too long, or is not printable ASCII.
    #[error("the user agent is not printable ASCII of at most {MAX_USER_AGENT_BYTES} bytes")]
    BadUserAgent,
    /// This version does not know the kind. It skips the message, so that later versions can add new ones.
    #[error("message kind {index} ({length} bytes) is unknown")]
    UnknownKind { index: u32, length: usize },
}

impl FrameError {
    /// Whether the stream is lost. After [`FrameError::UnknownKind`] it is not: the next frame follows.
    pub const fn is_fatal(&self) -> bool {
        !matches!(self, FrameError::UnknownKind { .. })
    }

    /// Whether the sender breaks the protocol. Another network's magic or a byte that a bad line changed prove nothing.
    pub const fn is_violation(&self) -> bool {
        !matches!(
            self,
            FrameError::UnknownKind { .. } | FrameError::WrongMagic { .. } | FrameError::WrongChecksum { .. }
        )
    }
}

fn describe_magic(found: u32, expected: u32) -> String {
    match wrong_port::explain(found.to_le_bytes()) {
        Some(reason) => reason.to_owned(),
        None => format!(
            "it is not a peer of this network: a frame starts with {found:#010x}, this network's with {expected:#010x}"
        ),
    }
}

/// The first four bytes of the payload's SHA-256d.
pub fn checksum(payload: &[u8]) -> [u8; 4] {
    let [a, b, c, d, ..] = hash::sha256d(payload);
    [a, b, c, d]
}

/// The frame that carries `message` on the network with this `magic`.
pub fn encode(magic: u32, message: &Message) -> Vec<u8> {
    let payload = encode::encode(message);
    debug_assert!(payload.len() <= message.kind().max_payload(), "{} is beyond its limit", message.kind());
    let length = u32::try_from(payload.len()).expect("a message within its limits is far below 4 GiB");
    let mut frame = Vec::with_capacity(HEADER_BYTES + payload.len());
    frame.extend_from_slice(&magic.to_le_bytes());
    frame.extend_from_slice(&length.to_le_bytes());
    frame.extend_from_slice(&checksum(&payload));
    frame.extend_from_slice(&payload);
    frame
}

/// What a piece has in place of a kind: the letters `PIEC`.
pub const PIECE_KIND: u32 = u32::from_le_bytes(*b"PIEC");

/// The most bytes in a piece. A line of 20 Mbit/s needs 13 ms for them.
pub const MAX_PIECE_BYTES: usize = 32 << 10;

/// A frame that carries the next bytes of a long frame, so that urgent messages can pass between two pieces. Its checksum is
/// zero, because the long frame has one. Only for peers that offer [`Services::PIECES`](crate::Services::PIECES).
pub fn encode_piece(magic: u32, piece: &[u8]) -> Vec<u8> {
    let length = u32::try_from(KIND_BYTES + piece.len()).expect("a piece is short");
    [&magic.to_le_bytes(), &length.to_le_bytes(), &[0; 4], &PIECE_KIND.to_le_bytes(), piece].concat()
}
