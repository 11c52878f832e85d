//! The only way to change the orders. They are stored in the wallet file, and the receipts of a busy wallet in the
//! [`Archive`](crate::files::archive::Archive) beside it.

use std::collections::BTreeMap;
use std::mem;
use std::ops::Deref;
use std::time::Duration;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::ledger::{ChangeSet, OldPayments};
use tally_wallet_core::orders::{Answer, Book, Effect, Event, Order, OrderError, OrderId, OrderRef, Receipt, Terms};
use tally_wallet_core::policies::UnixTime;

use super::{SyncedState, observe};
use crate::events::FileEvent;
use crate::files::archive::PART_SIZE;
use crate::files::replace::FileLock;
use crate::files::wallet_file::{FileError, LOCK_PATIENCE, WalletFile};
use crate::payments::partial::PartialTransaction;
use crate::payments::{Result, Wallet};
use crate::sources::Nodes;

/// A [`SyncedState`] whose orders were read under the wallet's lock, which it still holds. So a new attempt is compared
/// with all others, and no other process selects the same coins.
#[derive(Debug)]
pub struct LockedState {
    pub(super) synced: SyncedState,
    /// `None` only within a sync on a disk where no process can lock, such as a read-only one. Nothing is stored then.
    lock: Option<FileLock>,
}

impl Deref for LockedState {
    type Target = SyncedState;

    fn deref(&self) -> &SyncedState {
        &self.synced
    }
}

impl LockedState {
    pub(in crate::payments) fn new(synced: SyncedState, lock: Option<FileLock>) -> LockedState {
        LockedState { synced, lock }
    }

    /// Locks the wallet again after other commands may have run, and takes their orders from the file. It asks no node,
    /// so the view stays that of the last sync.
    pub fn without_sync(synced: SyncedState, wallet: &mut Wallet) -> Result<LockedState> {
        let lock = wallet.lock()?;
        Ok(LockedState::new(SyncedState { book: wallet.file.state().book.clone(), ..synced }, Some(lock)))
    }

    /// Call this before printing the statuses of orders. It changes nothing while another process uses the wallet.
    pub fn note_listed(synced: SyncedState, wallet: &mut Wallet, orders: Vec<OrderId>) -> SyncedState {
        let Ok(lock) = wallet.file.try_lock() else { return synced };
        let mut locked = LockedState::new(synced, Some(lock));

        if wallet.file.refresh().is_ok() && wallet.file.state().book == locked.book {
            // The list is right also on a full disk.
            let _ = locked.record(wallet, Event::Listed(orders));
        }
        locked.unlock()
    }

    /// Call this once the owner has the result of a payment. Until then its order is in doubt, and an equal instruction
    /// repeats it instead of paying again.
    pub fn note_reported(&mut self, wallet: &mut Wallet, order: OrderId) -> Result<()> {
        self.record(wallet, Event::ResultPrinted(order))
    }

    pub fn unlock(self) -> SyncedState {
        self.synced
    }

    /// Reads the stored orders again, and asks the node where their transactions are.
    pub(in crate::payments) fn rescan(&mut self, wallet: &mut Wallet, nodes: &mut Nodes) -> Result<()> {
        let snapshot = wallet.scan_again(nodes)?;
        let synced = observe(wallet, nodes, snapshot)?;

        self.synced = SyncedState { earlier_book: mem::take(&mut self.synced.earlier_book), ..synced };
        Ok(())
    }

    /// Changes the orders in memory. See [`Book::handle`].
    pub(crate) fn handle(&mut self, event: Event) -> Result<Vec<Effect>, OrderError> {
        self.synced.book.handle(&mut self.synced.view, event)
    }

    /// The order with this transaction. A transaction that another copy of the wallet has made gets a new order, in
    /// memory.
    pub(crate) fn import(&mut self, transaction: &Transaction, terms: Terms, answer: Answer) -> Result<OrderId> {
        self.handle(Event::Import { transaction: transaction.clone(), terms, time: UnixTime::now(), answer })?;
        Ok(self.book.order_with(&transaction.txid()).map(Order::id).expect("the book has imported it"))
    }

