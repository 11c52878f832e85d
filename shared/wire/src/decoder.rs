//! From a stream of bytes to messages.

use tally_primitives::encode;

use crate::frame::{FrameError, HEADER_BYTES, MAX_PIECE_BYTES, PIECE_KIND, checksum};
use crate::limits::{KIND_BYTES, MAX_HANDSHAKE_PAYLOAD_BYTES, MAX_PAYLOAD_BYTES};
use crate::message::{Message, MessageKind};
use crate::version::Version;

/// An idle decoder keeps at most this much memory: one big block must not cost a megabyte for the rest of a connection.
const KEPT_CAPACITY_BYTES: usize = 64 << 10;

/// Turns the bytes of one connection into messages.
///
/// ```
/// use tally_wire::{Decoder, Message, encode_frame};
/// let frame = encode_frame(0x1234_5678, &Message::Ping { nonce: 7 });
/// let mut decoder = Decoder::new(0x1234_5678);
/// decoder.push(&frame[..5]);
/// assert_eq!(decoder.next(), Ok(None));
/// decoder.push(&frame[5..]);
/// assert_eq!(decoder.next(), Ok(Some(Message::Ping { nonce: 7 })));
/// ```
///
/// Call [`Decoder::next`] after each [`Decoder::push`] until it returns `None`. Then the decoder holds only bytes of an
/// unfinished frame that has passed all limits so far. A length that a peer merely announces costs no memory.
///
/// Until the peer's `VersionAck` arrives, frames may have at most [`MAX_HANDSHAKE_PAYLOAD_BYTES`].
#[derive(Debug)]
pub struct Decoder {
    magic: u32,
    buffer: Vec<u8>,
    /// How much of the buffer is already decoded.
    start: usize,
    /// Bytes of an unknown message still to be dropped as they arrive.
    skip: usize,
    max_payload: usize,
    failed: Option<FrameError>,
    /// The second stream of frames, which urgent messages overtake. It arrives in pieces, or on a stream of QUIC.
    bulk: Option<Box<Decoder>>,
    /// Whether this is the decoder of such a stream. A piece has no pieces in it.
    is_bulk: bool,
    /// Whether encryption has already shown that no byte was changed on the way.
    is_authenticated: bool,
}

/// A frame's announced length and kind, after they passed their limits.
struct Announced {
    length: usize,
    /// `None` for a piece.
    kind: Option<MessageKind>,
}

impl Decoder {
    /// A decoder for a new connection on the network with this magic.
    pub fn new(magic: u32) -> Decoder {
        let max_payload = MAX_HANDSHAKE_PAYLOAD_BYTES;
        Decoder {
            magic,
            buffer: Vec::new(),
            start: 0,
            skip: 0,
            max_payload,
            failed: None,
            bulk: None,
            is_bulk: false,
            is_authenticated: false,
        }
    }

    /// From here on the checksums of blocks are not compared. Encryption protects them, and hashing them slows a sync.
    #[cfg(feature = "noise")]
    pub(crate) fn set_authenticated(&mut self) {
        self.is_authenticated = true;
    }

