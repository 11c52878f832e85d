//! Payments from others. The payer can replace one while it is unconfirmed, and a reorganisation can take it out of the chain.
//!
//! An unconfirmed payment is reported as lost if another transaction spends one of its coins and pays the wallet less.
//! That needs a node. A payment that no block had, and whose parent is replaced, only disappears. A reorg that confirms the payer's
//! fee bump is not a loss, but only light mode and a node that had the old block can tell.
//!
//! In a split of the local testnet, a payment that only the other side has is not lost yet. So a pinned node, which may
//! be on that side, can only add payments to watch, and report the losses that it has seen itself.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::mem;

use tally_present::conflict::{Conflict, Outcome};
use tally_present::status::TransactionStatus;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::keys::Addresses;
use tally_wallet_core::ledger::{
    ChangeSet, EndedPayment, Label, Ledger, NotedPayment, Record, Snapshot, State, saturating_sum, spends,
};
use tally_wallet_core::orders::{Book, FINAL_DEPTH, Place};
use tally_wallet_core::policies::UnixTime;

use crate::events::PaymentEvent;
use crate::payments::chain_data::ChainData;
use crate::payments::dates::Dates;
use crate::payments::history::{Labels, looks_like_reward};
use crate::payments::lists::few;
use crate::payments::lookup::{ForeignHistory, lock_of, successor_of};
use crate::payments::notes::pass_on_notes;
use crate::payments::{SyncedState, Wallet};
use crate::sources::{Nodes, search_testnet};

/// How long the wallet waits for a replacement of a payment that is gone: nodes keep a payment for two weeks.
const NOTED_SECONDS: u32 = 14 * 24 * 60 * 60;

/// Anybody can pay the wallet, so its file keeps only this many payments without a note, each of at most this size.
const MAX_WATCHED: usize = 50;
const MAX_WATCHED_BYTES: usize = 10_000;

/// When a block pays the wallet, a sync asks about at most this many lost payments of the same amount.
const MAX_RECHECKED: usize = 10;

/// A miner may lose a whole chain. Of the rewards that one reorg removes, the history keeps the newest, and the warning
/// names a few.
const MAX_LOST_REWARDS: usize = 1_000;
const MAX_NAMED_REWARDS: usize = 3;

/// Reports payments that have left the chain or are back, and moves the owner's notes to replacements.
pub(super) fn follow_incoming(wallet: &mut Wallet, synced: &mut SyncedState, nodes: &mut Nodes) -> ChangeSet {
    let vanished = wallet.chain.ledger.take_vanished(&synced.snapshot.waiting);
    let mut incoming = Incoming {
        payers: mem::take(&mut synced.foreign),
        state: wallet.file.state(),
        chain: &wallet.chain,
        params: &wallet.params,
        wallet,
        book: synced.book(),
        snapshot: &synced.snapshot,
        nodes,
        changes: ChangeSet::default(),
    };

    incoming.report_vanished(vanished);
    incoming.report_returned();
    incoming.watch_new();
    incoming.follow_watched();

    let Incoming { payers, changes, .. } = incoming;
    synced.foreign = payers;
    changes
}

struct Incoming<'a> {
    state: &'a State,
    chain: &'a ChainData,
    params: &'a Params,
    wallet: &'a Wallet,
    book: &'a Book,
    snapshot: &'a Snapshot,
    nodes: &'a mut Nodes,
    payers: ForeignHistory,
    changes: ChangeSet,
}

