//! The words for the warnings of a plan.

use std::cell::LazyCell;

use tally_present::names::Names;
use tally_primitives::hash::Txid;
use tally_wallet_core::orders::OrderId;
use tally_wallet_core::orders::safeguards::Cancellation;
use tally_wallet_library::events::{Advice, HeldBack};
use tally_wallet_library::payments::list_txids;
use tally_wallet_library::spending::{Payer, Removed, Warning};

use crate::Context;
use crate::advice::{AdvisedCommand, ShownTxid, advice_text};
use crate::event_printer::held_back_text;

pub(in crate::commands) fn warn<'a>(context: &Context, warnings: impl IntoIterator<Item = &'a Warning>) {
    for text in texts(context, warnings) {
        context.notices.warning(text);
    }
}

pub(super) fn texts<'a>(context: &Context, warnings: impl IntoIterator<Item = &'a Warning>) -> Vec<String> {
    let names = LazyCell::new(|| context.readable_names());
    warnings.into_iter().map(|warning| text(context, &names, warning)).collect()
}

/// A long table would push the warnings about a payment off the screen, so they stand directly above the question.
pub(super) fn is_below_summary(warning: &Warning) -> bool {
    !matches!(warning, Warning::HeldBack(_) | Warning::Removes { .. })
}

fn text(context: &Context, names: &Names, warning: &Warning) -> String {
    match warning {
        Warning::HeldBack(held_back) => format!("{}. {}", held_back_text(held_back), why_held_back(held_back)),
        Warning::Removes { removed, replaced, advice } => removal_text(context, *removed, replaced, advice.clone()),
        Warning::CancelsOnlyChild { child, payment: txid, is_own } => {
            let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(*txid)).line(&context.command());
            let advice =
                if *is_own { format!("To cancel it, run `{cancel}`") } else { "Only its payer can cancel it".into() };
            format!(
                "{child} is only a transfer within this wallet. The payment {txid}, which it speeds up, goes on. {advice}"
            )
        }
        Warning::RepeatedAddress { address, outputs } => {
            let name = names.of(&address.lock).map(|name| format!(" ({name})")).unwrap_or_default();
            format!("{address}{name} is paid more than once, in {outputs} outputs")
        }
        Warning::BesideCancelling { order, is_equal, cancellation } => {
            let advice = match cancellation {
                Cancellation::Unconfirmed => ". To avoid that, wait until a block has its cancellation",
                Cancellation::Missing | Cancellation::Confirmed => "",
            };
            format!("{} and is being cancelled, but both may confirm{advice}", what_it_pays(*order, *is_equal))
        }
        Warning::PaidThoughCancelled { order, is_equal } => {
            format!("{}, and is confirmed although it was cancelled", what_it_pays(*order, *is_equal))
        }
        Warning::TakesCoinOfDraft { draft, order } => format!(
            "the unsigned transaction {draft} of order {order} spends the same coin, so only one of the two can confirm"
        ),
    }
}

fn why_held_back(held_back: &HeldBack) -> &'static str {
    match held_back.is_by_stranger {
        true => {
            "With --yes, the wallet does not pay for a stranger's transaction. If your payment waits too long, bump it"
        }
        false => "Without --fee-rate, the wallet pays for them too",
    }
}

fn what_it_pays(order: OrderId, is_equal: bool) -> String {
    format!("order {order} pays {}", if is_equal { "the same" } else { "a recipient of this payment" })
}

fn removal_text(context: &Context, removed: Removed, replaced: &[Txid], advice: Option<Advice>) -> String {
    let Removed { txid, payer, is_descendant } = removed;
    let old = list_txids(replaced);
    let reason = match is_descendant {
        true => format!("spends from {old} and disappears with it"),
        false => format!("cannot confirm together with the replacement of {old}"),
    };

    match (payer, advice) {
        (_, Some(advice)) => format!("your payment {txid} {reason}. {}", advice_text(advice, &context.command())),
        (Some(Payer::Order(id)), None) => format!("your payment {txid} {reason}. That leaves order {id} cancelled"),
        (Some(Payer::OtherCopy), None) => {
            format!("the payment {txid} of another copy of this wallet {reason}. Only that copy can retry it safely")
        }
        (Some(Payer::Stranger) | None, None) => {
            format!("somebody else's transaction {txid} {reason}. Only its sender can make it again")
        }
    }
}
