//! Sends a transaction that was signed some time ago. Another payment may spend the same coins by now (a double spend).
//! Nodes keep only one of the two: the one that pays the higher fee.

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_rpc::address::AddressUtxo;
use tally_wallet_core::orders::{Answer, Circumstances, Command, Fate};

use super::warnings::NewTransaction;
use super::{Removal, Warning};
use crate::events::WalletEvent;
use crate::payments::{
    LockedState, OnlineWallet, Result, SyncOptions, SyncedState, WaitingError, Wallet, WalletError, watch_payment,
};
use crate::sources::{Nodes, NodesError, coins_at};

/// A usual payment has one output for its recipient, and one for its change.
const MAX_ASKED_OUTPUTS: usize = 2;

/// A transaction that has all its signatures.
#[derive(Clone, Copy)]
pub struct FinishedTransaction<'a> {
    pub transaction: &'a Transaction,
    /// Whether it may replace unconfirmed payments that spend the same coins.
    pub may_replace: bool,
}

pub enum Delivery {
    /// A node has it, in place of these unconfirmed payments.
    Sent { replaced: Vec<Txid> },
    /// Two equal payments that were prepared with the same coins are one transaction.
    AlreadyConfirmed,
}

impl FinishedTransaction<'_> {
    /// If it spends coins of the wallet, it gets an order like every payment. `warn` is called before it is sent.
    pub fn send(
        self,
        online: &mut OnlineWallet,
        options: SyncOptions<'_>,
        warn: &dyn Fn(&[Warning]),
    ) -> Result<Delivery> {
        let transaction = self.transaction;
        if is_payer(&mut online.wallet, transaction)? {
            let mut synced = online.lock_and_sync(options)?;
            return self.send_own(online, &mut synced, warn);
        }

        let sent = self.send_without_order(&online.wallet.params, &mut online.nodes);
        if matches!(sent, Ok(_) | Err(WalletError::Nodes(NodesError::Unanswered { .. }))) {
            watch_if_incoming(&mut online.wallet, transaction)?;
        }

        // Peers also refuse a confirmed transaction. If it pays this wallet, a sync finds it.
        if matches!(&sent, Err(WalletError::Nodes(error)) if !error.is_unreachable())
            && online.sync(options).is_ok_and(|synced| synced.is_confirmed(&online.wallet, &transaction.txid()))
        {
            return Ok(Delivery::AlreadyConfirmed);
        }
        sent
    }

    /// For a transaction that spends other people's coins, or for a caller that cannot open the wallet.
    pub fn send_without_order(self, params: &Params, nodes: &mut Nodes) -> Result<Delivery> {
        if is_in_block(nodes, self.transaction)? {
            return Ok(Delivery::AlreadyConfirmed);
        }

        let replaced = self.check_replaced(params, nodes, None)?;
        nodes.submit(self.transaction)?;
        Ok(Delivery::Sent { replaced })
    }

    fn send_own(
        self,
        online: &mut OnlineWallet,
        synced: &mut LockedState,
        warn: &dyn Fn(&[Warning]),
    ) -> Result<Delivery> {
        let transaction = self.transaction;
        let txid = transaction.txid();
        if synced.is_confirmed(&online.wallet, &txid) || is_in_block(&mut online.nodes, transaction)? {
            return Ok(Delivery::AlreadyConfirmed);
        }
        if synced.view().has(&txid) {
            online.wallet.events.emit(WalletEvent::AlreadyInMempool(txid));
        }

        let replaced = self.check_replaced(&online.wallet.params, &mut online.nodes, Some(synced))?;
        let mut displaces = Vec::new();
        for txid in &replaced {
            let old =
                synced.book().graph().get(txid).cloned().map_or_else(|| online.nodes.raw_transaction(txid), Ok)?;
            displaces.push(synced.import(&old, online.wallet.terms_of(&old), Answer::Accepted)?);
        }

        let coins = spent_coins(transaction);
        let removal = Removal::find(online, synced, &replaced, &coins)?;

        let terms = online.wallet.terms_of(transaction);
        let signed = synced.dated_now(Command::Broadcast { terms: terms.clone(), displaces }, transaction.clone());
        let attempt = synced.prepare(online, signed, Circumstances::default(), &synced.coins_of(transaction))?;
        synced.try_out(&attempt, |synced, order| {
            warn(&Warning::of_removal(synced, &removal, &replaced, |_| false));

            // A transaction that was made earlier, or by another signer, need not conflict even with an equal cancelled one.
            let new = NewTransaction { order: Some(order.id()), terms: &terms, coins: &Vec::from_iter(coins) };
            warn(&new.cancelled_orders(synced));
        })?;

        synced.send_out(online, attempt).map_err(|error| self.explain_refusal(error, synced))?;
        Ok(Delivery::Sent { replaced })
    }

    /// Returns the payments that it replaces. Fails if nobody has allowed that.
    fn check_replaced(self, params: &Params, nodes: &mut Nodes, payer: Option<&SyncedState>) -> Result<Vec<Txid>> {
        let payments = find_replaced(params, nodes, payer, self.transaction)?;
        match payments.is_empty() || self.may_replace {
            true => Ok(payments),
            false => Err(WaitingError::Replaces { payments }.into()),
        }
    }

    /// The order of the original may be in another signer's wallet. Then only `may_replace` shows that the transaction was
    /// meant to replace its confirmed rival.
    fn explain_refusal(self, error: WalletError, synced: &SyncedState) -> WalletError {
        if self.may_replace
            && matches!(error, WalletError::Nodes(NodesError::Refused { .. }))
            && let Fate::Blocked { by: Some(original) } = synced.review().fate(self.transaction.txid())
            && synced.view().is_confirmed(&original)
        {
            return WalletError::TooLate(WaitingError::Confirmed { txid: original });
        }
        error
    }
}

