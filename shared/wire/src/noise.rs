//! Encryption between peers: the Noise handshake XX, and messages inside. Bytes in, bytes out.
//!
//! The caller begins with [`PREAMBLE`] and the first of three handshake messages. After the handshake both sides know
//! each other's static keys, while eavesdroppers do not. Everything later travels in Noise messages: their length (u16,
//! little-endian), then the ciphertext of at most 65,535 bytes, whose last 16 prove that nobody changed it. Inside are
//! the same frames as without encryption.
//!
//! The handshake does not depend on the network, so that nodes of different networks can tell each other so.

use std::io;
use std::sync::Arc;

use snow::{Builder, HandshakeState, StatelessTransportState};

pub use crate::identity::{KEY_BYTES, NodeId, NodeKey};
use crate::wrong_port;

/// The first bytes of an encrypted connection. They differ from the magic of every network.
pub const PREAMBLE: [u8; 8] = *b"TALLYNX1";

/// The longest Noise message, by the specification.
pub const MAX_MESSAGE_BYTES: usize = 65_535;

/// Bytes at the end of each message which prove that nobody changed it.
pub(crate) const TAG_BYTES: usize = 16;

/// The most bytes that one message can carry.
pub const MAX_PLAIN_BYTES: usize = MAX_MESSAGE_BYTES - TAG_BYTES;

/// Why a connection could not be encrypted.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum NoiseError {
    /// The line broke, or the peer closed it.
    #[error("the peer ended the encryption handshake: {source}")]
    Io {
        #[from]
        source: io::Error,
    },
    #[error("the peer does not encrypt (it may have been started with --plaintext-peers), and this program does")]
    Plaintext,
    /// The first bytes are neither encrypted nor plain frames.
    #[error("{}", describe_stranger(*found))]
    Stranger {
        /// Its first bytes.
        found: [u8; 4],
    },
    /// A message of the handshake makes no sense.
    #[error("the encryption handshake failed: {source}")]
    Crypto {
        #[from]
        source: snow::Error,
    },
    #[error("a message of the encryption handshake has {found} bytes instead of {expected}")]
    WrongLength { found: usize, expected: usize },
    /// Another node answers at this address.
    #[error("the peer is {found}, not {expected} as its address says")]
    WrongIdentity { found: NodeId, expected: NodeId },
}

fn describe_stranger(found: [u8; START_BYTES]) -> String {
    match wrong_port::explain(found) {
        Some(reason) => reason.to_owned(),
        None => format!("the peer opens with {found:02x?}, which is not a Tallystick connection"),
    }
}

/// ChaCha20-Poly1305 needs no special instructions to be fast, and here it is as fast as AES-GCM with AES-NI.
const PATTERN: &str = "Noise_XX_25519_ChaChaPoly_SHA256";

/// The lengths of the three messages of the handshake: e; e, ee, s, es; s, se.
const FIRST_BYTES: usize = KEY_BYTES;
const SECOND_BYTES: usize = KEY_BYTES + (KEY_BYTES + TAG_BYTES) + TAG_BYTES;
const THIRD_BYTES: usize = (KEY_BYTES + TAG_BYTES) + TAG_BYTES;

/// Longer than each of them.
const BUFFER_BYTES: usize = SECOND_BYTES + TAG_BYTES;

/// How many first bytes show whether the peer encrypts.
const START_BYTES: usize = 4;

/// One side of the handshake. The owner reads exactly as many bytes as [`Handshake::wants`] says, and no later ones.
#[derive(Debug)]
pub struct Handshake {
    noise: HandshakeState,
    /// `None` where a peer cannot do without encryption.
    magic: Option<u32>,
    expected: Option<NodeId>,
    awaits: Awaits,
}

/// What comes next from the peer.
#[derive(Debug)]
enum Awaits {
    /// The side that connects waits for the first bytes of the answer …
    AnswerStart,
    /// … and the rest of it. These two bytes of the message have arrived already.
    Answer([u8; 2]),
    /// The side that accepts waits for the first bytes of the caller …
    OpeningStart,
    /// … the rest of the preamble …
    OpeningRest,
    /// … the length of a message …
    Length { expected: usize },
    /// … and the message.
    Message { length: usize },
}

/// What to do next.
#[derive(Debug)]
pub enum Step {
    /// Write these bytes, if there are any, and continue with this handshake.
    Continue(Vec<u8>, Box<Handshake>),
    /// Write these bytes, if there are any. From then on the connection is encrypted.
    Done(Vec<u8>, Box<Secured>),
}

impl Handshake {
    /// The side that connects, and its first bytes. `magic`, the network's, shows that a peer does not encrypt.
    pub fn call(key: &NodeKey, magic: u32, expected: Option<NodeId>) -> Result<(Handshake, Vec<u8>), NoiseError> {
        Handshake::begin_call(builder(key, &PREAMBLE)?, Some(magic), expected)
    }

    /// The same inside another encrypted connection. It succeeds only if both sides have the same `binding`: a secret of that
    /// connection.
    pub fn call_within(key: &NodeKey, binding: &[u8], id: Option<NodeId>) -> Result<(Handshake, Vec<u8>), NoiseError> {
        Handshake::begin_call(builder(key, &[&PREAMBLE, binding].concat())?, None, id)
    }

