//! The wallet: keys, coins, payments. It trusts a node with what is in the chain, and with nothing else. Light mode
//! checks headers and filters itself, but needs one honest peer, and trusts the miners that the blocks with the most
//! work are valid.
//!
//! **Forbids** any knowledge of the node's inside: it speaks JSON-RPC (`tally-rpc`) or the peer protocol
//! (`tally-wire`), and imports no crate of the node. It does not know the program around it either: it neither asks nor
//! prints, and has no exit codes. Only few modules touch files or connections (`docs/style/code.rs` lists them).
//! Secrets are erased from memory when dropped, and are in no debugging text,
//! message or argument.
//!
//! # Map
//!
//! Keys, coin selection, signatures and the rules of the orders are in `tally-wallet-core`. Each module imports only from
//! those before it in this table.
//!
//! | module | what |
//! |---|---|
//! | [`files`] | the wallet file and those beside it, safe from crashes |
//! | [`events`] | what the library reports beside its results |
//! | [`sources`] | where news comes from: nodes that the owner trusts, or peers in light mode |
//! | [`payments`] | an open wallet, its chain data, and the state that a sync returns; fees and replacements |
//! | [`contracts`] | atomic swaps and payment channels |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod contracts;
pub mod events;
pub mod files;
pub mod payments;
pub mod sources;
