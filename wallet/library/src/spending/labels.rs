//! The labels of a payment, and those that the rows of a table give to its outputs and addresses.

use std::collections::BTreeMap;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Output;
use tally_wallet_core::ledger::Label;
use tally_wallet_core::orders::SendRequest;
use tally_wallet_core::plan::Payment;

use super::{LockedWallet, Payee};
use crate::payments::{NewLabels, OnlineWallet, history};

impl LockedWallet {
    pub(super) fn labels_of(&mut self, request: &SendRequest, payees: &[Payee], payment: &Payment) -> NewLabels {
        let OnlineWallet { wallet, nodes } = &mut self.online;
        NewLabels {
            transaction: request.options.label.clone(),
            outputs: output_labels(payment, payees),
            addresses: history::relabel_addresses(wallet, &self.synced, nodes, address_labels(payees)),
        }
    }
}

/// Finds the output of each row of a table. The transaction has them in another order.
fn output_labels(payment: &Payment, payees: &[Payee]) -> BTreeMap<u32, Label> {
    let mut labels = BTreeMap::new();
    for (payee, value) in payees.iter().zip(&payment.amounts) {
        let Some(label) = &payee.label else { continue };

        let paid = Output { value: *value, lock: payee.address.lock };
        let found = (0..).zip(&payment.outputs).find(|(index, output)| **output == paid && !labels.contains_key(index));
        labels.extend(found.map(|(index, _)| (index, label.clone())));
    }
    labels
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