    fn begin_call(
        builder: Builder<'_>,
        magic: Option<u32>,
        expected: Option<NodeId>,
    ) -> Result<(Handshake, Vec<u8>), NoiseError> {
        let mut noise = builder.build_initiator()?;
        let mut opening = PREAMBLE.to_vec();
        opening.extend(write(&mut noise)?);
        Ok((Handshake { noise, magic, expected, awaits: Awaits::AnswerStart }, opening))
    }

    /// The side that accepts a connection.
    pub fn answer(key: &NodeKey, magic: u32) -> Result<Handshake, NoiseError> {
        let noise = builder(key, &PREAMBLE)?.build_responder()?;
        Ok(Handshake { noise, magic: Some(magic), expected: None, awaits: Awaits::OpeningStart })
    }

    /// The other side of [`Handshake::call_within`].
    pub fn answer_within(key: &NodeKey, binding: &[u8]) -> Result<Handshake, NoiseError> {
        let noise = builder(key, &[&PREAMBLE, binding].concat())?.build_responder()?;
        Ok(Handshake { noise, magic: None, expected: None, awaits: Awaits::OpeningStart })
    }

    /// How many bytes to read next.
    pub const fn wants(&self) -> usize {
        match self.awaits {
            Awaits::AnswerStart | Awaits::OpeningStart => START_BYTES,
            Awaits::Answer(_) => SECOND_BYTES - 2,
            Awaits::OpeningRest => PREAMBLE.len() - START_BYTES,
            Awaits::Length { .. } => 2,
            Awaits::Message { length } => length,
        }
    }

    /// Takes the bytes, as many as [`Handshake::wants`] says. If a caller does not encrypt, write [`PREAMBLE`] before
    /// closing the connection, so that it learns why.
    pub fn take(mut self, bytes: &[u8]) -> Result<Step, NoiseError> {
        self.awaits = match self.awaits {
            Awaits::AnswerStart => {
                // A peer that does not encrypt sends the network's magic here, which `start` recognises.
                let start = self.start(bytes)?;
                check_length(u16::from_le_bytes([start[0], start[1]]), SECOND_BYTES)?;
                Awaits::Answer([start[2], start[3]])
            }
            Awaits::Answer(first) => return self.finish_call(&[&first[..], bytes].concat()),
            Awaits::OpeningStart => {
                let start = self.start(bytes)?;
                check_stranger(start, &PREAMBLE[..START_BYTES])?;
                Awaits::OpeningRest
            }
            Awaits::OpeningRest => {
                check_stranger(first_bytes(bytes), &PREAMBLE[START_BYTES..])?;
                Awaits::Length { expected: FIRST_BYTES }
            }
            Awaits::Length { expected } => {
                let [low, high, ..] = first_bytes(bytes);
                check_length(u16::from_le_bytes([low, high]), expected)?;
                Awaits::Message { length: expected }
            }
            Awaits::Message { length: FIRST_BYTES } => {
                self.noise.read_message(bytes, &mut [0; BUFFER_BYTES])?;
                let second = write(&mut self.noise)?;
                self.awaits = Awaits::Length { expected: THIRD_BYTES };
                return Ok(Step::Continue(second, Box::new(self)));
            }
            Awaits::Message { .. } => {
                self.noise.read_message(bytes, &mut [0; BUFFER_BYTES])?;
                let peer = peer_of(&self.noise)?;
                return Ok(Step::Done(Vec::new(), Box::new(Secured::new(self.noise, peer)?)));
            }
        };
        Ok(Step::Continue(Vec::new(), Box::new(self)))
    }

    fn start(&self, bytes: &[u8]) -> Result<[u8; START_BYTES], NoiseError> {
        let start = first_bytes(bytes);
        if Some(start) == self.magic.map(u32::to_le_bytes) {
            return Err(NoiseError::Plaintext);
        }
        if wrong_port::explain(start).is_some() { Err(NoiseError::Stranger { found: start }) } else { Ok(start) }
    }

    fn finish_call(mut self, answer: &[u8]) -> Result<Step, NoiseError> {
        self.noise.read_message(answer, &mut [0; BUFFER_BYTES])?;
        let peer = peer_of(&self.noise)?;
        if let Some(expected) = self.expected.filter(|expected| *expected != peer) {
            return Err(NoiseError::WrongIdentity { found: peer, expected });
        }
        let third = write(&mut self.noise)?;
        Ok(Step::Done(third, Box::new(Secured::new(self.noise, peer)?)))
    }
}

fn builder<'a>(key: &'a NodeKey, prologue: &'a [u8]) -> Result<Builder<'a>, NoiseError> {
    Ok(Builder::new(PATTERN.parse()?).local_private_key(key.private())?.prologue(prologue)?)
}

