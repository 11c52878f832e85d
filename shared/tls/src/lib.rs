//! TLS for RPC and web pages: certificates of servers and users, and whom to trust.
//!
//! A server shows a certificate from files, or one that it made itself. Clients accept it if somebody vouches for it: an
//! authority, the file of known servers, a token, or the user, who is asked as by SSH. Users can show a certificate, too,
//! in place of a password. A server knows them by their [`Fingerprint`](tally_primitives::hash::Fingerprint) alone, so
//! they need no authority.
//!
//! This crate **forbids** sockets: it makes the settings of both ends, and others own the connections. No other crate
//! decides which certificate is good.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`certificate`] | makes and reads certificates with their keys |
//! | [`server`] | the certificate that a server shows, read again when its files change |
//! | [`quic`] | the settings between peers, where certificates prove nothing |
//! | `known` | the file in which clients remember servers (feature `client`) |
//! | `first_contact` | what a client does about an unknown server (feature `client`) |
//! | `client` | how a client checks a server (feature `client`) |

#![warn(missing_docs)]

pub mod certificate;
#[cfg(feature = "client")]
pub mod client;
#[cfg(feature = "client")]
pub mod first_contact;
#[cfg(feature = "client")]
pub mod known;
pub mod quic;
pub mod server;
