//! The wallet: keys, coins, payments. It trusts a node with what is in the chain, and with nothing else. Light mode
//! checks headers and filters itself, but needs one honest peer, and trusts the miners that the blocks with the most
//! work are valid.
//!
//! **Forbids** any knowledge of the node's inside: it speaks JSON-RPC (`tally-rpc`) or the peer protocol
//! (`tally-wire`), and imports no crate of the node. It does not know the program around it either: it neither asks nor
//! prints, and has no exit codes. Only few modules touch files or connections (`docs/style/code.rs` lists them). Secrets
//! are erased from memory when dropped, and are in no debugging text, message or argument.
//!
//! This library may change in every version.
//!
//! # Example
//!
//! A payment. [`spending`] explains the steps.
//!
//! ```
//! # use tally_primitives::address::Address;
//! # use tally_primitives::hash::Txid;
//! # use tally_primitives::units::Amount;
//! # use tally_wallet_library::payments::{OnlineWallet, Result, SyncOptions};
//! # use tally_wallet_library::sources::Scope;
//! # use tally_wallet_library::spending::{Consent, FoundOrder, Instruction, LockedWallet};
//! fn pay(online: OnlineWallet, bob: Address, amount: Amount) -> Result<Txid> {
//!     let consent = Consent { is_given: true, is_dry_run: false };
//!     let mut wallet = LockedWallet::lock_and_sync(online, consent, SyncOptions::new(Scope::Coins))?;
//!     let instruction = Instruction::to(bob, amount);
//!
//!     let order = match wallet.find_order(&instruction)? {
//!         FoundOrder::ToPay(order) => order,
//!         FoundOrder::AlreadySent(receipt) => return Ok(receipt.txid),
//!         FoundOrder::Question(_) => unreachable!("the owner has agreed beforehand"),
//!     };
//!     let plan = wallet.plan(instruction, order)?;
//!     let signed = wallet.sign(plan)?;
//!     let approved = wallet.approve(signed)?;
//!     let stored = wallet.store(approved)?;
//!     let sent = wallet.broadcast(stored)?;
//!
//!     sent.unanswered.map_or(Ok(sent.signed.transaction.txid()), Err)
//! }
//! ```
//!
//! The caller may crash before it has saved the txid. So a second call returns the same payment, until the caller says
//! that it has the result, with [`note_reported`](payments::LockedState::note_reported).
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
//! | [`payments`] | an open wallet, its chain data, and the state that a sync returns |
//! | [`spending`] | the steps of a payment, with its coins and its fee; fee bumps, sweeps and merges |
//! | [`contracts`] | atomic swaps and payment channels |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

pub mod contracts;
pub mod events;
pub mod files;
pub mod payments;
pub mod sources;
pub mod spending;
