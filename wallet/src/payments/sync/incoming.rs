//! Payments from others. The payer can replace one while it is unconfirmed, and a reorganisation can take it out of the chain.

use tally_primitives::conflict::{Conflict, Outcome};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use crate::events::PaymentEvent;
use crate::ledger::{ChangeSet, EndedPayment, NotedPayment, Record, Snapshot, saturating_sum};
use crate::orders::{FINAL_DEPTH, Place};
use crate::payments::dates::Dates;
use crate::payments::lookup::{rival_of, successor_of};
use crate::payments::notes::pass_on_notes;
use crate::payments::{SyncedState, Wallet};
use crate::policies::UnixTime;
use crate::sources::Nodes;

/// How long the wallet waits for a replacement of a payment that is gone: nodes keep a payment for two weeks.
const NOTED_SECONDS: u32 = 14 * 24 * 60 * 60;

/// Anybody can pay the wallet, so its file keeps only this many payments without a note, each of at most this size.
const MAX_WATCHED: usize = 50;
const MAX_WATCHED_BYTES: usize = 10_000;

/// Reports payments that have left the chain or are back, and moves the owner's notes to replacements.
pub(super) fn follow_incoming(wallet: &mut Wallet, synced: &SyncedState, nodes: &mut Nodes) -> ChangeSet {
    let snapshot = &synced.snapshot;
    let mut changes = ChangeSet::default();

    let vanished = wallet.chain.ledger.take_vanished(&snapshot.waiting);
    let ended = &wallet.file.state().ended;
    let is_incoming = |txid: &Txid| synced.book().order_with(txid).is_none();
    for record in vanished.iter().filter(|record| is_incoming(&record.txid) && !ended.contains_key(&record.txid)) {
        if !snapshot.is_behind {
            report_vanished(wallet, nodes, record, snapshot, &mut changes);
        }
    }

    let records = snapshot.waiting.iter().chain(wallet.chain.ledger.records()).filter(|_| !ended.is_empty());
    for txid in records.map(|record| record.txid).filter(|txid| ended.contains_key(txid) && is_incoming(txid)) {
        changes.ended.insert(txid, None);
        changes.news.push(format!("note: the lost payment {txid} is back"));
    }

    watch_unconfirmed(wallet, synced, nodes, &mut changes);
    follow_notes(wallet, synced, nodes, &mut changes);
    changes
}

/// Warns once about a payment that a reorganisation took out of the chain, unless its replacement brings the same money.
fn report_vanished(wallet: &Wallet, nodes: &mut Nodes, old: &Record, snapshot: &Snapshot, changes: &mut ChangeSet) {
    let noted = wallet.file.state().noted.get(&old.txid);
    if let Some(new) = noted.and_then(|noted| successor_of(wallet, nodes, &noted.transaction, &snapshot.waiting))
        && received_in(wallet, &new) >= old.received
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
    let time = Dates::ask(nodes, &wallet.params).of(old.height, old.time);
    let ended = EndedPayment { time, received, paid, replaced_by: None, is_reorganised: true, is_dropped: false };
    changes.ended.insert(old.txid, Some(ended));
}

