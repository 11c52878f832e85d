//! Advice for a payment that waits: which command can pay more for it.

use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;

use super::Original;
use super::unconfirmed::{WaitingPayment, best_free_coin};
use crate::payments::{OnlineWallet, Result, SyncedState, WaitingError, Wallet, WalletError};
use crate::sources::Nodes;
use crate::spending::pricing::{parents_of, step_above};
use crate::spending::{FeeRequest, Payer, Pricing, RateSource, Removal, Removed};

/// A way to pay more for a transaction that removes no payment. The fee of a descendant counts for its ancestors too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// `from_payment` says that only a recipient's amount can pay the higher fee.
    Bump { txid: Txid, from_payment: bool, fee: FeeRequest },
    /// A new child of this transaction pays for it.
    SpeedUp { txid: Txid, fee: FeeRequest },
}

impl Remedy {
    /// Tries the last descendants first, and then the transaction itself. A replacement comes before another child,
    /// because it needs no more bytes. `None` if this wallet has no such way.
    ///
    /// A rate in `fee` is the one at which miners should rank `slow`, as for `speed-up`. Fails if they already do.
    pub fn find(
        online: &mut OnlineWallet,
        synced: &SyncedState,
        slow: Txid,
        fee: FeeRequest,
    ) -> Result<Option<Remedy>> {
        if let Some(wanted) = fee.rate
            && let Some(rate) = Pricing::flat(wanted, RateSource::Given).chunk_rate(&mut online.nodes, slow)?
            && rate >= wanted
        {
            return Err(WaitingError::FastEnough { txid: slow, rate, wanted }.into());
        }

        let removal = Removal::by_bump(online, synced, slow)?;
        Remedy::avoiding(online, synced, slow, &removal, fee)
    }

    /// The same for a caller that already knows what a bump of `slow` removes.
    pub fn avoiding(
        online: &mut OnlineWallet,
        synced: &SyncedState,
        slow: Txid,
        removal: &Removal,
        fee: FeeRequest,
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
                    return advise_bump(online, synced, txid, fee).map(Some);
                }
            }
            if has_free_output(&online.wallet, synced, txid, descendants) {
                return Ok(Some(Remedy::SpeedUp { txid, fee }));
            }
        }
        Ok(None)
    }
}

/// The options with which `bump` pays what `wanted` asks for.
fn advise_bump(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid, wanted: FeeRequest) -> Result<Remedy> {
    let original = WaitingPayment::find(online, synced, txid).and_then(|found| Original::new(online, synced, found));
    // `bump` itself explains any other obstacle.
    let Ok(original) = original else { return Ok(Remedy::Bump { txid, from_payment: false, fee: wanted }) };

    let mut fee = wanted;
    if let Some(rate) = wanted.rate {
        fee.rate = Some(own_rate_for(&original, &mut online.nodes, rate)?);
    }

    let planned = original.price_bump(online, fee, false);
    let from_payment = matches!(planned, Err(WalletError::Waiting(WaitingError::NotEnough(_))));
    let planned = if from_payment { original.price_bump(online, fee, true) } else { planned };
    if let Err(WalletError::Waiting(WaitingError::TooLow { least, .. })) = planned {
        fee.rate = Some(least);
    }
    Ok(Remedy::Bump { txid, from_payment, fee })
}

/// The rate that `bump` must name, so that a replacement and its ancestors together pay `wanted`. A named rate pays
/// only for the replacement's own bytes.
fn own_rate_for(original: &Original, nodes: &mut Nodes, wanted: FeeRate) -> Result<FeeRate> {
    let mut pricing = Pricing::flat(wanted, RateSource::Given).for_replacement();
    let parents = parents_of(&original.spent);
    if nodes.light_client().is_some() {
        for txid in parents.iter().copied() {
            let above = nodes.relatives(&txid)?.and_then(|relatives| relatives.above);
            pricing.assume(txid, above.ok_or(WaitingError::UnknownFee { txid })?, Vec::new());
        }
    }

    let size = original.payment.transaction.encoded_size();
    let price = pricing.price(nodes, size, parents)?;
    let fee = price.fee_for(size);
    if fee == wanted.fee_for(size) {
        return Ok(wanted);
    }

    // `FeeRate::of` rounds down.
    Ok(step_above(FeeRate::of(fee, size), FeeRate::from_notches_per_kilobyte(1)))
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
