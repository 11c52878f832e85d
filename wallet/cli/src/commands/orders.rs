//! `wallet orders`: what the owner has asked the wallet to pay, and what became of it. `wallet abandon` ends an order. Neither sends anything.

use clap::Args;
use serde::Serialize;
use serde_json::json;
use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_process::tally::examples_in;
use tally_wallet_core::ledger::{Label, saturating_sum};
use tally_wallet_core::orders::{Order, OrderId, OrderRef, Receipt, Review, SendAmount, Status};
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::payments::{LockedState, OrderHandling, SyncOptions, SyncedState, Wallet, few};
use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{Abandonment, Consent, LockedWallet};

use super::Printed;
use crate::advice::advice_text;
use crate::formats::{render, text_or};
use crate::options::pasted;
use crate::{Context, Result, prompt};

#[derive(Debug, Args)]
#[command(after_help = "\
Statuses:
  settled     a block that is 100 deep has the transaction
  paid        a newer block has it
  pending     the mempool has it
  unsent      the node lacks it, and the wallet sends it again
  unsigned    somebody else must sign it
  paused      a node has refused it, or a signer or copy has cancelled or paid it; it may still confirm
  blocked     another transaction has its coins, or they are missing; it may still confirm
  failed      it cannot confirm
  cancelling  you have cancelled it; it may still confirm
  cancelled   you have cancelled it, and it cannot confirm
  abandoned   you have ended it; it may still confirm
  unknown     this wallet cannot tell: light mode sees no policies, or a node of a restored testnet does not answer

If an order is in doubt, an equal `send` may mean that order.")]
pub struct OrdersArgs {
    /// Show only the order with this purpose (idempotency key). The list is empty if there is none
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<Label>,
    /// List only the newest COUNT orders [default: all]
    #[arg(long, value_name = "COUNT")]
    pub limit: Option<usize>,
}

#[derive(Debug, Args)]
pub struct Abandon {
    /// The order's number, as `wallet orders` shows it, or its reference from a message, such as 7-3fa9
    #[arg(value_parser = pasted::<OrderRef>)]
    pub order: OrderRef,
    /// Do not ask
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Serialize)]
struct ShownOrder {
    order: Option<OrderId>,
    /// Not for archived orders.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<OrderRef>,
    purpose: Option<Label>,
    status: Status,
    /// The transaction that the status is about.
    txid: Txid,
    fee: Amount,
    time: Option<UnixTime>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pays_otherwise: bool,
    /// Whether an equal `send` without a purpose may mean this order.
    in_doubt: bool,
    #[serde(skip)]
    advice: Option<String>,
    /// Both are empty once the order has shrunk to a receipt.
    recipients: Vec<ShownRecipient>,
    attempts: Vec<Txid>,
}

#[derive(Serialize)]
struct ShownRecipient {
    address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// `null` for `max`.
    amount: SendAmount,
}

pub(crate) fn run(context: &Context, options: &OrdersArgs) -> Result<Printed> {
    let mut online = context.online()?;
    let mut synced = online.sync(without_resending(context))?;

    let wallet = &mut online.wallet;
    let receipts = newest_receipts(context, wallet, &synced, options)?;
    if !context.is_background && receipts.iter().any(|receipt| needs_retry(context, receipt.status)) {
        let listed = receipts.iter().filter_map(|receipt| receipt.order).collect();
        synced = LockedState::note_listed(synced, wallet, listed);
    }

    let review = synced.review();
    let names = context.readable_names();
    let shown: Vec<ShownOrder> =
        receipts.into_iter().map(|receipt| show(context, wallet, &synced, &names, &review, receipt)).collect();
    Ok(Printed::new(context, &shown, text(&shown)))
}

/// With `--node`, the order may go well on the other side of a split.
fn needs_retry(context: &Context, status: Status) -> bool {
    status.is_setback() && context.node.is_none()
}

fn without_resending(context: &Context) -> SyncOptions<'static> {
    SyncOptions { orders: OrderHandling::Report, ..context.sync_options(Scope::Coins) }
}

/// The orders to list, the newest first.
fn newest_receipts(
    context: &Context,
    wallet: &Wallet,
    synced: &SyncedState,
    options: &OrdersArgs,
) -> Result<Vec<Receipt>> {
    let limit = options.limit.unwrap_or(usize::MAX);
    let mut receipts = match &options.purpose {
        // An empty list would say that the purpose is unpaid.
        Some(purpose) => wallet.archived_receipts(Some(purpose))?,
        None => wallet.newest_archived(limit).unwrap_or_else(|error| {
            context.notices.warning(format_args!("older orders are left out: {error}"));
            Vec::new()
        }),
    };
    receipts.retain(|receipt| !synced.book().has_forgotten(receipt));
    receipts.extend_from_slice(synced.book().receipts());
    for receipt in receipts.iter_mut().filter(|receipt| synced.book().is_receipt_unchecked(receipt)) {
        receipt.status = Status::Unknown;
    }

    let review = synced.review();
    receipts.extend(synced.book().orders().iter().filter_map(|order| review.receipt(order)));
    receipts.reverse();

    let wanted = options.purpose.as_ref().map(Label::normalised);
    receipts.retain(|receipt| wanted.is_none() || receipt.purpose.as_ref().map(Label::normalised) == wanted);
    // After a crash, a receipt can be in both files.
    let mut seen = std::collections::BTreeSet::new();
    receipts.retain(|receipt| seen.insert((receipt.txid, receipt.purpose.clone())));

    receipts.sort_by_key(|receipt| std::cmp::Reverse((receipt.time, receipt.order)));
    receipts.truncate(limit);
    Ok(receipts)
}

