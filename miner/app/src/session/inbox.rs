//! The queue through which the source, the engine and the signal handler reach the miner's loop.
//!
//! Its length is limited. While it is full, the source waits, and so a server that sends too much is slowed down.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Duration;

use tally_kernels::Found;

use crate::error::MinerError;
use crate::source::{Event, Gate, SourceEvents, spawn};

const EVENTS_WAITING_MAX: usize = 256;

/// How many of the events may be shares, so that new work always finds room.
const SHARES_WAITING_MAX: usize = 128;

pub(super) struct Inbox {
    events: Receiver<Event>,
    sender: SyncSender<Event>,
    /// Requests to stop are counted beside the queue, so that they do not wait behind its events.
    stop_requests: Arc<AtomicU64>,
    /// Counts the shares in the queue. A node's jobs have no such limit, because each has only one result.
    share_gate: Option<Gate>,
    dropped_shares: Arc<AtomicU64>,
}

impl Inbox {
    pub(super) fn new(finds_shares: bool) -> Inbox {
        let (sender, events) = mpsc::sync_channel(EVENTS_WAITING_MAX);
        let share_gate = finds_shares.then(|| Gate::new(SHARES_WAITING_MAX));
        Inbox { events, sender, stop_requests: Arc::default(), share_gate, dropped_shares: Arc::default() }
    }

    /// Waits for the next event. Returns [`Event::Wake`] if none comes in time.
    pub(super) fn next(&self, timeout: Duration) -> Event {
        let one_less = |requests: u64| requests.checked_sub(1);
        if self.stop_requests.try_update(Ordering::AcqRel, Ordering::Acquire, one_less).is_ok() {
            return Event::Stop;
        }

        let event = self.events.recv_timeout(timeout).unwrap_or(Event::Wake);
        if let (Event::Found(_), Some(gate)) = (&event, &self.share_gate) {
            gate.leave();
        }
        event
    }

    pub(super) fn source_events(&self) -> SourceEvents {
        SourceEvents(self.sender.clone())
    }

    pub(super) fn stopper(&self) -> Stopper {
        Stopper { requests: Arc::clone(&self.stop_requests), inbox: self.sender.clone() }
    }

    /// Starts the thread that moves the engine's results into the queue. A block for a node waits for room. Shares may
    /// come in masses, and the engine must not wait for them, so those that find no room are only counted.
    pub(super) fn forward_results(&self, results: Receiver<Found>) -> Result<(), MinerError> {
        let sender = self.sender.clone();
        let share_gate = self.share_gate.clone();
        let dropped_shares = Arc::clone(&self.dropped_shares);

        spawn("miner-forward", move || {
            for found in results {
                if share_gate.as_ref().is_some_and(|gate| !gate.enter()) {
                    dropped_shares.fetch_add(1, Ordering::Relaxed);
                } else if sender.send(Event::Found(found)).is_err() {
                    return;
                }
            }
        })
    }

    /// How many shares found no room in the queue.
    pub(super) fn dropped_shares(&self) -> u64 {
        self.dropped_shares.load(Ordering::Relaxed)
    }
}

/// Lets another thread stop a session.
#[derive(Clone, Debug)]
pub struct Stopper {
    requests: Arc<AtomicU64>,
    inbox: SyncSender<Event>,
}

impl Stopper {
    /// Asks the session to stop. The first time it still waits for answers, the second time it stops at once.
    pub fn stop(&self) {
        self.requests.fetch_add(1, Ordering::Release);
        // This fails if the queue is full, and then the session is awake; or if the session has ended.
        let _ = self.inbox.try_send(Event::Wake);
    }
}
