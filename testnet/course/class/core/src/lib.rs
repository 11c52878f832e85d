//! A class: people whose phones are nodes of a network. Each phone has one WebSocket to the lecturer's machine, which
//! forwards frames between phones and nodes as if there were cables between them. So every phone has several peers, and
//! news hop from phone to phone.
//!
//! **Forbids** sockets, clocks and the node: the owner brings connections and the time, and carries out what [`Class`]
//! says. What nodes say to each other is encrypted, and passes through here as bytes.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what |
//! |---|---|
//! | [`words`] | what a phone and the class say to each other, as JSON |
//! | [`frames`] | what travels through a cable, and how a relay packs the frames of many phones |
//! | [`class`] | [`Class`]: seats, cables, votes, and what the lecturer decides |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod class;
pub mod frames;
pub mod words;

pub use class::{Class, Command, Config, ConnectionId, End, Output};
