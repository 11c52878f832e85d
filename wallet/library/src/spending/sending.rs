//! Steps 3 to 5 of a payment: sign a [`Plan`] and get consent, store it, and broadcast it.

use tally_primitives::transaction::Transaction;
use tally_wallet_core::ledger::ChangeSet;
use tally_wallet_core::orders::{Order, OrderError, OrderId, Status};

use super::{LockedWallet, Plan};
use crate::events::WalletEvent;
use crate::payments::partial::PartialTransaction;
use crate::payments::{Result, StoredAttempt, SyncedState, Wallet, WalletError};

/// A transaction that is only in memory.
pub struct SignedPayment {
    pub plan: Plan,
    pub transaction: Transaction,
    /// The transaction for its signers, if it is a [draft](Plan::is_draft).
    pub partial: Option<PartialTransaction>,
}

/// A transaction that the owner has agreed to.
pub struct ApprovedPayment(pub(super) SignedPayment);

/// A transaction that the wallet file has.
#[must_use]
pub struct StoredPayment {
    signed: SignedPayment,
    attempt: StoredAttempt,
}

/// A transaction that has left the wallet: to a node, or as a draft to its signers.
pub struct SentPayment {
    pub signed: SignedPayment,
    pub order: OrderId,
    pub status: Status,
    /// Why nobody can say whether a node has it. The next sync sends it again.
    pub unanswered: Option<WalletError>,
}

impl Plan {
    /// Each input signs the same hash: that of the transaction, the coins that it spends, and the network's genesis block.
    pub(super) fn sign(self, wallet: &Wallet) -> Result<SignedPayment> {
        let genesis = wallet.params.genesis_hash();

        if self.is_draft() {
            let transaction = self.payment.unsigned(self.signer(wallet))?;
            let partial = PartialTransaction::of(&transaction, &self.payment.spent, genesis)?;
            return Ok(SignedPayment { plan: self, transaction, partial: Some(partial) });
        }

        let transaction = self.payment.sign(self.signer(wallet), &genesis)?;
        Ok(SignedPayment { plan: self, transaction, partial: None })
    }
}

impl LockedWallet {
    pub fn sign(&self, plan: Plan) -> Result<SignedPayment> {
        plan.sign(&self.online.wallet)
    }

    /// Whether the caller must ask the owner before [`Self::approve`]. A wallet that only watches signs nothing and sends
    /// nothing.
    pub fn needs_consent(&self, plan: &Plan) -> bool {
        self.consent.is_pending() && (!plan.is_draft() || !plan.missing.is_empty())
    }

    /// Call this once the owner has agreed. A transaction that others must sign too gets this wallet's signatures only now.
    pub fn approve(&mut self, mut signed: SignedPayment) -> Result<ApprovedPayment> {
        assert!(!self.consent.is_dry_run, "nobody agrees to a dry run");
        let SignedPayment { plan, transaction, partial } = &mut signed;

        // Blocks have come while the question was open.
        if let Some((earlier, attempt)) = plan.earlier().zip(plan.attempt.as_ref())
            && self.needs_consent(plan)
        {
            let txids = [earlier, transaction.txid()];
            let check = |synced: &SyncedState, _: &Order| synced.check_still_waiting(&mut self.online, &txids);
            self.synced.try_out(attempt, check).flatten()?;
        }

        if let Some(partial) = partial.as_mut().filter(|_| !plan.missing.is_empty()) {
            self.online.wallet.sign_partial(partial)?;
        }
        Ok(ApprovedPayment(signed))
    }

    /// Adds the transaction to its order, which is then in doubt, and writes the wallet file. If the program crashes from
    /// here on, or the node's answer gets lost, the next sync sends this same transaction again.
    ///
    /// Transfers take [`Self::send_transfers`] instead.
    pub fn store(&mut self, approved: ApprovedPayment) -> Result<StoredPayment> {
        let ApprovedPayment(signed) = approved;
        let mut new = signed.plan.attempt.clone().expect("`send_transfers` stores transfers");
        new.signed.stored.transaction = signed.transaction.clone();

        let labels = signed.plan.labels(signed.transaction.txid());
        let attempt = self.synced.store_attempt(&mut self.online.wallet, new, labels)?;
        Ok(StoredPayment { signed, attempt })
    }

    /// Gives the transaction to a node, unless it is a draft. A missing answer is a result too, because the payment may be
    /// on its way.
    pub fn broadcast(&mut self, stored: StoredPayment) -> Result<SentPayment> {
        let StoredPayment { signed, attempt } = stored;
        let id = attempt.order;
        let waits_for_contract = !signed.plan.is_draft() && !attempt.is_for_broadcast();

        let unanswered = match self.synced.broadcast(&mut self.online, attempt) {
            Ok(()) => None,
            Err(error @ WalletError::Unanswered { .. }) => Some(error),
            Err(error) => return Err(error),
        };

        let order = self.synced.book().order(id)?;
        if let Some(command) = order.contract().filter(|_| waits_for_contract) {
            self.online.wallet.events.emit(WalletEvent::FundingBumpStored(signed.transaction.txid()));
            return Err(OrderError::Contract { order: id, command: command.to_owned() }.into());
        }
        Ok(SentPayment { signed, order: id, status: self.synced.review().status(order), unanswered })
    }

    /// Stores the node's answer now. Usually that shares one write with
    /// [`note_reported`](crate::payments::LockedState::note_reported).
    pub fn store_answer(&mut self) -> Result<()> {
        Ok(self.synced.store(&mut self.online.wallet, &ChangeSet::default())?)
    }
}
