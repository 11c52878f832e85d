//! Transactions whose witnesses are still to be checked, with all that the check needs.

use std::sync::Arc;

use rayon::iter::ParallelIterator;
use rayon::slice::ParallelSlice;
use tally_consensus::error::RuleError;
use tally_consensus::inputs::InputContext;
use tally_primitives::block::Block;
use tally_primitives::spending::Verify;
use tally_primitives::units::Height;

use crate::chain::connect::{check_witnesses_at, spent_at};
use crate::chain::index::EntryId;
use crate::chain::store::BlockUndo;

/// Fewer transactions are not worth being handed to another thread while somebody waits for them.
const MIN_TRANSACTIONS: usize = 8;

/// Some transactions of one block.
#[derive(Debug)]
pub struct Unchecked {
    pub id: EntryId,
    pub block: Arc<Block>,
    pub undo: Arc<BlockUndo>,
    /// Of the transactions in the block.
    pub indexes: Vec<usize>,
    pub context: InputContext,
}

#[derive(Clone, Debug, PartialEq)]
pub struct BadWitness {
    pub block: EntryId,
    pub height: Height,
    /// Of the transaction in its block.
    pub index: usize,
    pub error: RuleError,
}

impl Unchecked {
    pub fn inputs(&self) -> usize {
        self.indexes.iter().map(|index| self.inputs_of(*index)).sum()
    }

    fn inputs_of(&self, index: usize) -> usize {
        spent_at(&self.undo, index).len()
    }

    pub fn check(&self, verify: &mut Verify<'_>) -> Result<(), BadWitness> {
        self.check_some(&self.indexes, verify)
    }

    /// Checks while the caller waits: on all processors, if the transactions are many.
    pub fn is_good(&self) -> bool {
        let share = self.indexes.len().div_ceil(rayon::current_num_threads()).max(MIN_TRANSACTIONS);
        self.indexes.par_chunks(share).all(|indexes| self.check_some(indexes, &mut Verify::Now).is_ok())
    }

    fn check_some(&self, indexes: &[usize], verify: &mut Verify<'_>) -> Result<(), BadWitness> {
        let verdict = check_witnesses_at(indexes, &self.block, &self.undo, &self.context, verify);
        verdict.map_err(|(index, error)| BadWitness { block: self.id, height: self.context.height, index, error })
    }

    /// Parts of about this many inputs.
    pub fn split(&self, part_inputs: usize) -> Vec<Unchecked> {
        let groups = group_by_inputs(self.indexes.iter().copied(), |index| self.inputs_of(*index), part_inputs);
        let part = |indexes| Self { block: Arc::clone(&self.block), undo: Arc::clone(&self.undo), indexes, ..*self };
        groups.into_iter().map(part).collect()
    }
}

/// Splits items into consecutive groups. Each but the last has just reached `group_inputs`.
pub fn group_by_inputs<T>(
    items: impl IntoIterator<Item = T>,
    inputs_of: impl Fn(&T) -> usize,
    group_inputs: usize,
) -> Vec<Vec<T>> {
    let mut groups = Vec::new();
    let mut group = Vec::new();
    let mut inputs = 0;
    for item in items {
        inputs += inputs_of(&item);
        group.push(item);
        if inputs >= group_inputs {
            groups.push(std::mem::take(&mut group));
            inputs = 0;
        }
    }
    if !group.is_empty() {
        groups.push(group);
    }
    groups
}