fn show(
    context: &Context,
    wallet: &Wallet,
    synced: &SyncedState,
    names: &Names,
    review: &Review<'_>,
    receipt: Receipt,
) -> ShownOrder {
    let open = receipt
        .order
        .and_then(|id| synced.book().order(id).ok())
        .filter(|order| order.attempt(&receipt.txid).is_some());
    let is_same = |stored: &Receipt| stored.order == receipt.order && stored.txid == receipt.txid;
    let is_in_book = open.is_some() || synced.book().receipts().iter().any(is_same);
    let reference = receipt.order.filter(|_| is_in_book).map(|id| synced.book().reference(id));
    let Receipt { order, purpose, status, txid, fee, time, pays_otherwise, doubt, .. } =
        open.and_then(|order| review.receipt(order)).unwrap_or(receipt);

    let recipients = open.into_iter().flat_map(|order| &order.terms().recipients).map(|paid| ShownRecipient {
        address: wallet.address_to(paid.to),
        name: names.of(&paid.to).map(ToString::to_string),
        amount: paid.amount,
    });
    let recipients: Vec<ShownRecipient> = recipients.collect();
    let attempts = open.into_iter().flat_map(Order::attempts).map(|attempt| attempt.txid).collect();

    // An older wallet has told its owner to pay in another way.
    let is_wanted = |order: &&Order| !recipients.is_empty() && order.payments().any(|attempt| !attempt.is_withdrawn);
    let stuck = open.filter(is_wanted).filter(|_| needs_retry(context, status));
    let advice = stuck.map(|order| {
        let advice = advice_text(synced.advice(review, order), &context.command());
        format!("Order {} is {status}. {advice}.", order.id())
    });

    ShownOrder {
        order,
        reference,
        purpose,
        status,
        txid,
        fee,
        time,
        pays_otherwise,
        in_doubt: doubt.exists(),
        advice,
        recipients,
        attempts,
    }
}

fn text(orders: &[ShownOrder]) -> String {
    let row = |order: &ShownOrder| {
        let exact =
            |paid: &ShownRecipient| if let SendAmount::Exactly(amount) = paid.amount { Some(amount) } else { None };
        let amount = match order.recipients.iter().map(exact).collect::<Option<Vec<Amount>>>() {
            _ if order.pays_otherwise => "differs".to_owned(),
            Some(amounts) if amounts.is_empty() => "-".to_owned(),
            Some(amounts) => saturating_sum(amounts).to_string(),
            None => "max".to_owned(),
        };
        let names: Vec<String> = order.recipients.iter().filter_map(|paid| paid.name.clone()).collect();
        [
            text_or(&order.order, "-"),
            text_or(&order.time, "-"),
            format!("{}{}", order.status, if order.in_doubt { ", in doubt" } else { "" }),
            amount,
            few(&names, 2),
            order.txid.to_string(),
            text_or(&order.purpose, ""),
        ]
    };

    let has_names = orders.iter().flat_map(|order| &order.recipients).any(|paid| paid.name.is_some());
    let heading =
        [">order", "time (UTC)", "status", ">TALLY", if has_names { "to" } else { "" }, "transaction", "purpose"];
    let table = render(heading, orders.iter().map(row));

    let advice: Vec<String> = orders.iter().filter_map(|order| order.advice.as_deref().map(examples_in)).collect();
    if advice.is_empty() { table } else { format!("{table}\n\n{}", advice.join("\n")) }
}

pub(crate) fn abandon(context: &Context, options: &Abandon) -> Result<Printed> {
    let mut wallet = LockedWallet::lock_and_sync(context.online()?, Consent::default(), without_resending(context))?;
    let abandonment = wallet.plan_abandonment(options.order)?;
    let Abandonment { order: id, status, .. } = abandonment;

    let may_confirm: Vec<String> = abandonment.may_confirm.iter().map(Txid::to_string).collect();
    let risk = match may_confirm.as_slice() {
        [] => "None of its transactions can confirm.".to_owned(),
        txids => format!(
            "{} may still confirm. If you pay in another way, you may then have paid twice.",
            txids.join(" or ")
        ),
    };
    prompt::agree(&format!("{risk}\nAbandon order {id}?"), options.yes, "nothing was abandoned")?;
    wallet.abandon(&abandonment)?;

    let text = format!("Order {id} is abandoned, and its coins are free. {}", if options.yes { &risk } else { "" });
    Ok(Printed::new(context, &json!({ "order": id, "status": status, "may_confirm": may_confirm }), text.trim_end()))
}
