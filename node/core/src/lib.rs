//! The node as one state machine: chain state, mempool, block templates and the peer protocol.
//!
//! **Forbids** tokio, sockets, files, the wall clock, unseeded randomness and the iteration order of hash maps (see
//! `Cargo.toml` and `clippy.toml`). Time comes in as an argument that only moves forward, randomness as a seed, data
//! through [`chain::store::ChainStore`]; what is to be stored leaves as [`chain::store::ChangeSet`]s. So the daemon and
//! the simulator run the identical code, and a run can be repeated from its seed.
//!
//! # Example
//!
//! The smallest driver gives the node a block and the time, and stores what the node commits.
//!
//! ```
//! use std::sync::Arc;
//!
//! use tally_node_core::chain::store::memory::MemoryStore;
//! use tally_node_core::node::{Node, NodeConfig, Output};
//! use tally_primitives::hash::LockHash;
//! use tally_primitives::params::Params;
//! use tally_primitives::units::Timestamp;
//!
//! let params = Arc::new(Params::devnet());
//! let now = Timestamp::from_seconds(params.genesis_time + 60);
//! let store = MemoryStore::new();
//! let seed = 7;
//! let mut node = Node::new(NodeConfig::default(), params, Box::new(store.clone()), seed, now)?;
//!
//! let mut block = node.template(now).block(LockHash::ZERO, b"");
//! block.mine()?;
//! node.stage_block(now, Arc::new(block.clone()))?;
//!
//! loop {
//!     match node.poll_output() {
//!         Some(Output::Commit(changes)) => store.apply(*changes)?,
//!         // A real driver also sends messages and opens connections.
//!         Some(_) => {}
//!         None if node.chain().activation_pending() => node.tick(now),
//!         None => break,
//!     }
//! }
//! assert_eq!(node.chain().tip().hash, block.hash());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Map
//!
//! The rooms, lowest first. A module imports only from its own room and from those above it in this list. Begin with
//! [`node`], which shows how everything fits together.
//!
//! | room | what |
//! |---|---|
//! | [`validator`] | all of validation on one page: the reference for `chain` |
//! | [`input`] | what every room needs: time, memories of limited size, records of an earlier run |
//! | [`chain`] | headers and blocks in, the active chain and its coins out |
//! | [`mempool`] | transactions that wait for a block |
//! | [`mining`] | the block to mine next |
//! | [`node`] | [`node::Node`], which the driver calls, and everything about its peers |
//! | [`stratum`] | miners that connect to the node |
//! | `testing` | trivial blocks, keys and payments for tests (feature `testing`) |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod chain;
pub mod input;
pub mod mempool;
pub mod mining;
pub mod node;
pub mod stratum;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod validator;
