//! Labs: a question about networks, a theory that answers it, and an experiment that tests the theory.
//!
//! A simulation alone proves little, since a wrong model gives wrong figures with many digits. So every lab has a
//! formula, most of them published ones, and fails if the experiment contradicts it. Each lab's file reads in the same
//! order: the question and the formula at the top, what can be set, the experiment, and the row that compares both.
//!
//! An experiment is a function of its seed. It does not matter on how many cores the runs are spread.
//!
//! A new lab is a file in `simulated` that implements [`lab::Lab`], a subcommand in `commands/mod.rs`, and a line in
//! `commands/all.rs`. Its arguments are in this crate too, so that a new lab touches one folder. The playground
//! compiles the crate without them.
//!
//! **Forbids** clocks, threads and files outside of `commands` and `worksheet`, so the playground can run the other
//! modules.
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`statistics`] | measured figures with their confidence intervals |
//! | [`lab`] | what every lab has |
//! | [`simulated`] | a file for each lab that needs no real nodes |
//! | [`commands`] | `testnet lab` and `testnet timings`: arguments, tables, plots, and the labs with real nodes |
//! | [`worksheet`] | `testnet worksheet` |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

#[cfg(not(target_arch = "wasm32"))]
pub mod commands;
pub mod lab;
pub mod simulated;
pub mod statistics;
#[cfg(not(target_arch = "wasm32"))]
pub mod worksheet;
