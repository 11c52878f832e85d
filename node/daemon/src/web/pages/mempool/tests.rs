use std::sync::Arc;

use proptest::prelude::*;
use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};

use super::{Entry, Rank, histogram};

fn waiting(fee: u64, size: usize) -> Entry {
    let transaction = Arc::new(Transaction::coinbase(Height::GENESIS, b"", Vec::new()));
    let ids = (Txid::ZERO, Wtxid::ZERO);
    let mut entry = Entry::new(transaction, ids, Amount::from_notches(fee), Timestamp::from_millis(0), Height::GENESIS);
    entry.size = size;
    entry
}

proptest! {
    /// Each transaction is counted in exactly one bar, that of its fee rate.
    #[test]
    fn all_that_waits_is_in_its_bar(entries in prop::collection::vec((0u64..1_000_000, 1usize..5000), 0..50)) {
        let all: Vec<_> = entries.iter().map(|(fee, size)| waiting(*fee, *size)).collect();
        let ranks: Vec<_> = all.iter().map(|entry| Rank { chunk_rate: entry.rate(), queued_block: 1 }).collect();
        let bars = histogram(&all, &ranks);
        for bar in &bars {
            let own = all.iter().filter(|entry| entry.rate() >= bar.from && bar.to.is_none_or(|to| entry.rate() < to));
            prop_assert_eq!(own.count(), bar.transactions);
        }
        prop_assert_eq!(bars.iter().map(|bar| bar.transactions).sum::<usize>(), all.len());
        let bytes: usize = all.iter().map(|entry| entry.size).sum();
        prop_assert_eq!(bars.last().map(|bar| bar.bytes_from_here), Some(bytes));
    }
}
