//! The tree of blocks, with forks and stale blocks, and what follows from it: the best chain, the time between blocks,
//! the miners' shares.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use crate::model::BlockView;

/// Enough for 100 intervals.
const HEIGHTS_KEPT: u32 = 120;

const HEIGHTS_SHOWN: u32 = 60;

/// The last blocks of the best chain, from which intervals and shares are computed.
const BLOCKS_COUNTED: usize = 100;

/// A limit for the memory, if an attacker or many forks bring a flood of blocks.
const BLOCKS_KEPT: usize = 5_000;

#[derive(Clone, Debug, PartialEq)]
pub struct Described {
    pub hash: BlockHash,
    /// `None` for genesis.
    pub prev: Option<BlockHash>,
    pub height: Height,
    /// The header's time, in seconds since the Unix epoch.
    pub time: u32,
    /// The work of the chain up to this block.
    pub work: Work,
    /// The name in its coinbase.
    pub miner: Option<String>,
    pub transactions: u64,
    /// Empty if the node has only the header.
    pub txids: Vec<Txid>,
}

#[derive(Clone, Debug)]
pub(super) struct TreeBlock {
    pub(super) view: BlockView,
    /// How long the miners had rested when it was seen. Nobody waits for a block while they do.
    rested_ms: f64,
    /// Empty if only the header is known.
    txids: BTreeSet<Txid>,
    coinbase: Option<Txid>,
}

impl TreeBlock {
    /// Whether more than the header is known. Every complete block has at least one transaction, the coinbase.
    pub(super) fn is_complete(&self) -> bool {
        !self.txids.is_empty()
    }

