//! What a [`Finder`](crate::Finder) tells the owner of the socket.

use std::net::SocketAddr;

use crate::message::{Knock, Message};
use crate::table::Id;

/// The number of a talk, given by the owner. A later talk has a higher one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TalkId(pub u64);

/// Something to do, or a result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each kind explains its fields")]
pub enum Output {
    /// Send this packet.
    Knock { to: SocketAddr, knock: Knock },
    /// Open a talk, and answer with `Finder::handle_opened` or `Finder::handle_open_failed`.
    Open { address: SocketAddr },
    /// Send a message on a talk.
    Send { talk: TalkId, message: Message },
    /// End a talk. The finder has forgotten it already.
    Close { talk: TalkId },
    /// The result of `Finder::probe`: whether a node answers at this address.
    Probed { address: SocketAddr, is_there: bool },
    /// The result of `Finder::find`.
    Found { id: Id, result: Result<Way, NoWay> },
}

/// Where a node has just proved its identity. The routers let packets pass to there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Way {
    /// The address to call.
    pub address: SocketAddr,
    /// The meeting point, if one was needed.
    pub meeting_point: Option<SocketAddr>,
}

/// Why a node cannot be called by its identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum NoWay {
    #[error(
        "no public node of this network answers over UDP, so nobody can be asked for it: a firewall may block UDP, or the nodes have an older version"
    )]
    NobodyToAsk,
    #[error("none of the public nodes that were asked ({asked}) knows it: it may be offline, or have another identity")]
    Unknown { asked: usize },
    #[error("it waits at {meeting_point}, but has not agreed to a call: it may have just left, or too many call it")]
    NotAgreed { meeting_point: SocketAddr },
    #[error(
        "it waits at {meeting_point} and has agreed, but the routers let no packet through to {address}: {} gives each destination another port (symmetric NAT), and the other one admits only the port that it has called. Forwarding a UDP port on one of them helps",
        if *is_own_symmetric { "the router here" } else { "probably one of them" }
    )]
    Routers { meeting_point: SocketAddr, address: SocketAddr, is_own_symmetric: bool },
}
