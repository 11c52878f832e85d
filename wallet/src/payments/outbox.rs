//! The one way out of the wallet. A new attempt takes three steps: the wallet file gets it, a node gets it, and the file gets the answer.
//!
//! The answer may never come: the connection breaks, or the program is killed. So every look at the chain [follows the
//! orders](Wallet::follow_orders): it sends again what the node lacks, tells the owner what has changed, and forgets what is finished.

use std::collections::BTreeMap;
use std::time::Duration;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::Transaction;

use super::{OnlineWallet, Result, Wallet, WalletError};
use crate::files::replace::FileLock;
use crate::files::wallet_file::FileError;
use crate::files::{failpoint, notice};
use crate::ledger::{ChangeSet, OwnedCoin, Snapshot, spends};
use crate::orders::{Attempt, Fate, Order, Place, Repeat, Stage, Status, Terms, Wish};
use crate::policies::UnixTime;
use crate::sources::{Nodes, NodesError, Scope};

/// How long a look waits for another process, if it has something to store. That process may be waiting for its owner's consent.
const PATIENCE: Duration = Duration::from_secs(1);

/// An attempt that keeps the rule, but that is not stored yet. Only [`OnlineWallet::send_out`] sends it.
#[derive(Debug)]
pub struct Outgoing {
    txid: Txid,
    /// The stage that a refusal leaves it in.
    if_refused: Stage,
    /// The payments of other orders that it pushes out of the mempool.
    pub drops: Vec<Txid>,
    /// What is stored together with it, such as its label.
    pub notes: ChangeSet,
}

impl OnlineWallet {
    /// Adds an attempt to the order at `place`, in memory. `coins` includes those that it spends, as far as they are known.
    pub fn prepare(
        &mut self,
        (snapshot, coins): (&Snapshot, &[OwnedCoin]),
        place: usize,
        attempt: Attempt,
        transaction: Transaction,
    ) -> Result<Outgoing> {
        let OnlineWallet { wallet, nodes } = self;
        let spent: Vec<OwnedCoin> = coins.iter().filter(|coin| spends(&transaction, coin.outpoint)).cloned().collect();
        wallet.learn_ancestors(nodes, snapshot, &spent);
        let txid = attempt.txid;
        let known = wallet.book.orders[place].attempt(&txid).map(|known| known.stage);
        let if_refused = known.filter(|stage| *stage != Stage::Draft).unwrap_or(Stage::Refused);
        let mut notes = wallet.given_out_by(&transaction);
        wallet.book.add(&wallet.view, place, attempt, transaction)?;
        notes.merge(wallet.inherit_notes(&wallet.book.orders[place], txid));
        // If a reorganisation replaces the block of any reward, it replaces the newest of them too.
        let newest = spent.iter().filter(|coin| coin.coinbase).filter_map(|coin| coin.height).max();
        if let Some(height) = newest.filter(|height| Place::at(Some(*height), snapshot.height) != Place::Final)
            && let Some(stored) = wallet.book.graph.0.get_mut(&txid)
        {
            stored.reward = nodes.block_hash(height)?.map(|block| (height, block));
        }
        Ok(Outgoing { txid, if_refused, drops: wallet.dropped_by(txid), notes })
    }

    /// The same for a transaction that is complete. It joins the order that has it or that it pays, or else begins one with these `terms`.
    pub fn prepare_signed(
        &mut self,
        (snapshot, coins): (&Snapshot, &[OwnedCoin]),
        transaction: &Transaction,
        terms: Terms,
    ) -> Result<Outgoing> {
        let (txid, wallet) = (transaction.txid(), &mut self.wallet);
        let place = wallet.order_joined_by(transaction).unwrap_or_else(|| wallet.book.open(terms, None));
        let new = Attempt::new(txid, UnixTime::now(), Stage::Unanswered);
        let attempt = match wallet.book.orders[place].attempt(&txid) {
            Some(known) => Attempt { stage: new.stage, is_withdrawn: false, ..known.clone() },
            None => new,
        };
        self.prepare((snapshot, coins), place, attempt, transaction.clone())
    }

    /// Sends the payment into a contract. The state file has it too, so the wallet keeps its coins even after a refusal.
    pub fn send_funding(&mut self, lock: &FileLock, funding: &Transaction) -> Result<()> {
        let snapshot = self.wallet.sync_locked(lock, &mut self.nodes, Scope::Coins)?;
        let outgoing = self.prepare_signed((&snapshot, &snapshot.coins), funding, self.wallet.terms_of(funding))?;
        self.send_out(lock, Outgoing { if_refused: Stage::Unanswered, ..outgoing })
    }

