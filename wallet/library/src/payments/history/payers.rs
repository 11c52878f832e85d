//! Who has paid the wallet. The ledger has only the wallet's own inputs, so this reads the transactions.

use std::collections::BTreeMap;

use tally_present::names::Name;
use tally_present::owners::Owners;
use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::Entry;

use crate::payments::Wallet;
use crate::sources::{Nodes, known};

/// A node reads a whole block for each transaction, and the cache keeps no inputs.
const MAX_READ: usize = 200;

/// The payers of the first [`MAX_READ`] of these payments. A payer must be known to own all inputs.
pub fn find_payers<'a>(
    wallet: &Wallet,
    nodes: &mut Nodes,
    owners: &Owners,
    received: impl Iterator<Item = &'a Entry>,
) -> BTreeMap<Txid, Name> {
    let mut payers = BTreeMap::new();
    for entry in received.take(MAX_READ) {
        // A payment that a double spend has removed is in the wallet file, or among those that the node has dropped.
        let transaction = match wallet.file.state().noted.get(&entry.txid) {
            Some(noted) => Ok(Some(noted.transaction.clone())),
            None if entry.ended.is_some() => Ok(nodes.lost_transaction(&entry.txid)),
            None => known(nodes.raw_transaction(&entry.txid)),
        };

        // The history is right without names, and a node that has failed would delay each further one.
        let Ok(transaction) = transaction else { break };
        if let Some(payer) = transaction.and_then(|transaction| owners.parties(&transaction).payer) {
            payers.insert(entry.txid, payer.clone());
        }
    }
    payers
}
