//! The people of a world, with keys and a home node each. They have no memory: what they can spend is what their node
//! sees, so a reorganisation takes money from them and gives it back as it does to anybody.

use std::sync::Arc;

use serde_json::json;
use tally_node_core::mempool::Accepted;
use tally_node_core::testing;
use tally_primitives::hash::LockHash;
use tally_primitives::keys::SecretKey;
use tally_primitives::random::Random;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_testnet_core::coins::{Coin, Maturity};
use tally_testnet_core::languages::decimal;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::{home, node_name};

use crate::play::actions::Done;
use crate::play::hosts::running_node;
use crate::play::settings::{NAMES, Settings};
use crate::world::World;
use crate::world::news::{Alarm, What};

/// The owner of all nodes' rewards.
pub(super) const MINER: &str = "miner";

/// The keys of the people have the numbers from here on.
const FIRST_KEY: u64 = 10_000;

/// Coins that a payment spends at most.
const MAX_INPUTS: usize = 20;

/// Encoded bytes of a payment with change, and of each coin that it spends.
pub const PAYMENT_BYTES: usize = 108;
pub const INPUT_BYTES: usize = 152;

/// What somebody pays who is in no hurry, and how much more others pay.
const FEE_RATE: FeeRate = FeeRate::from_notches_per_byte(2);
const MAX_HURRY: u64 = 10;

/// Random payments have up to this many hundredths of a TALLY.
const MAX_RANDOM_CENTS: u64 = 1_000;
const NOTCHES_PER_CENT: u64 = 1_000_000;

const MICROS_PER_MINUTE: u64 = 60_000_000;

#[derive(Debug)]
pub struct Person {
    pub name: &'static str,
    /// The node that the person asks first.
    pub home: usize,
    /// Where the person is paid.
    pub lock: LockHash,
    pub key: SecretKey,
}

impl Person {
    /// The confirmed balance, as the home node sees it. `None` if that node is down.
    pub(super) fn balance(&self, world: &World) -> Option<Amount> {
        world.node(self.home)?;
        let coins = world.hosts()[self.home].disk().coins_of(&self.lock);
        Amount::checked_sum(coins.iter().map(|(_, coin)| coin.output.value))
    }

    /// The unspent coins, as the home node sees them with its mempool. `None` if that node is down.
    pub(super) fn coins(&self, world: &World) -> Option<Vec<Coin>> {
        let node = world.node(self.home)?;
        let next_height = node.chain().tip().height.next();
        let mut coins = Vec::new();

        for (outpoint, coin) in world.hosts()[self.home].disk().coins_of(&self.lock) {
            let is_reward = coin.coinbase && coin.height > Height::GENESIS;
            let is_young = is_reward && next_height < coin.height.saturating_add(world.params().coinbase_maturity);
            let maturity = if is_young { Maturity::Immature } else { Maturity::Spendable };
            coins.push((outpoint, Coin { value: coin.output.value, maturity, is_reward }));
        }

        for entry in node.mempool().entries() {
            let outputs = testing::outputs_of(&entry.transaction);
            for (outpoint, output) in outputs.into_iter().filter(|(_, output)| output.lock == self.lock) {
                let maturity = if self.is_payer_of(&entry.transaction) { Maturity::Change } else { Maturity::Incoming };
                coins.push((outpoint, Coin { value: output.value, maturity, is_reward: false }));
            }
        }

        coins.retain(|(outpoint, _)| node.mempool().spender(outpoint).is_none());
        Some(coins.into_iter().map(|(_, coin)| coin).collect())
    }

    fn is_payer_of(&self, transaction: &Transaction) -> bool {
        transaction.inputs.iter().any(|input| input.witness.policy.hash() == self.lock)
    }

