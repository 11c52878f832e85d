//! When to answer the requests of peers for headers, blocks, transactions and compact filters.
//!
//! Anybody may ask, and an answer can cost a thousand times more than the question. So each request enters its peer's
//! queue, and waits for three things: that the peer has read what we sent before, that its answers and those of all
//! peers have not taken too much of the node's one thread, and that its turn has come.

use std::collections::{BTreeMap, VecDeque};

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::{InventoryItem, Message};

use crate::node::limits::{
    ALL_PEERS_MICROS_PER_MS, MAX_FILTER_REQUESTS, MAX_HEADERS_REQUESTS, MAX_SEND_QUEUE_BYTES, MAX_SERVE_QUEUE,
    MAX_TRANSACTIONS_REQUESTS, PEER_MICROS_PER_MS, SERVE_QUEUE_BYTES, UPLOAD_PERIOD_MS, WORK_AT_ONCE_MICROS,
};
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::PeerId;

/// The requests that wait for an answer, and what the answers have cost.
#[derive(Debug)]
pub(crate) struct RequestQueues {
    /// Boxed: a tree keeps room for entries that it does not have.
    peers: BTreeMap<PeerId, Box<ServeQueue>>,
    turns: Turns,
    upload: Upload,
    /// Peers for which too much waited when they were sent something.
    slow_readers: Vec<PeerId>,
}

#[derive(Debug)]
pub(crate) enum Request {
    Headers { locator: Vec<BlockHash>, stop: BlockHash },
    Item(InventoryItem),
    BlockTransactions { block: BlockHash, indexes: Vec<u16> },
    Filters(FilterRequest),
}

/// For the filters of some blocks, or the headers that commit to them (BIP 157): wallets tell nobody their addresses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FilterRequest {
    pub start: Height,
    pub stop: BlockHash,
    pub headers_only: bool,
}

impl RequestQueues {
    pub fn new(max_upload_per_day: Option<u64>, now: Timestamp) -> RequestQueues {
        RequestQueues {
            peers: BTreeMap::new(),
            turns: Turns::new(now),
            upload: Upload::new(max_upload_per_day, now),
            slow_readers: Vec::new(),
        }
    }

    pub fn add_peer(&mut self, id: PeerId, now: Timestamp) {
        self.peers.insert(id, Box::new(ServeQueue::new(now)));
    }

    pub fn remove_peer(&mut self, id: PeerId) {
        self.peers.remove(&id);
        self.turns.peer_gone(id);
    }

    /// The queue to add a request of this peer to.
    pub fn queue_of(&mut self, id: PeerId) -> Option<&mut ServeQueue> {
        self.peers.get_mut(&id).map(Box::as_mut)
    }

    /// Takes out the peer's next request, unless its own budget or that of all peers is spent.
    pub fn next_request(&mut self, id: PeerId, now: Timestamp) -> Option<Request> {
        if self.turns.budget.wait_millis(now) > 0 {
            return None;
        }
        self.peers.get_mut(&id)?.next(now)
    }

    /// Charges the price of an answer to both budgets.
    pub fn charge(&mut self, id: PeerId, micros: u64, now: Timestamp) {
        self.turns.budget.spend(now, micros);
        if let Some(queue) = self.peers.get_mut(&id) {
            queue.budget.spend(now, micros);
        }
    }
}

/// Taking turns.
impl RequestQueues {
    pub fn waiting_peers(&self) -> usize {
        self.turns.waiting.len()
    }

    /// Lets the peer wait for a turn, if it has requests left.
    pub fn wait_for_turn(&mut self, id: PeerId) {
        if self.peers.get(&id).is_some_and(|queue| queue.has_next()) {
            self.turns.join(id);
        }
    }

    pub fn next_in_turn(&mut self, now: Timestamp) -> Option<PeerId> {
        self.turns.next(now)
    }

    pub fn plan_turn(&mut self, now: Timestamp) {
        let queues = self.turns.waiting.iter().filter_map(|id| self.peers.get(id));
        let soonest = queues.map(|queue| queue.budget.wait_millis(now)).min();
        self.turns.plan(soonest, now);
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.turns.next_timeout()
    }
}

/// Counting bytes.
impl RequestQueues {
    /// We sent a peer this many bytes, which wait until the driver says that they are gone.
    pub fn note_sent(&mut self, id: PeerId, bytes: usize) {
        self.upload.add(bytes);
        self.update_queued_bytes(id, |queued| queued.saturating_add(bytes));
    }

    /// The driver says how many bytes wait. It may know of more than we have counted.
    pub fn set_queued_bytes(&mut self, id: PeerId, bytes: usize) {
        self.update_queued_bytes(id, |_| bytes);
    }

