//! Reading from the store. Blocks and coins are visible as soon as they are appended, because their readers look into the
//! write buffer before the index. A query reads only the index, so it waits for a flush first.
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
pub(crate) mod recent;
pub mod scan;
