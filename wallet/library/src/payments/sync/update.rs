//! The second step of a sync: what follows for the orders from the node's answers. It has no I/O, and changes nothing.

use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::{ChangeSet, Ledger};
use tally_wallet_core::orders::safeguards::StatusChange;
use tally_wallet_core::orders::{Book, Effect, Event};

use super::news::{describe_changes, describe_forgotten, moved_notes, unanswered_in};
use super::{OrderHandling, SyncOptions};
use crate::events::PaymentEvent;
use crate::payments::history::notes_of_ended;
use crate::payments::synced_state::Refusals;
use crate::payments::{Result, SyncedState, Wallet};

/// What a sync commits, in the order of the fields.
#[derive(Default)]
pub(super) struct OrderUpdate {
    /// The transactions that the node lacks. Its answers need another update.
    pub to_resend: Vec<Txid>,
    /// The book with the doubts that the events cause, if they cause any. The owner may act on an event even if the
    /// program crashes right after printing it.
    pub book_before_events: Option<Book>,
    pub events: Vec<PaymentEvent>,
    /// The book that counts the events as reported, without the orders that are finished.
    pub book: Book,
    /// Other changes to the wallet file, saved in the same write as the book.
    pub notes: ChangeSet,
}

impl OrderUpdate {
    pub fn plan(wallet: &Wallet, synced: &SyncedState, refusals: &Refusals, options: SyncOptions<'_>) -> Result<Self> {
        let may_resend = options.orders == OrderHandling::Resend;
        let mut book = synced.book().clone();
        let mut view = synced.view().clone();
        let mut update = OrderUpdate::default();
        update.notes.news.extend(describe_forgotten(&synced.forgotten));

        if may_resend {
            update.to_resend = synced.review().to_send();
        }
        if let Some(terms) = options.plain_send {
            book.doubt_failed_cancellations(&view, terms);
        }

        // A payment that seems lost may only be in a block that this node lacks.
        if synced.snapshot.is_behind {
            let events = unanswered_in(&book, |txid| refusals.contains_key(txid) && !view.has(txid));
            return Ok(OrderUpdate { events, book, ..update });
        }

        if !options.is_background {
            let effects = book.handle(&mut view, Event::OwnerLooks { has_resent: may_resend })?;
            let told = |effect| if let Effect::Tell(change) = effect { Some(change) } else { None };
            let changes: Vec<StatusChange> = effects.into_iter().filter_map(told).collect();

            update.book_before_events = (book.doubts() != wallet.file.state().book.doubts()).then(|| book.clone());
            update.events = describe_changes(wallet, synced, &changes, refusals, options.is_for_contract);
            update.notes.merge(moved_notes(wallet, synced, &changes));
            match options.plain_send {
                Some(_) => book.note_news_printed_by_send(&view),
                None => drop(book.handle(&mut view, Event::NewsPrinted)?),
            }
        }

        update.notes.merge(notes_of_ended(wallet, synced, &book.review(&view)));
        book.handle(&mut view, Event::LookEnded)?;

        let merges = synced.buried_merges(&wallet.chain);
        if !merges.is_empty() {
            book.forget_transactions(&view, &merges);
        }
        Ok(OrderUpdate { book, ..update })
    }

    /// Whether there is anything to send, to report or to store. Most syncs have nothing, and need no lock.
    pub fn has_work(&self, stored: &Book, ledger: &Ledger) -> bool {
        // A higher tip alone is not worth a write, unless an order is open or its blocks concern this wallet.
        let mut stored = stored.clone();
        let first_new = stored.highest_tip().unwrap_or_default().next();
        if stored.orders().is_empty() && ledger.since(first_new).next().is_none() {
            stored.note_tip(self.book.highest_tip().unwrap_or_default());
        }

        !self.to_resend.is_empty() || !self.events.is_empty() || self.book != stored
    }
}
