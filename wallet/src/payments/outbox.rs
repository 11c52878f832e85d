//! Drives the [state machine of the orders](crate::orders::Book::handle): turns commands and answers into its events,
//! and carries out its effects.
//!
//! A new attempt takes three steps: the wallet file gets it, a node gets it, and the file gets the answer.
//!
//! The answer may never come: the connection breaks, or the program is killed. So every sync
//! [follows the orders](Wallet::follow_orders), and sends again what the node lacks.

use std::collections::BTreeSet;

use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;

use super::plan::Payment;
use super::{OnlineWallet, Result, SyncOptions, Wallet, WalletError};
use crate::events::FileEvent;
use crate::files::failpoint;
use crate::files::replace::FileLock;
use crate::ledger::{ChangeSet, OwnedCoin, Snapshot};
use crate::orders::{
    Answer, Circumstances, CoinChoice, Command, Effect, Event, Order, OrderError, OrderId, Place, SendRequest, Sending,
    Signed, Stored, Terms, Transfers,
};
use crate::policies::UnixTime;
use crate::sources::{Nodes, NodesError};

/// An attempt that keeps the rule, but that is only in memory. [`OnlineWallet::store_attempt`] is its next step.
#[derive(Debug)]
pub struct Outgoing {
    pub order: OrderId,
    pub txid: Txid,
    effects: Vec<Effect>,
    /// What is stored together with it, such as its label.
    pub notes: ChangeSet,
}

/// An attempt that the wallet file has. Only such an attempt can be [broadcast](OnlineWallet::broadcast).
#[derive(Debug)]
#[must_use]
pub struct StoredAttempt {
    pub order: OrderId,
    sending: Option<Sending>,
}

impl StoredAttempt {
    /// False if it lacks signatures, or if a contract decides whether it is sent.
    pub fn is_for_broadcast(&self) -> bool {
        self.sending.is_some()
    }
}

impl OnlineWallet {
    /// Adds an attempt to the book in memory. `coins` includes those that it spends, as far as they are known.
    pub fn prepare(
        &mut self,
        snapshot: &Snapshot,
        coins: &[OwnedCoin],
        mut signed: Signed,
        choice: CoinChoice,
    ) -> Result<Outgoing> {
        let OnlineWallet { wallet, nodes } = self;
        let transaction = &signed.stored.transaction;
        let txid = transaction.txid();
        let mut notes = wallet.given_out_by(transaction);

        let inputs: BTreeSet<OutPoint> = transaction.inputs.iter().map(|input| input.outpoint).collect();
        let spent: Vec<OwnedCoin> = coins.iter().filter(|coin| inputs.contains(&coin.outpoint)).cloned().collect();
        wallet.learn_ancestors(nodes, snapshot, &spent)?;
        signed.stored.reward = newest_reward(nodes, &spent, snapshot.height)?;

        let mut circumstances = Circumstances::default();
        circumstances.coins = choice;
        if let Command::Begin { wish: SendRequest { terms, .. }, .. } | Command::Broadcast { terms, .. } =
            &signed.command
        {
            circumstances.earlier_payments = wallet.earlier_payments(nodes, snapshot, terms);
        }

        let added = wallet.book.add_attempt(&wallet.view, signed, &circumstances);
        let effects = added.map_err(|error| wallet.with_reference(error))?;
        let order = wallet.book.order_with(&txid).expect("the book has accepted the attempt");
        notes.merge(wallet.inherit_notes(order, txid));
        Ok(Outgoing { order: order.id(), txid, effects, notes })
    }

    /// Sends the funding of a swap or channel. `contract` is the command that continues it.
    pub fn send_funding(
        &mut self,
        lock: &FileLock,
        funding: &Transaction,
        contract: String,
        options: SyncOptions,
    ) -> Result<()> {
        let snapshot = self.wallet.sync_locked(lock, &mut self.nodes, options)?;
        let funding = self.wallet.planned_version(&funding.txid()).unwrap_or(funding).clone();

        let command = Command::Fund { terms: self.wallet.terms_of(&funding), contract };
        let signed = Signed::new(command, funding, UnixTime::now(), snapshot.height);
        let outgoing = self.prepare(&snapshot, &snapshot.coins, signed, CoinChoice::AsBefore)?;
        self.send_out(lock, outgoing)
    }

    /// Writes an attempt to the wallet file. The caller has held the lock since its last sync.
    pub fn store_attempt(&mut self, lock: &FileLock, outgoing: Outgoing) -> Result<StoredAttempt> {
        failpoint::hit("payment.decided");
        self.wallet.store(lock, &outgoing.notes).map_err(WalletError::NotWritten)?;

        let sending = outgoing.effects.into_iter().find_map(|effect| match effect {
            Effect::Send(sending) => Some(sending),
            Effect::Store | Effect::Tell(_) => None,
        });
        Ok(StoredAttempt { order: outgoing.order, sending })
    }

