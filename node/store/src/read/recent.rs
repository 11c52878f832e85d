//! The last blocks that were written or read. Peers and the chain often ask for them again, and a client that reads the
//! transactions of a block one by one must not have it decoded each time.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use tally_node_core::chain::store::BlockUndo;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;

const RECENT_BLOCKS: usize = 4;

/// The oldest first.
#[derive(Default)]
pub struct RecentBlocks(Mutex<VecDeque<RecentBlock>>);

struct RecentBlock {
    hash: BlockHash,
    block: Arc<Block>,
    /// Only if a client has asked for it.
    undo: Option<Arc<BlockUndo>>,
}

impl RecentBlocks {
    pub fn block(&self, hash: &BlockHash) -> Option<Arc<Block>> {
        find(&mut lock(&self.0), hash).map(|recent| Arc::clone(&recent.block))
    }

    pub fn undo(&self, hash: &BlockHash) -> Option<Arc<BlockUndo>> {
        find(&mut lock(&self.0), hash)?.undo.clone()
    }

    pub fn add_block(&self, hash: BlockHash, block: &Arc<Block>) {
        let mut blocks = lock(&self.0);
        if find(&mut blocks, &hash).is_some() {
            return;
        }

        if blocks.len() == RECENT_BLOCKS {
            blocks.pop_front();
        }
        blocks.push_back(RecentBlock { hash, block: Arc::clone(block), undo: None });
    }

    /// Undo data stays only as long as its block.
    pub fn add_undo(&self, hash: &BlockHash, undo: &Arc<BlockUndo>) {
        if let Some(recent) = find(&mut lock(&self.0), hash) {
            recent.undo = Some(Arc::clone(undo));
        }
    }

    pub fn clear(&self) {
        lock(&self.0).clear();
    }
}

fn find<'a>(blocks: &'a mut VecDeque<RecentBlock>, hash: &BlockHash) -> Option<&'a mut RecentBlock> {
    blocks.iter_mut().find(|recent| recent.hash == *hash)
}
