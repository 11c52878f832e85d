//! The coins that the owner has agreed to spend. With `--coins` the owner names them. With `max` they *are* the amount,
//! so another attempt with other coins would be another payment.
//!
//! The agreed coins are not part of the terms, or a repeated `send` with other coins would be a new payment. A repeated
//! `send … max` is held to them like `retry`, also with a purpose, unless it names other coins: a script has not agreed
//! to money that came since. The change of a replacement takes the place of a replaced coin, so that a `bump` of the
//! parent does not strand the order. `bump` may still add a coin.
//!
//! Only the wallet file has `--coins` and `--max-fee`, so a restored wallet lacks them. An order that begins with
//! `broadcast` has no agreement: its `retry` pays the same amounts with any coins of the same source.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use super::graph::inputs;
use super::{Book, Order, OrderId, SendRequest, View};

/// The coins of an order's first attempt. Only orders with `--coins` or `max` have one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agreement {
    inputs: BTreeSet<OutPoint>,
    #[serde(rename = "is_named")]
    chosen_by: ChosenBy,
    /// Outputs of replacements, which stand for the inputs that they have replaced.
    replacements: BTreeSet<OutPoint>,
    /// For `max`: the value of the inputs.
    max_value: Option<Amount>,
}

/// Who has chosen the coins of an agreement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Option<bool>", into = "Option<bool>")]
pub(super) enum ChosenBy {
    /// With `--coins`.
    Owner,
    Wallet,
    /// An older wallet file has not stored it.
    #[default]
    Unknown,
}

impl Agreement {
    fn of(order: &Order, first: &Transaction, fee: Amount, chosen_by: ChosenBy) -> Agreement {
        let value = Amount::checked_sum(first.outputs.iter().map(|output| output.value).chain([fee]));
        Agreement {
            inputs: inputs(first).into_iter().collect(),
            chosen_by,
            replacements: BTreeSet::new(),
            max_value: order.terms.max_to().map(|_| value.unwrap_or_default()),
        }
    }

    /// Whether an older wallet file has lost the coins of a `max`.
    pub fn is_lost(&self) -> bool {
        self.inputs.is_empty()
    }

    pub fn includes(&self, coin: &OutPoint) -> bool {
        self.inputs.contains(coin) || self.replacements.contains(coin)
    }

    /// How many of the coins an attempt needs. A `max` of named coins is paid in full only with all of them.
    pub fn min_coins(&self) -> usize {
        let is_max = self.max_value.is_some();
        if is_max && self.chosen_by == ChosenBy::Owner { self.inputs.len() } else { 1 }
    }

    /// Whether an attempt may spend these coins, which are worth `value`. A replacement's change can be far larger than
    /// the change that it replaces, because `bump` may add a coin.
    pub fn allows(&self, coins: &[OutPoint], value: Amount) -> bool {
        if coins.iter().all(|coin| self.inputs.contains(coin)) {
            return true;
        }

        let is_within_value = self.max_value.is_none_or(|max| value <= max);
        is_within_value && coins.iter().all(|coin| self.includes(coin))
    }

    /// Whether a `send` with these `--coins` asks for the same ones.
    pub(super) fn has_same_coins(&self, named: &[OutPoint]) -> bool {
        let names_no_coins = named.is_empty();
        let names_the_inputs = !names_no_coins && self.inputs == named.iter().copied().collect();

        match self.chosen_by {
            ChosenBy::Owner => names_the_inputs,
            ChosenBy::Wallet => names_no_coins,
            ChosenBy::Unknown => names_the_inputs || names_no_coins,
        }
    }
}

impl Book {
    /// What limits the next attempt of an order. If an older file has lost the coins of a `max`, it allows none.
    pub fn agreement(&self, order: &Order) -> Option<Agreement> {
        match self.agreements.get(&order.id) {
            Some(agreement) => Some(agreement.clone()),
            None if order.terms.max_to().is_some() => Some(Agreement::default()),
            None => None,
        }
    }

