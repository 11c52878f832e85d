//! Who has spent a coin, and where a transaction is that the mempool and the active chain lack. The store has no index
//! for either, so both are searches with limits.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use tally_node_core::chain::Chain;
use tally_node_core::chain::store::{ChainStore, StoreError};
use tally_node_store::Store;
use tally_node_store::index::records::TransactionPlace;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Coin, Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::arguments::Arguments;
use tally_rpc::chain::ChainTipStatus;
use tally_rpc::error::RpcError;
use tally_rpc::transaction::LostTransaction;

use super::chain::body;
use super::json_of;
use super::lookup::{Located, find, place_of, spent_coins};
use super::transaction_info::{Details, transaction_info};
use crate::rpc::{Context, Result, store_error};

/// Maximum number of history rows in the search for a spender.
const ROWS_READ: usize = 2000;

/// Maximum number of transactions in the search for one output's spender.
const CANDIDATES: usize = 25;

/// Maximum number of transactions in all searches for one request.
const ALL_CANDIDATES: usize = 60;

/// Number of inputs for which a double spend is searched.
pub(super) const INPUTS_SEARCHED: usize = 20;

/// Number of blocks outside the active chain in which a transaction is searched. The highest come first.
/// As many again are the lowest ones of a long branch, whose payments the list of forks names.
pub(super) const STALE_BLOCKS: usize = 50;

/// A search through whole blocks ends after this many bytes.
const BYTES_READ: usize = 2 << 20;

/// Searches the transactions that spent outputs. A spender is also in the history of the coin's lock, so this reads the
/// next transactions there that spent something.
pub(crate) struct Search<'a> {
    store: &'a Store,
    left: usize,
    seen: BTreeMap<TransactionPlace, Vec<OutPoint>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Spender {
    Found(Txid, Height),
    /// A limit was reached. Another search can continue after this place.
    After(TransactionPlace),
    Nobody,
}

impl Search<'_> {
    pub(crate) fn new(store: &Store) -> Search<'_> {
        Search { store, left: ALL_CANDIDATES, seen: BTreeMap::new() }
    }

    pub(crate) fn spender(
        &mut self,
        outpoint: &OutPoint,
        lock: &LockHash,
        mut after: TransactionPlace,
    ) -> Result<Spender, StoreError> {
        let next = TransactionPlace { height: after.height, position: after.position.saturating_add(1) };
        let (candidates, stopped_at) = self.store.view().spending_from(lock, next, CANDIDATES, ROWS_READ)?;
        for (place, row) in candidates {
            if !self.seen.contains_key(&place) {
                if self.left == 0 {
                    return Ok(Spender::After(after));
                }
                self.left -= 1;
                let inputs = self.store.transaction_at(place)?.map(|found| found.inputs).unwrap_or_default();
                let spends = inputs.iter().map(|input| input.outpoint).collect();
                self.seen.insert(place, spends);
            }
            if self.seen.get(&place).is_some_and(|spends| spends.contains(outpoint)) {
                return Ok(Spender::Found(row.txid, place.height));
            }
            after = place;
        }
        Ok(stopped_at.map_or(Spender::Nobody, Spender::After))
    }

    /// Looks among the lock's newest transactions. The winner of a recent double spend is there, however old the coin is.
    fn recent_spender(&self, outpoint: &OutPoint, lock: &LockHash) -> Result<Option<Txid>, StoreError> {
        let newest = self.store.view().history_before(lock, None, ROWS_READ)?;
        for (place, row) in newest.into_iter().filter(|(_, row)| row.spent > Amount::ZERO).take(CANDIDATES) {
            let inputs = self.store.transaction_at(place)?.map(|found| found.inputs).unwrap_or_default();
            if inputs.iter().any(|input| input.outpoint == *outpoint) {
                return Ok(Some(row.txid));
            }
        }
        Ok(None)
    }

    /// Spends the whole limit on one coin. `None` if no transaction in the store made it.
    pub(super) fn spender_of_coin(&mut self, coin: &OutPoint) -> Result<Option<Spender>, StoreError> {
        let Some(made) = self.store.view().transaction(&coin.txid)? else { return Ok(None) };
        let mut result = Spender::After(made);
        // A pruned node may lack the block.
        let Some(maker) = self.store.transaction_at(made)? else { return Ok(Some(result)) };
        let Some(output) = maker.outputs.get(coin.index as usize) else { return Ok(None) };

        for _ in 0..ALL_CANDIDATES.div_ceil(CANDIDATES) {
            let Spender::After(place) = result else { break };
            result = self.spender(coin, &output.lock, place)?;
        }
        Ok(Some(result))
    }
}

