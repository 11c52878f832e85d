//! What the chain accepts: headers and blocks as they arrive, proposals of miners, and the operator's own verdicts.
//! A header is judged first: it costs its maker a lot of work and everybody else a single hash.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tally_consensus::block::{check_block, check_block_with};
use tally_consensus::error::RuleError;
use tally_consensus::header::{
    HeaderContext, ParentInfo, check_bits, check_expected_bits, check_header, check_header_alone,
    check_time_after_median, check_time_not_ahead, check_version,
};
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};

use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::pacing::ACTIVATION_BUDGET;
use crate::chain::store::BlockStatus;
use crate::chain::{Activation, Chain, ChainError, Position, StagedBlock};

impl Chain {
    /// Adds a header to the index, if it obeys HDR-01 to HDR-07. Otherwise it leaves no trace.
    pub fn accept_header(&mut self, header: &Header, now: Timestamp) -> Result<Position, ChainError> {
        let known = self.index.find_without_hashing(header);
        let hash = known.map_or_else(|| header.hash(), |id| self.index.get(id).hash);
        let id = match known.or_else(|| self.index.find(&hash)) {
            Some(id) if self.index.get(id).is_invalid() => return Err(ChainError::KnownInvalid { hash }),
            Some(id) => id,
            None => self.insert_header(header, hash, now)?,
        };
        Ok(Position { hash, height: self.index.get(id).height })
    }

    fn insert_header(&mut self, header: &Header, hash: BlockHash, now: Timestamp) -> Result<EntryId, ChainError> {
        let broken = |error| ChainError::Rule { hash, error };
        let unknown_parent = ChainError::UnknownParent { hash, parent: header.prev_block };
        let limit = self.params.target_limit();
        let Some(parent) = self.index.find(&header.prev_block) else {
            // Without a parent little can be judged, but the header must still carry proof of work.
            return Err(check_header_alone(header, &limit).map_err(broken).err().unwrap_or(unknown_parent));
        };
        check_header(header, &self.header_context(parent, now)).map_err(broken)?;
        let id = self.index.insert_hashed(*header, hash).ok_or(unknown_parent)?;
        self.writes.touch(id);
        Ok(id)
    }

    pub(super) fn header_context(&self, parent: EntryId, now: Timestamp) -> HeaderContext {
        let entry = self.index.get(parent);
        HeaderContext {
            parent: Some(ParentInfo { hash: entry.hash, invalid: entry.is_invalid() }),
            median_time_past: self.index.median_time_past(parent),
            expected_bits: self.index.next_bits(&self.params, parent),
            now: self.date(now),
            limit: self.params.target_limit(),
        }
    }

    /// Receives a block: checks everything that can be known without its coins, and stores it. Afterwards call
    /// [`Chain::activate`] while [`Chain::activation_pending`]. This pause lets a node pass the block on before it
    /// connects it.
    ///
    /// Blocks may come in any order once their headers are known.
    ///
    /// A body that does not belong to its header (BLK-02, BLK-03) is refused, and says nothing about the block with
    /// that hash. Any other broken rule marks the hash invalid. `ids` must be those of the block's transactions.
    pub fn stage_block(
        &mut self,
        block: Arc<Block>,
        ids: Arc<BlockIds>,
        now: Timestamp,
    ) -> Result<StagedBlock, ChainError> {
        let Position { hash, height } = self.accept_header(&block.header, now)?;
        let id = self.index.find(&hash).ok_or(ChainError::UnknownBlock { hash })?;
        if self.index.get(id).status >= BlockStatus::Stored {
            if self.is_lost(&hash) {
                self.restore_body(id, block, &ids)?;
            }
            return Ok(StagedBlock { hash, height, is_new: false });
        }
        if let Err(error) = check_block_with(&block, &ids.wtxids, height) {
            self.condemn_body(id, &block, &error);
            return Err(ChainError::Rule { hash, error });
        }
        self.ids.put(hash, ids);
        self.store_body(id, block);
        Ok(StagedBlock { hash, height, is_new: true })
    }

