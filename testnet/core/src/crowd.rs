//! The crowd of a rush hour: it makes more payments than small blocks can hold, so that fees decide who waits.
//!
//! The crowd pays for each new block, and never by the clock. So the queue looks the same at any speed of the miners,
//! and a paused network stands still. Each payment spends one confirmed coin, so no payment depends on another one.
//!
//! Nodes cap their own templates, also those for Stratum. Filling a real block would take about 4,000 payments, and a
//! smaller limit in the consensus rules would need a new chain.
//!
//! The miners' wallet pays for the crowd's coins, because saved networks have none for it in their genesis block. The
//! crowd's key lives only as long as the rush hour. So there is nothing to clean up, and its remaining coins are lost.

use std::cmp::Reverse;

use tally_present::flow::CROWD_MEMO;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::keys::SecretKey;
use tally_primitives::random::Random;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};

use crate::words::whole;

/// The bytes of transactions in a block of a rush hour. That is room for nine payments.
pub const BLOCK_CAP: u32 = 2_500;

/// How long a rush hour lasts. An endless one would store about 0.9 GB a day.
pub const DURATION_BLOCKS: u32 = 200;

/// The fee rates of the crowd, in notches a byte. The lowest is above the minimum, so a payment at the minimum waits.
pub const LOWEST_RATE: u64 = 2;
pub const HIGHEST_RATE: u64 = 100;

/// What the crowd needs for a whole rush hour, in TALLY.
pub const BUDGET_TALLY: u64 = 20;

/// The crowd keeps its number of unconfirmed payments between these. With fewer, a few quiet blocks would let the
/// minimum fee in.
pub const MIN_WAITING: usize = 30;
pub const MAX_WAITING: usize = 100;

/// The new payments for each block. On average, they are a little more than a block holds.
const MIN_PER_BLOCK: u64 = 5;
const MAX_PER_BLOCK: u64 = 15;

/// The fee rates come in waves of this length. At the bottom of a wave, nobody pays more than [`CALM_RATE`].
const WAVE_BLOCKS: u32 = 40;
const CALM_RATE: u64 = 20;

/// The number of the crowd's coins: one for each payment that may wait, and some to spare.
const COINS: u64 = 128;

/// A payment is 1 to 10 of these: 0.001 to 0.01 TALLY.
const PRICE_STEP: u64 = 100_000;

/// A coin of the crowd that no transaction spends yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CrowdCoin {
    pub outpoint: OutPoint,
    pub value: Amount,
}

pub struct Crowd {
    key: SecretKey,
    /// Receives all payments. Nobody asks for its coins, so the crowd's own list of coins stays short.
    shop: LockHash,
    genesis: BlockHash,
    random: Random,
    first_height: Height,
    /// The last block for which the crowd has paid; `None` before its first payments.
    paid_height: Option<Height>,
}

impl Crowd {
    /// A crowd that begins when the tip is at this height. The seed decides its key too, which guards only play money.
    pub fn new(seed: u64, genesis: BlockHash, height: Height) -> Crowd {
        let mut random = Random::new(seed);
        let key = random_key(&mut random);
        let shop = lock_of(&random_key(&mut random));

        Crowd { key, shop, genesis, random, first_height: height, paid_height: None }
    }

    /// The lock of the crowd's coins.
    pub fn lock(&self) -> LockHash {
        lock_of(&self.key)
    }

    /// The last block of the rush hour.
    pub fn last_height(&self) -> Height {
        self.first_height.saturating_add(DURATION_BLOCKS)
    }

    /// Splits the crowd's budget into its coins.
    pub fn split(&self, budget: CrowdCoin) -> Transaction {
        // The remainder is the fee. It is far above the crowd's rates.
        let fee = 1_000_000;
        let value = Amount::from_notches(budget.value.to_notches().saturating_sub(fee) / COINS);
        let outputs = (0..COINS).map(|_| Output { value, lock: self.lock() });

        self.sign(self.unsigned(budget, outputs.collect()), budget)
    }

    /// The payments for all blocks up to `height` that have none yet. `free_coins` are confirmed, and `waiting` counts
    /// the crowd's payments in the mempool.
    pub fn pay(&mut self, height: Height, mut free_coins: Vec<CrowdCoin>, waiting: usize) -> Vec<Transaction> {
        if self.paid_height.is_some_and(|paid| height <= paid) {
            return Vec::new();
        }
        let new_blocks = self.paid_height.map_or(0, |paid| height.get() - paid.get()).min(DURATION_BLOCKS);
        self.paid_height = Some(height);

        let arrivals: u64 = (0..new_blocks).map(|_| self.random.between(MIN_PER_BLOCK, MAX_PER_BLOCK)).sum();
        let wanted = waiting.saturating_add(usize::try_from(arrivals).unwrap_or(MAX_WAITING));
        let count = wanted.clamp(MIN_WAITING, MAX_WAITING).saturating_sub(waiting);

        // The largest coins go first, so that none runs out early.
        free_coins.sort_by_key(|coin| (Reverse(coin.value), coin.outpoint));
        free_coins.into_iter().take(count).filter_map(|coin| self.payment(coin, height)).collect()
    }

    /// `None` if the coin is too small.
    fn payment(&mut self, coin: CrowdCoin, height: Height) -> Option<Transaction> {
        let price = Amount::from_notches(PRICE_STEP * self.random.between(1, 10));
        let to_shop = Output { value: price, lock: self.shop };
        let change = Output { value: Amount::ZERO, lock: self.lock() };
        let mut payment = self.unsigned(coin, vec![to_shop, change]);

        // The size is known only with a signature, whatever it signs.
        let size = self.sign(payment.clone(), coin).encoded_size();
        let fee = self.draw_rate(height).fee_for(size);
        payment.outputs[1].value = coin.value.checked_sub(price)?.checked_sub(fee)?;

        Some(self.sign(payment, coin))
    }

    /// Many people pay little and a few pay much: each doubling of the rate has the same share of the payments.
    fn draw_rate(&mut self, height: Height) -> FeeRate {
        let half_wave = WAVE_BLOCKS / 2;
        let phase = height.get().saturating_sub(self.first_height.get()) % WAVE_BLOCKS;
        let level = f64::from(phase.abs_diff(half_wave)) / f64::from(half_wave);
        let highest = CALM_RATE as f64 + level * (HIGHEST_RATE - CALM_RATE) as f64;

        let lowest = LOWEST_RATE as f64;
        let rate = lowest * (highest / lowest).powf(self.random.fraction());
        FeeRate::from_notches_per_byte(whole(rate.round()) as u64)
    }

    fn unsigned(&self, coin: CrowdCoin, outputs: Vec<Output>) -> Transaction {
        let input = Input::unsigned(coin.outpoint, self.key.public_key());
        Transaction { memo: CROWD_MEMO.to_vec(), ..Transaction::new(vec![input], outputs) }
    }

    fn sign(&self, mut transaction: Transaction, coin: CrowdCoin) -> Transaction {
        transaction.sign(&self.key, &self.genesis, &[Output { value: coin.value, lock: self.lock() }]);
        transaction
    }
}

fn random_key(random: &mut Random) -> SecretKey {
    loop {
        let bytes = std::array::from_fn(|_| random.next_u64().to_le_bytes()[0]);
        if let Ok(key) = SecretKey::from_bytes(&bytes) {
            return key;
        }
    }
}

fn lock_of(key: &SecretKey) -> LockHash {
    SpendingPolicy::Key(key.public_key()).hash()
}
