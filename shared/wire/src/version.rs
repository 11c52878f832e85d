//! The first message on every connection.

use serde::{Deserialize, Serialize};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::{Height, Timestamp};

/// The version of the peer protocol that this crate's messages belong to.
pub const PROTOCOL_VERSION: u32 = 1;

/// What a node offers to its peers, as bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Services(u64);

impl Services {
    /// Nothing.
    pub const NONE: Services = Services(0);
    /// Every block of the chain.
    pub const FULL_CHAIN: Services = Services(1);
    /// The sender wants only blocks on this connection, no transactions and no addresses.
    pub const BLOCKS_ONLY: Services = Services(2);
    /// The latest 288 blocks of the chain, and every header. The node deletes older blocks, or began with a snapshot.
    pub const RECENT_BLOCKS: Services = Services(4);

    /// Compact filters of all blocks, for wallets that keep no chain.
    pub const BLOCK_FILTERS: Services = Services(8);

    /// The sender puts a frame together from [pieces](crate::frame::encode_piece).
    pub const PIECES: Services = Services(16);
    /// The node also speaks QUIC, at the UDP port with the same number, and is a meeting point there.
    pub const QUIC: Services = Services(32);

    /// The services with these bits. Unknown bits are kept.
    pub const fn from_bits(bits: u64) -> Services {
        Services(bits)
    }

    /// The bits as they are sent.
    pub const fn to_bits(self) -> u64 {
        self.0
    }

    /// The services in either of the two.
    pub const fn with(self, other: Services) -> Services {
        Services(self.0 | other.0)
    }

    /// Only the services of the node itself, without [`Services::BLOCKS_ONLY`], which concerns one connection.
    pub const fn of_node(self) -> Services {
        Services(self.0 & !Services::BLOCKS_ONLY.0)
    }

    /// Whether everything in `other` is offered.
    pub const fn contains(self, other: Services) -> bool {
        self.0 & other.0 == other.0
    }
}

/// Introduces a node to its peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// The sender's [`PROTOCOL_VERSION`].
    pub protocol: u32,
    /// What the sender offers.
    pub services: Services,
    /// The hash of the network's genesis block. Nodes of other networks disconnect.
    pub genesis: BlockHash,
    /// The sender's clock. No node adjusts its own by this. It is shown to people, who may notice a wrong clock.
    pub time: Timestamp,
    /// A random number, by which a node recognises a connection to itself.
    pub nonce: u64,
    /// Program and version, for people: printable ASCII, at most
    /// [`MAX_USER_AGENT_BYTES`](crate::limits::MAX_USER_AGENT_BYTES).
    #[serde(with = "encode::text")]
    pub user_agent: String,
    /// The port at which the sender accepts connections; 0 if it does not.
    pub listen_port: u16,
    /// The height of the sender's best valid block.
    pub height: Height,
    /// The work of the sender's best valid chain. It proves nothing, but helps to decide which peer to ask first.
    pub chain_work: Work,
}

impl Version {
    /// Whether `text` can be a [`Version::user_agent`], which programs print on terminals.
    pub(crate) fn is_user_agent(text: &str) -> bool {
        text.len() <= crate::limits::MAX_USER_AGENT_BYTES && text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
    }
}