/// The next message of the handshake, with its length.
fn write(noise: &mut HandshakeState) -> Result<Vec<u8>, NoiseError> {
    // Snow wants room for one tag more.
    let mut message = [0; BUFFER_BYTES];
    let length = noise.write_message(&[], &mut message)?;
    let mut framed = u16::try_from(length).unwrap_or(u16::MAX).to_le_bytes().to_vec();
    framed.extend_from_slice(&message[..length]);
    Ok(framed)
}

fn first_bytes(bytes: &[u8]) -> [u8; START_BYTES] {
    let mut first = [0; START_BYTES];
    let count = bytes.len().min(START_BYTES);
    first[..count].copy_from_slice(&bytes[..count]);
    first
}

fn check_stranger(found: [u8; START_BYTES], expected: &[u8]) -> Result<(), NoiseError> {
    if found == *expected { Ok(()) } else { Err(NoiseError::Stranger { found }) }
}

fn check_length(found: u16, expected: usize) -> Result<(), NoiseError> {
    let found = usize::from(found);
    if found == expected { Ok(()) } else { Err(NoiseError::WrongLength { found, expected }) }
}

fn peer_of(noise: &HandshakeState) -> Result<NodeId, NoiseError> {
    let key = noise.get_remote_static().and_then(|key| key.try_into().ok());
    key.map(NodeId::from_bytes).ok_or(NoiseError::Crypto { source: snow::Error::Decrypt })
}

/// An encrypted connection.
#[derive(Debug)]
pub struct Secured {
    /// Encrypts what is sent.
    pub sealer: Sealer,
    /// Decrypts what is received.
    pub opener: Opener,
    /// The peer's identity, which the handshake has proved.
    pub peer: NodeId,
}

impl Secured {
    fn new(noise: HandshakeState, peer: NodeId) -> Result<Secured, NoiseError> {
        let state = Arc::new(noise.into_stateless_transport_mode()?);
        let sealer = Sealer { state: Arc::clone(&state), next: 0 };
        Ok(Secured { sealer, opener: Opener::new(state), peer })
    }
}

/// Encrypts one direction.
#[derive(Debug)]
pub struct Sealer {
    state: Arc<StatelessTransportState>,
    /// The number of the next message.
    next: u64,
}

impl Sealer {
    /// Encrypts `plain` as one Noise message with its length. It has at most [`MAX_PLAIN_BYTES`].
    pub fn seal(&mut self, plain: &[u8]) -> Result<Vec<u8>, snow::Error> {
        let mut message = vec![0; 2 + plain.len() + TAG_BYTES];
        let length = self.state.write_message(self.next, plain, &mut message[2..])?;
        self.next += 1;
        message[..2].copy_from_slice(&u16::try_from(length).map_err(|_| snow::Error::Input)?.to_le_bytes());
        Ok(message)
    }
}

/// Decrypts the other direction. It holds only the bytes of an unfinished message.
#[derive(Debug)]
pub struct Opener {
    state: Arc<StatelessTransportState>,
    next: u64,
    pending: Vec<u8>,
    /// How much of it is already decrypted.
    start: usize,
}

/// Why received bytes are not a message of this connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum OpenError {
    /// Longer than allowed at this point.
    #[error("an encrypted message of {length} bytes is announced, at most {max} are allowed")]
    TooLong { length: usize, max: usize },
    /// The message was changed on the way, or is shorter than its proof.
    #[error("an encrypted message was changed on the way")]
    Changed,
}

impl Opener {
    fn new(state: Arc<StatelessTransportState>) -> Self {
        Self { state, next: 0, pending: Vec::new(), start: 0 }
    }

    /// Adds bytes as they arrived. Then call [`Opener::next`] until it returns `None`.
    pub fn push(&mut self, bytes: &[u8]) {
        if self.start > 0 {
            self.pending.drain(..self.start);
            self.start = 0;
        }
        self.pending.extend_from_slice(bytes);
    }

    /// The next message, decrypted, of at most `max` bytes; `None` if more bytes are needed.
    pub fn next(&mut self, max: usize) -> Result<Option<Vec<u8>>, OpenError> {
        let pending = &self.pending[self.start..];
        let Some((length, rest)) = pending.split_first_chunk::<2>() else {
            self.shrink();
            return Ok(None);
        };
        let length = usize::from(u16::from_le_bytes(*length));
        if length > max + TAG_BYTES {
            return Err(OpenError::TooLong { length, max: max + TAG_BYTES });
        }
        if length < TAG_BYTES {
            return Err(OpenError::Changed);
        }
        let Some(message) = rest.get(..length) else {
            return Ok(None);
        };
        let mut plain = vec![0; length - TAG_BYTES];
        self.state.read_message(self.next, message, &mut plain).map_err(|_| OpenError::Changed)?;
        self.next += 1;
        self.start += 2 + length;
        Ok(Some(plain))
    }

    /// The memory that the opener holds, in bytes.
    pub fn memory(&self) -> usize {
        self.pending.capacity()
    }

    /// Frees the buffer, so that idle connections cost no memory.
    fn shrink(&mut self) {
        if self.start == self.pending.len() {
            self.pending = Vec::new();
            self.start = 0;
        }
    }
}

#[cfg(test)]
mod tests;
