//! A transaction with its status, its coins and their spenders, for `gettransactionfate` and the explorer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tally_node_core::chain::store::StoreError;
use tally_node_core::chain::{Chain, ChainError};
use tally_present::conflict::Conflict;
use tally_present::fate::{Place, Rival, SpendStatus, TransactionFate};
use tally_present::flow;
use tally_present::status::TransactionStatus;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;

use super::json_of;
use super::lookup::{Located, find};
use super::spenders::{Lost, Search, Spender, coins_of, find_lost, not_found_within, read_some, removed, stale_blocks};
use super::status::StatusSearch;
use crate::driver::Core;
use crate::rpc::{Context, Result, store_error};

pub(super) async fn gettransactionfate(context: &Context, arguments: &Arguments) -> Result<Value> {
    let followed: Option<usize> = arguments.optional("n")?;
    let mut fate = read(context, arguments.required("txid")?, None).await?;

    let wanted = followed.into_iter().chain(fate.drawn_outputs(followed).0).collect();
    fate.fates = of_outputs(context, &fate.transaction, &fate.status, wanted).await?;
    json_of(&fate)
}

/// Everything but the fates of the outputs: the caller chooses those, with [`of_outputs`].
pub(crate) async fn read(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<TransactionFate> {
    let located = locate(context, txid, block).await?;
    let transaction = &located.transaction;
    let spent = coins_of(context, &located).await?;

    let mut search = StatusSearch::new(context);
    let status = search.status_of(&located).await?;
    let lost_to = Rival::winner_in(&status);

    let position = located.block;
    let winner = lost_to.as_ref().map(|winner| winner.txid);
    let place = context.ask(move |chain| place_of(chain, position, winner)).await?;

    let mut fate = TransactionFate {
        txid,
        transaction: transaction.clone(),
        status,
        place: place.ok_or_else(|| RpcError::not_found("This node does not know the transaction's block."))?,
        spent: spent.filter(|spent| spent.len() == transaction.inputs.len() && !transaction.is_coinbase()),
        roles: flow::roles(transaction),
        fates: BTreeMap::new(),
        lost_to,
        won_against: None,
        address_prefix: context.params.address_prefix.clone(),
    };

    if fate.status.is_present()
        && !transaction.is_coinbase()
        && let Some(loser) = find_loser(context, transaction).await?
        && let Some(winner) = find(context, txid, None).await?
        && let TransactionStatus::Conflict { outcome, decided: true, .. } = search.conflict(&loser, &winner).await?
    {
        let conflict =
            Conflict { loser: &loser.transaction, winner: transaction, was_confirmed: loser.block.is_some() };
        fate.roles = conflict.roles_of_winner();
        fate.won_against = Some(Rival { txid: loser.transaction.txid(), outcome, transaction: loser.transaction });
    }
    Ok(fate)
}

/// Another transaction with one of these inputs, in a stale block or among those that have left the mempool.
async fn find_loser(context: &Context, winner: &Transaction) -> Result<Option<Located>> {
    let txid = winner.txid();
    let coins: BTreeSet<OutPoint> = winner.inputs.iter().map(|input| input.outpoint).collect();
    let conflicts =
        |other: &Transaction| other.inputs.iter().any(|input| coins.contains(&input.outpoint)) && other.txid() != txid;

    for block in read_some(context, context.ask(stale_blocks).await?.searched).await? {
        if let Some(index) = block.transactions.iter().position(conflicts) {
            let transaction = block.transactions[index].clone();
            return Ok(Some(Located { transaction, block: Some((block.hash(), index)) }));
        }
    }

    let loser = removed(context).await?.into_iter().find(|other| conflicts(other));
    Ok(loser.map(|loser| Located { transaction: Transaction::clone(&loser), block: None }))
}

/// Finds a transaction in this block. Without a block, finds it wherever the node has it.
pub(crate) async fn locate(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<Located> {
    if let Some(located) = find(context, txid, block).await? {
        return Ok(located);
    }
    if block.is_some() {
        return Err(RpcError::not_found(format!("There is no transaction {txid} in that block.")));
    }

    match find_lost(context, txid).await? {
        Lost::Found(located) => Ok(located),
        Lost::NotFound { limit } => {
            let problem = format!("There is no transaction {txid} in the mempool or in the active chain.");
            Err(not_found_within(&problem, limit))
        }
    }
}

/// `position` is that of [`Located::block`], and `winner` the transaction against which this one has lost.
fn place_of(chain: &Chain, position: Option<(BlockHash, usize)>, winner: Option<Txid>) -> Option<Place> {
    let Some((block, position)) = position else {
        let next = chain.tip().height.next();
        return Some(winner.map_or(Place::Waiting { next }, |by| Place::Replaced { by, next }));
    };

    let height = chain.height_of(&block)?;
    let time = chain.header(&block)?.time;
    Some(match chain.confirmations(&block) {
        Some(confirmations) => Place::Confirmed { block, height, time, position, confirmations },
        None => Place::Stale { block, height, position, by: winner },
    })
}

/// The fates of the outputs at these positions. The first ones are the last to suffer from the limit of the search.
/// Outputs that are not coins are left out.
pub(crate) async fn of_outputs(
    context: &Context,
    transaction: &Transaction,
    status: &TransactionStatus,
    mut wanted: Vec<usize>,
) -> Result<BTreeMap<usize, SpendStatus>> {
    wanted.retain(|index| {
        status.is_present() && *index < transaction.outputs.len() && !flow::is_commitment(transaction, *index)
    });
    let txid = transaction.txid();
    let outpoint = move |index: usize| OutPoint { txid, index: u32::try_from(index).unwrap_or(u32::MAX) };
    let locks: Vec<_> = wanted.iter().map(|index| (*index, transaction.outputs[*index].lock)).collect();
    let is_waiting = *status == TransactionStatus::Waiting;
    let fates = context.node.call(move |core, _| {
        let fate = |index: usize| Ok((index, fate(core, &outpoint(index), is_waiting)?));
        wanted.into_iter().map(fate).collect::<Result<BTreeMap<_, _>, ChainError>>()
    });
    let mut fates = fates.await?.map_err(|error| RpcError::internal(error.to_string()))?;
    let searched = context.read(move |store| {
        let Some(made) = store.view().transaction(&txid)? else { return Ok(fates) };
        let mut search = Search::new(store);
        for (index, lock) in locks {
            if fates[&index] == SpendStatus::SpentSomewhere
                && let Spender::Found(spent_by, spent_at) = search.spender(&outpoint(index), &lock, made)?
            {
                fates.insert(index, SpendStatus::Spent { spent_by, spent_at });
            }
        }
        Ok::<_, StoreError>(fates)
    });
    searched.await?.map_err(store_error)
}

fn fate(core: &Core, outpoint: &OutPoint, is_waiting: bool) -> Result<SpendStatus, ChainError> {
    if let Some(spent_by) = core.node.mempool().spender(outpoint) {
        return Ok(SpendStatus::SpenderWaits { spent_by });
    }
    let exists = is_waiting || core.node.chain().coin(outpoint)?.is_some();
    Ok(if exists { SpendStatus::Unspent } else { SpendStatus::SpentSomewhere })
}