    /// Stores an attempt, sends it, and stores the answer. The caller has held the lock since its last look.
    pub fn send_out(&mut self, lock: &FileLock, outgoing: Outgoing) -> Result<()> {
        let txid = outgoing.txid;
        failpoint::hit("payment.decided");
        self.wallet.write_down(lock, &outgoing)?;
        failpoint::hit("payment.written");
        let sent = self.submit(txid);
        failpoint::hit("payment.sent");
        let wallet = &mut self.wallet;
        match &sent {
            Ok(()) => wallet.note_accepted(txid),
            Err(error) if error.is_unanswered() => {}
            Err(_) => {
                wallet.book.attempt_mut(&txid).into_iter().for_each(|attempt| attempt.stage = outgoing.if_refused)
            }
        }
        wallet.book.note_setbacks(&wallet.view, wallet.may_resend);
        if let Err(error) = wallet.store(lock, &ChangeSet::default())
            && sent.as_ref().is_err_and(|error| !error.is_unanswered())
        {
            notice::warning(format_args!("the next command may send payment {txid} again: {error}"));
        }
        sent.map_err(|error| if error.is_unanswered() { WalletError::Unanswered(error) } else { error.into() })
    }

    /// A node also refuses a transaction that it has just put into a block. So a refusal counts only after another look.
    fn submit(&mut self, txid: Txid) -> Result<(), NodesError> {
        let OnlineWallet { wallet, nodes } = self;
        let Err(error) = wallet.submit(nodes, &txid) else { return Ok(()) };
        let is_there = !error.is_unreachable() && wallet.look_again(nodes, false).is_ok() && wallet.view.has(&txid);
        if is_there { Ok(()) } else { Err(error) }
    }
}

impl Wallet {
    /// The earlier order that a `send` repeats.
    pub fn repeat(&self, wish: Wish<'_>) -> Result<Option<Repeat>> {
        let archived =
            wish.purpose.map(|purpose| self.archived_receipts(Some(purpose))).transpose()?.unwrap_or_default();
        // The look of this very command has sent them again, and the owner may have noticed that they were missing.
        let mut book = self.book.clone();
        for order in
            book.orders.iter_mut().filter(|order| order.payments().any(|paid| self.resent.contains(&paid.txid)))
        {
            order.is_in_doubt = true;
        }
        Ok(book.review(&self.view).repeat(wish, &archived)?)
    }

    /// The order that has this transaction, or that it pays.
    pub fn order_joined_by(&self, transaction: &Transaction) -> Option<usize> {
        self.book.order_with(&transaction.txid()).or_else(|| self.book.order_for(&self.view, transaction))
    }

    pub fn terms_of(&self, transaction: &Transaction) -> Terms {
        Terms::of(transaction, None, |lock| self.is_change(lock), &self.params.address_prefix)
    }

    /// Whether the coins of a stored transaction belong to this wallet or to its policies. Those of a sweep do not.
    pub fn can_spend(&self, txid: &Txid) -> bool {
        let is_own = |lock: LockHash| self.addresses.contains(&lock) || self.file.state().policies.contains_key(&lock);
        self.book
            .graph
            .get(txid)
            .is_some_and(|paid| paid.inputs.iter().all(|input| is_own(input.witness.policy.hash())))
    }

    /// The position of the order with this transaction. A transaction that another copy of the wallet has made gets a new order, in memory.
    pub fn order_with(&mut self, transaction: &Transaction, stage: Stage) -> Result<usize> {
        let txid = transaction.txid();
        if let Some(place) = self.book.order_with(&txid) {
            return Ok(place);
        }
        let place = self.book.open(self.terms_of(transaction), None);
        self.book.add(&self.view, place, Attempt::new(txid, UnixTime::now(), stage), transaction.clone())?;
        if stage == Stage::Accepted {
            self.view.places.insert(txid, Place::Mempool);
        }
        Ok(place)
    }

    /// The waiting payments to others that are blocked once a node has this transaction. Each order appears once.
    fn dropped_by(&self, txid: Txid) -> Vec<Txid> {
        let review = self.book.review(&self.view);
        let later = review.view_with(txid);
        let later = self.book.review(&later);
        let is_other = |lock: LockHash| !self.addresses.contains(&lock);
        let orders = self.book.orders.iter().filter(|order| {
            let waits = |attempt: &Attempt| attempt.stage != Stage::Gone && !attempt.is_withdrawn;
            order.terms.recipients.iter().any(|recipient| is_other(recipient.to))
                && later.status(order) == Status::Blocked
                && later
                    .subject(order)
                    .is_some_and(|attempt| waits(attempt) && later.fate(attempt.txid) == Fate::Replaced(txid))
        });
        orders.filter_map(|order| Some(review.subject(order)?.txid)).collect()
    }

    /// Stores an attempt. The owner was advised to repeat the orders that it drops.
    pub fn write_down(&mut self, lock: &FileLock, outgoing: &Outgoing) -> Result<()> {
        for order in self.book.orders.iter_mut() {
            order.is_in_doubt |= order.attempts.iter().any(|attempt| outgoing.drops.contains(&attempt.txid));
        }
        self.store(lock, &outgoing.notes).map_err(WalletError::NotWritten)
    }

