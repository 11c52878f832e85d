//! The queues that lead to the node's thread, and the order in which the thread reads them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tally_node_store::damage::Failure;
use tally_primitives::units::Timestamp;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use super::state::Core;
use super::storage::Reply;
use crate::network::PeerEvent;

const CALLS_WAITING: usize = 1024;

pub(super) enum Input {
    Call(Call),
    Peer(Box<PeerEvent>),
    /// The node's timeout has passed, or nothing has happened for a while.
    Tick,
    StoreFailed(Failure),
    /// A queue has lost all its senders.
    Closed,
}

/// A request from another thread.
pub(super) enum Call {
    Run(Task),
    /// Replies when all blocks so far survive a power cut.
    WhenSynced(Reply),
    /// Replies when the node has committed everything to the store.
    Stop(oneshot::Sender<()>),
}

pub(super) type Task = Box<dyn FnOnce(&mut Core, Timestamp) -> Reply + Send>;

pub(super) struct Inputs {
    calls: mpsc::Receiver<Call>,
    peer_events: mpsc::Receiver<PeerEvent>,
    is_stopping: Arc<AtomicBool>,
}

impl Inputs {
    pub fn new(peer_events: mpsc::Receiver<PeerEvent>) -> (Self, CallSender) {
        let (sender, calls) = mpsc::channel(CALLS_WAITING);
        let is_stopping = Arc::<AtomicBool>::default();

        let call_sender = CallSender { sender, is_stopping: Arc::clone(&is_stopping) };
        (Self { calls, peer_events, is_stopping }, call_sender)
    }

    pub fn waiting_peer_event(&mut self) -> Option<PeerEvent> {
        self.peer_events.try_recv().ok()
    }

    /// Waits for the next input, at most for `time_to_tick`.
    pub async fn next(&mut self, time_to_tick: Duration, store_failure: impl Future<Output = Failure>) -> Input {
        // Busy peers must not delay the stop.
        if self.is_stopping.load(Ordering::Relaxed)
            && let Ok(call) = self.calls.try_recv()
        {
            return Input::Call(call);
        }

        // Inputs that are already here go before a tick that is due.
        if time_to_tick.is_zero() {
            if let Ok(event) = self.peer_events.try_recv() {
                return Input::Peer(Box::new(event));
            }
            return self.calls.try_recv().map_or(Input::Tick, Input::Call);
        }

        tokio::select! {
            call = self.calls.recv() => call.map_or(Input::Closed, Input::Call),
            event = self.peer_events.recv() => event.map_or(Input::Closed, |event| Input::Peer(Box::new(event))),
            () = sleep(time_to_tick) => Input::Tick,
            halt = store_failure => Input::StoreFailed(halt),
        }
    }
}

/// The other end of the queue of calls.
#[derive(Clone)]
pub(super) struct CallSender {
    sender: mpsc::Sender<Call>,
    is_stopping: Arc<AtomicBool>,
}

impl CallSender {
    pub async fn send(&self, call: Call) -> Result<(), Stopped> {
        self.sender.send(call).await.map_err(|_| Stopped)
    }

    pub fn prepare_stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// The flag that [`CallSender::prepare_stop`] sets.
    pub fn stop_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_stopping)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node stops")]
pub struct Stopped;

#[cfg(test)]
mod tests;
