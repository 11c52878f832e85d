//! An unconfirmed payment, from this wallet or to it, and what a replacement (RBF) or a child (CPFP) must know about it.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate};
use tally_wallet_core::ledger::{OwnedCoin, Snapshot, saturating_sum, spends, sum};
use tally_wallet_core::orders::{Answer, Fate, Order, OrderError, OrderId};
use tally_wallet_core::plan::ToBeat;

use crate::payments::{LockedState, OnlineWallet, Result, SyncedState, WaitingError, Wallet, lock_of};
use crate::sources::light::LightError;
use crate::sources::{Nodes, NodesError, Parents, Relatives, known};
use crate::spending::{LockedWallet, Pricing, Warning};

/// A payment that is in no block.
#[derive(Clone, Debug)]
pub(super) struct WaitingPayment {
    pub txid: Txid,
    pub transaction: Transaction,
    /// `None` if the node has forgotten the payment, and only the wallet knows it.
    relatives: Option<Relatives>,
}

impl WaitingPayment {
    /// Looks for the payment among the orders, then at the node or among the findings of light mode.
    pub fn find(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid) -> Result<WaitingPayment> {
        let OnlineWallet { wallet, nodes } = online;
        let order = synced.book().order_with(&txid);
        if let Some((order, transaction)) = order.zip(synced.book().graph().get(&txid)) {
            return match synced.review().fate(txid) {
                _ if synced.view().is_confirmed(&txid) => Err(WaitingError::Confirmed { txid }.into()),
                Fate::Blocked { by } => Err(WaitingError::Ended { txid, by }.into()),
                _ => {
                    // In its place the node may have an earlier attempt, or one of another order whose cancellation
                    // has not arrived.
                    let graph = synced.book().graph();
                    let cancelled = synced.book().orders().iter().filter(|other| other.is_cancelled());
                    let rivals = cancelled
                        .flat_map(Order::attempts)
                        .filter(|attempt| graph.inputs(&attempt.txid).any(|coin| spends(transaction, coin)));
                    let there =
                        order.attempts().iter().rev().chain(rivals).find(|attempt| synced.view().has(&attempt.txid));
                    let there =
                        if synced.view().has(&txid) { txid } else { there.map_or(txid, |attempt| attempt.txid) };
                    Ok(WaitingPayment { txid, transaction: transaction.clone(), relatives: nodes.relatives(&there)? })
                }
            };
        }
        let relatives = nodes.relatives(&txid)?;
        match (known(nodes.raw_transaction(&txid))?, relatives, wallet.file.state().ended.get(&txid)) {
            (Some(_), None, _) => Err(WaitingError::Confirmed { txid }.into()),
            (Some(transaction), relatives, _) => Ok(WaitingPayment { txid, transaction, relatives }),
            (None, _, Some(ended)) => Err(WaitingError::Ended { txid, by: ended.replaced_by }.into()),
            (None, _, None) => Err(WaitingError::Unknown { txid }.into()),
        }
    }

    /// Its order. A payment that another copy of the wallet has made gets one, in memory.
    pub fn find_or_add_order(&self, wallet: &Wallet, synced: &mut LockedState) -> Result<OrderId> {
        synced.import(&self.transaction, wallet.terms_of(&self.transaction), Answer::Accepted)
    }

    /// The coins that it spends. Fails if some are not the wallet's.
    pub fn own_coins(&self, snapshot: &Snapshot) -> Result<Vec<OwnedCoin>, WaitingError> {
        let own = |outpoint| snapshot.coins.iter().find(|coin| coin.outpoint == outpoint).cloned();
        let coins: Option<Vec<OwnedCoin>> = self.transaction.inputs.iter().map(|input| own(input.outpoint)).collect();
        coins.filter(|coins| !coins.is_empty()).ok_or(WaitingError::NotOurs { txid: self.txid })
    }

    /// The coins that may help to pay a higher fee. Unconfirmed ones might depend on what a replacement removes from the
    /// mempool.
    pub fn other_coins(&self, wallet: &Wallet, snapshot: &Snapshot) -> Vec<OwnedCoin> {
        let mut coins = wallet.spendable(snapshot);
        coins.retain(|coin| coin.height.is_some() && !spends(&self.transaction, coin.outpoint));
        coins
    }

    /// What it brings this wallet. `None` if the wallet or one of its policies pays it.
    pub fn received_from_others(&self, wallet: &Wallet) -> Option<Amount> {
        let Transaction { inputs, outputs, .. } = &self.transaction;
        if inputs.iter().any(|input| wallet.is_mine_or_policy(&lock_of(input))) {
            return None;
        }

        let own = outputs.iter().filter(|output| wallet.is_mine_or_policy(&output.lock));
        Some(saturating_sum(own.map(|output| output.value)))
    }

    fn fee(&self, coins: &[OwnedCoin]) -> Amount {
        let outputs = saturating_sum(self.transaction.outputs.iter().map(|output| output.value));
        sum(coins).checked_sub(outputs).unwrap_or_default()
    }

    /// What a replacement must outbid. `coins` are those that the payment spends.
    pub fn to_beat(&self, coins: &[OwnedCoin], incremental: FeeRate) -> ToBeat {
        let own_fee = self.fee(coins);
        // If this node has forgotten the payment, others may still have it.
        let fees = self.relatives.map_or(own_fee, |relatives| relatives.fees_below.max(own_fee));
        ToBeat { fees, rate: FeeRate::of(own_fee, self.transaction.encoded_size()), incremental }
    }

