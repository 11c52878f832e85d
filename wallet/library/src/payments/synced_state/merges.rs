//! The transactions of `coins merge` have megabytes, and every command would read them until they are final. But nobody
//! waits for a merge: if it gets lost, its coins are still the wallet's. So after a few blocks the book keeps only its
//! order, unless a payment spends from it. After a reorg, the node's stale block has the transaction.
//!
//! If the node lacks that block, the owner must merge again.

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::ledger::{Ledger, confirmations};
use tally_wallet_core::orders::{Book, Order, Stored};

use super::SyncedState;
use crate::payments::chain_data::ChainData;
use crate::payments::lookup::{fetch, lock_of};
use crate::sources::{Nodes, Result};

/// Smaller transfers do not slow the wallet down.
const MIN_INPUTS: usize = 50;
const MIN_CONFIRMATIONS: u32 = 3;

impl SyncedState {
    /// The merges that the book need not keep. A sweep is not among them, because its keys may be gone.
    pub(in crate::payments) fn buried_merges(&self, chain: &ChainData) -> Vec<Txid> {
        let is_merge = |transaction: &Transaction| {
            transaction.inputs.len() >= MIN_INPUTS
                && transaction.inputs.iter().all(|input| chain.addresses.contains(&lock_of(input)))
        };

        let confirmed = chain.ledger.find(&transfers(&self.book).collect()).into_iter();
        let buried = confirmed.filter(|record| confirmations(record.height, self.snapshot.height) >= MIN_CONFIRMATIONS);
        buried.map(|record| record.txid).filter(|txid| self.book.graph().get(txid).is_some_and(is_merge)).collect()
    }
}

/// The merges of which the book has only the order.
pub(super) fn forgotten_merges(book: &Book) -> impl Iterator<Item = Txid> {
    transfers(book).filter(|txid| !book.graph().contains(txid))
}

/// Fetches those that have left the chain, so that the wallet can send them again.
pub(super) fn recover_merges(book: &Book, ledger: &Ledger, nodes: &mut Nodes) -> Result<Vec<Stored>> {
    let mut forgotten = forgotten_merges(book).collect();
    for confirmed in ledger.find(&forgotten) {
        forgotten.remove(&confirmed.txid);
    }

    let mut recovered = Vec::new();
    for txid in forgotten {
        recovered.extend(fetch(nodes, &txid)?.or_else(|| nodes.lost_transaction(&txid)).map(Stored::from));
    }
    Ok(recovered)
}

fn transfers(book: &Book) -> impl Iterator<Item = Txid> {
    let orders = book.orders().iter().filter(|order| order.terms().recipients.is_empty());
    orders.flat_map(Order::attempts).filter(|attempt| attempt.is_expected()).map(|attempt| attempt.txid)
}