    fn update_queued_bytes(&mut self, id: PeerId, update: impl FnOnce(usize) -> usize) {
        let Some(queue) = self.peers.get_mut(&id) else {
            return;
        };

        queue.queued_bytes = update(queue.queued_bytes);
        if queue.queued_bytes > MAX_SEND_QUEUE_BYTES {
            self.slow_readers.push(id);
        }
    }

    /// The peers to disconnect because they do not read what we send. One may be listed twice.
    pub fn take_slow_readers(&mut self) -> Vec<(PeerId, DisconnectReason)> {
        let mut slow_readers = Vec::new();
        for id in std::mem::take(&mut self.slow_readers) {
            let bytes = self.peers.get(&id).map_or(0, |queue| queue.queued_bytes);
            if bytes > MAX_SEND_QUEUE_BYTES {
                slow_readers.push((id, DisconnectReason::SlowReader { bytes }));
            }
        }
        slow_readers
    }

    pub fn uploaded_today(&self) -> u64 {
        self.upload.bytes
    }

    /// The upload target in bytes, if today's upload has reached it.
    pub fn reached_upload_target(&mut self, now: Timestamp) -> Option<u64> {
        self.upload.reached_target(now)
    }
}

/// What one peer has asked for and has not been sent. An honest peer waits for answers before it asks for more, so each
/// kind of request has a limit.
#[derive(Debug)]
pub(crate) struct ServeQueue {
    /// They do not wait until the peer has read other things: it cannot go on without headers, and they are small.
    headers: VecDeque<Request>,
    items: VecDeque<Request>,
    /// Bytes that wait to be sent: what the driver last reported, and what we sent since.
    queued_bytes: usize,
    budget: WorkBudget,
}

type Flood = Box<Violation>;

impl ServeQueue {
    fn new(now: Timestamp) -> ServeQueue {
        ServeQueue {
            headers: VecDeque::new(),
            items: VecDeque::new(),
            queued_bytes: 0,
            budget: WorkBudget::new(now, PEER_MICROS_PER_MS),
        }
    }

    pub fn add_headers(&mut self, locator: Vec<BlockHash>, stop: BlockHash) -> Result<(), Flood> {
        self.headers.push_back(Request::Headers { locator, stop });
        at_most(MAX_HEADERS_REQUESTS, self.headers.len())
    }

    pub fn add_items(&mut self, items: Vec<InventoryItem>) -> Result<(), Flood> {
        self.items.extend(items.into_iter().map(Request::Item));
        at_most(MAX_SERVE_QUEUE, self.items.len())
    }

    pub fn add_block_transactions(&mut self, block: BlockHash, indexes: Vec<u16>) -> Result<(), Flood> {
        // The peer puts a new block together: it waits for nothing else as much. So all these requests are in front.
        self.items.push_front(Request::BlockTransactions { block, indexes });
        let is_one = |item: &&Request| matches!(item, Request::BlockTransactions { .. });
        at_most(MAX_TRANSACTIONS_REQUESTS, self.items.iter().take_while(is_one).count())
    }

    pub fn add_filters(&mut self, request: FilterRequest) -> Result<(), Flood> {
        self.items.push_back(Request::Filters(request));
        let filters = self.items.iter().filter(|item| matches!(item, Request::Filters(_)));
        at_most(MAX_FILTER_REQUESTS, filters.count())
    }

    /// Whether something can be answered as soon as the peer's turn comes.
    fn has_next(&self) -> bool {
        !self.headers.is_empty() || (self.queued_bytes < SERVE_QUEUE_BYTES && !self.items.is_empty())
    }

    /// Takes out what is to be answered next, if that may be done now.
    fn next(&mut self, now: Timestamp) -> Option<Request> {
        if !self.has_next() || self.budget.wait_millis(now) > 0 {
            return None;
        }
        let queue = if self.headers.is_empty() { &mut self.items } else { &mut self.headers };
        let next = queue.pop_front();
        if queue.is_empty() {
            // Else the queue of every peer would keep the room of its longest request.
            *queue = VecDeque::new();
        }
        next
    }
}

fn at_most(max: usize, requests: usize) -> Result<(), Flood> {
    if requests > max { Err(Box::new(Violation::RequestFlood { requests, max })) } else { Ok(()) }
}

/// Whose requests are answered next while there are more than the node's thread should work on.
///
/// Usually each is answered when it comes. Once a budget is spent, peers wait in a row, and each in its turn gets about
/// a millisecond. In between the node does what else has come, so an honest ping or block does not wait for the row.
#[derive(Debug)]
struct Turns {
    /// That of all peers together.
    budget: WorkBudget,
    /// In the order of their turns.
    waiting: VecDeque<PeerId>,
    next_at: Option<Timestamp>,
}

