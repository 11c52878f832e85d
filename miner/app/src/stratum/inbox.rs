//! The queue through which the session, a reader and the watcher reach the worker.
//!
//! Its length is limited. While it is full, the thread that reads lines waits, and so at last the server must wait too.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Duration;

use tally_kernels::Found;

use crate::source::Gate;

/// Lines and shares that may wait for the worker.
const INBOX_MAX: usize = 64;

/// How many of them may be shares, so that lines always find room.
const SHARES_WAITING_MAX: usize = 32;

#[derive(Debug)]
pub(super) enum Input {
    /// From the reader.
    Line(Vec<u8>),
    /// From the reader: no more lines will come.
    Closed { reason: String },
    /// From the watcher: the server with this index has work again.
    PreferredHasWork(usize),
    /// From the session.
    Share(Found),
    /// Nothing came in time.
    Timeout,
    /// Nothing to do: the input was only meant to wake the worker, or it came from an earlier connection.
    Nothing,
}

/// The session has ended, and so must the worker.
pub(super) struct SessionEnded;

struct Message {
    /// The number of the connection that the input is about. `None` for inputs from the session.
    connection: Option<u64>,
    input: Input,
}

/// The receiving end.
pub(super) struct WorkerInbox {
    messages: Receiver<Message>,
    sender: SyncSender<Message>,
    share_gate: Gate,
    has_session_ended: Arc<AtomicBool>,
    /// The number of the current connection.
    connection: u64,
}

impl WorkerInbox {
    pub(super) fn new() -> WorkerInbox {
        let (sender, messages) = mpsc::sync_channel(INBOX_MAX);
        let share_gate = Gate::new(SHARES_WAITING_MAX);
        WorkerInbox { messages, sender, share_gate, has_session_ended: Arc::default(), connection: 0 }
    }

    pub(super) fn session_sender(&self) -> SessionSender {
        SessionSender {
            inbox: self.sender.clone(),
            share_gate: self.share_gate.clone(),
            has_session_ended: Arc::clone(&self.has_session_ended),
        }
    }

    /// Returns the sender for the threads of a new connection. Those of earlier connections are ignored from here on.
    pub(super) fn begin_connection(&mut self) -> ConnectionSender {
        self.connection += 1;
        ConnectionSender { inbox: self.sender.clone(), connection: self.connection }
    }

    pub(super) fn is_first_connection(&self) -> bool {
        self.connection == 1
    }

    pub(super) fn next(&self, timeout: Duration) -> Result<Input, SessionEnded> {
        let input = match self.messages.recv_timeout(timeout) {
            Ok(Message { connection: Some(number), .. }) if number != self.connection => Input::Nothing,
            Ok(message) => message.input,
            // The inbox has a sender itself, so the queue is never disconnected.
            Err(_) => Input::Timeout,
        };

        if matches!(input, Input::Share(_)) {
            self.share_gate.leave();
        }

        if self.has_session_ended.load(Ordering::Acquire) { Err(SessionEnded) } else { Ok(input) }
    }
}

/// The sending end for a connection's reader and watcher.
#[derive(Clone)]
pub(super) struct ConnectionSender {
    inbox: SyncSender<Message>,
    connection: u64,
}

impl ConnectionSender {
    /// Waits until there is room. Returns false if the worker has ended.
    pub(super) fn send(&self, input: Input) -> bool {
        self.inbox.send(Message { connection: Some(self.connection), input }).is_ok()
    }
}

/// The sending end for the session, which never waits. To drop it ends the worker.
pub(super) struct SessionSender {
    inbox: SyncSender<Message>,
    share_gate: Gate,
    has_session_ended: Arc<AtomicBool>,
}

impl SessionSender {
    /// Drops the share and returns false if the inbox is full.
    pub(super) fn send_share(&self, share: Found) -> bool {
        if !self.share_gate.enter() {
            return false;
        }

        let is_sent = self.try_send(Input::Share(share));
        if !is_sent {
            self.share_gate.leave();
        }
        is_sent
    }

    fn try_send(&self, input: Input) -> bool {
        self.inbox.try_send(Message { connection: None, input }).is_ok()
    }
}

impl Drop for SessionSender {
    fn drop(&mut self) {
        self.has_session_ended.store(true, Ordering::Release);
        // This fails if the inbox is full. Then the worker is awake anyway.
        self.try_send(Input::Nothing);
    }
}
