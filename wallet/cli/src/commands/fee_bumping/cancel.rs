//! `wallet cancel`: replaces an unconfirmed payment by a transaction that pays its coins back.

use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_wallet_core::orders::{OrderId, Receipt, Status};
use tally_wallet_library::payments::{OrderHandling, SyncOptions};
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{CancelStep, LockedWallet, PlanKind};

use super::{FeeBumpArgs, remake_removed};
use crate::commands::Printed;
use crate::commands::paying::{Report, sign_and_send, warn};
use crate::{Context, ProgramError, Result, prompt};

const MAY_STILL_CONFIRM: &str = "the payment may still confirm, until a block has its cancellation";

/// Cancels the order that has this transaction, whichever of its attempts it is.
/// For the child of a `speed-up` that is only the child, and the payment goes on. A payment that was cancelled and made
/// again is refused, with the new txid.
pub(crate) fn cancel(context: &Context, args: &FeeBumpArgs) -> Result<Printed> {
    let typed = args.payment.resolve(context)?;
    let consent = args.paying.consent;

    // The sync must not send the very payment that is being cancelled.
    let options = SyncOptions { orders: OrderHandling::Report, ..context.sync_options(Scope::Coins) };
    let mut wallet = LockedWallet::lock_and_sync(context.online()?, consent.into(), options)?;

    // The command may come from a shell's history.
    if let Some(new) = wallet.synced.review().remake_of(&typed) {
        return Err(ProgramError::Remade { new, is_confirmed: wallet.synced.view().is_confirmed(&new) });
    }

    let txid = match wallet.find_cancel_step(typed) {
        CancelStep::Replace(txid) => txid,
        CancelStep::Report(receipt) => return Ok(report_cancellation(context, &wallet, &receipt)),
        CancelStep::Withdraw(order) => return withdraw(context, &mut wallet, order, typed),
    };
    let original = wallet.find_original(txid)?;
    warn(context, &wallet.payments_that_go_on(txid)?);

    let plan = wallet.plan_cancellation(original, args.paying.fee.into())?;
    if let PlanKind::Cancellation { is_child_only: false, .. } = plan.kind {
        context.notices.note(MAY_STILL_CONFIRM);
    }
    if consent.dry_run {
        return Ok(Report::preview(context, &wallet.sign(plan)?));
    }

    let sent = sign_and_send(context, &mut wallet, plan)?;
    let report = remake_removed(context, &mut wallet, sent);
    Ok(report.print_and_end_doubt(context, wallet, None))
}

fn report_cancellation(context: &Context, wallet: &LockedWallet, receipt: &Receipt) -> Printed {
    if !wallet.synced.view().is_confirmed(&receipt.txid) {
        context.notices.note(MAY_STILL_CONFIRM);
    }
    Report::before(&wallet.synced, receipt).print(context)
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

fn withdraw(context: &Context, wallet: &mut LockedWallet, id: OrderId, txid: Txid) -> Result<Printed> {
    warn(context, &wallet.payments_that_go_on(txid)?);
    let withdrawal = wallet.plan_withdrawal(id, txid)?;
    warn(context, &withdrawal.warnings);

    if !wallet.synced.book().order(id)?.is_cancelled() && !wallet.consent.is_dry_run {
        let question =
            format!("The coins of {txid} cannot be spent now. Drop it, so that it is not sent if they come back?");
        prompt::agree(&question, wallet.consent.is_given, "nothing was dropped")?;
        wallet.withdraw(&withdrawal)?;
    }

    let order = wallet.synced.book().order(id)?;
    let dropped = order.is_cancelled();
    let status = wallet.synced.review().status(order);
    let text = match status {
        Status::Cancelled => format!("Dropped {txid}: it cannot confirm."),
        _ if dropped => format!(
            "Dropped {txid}: this wallet does not send it again. Others may still have it, so it may still confirm."
        ),
        _ => format!("The coins of {txid} cannot be spent now. Without --dry-run, this command drops it for good."),
    };
    Ok(Printed::new(context, &Lost { lost: txid, dropped, status, drops: withdrawal.drops }, text))
}
