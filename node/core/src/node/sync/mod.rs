//! Getting the chain with the most work: headers first, then blocks from several peers.
//!
//! Anybody can send us gigabytes of worthless blocks. A header has 80 bytes, and its proof of work cannot be faked. So
//! the node first finds out by headers whose chain has the most work, and asks for the blocks of that chain only.
//!
//! **Behind the network**, the node asks for headers (`GetHeaders`, `Headers`), then for blocks (`GetData`, `Block`),
//! up to 16 from each peer. Blocks may come in any order.
//!
//! **At the tip**, a new block comes unasked in compact form (`CompactBlock`). The node puts it together from its
//! mempool and asks only for the transactions that it lacks (`GetBlockTransactions`, `BlockTransactions`).
//!
//! Here a block arrives, from a peer or from a miner. Both ways meet in `receive_block`, which checks header and body
//! and stores the block. What can be checked without its coins is checked by then, so the block is passed on at once.
//! It is connected after that: `node/tip_change.rs` says how the node follows. Before, read `headers` and `download`;
//! after it, `compact`.

pub(crate) mod compact;
pub(crate) mod download;
mod gate;
pub(crate) mod headers;
mod low_work;

use std::sync::Arc;

use tally_consensus::error::RuleError;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;

use crate::chain::ids::BlockIds;
use crate::chain::store::BlockStatus;
use crate::chain::{BlockFate, ChainError, StagedBlock};
use crate::node::Node;
use crate::node::limits::{MAX_UNREQUESTED_AHEAD_BLOCKS, RELAY_FIRST_TRANSACTIONS};
use crate::node::output::Delivered;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::sync::download::Sender;

impl Node {
    pub(crate) fn on_block(&mut self, id: PeerId, block: Arc<Block>) {
        let hash = block.hash();
        let known = self.chain.index().entry(&hash).map(|entry| (entry.status, entry.is_invalid()));
        match known {
            Some((_, true)) => self.block_not_wanted(&hash),
            Some(_) if self.chain.is_lost(&hash) => self.on_lost_body(id, block, hash),
            Some((status, false)) if status >= BlockStatus::Stored => {
                self.note_has_block(id, &hash);
                self.block_arrived(id, &hash);
            }
            _ if self.is_requested(id, &hash) => self.take_whole_block(id, block, hash),
            _ => self.on_unrequested_block(id, block, hash),
        }
        self.schedule_downloads();
    }

    fn is_requested(&self, id: PeerId, hash: &BlockHash) -> bool {
        self.net.peers.get(&id).is_some_and(|peer| peer.download.expects(hash)) || self.net.compact.is_asked(hash, id)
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
        let (header, transactions) = (block.header, block.transactions.len());
        self.net.senders.put(hash, sender);
        if let Err(error) = self.receive_block(block, ids) {
            return self.block_refused(sender, &header, error);
        }
        self.note_delivery(Delivered::Block(hash), Some(sender.peer));
        self.note_has_block(sender.peer, &hash);
        self.block_arrived(sender.peer, &hash);
        self.push_block(&hash);
        if transactions <= RELAY_FIRST_TRANSACTIONS {
            self.move_to_best_chain();
        }
    }

    /// Every block enters the node here: its header and its body are checked, and it is stored.
    pub(super) fn receive_block(&mut self, block: Arc<Block>, ids: Arc<BlockIds>) -> Result<StagedBlock, ChainError> {
        self.watch_best_header(|node| node.chain.stage_block(block, ids, node.now))
    }

    pub(super) fn block_refused(&mut self, sender: Sender, header: &Header, error: ChainError) {
        let id = sender.peer;
        match error {
            ChainError::Rule { error: RuleError::TimeTooFarAhead { .. }, hash } => {
                self.block_not_delivered(id, &hash);
                self.retry_later(id, header.time);
            }
            ChainError::Rule { error: RuleError::BadParent { .. }, hash } => self.block_not_delivered(id, &hash),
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
                    self.block_not_wanted(&hash);
                }
                // Others may still send the body that the header commits to (CVE-2024-52921).
                self.block_not_delivered(id, &hash);
                if sender.answers_for_it {
                    self.punish(id, Violation::Block { hash, error });
                }
            }
            ChainError::UnknownParent { .. } => self.request_headers(id),
            error => self.halt_if_fatal(&error),
        }
    }

    /// Accepts a block from a miner or from the operator. [`Node::fate_of`] says later what became of it.
    pub fn stage_block(&mut self, now: Timestamp, block: Arc<Block>) -> Result<StagedBlock, ChainError> {
        self.turn(now, |node| {
            node.chain.check_body_if_known(&block)?;
            let ids = Arc::new(BlockIds::of(&block));
            let staged = node.receive_block(block, ids).inspect_err(|error| node.halt_if_fatal(error))?;
            if staged.is_new {
                node.note_delivery(Delivered::Block(staged.hash), None);
            }

            node.block_not_wanted(&staged.hash);
            node.push_block(&staged.hash);
            Ok(staged)
        })
    }

    /// What became of a block that was staged; `None` while it may still become the tip.
    pub fn fate_of(&self, hash: &BlockHash) -> Result<Option<BlockFate>, ChainError> {
        let Some(entry) = self.chain.index().entry(hash) else {
            return Err(ChainError::UnknownBlock { hash: *hash });
        };
        if entry.is_invalid() {
            return Err(match self.net.refusals.get(hash) {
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
