//! Answering requests of peers: headers, blocks, transactions, compact filters.
//!
//! Anybody may ask, and an answer can cost a thousand times more than the question. So each request enters its peer's
//! queue, and waits for three things: that the peer has read what we sent before, that its answers and those of all
//! peers have not taken too much of the node's one thread, and that its turn has come.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, FilterHeader};
use tally_primitives::units::{Height, Timestamp};
use tally_wire::limits::{FILTERS_TARGET_BYTES, MAX_FILTER_HASHES, MAX_FILTERS, MAX_GET_DATA_ITEMS, MAX_HEADERS};
use tally_wire::{InventoryItem, Message};

use crate::chain::ChainError;
use crate::node::Node;
use crate::node::limits::{
    ALL_PEERS_MICROS_PER_MS, MAX_COMPACT_DEPTH, MAX_FILTER_REQUESTS, MAX_HEADERS_REQUESTS, MAX_SEND_QUEUE_BYTES,
    MAX_SERVE_QUEUE, MAX_TRANSACTIONS_DEPTH, MAX_TRANSACTIONS_REQUESTS, PEER_MICROS_PER_MS, RECENT_BLOCK_SECONDS,
    SERVE_QUEUE_BYTES, TURN_MICROS, UPLOAD_PERIOD_MS, WORK_AT_ONCE_MICROS,
};
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::{PeerId, Role};

/// For the filters of some blocks, or the headers that commit to them (BIP 157): wallets tell nobody their addresses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FilterRequest {
    pub start: Height,
    pub stop: BlockHash,
    pub headers_only: bool,
}

impl Node {
    pub(crate) fn on_get_data(&mut self, id: PeerId, items: Vec<InventoryItem>) {
        match self.upload_refusal(id, &items) {
            Some(reason) => self.disconnect(id, reason),
            None => self.enqueue(id, |queue| queue.add_items(items)),
        }
    }

    pub(crate) fn on_get_block_transactions(&mut self, id: PeerId, block: BlockHash, indexes: Vec<u16>) {
        // Deeply buried blocks are sent whole, so the upload target counts.
        match self.upload_refusal(id, &[InventoryItem::Block(block)]) {
            Some(reason) => self.disconnect(id, reason),
            None => self.enqueue(id, |queue| queue.add_block_transactions(block, indexes)),
        }
    }

    /// Adds a request to the peer's queue, and answers it if its turn has come.
    pub(crate) fn enqueue(&mut self, id: PeerId, add: impl FnOnce(&mut ServeQueue) -> Result<(), Box<Violation>>) {
        let Some(peer) = self.net.peers.get_mut(&id) else {
            return;
        };
        match add(&mut peer.serve) {
            Ok(()) => self.serve(id),
            Err(violation) => self.punish(id, *violation),
        }
    }

    /// Above the upload target, a peer that asks for old blocks is sent elsewhere, unless the operator added it.
    fn upload_refusal(&mut self, id: PeerId, items: &[InventoryItem]) -> Option<DisconnectReason> {
        let target = self.net.upload.reached_target(self.now)?;
        if self.net.peers.get(&id).is_none_or(|peer| peer.role == Role::Manual) {
            return None;
        }
        let (index, today) = (self.chain.index(), self.chain.date(self.now).as_seconds());
        let is_old = |item: &InventoryItem| match item {
            InventoryItem::Block(hash) | InventoryItem::CompactBlock(hash) => {
                index.entry(hash).is_some_and(|entry| today.saturating_sub(entry.header.time) > RECENT_BLOCK_SECONDS)
            }
            _ => false,
        };
        items.iter().any(is_old).then_some(DisconnectReason::UploadTarget { bytes: target })
    }

    pub fn uploaded_today(&self) -> u64 {
        self.net.upload.bytes
    }

    /// The driver reports how many bytes wait to be sent to a peer. It does so whenever it has written some. Until then
    /// the node assumes that everything it sent still waits, and pauses at its limit.
    pub fn handle_send_queue(&mut self, now: Timestamp, id: PeerId, bytes: usize) {
        self.turn(now, |node| {
            if let Some(peer) = node.net.peers.get_mut(&id) {
                peer.serve.queued_bytes = bytes;
                // The driver may know of more than we sent.
                node.net.peers.note_sent(&id, 0);
                node.serve(id);
            }
        });
    }

    pub(crate) fn drop_slow_readers(&mut self) {
        for id in std::mem::take(&mut self.net.peers.slow) {
            let bytes = self.net.peers.get(&id).map_or(0, |peer| peer.serve.queued_bytes);
            if bytes > MAX_SEND_QUEUE_BYTES {
                self.disconnect(id, DisconnectReason::SlowReader { bytes });
            }
        }
    }