    /// Marks a block invalid, unless the error is about another body with this header, or only holds for now.
    fn condemn_body(&mut self, id: EntryId, block: &Block, error: &RuleError) {
        // `check_block_with` looks at BLK-02 and BLK-03 first, but the mark is forever, so better be sure.
        let (root, mutated) = tally_primitives::merkle::root_and_mutation(&block.wtxids());
        let is_its_body = root == block.header.merkle_root && !mutated;
        if is_its_body && error.is_permanent() {
            self.mark_invalid(id);
        }
    }

    fn store_body(&mut self, id: EntryId, block: Arc<Block>) {
        self.writes.add_body(self.index.get(id).hash, block);
        self.writes.touch(id);
        self.catching_up.note_block(&self.index, id);
        self.witnesses.batches_mut().note_received_block();
        self.candidates.add_stored(&mut self.index, id);
    }

    /// Checks a miner's proposal (BIP 23) against every rule but HDR-01, the work. It must build on the tip.
    pub fn check_proposal(&self, block: &Block, now: Timestamp) -> Result<(), ChainError> {
        let (hash, header, tip) = (block.hash(), &block.header, self.tip());
        if header.prev_block != tip.hash {
            return Err(ChainError::UnknownParent { hash, parent: header.prev_block });
        }
        let height = tip.height.next();
        let broken = |error| ChainError::Rule { hash, error };
        let check_alone = || {
            check_bits(header, &self.params.target_limit())?;
            check_version(header)?;
            check_expected_bits(header, self.next_bits())?;
            check_time_after_median(header, tip.median_time_past)?;
            check_time_not_ahead(header, self.date(now))?;
            check_block(block, height)
        };
        check_alone().map_err(broken)?;
        self.check_spends(block, self.look_below(block, height)?).map_err(broken)
    }

    /// Treats a block as invalid (`invalidateblock`), and moves to the best chain without it. If the node has to stop
    /// before the block has left the chain, the block stays valid, and [`Chain::activate`] connects it again.
    pub fn invalidate_block(&mut self, hash: &BlockHash) -> Result<Activation, ChainError> {
        let id = self.index.find(hash).ok_or(ChainError::UnknownBlock { hash: *hash })?;
        if id == self.index.genesis() {
            return Err(ChainError::GenesisIsValid);
        }
        if self.is_active(hash) {
            self.check_can_return_below(hash, self.index.get(id).height)?;
        }
        let old_tip = self.tip_id();
        while self.is_active(hash) {
            if let Err(error) = self.check_not_held(hash).and_then(|()| self.disconnect_tip()) {
                self.candidates.add(&self.index, old_tip);
                return Err(error);
            }
        }
        self.mark_invalid(id);
        self.activate_within(ACTIVATION_BUDGET, old_tip)
    }

    /// A deep block takes seconds to leave the chain, and a stop must not wait for that.
    fn check_not_held(&self, hash: &BlockHash) -> Result<(), ChainError> {
        if self.is_held.load(Ordering::Relaxed) { Err(ChainError::Interrupted { hash: *hash }) } else { Ok(()) }
    }

    fn check_can_return_below(&self, hash: &BlockHash, lowest: Height) -> Result<(), ChainError> {
        let lowest = usize::try_from(lowest.get()).unwrap_or(usize::MAX);
        for entry in self.active.blocks().iter().skip(lowest).map(|id| self.index.get(*id)) {
            self.check_not_held(hash)?;
            if self.writes.undo(&entry.hash).is_none() && !self.store.can_disconnect(&entry.hash)? {
                return Err(ChainError::TooDeep { hash: entry.hash, height: entry.height.get() });
            }
        }
        Ok(())
    }

    /// Removes the invalid marks of a block, its ancestors and descendants, and judges them again (`reconsiderblock`).
    pub fn reconsider_block(&mut self, hash: &BlockHash) -> Result<Activation, ChainError> {
        let id = self.index.find(hash).ok_or(ChainError::UnknownBlock { hash: *hash })?;
        for changed in self.index.clear_invalid(id) {
            self.writes.touch(changed);
        }
        self.rebuild_candidates();
        self.activate()
    }
}
