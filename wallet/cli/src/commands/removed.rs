//! The later payments that a replacement removes: which of them its command makes again, and the warnings about the rest.

use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;
use tally_wallet_core::orders::OrderId;
use tally_wallet_library::payments::removal::{Payer, Removal, Removed};
use tally_wallet_library::payments::{SyncedState, list_txids};

use crate::Context;
use crate::advice::advice_text;

/// A removed payment that the command makes again.
pub(super) struct Remake {
    pub order: OrderId,
    pub removed: Removed,
    /// That of the removed transaction.
    pub rate: FeeRate,
    /// Whether another command waits for the order. Then only the result of that command ends its doubt.
    pub is_awaited: bool,
}

impl Remake {
    /// The payments to make again after a new attempt of the order `replaced`, parents first. See
    /// [`Review::order_to_pay_again`](tally_wallet_core::orders::Review::order_to_pay_again).
    pub fn find(synced: &SyncedState, removal: &Removal, replaced: OrderId, doubts: &[OrderId]) -> Vec<Remake> {
        let book = synced.book();
        let review = synced.review();

        let remakes = removal.transactions.iter().rev().filter_map(|removed| {
            let order = review.order_to_pay_again(&removed.txid, replaced, doubts)?;
            let size = book.graph().get(&removed.txid)?.encoded_size();
            let rate = FeeRate::of(order.attempt(&removed.txid)?.fee, size);
            Some(Remake { order: order.id(), removed: *removed, rate, is_awaited: book.doubts().contains(&order.id()) })
        });
        remakes.collect()
    }
}

fn is_remade(txid: Txid, remakes: &[Remake]) -> bool {
    remakes.iter().any(|remake| remake.removed.txid == txid)
}

/// What the summary of a replacement says about the payments that it removes. Each line begins with a line break.
pub(super) fn summary_of_removal(removal: &Removal, remakes: &[Remake]) -> String {
    let mut lines = String::new();
    for Removed { txid, payer, .. } in removal.transactions.iter().rev() {
        if is_remade(*txid, remakes) {
            lines.push_str(&format!(
                "\nThis also removes the payment {txid}. The wallet then makes it again, if it can."
            ));
        } else if payer.is_some() {
            lines.push_str(&format!("\nThis also removes the payment {txid}."));
        }
    }
    lines
}

/// Warns about each payment that a replacement removes, apart from the `remakes`.
pub(super) fn warn_of_drops(
    context: &Context,
    synced: &SyncedState,
    removal: &Removal,
    replaced: &[Txid],
    remakes: &[Remake],
) {
    for removed in removal.transactions.iter().rev().filter(|removed| !is_remade(removed.txid, remakes)) {
        warn_of_drop(context, synced, *removed, replaced);
    }
}

pub(super) fn warn_of_drop(context: &Context, synced: &SyncedState, removed: Removed, replaced: &[Txid]) {
    let Removed { txid, payer, is_descendant } = removed;
    let old = list_txids(replaced);
    let reason = match is_descendant {
        true => format!("spends from {old} and disappears with it"),
        false => format!("cannot confirm together with the replacement of {old}"),
    };

    context.notices.warning(match payer {
        None => return,
        Some(Payer::Order(id)) => {
            let next_step = match synced.book().order(id) {
                Ok(order) if order.is_cancelled() => format!("That leaves order {id} cancelled"),
                Ok(order) => advice_text(synced.advice(&synced.review(), order), &context.command()),
                Err(error) => error.to_string(),
            };
            format!("your payment {txid} {reason}. {next_step}")
        }
        Some(Payer::OtherCopy) => {
            format!("the payment {txid} of another copy of this wallet {reason}. Only that copy can retry it safely")
        }
        Some(Payer::Stranger) => {
            format!("somebody else's transaction {txid} {reason}. Only its sender can make it again")
        }
    });
}
