//! The language between a node and wallets, miners and people: JSON-RPC 2.0 with the method names, field names and
//! error codes of Bitcoin Core, the chain's events, and a blocking client.
//!
//! Amounts are integers of notches, and fee rates are integers of notches per 1,000 bytes, here and everywhere in
//! `--json`. Core has decimal numbers of coins instead, which many programs round.
//!
//! This crate **forbids** knowledge of a node's insides. It defines the shape of requests and results, and has no
//! server, no chain state and no threads. Only the `client` feature (on by default) opens sockets and reads a file (the
//! cookie), [`node_file`] reads the file in which a node says where it answers, and [`token`] reads the key of tokens.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`fields`] | how targets are written in JSON |
//! | [`error`] | [`RpcError`](error::RpcError) and Core's codes |
//! | [`methods`] | the table of every method: name, parameters, one line of help |
//! | [`jsonrpc`] | requests, responses, batches; versions 1.0, 1.1 and 2.0 |
//! | [`arguments`] | a request's parameters, by position or by name, as typed values |
//! | [`auth`] | the cookie, and the header of HTTP Basic |
//! | [`rights`] | which methods a user or a token may call |
//! | [`node_file`] | `node.json`: the addresses of a running node |
//! | [`node_log`] | the lines of a node's log that a local testnet reads |
//! | [`token`] | tokens that expire, and the key for them |
//! | [`rules`] | which rules a transaction or a block obeys, and why it is refused |
//! | [`transaction`] | results about transactions |
//! | `query` | reads what people type or paste into a search |
//! | [`chain`] | results about blocks and the coin set |
//! | [`mempool`] | results about waiting transactions |
//! | [`outbid`] | why a transaction is not in the next block |
//! | [`mining`] | results about mining, and the block template |
//! | [`stratum`] | results about the Stratum server |
//! | [`network`] | results about peers |
//! | [`address`] | results about addresses, which wallets ask for |
//! | [`events`] | chain events, and how to subscribe to them |
//! | `cookie_scope` | which servers get a node's cookie (feature `client`) |
//! | `url` | the URL of a node, as people write it (feature `client`) |
//! | `client` | the blocking client (feature `client`) |
//! | `testing` | blocks that tests mine themselves (feature `testing`) |

#![warn(missing_docs)]

pub mod address;
pub mod arguments;
pub mod auth;
pub mod chain;
#[cfg(feature = "client")]
pub mod client;
#[cfg(feature = "client")]
pub mod cookie_scope;
pub mod error;
pub mod events;
pub mod fields;
pub mod jsonrpc;
pub mod mempool;
pub mod methods;
pub mod mining;
pub mod network;
pub mod node_file;
pub mod node_log;
pub mod outbid;
pub mod query;
pub mod rights;
pub mod rules;
pub mod stratum;
#[cfg(feature = "testing")]
pub mod testing;
pub mod token;
pub mod transaction;
#[cfg(feature = "client")]
pub mod url;

#[cfg(test)]
mod tests;
