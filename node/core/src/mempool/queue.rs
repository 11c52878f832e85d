//! The mempool as a queue of blocks: which transactions would miners confirm first, if no others came?
//!
//! The chunks are taken in the order of their fee rates. A large chunk that does not fit waits for the following block,
//! and a block that is nearly full ends. This is a forecast: a real template also fills its last bytes, with small
//! transactions from far back.

use std::collections::{BTreeSet, VecDeque};
use std::iter;

use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::units::FeeRate;

use crate::mempool::pool::{ChunkKey, Pool};
use crate::mempool::{Entry, Mempool};

/// Bytes reserved for the header, the number of transactions, and a coinbase with about twenty outputs.
pub const RESERVED_SIZE: usize = 1_088;

/// The bytes of transactions that a block of the largest size holds.
pub const MAX_BLOCK_ROOM: usize = MAX_BLOCK_SIZE - RESERVED_SIZE;

/// A block with this share of its room ends at the first chunk that does not fit.
const NEARLY_FULL_PERCENT: usize = 80;

/// An emptier one ends after this many, so that a mempool of large transactions is not searched for each block.
const MAX_LEFT_OUT: usize = 100;

/// A block of the queue. It has at least one transaction.
#[derive(Debug, Clone)]
pub struct QueuedBlock<'a> {
    /// The highest fee rate first, and parents before their children.
    pub transactions: Vec<QueuedTransaction<'a>>,
    pub bytes: usize,
}

#[derive(Debug, Clone, Copy)]
pub struct QueuedTransaction<'a> {
    pub entry: &'a Entry,
    /// That of its chunk, so a child that pays for its parent raises the parent's.
    pub rate: FeeRate,
}

impl Pool {
    /// A block's room, or more if the best chunk needs that, up to what the consensus rules allow.
    pub(crate) fn room_for_best_chunk(&self, room: usize) -> usize {
        let best_chunk = self.chunks.first().map_or(0, |chunk| chunk.size as usize);
        room.max(best_chunk).min(MAX_BLOCK_ROOM)
    }
}

impl Mempool {
    /// The most bytes of transactions that this node's miners put into a block, if its operator wants small blocks. It
    /// is not a consensus rule: the node accepts larger blocks from others.
    pub fn block_cap(&self) -> Option<usize> {
        self.block_cap
    }

    pub fn set_block_cap(&mut self, bytes: Option<usize>) {
        self.block_cap = bytes.map(|bytes| bytes.clamp(1, MAX_BLOCK_ROOM));
    }

    /// The bytes of transactions that a template holds: the cap, or else what the consensus rules allow.
    pub fn block_room(&self) -> usize {
        self.block_cap.unwrap_or(MAX_BLOCK_ROOM)
    }

    /// The room of the next block. The best chunk gets in even if it is larger than the cap. Otherwise no fee could
    /// ever confirm it.
    pub(crate) fn next_block_room(&self) -> usize {
        self.room_for_best_chunk(self.block_room())
    }

    /// The next blocks, the first one first. Only those that the caller takes cost time.
    pub fn queue(&self) -> impl Iterator<Item = QueuedBlock<'_>> {
        let mut chunks = self.chunks.iter();
        let mut left_out = VecDeque::new();

        iter::from_fn(move || {
            let mut earlier = std::mem::take(&mut left_out);
            let candidates = iter::from_fn(|| earlier.pop_front().or_else(|| chunks.next()));
            let block = self.fill_block(candidates, &mut left_out);

            left_out.append(&mut earlier);
            (block.bytes > 0).then_some(block)
        })
    }

    /// Takes chunks until the block is nearly full. Those that it has passed over go to `left_out`, in their order.
    fn fill_block<'a>(
        &'a self,
        candidates: impl Iterator<Item = &'a ChunkKey>,
        left_out: &mut VecDeque<&'a ChunkKey>,
    ) -> QueuedBlock<'a> {
        let room = self.block_room();
        let mut block = QueuedBlock { transactions: Vec::new(), bytes: 0 };
        // A later chunk of such a cluster may need the one that was left out.
        let mut waiting_clusters = BTreeSet::new();

        for chunk in candidates {
            let fits = block.bytes == 0 || block.bytes + chunk.size as usize <= room;
            if fits && !waiting_clusters.contains(&chunk.cluster) {
                let entries = self.chunk_numbers(chunk).into_iter().filter_map(|number| self.entry(number));
                block.transactions.extend(entries.map(|entry| QueuedTransaction { entry, rate: chunk.rate() }));
                block.bytes += chunk.size as usize;
                continue;
            }

            waiting_clusters.insert(chunk.cluster);
            left_out.push_back(chunk);
            if 100 * block.bytes >= NEARLY_FULL_PERCENT * room || left_out.len() == MAX_LEFT_OUT {
                break;
            }
        }
        block
    }
}
