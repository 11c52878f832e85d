//! What all our HTTP servers have in common: the frame of their pages, which requests they answer, and their limits.
//!
//! This crate **forbids** what would make a page unsafe: scripts, styles and pictures from other servers (one content
//! security policy for all answers), text that is not escaped (`PreEscaped` is a lint error here), and requests from
//! the pages of other sites. It opens no listener, but serves on the caller's, and it knows nothing about nodes.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`page`] | the frame of every page, and its stylesheet |
//! | `live` | the script that keeps a page of the explorer up to date |
//! | [`site`] | the address that a visitor used, whatever proxies are in front |
//! | [`security`] | which requests are answered, and the headers of every answer |
//! | [`door`] | pages that only open for visitors with a token |
//! | [`pieces`] | a long answer in pieces, with a limit on what clients have not read |
//! | [`accepting`] | accepts connections, also while file descriptors are short |
//! | `places` | which connection is closed when there are too many |
//! | [`listener`] | a listener with a limit on connections |
//! | [`server`] | serves a router, with limits on silent and slow clients |

#![warn(missing_docs)]
#![warn(clippy::disallowed_types, reason = "see the clippy.toml of this crate")]

pub mod accepting;
pub mod door;
pub mod listener;
pub mod live;
pub mod page;
pub mod pieces;
mod places;
pub mod security;
pub mod server;
pub mod site;
