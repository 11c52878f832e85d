//! The entries of the history: the transactions that the node has, and those that are unsent or gone.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{ChangeSet, EndReason, EndedPayment, Ending, Entry, Net, saturating_sum};
use tally_wallet_core::orders::{Attempt, Fate, Order, Review};

use crate::payments::dates::Dates;
use crate::payments::{SyncedState, Wallet};
use crate::sources::Nodes;

/// The amount that each lock receives.
pub type Payees = BTreeMap<LockHash, Amount>;

/// The whole history, newest first.
pub fn list_entries(wallet: &Wallet, synced: &SyncedState, nodes: &mut Nodes) -> Vec<Entry> {
    let mut present = wallet.chain.ledger.history(&synced.snapshot.waiting);
    let dates = Dates::ask(nodes, &wallet.params);
    for entry in &mut present {
        entry.time = dates.of(entry.height, entry.time);
    }

    let absent = absent_entries(wallet, synced, &present);
    merge(present, absent)
}

/// The transactions that no node has: first those that will be sent again, then those that are gone, newest first.
fn absent_entries(wallet: &Wallet, synced: &SyncedState, present: &[Entry]) -> Vec<Entry> {
    let mut ended = wallet.file.state().ended.clone();
    ended.extend(synced.snapshot.changes.ended.iter().filter_map(|(txid, new)| Some((*txid, new.clone()?))));
    ended.retain(|txid, _| synced.snapshot.changes.ended.get(txid) != Some(&None));

    let review = synced.review();
    let is_shown = |attempt: &&Attempt| attempt.is_unanswered() || attempt.was_accepted();
    for attempt in
        synced.book().attempts().filter(is_shown).filter(|attempt| !synced.view().hidden.contains(&attempt.txid))
    {
        ended.remove(&attempt.txid);
        ended.extend(as_ended(wallet, synced, &review, attempt).map(|absent| (attempt.txid, absent)));
    }

    let is_there: BTreeSet<Txid> = present.iter().map(|entry| entry.txid).collect();
    let absent = ended.iter().filter(|(txid, _)| !is_there.contains(txid));
    let mut absent: Vec<Entry> = absent.map(|(txid, ended)| entry(*txid, ended, review.is_planned(txid))).collect();
    absent.sort_by_key(|entry| (!entry.is_unsent, Reverse(entry.time)));
    absent
}

/// Merges two lists that have the newest entry first. A block's time is not exact, so a replaced transaction stays
/// below its replacement whatever the times say.
fn merge(present: Vec<Entry>, absent: Vec<Entry>) -> Vec<Entry> {
    let mut unlisted: BTreeSet<Txid> = present.iter().map(|entry| entry.txid).collect();
    let mut absent = absent.into_iter().peekable();
    let mut merged = Vec::new();

    for entry in present {
        let is_newer = |other: &Entry| {
            let replacement = other.ended.as_ref().and_then(|ending| ending.by);
            let must_wait = replacement.is_some_and(|txid| unlisted.contains(&txid));
            other.is_unsent || (entry.height.is_some() && other.time >= entry.time && !must_wait)
        };
        while let Some(other) = absent.next_if(is_newer) {
            merged.push(other);
        }

        unlisted.remove(&entry.txid);
        merged.push(entry);
    }
    merged.extend(absent);
    merged
}

fn entry(txid: Txid, absent: &EndedPayment, is_unsent: bool) -> Entry {
    let reason = if absent.replaced_by.is_some() { EndReason::Replaced } else { EndReason::Lost };
    let net = Net::new(absent.received, absent.paid);
    let ending = Ending { reason, by: absent.replaced_by, net, is_reorganised: absent.is_reorganised };
    Entry {
        txid,
        height: None,
        time: absent.time,
        net: if is_unsent { net } else { Net::new(Amount::ZERO, Amount::ZERO) },
        fee: Amount::ZERO,
        confirmations: 0,
        ended: (!is_unsent).then_some(ending),
        is_unsent,
        is_ours: absent.paid > Amount::ZERO,
        paths: Vec::new(),
    }
}

/// What the history remembers of the orders that the book is about to forget.
pub fn notes_of_ended(wallet: &Wallet, synced: &SyncedState, review: &Review<'_>) -> ChangeSet {
    let mut changes = ChangeSet::default();

    let attempts = review.ended_orders().into_iter().flat_map(Order::attempts);
    for attempt in attempts.filter(|attempt| attempt.was_accepted()) {
        changes.ended.insert(attempt.txid, as_ended(wallet, synced, review, attempt));
        for lock in payees_of(wallet, synced, &attempt.txid).into_keys() {
            changes.merge(ChangeSet::paid(lock, attempt.time));
        }
    }
    changes
}

/// An attempt as the history remembers it. `None` if a node has it.
fn as_ended(wallet: &Wallet, synced: &SyncedState, review: &Review<'_>, attempt: &Attempt) -> Option<EndedPayment> {
    let transaction = synced.book().graph().get(&attempt.txid).filter(|_| !synced.view().has(&attempt.txid))?;

    // From one of its own addresses to another, the wallet receives nothing. From a policy it does.
    let spends_own = transaction.inputs.iter().any(|input| wallet.is_mine(&input.witness.policy.hash()));
    let received = transaction.outputs.iter().filter(|output| !spends_own && wallet.is_mine(&output.lock));
    Some(EndedPayment {
        time: attempt.time,
        received: saturating_sum(received.map(|output| output.value)),
        paid: saturating_sum(payees_of(wallet, synced, &attempt.txid).into_values()),
        replaced_by: if let Fate::Blocked { by } = review.fate(attempt.txid) { by } else { None },
        is_reorganised: false,
        is_dropped: false,
    })
}

/// What others receive from a stored transaction.
pub fn payees_of(wallet: &Wallet, synced: &SyncedState, txid: &Txid) -> Payees {
    let outputs = synced.book().graph().get(txid).into_iter().flat_map(|transaction| &transaction.outputs);
    let mut payees = Payees::new();
    for output in outputs.filter(|output| !wallet.is_mine_or_policy(&output.lock)) {
        let sum = payees.entry(output.lock).or_default();
        *sum = saturating_sum([*sum, output.value]);
    }
    payees
}
