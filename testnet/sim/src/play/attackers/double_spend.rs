//! The two transactions with which the attacker deceives a merchant, in a 51 % attack and in an eclipse.

use std::sync::Arc;

use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;
use tally_testnet_core::attack::{PRICE_TALLY, PRICE_WITH_CHANGE_TALLY};
use tally_testnet_core::refusal::Refusal;

use crate::play::people::{Order, People};
use crate::world::World;
use crate::world::news::What;

/// The indexes of the person who attacks and of the person who is usually deceived.
pub(super) const ATTACKER: usize = 0;
pub(super) const MERCHANT: usize = 1;

/// Two transactions that spend the same coins. A chain can contain only one of them.
pub(super) struct DoubleSpend {
    /// To the merchant.
    pub payment: Arc<Transaction>,
    /// Back to the attacker.
    pub conflict: Arc<Transaction>,
    merchant: usize,
}

impl DoubleSpend {
    /// Signs both transactions with the coins that a node sees.
    pub fn sign(world: &World, people: &People, merchant: usize, node: usize) -> Result<DoubleSpend, Refusal> {
        let to_merchant = Order::new(ATTACKER, merchant, price());
        let to_attacker = Order::new(ATTACKER, ATTACKER, price());

        let with_change =
            Order::new(ATTACKER, merchant, Amount::from_tally(PRICE_WITH_CHANGE_TALLY).unwrap_or_default());
        let coins = people.select_coins(world, &with_change, node);
        let coins = coins.or_else(|_| people.select_coins(world, &to_merchant, node))?;

        Ok(DoubleSpend {
            payment: Arc::new(people.sign(world, &to_merchant, &coins)),
            conflict: Arc::new(people.sign(world, &to_attacker, &coins)),
            merchant,
        })
    }

    /// Adds to the news who pays whom, which the transactions do not show, and which node gets each of them first.
    pub fn report(&self, world: &mut World, payment_node: usize, conflict_node: usize) {
        world.tell(paid(&self.payment, self.merchant, payment_node));
        world.tell(paid(&self.conflict, ATTACKER, conflict_node));
    }
}

fn paid(transaction: &Transaction, to: usize, node: usize) -> What {
    What::Paid { txid: transaction.txid(), from: ATTACKER, to, amount: price(), node, by_chance: false }
}

fn price() -> Amount {
    Amount::from_tally(PRICE_TALLY).unwrap_or_default()
}
