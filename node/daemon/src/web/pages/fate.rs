//! What has become of a transaction and of its outputs. `/spender/{txid}/{index}` leads to the spender of one.

use std::collections::BTreeMap;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::StoreError;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_rpc::error::RpcError;

use super::address::place_of;
use crate::driver::Core;
use crate::rpc::Context;
use crate::rpc::methods::spenders::{Search, Spender, find_lost, rival_of};
use crate::rpc::methods::transactions::{Located, find};
use crate::store::records::TransactionPlace;
use crate::web::parts::{self, Failure, Page, Result};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub(super) enum Status {
    Waiting {
        /// The height of the next block.
        next: Height,
    },
    Confirmed {
        block: BlockHash,
        height: Height,
        time: u32,
        position: usize,
        confirmations: u32,
    },
    /// Replaced or double-spent: another transaction spends the same coins.
    Replaced {
        by: Txid,
        next: Height,
    },
    Stale {
        block: BlockHash,
        height: Height,
        position: usize,
        /// The winner, if it has lost against a double spend.
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<Txid>,
    },
}

impl Status {
    /// The height at which its inputs are checked.
    pub(super) fn height(self) -> Height {
        match self {
            Self::Waiting { next } | Self::Replaced { next, .. } => next,
            Self::Confirmed { height, .. } | Self::Stale { height, .. } => height,
        }
    }

    pub(super) fn block(self) -> Option<BlockHash> {
        match self {
            Self::Confirmed { block, .. } | Self::Stale { block, .. } => Some(block),
            _ => None,
        }
    }

    pub(super) fn is_lost(self) -> bool {
        matches!(self, Self::Stale { .. } | Self::Replaced { .. })
    }

    pub(super) fn rival(self) -> Option<Txid> {
        match self {
            Self::Replaced { by, .. } => Some(by),
            Self::Stale { by, .. } => by,
            _ => None,
        }
    }

    fn confirmed(self) -> Option<TransactionPlace> {
        match self {
            Self::Confirmed { height, position, .. } => {
                Some(TransactionPlace { height, position: u32::try_from(position).ok()? })
            }
            _ => None,
        }
    }
}

