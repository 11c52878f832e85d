//! The program `testnet`: its arguments, and what it prints. [`tally_net`] runs the network, [`tally_control_room`] its control
//! room, [`tally_class`] a class, and [`tally_labs`] the labs.
//!
//! **Forbids** to import the daemon, the wallet or the miner.
//!
//! | module | what it holds |
//! |---|---|
//! | [`commands`] | the command line, with a file for each subcommand |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod commands;
