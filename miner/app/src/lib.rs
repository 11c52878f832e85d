//! The miner. It gets work from a node or a pool, hashes it on all cores, hands in what it finds, and reports its
//! progress.
//!
//! This crate **forbids** itself a chain and consensus rules, which are the node's job, and files: all its settings are on the
//! command line. It never imports the node.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`error`] | errors and exit codes |
//! | [`source`] | what all sources of work have in common, and their events |
//! | [`getblocktemplate`] | work from nodes over JSON-RPC |
//! | [`stratum`] | work from pools over Stratum |
//! | [`report`] | the output for people and programs, and how lucky the miner is |
//! | [`session`] | the loop: get work, search, submit |
//! | [`program`] | the command line, its commands, and the exit code |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod error;
pub mod getblocktemplate;
pub mod program;
pub mod report;
pub mod session;
pub mod source;
pub mod stratum;
