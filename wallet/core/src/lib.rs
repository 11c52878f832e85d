//! The part of the wallet that only computes: from backup words to keys, from coins to a signed payment. The wallet's program runs it, and so does a phone
//! in a browser.
//!
//! **Forbids** files, connections and the terminal. The caller brings coins and stores what must last. Secrets are erased from memory when dropped, and are in
//! no debugging text, message or argument.
//!
//! The rooms, lowest first. Each imports only from those before it.
//!
//! | room | what |
//! |---|---|
//! | [`keys`] | from backup words to keys and addresses; signed messages |
//! | [`policies`] | who may spend coins, in words, and the witness that proves it |
//! | [`label`] | short texts that the owner gives to things |
//! | [`orders`] | what the owner wants to pay, and why it is never paid twice |
//! | [`ledger`] | what the wallet knows: coins, history, labels, and what its owner decided |
//! | [`selection`] | which coins pay |
//! | [`plan`] | the payment: amounts, fee, change, signatures |

pub mod keys;
pub mod label;
pub mod ledger;
pub mod orders;
pub mod plan;
pub mod policies;
pub mod selection;
