//! A sync brings the wallet up to date: it scans the chain, follows the orders and the incoming payments, and saves
//! what it has found. It returns the coins, and reports everything else as [events](crate::events).

use std::time::Duration;

use tally_primitives::units::{Amount, Height};

use super::dates::Dates;
use super::news::Refusals;
use super::{OnlineWallet, Result, Wallet};
use crate::events::{FileEvent, PaymentEvent, SourceEvent};
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::ledger::{ChangeSet, Rows, Snapshot};
use crate::orders::{BlindSpot, Effect, Event, Sending};
use crate::sources::{Nodes, Scope, scan_chain};

/// A node may be this many blocks behind another one without an event: the newest are still on their way.
const USUAL_LAG: u32 = 3;

/// How long a sync waits for another process, if it has something to store. That process may be waiting for its
/// owner's consent.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug)]
pub struct SyncOptions {
    pub scope: Scope,
    pub orders: OrderHandling,
    /// Whether a program syncs, and no person. Then status changes wait in the file for the owner.
    pub is_background: bool,
    /// Whether the caller runs a swap or channel, and explains a missing funding itself.
    pub is_for_contract: bool,
    /// Fetch only enough coins for this amount, if possible. For a wallet [without its cache](Wallet::without_cache).
    pub excerpt_for: Option<Amount>,
}

impl SyncOptions {
    /// An ordinary sync for a person.
    pub fn new(scope: Scope) -> SyncOptions {
        SyncOptions {
            scope,
            orders: OrderHandling::Resend,
            is_background: false,
            is_for_contract: false,
            excerpt_for: None,
        }
    }

    fn may_resend(self) -> bool {
        self.orders == OrderHandling::Resend
    }
}

/// What a sync does about the orders. Each includes the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderHandling {
    /// Finds out their statuses, as a dry run does.
    Observe,
    /// Reports and stores what has changed. A cancellation stops here, so that it does not send the payment first.
    Report,
    /// Sends again what the node lacks.
    Resend,
}

impl OnlineWallet {
    pub fn sync(&mut self, options: SyncOptions) -> Result<Snapshot> {
        self.wallet.sync(&mut self.nodes, options)
    }

    /// Locks the wallet, then syncs. A payment keeps the lock until a node has accepted it: otherwise two processes
    /// could select the same coins, and the payment with the higher fee would replace the other.
    pub fn lock_and_sync(&mut self, options: SyncOptions) -> Result<(FileLock, Snapshot)> {
        let lock = self.wallet.lock()?;
        let snapshot = self.wallet.sync_locked(&lock, &mut self.nodes, options)?;
        Ok((lock, snapshot))
    }
}

impl Wallet {
    /// Asks a node what has happened to the wallet, and remembers what is useful the next time.
    pub fn sync(&mut self, nodes: &mut Nodes, options: SyncOptions) -> Result<Snapshot> {
        let snapshot = self.catch_up_and_report(nodes, options)?;

        self.file.remember(&snapshot.changes);
        self.try_save_cache(&snapshot);
        Ok(snapshot)
    }

    /// [`Wallet::sync`] for a caller that holds the lock.
    pub fn sync_locked(&mut self, lock: &FileLock, nodes: &mut Nodes, options: SyncOptions) -> Result<Snapshot> {
        let snapshot = self.catch_up_and_report(nodes, options)?;

        self.file.update_locked(lock, &snapshot.changes)?;
        self.save_cache(&snapshot);
        Ok(snapshot)
    }

    fn catch_up_and_report(&mut self, nodes: &mut Nodes, options: SyncOptions) -> Result<Snapshot> {
        let mut snapshot = self.catch_up(nodes, options).inspect_err(|_| self.report_unanswered())?;
        if !options.is_background {
            self.report_incoming(&mut snapshot.changes);
        }
        Ok(snapshot)
    }

