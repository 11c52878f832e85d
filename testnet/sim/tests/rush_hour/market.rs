//! A real chain, mempool and template with small blocks, and people who pay.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::f64::consts::TAU;
use std::sync::Arc;

use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{self, TestChain, allocations, lock_of, mine_template, now, outputs_of, rich_key};
use tally_present::flow::CROWD_MEMO;
use tally_primitives::block::Block;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_testnet_core::crowd::{self, Crowd, CrowdCoin};

pub const MINIMUM: FeeRate = FeeRate::from_notches_per_byte(1);

/// The wallet's default: a confirmation within this many blocks.
pub const DEFAULT_TARGET: u32 = 6;

/// One input, one recipient and change.
pub const USUAL_SIZE: usize = 260;

/// After these, the transactions that have made the coins no longer count as inflow.
const QUIET_BLOCKS: u32 = 12;

/// Times are in thousandths of the average interval between two blocks.
pub const AVERAGE_INTERVAL: u64 = 1_000;

/// A block holds nine payments. The test of the advice makes half a payment for each block itself.
const PAYMENTS_PER_BLOCK: f64 = 9.0;
const ADVISED_PER_BLOCK: f64 = 0.5;

/// The demand of independent payers, as a share of what blocks hold.
const AVERAGE_LOAD: f64 = 0.95;
const WAVE_LOAD: f64 = 0.45;
const WAVE_BLOCKS: f64 = 100.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Demand {
    /// Its payments are spread over the time between two blocks.
    Crowd,
    /// The crowd as on a testnet: it pays right after each block.
    PromptCrowd,
    /// The crowd, and in every tenth block six payments at 1,000 notches a byte.
    RichSender,
    /// Up to four payments for each block, and in every tenth block ten at 100 notches a byte.
    Bursts,
    /// Independent payers, whose demand moves between 50 and 140 % of what blocks hold, once in 100 blocks.
    Wave,
    /// Independent payers with a steady demand of 95 %. Blocks come at random, as with proof of work.
    RandomIntervals,
}

/// The time until the next block.
pub struct Interval {
    pub length: u64,
    /// In a random order. They are not sent yet.
    pub arrivals: Vec<Transaction>,
}

pub struct Market {
    pub chain: TestChain,
    pub mempool: Mempool,
    pub crowd: Crowd,
    pub random: Random,
    /// Confirmed, and not spent in the mempool.
    crowd_coins: Vec<CrowdCoin>,
    /// The same, of everybody else.
    coins: VecDeque<(OutPoint, Output)>,
}

impl Market {
    /// A market after some quiet blocks, with up to two payments each.
    pub fn new(seed: u64) -> Market {
        let chain = TestChain::new();
        let params = chain.chain.params().clone();
        let mempool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
        let crowd = Crowd::new(seed, params.genesis_hash(), Height::new(1 + QUIET_BLOCKS));

        let coins = allocations(&params);
        let budget = Output { value: Amount::from_tally(crowd::BUDGET_TALLY).unwrap(), lock: crowd.lock() };
        let funding = testing::spend(&params, &rich_key(), &coins[..1], vec![budget]);
        let split = crowd.split(CrowdCoin { outpoint: funding.outpoint(0), value: budget.value });
        let for_others = testing::split(&params, &coins[1], 600, 100_000);

        let random = Random::new(!seed);
        let mut market = Market { chain, mempool, crowd, random, crowd_coins: Vec::new(), coins: VecDeque::new() };
        market.send_all([funding, split, for_others]);
        market.mine();
        market.mempool.set_block_cap(Some(crowd::BLOCK_CAP as usize));

        for _ in 0..QUIET_BLOCKS {
            for _ in 0..market.random.between(0, 2) {
                market.pay(MINIMUM);
            }
            market.mine();
        }
        market
    }

    pub fn send_all(&mut self, transactions: impl IntoIterator<Item = Transaction>) {
        for transaction in transactions {
            self.mempool.accept(Arc::new(transaction), &self.chain.chain, now()).unwrap();
        }
    }

    pub fn pay(&mut self, rate: FeeRate) -> Txid {
        let payment = self.payment(rate);
        let txid = payment.txid();
        self.send_all([payment]);
        txid
    }

    fn payment(&mut self, rate: FeeRate) -> Transaction {
        let coin = self.coins.pop_front().unwrap();
        let price = Output { value: Amount::from_notches(1_000), lock: LockHash::ZERO };
        let value = coin.1.value.checked_sub(price.value).unwrap().checked_sub(rate.fee_for(USUAL_SIZE)).unwrap();
        let change = Output { value, lock: lock_of(&rich_key()) };

        let payment = testing::spend(self.chain.chain.params(), &rich_key(), &[coin], vec![price, change]);
        assert_eq!(payment.encoded_size(), USUAL_SIZE);
        payment
    }

