//! A wallet in use misses no deadline. Its file keeps each open contract, so any command can do what is urgent, also
//! without the state file.
//!
//! | urgent | never |
//! |---|---|
//! | a claim whose secret is public, or whose transaction is in the state file | the claim that reveals a secret |
//! | the refund of a swap, because the partner could otherwise take both payments | the refund of a channel |
//! | the closing of a channel whose time lock is about to end | a payment into a contract |
//!
//! `kept.rs` has what the wallet file keeps. `channel.rs` closes channels, and `swap.rs` claims and refunds. The program
//! calls both before each command, because only it can find the second wallet of a swap.

mod channel;
mod kept;
mod swap;

pub use kept::KeptSwap;
pub use swap::{SwapCheck, Taken};
