//! Wrappers that keep released signatures working. The node calls none of them.

use tally_primitives::block::Block;
use tally_primitives::merkle;

use crate::{RuleError, block};

#[doc(hidden)]
#[deprecated(note = "the rule is `check_merkle_root_matches`")]
pub fn check_merkle_root(block: &Block) -> Result<(), RuleError> {
    block::check_merkle_root_matches(block, block.merkle_root())
}

#[doc(hidden)]
#[deprecated(note = "the rule is `check_tree_not_mutated`")]
pub fn check_merkle_not_mutated(block: &Block) -> Result<(), RuleError> {
    let (root, mutated) = merkle::root_and_mutation(&block.wtxids());
    block::check_tree_not_mutated(root, mutated)
}