    /// The owner knows what the new attempt replaces, so no later look reports it. What was gone before is still news.
    fn note_accepted(&mut self, txid: Txid) {
        let untold = self.untold();
        self.view = self.book.review(&self.view).view_with(txid);
        let review = self.book.review(&self.view);
        let is_replaced = |attempt: &&Attempt| {
            matches!(attempt.stage, Stage::Accepted | Stage::Unanswered)
                && review.fate(attempt.txid) == Fate::Replaced(txid)
                && !untold.contains(&attempt.txid)
        };
        let replaced = self.book.attempts().filter(is_replaced).map(|attempt| (attempt.txid, Stage::Gone));
        let stages: Vec<(Txid, Stage)> = replaced.chain([(txid, Stage::Accepted)]).collect();
        self.set_stages(&stages);
    }

    pub fn set_stages(&mut self, stages: &[(Txid, Stage)]) {
        for (txid, stage) in stages {
            self.book.attempt_mut(txid).into_iter().for_each(|attempt| attempt.stage = *stage);
        }
    }

    /// Its owner has agreed to the fee, so the node need not suspect a mistake.
    fn submit(&self, nodes: &mut Nodes, txid: &Txid) -> Result<(), NodesError> {
        self.book.graph.get(txid).map_or(Ok(()), |transaction| nodes.submit_at_any_fee(transaction))
    }

    fn look_again(&mut self, nodes: &mut Nodes, is_behind: bool) -> Result<Snapshot> {
        let snapshot = Snapshot { is_behind, ..self.look_for(self.file.state().rows, nodes, Scope::Coins)? };
        self.observe(nodes, &snapshot)?;
        Ok(snapshot)
    }

    /// Sends again what the node lacks, tells the owner the news, and forgets what is finished. Returns the snapshot after that.
    pub(super) fn follow_orders(&mut self, nodes: &mut Nodes, mut snapshot: Snapshot) -> Result<Snapshot> {
        self.observe(nodes, &snapshot)?;
        if !self.has_work(&snapshot) {
            return Ok(snapshot);
        }
        let known = self.file.state().book.clone();
        let lock = match self.file.lock_within(if self.is_background { Duration::ZERO } else { PATIENCE }) {
            // That process may be sending or cancelling the very payment that seems unsent.
            Err(FileError::Locked { .. }) => {
                self.warn_of_unanswered();
                return Ok(snapshot);
            }
            // Without a lock nothing is stored, and the next look finds the same again.
            lock => lock.ok(),
        };
        if self.file.refresh().is_ok() && self.file.state().book != known {
            snapshot = self.look_again(nodes, snapshot.is_behind)?;
        }
        let refusals = if self.may_resend { self.resend(nodes) } else { BTreeMap::new() };
        if !self.resent.is_empty() {
            snapshot = self.look_again(nodes, snapshot.is_behind)?;
            // A peer need not announce what it has just accepted.
            for txid in Vec::from_iter(self.resent.iter().filter(|txid| !self.view.has(txid)).copied()) {
                self.view = self.book.review(&self.view).view_with(txid);
            }
        }
        self.warn_of_unsent(&snapshot, &refusals);
        let changes = self.conclude(&snapshot);
        if lock.is_none_or(|lock| self.store(&lock, &changes).is_err()) {
            self.file.remember(&changes);
        }
        Ok(snapshot)
    }

    fn has_work(&self, snapshot: &Snapshot) -> bool {
        let (mut book, untold) = (self.book.clone(), self.untold());
        if !snapshot.is_behind {
            book.note_setbacks(&self.view, self.may_resend);
            book.tidy(&self.view, &untold);
        }
        book != self.file.state().book
            || !snapshot.is_behind && !self.is_background && !untold.is_empty()
            || self.may_resend && !self.book.review(&self.view).unsent().is_empty()
    }

    fn untold(&self) -> Vec<Txid> {
        self.news().into_iter().map(|(txid, _)| txid).collect()
    }

    /// Returns why nodes have not accepted some of the transactions.
    fn resend(&mut self, nodes: &mut Nodes) -> BTreeMap<Txid, NodesError> {
        let mut refusals = BTreeMap::new();
        for txid in self.book.review(&self.view).unsent() {
            match self.submit(nodes, &txid) {
                Ok(()) => self.resent.push(txid),
                Err(error) => drop(refusals.insert(txid, error)),
            }
        }
        refusals
    }

    /// Tells the news and tidies the book, unless the node is behind. Returns what else must be stored with it.
    fn conclude(&mut self, snapshot: &Snapshot) -> ChangeSet {
        if snapshot.is_behind {
            return ChangeSet::default();
        }
        self.book.note_setbacks(&self.view, self.may_resend);
        let mut changes = if self.is_background { ChangeSet::default() } else { self.tell_news() };
        let (review, untold) = (self.book.review(&self.view), self.untold());
        let is_told = |order: &&Order| untold.iter().all(|txid| order.attempt(txid).is_none());
        for order in self.book.orders.iter().filter(is_told).filter(|order| review.status(order).is_finished()) {
            for attempt in
                order.attempts.iter().filter(|attempt| matches!(attempt.stage, Stage::Accepted | Stage::Gone))
            {
                changes.ended.insert(attempt.txid, self.ended(&review, attempt));
                for lock in self.payees(&attempt.txid).into_keys() {
                    changes.merge(ChangeSet::paid(lock, attempt.time));
                }
            }
        }
        self.book.tidy(&self.view, &untold);
        changes
    }
}
