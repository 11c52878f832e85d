//! Asks the nodes what the orders need to know: where their transactions are, which of their coins are missing, and who has spent these instead.
//! This file only collects facts. [`crate::orders`] draws the conclusions.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use super::Wallet;
use crate::keys::Keychain;
use crate::ledger::{OwnedCoin, Record, Snapshot, spends_any};
use crate::orders::{Book, Place, Stage, View};
use crate::policies::UnixTime;
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError, Result, coins_at};

/// A search reads at most this many transactions. Most addresses are used only once.
const MAX_READ: usize = 200;

/// An attempt adds ancestors of about this many bytes to the wallet file. With fewer ancestors, a blocked order may have to wait longer.
const MAX_ANCESTOR_BYTES: usize = 100_000;

/// The history and the coins of locks that are not the wallet's addresses: policies, swept keys, and people who paid the wallet.
#[derive(Default)]
struct Foreign {
    records: BTreeMap<Txid, Record>,
    /// The transactions that spend from each lock, the oldest first.
    spenders: BTreeMap<LockHash, Vec<Txid>>,
}

impl Wallet {
    /// Reads the stored orders, and finds out what the chain and the mempool say about them.
    pub(super) fn observe(&mut self, nodes: &mut Nodes, snapshot: &Snapshot) -> Result<()> {
        let row_of = |lock: &LockHash| self.addresses.path_of(lock).map(|path| path.keychain);
        let mut book = self.file.state().upgraded_book(row_of, &self.params.address_prefix);
        let mut view = View::default();
        if !book.orders.is_empty() {
            let own = snapshot.waiting.iter().chain(self.ledger.records());
            let mut records: BTreeMap<Txid, &Record> = own.map(|record| (record.txid, record)).collect();
            let foreign = self.ask_about_foreign(nodes, &book, &records)?;
            records.extend(foreign.records.iter().map(|(txid, record)| (*txid, record)));
            let place = |txid: &Txid| Some((*txid, Place::at(records.get(txid)?.height, snapshot.height)));
            view.places = book.graph.0.keys().filter_map(place).collect();
            for rival in self.find_missing(nodes, snapshot, (&book, &mut view), (&records, &foreign))? {
                view.places.extend(place(&rival.txid()));
                book.graph.insert(rival);
            }
            view.orphaned = find_orphaned(nodes, &book, &view, snapshot.height)?;
            book.adopt(&view, UnixTime::now());
            complete_attempts(nodes, &mut book, &records)?;
        }
        if nodes.light_client().is_some() {
            let is_hidden = |txid: &Txid| book.graph.get(txid).is_some_and(|paid| !self.touches(paid));
            let accepted = book.attempts().filter(|attempt| attempt.stage == Stage::Accepted);
            view.hidden = accepted.map(|attempt| attempt.txid).filter(is_hidden).collect();
        }
        // The blocks that the node lacks may have these coins.
        if snapshot.is_behind {
            view.missing.clear();
        }
        (self.book, self.view) = (book, view);
        Ok(())
    }

    pub fn is_change(&self, lock: &LockHash) -> bool {
        self.addresses.path_of(lock).is_some_and(|path| path.keychain == Keychain::Change)
    }

    fn touches(&self, transaction: &Transaction) -> bool {
        let paid = transaction.outputs.iter().map(|output| output.lock);
        transaction.inputs.iter().map(lock_of).chain(paid).any(|lock| self.addresses.contains(&lock))
    }

