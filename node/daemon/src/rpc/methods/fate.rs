//! What has become of a transaction and of its outputs, for `gettransactionfate` and the explorer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::StoreError;
use tally_node_store::index::records::TransactionPlace;
use tally_present::conflict::Conflict;
use tally_present::fate::{Rival, SpendStatus, Status, TransactionFate};
use tally_present::flow;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;

use super::json_of;
use super::lookup::{Located, find};
use super::spenders::{
    Lost, Search, Spender, coins_of, find_lost, not_found_within, read_some, removed, rival_of, stale_blocks,
};
use crate::driver::Core;
use crate::rpc::{Context, Result, store_error};

pub(super) async fn gettransactionfate(context: &Context, arguments: &Arguments) -> Result<Value> {
    let followed: Option<usize> = arguments.optional("n")?;
    let mut fate = read(context, arguments.required("txid")?, None).await?;

    let wanted = followed.into_iter().chain(fate.drawn_outputs(followed).0).collect();
    fate.fates = of_outputs(context, &fate.transaction, fate.place, wanted).await?;
    json_of(&fate)
}

/// Everything but the fates of the outputs: the caller chooses those, with [`of_outputs`].
pub(crate) async fn read(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<TransactionFate> {
    let (located, place) = locate(context, txid, block).await?;
    let spent = coins_of(context, &located).await?;
    let transaction = located.transaction;
    let mut fate = TransactionFate {
        txid,
        place,
        spent: spent.filter(|spent| spent.len() == transaction.inputs.len() && !transaction.is_coinbase()),
        roles: flow::roles(&transaction),
        fates: BTreeMap::new(),
        lost_to: None,
        won_against: None,
        address_prefix: context.params.address_prefix.clone(),
        transaction,
    };

    if let Some(txid) = place.rival()
        && let Some(Located { transaction: winner, .. }) = find(context, txid, None).await?
    {
        let conflict = Conflict { loser: &fate.transaction, winner: &winner, was_confirmed: place.block().is_some() };
        fate.lost_to = Some(Rival { txid, outcome: conflict.outcome(), transaction: winner });
    }

    if !place.is_lost()
        && !fate.transaction.is_coinbase()
        && let Some(Located { transaction: loser, block }) = find_loser(context, &fate.transaction).await?
    {
        let conflict = Conflict { loser: &loser, winner: &fate.transaction, was_confirmed: block.is_some() };
        fate.roles = conflict.roles_of_winner();
        fate.won_against = Some(Rival { txid: loser.txid(), outcome: conflict.outcome(), transaction: loser });
    }
    Ok(fate)
}

/// Another transaction with one of these inputs, in a stale block or among those that have left the mempool.
async fn find_loser(context: &Context, winner: &Transaction) -> Result<Option<Located>> {
    let txid = winner.txid();
    let coins: BTreeSet<OutPoint> = winner.inputs.iter().map(|input| input.outpoint).collect();
    let conflicts =
        |other: &Transaction| other.inputs.iter().any(|input| coins.contains(&input.outpoint)) && other.txid() != txid;

    for block in read_some(context, context.ask(stale_blocks).await?.highest).await? {
        if let Some(index) = block.transactions.iter().position(conflicts) {
            let transaction = block.transactions[index].clone();
            return Ok(Some(Located { transaction, block: Some((block.hash(), index)) }));
        }
    }

    let loser = removed(context).await?.into_iter().find(|other| conflicts(other));
    Ok(loser.map(|loser| Located { transaction: Transaction::clone(&loser), block: None }))
}

pub(crate) fn confirmed_at(status: Status) -> Option<TransactionPlace> {
    let Status::Confirmed { height, position, .. } = status else { return None };
    Some(TransactionPlace { height, position: u32::try_from(position).ok()? })
}

/// Finds a transaction in this block. Without a block, finds it wherever the node has it.
pub(crate) async fn locate(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<(Located, Status)> {
    let (located, rival) = match (find(context, txid, block).await?, block) {
        (Some(located), _) => (located, None),
        (None, Some(_)) => return Err(RpcError::not_found(format!("There is no transaction {txid} in that block."))),
        (None, None) => match find_lost(context, txid).await? {
            Lost::Found { located, rival } => (located, rival),
            Lost::NotFound { limit } => {
                let problem = format!("There is no transaction {txid} in the mempool or in the active chain.");
                return Err(not_found_within(&problem, limit));
            }
        },
    };
    let block = located.block;
    let status = context.ask(move |chain| {
        let Some((block, position)) = block else {
            let next = chain.tip().height.next();
            return Some(rival.map_or(Status::Waiting { next }, |by| Status::Replaced { by, next }));
        };
        let height = chain.height_of(&block)?;
        let time = chain.header(&block)?.time;
        Some(match chain.confirmations(&block) {
            Some(confirmations) => Status::Confirmed { block, height, time, position, confirmations },
            None => Status::Stale { block, height, position, by: rival },
        })
    });
    let mut status =
        status.await?.ok_or_else(|| RpcError::not_found("This node does not know the transaction's block."))?;
    if let Status::Stale { by: by @ None, .. } = &mut status {
        *by = rival_of(context, &located.transaction).await?;
    }
    Ok((located, status))
}

/// The fates of the outputs at these positions. The first ones are the last to suffer from the limit of the search.
/// Outputs that are not coins are left out.
pub(crate) async fn of_outputs(
    context: &Context,
    transaction: &Transaction,
    status: Status,
    mut wanted: Vec<usize>,
) -> Result<BTreeMap<usize, SpendStatus>> {
    wanted.retain(|index| {
        !status.is_lost() && *index < transaction.outputs.len() && !flow::is_commitment(transaction, *index)
    });
    let txid = transaction.txid();
    let outpoint = move |index: usize| OutPoint { txid, index: u32::try_from(index).unwrap_or(u32::MAX) };
    let locks: Vec<_> = wanted.iter().map(|index| (*index, transaction.outputs[*index].lock)).collect();
    let is_waiting = matches!(status, Status::Waiting { .. });
    let fates = context.node.call(move |core, _| {
        let fate = |index: usize| Ok((index, fate(core, &outpoint(index), is_waiting)?));
        wanted.into_iter().map(fate).collect::<Result<BTreeMap<_, _>, ChainError>>()
    });
    let mut fates = fates.await?.map_err(|error| RpcError::internal(error.to_string()))?;
    let Some(made) = confirmed_at(status) else { return Ok(fates) };
    let searched = context.read(move |store| {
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
