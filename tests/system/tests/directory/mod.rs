//! The testnet as a black box: whatever happens to its directory, it can be found, started and stopped.
//!
//! These tests know only the command line, the files that a user sees, and the list of processes.
//! `TALLY_PROGRAM=FILE` tests another build of `tally`.

mod agreement;
mod clocks;
mod examples;
mod finding;
mod forks;
mod outside_wallets;
mod repeat;
mod restore;
mod rewards;
mod sequences;
mod shell;
mod split_wallets;
mod stories;
mod supervision;
mod trust;
