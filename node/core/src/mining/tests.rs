use std::collections::BTreeSet;
use std::sync::Arc;

use proptest::prelude::{ProptestConfig, Strategy, any};
use proptest::{prop_assert, prop_assert_eq, proptest};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

use crate::mempool::Entry;
use crate::mempool::pool::Pool;
use crate::mining::select;

/// Puts an unsigned transaction into a pool, which does not judge. It spends an output of its own of each parent.
pub(super) fn add(pool: &mut Pool, number: u32, parents: &BTreeSet<Txid>, memo: usize, fee: u64) -> Txid {
    let witness =
        Witness { policy: SpendingPolicy::After(Height::new(0)), signatures: Vec::new(), preimages: Vec::new() };
    let own = Txid::from_bytes([0xee; 32]);
    let spent = parents.iter().chain([&own]).map(|txid| OutPoint { txid: *txid, index: number });
    let inputs = spent.map(|outpoint| Input { outpoint, witness: witness.clone() }).collect();
    let outputs = vec![Output { value: Amount::from_notches(1_000), lock: LockHash::ZERO }];
    let transaction = Arc::new(Transaction { version: CURRENT_VERSION, inputs, outputs, memo: vec![0; memo] });
    let ids = (transaction.txid(), transaction.wtxid());
    let entry = Entry::new(transaction, ids, Amount::from_notches(fee), Timestamp::from_millis(0), Height::new(1));
    pool.insert(entry);
    ids.0
}

/// The simple method: always take the package with the highest fee rate that fits. The rate is that of the transaction
/// itself if it is lower.
fn plain_selection(pool: &Pool, mut room: usize) -> Vec<Txid> {
    let mut chosen: Vec<Txid> = Vec::new();
    loop {
        let package = |entry: &Entry| -> Vec<&Entry> {
            let all = pool.with_ancestors([entry.sequence]);
            all.iter().filter_map(|number| pool.entry(*number)).filter(|entry| !chosen.contains(&entry.txid)).collect()
        };
        let total = |entry: &Entry| {
            let package = package(entry);
            let fee: u64 = package.iter().map(|entry| entry.fee.to_notches()).sum();
            (fee, package.iter().map(|entry| entry.size).sum::<usize>())
        };
        let score = |entry: &Entry| (rate((entry.fee.to_notches(), entry.size))).min(rate(total(entry)));
        let fitting = pool.entries().filter(|entry| !chosen.contains(&entry.txid) && total(entry).1 <= room);
        let Some(best) = fitting.min_by_key(|entry| (std::cmp::Reverse(score(entry)), entry.sequence)) else {
            return chosen;
        };
        room -= total(best).1;
        let mut package = package(best);
        package.sort_by_key(|entry| entry.sequence);
        let package: Vec<Txid> = package.iter().map(|entry| entry.txid).collect();
        chosen.extend(package);
    }
}

/// A rate so fine that different ones stay different.
fn rate((fee, size): (u64, usize)) -> u128 {
    u128::from(fee) * 1_000_000_000_000 / size as u128
}

/// Shares for parents, bytes of memo, fee. Fees are so various that no two packages have the same rate.
type Plan = ([u8; 3], usize, u64);

fn plans(max: usize) -> impl Strategy<Value = Vec<Plan>> {
    proptest::collection::vec((any::<[u8; 3]>(), 0usize..80, 100_000u64..500_000_000), 1..max)
}

fn fill(plans: &[Plan]) -> (Pool, Vec<Txid>) {
    let mut pool = Pool::default();
    let mut txids: Vec<Txid> = Vec::new();
    for (number, (parents, memo, fee)) in (0u32..).zip(plans) {
        // An odd share means no parent.
        let picked = parents.iter().filter(|share| **share % 2 == 0 && !txids.is_empty());
        let parents = picked.map(|share| txids[usize::from(*share / 2) % txids.len()]).collect();
        txids.push(add(&mut pool, number, &parents, *memo, *fee));
    }
    (pool, txids)
}

fn fees(pool: &Pool, txids: &[Txid]) -> u64 {
    txids.iter().map(|txid| pool.get(txid).unwrap().fee.to_notches()).sum()
}

fn selected(pool: &Pool, room: usize) -> Vec<Txid> {
    select(pool, room).iter().map(|transaction| transaction.txid).collect()
}

