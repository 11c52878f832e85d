//! What waits for a connection, and the loop that reads and writes for a phone.
//!
//! All phones behind a relay share one connection to the lecturer's machine. Each has its own share of the queue, with
//! its own limit, and the shares take turns byte for byte (*fair queueing*). So a vote never waits for somebody else's
//! block, and a phone that gets too much harms nobody else.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::ws::{Message, WebSocket};
use futures_util::{SinkExt, StreamExt};
use tally_class_core::frames::{self, OVERHEAD_BYTES, Relayed};
use tally_primitives::sync::lock;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::{sleep, timeout};

/// While more than this waits in a share, a sender that can pause does so.
const BUSY_BYTES: usize = 256 << 10;

/// Beyond this, which is several of the largest blocks, the cable that brings more is removed.
pub const OVERLOADED_BYTES: usize = 4 << 20;

/// Beyond this, the phone loses its connection, and calls again.
const MOST_BYTES: usize = 8 << 20;

/// The most bytes of a cable in one turn. With 500 busy phones, each still hears something before it takes the
/// connection for dead.
const TURN_BYTES: usize = 16 << 10;

/// How long a sender pauses before it looks at a busy share again.
pub const PAUSE: Duration = Duration::from_millis(20);

/// A connection that takes nothing for this long is dead.
const SEND_LIMIT: Duration = Duration::from_secs(30);

/// The sender's end, for one phone.
#[derive(Clone, Debug)]
pub struct QueueWriter {
    shares: Arc<Mutex<Shares>>,
    /// Wakes the [`Queue`]. Each end also learns from it that the other is gone.
    bell: Sender<()>,
    /// The phone's number, if it shares the connection with others.
    phone: Option<u32>,
}

/// The other end, for the connection.
#[derive(Debug)]
pub struct Queue {
    shares: Arc<Mutex<Shares>>,
    bell: Receiver<()>,
}

#[derive(Debug, Default)]
struct Shares {
    /// Only phones for which something waits.
    of: BTreeMap<u32, Share>,
    /// The turn of each of them, and its number.
    turns: BTreeSet<(u64, u32)>,
    /// The last turn. The turn of a packet comes as much later as the packet has bytes.
    turn: u64,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Share {
    packets: VecDeque<Relayed>,
    bytes: usize,
    turn: u64,
}

fn cost_of(packet: &Relayed) -> usize {
    packet.size() + OVERHEAD_BYTES
}

impl Shares {
    fn push(&mut self, phone: u32, packet: Relayed) {
        let (share, cost) = (self.of.entry(phone).or_default(), cost_of(&packet));
        if share.packets.is_empty() {
            share.turn = self.turn + cost as u64;
            self.turns.insert((share.turn, phone));
        }
        share.packets.push_back(packet);
        share.bytes += cost;
        self.bytes += cost;
    }

    fn pop(&mut self) -> Option<(u32, Relayed)> {
        let (turn, phone) = self.turns.pop_first()?;
        let share = self.of.get_mut(&phone)?;
        let packet = share.packets.pop_front()?;
        share.bytes -= cost_of(&packet);
        self.bytes -= cost_of(&packet);
        self.turn = turn;
        match share.packets.front() {
            Some(next) => {
                share.turn = turn + cost_of(next) as u64;
                self.turns.insert((share.turn, phone));
            }
            None => drop(self.of.remove(&phone)),
        }
        Some((phone, packet))
    }

    fn discard(&mut self, phone: u32) {
        if let Some(share) = self.of.remove(&phone) {
            self.turns.remove(&(share.turn, phone));
            self.bytes -= share.bytes;
        }
    }

    fn bytes_of(&self, phone: u32) -> usize {
        self.of.get(&phone).map_or(0, |share| share.bytes)
    }
}

impl QueueWriter {
    pub fn new() -> (QueueWriter, Queue) {
        let ((ring, bell), shares) = (channel(1), Arc::<Mutex<Shares>>::default());
        (QueueWriter { shares: Arc::clone(&shares), bell: ring, phone: None }, Queue { shares, bell })
    }

