//! The people of a world, with keys and a home node each. They have no memory: what they can spend is what their node
//! sees, so a reorganisation takes money from them and gives it back as it does to anybody.

use std::sync::Arc;

use serde_json::json;
use tally_node_core::mempool::{Accepted, MempoolError};
use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::hash::LockHash;
use tally_primitives::keys::SecretKey;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_testnet_core::coins::{Coin, Maturity};
use tally_testnet_core::topology::{home, node_name};

use crate::play::actions::node_down;
use crate::play::settings::NAMES;
use crate::play::{Done, Play, Refusal};
use crate::world::news::{Alarm, What};

/// The owner of all nodes' rewards.
pub(super) const MINER: &str = "miner";

/// The keys of the people have the numbers from here on.
const FIRST_KEY: u64 = 10_000;

/// Coins that a payment spends at most.
const MAX_INPUTS: usize = 20;

/// Encoded bytes of a payment with change, and of each coin that it spends.
const PAYMENT_BYTES: usize = 108;
const INPUT_BYTES: usize = 152;

/// What somebody pays who is in no hurry, and how much more others pay.
pub(super) const FEE_RATE: FeeRate = FeeRate::from_notches_per_byte(2);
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

/// The people of a network, and last the miner.
pub(super) fn people(count: usize, nodes: usize) -> Vec<Person> {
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
    pub fee_rate: FeeRate,
}

impl Order {
    fn fee(&self, coins: usize) -> Amount {
        self.fee_rate.fee_for(PAYMENT_BYTES + coins * INPUT_BYTES)
    }
}

impl Play {
    pub(super) fn person(&self, person: usize) -> Result<&Person, Refusal> {
        let missing = || Refusal::new("refusal.person", json!({ "number": person + 1, "people": self.people.len() }));
        self.people.get(person).ok_or_else(missing)
    }

    pub(super) fn pay(&mut self, from: usize, to: usize, amount: Amount, node: Option<usize>) -> Result<Done, Refusal> {
        self.person(to)?;
        let node = node.map_or_else(|| self.person(from).map(|person| person.home), Ok)?;
        let order = Order { from, to, amount, fee_rate: FEE_RATE };
        self.order(&order, node, false)
    }

    /// A signed payment that no node gets.
    pub fn signed_payment(&self, from: usize, to: usize, amount: Amount) -> Result<Transaction, Refusal> {
        self.person(to)?;
        let order = Order { from, to, amount, fee_rate: FEE_RATE };
        let coins = self.coins_for(&order, self.person(from)?.home)?;
        Ok(self.sign(&order, &coins))
    }

    /// Signs a payment with the coins that a node sees, and gives it to the node.
    fn order(&mut self, order: &Order, node: usize, by_chance: bool) -> Result<Done, Refusal> {
        let Order { from, to, amount, .. } = *order;
        let coins = self.coins_for(order, node)?;
        let payment = Arc::new(self.sign(order, &coins));
        let refused = |error: MempoolError| {
            Refusal::new("refusal.payment", json!({ "name": node_name(node), "reason": error.to_string() }))
        };
        self.world.verify_for_all(node, &payment);
        // A refused payment leaves its traces in a node, so ask first.
        let (machine, clock) = (self.running(node)?, self.world.host_time(node));
        let Accepted { txid, fee, .. } =
            machine.mempool().check(payment.clone(), machine.chain(), clock).map_err(refused)?;
        self.world.hand_in(node, payment);
        self.payments += 1;
        self.world.tell(What::Paid { txid, from, to, amount, node, by_chance });
        Ok(Done::Paid { txid, fee })
    }

    /// Coins of the payer that are enough for a payment and its fee, the oldest first.
    pub(super) fn coins_for(&self, order: &Order, node: usize) -> Result<Vec<(OutPoint, Output)>, Refusal> {
        if order.amount < DUST_LIMIT {
            return Err(Refusal::new("refusal.little", json!({ "least": DUST_LIMIT.to_string() })));
        }
        let payer = self.person(order.from)?;
        let mut available = Amount::ZERO;
        let mut chosen = Vec::new();
        for coin in self.spendable(payer.lock, node)? {
            available = available.checked_add(coin.1.value).unwrap_or(available);
            chosen.push(coin);
            let needed = order.amount.checked_add(order.fee(chosen.len()));
            if chosen.len() <= MAX_INPUTS && needed.is_some_and(|needed| available >= needed) {
                return Ok(chosen);
            }
        }
        let values =
            json!({ "person": payer.name, "available": available.to_string(), "needed": order.amount.to_string() });
        Err(Refusal::new("refusal.poor", values).with_hint("hint.pay-less"))
    }

