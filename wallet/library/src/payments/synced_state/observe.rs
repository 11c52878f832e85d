//! Asks the nodes what the orders need to know: where their transactions are, which of their coins are missing, and who
//! has spent these instead. This file only collects facts. [`tally_wallet_core::orders`] draws the conclusions.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_wallet_core::keys::Addresses;
use tally_wallet_core::ledger::{Record, Snapshot, spends_any};
use tally_wallet_core::orders::{Book, Event, FINAL_DEPTH, Facts, Fate, Order, Place, Stored, View};
use tally_wallet_core::policies::UnixTime;

use super::SyncedState;
use super::merges::{forgotten_merges, recover_merges};
use super::substitutes::blind_spots_of;
use crate::payments::lookup::{ForeignHistory, fetch, find_rival, lock_of, successor_of};
use crate::payments::{OnlineWallet, Result, WaitingError, Wallet};
use crate::sources::{Nodes, read_coins};

/// Reads the stored orders, and finds out what the chain and the mempool say about them. `snapshot` is the result of
/// the scan just before.
pub fn observe(wallet: &mut Wallet, nodes: &mut Nodes, snapshot: Snapshot) -> Result<SyncedState> {
    let keychain_of = |lock: &LockHash| wallet.chain.addresses.path_of(lock).map(|path| path.keychain);
    let mut book = wallet.file.state().upgraded_book(keychain_of, &wallet.params.address_prefix);
    let forgotten = wallet.follow_testnet_with(&mut book, nodes, &snapshot)?;

    Ok(SyncedState { forgotten, ..observe_book(wallet, nodes, snapshot, book)? })
}

impl SyncedState {
    /// Call this after a question: blocks have come while it was open. Fails if one of these transactions has been
    /// confirmed or replaced since the sync, or if a block has what it was meant to replace.
    pub(crate) fn check_still_waiting(&self, online: &mut OnlineWallet, txids: &[Txid]) -> Result<()> {
        let OnlineWallet { wallet, nodes } = online;
        let find_confirmed = |synced: &SyncedState, wallet: &Wallet, txid: Txid| {
            if synced.is_confirmed(wallet, &txid) { Some(txid) } else { synced.review().confirmed_original(txid) }
        };
        let waiting =
            Vec::from_iter(txids.iter().copied().filter(|txid| find_confirmed(self, wallet, *txid).is_none()));

        // Without a node the command goes on, so that a cancellation still keeps the payment from being sent again.
        let Ok(snapshot) = wallet.scan_again(nodes) else { return Ok(()) };
        let Ok(newer) = observe_book(wallet, nodes, snapshot, self.book.clone()) else { return Ok(()) };

        for txid in waiting {
            if let Some(txid) = find_confirmed(&newer, wallet, txid) {
                return Err(WaitingError::Confirmed { txid }.into());
            }
            if let Fate::Blocked { by: Some(by) } = newer.review().fate(txid)
                && self.view.has(&txid)
                && newer.view.has(&by)
            {
                return Err(WaitingError::Ended { txid, by: Some(by) }.into());
            }
        }
        Ok(())
    }
}

fn observe_book(wallet: &mut Wallet, nodes: &mut Nodes, snapshot: Snapshot, mut book: Book) -> Result<SyncedState> {
    let contracts = wallet
        .policies()
        .filter_map(|known| Some((known.policy.hash(), wallet.commands.for_policy(known)?.to_owned())))
        .collect();
    let mut facts = Facts { now: UnixTime::now(), contracts, ..Facts::default() };
    let mut foreign = ForeignHistory::default();
    let mut view = build_view(wallet, nodes, &snapshot, &mut book, &mut facts, &mut foreign)?;

    if nodes.light_client().is_some() {
        let is_hidden =
            |txid: &Txid| book.graph().get(txid).is_some_and(|paid| !touches(&wallet.chain.addresses, paid));
        let accepted = book.attempts().filter(|attempt| attempt.is_expected() && !attempt.is_unanswered());
        view.hidden = accepted.map(|attempt| attempt.txid).filter(is_hidden).collect();
    }
    // The blocks that the node lacks may have these coins.
    if snapshot.is_behind {
        view.missing.clear();
    }

    book.note_tip(wallet.chain.tips.highest_tip());
    book.handle(&mut view, Event::Viewed(facts))?;
    book.hold_double_spent(&view, &|lock| wallet.is_mine_or_policy(lock));

    let blind_spots = blind_spots_of(wallet, nodes, &snapshot);
    let earlier_book = book.clone();
    let mut synced = SyncedState { snapshot, book, view, blind_spots, earlier_book, foreign, forgotten: Vec::new() };
    synced.find_own_payments(wallet, nodes)?;
    synced.hold_paid_otherwise(nodes)?;
    Ok(synced)
}

