//! Wallet files of formats 1 to 4 stored transactions and purposes, but no orders. This file makes orders of them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::address::AddressPrefix;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;

use super::{State, spends_any};
use crate::keys::Keychain;
use crate::label::Label;
use crate::orders::{Attempt, Book, Receipt, Stage, Status, Terms, in_hex};
use crate::policies::UnixTime;

/// They stay in the file until the orders are stored for the first time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldPayments {
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    sent: BTreeMap<Txid, OldPayment>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    purposes: BTreeMap<Label, OldPurpose>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OldPayment {
    time: UnixTime,
    #[serde(with = "in_hex")]
    transaction: Transaction,
    max_to: Option<LockHash>,
    #[serde(default)]
    is_unanswered: bool,
    #[serde(default)]
    replaces: Vec<Txid>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OldPurpose {
    txid: Txid,
    fee: Amount,
    size: usize,
    /// See [`Terms::digest`].
    order: String,
}

impl State {
    /// The stored orders, and those that follow from the payments of an older file. `row_of` recognises the wallet's addresses.
    pub fn upgraded_book(&self, row_of: impl Fn(&LockHash) -> Option<Keychain>, prefix: &AddressPrefix) -> Book {
        let mut book = self.book.clone();
        book.assign_numbers();

        let mut payments: Vec<(&Txid, &OldPayment)> = self.old.sent.iter().collect();
        // Times have whole seconds, so a replacement may seem as old as its original. But it leaves less to the outputs.
        let outputs = |old: &OldPayment| Amount::checked_sum(old.transaction.outputs.iter().map(|output| output.value));
        payments.sort_by_key(|(_, old)| (old.time, !old.replaces.is_empty(), core::cmp::Reverse(outputs(old))));
        for (txid, old) in payments {
            let terms = Terms::of(&old.transaction, old.max_to, |lock| row_of(lock) == Some(Keychain::Change), prefix);
            let pays_itself = terms.recipients.iter().all(|recipient| row_of(&recipient.to).is_some());
            self.upgrade_payment(&mut book, *txid, (terms, pays_itself));
        }
        for (purpose, old) in &self.old.purposes {
            self.upgrade_purpose(&mut book, purpose, old);
        }
        book
    }

    /// Payments that replace each other form one order.
    fn upgrade_payment(&self, book: &mut Book, txid: Txid, (terms, pays_itself): (Terms, bool)) {
        let (old, ended) = (&self.old.sent[&txid], self.ended.get(&txid));
        let conflicts = |attempt: &Attempt| {
            book.graph.get(&attempt.txid).is_some_and(|other| spends_any(other, &old.transaction.inputs))
        };
        let pays_the_same = |other: &Terms| {
            let is_paid = |to: LockHash| terms.recipients.iter().any(|recipient| recipient.to == to);
            other.recipients.iter().any(|recipient| is_paid(recipient.to))
        };
        let found = book
            .orders
            .iter()
            .find(|order| order.attempts.iter().any(conflicts) && (pays_itself || pays_the_same(&order.terms)));
        let mut order = found.cloned().unwrap_or_else(|| book.new_order(terms.clone()));

        let is_cancellation = !order.terms.recipients.is_empty() && !pays_the_same(&order.terms);
        let stage = match ended {
            Some(_) => Stage::Gone,
            None if old.is_unanswered => Stage::Unanswered,
            None => Stage::Accepted,
        };
        // The owner was told that an ended payment will not arrive, and may have paid in another way.
        let is_withdrawn = ended.is_some();
        // A replacement may have taken its fee from a recipient.
        let mut recipients = order.terms.recipients.iter().map(|recipient| recipient.to);
        let is_short = !is_cancellation && !order.terms.are_met_by(&old.transaction, old.max_to);
        let shortened = recipients.find(|to| is_short && order.terms.are_met_by(&old.transaction, Some(*to)));
        order.attempts.push(Attempt {
            max_to: shortened.or(old.max_to),
            is_cancellation,
            is_withdrawn,
            ..Attempt::new(txid, old.time, stage)
        });
        if old.is_unanswered && old.replaces.is_empty() {
            order.doubt.begin();
        }
        order.is_cancelled = false;
        if is_cancellation || ended.is_some_and(|ended| ended.is_dropped) {
            order.cancel();
        }
        book.put(order);
        book.graph_mut().insert(old.transaction.clone());
    }

    fn upgrade_purpose(&self, book: &mut Book, purpose: &Label, old: &OldPurpose) {
        let found = book.orders.iter_mut().find(|order| order.purpose.is_none() && order.attempt(&old.txid).is_some());
        if let Some(order) = found.filter(|_| self.old.sent.contains_key(&old.txid)) {
            order.purpose = Some(purpose.clone());
            order.terms.digest = old.order.clone();
            order
                .attempts
                .iter_mut()
                .filter(|attempt| attempt.txid == old.txid)
                .for_each(|attempt| attempt.fee = old.fee);
            return;
        }
        let status = match self.ended.get(&old.txid) {
            None => Status::Settled,
            Some(ended) if ended.is_dropped && ended.replaced_by.is_none() => Status::Cancelled,
            Some(_) => Status::Unknown,
        };
        let OldPurpose { txid, fee, size, .. } = *old;
        book.receipts.push(Receipt { fee, size, ..Receipt::new(purpose.clone(), old.order.clone(), status, txid) });
    }
}

#[cfg(test)]
mod tests;
