//! The names behind locks. People pay by name, and want to read who has paid them.

use std::collections::BTreeMap;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;

/// Locks whose first payment is remembered.
const MOST_ORIGINS: usize = 20_000;

/// How many payments the search for an owner goes back.
const MOST_STEPS: usize = 200;

#[derive(Default)]
pub struct People {
    names: BTreeMap<LockHash, String>,
    origins: BTreeMap<LockHash, Origin>,
}

/// The first payment to a lock.
struct Origin {
    payer: LockHash,
    /// The lock of another one of its outputs.
    beside: LockHash,
}

/// The lock of a payment's first coin. A block's reward has none.
pub fn payer_of(payment: &Transaction) -> Option<LockHash> {
    payment.inputs.first().map(|input| input.witness.policy.hash())
}

impl People {
    /// A name has one lock, and a lock has one name.
    pub fn add(&mut self, name: String, lock: LockHash) {
        self.names.retain(|_, other| *other != name);
        self.names.insert(lock, name);
    }

    /// Everybody else, sorted.
    pub fn besides(&self, own: LockHash) -> Vec<String> {
        let others = self.names.iter().filter(|(lock, _)| **lock != own);
        let mut names: Vec<String> = others.map(|(_, name)| name.clone()).collect();
        names.sort();
        names
    }

    /// Capitals make no difference: the class gives nobody a name that looks like another.
    pub fn find(&self, name: &str) -> Option<LockHash> {
        let name = name.to_lowercase();
        self.names.iter().find(|(_, other)| other.to_lowercase() == name).map(|(lock, _)| *lock)
    }

    /// Call this for each payment that the node accepts. The names may come later.
    pub fn watch(&mut self, payment: &Transaction) {
        let Some(payer) = payer_of(payment) else { return };
        let locks = || payment.outputs.iter().map(|output| output.lock);
        for lock in locks() {
            if let Some(beside) = locks().find(|other| *other != lock)
                && self.origins.len() < MOST_ORIGINS
            {
                self.origins.entry(lock).or_insert(Origin { payer, beside });
            }
        }
    }

    /// Alice's wallet takes a new lock for its change each time. So an unknown lock that was paid beside a known person
    /// belongs to the payer.
    pub fn owner(&self, mut lock: LockHash) -> Option<&str> {
        for _ in 0..MOST_STEPS {
            if let Some(name) = self.names.get(&lock) {
                return Some(name);
            }
            lock = self.origins.get(&lock).filter(|origin| self.names.contains_key(&origin.beside))?.payer;
        }
        None
    }

    pub fn payer(&self, payment: &Transaction) -> Option<&str> {
        self.owner(payer_of(payment)?)
    }

    /// The first known person who gets something, except for the payer.
    pub fn receiver(&self, payment: &Transaction) -> Option<&str> {
        let payer = self.payer(payment);
        let names = payment.outputs.iter().filter_map(|output| self.names.get(&output.lock));
        names.map(String::as_str).find(|name| Some(*name) != payer)
    }
}
