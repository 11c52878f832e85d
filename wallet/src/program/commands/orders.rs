//! `wallet orders`: what the owner has asked the wallet to pay, and what became of it. The command sends nothing.

use clap::Args;
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_process::tally::examples_in;

use super::Printed;
use crate::ledger::{Label, saturating_sum};
use crate::orders::{Order, Receipt, SendAmount, Status};
use crate::payments::{REPEAT, Wallet};
use crate::policies::UnixTime;
use crate::program::formats::{render, text_or};
use crate::program::{Context, Result};
use crate::sources::Scope;

#[derive(Debug, Args)]
#[command(after_help = "\
Statuses:
  settled     a block that is 100 deep has the transaction
  paid        a newer block has it
  pending     the mempool has it
  unsent      the node lacks it, and the wallet sends it again
  unsigned    somebody else must sign it
  paused      a node has refused it; it may still confirm
  blocked     another transaction has its coins, or they are missing; it may still confirm
  failed      it cannot confirm
  cancelling  you have cancelled it; it may still confirm
  cancelled   you have cancelled it, and it cannot confirm
  unknown     this wallet cannot tell; light mode does not see the coins of policies")]
pub struct OrdersArgs {
    /// Show only the order with this purpose (idempotency key). The list is empty if there is none
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<Label>,
    /// List only the newest COUNT orders [default: all]
    #[arg(long, value_name = "COUNT")]
    pub limit: Option<usize>,
}

#[derive(Serialize)]
struct ShownOrder {
    purpose: Option<Label>,
    status: Status,
    /// The transaction that the status is about.
    txid: Txid,
    fee: Amount,
    time: Option<UnixTime>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pays_otherwise: bool,
    /// Whether an equal `send` without a purpose repeats it, also when its setback is over.
    in_doubt: bool,
    #[serde(skip)]
    needs_repeat: bool,
    /// Both are empty once the order has shrunk to a receipt.
    recipients: Vec<ShownRecipient>,
    attempts: Vec<Txid>,
}

#[derive(Serialize)]
struct ShownRecipient {
    address: Address,
    /// `null` for `max`.
    amount: SendAmount,
}

pub(super) fn run(context: &Context, options: &OrdersArgs) -> Result<Printed> {
    let mut online = context.online()?;
    online.wallet.may_resend = false;
    online.sync(Scope::Coins)?;
    let wallet = &online.wallet;
    let review = wallet.book.review(&wallet.view);
    let open = wallet.book.orders.iter().filter_map(|order| Some(show(wallet, review.receipt(order)?, order)));
    let mut finished = wallet.archived_receipts(options.purpose.as_ref())?;
    finished.extend(wallet.book.receipts.iter().cloned());
    let finished = finished.into_iter().map(|receipt| show(wallet, receipt, &Order::default()));
    let wanted = options.purpose.as_ref().map(Label::normalised);
    let is_wanted = |shown: &ShownOrder| wanted.is_none() || shown.purpose.as_ref().map(Label::normalised) == wanted;
    let mut shown: Vec<ShownOrder> = finished.chain(open).filter(is_wanted).rev().collect();
    // After a crash, a receipt can be in both files.
    let mut seen = std::collections::BTreeSet::new();
    shown.retain(|order| seen.insert((order.txid, order.purpose.clone())));
    shown.sort_by_key(|order| std::cmp::Reverse(order.time));
    shown.truncate(options.limit.unwrap_or(usize::MAX));
    Ok(Printed::new(context, &shown, text(&shown)))
}

fn show(wallet: &Wallet, receipt: Receipt, order: &Order) -> ShownOrder {
    let Receipt { purpose, status, txid, fee, time, pays_otherwise, .. } = receipt;
    let recipients = order.terms.recipients.iter();
    let recipients = recipients.map(|paid| ShownRecipient { address: wallet.address_to(paid.to), amount: paid.amount });
    let attempts = order.attempts.iter().map(|attempt| attempt.txid).collect();
    // Only a stored doubt makes the advice safe.
    let stored = &wallet.file.state().book;
    let in_doubt = order.is_in_doubt && stored.order_with(&txid).is_some_and(|place| stored.orders[place].is_in_doubt);
    // An older wallet has told its owner to pay in another way.
    let is_wanted = !order.terms.recipients.is_empty() && order.payments().any(|attempt| !attempt.is_withdrawn);
    let needs_repeat = status.is_setback() && is_wanted && (in_doubt || purpose.is_some());
    let (in_doubt, recipients) = (in_doubt || purpose.is_none() && order.attempts.is_empty(), recipients.collect());
    ShownOrder { purpose, status, txid, fee, time, pays_otherwise, in_doubt, needs_repeat, recipients, attempts }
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
        [
            text_or(&order.time, "-"),
            order.status.to_string(),
            amount,
            order.txid.to_string(),
            text_or(&order.purpose, ""),
        ]
    };
    let table = render(["time (UTC)", "status", ">TALLY", "transaction", "purpose"], orders.iter().map(row));
    match orders.iter().find(|order| order.needs_repeat) {
        Some(order) => format!(
            "{table}\n\n{}",
            examples_in(&format!("The order of {} is {}: {REPEAT}.", order.txid, order.status))
        ),
        None => table,
    }
}
