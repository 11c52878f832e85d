//! Finds a transaction in the mempool or in a block, and the coins that it spends.

use std::sync::Arc;

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_rpc::transaction::TransactionPlace;

use super::chain::{body, no_body, undo};
use crate::driver::Core;
use crate::rpc::{Context, Result, store_error, unknown_block};

pub(crate) struct Located {
    pub(crate) transaction: Transaction,
    /// Its block and its position there; `None` if it is in the mempool.
    pub(crate) block: Option<(BlockHash, usize)>,
}

impl Located {
    pub(crate) fn block_hash(&self) -> Option<BlockHash> {
        self.block.map(|(hash, _)| hash)
    }
}

/// Finds a transaction in this block, or without a block in the mempool and the active chain.
pub(crate) async fn find(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<Option<Located>> {
    if let Some(hash) = block {
        let place = context.read(move |store| store.indexed_place(&txid)).await?.map_err(store_error)?;
        return in_block(context, txid, hash, place.map(|place| place.position)).await;
    }

    let waiting = context.node.call(move |core, _| {
        let entry = core.node.mempool().get(&txid);
        entry.map(|entry| Arc::clone(&entry.transaction))
    });
    if let Some(transaction) = waiting.await? {
        let transaction = Transaction::clone(&transaction);
        return Ok(Some(Located { transaction, block: None }));
    }

    let confirmed = context.read(move |store| {
        let view = store.view();
        let Some(place) = view.transaction(&txid)? else { return Ok(None) };
        Ok(view.active(place.height)?.map(|hash| (hash, place.position)))
    });
    match confirmed.await?.map_err(store_error)? {
        Some((hash, position)) => in_block(context, txid, hash, Some(position)).await,
        None => Ok(None),
    }
}

/// `indexed` is the transaction's position in its active block. A stale block may have it elsewhere.
async fn in_block(context: &Context, txid: Txid, hash: BlockHash, indexed: Option<u32>) -> Result<Option<Located>> {
    let Some(block) = body(context, hash).await? else {
        let height = context.ask(move |chain| chain.height_of(&hash)).await?;
        return Err(height.map_or_else(|| unknown_block(hash), |height| no_body(context, &hash, height)));
    };

    let mut positions = indexed.map(|position| position as usize).into_iter().chain(0..block.transactions.len());
    Ok(positions.find_map(|position| {
        let transaction = block.transactions.get(position).filter(|transaction| transaction.txid() == txid)?;
        Some(Located { transaction: transaction.clone(), block: Some((hash, position)) })
    }))
}

pub(super) async fn place_of(context: &Context, hash: BlockHash) -> Result<TransactionPlace> {
    let place = context.ask(move |chain| {
        let header = chain.header(&hash)?;
        let confirmations = chain.confirmations(&hash);
        Some(TransactionPlace {
            in_active_chain: confirmations.is_some(),
            blockhash: hash,
            confirmations: confirmations.unwrap_or(0),
            time: header.time,
            blocktime: header.time,
        })
    });
    place.await?.ok_or_else(|| unknown_block(hash))
}

/// The coins that a transaction spends, in the order of its inputs, if all are known.
pub(crate) async fn spent_coins(context: &Context, located: &Located) -> Result<Option<Vec<Coin>>> {
    if let Some((hash, position)) = located.block {
        let undo = undo(context, hash).await?;
        let spent = undo.zip(position.checked_sub(1)).and_then(|(undo, index)| undo.spent.get(index).cloned());
        return Ok(spent);
    }
    let outpoints: Vec<_> = located.transaction.inputs.iter().map(|input| input.outpoint).collect();
    let coins = context.node.call(move |core, _| outpoints.iter().map(|outpoint| coin(core, outpoint)).collect());
    Ok(coins.await?)
}

pub(super) fn coin(core: &Core, outpoint: &OutPoint) -> Option<Coin> {
    let chain = core.node.chain();
    let mempool = core.node.mempool();
    match mempool.output(outpoint) {
        Some(output) => Some(Coin { output, height: chain.tip().height.next(), coinbase: false }),
        None => chain.coin(outpoint).ok().flatten(),
    }
}
