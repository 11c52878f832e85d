//! Drives the [state machine of the orders](tally_wallet_core::orders::Book::handle): turns commands and answers into its events,
//! and carries out its effects.
//!
//! A new attempt takes three steps: the wallet file gets it, a node gets it, and the file gets the answer.
//!
//! The answer may never come: the connection breaks, or the program is killed. So an ordinary sync sends again what
//! the node lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wallet_core::ledger::{ChangeSet, OwnedCoin};
use tally_wallet_core::orders::{
    Answer, Circumstances, Command, Effect, Event, Order, OrderId, Place, SendRequest, Sending, Signed, Stored, Terms,
    Transfers,
};
use tally_wallet_core::plan::Payment;
use tally_wallet_core::policies::UnixTime;

use super::{LockedState, SyncedState};
use crate::events::{FileEvent, PaymentEvent};
use crate::files::failpoint;
use crate::payments::notes::inherit_notes;
use crate::payments::{OnlineWallet, Result, WaitingError, Wallet, WalletError};
use crate::sources::{Nodes, NodesError};

/// Why nodes have not accepted transactions that the wallet sent again.
pub type Refusals = BTreeMap<Txid, NodesError>;

/// A transaction with all that its order must remember. The book does not have it yet.
#[derive(Clone, Debug)]
pub(crate) struct NewAttempt {
    pub signed: Signed,
    pub circumstances: Circumstances,
}

/// The command for a transaction that pays only this wallet: its order has no recipients.
pub(crate) fn transfer_command() -> Command {
    Command::Broadcast { terms: Terms::default(), displaces: Vec::new() }
}

/// An attempt that the wallet file has. Only such an attempt can be [broadcast](LockedState::broadcast).
#[derive(Debug)]
#[must_use]
pub(crate) struct StoredAttempt {
    pub order: OrderId,
    sending: Option<Sending>,
    /// Whether its command is `send` or `retry`, which stores the orders again once it has printed its result.
    awaits_result: bool,
}

impl StoredAttempt {
    /// False if it lacks signatures, or if a contract decides whether it is sent.
    pub fn is_for_broadcast(&self) -> bool {
        self.sending.is_some()
    }
}

impl LockedState {
    /// Signatures do not change a txid. So the book can try out a transaction that lacks them.
    pub(crate) fn dated_now(&self, command: Command, transaction: Transaction) -> Signed {
        Signed::new(command, transaction, UnixTime::now(), self.snapshot.height)
    }

    /// Completes an attempt with what only the node knows, and its order must remember. `spent` has the coins of its
    /// inputs, as far as they are known.
    pub(crate) fn prepare(
        &mut self,
        online: &mut OnlineWallet,
        mut signed: Signed,
        mut circumstances: Circumstances,
        spent: &[OwnedCoin],
    ) -> Result<NewAttempt> {
        let OnlineWallet { wallet, nodes } = online;
        self.fetch_ancestors(wallet.ledger(), nodes, spent)?.add_to(&mut self.synced.book, &mut self.synced.view)?;
        signed.stored.reward = newest_reward(nodes, spent, self.snapshot.height)?;

        if let Command::Begin { wish: SendRequest { terms, .. }, .. } | Command::Broadcast { terms, .. } =
            &signed.command
        {
            circumstances.earlier_payments = self.synced.earlier_payments(wallet, nodes, terms);
        }
        Ok(NewAttempt { signed, circumstances })
    }

    /// Shows `look` the state as it would be with this attempt, and the attempt's order. Fails if the orders forbid it.
    pub(crate) fn try_out<T>(&mut self, new: &NewAttempt, look: impl FnOnce(&SyncedState, &Order) -> T) -> Result<T> {
        let book = self.book.clone();
        self.add_attempt(new)?;
        let seen = look(self, self.order_of(new));

        self.synced.book = book;
        Ok(seen)
    }

    /// Adds an attempt to its order, and writes the wallet file. The `labels` are part of the same write.
    pub(crate) fn store_attempt(
        &mut self,
        wallet: &mut Wallet,
        new: NewAttempt,
        labels: ChangeSet,
    ) -> Result<StoredAttempt> {
        let effects = self.add_attempt(&new)?;
        let transaction = &new.signed.stored.transaction;
        let order = self.order_of(&new);

        let mut notes = wallet.given_out_by(transaction);
        notes.merge(inherit_notes(wallet, &self.book, order, transaction.txid()));
        notes.merge(labels);
        let order = order.id();

        failpoint::hit("payment.decided");
        self.store(wallet, &notes).map_err(WalletError::NotWritten)?;

        let sending = effects.into_iter().find_map(|effect| match effect {
            Effect::Send(sending) => Some(sending),
            Effect::Store | Effect::Tell(_) => None,
        });
        let awaits_result = matches!(new.signed.command, Command::Begin { .. } | Command::Retry { .. });
        Ok(StoredAttempt { order, sending, awaits_result })
    }

