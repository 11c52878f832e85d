use std::collections::BTreeMap;
use std::sync::Arc;

use tally_node_core::testing::{self, allocations, branch_on, lock_of, outputs_of, pay_on, rich_key};
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tempfile::TempDir;

use crate::tests::DiskChain;

/// The index and the blocks agree on what belongs to a lock.
#[test]
fn the_address_index_follows_the_chain() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    let params = testing::params();
    let lock = lock_of(&rich_key());
    let coins = allocations(&params);
    let payment = pay_on(&params, &coins[0], 700);
    let first = disk.next().with(payment.clone()).build();
    disk.offer(&first);
    assert_rows(&disk, &lock);
    {
        let view = disk.store.view();
        let all = Height::GENESIS..=Height::new(9);
        let (place, row) = view.history(&lock, all.clone(), 100).unwrap().0.pop().unwrap();
        assert_eq!((place.height, place.position), (Height::new(1), 1));
        assert_eq!(row.txid, payment.txid());
        assert_eq!(row.fee, Amount::from_notches(700));
        assert_eq!(row.spent, testing::coin_value());
        assert_eq!(view.transaction(&payment.txid()).unwrap(), Some(place));
        let from = |height: u32| view.history(&lock, Height::new(height)..=*all.end(), 100).unwrap().0.len();
        // The allocations, the coinbase and the payment.
        assert_eq!((from(0), from(1), from(2)), (3, 2, 0));
        // Parts of a history consist of whole blocks.
        for (max, (rows, more)) in [(1, (1, true)), (2, (3, false)), (3, (3, false))] {
            let part = view.history(&lock, all.clone(), max).unwrap();
            assert_eq!((part.0.len(), part.1), (rows, more), "{max}");
        }
        let whole = view.unspent(&lock, None, 100).unwrap().0;
        let (mut coins, mut more) = view.unspent(&lock, None, 3).unwrap();
        while more {
            let part = view.unspent(&lock, Some(&coins.last().unwrap().0), 3).unwrap();
            coins.extend(part.0);
            more = part.1;
        }
        assert!(coins == whole && whole.len() > 3, "{whole:?}");
    }
    // A longer branch removes the payment.
    for block in branch_on(&params, &params.genesis().header, Height::GENESIS, 2, 9) {
        disk.offer(&block);
    }
    assert_rows(&disk, &lock);
    let view = disk.store.view();
    assert_eq!(view.transaction(&payment.txid()).unwrap(), None);
    assert_eq!(view.active(Height::new(3)).unwrap(), None);
}

fn assert_rows(disk: &DiskChain, lock: &LockHash) {
    let mut coins: BTreeMap<OutPoint, Amount> = BTreeMap::new();
    let mut rows = 0;
    for height in 0..=disk.chain.tip().height.get() {
        let hash = disk.chain.block_at(Height::new(height)).unwrap();
        let block = disk.chain.block(&hash).unwrap().unwrap();
        for transaction in &block.transactions {
            let spent = transaction.inputs.iter().filter(|input| coins.remove(&input.outpoint).is_some()).count();
            let mine: Vec<_> = outputs_of(transaction).into_iter().filter(|(_, output)| output.lock == *lock).collect();
            rows += usize::from(spent > 0 || !mine.is_empty());
            coins.extend(mine.into_iter().map(|(outpoint, output)| (outpoint, output.value)));
        }
        assert_eq!(disk.store.view().active(Height::new(height)).unwrap(), Some(hash));
    }
    let view = disk.store.view();
    let found: BTreeMap<_, _> = view
        .unspent(lock, None, 1000)
        .unwrap()
        .0
        .into_iter()
        .map(|(outpoint, coin)| (outpoint, coin.output.value))
        .collect();
    assert_eq!(found, coins);
    assert_eq!(view.history(lock, Height::GENESIS..=disk.chain.tip().height, 1000).unwrap().0.len(), rows);
    drop(view);
    disk.store.check_index().unwrap();
}

#[test]
fn undo_data_is_decoded_once_for_many_lookups() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    let coin = allocations(&testing::params())[0];
    let block = disk.next().with(pay_on(&testing::params(), &coin, 700)).build();
    disk.offer(&block);

    let read = || disk.store.recent_undo(&block.hash()).unwrap().unwrap();
    assert_eq!(read().spent[0][0].output, coin.1);
    assert!(Arc::ptr_eq(&read(), &read()));
}
