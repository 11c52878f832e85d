//! Payments from others. The payer can replace one while it is unconfirmed, and a reorganisation can take it out of the chain.

use std::collections::BTreeMap;

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;

use super::Wallet;
use super::dates::Dates;
use crate::ledger::{ChangeSet, EndedPayment, NotedPayment, Record, Snapshot, saturating_sum};
use crate::orders::{FINAL_DEPTH, Place};
use crate::policies::UnixTime;
use crate::sources::Nodes;

/// How long the wallet waits for a replacement of a payment that is gone: nodes keep a payment for two weeks.
const NOTED_SECONDS: u32 = 14 * 24 * 60 * 60;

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
        self.follow_notes(nodes, snapshot, &mut changes);
        changes
    }

    /// Warns once about a payment that a reorganisation took out of the chain, unless its replacement brings the same money.
    fn report_vanished(&self, nodes: &mut Nodes, old: &Record, snapshot: &Snapshot, changes: &mut ChangeSet) {
        let noted = self.file.state().noted.get(&old.txid);
        if let Some(new) = noted.and_then(|noted| self.successor_of(nodes, &noted.transaction, &snapshot.waiting)) {
            let received = new.outputs.iter().filter(|output| self.addresses.contains(&output.lock));
            if saturating_sum(received.map(|output| output.value)) >= old.received {
                return;
            }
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

    fn follow_notes(&self, nodes: &mut Nodes, snapshot: &Snapshot, changes: &mut ChangeSet) {
        let state = self.file.state();
        let has_note = |txid: &Txid| {
            state.transaction_labels.contains_key(txid)
                || state.frozen.iter().chain(state.coin_labels.keys()).any(|coin| coin.txid == *txid)
        };
        let recent = self.ledger.since(Height::new(snapshot.height.get().saturating_sub(FINAL_DEPTH - 1)));
        for record in snapshot.waiting.iter().chain(recent).filter(|record| !record.is_ours() && has_note(&record.txid))
        {
            if !state.noted.contains_key(&record.txid)
                && let Ok(transaction) = nodes.raw_transaction(&record.txid)
            {
                changes.noted.insert(record.txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
            }
        }
        for (txid, old) in &state.noted {
            if let Some(record) = snapshot.waiting.iter().chain(self.ledger.records()).find(|found| found.txid == *txid)
            {
                if Place::at(record.height, snapshot.height) == Place::Final {
                    changes.noted.insert(*txid, None);
                }
            } else if let Some(new) = self.successor_of(nodes, &old.transaction, &snapshot.waiting) {
                changes.merge(self.pass_on_notes(&old.transaction, &new));
                changes.noted.insert(*txid, None);
                changes.noted.insert(new.txid(), Some(NotedPayment { time: old.time, transaction: new }));
            } else if old.time.0.saturating_add(NOTED_SECONDS) < UnixTime::now().0 {
                changes.noted.insert(*txid, None);
            }
        }
    }
}
