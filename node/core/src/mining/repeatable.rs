//! Templates for a seeded testnet, on which the same commands must give the same block hashes.
//!
//! A usual template depends on two accidents: the clock, and the order in which its transactions arrived.

use std::collections::BTreeMap;

use tally_consensus::subsidy::subsidy;
use tally_primitives::hash::Txid;

use super::{BlockTemplate, select};
use crate::chain::Chain;
use crate::mempool::pool::Pool;
use crate::mempool::{Entry, Mempool};

impl BlockTemplate {
    /// Makes a template of this chain and mempool depend only on the chain and on the set of transactions.
    #[must_use]
    pub fn repeatable(mut self, chain: &Chain, mempool: &Mempool) -> BlockTemplate {
        let params = chain.params();
        self.current_time = chain.tip().time.saturating_add(params.spacing_seconds).max(self.min_time);

        if mempool.is_in_step(chain) && self.transactions.len() < mempool.len() {
            self.transactions = select_again(mempool, mempool.block_room());

            let subsidy = subsidy(params, self.height);
            self.coinbase_value = subsidy.checked_add(self.fees()).unwrap_or(subsidy);
        }

        self.transactions = in_fixed_order(&self.transactions);
        self
    }
}

/// Among equal fee rates, a pool prefers the transaction that arrived first. So this selects from a copy, in which all
/// arrive in a fixed order.
fn select_again(pool: &Pool, room: usize) -> Vec<Entry> {
    let mut copy = Pool::default();
    for entry in in_fixed_order(pool.entries()) {
        copy.insert(Entry { sequence: 0, ..entry });
    }
    select(&copy, copy.room_for_best_chunk(room))
}

/// Sorts by the number of unconfirmed generations above a transaction, and then by txid. Parents come before their
/// children, in `entries` and in the result.
fn in_fixed_order<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> Vec<Entry> {
    let mut sorted = Vec::from_iter(entries.into_iter().cloned());

    let mut generations: BTreeMap<Txid, usize> = BTreeMap::new();
    for entry in &sorted {
        let parents = entry.transaction.inputs.iter().filter_map(|input| generations.get(&input.outpoint.txid));
        let generation = parents.max().map_or(0, |youngest| youngest + 1);
        generations.insert(entry.txid, generation);
    }

    sorted.sort_by_cached_key(|entry| (generations.get(&entry.txid).copied(), entry.txid));
    sorted
}

#[cfg(test)]
mod tests;
