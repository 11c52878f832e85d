//! What has become of a transaction: is it confirmed, does it wait, or has it lost against a double spend? Every page
//! and every method gets the answer from [`StatusSearch::status_of`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tally_node_core::chain::Chain;
use tally_node_core::chain::index::EntryId;
use tally_node_core::chain::store::{BlockStatus, StoreError};
use tally_node_store::Store;
use tally_present::conflict::{Conflict, Outcome};
use tally_present::owners::Owners;
use tally_present::status::{BranchStatus, Payment, TransactionStatus};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;

use super::chain::body;
use super::lookup::{Located, find};
use super::spenders::{INPUTS_SEARCHED, STALE_BLOCKS, rival_of};
use super::summaries::{BlockId, summary};
use crate::machine::task::blocking;
use crate::rpc::{Context, Result, store_error};

/// The size of the blocks outside the active chain that one request may read.
const BYTES_READ: usize = 4 << 20;

/// A double spend is searched for at most this many ancestors of a transaction.
const MAX_ANCESTORS: usize = 25;

/// The search of one request. It reads each block once, and searches each double spend once.
pub(crate) struct StatusSearch<'a> {
    context: &'a Context,
    bytes_left: usize,
    blocks: BTreeMap<BlockHash, Arc<ReadBlock>>,
    own_statuses: BTreeMap<Txid, TransactionStatus>,
}

/// A block outside the active chain, with the ids of its transactions.
pub(super) struct ReadBlock {
    pub id: BlockId,
    block: Arc<Block>,
    positions: BTreeMap<Txid, usize>,
}

impl<'a> StatusSearch<'a> {
    pub(crate) fn new(context: &'a Context) -> StatusSearch<'a> {
        StatusSearch { context, bytes_left: BYTES_READ, blocks: BTreeMap::new(), own_statuses: BTreeMap::new() }
    }

    pub(super) async fn status_of(&mut self, located: &Located) -> Result<TransactionStatus> {
        let status = self.own_status(located).await?;
        if !status.is_present() && !status.is_gone() && self.has_lost_ancestor(located).await? {
            return Ok(TransactionStatus::NoCoin);
        }
        Ok(status)
    }

    /// The status of a transaction, without regard to its ancestors.
    async fn own_status(&mut self, located: &Located) -> Result<TransactionStatus> {
        let txid = located.transaction.txid();
        if let Some(status) = self.own_statuses.get(&txid) {
            return Ok(status.clone());
        }

        let status = match find_present(self.context, vec![txid]).await?.remove(&txid) {
            Some(present) => present,
            None => self.explain_absence(located).await?,
        };
        self.own_statuses.insert(txid, status.clone());
        Ok(status)
    }

    async fn explain_absence(&mut self, located: &Located) -> Result<TransactionStatus> {
        if located.transaction.is_coinbase() {
            let can_win = self.can_win(located).await?;
            return Ok(if can_win { TransactionStatus::Absent } else { TransactionStatus::DroppedReward });
        }

        let Some(txid) = rival_of(self.context, &located.transaction).await? else {
            return Ok(TransactionStatus::Absent);
        };
        match find(self.context, txid, None).await? {
            Some(winner) => self.conflict(located, &winner).await,
            None => Ok(TransactionStatus::Absent),
        }
    }

    /// The status of `loser`, given that the active chain or the mempool has `winner`.
    pub(super) async fn conflict(&mut self, loser: &Located, winner: &Located) -> Result<TransactionStatus> {
        let block = winner.block_hash();
        let height = self.context.ask(move |chain| chain.height_of(&block?)).await?;

        let was_confirmed = loser.block.is_some();
        let outcome = Conflict { loser: &loser.transaction, winner: &winner.transaction, was_confirmed }.outcome();

        // The mempool decides between unconfirmed transactions. Only a block can take back what a block has paid.
        let needs_block = was_confirmed && outcome != Outcome::Replaced;
        let decided = (height.is_some() || !needs_block) && !self.can_win(loser).await?;

        let winner = Payment::of(&winner.transaction, &Owners::default());
        Ok(TransactionStatus::Conflict { winner, height, outcome, decided })
    }

    /// Whether a branch that has not lost contains the transaction. Several branches may have it.
    async fn can_win(&mut self, located: &Located) -> Result<bool> {
        let Some(hash) = located.block_hash() else { return Ok(false) };
        let status = self.context.ask(move |chain| chain.branch_status(&hash)).await?;
        if !status.is_some_and(BranchStatus::has_lost) {
            return Ok(true);
        }

        let contenders = self.context.ask(contending_blocks).await?;
        Ok(self.find_in(&contenders, located.transaction.txid()).await?.is_some())
    }

    /// Whether an ancestor in the transaction's own branch is gone, so that one of its coins does not exist.
    async fn has_lost_ancestor(&mut self, located: &Located) -> Result<bool> {
        let Some(hash) = located.block_hash() else { return Ok(false) };
        let branch = self.context.ask(move |chain| inactive_blocks(chain, chain.index().find(&hash))).await?;

        let mut unvisited = parents_of(&located.transaction);
        let mut visited = BTreeSet::new();
        while let Some(txid) = unvisited.pop()
            && visited.len() < MAX_ANCESTORS
        {
            let Some(ancestor) = self.find_in(&branch, txid).await? else { continue };
            if !visited.insert(txid) {
                continue;
            }

            let status = self.own_status(&ancestor).await?;
            if status.is_gone() {
                return Ok(true);
            }
            if !status.is_present() {
                unvisited.extend(parents_of(&ancestor.transaction));
            }
        }
        Ok(false)
    }

    async fn find_in(&mut self, blocks: &[BlockId], txid: Txid) -> Result<Option<Located>> {
        for &id in blocks {
            if let Some(read) = self.read(id).await?
                && let Some(&position) = read.positions.get(&txid)
            {
                return Ok(Some(read.located(position)));
            }
        }
        Ok(None)
    }

    /// `None` if the node has only the header, or if this search has read enough.
    pub(super) async fn read(&mut self, id: BlockId) -> Result<Option<Arc<ReadBlock>>> {
        if let Some(read) = self.blocks.get(&id.hash) {
            return Ok(Some(Arc::clone(read)));
        }

        let Some(summary) = summary(self.context, id).await? else { return Ok(None) };
        let Some(bytes_left) = self.bytes_left.checked_sub(summary.size) else { return Ok(None) };
        let Some(block) = body(self.context, id.hash).await? else { return Ok(None) };
        self.bytes_left = bytes_left;

        let read = Arc::new(blocking(move || ReadBlock::of(id, block)).await?);
        self.blocks.insert(id.hash, Arc::clone(&read));
        Ok(Some(read))
    }
}

impl ReadBlock {
    fn of(id: BlockId, block: Arc<Block>) -> ReadBlock {
        let positions = block.transactions.iter().map(Transaction::txid).zip(0..).collect();
        ReadBlock { id, block, positions }
    }

