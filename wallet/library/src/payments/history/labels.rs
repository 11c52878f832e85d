//! What a payment is called. The label of a transaction comes first, then that of an output, then that of its address.

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_wallet_core::ledger::{ChangeSet, Entry, Label};

use super::details::{paid_by, read_details};
use crate::payments::lists::few;
use crate::payments::{SyncedState, Wallet};
use crate::sources::Nodes;

/// More names would push the rest of the line out of sight.
const MAX_NAMES: usize = 3;

const BETWEEN_ROWS: &str = ", ";

/// Whether the label of a payment depends on the transaction itself. Without any labels no transaction need be read.
pub fn needs_details(wallet: &Wallet, entry: &Entry) -> bool {
    let state = wallet.file.state();
    let first = OutPoint { txid: entry.txid, index: 0 };
    let last = OutPoint { txid: entry.txid, index: u32::MAX };
    let has_labelled_output = || state.coin_labels.range(first..=last).next().is_some();

    let has_any_labels = !state.address_labels.is_empty() || !state.coin_labels.is_empty();
    let may_pay_labelled = entry.is_ours && has_any_labels;
    !state.transaction_labels.contains_key(&entry.txid) && (may_pay_labelled || has_labelled_output())
}

/// The labels of a wallet's payments, as far as their [details](read_details) are known.
pub struct Labels<'a> {
    wallet: &'a Wallet,
    /// The addresses whose label is the text of a table's row, and the block of the first such row. `None` while that is
    /// unconfirmed. The text says nothing about the payments up to there.
    first_rows: BTreeMap<LockHash, Option<Height>>,
}

impl<'a> Labels<'a> {
    pub fn new(wallet: &'a Wallet) -> Labels<'a> {
        let state = wallet.file.state();
        let labelled = wallet.ledger().find(&state.coin_labels.keys().map(|coin| coin.txid).collect());
        let records = BTreeMap::from_iter(labelled.into_iter().map(|record| (record.txid, record)));
        let is_own_payment = |txid: &Txid| match records.get(txid) {
            Some(record) => record.is_ours(),
            None => state.book.order_with(txid).is_some(),
        };

        let mut first_rows = BTreeMap::new();
        for (coin, text) in &state.coin_labels {
            if let Some(details) = wallet.chain.cache.details(&coin.txid)
                && let Ok(position) = details.outputs.binary_search_by_key(&coin.index, |(index, _)| *index)
                && let (_, lock) = details.outputs[position]
                && state.address_labels.get(&lock).is_some_and(|label| is_made_of(label, text))
                // A coin that somebody else has paid is not a row.
                && (wallet.chain.addresses.path_of(&lock).is_none() || is_own_payment(&coin.txid))
            {
                let height = records.get(&coin.txid).and_then(|record| record.height);
                let first = first_rows.entry(lock).or_insert(height);
                *first = [*first, height].into_iter().flatten().min();
            }
        }
        Labels { wallet, first_rows }
    }

    /// The label of a payment, or else the labels of its recipients. Those of the coins that it spends do not matter.
    pub fn of_payment(&self, entry: &Entry) -> Option<String> {
        if let Some(label) = self.wallet.file.state().transaction_labels.get(&entry.txid) {
            return Some(label.to_string());
        }

        self.of_outputs(entry.height, paid_by(self.wallet, entry))
    }

    /// The labels of the outputs that an unconfirmed transaction pays to this wallet.
    pub(crate) fn of_received(&self, transaction: &Transaction) -> Option<String> {
        let txid = transaction.txid();
        let own = (0..).zip(&transaction.outputs).filter(|(_, output)| self.wallet.is_mine(&output.lock));
        self.of_outputs(None, own.map(|(index, output)| (Some(OutPoint { txid, index }), output.lock)).collect())
    }

    fn of_outputs(&self, height: Option<Height>, outputs: Vec<(Option<OutPoint>, LockHash)>) -> Option<String> {
        let mut names: Vec<String> = Vec::new();
        for (coin, lock) in outputs {
            let name = self.of_output(height, coin, &lock).map(ToString::to_string);
            names.extend(name.filter(|name| !names.contains(name)));
        }
        (!names.is_empty()).then(|| few(&names, MAX_NAMES))
    }

    /// `height` is that of the output's block, or `None` while it is unconfirmed.
    pub fn of_output(&self, height: Option<Height>, coin: Option<OutPoint>, lock: &LockHash) -> Option<&'a Label> {
        let state = self.wallet.file.state();
        let is_after = |row: &Option<Height>| row.is_some() && (height.is_none() || height > *row);
        let counts = self.first_rows.get(lock).is_none_or(is_after);

        coin.and_then(|coin| state.coin_labels.get(&coin)).or(state.address_labels.get(lock).filter(|_| counts))
    }
}

/// The label of an address that a table pays for several things.
pub fn join_rows(texts: &[&str]) -> Option<Label> {
    Label::fitted(&texts.join(BETWEEN_ROWS))
}

fn is_made_of(label: &Label, first_row: &Label) -> bool {
    let rest = label.as_str().strip_prefix(first_row.as_str());
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(BETWEEN_ROWS))
}

/// Labels addresses for a new payment. Their earlier payments keep the old labels, as labels of their outputs.
pub fn relabel_addresses(
    wallet: &mut Wallet,
    synced: &SyncedState,
    nodes: &mut Nodes,
    new: BTreeMap<LockHash, Label>,
) -> ChangeSet {
    let has_old_labels = new.keys().any(|lock| wallet.file.state().address_labels.contains_key(lock));
    let mut earlier = if has_old_labels { wallet.ledger().history(&synced.snapshot.waiting) } else { Vec::new() };
    earlier.retain(|entry| entry.is_ours || paid_by(wallet, entry).iter().any(|(_, lock)| new.contains_key(lock)));

    let mut changes = ChangeSet::default();
    if !earlier.is_empty() {
        read_details(wallet, synced, nodes, &Vec::from_iter(&earlier));

        let labels = Labels::new(wallet);
        for entry in &earlier {
            for (coin, lock) in paid_by(wallet, entry).into_iter().filter(|(_, lock)| new.contains_key(lock)) {
                let old = coin.zip(labels.of_output(entry.height, coin, &lock));
                changes.coin_labels.extend(old.map(|(coin, label)| (coin, Some(label.clone()))));
            }
        }
    }

    changes.address_labels.extend(new.into_iter().map(|(lock, label)| (lock, Some(label))));
    changes
}