    /// Takes the book that a sync has worked out, in memory.
    pub(in crate::payments) fn replace_book(&mut self, book: Book) {
        self.synced.book = book;
    }

    /// Handles an event whose only effect is to store the orders.
    pub(crate) fn record(&mut self, wallet: &mut Wallet, event: Event) -> Result<()> {
        self.handle(event)?;
        Ok(self.store(wallet, &ChangeSet::default())?)
    }

    /// Stores the orders together with other changes, or neither.
    pub(crate) fn store(&mut self, wallet: &mut Wallet, changes: &ChangeSet) -> Result<(), FileError> {
        let lock = self.lock.as_ref().ok_or(FileError::Locked { path: wallet.file.path.clone(), owner: None })?;

        // If the archive fails, the wallet file keeps the receipts.
        let archived = self.archive_receipts(wallet).ok().flatten();
        let is_new_archive = archived.is_some() && wallet.file.state().archived.is_none();
        let mut book = self.book.clone();
        if archived.is_some() {
            book = book.without_archived();
        }

        wallet.file.commit(lock, |state| {
            if archived.is_some() {
                state.archived = archived;
                state.paid = BTreeMap::new();
            }
            state.book = book.clone();
            state.old = OldPayments::default();
            state.apply(changes);
        })?;
        self.synced.book = book;

        if is_new_archive {
            wallet.events.emit(FileEvent::ArchiveBegun { wallet: wallet.file.path.clone() });
        }
        Ok(())
    }

    /// Copies the receipts and the paid addresses to the archive, if they are many. Returns its newest part then.
    fn archive_receipts(&self, wallet: &Wallet) -> Result<Option<String>, FileError> {
        let receipts = || self.book.receipts().iter().filter(|receipt| receipt.can_be_archived());
        if receipts().count() <= PART_SIZE {
            return Ok(None);
        }
        let receipts: Vec<Receipt> = receipts().cloned().collect();
        wallet.archive()?.append(wallet.params.genesis_hash(), &receipts, &wallet.file.state().paid).map(Some)
    }
}

/// The owner has seen the txid, and has stopped waiting for it. Then a later fee bump ends the order's doubt.
pub fn note_interrupted_wait(file: &mut WalletFile, order: OrderRef, patience: Duration) -> Result<(), FileError> {
    change_stored_orders(file, patience, |book| {
        if order.means(book.reference(order.id())) {
            book.note_interrupted_wait(order.id());
        }
    })
}

/// Locks the wallet for one change that needs no view of the chain.
fn change_stored_orders(
    file: &mut WalletFile,
    patience: Duration,
    change: impl FnOnce(&mut Book),
) -> Result<(), FileError> {
    let lock = file.lock_within(patience)?;
    file.commit(&lock, |state| change(&mut state.book))
}

impl Wallet {
    /// Adds this wallet's signatures to a transaction that the owner has seen, and that then leaves the wallet.
    ///
    /// No sync may send a payment again that this transaction cancels. Signing needs no writable file, so a failure to
    /// store that is only reported.
    pub fn cosign(&mut self, partial: &mut PartialTransaction) -> Result<()> {
        self.sign_partial(partial)?;

        // Other commands may have paid while the owner read the question.
        let _ = self.file.refresh();
        let policies = self.file.state().policies.clone();
        let is_own = |lock: &LockHash| self.chain.addresses.contains(lock) || policies.contains_key(lock);
        let hold = |book: &mut Book| book.hold_payments_against(&partial.unsigned(), &is_own);

        let payments = hold(&mut self.file.state().book.clone());
        if !payments.is_empty()
            && let Err(error) = change_stored_orders(&mut self.file, LOCK_PATIENCE, |book| drop(hold(book)))
        {
            self.events.emit(FileEvent::HoldNotSaved { payments, reason: error.to_string() });
        }
        Ok(())
    }
}