impl Incoming<'_> {
    /// Warns once about each payment that a reorganisation took out of the chain, unless its fee bump pays it.
    fn report_vanished(&mut self, mut vanished: Vec<Record>) {
        // A node that began with a snapshot does not know the transactions before it.
        vanished.retain(|old| {
            !self.snapshot.is_behind && old.height > self.snapshot.gap_until && !self.is_reported(&old.txid)
        });
        if self.nodes.is_pinned() {
            vanished.retain(|old| !looks_like_reward(self.params, old) && !self.can_still_win(&old.txid));
        }
        if vanished.is_empty() {
            return;
        }

        let dates = Dates::ask(self.nodes, self.params);
        let rewards = Vec::from_iter(vanished.extract_if(.., |old| looks_like_reward(self.params, old)));
        self.report_lost_rewards(rewards, &dates);

        vanished.retain(|old| self.find_bump(&old.txid).is_none());
        for old in vanished {
            let is_other =
                |record: &&Record| !record.is_ours() && record.paths.iter().any(|path| old.paths.contains(path));
            let other = self.snapshot.waiting.iter().find(is_other);
            let other = other.map(|other| format!(". {} pays the same address, perhaps in its place", other.txid));
            let reason = format!("a reorganisation took it out of the chain{}", other.unwrap_or_default());

            let received = old.received.checked_sub(old.spent).unwrap_or_default();
            let paid = old.spent.checked_sub(saturating_sum([old.received, old.fee])).unwrap_or_default();
            let loss = EndedPayment { paid, is_reorganised: true, ..loss_of(received, dates.of(old.height, old.time)) };
            // Without a transfer within the wallet, nobody has less.
            if received.max(paid) > Amount::ZERO {
                self.report_loss(old.txid, loss, &reason);
                self.keep_label(old.txid, Some(&old));
            }
        }
    }

    fn report_lost_rewards(&mut self, mut rewards: Vec<Record>, dates: &Dates) {
        rewards.sort_by_key(|reward| Reverse(reward.height));
        for reward in rewards.iter().take(MAX_LOST_REWARDS) {
            let loss = loss_of(reward.received, dates.of(reward.height, reward.time));
            self.changes.ended.insert(reward.txid, Some(EndedPayment { is_reorganised: true, ..loss }));
        }

        let txids = few(&Vec::from_iter(rewards.iter().map(|reward| reward.txid.to_string())), MAX_NAMED_REWARDS);
        let amount = saturating_sum(rewards.iter().map(|reward| reward.received));
        let loss = match rewards.len() {
            0 => return,
            1 => format!("the reward {txids} of {amount} TALLY is lost: a reorganisation removed its block"),
            _ => format!("the rewards {txids}, {amount} TALLY in all, are lost: a reorganisation removed their blocks"),
        };
        self.changes.news.push(format!("warning: {loss}"));
    }

    /// A lost payment may come back, itself or as its fee bump.
    fn report_returned(&mut self) {
        let Incoming { state, chain, book, snapshot, .. } = *self;
        if state.ended.is_empty() || self.nodes.is_pinned() {
            return;
        }

        let present = snapshot.waiting.iter().chain(chain.ledger.records()).map(|record| record.txid);
        for txid in present.filter(|txid| state.ended.contains_key(txid) && book.order_with(txid).is_none()) {
            self.changes.ended.insert(txid, None);
            self.changes.news.push(format!("note: the lost payment {txid} is back"));
        }

        let recent = recent_records(&chain.ledger, snapshot).filter(|_| chain.has_new_transactions());
        let payments = recent.filter(|record| !record.is_ours() && !looks_like_reward(self.params, record));
        let amounts: BTreeSet<Amount> = payments.map(|record| record.received).collect();
        let mut losses = Vec::from_iter(&state.ended);
        losses.retain(|(txid, loss)| {
            loss.replaced_by.is_none() && amounts.contains(&loss.received) && !self.changes.ended.contains_key(txid)
        });
        losses.sort_by_key(|(_, loss)| Reverse(loss.time));

        for (txid, _) in losses.into_iter().take(MAX_RECHECKED) {
            if let Some(bump) = self.find_bump(txid) {
                self.changes.ended.insert(*txid, None);
                self.changes.news.push(format!("note: the lost payment {txid} is back as {bump}, with another fee"));
            }
        }
    }

    /// Remembers the payments that are unconfirmed or have a note. After a double spend no node may have them, and the
    /// owner must still see the loss.
    fn watch_new(&mut self) {
        let Incoming { state, chain, book, snapshot, .. } = *self;
        // Light mode does not see what else spends the payer's coins.
        let mut room =
            if self.nodes.light_client().is_some() { 0 } else { MAX_WATCHED.saturating_sub(state.noted.len()) };

        let records = snapshot.waiting.iter().chain(recent_records(&chain.ledger, snapshot));
        for record in records.filter(|record| !record.is_ours() && !state.noted.contains_key(&record.txid)) {
            let txid = &record.txid;
            let has_note = has_note(state, txid);
            let is_watched = room > 0 && !self.is_kept_by_ledger(record) && book.order_with(txid).is_none();
            room -= usize::from(is_watched);

            if (has_note || is_watched)
                && let Ok(transaction) = self.nodes.raw_transaction(txid)
                && (has_note || transaction.encoded_size() <= MAX_WATCHED_BYTES)
            {
                self.changes.noted.insert(*txid, Some(NotedPayment { time: UnixTime::now(), transaction }));
            }
        }
    }

    /// The ledger notices if a confirmed payment leaves the chain. But it does not keep the blocks of a pinned node.
    fn is_kept_by_ledger(&self, record: &Record) -> bool {
        // Neither a reward nor the coins of the genesis block can be double-spent.
        let is_payment = record.fee > Amount::ZERO;
        record.height.is_some() && !(self.nodes.is_pinned() && is_payment)
    }

    fn follow_watched(&mut self) {
        let Incoming { state, chain, snapshot, .. } = *self;
        for (txid, old) in &state.noted {
            let record = snapshot.waiting.iter().chain(chain.ledger.records()).find(|found| found.txid == *txid);
            let is_over = match record {
                Some(record) if has_note(state, txid) => Place::at(record.height, snapshot.height) == Place::Final,
                Some(record) => self.is_kept_by_ledger(record),
                None => self.follow_absent(old) || old.time.0.saturating_add(NOTED_SECONDS) < UnixTime::now().0,
            };
            if is_over {
                self.changes.noted.insert(*txid, None);
            }
        }
    }

    /// Finds out why the node lacks a payment. Returns whether the wallet can forget the payment.
    fn follow_absent(&mut self, old: &NotedPayment) -> bool {
        // The node may only have restarted, or the payment has not reached it yet.
        if old.transaction.inputs.iter().all(|input| self.nodes.is_unspent(input.outpoint) == Some(true)) {
            return false;
        }

        let txid = old.transaction.txid();
        if !self.is_reported(&txid) && self.can_still_win(&txid) {
            return false;
        }

        if let Some(new) = successor_of(self.chain, self.nodes, &old.transaction, &self.snapshot.waiting) {
            self.report_double_spend(old, &new);
            self.changes.merge(pass_on_notes(self.state, &self.chain.addresses, &old.transaction, &new));
            if has_note(self.state, &txid) {
                self.changes.noted.insert(new.txid(), Some(NotedPayment { time: old.time, transaction: new }));
            }
            return true;
        }

        if self.snapshot.is_behind || self.state.ended.contains_key(&txid) {
            return false;
        }
        let Ok(rival) = self.payers.rival_of(self.nodes, &self.params.address_prefix, &old.transaction) else {
            return false;
        };
        if let Some(rival) = rival {
            self.report_double_spend(old, &rival);
        } else if !self.is_reported(&txid) && self.status_of(&txid) == Some(TransactionStatus::NoCoin) {
            let loss = loss_of(received_in(&self.chain.addresses, &old.transaction), old.time);
            self.report_loss(txid, loss, &TransactionStatus::NoCoin.reason());
            self.keep_label(txid, None);
        }

        // A note waits for a later replacement.
        !has_note(self.state, &txid)
    }

    /// Whether the payment's branch ties with the active chain, or may be on the other side of a split.
    fn can_still_win(&mut self, txid: &Txid) -> bool {
        // A light wallet asks no node about its transactions.
        if self.nodes.light_client().is_some() {
            return false;
        }
        if let Ok(fate) = self.nodes.ask(|node| node.transaction_fate(txid, None)) {
            return matches!(fate.status, TransactionStatus::Conflict { height: Some(_), decided: false, .. });
        }

        let Some(testnet) = &self.wallet.testnet else { return false };
        if self.nodes.is_pinned() {
            return true;
        }

        // A node that does not answer may have it, unless another one has seen it lose.
        let wanted = BTreeSet::from([*txid]);
        let search = search_testnet(testnet, self.params, &self.wallet.events, &wanted, &BTreeSet::new());
        search.found.contains(txid) || (!search.is_complete() && self.status_of(txid).is_none())
    }

    /// What has become of a payment, according to the wallet's node or else to another one of the local testnet.
    fn status_of(&mut self, txid: &Txid) -> Option<TransactionStatus> {
        let ask = |nodes: &mut Nodes| nodes.ask(|node| node.transaction_fate(txid, None)).ok();
        let fate = ask(self.nodes).or_else(|| ask(&mut self.wallet.testnet_node_with(self.nodes, txid)?))?;
        Some(fate.status)
    }

    /// Warns once about a payment that has lost against `winner`, unless the payer has only raised the fee.
    fn report_double_spend(&mut self, old: &NotedPayment, winner: &Transaction) {
        let own = &self.chain.addresses;
        let txid = old.transaction.txid();

        if !self.is_reported(&txid) && !is_fee_bump(own, &old.transaction, winner) {
            let loss = loss_of(received_in(own, &old.transaction), old.time);
            self.report_loss(txid, loss, &format!("{} spends the same coin", winner.txid()));
            self.keep_label(txid, None);
        }
    }

    fn report_loss(&mut self, txid: Txid, loss: EndedPayment, reason: &str) {
        let amount = loss.received.max(loss.paid);
        self.changes.news.push(format!("warning: the payment {txid} of {amount} TALLY is lost: {reason}"));
        self.changes.ended.insert(txid, Some(loss));
    }

    /// The history does not keep the outputs of a lost payment, so their label becomes that of its transaction. `record`
    /// is what the ledger had of it.
    fn keep_label(&mut self, txid: Txid, record: Option<&Record>) {
        if self.state.transaction_labels.contains_key(&txid) {
            return;
        }

        let labels = Labels::new(self.wallet);
        let text = match self.state.noted.get(&txid) {
            Some(noted) => labels.of_received(&noted.transaction),
            None => record.and_then(|record| labels.of_payment(&record.entry(self.snapshot.height))),
        };
        if let Some(label) = text.as_deref().and_then(Label::fitted) {
            self.changes.merge(ChangeSet::label_transaction(txid, Some(label)));
        }
    }

    /// The orders report their own attempts.
    fn is_reported(&self, txid: &Txid) -> bool {
        self.state.ended.contains_key(txid)
            || self.changes.ended.contains_key(txid)
            || self.book.order_with(txid).is_some()
    }

    /// The transaction that makes the same payment as one that is gone. The wallet file does not keep a confirmed
    /// payment, but a node that had its block still does.
    fn find_bump(&mut self, txid: &Txid) -> Option<Txid> {
        let own = &self.chain.addresses;
        if let Ok(fate) = self.nodes.ask(|node| node.transaction_fate(txid, None))
            && let Some(winner) = fate.status.rival()
        {
            return is_fee_bump(own, &fate.transaction, &winner.transaction).then_some(winner.txid);
        }

        let old = match self.state.noted.get(txid) {
            Some(noted) => noted.transaction.clone(),
            None => self.nodes.light_client()?.transactions()?.forgotten(txid)?.clone(),
        };
        let winner = successor_of(self.chain, self.nodes, &old, &self.snapshot.waiting)?;
        is_fee_bump(own, &old, &winner).then(|| winner.txid())
    }
}

