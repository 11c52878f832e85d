//! The control room: a server for the page that shows a running network, and for the controls that the page and the
//! subcommands send. The page itself and the state behind it are in [`tally_ui`].
//!
//! **Forbids** to simulate: everything that it shows comes from real nodes.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`access`] | the room's address and token, and its client |
//! | [`visitors`] | tokens for people who only look |
//! | [`journal`] | payments and reorgs as lines for the terminal |
//! | [`hub`] | the state of the page, shared between threads |
//! | [`observe`] | feeds that state from the nodes |
//! | [`money`] | feeds it with the people's coins |
//! | [`attack`] | the attack that the room starts, and what an attack reports |
//! | [`rush_hour`] | small blocks, and a crowd that keeps paying |
//! | [`bump`] | raises the fee of a waiting payment |
//! | [`class`] | the phones of a class: all that the control room knows of the course |
//! | [`controls`] | carries out each control |
//! | [`scene`] | undoes what a scene of the page has changed |
//! | [`queue`] | lets controls wait for their turn |
//! | [`explorers`] | the nodes' explorers below the room's address |
//! | [`server`] | the HTTP routes |
//! | [`room`] | [`ControlRoom`], which `testnet up` opens |
//! | [`listen`] | the room's address and certificate, if the user names none |
//! | [`remote`] | `testnet watch`: the page for nodes that run elsewhere |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod access;
mod attack;
mod bump;
mod class;
mod controls;
mod explorers;
mod hub;
mod journal;
mod listen;
mod money;
mod observe;
mod queue;
pub mod remote;
mod room;
mod rush_hour;
mod scene;
mod server;
pub mod visitors;

pub use explorers::nodes_with_page;
pub use room::{ControlRoom, Opening};
