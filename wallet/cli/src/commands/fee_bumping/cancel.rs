//! `wallet cancel`: replaces an unconfirmed payment by a transaction that pays its coins back.

use std::collections::BTreeSet;

use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_wallet_core::ledger::spends;
use tally_wallet_core::orders::{Command, Event, Order, OrderId, Receipt, Status};
use tally_wallet_library::payments::pricing::PricedPayment;
use tally_wallet_library::payments::removal::Removal;
use tally_wallet_library::payments::replacement::Replaceable;
use tally_wallet_library::payments::unconfirmed::{SpedUpPayment, WaitingPayment, sped_up_by};
use tally_wallet_library::payments::{OrderHandling, SyncOptions, SyncedState, Wallet};
use tally_wallet_library::sources::Scope;

use super::remake::remake_removed;
use super::{FeeBumpArgs, added_coins, urgent_pricing};
use crate::advice::{AdvisedCommand, ShownTxid};
use crate::commands::Printed;
use crate::commands::paying::{Draft, Sent, Session, fee_line};
use crate::commands::removed::warn_of_drops;
use crate::options::FeeOptions;
use crate::outbid::warn_if_held_back;
use crate::{Context, ProgramError, Result, prompt};

const MAY_STILL_CONFIRM: &str = "the payment may still confirm, until a block has its cancellation";

/// Cancels the order that has this transaction, whichever of its attempts it is.
/// For the child of a `speed-up` that is only the child, and the payment goes on. A payment that was cancelled and made
/// again is refused, with the new txid.
pub(crate) fn cancel(context: &Context, args: &FeeBumpArgs) -> Result<Printed> {
    let typed = args.payment.resolve(context)?;
    let consent = args.paying.consent;

    // The sync must not send the very payment that is being cancelled.
    let orders = if consent.dry_run { OrderHandling::Observe } else { OrderHandling::Report };
    let sync_options = SyncOptions { orders, ..context.sync_options(Scope::Coins) };
    let mut session = Session::begin(context, context.online()?, consent, sync_options)?;

    // The command may come from a shell's history.
    if let Some(new) = session.synced.review().remake_of(&typed) {
        return Err(ProgramError::Remade { new, is_confirmed: session.synced.view().is_confirmed(&new) });
    }

    let txid = match choose_step(&session.online.wallet, &session.synced, typed) {
        CancelStep::Replace(txid) => txid,
        CancelStep::Report(receipt) => return Ok(report_cancellation(&session, &receipt)),
        CancelStep::StopSending(order) => return stop_sending(&mut session, order, typed),
    };

    let payment = WaitingPayment::find(&mut session.online, &session.synced, txid)?;
    let order = payment.find_or_add_order(&session.online.wallet, &mut session.synced)?;
    let original = Replaceable::new(&mut session.online, &session.synced, payment)?;

    let unsigned = pay_back(&mut session, order, original, &args.paying.fee)?;
    let mut sent = session.sign_and_send(unsigned)?;
    remake_removed(&mut session, &mut sent);
    Ok(sent.print_and_end_doubt(session, None))
}

enum CancelStep {
    /// [`WaitingPayment::find`] or [`Replaceable::new`] says why, if this transaction cannot be replaced.
    Replace(Txid),
    /// The node already has a cancellation.
    Report(Box<Receipt>),
    /// The order has no coins to pay back.
    StopSending(OrderId),
}

fn choose_step(wallet: &Wallet, synced: &SyncedState, typed: Txid) -> CancelStep {
    let view = synced.view();
    let Some(order) = synced.book().order_with(&typed).filter(|_| !view.is_confirmed(&typed)) else {
        return CancelStep::Replace(typed);
    };

    let review = synced.review();
    let confirmed = order.payments().find(|attempt| view.is_confirmed(&attempt.txid));
    let current = review.current(order).filter(|attempt| synced.node_has_parents(&attempt.txid));
    let Some(attempt) = confirmed.or(current) else { return CancelStep::StopSending(order.id()) };

    let txid = attempt.txid;
    if view.has(&txid) {
        if !attempt.is_cancellation {
            return CancelStep::Replace(txid);
        }
        if order.is_cancelled()
            && txid != typed
            && let Some(receipt) = review.receipt(order)
        {
            return CancelStep::Report(Box::new(receipt));
        }
    }

    if !view.is_confirmed(&txid) && synced.spends_own_coins(wallet, &txid) {
        CancelStep::Replace(txid)
    } else {
        CancelStep::StopSending(order.id())
    }
}