    /// Gives a stored attempt to a node, and stores the answer.
    pub fn broadcast(&mut self, lock: &FileLock, attempt: StoredAttempt) -> Result<()> {
        let Some(sending) = attempt.sending else { return Ok(()) };

        let sent = self.send_stored(sending.txid);
        self.record_answer(lock, sending, sent)
    }

    /// Stores an attempt, then broadcasts it.
    pub fn send_out(&mut self, lock: &FileLock, outgoing: Outgoing) -> Result<()> {
        let stored = self.store_attempt(lock, outgoing)?;
        self.broadcast(lock, stored)
    }

    /// Sends payments of this wallet to itself, and stops at the first error. Calls `on_accepted` after each one that a
    /// node accepts.
    pub fn send_transfers(
        &mut self,
        lock: &FileLock,
        snapshot: &Snapshot,
        mut transfers: &[(Payment, Transaction)],
        on_accepted: &mut dyn FnMut(),
    ) -> Result<()> {
        while let Some((payment, transaction)) = transfers.first() {
            let transactions = transfers.iter().map(|(_, transaction)| transaction);
            let count = self.wallet.book.count_independent(&self.wallet.view, transactions).max(1);

            if count > 1 {
                let effects = self.store_batch(lock, snapshot, &transfers[..count])?;
                self.send_batch(lock, effects, on_accepted)?;
            } else {
                let command = Command::Broadcast { terms: Terms::default(), displaces: Vec::new() };
                let signed = Signed::new(command, transaction.clone(), UnixTime::now(), snapshot.height);
                let outgoing = self.prepare(snapshot, &payment.spent, signed, CoinChoice::AsBefore)?;
                self.send_out(lock, outgoing)?;
                on_accepted();
            }
            transfers = &transfers[count..];
        }
        Ok(())
    }

    /// Writes the wallet file once for all transfers. After a crash, the next command sends those that the node lacks.
    fn store_batch(
        &mut self,
        lock: &FileLock,
        snapshot: &Snapshot,
        transfers: &[(Payment, Transaction)],
    ) -> Result<Vec<Effect>> {
        let OnlineWallet { wallet, nodes } = self;
        let spent: Vec<OwnedCoin> = transfers.iter().flat_map(|(payment, _)| &payment.spent).cloned().collect();
        wallet.learn_ancestors(nodes, snapshot, &spent)?;

        let mut notes = ChangeSet::default();
        let mut transactions = Vec::new();
        for (payment, transaction) in transfers {
            notes.merge(wallet.given_out_by(transaction));
            let reward = newest_reward(nodes, &payment.spent, snapshot.height)?;
            transactions.push(Stored { transaction: transaction.clone(), reward });
        }

        let batch = Transfers { transactions, time: UnixTime::now(), tip: snapshot.height };
        let effects = wallet.handle(Event::BatchSigned(batch))?;
        failpoint::hit("payment.decided");
        wallet.store(lock, &notes).map_err(WalletError::NotWritten)?;
        Ok(effects)
    }

    fn send_batch(&mut self, lock: &FileLock, effects: Vec<Effect>, on_accepted: &mut dyn FnMut()) -> Result<()> {
        let mut accepted = Vec::new();
        let mut unsent = Vec::new();
        let mut failure = None;
        for effect in effects {
            let Effect::Send(sending) = effect else { continue };
            if failure.is_some() {
                unsent.push(sending.txid);
            } else if let Err(error) = self.send_stored(sending.txid) {
                failure = Some((sending, error));
            } else {
                accepted.push(sending.txid);
                on_accepted();
            }
        }

        let has_unsent = !unsent.is_empty();
        if let Err(error) = self.wallet.record(lock, Event::BatchEnded { accepted, unsent })
            && has_unsent
        {
            self.wallet.events.emit(FileEvent::BatchEndNotSaved { reason: error.to_string() });
        }
        failure.map_or(Ok(()), |(sending, error)| self.record_answer(lock, sending, Err(error)))
    }

    fn send_stored(&mut self, txid: Txid) -> Result<(), NodesError> {
        failpoint::hit("payment.written");
        let sent = self.submit(txid);
        failpoint::hit("payment.sent");
        sent
    }

    fn record_answer(&mut self, lock: &FileLock, sending: Sending, sent: Result<(), NodesError>) -> Result<()> {
        let txid = sending.txid;
        let answer = match &sent {
            Ok(()) => Answer::Accepted,
            Err(error) if error.is_unanswered() => Answer::Missing,
            Err(_) => Answer::Refused,
        };
        if let Err(error) = self.wallet.record(lock, Event::Answered(sending, answer))
            && answer == Answer::Refused
        {
            self.wallet.events.emit(FileEvent::RefusalNotSaved { txid, reason: error.to_string() });
        }

        sent.map_err(|source| match self.wallet.book.order_with(&txid) {
            Some(order) if answer == Answer::Missing => WalletError::unanswered(order, source),
            _ => source.into(),
        })
    }

