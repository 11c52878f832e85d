//! Questions about blocks, branches and filters; and a test whether the store has kept what a reorganisation needs.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use tally_consensus::header::MEDIAN_TIME_SPAN;
use tally_present::status::BranchStatus;
use tally_primitives::block::{Block, Header};
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::BlockHash;
use tally_primitives::spending::Verify;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;
use tally_rpc::chain::{ChainTip, ChainTipStatus};

use crate::chain::connect::{Below, check_witnesses_at, connect_block, disconnect_block};
use crate::chain::filter_reader::FilterReader;
use crate::chain::filters::FilterRecord;
use crate::chain::index::EntryId;
use crate::chain::store::{BlockStatus, BlockUndo, CoinChanges};
use crate::chain::{Chain, ChainError};

impl Chain {
    pub fn block_at(&self, height: Height) -> Option<BlockHash> {
        self.active.at(height).map(|id| self.index.get(id).hash)
    }

    /// The first block that has to go from the active chain so that its median time past is before `time`, if any but
    /// genesis has to: of a chain that was mined with a wrong clock. Other nodes refuse it while one such block is
    /// left.
    pub(crate) fn first_dated_from(&self, time: u32) -> Option<BlockHash> {
        // The median never falls along a chain, so a binary search finds where it reaches `time`.
        let raised = self.active.blocks().partition_point(|id| self.index.median_time_past(*id) < time);
        let window = self.active.blocks().get(raised.saturating_sub(MEDIAN_TIME_SPAN - 1)..=raised)?;
        let first = window.iter().find(|id| self.index.get(**id).header.time >= time)?;
        let entry = self.index.get(*first);
        (entry.height > Height::GENESIS).then_some(entry.hash)
    }

    pub fn header(&self, hash: &BlockHash) -> Option<&Header> {
        self.index.entry(hash).map(|entry| &entry.header)
    }

    pub fn height_of(&self, hash: &BlockHash) -> Option<Height> {
        self.index.entry(hash).map(|entry| entry.height)
    }

    pub fn has_body(&self, hash: &BlockHash) -> bool {
        self.index.entry(hash).is_some_and(|entry| entry.status >= BlockStatus::Stored)
    }

    pub fn is_active(&self, hash: &BlockHash) -> bool {
        self.index.find(hash).is_some_and(|id| self.active.at(self.index.get(id).height) == Some(id))
    }

    /// Number of blocks that confirm this one, itself included; `None` if it is not on the active chain.
    pub fn confirmations(&self, hash: &BlockHash) -> Option<u32> {
        let height = self.height_of(hash).filter(|_| self.is_active(hash))?;
        Some(self.tip().height.get() - height.get() + 1)
    }

    /// The active chain's headers above the first block of `locator` that is on it: at most `max`, up to `stop`.
    pub fn headers_after(&self, locator: &[BlockHash], stop: &BlockHash, max: usize) -> Vec<Header> {
        let common = locator.iter().find(|hash| self.is_active(hash)).and_then(|hash| self.height_of(hash));
        let first = common.unwrap_or(Height::GENESIS).next();
        let from = usize::try_from(first.get()).unwrap_or(usize::MAX);
        let mut headers = Vec::new();
        for id in self.active.blocks().iter().skip(from).take(max) {
            let entry = self.index.get(*id);
            headers.push(entry.header);
            if entry.hash == *stop {
                break;
            }
        }
        headers
    }

    /// The last block of every branch, the active one first.
    pub fn tips(&self) -> Vec<ChainTip> {
        let active = self.tip_id();
        let others = self.index.leaves().iter().copied().filter(|id| *id != active);
        std::iter::once(active).chain(others).map(|id| self.describe_tip(id)).collect()
    }

    /// The branch that ends with this block.
    pub fn describe_tip(&self, id: EntryId) -> ChainTip {
        let entry = self.index.get(id);
        let fork = self.index.fork(id, self.tip_id());
        let above_fork = |id: EntryId| self.index.get(id).height.get() - self.index.get(fork).height.get();

        ChainTip {
            hash: entry.hash,
            height: entry.height,
            branchlen: above_fork(id),
            connectedlen: above_fork(self.last_connected(id, fork)),
            status: self.tip_status(id),
        }
    }