    /// Whether a `send` that means this order states a new agreement. A command that is merely repeated does not.
    pub fn is_new_agreement(&self, order: &Order, request: &SendRequest, named: &[OutPoint]) -> bool {
        let has_other_coins = match named {
            [] => order.terms.max_to().is_none(),
            _ => self.agreements.get(&order.id).is_none_or(|agreed| !agreed.has_same_coins(named)),
        };
        let has_other_source = order.options.as_ref().is_some_and(|options| options.from != request.options.from);
        let has_other_terms = order.terms.digest != request.terms.digest;

        order.is_cancelled || has_other_terms || has_other_source || has_other_coins
    }

    pub(super) fn set_agreement(&mut self, order: &Order, first: &Transaction, fee: Amount, chosen_by: ChosenBy) {
        if chosen_by == ChosenBy::Owner || order.terms.max_to().is_some() {
            self.agreements.insert(order.id, Agreement::of(order, first, fee, chosen_by));
        } else {
            self.agreements.remove(&order.id);
        }
    }

    /// Older files have no agreements, but they have a first attempt until it fails.
    pub(super) fn recover_agreements(&mut self) {
        for order in self.orders.iter().filter(|order| order.terms.max_to().is_some()) {
            let first = order.payments().find(|attempt| !attempt.is_withdrawn).or(order.payments().next());
            if let Some(first) = first
                && let Some(transaction) = self.graph.get(&first.txid)
            {
                let recover = || Agreement::of(order, transaction, first.fee, ChosenBy::Unknown);
                self.agreements.entry(order.id).or_insert_with(recover);
            }
        }
    }

    /// This must be stored, because the book forgets a replacement once it is final.
    pub(super) fn note_replaced_coins(&mut self, view: &View) {
        let orders: Vec<OrderId> = self.agreements.keys().copied().collect();
        for id in orders {
            let agreed = &self.agreements[&id];
            let gone = agreed.inputs.iter().chain(&agreed.replacements).filter(|coin| !view.has(&coin.txid));
            let found: Vec<OutPoint> = gone.flat_map(|coin| self.replacements_of(*coin, view)).collect();
            self.agreements.entry(id).or_default().replacements.extend(found);
        }
    }

    /// The outputs in the view that have taken the place of a coin: the change of another attempt of the same order, or
    /// the same output of a transaction that spends the same coin.
    fn replacements_of(&self, coin: OutPoint, view: &View) -> Vec<OutPoint> {
        let Some(old) = self.graph.get(&coin.txid) else { return Vec::new() };
        let Some(Output { lock, .. }) = old.outputs.get(coin.index as usize) else { return Vec::new() };
        let spent: BTreeSet<OutPoint> = inputs(old).into_iter().collect();

        // An address may have several outputs, of which the owner has named one.
        let rank = old.outputs[..coin.index as usize].iter().filter(|output| output.lock == *lock).count();
        let change_of = self.order_with(&coin.txid).filter(|order| !order.terms.pays(lock));

        let replacement_in = |txid: &Txid| {
            let mut outputs = (0..).zip(&self.graph.get(txid)?.outputs);
            let (index, _) = match change_of.filter(|order| order.attempt(txid).is_some()) {
                Some(order) => outputs.find(|(_, output)| !order.terms.pays(&output.lock))?,
                None if self.graph.inputs(txid).any(|input| spent.contains(&input)) => {
                    outputs.filter(|(_, output)| output.lock == *lock).nth(rank)?
                }
                None => return None,
            };
            Some(OutPoint { txid: *txid, index })
        };
        view.places.keys().filter_map(replacement_in).collect()
    }
}

/// The stored form, `is_named`.
impl From<Option<bool>> for ChosenBy {
    fn from(is_named: Option<bool>) -> ChosenBy {
        match is_named {
            Some(true) => ChosenBy::Owner,
            Some(false) => ChosenBy::Wallet,
            None => ChosenBy::Unknown,
        }
    }
}

impl From<ChosenBy> for Option<bool> {
    fn from(chosen_by: ChosenBy) -> Option<bool> {
        match chosen_by {
            ChosenBy::Owner => Some(true),
            ChosenBy::Wallet => Some(false),
            ChosenBy::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests;