    /// The same connection for one of many phones.
    pub fn to(&self, phone: u32) -> QueueWriter {
        QueueWriter { phone: Some(phone), ..self.clone() }
    }

    /// Queues a packet. False if the connection has ended, or the share is full: [`Relayed::Gone`] then replaces all
    /// that waits in it.
    pub fn send(&self, packet: Relayed) -> bool {
        if self.bell.is_closed() {
            return false;
        }
        let (mut shares, phone) = (lock(&self.shares), self.phone.unwrap_or(0));
        let has_room = shares.bytes_of(phone) <= MOST_BYTES;
        if !has_room {
            shares.discard(phone);
            shares.push(phone, Relayed::Gone);
        } else if let (Relayed::Frame(frame), Some(_)) = (&packet, self.phone)
            && let Some((cable, bytes)) = frames::split(frame)
        {
            bytes.chunks(TURN_BYTES).for_each(|piece| shares.push(phone, Relayed::Frame(frames::join(cable, piece))));
        } else {
            shares.push(phone, packet);
        }
        // If this fails, the bell rings already.
        let _ = self.bell.try_send(());
        has_room
    }

    /// Drops what waits for a phone that is gone.
    pub fn discard(&self) {
        lock(&self.shares).discard(self.phone.unwrap_or(0));
    }

    fn waiting_bytes(&self) -> usize {
        if self.bell.is_closed() { 0 } else { lock(&self.shares).bytes_of(self.phone.unwrap_or(0)) }
    }

    pub fn is_busy(&self) -> bool {
        self.waiting_bytes() > BUSY_BYTES
    }

    pub fn is_overloaded(&self) -> bool {
        self.waiting_bytes() > OVERLOADED_BYTES
    }

    /// Returns when nothing waits in this share any more.
    pub async fn flush(&self) {
        while self.waiting_bytes() > 0 {
            sleep(PAUSE).await;
        }
    }
}

impl Queue {
    /// The next packet, and its phone; `None` when nobody can send any more.
    pub async fn next(&mut self) -> Option<(u32, Relayed)> {
        loop {
            let next = lock(&self.shares).pop();
            if next.is_some() {
                return next;
            }
            self.bell.recv().await?;
        }
    }

    /// What waits in all shares together.
    pub fn waiting_bytes(&self) -> usize {
        lock(&self.shares).bytes
    }
}

/// Waits for a write. False if it fails, or the other side takes nothing.
pub async fn is_written<E>(writing: impl Future<Output = Result<(), E>>) -> bool {
    matches!(timeout(SEND_LIMIT, writing).await, Ok(Ok(())))
}

/// Reads and writes until one side ends a phone's connection. Reading pauses while the line `onward` is busy, to which
/// `hear` passes on what came.
pub async fn attend(
    socket: WebSocket,
    mut queue: Queue,
    onward: Option<&QueueWriter>,
    mut hear: impl FnMut(Relayed) + Send,
) {
    let (mut to_phone, mut from_phone) = socket.split();
    let writing = async {
        loop {
            let message = match queue.next().await {
                Some((_, Relayed::Text(text))) => Message::text(&*text),
                Some((_, Relayed::Frame(frame))) => Message::binary(frame),
                Some((_, Relayed::Came | Relayed::Gone | Relayed::Notice(_))) | None => return,
            };
            if !is_written(to_phone.send(message)).await {
                return;
            }
        }
    };
    let reading = async {
        while let Some(Ok(message)) = from_phone.next().await {
            match message {
                Message::Text(text) => hear(Relayed::Text(text.as_str().into())),
                Message::Binary(frame) => hear(Relayed::Frame(frame.into())),
                _ => {}
            }
            while onward.is_some_and(QueueWriter::is_busy) {
                sleep(PAUSE).await;
            }
        }
    };
    tokio::select! {
        () = writing => {}
        () = reading => {}
    }
}

#[cfg(test)]
mod tests;