    /// The highest block of a branch that was ever connected, as all below it were; the fork if there is none.
    fn last_connected(&self, end: EntryId, fork: EntryId) -> EntryId {
        let branch = self.index.ancestry(end).take_while(|id| *id != fork);
        let mut connected = branch.filter(|id| self.index.get(*id).status == BlockStatus::Connected);
        connected.next().unwrap_or(fork)
    }

    /// How the branch that ends with this block compares with the active chain.
    pub fn status_of_end(&self, id: EntryId) -> BranchStatus {
        let end = self.index.get(id);
        match end.work.cmp(&self.tip().work) {
            _ if id == self.tip_id() => BranchStatus::Active,
            _ if end.is_invalid() => BranchStatus::Invalid,
            Ordering::Less => BranchStatus::LessWork,
            Ordering::Equal => BranchStatus::EqualWork,
            Ordering::Greater if end.linked => BranchStatus::NotConnected,
            Ordering::Greater => BranchStatus::Downloading,
        }
    }

    /// The status of the best valid branch through this block. `None` for an unknown block.
    pub fn branch_status(&self, hash: &BlockHash) -> Option<BranchStatus> {
        let index = &self.index;
        let id = index.find(hash)?;
        let block = index.get(id);
        if self.is_active(hash) {
            return Some(BranchStatus::Active);
        }
        if block.is_invalid() {
            return Some(BranchStatus::Invalid);
        }

        // An old chain has many stale branches, and none of them can change the result.
        let leaves = index.leaves().iter().filter(|leaf| index.get(**leaf).work >= self.tip().work);
        let leaves = leaves.filter(|leaf| index.ancestor(**leaf, block.height) == Some(id));
        let ends = leaves.filter_map(|leaf| index.ancestry(*leaf).find(|end| !index.get(*end).is_invalid()));
        let best = ends.max_by_key(|end| (index.get(*end).work, index.get(*end).linked));

        Some(self.status_of_end(best.unwrap_or(id)))
    }

    /// Bitcoin Core's word for a branch. It says how far the node has checked the blocks, and nothing about work.
    fn tip_status(&self, id: EntryId) -> ChainTipStatus {
        let end = self.index.get(id);
        match self.status_of_end(id) {
            BranchStatus::Active => ChainTipStatus::Active,
            BranchStatus::Invalid => ChainTipStatus::Invalid,
            _ if end.status == BlockStatus::Connected => ChainTipStatus::ValidFork,
            _ if end.linked => ChainTipStatus::ValidHeaders,
            _ => ChainTipStatus::HeadersOnly,
        }
    }

    /// The records of the active chain's filters from `from` to `to`, both included. Some at the end may be missing.
    pub fn filter_records(&mut self, from: Height, to: Height) -> Result<Vec<FilterRecord>, ChainError> {
        Ok(self.filter_reader().records(from, to)?)
    }

    /// As [`Chain::filter_records`], but the filters themselves, up to the one with which they reach `target_bytes`.
    pub fn filters(&mut self, from: Height, to: Height, target_bytes: usize) -> Result<Vec<BlockFilter>, ChainError> {
        Ok(self.filter_reader().filters(from, to, target_bytes)?)
    }

    pub(crate) fn filters_made(&self) -> u64 {
        self.filters.count()
    }

    fn filter_reader(&mut self) -> FilterReader<'_> {
        let Self { filters, index, active, writes, store, .. } = self;
        FilterReader { made: filters, index, active, writes, store: &**store }
    }
}

/// The last blocks disconnected and connected again, in memory alone (`verifychain`). It shows whether undo data and
/// coins fit together, before a reorganisation has to find out. The node does other things in between.
#[derive(Debug)]
pub struct Rewind {
    tip: BlockHash,
    height: Height,
    /// Coins that differ from those of the chain.
    coins: BTreeMap<OutPoint, Option<Coin>>,
}

impl Rewind {
    /// The height of the last block that has not been taken back.
    pub fn height(&self) -> Height {
        self.height
    }

