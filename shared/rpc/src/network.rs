//! Results about peers.

use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use tally_primitives::units::FeeRate;

/// One entry of `getpeerinfo`. Times are seconds since the Unix epoch, 0 for never; `pingtime` is in seconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PeerInfo {
    /// The node's own number for it.
    pub id: u64,
    /// `ip:port` of the connection.
    pub addr: String,
    /// The port on which the peer says it listens, 0 if it does not (not in Core).
    pub listen_port: u16,
    /// When something was last sent to it.
    pub lastsend: u32,
    /// When something last came from it.
    pub lastrecv: u32,
    /// Bytes sent to it.
    pub bytessent: u64,
    /// Bytes received from it.
    pub bytesrecv: u64,
    /// When the connection was made.
    pub conntime: u32,
    /// Its clock less ours, in seconds.
    pub timeoffset: i64,
    /// The last ping's round trip; absent before the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pingtime: Option<f64>,
    /// The fastest ping's round trip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub minping: Option<f64>,
    /// The protocol's version.
    pub version: u32,
    /// Name and version of its program.
    pub subver: String,
    /// Whether the peer connected to us.
    pub inbound: bool,
    /// Its height when it connected.
    pub startingheight: u32,
    /// The best header that it and we have in common, -1 for none.
    pub synced_headers: i64,
    /// The best block that it and we have in common, -1 for none.
    pub synced_blocks: i64,
    /// Heights of the blocks that the node has asked it for.
    pub inflight: Vec<u32>,
    /// Why there is a connection.
    pub connection_type: ConnectionType,
    /// Whether the two exchange transactions.
    pub relaytxes: bool,
    /// When it last sent a transaction that was new to the node.
    pub last_transaction: u32,
    /// When it last sent the block that became the tip.
    pub last_block: u32,
    /// Whether the node has asked the peer to send new blocks at once in compact form (high bandwidth in BIP 152).
    pub bip152_hb_to: bool,
    /// Whether the peer has asked the node for the same.
    pub bip152_hb_from: bool,
    /// The least fee rate of transactions that the peer wants announced.
    pub minfeefilter: FeeRate,
    /// `v1` for plain frames, `v2` for encrypted ones.
    pub transport_protocol_type: String,
    /// Its identity, if the connection is encrypted (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<String>,
    /// How the connection came about (not in Core).
    #[serde(flatten)]
    pub route: Route,
}

/// How a connection came about.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Route {
    /// The protocol that carries the messages.
    pub carrier: Carrier,
    /// How the node has found the peer.
    pub reached_by: ReachedBy,
    /// The rendezvous node that has introduced both sides, if one did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub meeting_point: Option<SocketAddr>,
}

/// The protocol that carries the messages of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Carrier {
    /// One stream over TCP.
    #[default]
    Tcp,
    /// QUIC over UDP.
    Quic,
}

/// How a node has found a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ReachedBy {
    /// One side knew the other's address.
    #[default]
    Address,
    /// The node's proxy has connected to it.
    Proxy,
    /// A look-up has found its address.
    Identity,
    /// A rendezvous node has introduced both sides.
    Meeting,
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.carrier == Carrier::Quic { "QUIC" } else { "TCP" })?;
        match (self.meeting_point, self.reached_by) {
            (Some(meeting_point), _) => write!(f, ", through rendezvous node {meeting_point}"),
            (None, ReachedBy::Identity) => f.write_str(", found by its identity"),
            (None, ReachedBy::Proxy) => f.write_str(", through the proxy"),
            (None, _) => Ok(()),
        }
    }
}

/// Why there is a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConnectionType {
    /// The peer connected to us.
    Inbound,
    /// Asked for by `--connect` or `addnode`.
    Manual,
    /// Chosen by the node.
    OutboundFullRelay,
    /// Chosen by the node, for blocks only.
    BlockRelayOnly,
    /// Opened for a moment, to learn whether the address works.
    Feeler,
}

/// One entry of `listbanned`: a ban by the operator, or an address that the node avoids by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BannedPeer {
    /// `ip` or `ip:port`.
    pub address: String,
    /// When it was banned, seconds since the Unix epoch.
    pub ban_created: u32,
    /// When the ban ends.
    pub banned_until: u32,
    /// The length of the ban in seconds.
    pub ban_duration: u32,
    /// How many seconds are left.
    pub time_remaining: u32,
    /// What a peer at this address did, if the node avoids the address by itself; absent for a ban. Peers may still
    /// connect from there while slots are free (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub avoided_for: Option<String>,
}

/// `getnetworkinfo`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NetworkInfo {
    /// The program's version as a number: major × 10,000 + minor × 100 + patch.
    pub version: u32,
    /// Name and version as peers see it.
    pub subversion: String,
    /// The protocol's version.
    pub protocolversion: u32,
    /// Whether the node asks peers for transactions.
    pub localrelay: bool,
    /// Median of the peers' clock offsets, in seconds.
    pub timeoffset: i64,
    /// Whether connections are allowed.
    pub networkactive: bool,
    /// How many peers are connected.
    pub connections: u32,
    /// Those that connected to us.
    pub connections_in: u32,
    /// Those that we connected to.
    pub connections_out: u32,
    /// The least fee rate that is relayed.
    pub relayfee: FeeRate,
    /// How much more a replacement must pay.
    pub incrementalfee: FeeRate,
    /// Where the node listens.
    pub localaddresses: Vec<LocalAddress>,
    /// The identity, if the node encrypts connections: others can write it before its address (not in Core).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<String>,
    /// Warnings for the node's owner.
    pub warnings: Vec<String>,
}

/// Where the node listens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalAddress {
    /// The IP address.
    pub address: String,
    /// The port for peers.
    pub port: u16,
}

/// One entry of `getarrivals`: when a node first accepted a transaction or a block, and who sent it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// The node's date, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The sender's `id` in `getpeerinfo`; `None` if a wallet or a miner submitted it.
    pub peer: Option<u64>,
    /// The sender's node id, if the connection was encrypted.
    pub node_id: Option<String>,
}