    /// The coins of a lock that a node would let its owner spend: confirmed ones, then those of unconfirmed payments.
    fn spendable(&self, owner: LockHash, host: usize) -> Result<Vec<(OutPoint, Output)>, Refusal> {
        let node = self.running(host)?;
        let next = node.chain().tip().height.next();
        let maturity = self.world.params().coinbase_maturity;
        let mut confirmed = self.world.hosts()[host].disk().coins_of(&owner);
        confirmed.retain(|(_, coin)| !coin.coinbase || next.get() - coin.height.get() >= maturity);
        confirmed.sort_by_key(|(outpoint, coin)| (coin.height, *outpoint));
        let confirmed = confirmed.into_iter().map(|(outpoint, coin)| (outpoint, coin.output));
        let outputs = node.mempool().entries().flat_map(|entry| testing::outputs_of(&entry.transaction));
        let unconfirmed = outputs.filter(|(_, output)| output.lock == owner);
        let is_free = |(outpoint, _): &(OutPoint, Output)| node.mempool().spender(outpoint).is_none();
        Ok(confirmed.chain(unconfirmed).filter(is_free).collect())
    }

    /// A payment that returns the change to the payer.
    pub(super) fn sign(&self, order: &Order, coins: &[(OutPoint, Output)]) -> Transaction {
        let (payer, receiver) = (&self.people[order.from], &self.people[order.to]);
        let all = Amount::checked_sum(coins.iter().map(|(_, output)| output.value)).unwrap_or_default();
        let spent = order.amount.checked_add(order.fee(coins.len()));
        // Change that is dust goes to the miner.
        let change = spent.and_then(|spent| all.checked_sub(spent)).filter(|change| *change >= DUST_LIMIT);
        let change = change.map(|value| Output { value, lock: payer.lock });
        let outputs = std::iter::once(Output { value: order.amount, lock: receiver.lock }).chain(change);
        testing::spend(self.world.params(), &payer.key, coins, outputs.collect())
    }

    pub(super) fn plan_payment(&mut self) {
        if let Some(mean) = MICROS_PER_MINUTE.checked_div(self.settings().payments_a_minute.into()) {
            let delay = self.random.exponential(mean);
            self.world.set_alarm(delay, Alarm::Pay);
        }
    }

    /// Somebody pays somebody else. Nothing happens if that is not possible now.
    pub(super) fn pay_at_random(&mut self) {
        let from = self.random.index(self.people.len());
        // The miner is paid by all already.
        let to = self.random.index(self.people.len() - 1);
        let amount = Amount::from_notches(self.random.between(1, MAX_RANDOM_CENTS) * NOTCHES_PER_CENT);
        let hurry = self.random.between(1, MAX_HURRY);
        if from != to {
            let fee_rate = FeeRate::from_notches_per_kilobyte(FEE_RATE.to_notches_per_kilobyte() * hurry);
            let _ = self.order(&Order { from, to, amount, fee_rate }, self.people[from].home, true);
        }
        self.plan_payment();
    }

    /// What a person has in blocks, as the home node sees it. `None` if that is down.
    pub fn balance(&self, person: usize) -> Option<Amount> {
        let person = self.people.get(person)?;
        self.world.node(person.home)?;
        let coins = self.world.hosts()[person.home].disk().coins_of(&person.lock);
        Amount::checked_sum(coins.iter().map(|(_, coin)| coin.output.value))
    }

    /// A person's unspent coins, as the home node sees them with its mempool. `None` if that is down.
    pub fn coins(&self, person: usize) -> Option<Vec<Coin>> {
        let Person { home, lock, .. } = self.people.get(person)?;
        let (node, mut coins) = (self.world.node(*home)?, Vec::new());
        let next = node.chain().tip().height.next();
        for (outpoint, coin) in self.world.hosts()[*home].disk().coins_of(lock) {
            let is_reward = coin.coinbase && coin.height > Height::GENESIS;
            let is_young = is_reward && next < coin.height.saturating_add(self.world.params().coinbase_maturity);
            let maturity = if is_young { Maturity::Immature } else { Maturity::Spendable };
            coins.push((outpoint, Coin { value: coin.output.value, maturity, is_reward }));
        }
        for entry in node.mempool().entries() {
            let is_own = || entry.transaction.inputs.iter().any(|input| input.witness.policy.hash() == *lock);
            for (outpoint, output) in
                testing::outputs_of(&entry.transaction).into_iter().filter(|(_, paid)| paid.lock == *lock)
            {
                let maturity = if is_own() { Maturity::Change } else { Maturity::Incoming };
                coins.push((outpoint, Coin { value: output.value, maturity, is_reward: false }));
            }
        }
        let unspent = coins.into_iter().filter(|(outpoint, _)| node.mempool().spender(outpoint).is_none());
        Some(unspent.map(|(_, coin)| coin).collect())
    }

    pub(super) fn running(&self, node: usize) -> Result<&Node, Refusal> {
        self.known(node)?;
        self.world.node(node).ok_or_else(|| node_down(node))
    }
}

#[cfg(test)]
mod tests;