    /// The coins that a node would let this person spend: confirmed ones, then those of unconfirmed transactions.
    fn spendable_coins(&self, world: &World, host: usize) -> Result<Vec<(OutPoint, Output)>, Refusal> {
        let node = running_node(world, host)?;
        let next_height = node.chain().tip().height.next();
        let maturity = world.params().coinbase_maturity;

        let mut confirmed = world.hosts()[host].disk().coins_of(&self.lock);
        confirmed.retain(|(_, coin)| !coin.coinbase || next_height.get() - coin.height.get() >= maturity);
        confirmed.sort_by_key(|(outpoint, coin)| (coin.height, *outpoint));
        let confirmed = confirmed.into_iter().map(|(outpoint, coin)| (outpoint, coin.output));

        let outputs = node.mempool().entries().flat_map(|entry| testing::outputs_of(&entry.transaction));
        let unconfirmed = outputs.filter(|(_, output)| output.lock == self.lock);

        Ok(confirmed.chain(unconfirmed).filter(|(outpoint, _)| node.mempool().spender(outpoint).is_none()).collect())
    }
}

/// The people of a network, and last the miner.
pub fn people(count: usize, nodes: usize) -> Vec<Person> {
    let names = NAMES.into_iter().take(count).chain([MINER]);
    let person = |(number, name)| {
        let key = testing::key(FIRST_KEY + number as u64);
        Person { name, home: home(number, nodes), lock: testing::lock_of(&key), key }
    };
    names.enumerate().map(person).collect()
}

/// A payment before it is signed.
pub(super) struct Order {
    pub from: usize,
    pub to: usize,
    pub amount: Amount,
    fee_rate: FeeRate,
}

impl Order {
    /// An order at the fee rate of somebody who is in no hurry.
    pub fn new(from: usize, to: usize, amount: Amount) -> Order {
        Order { from, to, amount, fee_rate: FEE_RATE }
    }

    /// The amount plus the fee of a transaction with this many inputs.
    fn total(&self, inputs: usize) -> Option<Amount> {
        self.amount.checked_add(self.fee_rate.fee_for(PAYMENT_BYTES + inputs * INPUT_BYTES))
    }
}

/// All people of a world. They pay each other at random, and when the user asks for it.
pub(super) struct People {
    /// The last one is the miner.
    all: Vec<Person>,
    /// Mean microseconds between two random payments. `None` if there are none.
    interval_micros: Option<u64>,
    /// How many payments the people have submitted.
    payments: u64,
    random: Random,
}

impl People {
    pub fn new(settings: &Settings, random: Random) -> People {
        People {
            all: people(settings.people, settings.nodes),
            interval_micros: MICROS_PER_MINUTE.checked_div(settings.payments_a_minute.into()),
            payments: 0,
            random,
        }
    }

    pub fn all(&self) -> &[Person] {
        &self.all
    }

    pub fn miner(&self) -> &Person {
        self.all.last().expect("every world has a miner")
    }

    pub fn payments(&self) -> u64 {
        self.payments
    }

    pub fn index_of(&self, name: &str) -> Result<usize, Refusal> {
        self.all.iter().position(|person| person.name == name).ok_or_else(|| {
            let known: Vec<&str> = self.all.iter().map(|person| person.name).collect();
            Refusal::new("refusal.person-name", json!({ "name": format!("{name:?}"), "known": known.join(", ") }))
        })
    }

    fn person(&self, index: usize) -> Result<&Person, Refusal> {
        self.all
            .get(index)
            .ok_or_else(|| Refusal::new("refusal.person", json!({ "number": index + 1, "people": self.all.len() })))
    }

    /// Makes a payment for the user. Without a node it goes to the payer's home node.
    pub fn pay(&mut self, world: &mut World, order: &Order, node: Option<usize>) -> Result<Done, Refusal> {
        self.person(order.to)?;
        let node = match node {
            Some(node) => node,
            None => self.person(order.from)?.home,
        };

        self.submit(world, order, node, false)
    }

    /// A signed payment that no node gets.
    pub fn signed_payment(&self, world: &World, order: &Order) -> Result<Transaction, Refusal> {
        self.person(order.to)?;
        let coins = self.select_coins(world, order, self.person(order.from)?.home)?;
        Ok(self.sign(world, order, &coins))
    }

