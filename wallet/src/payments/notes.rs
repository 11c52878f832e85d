//! The owner's notes about a payment, which are labels and frozen coins, move to the transaction that replaces it.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};

use super::Wallet;
use crate::keys::{Addresses, Keychain};
use crate::ledger::{ChangeSet, NotedPayment, State};
use crate::orders::{Book, Order};
use crate::policies::UnixTime;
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

    let successors = |coin: &OutPoint| -> Vec<OutPoint> {
        let output = usize::try_from(coin.index).ok().and_then(|index| old.outputs.get(index));
        let same = (0..).zip(&new.outputs).filter(|(_, new)| Some(new.lock) == output.map(|old| old.lock));
        same.map(|(index, _)| OutPoint { txid: new_txid, index }).collect()
    };
    for coin in state.frozen.iter().filter(|coin| coin.txid == old_txid).flat_map(successors) {
        changes.merge(ChangeSet::freeze(coin, true));
    }
    for (labelled, label) in state.coin_labels.iter().filter(|(coin, _)| coin.txid == old_txid) {
        for coin in successors(labelled) {
            changes.merge(ChangeSet::label_coin(coin, Some(label.clone())));
        }
    }
    changes
}

/// Remembers a payment that has a label or a frozen coin, so that both can move to its replacement. A confirmed one can be replaced after a
/// reorganisation. The next look forgets one that is final.
pub fn note_payment(wallet: &mut Wallet, nodes: &mut Nodes, txid: &Txid) {
    // The wallet knows the replacements of its own payments.
    if wallet.file.state().book.order_with(txid).is_none()
        && let Ok(transaction) = nodes.raw_transaction(txid)
    {
        let noted = BTreeMap::from([(*txid, Some(NotedPayment { time: UnixTime::now(), transaction }))]);
        wallet.file.remember(&ChangeSet { noted, ..ChangeSet::default() });
    }
}
