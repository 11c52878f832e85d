//! The ancestors of the coins that an attempt spends. With them the wallet can send a lost parent again, can tell which coins descend from a rival,
//! and notices when the double spend of an ancestor is final. After a reorg no node has them any more, so the wallet fetches them beforehand.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_rpc::error::MISC_ERROR;
use tally_wallet_core::ledger::{Ledger, OwnedCoin};
use tally_wallet_core::orders::{Book, Event, Place, Stored, View};

use super::SyncedState;
use super::merges::forgotten_merges;
use crate::payments::Result;
use crate::payments::lookup::MAX_READ;
use crate::sources::{Nodes, NodesError, known};

/// An attempt adds ancestors of about this many bytes to the wallet file. If a conflict lies beyond them, only `abandon` ends the order.
/// It also adds at most `MAX_READ` (200) of them.
const MAX_BYTES: usize = 100_000;

#[derive(Default)]
pub(crate) struct Ancestors {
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
    ///
    /// It leaves out those that [the node lacks](unless_missing). Any other failure stops the command before it stores
    /// its attempt, because the wallet searches only then. That is as safe as a crash at this point.
    pub(crate) fn fetch_ancestors(&self, ledger: &Ledger, nodes: &mut Nodes, coins: &[OwnedCoin]) -> Result<Ancestors> {
        let mut search = Search::new(self, ledger, coins);
        while let Some(txid) = search.next_txid() {
            search.visit(nodes, txid)?;
        }
        Ok(search.finish())
    }
}

/// A walk from coins to their ancestors. It does not go beyond final transactions, rewards, and those of the book.
struct Search<'a> {
    book: &'a Book,
    ledger: &'a Ledger,
    tip: Height,
    forgotten_merges: BTreeSet<Txid>,
    /// The heights of the wallet's own transactions, for which no node must be asked. `None` in the mempool.
    own_heights: BTreeMap<Txid, Option<Height>>,
    queue: VecDeque<Txid>,
    visited: BTreeSet<Txid>,
    /// The blocks of the coinbase transactions that it has met.
    rewards: BTreeMap<Txid, (Height, BlockHash)>,
    found: Ancestors,
    found_bytes: usize,
}

impl<'a> Search<'a> {
    fn new(synced: &'a SyncedState, ledger: &'a Ledger, coins: &[OwnedCoin]) -> Search<'a> {
        let waiting = synced.snapshot.waiting.iter().map(|record| (record.txid, record.height));
        let parents = coins.iter().map(|coin| (coin.outpoint.txid, coin.height));

        Search {
            book: &synced.book,
            ledger,
            tip: synced.snapshot.height,
            forgotten_merges: forgotten_merges(&synced.book).collect(),
            own_heights: waiting.chain(parents).collect(),
            queue: coins.iter().filter(|coin| !coin.coinbase).map(|coin| coin.outpoint.txid).collect(),
            visited: BTreeSet::new(),
            rewards: BTreeMap::new(),
            found: Ancestors::default(),
            found_bytes: 0,
        }
    }

    fn next_txid(&mut self) -> Option<Txid> {
        while let Some(txid) = self.queue.pop_front() {
            if self.has_room_for(&txid) && self.needs(&txid) && self.visited.insert(txid) {
                return Some(txid);
            }
        }
        None
    }

    /// A merge that the book has forgotten comes back in any case: the payment waits for it.
    fn has_room_for(&self, txid: &Txid) -> bool {
        (self.visited.len() < MAX_READ && self.found_bytes < MAX_BYTES) || self.forgotten_merges.contains(txid)
    }

    /// As far as the wallet can tell without a node.
    fn needs(&self, txid: &Txid) -> bool {
        !self.book.graph().contains(txid) && !self.own_heights.get(txid).is_some_and(|height| self.is_final(*height))
    }

    fn is_final(&self, height: Option<Height>) -> bool {
        Place::at(height, self.tip) == Place::Final
    }

    fn visit(&mut self, nodes: &mut Nodes, txid: Txid) -> Result<(), NodesError> {
        let height = unless_missing(self.height_of(nodes, &txid))?;
        let Some(height) = height.filter(|height| !self.is_final(*height)) else { return Ok(()) };
        let Some(transaction) = unless_missing(nodes.raw_transaction(&txid))? else { return Ok(()) };

        if let Some(height) = height.filter(|_| transaction.is_coinbase()) {
            self.rewards.extend(nodes.block_hash(height)?.map(|block| (txid, (height, block))));
        } else {
            self.queue_parents(&transaction);
            self.found_bytes += transaction.encoded_size();
            self.found.places.insert(txid, Place::at(height, self.tip));
            self.found.transactions.push(transaction.into());
        }
        Ok(())
    }

    /// `None` in the mempool.
    fn height_of(&self, nodes: &mut Nodes, txid: &Txid) -> Result<Option<Height>, NodesError> {
        if let Some(height) = self.own_heights.get(txid) {
            return Ok(*height);
        }

        let place = nodes.describe(txid)?.place;
        Ok(place.and_then(|place| self.tip.next().checked_sub_blocks(place.confirmations)))
    }

    fn queue_parents(&mut self, transaction: &Transaction) {
        let parents = transaction.inputs.iter().map(|input| input.outpoint.txid);
        let own = self.ledger.find(&parents.clone().collect());
        self.own_heights.extend(own.iter().map(|record| (record.txid, record.height)));

        for parent in parents {
            if self.own_heights.contains_key(&parent) {
                self.queue.push_front(parent);
            } else {
                self.queue.push_back(parent);
            }
        }
    }

    /// Gives each ancestor the block of the newest reward that it spends.
    fn finish(mut self) -> Ancestors {
        for Stored { transaction, reward } in &mut self.found.transactions {
            let blocks = transaction.inputs.iter().filter_map(|input| self.rewards.get(&input.outpoint.txid));
            *reward = blocks.max().copied();
        }
        self.found
    }
}

/// `None` if the node does not know a transaction or has pruned its block. Light mode knows only the wallet's own.
/// Missing history must never stop a new payment, a `bump` or a `cancel`.
fn unless_missing<T>(answer: Result<T, NodesError>) -> Result<Option<T>, NodesError> {
    match answer {
        // A node has no code of its own for a block that it lacks.
        Err(NodesError::Refused { source, .. }) if source.code == MISC_ERROR => Ok(None),
        answer => known(answer),
    }
}
