//! Nodes and testnets on this machine: finds them, checks their files, and starts a node as a child process.
//!
//! This crate **forbids** importing the node: it knows that program by its command line, its files and RPC. It also
//! forbids a node that outlives its owner (dropping a [`NodeProcess`](launch::NodeProcess) kills it), and an error that
//! nobody sees (a node that ends too early hands over its log).
//!
//! The modules, lowest first. Each imports only from those listed before it. So the check of a directory that somebody
//! else has made, in [`testnet`], cannot run a node.
//!
//! | module | what |
//! |---|---|
//! | [`network_files`] | the network files in one directory |
//! | [`node_settings`] | the keys of a node's configuration file, and its mistakes |
//! | [`own_node`] | finds the node that the user runs on this machine |
//! | [`testnet`] | finds the local testnet, checks its directory, and lists its people and running nodes |
//! | [`launch`] | starts a node as a child process, waits until it answers, and ends it |
//! | [`process_record`] | records the process of a testnet's node, before that node may run |
//! | [`node_files`] | the table of the files in a node's data directory |
//! | `cargo_layout` | where Cargo puts tests and examples |
//! | `ports` | free ports for other people's programs |
//! | `build` | for tests: builds the programs of the workspace (feature `testing`) |
//! | `relay` | for tests and benchmarks: `testnet relay` as a child process (feature `testing`) |
//! | `socks` | for tests: a proxy that records connections (feature `testing`) |

#![warn(missing_docs)]
#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

#[cfg(feature = "testing")]
pub mod build;
pub mod cargo_layout;
pub mod launch;
pub mod network_files;
pub mod node_files;
pub mod node_settings;
pub mod own_node;
pub mod ports;
pub mod process_record;
#[cfg(feature = "testing")]
pub mod relay;
#[cfg(feature = "testing")]
pub mod socks;
pub mod testnet;