fn report_cancellation(session: &Session<'_>, receipt: &Receipt) -> Printed {
    if !session.synced.view().is_confirmed(&receipt.txid) {
        session.context.notices.note(MAY_STILL_CONFIRM);
    }
    Sent::before(&session.synced, receipt).print(session.context)
}

/// Plans the cancellation, and writes the summary that the owner agrees to.
fn pay_back(session: &mut Session<'_>, order: OrderId, original: Replaceable, fee: &FeeOptions) -> Result<Draft> {
    let is_speed_up = warn_of_sped_up(session, original.payment.txid)?;
    let question = if is_speed_up { "Replace only this transfer?" } else { "Cancel the payment?" };

    let nodes = &mut session.online.nodes;
    let pricing = urgent_pricing(fee, nodes)?;
    let priced = original.plan_cancellation(nodes, pricing, fee.limit())?;
    warn_if_held_back(session.context, nodes, &priced);
    let PricedPayment { payment, price } = priced;

    if !is_speed_up {
        session.context.notices.note(MAY_STILL_CONFIRM);
    }

    let back = if original.spendable.keeps_change() { "back to the policy" } else { "to this wallet" };
    let mut summary = vec![
        format!("Cancel  {}", original.payment.txid),
        format!("by paying {} TALLY of it {back}", payment.amount()),
        fee_line(&payment, &price),
    ];
    summary.extend(added_coins(&payment, |coin| spends(&original.payment.transaction, coin)));

    let draft = Draft::new(Command::Cancel(order), payment, summary.join("\n"), question);
    Ok(draft.replacing(original))
}

/// After `speed-up`, the newest txid that the owner has seen is not the payment's. Returns whether this is such a txid.
fn warn_of_sped_up(session: &mut Session<'_>, child: Txid) -> Result<bool> {
    let payments = sped_up_by(&mut session.online, &session.synced, child)?;

    for SpedUpPayment { txid, is_own } in &payments {
        let cancel = AdvisedCommand::Cancel(ShownTxid::Whole(*txid)).line(&session.context.command());
        let advice =
            if *is_own { format!("To cancel it, run `{cancel}`") } else { "Only its payer can cancel it".into() };
        session.context.notices.warning(format_args!(
            "{child} is only a transfer within this wallet. The payment {txid}, which it speeds up, goes on. {advice}"
        ));
    }
    Ok(!payments.is_empty())
}

#[derive(Serialize)]
struct Lost {
    lost: Txid,
    /// False after `--dry-run`.
    dropped: bool,
    status: Status,
    /// The payments that spend from it, which the wallet cannot send either.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    drops: Vec<Txid>,
}

fn stop_sending(session: &mut Session<'_>, id: OrderId, txid: Txid) -> Result<Printed> {
    warn_of_sped_up(session, txid)?;

    let Session { context, online, synced, consent } = session;
    let payments = synced.book().order(id)?.payments().map(|attempt| attempt.txid);
    let absent: Vec<Txid> = payments.filter(|txid| !synced.view().has(txid)).collect();
    let removal = Removal::find(online, synced, &absent, &BTreeSet::new())?;
    let drops = removal.payments();
    warn_of_drops(context, synced, &removal, &[txid], &[]);

    if !synced.book().order(id)?.is_cancelled() && !consent.dry_run {
        let question =
            format!("The coins of {txid} cannot be spent now. Drop it, so that it is not sent if they come back?");
        prompt::agree(&question, consent.yes, "nothing was dropped")?;
        synced.check_still_waiting(online, &absent)?;

        // The warnings put those orders in doubt.
        let warned = drops.iter().filter_map(|txid| synced.book().order_with(txid)).map(Order::id).collect();
        synced.handle(Event::Cancel(id))?;
        synced.record(&mut online.wallet, Event::Listed(warned))?;
    }

    let order = synced.book().order(id)?;
    let dropped = order.is_cancelled();
    let status = synced.review().status(order);
    let text = match status {
        Status::Cancelled => format!("Dropped {txid}: it cannot confirm."),
        _ if dropped => format!(
            "Dropped {txid}: this wallet does not send it again. Others may still have it, so it may still confirm."
        ),
        _ => format!("The coins of {txid} cannot be spent now. Without --dry-run, this command drops it for good."),
    };
    Ok(Printed::new(context, &Lost { lost: txid, dropped, status, drops }, text))
}
