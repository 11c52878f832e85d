//! An open wallet, and what it does. Four types own its state:
//!
//! - [`Wallet`] owns the wallet file and the keys. It gives out addresses and signs, and needs no sync for that.
//! - `ChainData`, a field of the wallet, owns what one sync remembers about the chain for the next: the ledger, its
//!   cache on disk, and the highest tip seen.
//! - [`SyncedState`] is what a sync returns: the coins, the orders, and where their transactions are.
//! - [`LockedState`] is that together with the wallet's lock. Only this type stores an order or broadcasts an attempt.
//!
//! An [`OnlineWallet`] is a wallet together with the nodes that it asks.
//!
//! Each module imports only from those before it in this table.
//!
//! | modules | what |
//! |---|---|
//! | [`partial`], [`dates`] | partially signed transactions; the dates of blocks |
//! | `lists`, `withheld`, `error` | lists in messages; coins that cannot be spent now; [`WalletError`] |
//! | `chain_data` | `ChainData`, and the scan that fills it |
//! | `wallet` | [`Wallet`] |
//! | `lookup` | asks a node about transactions that the ledger lacks, such as double spends |
//! | `notes` | moves labels and frozen coins to a replacement |
//! | `synced_state` | [`SyncedState`] and [`LockedState`] |
//! | [`history`] | the entries of the history, with their labels and recipients |
//! | `sync` | the steps of a sync: from a [`Wallet`] to a [`SyncedState`] |

mod chain_data;
pub mod dates;
mod error;
pub mod history;
mod lists;
mod lookup;
mod notes;
pub mod partial;
mod sync;
mod synced_state;
mod wallet;
mod withheld;

pub use error::{NextStep, Result, WaitingError, WalletError};
pub use lists::{few, list_txids};
pub(crate) use lookup::lock_of;
pub use notes::note_payment;
pub(crate) use notes::watch_payment;
pub use sync::{OrderHandling, SyncOptions, report_stored_news};
pub use synced_state::{LockedState, SyncedState, note_interrupted_wait};
pub(crate) use synced_state::{NewAttempt, StoredAttempt, transfer_command};
pub(crate) use wallet::coins_of_policies;
pub use wallet::{ContractCommands, OnlineWallet, OwnKey, POLICY_GAP, Wallet, change_policy, channel_name, swap_name};
pub use withheld::{WithheldCoins, WithheldReason, WithheldSum};
