//! The host of a class: people's phones and computers join a network. [`tally_class_core`] chooses their peers, and
//! this crate has the connections. The phones' page is in the folder `page`.
//!
//! **Forbids** to import the control room, which imports this crate.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`queue`] | what waits for a connection |
//! | [`stranger`] | a peer that offers a fraudulent payment |
//! | [`bridge`] | drives the class, and connects it to the network's nodes |
//! | [`plan`] | the class of a testnet, and its port |
//! | [`join`] | the page that phones open |
//! | [`relay`] | `testnet relay`, for a Wi-Fi that isolates devices |
//! | [`link`] | the lecturer's connection to a relay |
//! | [`student`] | `testnet join`: a computer takes part with a real node |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod bridge;
mod join;
pub mod link;
mod plan;
mod queue;
pub mod relay;
mod stranger;
pub mod student;

pub use bridge::{ClassBridge, ClassPlan};
pub use join::routes;