    /// Answers what a peer has asked for, as far as its turn has come. The rest waits.
    fn serve(&mut self, id: PeerId) {
        if self.net.turns.waiting.is_empty() {
            self.answer(id, u64::MAX);
        }
        self.wait_for_turn(id);
        self.plan_turn();
    }

    pub(crate) fn serve_next_in_turn(&mut self) {
        if self.net.turns.next_timeout().is_none_or(|at| at > self.now) {
            return;
        }
        for _ in 0..self.net.turns.waiting.len() {
            let Some(id) = self.net.turns.next(self.now) else {
                break;
            };
            let has_worked = self.answer(id, TURN_MICROS);
            self.wait_for_turn(id);
            if has_worked {
                break;
            }
        }
        self.plan_turn();
    }

    fn wait_for_turn(&mut self, id: PeerId) {
        if self.net.peers.get(&id).is_some_and(|peer| peer.serve.has_next()) {
            self.net.turns.join(id);
        }
    }

    fn plan_turn(&mut self) {
        let wait = |id: &PeerId| self.net.peers.get(id).map(|peer| peer.serve.budget.wait_millis(self.now));
        let soonest = self.net.turns.waiting.iter().filter_map(wait).min();
        self.net.turns.plan(soonest, self.now);
    }

    /// Answers a peer until its budget or that of all peers is spent, or its turn is over. False if nothing could be.
    fn answer(&mut self, id: PeerId, turn_micros: u64) -> bool {
        let now = self.now;
        let mut not_found = Vec::new();
        let mut spent: u64 = 0;
        while spent < turn_micros
            && self.net.turns.budget.wait_millis(now) == 0
            && let Some(request) = self.net.peers.get_mut_untimed(&id).and_then(|peer| peer.serve.next(now))
        {
            let micros = match self.answer_request(id, request, &mut not_found) {
                Ok(micros) => micros,
                Err(violation) => {
                    self.punish(id, *violation);
                    return true;
                }
            };
            spent = spent.saturating_add(micros);
            self.net.turns.budget.spend(now, micros);
            if let Some(peer) = self.net.peers.get_mut_untimed(&id) {
                peer.serve.budget.spend(now, micros);
            }
        }
        if !not_found.is_empty() {
            not_found.truncate(MAX_GET_DATA_ITEMS);
            self.send(id, Message::NotFound(not_found));
        }
        spent > 0
    }

    /// Sends one answer, or notes that there is none. Returns its price in microseconds.
    fn answer_request(
        &mut self,
        id: PeerId,
        request: Request,
        not_found: &mut Vec<InventoryItem>,
    ) -> Result<u64, Box<Violation>> {
        // Work for what is read for the answer and not sent.
        let mut unseen_micros = 0;
        let answer = match request {
            Request::Headers { locator, stop } => self.headers_for(id, &locator, &stop),
            Request::Item(item) => {
                let Some(found) = self.look_up(id, &item) else {
                    self.note_not_served(id, &item);
                    not_found.push(item);
                    return Ok(1);
                };
                found
            }
            Request::Filters(request) => {
                let (filters, made) = self.filters_for(&request);
                unseen_micros = made * FILTER_MADE_MICROS;
                filters
            }
            Request::BlockTransactions { block, indexes } => {
                let Some(body) = self.body(&block) else {
                    not_found.push(InventoryItem::CompactBlock(block));
                    return Ok(1);
                };
                unseen_micros = price_of_reading(&body);
                self.block_transactions(&block, &body, &indexes)?
            }
        };
        let micros = price_of(&answer) + unseen_micros;
        self.send(id, answer);
        Ok(micros)
    }

    fn headers_for(&mut self, id: PeerId, locator: &[BlockHash], stop: &BlockHash) -> Message {
        let headers = self.chain.headers_after(locator, stop, MAX_HEADERS);
        let last = headers.last().map_or_else(|| self.chain.tip().hash, Header::hash);
        let told = self.chain.index().find(&last);
        if let Some(peer) = self.net.peers.ready_mut(&id) {
            peer.headers.told = told;
        }
        Message::Headers(headers.into())
    }