    /// Asks about the locks that stored transactions spend from, unless the wallet's own history has those transactions.
    fn ask_about_foreign(&self, nodes: &mut Nodes, book: &Book, own: &BTreeMap<Txid, &Record>) -> Result<Foreign> {
        let mut foreign = Foreign::default();
        if nodes.light_client().is_some() {
            return Ok(foreign);
        }
        // The answer about the attempts usually shows their ancestors too.
        let attempts: Vec<Txid> = book.attempts().map(|attempt| attempt.txid).collect();
        for group in [attempts, book.graph.0.keys().copied().collect()] {
            let unknown = group.iter().filter(|txid| !own.contains_key(txid) && !foreign.records.contains_key(txid));
            let locks =
                unknown.filter_map(|txid| book.graph.get(txid)).flat_map(|spender| &spender.inputs).map(lock_of);
            let locks = locks.filter(|lock| !self.addresses.contains(lock) && !foreign.spenders.contains_key(lock));
            let locks: BTreeSet<LockHash> = locks.collect();
            foreign.spenders.extend(locks.iter().map(|lock| (*lock, Vec::new())));
            for part in self.addresses_of(&locks).chunks(MAX_ADDRESSES) {
                for entry in nodes.ask(|node| node.address_history(part, None))?.transactions {
                    for address in entry.addresses.iter().filter(|_| entry.spent > Amount::ZERO) {
                        foreign.spenders.entry(address.lock).or_default().push(entry.txid);
                    }
                    foreign.records.insert(entry.txid, Record::of(entry, Vec::new()));
                }
            }
        }
        Ok(foreign)
    }

    /// Fills [`View::missing`], and returns the transactions that have spent those coins.
    fn find_missing(
        &self,
        nodes: &mut Nodes,
        snapshot: &Snapshot,
        (book, view): (&Book, &mut View),
        (records, foreign): (&BTreeMap<Txid, &Record>, &Foreign),
    ) -> Result<Vec<Transaction>> {
        let open: Vec<(Txid, Input)> = book.review(view).open_inputs().map(|(by, input)| (by, input.clone())).collect();
        let mut coins: BTreeMap<OutPoint, Option<Txid>> =
            snapshot.coins.iter().filter(|_| !open.is_empty()).map(|coin| (coin.outpoint, coin.spent_by)).collect();
        let asked = open.iter().map(|(_, input)| lock_of(input)).filter(|lock| foreign.spenders.contains_key(lock));
        let asked = self.addresses_of(&asked.collect());
        if !asked.is_empty() {
            let found = coins_at(nodes, &asked)?.utxos.into_iter();
            coins.extend(found.map(|coin| (OutPoint { txid: coin.txid, index: coin.index }, coin.spent_by)));
        }
        let mut rivals: Vec<Transaction> = Vec::new();
        for (txid, input) in open {
            let (lock, path) = (lock_of(&input), self.addresses.path_of(&lock_of(&input)));
            let suspects: Vec<Txid> = match (coins.get(&input.outpoint), path, foreign.spenders.get(&lock)) {
                (Some(None), ..) => continue,
                (Some(Some(spender)), ..) => vec![*spender],
                // Light mode cannot see this coin. It sees a rival only if that pays the wallet too.
                (None, None, None) => {
                    rivals
                        .extend(book.graph.get(&txid).and_then(|old| self.successor_of(nodes, old, &snapshot.waiting)));
                    continue;
                }
                // The chain does not have the transaction that made the coin.
                (None, ..) if !records.contains_key(&input.outpoint.txid) => Vec::new(),
                (None, None, Some(spenders)) => spenders.iter().rev().copied().collect(),
                (None, Some(path), _) => {
                    let spenders =
                        self.ledger.records().filter(|record| record.is_ours() && record.paths.contains(&path));
                    spenders.map(|record| record.txid).collect()
                }
            };
            view.missing.insert(input.outpoint);
            let inputs = [input];
            if !rivals.iter().any(|rival| spends_any(rival, &inputs)) {
                rivals.extend(find_rival(
                    nodes,
                    &inputs,
                    suspects.into_iter().filter(|txid| !book.graph.contains(txid)),
                )?);
            }
        }
        Ok(rivals)
    }

    /// The transaction that pays the same addresses of this wallet as `payment`, and spends one of its coins.
    pub(super) fn successor_of(
        &self,
        nodes: &mut Nodes,
        payment: &Transaction,
        waiting: &[Record],
    ) -> Option<Transaction> {
        let paths: Vec<_> = payment.outputs.iter().filter_map(|output| self.addresses.path_of(&output.lock)).collect();
        let touches = |record: &&Record| record.paths.iter().any(|path| paths.contains(path));
        let suspects = waiting.iter().chain(self.ledger.records()).filter(touches).map(|record| record.txid);
        find_rival(nodes, &payment.inputs, suspects.take(MAX_SUCCESSORS)).ok()?
    }

