//! Who pays whom in a transaction.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_present::flow;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Output;
use tally_primitives::units::Amount;

/// Payments whose parties are remembered because a control named them.
const TOLD_KEPT: usize = 64;

const ADDRESSES_KEPT: usize = 10_000;

/// The names are those of the network's wallets; `None` for a stranger.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parties {
    pub from: Option<String>,
    pub to: Option<String>,
    /// The number of other receivers.
    pub more: usize,
    /// Without the change.
    pub amount: Option<Amount>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    pub txid: Txid,
    /// The owners of the coins that it spends.
    pub spends: Vec<Address>,
    pub pays: Vec<(Address, Amount)>,
}

/// Finds the payer and the receiver of a payment. The chain contains only addresses. The model knows the first address
/// of each wallet, and learns the others from the wallets. It never guesses an owner: what looks like change may be a
/// payment to a stranger.
#[derive(Clone, Debug, Default)]
pub(super) struct Owners {
    owners: BTreeMap<Address, String>,
    told: VecDeque<(Txid, Parties)>,
}

impl Owners {
    pub(super) fn learn(&mut self, address: &Address, owner: &str) {
        if self.owners.len() < ADDRESSES_KEPT {
            self.owners.entry(address.clone()).or_insert_with(|| owner.to_owned());
        }
    }

    pub(super) fn address_count(&self) -> usize {
        self.owners.len()
    }

    /// Learns the address of somebody whose name may change.
    pub(super) fn name_again(&mut self, address: &Address, owner: &str) {
        self.learn(address, owner);
        if let Some(known) = self.owners.get_mut(address).filter(|known| *known != owner) {
            owner.clone_into(known);
        }
    }

    pub(super) fn tell(&mut self, txid: Txid, parties: Parties) {
        if self.told.len() == TOLD_KEPT {
            self.told.pop_front();
        }
        self.told.push_back((txid, parties));
    }

    /// Names the two parties.
    pub(super) fn name(&self, payment: &Decoded) -> Parties {
        let found = match self.payer_of(payment) {
            Some(from) => self.paid_by(payment, from),
            None => self.paid_by_a_stranger(payment),
        };

        match self.told.iter().rev().find(|(txid, _)| *txid == payment.txid) {
            Some((_, told)) => {
                let to = told.to.clone().or(found.to.filter(|_| found.from.is_some()));
                Parties { to, amount: told.amount.or(found.amount), ..told.clone() }
            }
            None => found,
        }
    }

    /// The owner of all spent coins.
    fn payer_of(&self, payment: &Decoded) -> Option<&String> {
        let payer = self.owners.get(payment.spends.first()?)?;
        payment.spends.iter().all(|address| self.owners.get(address) == Some(payer)).then_some(payer)
    }

    /// The outputs that do not return to the payer, sorted.
    pub(super) fn without_change(&self, payment: &Decoded) -> Vec<(Address, Amount)> {
        let mut paid = payment.pays.clone();
        if let Some(payer) = self.payer_of(payment) {
            paid.retain(|(address, _)| self.owners.get(address) != Some(payer));
        }

        paid.sort();
        paid
    }

    fn paid_by(&self, payment: &Decoded, payer: &str) -> Parties {
        let from = Some(payer.to_owned());
        let mut paid = self.without_change(payment);

        if paid.is_empty() {
            let outputs: Vec<Output> =
                payment.pays.iter().map(|(address, value)| Output { value: *value, lock: address.lock }).collect();
            let amount = Amount::checked_sum(flow::paid_to_self(&outputs).iter().map(|output| output.value));
            return Parties { to: from.clone(), from, more: 0, amount };
        }

        // Without known change, any output to an unknown address may be the change.
        if paid.len() == payment.pays.len() && paid.len() > 1 {
            paid.retain(|(address, _)| self.owners.contains_key(address));
        }

        let receivers: BTreeSet<&String> = paid.iter().filter_map(|(address, _)| self.owners.get(address)).collect();
        let strangers = paid.iter().filter(|(address, _)| !self.owners.contains_key(address)).count();
        Parties {
            from,
            to: receivers.first().copied().cloned(),
            more: (receivers.len() + strangers).saturating_sub(1),
            amount: Amount::checked_sum(paid.iter().map(|(_, amount)| *amount)).filter(|_| !paid.is_empty()),
        }
    }

    fn paid_by_a_stranger(&self, payment: &Decoded) -> Parties {
        let to = payment.pays.iter().find_map(|(address, _)| self.owners.get(address).cloned());
        let amount = to.as_ref().and_then(|to| self.paid_to(payment, to));
        Parties { from: None, to, more: 0, amount }
    }

    fn paid_to(&self, payment: &Decoded, to: &str) -> Option<Amount> {
        let own = payment.pays.iter().filter(|(address, _)| self.owners.get(address).is_some_and(|who| who == to));
        own.map(|(_, amount)| *amount).try_fold(Amount::ZERO, Amount::checked_add)
    }
}
