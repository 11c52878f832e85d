//! Computes lost undo data. They are the coins that a block spent, and the blocks that made these coins still have them.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use tally_node_core::chain::store::BlockUndo;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

use super::ReadBlock;
use crate::damage::Result;
use crate::index::Index;
use crate::index::engine::Table;
use crate::index::records::TransactionPlace;

/// `None` if the block is not on the active chain, or one of the needed blocks is damaged too.
pub fn compute_undo(index: &Index, read_block: ReadBlock<'_>, hash: &BlockHash) -> Result<Option<BlockUndo>> {
    let Some(record) = index.header(hash)? else {
        return Ok(None);
    };
    if record.height == Height::GENESIS {
        // Genesis spends nothing.
        return Ok(Some(BlockUndo::default()));
    }

    let block = read_block(hash)?;
    let is_active = index.active(record.height)? == Some(*hash);
    let Some(block) = block.filter(|_| is_active) else {
        return Ok(None);
    };

    let mut undo = BlockUndo::default();
    let mut sources = BTreeMap::new();
    for transaction in block.transactions.iter().filter(|transaction| !transaction.is_coinbase()) {
        let mut spent = Vec::with_capacity(transaction.inputs.len());
        for input in &transaction.inputs {
            let Some(coin) = coin_as_made(index, read_block, &input.outpoint, &mut sources)? else {
                return Ok(None);
            };
            spent.push(coin);
        }
        undo.spent.push(spent);
    }
    Ok(Some(undo))
}

/// A coin as the active chain made it, whether it is spent or not. `sources` keeps the blocks that were read for it.
fn coin_as_made(
    index: &Index,
    read_block: ReadBlock<'_>,
    outpoint: &OutPoint,
    sources: &mut BTreeMap<Height, Arc<Block>>,
) -> Result<Option<Coin>> {
    let Some(TransactionPlace { height, position }) = index.read(Table::Transactions, outpoint.txid.as_bytes())? else {
        return Ok(None);
    };

    let block = match sources.entry(height) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(vacant) => {
            let hash = index.active(height)?;
            let Some(block) = hash.map(|hash| read_block(&hash)).transpose()?.flatten() else {
                return Ok(None);
            };
            vacant.insert(block)
        }
    };

    let transaction = block.transactions.get(position as usize);
    let Some(transaction) = transaction.filter(|transaction| transaction.txid() == outpoint.txid) else {
        return Ok(None);
    };

    // The coins of genesis can be spent at once, so they are not marked as coinbase coins.
    let coinbase = position == 0 && height > Height::GENESIS;
    let output = transaction.outputs.get(outpoint.index as usize);
    Ok(output.map(|output| Coin { output: *output, height, coinbase }))
}
