//! Advice for a payment that waits: which command can pay more for it.

use tally_primitives::hash::Txid;

use super::Original;
use super::unconfirmed::{WaitingPayment, best_free_coin};
use crate::payments::{OnlineWallet, Result, SyncedState, WaitingError, Wallet, WalletError};
use crate::spending::{FeeRequest, Payer, Removal, Removed};

/// A way to pay more for a transaction that removes no payment. The fee of a descendant counts for its ancestors too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// `from_payment` says that only a recipient's amount can pay the higher fee.
    Bump { txid: Txid, from_payment: bool },
    /// A new child of this transaction pays for it.
    SpeedUp(Txid),
}

impl Remedy {
    /// Tries the last descendants first, and then the transaction itself. A replacement comes before another child,
    /// because it needs no more bytes. `None` if this wallet has no such way.
    pub fn find(online: &mut OnlineWallet, synced: &SyncedState, slow: Txid) -> Result<Option<Remedy>> {
        let removal = Removal::by_bump(online, synced, slow)?;
        Remedy::avoiding(online, synced, slow, &removal)
    }

    /// The same for a caller that already knows what a bump of `slow` removes.
    pub fn avoiding(
        online: &mut OnlineWallet,
        synced: &SyncedState,
        slow: Txid,
        removal: &Removal,
    ) -> Result<Option<Remedy>> {
        let descendants = &removal.transactions;
        let is_candidate = |removed: &&Removed| match synced.book().attempt(&removed.txid) {
            Some(_) if synced.view().has(&removed.txid) => true,
            // An unsent transfer need not be kept, and the owner may no longer want a draft or a paused payment.
            Some(attempt) => removed.payer.is_some() && attempt.is_expected() && synced.node_has_parents(&attempt.txid),
            None => removed.payer != Some(Payer::Stranger),
        };

        for txid in descendants.iter().filter(is_candidate).map(|removed| removed.txid).chain([slow]) {
            // A higher fee would work against its cancellation.
            if synced.book().attempt(&txid).is_some_and(|attempt| attempt.is_withdrawn) {
                continue;
            }

            if can_replace(&online.wallet, synced, txid) {
                let by_bump = if txid == slow { removal } else { &Removal::by_bump(online, synced, txid)? };
                if by_bump.payments().is_empty() {
                    // `bump` itself explains any other obstacle.
                    let from_payment = bump_lacks_funds(online, synced, txid).unwrap_or(false);
                    return Ok(Some(Remedy::Bump { txid, from_payment }));
                }
            }
            if has_free_output(&online.wallet, synced, txid, descendants) {
                return Ok(Some(Remedy::SpeedUp(txid)));
            }
        }
        Ok(None)
    }
}

/// Whether the change and the other coins are too little for a `bump` without options.
fn bump_lacks_funds(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid) -> Result<bool> {
    let payment = WaitingPayment::find(online, synced, txid)?;
    let planned = Original::new(online, synced, payment)?.price_bump(online, FeeRequest::default(), false);
    Ok(matches!(planned, Err(WalletError::Waiting(WaitingError::NotEnough(_)))))
}

/// A contract's funding must stay, because a channel's payments depend on its txid.
fn can_replace(wallet: &Wallet, synced: &SyncedState, txid: Txid) -> bool {
    match synced.book().order_with(&txid) {
        Some(order) => order.contract().is_none() && synced.spends_own_coins(wallet, &txid),
        None => synced.snapshot.waiting.iter().any(|record| record.txid == txid && record.is_ours()),
    }
}

/// Whether `speed-up` finds an output, and takes it from none of the `descendants`. A draft does not reserve its coins.
fn has_free_output(wallet: &Wallet, synced: &SyncedState, txid: Txid, descendants: &[Removed]) -> bool {
    let outputs = synced.snapshot.coins.iter().filter(|coin| coin.outpoint.txid == txid);
    let Some(chosen) = best_free_coin(wallet, &synced.snapshot, outputs) else { return false };

    let graph = synced.book().graph();
    descendants.iter().flat_map(|removed| graph.inputs(&removed.txid)).all(|coin| coin != chosen.outpoint)
}