/// Remembers unconfirmed payments. After a double spend no node may have them, and the owner must still see the loss.
fn watch_unconfirmed(wallet: &Wallet, synced: &SyncedState, nodes: &mut Nodes, changes: &mut ChangeSet) {
    // Light mode does not see what else spends the payer's coins.
    if nodes.light_client().is_some() {
        return;
    }

    let noted = &wallet.file.state().noted;
    let is_new = |record: &&Record| {
        !record.is_ours() && synced.book().order_with(&record.txid).is_none() && !noted.contains_key(&record.txid)
    };
    for record in synced.snapshot.waiting.iter().filter(is_new).take(MAX_WATCHED.saturating_sub(noted.len())) {
        if let Ok(transaction) = nodes.raw_transaction(&record.txid)
            && transaction.encoded_size() <= MAX_WATCHED_BYTES
        {
            changes.noted.insert(record.txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
        }
    }
}

fn has_note(wallet: &Wallet, txid: &Txid) -> bool {
    let state = wallet.file.state();
    state.transaction_labels.contains_key(txid)
        || state.frozen.iter().chain(state.coin_labels.keys()).any(|coin| coin.txid == *txid)
}

fn follow_notes(wallet: &Wallet, synced: &SyncedState, nodes: &mut Nodes, changes: &mut ChangeSet) {
    let snapshot = &synced.snapshot;
    let state = wallet.file.state();
    let recent = wallet.chain.ledger.since(Height::new(snapshot.height.get().saturating_sub(FINAL_DEPTH - 1)));
    for record in
        snapshot.waiting.iter().chain(recent).filter(|record| !record.is_ours() && has_note(wallet, &record.txid))
    {
        if !state.noted.contains_key(&record.txid)
            && let Ok(transaction) = nodes.raw_transaction(&record.txid)
        {
            changes.noted.insert(record.txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
        }
    }

    for (txid, old) in &state.noted {
        let record = snapshot.waiting.iter().chain(wallet.chain.ledger.records()).find(|found| found.txid == *txid);
        let is_over = match record {
            Some(record) if has_note(wallet, txid) => Place::at(record.height, snapshot.height) == Place::Final,
            // The ledger notices if a confirmed payment leaves the chain.
            Some(record) => record.height.is_some(),
            None => {
                follow_absent(wallet, synced, nodes, old, changes)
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
    wallet: &Wallet,
    synced: &SyncedState,
    nodes: &mut Nodes,
    old: &NotedPayment,
    changes: &mut ChangeSet,
) -> bool {
    // The node may only have restarted, or the payment has not reached it yet.
    if old.transaction.inputs.iter().all(|input| nodes.is_unspent(input.outpoint) == Some(true)) {
        return false;
    }

    let txid = old.transaction.txid();
    if let Some(new) = successor_of(wallet, nodes, &old.transaction, &synced.snapshot.waiting) {
        report_double_spend(wallet, synced, old, &new, changes);
        changes.merge(pass_on_notes(wallet, &old.transaction, &new));
        if has_note(wallet, &txid) {
            changes.noted.insert(new.txid(), Some(NotedPayment { time: old.time, transaction: new }));
        }
        return true;
    }

    if synced.snapshot.is_behind || wallet.file.state().ended.contains_key(&txid) {
        return false;
    }
    let Ok(rival) = rival_of(wallet, nodes, &old.transaction) else { return false };
    if let Some(rival) = rival {
        report_double_spend(wallet, synced, old, &rival, changes);
    }

    // A note waits for a later replacement.
    !has_note(wallet, &txid)
}

/// Warns once about a payment that has lost against `winner`, unless the payer has only raised the fee.
fn report_double_spend(
    wallet: &Wallet,
    synced: &SyncedState,
    old: &NotedPayment,
    winner: &Transaction,
    changes: &mut ChangeSet,
) {
    let txid = old.transaction.txid();
    let is_reported = wallet.file.state().ended.contains_key(&txid) || changes.ended.contains_key(&txid);
    if is_reported || synced.book().order_with(&txid).is_some() {
        return;
    }

    let received = received_in(wallet, &old.transaction);
    let conflict = Conflict { loser: &old.transaction, winner, was_confirmed: false };
    let outcome = conflict.outcome_for_payer(|lock| !wallet.is_mine(lock));

    // A payment without change takes its higher fee from the amount.
    let spends = |coin| winner.inputs.iter().any(|input| input.outpoint == coin);
    let has_all_coins = old.transaction.inputs.iter().all(|input| spends(input.outpoint));
    let pays_only_us = winner.outputs.iter().all(|output| wallet.is_mine(&output.lock));
    if outcome == Outcome::Replaced || (has_all_coins && pays_only_us) || received_in(wallet, winner) >= received {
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

fn received_in(wallet: &Wallet, transaction: &Transaction) -> Amount {
    let received = transaction.outputs.iter().filter(|output| wallet.is_mine(&output.lock));
    saturating_sum(received.map(|output| output.value))
}

/// Reports the news about incoming payments that the owner has not seen yet, and marks them as seen.
pub(super) fn report_incoming(wallet: &Wallet, changes: &mut ChangeSet) {
    let old = &wallet.file.state().news;
    changes.news.retain(|line| !old.contains(line));

    for line in old.iter().cloned().chain(changes.news.drain(..)) {
        wallet.events.emit(PaymentEvent::Incoming { line });
    }
    changes.seen.extend(old.iter().cloned());
}

/// Reports the news that waits in the file, without a sync.
pub fn report_stored_news(wallet: &mut Wallet) {
    let mut changes = ChangeSet::default();
    report_incoming(wallet, &mut changes);
    wallet.file.remember(&changes);
}
