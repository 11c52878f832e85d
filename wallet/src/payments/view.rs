//! Asks the nodes what the orders need to know: where their transactions are, which of their coins are missing, and who
//! has spent these instead. This file only collects facts. [`crate::orders`] draws the conclusions.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use super::Wallet;
use crate::keys::Keychain;
use crate::ledger::{Record, Snapshot, spends_any};
use crate::orders::{Book, Effect, Event, FINAL_DEPTH, Facts, Order, Place, Stored, View};
use crate::policies::UnixTime;
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError, Result, read_coins, read_history};

/// A search reads at most this many transactions. Most addresses are used only once.
pub(super) const MAX_READ: usize = 200;

/// The history and the coins of locks that are not the wallet's addresses: policies, swept keys, and people who paid
/// the wallet.
#[derive(Default)]
struct Foreign {
    records: BTreeMap<Txid, Record>,
    /// The transactions that spend from each lock, the oldest first.
    spenders: BTreeMap<LockHash, Vec<Txid>>,
}

impl Wallet {
    /// Reads the stored orders, and finds out what the chain and the mempool say about them. Returns what to send
    /// again.
    pub(super) fn observe(&mut self, nodes: &mut Nodes, snapshot: &Snapshot) -> super::Result<Vec<Effect>> {
        let row_of = |lock: &LockHash| self.addresses.path_of(lock).map(|path| path.keychain);
        let mut book = self.file.state().upgraded_book(row_of, &self.params.address_prefix);
        let mut view = View::default();
        let mut facts = Facts { now: UnixTime::now(), contracts: self.contracts(), ..Facts::default() };

        if !book.orders().is_empty() {
            let stored = book.graph().0.keys();
            let parents = stored.clone().flat_map(|txid| book.graph().inputs(txid)).map(|coin| coin.txid);
            let own = snapshot.waiting.iter().chain(self.ledger.find(&stored.copied().chain(parents).collect()));
            let mut records: BTreeMap<Txid, &Record> = own.map(|record| (record.txid, record)).collect();
            let foreign = self.ask_about_foreign(nodes, &book, &records, snapshot.height)?;
            records.extend(foreign.records.iter().map(|(txid, record)| (*txid, record)));
            view = locate(&book, |txid| records.get(txid).copied(), snapshot.height);

            let mut rivals = self.find_missing(nodes, snapshot, (&book, &mut view), (&records, &foreign))?;
            let own_rivals = self.ledger.find(&rivals.iter().map(Transaction::txid).collect());
            records.extend(own_rivals.into_iter().map(|record| (record.txid, record)));
            for record in rivals.iter().filter_map(|rival| records.get(&rival.txid())) {
                view.places.insert(record.txid, Place::at(record.height, snapshot.height));
            }
            rivals.extend(self.search_filters(nodes, &book, &mut view, snapshot.height));
            book.handle(&mut view, Event::Fetched(rivals.into_iter().map(Stored::from).collect()))?;

            view.orphaned = find_orphaned(nodes, &book, &view, snapshot.height)?;
            facts.fees = view.places.keys().filter_map(|txid| Some((*txid, records.get(txid)?.fee))).collect();
            for draft in book.attempts().filter(|attempt| attempt.is_draft() && view.has(&attempt.txid)) {
                facts.completed.extend(fetch(nodes, &draft.txid)?);
            }
        }

        if nodes.light_client().is_some() {
            let is_hidden = |txid: &Txid| book.graph().get(txid).is_some_and(|paid| !self.touches(paid));
            let accepted = book.attempts().filter(|attempt| attempt.is_expected() && !attempt.is_unanswered());
            view.hidden = accepted.map(|attempt| attempt.txid).filter(is_hidden).collect();
        }
        // The blocks that the node lacks may have these coins.
        if snapshot.is_behind {
            view.missing.clear();
        }

        book.note_tip(self.highest_tip);
        self.book = book;
        self.view = view;
        let sends = self.handle(Event::Viewed(facts))?;
        self.blind_spots = self.blind_spots_of(nodes, snapshot);
        self.find_own_payments(nodes, snapshot)?;
        Ok(sends)
    }

    /// The policies that `swap` and `channel` have named, each with the command that continues it.
    fn contracts(&self) -> Vec<(LockHash, String)> {
        let command_for = |name: &str| match name.split_once('-')? {
            (_, id) if id.len() != 8 || hex::decode(id).is_err() => None,
            ("swap", _) => Some("swap next STATE".to_owned()),
            ("channel", _) => Some("channel status STATE".to_owned()),
            _ => None,
        };
        let policies = self.file.state().policies.iter();
        policies.filter_map(|(lock, known)| Some((*lock, command_for(&known.name)?))).collect()
    }

    /// The transactions of the wallet's policies. Light mode finds none.
    pub(super) fn policy_records(&self, nodes: &mut Nodes) -> Result<Vec<Record>> {
        let mut found = Foreign::default();
        if nodes.light_client().is_none() {
            self.ask_about_locks(nodes, self.file.state().policies.keys().copied().collect(), &mut found)?;
        }
        Ok(found.records.into_values().collect())
    }

