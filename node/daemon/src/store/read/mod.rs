//! Reading from the store. A reader sees a change as soon as it is appended, because it looks into the write buffer
//! before the index. Only queries wait for a flush.
//!
//! | module | what |
//! |---|---|
//! | `recent` | the last few blocks, decoded |
//! | `blocks` | blocks and undo data by their hash, and which blocks the store has |
//! | `coins` | coins by their outpoint |
//! | [`query`] | transactions and addresses, for RPC and the explorer |
//! | [`holdings`] | the balance and the newest coins of an address |
//! | [`scan`] | ids of which only some digits are known |

mod blocks;
mod coins;
pub mod holdings;
pub mod query;
pub(super) mod recent;
pub mod scan;
