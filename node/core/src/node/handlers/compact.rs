//! A compact block becomes a whole one: the node checks its header, finds its transactions, and asks for the rest. Then
//! the block continues in [`Node::take_block`].

use std::sync::Arc;

use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;
use tally_wire::CompactBlock;

use crate::node::Node;
use crate::node::limits::MAX_COMPACT_AHEAD_BLOCKS;
use crate::node::peers::peer::PeerId;
use crate::node::sync::Sender;
use crate::node::sync::compact::Reconstruction;

impl Node {
    pub(crate) fn on_compact_block(&mut self, id: PeerId, compact: &CompactBlock) {
        let known = self.chain.index().find_without_hashing(&compact.header);
        let hash = known.map_or_else(|| compact.hash(), |known| self.chain.index().get(known).hash);

        if self.accept_compact_header(id, &compact.header, &hash) {
            // If we had asked for it, the answer has come. From here on we fetch the block on our own account.
            self.sync.block_not_delivered(id, &hash);
            self.reconstruct(id, hash, compact);
        }
        if self.peers.contains(id) {
            self.schedule_downloads();
        }
    }

    /// Judges the header. True if the block is new and near the tip, where our mempool is likely to have most of it. Also
    /// true if we have asked for it: a sync may have begun since, and would wait for this block.
    fn accept_compact_header(&mut self, id: PeerId, header: &Header, hash: &BlockHash) -> bool {
        if !self.sync.expects_block(id, hash) && !self.admit_unrequested(id, header) {
            return false;
        }

        let height = match self.watch_best_header(|node| node.chain.accept_header(header, node.now)) {
            Ok(outcome) => outcome.height,
            Err(error) => {
                self.header_refused(id, header, error);
                return false;
            }
        };

        self.sync.note_has_block(id, hash, self.chain.index());
        if self.chain.has_body(hash) {
            self.block_arrived(id, hash);
            return false;
        }

        let highest = self.chain.tip().height.get().saturating_add(MAX_COMPACT_AHEAD_BLOCKS);
        let is_near_tip = height.get() <= highest && !self.chain.is_syncing();
        is_near_tip || self.sync.expects_compact_block(id, hash)
    }

    fn reconstruct(&mut self, id: PeerId, hash: BlockHash, compact: &CompactBlock) {
        let Some(mut reconstruction) = self.sync.begin_reconstruction(id, hash, compact) else {
            return;
        };
        reconstruction.offer_known(&self.mempool, self.transaction_relay.orphans());

        if reconstruction.missing().is_empty() {
            self.push_unchecked(&hash, compact, &reconstruction);
            self.finish_reconstruction(id, hash, reconstruction);
        } else {
            let request = self.sync.fetch_missing(id, hash, reconstruction, self.now);
            self.carry_out(request);
        }
    }

    /// Pushes a compact block whose transactions are all at hand when only its header is checked. BIP 152 allows that,
    /// and it saves every node on the way the time in which it puts the block together.
    fn push_unchecked(&mut self, hash: &BlockHash, received: &CompactBlock, reconstruction: &Reconstruction) {
        if let Some(block) = self.chain.index().find(hash)
            && !self.block_relay.push_targets(block, &self.chain, &self.sync).is_empty()
            && let Some(compact) = reconstruction.compact_form(received, self.block_relay.short_id_nonce(hash))
        {
            self.block_relay.cache_compact(*hash, Arc::new(compact));
            self.push_block(hash);
        }
    }

    pub(crate) fn on_block_transactions(&mut self, id: PeerId, block: BlockHash, transactions: Vec<Arc<Transaction>>) {
        let Some(mut reconstruction) = self.sync.take_reconstruction(id, &block) else {
            return;
        };

        if reconstruction.fill(transactions) {
            self.finish_reconstruction(id, block, reconstruction);
        } else {
            self.reconstruction_failed(&block);
        }
        self.schedule_downloads();
    }

    fn finish_reconstruction(&mut self, id: PeerId, hash: BlockHash, reconstruction: Reconstruction) {
        match reconstruction.into_block() {
            Some((block, ids)) => {
                let sender = Sender { peer: id, answers_for_it: false };
                self.take_block(sender, Arc::new(block), Arc::new(ids), hash);
            }
            None => self.reconstruction_failed(&hash),
        }
    }

    /// What was put together is not what the header commits to.
    pub(super) fn reconstruction_failed(&mut self, hash: &BlockHash) {
        // We may have pushed it unchecked. Then those peers have to hear of the real block.
        self.block_relay.forget_compact(hash);
        if let Some(block) = self.chain.index().find(hash) {
            self.sync.forget_header_sent(block);
        }

        let request = self.sync.reconstruction_failed(hash, self.now);
        self.carry_out(request);
    }
}
