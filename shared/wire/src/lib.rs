//! The messages that Tallystick peers exchange, and the frames that carry them: bytes in, bytes out.
//!
//! **Forbids** sockets, files, threads and clocks (see `clippy.toml`). The owner of a connection pushes the bytes that
//! it read into a `PeerConnection`, and writes the bytes that come out. This crate also does not know what a
//! message leads to: `node/core/src/node` decides that.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`limits`] | how long each kind of message may be, and why |
//! | `wrong_port` | recognises HTTP on a connection between peers |
//! | [`inventory`] | [`InventoryItem`]: how blocks and transactions are announced and asked for |
//! | [`version`] | [`Version`], the first message on every connection |
//! | [`stand_in`] | the key in an address book for peers that only a proxy finds |
//! | [`groups`] | which addresses one owner gets easily, and which are valid only nearby |
//! | [`address`] | [`AddressRecord`]: where another node listens |
//! | [`onion`] | the same for Tor onion services |
//! | [`compact`] | [`CompactBlock`]: a block for peers that have most of its transactions; short ids |
//! | [`message`] | the table of all messages: [`Message`] and [`MessageKind`]; add a new one there |
//! | [`frame`] | magic, length, checksum: [`encode_frame`], [`FrameError`] |
//! | [`decoder`] | [`Decoder`]: from a stream of bytes to messages, each limit checked before anything is allocated |
//! | [`identity`] | who a peer is; its key needs the feature `noise` |
//! | [`peer_address`] | how people write a peer, and what a node dials: an IP address, a name, an onion service or an identity |
//! | `noise` | encryption between peers (feature `noise`) |
//! | `connection` | one end of a connection: handshake, encryption and messages together (feature `noise`) |

#![warn(missing_docs)]
#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod address;
pub mod compact;
#[cfg(feature = "noise")]
pub mod connection;
pub mod decoder;
pub mod frame;
pub mod groups;
pub mod identity;
pub mod inventory;
pub mod limits;
pub mod message;
#[cfg(feature = "noise")]
pub mod noise;
pub mod onion;
pub mod peer_address;
pub mod stand_in;
pub mod version;
mod wrong_port;

pub use address::AddressRecord;
pub use compact::{CompactBlock, Prefilled, ShortId, ShortIdKey};
pub use decoder::Decoder;
pub use frame::{FrameError, encode as encode_frame};
pub use inventory::InventoryItem;
pub use message::{Message, MessageKind};
pub use version::{Services, Version};
