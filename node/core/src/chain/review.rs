//! Judges a block for somebody who wants to know what is wrong with it. Nothing is stored, and a broken header does
//! not hide a broken body.

use std::collections::BTreeMap;

use tally_consensus::block::{check_block, check_merkle_root_matches, check_tree_not_mutated};
use tally_consensus::error::{ParentFault, RuleError};
use tally_consensus::header::{check_header, check_header_alone};
use tally_primitives::block::Block;
use tally_primitives::merkle;
use tally_primitives::units::{Height, Timestamp};

use crate::chain::connect::{Below, disconnect_block};
use crate::chain::store::BlockStatus;
use crate::chain::{Chain, ChainError};

/// The UTXO set of an earlier block is found by undoing the blocks above it. These limits keep that short.
const MAX_UNDONE_BLOCKS: u32 = 1_000;
const MAX_UNDONE_BYTES: usize = 4_000_000;

/// A verdict is `None` if the node lacks the facts for it.
#[derive(Debug)]
pub struct BlockReview {
    /// `None` if the parent is unknown.
    pub height: Option<Height>,
    pub header: Result<(), RuleError>,
    pub body: Option<Result<(), RuleError>>,
    /// By the rules that need the UTXO set of the parent.
    pub spends: Option<Result<(), RuleError>>,
}

impl Chain {
    pub fn review_block(&self, block: &Block, now: Timestamp) -> Result<BlockReview, ChainError> {
        let Some(parent) = self.index.find(&block.header.prev_block) else {
            return Ok(self.review_without_parent(block));
        };
        let height = self.index.get(parent).height.next();
        let header = check_header(&block.header, &self.header_context(parent, now));
        let body = check_block(block, height);
        let spends = if body.is_ok() { self.review_spends(block, height)? } else { None };

        Ok(BlockReview { height: Some(height), header, body: Some(body), spends })
    }

    /// A block's hash covers only its header. So a known hash with other transactions is a forgery, not a duplicate.
    pub fn check_body_if_known(&self, block: &Block) -> Result<(), ChainError> {
        let hash = block.hash();
        if self.index.find(&hash).is_none() {
            return Ok(());
        }
        check_body_fits_header(block).map_err(|error| ChainError::Rule { hash, error })
    }

    fn review_without_parent(&self, block: &Block) -> BlockReview {
        let body = check_body_fits_header(block);
        if block.hash() == self.genesis {
            let spends = body.is_ok().then_some(Ok(()));
            return BlockReview { height: Some(Height::GENESIS), header: Ok(()), body: Some(body), spends };
        }

        let unknown = RuleError::BadParent { parent: block.header.prev_block, fault: ParentFault::Unknown };
        let header = check_header_alone(&block.header, &self.params.target_limit()).and(Err(unknown));
        BlockReview { height: None, header, body: body.is_err().then_some(body), spends: None }
    }

    fn review_spends(&self, block: &Block, height: Height) -> Result<Option<Result<(), RuleError>>, ChainError> {
        let Some(below) = self.look_below_parent(block, height)? else {
            let entry = self.index.entry(&block.hash());
            let has_passed = entry.is_some_and(|entry| entry.status == BlockStatus::Connected && !entry.is_invalid());
            return Ok(has_passed.then_some(Ok(())));
        };

        Ok(Some(self.check_spends(block, below)))
    }

    /// [`Chain::look_below`] as of the block's parent; `None` unless that is a recent block of the active chain.
    fn look_below_parent(&self, block: &Block, height: Height) -> Result<Option<Below>, ChainError> {
        let tip = self.tip().height.get();
        if !self.is_active(&block.header.prev_block) || tip.saturating_sub(height.get()) >= MAX_UNDONE_BLOCKS {
            return Ok(None);
        }

        let mut below = self.look_below(block, height)?;
        let mut restored = BTreeMap::new();
        let mut bytes = 0;
        for height in (height.get()..=tip).rev().map(Height::new) {
            // A pruned node may lack the block.
            let Ok((hash, undone, undo)) = self.connected_at(height) else { return Ok(None) };
            bytes += undone.encoded_size();
            if bytes > MAX_UNDONE_BYTES {
                return Ok(None);
            }

            let changes = disconnect_block(&undone, &self.block_ids(&hash, &undone), &undo, height);
            restored.extend(changes.iter().map(|(outpoint, change)| (*outpoint, change.now)));
        }

        let inputs = block.transactions.iter().flat_map(|transaction| &transaction.inputs);
        for (input, coin) in inputs.zip(&mut below.coins) {
            *coin = restored.get(&input.outpoint).copied().unwrap_or(*coin);
        }
        Ok(Some(below))
    }
}

fn check_body_fits_header(block: &Block) -> Result<(), RuleError> {
    let (root, mutated) = merkle::root_and_mutation(&block.wtxids());
    check_merkle_root_matches(block, root)?;
    check_tree_not_mutated(root, mutated)
}
