//! The crowd of a rush hour against a real chain, mempool and template: which fee gets a payment in?

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

use std::sync::Arc;

use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{self, TestChain, allocations, lock_of, mine_template, now, outputs_of, rich_key};
use tally_primitives::block::Block;
use tally_primitives::flow::CROWD_MEMO;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_testnet_core::crowd::{self, Crowd, CrowdCoin};

/// The wallet's default: a confirmation within this many blocks.
const TARGET_BLOCKS: u32 = 6;

/// With the testnet's usual three seconds between blocks.
const BLOCKS_A_MINUTE: usize = 20;

const MINIMUM: FeeRate = FeeRate::from_notches_per_byte(1);

struct RushHour {
    chain: TestChain,
    mempool: Mempool,
    crowd: Crowd,
    /// Confirmed, and not spent in the mempool.
    crowd_coins: Vec<CrowdCoin>,
    alices_coins: Vec<(OutPoint, Output)>,
}

impl RushHour {
    fn begin(seed: u64) -> RushHour {
        let chain = TestChain::new();
        let params = chain.chain.params().clone();
        let mempool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
        let crowd = Crowd::new(seed, params.genesis_hash(), Height::new(1));

        let coins = allocations(&params);
        let budget = Output { value: Amount::from_tally(crowd::BUDGET_TALLY).unwrap(), lock: crowd.lock() };
        let funding = testing::spend(&params, &rich_key(), &coins[..1], vec![budget]);
        let split = crowd.split(CrowdCoin { outpoint: funding.outpoint(0), value: budget.value });
        let for_alice = testing::split(&params, &coins[1], 200, 100_000);

        let mut rush =
            RushHour { chain, mempool, crowd, crowd_coins: Vec::new(), alices_coins: outputs_of(&for_alice) };
        for transaction in [funding, split, for_alice] {
            rush.send(transaction);
        }
        rush.mine();
        rush.mempool.set_block_cap(Some(crowd::BLOCK_CAP as usize));
        rush
    }

    fn send(&mut self, transaction: Transaction) -> Txid {
        self.mempool.accept(Arc::new(transaction), &self.chain.chain, now()).unwrap().txid
    }

    fn crowd_waiting(&self) -> usize {
        self.mempool.entries().filter(|entry| entry.transaction.memo == CROWD_MEMO).count()
    }

    /// Mines a block, after which the crowd pays.
    fn mine(&mut self) -> Block {
        let template = BlockTemplate::build(&self.chain.chain, &self.mempool, now());
        let block = mine_template(&template, LockHash::ZERO, b"");
        self.chain.offer(&block).unwrap();
        self.mempool.follow(&self.chain.chain, now()).unwrap();

        let outputs = block.transactions.iter().flat_map(outputs_of);
        let own = outputs.filter(|(_, output)| output.lock == self.crowd.lock());
        self.crowd_coins.extend(own.map(|(outpoint, output)| CrowdCoin { outpoint, value: output.value }));
        self.crowd_coins.retain(|coin| self.chain.coin(&coin.outpoint).is_some());
        self.crowd_coins.retain(|coin| self.mempool.spender(&coin.outpoint).is_none());

        for payment in self.crowd.pay(template.height, self.crowd_coins.clone(), self.crowd_waiting()) {
            self.send(payment);
        }
        block
    }

    /// Alice makes a payment with change.
    fn pay(&mut self, rate: FeeRate) -> Txid {
        let coin = self.alices_coins.pop().unwrap();
        let price = Output { value: Amount::from_notches(1_000_000), lock: LockHash::ZERO };
        let with_fee = |fee: Amount| {
            let value = coin.1.value.checked_sub(price.value).and_then(|rest| rest.checked_sub(fee)).unwrap();
            let change = Output { value, lock: lock_of(&rich_key()) };
            testing::spend(self.chain.chain.params(), &rich_key(), &[coin], vec![price, change])
        };

        let payment = with_fee(rate.fee_for(with_fee(Amount::ZERO).encoded_size()));
        self.send(payment)
    }

    /// Alice pays at the default fee after every other block. Returns for each payment whether it was confirmed in time.
    fn pay_at_default_fee(&mut self, blocks: usize) -> Vec<bool> {
        let target = TARGET_BLOCKS as usize;
        let mut sent = Vec::new();
        let mut in_time = Vec::new();

        for block in 0..blocks + target {
            if block < blocks && block % 2 == 0 {
                let rate = self.mempool.advised_rate(TARGET_BLOCKS).unwrap_or(MINIMUM);
                sent.push((block + target - 1, self.pay(rate)));
            }
            self.mine();

            let due = sent.iter().filter(|(deadline, _)| *deadline == block);
            in_time.extend(due.map(|(_, txid)| !self.mempool.contains(txid)));
        }
        in_time
    }
}

fn assert_nine_of_ten(in_time: &[bool]) {
    let confirmed = in_time.iter().filter(|is_in_time| **is_in_time).count();
    println!("{confirmed} of {} were confirmed in time", in_time.len());
    assert!(10 * confirmed >= 9 * in_time.len());
}

#[test]
fn the_default_fee_is_enough_in_the_first_minute() {
    let in_time = (1..=10).flat_map(|seed| RushHour::begin(seed).pay_at_default_fee(BLOCKS_A_MINUTE));
    let in_time: Vec<bool> = in_time.collect();

    assert_eq!(in_time.len(), 100);
    assert_nine_of_ten(&in_time);
}

#[test]
fn the_default_fee_is_enough_in_every_wave() {
    for seed in 11..=12 {
        assert_nine_of_ten(&RushHour::begin(seed).pay_at_default_fee(crowd::DURATION_BLOCKS as usize));
    }
}

#[test]
fn the_minimum_fee_waits_for_the_whole_rush_hour() {
    let mut rush = RushHour::begin(13);
    assert_eq!(rush.crowd_waiting(), crowd::MIN_WAITING);
    let cheap = rush.pay(MINIMUM);

    for _ in 0..crowd::DURATION_BLOCKS {
        let block = rush.mine();

        assert_eq!(block.transactions.len(), 1 + 9);
        assert!((crowd::MIN_WAITING..=crowd::MAX_WAITING).contains(&rush.crowd_waiting()));
        let mut rates = rush.mempool.entries().filter(|entry| entry.txid != cheap).map(|entry| entry.rate());
        assert!(rates.all(|rate| (2_000..=100_000).contains(&rate.to_notches_per_kilobyte())));
    }
    assert!(rush.mempool.contains(&cheap));

    rush.mempool.set_block_cap(None);
    rush.mine();
    assert!(!rush.mempool.contains(&cheap));
}

#[test]
fn the_crowd_pays_only_for_new_blocks() {
    let mut rush = RushHour::begin(14);
    rush.mine();

    let height = rush.chain.chain.tip().height;
    assert_eq!(rush.crowd.pay(height, rush.crowd_coins.clone(), rush.crowd_waiting()), []);
}
