//! The consensus rules of Tallystick: what makes a header, a transaction or a block valid.
//!
//! **What it is.** Pure functions: facts in, verdict out. Every rule of the catalogue has an ID ([`RuleId`]), one
//! `check_*` function whose documentation starts with that ID, one variant of [`RuleError`], and tests named after it
//! (`hdr_01_refuses_…`, `hdr_01_accepts_…`). `docs/style/catalogue.rs` proves that these sets, and the rule catalogue
//! of the book, are the same.
//!
//! **What it forbids.** State (see `docs/style/code.rs`), input and output, a clock, randomness (see `clippy.toml`),
//! floating point (the lint below). A rule that needs the time, the parent or the coins gets them as arguments. Its
//! caller (the chain, the mempool, a test) looks them up.
//!
//! **Example.** A miner may claim the subsidy and the fees, but not one notch more:
//!
//! ```
//! use tally_consensus::block::check_coinbase_value;
//! use tally_consensus::subsidy::subsidy;
//! use tally_primitives::hash::LockHash;
//! use tally_primitives::params::Params;
//! use tally_primitives::transaction::{Output, Transaction};
//! use tally_primitives::units::Height;
//!
//! let height = Height::new(1);
//! let subsidy = subsidy(&Params::mainnet(), height);
//! let fees = "0.1".parse()?;
//! let coinbase = |value| Transaction::coinbase(height, b"", vec![Output { value, lock: LockHash::ZERO }]);
//!
//! check_coinbase_value(&coinbase("50.1".parse()?), subsidy, fees)?;
//!
//! let error = check_coinbase_value(&coinbase("50.10000001".parse()?), subsidy, fees).unwrap_err();
//! assert_eq!(error.rule_id().code(), "BLK-06");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! **Map.** A file for each context a rule needs, lowest first:
//! - [`subsidy`]: how many new notches a block may create
//! - [`difficulty`]: ASERT, the target of the next block
//! - [`error`]: [`RuleError`] and [`RuleId`], the catalogue
//! - [`header`]: HDR-01 to HDR-07, with what the chain knows about the header's parent
//! - [`deployment`]: how a rule begins on a network that runs
//! - [`transaction`]: TX-01 to TX-04, a transaction in isolation
//! - [`block`]: BLK-01 to BLK-07, a block in isolation (and what its coinbase may claim and commit to)
//! - [`inputs`]: IN-01 to IN-07, a transaction with the coins it spends; double spends are refused here

#![warn(missing_docs)]
#![deny(clippy::float_arithmetic)]
#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod block;
pub mod deployment;
pub mod difficulty;
pub mod error;
pub mod header;
pub mod inputs;
pub mod subsidy;
pub mod transaction;

pub use error::{RuleError, RuleId};
