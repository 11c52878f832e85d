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
    /// The same, with this TTL (hop limit) in its IP header.
    LowTtlKnock { to: SocketAddr, knock: Knock, ttl: u8 },
    /// The same, from a new port that nobody has ever sent to.
    KnockFromNewPort { to: SocketAddr, knock: Knock },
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

/// The words by which [`NoWay::is_routers_message`] knows [`NoWay::Routers`].
const ROUTERS_BLOCK: &str = "the routers let no packet through";

/// Why a node cannot be called by its identity. A message names a cause only if the finder has seen evidence of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum NoWay {
    #[error("none of the known public nodes answers over UDP, so nobody can be asked for it")]
    NobodyToAsk,
    #[error("none of the public nodes that were asked ({asked}) knows it: it may be offline, or have another identity")]
    Unknown { asked: usize },
    #[error(
        "it waits at the rendezvous node {meeting_point}, but has not agreed to a connection: it may have just left, or too many peers connect to it"
    )]
    NotAgreed { meeting_point: SocketAddr },
    #[error(
        "it waits at the rendezvous node {meeting_point} and has agreed, but {ROUTERS_BLOCK} to {address}{}. Forwarding a UDP port on one of them helps, if --external-address names it",
        if *is_own_symmetric { ": the router here gives each destination another port (symmetric NAT)" } else { "" }
    )]
    Routers { meeting_point: SocketAddr, address: SocketAddr, is_own_symmetric: bool },
    #[error("no public node is known, so nobody can be asked for it: name one with --connect or --seed")]
    NoPublicNode,
    #[error(
        "the UDP port here has {}, so no packet can leave for the public node {to}: check --listen and the network connection",
        if *is_loopback { "only a loopback address" } else if to.is_ipv6() { "no IPv6 address" } else { "no IPv4 address" }
    )]
    NoRoute { to: SocketAddr, is_loopback: bool },
    #[error(
        "it waits at the rendezvous node {meeting_point} from {address}, and this node asks there from the other address family: both need IPv4, or both IPv6"
    )]
    OtherFamily { meeting_point: SocketAddr, address: SocketAddr },
    #[error(
        "it is behind the same router as this node, and that router passes no packets back inside to {address} (no hairpinning): use --discover-lan on both, or connect to its address in the LAN"
    )]
    SameRouter { address: SocketAddr },
    #[error(
        "the rendezvous node {meeting_point} is in the same LAN as {}, and does not see the address that others need: both must also connect to a public node outside",
        if *is_own { "this node" } else { "that node" }
    )]
    RendezvousInLan { meeting_point: SocketAddr, is_own: bool },
}

impl NoWay {
    /// Whether no public node has answered, so that naming others may help.
    pub fn is_nobody_asked(self) -> bool {
        matches!(self, NoWay::NobodyToAsk | NoWay::NoPublicNode | NoWay::NoRoute { .. })
    }

    /// Whether a text has the message of [`NoWay::Routers`]. It is for programs that can only read a node's log.
    pub fn is_routers_message(text: &str) -> bool {
        text.contains(ROUTERS_BLOCK)
    }
}
