//! Asks a node about transactions that the ledger lacks: those of policies and of other people, and double spends.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{Record, State, spends_any};

use super::chain_data::ChainData;
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError, Result, read_history};

/// A search reads at most this many transactions. Most addresses are used only once.
pub(super) const MAX_READ: usize = 200;

/// The search for a successor may find nothing, and is then repeated with each look.
const MAX_SUCCESSORS: usize = 10;

/// The transactions of locks that are not the wallet's addresses: policies, swept keys, and people who paid the wallet.
/// It asks about each lock once, so each sync needs a new one.
#[derive(Debug, Default)]
pub(super) struct ForeignHistory {
    pub records: BTreeMap<Txid, Record>,
    /// The transactions that spend from each lock, the oldest first. A node adds up the locks of one question, so those
    /// that spend from another of them and pay this one are here too.
    pub spenders: BTreeMap<LockHash, Vec<Txid>>,
}

impl ForeignHistory {
    pub fn fetch(&mut self, nodes: &mut Nodes, prefix: &AddressPrefix, locks: &BTreeSet<LockHash>) -> Result<()> {
        let unknown = locks.iter().filter(|lock| !self.spenders.contains_key(lock));
        let addresses: Vec<Address> = unknown.map(|lock| Address::new(prefix.clone(), *lock)).collect();

        for part in addresses.chunks(MAX_ADDRESSES) {
            let history = read_history(nodes, part)?;
            self.spenders.extend(part.iter().map(|address| (address.lock, Vec::new())));

            for entry in history {
                for address in entry.addresses.iter().filter(|_| entry.spent > Amount::ZERO) {
                    self.spenders.entry(address.lock).or_default().push(entry.txid);
                }
                if entry.spent > Amount::ZERO || !self.records.contains_key(&entry.txid) {
                    self.records.insert(entry.txid, Record::of(entry, Vec::new()));
                }
            }
        }
        Ok(())
    }

    /// The transactions that spend from the wallet's policies. Light mode finds none.
    pub fn policy_payments(&mut self, nodes: &mut Nodes, prefix: &AddressPrefix, state: &State) -> Result<Vec<Record>> {
        if nodes.light_client().is_some() {
            return Ok(Vec::new());
        }
        let locks = state.policies.keys().copied().collect();
        self.fetch(nodes, prefix, &locks)?;

        let txids: BTreeSet<&Txid> = locks.iter().flat_map(|lock| &self.spenders[lock]).collect();
        Ok(txids.into_iter().map(|txid| self.records[txid].clone()).collect())
    }

    /// Searches the payer's addresses for another transaction that spends a coin of `payment`. This needs a node.
    pub fn rival_of(
        &mut self,
        nodes: &mut Nodes,
        prefix: &AddressPrefix,
        payment: &Transaction,
    ) -> Result<Option<Transaction>> {
        let locks = payment.inputs.iter().map(lock_of).collect();
        self.fetch(nodes, prefix, &locks)?;

        let txid = payment.txid();
        let suspects = locks.iter().flat_map(|lock| &self.spenders[lock]).rev().copied();
        find_rival(nodes, &payment.inputs, suspects.filter(|suspect| *suspect != txid))
    }
}

/// The transaction that has an address of this wallet in common with `payment`, and spends one of its coins.
pub(super) fn successor_of(
    chain: &ChainData,
    nodes: &mut Nodes,
    payment: &Transaction,
    waiting: &[Record],
) -> Option<Transaction> {
    let locks = payment.outputs.iter().map(|output| output.lock).chain(payment.inputs.iter().map(lock_of));
    let paths: Vec<_> = locks.filter_map(|lock| chain.addresses.path_of(&lock)).collect();

    let touches = |record: &&Record| record.paths.iter().any(|path| paths.contains(path));
    let suspects = waiting.iter().chain(chain.ledger.records()).filter(touches).map(|record| record.txid);
    find_rival(nodes, &payment.inputs, suspects.take(MAX_SUCCESSORS)).ok()?
}

/// The first of these transactions that spends a coin of these inputs.
pub(super) fn find_rival(
    nodes: &mut Nodes,
    inputs: &[Input],
    txids: impl Iterator<Item = Txid>,
) -> Result<Option<Transaction>> {
    for txid in txids.take(MAX_READ) {
        match fetch(nodes, &txid)? {
            Some(found) if spends_any(&found, inputs) => return Ok(Some(found)),
            Some(_) => {}
            // The node has pruned this block, and so all older ones.
            None => break,
        }
    }
    Ok(None)
}

/// Returns `None` if the node does not have the transaction, and fails if no node answers.
pub(super) fn fetch(nodes: &mut Nodes, txid: &Txid) -> Result<Option<Transaction>, NodesError> {
    match nodes.raw_transaction(txid) {
        Err(error) if error.is_unreachable() => Err(error),
        fetched => Ok(fetched.ok()),
    }
}

pub(crate) fn lock_of(input: &Input) -> LockHash {
    input.witness.policy.hash()
}
