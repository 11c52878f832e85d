//! `wallet retry`: makes sure that an earlier order is paid. The owner names the order, and the rest is as in
//! [`send`](super::send).

use clap::Args;
use serde_json::json;
use tally_wallet_core::orders::{OrderError, OrderId, OrderRef, Status};
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{FoundOrder, LockedWallet};

use super::questions;
use crate::commands::paying::{Report, sign_and_send};
use crate::commands::{Printed, confirming};
use crate::deadlines::Skip;
use crate::options::{Paying, pasted};
use crate::wait::WaitArgs;
use crate::{Context, ProgramError, Result};

#[derive(Debug, Args)]
#[command(after_help = "\
It sends the order's transaction again, or signs one that conflicts with all earlier ones, or reports that the order is paid. \
It keeps --from, --coins and --max-fee, and for max the coins of the first attempt.

Examples:
  wallet retry 7
  wallet retry 7-3fa9 --fee-rate 5 --yes")]
pub struct Retry {
    /// The order's number, as `wallet orders` shows it, or its reference from a message, such as 7-3fa9
    #[arg(value_parser = pasted::<OrderRef>)]
    pub order: OrderRef,
    /// Pay although a later transaction of yours pays one of the order's recipients, or the node cannot rule that out
    #[arg(long)]
    pub anyway: bool,
    #[command(flatten)]
    pub paying: Paying,
    #[command(flatten)]
    pub wait: WaitArgs,
}

pub(crate) fn retry(context: &Context, args: &Retry) -> Result<Printed> {
    let consent = args.paying.consent;
    let mut online = context.with_nodes(context.open()?)?;
    online.nodes.limit_calls(args.wait.call_limit_before());
    context.meet_deadlines(&mut online, Skip::Nothing);
    let mut wallet = LockedWallet::lock_and_sync(online, consent.into(), context.sync_options(Scope::Coins))?;

    let id = wallet.synced.check_reference(args.order)?;
    match wallet.find_retry(id, args.anyway) {
        Err(WalletError::Order(OrderError::Finished { .. })) => {
            return Ok(report_finished(context, wallet, id, args.wait));
        }
        Err(error) => return Err(error.into()),
        Ok(FoundOrder::AlreadySent(receipt)) => {
            return confirming::report_earlier(context, wallet, *receipt, args.wait);
        }
        // The only answer that goes on is "pay anyway".
        Ok(FoundOrder::Question(question)) => {
            questions::ask(context, &wallet, question)?;
        }
        Ok(FoundOrder::ToPay(_)) => {}
    }

    let plan = wallet.plan_retry(id, args.paying.fee.into())?;
    if consent.dry_run {
        return Ok(Report::preview(context, &wallet.sign(plan)?));
    }

    let sent = sign_and_send(context, &mut wallet, plan)?;
    let report = Report::sent(context, &wallet, sent);
    Ok(confirming::report(context, wallet, report, args.wait))
}

/// Prints an order of which only the outcome is left.
fn report_finished(context: &Context, wallet: LockedWallet, order: OrderId, wait: WaitArgs) -> Printed {
    let LockedWallet { online, synced, consent, .. } = wallet;
    let synced = synced.unlock();

    // An older wallet file has the outcome only if the order had a purpose.
    let wallet = &online.wallet;
    let find_archived = || wallet.archived_receipts(None).ok()?.into_iter().rfind(|old| old.order == Some(order));
    let outcome = synced.book().outcome(order);
    let archived = if outcome.is_none() { find_archived() } else { None };

    let report = json!({ "order": order, "finished": true });
    let failure = match outcome.or(archived.as_ref().map(|receipt| receipt.status)) {
        Some(Status::Settled) if wait.wait.is_some() && !consent.is_dry_run => {
            confirming::wait_for_finished(context, online, synced, order, archived.map(|receipt| receipt.txid), wait)
                .err()
        }
        Some(Status::Settled) => None,
        Some(status) => Some(ProgramError::EndedUnpaid { order, status }),
        None => Some(ProgramError::OutcomeLost { order }),
    };

    let ending = if failure.is_none() { " and paid, and needs nothing" } else { "" };
    Printed::new(context, &report, format!("Order {order} is finished{ending}.")).but(failure)
}
