//! Where the orders are stored: in the wallet file, and the receipts of a busy wallet in the
//! [`Archive`](crate::files::archive::Archive) beside it.

use std::collections::BTreeMap;

use super::SyncedState;
use crate::events::FileEvent;
use crate::files::archive::PART_SIZE;
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::ledger::{ChangeSet, OldPayments};
use crate::orders::{Event, OrderId, Receipt};
use crate::payments::{Result, Wallet};

impl SyncedState {
    /// Stores the orders together with other changes, or neither. The caller has held the lock since the orders were
    /// read.
    pub fn store(&mut self, wallet: &mut Wallet, lock: &FileLock, changes: &ChangeSet) -> Result<(), FileError> {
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
        self.book = book;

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

    /// Handles an event whose only effect is to store the orders.
    pub fn record(&mut self, wallet: &mut Wallet, lock: &FileLock, event: Event) -> Result<()> {
        self.handle(event)?;
        Ok(self.store(wallet, lock, &ChangeSet::default())?)
    }

    /// Stores the orders if their doubts have changed. That must happen before the owner hears of a setback.
    pub(in crate::payments) fn store_new_doubts(
        &mut self,
        wallet: &mut Wallet,
        lock: &FileLock,
    ) -> Result<(), FileError> {
        if self.book.doubts() == wallet.file.state().book.doubts() {
            return Ok(());
        }
        self.store(wallet, lock, &ChangeSet::default())
    }

    /// Call this before printing the statuses of orders. It changes nothing while another process uses the wallet.
    pub fn note_listed(&mut self, wallet: &mut Wallet, orders: Vec<OrderId>) -> Result<()> {
        let Ok(lock) = wallet.file.try_lock() else { return Ok(()) };

        if wallet.file.refresh().is_ok() && wallet.file.state().book == self.book {
            self.handle(Event::Listed(orders))?;
            // The list is right also on a full disk.
            let _ = self.store_new_doubts(wallet, &lock);
        }
        Ok(())
    }

    /// Locks the wallet again after other commands may have run, and takes their orders from the file. It asks no node,
    /// so the view stays that of the last sync.
    pub fn relock_without_sync(&mut self, wallet: &mut Wallet) -> Result<FileLock> {
        let lock = wallet.lock()?;
        self.book = wallet.file.state().book.clone();
        Ok(lock)
    }
}
