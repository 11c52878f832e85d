//! The chain's methods about witnesses, for the mempool, the node and the operator. `witnesses` does the work.

use std::sync::Arc;

use tally_consensus::error::RuleError;
use tally_consensus::inputs::check_witnesses;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Wtxid};
use tally_primitives::spending::Verify;
use tally_primitives::transaction::{Coin, Transaction};
use tally_primitives::units::Height;

use crate::chain::Chain;
use crate::chain::connect::{Below, check_witnesses_at, connect_block};
use crate::chain::ids::BlockIds;
use crate::chain::index::EntryId;
use crate::chain::signatures::Verifier;
use crate::chain::store::BlockUndo;
use crate::chain::window::LoadedBlock;
use crate::chain::witnesses::{Ahead, Unchecked};

impl Chain {
    /// IN-04 to IN-07 of a transaction, unless they are known to hold. The verdict is remembered for its block.
    pub fn verify_witnesses(
        &self,
        transaction: &Transaction,
        wtxid: &Wtxid,
        spent: &[Coin],
        height: Height,
    ) -> Result<(), RuleError> {
        if self.is_verified(wtxid, spent, height) {
            return Ok(());
        }
        check_witnesses(transaction, spent, &self.input_context(height))?;
        self.note_good_witnesses(*wtxid, spent, height);
        Ok(())
    }

    pub(crate) fn is_verified(&self, wtxid: &Wtxid, spent: &[Coin], height: Height) -> bool {
        self.witnesses.cache().is_good(wtxid, spent, height)
    }

    /// Remembers that witnesses are good for these coins at this height and above.
    pub(crate) fn note_good_witnesses(&self, wtxid: Wtxid, spent: &[Coin], height: Height) {
        self.witnesses.cache().insert(wtxid, spent, height);
    }

    /// The indexes of a block's transactions whose witnesses are not known to be good.
    pub(crate) fn unchecked_places(&self, ids: &BlockIds, undo: &BlockUndo, height: Height) -> Vec<usize> {
        self.witnesses.uncached(ids, undo, height)
    }

    pub(super) fn unchecked(&self, loaded: &LoadedBlock, undo: &Arc<BlockUndo>) -> Unchecked {
        Unchecked {
            id: loaded.id,
            block: Arc::clone(&loaded.block),
            undo: Arc::clone(undo),
            indexes: self.unchecked_places(&loaded.ids, undo, loaded.height),
            context: self.input_context(loaded.height),
        }
    }

    /// Judges a block by all rules about coins and witnesses, and changes nothing.
    pub(super) fn check_spends(&self, block: &Block, below: Below) -> Result<(), RuleError> {
        let context = below.context;
        let ids = BlockIds::of(block);
        let undo = connect_block(&self.params, block, &ids, below)?.undo;

        let unchecked = self.unchecked_places(&ids, &undo, context.height);
        check_witnesses_at(&unchecked, block, &undo, &context, &mut Verify::Now).map_err(|(_, error)| error)
    }

    /// Skips the witnesses of this block and of those below it: the operator vouches for them, and for nothing else.
    pub fn assume_valid(&mut self, hash: BlockHash) {
        self.witnesses.assume_valid(hash);
    }

    /// Checks about `inputs` witnesses of the block that is to be connected next. True while there are more: then call
    /// it again before [`Chain::activate`], which would check all the rest at once.
    pub(crate) fn verify_ahead(&mut self, inputs: usize) -> bool {
        let next = self.next_to_verify();
        let ahead = next.and_then(|id| self.witnesses.take_ahead(id).or_else(|| self.look_ahead(id, inputs)));
        self.witnesses.check_ahead(ahead)
    }

    /// The block to connect next, if its witnesses are to be checked.
    pub(super) fn next_to_verify(&self) -> Option<EntryId> {
        let next = self.index.ancestor(self.best_candidate()?, self.tip().height.next())?;
        let is_on_tip = self.index.parent(next) == Some(self.tip_id());
        (is_on_tip && self.witnesses.need_checks(&self.index, next)).then_some(next)
    }

    fn look_ahead(&self, id: EntryId, part_inputs: usize) -> Option<Ahead> {
        let loaded = self.with_ids(id, self.load_body(id).ok()?);
        let below = self.look_below(&loaded.block, loaded.height).ok()?;
        let connected = connect_block(&self.params, &loaded.block, &loaded.ids, below).ok()?;

        let parts = self.unchecked(&loaded, &connected.undo).split(part_inputs);
        Some(Ahead::new(id, loaded.ids, connected, parts))
    }

    pub fn verifier(&self) -> &Arc<Verifier> {
        self.witnesses.batches().verifier()
    }

    pub(crate) fn uses_batches(&self) -> bool {
        self.witnesses.batches().are_active()
    }

    pub(crate) fn pause_batches(&mut self) {
        self.witnesses.batches_mut().pause();
    }

    pub(crate) fn end_batches(&mut self) {
        self.witnesses.batches_mut().end();
    }

    /// A full message of headers ended with `last`. This counts only far from the tip: otherwise a peer could prolong
    /// a sync forever, by announcing each new block at the end of a full message.
    pub(crate) fn expect_headers_after(&mut self, last: BlockHash) {
        if self.is_far_behind() && last == self.best_header_hash() {
            self.witnesses.batches_mut().note_round_end(self.index.best_header());
        }
    }
}
