//! Wallets against real nodes that find blocks on demand: the first session, swaps, channels, and payments of several signers.

mod alone;
mod bumped;
mod cancelling;
mod channel;
mod correcting;
mod crowd;
mod deadlines;
mod drafts;
mod expiring;
mod fees;
mod late;
mod library;
mod losses;
mod merging;
mod moved;
mod partial;
mod remaking;
mod replacing;
pub mod resending;
mod session;
mod support;
mod swap;
pub mod terminal;
mod traps;
mod twins;
mod urgent;
mod warnings;
