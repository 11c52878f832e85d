//! One end of a connection between two peers: handshake, encryption and messages, over anything that carries bytes.

use std::borrow::Cow;
use std::mem;

use crate::decoder::Decoder;
use crate::frame::{self, FrameError};
use crate::identity::{NodeId, NodeKey};
use crate::limits::MAX_HANDSHAKE_PAYLOAD_BYTES;
use crate::message::Message;
use crate::noise::{Handshake, MAX_PLAIN_BYTES, NoiseError, OpenError, Opener, PREAMBLE, Sealer, Secured, Step};

/// The longest content of an encrypted message before the peer's `VersionAck`: one frame.
const MAX_FIRST_BYTES: usize = frame::HEADER_BYTES + MAX_HANDSHAKE_PAYLOAD_BYTES;

/// The receiving side of a connection. It also does the handshake of the encryption.
///
/// Call [`PeerConnection::poll`] until it returns `None`, then [`PeerConnection::push`] what the peer has sent, and so
/// on. Over something that encrypts already, use [`PeerConnection::opened`].
#[derive(Debug)]
pub struct PeerConnection {
    magic: u32,
    /// Whether a caller may do without encryption; `None` on the side that calls.
    accepts_plaintext: Option<bool>,
    state: State,
    /// Bytes that the handshake has not used yet.
    early: Vec<u8>,
    decoder: Decoder,
}

#[derive(Debug)]
enum State {
    /// The side that connects, with its first bytes.
    Call(Vec<u8>, Box<Handshake>),
    Handshake(Box<Handshake>),
    /// The handshake is done; without encryption there is none.
    Ready(Option<Box<Secured>>),
    Open(Option<Opener>),
    /// The caller does not encrypt, and has been told that it must.
    Refused,
    Closed,
}

/// What the owner of a connection must do or know.
#[derive(Debug)]
pub enum Event {
    /// Send these bytes to the peer.
    Write(Vec<u8>),
    /// Both sides understand each other from now on.
    Open {
        /// The peer's identity, which it has proved; `None` without encryption.
        peer: Option<NodeId>,
        /// Turns messages into bytes for the peer.
        encoder: Encoder,
    },
    /// The peer has sent this message.
    Message(Message),
    /// The peer has sent a message that this version does not know, and skips.
    Unknown(FrameError),
}