    pub fn schedule_payment(&mut self, world: &mut World) {
        if let Some(mean) = self.interval_micros {
            world.set_alarm(self.random.exponential(mean), Alarm::Pay);
        }
    }

    /// Somebody pays somebody else. Nothing happens if that is not possible now.
    pub fn pay_at_random(&mut self, world: &mut World) {
        let from = self.random.index(self.all.len());
        // The miner is paid by all already.
        let to = self.random.index(self.all.len() - 1);
        let amount = Amount::from_notches(self.random.between(1, MAX_RANDOM_CENTS) * NOTCHES_PER_CENT);
        let hurry = self.random.between(1, MAX_HURRY);

        if from != to {
            let fee_rate = FeeRate::from_notches_per_kilobyte(FEE_RATE.to_notches_per_kilobyte() * hurry);
            let _ = self.submit(world, &Order { from, to, amount, fee_rate }, self.all[from].home, true);
        }

        self.schedule_payment(world);
    }

    /// Signs a payment with the coins that a node sees, and submits it to that node.
    fn submit(&mut self, world: &mut World, order: &Order, node: usize, by_chance: bool) -> Result<Done, Refusal> {
        let coins = self.select_coins(world, order, node)?;
        let payment = Arc::new(self.sign(world, order, &coins));
        world.verify_for_all(node, &payment);

        // A refused payment leaves its traces in a node, so ask first.
        let receiver = running_node(world, node)?;
        let verdict = receiver.mempool().check(payment.clone(), receiver.chain(), world.host_time(node));
        let Accepted { txid, fee, .. } = verdict.map_err(|error| {
            Refusal::new("refusal.payment", json!({ "name": node_name(node), "reason": error.to_string() }))
        })?;

        world.hand_in(node, payment);
        self.payments += 1;
        world.tell(What::Paid { txid, from: order.from, to: order.to, amount: order.amount, node, by_chance });
        Ok(Done::Paid { txid, fee })
    }

    /// Coins of the payer that are enough for a payment and its fee, the oldest first.
    pub fn select_coins(&self, world: &World, order: &Order, node: usize) -> Result<Vec<(OutPoint, Output)>, Refusal> {
        if order.amount < DUST_LIMIT {
            return Err(Refusal::new("refusal.little", json!({ "least": decimal(&DUST_LIMIT.to_string()) })));
        }
        let payer = self.person(order.from)?;

        let mut available = Amount::ZERO;
        let mut selected = Vec::new();
        for (outpoint, output) in payer.spendable_coins(world, node)? {
            available = available.checked_add(output.value).unwrap_or(available);
            selected.push((outpoint, output));

            let is_enough = order.total(selected.len()).is_some_and(|total| available >= total);
            if is_enough && selected.len() <= MAX_INPUTS {
                return Ok(selected);
            }
        }

        let values = json!({
            "person": payer.name,
            "available": decimal(&available.to_string()),
            "needed": decimal(&order.amount.to_string()),
        });
        Err(Refusal::new("refusal.poor", values).with_hint("hint.pay-less"))
    }

    /// A payment that returns the change to the payer.
    pub fn sign(&self, world: &World, order: &Order, coins: &[(OutPoint, Output)]) -> Transaction {
        let payer = &self.all[order.from];
        let mut outputs = vec![Output { value: order.amount, lock: self.all[order.to].lock }];

        let available = Amount::checked_sum(coins.iter().map(|(_, output)| output.value)).unwrap_or_default();
        let change = order.total(coins.len()).and_then(|total| available.checked_sub(total));
        // Change that is dust goes to the miner.
        if let Some(value) = change.filter(|change| *change >= DUST_LIMIT) {
            outputs.push(Output { value, lock: payer.lock });
        }

        testing::spend(world.params(), &payer.key, coins, outputs)
    }
}