    fn look_up(&mut self, id: PeerId, item: &InventoryItem) -> Option<Message> {
        match item {
            InventoryItem::Block(hash) => self.body(hash).map(Message::Block),
            // Nobody's mempool has the transactions of a deeply buried block, so it is sent whole.
            InventoryItem::CompactBlock(hash) if self.is_deeper_than(MAX_COMPACT_DEPTH, hash) => {
                self.body(hash).map(Message::Block)
            }
            InventoryItem::CompactBlock(hash) => self.compact_form(hash).map(Message::CompactBlock),
            InventoryItem::Transaction(wtxid) => {
                let entry = self.mempool.get_by_wtxid(wtxid)?;
                self.may_serve(id, entry).then(|| Message::Transaction(entry.transaction.clone()))
            }
            InventoryItem::Parent(txid) => {
                let entry = self.mempool.get(txid)?;
                self.may_serve(id, entry).then(|| Message::Transaction(entry.transaction.clone()))
            }
        }
    }

    /// A payment may be confirmed here before a peer asks for it, and a reorganisation may free it again. Then the peer
    /// must hear of it once more. (The simulator found such payments forgotten.)
    fn note_not_served(&mut self, id: PeerId, item: &InventoryItem) {
        if let (InventoryItem::Transaction(wtxid), Some(peer)) = (item, self.net.peers.get_mut(&id)) {
            peer.announcer.note_lacking(wtxid);
        }
    }

    /// A block that is not known to be invalid.
    pub(crate) fn body(&mut self, hash: &BlockHash) -> Option<Arc<Block>> {
        self.chain.index().entry(hash).filter(|entry| !entry.is_invalid())?;
        self.chain.block(hash).unwrap_or_else(|error| {
            self.halt(&error);
            None
        })
    }

    /// The transactions at these places of a block; all of it if it is so deep that no honest peer puts it together.
    fn block_transactions(
        &self,
        hash: &BlockHash,
        block: &Arc<Block>,
        indexes: &[u16],
    ) -> Result<Message, Box<Violation>> {
        let count = block.transactions.len();
        if let Some(index) = indexes.iter().copied().find(|index| usize::from(*index) >= count) {
            return Err(Box::new(Violation::PlaceBeyondBlock { hash: *hash, index, count }));
        }
        if self.is_deeper_than(MAX_TRANSACTIONS_DEPTH, hash) {
            return Ok(Message::Block(Arc::clone(block)));
        }
        let chosen = indexes.iter().filter_map(|index| block.transactions.get(usize::from(*index)));
        let transactions = chosen.cloned().map(Arc::new).collect();
        Ok(Message::BlockTransactions { block: *hash, transactions })
    }

    fn is_deeper_than(&self, depth: u32, hash: &BlockHash) -> bool {
        let tip = self.chain.tip().height.get();
        self.chain.height_of(hash).is_some_and(|height| height.get().saturating_add(depth) < tip)
    }

    /// The answer, and how many filters were made for it. It may be empty: a wallet on a replaced branch is no liar.
    fn filters_for(&mut self, request: &FilterRequest) -> (Message, u64) {
        let made_before = self.chain.filters_made();
        let answer = if request.headers_only { self.filter_headers(request) } else { self.filters(request) };
        let answer = answer.unwrap_or_else(|error| {
            self.halt(&error);
            Message::Filters { start: request.start, filters: Vec::new() }
        });
        (answer, self.chain.filters_made() - made_before)
    }

    /// The height of the last block that one answer reaches; `None` if there is nothing to answer.
    fn last_height(&self, request: &FilterRequest, max: usize) -> Option<Height> {
        let stop = self.chain.height_of(&request.stop).filter(|_| self.chain.is_active(&request.stop))?;
        let most = request.start.saturating_add(u32::try_from(max).unwrap_or(u32::MAX) - 1);
        (self.config.block_filters && request.start <= stop).then_some(stop.min(most))
    }

    fn filter_headers(&mut self, request: &FilterRequest) -> Result<Message, ChainError> {
        let start = request.start;
        let nothing = Message::FilterHeaders { start, previous: FilterHeader::ZERO, hashes: Vec::new() };
        let Some(last) = self.last_height(request, MAX_FILTER_HASHES) else {
            return Ok(nothing);
        };
        let Some(below) = start.checked_sub_blocks(1) else {
            let hashes = self.chain.filter_records(start, last)?.iter().map(|record| record.hash).collect();
            return Ok(Message::FilterHeaders { start, previous: FilterHeader::ZERO, hashes });
        };
        let records = self.chain.filter_records(below, last)?;
        Ok(match records.split_first() {
            Some((below, rest)) => {
                let hashes = rest.iter().map(|record| record.hash).collect();
                Message::FilterHeaders { start, previous: below.header, hashes }
            }
            None => nothing,
        })
    }

