use std::ops::Range;
use std::sync::Arc;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

use crate::mempool::Mempool;
use crate::mempool::pool::{Entry, Pool};

/// An unsigned transaction with two locks, which came long ago.
fn entry(index: u32, outputs: usize) -> Entry {
    let policy = SpendingPolicy::After(Height::GENESIS);
    let witness = Witness { policy, signatures: Vec::new(), preimages: Vec::new() };
    let input = Input { outpoint: OutPoint { txid: Txid::from_bytes([1; 32]), index }, witness };
    let output = Output { value: Amount::from_notches(1_000), lock: LockHash::ZERO };

    let transaction = Arc::new(Transaction::new(vec![input], vec![output; outputs]));
    let ids = (transaction.txid(), transaction.wtxid());
    Entry::new(transaction, ids, Amount::from_notches(500), Timestamp::from_millis(0), Height::new(1))
}

impl Mempool {
    /// Adds a transaction for each index, without any checks.
    pub(crate) fn add_backlog(&mut self, indexes: Range<u32>) {
        for index in indexes {
            self.pool.insert(entry(index, 1));
        }
    }

    pub(crate) fn remove_backlog(&mut self) {
        self.pool.remove_all(1..=self.pool.sequence);
    }

    pub(crate) fn departed_count(&self) -> usize {
        self.pool.departed.len()
    }
}

fn pool_of(count: u32) -> Pool {
    let mut pool = Pool::default();
    for index in 0..count {
        pool.insert(entry(index, 1));
    }
    pool
}

#[test]
fn an_insertion_cleans_up_twice_its_size() {
    let mut pool = pool_of(1_000);
    pool.remove_all(1..=1_000);

    pool.insert(entry(1_000, 1));
    assert_eq!(pool.departed.len(), 998);
    assert_eq!(pool.by_lock.len(), 2 * 999);

    let large = entry(1_001, 500);
    let cleaned = (2 * large.memory()).div_ceil(entry(0, 1).memory());
    pool.insert(large);
    assert_eq!(pool.departed.len(), 998 - cleaned);
}

#[test]
fn a_returned_entry_keeps_its_locks() {
    let mut pool = pool_of(20);
    let returned = pool.remove_all(1..=20).swap_remove(9);
    pool.insert(returned);
    for index in 20..30 {
        pool.insert(entry(index, 1));
    }

    let found: Vec<u64> = pool.entries_by_lock(&LockHash::ZERO).map(|entry| entry.sequence).collect();
    assert_eq!(found, [10, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30]);
    assert_eq!(pool.by_lock.len(), 2 * 11);
    assert_eq!(pool.departed.capacity(), 0);
}
