//! What an order pays.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{LockHash, sha256};
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::Amount;

/// Who is to get how much. An order without recipients only moves coins to this wallet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    pub recipients: Vec<Recipient>,
    /// A hash that is the same for the same recipients and amounts, in any order.
    pub(crate) digest: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    pub to: LockHash,
    pub amount: SendAmount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum SendAmount {
    /// The fee comes on top.
    Exactly(Amount),
    /// Everything that is left after the other recipients and the fee.
    Max,
}

impl Terms {
    pub fn new(recipients: Vec<Recipient>, prefix: &AddressPrefix) -> Terms {
        let line = |recipient: &Recipient| {
            let address = Address::new(prefix.clone(), recipient.to);
            match recipient.amount {
                SendAmount::Exactly(amount) => format!("{address} {amount}"),
                SendAmount::Max => format!("{address} max"),
            }
        };
        let mut lines: Vec<String> = recipients.iter().map(line).collect();
        lines.sort_unstable();
        Terms { recipients, digest: hex::encode(sha256(lines.join("\n").as_bytes())) }
    }

    /// The terms that a finished transaction pays. An output to the lock of an input is change too.
    pub fn of(
        transaction: &Transaction,
        max_to: Option<LockHash>,
        is_change: impl Fn(&LockHash) -> bool,
        prefix: &AddressPrefix,
    ) -> Terms {
        let spent: Vec<LockHash> = transaction.inputs.iter().map(|input| input.witness.policy.hash()).collect();
        let paid =
            transaction.outputs.iter().filter(|output| !is_change(&output.lock) && !spent.contains(&output.lock));
        let recipient = |output: &Output| Recipient {
            to: output.lock,
            amount: if max_to == Some(output.lock) { SendAmount::Max } else { SendAmount::Exactly(output.value) },
        };
        Terms::new(paid.map(recipient).collect(), prefix)
    }

    /// Whether each recipient has an output with their amount. The amount of `max_to` may differ, because it pays the fee.
    pub(crate) fn are_met_by(&self, transaction: &Transaction, max_to: Option<LockHash>) -> bool {
        let mut outputs = transaction.outputs.clone();
        let mut recipients = self.recipients.clone();
        // Exact amounts choose their outputs first.
        recipients.sort_by_key(|recipient| recipient.amount);
        recipients.iter().all(|Recipient { to, amount }| {
            let is_open = *amount == SendAmount::Max || max_to == Some(*to);
            let pays =
                |output: &Output| output.lock == *to && (is_open || *amount == SendAmount::Exactly(output.value));
            outputs.iter().position(pays).map(|found| outputs.swap_remove(found)).is_some()
        })
    }

    /// Whether each recipient gets at least their amount, except `max_to`. Any amount counts as `max`.
    pub(crate) fn are_covered_by(&self, transaction: &Transaction, max_to: Option<LockHash>) -> bool {
        let mut owed: BTreeMap<LockHash, u64> = BTreeMap::new();
        for Recipient { to, amount } in &self.recipients {
            let least = match amount {
                SendAmount::Exactly(amount) if max_to != Some(*to) => amount.to_notches(),
                _ => 1,
            };
            let sum = owed.entry(*to).or_default();
            *sum = sum.saturating_add(least);
        }

        for output in &transaction.outputs {
            if let Some(rest) = owed.get_mut(&output.lock) {
                *rest = rest.saturating_sub(output.value.to_notches());
            }
        }
        owed.values().all(|rest| *rest == 0)
    }

    /// The recipient who gets everything that is left.
    pub fn max_to(&self) -> Option<LockHash> {
        self.recipients.iter().find(|recipient| recipient.amount == SendAmount::Max).map(|recipient| recipient.to)
    }

    pub fn pays(&self, lock: &LockHash) -> bool {
        self.recipients.iter().any(|recipient| recipient.to == *lock)
    }

    pub(crate) fn shares_recipient(&self, other: &Terms) -> bool {
        other.recipients.iter().any(|recipient| self.pays(&recipient.to))
    }
}
