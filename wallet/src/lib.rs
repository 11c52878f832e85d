//! The wallet: keys, coins, payments. It trusts a node with what is in the chain, and with nothing else. Light mode
//! checks headers and filters itself, but needs one honest peer, and trusts the miners that the blocks with the most
//! work are valid.
//!
//! **Forbids** any knowledge of the node's inside: it speaks JSON-RPC (`tally-rpc`) or the peer protocol
//! (`tally-wire`), and imports no crate of the node. The library does not know the program around it: command line,
//! questions, hints and exit codes are in [`program`] alone, and only few modules touch files or connections
//! (`docs/style/code.rs` lists them). Secrets are erased from memory when dropped, and are in no debugging text,
//! message or argument.
//!
//! # Map
//!
//! The first four modules are in the crate `tally-wallet-core`, which phones run too. Each module imports only from
//! those before it in this table.
//!
//! | module | what |
//! |---|---|
//! | [`keys`] | from the recovery phrase to keys and addresses; signed messages |
//! | [`policies`] | who may spend coins, in words, and the witness that proves it |
//! | [`orders`] | what the owner wants to pay, and why it is never paid twice |
//! | [`ledger`] | what the wallet knows: coins, history, labels, and what its owner decided |
//! | [`files`] | the wallet file and those beside it, safe from crashes |
//! | [`events`] | what the library reports beside its results; only [`program`] prints |
//! | [`sources`] | where news comes from: nodes that the owner trusts, or peers in light mode |
//! | [`payments`] | an open wallet, its chain data, and the state that a sync returns; fees and replacements |
//! | [`contracts`] | atomic swaps and payment channels |
//! | [`program`] | the command line; each command has a file in `program/commands` |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod contracts;
pub mod events;
pub mod files;
pub mod payments;
pub mod program;
pub mod sources;

pub use tally_wallet_core::{keys, ledger, orders, policies};