pub(super) async fn getlosttransaction(context: &Context, arguments: &Arguments) -> Result<Value> {
    let txid: Txid = arguments.required("txid")?;
    if find(context, txid, None).await?.is_some() {
        return Ok(Value::Null);
    }
    let Lost::Found(located) = find_lost(context, txid).await? else {
        return Ok(Value::Null);
    };

    let place = match located.block {
        Some((hash, _)) => Some(place_of(context, hash).await?),
        None => None,
    };
    let spent = coins_of(context, &located).await?;
    let details = Details { spent: spent.as_deref(), hex: true, place };
    json_of(&LostTransaction {
        transaction: transaction_info(&located.transaction, &context.params, details),
        replaced_by: rival_of(context, &located.transaction).await?,
    })
}

/// Another transaction that spends a coin of this one: the winner of a double spend. A confirmed one comes first.
pub(crate) async fn rival_of(context: &Context, transaction: &Transaction) -> Result<Option<Txid>> {
    let txid = transaction.txid();
    let coins: Vec<OutPoint> = transaction.inputs.iter().map(|input| input.outpoint).collect();
    let waiting = context.node.call(move |core, _| coins.iter().find_map(|coin| core.node.mempool().spender(coin)));
    let waiting = waiting.await?;

    let inputs = transaction.inputs.clone();
    let confirmed = context.read(move |store| confirmed_spender(store, &inputs)).await?.map_err(store_error)?;
    Ok(confirmed.or(waiting).filter(|spender| *spender != txid))
}

/// A transaction of the active chain that spends the coin of one of these inputs.
fn confirmed_spender(store: &Store, inputs: &[Input]) -> Result<Option<Txid>, StoreError> {
    let outpoints: Vec<OutPoint> = inputs.iter().map(|input| input.outpoint).collect();
    let gone = inputs.iter().zip(store.coins_at(&outpoints)?).filter(|(_, coin)| coin.is_none());

    let mut search = Search::new(store);
    let mut unfinished = None;
    for (input, _) in gone.take(INPUTS_SEARCHED) {
        let Some(made) = store.view().transaction(&input.outpoint.txid)? else { continue };
        match search.spender(&input.outpoint, &input.witness.policy.hash(), made)? {
            Spender::Found(spender, _) => return Ok(Some(spender)),
            Spender::After(_) => unfinished = Some(input),
            Spender::Nobody => {}
        }
    }

    // Only for one input, which keeps the search short.
    unfinished.map_or(Ok(None), |input| search.recent_spender(&input.outpoint, &input.witness.policy.hash()))
}

pub(super) enum Lost {
    Found(Located),
    /// With a sentence about the limit at which the search has ended, if any.
    NotFound {
        limit: Option<String>,
    },
}

/// Finds a transaction that is neither in the mempool nor in the active chain. It is in a stale block, or it was
/// replaced: the node remembers for a while what has left its mempool.
pub(super) async fn find_lost(context: &Context, txid: Txid) -> Result<Lost> {
    let stale = context.ask(stale_blocks).await?;
    for &hash in &stale.searched {
        let Some(block) = body(context, hash).await? else { continue };
        if let Some(position) = block.transactions.iter().position(|transaction| transaction.txid() == txid) {
            let transaction = block.transactions[position].clone();
            return Ok(Lost::Found(Located { transaction, block: Some((hash, position)) }));
        }
    }

    let removed = removed(context).await?.into_iter().find(|transaction| transaction.txid() == txid);
    let Some(transaction) = removed else {
        return Ok(Lost::NotFound { limit: stale.limit_after(stale.searched.len()) });
    };

    if rival_of(context, &transaction).await?.is_none() {
        let limit =
            "The mempool has refused or dropped it, and a short search has found no transaction that replaced it.";
        return Ok(Lost::NotFound { limit: Some(limit.to_owned()) });
    }
    Ok(Lost::Found(Located { transaction: Transaction::clone(&transaction), block: None }))
}

