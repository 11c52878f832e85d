//! What every Tallystick program agrees on: units, hashes, the encoding, transactions, blocks, proof of
//! work, keys, spending policies, addresses and networks.
//!
//! **Forbids** I/O, clocks and unseeded randomness (see `clippy.toml`): the result of every function depends on its arguments
//! alone.
//!
//! # Example
//!
//! Alice signs a payment to Bob. Her signature does not fit a payment of another amount.
//!
//! ```
//! use tally_primitives::keys::SecretKey;
//! use tally_primitives::params::Params;
//! use tally_primitives::spending::SpendingPolicy;
//! use tally_primitives::transaction::{Input, Output, Transaction};
//! use tally_primitives::units::Height;
//!
//! let alice = SecretKey::from_bytes(&[1; 32])?;
//! let bob = SecretKey::from_bytes(&[2; 32])?;
//! let genesis = Params::devnet().genesis_hash();
//!
//! let coin = Output { value: "50".parse()?, lock: SpendingPolicy::Key(alice.public_key()).hash() };
//! let coinbase = Transaction::coinbase(Height::new(1), b"", vec![coin]);
//!
//! let input = Input::unsigned(coinbase.outpoint(0), alice.public_key());
//! let output = Output { value: "49.9".parse()?, lock: SpendingPolicy::Key(bob.public_key()).hash() };
//! let mut payment = Transaction::new(vec![input], vec![output]);
//! payment.sign(&alice, &genesis, &[coin]);
//!
//! let signature = payment.inputs[0].witness.signatures[0];
//! assert!(alice.public_key().verify(&payment.sighash(&genesis, &[coin]), &signature));
//!
//! payment.outputs[0].value = "50".parse()?;
//! assert!(!alice.public_key().verify(&payment.sighash(&genesis, &[coin]), &signature));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`random`] | pseudorandom numbers from a seed |
//! | [`sync`] | locks a mutex after a panic too |
//! | [`parsing`] | helpers for text files and messages |
//! | [`units`] | [`units::Amount`], [`units::Height`], [`units::FeeRate`], [`units::Timestamp`] |
//! | [`encode`] | the one binary encoding, with limits |
//! | [`hash`] | block, transaction and lock hashes; SHA-256, SHA-256d, tagged hashes |
//! | [`merkle`] | Merkle root, mutation check, proofs |
//! | [`pow`] | compact targets, targets, work |
//! | [`keys`] | BIP 340 keys and signatures |
//! | [`arithmetic`] | for speed: many signatures verified together, and a hash of the UTXO set |
//! | [`spending`] | spending policies and witnesses |
//! | [`transaction`] | outpoints, inputs, outputs, transactions, coins; txid, wtxid, signing |
//! | [`block`] | the 80-byte header and the block; mining in a plain loop |
//! | [`filter`] | compact block filters (BIP 158): which locks a block may concern |
//! | [`filter_commitment`] | what a coinbase says about the filters below it |
//! | [`address`] | bech32m addresses |
//! | [`deployment`] | changes of the rules, and how a network decides about them |
//! | [`params`] | networks and network files |

#![warn(missing_docs)]
#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod address;
pub mod arithmetic;
pub mod block;
pub mod deployment;
pub mod encode;
pub mod filter;
pub mod filter_commitment;
pub mod hash;
pub mod keys;
pub mod merkle;
pub mod params;
pub mod parsing;
pub mod pow;
pub mod random;
pub mod spending;
pub mod sync;
pub mod transaction;
pub mod units;