    pub(super) fn payments(&self) -> impl Iterator<Item = Txid> {
        self.txids.iter().copied().filter(|txid| Some(*txid) != self.coinbase)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tree {
    blocks: BTreeMap<BlockHash, TreeBlock>,
    best: Option<BlockHash>,
}

impl Tree {
    pub(super) fn get(&self, hash: &BlockHash) -> Option<&TreeBlock> {
        self.blocks.get(hash)
    }

    /// The nodes' tip with the most work.
    pub(super) fn best(&self) -> Option<&TreeBlock> {
        self.blocks.get(&self.best?)
    }

    /// The height of the best chain.
    pub(super) fn height(&self) -> u32 {
        self.best().map_or(0, |block| block.view.height.get())
    }

    /// Whether blocks of this height are kept.
    pub(super) fn is_recent(&self, height: Height) -> bool {
        height.get() + HEIGHTS_KEPT > self.height()
    }

    /// Goes down from a tip, and returns the first block that is missing or of which only the header is known. `None`
    /// if all blocks that the page shows are complete.
    pub(super) fn first_missing(&self, tip: BlockHash, height: Height) -> Option<(BlockHash, Height)> {
        let mut next = (tip, height);
        for _ in 0..HEIGHTS_SHOWN {
            let Some(block) = self.blocks.get(&next.0).filter(|block| block.is_complete()) else {
                return Some(next);
            };
            // `None` below genesis.
            next = (block.view.prev, Height::new(block.view.height.get().checked_sub(1)?));
        }
        None
    }

    /// Adds a block, or completes one of which only the header was known. Returns whether this was news.
    pub(super) fn insert(&mut self, block: &Described, seen_ms: u64, rested_ms: f64) -> bool {
        let known = self.blocks.get(&block.hash);
        let nothing_new = match known {
            Some(known) => known.is_complete() || block.txids.is_empty(),
            None => self.blocks.len() >= BLOCKS_KEPT,
        };
        if nothing_new {
            return false;
        }
        let seen_ms = known.map_or(seen_ms, |known| known.view.seen_ms);
        let miner = block.miner.clone().or_else(|| known.and_then(|known| known.view.miner.clone()));
        let view = BlockView {
            hash: block.hash,
            prev: block.prev.unwrap_or(BlockHash::ZERO),
            height: block.height,
            time: block.time,
            seen_ms,
            miner,
            transactions: block.transactions,
            work: Some(block.work),
            private: false,
        };
        let txids = block.txids.iter().copied().collect();
        self.blocks.insert(block.hash, TreeBlock { view, rested_ms, txids, coinbase: block.txids.first().copied() });
        true
    }

    /// Names the miner of a block whose coinbase names nobody. Returns whether this was news.
    pub(super) fn attribute(&mut self, hash: &BlockHash, miner: &str) -> bool {
        let block = self.blocks.get_mut(hash).filter(|block| block.view.miner.is_none());
        block.map(|block| block.view.miner = Some(miner.to_owned())).is_some()
    }

    /// Chooses the best of the nodes' tips: the one with the most work, and among equals the one that was seen first.
    /// Returns whether it changed.
    pub(super) fn follow(&mut self, tips: impl Iterator<Item = BlockHash>) -> bool {
        let first_seen = |block: &TreeBlock| std::cmp::Reverse((block.view.seen_ms, block.view.hash));
        let best =
            tips.filter_map(|tip| self.blocks.get(&tip)).max_by_key(|block| (block.view.work, first_seen(block)));
        let Some(best) = best.map(|block| block.view.hash) else {
            return false;
        };
        let changed = self.best.replace(best) != Some(best);
        if changed {
            let top = self.height();
            self.blocks.retain(|_, block| block.view.height.get() + HEIGHTS_KEPT > top);
        }
        changed
    }

    /// The best chain, from its tip downwards, as far as it is known.
    pub(super) fn best_chain(&self) -> impl Iterator<Item = &TreeBlock> {
        self.best.iter().flat_map(|tip| self.chain(tip))
    }

    /// The chain that ends with this block, from there downwards, as far as it is known.
    pub(super) fn chain(&self, tip: &BlockHash) -> impl Iterator<Item = &TreeBlock> {
        // The height must fall, so that this ends even if a node describes a circle.
        let below =
            |block: &&TreeBlock| self.blocks.get(&block.view.prev).filter(|prev| prev.view.height < block.view.height);
        std::iter::successors(self.blocks.get(tip), below)
    }

    pub(super) fn height_of(&self, txid: &Txid) -> Option<Height> {
        self.best_chain().find(|block| block.txids.contains(txid)).map(|block| block.view.height)
    }

    pub(super) fn blocks_with(&self, txid: &Txid) -> Vec<BlockHash> {
        self.blocks.values().filter(|block| block.txids.contains(txid)).map(|block| block.view.hash).collect()
    }

    pub(super) fn shown(&self) -> Vec<BlockView> {
        let top = self.blocks.values().map(|block| block.view.height.get()).max().unwrap_or(0);
        let shown = self.blocks.values().filter(|block| block.view.height.get() + HEIGHTS_SHOWN > top);
        shown.map(|block| block.view.clone()).collect()
    }

    /// Seconds between the last blocks of the best chain, the oldest first. Two intervals do not count, because no
    /// miner worked on them: the one after genesis, and the one during which the network was started again.
    pub(super) fn intervals(&self, opened_ms: u64) -> Vec<f64> {
        let chain = self.best_chain().take_while(|block| block.view.height > Height::GENESIS).take(BLOCKS_COUNTED + 1);
        let mut seen: Vec<(u64, f64)> = chain.map(|block| (block.view.seen_ms, block.rested_ms)).collect();
        seen.reverse();
        let waited = seen.windows(2).filter(|pair| pair[0].0 >= opened_ms || pair[1].0 < opened_ms);
        // If the blocks of a branch were seen in another order, the difference is 0.
        let worked = |pair: &[(u64, f64)]| pair[1].0.saturating_sub(pair[0].0) as f64 - (pair[1].1 - pair[0].1);
        waited.map(|pair| worked(pair).max(0.0) / 1000.0).collect()
    }

    /// How many of the last blocks of the best chain each miner found.
    pub(super) fn miners(&self) -> BTreeMap<Option<String>, usize> {
        let mut miners = BTreeMap::new();
        let chain = self.best_chain().take_while(|block| block.view.height > Height::GENESIS).take(BLOCKS_COUNTED);
        for block in chain {
            *miners.entry(block.view.miner.clone()).or_insert(0) += 1;
        }
        miners
    }
}
