//! What the owner sees of a plan before they agree.

use std::collections::BTreeSet;

use tally_present::flow::CoinState;
use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::units::Amount;
use tally_process::terminal::has_unicode;
use tally_wallet_core::ledger::{OwnedCoin, saturating_sum};
use tally_wallet_core::plan::Payment;
use tally_wallet_core::policies::short_text;
use tally_wallet_library::payments::WithheldSum;
use tally_wallet_library::spending::{
    EarlierPayment, NEXT_BLOCK, Payee, PaymentDetails, Plan, PlanKind, Price, RateSource, Removed,
};

use crate::Context;
use crate::flow::{Flow, Row};
use crate::recipients::overridden_amount;
use crate::table::shorten_id;

pub(super) fn question(plan: &Plan) -> &'static str {
    match plan.kind {
        _ if !plan.missing.is_empty() => "Sign it for the others?",
        PlanKind::Bump { .. } => "Replace it?",
        PlanKind::Cancellation { is_child_only: true, .. } => "Replace only this transfer?",
        PlanKind::Cancellation { .. } => "Cancel the payment?",
        PlanKind::Payment(_) | PlanKind::SpeedUp { .. } | PlanKind::Transfer | PlanKind::Funding => "Send it?",
    }
}

pub(super) fn of(context: &Context, plan: &Plan) -> String {
    let Plan { payment, price, .. } = plan;
    let mut lines = Vec::new();

    match &plan.kind {
        PlanKind::Payment(details) => lines = payment_lines(plan, details, &context.readable_names()),
        PlanKind::Bump { original, old_rate, recipients } => {
            let parents = if price.paid.size > 0 { ", but waits for its unconfirmed parents" } else { "" };
            lines.push(format!("Replace {original}\nwhich pays {old_rate} now{parents}"));
            lines.extend(draw(plan, recipients, &context.readable_names()));
        }
        PlanKind::Cancellation { original, is_back_to_policy, added, .. } => {
            let back = if *is_back_to_policy { "back to the policy" } else { "to this wallet" };
            lines.push(format!("Cancel  {original}\nby paying {} TALLY of it {back}", payment.amount()));
            lines.push(fee_line(payment, price));
            lines.extend(added.iter().map(added_line));
        }
        PlanKind::SpeedUp { parent, old_rate, unsent_order, added } => {
            let Payment { fee, size, .. } = payment;
            lines.push(format!("Speed up {parent}"));
            lines.push(format!(
                "from {old_rate}, with its unconfirmed ancestors, to {}: {}",
                price.rate,
                describe_source(price.source)
            ));
            lines.push(format!("Fee     {fee:>17} TALLY  ({size} bytes, and {} for parents)", price.fee_for_parents()));
            lines.push(format!("Back    {:>17} TALLY", payment.amount()));
            lines.extend(added.iter().map(added_line));
            if let Some(order) = unsent_order {
                lines.push(format!("The node lacks that transaction, so this sends both, and pays order {order}."));
            }
        }
        PlanKind::Transfer | PlanKind::Funding => lines.push(fee_line(payment, price)),
    }

    for Removed { txid, payer, .. } in plan.removal.transactions.iter().rev() {
        if plan.makes_again(*txid) {
            lines.push(format!("This also removes the payment {txid}. The wallet then makes it again, if it can."));
        } else if payer.is_some() {
            lines.push(format!("This also removes the payment {txid}."));
        }
    }
    lines.join("\n")
}

fn payment_lines(plan: &Plan, details: &PaymentDetails, names: &Names) -> Vec<String> {
    let PaymentDetails { payees, left, .. } = details;
    let mut lines = vec![headline(names, &plan.payment, payees)];
    lines.extend(plan.policy.iter().map(|it| format!("From {}: {}", it.name, short_text(&it.policy, &it.names))));

    let addresses: Vec<Address> = payees.iter().map(|payee| payee.address.clone()).collect();
    lines.extend(draw(plan, &addresses, names));
    lines.push(total_line(&plan.payment, details.to_self));

    lines.extend(payees.iter().filter_map(overridden_amount).map(|warning| format!("Warning: {warning}.")));
    if details.change_leaves_policy {
        lines.push("The change goes to this wallet: under the policy it would have to wait again.".to_owned());
    }
    for WithheldSum { amount, reason } in left.iter().flatten() {
        lines.push(format!("{amount} TALLY stay in the wallet: {reason}."));
    }

    match details.earlier {
        Some(EarlierPayment::Repeated(txid)) => {
            lines.push(format!("This repeats your payment {txid}: only one of them can confirm."));
        }
        Some(EarlierPayment::Corrected(txid)) => {
            lines.push(format!("This takes the place of your cancelled payment {txid}: only one of them can confirm."));
        }
        None => lines.extend(reused(details, names)),
    }
    lines
}

fn headline(names: &Names, payment: &Payment, payees: &[Payee]) -> String {
    let amount = payment.amount().short();
    match (payees, payees.first().and_then(|payee| names.of(&payee.address.lock))) {
        ([_], Some(name)) => format!("Pay {name} {amount} TALLY"),
        ([_], None) => format!("Pay {amount} TALLY"),
        _ => format!("Pay {amount} TALLY to {} recipients", payees.len()),
    }
}

