//! What a new transaction may do against its owner's intention. The wallet cannot know that, so it warns and goes on.

use std::collections::BTreeMap;

use tally_present::names::Names;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::orders::safeguards::Cancellation;
use tally_wallet_core::orders::{Order, OrderId, Terms};
use tally_wallet_library::payments::{SyncedState, Wallet};

/// A transaction that is about to be sent, or to be handed to its signers.
pub(super) struct NewTransaction<'a> {
    /// `None` if the wallet stores no order for it.
    pub order: Option<OrderId>,
    pub terms: &'a Terms,
    pub coins: &'a [OutPoint],
}

impl NewTransaction<'_> {
    /// People paste an address into the wrong row, or type it twice.
    pub fn repeated_addresses(&self, wallet: &Wallet, names: &Names) -> Vec<String> {
        let mut counts: BTreeMap<LockHash, usize> = BTreeMap::new();
        for recipient in &self.terms.recipients {
            *counts.entry(recipient.to).or_default() += 1;
        }

        let mut warnings = Vec::new();
        for (lock, count) in counts.into_iter().filter(|(_, count)| *count > 1) {
            let name = names.of(&lock).map(|name| format!(" ({name})")).unwrap_or_default();
            warnings.push(format!("{}{name} is paid more than once, in {count} outputs", wallet.address_to(lock)));
        }
        warnings
    }

    /// A second payment, or one that was signed earlier, need not conflict with a cancelled one. That one may still
    /// confirm, or has.
    pub fn cancelled_orders(&self, synced: &SyncedState) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.terms.recipients.is_empty() {
            return warnings;
        }

        for order in synced.review().cancelling_beside(self.terms, self.coins) {
            let advice = match synced.review().cancellation_of(order) {
                Cancellation::Unconfirmed => ". To avoid that, wait until a block has its cancellation",
                Cancellation::Missing | Cancellation::Confirmed => "",
            };
            warnings.push(format!("{} and is being cancelled, but both may confirm{advice}", self.describe(order)));
        }

        // What this command has reported about an order came too late for its owner's decision.
        let earlier = synced.earlier_book().review(synced.view());
        for order in earlier.paid_though_cancelled(self.terms).into_iter().filter(|order| self.is_other(order)) {
            warnings.push(format!("{}, and is confirmed although it was cancelled", self.describe(order)));
        }
        warnings
    }

    /// A draft does not reserve its coins. The `named` transactions have a warning of their own.
    pub fn drafts_with_its_coins(&self, synced: &SyncedState, named: &[Txid]) -> Vec<String> {
        let book = synced.book();
        let mut warnings = Vec::new();

        for order in book.orders().iter().filter(|order| self.is_other(order) && !order.is_cancelled()) {
            let Some(draft) = order.attempts().last().filter(|attempt| attempt.is_draft()) else { continue };
            if !named.contains(&draft.txid) && book.graph().inputs(&draft.txid).any(|coin| self.coins.contains(&coin)) {
                warnings.push(format!(
                    "the unsigned transaction {} of order {} spends the same coin, so only one of the two can confirm",
                    draft.txid,
                    order.id()
                ));
            }
        }
        warnings
    }

    fn is_other(&self, order: &Order) -> bool {
        self.order != Some(order.id())
    }

    fn describe(&self, order: &Order) -> String {
        let what = if order.is_equal_to(self.terms) { "the same" } else { "a recipient of this payment" };
        format!("order {} pays {what}", order.id())
    }
}