    /// The attempt is dated now, because the owner may have thought about it for hours.
    fn add_attempt(&mut self, new: &NewAttempt) -> Result<Vec<Effect>> {
        let signed = Signed { time: UnixTime::now(), ..new.signed.clone() };
        let added = self.synced.book.add_attempt(&self.synced.view, signed, &new.circumstances);
        added.map_err(|error| self.with_reference(error))
    }

    fn order_of(&self, new: &NewAttempt) -> &Order {
        self.book.order_with(&new.signed.stored.transaction.txid()).expect("the book has accepted the attempt")
    }

    /// Gives a stored attempt to a node, and records the answer.
    pub(crate) fn broadcast(&mut self, online: &mut OnlineWallet, attempt: StoredAttempt) -> Result<()> {
        let Some(sending) = attempt.sending else { return Ok(()) };

        let sent = self.send_stored(online, sending.txid);
        if sent.is_ok() && attempt.awaits_result {
            // One write stores the answer and the result. After a crash, the next sync finds the transaction.
            return Ok(self.handle(Event::Answered(sending, Answer::Accepted)).map(drop)?);
        }
        self.record_answer(&mut online.wallet, sending, sent)
    }

    /// Stores an attempt, then broadcasts it.
    pub(crate) fn send_out(&mut self, online: &mut OnlineWallet, new: NewAttempt) -> Result<()> {
        let stored = self.store_attempt(&mut online.wallet, new, ChangeSet::default())?;
        self.broadcast(online, stored)
    }

    /// Sends payments of this wallet to itself, and stops at the first error. Calls `on_accepted` after each one that a
    /// node accepts.
    pub(crate) fn send_transfers(
        &mut self,
        online: &mut OnlineWallet,
        mut transfers: &[(Payment, Transaction)],
        on_accepted: &mut dyn FnMut(),
    ) -> Result<()> {
        while let Some((payment, transaction)) = transfers.first() {
            let transactions = transfers.iter().map(|(_, transaction)| transaction);
            let count = self.book.count_independent(&self.view, transactions).max(1);

            if count > 1 {
                let effects = self.store_batch(online, &transfers[..count])?;
                self.send_batch(online, effects, on_accepted)?;
            } else {
                let signed = self.dated_now(transfer_command(), transaction.clone());
                let new = self.prepare(online, signed, Circumstances::default(), &payment.spent)?;
                self.send_out(online, new)?;
                on_accepted();
            }
            transfers = &transfers[count..];
        }
        Ok(())
    }

    /// Writes the wallet file once for all transfers. After a crash, the next command sends those that the node lacks.
    fn store_batch(&mut self, online: &mut OnlineWallet, transfers: &[(Payment, Transaction)]) -> Result<Vec<Effect>> {
        let OnlineWallet { wallet, nodes } = online;
        let spent: Vec<OwnedCoin> = transfers.iter().flat_map(|(payment, _)| &payment.spent).cloned().collect();
        self.fetch_ancestors(wallet.ledger(), nodes, &spent)?.add_to(&mut self.synced.book, &mut self.synced.view)?;

        let mut notes = ChangeSet::default();
        let mut transactions = Vec::new();
        for (payment, transaction) in transfers {
            notes.merge(wallet.given_out_by(transaction));
            let reward = newest_reward(nodes, &payment.spent, self.snapshot.height)?;
            transactions.push(Stored { transaction: transaction.clone(), reward });
        }

        let batch = Transfers { transactions, time: UnixTime::now(), tip: self.snapshot.height };
        let effects = self.handle(Event::BatchSigned(batch))?;
        failpoint::hit("payment.decided");
        self.store(wallet, &notes).map_err(WalletError::NotWritten)?;
        Ok(effects)
    }

    fn send_batch(
        &mut self,
        online: &mut OnlineWallet,
        effects: Vec<Effect>,
        on_accepted: &mut dyn FnMut(),
    ) -> Result<()> {
        let mut accepted = Vec::new();
        let mut unsent = Vec::new();
        let mut failure = None;
        for effect in effects {
            let Effect::Send(sending) = effect else { continue };
            if failure.is_some() {
                unsent.push(sending.txid);
            } else if let Err(error) = self.send_stored(online, sending.txid) {
                failure = Some((sending, error));
            } else {
                accepted.push(sending.txid);
                on_accepted();
            }
        }

        let wallet = &mut online.wallet;
        let has_unsent = !unsent.is_empty();
        if let Err(error) = self.record(wallet, Event::BatchEnded { accepted, unsent })
            && has_unsent
        {
            wallet.events.emit(FileEvent::BatchEndNotSaved { reason: error.to_string() });
        }
        failure.map_or(Ok(()), |(sending, error)| self.record_answer(wallet, sending, Err(error)))
    }

    fn send_stored(&mut self, online: &mut OnlineWallet, txid: Txid) -> Result<(), NodesError> {
        failpoint::hit("payment.written");
        let is_unsent = |parent: &Txid| !self.view.has(parent) && self.review().to_send().contains(parent);
        let sent = match self.submit(&mut online.nodes, &txid, is_unsent) {
            // A node also refuses a transaction that it has just put into a block. So a refusal counts only after
            // another scan.
            Err(error) if !error.is_unreachable() && self.finds_after_rescan(online, &txid) => Ok(()),
            sent => sent,
        };
        failpoint::hit("payment.sent");
        sent
    }