impl Turns {
    fn new(now: Timestamp) -> Turns {
        Turns { budget: WorkBudget::new(now, ALL_PEERS_MICROS_PER_MS), waiting: VecDeque::new(), next_at: None }
    }

    /// Puts a peer at the end of the row, unless it has a place.
    fn join(&mut self, id: PeerId) {
        if !self.waiting.contains(&id) {
            self.waiting.push_back(id);
        }
    }

    fn next(&mut self, now: Timestamp) -> Option<PeerId> {
        if self.budget.wait_millis(now) > 0 { None } else { self.waiting.pop_front() }
    }

    fn peer_gone(&mut self, id: PeerId) {
        self.waiting.retain(|waiting| *waiting != id);
    }

    /// Plans the next turn. `own_wait` is the wait of the peer in the row that has to wait least.
    fn plan(&mut self, own_wait: Option<u64>, now: Timestamp) {
        let all = self.budget.wait_millis(now);
        self.next_at = own_wait.map(|own| now.saturating_add_millis(own.max(all)));
    }

    fn next_timeout(&self) -> Option<Timestamp> {
        self.next_at.filter(|_| !self.waiting.is_empty())
    }
}

/// How much of the node's one thread answers may take.
///
/// Bytes are a poor measure of work: a request of 53 bytes can make the node read a thousand filters. So each answer
/// has a price in microseconds, estimated from what the node reads and makes for it. Time pays the debt back. Above a
/// limit the next answer waits.
#[derive(Clone, Copy, Debug)]
struct WorkBudget {
    micros_per_milli: u64,
    debt_micros: u64,
    at: Timestamp,
}

impl WorkBudget {
    /// A budget without debt. Each millisecond pays back `micros_per_milli`.
    fn new(now: Timestamp, micros_per_milli: u64) -> WorkBudget {
        WorkBudget { micros_per_milli, debt_micros: 0, at: now }
    }

    fn spend(&mut self, now: Timestamp, micros: u64) {
        self.debt_micros = self.debt(now).saturating_add(micros);
        self.at = now;
    }

    /// How long the next answer has to wait; 0 if it may be given now.
    fn wait_millis(&self, now: Timestamp) -> u64 {
        self.debt(now).saturating_sub(WORK_AT_ONCE_MICROS).div_ceil(self.micros_per_milli)
    }

    fn debt(&self, now: Timestamp) -> u64 {
        let paid = now.millis_since(self.at).saturating_mul(self.micros_per_milli);
        self.debt_micros.saturating_sub(paid)
    }
}

/// Finding and reading something in the store.
const READ_MICROS: u64 = 10;
/// Reading a block and making its filter, where the store has not made it yet.
pub(crate) const FILTER_MADE_MICROS: u64 = 500;

pub(crate) fn price_of(answer: &Message) -> u64 {
    match answer {
        Message::Block(block) => price_of_reading(block),
        // The block is read, and its transactions are hashed.
        Message::CompactBlock(compact) => READ_MICROS + compact.transaction_count() as u64,
        Message::Filters { filters, .. } => {
            let bytes: usize = filters.iter().map(|filter| filter.as_bytes().len()).sum();
            READ_MICROS + filters.len() as u64 + bytes as u64 / 256
        }
        Message::FilterHeaders { hashes, .. } => READ_MICROS + hashes.len() as u64 / 10,
        Message::Headers(headers) => 1 + headers.len() as u64 / 10,
        _ => 1,
    }
}

/// What it costs to read a block, however little of it is sent.
pub(crate) fn price_of_reading(block: &Block) -> u64 {
    let parts = block.transactions.iter().map(|transaction| 1 + transaction.inputs.len() + transaction.outputs.len());
    READ_MICROS + parts.sum::<usize>() as u64 / 8
}

/// How many bytes the node wants to send in a day. Above that old blocks are not served, but everything else is.
#[derive(Debug)]
struct Upload {
    /// Bytes a day; `None` for no limit.
    target: Option<u64>,
    /// Sent in the current day.
    bytes: u64,
    since: Timestamp,
}

impl Upload {
    fn new(target: Option<u64>, now: Timestamp) -> Upload {
        Upload { target, bytes: 0, since: now }
    }

    fn add(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_add(bytes as u64);
    }

    fn reached_target(&mut self, now: Timestamp) -> Option<u64> {
        let target = self.target?;
        if now.millis_since(self.since) >= UPLOAD_PERIOD_MS {
            *self = Upload::new(self.target, now);
        }
        (self.bytes >= target).then_some(target)
    }
}

#[cfg(test)]
mod tests;