    pub fn crowd_waiting(&self) -> usize {
        self.mempool.entries().filter(|entry| entry.transaction.memo == CROWD_MEMO).count()
    }

    pub fn next_interval(&mut self, demand: Demand) -> Interval {
        let height = self.chain.chain.tip().height;
        let block = height.get() - QUIET_BLOCKS - 1;
        let length = match demand {
            Demand::RandomIntervals => self.random.exponential(AVERAGE_INTERVAL),
            _ => AVERAGE_INTERVAL,
        };

        let per_byte = FeeRate::from_notches_per_byte;
        let rates = match (demand, block % 10) {
            (Demand::RichSender, 5) => vec![per_byte(1_000); 6],
            (Demand::Bursts, 0) => vec![per_byte(100); 10],
            (Demand::Bursts, _) => {
                (0..self.random.between(0, 4)).map(|_| per_byte(self.random.between(2, 50))).collect()
            }
            (Demand::Wave, _) => {
                let load = AVERAGE_LOAD - WAVE_LOAD * (TAU * f64::from(block) / WAVE_BLOCKS).cos();
                self.independent_rates(load, length)
            }
            (Demand::RandomIntervals, _) => self.independent_rates(AVERAGE_LOAD, length),
            _ => Vec::new(),
        };

        let mut arrivals = match demand {
            Demand::Bursts | Demand::Wave | Demand::RandomIntervals => Vec::new(),
            _ => self.crowd.pay(height, self.crowd_coins.clone(), self.crowd_waiting()),
        };
        for rate in rates {
            let payment = self.payment(rate);
            arrivals.insert(self.random.index(arrivals.len() + 1), payment);
        }
        Interval { length, arrivals }
    }

    /// The fee rates of the payers who come within this time, as a Poisson process.
    #[expect(clippy::cast_possible_truncation, reason = "the number is rounded and small")]
    fn independent_rates(&mut self, load: f64, length: u64) -> Vec<FeeRate> {
        let per_block = load * PAYMENTS_PER_BLOCK - ADVISED_PER_BLOCK;
        let mean_pause = (AVERAGE_INTERVAL as f64 / per_block).round() as u64;

        let mut rates = Vec::new();
        let mut time = self.random.exponential(mean_pause);
        while time < length {
            rates.push(self.log_normal_rate());
            time += self.random.exponential(mean_pause);
        }
        rates
    }

    /// Half of these rates are above 15 notches a byte, and one in ten is above 42.
    #[expect(clippy::cast_possible_truncation, reason = "the number is rounded and small")]
    fn log_normal_rate(&mut self) -> FeeRate {
        let normal = (0..12).map(|_| self.random.fraction()).sum::<f64>() - 6.0;
        let per_byte = (15.0 * (0.8 * normal).exp()).clamp(1.0, 400.0);

        // At whole tenths, the fee of a usual payment needs no rounding.
        FeeRate::from_notches_per_kilobyte(100 * (10.0 * per_byte).round() as u64)
    }

    pub fn mine(&mut self) -> Block {
        let template = BlockTemplate::build(&self.chain.chain, &self.mempool, now());
        let block = mine_template(&template, LockHash::ZERO, b"");
        self.chain.offer(&block).unwrap();
        self.mempool.follow(&self.chain.chain, now()).unwrap();

        let crowds_lock = self.crowd.lock();
        let others_lock = lock_of(&rich_key());
        for (outpoint, output) in block.transactions.iter().flat_map(outputs_of) {
            if output.lock == crowds_lock {
                self.crowd_coins.push(CrowdCoin { outpoint, value: output.value });
            } else if output.lock == others_lock {
                self.coins.push_back((outpoint, output));
            }
        }
        self.crowd_coins.retain(|coin| self.mempool.spender(&coin.outpoint).is_none());
        self.crowd_coins.retain(|coin| self.chain.coin(&coin.outpoint).is_some());
        block
    }

    pub fn advised_rate(&self, target: u32, size: usize) -> FeeRate {
        self.mempool.forecast(target).rate_for(size).unwrap_or(MINIMUM)
    }

    /// The lowest rate with which `size` bytes would get into a block that is mined at once, in the place of `own`.
    pub fn needed_rate(&self, size: usize, own: Option<Txid>) -> FeeRate {
        let mut others = Vec::from_iter(self.mempool.entries().filter(|entry| Some(entry.txid) != own));
        others.sort_by_key(|entry| Reverse(entry.rate()));

        let mut bytes = size;
        for entry in others {
            bytes += entry.size;
            if bytes > crowd::BLOCK_CAP as usize {
                return FeeRate::from_notches_per_kilobyte(entry.rate().to_notches_per_kilobyte() + 1);
            }
        }
        MINIMUM
    }
}
