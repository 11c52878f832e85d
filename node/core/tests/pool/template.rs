//! Block templates: always valid, never too large, and full of the transactions that pay most.

use std::sync::Arc;

use tally_consensus::subsidy::subsidy;
use tally_node_core::mempool::RelayPolicy;
use tally_node_core::mempool::queue::QueuedBlock;
use tally_node_core::mining::TemplateCache;
use tally_node_core::testing::{allocations, lock_of, mine_template, now, outputs_of, pay_on, rich_key, split};
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::units::{Amount, Height, Timestamp};

use super::Bench;

fn bench() -> Bench {
    Bench::new(RelayPolicy::default())
}

#[test]
fn an_empty_pool_still_makes_a_block() {
    let mut bench = bench();
    let template = bench.template();
    assert_eq!(template.height, Height::new(1));
    assert_eq!(template.prev_block, bench.chain.chain.genesis_hash());
    assert_eq!(template.coinbase_value, subsidy(bench.chain.chain.params(), Height::new(1)));
    assert_eq!(template.current_time, now().as_seconds());
    assert_eq!(template.fees(), Amount::ZERO);
    let block = mine_template(&template, lock_of(&rich_key()), b"hello");
    bench.block(&block).unwrap();
    assert_eq!(bench.chain.chain.tip().hash, block.hash());
}

#[test]
fn miners_share_a_template_until_something_changes() {
    let (mut bench, mut cache) = (bench(), TemplateCache::default());
    let mut get = |bench: &Bench| cache.get(&bench.chain.chain, &bench.pool, bench.now, || bench.template());
    assert!(Arc::ptr_eq(&get(&bench), &get(&bench)));
    let params = bench.chain.chain.params().clone();
    for fee in [1_000, 9_000] {
        bench.send(&pay_on(&params, &allocations(&params)[0], fee)).unwrap();
        assert_eq!(get(&bench).fees(), Amount::from_notches(fee), "the second replaces the first");
    }
    bench.now = bench.now.saturating_add_millis(1_000);
    assert_eq!(get(&bench).current_time, bench.now.as_seconds());
    bench.chain.mine(1, 0);
    assert_eq!((get(&bench).height, get(&bench).fees()), (Height::new(2), Amount::ZERO), "the mempool is behind");
    bench.follow().unwrap();
    assert_eq!(get(&bench).fees(), Amount::from_notches(9_000));
}

#[test]
fn time_is_never_before_the_minimum() {
    let mut bench = bench();
    bench.chain.mine(12, 0);
    bench.now = Timestamp::from_seconds(5);
    let template = bench.template();
    assert_eq!(template.min_time, bench.chain.chain.tip().median_time_past + 1);
    assert_eq!(template.current_time, template.min_time);
    let block = mine_template(&template, lock_of(&rich_key()), b"");
    bench.chain.offer(&block).unwrap();
}

#[test]
fn fees_are_claimed() {
    let mut bench = bench();
    let params = bench.chain.chain.params().clone();
    for coin in &allocations(&params)[..3] {
        bench.send(&pay_on(&params, coin, 1000)).unwrap();
    }
    let template = bench.template();
    assert_eq!(template.fees(), Amount::from_notches(3000));
    assert_eq!(template.coinbase_value, subsidy(&params, Height::new(1)).checked_add(template.fees()).unwrap());
    bench.audit();
}

/// Twelve transactions of some 96 kB: ten fit.
#[test]
fn a_full_block_takes_what_pays_most() {
    let mut bench = bench();
    let params = bench.chain.chain.params().clone();
    let coins = allocations(&params);
    for (number, coin) in (0u64..12).zip(&coins) {
        bench.send(&split(&params, coin, 2_400, 200_000 + number * 10_000)).unwrap();
    }
    let small = pay_on(&params, &coins[13], 300);
    bench.send(&small).unwrap();
    let template = bench.template();
    let fees: Vec<u64> = template.transactions.iter().map(|transaction| transaction.fee.to_notches()).collect();
    // A split pays up to 2,399 notches more, which cannot be divided among its parts.
    let steps: Vec<u64> = fees.iter().map(|fee| fee / 10_000).collect();
    let best: Vec<u64> = (22..32).rev().collect();
    assert_eq!(steps[..10], best);
    assert_eq!(fees[10..], [300], "the rest of the room is filled with anything that fits");
    bench.audit();
    let block = mine_template(&template, lock_of(&rich_key()), b"");
    assert!(block.encoded_size() <= MAX_BLOCK_SIZE && block.encoded_size() > 960_000);
    bench.block(&block).unwrap();
    assert_eq!(bench.pool.len(), 2);
}