/// Also adds double spends to the book, and fees and completed drafts to the facts.
fn build_view(
    wallet: &Wallet,
    nodes: &mut Nodes,
    snapshot: &Snapshot,
    book: &mut Book,
    facts: &mut Facts,
    foreign: &mut ForeignHistory,
) -> Result<View> {
    if book.orders().is_empty() {
        return Ok(View::default());
    }

    let recovered = recover_merges(book, wallet.ledger(), nodes)?;
    book.handle(&mut View::default(), Event::Fetched(recovered))?;

    // Where are the stored transactions?
    let stored = book.graph().0.keys();
    let parents = stored.clone().flat_map(|txid| book.graph().inputs(txid)).map(|coin| coin.txid);
    let txids = stored.copied().chain(parents).chain(forgotten_merges(book)).collect();
    let own = snapshot.waiting.iter().chain(wallet.ledger().find(&txids));
    let mut records: BTreeMap<Txid, &Record> = own.map(|record| (record.txid, record)).collect();
    *foreign = ask_about_foreign(wallet, nodes, book, &records, snapshot.height)?;
    records.extend(foreign.records.iter().map(|(txid, record)| (*txid, record)));
    let mut view = locate(book, |txid| records.get(txid).copied(), snapshot.height);

    // Who has spent the coins of those that the node lacks?
    let mut rivals = find_missing(wallet, nodes, snapshot, book, &mut view, &records, foreign)?;
    let own_rivals = wallet.chain.ledger.find(&rivals.iter().map(Transaction::txid).collect());
    records.extend(own_rivals.into_iter().map(|record| (record.txid, record)));
    for record in rivals.iter().filter_map(|rival| records.get(&rival.txid())) {
        view.places.insert(record.txid, Place::at(record.height, snapshot.height));
    }
    rivals.extend(search_filters(&wallet.chain.addresses, nodes, book, &mut view, snapshot.height));
    book.handle(&mut view, Event::Fetched(rivals.into_iter().map(Stored::from).collect()))?;

    view.orphaned = find_orphaned(nodes, book, &view, snapshot.height)?;
    facts.fees = view.places.keys().filter_map(|txid| Some((*txid, records.get(txid)?.fee))).collect();
    for draft in book.attempts().filter(|attempt| attempt.is_draft() && view.has(&attempt.txid)) {
        facts.completed.extend(fetch(nodes, &draft.txid)?);
    }
    Ok(view)
}

/// In light mode: the confirmed transactions that spend other people's coins, where an ancestor that the peers lack
/// spends them too.
fn search_filters(own: &Addresses, nodes: &mut Nodes, book: &Book, view: &mut View, tip: Height) -> Vec<Transaction> {
    let Some(client) = nodes.light_client() else { return Vec::new() };
    let is_visible = |txid: &Txid| book.graph().get(txid).is_some_and(|paid| touches(own, paid));
    let is_absent = |order: &&Order| order.payments().any(|paid| !view.has(&paid.txid) && is_visible(&paid.txid));
    let Some(begun) = book.orders().iter().filter(is_absent).map(Order::height).min() else { return Vec::new() };

    let absent = book.graph().0.iter().filter(|(txid, _)| !view.has(txid) && book.order_with(txid).is_none());
    let inputs = absent.flat_map(|(_, stored)| &stored.transaction.inputs);
    let inputs: Vec<Input> = inputs.filter(|input| !own.contains(&lock_of(input))).cloned().collect();
    if inputs.is_empty() {
        return Vec::new();
    }

    // Lower blocks were final when the order began, and had no double spend.
    let from = begun.and_then(|height| height.checked_sub_blocks(FINAL_DEPTH)).unwrap_or_default();
    let spenders = client.find_spenders(&inputs, from);
    view.places.extend(spenders.iter().map(|found| (found.transaction.txid(), Place::at(Some(found.height), tip))));
    spenders.into_iter().map(|found| found.transaction).collect()
}

