//! The owner's notes about a payment (labels and frozen coins): they move to the transaction that replaces it, and the history shows them.

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};

use super::Wallet;
use crate::events::ProgressEvent;
use crate::keys::Keychain;
use crate::ledger::{ChangeSet, Entry, Snapshot, readable};
use crate::orders::Order;
use crate::sources::{Nodes, known};

impl Wallet {
    /// Copies the notes of an order's other attempts to this one.
    pub(super) fn inherit_notes(&self, order: &Order, txid: Txid) -> ChangeSet {
        let graph = self.book.graph();
        let mut changes = ChangeSet::default();
        for other in order.attempts().iter().filter(|attempt| attempt.txid != txid) {
            if let Some((old, new)) = graph.get(&other.txid).zip(graph.get(&txid)) {
                changes.merge(self.pass_on_notes(old, new));
            }
        }
        changes
    }

    /// Copies the notes of `old` to its replacement. A cancellation does not get the payment's label.
    pub(super) fn pass_on_notes(&self, old: &Transaction, new: &Transaction) -> ChangeSet {
        let state = self.file.state();
        let (old_txid, new_txid) = (old.txid(), new.txid());
        let mut changes = ChangeSet::default();
        let locks = |transaction: &Transaction| -> BTreeSet<LockHash> {
            transaction.outputs.iter().map(|output| output.lock).filter(|lock| !self.is_change(lock)).collect()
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
}

/// More names would push the rest of the line out of sight.
const MAX_NAMES: usize = 3;

/// For each transaction a node reads a whole block. For more than this many the owner is told why it takes a while.
const MANY: usize = 500;

impl Wallet {
    /// Whether the label of a payment depends on the transaction itself. Without any labels no transaction need be read.
    pub fn needs_details(&self, entry: &Entry) -> bool {
        let state = self.file.state();
        let first = OutPoint { txid: entry.txid, index: 0 };
        let last = OutPoint { txid: entry.txid, index: u32::MAX };
        !state.transaction_labels.contains_key(&entry.txid)
            && (entry.is_ours && !(state.address_labels.is_empty() && state.coin_labels.is_empty())
                || state.coin_labels.range(first..=last).next().is_some())
    }

    /// Reads the transactions of these payments, unless they are in the cache. Some stay unknown, because pruned nodes keep only the newest blocks.
    pub fn read_details(&mut self, nodes: &mut Nodes, snapshot: &Snapshot, entries: &[&Entry]) {
        let mut wanted: Vec<Txid> = Vec::new();
        for entry in entries {
            if self.cache.details(&entry.txid).is_some() {
                continue;
            }
            let noted = || self.file.state().noted.get(&entry.txid).map(|noted| &noted.transaction);
            match self.book.graph().get(&entry.txid).or_else(noted) {
                Some(kept) => self.cache.learn(entry.txid, kept),
                None if entry.ended.is_none() => wanted.push(entry.txid),
                None => {}
            }
        }
        if wanted.len() > MANY {
            self.events.emit(ProgressEvent::FetchingTransactions { count: wanted.len() });
        }
        for txid in wanted {
            match known(nodes.raw_transaction(&txid)) {
                Ok(found) => found.iter().for_each(|transaction| self.cache.learn(txid, transaction)),
                // The node has pruned this block, and so all older ones.
                Err(_) => break,
            }
        }
        self.try_save_cache(snapshot);
    }

    /// The label of a payment, or else the labels of its recipients. The labels of the coins that it spends do not matter.
    pub fn label_of(&self, entry: &Entry) -> Option<String> {
        let state = self.file.state();
        if let Some(label) = state.transaction_labels.get(&entry.txid) {
            return Some(label.to_string());
        }
        let mut names: Vec<String> = Vec::new();
        for (coin, lock) in self.paid_by(entry) {
            let label = coin.and_then(|coin| state.coin_labels.get(&coin)).or_else(|| state.address_labels.get(&lock));
            let name = label.map(ToString::to_string);
            names.extend(name.filter(|name| !names.contains(name)));
        }
        (!names.is_empty()).then(|| few(&names, MAX_NAMES))
    }

    /// Empty if the recipients are not known.
    pub fn recipients_of(&self, entry: &Entry) -> Vec<Address> {
        let mut locks: Vec<LockHash> = self.paid_by(entry).into_iter().map(|(_, lock)| lock).collect();
        let mut seen = BTreeSet::new();
        locks.retain(|lock| seen.insert(*lock));
        locks.into_iter().map(|lock| self.address_to(lock)).collect()
    }

    /// The memo of a payment, in hex if it is not text. `None` if there is none, or if it is not known.
    pub fn memo_of(&self, txid: &Txid) -> Option<String> {
        let memo = &self.cache.details(txid)?.memo;
        let in_hex = || format!("0x{}", hex::encode(memo));
        (!memo.is_empty()).then(|| readable(memo).map_or_else(in_hex, str::to_owned))
    }

    /// The outputs that matter: in a payment from this wallet those that are not change, in a payment from others those to this wallet.
    fn paid_by(&self, entry: &Entry) -> Vec<(Option<OutPoint>, LockHash)> {
        let Some(details) = self.cache.details(&entry.txid) else {
            // In a payment from others each address of the wallet was paid.
            let paths = entry.paths.iter().filter(|_| !entry.is_ours);
            return paths.filter_map(|path| Some((None, self.addresses.known_lock(*path)?))).collect();
        };
        let keychain = |lock: &LockHash| self.addresses.path_of(lock).map(|path| path.keychain);
        let is_meant = |(_, lock): &(u32, LockHash)| match entry.is_ours {
            true => keychain(lock) != Some(Keychain::Change),
            false => keychain(lock).is_some(),
        };
        let mut outputs = details.outputs.clone();
        if outputs.iter().any(is_meant) {
            outputs.retain(is_meant);
        }
        let place = |(index, lock)| (Some(OutPoint { txid: entry.txid, index }), lock);
        outputs.into_iter().map(place).collect()
    }
}

/// The first names of a list, and how many more there are: `Anna, Bob and 3 more`.
pub fn few(names: &[String], most: usize) -> String {
    match names.split_at_checked(most) {
        Some((first, rest)) if !rest.is_empty() => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}