#[test]
fn a_child_pays_for_its_parent() {
    let mut bench = bench();
    let params = bench.chain.chain.params().clone();
    let coins = allocations(&params);
    for coin in &coins[..10] {
        bench.send(&split(&params, coin, 2_400, 400_000)).unwrap();
    }
    let parent = split(&params, &coins[10], 2_000, 83_500);
    let child = pay_on(&params, &outputs_of(&parent)[0], 30_000);
    bench.send(&parent).unwrap();
    assert!(bench.template().transactions.iter().all(|transaction| transaction.txid != parent.txid()));
    let rich_child = pay_on(&params, &outputs_of(&parent)[1], 39_000);
    bench.send(&child).unwrap();
    assert!(bench.template().transactions.iter().all(|transaction| transaction.txid != parent.txid()));
    bench.send(&rich_child).unwrap();
    bench.audit();
    // The parent's outputs are worth some 5,000,000 notches each: a payment of several of them pays for all.
    let outputs = outputs_of(&parent);
    let policy_key = rich_key();
    let rest = Amount::from_notches(1_000_000);
    let payer = tally_node_core::testing::spend(
        &params,
        &policy_key,
        &outputs[2..100],
        vec![tally_primitives::transaction::Output { value: rest, lock: lock_of(&policy_key) }],
    );
    bench.send(&payer).unwrap();
    let template = bench.template();
    let place = |txid| template.transactions.iter().position(|transaction| transaction.txid == txid);
    let (parent_at, payer_at) = (place(parent.txid()), place(payer.txid()));
    assert_eq!(parent_at, Some(0), "the package of parent and payer is the best");
    assert_eq!(payer_at, Some(1));
    assert!(place(child.txid()).is_some() && place(rich_child.txid()).is_some(), "their parent is paid for now");
    bench.audit();
}

/// Sends one payment for each fee, each from a coin of its own. All have the same size.
fn send_payments(bench: &mut Bench, fees: &[u64]) -> usize {
    let params = bench.chain.chain.params().clone();
    let mut size = 0;
    for (coin, fee) in allocations(&params).iter().zip(fees) {
        size = bench.send(&pay_on(&params, coin, *fee)).unwrap().size;
    }
    size
}

#[test]
fn a_cap_leaves_the_cheapest_payments_waiting() {
    let mut bench = bench();
    let mut cache = TemplateCache::default();
    let mut fees = |bench: &Bench| cache.get(&bench.chain.chain, &bench.pool, bench.now, || bench.template()).fees();
    let size = send_payments(&mut bench, &[1_000, 5_000, 2_000, 4_000, 3_000]);
    assert_eq!(fees(&bench), Amount::from_notches(15_000));

    bench.pool.set_block_cap(Some(2 * size + 10));
    assert_eq!(fees(&bench), Amount::from_notches(9_000));

    let fees_of =
        |block: QueuedBlock<'_>| Vec::from_iter(block.transactions.iter().map(|it| it.entry.fee.to_notches()));
    let queue: Vec<Vec<u64>> = bench.pool.queue().map(fees_of).collect();
    assert_eq!(queue, [vec![5_000, 4_000], vec![3_000, 2_000], vec![1_000]]);

    bench.pool.set_block_cap(None);
    assert_eq!(fees(&bench), Amount::from_notches(15_000));
    assert_eq!(bench.pool.queue().count(), 1);
}

#[test]
fn the_best_package_is_mined_however_large() {
    let mut bench = bench();
    let params = bench.chain.chain.params().clone();
    send_payments(&mut bench, &[2_000]);
    let parent = split(&params, &allocations(&params)[1], 50, 3_000);
    let child = pay_on(&params, &outputs_of(&parent)[0], 90_000);
    bench.send(&parent).unwrap();
    bench.send(&child).unwrap();

    bench.pool.set_block_cap(Some(300));

    let mined = Vec::from_iter(bench.template().transactions.iter().map(|entry| entry.txid));
    assert_eq!(mined, [parent.txid(), child.txid()]);
    assert_eq!(Vec::from_iter(bench.pool.queue().map(|block| block.transactions.len())), [2, 1]);
}

#[test]
fn a_large_payment_waits_until_it_pays_most() {
    let mut bench = bench();
    let params = bench.chain.chain.params().clone();
    let size = send_payments(&mut bench, &[9_000, 1_000, 1_100, 1_200]);
    let large = split(&params, &allocations(&params)[4], 50, 40_000);
    let child = pay_on(&params, &outputs_of(&large)[0], 2_000);
    bench.send(&large).unwrap();
    bench.send(&child).unwrap();

    bench.pool.set_block_cap(Some(3 * size));

    let fees_of =
        |block: QueuedBlock<'_>| Vec::from_iter(block.transactions.iter().map(|it| it.entry.fee.to_notches()));
    let queue: Vec<Vec<u64>> = bench.pool.queue().map(fees_of).collect();
    assert_eq!(queue, [vec![9_000, 1_200, 1_100], vec![40_000], vec![2_000, 1_000]]);
    assert_eq!(bench.template().fees(), Amount::from_notches(9_000 + 1_200 + 1_100));
}
