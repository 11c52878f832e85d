//! Which transactions get into a block, and at what price? The nodes' own mempool and templates answer.
//!
//! **Clearing price.** Bids for a block's space are uniform on [0, 1], and there are L blocks full of them. The block
//! takes the best, so the lowest bid in it is 1 − 1/L. Exactly, with N bids of one size and room for C, it is the C-th
//! largest of N, which is 1 − C/(N + 1) in the mean. A bid stands for a fee rate: 1 notch a byte, and 1,000 times the
//! bid.
//!
//! **Child pays for parent.** A bid that is too low gets in if a child pays enough to lift both above the clearing
//! price. It stays out if both together are below, even if the child alone is far above.
//!
//! **Replace-by-fee.** A replacement must pay the fees of all transactions that it removes (descendants included) and 1
//! notch for each of its own bytes. If it is larger than the transactions that it conflicts with, it must also beat the
//! best *rate* of those. The least fee is found by trying.
//!
//! **Packing.** A template takes packages in the order of their rates. What does not fit is less than one package, so
//! the fees are at least 1 − (largest package)/(block) of the best possible. With a few transactions of up to a tenth
//! of a block, in chains of two, the best is found by looking at all choices.

use std::sync::Arc;

use tally_node_core::mempool::{Mempool, MempoolError, RelayPolicy};
use tally_node_core::mining::{BlockTemplate, RESERVED_SIZE};
use tally_node_core::testing::{self, TestChain};
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use crate::lab::{About, Axis, Estimate, Figures, Lab, Row, Run, Series, Uncertain, mean_of, whole};

/// Bytes for transactions in a block.
const ROOM: usize = MAX_BLOCK_SIZE - RESERVED_SIZE;

/// Outputs of a bid, which give it 2,500 bytes.
const OUTPUTS: u64 = 58;
/// Fee rates in notches a byte: of the lowest bid, and how much higher that of the highest is.
const BASE_RATE: f64 = 1.0;
const RATE_RANGE: f64 = 1_000.0;

/// Places between the last bid that gets in and one that is compared with it.
const MARGIN: usize = 8;

/// The fewest and the most blocks full of bids that may wait.
pub const LOADS: (f64, f64) = (1.05, 8.0);

/// Chains of two transactions in the pool that is packed, and the outputs of a transaction there: 20 to 96 kB.
const CHAINS: usize = 10;
const PACKED_OUTPUTS: (u64, u64) = (500, 2_400);

pub struct Fees;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Traded {
    bids: usize,
    included: usize,
    /// The lowest bid of the block.
    clearing: f64,
    children: Children,
    /// Of a transaction and its child.
    replacement: Replacement,
    /// By a transaction twice as large as the one that it replaces.
    larger_replacement: Replacement,
    packing: Packing,
}

/// What became of two bids that are too low, after each got a child.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Children {
    /// Whether the parent whose child pays enough is in the block.
    brought_in: bool,
    /// Whether the parent whose child does not pay enough is left out.
    left_out: bool,
}

/// The least fee for which the mempool replaces a transaction, and what it should be.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Replacement {
    fee: u64,
    theory: u64,
}

/// The fees of a packed block as a share of the best possible, and the least that it should be.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Packing {
    share: f64,
    at_least: f64,
}

/// The mean of the lowest of the `included` highest of `bids` uniform numbers.
pub fn clearing_price(bids: usize, included: usize) -> f64 {
    1.0 - included as f64 / (bids + 1) as f64
}

/// What a replacement of `size` bytes must pay. The removed transactions pay `fees` together, and the one that it
/// conflicts with directly has this fee and size.
pub fn least_fee(fees: u64, direct: (u64, usize), size: usize) -> u64 {
    let (fee, direct_size) = direct;
    let for_relay = fees + size as u64;
    // A miner must not earn less in the same bytes.
    let above_rate = (fee * size as u64).div_ceil(direct_size as u64);
    for_relay.max(above_rate)
}

/// The most that can be earned in `room` bytes, by looking at all choices: nothing of a chain, its first transaction,
/// or both.
pub fn best_fees(chains: &[[(usize, u64); 2]], room: usize) -> u64 {
    let Some((chain, others)) = chains.split_first() else {
        return 0;
    };
    let with = chain.iter().filter(|(size, _)| *size <= room).map(|(size, fee)| fee + best_fees(others, room - size));
    with.chain([best_fees(others, room)]).max().unwrap_or(0)
}

