//! The last blocks that were written or read. Peers and the chain often ask for them again, and a client that reads the
//! transactions of a block one by one must not have it decoded each time.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_node_core::chain::store::BlockUndo;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;

const RECENT_BLOCKS: usize = 4;

/// The oldest first.
#[derive(Default)]
pub(in crate::store) struct RecentBlocks(VecDeque<RecentBlock>);

struct RecentBlock {
    hash: BlockHash,
    block: Arc<Block>,
    /// Only if a client has asked for it.
    undo: Option<Arc<BlockUndo>>,
}

impl RecentBlocks {
    pub fn block(&self, hash: &BlockHash) -> Option<Arc<Block>> {
        self.find(hash).map(|recent| Arc::clone(&recent.block))
    }

    pub fn undo(&self, hash: &BlockHash) -> Option<Arc<BlockUndo>> {
        self.find(hash)?.undo.clone()
    }

    pub fn add_block(&mut self, hash: BlockHash, block: &Arc<Block>) {
        if self.find(&hash).is_some() {
            return;
        }
        if self.0.len() == RECENT_BLOCKS {
            self.0.pop_front();
        }
        self.0.push_back(RecentBlock { hash, block: Arc::clone(block), undo: None });
    }

    /// Undo data stays only as long as its block.
    pub fn add_undo(&mut self, hash: &BlockHash, undo: &Arc<BlockUndo>) {
        if let Some(recent) = self.0.iter_mut().find(|recent| recent.hash == *hash) {
            recent.undo = Some(Arc::clone(undo));
        }
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    fn find(&self, hash: &BlockHash) -> Option<&RecentBlock> {
        self.0.iter().find(|recent| recent.hash == *hash)
    }
}
