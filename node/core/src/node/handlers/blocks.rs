//! A block from its arrival to the chain, and on to other peers.
//!
//! A block comes from a miner ([`Node::stage_block`]), or from a peer: whole ([`Node::on_block`]), or put together from
//! its [compact form](super::compact). All ways meet in [`Node::receive_block`], which checks header and body and
//! stores the block. What can be checked without its coins is checked by then, so the block is pushed to peers at once.
//! [`Node::move_to_best_chain`] connects it after that, and [`tip_change`](crate::node::tip_change) says how the node
//! follows. At the end of the turn, the changes leave as an [`Output::Commit`](crate::node::Output::Commit).

use std::sync::Arc;

use tally_consensus::error::RuleError;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tally_wire::{CompactBlock, InventoryItem, Message};

use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::store::BlockStatus;
use crate::chain::{BlockFate, ChainError, StagedBlock};
use crate::node::Node;
use crate::node::limits::{MAX_UNREQUESTED_AHEAD_BLOCKS, RELAY_FIRST_TRANSACTIONS};
use crate::node::output::Delivered;
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::PeerId;
use crate::node::sync::Sender;
use crate::node::sync::download::Staller;
use crate::node::sync::headers::Lag;

/// A block arrives.
impl Node {
    /// Accepts a block from a miner or from the operator. [`Node::fate_of`] says later what became of it.
    pub fn stage_block(&mut self, now: Timestamp, block: Arc<Block>) -> Result<StagedBlock, ChainError> {
        self.turn(now, |node| {
            node.chain.check_body_if_known(&block)?;
            let ids = Arc::new(BlockIds::of(&block));
            let staged = node.receive_block(block, ids).inspect_err(|error| node.halt_if_fatal(error))?;
            if staged.is_new {
                node.note_delivery(Delivered::Block(staged.hash), None);
            }

            node.sync.block_not_wanted(&staged.hash);
            node.push_block(&staged.hash);
            Ok(staged)
        })
    }

    pub(crate) fn on_block(&mut self, id: PeerId, block: Arc<Block>) {
        let hash = block.hash();
        let is_requested = self.sync.expects_block(id, &hash) || self.sync.expects_transactions(id, &hash);

        match self.chain.index().entry(&hash) {
            Some(entry) if entry.is_invalid() => self.sync.block_not_wanted(&hash),
            Some(_) if self.chain.is_lost(&hash) => self.on_lost_body(id, block, hash),
            Some(entry) if entry.status >= BlockStatus::Stored => {
                self.sync.note_has_block(id, &hash, self.chain.index());
                self.block_arrived(id, &hash);
            }
            _ if is_requested => self.take_whole_block(id, block, hash),
            _ => self.on_unrequested_block(id, block, hash),
        }
        self.schedule_downloads();
    }

    fn on_unrequested_block(&mut self, id: PeerId, block: Arc<Block>, hash: BlockHash) {
        if !self.admit_unrequested(id, &block.header) {
            return;
        }

        let highest = self.chain.tip().height.get().saturating_add(MAX_UNREQUESTED_AHEAD_BLOCKS);
        let parent = self.chain.index().entry(&block.header.prev_block);
        if parent.is_some_and(|parent| parent.height.get() < highest) {
            self.take_whole_block(id, block, hash);
        } else {
            // The block counts as an announcement, and is downloaded in its turn.
            self.accept_headers(id, &[block.header]);
        }
    }

    fn take_whole_block(&mut self, id: PeerId, block: Arc<Block>, hash: BlockHash) {
        let ids = Arc::new(BlockIds::of(&block));
        self.take_block(Sender { peer: id, answers_for_it: true }, block, ids, hash);
    }

    /// Stores a block from a peer, passes it on, and connects it; a large one with the next ticks.
    pub(super) fn take_block(&mut self, sender: Sender, block: Arc<Block>, ids: Arc<BlockIds>, hash: BlockHash) {
        let header = block.header;
        let is_small = block.transactions.len() <= RELAY_FIRST_TRANSACTIONS;
        self.sync.note_sender(hash, sender);
        if let Err(error) = self.receive_block(block, ids) {
            return self.block_refused(sender, &header, error);
        }

        self.note_delivery(Delivered::Block(hash), Some(sender.peer));
        self.sync.note_has_block(sender.peer, &hash, self.chain.index());
        self.block_arrived(sender.peer, &hash);

        self.push_block(&hash);
        if is_small {
            self.move_to_best_chain();
        }
    }

    /// Every block enters the node here: its header and its body are checked, and it is stored.
    fn receive_block(&mut self, block: Arc<Block>, ids: Arc<BlockIds>) -> Result<StagedBlock, ChainError> {
        self.watch_best_header(|node| node.chain.stage_block(block, ids, node.now))
    }

    fn block_refused(&mut self, sender: Sender, header: &Header, error: ChainError) {
        let id = sender.peer;
        match error {
            ChainError::Rule { error: RuleError::TimeTooFarAhead { .. }, hash } => {
                self.sync.block_not_delivered(id, &hash);
                self.sync.retry_later(id, header, self.chain.clock());
            }
            ChainError::Rule { error: RuleError::BadParent { .. }, hash } => self.sync.block_not_delivered(id, &hash),
            ChainError::Rule {
                hash,
                error: RuleError::MerkleRootMismatch { .. } | RuleError::MutatedMerkleTree { .. },
            } if !sender.answers_for_it => {
                // Short ids collide, and a peer may pass on wrong ones unchecked: this proves nothing.
                self.reconstruction_failed(&hash);
            }
            ChainError::Rule { hash, error } => {
                if error.is_permanent() {
                    self.emit(Event::BlockRejected { hash, reason: error.to_string() });
                    self.sync.block_not_wanted(&hash);
                }
                // Others may still send the body that the header commits to (CVE-2024-52921).
                self.sync.block_not_delivered(id, &hash);
                if sender.answers_for_it {
                    self.punish(id, Violation::Block { hash, error });
                }
            }
            ChainError::UnknownParent { .. } => self.request_headers(id),
            error => self.halt_if_fatal(&error),
        }
    }

