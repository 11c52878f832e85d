//! The program `node`: it runs the node core with sockets, [its store](tally_node_store), JSON-RPC and a command line.
//!
//! The core makes the decisions, and this crate carries them out. So it **forbids** itself all decisions about
//! consensus, relay or peers. It gives time and randomness to the core, and sends and stores what the core wants. Of
//! all programs, only `tally` imports this crate, to run [`commands::main`].
//!
//! The rooms, lowest first. A module imports only from those below it, which are earlier in this table:
//!
//! | room | what |
//! |---|---|
//! | [`machine`] | what the other rooms need of the machine: small files, the clock, tasks, open files, errors of commands |
//! | [`network`] | encrypted connections to peers, and nodes on the LAN |
//! | [`driver`] | the thread that owns the node's state machine, and the handle for all other threads |
//! | [`mining`] | the node's own miner, and the Stratum server for others |
//! | [`rpc`] | JSON-RPC over HTTP and WebSocket, with one file for each area of methods |
//! | [`web`] | the explorer with its pages, `/metrics` and `/health` |
//! | [`commands`] | the command line with its subcommands, and the configuration |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod commands;
pub mod driver;
pub mod machine;
pub mod mining;
pub mod network;
pub mod rpc;
pub mod web;
