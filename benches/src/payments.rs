//! Payments like those of wallets, for the chains of `chainstate` and `twins`. Each coin has its own key, every second payment has two inputs, and each has
//! two outputs. Half of the spent coins are new, and the others can have any age.
//!
//! The [`Planner`] knows coins only by their numbers, because ids and signatures differ between networks. The [`Signer`] makes our transactions of them.

use std::collections::BTreeMap;
use std::ops::Range;

use tally_node_core::testing;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use crate::chance::Numbers;
use crate::tools::Failure;

/// Coins at the start for each input of a block.
const COINS_PER_INPUT: usize = 10;

/// Coins with a lower value are not spent.
const LEAST_VALUE: u64 = 20_000;

/// The fee of a payment: several units for each byte, also on Bitcoin's network.
const FEE: u64 = 2_000;

/// The key to all coinbases.
pub const MINER: u64 = 1;

#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// Signed inputs of the chain.
    pub inputs: usize,
    pub per_block: usize,
    /// Payments that are not in the chain.
    pub payments: usize,
}

impl Size {
    /// How many coins must exist before the first payment.
    pub fn first_coins(self) -> usize {
        self.per_block * COINS_PER_INPUT + self.payments
    }
}

/// A coin: the number of the key to it, and its value in the smallest unit.
#[derive(Clone, Copy, Debug)]
pub struct Coin {
    pub key: u64,
    pub value: u64,
}

impl Coin {
    pub fn output(&self) -> Output {
        Output { value: Amount::from_notches(self.value), lock: testing::lock_of(&testing::key(self.key)) }
    }
}

/// A payment: the numbers of the coins that it spends, and of those that it makes.
#[derive(Clone, Debug)]
pub struct Payment {
    pub inputs: Vec<usize>,
    pub outputs: Range<usize>,
}

#[derive(Clone, Debug, Default)]
pub struct Planner {
    /// All coins by number.
    pub coins: Vec<Coin>,
    /// The payments of each block.
    pub chain: Vec<Vec<Payment>>,
    /// Payments in no block. They are valid before and after the chain, and do not depend on each other.
    pub payments: Vec<Payment>,
}

impl Planner {
    /// Makes coins with new keys, and returns their numbers.
    pub fn add_coins(&mut self, count: usize, value: u64) -> Range<usize> {
        let numbers = self.coins.len()..self.coins.len() + count;
        self.coins.extend(numbers.clone().map(|number| Coin { key: MINER + number as u64, value }));
        numbers
    }

    /// Spends coins, and makes `count` coins of equal value.
    pub fn pay(&mut self, inputs: Vec<usize>, count: usize) -> Payment {
        let value = inputs.iter().map(|coin| self.coins[*coin].value).sum::<u64>() - FEE;
        Payment { inputs, outputs: self.add_coins(count, value / count as u64) }
    }

    /// Plans all payments, beginning with these coins. The same arguments always give the same plan.
    pub fn plan(&mut self, size: Size, mut unspent: Vec<usize>) -> Result<(), Failure> {
        if size.per_block == 0 {
            return Err("a block needs at least one input".into());
        }
        for _ in 0..size.payments {
            let payment = self.pay(vec![unspent.pop().ok_or("too few coins")?], 2);
            self.payments.push(payment);
        }
        let mut numbers = Numbers::new(0x7a11_57ac);
        for done in (0..size.inputs).step_by(size.per_block) {
            let mut block: Vec<Payment> = Vec::new();
            let mut left = size.per_block.min(size.inputs - done);
            while left > 0 {
                let count = (1 + block.len() % 2).min(left);
                let is_worth_it = |coin: &usize| self.coins[*coin].value >= LEAST_VALUE;
                let spent: Option<_> =
                    (0..count).map(|_| numbers.take(&mut unspent, 2 * size.per_block, is_worth_it)).collect();
                block.push(
                    self.pay(spent.ok_or("the coins are used up: choose fewer inputs, or more in each block")?, 2),
                );
                left -= count;
            }
            // Only later blocks spend these coins.
            unspent.extend(block.iter().flat_map(|payment| payment.outputs.clone()));
            self.chain.push(block);
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub struct Signer {
    pub genesis: BlockHash,
    /// Where the unspent coins are, by number.
    pub places: BTreeMap<usize, OutPoint>,
}

impl Signer {
    /// The signed transaction of a payment, whose coins can be spent afterwards.
    pub fn sign(&mut self, coins: &[Coin], payment: &Payment) -> Result<Transaction, Failure> {
        let keys: Vec<_> = payment.inputs.iter().map(|coin| testing::key(coins[*coin].key)).collect();
        let mut inputs = Vec::new();
        for (coin, key) in payment.inputs.iter().zip(&keys) {
            let outpoint = self.places.remove(coin).ok_or("the plan spends a coin twice")?;
            inputs.push(Input::unsigned(outpoint, key.public_key()));
        }
        let outputs = coins[payment.outputs.clone()].iter().map(Coin::output).collect();
        let mut transaction = Transaction::new(inputs, outputs);
        let spent: Vec<Output> = payment.inputs.iter().map(|coin| coins[*coin].output()).collect();
        for key in &keys {
            transaction.sign(key, &self.genesis, &spent);
        }
        let txid = transaction.txid();
        self.places.extend(payment.outputs.clone().zip((0..).map(|index| OutPoint { txid, index })));
        Ok(transaction)
    }
}
