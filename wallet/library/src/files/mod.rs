//! The files of a wallet, which survive a crash at any moment, and what is in them. The points at which tests end the
//! program are here too, because they are the library's other door to the outside.
//!
//! `words`, `xpub` and `labels export` need only the wallet file, and none of the files beside it. If root runs a
//! command, the wallet's files keep their owner. A new file that root names, such as a state file, belongs to root.

pub mod address_list;
pub mod archive;
pub mod armour;
pub mod cache;
pub mod failpoint;
pub mod network;
pub mod replace;
pub mod state_file;
pub mod waiter;
pub mod wallet_file;