    /// A node also refuses a transaction that it has just put into a block. So a refusal counts only after another
    /// look.
    fn submit(&mut self, txid: Txid) -> Result<(), NodesError> {
        let OnlineWallet { wallet, nodes } = self;
        let is_unsent = |parent: &Txid| !wallet.view.has(parent) && wallet.review().to_send().contains(parent);
        let Err(error) = wallet.submit(nodes, &txid, is_unsent) else { return Ok(()) };

        let has_looked = !error.is_unreachable() && wallet.rescan(nodes, &mut Snapshot::default()).is_ok();
        if has_looked && wallet.view.has(&txid) { Ok(()) } else { Err(error) }
    }
}

/// See [`Stored::reward`]. If a reorg replaces the block of any reward, it replaces the newest of them too.
fn newest_reward(nodes: &mut Nodes, spent: &[OwnedCoin], tip: Height) -> Result<Option<(Height, BlockHash)>> {
    let newest = spent.iter().filter(|coin| coin.coinbase).filter_map(|coin| coin.height).max();
    let Some(height) = newest.filter(|height| Place::at(Some(*height), tip) != Place::Final) else { return Ok(None) };
    Ok(nodes.block_hash(height)?.map(|block| (height, block)))
}

impl Wallet {
    /// Changes the book in memory.
    pub fn handle(&mut self, event: Event) -> Result<Vec<Effect>, OrderError> {
        self.book.handle(&mut self.view, event)
    }

    /// Handles an event whose only effect is [`Effect::Store`].
    pub fn record(&mut self, lock: &FileLock, event: Event) -> Result<()> {
        self.handle(event)?;
        Ok(self.store(lock, &ChangeSet::default())?)
    }

    /// The order with this transaction. A transaction that another copy of the wallet has made gets a new order, in
    /// memory.
    pub fn import(&mut self, transaction: &Transaction, answer: Answer) -> Result<OrderId> {
        let terms = self.terms_of(transaction);
        self.handle(Event::Import { transaction: transaction.clone(), terms, time: UnixTime::now(), answer })?;
        Ok(self.book.order_with(&transaction.txid()).map(Order::id).expect("the book has imported it"))
    }

    pub fn terms_of(&self, transaction: &Transaction) -> Terms {
        Terms::of(transaction, None, |lock| self.is_change(lock), &self.params.address_prefix)
    }

    pub fn pays_others(&self, terms: &Terms) -> bool {
        terms.recipients.iter().any(|recipient| !self.addresses.contains(&recipient.to))
    }

    /// The payment of this attempt's order that the wallet wants confirmed. It may have a higher fee.
    pub fn planned_version(&self, txid: &Txid) -> Option<&Transaction> {
        let review = self.review();
        let planned = self.book.order_with(txid)?.payments().rfind(|attempt| review.is_planned(&attempt.txid))?;
        self.book.graph().get(&planned.txid)
    }

    /// Whether the coins of a stored transaction belong to this wallet or to its policies. Those of a sweep do not.
    pub fn can_spend(&self, txid: &Txid) -> bool {
        let Some(transaction) = self.book.graph().get(txid) else { return false };
        let is_own = |lock: LockHash| self.addresses.contains(&lock) || self.file.state().policies.contains_key(&lock);
        transaction.inputs.iter().all(|input| is_own(input.witness.policy.hash()))
    }

    /// Its owner has agreed to the fee, so the node need not suspect a mistake. A parent that `is_unsent` goes with it,
    /// because the child may pay for both.
    pub(super) fn submit(
        &self,
        nodes: &mut Nodes,
        txid: &Txid,
        is_unsent: impl Fn(&Txid) -> bool,
    ) -> Result<(), NodesError> {
        let graph = self.book.graph();
        let Some(transaction) = graph.get(txid) else { return Ok(()) };

        match graph.inputs(txid).find_map(|coin| graph.get(&coin.txid).filter(|_| is_unsent(&coin.txid))) {
            Some(parent) => nodes.submit_package(parent, transaction),
            None => nodes.submit_at_any_fee(transaction),
        }
    }

    /// Call this before printing the statuses of orders. It changes nothing while another process uses the wallet.
    pub fn note_listed(&mut self, orders: Vec<OrderId>) -> Result<()> {
        let Ok(lock) = self.file.try_lock() else { return Ok(()) };

        if self.file.refresh().is_ok() && self.file.state().book == self.book {
            self.handle(Event::Listed(orders))?;
            // The list is right also on a full disk.
            let _ = self.store_new_doubts(&lock);
        }
        Ok(())
    }
}
