//! A peer as others see it: its number, why it is connected, and what people are shown.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{FeeRate, Height, Timestamp};
use tally_wire::peer_address::Target;

/// A connection's number on this node, given by the driver; never used again for another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PeerId(pub u64);

impl core::fmt::Display for PeerId {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.0.fmt(f)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// The peer called us.
    Inbound,
    /// We called the peer. An attacker cannot choose which nodes we call, so these peers count for more.
    Outbound,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Inbound,
    /// The operator asked for it.
    Manual,
    /// We chose it, for blocks, transactions and addresses.
    Full,
    /// We chose it, for blocks only.
    BlockOnly,
    /// We only want to know whether somebody answers.
    Feeler,
}

impl Role {
    pub const fn direction(self) -> Direction {
        if matches!(self, Role::Inbound) { Direction::Inbound } else { Direction::Outbound }
    }

    pub(crate) const fn is_automatic(self) -> bool {
        matches!(self, Role::Full | Role::BlockOnly | Role::Feeler)
    }
}

/// What people are shown about a peer (`getpeerinfo`, the explorer's network page). Times are dates of the wall clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerInfo {
    pub id: PeerId,
    pub address: SocketAddr,
    /// What we have dialled; `None` for an inbound peer. A name stays a name only if a proxy has looked it up.
    pub dialled: Option<Target>,
    pub listen_address: Option<SocketAddr>,
    pub direction: Direction,
    pub role: Role,
    pub relays: bool,
    /// Whether the handshake is done. Before that, what the peer says of itself is unknown or zero.
    pub ready: bool,
    pub protocol: u32,
    pub user_agent: String,
    /// The height of its tip when it connected, in its own words.
    pub start_height: Height,
    /// The highest header of its chain that it has shown to us.
    pub best_known: Option<(BlockHash, Height)>,
    /// The last header that we sent to it. A peer does not announce a block to the node that it got it from.
    pub sent_height: Option<Height>,
    pub time_offset_millis: i64,
    pub connected_at: Timestamp,
    /// When it last brought the block that became the tip.
    pub last_block_at: Option<Timestamp>,
    /// When it last brought a transaction that was news.
    pub last_transaction_at: Option<Timestamp>,
    pub ping_millis: Option<u64>,
    pub min_ping_millis: Option<u64>,
    pub ping_wait_millis: Option<u64>,
    pub blocks_in_flight: Vec<Height>,
    pub transactions_in_flight: usize,
    /// Whether we have asked it to push new blocks in compact form.
    pub pushes_to_us: bool,
    pub we_push: bool,
    pub fee_filter: FeeRate,
}

impl PeerInfo {
    /// Where the peer is, for people: its IP address and port, or its name if only a proxy knows those.
    pub fn place(&self) -> String {
        match &self.dialled {
            Some(name @ (Target::Name(..) | Target::Onion(..))) => name.to_string(),
            _ => self.address.to_string(),
        }
    }
}