    /// In light mode: the confirmed transactions that spend other people's coins, where an ancestor that the peers lack
    /// spends them too.
    fn search_filters(&self, nodes: &mut Nodes, book: &Book, view: &mut View, tip: Height) -> Vec<Transaction> {
        let Some(client) = nodes.light_client() else { return Vec::new() };
        let is_visible = |txid: &Txid| book.graph().get(txid).is_some_and(|paid| self.touches(paid));
        let is_absent = |order: &&Order| order.payments().any(|paid| !view.has(&paid.txid) && is_visible(&paid.txid));
        let Some(begun) = book.orders().iter().filter(is_absent).map(Order::height).min() else { return Vec::new() };

        let absent = book.graph().0.iter().filter(|(txid, _)| !view.has(txid) && book.order_with(txid).is_none());
        let inputs = absent.flat_map(|(_, stored)| &stored.transaction.inputs);
        let inputs: Vec<Input> = inputs.filter(|input| !self.addresses.contains(&lock_of(input))).cloned().collect();
        if inputs.is_empty() {
            return Vec::new();
        }

        // Lower blocks were final when the order began, and had no double spend.
        let from = begun.and_then(|height| height.checked_sub_blocks(FINAL_DEPTH)).unwrap_or_default();
        let spenders = client.find_spenders(&inputs, from);
        view.places.extend(spenders.iter().map(|found| (found.transaction.txid(), Place::at(Some(found.height), tip))));
        spenders.into_iter().map(|found| found.transaction).collect()
    }

    pub fn is_change(&self, lock: &LockHash) -> bool {
        self.addresses.path_of(lock).is_some_and(|path| path.keychain == Keychain::Change)
    }

    fn touches(&self, transaction: &Transaction) -> bool {
        let paid = transaction.outputs.iter().map(|output| output.lock);
        transaction.inputs.iter().map(lock_of).chain(paid).any(|lock| self.addresses.contains(&lock))
    }

    /// Asks about the locks that stored transactions spend from, unless the wallet's own history has those
    /// transactions.
    fn ask_about_foreign(
        &self,
        nodes: &mut Nodes,
        book: &Book,
        own: &BTreeMap<Txid, &Record>,
        tip: Height,
    ) -> Result<Foreign> {
        let mut foreign = Foreign::default();
        if nodes.light_client().is_some() {
            return Ok(foreign);
        }
        // The answer about the attempts usually shows their ancestors too.
        let attempts: Vec<Txid> = book.attempts().map(|attempt| attempt.txid).collect();
        for group in [attempts, book.graph().0.keys().copied().collect()] {
            let known = locate(book, |txid| own.get(txid).copied().or(foreign.records.get(txid)), tip);
            // An attempt needs its exact place, and an ancestor only some place.
            let is_unknown =
                |txid: &&Txid| !own.contains_key(txid) && (!known.has(txid) || book.order_with(txid).is_some());
            let unknown = group.iter().filter(is_unknown).filter_map(|txid| book.graph().get(txid));

            let locks = unknown.flat_map(|spender| &spender.inputs).map(lock_of);
            let locks = locks.filter(|lock| !self.addresses.contains(lock) && !foreign.spenders.contains_key(lock));
            self.ask_about_locks(nodes, locks.collect(), &mut foreign)?;
        }
        Ok(foreign)
    }

    fn ask_about_locks(&self, nodes: &mut Nodes, locks: BTreeSet<LockHash>, foreign: &mut Foreign) -> Result<()> {
        foreign.spenders.extend(locks.iter().map(|lock| (*lock, Vec::new())));
        for part in self.addresses_of(&locks).chunks(MAX_ADDRESSES) {
            for entry in read_history(nodes, part)? {
                for address in entry.addresses.iter().filter(|_| entry.spent > Amount::ZERO) {
                    foreign.spenders.entry(address.lock).or_default().push(entry.txid);
                }
                foreign.records.insert(entry.txid, Record::of(entry, Vec::new()));
            }
        }
        Ok(())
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
            let found = read_coins(nodes, &asked)?.into_iter();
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
                    rivals.extend(
                        book.graph().get(&txid).and_then(|old| self.successor_of(nodes, old, &snapshot.waiting)),
                    );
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
                    suspects.into_iter().filter(|txid| !book.graph().contains(txid)),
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

    /// Searches the payer's addresses for another transaction that spends a coin of `payment`. This needs a node.
    pub(super) fn rival_of(&self, nodes: &mut Nodes, payment: &Transaction) -> Result<Option<Transaction>> {
        let mut payer = Foreign::default();
        self.ask_about_locks(nodes, payment.inputs.iter().map(lock_of).collect(), &mut payer)?;

        let txid = payment.txid();
        let suspects = payer.spenders.into_values().flatten().rev().filter(|suspect| *suspect != txid);
        find_rival(nodes, &payment.inputs, suspects)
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
    for (txid, stored) in &book.graph().0 {
        if let Some((height, block)) = stored.reward
            && Place::at(Some(height), tip) == Place::Final
            && book.graph().inputs(txid).any(|coin| view.missing.contains(&coin))
            && nodes.block_hash(height)?.is_some_and(|other| other != block)
        {
            orphaned.insert(*txid);
        }
    }
    Ok(orphaned)
}

/// A view with the places of the stored transactions.
fn locate<'a>(book: &Book, record_of: impl Fn(&Txid) -> Option<&'a Record>, tip: Height) -> View {
    let place = |txid: &Txid| Some((*txid, Place::at(record_of(txid)?.height, tip)));
    let mut view = View { places: book.graph().0.keys().filter_map(place).collect(), ..View::default() };
    view.add_ancestors(book.graph());
    view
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
pub(super) fn fetch(nodes: &mut Nodes, txid: &Txid) -> Result<Option<Transaction>, NodesError> {
    match nodes.raw_transaction(txid) {
        Err(error) if error.is_unreachable() => Err(error),
        fetched => Ok(fetched.ok()),
    }
}
