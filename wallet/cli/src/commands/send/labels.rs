//! The labels that the rows of a table give to outputs and to addresses.

use std::collections::BTreeMap;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Output;
use tally_wallet_core::ledger::Label;
use tally_wallet_core::plan::Payment;
use tally_wallet_library::payments::history;

use crate::recipients::Payee;

/// Finds the output of each row of a table. The transaction has them in another order.
pub(super) fn output_labels(payment: &Payment, payees: &[Payee]) -> BTreeMap<u32, Label> {
    let mut labels = BTreeMap::new();
    for (payee, value) in payees.iter().zip(&payment.amounts) {
        let Some(label) = &payee.label else { continue };

        let paid = Output { value: *value, lock: payee.address.lock };
        let found = (0..).zip(&payment.outputs).find(|(index, output)| **output == paid && !labels.contains_key(index));
        labels.extend(found.map(|(index, _)| (index, label.clone())));
    }
    labels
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
