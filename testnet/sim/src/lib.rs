//! The simulator: the real node core on virtual time. A world has several [`tally_node_core::node::Node`]s, a network
//! between them, everything that can go wrong, and checkers that know nothing of the code they check.
//!
//! A real network hides its bugs. Most need an unlucky order of events, which comes once in a thousand runs and never
//! again when somebody looks. Here the order comes from a seed: thousands of orders are tried in minutes, and the seed
//! of a bad one repeats it exactly, with a trace of every message.
//!
//! **Forbids** threads of its own, the wall clock and every order that differs from run to run (see `clippy.toml`). A
//! world is a function of its seed: the same seed gives the same events, to the byte ([`events::EventLog`]), on every
//! machine. So nothing that decides what happens may use `sin`, `exp`, `ln` or `powf`, whose last digits differ between
//! machines. Formulas that are only printed or compared with a measurement may.
//!
//! The module `play` is here and not in the course, because it needs the private parts of a world. The playground, the
//! worksheets and `tally testnet lab replay` all use it.
//!
//! # Map
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`events`] | virtual time, the queue of events, and the hash over all of them |
//! | [`network`] | which host calls which, how long messages travel, and where they are dropped |
//! | [`world`] | [`world::World`]: hosts with real nodes, the loop over events, faults, and checkers |
//! | [`scenario`] | a network and all that happens to it, from a seed; thousands of them |
//! | [`play`] | a world that somebody plays with, and links that repeat it |
//! | [`globe`] | a world of six regions with thousands of nodes |
//!
//! # One world
//!
//! ```
//! use tally_sim::scenario::Scenario;
//! let report = Scenario::random(7).run();
//! assert_eq!(report.violations, Vec::<String>::new(), "repeat with seed {}", report.seed);
//! assert_eq!(report.log_hash, Scenario::random(7).run().log_hash);
//! ```

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod events;
pub mod globe;
pub mod network;
pub mod play;
pub mod scenario;
pub mod world;

/// Keys, payments and chains for experiments.
pub use tally_node_core::testing;
