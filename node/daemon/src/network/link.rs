//! The driver's side of a connection, whatever carries it: two queues of messages, and what is known about the line.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use tally_rpc::network::Route;
use tally_wire::identity::NodeId;
use tally_wire::{Message, Services};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;

use super::{QUEUE_BYTES, QUEUE_MESSAGES, URGENT_MESSAGES};
use crate::machine::clock;

#[derive(Debug)]
pub(super) struct QueueState {
    pub bytes: AtomicUsize,
    /// When a message was last written, or the first one began to wait, in milliseconds.
    pub moved_at: AtomicU64,
    pub total: Arc<AtomicUsize>,
    /// The driver has been notified that messages were written, and has not checked the backlog yet.
    pub is_notified: AtomicBool,
}

pub(super) type Queued = (Message, usize);

/// The writer's end of a link.
pub(super) struct Queues {
    pub urgent: mpsc::Receiver<Queued>,
    pub bulk: mpsc::Receiver<Queued>,
}

impl Queues {
    /// The next message, urgent ones first; `None` when the link is dropped and the queues are empty.
    pub async fn next(&mut self) -> Option<Queued> {
        tokio::select! {
            biased;
            Some(urgent) = self.urgent.recv() => Some(urgent),
            Some(bulk) = self.bulk.recv() => Some(bulk),
            else => None,
        }
    }

    /// The urgent queue alone and the other one alone, for two writers.
    pub fn split(self) -> [Queues; 2] {
        let ended = || mpsc::channel(1).1;
        [Queues { urgent: self.urgent, bulk: ended() }, Queues { urgent: ended(), bulk: self.bulk }]
    }
}

/// The driver's side of a connection. Dropping it closes the connection after the queued messages have been written, if
/// the peer reads them soon.
#[derive(Debug)]
pub struct Link {
    urgent: mpsc::Sender<Queued>,
    bulk: mpsc::Sender<Queued>,
    waiting: Arc<QueueState>,
    reader: AbortHandle,
    /// Dropped with the link. Then the writer has a moment to write the rest of the queue.
    _open: oneshot::Sender<()>,
    traffic: Arc<Traffic>,
}

impl Link {
    /// `start` gets the other end, and a receiver that ends when the link is dropped. It returns the task that reads.
    pub(super) fn new(
        traffic: Arc<Traffic>,
        waiting: Arc<QueueState>,
        start: impl FnOnce(Queues, oneshot::Receiver<()>) -> AbortHandle,
    ) -> Link {
        let (urgent, urgent_queue) = mpsc::channel(URGENT_MESSAGES);
        let (bulk, bulk_queue) = mpsc::channel(QUEUE_MESSAGES);
        let (open, closed) = oneshot::channel();
        let reader = start(Queues { urgent: urgent_queue, bulk: bulk_queue }, closed);
        Link { urgent, bulk, waiting, reader, _open: open, traffic }
    }

    /// Queues a message.
    /// Fails if the peer reads too slowly or is gone. Then the caller must drop the link.
    pub fn send(&self, message: Message) -> Result<(), SendError> {
        let size = message.payload_size();
        let before = self.waiting.bytes.fetch_add(size, Ordering::Relaxed);
        self.waiting.total.fetch_add(size, Ordering::Relaxed);
        if before == 0 {
            self.waiting.moved_at.store(clock::now().as_millis(), Ordering::Relaxed);
        }
        let bytes = before + size;
        if bytes > QUEUE_BYTES {
            return Err(SendError::QueueFull { bytes });
        }
        let queue = if is_urgent(&message) { &self.urgent } else { &self.bulk };
        queue.try_send((message, size)).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => SendError::QueueFull { bytes },
            mpsc::error::TrySendError::Closed(_) => SendError::Closed,
        })
    }

    /// The waiting messages. The driver must call this after each `PeerEvent::Drained`.
    pub fn backlog(&self) -> Backlog {
        self.waiting.is_notified.store(false, Ordering::Release);
        let moved_at = self.waiting.moved_at.load(Ordering::Relaxed);
        Backlog {
            bytes: self.waiting.bytes.load(Ordering::Relaxed),
            stalled_millis: clock::now().as_millis().saturating_sub(moved_at),
        }
    }

    pub fn traffic(&self) -> &Traffic {
        &self.traffic
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

impl Drop for QueueState {
    /// The connection has ended, so its messages do not wait any more.
    fn drop(&mut self) {
        self.total.fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}

/// Whether a message is small and urgent: a handshake, a ping, headers, a request, or a new compact block. All others, such
/// as requested blocks, wait behind the urgent ones. Otherwise messages stay in order.
pub(super) const fn is_urgent(message: &Message) -> bool {
    !matches!(
        message,
        Message::Block(_)
            | Message::Transaction(_)
            | Message::Inventory(_)
            | Message::Addresses(_)
            | Message::OnionAddresses(_)
            | Message::NotFound(_)
            | Message::Filters { .. }
            | Message::FilterHeaders { .. }
    )
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    pub bytes: usize,
    /// How long the peer has read nothing, in milliseconds.
    pub stalled_millis: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    #[error("the peer does not read: {bytes} bytes wait for it")]
    QueueFull { bytes: usize },
    #[error("the connection has ended")]
    Closed,
}

#[derive(Debug, Default)]
pub struct Traffic {
    pub received: AtomicU64,
    pub sent: AtomicU64,
    /// When something was last received, in seconds since the Unix epoch.
    pub last_received: AtomicU64,
    pub last_sent: AtomicU64,
    /// The peer's identity after the handshake. It stays empty without encryption.
    pub identity: OnceLock<NodeId>,
    /// What the peer offers, by its `Version`.
    pub services: OnceLock<Services>,
    pub route: Route,
}

impl Traffic {
    pub fn offers(&self, services: Services) -> bool {
        self.services.get().is_some_and(|theirs| theirs.contains(services))
    }
}