/// A double spend may remove a payment to this wallet before any sync has seen it.
fn watch_if_incoming(wallet: &mut Wallet, transaction: &Transaction) -> Result<()> {
    for output in &transaction.outputs {
        if wallet.path_of(&output.lock)?.is_some() {
            watch_payment(wallet, transaction.clone());
            break;
        }
    }
    Ok(())
}

/// The wallet's ledger lacks the transactions of policies and of other people. A pruned node lacks old ones, but may
/// still have one of their coins.
fn is_in_block(nodes: &mut Nodes, transaction: &Transaction) -> Result<bool, NodesError> {
    let txid = transaction.txid();
    match nodes.describe(&txid) {
        Ok(info) => Ok(info.place.is_some_and(|place| place.in_active_chain)),
        Err(error) if error.is_unreachable() => Err(error),
        Err(_) => {
            let mut indexes = (0..).take(transaction.outputs.len().min(MAX_ASKED_OUTPUTS));
            Ok(indexes.any(|index| nodes.is_unspent(OutPoint { txid, index }) == Some(true)))
        }
    }
}

/// Whether a transaction spends coins of this wallet, or of a policy that it takes part in.
fn is_payer(wallet: &mut Wallet, transaction: &Transaction) -> Result<bool> {
    for lock in spent_locks(transaction) {
        if wallet.file.state().policies.contains_key(&lock) || wallet.path_of(&lock)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

fn spent_coins(transaction: &Transaction) -> BTreeSet<OutPoint> {
    transaction.inputs.iter().map(|input| input.outpoint).collect()
}

fn spent_locks(transaction: &Transaction) -> BTreeSet<LockHash> {
    transaction.inputs.iter().map(|input| input.witness.policy.hash()).collect()
}

/// Finds the unconfirmed payments that spend the same coins: those that a node knows, those that the wallet will
/// send again, and those that are on hold because of this transaction.
fn find_replaced(
    params: &Params,
    nodes: &mut Nodes,
    payer: Option<&SyncedState>,
    transaction: &Transaction,
) -> Result<Vec<Txid>> {
    let spent = spent_coins(transaction);
    let mut found = BTreeSet::new();
    if let Some(synced) = payer {
        found.extend(synced.coins_of(transaction).iter().filter_map(|coin| coin.spent_by));
        found.extend(spent.iter().filter_map(|coin| synced.snapshot.promised.get(coin)));
        found.extend(payments_on_hold(synced, transaction.txid(), &spent));
    }

    let is_spent = |coin: &AddressUtxo| spent.contains(&OutPoint { txid: coin.txid, index: coin.index });
    found.extend(coins_of(params, nodes, transaction)?.into_iter().filter(is_spent).filter_map(|coin| coin.spent_by));
    // The transaction itself may be in the mempool already.
    found.remove(&transaction.txid());
    Ok(found.into_iter().collect())
}

/// Not those that `rival` only repeats with other coins.
fn payments_on_hold(synced: &SyncedState, rival: Txid, spent: &BTreeSet<OutPoint>) -> Vec<Txid> {
    let book = synced.book();
    let review = synced.review();

    let wanted = book.orders().iter().filter(|order| !order.is_cancelled());
    let newest = wanted.filter_map(|order| order.payments().last()).map(|attempt| attempt.txid);
    let held = newest.filter(|txid| book.held_by(txid) == Some(rival) && review.fate(*txid) == Fate::Held);
    held.filter(|txid| book.graph().inputs(txid).any(|coin| spent.contains(&coin))).collect()
}

/// The coins at the addresses that a transaction spends from. Light mode finds none: it looks at the wallet's own addresses only.
fn coins_of(params: &Params, nodes: &mut Nodes, transaction: &Transaction) -> Result<Vec<AddressUtxo>> {
    let address = |lock| Address::new(params.address_prefix.clone(), lock);
    let addresses: Vec<Address> = spent_locks(transaction).into_iter().map(address).collect();
    if addresses.is_empty() {
        return Ok(Vec::new());
    }
    match coins_at(nodes, &addresses) {
        Ok(answer) => Ok(answer.utxos),
        Err(error) if error.needs_node() => Ok(Vec::new()),
        Err(error) => Err(error.into()),
    }
}
