//! What runs in a phone that takes part in a class: a full node with its chain in memory, a wallet and a small miner.
//! It is compiled to a WebAssembly module for the browser, and tests run the same code as it is.
//!
//! **Forbids** sockets, clocks and storage: the page brings what came through its WebSocket, the time, and the blocks
//! that the browser kept.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what |
//! |---|---|
//! | [`view`] | what the page gets to draw |
//! | [`people`] | the names behind locks |
//! | [`wallet`] | twelve words, the coins that they open, and payments |
//! | [`miner`] | tries hashes, as many as the class allows |
//! | [`diary`] | what has happened to this phone |
//! | [`phone`] | [`Phone`], which drives the node |
//! | [`questions`] | what the page can ask, as bytes |
//! | `exports` | the functions that JavaScript calls; only in the module |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod diary;
#[cfg(target_arch = "wasm32")]
mod exports;
pub mod miner;
pub mod people;
pub mod phone;
pub mod questions;
pub mod view;
pub mod wallet;

pub use phone::{Out, Phone, Start};
