//! Follows the payments of a branch outside the active chain: into another block, into the mempool, or to the double
//! spend that took their coin.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_node_store::Store;
use tally_present::conflict::Conflict;
use tally_present::forks::{BranchPayment, Fate, Payment, Standing, Unlisted};
use tally_present::owners::Owners;
use tally_primitives::block::Block;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;

use super::standing::standing_of;
use crate::machine::task::blocking;
use crate::rpc::methods::chain::body;
use crate::rpc::methods::lookup::{Located, find};
use crate::rpc::methods::spenders::rival_of;
use crate::rpc::methods::summaries::{BlockId, summary};
use crate::rpc::{Context, Result, store_error};

/// The search for a double spend is expensive, so only this many payments of a branch are listed with their fates.
const MAX_LISTED: usize = 10;

/// The size of the blocks that one request may still read, in all its branches together.
pub(super) struct Budget {
    bytes: usize,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { bytes: 4 << 20 }
    }
}

#[derive(Default)]
pub(super) struct Followed {
    pub listed: Vec<BranchPayment>,
    pub unlisted: Unlisted,
    pub blocks_read: u32,
}

/// A payment of the branch.
struct Found {
    txid: Txid,
    id: BlockId,
    block: Arc<Block>,
    position: usize,
    fate: Fate,
}

pub(super) async fn follow(context: &Context, blocks: &[BlockId], budget: &mut Budget) -> Result<Followed> {
    let mut followed = Followed::default();
    let mut found = Vec::new();
    let mut coinbases = BTreeSet::new();

    for &id in blocks {
        let Some(size) = summary(context, id).await?.map(|summary| summary.size) else { continue };
        let Some(left) = budget.bytes.checked_sub(size) else { break };
        let Some(block) = body(context, id.hash).await? else { continue };

        budget.bytes = left;
        followed.blocks_read += 1;
        coinbases.extend(block.transactions.first().map(Transaction::txid));
        if block.transactions.len() > 1 {
            found.extend(blocking(move || payments_of(id, &block)).await?);
        }
    }
    if found.is_empty() {
        return Ok(followed);
    }

    let mut found = locate(context, found).await?;
    found.sort_by_key(|payment| match payment.fate {
        Fate::Confirmed { .. } => 2,
        Fate::Waiting => 1,
        _ => 0,
    });

    // The order has kept absent parents before their children.
    let mut excluded = coinbases;
    for payment in found {
        match payment.fate {
            _ if followed.listed.len() < MAX_LISTED => {
                let listed = explain(context, payment, &excluded).await?;
                if matches!(listed.fate, Fate::NoCoin | Fate::Conflict { height: Some(_), .. }) {
                    excluded.insert(listed.payment.txid);
                }
                followed.listed.push(listed);
            }
            Fate::Confirmed { .. } => followed.unlisted.confirmed += 1,
            Fate::Waiting => followed.unlisted.waiting += 1,
            _ => followed.unlisted.absent += 1,
        }
    }
    Ok(followed)
}

fn payments_of(id: BlockId, block: &Arc<Block>) -> Vec<Found> {
    let payments = block.transactions.iter().enumerate().skip(1);
    let found = payments.map(|(position, transaction)| Found {
        txid: transaction.txid(),
        id,
        block: Arc::clone(block),
        position,
        fate: Fate::Absent,
    });
    found.collect()
}

/// Looks into the mempool first, so that a payment cannot slip through on its way into a block.
async fn locate(context: &Context, mut found: Vec<Found>) -> Result<Vec<Found>> {
    let marked = context.node.call(move |core, _| {
        for payment in found.iter_mut().filter(|payment| core.node.mempool().contains(&payment.txid)) {
            payment.fate = Fate::Waiting;
        }
        found
    });
    let found = marked.await?;

    context.read(move |store| mark_confirmed(store, found)).await?.map_err(store_error)
}

fn mark_confirmed(store: &Store, mut found: Vec<Found>) -> Result<Vec<Found>, StoreError> {
    let view = store.view();
    for payment in &mut found {
        if let Some(place) = view.transaction(&payment.txid)?
            && let Some(block) = view.active(place.height)?
        {
            payment.fate = Fate::Confirmed { block, height: place.height };
        }
    }
    Ok(found)
}

/// Searches why a payment is absent. The `excluded` transactions cannot join the active chain.
async fn explain(context: &Context, found: Found, excluded: &BTreeSet<Txid>) -> Result<BranchPayment> {
    let transaction = &found.block.transactions[found.position];
    let has_no_coin = transaction.inputs.iter().any(|input| excluded.contains(&input.outpoint.txid));

    let fate = match found.fate {
        Fate::Absent => {
            let otherwise = if has_no_coin { Fate::NoCoin } else { Fate::Absent };
            conflict_of(context, transaction).await?.unwrap_or(otherwise)
        }
        known => known,
    };

    // A block that has just become active was pending a moment ago.
    let BlockId { height, hash: block } = found.id;
    let standing = context.ask(move |chain| standing_of(chain, &block)).await?.unwrap_or(Standing::NotConnected);

    Ok(BranchPayment { payment: Payment::of(transaction, &Owners::default()), block, height, standing, fate })
}

async fn conflict_of(context: &Context, loser: &Transaction) -> Result<Option<Fate>> {
    let Some(txid) = rival_of(context, loser).await? else { return Ok(None) };
    let Some(Located { transaction: winner, block }) = find(context, txid, None).await? else { return Ok(None) };

    let height = context.ask(move |chain| block.and_then(|(hash, _)| chain.height_of(&hash))).await?;
    let outcome = Conflict { loser, winner: &winner, was_confirmed: true }.outcome();
    Ok(Some(Fate::Conflict { winner: Payment::of(&winner, &Owners::default()), height, outcome }))
}