    /// Adds bytes as they came from the peer. After a fatal error it ignores them.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.failed.is_some() {
            return;
        }
        let skipped = self.skip.min(bytes.len());
        self.skip -= skipped;
        if self.start > 0 {
            self.buffer.drain(..self.start);
            self.start = 0;
        }
        self.buffer.extend_from_slice(&bytes[skipped..]);
    }

    /// Adds bytes of the second stream. Read that stream only when [`Decoder::is_handshake_done`].
    pub fn push_bulk(&mut self, bytes: &[u8]) {
        if self.failed.is_none() {
            second_stream(&mut self.bulk, self.magic, self.is_authenticated).push(bytes);
        }
    }

    /// The next message; `None` when more bytes are needed. After a fatal error every call returns the same one.
    #[expect(clippy::should_implement_trait, reason = "an iterator would end at the first None; this one goes on")]
    pub fn next(&mut self) -> Result<Option<Message>, FrameError> {
        if let Some(error) = &self.failed {
            return Err(error.clone());
        }
        let result = self.decode_one();
        match &result {
            Err(error) if error.is_fatal() => {
                self.failed = Some(error.clone());
                (self.buffer, self.bulk) = (Vec::new(), None);
                self.start = 0;
            }
            Ok(Some(Message::VersionAck)) => self.max_payload = MAX_PAYLOAD_BYTES,
            _ => {}
        }
        if self.start == self.buffer.len() {
            self.buffer.clear();
            self.start = 0;
            self.buffer.shrink_to(KEPT_CAPACITY_BYTES);
        }
        result
    }

    /// Whether the peer's `VersionAck` has arrived. Only then may frames be long.
    pub fn is_handshake_done(&self) -> bool {
        self.max_payload == MAX_PAYLOAD_BYTES
    }

    /// The memory that the decoder holds, in bytes.
    pub fn memory(&self) -> usize {
        self.buffer.capacity() + self.bulk.as_ref().map_or(0, |bulk| bulk.memory())
    }

    /// How many bytes of an unfinished message the second stream has.
    pub fn bulk_bytes(&self) -> usize {
        self.bulk.as_ref().map_or(0, |bulk| bulk.buffer.len() - bulk.start)
    }

    fn decode_one(&mut self) -> Result<Option<Message>, FrameError> {
        loop {
            if let Some(message) = self.bulk.as_mut().map_or(Ok(None), |bulk| bulk.next())? {
                return Ok(Some(message));
            }
            let Some(Announced { length, kind }) = self.announced()? else {
                return Ok(None);
            };
            let end = self.start + HEADER_BYTES + length;
            let Some(frame) = self.buffer.get(self.start..end) else {
                return Ok(None);
            };
            self.start = end;
            match kind {
                Some(kind) => return self.decode_frame(kind, frame).map(Some),
                None => second_stream(&mut self.bulk, self.magic, self.is_authenticated)
                    .push(&frame[HEADER_BYTES + KIND_BYTES..]),
            }
        }
    }

    fn decode_frame(&self, kind: MessageKind, frame: &[u8]) -> Result<Message, FrameError> {
        let payload = &frame[HEADER_BYTES..];
        let skips_checksum = self.is_authenticated && kind == MessageKind::Block;
        if !skips_checksum && frame[8..HEADER_BYTES] != checksum(payload) {
            return Err(FrameError::WrongChecksum { kind });
        }

        let message = encode::decode::<Message>(payload, kind.max_payload())
            .map_err(|source| FrameError::Malformed { kind, source })?;
        if let Some((items, max)) = message.excess_items() {
            return Err(FrameError::TooManyItems { kind, items, max });
        }
        if !message.has_good_places() {
            return Err(FrameError::BadPlaces { kind });
        }
        if let Message::Version(version) = &message
            && !Version::is_user_agent(&version.user_agent)
        {
            return Err(FrameError::BadUserAgent);
        }
        Ok(message)
    }

    /// Checks a frame's header and kind, each part as soon as it arrives.
    fn announced(&mut self) -> Result<Option<Announced>, FrameError> {
        let pending = &self.buffer[self.start..];
        let expected = self.magic.to_le_bytes();
        let seen = pending.len().min(expected.len());
        if pending[..seen] != expected[..seen] {
            let mut found = [0; 4];
            found[..seen].copy_from_slice(&pending[..seen]);
            return Err(FrameError::WrongMagic { expected: self.magic, found: u32::from_le_bytes(found) });
        }
        let Some(length) = read_u32(pending, 4) else {
            return Ok(None);
        };
        // Widening: the targets that run this have pointers of 32 bits or more.
        let length = length as usize;
        if length > self.max_payload {
            return Err(FrameError::TooLong { length, max: self.max_payload });
        }
        if length < KIND_BYTES {
            return Err(FrameError::TooShort { length });
        }
        let Some(index) = read_u32(pending, HEADER_BYTES) else {
            return Ok(None);
        };
        let is_piece = index == PIECE_KIND && (1..=MAX_PIECE_BYTES).contains(&(length - KIND_BYTES));
        if is_piece && self.is_handshake_done() && !self.is_bulk {
            return Ok(Some(Announced { length, kind: None }));
        }
        let Some(kind) = MessageKind::from_index(index) else {
            self.skip_frame(HEADER_BYTES + length);
            return Err(FrameError::UnknownKind { index, length });
        };
        if length > kind.max_payload() {
            return Err(FrameError::KindTooLong { kind, length, max: kind.max_payload() });
        }
        Ok(Some(Announced { length, kind: Some(kind) }))
    }

    /// Skips a frame of `bytes` bytes, including those that have not arrived yet.
    fn skip_frame(&mut self, bytes: usize) {
        let here = bytes.min(self.buffer.len() - self.start);
        self.start += here;
        self.skip = bytes - here;
    }
}

fn second_stream(bulk: &mut Option<Box<Decoder>>, magic: u32, is_authenticated: bool) -> &mut Decoder {
    bulk.get_or_insert_with(|| {
        Box::new(Decoder { max_payload: MAX_PAYLOAD_BYTES, is_bulk: true, is_authenticated, ..Decoder::new(magic) })
    })
}

fn read_u32(bytes: &[u8], at: usize) -> Option<u32> {
    let word = bytes.get(at..at + 4)?;
    Some(u32::from_le_bytes(word.try_into().ok()?))
}
