//! A sync brings the wallet up to date. It returns the coins and the orders as a [`SyncedState`], and reports what has
//! changed as [events](crate::events). `catch_up` has its steps.
//!
//! | file | what |
//! |---|---|
//! | `update` | works out the new book, what to send again and what to report |
//! | `news` | the events about the orders |
//! | `incoming` | notices when a payment from others is lost or replaced |

mod incoming;
mod news;
mod update;

use std::time::Duration;

use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{ChangeSet, Snapshot};
use tally_wallet_core::orders::Terms;
use tally_wallet_core::orders::safeguards::BlindSpot;

use self::incoming::{follow_incoming, report_incoming};
use self::news::{describe_forgotten, unanswered_in};
use self::update::OrderUpdate;
use super::synced_state::{Refusals, observe};
use super::{LockedState, OnlineWallet, Result, SyncedState, Wallet, history};
use crate::events::{PaymentEvent, SourceEvent};
use crate::files::wallet_file::FileError;
use crate::sources::{Nodes, Scope};

pub use incoming::report_stored_news;

/// A node may be this many blocks behind another one without an event: the newest are still on their way.
const USUAL_LAG: u32 = 3;

/// How long a sync waits for another process, if it has something to store. That process may be waiting for its
/// owner's consent.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug)]
pub struct SyncOptions<'a> {
    /// A sync finds at least the coins, because the orders need them.
    pub scope: Scope,
    pub orders: OrderHandling,
    /// Whether a program syncs, and no person. Then status changes wait in the file for the owner.
    pub is_background: bool,
    /// Whether the caller runs a swap or channel, and explains a missing funding itself.
    pub is_for_contract: bool,
    /// Fetch only enough coins for this amount, if possible. For a wallet [without its cache](Wallet::without_cache).
    pub excerpt_for: Option<Amount>,
    /// What `partial create` pays, or a `send` without a purpose or `--again`. It may repeat or correct a cancelled payment.
    pub plain_send: Option<&'a Terms>,
}

impl SyncOptions<'_> {
    /// An ordinary sync for a person.
    pub fn new(scope: Scope) -> SyncOptions<'static> {
        SyncOptions {
            scope,
            orders: OrderHandling::Resend,
            is_background: false,
            is_for_contract: false,
            excerpt_for: None,
            plain_send: None,
        }
    }
}

/// What a sync does about the orders. Each includes the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderHandling {
    /// Finds out their statuses, as a dry run does. With a pinned node, no sync does more.
    Observe,
    /// Reports and stores what has changed. A cancellation stops here, so that it does not send the payment first.
    Report,
    /// Sends again what the node lacks.
    Resend,
}

