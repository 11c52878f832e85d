//! Asks a node about transactions that the ledger lacks: those of policies and of other people, and double spends.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::Amount;

use super::Wallet;
use crate::ledger::{Record, spends_any};
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError, Result, read_history};

/// A search reads at most this many transactions. Most addresses are used only once.
pub(super) const MAX_READ: usize = 200;

/// The search for a successor may find nothing, and is then repeated with each look.
const MAX_SUCCESSORS: usize = 10;

/// The transactions of locks that are not the wallet's addresses: policies, swept keys, and people who paid the wallet.
#[derive(Default)]
pub(super) struct ForeignHistory {
    pub records: BTreeMap<Txid, Record>,
    /// The transactions that spend from each lock, the oldest first.
    pub spenders: BTreeMap<LockHash, Vec<Txid>>,
}

impl ForeignHistory {
    pub fn fetch(&mut self, wallet: &Wallet, nodes: &mut Nodes, locks: BTreeSet<LockHash>) -> Result<()> {
        self.spenders.extend(locks.iter().map(|lock| (*lock, Vec::new())));
        for part in wallet.addresses_of(&locks).chunks(MAX_ADDRESSES) {
            for entry in read_history(nodes, part)? {
                for address in entry.addresses.iter().filter(|_| entry.spent > Amount::ZERO) {
                    self.spenders.entry(address.lock).or_default().push(entry.txid);
                }
                self.records.insert(entry.txid, Record::of(entry, Vec::new()));
            }
        }
        Ok(())
    }
}

/// The transactions of the wallet's policies. Light mode finds none.
pub(super) fn policy_records(wallet: &Wallet, nodes: &mut Nodes) -> Result<Vec<Record>> {
    let mut found = ForeignHistory::default();
    if nodes.light_client().is_none() {
        found.fetch(wallet, nodes, wallet.file.state().policies.keys().copied().collect())?;
    }
    Ok(found.records.into_values().collect())
}

/// The transaction that pays the same addresses of this wallet as `payment`, and spends one of its coins.
pub(super) fn successor_of(
    wallet: &Wallet,
    nodes: &mut Nodes,
    payment: &Transaction,
    waiting: &[Record],
) -> Option<Transaction> {
    let paths: Vec<_> =
        payment.outputs.iter().filter_map(|output| wallet.chain.addresses.path_of(&output.lock)).collect();
    let touches = |record: &&Record| record.paths.iter().any(|path| paths.contains(path));
    let suspects = waiting.iter().chain(wallet.chain.ledger.records()).filter(touches).map(|record| record.txid);
    find_rival(nodes, &payment.inputs, suspects.take(MAX_SUCCESSORS)).ok()?
}

/// Searches the payer's addresses for another transaction that spends a coin of `payment`. This needs a node.
pub(super) fn rival_of(wallet: &Wallet, nodes: &mut Nodes, payment: &Transaction) -> Result<Option<Transaction>> {
    let mut payer = ForeignHistory::default();
    payer.fetch(wallet, nodes, payment.inputs.iter().map(lock_of).collect())?;

    let txid = payment.txid();
    let suspects = payer.spenders.into_values().flatten().rev().filter(|suspect| *suspect != txid);
    find_rival(nodes, &payment.inputs, suspects)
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

pub(super) fn lock_of(input: &Input) -> LockHash {
    input.witness.policy.hash()
}