/// The summary's total. Amounts to the wallet's own addresses do not count, because they stay in it.
fn total_line(payment: &Payment, to_self: Amount) -> String {
    let to_others = payment.amount().checked_sub(to_self).unwrap_or_default();
    let total = saturating_sum([to_others, payment.fee]);

    if to_self == Amount::ZERO {
        format!("You pay {total} TALLY in all.")
    } else if to_others == Amount::ZERO {
        format!("You pay yourself, so only the fee of {total} TALLY leaves the wallet.")
    } else {
        format!("You pay {total} TALLY in all. Another {} TALLY go to your own addresses.", to_self.short())
    }
}

/// A warning for each address that was paid before. An address with a name is meant to be paid again, and gets none.
fn reused(details: &PaymentDetails, names: &Names) -> Vec<String> {
    let PaymentDetails { payees, paid_before, .. } = details;
    let mut seen = BTreeSet::new();
    let warning = |address: &Address| {
        let time = paid_before.get(&address.lock).filter(|_| names.of(&address.lock).is_none())?;
        let which = if payees.len() == 1 { "this address".to_owned() } else { address.to_string() };
        Some(format!(
            "Warning: {which} was paid before ({time}). A new one would not show everybody that both payments went to the \
             same owner."
        ))
    };
    payees.iter().map(|payee| &payee.address).filter(|address| seen.insert(address.lock)).filter_map(warning).collect()
}

fn added_line(coin: &OwnedCoin) -> String {
    format!("To pay the fee, this also spends your coin {} of {} TALLY.", coin.outpoint, coin.value)
}

/// The coins that a payment will spend and make, between empty lines.
fn draw(plan: &Plan, recipients: &[Address], names: &Names) -> Vec<String> {
    let Plan { payment, price, .. } = plan;
    let input = |coin: &OwnedCoin| Row {
        state: Some(if coin.height.is_some() { CoinState::Unspent } else { CoinState::Waiting }),
        is_reward: coin.coinbase,
        value: coin.value,
        text: name_and_origin(coin),
        address: None,
    };
    let new = |value, text, address| Row { state: Some(CoinState::Waiting), is_reward: false, value, text, address };
    let paid = recipients.iter().zip(&payment.amounts).map(|(address, amount)| {
        let name = names.of(&address.lock).map_or_else(|| "to the address".to_owned(), ToString::to_string);
        new(*amount, name, Some(address.clone()))
    });
    let change = payment.change.map(|change| new(change, "change: back to you".to_owned(), None));
    let outputs: Vec<Row> = paid.chain(change).collect();
    let remarks = [
        match payment.spent.len() {
            1 => ": a coin of yours (an unspent output, a UTXO), spent whole",
            _ => ": coins of yours (unspent outputs, UTXOs), spent whole",
        },
        if payment.change.is_some() { ": the new coins" } else { ", and no change" },
    ]
    .map(str::to_owned);
    let fee =
        Some((payment.fee, [vec!["fee: the rest, for the miner".to_owned()], fee_parts(payment, price)].concat()));
    let flow = Flow { inputs: payment.spent.iter().map(input).collect(), outputs, remarks, fee };
    let mut lines = [vec![String::new()], flow.lines(), vec![String::new()]].concat();
    if payment.fee.to_notches() > payment.amount().to_notches() / 10 {
        lines.push("Warning: the fee is more than a tenth of the amount.".to_owned());
    }
    lines
}

/// Names a coin as `wallet coins` does on a terminal. `--coins` accepts that form.
fn name_and_origin(coin: &OwnedCoin) -> String {
    let name = shorten_id(&coin.outpoint.to_string());
    let origin = coin.height.map_or_else(|| "unconfirmed".to_owned(), |height| format!("from block {height}"));
    format!("{}  {origin}", if has_unicode() { name } else { name.replace('…', "...") })
}

pub(in crate::commands) fn fee_line(payment: &Payment, price: &Price) -> String {
    format!("Fee     {:>17} TALLY  ({})", payment.fee, fee_parts(payment, price).join(", "))
}

/// What the fee pays for: the transaction's own bytes, and perhaps its parents. It may also take in small change.
pub(in crate::commands) fn fee_parts(payment: &Payment, price: &Price) -> Vec<String> {
    let mut parts = vec![format!("{} bytes at {}: {}", payment.size, price.rate, describe_source(price.source))];

    let for_parents = price.fee_for_parents();
    if for_parents > Amount::ZERO {
        parts.push(format!("and {for_parents} to lift unconfirmed parents to that rate"));
    }
    parts.extend(small_change(payment, price));
    parts
}

/// Explains the part of the fee that its price does not ask for.
fn small_change(payment: &Payment, price: &Price) -> Option<String> {
    let excess = payment.fee.checked_sub(price.fee_for(payment.size)).filter(|excess| *excess > Amount::ZERO)?;
    payment.change.is_none().then(|| format!("and {excess} of change, which is not worth an output"))
}

/// Why a payment has its fee rate.
fn describe_source(source: RateSource) -> String {
    let text = match source {
        RateSource::Given => "as asked",
        RateSource::Estimate { blocks: NEXT_BLOCK } => "estimate for the next block",
        RateSource::Estimate { blocks } => return format!("estimate for {blocks} blocks"),
        RateSource::Peers => "the peers' minimum; light mode has no estimate, so use --fee-rate if blocks are full",
        RateSource::Replacement => "the minimum for a replacement",
        RateSource::Raised => "a step above what it pays now",
        RateSource::Minimum => "the node's minimum; it has no estimate yet",
    };
    text.to_owned()
}