impl Lab for Fees {
    type Point = f64;
    /// `None` if a node refused something valid.
    type Sample = Option<Traded>;

    const ABOUT: About = About {
        lab: "fees",
        parameter: "load",
        quantity: "the lowest bid that gets into the block, of bids from 0 to 1 (the nodes' mempool and templates)",
        rule: "clearing price within the 99.9 % interval (Student's t over independent pools), and in every pool: nothing valid refused, and replacements, children and packing as the theory says",
        title: "What it costs to get into the next block",
        x: Axis::linear("blocks full of bids"),
        y: Axis::linear("bid, or share"),
    };

    fn experiment(&self, load: &f64, run: Run) -> Option<Traded> {
        trade(*load, &mut run.random())
    }

    fn row(&self, load: &f64, samples: &[Option<Traded>]) -> Row {
        let pools: Vec<Traded> = samples.iter().flatten().copied().collect();
        let clearing = Estimate::over(&pools, |pool| pool.clearing);
        let theory = mean_of(&pools, |pool| clearing_price(pool.bids, pool.included));

        let nothing_valid_is_refused = samples.iter().all(Option::is_some);
        let every_pool_matches_theory = pools.iter().all(Traded::matches_theory);
        let pass = clearing.allows(theory) && nothing_valid_is_refused && every_pool_matches_theory;

        Row::new(*load, &clearing, theory, pass).with([
            ("1_minus_1_over_load", 1.0 - 1.0 / load),
            ("bids", mean_of(&pools, |pool| pool.bids as f64)),
            ("included", mean_of(&pools, |pool| pool.included as f64)),
            ("replacement_fee", mean_of(&pools, |pool| pool.replacement.fee as f64)),
            ("replacement_fee_theory", mean_of(&pools, |pool| pool.replacement.theory as f64)),
            ("larger_replacement_fee", mean_of(&pools, |pool| pool.larger_replacement.fee as f64)),
            ("larger_replacement_fee_theory", mean_of(&pools, |pool| pool.larger_replacement.theory as f64)),
            ("parents_brought_in", mean_of(&pools, |pool| f64::from(pool.children.brought_in))),
            ("parents_left_out", mean_of(&pools, |pool| f64::from(pool.children.left_out))),
            ("packed_mean", mean_of(&pools, |pool| pool.packing.share)),
            ("packed_worst", pools.iter().map(|pool| pool.packing.share).fold(1.0, f64::min)),
            ("packed_at_least", mean_of(&pools, |pool| pool.packing.at_least)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Option<Traded>]) -> Vec<Series> {
        vec![
            Series::measured(rows),
            Series::curve("1 − 1/L", Self::ABOUT.x, 1.0, LOADS.1, |load| 1.0 - 1.0 / load),
            Series::more(rows, "packed_mean", "fees packed, of the best possible", false),
        ]
    }

    fn figures(&self, _: &[Row], _: &[Option<Traded>]) -> Figures {
        vec![("room_bytes", ROOM as f64), ("packed_transactions", 2.0 * CHAINS as f64)]
    }
}

impl Traded {
    /// Everything that does not depend on chance.
    fn matches_theory(&self) -> bool {
        let Traded { replacement, larger_replacement, children, packing, .. } = self;

        let replacements_fit =
            replacement.fee == replacement.theory && larger_replacement.fee == larger_replacement.theory;
        let children_fit = children.brought_in && children.left_out;
        let packing_fits = (packing.at_least..=1.0).contains(&packing.share);

        replacements_fit && children_fit && packing_fits
    }
}

/// Fills a mempool with this many blocks full of bids, and tries everything in it. `None` if a node refused something
/// valid.
fn trade(load: f64, random: &mut Random) -> Option<Traded> {
    let mut market = Market::with_coins(count_for(load))?;
    let mut bids = Vec::new();
    for _ in 0..count_for(load) {
        let coin = market.coins.pop()?;
        bids.push(market.bid(coin, OUTPUTS, fee_for(random.fraction(), size_of(OUTPUTS)))?);
    }
    let template = market.template();
    let included = template.transactions.len();
    let lowest = template.transactions.iter().map(|transaction| transaction.fee.to_notches()).min()?;
    bids.sort_by_key(|bid| std::cmp::Reverse(bid.fee));
    let (children, family) = try_children(&mut market, &bids, included, random)?;
    let best = bids.first()?;
    Some(Traded {
        bids: bids.len(),
        included,
        clearing: (lowest as f64 / size_of(OUTPUTS) as f64 - BASE_RATE) / RATE_RANGE,
        children,
        replacement: try_replacement(&market, &family, OUTPUTS)?,
        larger_replacement: try_replacement(&market, &[*best], 2 * OUTPUTS)?,
        packing: pack(random)?,
    })
}

/// Gives two bids that are too low a child each: one that pays enough for both, and one that does not quite. Returns
/// the result, and the first bid with its child.
fn try_children(
    market: &mut Market,
    bids: &[Bid],
    included: usize,
    random: &mut Random,
) -> Option<(Children, [Bid; 2])> {
    let too_low = bids.get(included + MARGIN + 1..).filter(|bids| bids.len() > 1)?;
    let first = random.index(too_low.len());
    let second = (first + 1 + random.index(too_low.len() - 1)) % too_low.len();
    let (saved, lost) = (too_low[first], too_low[second]);
    // Both transactions of a package have one size, so its rate is that of half the sum.
    let enough = 2 * bids.get(included - MARGIN)?.fee + 2 - saved.fee;
    let too_little = 2 * bids.get(included + MARGIN)?.fee - 2 - lost.fee;
    let child = market.bid(saved.change, OUTPUTS, enough)?;
    let poor_child = market.bid(lost.change, OUTPUTS, too_little)?;

    let template = market.template();
    let children = Children {
        brought_in: saved.is_in(&template) && child.is_in(&template),
        left_out: !lost.is_in(&template) && !poor_child.is_in(&template),
    };
    Some((children, [saved, child]))
}

/// The least fee with which a transaction of this many outputs replaces the first of a family and so all of it.
fn try_replacement(market: &Market, family: &[Bid], outputs: u64) -> Option<Replacement> {
    let first = family.first()?;
    let most = first.spent.1.value.to_notches() / 2;
    let (fee, size) = market.least_replacement(&first.spent, outputs, most)?;
    let fees: u64 = family.iter().map(|bid| bid.fee).sum();
    Some(Replacement { fee, theory: least_fee(fees, (first.fee, first.size), size) })
}

/// Packs a pool of large transactions in chains of two.
fn pack(random: &mut Random) -> Option<Packing> {
    // With the usual limit two such transactions could not depend on each other, and with smaller ones packing would be
    // easy.
    let mut market = Market::new(RelayPolicy { max_cluster_size: MAX_BLOCK_SIZE, ..RelayPolicy::default() });
    let mut chains = Vec::new();
    for _ in 0..CHAINS {
        let coin = market.coins.pop()?;
        let parent = large_bid(&mut market, coin, random)?;
        let child = large_bid(&mut market, parent.change, random)?;
        chains.push([(parent.size, parent.fee), (parent.size + child.size, parent.fee + child.fee)]);
    }
    let best = best_fees(&chains, ROOM);
    let largest = chains.iter().map(|[_, (size, _)]| *size).max()?;
    let fees = market.template().fees().to_notches();
    Some(Packing { share: fees as f64 / best as f64, at_least: 1.0 - largest as f64 / ROOM as f64 })
}

fn large_bid(market: &mut Market, coin: Coin, random: &mut Random) -> Option<Bid> {
    let (low, high) = PACKED_OUTPUTS;
    let outputs = random.between(low, high);
    let size = size_of(outputs);
    market.bid(coin, outputs, fee_for(random.fraction(), size))
}

/// Bids that fill this many blocks.
fn count_for(load: f64) -> usize {
    whole((load * (ROOM / size_of(OUTPUTS)) as f64).ceil())
}

/// The encoded size of a transaction with one input and this many outputs: all numbers have a fixed width.
fn size_of(outputs: u64) -> usize {
    const WITHOUT_OUTPUTS: usize = 180;
    const OUTPUT: usize = 40;
    WITHOUT_OUTPUTS + OUTPUT * usize::try_from(outputs).unwrap_or(usize::MAX / OUTPUT)
}

fn fee_for(bid: f64, size: usize) -> u64 {
    whole(((BASE_RATE + RATE_RANGE * bid) * size as f64).round()) as u64
}

/// The value of every output except the first, which has the rest.
const SMALL_VALUE: u64 = 1_000;

type Coin = (OutPoint, Output);

struct Market {
    test: TestChain,
    mempool: Mempool,
    params: Arc<Params>,
    /// Confirmed coins that are not spent.
    coins: Vec<Coin>,
}

/// A transaction of the mempool.
#[derive(Clone, Copy, Debug)]
struct Bid {
    txid: Txid,
    fee: u64,
    size: usize,
    spent: Coin,
    /// Its first output, for a child.
    change: Coin,
}

impl Bid {
    fn is_in(&self, template: &BlockTemplate) -> bool {
        template.transactions.iter().any(|transaction| transaction.txid == self.txid)
    }
}

impl Market {
    /// With the coins of genesis, of 100 TALLY each.
    fn new(policy: RelayPolicy) -> Market {
        let test = TestChain::new();
        let params = test.chain.params().clone();
        let coins = testing::allocations(&params);
        let mempool = Mempool::new(policy, test.chain.tip().hash);
        Market { test, mempool, params, coins }
    }

    /// With at least this many coins of equal value: those of genesis, split in block 1. `None` if the chain refuses
    /// that block.
    fn with_coins(count: usize) -> Option<Market> {
        let mut market = Market::new(RelayPolicy::default());
        let parts = count.div_ceil(market.coins.len()) as u64;
        let splits: Vec<Transaction> =
            market.coins.iter().map(|coin| testing::split(&market.params, coin, parts, 0)).collect();
        market.coins = splits.iter().flat_map(testing::outputs_of).collect();
        let block = splits.into_iter().fold(market.test.next(), testing::BlockBuilder::with).build();
        market.test.offer(&block).ok()?;
        market.mempool.follow(&market.test.chain, testing::now()).ok()?;
        Some(market)
    }

    fn transaction(&self, coin: &Coin, outputs: u64, fee: u64) -> Transaction {
        let lock = coin.1.lock;
        let small = Output { value: Amount::from_notches(SMALL_VALUE), lock };
        let rest = coin.1.value.to_notches().saturating_sub(fee + SMALL_VALUE * (outputs - 1));
        let first = Output { value: Amount::from_notches(rest), lock };
        let outputs = std::iter::once(first).chain((1..outputs).map(|_| small)).collect();
        testing::spend(&self.params, &testing::rich_key(), &[*coin], outputs)
    }

    fn bid(&mut self, coin: Coin, outputs: u64, fee: u64) -> Option<Bid> {
        let transaction = self.transaction(&coin, outputs, fee);
        let change = *testing::outputs_of(&transaction).first()?;
        let accepted = self.mempool.accept(Arc::new(transaction), &self.test.chain, testing::now()).ok()?;
        let fee = accepted.fee.to_notches();
        Some(Bid { txid: accepted.txid, fee, size: accepted.size, spent: coin, change })
    }

    /// The least fee with which a transaction of this many outputs replaces the one that spends the coin, found by
    /// halving, and its size. `None` if anything but the fee is wrong with it.
    fn least_replacement(&self, coin: &Coin, outputs: u64, most: u64) -> Option<(u64, usize)> {
        let (mut low, mut high, mut size) = (0, most, 0);
        while low < high {
            let fee = low.midpoint(high);
            match self.check(coin, outputs, fee) {
                Ok(found) => (high, size) = (fee, found),
                Err(
                    MempoolError::ReplacementTooCheap { .. }
                    | MempoolError::ReplacementNotBetter { .. }
                    | MempoolError::FeeTooLow { .. },
                ) => low = fee + 1,
                Err(_) => return None,
            }
        }
        Some((low, size))
    }

    fn check(&self, coin: &Coin, outputs: u64, fee: u64) -> Result<usize, MempoolError> {
        let transaction = Arc::new(self.transaction(coin, outputs, fee));
        self.mempool.check(transaction, &self.test.chain, testing::now()).map(|accepted| accepted.size)
    }

    fn template(&self) -> BlockTemplate {
        BlockTemplate::build(&self.test.chain, &self.mempool, testing::now())
    }
}
