//! The owner's notes about a payment, which are labels and frozen coins, move to the transaction that replaces it.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_wallet_core::keys::{Addresses, Keychain};
use tally_wallet_core::ledger::{ChangeSet, NotedPayment, State};
use tally_wallet_core::orders::{Book, Order};
use tally_wallet_core::policies::UnixTime;

use super::Wallet;
use crate::sources::Nodes;

/// Copies the notes of an order's other attempts to this one.
pub(super) fn inherit_notes(wallet: &Wallet, book: &Book, order: &Order, txid: Txid) -> ChangeSet {
    let graph = book.graph();
    let mut changes = ChangeSet::default();
    for other in order.attempts().iter().filter(|attempt| attempt.txid != txid) {
        if let Some((old, new)) = graph.get(&other.txid).zip(graph.get(&txid)) {
            changes.merge(pass_on_notes(wallet.file.state(), &wallet.chain.addresses, old, new));
        }
    }
    changes
}

/// Copies the notes of `old` to its replacement. A cancellation does not get the payment's label.
pub(super) fn pass_on_notes(state: &State, own: &Addresses, old: &Transaction, new: &Transaction) -> ChangeSet {
    let old_txid = old.txid();
    let new_txid = new.txid();
    let mut changes = ChangeSet::default();

    let is_change = |lock: &LockHash| own.path_of(lock).is_some_and(|path| path.keychain == Keychain::Change);
    let locks = |transaction: &Transaction| -> BTreeSet<LockHash> {
        transaction.outputs.iter().map(|output| output.lock).filter(|lock| !is_change(lock)).collect()
    };
    if let Some(label) = state.transaction_labels.get(&old_txid)
        && !state.transaction_labels.contains_key(&new_txid)
        && !locks(old).is_disjoint(&locks(new))
    {
        changes.merge(ChangeSet::label_transaction(new_txid, Some(label.clone())));
    }

    for (index, output) in (0..).zip(&old.outputs) {
        let coin = OutPoint { txid: old_txid, index };
        let successors = || indices_of(new, output.lock).into_iter().map(|index| OutPoint { txid: new_txid, index });
        if state.frozen.contains(&coin) {
            changes.frozen.extend(successors().map(|successor| (successor, true)));
        }

        let Some(label) = state.coin_labels.get(&coin) else { continue };
        // Several outputs to one address keep their own labels, unless their number has changed.
        let siblings = indices_of(old, output.lock);
        let has_same_count = siblings.len() == successors().len();
        for (rank, successor) in successors().enumerate() {
            if !has_same_count || siblings[rank] == index {
                changes.coin_labels.insert(successor, Some(label.clone()));
            }
        }
    }
    changes
}

fn indices_of(transaction: &Transaction, lock: LockHash) -> Vec<u32> {
    (0..).zip(&transaction.outputs).filter(|(_, output)| output.lock == lock).map(|(index, _)| index).collect()
}

/// Remembers a payment that has a label or a frozen coin, so that both can move to its replacement. A confirmed one can be replaced after a
/// reorganisation. The next look forgets one that is final.
pub fn note_payment(wallet: &mut Wallet, nodes: &mut Nodes, txid: &Txid) {
    // The wallet knows the replacements of its own payments.
    if wallet.file.state().book.order_with(txid).is_none()
        && let Ok(transaction) = nodes.raw_transaction(txid)
    {
        watch_payment(wallet, transaction);
    }
}

/// Keeps a payment from others in the wallet file, so that a later sync can tell whether it was replaced or lost.
pub(crate) fn watch_payment(wallet: &mut Wallet, transaction: Transaction) {
    let noted = BTreeMap::from([(transaction.txid(), Some(NotedPayment { time: UnixTime::now(), transaction }))]);
    wallet.file.remember(&ChangeSet { noted, ..ChangeSet::default() });
}