    fn change(&mut self, changes: &CoinChanges) {
        self.coins.extend(changes.iter().map(|(outpoint, change)| (*outpoint, change.now)));
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RewindStep {
    Good,
    /// The tip has moved: begin again.
    Moved,
}

impl Chain {
    pub fn rewind(&self) -> Rewind {
        Rewind { tip: self.tip().hash, height: self.tip().height, coins: BTreeMap::new() }
    }

    /// Takes one block back: the coins that it made must be there, and those that it spent must not. Genesis stays.
    pub fn rewind_block(&self, rewind: &mut Rewind) -> Result<RewindStep, ChainError> {
        if self.tip().hash != rewind.tip {
            return Ok(RewindStep::Moved);
        }
        let height = rewind.height;
        let (hash, block, undo) = self.connected_at(height)?;
        let changes = disconnect_block(&block, &self.block_ids(&hash, &block), &undo, height);
        let made = changes.iter().filter_map(|(outpoint, change)| Some((*outpoint, Some(change.before?))));
        // `changes` lacks the coins that the block made and spent itself. They must be gone too.
        let inputs = block.transactions.iter().flat_map(|transaction| &transaction.inputs);
        let spent = inputs.map(|input| (input.outpoint, None));
        // Sorted, so that the same damage is reported in the same words each time.
        let expected: BTreeMap<OutPoint, Option<Coin>> = made.chain(spent).collect();
        for (outpoint, coin) in expected {
            if self.coin_in(rewind, &outpoint)? != coin {
                let what = if coin.is_some() { "does not have what it made" } else { "still has what it spent" };
                return Err(inconsistent(&hash, format!("the UTXO set {what}: {outpoint}")));
            }
        }
        rewind.change(&changes);
        rewind.height = height.checked_sub_blocks(1).unwrap_or(Height::GENESIS);
        Ok(RewindStep::Good)
    }

    /// Connects one block again, by every rule about coins and witnesses. It was valid once, so a fault is the store's.
    pub fn replay_block(&self, rewind: &mut Rewind) -> Result<RewindStep, ChainError> {
        if self.tip().hash != rewind.tip {
            return Ok(RewindStep::Moved);
        }
        let height = rewind.height.next();
        let (hash, block, undo) = self.connected_at(height)?;
        let inputs = block.transactions.iter().flat_map(|transaction| &transaction.inputs);
        let coins = inputs.map(|input| self.coin_in(rewind, &input.outpoint)).collect::<Result<_, _>>()?;
        let context = self.input_context(height);
        let below = Below { context, coins, filter_commitment: None };
        let broken = |error| inconsistent(&hash, format!("connected again it breaks a rule: {error}"));
        let connected = connect_block(&self.params, &block, &self.block_ids(&hash, &block), below).map_err(broken)?;
        if connected.undo != undo {
            return Err(inconsistent(&hash, "its undo data is not what it spends".to_owned()));
        }
        // The coinbase spends nothing.
        let places: Vec<_> = (1..block.transactions.len()).collect();
        check_witnesses_at(&places, &block, &undo, &context, &mut Verify::Now).map_err(|(_, error)| broken(error))?;
        rewind.change(&connected.changes);
        rewind.height = height;
        Ok(RewindStep::Good)
    }

    pub(super) fn connected_at(&self, height: Height) -> Result<(BlockHash, Arc<Block>, Arc<BlockUndo>), ChainError> {
        let none = || ChainError::Inconsistent { what: format!("there is no block {}", height.get()) };
        let hash = self.block_at(height).ok_or_else(none)?;
        self.body_and_undo(&hash, height).map(|(block, undo)| (hash, block, undo))
    }

    fn coin_in(&self, rewind: &Rewind, outpoint: &OutPoint) -> Result<Option<Coin>, ChainError> {
        rewind.coins.get(outpoint).map_or_else(|| self.coin(outpoint), |coin| Ok(*coin))
    }
}

fn inconsistent(hash: &BlockHash, what: String) -> ChainError {
    ChainError::Inconsistent { what: format!("block {hash}: {what}") }
}