    /// What became of a block that was staged; `None` while it may still become the tip.
    pub fn fate_of(&self, hash: &BlockHash) -> Result<Option<BlockFate>, ChainError> {
        let Some(entry) = self.chain.index().entry(hash) else {
            return Err(ChainError::UnknownBlock { hash: *hash });
        };
        if entry.is_invalid() {
            return Err(match self.sync.refusal_of(hash) {
                Some(error) => ChainError::Rule { hash: *hash, error: error.clone() },
                None => ChainError::KnownInvalid { hash: *hash },
            });
        }
        if self.chain.is_active(hash) {
            return Ok(Some(BlockFate::Connected));
        }
        Ok((!self.chain.activation_pending()).then_some(BlockFate::Stored))
    }
}

/// A block goes on to other peers.
impl Node {
    /// Pushes a block that was checked as far as that is possible without its coins, before we have connected it.
    pub(super) fn push_block(&mut self, hash: &BlockHash) {
        if let Some(block) = self.chain.index().find(hash) {
            for id in self.block_relay.push_targets(block, &self.chain, &self.sync) {
                self.push_to(id, block);
            }
        }
    }

    /// Tells all peers of the new tip. In initial sync nobody needs to hear of it.
    pub(crate) fn announce_tip(&mut self) {
        if self.chain.is_syncing() {
            return;
        }
        for id in self.sync.peers_without(self.chain.tip_id(), self.chain.index()) {
            self.announce_tip_to(id);
        }
    }

    /// Tells one peer of the tip, unless it has it: by the block, if it wants that, by headers, or only by the hash.
    pub(super) fn announce_tip_to(&mut self, id: PeerId) {
        let tip = self.chain.tip_id();
        let count = match self.sync.lag_of(id, tip, self.chain.index()) {
            Lag::None => return,
            Lag::Blocks(count) => count,
            Lag::Unknown => {
                return self.send(id, Message::Inventory(vec![InventoryItem::Block(self.chain.tip().hash)]));
            }
        };
        if count == 1 && self.block_relay.wants_push(id) && self.push_to(id, tip) {
            return;
        }

        let headers = self.block_relay.headers_up_to(tip, count, self.chain.index());
        self.sync.note_header_sent(id, Some(tip));
        self.send(id, Message::Headers(headers));
    }

    /// Sends a block in compact form to a peer; false if its body cannot be read.
    fn push_to(&mut self, id: PeerId, block: EntryId) -> bool {
        let hash = self.chain.index().get(block).hash;
        let Some(compact) = self.compact_form(&hash) else {
            return false;
        };

        self.sync.note_header_sent(id, Some(block));
        self.send(id, Message::CompactBlock(compact));
        true
    }

    pub(super) fn compact_form(&mut self, hash: &BlockHash) -> Option<Arc<CompactBlock>> {
        self.block_relay.cached_compact(hash).or_else(|| {
            let block = self.body(hash)?;
            Some(self.block_relay.make_compact(hash, &block, &self.chain, &self.mempool))
        })
    }

    /// A block that is not known to be invalid.
    pub(super) fn body(&mut self, hash: &BlockHash) -> Option<Arc<Block>> {
        self.chain.index().entry(hash).filter(|entry| !entry.is_invalid())?;
        self.chain.block(hash).unwrap_or_else(|error| {
            self.halt(&error);
            None
        })
    }
}

/// Blocks that are missing.
impl Node {
    /// Asks for missing blocks wherever a peer has a free slot.
    pub(crate) fn schedule_downloads(&mut self) {
        let asks = self.sync.schedule_downloads(&self.chain, |id| self.block_relay.supports_compact(id), self.now);
        self.ask_for(asks);
    }

    /// The right block came from `id`. Peers that have stalled too often are disconnected.
    pub(super) fn block_arrived(&mut self, id: PeerId, hash: &BlockHash) {
        for Staller { peer, blocks } in self.sync.block_arrived(id, hash, self.now) {
            self.disconnect(peer, DisconnectReason::BlockStall { blocks });
        }
    }

    /// The driver's store has lost this block, so the node fetches it again.
    pub fn body_lost(&mut self, now: Timestamp, hash: &BlockHash) {
        self.turn(now, |node| {
            node.chain.body_lost(hash);
            node.schedule_downloads();
        });
    }

    fn on_lost_body(&mut self, id: PeerId, block: Arc<Block>, hash: BlockHash) {
        let header = block.header;
        let ids = Arc::new(BlockIds::of(&block));
        match self.receive_block(block, ids) {
            Ok(_) => {
                self.sync.lost_block_restored(&hash);
                self.block_arrived(id, &hash);
            }
            Err(error) => self.block_refused(Sender { peer: id, answers_for_it: true }, &header, error),
        }
    }
}

#[cfg(test)]
mod tests;