/// The same entries with the same numbers, put into an empty pool.
fn from_scratch(pool: &Pool) -> Pool {
    let mut made = Pool::default();
    pool.entries().cloned().for_each(|entry| made.insert(entry));
    made
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 120, ..ProptestConfig::default() })]

    #[test]
    fn no_less_than_by_ancestor_fee_rate(plans in plans(40), room in 100usize..9_000) {
        let (pool, _) = fill(&plans);
        let order = selected(&pool, room);
        prop_assert!(order.iter().map(|txid| pool.get(txid).unwrap().size).sum::<usize>() <= room);
        for (at, txid) in order.iter().enumerate() {
            let parents = pool.relatives(txid).unwrap().parents;
            prop_assert!(parents.iter().all(|parent| order[..at].contains(parent)), "parents first");
        }
        let plain = plain_selection(&pool, room);
        prop_assert!(fees(&pool, &order) >= fees(&pool, &plain), "{} < {}", fees(&pool, &order), fees(&pool, &plain));
        let everything: usize = pool.entries().map(|entry| entry.size).sum();
        prop_assert_eq!(selected(&pool, everything).len(), pool.len());
    }

    /// Where the best chunks fill the room exactly, no choice of transactions earns more. (All choices of a small pool
    /// are tried.)
    #[test]
    fn whole_chunks_are_the_best_choice(plans in plans(11)) {
        let (pool, txids) = fill(&plans);
        let parents: Vec<u32> = txids.iter().map(|txid| {
            let parents = pool.relatives(txid).unwrap().parents;
            parents.iter().map(|parent| 1 << txids.iter().position(|other| other == parent).unwrap()).sum()
        }).collect();
        let closed = (0u32..1 << txids.len()).filter(|set| {
            (0..txids.len()).all(|place| set >> place & 1 == 0 || parents[place] & !set == 0)
        });
        let total = |set: u32| {
            let entries = (0..txids.len()).filter(|place| set >> place & 1 == 1).map(|place| pool.get(&txids[place]).unwrap());
            entries.fold((0, 0), |(fee, size), entry| (fee + entry.fee.to_notches(), size + entry.size))
        };
        let choices: Vec<(u64, usize)> = closed.map(total).collect();
        let mut room = 0;
        for chunk in pool.chunks.iter() {
            room += usize::try_from(chunk.size).unwrap();
            let best = choices.iter().filter(|(_, size)| *size <= room).map(|(fee, _)| *fee).max().unwrap();
            prop_assert_eq!(fees(&pool, &selected(&pool, room)), best);
        }
    }

    /// However a pool came to be, by arrivals, confirmations and evictions: it chooses as if it had been made at once.
    #[test]
    fn the_order_of_changes_does_not_matter(
        plans in plans(60),
        leaving in proptest::collection::vec((any::<u8>(), any::<bool>()), 0..30),
        room in 100usize..9_000,
    ) {
        let (mut pool, _) = fill(&plans);
        for (share, is_confirmed) in leaving {
            // A confirmed transaction leaves with its ancestors, an evicted one with its descendants.
            let picked = pool.entries().nth(usize::from(share) % pool.len().max(1)).map(|entry| entry.sequence);
            let family = if is_confirmed { pool.with_ancestors(picked) } else { pool.with_descendants(picked) };
            pool.remove_all(family);
            let again = from_scratch(&pool);
            prop_assert_eq!(selected(&pool, room), selected(&again, room));
            let keys = |pool: &Pool| pool.chunks.iter().copied().collect::<Vec<_>>();
            prop_assert_eq!(keys(&pool), keys(&again));
            prop_assert_eq!((pool.memory_usage(), pool.bytes(), pool.total_fees()), (again.memory_usage(), again.bytes(), again.total_fees()));
        }
    }
}

#[test]
fn large_transactions_do_not_keep_small_ones_out() {
    let mut pool = Pool::default();
    let none = BTreeSet::new();
    let large: Vec<Txid> = (0..1_500).map(|number| add(&mut pool, number, &none, 6_000, 1_000_000)).collect();
    let small: Vec<Txid> = (1_500..1_510).map(|number| add(&mut pool, number, &none, 0, 200)).collect();
    let expected = [&large[..1], &small[..]].concat();
    assert_eq!(selected(&pool, 11_000), expected);
    // Children that would fit do not come without their parents.
    for (number, parent) in (1_510..).zip(&large) {
        add(&mut pool, number, &BTreeSet::from([*parent]), 0, 100);
    }
    assert_eq!(selected(&pool, 11_000), expected);
}

#[test]
fn the_worst_chunk_stands_alone() {
    let plans: Vec<Plan> = (0..40u8)
        .map(|number| ([2 * number, 2 * (number / 2), 1], 0, 1_000 + u64::from(number) * 7_919 % 5_000))
        .collect();
    let (mut pool, _) = fill(&plans);
    let mut last = None;
    while let Some(worst) = pool.chunks.last().copied() {
        let numbers = pool.chunk_numbers(&worst);
        let family = pool.with_descendants(numbers.iter().copied());
        assert_eq!(family.into_iter().collect::<BTreeSet<_>>(), numbers.iter().copied().collect());
        assert!(last.is_none_or(|last| last <= worst.rate()), "the rest is worth more");
        last = Some(worst.rate());
        assert_eq!(pool.remove_all(numbers.clone()).len(), numbers.len());
    }
    assert!(pool.is_empty() && pool.memory_usage() == 0);
}
