//! A whole network on one machine: real `node` processes that mine real proof of work, and two wallets with coins.
//!
//! This crate **forbids** shortcuts: it starts the programs that every user starts, talks to them over JSON-RPC only, and imports nothing of the
//! daemon, the wallet or the miner. Only `testnet lab` and `testnet worksheet` simulate nodes. It also forbids itself to touch a process or a file that it did
//! not make: it recognises processes by the data directory on their command line, and only one `testnet up` at a time uses a directory.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`files`] | a network's directory: its paths, its lock, and how files are read and written; all errors |
//! | [`terminal`] | what commands print, lines that are redrawn in place, and Ctrl-C |
//! | [`routers`] | a small internet in network namespaces, with homes behind routers |
//! | [`network`] | what a network consists of: its rules, people, wallets and settings |
//! | [`nodes`] | starts nodes, looks after them, and links them |
//! | [`attack`] | the 51 % attack on real processes |
//! | [`control`] | the control room: the page that shows the whole network, the controls, and the phones of a class |
//! | [`labs`] | runs the labs of the simulator and those with real nodes, and times this machine |
//! | [`commands`] | the command line, with a file for each subcommand |

mod attack;
pub mod commands;
pub mod control;
pub mod files;
mod labs;
pub mod network;
pub mod nodes;
pub mod routers;
mod terminal;
