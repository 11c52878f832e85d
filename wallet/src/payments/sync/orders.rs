//! What a sync does about the orders, once it knows where their transactions are.

use std::time::Duration;

use super::news::{Refusals, report_status_changes, report_unanswered, report_unanswered_among};
use super::{OrderHandling, SyncOptions};
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::ledger::{ChangeSet, Snapshot};
use crate::orders::{Effect, Event, Sending};
use crate::payments::history::notes_of_ended;
use crate::payments::synced_state::{Observation, observe};
use crate::payments::{Result, SyncedState, Wallet};
use crate::sources::Nodes;

/// How long a sync waits for another process, if it has something to store. That process may be waiting for its
/// owner's consent.
const PATIENCE: Duration = Duration::from_secs(1);

/// Sends again what the node lacks, reports status changes, and forgets what is finished.
pub(super) fn follow_orders(
    wallet: &mut Wallet,
    nodes: &mut Nodes,
    snapshot: Snapshot,
    options: SyncOptions<'_>,
) -> Result<SyncedState> {
    let Observation { mut synced, mut to_resend } = observe(wallet, nodes, snapshot)?;
    if options.orders == OrderHandling::Observe || !has_work(wallet, &synced, options)? {
        return Ok(synced);
    }

    let lock = match wallet.file.lock_within(if options.is_background { Duration::ZERO } else { PATIENCE }) {
        // That process may be sending or cancelling the very payment that seems unsent.
        Err(FileError::Locked { .. }) => {
            report_unanswered(wallet);
            return Ok(synced);
        }
        // Without a lock nothing is stored, and the next sync finds the same again.
        lock => lock.ok(),
    };
    let before_lock = wallet.file.state().book.clone();
    if wallet.file.refresh().is_ok() && wallet.file.state().book != before_lock {
        to_resend = synced.rescan(wallet, nodes)?;
    }

    let refusals = if options.may_resend() { resend(wallet, &mut synced, nodes, to_resend)? } else { Refusals::new() };
    let changes = conclude(wallet, &mut synced, lock.as_ref(), &refusals, options)?;
    if lock.is_none_or(|lock| synced.store(wallet, &lock, &changes).is_err()) {
        wallet.file.remember(&changes);
    }
    Ok(synced)
}

/// Whether a sync has anything to send, to report or to store. Most do not, and need no lock.
fn has_work(wallet: &Wallet, synced: &SyncedState, options: SyncOptions<'_>) -> Result<bool> {
    let review = synced.review();
    let has_unsent = options.may_resend() && !review.unsent().is_empty();
    let has_news = !synced.snapshot.is_behind && !options.is_background && !review.news().is_empty();

    let mut tidied = synced.book().clone();
    if let Some(terms) = options.plain_send {
        tidied.doubt_failed_cancellations(synced.view(), terms);
    }
    if !synced.snapshot.is_behind {
        tidied.handle(&mut synced.view().clone(), Event::LookEnded)?;
    }

    // A higher tip alone is not worth a write, unless an order is open or its blocks concern this wallet.
    let mut stored = wallet.file.state().book.clone();
    let first_new = stored.highest_tip().unwrap_or_default().next();
    if stored.orders().is_empty() && wallet.chain.ledger.since(first_new).next().is_none() {
        stored.note_tip(wallet.chain.tips.highest_tip());
    }
    Ok(has_unsent || has_news || tidied != stored)
}

fn resend(wallet: &mut Wallet, synced: &mut SyncedState, nodes: &mut Nodes, effects: Vec<Effect>) -> Result<Refusals> {
    let mut accepted = Vec::new();
    let mut refusals = Refusals::new();
    for effect in effects {
        let Effect::Send(Sending { txid, .. }) = effect else { continue };
        match synced.submit(nodes, &txid, |parent| refusals.contains_key(parent)) {
            Ok(()) => accepted.push(txid),
            Err(error) => drop(refusals.insert(txid, error)),
        }
    }

    if !accepted.is_empty() {
        synced.rescan(wallet, nodes)?;
    }
    accepted.retain(|txid| !synced.view().has(txid));
    for txid in accepted {
        synced.assume_in_mempool(txid);
    }
    Ok(refusals)
}

/// Reports the status changes and tidies the book. Returns what else must be stored with it.
fn conclude(
    wallet: &mut Wallet,
    synced: &mut SyncedState,
    lock: Option<&FileLock>,
    refusals: &Refusals,
    options: SyncOptions<'_>,
) -> Result<ChangeSet> {
    if let Some(terms) = options.plain_send {
        synced.doubt_failed_cancellations(terms);
    }

    let mut changes = ChangeSet::default();
    // A payment that seems lost may only be in a block that this node lacks.
    if synced.snapshot.is_behind {
        report_unanswered_among(wallet, |txid| refusals.contains_key(txid) && !synced.view().has(txid));
        return Ok(changes);
    }

    if !options.is_background {
        let mut status_changes = Vec::new();
        for effect in synced.handle(Event::OwnerLooks { has_resent: options.may_resend() })? {
            match effect {
                // With a full disk, the owner needs the report all the more. Advice names the order, so it is safe.
                Effect::Store => drop(lock.map(|lock| synced.store_new_doubts(wallet, lock))),
                Effect::Tell(change) => status_changes.push(change),
                Effect::Send(_) => {}
            }
        }
        changes = report_status_changes(wallet, synced, &status_changes, refusals, options.is_for_contract);
        synced.handle(Event::NewsPrinted)?;
    }

    changes.merge(notes_of_ended(wallet, synced));
    synced.handle(Event::LookEnded)?;
    Ok(changes)
}
