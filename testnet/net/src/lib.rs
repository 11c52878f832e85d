//! A whole network on one machine: real `node` processes that mine real proof of work, and wallets with coins.
//!
//! **Forbids** shortcuts: it starts the programs that every user starts, talks to them over JSON-RPC only, and imports
//! no simulator, lab, class or page. It never touches a process or a file that it did not make: it records each process
//! that it starts, and only one `testnet up` at a time uses a directory.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`files`] | a network's directory: its paths, its lock, and how files are read and written; all errors |
//! | [`terminal`] | what commands print, lines that are redrawn in place, and Ctrl-C |
//! | [`web`] | addresses, certificates and tokens of servers |
//! | [`routers`] | a small internet in network namespaces, with hosts behind NAT |
//! | [`network`] | what a network consists of: its rules, people, wallets and settings |
//! | [`nodes`] | a node as a process: how it is started, called, asked and ended |
//! | [`cleanup`] | stops and deletes a network |
//! | [`owner`] | the thread that keeps a running network as it is desired |
//! | [`testnet`] | a running network as one value: its start, its controls and its jobs |
//! | [`attack`] | the 51 % attack on real processes |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod attack;
pub mod cleanup;
pub mod files;
pub mod network;
pub mod nodes;
pub mod owner;
pub mod routers;
pub mod terminal;
pub mod testnet;
pub mod web;
