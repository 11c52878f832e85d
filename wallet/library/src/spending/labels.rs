//! The labels of a payment, and those that the rows of a table give to its outputs and addresses.

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Output};
use tally_wallet_core::ledger::{ChangeSet, Label};

use super::{Payee, Plan, PlanKind};
use crate::payments::history;

impl Plan {
    pub(super) fn labels(&self, txid: Txid) -> ChangeSet {
        let PlanKind::Payment(details) = &self.kind else { return ChangeSet::default() };
        let mut labels = details.address_labels.clone();
        labels.transaction_labels.extend(details.label.clone().map(|label| (txid, Some(label))));

        // The transaction has the outputs in another order than the table has its rows.
        for (payee, value) in details.payees.iter().zip(&self.payment.amounts) {
            let Some(label) = &payee.label else { continue };

            let paid = Output { value: *value, lock: payee.address.lock };
            let equal = (0..).zip(&self.payment.outputs).filter(|(_, output)| **output == paid);
            let mut coins = equal.map(|(index, _)| OutPoint { txid, index });
            if let Some(coin) = coins.find(|coin| !labels.coin_labels.contains_key(coin)) {
                labels.coin_labels.insert(coin, Some(label.clone()));
            }
        }
        labels
    }
}

pub(super) fn address_labels(payees: &[Payee]) -> BTreeMap<LockHash, Label> {
    let mut labels: BTreeMap<LockHash, Vec<&str>> = BTreeMap::new();
    for (address, label) in payees.iter().filter_map(|payee| Some((&payee.address, payee.label.as_ref()?.as_str()))) {
        let known = labels.entry(address.lock).or_default();
        if !known.contains(&label) {
            known.push(label);
        }
    }
    labels.into_iter().filter_map(|(lock, texts)| Some((lock, history::join_rows(&texts)?))).collect()
}
