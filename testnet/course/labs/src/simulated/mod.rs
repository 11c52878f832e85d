//! The labs that need no real nodes. A web page asks the [`live`] ones, which measure a little at a time.
//!
//! | lab | question |
//! |---|---|
//! | [`gossip`] | what it costs to spread a payment |
//! | [`latency`] | how many blocks are lost because news travels slowly |
//! | [`partition`] | what is lost when a split network reconnects |
//! | [`eclipse`] | how likely an attacker controls all outbound peers of a node |
//! | [`churn`] | how well a node keeps up that is often offline |
//! | [`mod@line`] | when a new block waits on its way to a peer |
//! | [`routers`] | which nodes at home can call each other |
//! | [`lookup`] | how many hops it takes to find an identity, and what it costs to surround one |
//! | [`pow`] | how many hashes a block costs, and why no block is ever due |
//! | [`intervals`] | how far apart blocks are, and how long confirmations take |
//! | [`retarget`] | how the difficulty follows the hash rate, with two rules |
//! | [`spv`] | how much a light client downloads, and which lies it detects |
//! | [`fees`] | which transactions get into a block, and at what price |
//! | [`double_spend`] | how often an attacker who mines in private undoes a payment |
//! | [`selfish`] | what a miner earns by withholding blocks, and the best way to do it |
//! | [`upgrade`] | how long new rules take, and what a hard fork does |
//! | [`cap`] | what clients can read and write during a partition, and what holds afterwards |
//! | [`votes`], [`streamlet`] | what the same partition does to a network that votes instead of mining |
//! | [`encodings`] | how many encodings a payment has in Protobuf, CBOR, JSON and here |
//! | [`bitflip`] | which flipped bits a checksum detects |
//! | [`utxo`], [`accounts`], [`ledgers`] | the same payments with coins and with accounts |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod accounts;
pub mod bitflip;
pub mod cap;
pub mod churn;
pub mod double_spend;
pub mod eclipse;
#[cfg(not(target_arch = "wasm32"))]
pub mod encodings;
pub mod fees;
pub mod gossip;
pub mod intervals;
pub mod latency;
pub mod ledgers;
pub mod line;
pub mod live;
pub mod lookup;
pub mod partition;
pub mod pow;
pub mod retarget;
pub mod routers;
pub mod selfish;
pub mod spv;
pub mod streamlet;
pub mod upgrade;
pub mod utxo;
pub mod votes;