    /// Adds the ancestors of these coins to the book, as far as they are not final and concern the wallet. With them the wallet can send a lost
    /// parent again, and can tell which coins descend from a rival.
    pub fn learn_ancestors(&mut self, nodes: &mut Nodes, snapshot: &Snapshot, coins: &[OwnedCoin]) {
        let own = snapshot.waiting.iter().chain(self.ledger.records()).map(|record| (record.txid, record.height));
        let heights = own.chain(coins.iter().map(|coin| (coin.outpoint.txid, coin.height)));
        let places = heights.map(|(txid, height)| (txid, Place::at(height, snapshot.height)));
        let mut recent: BTreeMap<Txid, Place> = places.filter(|(_, place)| *place != Place::Final).collect();
        let mut open: Vec<Txid> = coins.iter().filter(|coin| !coin.coinbase).map(|coin| coin.outpoint.txid).collect();
        let (mut count, mut bytes) = (0, 0);
        while let Some(txid) = open.pop().filter(|_| count < MAX_READ && bytes < MAX_ANCESTOR_BYTES) {
            let Some(place) = recent.remove(&txid).filter(|_| !self.book.graph.contains(&txid)) else { continue };
            count += 1;
            let Ok(found) = fetch(nodes, &txid) else { return };
            if let Some(transaction) = found.filter(|transaction| !transaction.is_coinbase()) {
                bytes += transaction.encoded_size();
                open.extend(transaction.inputs.iter().map(|input| input.outpoint.txid));
                self.view.places.insert(txid, place);
                self.book.graph.insert(transaction);
            }
        }
    }

    pub(super) fn addresses_of(&self, locks: &BTreeSet<LockHash>) -> Vec<Address> {
        locks.iter().map(|lock| self.address_to(*lock)).collect()
    }
}

/// The search for a successor may find nothing, and is then repeated with each look.
const MAX_SUCCESSORS: usize = 10;

fn lock_of(input: &Input) -> LockHash {
    input.witness.policy.hash()
}

fn find_orphaned(nodes: &mut Nodes, book: &Book, view: &View, tip: Height) -> Result<BTreeSet<Txid>> {
    let mut orphaned = BTreeSet::new();
    for (txid, stored) in &book.graph.0 {
        if let Some((height, block)) = stored.reward
            && Place::at(Some(height), tip) == Place::Final
            && book.graph.inputs(txid).any(|coin| view.missing.contains(&coin))
            && nodes.block_hash(height)?.is_some_and(|other| other != block)
        {
            orphaned.insert(*txid);
        }
    }
    Ok(orphaned)
}

/// Adds what only a node knows about attempts that others have finished: the fee, and the signatures.
fn complete_attempts(nodes: &mut Nodes, book: &mut Book, records: &BTreeMap<Txid, &Record>) -> Result<()> {
    for attempt in book.orders.iter_mut().flat_map(|order| &mut order.attempts) {
        let Some(record) = records.get(&attempt.txid) else { continue };
        attempt.fee = attempt.fee.max(record.fee);
        if attempt.stage == Stage::Draft
            && let Some(signed) = fetch(nodes, &attempt.txid)?
        {
            book.graph.insert(signed);
            attempt.stage = Stage::Accepted;
        }
    }
    Ok(())
}

/// The first of these transactions that spends a coin of these inputs.
fn find_rival(nodes: &mut Nodes, inputs: &[Input], txids: impl Iterator<Item = Txid>) -> Result<Option<Transaction>> {
    for txid in txids.take(MAX_READ) {
        match fetch(nodes, &txid)? {
            Some(found) if spends_any(&found, inputs) => return Ok(Some(found)),
            Some(_) => {}
            // The node has pruned this block, and so all older ones.
            None => break,
        }
    }
    Ok(None)
}

/// Returns `None` if the node does not have the transaction, and fails if no node answers.
fn fetch(nodes: &mut Nodes, txid: &Txid) -> Result<Option<Transaction>, NodesError> {
    match nodes.raw_transaction(txid) {
        Err(error) if error.is_unreachable() => Err(error),
        fetched => Ok(fetched.ok()),
    }
}
