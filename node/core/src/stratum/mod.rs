//! The node as a Stratum server: miners connect, get work, and hand in what they find.
//!
//! A [`Session`] is one connection, without sockets or a clock; a [`Gate`] decides who may connect. The messages are in
//! `shared/stratum`. A block pays the address that its miner gave as user name. The node is not a pool: shares only
//! show how fast each miner works.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! | module | what |
//! |---|---|
//! | `constants` | every limit, with its reason |
//! | `error` | why a request is refused, and why a connection ends |
//! | [`job`] | the work that a miner gets, and the check of its shares |
//! | `gate` | which miners may connect |
//! | [`session`] | one connection: its requests, its jobs and its difficulty |

mod constants;
mod error;
mod gate;
pub mod job;
pub mod session;

/// The limits that a driver must know, and the [`Gate`], which enforces those on the number of connections.
pub mod limits {
    pub use crate::stratum::constants::*;
    pub use crate::stratum::gate::{Gate, TurnedAway};
}

pub use crate::stratum::gate::Gate;
pub use crate::stratum::job::{NoWork, Work};
pub use crate::stratum::session::{Output, Session, Settings};
