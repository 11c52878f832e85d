//! Verifies the stored chain with the reference validator, for `node check --rules`.

use tally_consensus::RuleError;
use tally_node_core::chain::store::{CoinStats, StoreError};
use tally_node_core::validator::Validator;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::units::{Height, Timestamp};

use super::ReadBlock;
use crate::damage::damaged;
use crate::index::Index;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValidationError {
    #[error("block {height} ({hash}) breaks {error}")]
    Rule { height: Height, hash: BlockHash, error: Box<RuleError> },
    #[error("all blocks obey the rules, but they lead to another UTXO set than the stored one")]
    OtherCoins,
    #[error("cannot check the rules: this node has pruned the blocks below height {0}")]
    Pruned(Height),
    #[error("cannot check the rules: this node began with a snapshot of block {0}, and lacks the blocks below it")]
    Snapshot(Height),
    #[error("cannot check the rules: block {0} is missing")]
    Missing(Height),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Gives the branch that ends with `last` to a [`Validator`], and compares its UTXO set with the `stored` one. Returns
/// the height of `last`.
pub fn validate(
    index: &Index,
    read_block: ReadBlock<'_>,
    last: BlockHash,
    stored: CoinStats,
    params: &Params,
    mut progress: impl FnMut(u64, u64),
) -> Result<Height, ValidationError> {
    let meta = index.meta();
    if let Some(snapshot) = meta.snapshot {
        return Err(ValidationError::Snapshot(snapshot.height));
    }
    if meta.blocks_from > Height::GENESIS {
        return Err(ValidationError::Pruned(meta.blocks_from));
    }

    let branch = branch_to(index, last)?;
    let total = branch.len() as u64;
    let mut validator = Validator::new(params);
    let mut height = Height::GENESIS;
    for hash in branch {
        height = height.next();
        let block = read_block(&hash)?.ok_or(ValidationError::Missing(height))?;

        // HDR-06 is about the node's clock when the block arrived, and the store does not know that time.
        let verdict = validator.connect_block(&block, Timestamp::from_seconds(block.header.time));
        verdict.map_err(|error| ValidationError::Rule { height, hash, error: Box::new(error) })?;
        progress(height.get().into(), total);
    }

    let mut stats = CoinStats::default();
    for (outpoint, coin) in validator.coins() {
        stats.insert(outpoint, coin);
    }
    if stats == stored { Ok(height) } else { Err(ValidationError::OtherCoins) }
}

/// The blocks above genesis up to `last`, lowest first.
fn branch_to(index: &Index, last: BlockHash) -> Result<Vec<BlockHash>, StoreError> {
    let genesis = index.read_meta().genesis;
    let mut branch = Vec::new();
    let mut hash = last;
    while hash != genesis {
        let record = index.header(&hash)?.ok_or_else(|| damaged(&format!("block {hash} has no header")))?;
        branch.push(hash);
        hash = record.header.prev_block;
    }

    branch.reverse();
    Ok(branch)
}

#[cfg(test)]
mod tests;
