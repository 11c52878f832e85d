//! Who pays whom. A [name](crate::names) stands for one address, but a wallet takes a new address for each change. The
//! chain does not show which addresses belong together, and a guess could give a stranger the payer's name. So a lock
//! has an owner only if it has a name, or if a named wallet lists it.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::flow::{self, Parties, Role};
use crate::miner_name::MinerName;
use crate::names::{Name, Names};

/// The known owners of locks.
#[derive(Clone, Debug, Default)]
pub struct Owners {
    names: Names,
    /// The locks that wallets list. `None` if two people list the same lock.
    listed: BTreeMap<LockHash, Option<Name>>,
}

impl From<Names> for Owners {
    fn from(names: Names) -> Owners {
        Owners { names, listed: BTreeMap::new() }
    }
}

impl Owners {
    /// The names with their published addresses.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Adds the locks of a person's wallet. A list without that person's address is of another wallet, and is ignored.
    pub fn add_wallet(&mut self, name: &Name, locks: &[LockHash]) {
        if !matches!(self.names.addresses_of(name)[..], [address] if locks.contains(&address.lock)) {
            return;
        }

        for lock in locks {
            let owner = self.listed.entry(*lock).or_insert_with(|| Some(name.clone()));
            if owner.as_ref() != Some(name) {
                *owner = None;
            }
        }
    }

    /// The owner of a lock.
    pub fn of(&self, lock: &LockHash) -> Option<&Name> {
        self.names.of(lock).or_else(|| self.listed.get(lock)?.as_ref())
    }

    /// The name in the coinbase, or else the owner of its largest output. Nobody has mined the genesis block.
    pub fn miner(&self, coinbase: &Transaction, height: Height) -> Option<MinerName> {
        MinerName::of_coinbase(coinbase).or_else(|| {
            let owner = self.of(&flow::reward_lock(coinbase, height)?)?;
            owner.to_string().parse().ok()
        })
    }

    /// The role of each output, if the payer is known to own one of them. Otherwise [`flow::roles`] must guess.
    pub(crate) fn known_roles(&self, transaction: &Transaction) -> Option<Vec<Role>> {
        let payer = self.payer(transaction)?;
        let role = |output: &Output| if self.of(&output.lock) == Some(payer) { Role::Change } else { Role::Payment };

        let roles: Vec<Role> = transaction.outputs.iter().map(role).collect();
        roles.contains(&Role::Change).then_some(roles)
    }

    /// Who pays whom. In a payment to oneself, the payee is the payer.
    pub fn parties(&self, transaction: &Transaction) -> Parties<'_> {
        let paid = self.paid_outputs(transaction);
        Parties {
            payer: self.payer(transaction),
            payee: self.only_owner(paid.iter().map(|output| output.lock)),
            amount: flow::sum(paid.iter().map(|output| output.value)),
        }
    }

    /// What a transaction pays, without the change.
    pub fn paid(&self, transaction: &Transaction) -> Amount {
        self.parties(transaction).amount
    }

    /// `alice → bob`, with a question mark for strangers. `None` for a coinbase, and if nobody has a name.
    pub fn describe(&self, transaction: &Transaction) -> Option<String> {
        let payer = self.payer(transaction);
        let paid = self.paid_outputs(transaction);
        let payees: BTreeSet<Option<&Name>> = paid.iter().map(|output| self.of(&output.lock)).collect();
        let payee = payees.iter().flatten().next().copied();
        if transaction.is_coinbase() || payer.or(payee).is_none() {
            return None;
        }

        let text = |name: Option<&Name>| name.map_or_else(|| "?".to_owned(), Name::to_string);
        let others = if payees.len() > 1 { " and others" } else { "" };
        Some(format!("{} → {}{others}", text(payer), text(payee)))
    }

    fn payer(&self, transaction: &Transaction) -> Option<&Name> {
        self.only_owner(transaction.inputs.iter().map(|input| input.witness.policy.hash()))
    }

    fn only_owner(&self, mut locks: impl Iterator<Item = LockHash>) -> Option<&Name> {
        let owner = self.of(&locks.next()?)?;
        locks.all(|lock| self.of(&lock) == Some(owner)).then_some(owner)
    }

    /// The outputs without the change.
    fn paid_outputs<'a>(&self, transaction: &'a Transaction) -> Vec<&'a Output> {
        let roles = self.known_roles(transaction).unwrap_or_else(|| flow::roles(transaction));
        if roles.contains(&Role::Payment) {
            let outputs = transaction.outputs.iter().zip(roles);
            return outputs.filter(|(_, role)| *role == Role::Payment).map(|(output, _)| output).collect();
        }

        flow::paid_to_self(&transaction.outputs).iter().collect()
    }
}

#[cfg(test)]
mod tests;
