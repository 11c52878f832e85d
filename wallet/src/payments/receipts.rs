//! Where the orders are stored: in the wallet file, and the receipts of a busy wallet in the [`Archive`] beside it.

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};

use super::Wallet;
use crate::events::FileEvent;
use crate::files::archive::{Archive, PART_SIZE};
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::ledger::{ChangeSet, Label, OldPayments};
use crate::orders::{OrderId, Receipt};
use crate::policies::UnixTime;
use crate::sources::{Nodes, NodesError};

impl Wallet {
    /// Stores the orders together with other changes, or neither. The caller has held the lock since the orders were read.
    pub fn store(&mut self, lock: &FileLock, changes: &ChangeSet) -> Result<(), FileError> {
        let (mut book, is_first) = (self.book.clone(), self.file.state().archived.is_none());
        // If the archive fails, the wallet file keeps the receipts.
        let archived = self.archive_receipts().ok().flatten();
        if archived.is_some() {
            book = book.without_archived();
        }
        self.file.commit(lock, |state| {
            if archived.is_some() {
                (state.archived, state.paid) = (archived.clone(), BTreeMap::new());
            }
            (state.book, state.old) = (book.clone(), OldPayments::default());
            state.apply(changes);
        })?;
        self.book = book;
        if archived.is_some() && is_first {
            self.events.emit(FileEvent::ArchiveBegun { wallet: self.file.path.clone() });
        }
        Ok(())
    }

    /// Copies the receipts and the paid addresses to the archive, if they are many. Returns its newest part then.
    fn archive_receipts(&self) -> Result<Option<String>, FileError> {
        let receipts = || self.book.receipts().iter().filter(|receipt| receipt.can_be_archived());
        if receipts().count() <= PART_SIZE {
            return Ok(None);
        }
        let receipts: Vec<Receipt> = receipts().cloned().collect();
        self.archive()?.append(self.params.genesis_hash(), &receipts, &self.file.state().paid).map(Some)
    }

    fn archive(&self) -> Result<Archive, FileError> {
        Archive::open(&self.file.path, &self.account, self.file.state().archived.as_deref())
    }

    /// See [`Archive::receipts`].
    pub fn archived_receipts(&self, purpose: Option<&Label>) -> Result<Vec<Receipt>, FileError> {
        self.archive()?.receipts(self.params.genesis_hash(), purpose)
    }

    /// See [`Archive::newest`].
    pub fn newest_archived(&self, count: usize) -> Result<Vec<Receipt>, FileError> {
        self.archive()?.newest(self.params.genesis_hash(), count)
    }

    /// The confirmed transaction that has settled a finished order, as of the last sync.
    pub fn find_settlement(&self, nodes: &mut Nodes, order: OrderId) -> Result<Option<Txid>, NodesError> {
        let of_policies = self.policy_records(nodes)?;
        let confirmed = self.ledger.records().chain(&of_policies).filter(|record| record.height.is_some());
        Ok(self.book.find_settlement(order, confirmed.map(|record| record.txid)))
    }

    /// When this wallet first paid these locks. Paying an address again shows everybody that both payments went to the same owner.
    pub fn paid_before(&self, locks: &[LockHash]) -> BTreeMap<LockHash, UnixTime> {
        let state = self.file.state();
        let mut paid = BTreeMap::new();
        for attempt in self.book.attempts().filter(|attempt| attempt.was_accepted()) {
            let outputs = self.book.graph().get(&attempt.txid).into_iter().flat_map(|transaction| &transaction.outputs);
            for output in outputs.filter(|output| !self.addresses.contains(&output.lock)) {
                paid.entry(output.lock).or_insert(attempt.time);
            }
        }
        paid.extend(locks.iter().filter_map(|lock| Some((*lock, *state.paid.get(lock)?))));
        if state.archived.is_some() {
            // Only a warning depends on it.
            paid.extend(self.archive().and_then(|archive| archive.paid(locks)).unwrap_or_default());
        }
        paid.retain(|lock, _| locks.contains(lock));
        paid
    }
}
