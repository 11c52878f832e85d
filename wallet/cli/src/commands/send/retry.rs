//! `wallet retry`: makes sure that an earlier order is paid. The owner names the order, and the rest is as in
//! [`send`](super::send).

use clap::Args;
use serde_json::json;
use tally_wallet_core::orders::{Caller, CoinChoice, OrderError, OrderId, OrderRef, Recipient, Status, Step};
use tally_wallet_library::payments::{SyncedState, Wallet, WalletError};

use super::Instruction;
use super::order::{UnpaidOrder, ask_about_substitute, caller_of};
use super::selection::select_coins;
use crate::commands::paying::{Draft, Session};
use crate::commands::{Printed, confirming};
use crate::options::{FeeOptions, Paying, pasted};
use crate::recipients::Payee;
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
    let mut online = context.online()?;
    online.nodes.limit_calls(args.wait.call_limit_before());
    let mut session = Session::begin(context, online, consent, context.sync_options_for_paying(consent))?;

    let synced = &session.synced;
    let caller = Caller { pays_anyway: args.anyway, ..caller_of(&session) };
    let id = synced.check_reference(args.order)?;
    let step = match synced.review().retry(id, &caller) {
        Err(OrderError::Finished { .. }) => return Ok(report_finished(session, id, args.wait)),
        step => ask_about_substitute(&session, &caller, step)?,
    };
    if let Step::Report(receipt) = step {
        return confirming::report_earlier(session, &receipt, args.wait);
    }

    let draft = plan_attempt(&mut session, id, &args.paying.fee)?;
    let sent = session.sign_and_send(draft)?;
    Ok(confirming::report(session, sent, args.wait))
}

/// The transaction that `retry --yes` would sign for an order. `None` if the order needs none.
pub(in crate::commands) fn plan_without_asking(
    session: &mut Session<'_>,
    id: OrderId,
    fee: &FeeOptions,
) -> Result<Option<Draft>> {
    let caller = Caller::default();
    match ask_about_substitute(session, &caller, session.synced.review().retry(id, &caller))? {
        Step::Sign(_) => plan_attempt(session, id, fee).map(Some),
        Step::Report(_) | Step::Begin { .. } => Ok(None),
    }
}

/// Plans the next attempt of an order, within what its owner has agreed to.
fn plan_attempt(session: &mut Session<'_>, id: OrderId, fee: &FeeOptions) -> Result<Draft> {
    let max_fee = fee.max_fee.or(session.synced.book().order(id)?.max_fee());
    let instruction = instruction_of(&session.online.wallet, &session.synced, id)?;
    let order = UnpaidOrder::Existing { id, coins: CoinChoice::AsBefore };
    let draft = select_coins(session, instruction, order, fee)?;

    // The order's limit does not replace the usual ones: it was meant for the fees of that time.
    if let Some(limit) = max_fee.filter(|limit| draft.payment.fee > *limit) {
        return Err(WalletError::FeeAboveOrderLimit { order: id, fee: draft.payment.fee, limit }.into());
    }
    Ok(draft)
}

/// What the owner has said when they made this order.
fn instruction_of(wallet: &Wallet, synced: &SyncedState, order: OrderId) -> Result<Instruction> {
    let request = synced.review().request_of(synced.book().order(order)?);

    let payee = |paid: &Recipient| Payee {
        address: wallet.address_to(paid.to),
        amount: paid.amount,
        label: None,
        requested: None,
    };
    let payees = request.terms.recipients.iter().map(payee).collect();

    // If the wallet has forgotten the policy, the error names its address.
    let from = request.options.from.map(|lock| match wallet.file.state().policies.get(&lock) {
        Some(known) => known.name.clone(),
        None => wallet.address_to(lock).to_string(),
    });
    Ok(Instruction { request, payees, from, coins: Vec::new() })
}

/// Prints an order of which only the outcome is left.
fn report_finished(session: Session<'_>, order: OrderId, wait: WaitArgs) -> Printed {
    let Session { context, online, synced, consent } = session;
    let synced = synced.unlock();

    // An older wallet file has the outcome only if the order had a purpose.
    let wallet = &online.wallet;
    let find_archived = || wallet.archived_receipts(None).ok()?.into_iter().rfind(|old| old.order == Some(order));
    let outcome = synced.book().outcome(order);
    let archived = if outcome.is_none() { find_archived() } else { None };

    let report = json!({ "order": order, "finished": true });
    let failure = match outcome.or(archived.as_ref().map(|receipt| receipt.status)) {
        Some(Status::Settled) if wait.wait.is_some() && !consent.dry_run => {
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