/// The error of a search that has found nothing, and may have ended at a limit.
pub(super) fn not_found_within(problem: &str, limit: Option<String>) -> RpcError {
    RpcError::not_found(limit.map_or_else(|| problem.to_owned(), |limit| format!("{problem} {limit}")))
}

/// The transactions that have recently left the mempool.
pub(super) async fn removed(context: &Context) -> Result<Vec<Arc<Transaction>>> {
    let removed =
        context.node.call(|core, _| core.node.mempool().removed().map(|(_, left)| Arc::clone(left)).collect());
    Ok(removed.await?)
}

/// The first of these blocks, up to [`BYTES_READ`]. Pruned blocks are left out.
pub(super) async fn read_some(context: &Context, hashes: Vec<BlockHash>) -> Result<Vec<Arc<Block>>> {
    let mut blocks = Vec::new();
    let mut bytes = 0;
    for hash in hashes {
        let Some(block) = body(context, hash).await? else { continue };
        bytes += block.transactions.iter().map(Transaction::encoded_size).sum::<usize>();
        blocks.push(block);
        if bytes >= BYTES_READ {
            break;
        }
    }
    Ok(blocks)
}

pub(super) struct StaleBlocks {
    /// At most twice [`STALE_BLOCKS`].
    pub searched: Vec<BlockHash>,
    has_more: bool,
}

impl StaleBlocks {
    /// What a search has to say that has read only this many.
    pub fn limit_after(&self, read: usize) -> Option<String> {
        let is_partial = self.has_more || read < self.searched.len();
        is_partial.then(|| format!("Outside the active chain, the node has searched only {read} of its blocks."))
    }
}

pub(super) fn stale_blocks(chain: &Chain) -> StaleBlocks {
    let index = chain.index();
    let mut tips = chain.tips();
    tips.retain(|tip| {
        matches!(tip.status, ChainTipStatus::ValidFork | ChainTipStatus::ValidHeaders) || tip.connectedlen > 0
    });
    tips.sort_by_key(|tip| Reverse(tip.height));

    let branches =
        tips.iter().filter_map(|tip| Some(index.ancestry(index.find(&tip.hash)?).take(tip.branchlen as usize)));
    let mut blocks = Vec::from_iter(branches.flatten().take(STALE_BLOCKS));

    if let Some(tip) = tips.first()
        && let Some(end) = index.find(&tip.hash)
    {
        let first = tip.height.get() - tip.branchlen + 1;
        let below_highest = (tip.branchlen as usize).saturating_sub(STALE_BLOCKS);
        let lowest = (first..).take(below_highest.min(STALE_BLOCKS));
        blocks.extend(lowest.filter_map(|height| index.ancestor(end, Height::new(height))));
    }

    let has_more = tips.iter().map(|tip| tip.branchlen as usize).sum::<usize>() > blocks.len();
    StaleBlocks { searched: blocks.into_iter().map(|id| index.get(id).hash).collect(), has_more }
}

/// [`spent_coins`] for a transaction that may be lost. Its coins may be gone, but its parents still have them as outputs.
pub(crate) async fn coins_of(context: &Context, located: &Located) -> Result<Option<Vec<Coin>>> {
    let known = spent_coins(context, located).await?;
    if known.is_some() || located.transaction.inputs.len() > INPUTS_SEARCHED {
        return Ok(known);
    }
    let mut coins = Vec::new();
    for OutPoint { txid, index } in located.transaction.inputs.iter().map(|input| input.outpoint) {
        // A pruned node may lack the parent.
        let Ok(Some(Located { transaction: parent, block: Some((hash, _)) })) = find(context, txid, None).await else {
            return Ok(None);
        };
        let height = context.ask(move |chain| chain.height_of(&hash)).await?;
        let Some((output, height)) = parent.outputs.get(index as usize).copied().zip(height) else { return Ok(None) };
        // The coins of genesis need not mature.
        coins.push(Coin { output, height, coinbase: parent.is_coinbase() && height > Height::GENESIS });
    }
    Ok(Some(coins))
}
