//! What counts for the advised fee rate. `testnet/sim/tests/rush_hour` judges the advice in whole markets.

use tally_node_core::mempool::forecast::USUAL_SIZE;
use tally_node_core::mempool::{KeptTransaction, Mempool, RelayPolicy};
use tally_node_core::testing::{allocations, branch_on, outputs_of, params, pay_on, split};
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::FeeRate;

use super::Bench;

/// The size of the payments here. A block holds ten.
const SIZE: u64 = 220;
const CAP: usize = 2_300;

struct Market {
    bench: Bench,
    coins: Vec<(OutPoint, Output)>,
}

impl Market {
    /// A node that has seen some empty blocks.
    fn new() -> Market {
        let mut bench = Bench::new(RelayPolicy::default());
        let funding = split(&params(), &allocations(&params())[0], 250, 10_000);
        bench.pool.set_block_cap(Some(CAP));

        let mut market = Market { bench, coins: outputs_of(&funding) };
        market.mine(vec![funding]);
        market.mine_empty(3);
        market
    }

    fn payments(&mut self, count: usize, rate: u64) -> Vec<Transaction> {
        self.coins.drain(..count).map(|coin| pay_on(&params(), &coin, rate * SIZE)).collect()
    }

    fn send(&mut self, count: usize, rate: u64) -> Vec<Transaction> {
        let payments = self.payments(count, rate);
        for payment in &payments {
            self.bench.send(payment).unwrap();
        }
        payments
    }

    fn mine(&mut self, transactions: Vec<Transaction>) {
        let block = transactions.into_iter().fold(self.bench.chain.next(), |block, payment| block.with(payment));
        self.bench.block(&block.build()).unwrap();
    }

    fn mine_empty(&mut self, blocks: u32) {
        for _ in 0..blocks {
            self.mine(Vec::new());
        }
    }

    fn restart(&mut self) {
        let Bench { chain, pool, now } = &mut self.bench;
        let old = std::mem::replace(pool, Mempool::new(RelayPolicy::default(), chain.chain.tip().hash));

        pool.set_block_cap(Some(CAP));
        pool.restore_estimates(&old.save_estimates(params().genesis_hash()));
        for entry in old.entries() {
            pool.accept_again(KeptTransaction::of(entry), &chain.chain, *now).unwrap();
        }
    }

    /// In notches per 1,000 bytes.
    fn advice(&self, blocks: u32) -> Option<u64> {
        self.bench.pool.forecast(blocks).rate_for(USUAL_SIZE).map(FeeRate::to_notches_per_kilobyte)
    }
}

#[test]
fn a_queue_without_inflow_will_drain() {
    let mut market = Market::new();
    market.send(15, 40);
    market.send(15, 10);
    assert_eq!([1, 2, 6].map(|blocks| market.advice(blocks)), [Some(40_100), Some(40_100), Some(10_100)]);

    market.mine_empty(12);
    assert_eq!([1, 2, 6].map(|blocks| market.advice(blocks)), [Some(40_100), Some(10_100), None]);
}

#[test]
fn full_blocks_count_while_the_queue_is_empty() {
    let mut market = Market::new();
    let mut advice_after_block_of = |count| {
        let payments = market.send(count, 30);
        market.mine(payments);
        market.advice(6)
    };

    let while_full = Vec::from_iter((0..14).map(|_| advice_after_block_of(10)));
    assert_eq!(while_full[2..], [Some(30_100); 12]);

    let with_room = Vec::from_iter((0..12).map(|_| advice_after_block_of(9)));
    assert_eq!(with_room[11], Some(1_000));
}

#[test]
fn a_huge_transaction_takes_only_one_block() {
    let mut market = Market::new();
    market.send(30, 10);
    let huge = market.bench.send(&split(&params(), &allocations(&params())[1], 1_000, 40_180_000)).unwrap();

    assert_eq!(FeeRate::of(huge.fee, huge.size), FeeRate::from_notches_per_byte(1_000));
    assert_eq!([1, 2, 6].map(|blocks| market.advice(blocks)), [Some(1_000_100), Some(10_100), Some(10_100)]);
}

#[test]
fn a_burst_that_is_over_sets_no_price() {
    let mut market = Market::new();
    let burst = market.send(6, 900);
    market.mine(burst);
    assert_eq!(market.bench.pool.forecast(6).rate_for(CAP + 1), Some(FeeRate::from_notches_per_byte(1)));

    market.send(1, 5);
    assert_eq!(market.bench.pool.forecast(6).rate_for(CAP + 1), Some(FeeRate::from_notches_per_kilobyte(5_100)));
}

#[test]
fn replacements_are_not_a_rush() {
    let mut market = Market::new();
    market.send(30, 10);
    for rate in 100..160 {
        market.bench.send(&pay_on(&params(), &market.coins[0], rate * SIZE)).unwrap();
    }

    assert_eq!(market.advice(6), Some(10_100));
}

#[test]
fn transactions_of_a_reorg_have_not_arrived() {
    let mut market = Market::new();
    let fork = market.bench.chain.chain.tip().height;
    let payments = market.payments(30, 40);
    market.mine(payments);

    let parent = market.bench.chain.block_at(fork.get());
    for block in branch_on(&params(), &parent.header, fork, 2, 55) {
        market.bench.block(&block).unwrap();
    }
    assert_eq!([1, 6].map(|blocks| market.advice(blocks)), [Some(40_100), None]);
}

#[test]
fn a_restarted_node_advises_the_next_block() {
    let mut market = Market::new();
    market.send(30, 40);
    market.restart();
    assert_eq!(market.advice(48), Some(40_100));

    market.mine_empty(3);
    assert_eq!(market.advice(6), None, "the saved transactions have not arrived");
}

#[test]
fn a_new_node_learns_from_a_rush() {
    let mut market = Market::new();
    market.restart();
    market.send(15, 40);
    market.send(20, 10);

    assert_eq!([1, 6].map(|blocks| market.advice(blocks)), [Some(40_100), Some(10_100)]);
}

#[test]
fn the_record_answers_until_a_block_follows_the_sync() {
    let mut market = Market::new();
    let payments = market.send(4, 500);
    market.mine(payments);
    let recorded = market.bench.pool.estimate(6).map(FeeRate::to_notches_per_kilobyte);
    assert!(recorded > Some(400_000));
    assert_eq!(market.advice(6), Some(1_000));

    market.restart();
    let tip = market.bench.chain.chain.tip().height;
    let missed = branch_on(&params(), &market.bench.chain.block_at(tip.get()).header, tip, 5, 55);
    for block in &missed {
        market.bench.chain.chain.accept_header(&block.header, market.bench.now).unwrap();
    }
    for block in &missed {
        market.bench.block(block).unwrap();
        assert_eq!(market.advice(6), recorded);
    }

    market.mine_empty(1);
    assert_eq!(market.advice(6), Some(1_000));
}
