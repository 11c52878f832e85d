//! One UDP port with QUIC on it: connections to peers, and the talks with which [`tally_meet`] finds the way to them.
//!
//! The node and the wallet both use it. This crate **forbids** knowing what peers say: it returns streams whose other end
//! has proved its identity. It also decides nothing about meetings.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | `port` | the socket, which QUIC and knocks share |
//! | `session` | one connection: its limits, its streams, and the proof of both identities |
//! | `finding` | the task that drives the finder |
//! | `endpoint` | [`Quic`]: calls and accepts peers |

#![warn(missing_docs)]

mod endpoint;
mod finding;
mod port;
mod session;

pub use endpoint::{Quic, QuicConfig};
pub use port::bind;
pub use session::{PeerStreams, QuicError};