    fn filters(&mut self, request: &FilterRequest) -> Result<Message, ChainError> {
        let start = request.start;
        let filters = match self.last_height(request, MAX_FILTERS) {
            Some(last) => self.chain.filters(start, last, FILTERS_TARGET_BYTES)?,
            None => Vec::new(),
        };
        Ok(Message::Filters { start, filters })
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
    pub queued_bytes: usize,
    pub budget: WorkBudget,
}

#[derive(Debug)]
enum Request {
    Headers { locator: Vec<BlockHash>, stop: BlockHash },
    Item(InventoryItem),
    BlockTransactions { block: BlockHash, indexes: Vec<u16> },
    Filters(FilterRequest),
}

type Flood = Box<Violation>;

impl ServeQueue {
    pub fn new(now: Timestamp) -> ServeQueue {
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

    fn add_items(&mut self, items: Vec<InventoryItem>) -> Result<(), Flood> {
        self.items.extend(items.into_iter().map(Request::Item));
        at_most(MAX_SERVE_QUEUE, self.items.len())
    }

    fn add_block_transactions(&mut self, block: BlockHash, indexes: Vec<u16>) -> Result<(), Flood> {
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
    pub fn has_next(&self) -> bool {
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
pub(crate) struct Turns {
    /// That of all peers together.
    pub budget: WorkBudget,
    /// In the order of their turns.
    pub waiting: VecDeque<PeerId>,
    next_at: Option<Timestamp>,
}

impl Turns {
    pub fn new(now: Timestamp) -> Turns {
        Turns { budget: WorkBudget::new(now, ALL_PEERS_MICROS_PER_MS), waiting: VecDeque::new(), next_at: None }
    }

    /// Puts a peer at the end of the row, unless it has a place.
    pub fn join(&mut self, id: PeerId) {
        if !self.waiting.contains(&id) {
            self.waiting.push_back(id);
        }
    }

    pub fn next(&mut self, now: Timestamp) -> Option<PeerId> {
        if self.budget.wait_millis(now) > 0 { None } else { self.waiting.pop_front() }
    }

    pub fn peer_gone(&mut self, id: PeerId) {
        self.waiting.retain(|waiting| *waiting != id);
    }

    /// Plans the next turn. `own_wait` is the wait of the peer in the row that has to wait least.
    pub fn plan(&mut self, own_wait: Option<u64>, now: Timestamp) {
        let all = self.budget.wait_millis(now);
        self.next_at = own_wait.map(|own| now.saturating_add_millis(own.max(all)));
    }

    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.next_at.filter(|_| !self.waiting.is_empty())
    }
}

/// How much of the node's one thread answers may take.
///
/// Bytes are a poor measure of work: a request of 53 bytes can make the node read a thousand filters. So each answer
/// has a price in microseconds, estimated from what the node reads and makes for it. Time pays the debt back. Above a
/// limit the next answer waits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WorkBudget {
    micros_per_milli: u64,
    debt_micros: u64,
    at: Timestamp,
}

impl WorkBudget {
    /// A budget without debt. Each millisecond pays back `micros_per_milli`.
    pub fn new(now: Timestamp, micros_per_milli: u64) -> WorkBudget {
        WorkBudget { micros_per_milli, debt_micros: 0, at: now }
    }

    pub fn spend(&mut self, now: Timestamp, micros: u64) {
        self.debt_micros = self.debt(now).saturating_add(micros);
        self.at = now;
    }

    /// How long the next answer has to wait; 0 if it may be given now.
    pub fn wait_millis(&self, now: Timestamp) -> u64 {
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
const FILTER_MADE_MICROS: u64 = 500;

fn price_of(answer: &Message) -> u64 {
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
fn price_of_reading(block: &Block) -> u64 {
    let parts = block.transactions.iter().map(|transaction| 1 + transaction.inputs.len() + transaction.outputs.len());
    READ_MICROS + parts.sum::<usize>() as u64 / 8
}

/// How many bytes the node wants to send in a day. Above that old blocks are not served, but everything else is.
#[derive(Debug)]
pub(crate) struct Upload {
    /// Bytes a day; `None` for no limit.
    target: Option<u64>,
    /// Sent in the current day.
    pub bytes: u64,
    since: Timestamp,
}

impl Upload {
    pub fn new(target: Option<u64>, now: Timestamp) -> Upload {
        Upload { target, bytes: 0, since: now }
    }

    pub fn add(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_add(bytes as u64);
    }

    pub fn reached_target(&mut self, now: Timestamp) -> Option<u64> {
        let target = self.target?;
        if now.millis_since(self.since) >= UPLOAD_PERIOD_MS {
            *self = Upload::new(self.target, now);
        }
        (self.bytes >= target).then_some(target)
    }
}

#[cfg(test)]
mod tests;
