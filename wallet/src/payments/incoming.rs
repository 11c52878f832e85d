//! Payments from others. The payer can replace one while it is unconfirmed, and a reorganisation can take it out of the chain.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tally_primitives::conflict::{Conflict, Outcome};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::{Amount, Height};

use super::Wallet;
use super::dates::Dates;
use crate::ledger::{ChangeSet, EndedPayment, NotedPayment, Record, Snapshot, saturating_sum};
use crate::orders::{FINAL_DEPTH, Place};
use crate::policies::UnixTime;
use crate::sources::Nodes;

/// How long the wallet waits for a replacement of a payment that is gone: nodes keep a payment for two weeks.
const NOTED_SECONDS: u32 = 14 * 24 * 60 * 60;

/// Anybody can pay the wallet, so its file keeps only this many payments without a note, each of at most this size.
const MAX_WATCHED: usize = 50;
const MAX_WATCHED_BYTES: usize = 10_000;

impl Wallet {
    /// Reports payments that have left the chain or are back, and moves the owner's notes to replacements.
    pub(super) fn follow_incoming(&mut self, nodes: &mut Nodes, snapshot: &Snapshot) -> ChangeSet {
        let mut changes = ChangeSet::default();
        let vanished = self.ledger.take_vanished(&snapshot.waiting);
        let ended = &self.file.state().ended;
        let is_incoming = |txid: &Txid| self.book.order_with(txid).is_none();
        for record in vanished.iter().filter(|record| is_incoming(&record.txid) && !ended.contains_key(&record.txid)) {
            if !snapshot.is_behind {
                self.report_vanished(nodes, record, snapshot, &mut changes);
            }
        }
        let records = snapshot.waiting.iter().chain(self.ledger.records()).filter(|_| !ended.is_empty());
        for txid in records.map(|record| record.txid).filter(|txid| ended.contains_key(txid) && is_incoming(txid)) {
            changes.ended.insert(txid, None);
            changes.news.push(format!("note: the lost payment {txid} is back"));
        }

        self.watch_unconfirmed(nodes, snapshot, &mut changes);
        self.follow_notes(nodes, snapshot, &mut changes);
        changes
    }

    /// Warns once about a payment that a reorganisation took out of the chain, unless its replacement brings the same money.
    fn report_vanished(&self, nodes: &mut Nodes, old: &Record, snapshot: &Snapshot, changes: &mut ChangeSet) {
        let noted = self.file.state().noted.get(&old.txid);
        if let Some(new) = noted.and_then(|noted| self.successor_of(nodes, &noted.transaction, &snapshot.waiting))
            && self.received_in(&new) >= old.received
        {
            return;
        }

        let is_other = |record: &&Record| !record.is_ours() && record.paths.iter().any(|path| old.paths.contains(path));
        let other = snapshot.waiting.iter().find(is_other);
        let other = other.map(|other| format!(". {} pays the same address, perhaps in its place", other.txid));
        let received = old.received.checked_sub(old.spent).unwrap_or_default();
        let paid = old.spent.checked_sub(saturating_sum([old.received, old.fee])).unwrap_or_default();
        changes.news.push(format!(
            "warning: the payment {} of {} TALLY is lost: a reorganisation took it out of the chain{}; look at `wallet history`",
            old.txid,
            received.max(paid),
            other.unwrap_or_default()
        ));
        let time = Dates::ask(nodes, &self.params).of(old.height, old.time);
        let ended = EndedPayment { time, received, paid, replaced_by: None, is_reorganised: true, is_dropped: false };
        changes.ended.insert(old.txid, Some(ended));
    }

    /// Remembers a payment that has a label or a frozen coin, so that both can move to its replacement. A confirmed one can be replaced after a
    /// reorganisation. The next look forgets one that is final.
    pub fn note_payment(&mut self, nodes: &mut Nodes, txid: &Txid) {
        // The wallet knows the replacements of its own payments.
        if self.file.state().book.order_with(txid).is_none()
            && let Ok(transaction) = nodes.raw_transaction(txid)
        {
            let noted = BTreeMap::from([(*txid, Some(NotedPayment { time: UnixTime::now(), transaction }))]);
            self.file.remember(&ChangeSet { noted, ..ChangeSet::default() });
        }
    }

