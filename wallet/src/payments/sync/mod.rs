//! A sync brings the wallet up to date. It returns the coins and the orders as a [`SyncedState`], and reports what has
//! changed as [events](crate::events). `catch_up` has its steps.
//!
//! | file | what |
//! |---|---|
//! | `orders` | sends again what the node lacks, and stores what has changed |
//! | `news` | the events about the orders |
//! | `incoming` | notices when a payment from others is lost or replaced |

mod incoming;
mod news;
mod orders;

use tally_primitives::units::{Amount, Height};

use self::incoming::{follow_incoming, report_incoming};
use self::news::report_unanswered;
use self::orders::follow_orders;
use super::{OnlineWallet, Result, SyncedState, Wallet, history};
use crate::events::SourceEvent;
use crate::files::replace::FileLock;
use crate::ledger::Snapshot;
use crate::orders::{BlindSpot, Terms};
use crate::sources::{Nodes, Scope};

pub use incoming::report_stored_news;

/// A node may be this many blocks behind another one without an event: the newest are still on their way.
const USUAL_LAG: u32 = 3;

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
    /// What a `send` without a purpose or `--again` pays. It may be meant to replace a cancelled payment.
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
    pub fn sync(&mut self, options: SyncOptions<'_>) -> Result<SyncedState> {
        self.wallet.sync(&mut self.nodes, options)
    }

    /// Locks the wallet, then syncs. A payment keeps the lock until a node has accepted it: otherwise two processes
    /// could select the same coins, and the payment with the higher fee would replace the other.
    pub fn lock_and_sync(&mut self, options: SyncOptions<'_>) -> Result<(FileLock, SyncedState)> {
        let lock = self.wallet.lock()?;
        let synced = self.wallet.sync_locked(&lock, &mut self.nodes, options)?;
        Ok((lock, synced))
    }
}

impl Wallet {
    /// Asks a node what has happened to the wallet, and remembers what is useful the next time.
    pub fn sync(&mut self, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<SyncedState> {
        let synced = catch_up(self, nodes, options).inspect_err(|_| report_unanswered(self))?;

        self.file.remember(&synced.snapshot.changes);
        self.save_cache(&synced.snapshot);
        Ok(synced)
    }

    /// [`Wallet::sync`] for a caller that holds the lock. It fails if the wallet file cannot be written.
    pub fn sync_locked(&mut self, lock: &FileLock, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<SyncedState> {
        let synced = catch_up(self, nodes, options).inspect_err(|_| report_unanswered(self))?;

        self.file.update_locked(lock, &synced.snapshot.changes)?;
        self.save_cache(&synced.snapshot);
        Ok(synced)
    }
}

fn catch_up(wallet: &mut Wallet, nodes: &mut Nodes, options: SyncOptions<'_>) -> Result<SyncedState> {
    // Before any of these transactions is forgotten: a pruned node may not know their recipients later.
    for (txid, stored) in &wallet.file.state().book.graph().0 {
        wallet.chain.cache.learn(*txid, &stored.transaction);
    }

    // 1. Scan the chain for the wallet's transactions and coins.
    let snapshot = scan_and_report_lag(wallet, nodes, options.excerpt_for)?;

    // 2. Follow the orders. Those that the node lacks keep their coins.
    let mut synced = follow_orders(wallet, nodes, snapshot, options)?;
    synced.snapshot.promised = synced.review().reserved();

    // 3. Follow the payments from others.
    let changes = follow_incoming(wallet, &synced, nodes);
    let snapshot = &mut synced.snapshot;
    snapshot.changes.merge(changes);
    wallet.chain.used_in_mempool = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied()).collect();

    // 4. Look for the change of payment channels, once for each tip.
    if wallet.chain.channels_checked_at != Some(snapshot.tip) {
        snapshot.rests = wallet.find_channel_change(nodes, &mut snapshot.changes);
        wallet.chain.channels_checked_at = Some(snapshot.tip);
    }

    // 5. List the history, if the command needs it.
    if options.scope == Scope::History {
        synced.snapshot.history = history::list_entries(wallet, &synced, nodes);
    }

    // 6. Report nodes that disagree, and the news of step 3. Light mode has compared its peers already.
    if let Nodes::Rpc(nodes) = nodes {
        nodes.compare(synced.snapshot.height, synced.snapshot.tip);
    }
    if !options.is_background {
        report_incoming(wallet, &mut synced.snapshot.changes);
    }
    Ok(synced)
}

/// A wait syncs many times, and reports a node that stays behind only once.
fn scan_and_report_lag(wallet: &mut Wallet, nodes: &mut Nodes, excerpt_for: Option<Amount>) -> Result<Snapshot> {
    let lag = |wallet: &Wallet| wallet.chain.tips.shorter_chain().and_then(event_if_far_below);
    let was_reported = lag(wallet).is_some();

    let snapshot = wallet.scan(nodes, wallet.file.state().rows, excerpt_for)?;
    if !was_reported && let Some(event) = lag(wallet) {
        wallet.events.emit(event);
    }
    Ok(snapshot)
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