/// Whether `winner`, which spends a coin of `loser`, makes the same payment as far as this wallet is concerned.
fn is_fee_bump(own: &Addresses, loser: &Transaction, winner: &Transaction) -> bool {
    let is_from_copy = loser.inputs.iter().any(|input| own.contains(&lock_of(input)));
    let conflict = Conflict { loser, winner, was_confirmed: false };
    if conflict.outcome_for_payer(|lock| own.contains(lock) == is_from_copy) == Outcome::Replaced {
        return true;
    }

    // A payment without change takes its higher fee from the amount.
    let has_all_coins = loser.inputs.iter().all(|input| spends(winner, input.outpoint));
    let pays_only_us = winner.outputs.iter().all(|output| own.contains(&output.lock));
    !is_from_copy && (has_all_coins && pays_only_us || received_in(own, winner) >= received_in(own, loser))
}

fn received_in(own: &Addresses, transaction: &Transaction) -> Amount {
    let received = transaction.outputs.iter().filter(|output| own.contains(&output.lock));
    saturating_sum(received.map(|output| output.value))
}

fn loss_of(received: Amount, time: UnixTime) -> EndedPayment {
    EndedPayment { time, received, paid: Amount::ZERO, replaced_by: None, is_reorganised: false, is_dropped: false }
}

/// The transactions in blocks that are not final.
fn recent_records<'a>(ledger: &'a Ledger, snapshot: &Snapshot) -> impl Iterator<Item = &'a Record> {
    ledger.since(Height::new(snapshot.height.get().saturating_sub(FINAL_DEPTH - 1)))
}

fn has_note(state: &State, txid: &Txid) -> bool {
    state.transaction_labels.contains_key(txid)
        || state.frozen.iter().chain(state.coin_labels.keys()).any(|coin| coin.txid == *txid)
}

/// Reports the news about incoming payments that the owner has not seen yet, and marks them as seen.
pub(super) fn report_incoming(wallet: &Wallet, changes: &mut ChangeSet) {
    let old = &wallet.file.state().news;
    changes.news.retain(|line| !old.contains(line));

    for line in old.iter().cloned().chain(changes.news.drain(..)) {
        wallet.events.emit(PaymentEvent::Incoming { line });
    }
    changes.seen.extend(old.iter().cloned());
}

/// Reports the news that waits in the file, without a sync.
pub fn report_stored_news(wallet: &mut Wallet) {
    let mut changes = ChangeSet::default();
    report_incoming(wallet, &mut changes);
    wallet.file.remember(&changes);
}