impl Wallet {
    /// Asks a node what has happened to the wallet, and remembers what is useful the next time.
    pub fn sync(&mut self, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<SyncedState> {
        let synced =
            nodes.fetching_once(|nodes| catch_up(self, nodes, options)).inspect_err(|_| self.report_unanswered())?;

        self.file.remember(&synced.snapshot.changes);
        self.save_cache(nodes, &synced.snapshot);
        Ok(synced)
    }

    /// Locks the wallet, then syncs. It fails if news cannot be written to the wallet file.
    pub fn lock_and_sync(&mut self, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<LockedState> {
        let lock = self.lock()?;
        let synced =
            nodes.fetching_once(|nodes| catch_up(self, nodes, options)).inspect_err(|_| self.report_unanswered())?;

        // Each payment uses an address for its change. The next one stores that along with itself.
        let changes = &synced.snapshot.changes;
        if *changes == ChangeSet::used_rows(&changes.rows) {
            self.file.postpone(changes);
        } else {
            self.file.update_locked(&lock, changes)?;
        }
        self.save_cache(nodes, &synced.snapshot);
        Ok(LockedState::new(synced, Some(lock)))
    }

    fn report_unanswered(&self) {
        self.events.emit_all(unanswered_in(&self.file.state().book, |_| true));
    }
}

impl OnlineWallet {
    /// [`Wallet::sync`] with this wallet's nodes.
    pub fn sync(&mut self, options: SyncOptions<'_>) -> Result<SyncedState> {
        self.wallet.sync(&mut self.nodes, options)
    }

    /// [`Wallet::lock_and_sync`] with this wallet's nodes.
    pub fn lock_and_sync(&mut self, options: SyncOptions<'_>) -> Result<LockedState> {
        self.wallet.lock_and_sync(&mut self.nodes, options)
    }
}

fn catch_up(wallet: &mut Wallet, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<SyncedState> {
    wallet.follow_testnet(nodes);

    // Before any of these transactions is forgotten: a pruned node may not know their recipients later.
    for (txid, stored) in &wallet.file.state().book.graph().0 {
        wallet.chain.cache.learn(*txid, &stored.transaction);
    }

    // 1. Fetch the wallet's transactions and coins, and find out where those of the orders are.
    let snapshot = scan_and_report_lag(wallet, nodes, options.excerpt_for)?;
    let mut synced = observe(wallet, nodes, snapshot)?;

    // The scan may have seen two chains. The payments that it misses must not be sent to the new one.
    if wallet.has_missed_a_new_chain() {
        return catch_up(wallet, nodes, options);
    }

    if nodes.is_pinned() {
        // A payment of this command would store the book, which lacks these orders.
        if let Some(line) = describe_forgotten(&synced.forgotten) {
            wallet.events.emit(PaymentEvent::Incoming { line });
        }
    } else if options.orders != OrderHandling::Observe {
        // 2. Work out the new book, what to send again and what to report.
        let update = OrderUpdate::plan(wallet, &synced, &Refusals::new(), options)?;

        // 3. Commit that under the wallet's lock.
        if update.has_work(&wallet.file.state().book, wallet.ledger()) {
            synced = commit(wallet, nodes, synced, update, options)?;
        }
    }

    complete_snapshot(wallet, nodes, &mut synced, options);
    Ok(synced)
}

fn commit(
    wallet: &mut Wallet,
    nodes: &mut Nodes,
    synced: SyncedState,
    mut update: OrderUpdate,
    options: SyncOptions<'_>,
) -> Result<SyncedState> {
    let mut locked = match wallet.file.lock_within(if options.is_background { Duration::ZERO } else { PATIENCE }) {
        // That process may be sending or cancelling the very payment that seems unsent.
        Err(FileError::Locked { .. }) => {
            wallet.report_unanswered();
            return Ok(synced);
        }
        lock => LockedState::new(synced, lock.ok()),
    };

    // Another process can outdate the update, and so do the node's answers.
    let before_lock = wallet.file.state().book.clone();
    if wallet.file.refresh().is_ok() && wallet.file.state().book != before_lock {
        locked.rescan(wallet, nodes)?;
        update = OrderUpdate::plan(wallet, &locked, &Refusals::new(), options)?;
    }
    if !update.to_resend.is_empty() && !wallet.has_missed_a_new_chain() {
        let refusals = locked.resend(wallet, nodes, &update.to_resend)?;
        update = OrderUpdate::plan(wallet, &locked, &refusals, options)?;
    }

    if let Some(book) = update.book_before_events {
        locked.replace_book(book);
        // With a full disk, the owner needs the events all the more. Advice names the order, so it is safe.
        let _ = locked.store(wallet, &ChangeSet::default());
    }
    wallet.events.emit_all(update.events);

    locked.replace_book(update.book);
    if locked.store(wallet, &update.notes).is_err() {
        wallet.file.remember(&update.notes);
    }
    Ok(locked.unlock())
}

/// The part of a sync that changes no order.
fn complete_snapshot(wallet: &mut Wallet, nodes: &mut Nodes, synced: &mut SyncedState, options: SyncOptions<'_>) {
    // The payments that the node lacks keep their coins.
    synced.snapshot.promised = synced.review().reserved();
    if nodes.is_pinned() {
        reserve_expected(synced);
    }

    let changes = follow_incoming(wallet, synced, nodes);
    let snapshot = &mut synced.snapshot;
    snapshot.changes.merge(changes);
    wallet.chain.used_in_mempool = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied()).collect();

    // Look for the change of payment channels, once for each tip.
    if wallet.chain.channels_checked_at != Some(snapshot.tip) {
        snapshot.rests = wallet.find_channel_change(nodes, &mut snapshot.changes);
        wallet.chain.channels_checked_at = Some(snapshot.tip);
    }

    if options.scope == Scope::History {
        synced.snapshot.history = history::list_entries(wallet, synced, nodes);
    }

    // Light mode has compared its peers already.
    if let Nodes::Rpc(nodes) = nodes {
        nodes.compare(synced.snapshot.height, synced.snapshot.tip);
    }
    if !options.is_background {
        report_incoming(wallet, &mut synced.snapshot.changes);
    }
}

/// A payment that seems blocked or paused at a pinned node may go well on the other side of a split, so it keeps its
/// coins too.
fn reserve_expected(synced: &mut SyncedState) {
    let book = synced.book();
    let expected = book.attempts().filter(|attempt| attempt.is_expected() && !attempt.is_withdrawn);
    let absent = expected.map(|attempt| attempt.txid).filter(|txid| !synced.view().has(txid));
    let coins = Vec::from_iter(absent.flat_map(|txid| book.graph().inputs(&txid).map(move |coin| (coin, txid))));

    for (coin, txid) in coins {
        synced.snapshot.promised.entry(coin).or_insert(txid);
    }
}

/// A wait syncs many times, and reports a node that stays behind only once.
fn scan_and_report_lag(wallet: &mut Wallet, nodes: &mut Nodes, excerpt_for: Option<Amount>) -> Result<Snapshot> {
    let lag = |wallet: &Wallet| wallet.chain.tips.shorter_chain().filter(|spot| is_far_below(spot)).cloned();
    let was_reported = lag(wallet).is_some();

    let snapshot = wallet.scan(nodes, excerpt_for)?;
    if !was_reported && let Some(spot) = lag(wallet) {
        wallet.events.emit(SourceEvent::ShorterChain(spot));
    }
    Ok(snapshot)
}

fn is_far_below(spot: &BlindSpot) -> bool {
    let (BlindSpot::Behind { tip, highest } | BlindSpot::OtherBranch { tip, highest }) = *spot else { return false };
    tip.saturating_add(USUAL_LAG) < highest
}
