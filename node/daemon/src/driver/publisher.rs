//! What other threads follow without a call: the node's events, the status of the chain, and new work for miners.

use std::time::Duration;

use tally_node_core::chain::{Chain, Tip};
use tally_node_core::input::WallClock;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_rpc::events::{Event, RemovalReason};
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

/// Number of events that a slow subscriber may be behind before it misses some.
const EVENTS_KEPT: usize = 4096;

/// How often the status is published during the initial sync.
const STATUS_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Publisher {
    events: broadcast::Sender<Event>,
    work: watch::Sender<WorkStamp>,
    status: watch::Sender<ChainStatus>,
    status_published_at: Instant,
    block_cap: Option<usize>,
}

/// The reading side of a [`Publisher`].
#[derive(Clone)]
pub(super) struct Subscriptions {
    /// Only a sender can make receivers without collecting events itself.
    pub events: broadcast::Sender<Event>,
    pub work: watch::Receiver<WorkStamp>,
    pub status: watch::Receiver<ChainStatus>,
}

impl Publisher {
    pub fn new(chain: &Chain) -> Self {
        Self {
            events: broadcast::Sender::new(EVENTS_KEPT),
            work: watch::Sender::new(WorkStamp { tip: chain.tip().hash, sequence: 0, clock: chain.clock() }),
            status: watch::Sender::new(ChainStatus::of(chain)),
            status_published_at: Instant::now(),
            block_cap: None,
        }
    }

    pub fn subscribe(&self) -> Subscriptions {
        Subscriptions { events: self.events.clone(), work: self.work.subscribe(), status: self.status.subscribe() }
    }

    /// Sends an event to the subscribers, and wakes the miners if it changes the block template.
    pub fn publish_event(&self, event: Event) {
        match &event {
            Event::TipChanged { new, .. } => self.work.send_modify(|work| {
                work.tip = *new;
                work.sequence += 1;
            }),
            // `TipChanged` has already counted the transactions that a block confirms or makes invalid.
            Event::TransactionRemoved { reason: RemovalReason::Confirmed | RemovalReason::Conflict, .. } => {}
            Event::TransactionAccepted { .. } | Event::TransactionRemoved { .. } => {
                self.work.send_modify(|work| work.sequence += 1);
            }
            _ => {}
        }

        // It fails if there are no subscribers, which is fine.
        let _ = self.events.send(event);
    }

    /// Wakes the miners if somebody has set the clock, because their work needs the new time.
    pub fn publish_clock(&self, clock: WallClock) {
        self.work.send_if_modified(|work| {
            if work.clock == clock {
                return false;
            }
            work.clock = clock;
            work.sequence += 1;
            true
        });
    }

    /// Wakes the miners if somebody has changed the cap, because their templates are too large or too small.
    pub fn publish_block_cap(&mut self, block_cap: Option<usize>) {
        if self.block_cap != block_cap {
            self.block_cap = block_cap;
            self.work.send_modify(|work| work.sequence += 1);
        }
    }

    pub fn publish_status(&mut self, chain: &Chain) {
        if self.status.borrow().describes(chain) || self.is_tip_held_back(chain) {
            return;
        }

        self.status.send_replace(ChainStatus::of(chain));
        self.status_published_at = Instant::now();
    }

    /// Whether readers have waited long enough for a tip that is not committed yet.
    pub fn is_status_overdue(&self, chain: &Chain) -> bool {
        self.is_tip_held_back(chain) && self.status_published_at.elapsed() >= STATUS_INTERVAL
    }

    /// During the initial sync the node collects blocks before it commits them. Readers must not see such a tip,
    /// because a kill could undo it.
    fn is_tip_held_back(&self, chain: &Chain) -> bool {
        chain.is_syncing() && chain.has_unflushed() && self.status.borrow().tip.hash != chain.tip().hash
    }
}

/// The chain after the last turn of the node's thread. Readers get it without waiting for the thread, which may be busy
/// connecting blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainStatus {
    pub tip: Tip,
    pub best_header: BlockHash,
    pub headers: Height,
    /// Whether the tip is far behind the best header, and catching up.
    pub initial_sync: bool,
    pub genesis: BlockHash,
}

impl ChainStatus {
    fn of(chain: &Chain) -> Self {
        let best = chain.best_header();
        Self {
            tip: chain.tip(),
            best_header: best.hash,
            headers: best.height,
            initial_sync: chain.is_syncing(),
            genesis: chain.genesis_hash(),
        }
    }

    fn describes(&self, chain: &Chain) -> bool {
        self.tip.hash == chain.tip().hash
            && self.best_header == chain.best_header_hash()
            && self.initial_sync == chain.is_syncing()
    }
}

/// Changes whenever a new block template is better than the last one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorkStamp {
    /// When the tip changes, work on the old template is lost.
    pub tip: BlockHash,
    /// Counts changes of the mempool, the block cap and the clock. After one, a new template may have more fees or another time.
    pub sequence: u64,
    /// The node refuses blocks that are too far ahead of this clock.
    pub clock: WallClock,
}
