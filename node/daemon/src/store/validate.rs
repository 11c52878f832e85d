//! Verifies the stored chain with the reference validator, for `node check --rules`.

use tally_consensus::RuleError;
use tally_node_core::chain::store::{CoinStats, StoreError};
use tally_node_core::validator::Validator;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::units::{Height, Timestamp};

use super::Store;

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

impl Store {
    /// Gives the active chain to a [`Validator`], and compares the two UTXO sets. Returns the height of the tip.
    pub fn validate(&self, params: &Params, mut progress: impl FnMut(u64, u64)) -> Result<Height, ValidationError> {
        if let Some(snapshot) = self.meta().snapshot {
            return Err(ValidationError::Snapshot(snapshot.height));
        }
        if self.blocks_from() > Height::GENESIS {
            return Err(ValidationError::Pruned(self.blocks_from()));
        }

        let tip = self.view().height()?;
        let mut validator = Validator::new(params);
        for height in (1..=tip.get()).map(Height::new) {
            let hash = self.inner.active(height)?.ok_or(ValidationError::Missing(height))?;
            let block = self.block_once(&hash)?.ok_or(ValidationError::Missing(height))?;

            // HDR-06 is about the node's clock when the block arrived, and the store does not know that time.
            let verdict = validator.connect_block(&block, Timestamp::from_seconds(block.header.time));
            verdict.map_err(|error| ValidationError::Rule { height, hash, error: Box::new(error) })?;
            progress(height.get().into(), tip.get().into());
        }

        let mut stats = CoinStats::default();
        for (outpoint, coin) in validator.coins() {
            stats.insert(outpoint, coin);
        }
        if stats == self.stats() { Ok(tip) } else { Err(ValidationError::OtherCoins) }
    }
}

#[cfg(test)]
mod tests;