    /// Remembers unconfirmed payments. After a double spend no node may have them, and the owner must still see the loss.
    fn watch_unconfirmed(&self, nodes: &mut Nodes, snapshot: &Snapshot, changes: &mut ChangeSet) {
        // Light mode does not see what else spends the payer's coins.
        if nodes.light_client().is_some() {
            return;
        }

        let noted = &self.file.state().noted;
        let is_new = |record: &&Record| {
            !record.is_ours() && self.book.order_with(&record.txid).is_none() && !noted.contains_key(&record.txid)
        };
        for record in snapshot.waiting.iter().filter(is_new).take(MAX_WATCHED.saturating_sub(noted.len())) {
            if let Ok(transaction) = nodes.raw_transaction(&record.txid)
                && transaction.encoded_size() <= MAX_WATCHED_BYTES
            {
                changes.noted.insert(record.txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
            }
        }
    }

    fn has_note(&self, txid: &Txid) -> bool {
        let state = self.file.state();
        state.transaction_labels.contains_key(txid)
            || state.frozen.iter().chain(state.coin_labels.keys()).any(|coin| coin.txid == *txid)
    }

    fn follow_notes(&self, nodes: &mut Nodes, snapshot: &Snapshot, changes: &mut ChangeSet) {
        let state = self.file.state();
        let recent = self.ledger.since(Height::new(snapshot.height.get().saturating_sub(FINAL_DEPTH - 1)));
        for record in
            snapshot.waiting.iter().chain(recent).filter(|record| !record.is_ours() && self.has_note(&record.txid))
        {
            if !state.noted.contains_key(&record.txid)
                && let Ok(transaction) = nodes.raw_transaction(&record.txid)
            {
                changes.noted.insert(record.txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
            }
        }

        for (txid, old) in &state.noted {
            let record = snapshot.waiting.iter().chain(self.ledger.records()).find(|found| found.txid == *txid);
            let is_over = match record {
                Some(record) if self.has_note(txid) => Place::at(record.height, snapshot.height) == Place::Final,
                // The ledger notices if a confirmed payment leaves the chain.
                Some(record) => record.height.is_some(),
                None => {
                    self.follow_absent(nodes, old, snapshot, changes)
                        || old.time.0.saturating_add(NOTED_SECONDS) < UnixTime::now().0
                }
            };
            if is_over {
                changes.noted.insert(*txid, None);
            }
        }
    }

    /// Finds out why the node lacks a payment. Returns whether the wallet can forget the payment.
    fn follow_absent(
        &self,
        nodes: &mut Nodes,
        old: &NotedPayment,
        snapshot: &Snapshot,
        changes: &mut ChangeSet,
    ) -> bool {
        // The node may only have restarted, or the payment has not reached it yet.
        if old.transaction.inputs.iter().all(|input| is_unspent(nodes, input)) {
            return false;
        }

        let txid = old.transaction.txid();
        if let Some(new) = self.successor_of(nodes, &old.transaction, &snapshot.waiting) {
            self.report_double_spend(old, &new, changes);
            changes.merge(self.pass_on_notes(&old.transaction, &new));
            if self.has_note(&txid) {
                changes.noted.insert(new.txid(), Some(NotedPayment { time: old.time, transaction: new }));
            }
            return true;
        }

        if snapshot.is_behind || self.file.state().ended.contains_key(&txid) {
            return false;
        }
        let Ok(rival) = self.rival_of(nodes, &old.transaction) else { return false };
        if let Some(rival) = rival {
            self.report_double_spend(old, &rival, changes);
        }

        // A note waits for a later replacement.
        !self.has_note(&txid)
    }

    /// Warns once about a payment that has lost against `winner`, unless the payer has only raised the fee.
    fn report_double_spend(&self, old: &NotedPayment, winner: &Transaction, changes: &mut ChangeSet) {
        let txid = old.transaction.txid();
        let is_reported = self.file.state().ended.contains_key(&txid) || changes.ended.contains_key(&txid);
        if is_reported || self.book.order_with(&txid).is_some() {
            return;
        }

        let received = self.received_in(&old.transaction);
        let conflict = Conflict { loser: &old.transaction, winner, was_confirmed: false };
        let outcome = conflict.outcome_for_payer(|lock| !self.addresses.contains(lock));

        // A payment without change takes its higher fee from the amount.
        let spends = |coin| winner.inputs.iter().any(|input| input.outpoint == coin);
        let has_all_coins = old.transaction.inputs.iter().all(|input| spends(input.outpoint));
        let pays_only_us = winner.outputs.iter().all(|output| self.addresses.contains(&output.lock));
        if outcome == Outcome::Replaced || (has_all_coins && pays_only_us) || self.received_in(winner) >= received {
            return;
        }

        changes.news.push(format!(
            "warning: the payment {txid} of {received} TALLY is lost: {} spends the same coin; look at `wallet history`",
            winner.txid()
        ));
        let ended = EndedPayment {
            time: old.time,
            received,
            paid: Amount::ZERO,
            replaced_by: None,
            is_reorganised: false,
            is_dropped: false,
        };
        changes.ended.insert(txid, Some(ended));
    }

    fn received_in(&self, transaction: &Transaction) -> Amount {
        let received = transaction.outputs.iter().filter(|output| self.addresses.contains(&output.lock));
        saturating_sum(received.map(|output| output.value))
    }
}

/// Whether a node confirms that neither its chain nor its mempool spends the coin of this input.
fn is_unspent(nodes: &mut Nodes, input: &Input) -> bool {
    let coin = input.outpoint;
    let found = nodes.ask(|node| node.call::<Value>("gettxout", vec![json!(coin.txid), json!(coin.index)]));
    found.is_ok_and(|found| !found.is_null())
}
