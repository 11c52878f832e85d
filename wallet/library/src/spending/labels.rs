//! The labels of a payment, and those that the rows of a table give to its outputs and addresses.

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Output};
use tally_wallet_core::ledger::{ChangeSet, Label};

use super::{LockedWallet, Payee, Plan, PlanKind};
use crate::payments::{OnlineWallet, history};

impl LockedWallet {
    pub(super) fn labels_of(&mut self, plan: &Plan, txid: Txid) -> ChangeSet {
        let PlanKind::Payment(details) = &plan.kind else { return ChangeSet::default() };
        let OnlineWallet { wallet, nodes } = &mut self.online;

        let mut labels = history::relabel_addresses(wallet, &self.synced, nodes, address_labels(&details.payees));
        labels.transaction_labels.extend(details.label.clone().map(|label| (txid, Some(label))));

        // The transaction has the outputs in another order than the table has its rows.
        for (payee, value) in details.payees.iter().zip(&plan.payment.amounts) {
            let Some(label) = &payee.label else { continue };

            let paid = Output { value: *value, lock: payee.address.lock };
            let equal = (0..).zip(&plan.payment.outputs).filter(|(_, output)| **output == paid);
            let mut coins = equal.map(|(index, _)| OutPoint { txid, index });
            if let Some(coin) = coins.find(|coin| !labels.coin_labels.contains_key(coin)) {
                labels.coin_labels.insert(coin, Some(label.clone()));
            }
        }
        labels
    }
}

fn address_labels(payees: &[Payee]) -> BTreeMap<LockHash, Label> {
    let mut labels: BTreeMap<LockHash, Vec<&str>> = BTreeMap::new();
    for (address, label) in payees.iter().filter_map(|payee| Some((&payee.address, payee.label.as_ref()?.as_str()))) {
        let known = labels.entry(address.lock).or_default();
        if !known.contains(&label) {
            known.push(label);
        }
    }
    labels.into_iter().filter_map(|(lock, texts)| Some((lock, history::join_rows(&texts)?))).collect()
}
