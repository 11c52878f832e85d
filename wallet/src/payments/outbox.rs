//! The one way out of the wallet: every payment of its own leaves through [`OnlineWallet::send_out`], which takes the steps of [`tally_wallet_core::outbox`] with a
//! file and a node. Also what the owner must hear of it, and payments for a purpose, which are made at most once.

use std::collections::BTreeSet;

use tally_primitives::hash::{Txid, sha256};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wallet_core::outbox::{Answer, Outgoing, Written};

use super::{OnlineWallet, Result, Wallet, WalletError};
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::files::{failpoint, notice};
use crate::ledger::{ChangeSet, Label, PaidPurpose, SentTransaction, Snapshot};
use crate::policies::UnixTime;
use crate::sources::NodesError;

impl OnlineWallet {
    /// Writes a payment down, sends it, and notes the answer. Its owners have agreed to its fee, so the node need not suspect a mistake.
    ///
    /// After [`NodesError::Unanswered`] the payment may be on its way. It stays in the wallet, which sends it again
    /// whenever it looks at the chain. After any other error nobody has it.
    pub fn send_out(&mut self, lock: &FileLock, outgoing: Outgoing) -> Result<()> {
        failpoint::hit("payment.decided");
        let written = self.wallet.write_down(lock, outgoing)?;
        failpoint::hit("payment.written");
        let sent = self.nodes.submit_at_any_fee(written.transaction());
        failpoint::hit("payment.sent");
        let noted = match &sent {
            Ok(()) => self.wallet.accepted(&written),
            Err(error) if error.is_unanswered() => ChangeSet::default(),
            Err(_) => written.note(self.wallet.file.state(), Answer::Refused),
        };
        let is_undone = noted.sent.values().any(Option::is_none);
        if let Err(error) = self.wallet.record(lock, noted)
            && is_undone
        {
            notice::warning(format_args!(
                "the wallet file still has payment {}, and the next command may send it: {error}",
                written.transaction().txid()
            ));
        }
        Ok(sent?)
    }
}

/// A payment that was signed just now.
pub fn just_signed(transaction: &Transaction) -> Outgoing {
    Outgoing::new(SentTransaction::new(UnixTime::now(), transaction.clone()))
}

pub(super) fn warn_of_doubt(txid: Txid) {
    notice::warning(format_args!(
        "your payment {txid} may have been sent: do not pay it again. The wallet sends it again until a node has it"
    ));
}

impl Wallet {
    /// A payment on its way out that replaces others. The wallet may know them only from the node.
    pub fn outgoing(&self, payment: SentTransaction, replaced: &[Transaction]) -> Outgoing {
        let mut notes = ChangeSet::default();
        for old in replaced.iter().filter(|old| !self.file.state().sent.contains_key(&old.txid())) {
            notes.merge(ChangeSet::sent(SentTransaction::new(UnixTime::now(), old.clone())));
        }
        let replaces = replaced.iter().map(Transaction::txid).collect();
        Outgoing::new(SentTransaction { replaces, ..payment }).with(notes)
    }

    /// The next payment uses another change address than this one, whatever the answer is.
    fn write_down(&mut self, lock: &FileLock, outgoing: Outgoing) -> Result<Written> {
        let (mut changes, written) = outgoing.write_down(self.file.state());
        changes.merge(self.given_out_by(written.transaction()));
        self.file.commit(lock, &changes).map_err(WalletError::NotWritten)?;
        Ok(written)
    }

    /// What to remember once a node has the payment: whom it paid, and what it has replaced.
    pub(super) fn accepted(&self, written: &Written) -> ChangeSet {
        let (state, transaction) = (self.file.state(), written.transaction());
        let mut changes = ChangeSet::default();
        for old in written.payment().replaces.iter().filter_map(|old| state.sent.get(old)) {
            changes.merge(self.replaced(&old.transaction, transaction));
        }
        for output in transaction.outputs.iter().filter(|output| !self.addresses.contains(&output.lock)) {
            changes.merge(ChangeSet::paid(output.lock, written.payment().time));
        }
        self.drop_paid_again(transaction, &mut changes);
        changes.merge(written.note(state, Answer::Accepted));
        changes
    }