    /// Sends again what the node lacks, parents first.
    pub(in crate::payments) fn resend(
        &mut self,
        wallet: &mut Wallet,
        nodes: &mut Nodes,
        txids: &[Txid],
    ) -> Result<Refusals> {
        let mut refusals = Refusals::new();
        for txid in txids {
            if let Err(error) = self.submit(nodes, txid, |parent| refusals.contains_key(parent)) {
                refusals.insert(*txid, error);
            }
        }
        wallet.events.emit_all(self.describe_resent(txids, &refusals));

        if refusals.len() < txids.len() {
            self.rescan(wallet, nodes)?;
        }
        // A peer need not announce a transaction back.
        for txid in txids {
            if !refusals.contains_key(txid) && !self.view.has(txid) {
                self.synced.view = self.review().view_with(*txid);
            }
        }
        Ok(refusals)
    }

    /// Sends one unsent attempt again, for an owner who asks for that. The sync has not if the node is pinned.
    pub fn resend_attempt(&mut self, online: &mut OnlineWallet, txid: Txid) -> Result<()> {
        if !self.review().to_send().contains(&txid) {
            return Ok(());
        }

        let mut refusals = self.resend(&mut online.wallet, &mut online.nodes, &[txid])?;
        refusals.remove(&txid).map_or(Ok(()), |refusal| Err(refusal.into()))
    }

    /// An event for each attempt that a node has accepted: alone, or in a package with its child.
    fn describe_resent(&self, txids: &[Txid], refusals: &Refusals) -> Vec<PaymentEvent> {
        let alone = txids.iter().copied().filter(|txid| !refusals.contains_key(txid));
        let parents = alone.clone().flat_map(|child| self.book.graph().inputs(&child)).map(|coin| coin.txid);
        let accepted: BTreeSet<Txid> = alone.chain(parents).collect();

        let resent = txids.iter().copied().filter(|txid| accepted.contains(txid));
        resent
            .filter_map(|txid| Some(PaymentEvent::SentAgain { txid, order: self.book.order_with(&txid)?.id() }))
            .collect()
    }

    /// Gives a node a transaction that the wallet file has: a new attempt, or one that a sync sends again.
    ///
    /// Its owner has agreed to the fee, so the node need not suspect a mistake. A parent that `is_unsent` goes with it,
    /// because the child may pay for both.
    fn submit(&self, nodes: &mut Nodes, txid: &Txid, is_unsent: impl Fn(&Txid) -> bool) -> Result<(), NodesError> {
        let graph = self.book.graph();
        let Some(transaction) = graph.get(txid) else { return Ok(()) };

        match graph.inputs(txid).find_map(|coin| graph.get(&coin.txid).filter(|_| is_unsent(&coin.txid))) {
            Some(parent) => nodes.submit_package(parent, transaction),
            None => nodes.submit_at_any_fee(transaction),
        }
    }

    /// Keeps the snapshot, from which the command has selected its coins.
    fn finds_after_rescan(&mut self, online: &mut OnlineWallet, txid: &Txid) -> bool {
        let snapshot = mem::take(&mut self.synced.snapshot);
        let has_scanned = self.rescan(&mut online.wallet, &mut online.nodes).is_ok();
        self.synced.snapshot = snapshot;

        has_scanned && self.view.has(txid)
    }

    fn record_answer(&mut self, wallet: &mut Wallet, sending: Sending, sent: Result<(), NodesError>) -> Result<()> {
        let txid = sending.txid;
        let answer = match &sent {
            Ok(()) => Answer::Accepted,
            Err(NodesError::Unanswered { .. }) => Answer::Missing,
            Err(_) => Answer::Refused,
        };
        let original = (answer == Answer::Refused).then(|| self.review().confirmed_original(txid)).flatten();

        if let Err(error) = self.record(wallet, Event::Answered(sending, answer))
            && answer == Answer::Refused
        {
            wallet.events.emit(FileEvent::RefusalNotSaved { txid, reason: error.to_string() });
        }

        sent.map_err(|source| match self.book.order_with(&txid) {
            Some(order) if answer == Answer::Missing => WalletError::unanswered(order, source),
            _ => original.map_or(source.into(), |txid| WalletError::TooLate(WaitingError::Confirmed { txid })),
        })
    }
}

/// See [`Stored::reward`]. If a reorg replaces the block of any reward, it replaces the newest of them too.
fn newest_reward(nodes: &mut Nodes, spent: &[OwnedCoin], tip: Height) -> Result<Option<(Height, BlockHash)>> {
    let newest = spent.iter().filter(|coin| coin.coinbase).filter_map(|coin| coin.height).max();
    let Some(height) = newest.filter(|height| Place::at(Some(*height), tip) != Place::Final) else { return Ok(None) };
    Ok(nodes.block_hash(height)?.map(|block| (height, block)))
}