    /// The id and the position of each transaction but the coinbase, in no useful order.
    pub(super) fn payments(&self) -> impl Iterator<Item = (Txid, usize)> {
        self.positions.iter().map(|(txid, position)| (*txid, *position)).filter(|(_, position)| *position > 0)
    }

    pub(super) fn located(&self, position: usize) -> Located {
        Located { transaction: self.block.transactions[position].clone(), block: Some((self.id.hash, position)) }
    }
}

/// The statuses of those transactions that the mempool or the active chain has. It looks into the mempool first, so that
/// a transaction cannot slip through on its way into a block.
pub(super) async fn find_present(context: &Context, txids: Vec<Txid>) -> Result<BTreeMap<Txid, TransactionStatus>> {
    let asked = txids.clone();
    let waiting = context.node.call(move |core, _| {
        let waiting = asked.into_iter().filter(|txid| core.node.mempool().contains(txid));
        waiting.map(|txid| (txid, TransactionStatus::Waiting)).collect()
    });
    let mut present: BTreeMap<_, _> = waiting.await?;

    present.extend(context.read(move |store| find_confirmed(store, txids)).await?.map_err(store_error)?);
    Ok(present)
}

fn find_confirmed(store: &Store, txids: Vec<Txid>) -> Result<BTreeMap<Txid, TransactionStatus>, StoreError> {
    let view = store.view();
    let mut confirmed = BTreeMap::new();
    for txid in txids {
        if let Some(place) = view.transaction(&txid)?
            && let Some(block) = view.active(place.height)?
        {
            confirmed.insert(txid, TransactionStatus::Confirmed { block, height: place.height });
        }
    }
    Ok(confirmed)
}

fn parents_of(transaction: &Transaction) -> Vec<Txid> {
    transaction.inputs.iter().take(INPUTS_SEARCHED).map(|input| input.outpoint.txid).collect()
}

/// The highest blocks of the branches that tie with the active chain, or have more work.
fn contending_blocks(chain: &Chain) -> Vec<BlockId> {
    let ends = chain.index().leaves().iter().filter(|end| !chain.status_of_end(**end).has_lost());
    ends.flat_map(|end| inactive_blocks(chain, Some(*end))).take(STALE_BLOCKS).collect()
}

/// The stored blocks from this one down to the active chain, within a limit.
fn inactive_blocks(chain: &Chain, end: Option<EntryId>) -> Vec<BlockId> {
    let index = chain.index();
    let ancestry = end.into_iter().flat_map(|end| index.ancestry(end)).map(|id| index.get(id));
    let inactive = ancestry.take(STALE_BLOCKS).take_while(|block| !chain.is_active(&block.hash));

    inactive.filter(|block| block.status >= BlockStatus::Stored).map(BlockId::of).collect()
}
