//! The ancestors of the coins that an attempt spends. With them the wallet can send a lost parent again, can tell which coins descend from a rival,
//! and notices when the double spend of an ancestor is final. After a reorg no node has them any more, so the wallet fetches them beforehand.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;
use tally_wallet_core::ledger::{Ledger, OwnedCoin};
use tally_wallet_core::orders::{Book, Event, Place, Stored, View};

use super::SyncedState;
use super::merges::forgotten_merges;
use crate::payments::Result;
use crate::payments::lookup::{MAX_READ, fetch};
use crate::sources::{Nodes, NodesError};

/// An attempt adds ancestors of about this many bytes to the wallet file. If a conflict lies beyond them, only `abandon` ends the order.
/// It also adds at most `MAX_READ` (200) of them.
const MAX_BYTES: usize = 100_000;

#[derive(Default)]
pub(in crate::payments) struct Ancestors {
    transactions: Vec<Stored>,
    places: BTreeMap<Txid, Place>,
}

impl Ancestors {
    pub fn add_to(self, book: &mut Book, view: &mut View) -> Result<()> {
        view.places.extend(self.places);
        book.handle(view, Event::Fetched(self.transactions))?;
        Ok(())
    }
}

impl SyncedState {
    /// The ancestors that are not final, and that the book lacks: first the wallet's own, then the nearest of the others.
    /// Light mode knows only its own.
    pub(in crate::payments) fn fetch_ancestors(
        &self,
        ledger: &Ledger,
        nodes: &mut Nodes,
        coins: &[OwnedCoin],
    ) -> Result<Ancestors> {
        let tip = self.snapshot.height;
        let records = self.snapshot.waiting.iter().map(|record| (record.txid, record.height));
        let mut own: BTreeMap<Txid, Option<Height>> =
            records.chain(coins.iter().map(|coin| (coin.outpoint.txid, coin.height))).collect();

        let mut open: VecDeque<Txid> =
            coins.iter().filter(|coin| !coin.coinbase).map(|coin| coin.outpoint.txid).collect();
        let merges: BTreeSet<Txid> = forgotten_merges(&self.book).collect();
        let mut seen = BTreeSet::new();
        let mut ancestors = Ancestors::default();
        let mut rewards = BTreeMap::new();
        let mut bytes = 0;
        let is_final = |height: &Option<Height>| Place::at(*height, tip) == Place::Final;

        while let Some(txid) = open.pop_front() {
            // A merge that the book has forgotten comes back in any case: the payment waits for it.
            if (seen.len() >= MAX_READ || bytes >= MAX_BYTES) && !merges.contains(&txid) {
                continue;
            }
            if self.book.graph().contains(&txid) || own.get(&txid).is_some_and(is_final) || !seen.insert(txid) {
                continue;
            }
            let height = match own.get(&txid).copied().map_or_else(|| height_of(nodes, &txid, tip), Ok) {
                Ok(height) if !is_final(&height) => height,
                Err(error) if error.is_unreachable() => break,
                _ => continue,
            };
            let Ok(found) = fetch(nodes, &txid) else { break };
            let Some(transaction) = found else { continue };

            if let Some(height) = height.filter(|_| transaction.is_coinbase()) {
                rewards.extend(nodes.block_hash(height)?.map(|block| (txid, (height, block))));
                continue;
            }
            let parents = transaction.inputs.iter().map(|input| input.outpoint.txid).collect();
            own.extend(ledger.find(&parents).iter().map(|record| (record.txid, record.height)));
            for parent in transaction.inputs.iter().map(|input| input.outpoint.txid) {
                if own.contains_key(&parent) { open.push_front(parent) } else { open.push_back(parent) }
            }
            bytes += transaction.encoded_size();
            ancestors.places.insert(txid, Place::at(height, tip));
            ancestors.transactions.push(transaction.into());
        }

        for Stored { transaction, reward } in &mut ancestors.transactions {
            *reward = transaction.inputs.iter().filter_map(|input| rewards.get(&input.outpoint.txid)).max().copied();
        }
        Ok(ancestors)
    }
}

/// `None` in the mempool.
fn height_of(nodes: &mut Nodes, txid: &Txid, tip: Height) -> Result<Option<Height>, NodesError> {
    let Some(place) = nodes.describe(txid)?.place else { return Ok(None) };
    Ok(tip.next().checked_sub_blocks(place.confirmations))
}
