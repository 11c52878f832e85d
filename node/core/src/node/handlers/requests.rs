//! Answering requests of peers. [`serve`](crate::node::serve) says when, and the chain and the mempool say what.

use std::sync::Arc;

use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, FilterHeader};
use tally_primitives::units::{Height, Timestamp};
use tally_wire::limits::{FILTERS_TARGET_BYTES, MAX_FILTER_HASHES, MAX_FILTERS, MAX_GET_DATA_ITEMS, MAX_HEADERS};
use tally_wire::{InventoryItem, Message};

use crate::chain::ChainError;
use crate::node::Node;
use crate::node::limits::{MAX_COMPACT_DEPTH, MAX_TRANSACTIONS_DEPTH, RECENT_BLOCK_SECONDS, TURN_MICROS};
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::{PeerId, Role};
use crate::node::serve::{FILTER_MADE_MICROS, FilterRequest, Request, ServeQueue, price_of, price_of_reading};

/// A request waits for its turn.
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
        match self.request_queues.queue_of(id).map(add) {
            Some(Ok(())) => self.serve(id),
            Some(Err(violation)) => self.punish(id, *violation),
            None => {}
        }
    }

    /// Above the upload target, a peer that asks for old blocks is sent elsewhere, unless the operator added it.
    fn upload_refusal(&mut self, id: PeerId, items: &[InventoryItem]) -> Option<DisconnectReason> {
        let target = self.request_queues.reached_upload_target(self.now)?;
        if self.peers.get(id).is_none_or(|peer| peer.role() == Role::Manual) {
            return None;
        }

        let index = self.chain.index();
        let today = self.chain.date(self.now).as_seconds();
        let is_old = |item: &InventoryItem| match item {
            InventoryItem::Block(hash) | InventoryItem::CompactBlock(hash) => {
                index.entry(hash).is_some_and(|entry| today.saturating_sub(entry.header.time) > RECENT_BLOCK_SECONDS)
            }
            _ => false,
        };
        items.iter().any(is_old).then_some(DisconnectReason::UploadTarget { bytes: target })
    }

    pub fn uploaded_today(&self) -> u64 {
        self.request_queues.uploaded_today()
    }

    /// The driver reports how many bytes wait to be sent to a peer. It does so whenever it has written some. Until then
    /// the node assumes that everything it sent still waits, and pauses at its limit.
    pub fn handle_send_queue(&mut self, now: Timestamp, id: PeerId, bytes: usize) {
        self.turn(now, |node| {
            if node.peers.contains(id) {
                node.request_queues.set_queued_bytes(id, bytes);
                node.serve(id);
            }
        });
    }

    /// Answers what a peer has asked for, unless others wait for their turn. The rest waits.
    fn serve(&mut self, id: PeerId) {
        if self.request_queues.waiting_peers() == 0 {
            self.answer(id, u64::MAX);
        }
        self.request_queues.wait_for_turn(id);
        self.request_queues.plan_turn(self.now);
    }

    pub(crate) fn serve_next_in_turn(&mut self) {
        if self.request_queues.next_timeout().is_none_or(|at| at > self.now) {
            return;
        }

        for _ in 0..self.request_queues.waiting_peers() {
            let Some(id) = self.request_queues.next_in_turn(self.now) else {
                break;
            };
            let has_worked = self.answer(id, TURN_MICROS);
            self.request_queues.wait_for_turn(id);
            if has_worked {
                break;
            }
        }
        self.request_queues.plan_turn(self.now);
    }

    /// Answers a peer until its budget or that of all peers is spent, or its turn is over. False if nothing could be.
    fn answer(&mut self, id: PeerId, turn_micros: u64) -> bool {
        let mut not_found = Vec::new();
        let mut spent: u64 = 0;
        while spent < turn_micros
            && let Some(request) = self.request_queues.next_request(id, self.now)
        {
            let micros = match self.answer_request(id, request, &mut not_found) {
                Ok(micros) => micros,
                Err(violation) => {
                    self.punish(id, *violation);
                    return true;
                }
            };
            spent = spent.saturating_add(micros);
            self.request_queues.charge(id, micros, self.now);
        }

        if !not_found.is_empty() {
            not_found.truncate(MAX_GET_DATA_ITEMS);
            self.send(id, Message::NotFound(not_found));
        }
        spent > 0
    }
}

/// The answers.
impl Node {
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
                    if let InventoryItem::Transaction(wtxid) = &item {
                        self.transaction_relay.note_not_served(id, wtxid);
                    }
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
        self.sync.note_header_sent(id, self.chain.index().find(&last));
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
                self.transaction_relay.may_serve(id, entry).then(|| Message::Transaction(entry.transaction.clone()))
            }
            InventoryItem::Parent(txid) => {
                let entry = self.mempool.get(txid)?;
                self.transaction_relay.may_serve(id, entry).then(|| Message::Transaction(entry.transaction.clone()))
            }
        }
    }

    /// The transactions at these indexes of a block; all of it if it is so deep that no honest peer puts it together.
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

    /// The answer, and how many filters were made for it. It may be empty, because an honest wallet can ask about a
    /// branch that a reorg has replaced.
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
