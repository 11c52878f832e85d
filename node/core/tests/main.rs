//! Tests of the chain, the mempool and the peer protocol, without I/O.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod bench;
mod chain;
mod peer_protocol;
mod pool;
