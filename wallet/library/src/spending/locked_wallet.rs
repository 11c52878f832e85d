//! The value that pays.

use tally_wallet_core::orders::{Book, OrderId};

use crate::files::waiter::Waiter;
use crate::payments::{LockedState, OnlineWallet, OrderHandling, Result, SyncOptions};

/// A wallet that is in sync with the chain. It holds the wallet's lock, so no other process selects the same coins.
#[derive(Debug)]
pub struct LockedWallet {
    /// It comes before the nodes, so that its lock is released before their connections close.
    pub synced: LockedState,
    pub online: OnlineWallet,
    pub consent: Consent,
    /// See [`SyncOptions::is_background`].
    pub(super) is_background: bool,
}

/// How the owner agrees to a payment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Consent {
    /// The owner has agreed beforehand, and cannot be asked.
    pub is_given: bool,
    /// The owner only wants to see the transaction.
    pub is_dry_run: bool,
}

impl Consent {
    /// Whether the owner decides after they have seen the payment.
    pub fn is_pending(self) -> bool {
        !self.is_given && !self.is_dry_run
    }
}

impl LockedWallet {
    /// The sync of a dry run sends nothing, not even what the node has forgotten.
    pub fn lock_and_sync(mut online: OnlineWallet, consent: Consent, options: SyncOptions<'_>) -> Result<LockedWallet> {
        let orders = if consent.is_dry_run { OrderHandling::Observe } else { options.orders };
        let synced = online.lock_and_sync(SyncOptions { orders, ..options })?;
        Ok(LockedWallet { synced, online, consent, is_background: options.is_background })
    }

    /// The orders in doubt. The owner has no reason to doubt an order that goes well while another process waits for it.
    pub(super) fn doubts_in(&self, book: &Book) -> Vec<OrderId> {
        let synced = &self.synced;
        let has_setback = |id| synced.book().order(id).is_ok_and(|order| synced.review().status(order).is_setback());
        let is_awaited = |id| Waiter::is_alive(&self.online.wallet.file.path, synced.book().reference(id));
        book.doubts().into_iter().filter(|id| !is_awaited(*id) || has_setback(*id)).collect()
    }
}
