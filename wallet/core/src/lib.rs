//! The wallet's keys, coins and orders: from the recovery phrase to keys, and from coins to a signed transaction. The
//! wallet's program runs it, and so does a phone in a browser.
//!
//! **Forbids** files, connections and the terminal. The caller brings coins and stores what must last. The crate asks
//! the system only for the randomness of a new recovery phrase, and for the date (`UnixTime::now`). Secrets are erased
//! from memory when dropped, and are in no debugging text, message or argument.
//!
//! # Example
//!
//! From a new recovery phrase to a signed transaction that spends one coin:
//!
//! ```
//! use tally_primitives::hash::{LockHash, Txid};
//! use tally_primitives::params::Params;
//! use tally_primitives::transaction::OutPoint;
//! use tally_primitives::units::{FeeRate, Height};
//! use tally_wallet_core::keys::{Account, CoinType, KeyPath, Keychain, Words};
//! use tally_wallet_core::ledger::OwnedCoin;
//! use tally_wallet_core::plan::{FeeLimit, Request, plan};
//!
//! let account = Account::derive(&Words::generate(12)?.seed(""), CoinType::TESTNETS)?;
//!
//! // A real wallet learns its coins from a node.
//! let path = KeyPath { keychain: Keychain::Receive, index: 0 };
//! let coin = OwnedCoin {
//!     outpoint: OutPoint { txid: Txid::from_bytes([1; 32]), index: 0 },
//!     value: "10".parse()?,
//!     lock: account.policy(path)?.hash(),
//!     path,
//!     height: Some(Height::new(1)),
//!     coinbase: false,
//!     spent_by: None,
//! };
//!
//! let bob = LockHash::from_bytes([2; 32]);
//! let rate = FeeRate::from_notches_per_byte(2);
//! let payment = plan(&Request::all_to(bob, rate, FeeLimit::UpTo("0.01".parse()?)), &[coin])?;
//! let transaction = payment.sign(&account, &Params::devnet().genesis_hash())?;
//!
//! assert_eq!(payment.fee, rate.fee_for(transaction.encoded_size()));
//! assert_eq!(transaction.outputs[0].value.checked_add(payment.fee), Some("10".parse()?));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Map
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