    fn catch_up(&mut self, nodes: &mut Nodes, options: SyncOptions) -> Result<Snapshot> {
        let scope = options.scope;

        // Before any of these transactions is forgotten: a pruned node may not know their recipients later.
        for (txid, stored) in &self.file.state().book.graph().0 {
            self.cache.learn(*txid, &stored.transaction);
        }

        let was_reported = self.blind_spots.iter().any(|spot| event_if_far_below(spot).is_some());
        let mut snapshot = self.scan(self.file.state().rows, nodes, scope, options.excerpt_for)?;
        if !was_reported && let Some(event) = self.shorter_chain.as_ref().and_then(event_if_far_below) {
            self.events.emit(event);
        }

        if scope != Scope::Addresses {
            snapshot = self.follow_orders(nodes, snapshot, options)?;
            let changes = self.follow_incoming(nodes, &snapshot);
            snapshot.changes.merge(changes);
            snapshot.promised = self.review().reserved();
        }

        self.waiting = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied()).collect();
        if scope != Scope::Addresses && self.rests_at != Some(snapshot.tip) {
            snapshot.rests = self.find_rests(nodes, &mut snapshot.changes);
            self.rests_at = Some(snapshot.tip);
        }

        if scope == Scope::History {
            snapshot.history = self.ledger.history(&snapshot.waiting);
            let dates = Dates::ask(nodes, &self.params);
            for entry in &mut snapshot.history {
                entry.time = dates.of(entry.height, entry.time);
            }
            self.add_absent(&mut snapshot);
        }

