//! What people read: durations, names, the flow of coins, the fields of bytes, and what has become of a transaction.
//! The explorer, the terminal and the pages take their words from here, so that they agree.
//!
//! **Forbids** I/O, clocks and unseeded randomness (see `clippy.toml`), and every crate of ours but `tally-primitives`.
//! No consensus rule depends on this crate.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`date`] | seconds since 1970 as a date |
//! | [`human`] | hash rates, durations and shortened ids, as people read and type them |
//! | [`clocks`] | the machine's clock, a node's date and block time; ages |
//! | [`fields`] | shows an encoded value field by field, up to the byte where it is wrong |
//! | [`miner_name`] | the name that a miner leaves in its block |
//! | [`names`] | names that somebody has given to addresses |
//! | [`payment_request`] | payment links |
//! | [`twins`] | networks that are taken for each other |
//! | [`flow`] | what a picture of a transaction says: which output is change, which coins are drawn |
//! | [`drawing`] | coins, bars and branches on a terminal |
//! | [`owners`] | the names of payers and recipients, where they are known |
//! | [`conflict`] | whether a transaction was replaced, cancelled or double-spent |
//! | [`status`] | how a branch compares with the active chain, and what has become of a transaction |
//! | [`fate`] | what a search finds, and the picture of a transaction with its coins |
//! | [`forks`] | both sides of a fork, and what has become of its payments |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod clocks;
pub mod conflict;
pub mod date;
pub mod drawing;
pub mod fate;
pub mod fields;
pub mod flow;
pub mod forks;
pub mod human;
pub mod miner_name;
pub mod names;
pub mod owners;
pub mod payment_request;
pub mod status;
pub mod twins;