fn touches(own: &Addresses, transaction: &Transaction) -> bool {
    let paid = transaction.outputs.iter().map(|output| output.lock);
    transaction.inputs.iter().map(lock_of).chain(paid).any(|lock| own.contains(&lock))
}

/// Asks about the locks that stored transactions spend from, unless the wallet's own history has those
/// transactions.
fn ask_about_foreign(
    wallet: &Wallet,
    nodes: &mut Nodes,
    book: &Book,
    own: &BTreeMap<Txid, &Record>,
    tip: Height,
) -> Result<ForeignHistory> {
    let mut foreign = ForeignHistory::default();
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
        let (policies, others) =
            locks.filter(|lock| !wallet.is_mine(lock)).partition(|lock| wallet.is_mine_or_policy(lock));
        for locks in [policies, others] {
            foreign.fetch(nodes, &wallet.params.address_prefix, &locks)?;
        }
    }
    Ok(foreign)
}

/// Fills [`View::missing`], and returns the transactions that have spent those coins.
fn find_missing(
    wallet: &Wallet,
    nodes: &mut Nodes,
    snapshot: &Snapshot,
    book: &Book,
    view: &mut View,
    records: &BTreeMap<Txid, &Record>,
    foreign: &ForeignHistory,
) -> Result<Vec<Transaction>> {
    let open: Vec<(Txid, Input)> = book.review(view).open_inputs().map(|(by, input)| (by, input.clone())).collect();
    let mut coins: BTreeMap<OutPoint, Option<Txid>> =
        snapshot.coins.iter().filter(|_| !open.is_empty()).map(|coin| (coin.outpoint, coin.spent_by)).collect();

    let asked = open.iter().map(|(_, input)| lock_of(input)).filter(|lock| foreign.spenders.contains_key(lock));
    let asked = wallet.addresses_of(&asked.collect());
    if !asked.is_empty() {
        let found = read_coins(nodes, &asked)?.into_iter();
        coins.extend(found.map(|coin| (OutPoint { txid: coin.txid, index: coin.index }, coin.spent_by)));
    }

    let mut rivals: Vec<Transaction> = Vec::new();
    for (txid, input) in open {
        let lock = lock_of(&input);
        let path = wallet.chain.addresses.path_of(&lock);
        let suspects: Vec<Txid> = match (coins.get(&input.outpoint), path, foreign.spenders.get(&lock)) {
            (Some(None), ..) => continue,
            (Some(Some(spender)), ..) => vec![*spender],
            // Light mode cannot see this coin. It sees a rival only if that pays the wallet too.
            (None, None, None) => {
                rivals.extend(
                    book.graph().get(&txid).and_then(|old| successor_of(&wallet.chain, nodes, old, &snapshot.waiting)),
                );
                continue;
            }
            // The chain does not have the transaction that made the coin.
            (None, ..) if !records.contains_key(&input.outpoint.txid) => Vec::new(),
            (None, None, Some(spenders)) => spenders.iter().rev().copied().collect(),
            (None, Some(path), _) => {
                let spenders =
                    wallet.chain.ledger.records().filter(|record| record.is_ours() && record.paths.contains(&path));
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
    let place = |txid: Txid| Some((txid, Place::at(record_of(&txid)?.height, tip)));
    let txids = book.graph().0.keys().copied().chain(forgotten_merges(book));
    let mut view = View { places: txids.filter_map(place).collect(), ..View::default() };
    view.add_ancestors(book.graph());
    view
}