        // Light mode has compared its peers already.
        if let Nodes::Rpc(nodes) = nodes {
            nodes.compare(snapshot.height, snapshot.tip);
        }
        Ok(snapshot)
    }

    /// Looks for payments beyond `gap` unused addresses, and again beyond each payment that it finds.
    pub fn look_far(&mut self, nodes: &mut Nodes, gap: u32) -> Result<()> {
        loop {
            let rows = self.file.state().rows;
            let mut far = rows;
            far.look_beyond(gap);
            let snapshot = self.scan(far, nodes, Scope::Coins, None)?;
            self.file.remember(&snapshot.changes);
            if self.file.state().rows == rows {
                return Ok(());
            }
        }
    }

    fn scan(&mut self, rows: Rows, nodes: &mut Nodes, scope: Scope, excerpt_for: Option<Amount>) -> Result<Snapshot> {
        let excerpt = excerpt_for.map(|amount| self.look_for_excerpt(amount, rows, nodes)).transpose()?.flatten();
        if excerpt.is_some() {
            self.ledger_excerpt = excerpt_for;
        } else if excerpt_for.or(self.ledger_excerpt).is_some() {
            // A complete scan builds on the cache, never on an excerpt.
            self.load_cache();
        }

        let last_seen = self.ledger.blocks.last().map(|block| block.height);
        let known = last_seen.max(self.file.state().book.highest_tip());
        self.highest_tip = self.highest_tip.max(known.unwrap_or_default());

        let path = Some(self.file.path.as_path());
        let mut snapshot = match excerpt {
            Some(snapshot) => snapshot,
            None => {
                self.seen_branch.remember(&self.ledger);
                scan_chain(&mut self.addresses, &mut self.ledger, rows, scope, nodes, path)?
            }
        };

        self.highest_tip = self.highest_tip.max(snapshot.height);
        self.shorter_chain = self.compare_with_highest_tip(nodes, &snapshot)?;
        snapshot.is_behind =
            self.is_hidden_by_gap(&snapshot, last_seen) || matches!(self.shorter_chain, Some(BlindSpot::Behind { .. }));
        Ok(snapshot)
    }

    fn compare_with_highest_tip(&self, nodes: &mut Nodes, snapshot: &Snapshot) -> Result<Option<BlindSpot>> {
        let tip = snapshot.height;
        let highest = self.highest_tip;
        if tip >= highest {
            return Ok(None);
        }

        // An excerpt lacks transactions on every branch.
        let is_other = self.ledger_excerpt.is_none() && self.seen_branch.differs_from(&self.ledger, snapshot, nodes)?;
        Ok(Some(if is_other { BlindSpot::OtherBranch { tip, highest } } else { BlindSpot::Behind { tip, highest } }))
    }

    /// Reports once that the node began with a snapshot. Returns whether it may lack transactions that the wallet
    /// waits for.
    fn is_hidden_by_gap(&mut self, snapshot: &Snapshot, last_seen: Option<Height>) -> bool {
        let Some(gap) = snapshot.gap_until else { return false };

        *self.suffers_from_gap.get_or_insert_with(|| {
            self.events.emit(SourceEvent::HistoryMissing { until: gap });
            let has_older_order = self.file.state().book.orders().iter().any(|order| order.height() < Some(gap));
            has_older_order || last_seen.is_some_and(|height| height < gap)
        })
    }

    /// Without the lock two processes could write at the same time, and both results would be lost.
    pub(super) fn try_save_cache(&mut self, snapshot: &Snapshot) {
        if let Ok(_lock) = self.file.try_lock() {
            self.save_cache(snapshot);
        }
    }

    /// An unwritten cache only costs time. Findings of a node that is behind or lacks history are not kept: another
    /// node knows more. Neither are findings whose news the wallet's file lacks: only the old cache lets the next sync
    /// notice that a payment has left the chain. And only the old cache shows that a shorter chain is another branch.
    fn save_cache(&mut self, snapshot: &Snapshot) {
        let is_partial = snapshot.gap_until.is_some() || self.ledger_excerpt.is_some();
        if snapshot.is_behind || self.shorter_chain.is_some() || is_partial || self.file.has_unwritten_news() {
            return;
        }

        let saved = self.cache.save(&self.file.path, &self.addresses, &mut self.ledger);
        if let Err(error @ FileError::Occupied { .. }) = saved {
            self.events.emit(FileEvent::CacheOccupied(error));
        }
    }

    /// Reports the news about incoming payments that the owner has not seen yet, and marks them as seen.
    fn report_incoming(&self, changes: &mut ChangeSet) {
        let old = &self.file.state().news;
        changes.news.retain(|line| !old.contains(line));

        for line in old.iter().cloned().chain(changes.news.drain(..)) {
            self.events.emit(PaymentEvent::Incoming { line });
        }
        changes.seen.extend(old.iter().cloned());
    }

    /// Reports the news that waits in the file, without a sync.
    pub fn report_stored_news(&mut self) {
        let mut changes = ChangeSet::default();
        self.report_incoming(&mut changes);
        self.file.remember(&changes);
    }

    /// Scans again within a command. Returns what to send again.
    pub(super) fn rescan(&mut self, nodes: &mut Nodes, snapshot: &mut Snapshot) -> Result<Vec<Effect>> {
        *snapshot = self.scan(self.file.state().rows, nodes, Scope::Coins, self.ledger_excerpt)?;
        self.observe(nodes, snapshot)
    }

    /// Sends again what the node lacks, reports status changes, and forgets what is finished. Returns the snapshot
    /// after that.
    pub(super) fn follow_orders(
        &mut self,
        nodes: &mut Nodes,
        mut snapshot: Snapshot,
        options: SyncOptions,
    ) -> Result<Snapshot> {
        let mut sends = self.observe(nodes, &snapshot)?;
        self.earlier_doubts = self.book.doubts();
        if options.orders == OrderHandling::Observe || !self.has_work(&snapshot, options)? {
            return Ok(snapshot);
        }

        let lock = match self.file.lock_within(if options.is_background { Duration::ZERO } else { PATIENCE }) {
            // That process may be sending or cancelling the very payment that seems unsent.
            Err(FileError::Locked { .. }) => {
                self.report_unanswered();
                return Ok(snapshot);
            }
            // Without a lock nothing is stored, and the next sync finds the same again.
            lock => lock.ok(),
        };
        let before_lock = self.file.state().book.clone();
        if self.file.refresh().is_ok() && self.file.state().book != before_lock {
            sends = self.rescan(nodes, &mut snapshot)?;
        }

        let refusals = if options.may_resend() { self.resend(nodes, &mut snapshot, sends)? } else { Refusals::new() };
        let changes = self.conclude(lock.as_ref(), &snapshot, &refusals, options)?;
        if lock.is_none_or(|lock| self.store(&lock, &changes).is_err()) {
            self.file.remember(&changes);
        }
        Ok(snapshot)
    }

    /// Whether a sync has anything to send, to report or to store. Most do not, and need no lock.
    fn has_work(&self, snapshot: &Snapshot, options: SyncOptions) -> Result<bool> {
        let review = self.review();
        let has_unsent = options.may_resend() && !review.unsent().is_empty();
        let has_news = !snapshot.is_behind && !options.is_background && !review.news().is_empty();

        let mut tidied = self.book.clone();
        if !snapshot.is_behind {
            tidied.handle(&mut self.view.clone(), Event::LookEnded)?;
        }

        // A higher tip alone is not worth a write, unless an order is open or its blocks concern this wallet.
        let mut stored = self.file.state().book.clone();
        let first_new = stored.highest_tip().unwrap_or_default().next();
        if stored.orders().is_empty() && self.ledger.since(first_new).next().is_none() {
            stored.note_tip(self.highest_tip);
        }
        Ok(has_unsent || has_news || tidied != stored)
    }

    fn resend(&mut self, nodes: &mut Nodes, snapshot: &mut Snapshot, effects: Vec<Effect>) -> Result<Refusals> {
        let mut accepted = Vec::new();
        let mut refusals = Refusals::new();
        for effect in effects {
            let Effect::Send(Sending { txid, .. }) = effect else { continue };
            match self.submit(nodes, &txid, |parent| refusals.contains_key(parent)) {
                Ok(()) => accepted.push(txid),
                Err(error) => drop(refusals.insert(txid, error)),
            }
        }

        if !accepted.is_empty() {
            self.rescan(nodes, snapshot)?;
        }
        // A peer need not announce what it has just accepted.
        accepted.retain(|txid| !self.view.has(txid));
        for txid in accepted {
            self.view = self.review().view_with(txid);
        }
        Ok(refusals)
    }

    /// Reports the status changes and tidies the book. Returns what else must be stored with it.
    fn conclude(
        &mut self,
        lock: Option<&FileLock>,
        snapshot: &Snapshot,
        refusals: &Refusals,
        options: SyncOptions,
    ) -> Result<ChangeSet> {
        let mut changes = ChangeSet::default();
        // A payment that seems lost may only be in a block that this node lacks.
        if snapshot.is_behind {
            self.report_unanswered_among(|txid| refusals.contains_key(txid) && !self.view.has(txid));
            return Ok(changes);
        }

        if !options.is_background {
            let mut status_changes = Vec::new();
            for effect in self.handle(Event::OwnerLooks { has_resent: options.may_resend() })? {
                match effect {
                    // With a full disk, the owner needs the report all the more. Advice names the order, so it is safe.
                    Effect::Store => drop(lock.map(|lock| self.store_new_doubts(lock))),
                    Effect::Tell(change) => status_changes.push(change),
                    Effect::Send(_) => {}
                }
            }
            changes = self.report_status_changes(&status_changes, refusals, options.is_for_contract);
            self.handle(Event::NewsPrinted)?;
        }

        changes.merge(self.notes_of_ended());
        self.handle(Event::LookEnded)?;
        Ok(changes)
    }

    /// Everything else can wait for the end of the sync.
    pub(super) fn store_new_doubts(&mut self, lock: &FileLock) -> Result<(), FileError> {
        if self.book.doubts() == self.file.state().book.doubts() {
            return Ok(());
        }
        self.store(lock, &ChangeSet::default())
    }
}

fn event_if_far_below(spot: &BlindSpot) -> Option<SourceEvent> {
    let is_far = |tip: Height, highest| tip.saturating_add(USUAL_LAG) < highest;
    match *spot {
        BlindSpot::Behind { tip, highest } if is_far(tip, highest) => Some(SourceEvent::Behind { tip, highest }),
        BlindSpot::OtherBranch { tip, highest } if is_far(tip, highest) => {
            Some(SourceEvent::OtherBranch { tip, highest })
        }
        _ => None,
    }
}