    /// Adds changes to the file, and shows the owner the news in them.
    pub fn record(&mut self, lock: &FileLock, mut changes: ChangeSet) -> Result<()> {
        self.tell(&mut changes);
        Ok(self.file.update_locked(lock, &changes)?)
    }

    /// Shows the owner what they have not seen yet. If a program looks, the news waits in the file.
    pub(super) fn tell(&self, changes: &mut ChangeSet) {
        if self.is_background {
            return;
        }
        let old = &self.file.state().news;
        changes.news.retain(|text| !old.contains(text));
        old.iter().chain(&changes.news).for_each(notice::say);
        changes.news.clear();
        changes.seen.extend(old.iter().cloned());
    }

    /// Nobody can say now what became of these payments.
    pub(super) fn warn_of_unanswered(&self) {
        self.file.state().unanswered().iter().for_each(|written| warn_of_doubt(written.transaction().txid()));
    }

    /// The payments that another process may be sending right now. A look must not send them too: that process may find no node, forget its payment,
    /// and say that nothing was sent.
    pub(super) fn leaving(&mut self) -> BTreeSet<Txid> {
        if self.file.state().unanswered().is_empty() {
            return BTreeSet::new();
        }
        match self.file.try_lock() {
            Err(FileError::Locked { .. }) => {
                self.file.state().unanswered().iter().map(|written| written.transaction().txid()).collect()
            }
            _lock => {
                // That process may have noted its answer since the file was opened.
                let _ = self.file.refresh();
                BTreeSet::new()
            }
        }
    }

    /// Whether no node has said that it has a payment.
    pub fn doubt_about(&self, txid: Txid) -> Option<WalletError> {
        let sent = self.file.state().sent.get(&txid).filter(|sent| sent.is_unanswered);
        sent.map(|_| NodesError::Unanswered { txid, reasons: vec!["no node accepts it now".to_owned()] }.into())
    }

    /// The payment that was made for a purpose. `order` says who is to get how much.
    pub fn paid_for(
        &self,
        snapshot: &Snapshot,
        purpose: &Label,
        order: &str,
    ) -> Result<Option<PaidPurpose>, PurposeError> {
        let state = self.file.state();
        let Some(paid) = state.purposes.get(purpose) else { return Ok(None) };
        let (purpose, txid) = (purpose.clone(), paid.txid);
        match state.ended.get(&txid) {
            _ if paid.order != order => Err(PurposeError::Different { purpose, txid }),
            Some(ended) => {
                Err(PurposeError::Ended { purpose, txid, by: ended.replaced_by, is_dropped: ended.is_dropped })
            }
            None => {
                // A replacement has another fee.
                let mut known = snapshot.waiting.iter().chain(self.ledger.since(Height::GENESIS));
                let fee = known.find(|record| record.txid == txid).map_or(paid.fee, |record| record.fee);
                Ok(Some(PaidPurpose { fee, ..paid.clone() }))
            }
        }
    }
}

/// A short text for the recipients of a payment and their amounts, in any order.
pub fn order_of(recipients: impl Iterator<Item = String>) -> String {
    let mut recipients: Vec<String> = recipients.collect();
    recipients.sort_unstable();
    hex::encode(sha256(recipients.join("\n").as_bytes()))
}

/// Why nothing is paid for a purpose.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PurposeError {
    #[error("'{purpose}' was paid in {txid}, to other recipients or with another amount: nothing was sent")]
    Different { purpose: Label, txid: Txid },
    #[error("the payment {txid} for '{purpose}' {}: nothing was sent", fate(*by, *is_dropped))]
    Ended { purpose: Label, txid: Txid, by: Option<Txid>, is_dropped: bool },
}

fn fate(by: Option<Txid>, is_dropped: bool) -> String {
    match by {
        Some(by) => format!("was replaced by {by}"),
        None if is_dropped => "was cancelled".to_owned(),
        None => "is lost, but is sent again if its coins come back".to_owned(),
    }
}