    /// Prepares `pricing` for a child of the payment, and returns the rate by which miners rank the payment. If the node
    /// lacks it, the wallet must be able to send it in a package with its child.
    pub fn prepare_child(&self, pricing: &mut Pricing, synced: &SyncedState, nodes: &mut Nodes) -> Result<FeeRate> {
        let txid = self.txid;
        let Some(order) = synced.book().order_with(&txid).filter(|_| !synced.view().has(&txid)) else {
            let relatives = self.relatives.ok_or(WaitingError::Unknown { txid })?;
            if nodes.light_client().is_some() {
                pricing.assume(txid, relatives.above.ok_or(WaitingError::UnknownFee { txid })?, Vec::new());
            }
            return Ok(pricing.chunk_rate(nodes, txid)?.ok_or(WaitingError::Unknown { txid })?);
        };

        if let Some(command) = order.contract() {
            return Err(OrderError::Contract { order: order.id(), command: command.to_owned() }.into());
        }
        let attempt = order.attempt(&txid).filter(|attempt| !attempt.is_withdrawn && !attempt.is_draft());
        let attempt = attempt.ok_or(WaitingError::NotSendable { txid })?;
        if nodes.light_client().is_some() {
            return Err(NodesError::from(LightError::NeedsNode).into());
        }

        let fee = self.own_coins(&synced.snapshot).map_or(attempt.fee, |coins| self.fee(&coins));
        let size = self.transaction.encoded_size();
        let parents = self.transaction.inputs.iter().map(|input| input.outpoint.txid).collect();
        pricing.assume(txid, Parents { size, fee }, parents);
        Ok(FeeRate::of(fee, size))
    }

    /// The most valuable output that the wallet can spend.
    pub fn best_output(&self, wallet: &Wallet, snapshot: &Snapshot) -> Result<OwnedCoin, WaitingError> {
        let own_coin = |(index, &Output { value, lock })| {
            let outpoint = OutPoint { txid: self.txid, index };
            let path = wallet.known_path_of(&lock)?;
            let in_mempool =
                snapshot.coins.iter().find(|coin| coin.outpoint == outpoint).and_then(|coin| coin.spent_by);
            let spent_by = in_mempool.or_else(|| snapshot.promised.get(&outpoint).copied());
            Some(OwnedCoin { outpoint, value, lock, path, height: None, coinbase: false, spent_by })
        };
        let ours: Vec<OwnedCoin> = (0..).zip(&self.transaction.outputs).filter_map(own_coin).collect();

        best_free_coin(wallet, snapshot, ours.iter()).cloned().ok_or(match ours.iter().find_map(|coin| coin.spent_by) {
            Some(by) if snapshot.promised.values().any(|unsent| *unsent == by) => {
                WaitingError::SpentByUnsent { txid: self.txid, by }
            }
            Some(by) => WaitingError::SpentBy { txid: self.txid, by },
            None => WaitingError::NothingForUs { txid: self.txid },
        })
    }
}

impl LockedWallet {
    /// After a speed-up, the newest txid that the owner has seen is the child's. But if they cancel that transfer, the
    /// unconfirmed payments that it spends from go on, also those behind other transfers.
    pub fn payments_that_go_on(&mut self, child: Txid) -> Result<Vec<Warning>> {
        let LockedWallet { synced, online: OnlineWallet { wallet, nodes }, .. } = self;
        let mut waiting: BTreeSet<Txid> = synced.snapshot.waiting.iter().map(|record| record.txid).collect();
        waiting.extend(synced.review().unsent());

        let mut payments = Vec::new();
        let mut open = vec![child];
        while let Some(txid) = open.pop() {
            let Some(Transaction { inputs, outputs, .. }) = synced.stored_or_fetched(nodes, &txid)? else { continue };
            // A cancellation pays only the wallet too, but its order has recipients.
            let order = synced.book().order_with(&txid).filter(|order| wallet.pays_others(order.terms()));
            let mut locks = inputs.iter().map(lock_of).chain(outputs.iter().map(|output| output.lock));

            if order.is_none() && locks.all(|lock| wallet.is_mine(&lock)) {
                open.extend(inputs.iter().map(|input| input.outpoint.txid).filter(|parent| waiting.remove(parent)));
            } else if txid != child && order.is_none_or(|order| order.payments().any(|paid| paid.txid == txid)) {
                let is_own = inputs.iter().all(|input| wallet.is_mine_or_policy(&lock_of(input)));
                payments.push(Warning::CancelsOnlyChild { child, payment: txid, is_own });
            }
        }
        Ok(payments)
    }
}

/// The coin that a child (CPFP) spends, among the outputs of its parent.
pub(super) fn best_free_coin<'a>(
    wallet: &Wallet,
    snapshot: &Snapshot,
    outputs: impl Iterator<Item = &'a OwnedCoin>,
) -> Option<&'a OwnedCoin> {
    let frozen = &wallet.file.state().frozen;
    let unspent = outputs.filter(|coin| coin.spent_by.is_none() && !snapshot.promised.contains_key(&coin.outpoint));
    unspent.filter(|coin| !frozen.contains(&coin.outpoint)).max_by_key(|coin| (coin.value, coin.outpoint))
}
