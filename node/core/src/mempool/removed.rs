//! Transactions that were replaced, evicted, or refused by relay policy. A miner with other limits may still have them
//! in a block. Then the node can rebuild the compact block without asking for them.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_primitives::hash::Wtxid;
use tally_primitives::transaction::Transaction;

/// Most transactions remembered: each costs a short id's hash with every compact block.
const MAX_TRANSACTIONS: usize = 500;
const MAX_BYTES: usize = 2_000_000;

#[derive(Debug, Default)]
pub struct RemovedTransactions {
    transactions: VecDeque<(Wtxid, Arc<Transaction>, usize)>,
    bytes: usize,
}

impl RemovedTransactions {
    pub fn insert(&mut self, wtxid: Wtxid, transaction: Arc<Transaction>) {
        let size = transaction.encoded_size();
        if size > MAX_BYTES || self.transactions.iter().any(|(known, _, _)| *known == wtxid) {
            return;
        }
        self.bytes += size;
        self.transactions.push_back((wtxid, transaction, size));
        while self.transactions.len() > MAX_TRANSACTIONS || self.bytes > MAX_BYTES {
            let Some((_, _, size)) = self.transactions.pop_front() else {
                return;
            };
            self.bytes -= size;
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Wtxid, &Arc<Transaction>)> {
        self.transactions.iter().map(|(wtxid, transaction, _)| (wtxid, transaction))
    }
}

#[cfg(test)]
mod tests;
