//! Finds a node by its identity, and opens a way to it through the routers of both sides.
//!
//! A home router lets a packet in only if it answers one that went out. So a node at home cannot be called. But it can
//! keep a connection to a public node, its *meeting point*, and wait there. A caller asks the meeting point for it. Both
//! learn how the meeting point sees the other, and *knock* there at the same time. Each router takes the other side's knock
//! for an answer, and lets it in. This is *hole punching*.
//!
//! How does the caller know the meeting point? A node waits at its own public peers, and at the public nodes whose
//! identities are closest to its own. A Kademlia look-up finds the latter from anywhere.
//!
//! A node is *public* only after a packet has reached it that it did not open the way for. Having no NAT is not enough:
//! with IPv6, most homes have none, but they have a firewall.
//!
//! This crate **forbids** sockets, clocks, and any knowledge of the node's peers and address book. An attacker can buy the
//! places around an identity, so nothing that is found here may decide which peers a node chooses.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`limits`] | what a stranger can make a node keep or send |
//! | [`table`] | the distance between identities, and the public nodes that a node knows |
//! | [`lookup`] | which of them to ask next |
//! | [`message`] | what nodes tell each other, and the knock |
//! | [`output`] | what the owner of the socket must do |
//! | `knocks` | the first packets to an address |
//! | `talks` | the open connections |
//! | `anchors` | the public nodes that the owner has named |
//! | `meeting_point` | introduces two nodes to each other |
//! | `search` | the way to one identity: look up, ask for a meeting, knock |
//! | [`finder`] | [`Finder`], the state machine around all this |

#![warn(missing_docs)]
#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

mod anchors;
pub mod finder;
mod knocks;
pub mod limits;
pub mod lookup;
mod meeting_point;
pub mod message;
pub mod output;
mod search;
pub mod table;
mod talks;

pub use finder::{Finder, FinderConfig};
