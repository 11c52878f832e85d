//! The mempool follows the chain: confirmed transactions leave, and those of disconnected blocks return.
//!
//! A long reorganisation pauses on its way, at tips that are lower than the old one. There a payment may seem to come
//! too early, or without its parents, although it is valid in the end. So the mempool does not change until the chain
//! has arrived, and accepts nothing in the meantime.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::events::RemovalReason;

use crate::chain::{Chain, ChainError, Position};
use crate::mempool::accept::Arrival;
use crate::mempool::error::MempoolError;
use crate::mempool::pool::Entry;
use crate::mempool::{Mempool, PoolUpdate};

/// Most encoded bytes of disconnected transactions that return. Those of the highest blocks are dropped first.
const MAX_RETURNED_BYTES: usize = 20_000_000;

type Removed = Vec<(Txid, RemovalReason)>;

impl Mempool {
    /// Updates the pool to the chain's tip, unless a long reorganisation is under way.
    pub fn follow(&mut self, chain: &Chain, now: Timestamp) -> Result<PoolUpdate, ChainError> {
        if self.is_in_step(chain) || chain.is_underway_from(&self.tip) {
            return Ok(PoolUpdate::default());
        }
        let changes = chain.changes_since(&self.tip);
        self.tip = chain.tip().hash;
        let is_reorg = !changes.disconnected.is_empty();
        let best_height = chain.index().get(chain.index().best_header()).height;
        let (mut removed, mut confirmed) = (Vec::new(), BTreeSet::new());
        for position in &changes.connected {
            self.inflow.note_block(position.height < best_height && !chain.has_given_up());
            if self.pool.is_empty() && !is_reorg {
                // This saves time in the initial sync: no transaction waits, so the block need not be read.
                self.estimator.block(position.height, []);
            } else if let Some(block) = chain.block(&position.hash)? {
                let ids = chain.block_ids(&position.hash, &block);
                self.remove_confirmed(&block, &ids.txids, position.height, &mut removed);
                if is_reorg {
                    confirmed.extend(ids.txids.iter().copied());
                }
            }
        }
        let mut returned = Vec::new();
        if is_reorg {
            let doubtful = self.remove_doubtful(&changes.disconnected, chain)?;
            returned = self.accept_disconnected(&changes.disconnected, &confirmed, chain, now)?;
            self.accept_doubtful(doubtful, chain, now, &mut removed)?;
        }
        let evicted = self.trim(now);
        self.stop_following(&evicted);
        removed.extend(evicted.iter().map(|entry| (entry.txid, RemovalReason::Evicted)));
        returned.retain(|txid| self.contains(txid));
        Ok(PoolUpdate { changes, removed, returned })
    }

    /// A block was connected: its transactions leave, and so do double spends of the same coins.
    fn remove_confirmed(&mut self, block: &Block, txids: &[Txid], height: Height, removed: &mut Removed) {
        let spending = || block.transactions.iter().zip(txids).filter(|(transaction, _)| !transaction.is_coinbase());
        // All at once, so that each cluster is sorted only once.
        let known: Vec<u64> = spending().filter_map(|(_, txid)| self.pool.number(txid)).collect();
        let confirmed = self.pool.remove_all(known);
        removed.extend(confirmed.iter().map(|entry| (entry.txid, RemovalReason::Confirmed)));
        let inputs = spending().flat_map(|(transaction, _)| &transaction.inputs);
        let rivals: Vec<u64> = inputs.filter_map(|input| self.pool.spenders.get(&input.outpoint)).copied().collect();
        if !rivals.is_empty() {
            let losers = self.pool.remove_all(self.pool.with_descendants(rivals));
            self.stop_following(&losers);
            // On another branch they may be confirmed instead.
            losers.iter().for_each(|entry| self.removed.insert(entry.wtxid, entry.transaction.clone()));
            removed.extend(losers.iter().map(|entry| (entry.txid, RemovalReason::Conflict)));
        }
        let followed = confirmed.iter().filter_map(|entry| Some((entry.rate(), entry.followed?)));
        self.estimator.block(height, followed);
    }

    /// Removes the entries that depend on a disconnected transaction, or were checked for a height above the tip.
    fn remove_doubtful(&mut self, disconnected: &[Position], chain: &Chain) -> Result<Vec<Entry>, ChainError> {
        let next_height = chain.tip().height.next();
        // Later entries were never checked for a lower height.
        let too_high = self.pool.entries().rev().take_while(|entry| entry.judged_at > next_height);
        let mut doubtful: BTreeSet<u64> = too_high.map(|entry| entry.sequence).collect();
        for position in disconnected {
            if let Some(block) = chain.block(&position.hash)? {
                let ids = chain.block_ids(&position.hash, &block);
                doubtful.extend(ids.txids.iter().flat_map(|txid| self.pool.spenders_of(*txid)));
            }
        }
        Ok(self.pool.remove_all(self.pool.with_descendants(doubtful)))
    }

    /// Accepts the transactions of disconnected blocks again, except those that the new blocks contain.
    fn accept_disconnected(
        &mut self,
        disconnected: &[Position],
        confirmed: &BTreeSet<Txid>,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Vec<Txid>, ChainError> {
        let mut returned = Vec::new();
        let mut room = MAX_RETURNED_BYTES.min(self.policy.max_bytes);
        for position in disconnected.iter().rev() {
            let Some(block) = chain.block(&position.hash)? else {
                continue;
            };
            let ids = chain.block_ids(&position.hash, &block);
            let all = block.transactions.iter().zip(&ids.txids).filter(|(transaction, _)| !transaction.is_coinbase());
            for (transaction, _) in all.filter(|(_, txid)| !confirmed.contains(txid)) {
                let Some(left) = room.checked_sub(transaction.encoded_size()) else {
                    return Ok(returned);
                };
                room = left;
                let transaction = Arc::new(transaction.clone());
                returned.extend(self.accept_returned(transaction, &Arrival::returned(chain, now), chain)?);
            }
        }
        Ok(returned)
    }

    /// Accepts the entries again that [`Mempool::remove_doubtful`] removed, if they are still valid.
    fn accept_doubtful(
        &mut self,
        doubtful: Vec<Entry>,
        chain: &Chain,
        now: Timestamp,
        removed: &mut Removed,
    ) -> Result<(), ChainError> {
        for entry in doubtful {
            let arrival = Arrival { time: entry.time, followed: entry.followed, ..Arrival::returned(chain, now) };
            if self.accept_returned(entry.transaction.clone(), &arrival, chain)?.is_none() {
                removed.push((entry.txid, RemovalReason::Reorg));
                self.stop_following(&[entry]);
            }
        }
        Ok(())
    }

    /// Adds a transaction if it is valid, and not a double spend of one that is here.
    fn accept_returned(
        &mut self,
        transaction: Arc<Transaction>,
        arrival: &Arrival,
        chain: &Chain,
    ) -> Result<Option<Txid>, ChainError> {
        match self.examine(transaction, chain, arrival) {
            Ok(admission) if admission.replaces.is_empty() => {
                let txid = admission.entry.txid;
                self.pool.insert(admission.entry);
                Ok(Some(txid))
            }
            Err(MempoolError::Chain(error)) if error.is_fatal() => Err(error),
            _ => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests;