/// Why a connection must end.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// The handshake has failed.
    #[error(transparent)]
    Handshake(#[from] NoiseError),
    /// The peer has sent something that cannot be decrypted.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The peer has sent something that is not a message.
    #[error(transparent)]
    Frame(#[from] FrameError),
}

impl PeerConnection {
    /// The side that connects. `expected` is the identity that the peer must prove, if one is known.
    pub fn call(key: &NodeKey, magic: u32, expected: Option<NodeId>) -> Result<PeerConnection, NoiseError> {
        let (handshake, opening) = Handshake::call(key, magic, expected)?;
        Ok(PeerConnection::new(magic, None, State::Call(opening, Box::new(handshake))))
    }

    /// The side that accepts a connection, perhaps also from a caller that does not encrypt.
    pub fn answer(key: &NodeKey, magic: u32, accepts_plaintext: bool) -> Result<PeerConnection, NoiseError> {
        let handshake = Handshake::answer(key, magic)?;
        Ok(PeerConnection::new(magic, Some(accepts_plaintext), State::Handshake(Box::new(handshake))))
    }

    /// Either side of a connection without encryption.
    pub fn plaintext(magic: u32) -> PeerConnection {
        PeerConnection::new(magic, None, State::Ready(None))
    }

    /// The same, open at once.
    pub fn opened(magic: u32) -> (PeerConnection, Encoder) {
        (PeerConnection::new(magic, None, State::Open(None)), Encoder { magic, sealer: None })
    }

    fn new(magic: u32, accepts_plaintext: Option<bool>, state: State) -> PeerConnection {
        PeerConnection { magic, accepts_plaintext, state, early: Vec::new(), decoder: Decoder::new(magic) }
    }

    /// How many more bytes the handshake needs. An owner that reads no others gets no messages before the end of it.
    pub fn wants(&self) -> usize {
        match &self.state {
            State::Handshake(handshake) => handshake.wants().saturating_sub(self.early.len()),
            _ => 0,
        }
    }

    /// The memory of an unfinished message, in bytes.
    pub fn memory(&self) -> usize {
        self.decoder.memory()
    }

    /// Adds bytes as they came from the peer.
    pub fn push(&mut self, bytes: &[u8]) {
        match &mut self.state {
            State::Open(Some(opener)) => opener.push(bytes),
            State::Open(None) => self.decoder.push(bytes),
            State::Call(..) | State::Handshake(_) | State::Ready(_) => self.early.extend_from_slice(bytes),
            State::Refused | State::Closed => {}
        }
    }

    /// The decoder, for an owner that has a second stream or counts its bytes.
    pub fn decoder(&mut self) -> &mut Decoder {
        &mut self.decoder
    }

    /// What comes next; `None` if the peer must send more. After an error, end the connection.
    pub fn poll(&mut self) -> Result<Option<Event>, ConnectionError> {
        loop {
            let answer = match mem::replace(&mut self.state, State::Closed) {
                State::Call(opening, handshake) => {
                    self.state = State::Handshake(handshake);
                    opening
                }
                State::Handshake(handshake) if self.early.len() < handshake.wants() => {
                    self.state = State::Handshake(handshake);
                    return Ok(None);
                }
                State::Handshake(handshake) => self.shake_hands(*handshake)?,
                State::Ready(secured) => return Ok(Some(self.open(secured))),
                State::Open(mut opener) => {
                    let event = self.read(opener.as_mut());
                    self.state = State::Open(opener);
                    return event;
                }
                State::Refused => return Err(NoiseError::Plaintext.into()),
                State::Closed => return Ok(None),
            };
            if !answer.is_empty() {
                return Ok(Some(Event::Write(answer)));
            }
        }
    }

    /// One step of the handshake. Returns what to answer.
    fn shake_hands(&mut self, handshake: Handshake) -> Result<Vec<u8>, NoiseError> {
        let rest = self.early.split_off(handshake.wants());
        let bytes = mem::replace(&mut self.early, rest);
        let (answer, next) = match (handshake.take(&bytes), self.accepts_plaintext) {
            (Ok(Step::Continue(answer, handshake)), _) => (answer, State::Handshake(handshake)),
            (Ok(Step::Done(answer, secured)), _) => (answer, State::Ready(Some(secured))),
            (Err(NoiseError::Plaintext), Some(true)) => {
                self.decoder.push(&bytes);
                (Vec::new(), State::Ready(None))
            }
            // Shows the peer that this side encrypts, so that its operator learns why it failed.
            (Err(NoiseError::Plaintext), Some(false)) => (PREAMBLE.to_vec(), State::Refused),
            (Err(error), _) => return Err(error),
        };
        self.state = next;
        Ok(answer)
    }

    fn open(&mut self, secured: Option<Box<Secured>>) -> Event {
        let (peer, sealer, opener) = match secured.map(|secured| *secured) {
            Some(Secured { sealer, opener, peer }) => (Some(peer), Some(sealer), Some(opener)),
            None => (None, None, None),
        };
        if opener.is_some() {
            self.decoder.set_authenticated();
        }

        self.state = State::Open(opener);
        let early = mem::take(&mut self.early);
        self.push(&early);
        Event::Open { peer, encoder: Encoder { magic: self.magic, sealer } }
    }

    fn read(&mut self, mut opener: Option<&mut Opener>) -> Result<Option<Event>, ConnectionError> {
        loop {
            match self.decoder.next() {
                Ok(Some(message)) => return Ok(Some(Event::Message(message))),
                Err(error) if error.is_fatal() => return Err(error.into()),
                Err(error) => return Ok(Some(Event::Unknown(error))),
                Ok(None) => {}
            }
            let max = if self.decoder.is_handshake_done() { MAX_PLAIN_BYTES } else { MAX_FIRST_BYTES };
            match opener.as_mut().map_or(Ok(None), |opener| opener.next(max))? {
                Some(plain) => self.decoder.push(&plain),
                None => return Ok(None),
            }
        }
    }
}

/// The sending side of a connection. It is apart from the other, so that two tasks can own them.
#[derive(Debug)]
pub struct Encoder {
    magic: u32,
    sealer: Option<Sealer>,
}

impl Encoder {
    /// The bytes that carry a message.
    pub fn encode(&mut self, message: &Message) -> Vec<u8> {
        let frame = frame::encode(self.magic, message);
        self.seal(&frame).collect::<Vec<_>>().concat()
    }

    /// The bytes that carry these frames, in pieces, so that a large block is not in memory three times.
    pub fn seal<'a>(&'a mut self, frames: &'a [u8]) -> impl Iterator<Item = Cow<'a, [u8]>> {
        let most = if self.sealer.is_some() { MAX_PLAIN_BYTES } else { usize::MAX };
        frames.chunks(most).map(|plain| match &mut self.sealer {
            Some(sealer) => Cow::Owned(sealer.seal(plain).expect("pieces are short, and their number has 64 bits")),
            None => Cow::Borrowed(plain),
        })
    }
}

#[cfg(test)]
mod tests;
