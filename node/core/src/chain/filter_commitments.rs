//! The commitments to filters (BLK-07), which the first soft fork has brought: what a block must commit to.

use std::sync::Arc;

use tally_consensus::block::check_filter_commitments;
use tally_primitives::block::Block;
use tally_primitives::deployment::RuleChange;
use tally_primitives::filter::BlockFilter;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::units::Height;

use crate::chain::index::EntryId;
use crate::chain::store::StoreError;
use crate::chain::{Chain, ChainError};
use crate::input::Recent;

/// Commitments remembered: the next blocks are made and judged by the last few.
const COMMITMENTS: usize = 16;

/// Blocks that are read to find the last commitment. Further down, the store's filters are faster.
const BLOCKS_READ: usize = 100;

/// Records of filters that are read together: about a megabyte.
const RECORDS_READ: usize = 10_000;

/// Blocks below the tip that are checked against rules that they were not judged by.
const RECHECKED_BLOCKS: usize = 2_000;

/// The commitment of the height above a block; `None` if it cannot be known.
pub(super) type RecentCommitments = Recent<BlockHash, COMMITMENTS, Option<FilterCommitment>>;

impl Chain {
    /// The filter commitment of the block above `parent` (BLK-07). `None` if the rule is not active, or if the blocks
    /// are missing from which it follows: right above a snapshot, where only the history can tell.
    ///
    /// Usually `parent` has a commitment to go on from. If many miners in a row wrote none, the store's filters help.
    pub fn filter_commitment_above(&self, parent: EntryId) -> Result<Option<FilterCommitment>, ChainError> {
        let Some(since) = self.active_since(RuleChange::FilterCommitments, parent) else {
            return Ok(None);
        };
        let mut filters = Vec::new();
        let mut commitment = None;
        for id in self.index.ancestry(parent) {
            let hash = self.index.get(id).hash;
            let height = self.index.get(id).height;
            let known = lock(&self.commitments).get(&hash).copied();
            let is_far = known.is_none() && filters.len() >= BLOCKS_READ;
            let known = if is_far { Some(self.commitment_by_stored_filters(since, id)?) } else { known };
            if let Some(known) = known {
                commitment = known;
                if commitment.is_none() {
                    return Ok(self.unknown_above(parent));
                }
                break;
            }
            let Some(block) = self.sound_block(&hash)? else {
                return Ok(self.unknown_above(parent));
            };
            filters.push((hash, BlockFilter::of(&block, &hash).hash()));
            commitment = block.transactions.first().and_then(FilterCommitment::of_coinbase);
            if height < since {
                // It was written before the rule, and may say anything.
                commitment = None;
                break;
            }
            if commitment.is_some() {
                break;
            }
        }
        for (hash, filter) in filters.into_iter().rev() {
            let above = FilterCommitment::after(commitment, &filter);
            lock(&self.commitments).put(hash, Some(above));
            commitment = Some(above);
        }
        Ok(commitment)
    }

    /// Remembers that the commitment above a block cannot be known, so that nobody looks for it again.
    fn unknown_above(&self, parent: EntryId) -> Option<FilterCommitment> {
        lock(&self.commitments).put(self.index.get(parent).hash, None);
        None
    }

    /// The commitment of the height above a block, from the filters that the store has of all blocks since the rule began.
    /// `None` if it lacks one.
    fn commitment_by_stored_filters(&self, since: Height, id: EntryId) -> Result<Option<FilterCommitment>, ChainError> {
        let last = self.index.get(id).height.get();
        let mut next = since.get().saturating_sub(1);
        let mut commitment = None;
        while next <= last {
            let records = self.store.filter_records(Height::new(next), RECORDS_READ)?;
            let heights = (next..=last).map(Height::new);
            for (height, record) in heights.zip(&records) {
                if self.index.ancestor(id, height).map(|id| self.index.get(id).hash) != Some(record.block) {
                    return Ok(None);
                }
                commitment = Some(FilterCommitment::after(commitment, &record.hash));
            }
            if records.is_empty() {
                return Ok(None);
            }
            next = next.saturating_add(u32::try_from(records.len()).unwrap_or(u32::MAX));
        }
        Ok(commitment)
    }

    /// Removes the first block that breaks a new rule from the active chain, with those above it: an older version, or one
    /// with an older network file, may have connected it. Far below the tip there is none, because the branch of the other
    /// miners would have replaced it.
    pub fn recheck_new_rules(&mut self) -> Result<(), ChainError> {
        let Some(since) = self.active_since(RuleChange::FilterCommitments, self.tip_id()) else {
            return Ok(());
        };
        let first = usize::try_from(since.get()).unwrap_or(usize::MAX);
        let active = self.active.blocks();
        for height in first.max(active.len().saturating_sub(RECHECKED_BLOCKS)).max(1)..active.len() {
            let parent = active[height - 1];
            let hash = self.index.get(active[height]).hash;
            let coinbase = self.sound_block(&hash)?.and_then(|block| block.transactions.first().cloned());
            let Some(coinbase) = coinbase.filter(|coinbase| FilterCommitment::of_coinbase(coinbase).is_some()) else {
                continue;
            };
            let expected = self.filter_commitment_above(parent)?;
            if expected.is_some_and(|expected| check_filter_commitments(&coinbase, expected).is_err()) {
                return match self.invalidate_block(&hash) {
                    // The blocks below were deleted, so the node has to wait for a better branch.
                    Err(ChainError::TooDeep { .. }) => Ok(()),
                    removed => removed.map(drop),
                };
            }
        }
        Ok(())
    }

    /// A block, unless it is missing or damaged. In that case others notice it, and have it downloaded again.
    fn sound_block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, ChainError> {
        match self.block(hash) {
            Err(ChainError::Store(StoreError::Damaged { .. } | StoreError::Unexplained { .. })) => Ok(None),
            block => block,
        }
    }
}
