//! What nodes tell each other about identities and meetings.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_primitives::encode;

use crate::limits::MESSAGE_BYTES;
use crate::table::{Contact, Id};

/// A message on a *talk*: a connection on which both sides have proved their identities and addresses. New kinds come at
/// the end, because the place is the number on the wire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each kind explains its fields")]
pub enum Message {
    /// The address from which the receiver's packets come. A STUN server answers the same question.
    YouAre { address: SocketAddr },
    /// Others can call the sender without a meeting, so the receiver may name it to them.
    Public,
    /// The sender keeps this talk open, and wants to hear of callers.
    Wait,
    /// Asks for the nodes that are closest to an identity.
    Find { target: Id },
    /// Answers `Find`. `is_here` says that the target waits at the sender.
    Closest {
        target: Id,
        is_here: bool,
        #[serde(with = "encode::list")]
        contacts: Vec<Contact>,
    },
    /// Asks for a meeting with a node that waits at the receiver. It has no address: a caller could name a victim's.
    Meet { target: Id },
    /// Tells a waiting node who wants to call it. The token is the number of the meeting.
    Offer { token: u64, caller: Contact },
    /// The waiting node agrees, and begins to knock.
    Agree { token: u64 },
    /// Tells the caller where to knock.
    Call { token: u64, called: Contact },
    /// Tells the caller that there is no meeting: the target has left, or too many ask for it.
    NoMeeting { target: Id },
    /// Asks for a knock with this token at this port of the sender's IP address. It must come from a port that the sender
    /// has never sent to: if it arrives, no NAT or firewall keeps strangers out. libp2p calls this AutoNAT.
    Check { token: u64, port: u16 },
    /// Like `Public`, but at a forwarded port, and not at the one that the sender's packets come from.
    PublicAt { port: u16 },
    /// The sender's address in the other family, IPv4 or IPv6.
    AlsoAt { address: SocketAddr },
    /// Tells a caller that the sender sees it at an address of a LAN, and the target outside of that.
    SeenInLan { target: Id },
}

impl Message {
    /// The length as u16, the encoding, and zeros up to [`MESSAGE_BYTES`].
    pub fn to_bytes(&self) -> [u8; MESSAGE_BYTES] {
        let payload = encode::encode(self);
        let length = u16::try_from(payload.len()).expect("the longest message has eight contacts");
        let mut bytes = [0; MESSAGE_BYTES];
        bytes[..2].copy_from_slice(&length.to_le_bytes());
        bytes[2..2 + payload.len()].copy_from_slice(&payload);
        bytes
    }

    /// `None` if this version does not know the message. The receiver skips it.
    pub fn from_bytes(bytes: &[u8; MESSAGE_BYTES]) -> Option<Message> {
        let (length, rest) = bytes.split_first_chunk()?;
        encode::decode(rest.get(..usize::from(u16::from_le_bytes(*length)))?, MESSAGE_BYTES).ok()
    }
}

/// A single small packet. An address gets nothing else until it has answered one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Knock {
    /// Is a node there?
    Ask {
        /// The number of the meeting; 0 without one.
        token: u64,
        /// A secret number for this address. Only somebody who gets its packets can repeat it.
        challenge: u64,
    },
    /// It is shorter than the question, and nobody answers it.
    Answer {
        /// That of the question.
        challenge: u64,
    },
}

impl Knock {
    /// The size of the longer kind. Every packet of QUIC is longer, so both can share a port.
    pub const MAX_BYTES: usize = 17;

    /// The byte 1, the challenge and the token; or the byte 2 and the challenge.
    pub fn to_bytes(self) -> Vec<u8> {
        match self {
            Knock::Ask { token, challenge } => [&[1][..], &challenge.to_le_bytes(), &token.to_le_bytes()].concat(),
            Knock::Answer { challenge } => [&[2][..], &challenge.to_le_bytes()].concat(),
        }
    }

    /// `None` for any other packet.
    pub fn from_bytes(bytes: &[u8]) -> Option<Knock> {
        let (kind, rest) = bytes.split_first()?;
        let (challenge, rest) = rest.split_first_chunk()?;
        let challenge = u64::from_le_bytes(*challenge);
        match kind {
            1 => Some(Knock::Ask { token: u64::from_le_bytes(rest.try_into().ok()?), challenge }),
            2 if rest.is_empty() => Some(Knock::Answer { challenge }),
            _ => None,
        }
    }
}