/// Finds a transaction in this block. Without a block, finds it wherever the node has it.
pub(super) async fn locate(context: &Context, txid: Txid, block: Option<BlockHash>) -> Result<(Located, Status)> {
    let (located, rival) = match (find(context, txid, block).await?, block) {
        (Some(located), _) => (located, None),
        (None, Some(_)) => return Err(Failure::unknown(format!("There is no transaction {txid} in that block."))),
        (None, None) => find_lost(context, txid).await?.ok_or_else(|| {
            Failure::unknown(format!("There is no transaction {txid} in the mempool or in the active chain."))
        })?,
    };
    let block = located.block;
    let status = context.ask(move |chain| {
        let Some((block, position)) = block else {
            let next = chain.tip().height.next();
            return Some(rival.map_or(Status::Waiting { next }, |by| Status::Replaced { by, next }));
        };
        let (height, time) = (chain.height_of(&block)?, chain.header(&block)?.time);
        Some(match chain.confirmations(&block) {
            Some(confirmations) => Status::Confirmed { block, height, time, position, confirmations },
            None => Status::Stale { block, height, position, by: rival },
        })
    });
    let mut status =
        status.await?.ok_or_else(|| Failure::unknown("This node does not know the transaction's block."))?;
    if let Status::Stale { by: by @ None, .. } = &mut status {
        *by = rival_of(context, &located.transaction).await?;
    }
    Ok((located, status))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub(super) enum SpendStatus {
    Unspent,
    SpenderWaits {
        spent_by: Txid,
    },
    Spent {
        spent_by: Txid,
        spent_at: Height,
    },
    /// It is spent, but the search did not find the spender.
    SpentSomewhere,
    NoCoin,
}

/// Whether an output only commits to filters, and pays nobody (BLK-07).
pub(super) fn is_commitment(transaction: &Transaction, index: usize) -> bool {
    transaction.is_coinbase() && FilterCommitment::of_output(&transaction.outputs[index]).is_some()
}

/// The fates of the outputs at these positions. The first ones are the last to suffer from the limit of the search.
/// Outputs that are not coins are left out.
pub(super) async fn of_outputs(
    context: &Context,
    transaction: &Transaction,
    status: Status,
    mut wanted: Vec<usize>,
) -> Result<BTreeMap<usize, SpendStatus>> {
    wanted.retain(|index| !status.is_lost() && !is_commitment(transaction, *index));
    let txid = transaction.txid();
    let outpoint = move |index: usize| OutPoint { txid, index: u32::try_from(index).unwrap_or(u32::MAX) };
    let locks: Vec<_> = wanted.iter().map(|index| (*index, transaction.outputs[*index].lock)).collect();
    let is_waiting = matches!(status, Status::Waiting { .. });
    let fates = context.node.call(move |core, _| {
        let fate = |index: usize| Ok((index, fate(core, &outpoint(index), is_waiting)?));
        wanted.into_iter().map(fate).collect::<Result<BTreeMap<_, _>, ChainError>>()
    });
    let mut fates = fates.await?.map_err(|error| RpcError::internal(error.to_string()))?;
    let Some(made) = status.confirmed() else { return Ok(fates) };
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
    Ok(searched.await??)
}

fn fate(core: &Core, outpoint: &OutPoint, is_waiting: bool) -> Result<SpendStatus, ChainError> {
    if let Some(spent_by) = core.node.mempool().spender(outpoint) {
        return Ok(SpendStatus::SpenderWaits { spent_by });
    }
    let exists = is_waiting || core.node.chain().coin(outpoint)?.is_some();
    Ok(if exists { SpendStatus::Unspent } else { SpendStatus::SpentSomewhere })
}

/// Number of searches that one request for a spender makes, one after the other.
const SEARCHES: usize = 8;

/// One step in the search for a spender. If it is found, HTML redirects to it.
#[derive(Serialize)]
pub(super) struct SpenderPage {
    spent_by: Option<Txid>,
    /// The spender's page, or the next step.
    path: String,
}

pub(super) async fn read_spender(
    context: &Context,
    txid: &str,
    index: &str,
    after: Option<&str>,
) -> Result<SpenderPage> {
    let outpoint: OutPoint = format!("{txid}:{index}")
        .parse()
        .map_err(|_| Failure::bad("Give the id of a transaction and the number of an output."))?;
    let (located, status) = locate(context, outpoint.txid, None).await?;
    let output = located.transaction.outputs.get(outpoint.index as usize).copied().zip(status.confirmed());
    let nobody = || Failure::unknown(format!("This node knows no block that spends {outpoint}."));
    let (output, made) = output.ok_or_else(nobody)?;
    let mut found = Spender::After(after.map_or(Ok(made), place_of)?);
    let searched = context.read(move |store| {
        for _ in 0..SEARCHES {
            let Spender::After(place) = found else { break };
            found = Search::new(store).spender(&outpoint, &output.lock, place)?;
        }
        Ok::<_, StoreError>(found)
    });
    match searched.await?? {
        Spender::Found(spender, _) => {
            Ok(SpenderPage { spent_by: Some(spender), path: parts::transaction_path(&spender, None) })
        }
        Spender::After(TransactionPlace { height, position }) => {
            let path = format!("/spender/{}/{}?after={height}-{position}", outpoint.txid, outpoint.index);
            Ok(SpenderPage { spent_by: None, path })
        }
        Spender::Nobody => Err(nobody()),
    }
}

impl Page for SpenderPage {
    fn title(&self) -> String {
        "Who has spent this coin?".to_owned()
    }

    fn elsewhere(&self) -> Option<&str> {
        self.spent_by.map(|_| self.path.as_str())
    }

    fn content(&self) -> Markup {
        html! { p { "Its address has many transactions, and the spender was not among the next ones. " a href=(self.path) { "Continue the search" } } }
    }
}
