//! Who pays whom, in which block: what both chains have in common.
//!
//! | part | blocks |
//! |---|---|
//! | `funding` | 100 empty blocks, until the first coinbases may be spent; then 10 that split one coinbase each |
//! | `chain` | continues there with payments like those of wallets ([`tally_benches::payments`]) |
//! | `payments` | not in a block: payments that are valid after `funding` and do not depend on each other |

use tally_benches::payments::{Coin, MINER, Payment, Planner, Size};
use tally_benches::tools::Failure;

/// Blocks until a coinbase may be spent, on both networks.
pub const MATURITY: u32 = 100;

/// The coinbases that are split.
const SPLITS: usize = 10;

/// What these coinbases claim: the whole subsidy of the first blocks, on both networks.
const SUBSIDY: u64 = 5_000_000_000;

/// What later coinbases claim. The subsidy halves every 150 blocks, and this is less for thousands of blocks.
/// After that, the fee of one payment covers it.
const LATER_CLAIM: u64 = 1_000;

/// What the coinbase at this height claims, and the number of its coin if the plan spends it.
pub fn coinbase(height: u32) -> (u64, Option<usize>) {
    let number = height as usize - 1;
    if number < SPLITS { (SUBSIDY, Some(number)) } else { (LATER_CLAIM, None) }
}

#[derive(Clone, Debug)]
pub struct Plan {
    /// All coins by number. The first ones are the coinbases that are split, beginning with block 1.
    pub coins: Vec<Coin>,
    pub funding: Vec<Vec<Payment>>,
    pub chain: Vec<Vec<Payment>>,
    pub payments: Vec<Payment>,
    /// How many of these payments a relayed block has.
    pub block_payments: usize,
}

impl Plan {
    pub fn new(size: Size, block_payments: usize) -> Result<Plan, Failure> {
        if size.per_block == 0 || block_payments > size.payments {
            return Err("a block needs at least one input, and at most as many payments as there are".into());
        }
        let mut planner = Planner { coins: vec![Coin { key: MINER, value: SUBSIDY }; SPLITS], ..Planner::default() };
        let mut funding = vec![Vec::new(); MATURITY as usize];
        funding
            .extend((0..SPLITS).map(|coinbase| vec![planner.pay(vec![coinbase], size.first_coins().div_ceil(SPLITS))]));
        planner.plan(size, (SPLITS..planner.coins.len()).collect())?;
        let Planner { coins, chain, payments } = planner;
        Ok(Plan { coins, funding, chain, payments, block_payments })
    }
}
