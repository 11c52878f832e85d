//! Step 2 of a payment: selects its coins, and writes the summary that the owner agrees to. The algorithm is in
//! [`tally_wallet_core::selection`].

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::names::Names;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::Amount;

use super::Instruction;
use super::order::UnpaidOrder;
use crate::ledger::{CoinError, Label, OwnedCoin, Snapshot, saturating_sum, sum};
use crate::orders::CoinChoice;
use crate::payments::plan::{Payment, Request};
use crate::payments::planner::Planner;
use crate::payments::pricing::{DEFAULT_BLOCKS, Price, PricedPayment, Pricing};
use crate::payments::{SpendableCoins, SyncedState, Wallet, WithheldSum, history, why_not_spendable};
use crate::program::Result;
use crate::program::commands::paying::{Draft, Session, describe};
use crate::program::options::FeeOptions;
use crate::program::outbid::warn_if_held_back;
use crate::program::recipients::Payee;
use crate::sources::Parents;

const NOT_THERE: &str = "it is not under this policy, or still locked (see `wallet policy coins`)";

/// Plans the next transaction of an order. It conflicts with the earlier ones, so that only one of them can confirm.
pub(super) fn select_coins(
    session: &mut Session<'_>,
    instruction: Instruction,
    order: UnpaidOrder,
    fee: &FeeOptions,
) -> Result<Draft> {
    let Session { context, online, synced, consent, .. } = session;
    let Instruction { mut request, payees, from, coins: named_coins } = instruction;

    let earlier = order.earlier().map(|id| synced.book().order(id)).transpose()?;
    let conflicting = order.conflicting(synced, &request.terms);
    let replaced = synced.payments_of(&conflicting);
    let kept = earlier.filter(|_| order.coin_choice() == CoinChoice::AsBefore);
    let agreement = kept.and_then(|order| synced.book().agreement(order));

    let mut pricing = Pricing::ask(fee.choice(DEFAULT_BLOCKS), &mut online.nodes)?;
    if consent.yes {
        pricing.exclude_strangers(synced);
    }

    // If others must sign too, a retried order gets a draft, like its replacement would.
    let mut spendable = match &from {
        Some(name) => SpendableCoins::of_policy(&mut online.wallet, synced, &mut online.nodes, name, &replaced)?,
        None => SpendableCoins::of_wallet(&mut online.wallet, &synced.snapshot)?,
    };

    let earlier_change = replaced.last().and_then(|last| change_of_draft(&online.wallet, synced, last));
    let target = Request {
        recipients: request.terms.recipients.clone(),
        rate: pricing.usual().rate,
        memo: request.options.memo.clone().into_bytes(),
        change_to: earlier_change.unwrap_or(spendable.change_to),
        limit: fee.limit(),
        must_spend: match agreement {
            Some(_) => Vec::new(),
            None => take_named(&online.wallet, &synced.snapshot, &mut spendable, &named_coins)?,
        },
        input_size: spendable.input_size,
        parents: Parents::default(),
    };
    let mut planner = Planner { synced, ledger: online.wallet.ledger(), nodes: &mut online.nodes, pricing };
    let planned = match agreement.as_ref().zip(earlier.map(|order| order.reference())) {
        Some((agreement, order)) => planner.plan_within(order, agreement, target, &spendable.coins),
        None => planner.plan_conflicting(&conflicting, target, &spendable.coins),
    };
    let priced = planned.map_err(|error| error.with_withheld(spendable.withheld))?;
    warn_if_held_back(context, &mut online.nodes, &priced);
    let PricedPayment { payment, price } = priced;

    let why_unspent = if agreement.is_some() { "not part of this order" } else { "coins worth less than their fee" };
    let left = payment.max_to.filter(|_| named_coins.is_empty()).map(|_| left_by(&payment, &spendable, why_unspent));
    let names = context.readable_names();
    let mut summary = summary(&online.wallet, &names, &payment, &payees, &price, &spendable);
    summary.extend(left.iter().flatten().map(left_line));
    match replaced.last() {
        Some(txid) => summary.push(format!("This repeats your payment {txid}: only one of them can confirm.")),
        None => summary.extend(reused(&online.wallet, synced, &names, &payees)),
    }

    if let Some(balances) = &mut request.options.balances {
        balances.after = balances.before.checked_sub(sum(&payment.spent)).unwrap_or_default();
    }
    Ok(Draft {
        circumstances: order.circumstances(fee.max_fee),
        earlier: replaced.last().copied(),
        signer: spendable.signer,
        missing: spendable.missing,
        label: request.options.label.clone(),
        output_labels: output_labels(&payment, &payees),
        notes: history::relabel_addresses(&mut online.wallet, synced, &mut online.nodes, address_labels(&payees)),
        left: left.map(|left| saturating_sum(left.into_iter().map(|sum| sum.amount))),
        ..Draft::new(order.command(request), payment, summary.join("\n"), "Send it?")
    })
}

/// The coins that the owner has named. If there are any, no other coin remains spendable.
fn take_named(
    wallet: &Wallet,
    snapshot: &Snapshot,
    spendable: &mut SpendableCoins,
    named: &[OutPoint],
) -> Result<Vec<OwnedCoin>> {
    let named = Vec::from_iter(named.iter().copied().collect::<BTreeSet<OutPoint>>());
    let coins = spendable.named_coins(&named, |outpoint| match &spendable.signer {
        None => why_not_spendable(wallet, snapshot, outpoint),
        Some(_) => CoinError { outpoint, reason: NOT_THERE.to_owned() }.into(),
    })?;

    if !named.is_empty() {
        spendable.coins.clear();
        spendable.withheld = Default::default();
    }
    Ok(coins)
}

/// The change address of an unsigned attempt. With it, the command prints the same transaction again.
fn change_of_draft(wallet: &Wallet, synced: &SyncedState, txid: &Txid) -> Option<LockHash> {
    synced.book().attempts().find(|attempt| attempt.txid == *txid && attempt.is_draft())?;
    synced.book().graph().get(txid)?.outputs.iter().map(|output| output.lock).find(|lock| wallet.is_change(lock))
}

/// What the owner sees before they agree.
fn summary(
    wallet: &Wallet,
    names: &Names,
    payment: &Payment,
    payees: &[Payee],
    price: &Price,
    spendable: &SpendableCoins,
) -> Vec<String> {
    let amount = payment.amount().short();
    let mut lines = vec![match (payees, payees.first().and_then(|payee| names.of(&payee.address.lock))) {
        ([_], Some(name)) => format!("Pay {name} {amount} TALLY"),
        ([_], None) => format!("Pay {amount} TALLY"),
        _ => format!("Pay {amount} TALLY to {} recipients", payees.len()),
    }];
    lines.extend(spendable.title.iter().map(|title| format!("From {title}")));

    let addresses: Vec<Address> = payees.iter().map(|payee| payee.address.clone()).collect();
    lines.extend(describe(payment, (&addresses, names), price));
    lines.push(total_line(wallet, payment, payees));

    lines.extend(payees.iter().filter_map(Payee::overridden_amount).map(|warning| format!("Warning: {warning}.")));
    if payment.change.is_some() && spendable.signer.is_some() && !spendable.keeps_change() {
        lines.push("The change goes to this wallet: under the policy it would have to wait again.".to_owned());
    }
    lines
}

/// The summary's total. Amounts to the wallet's own addresses do not count, because they stay in it.
fn total_line(wallet: &Wallet, payment: &Payment, payees: &[Payee]) -> String {
    let to_others = payees.iter().zip(&payment.amounts).filter(|(payee, _)| !wallet.is_mine(&payee.address.lock));
    let to_others = saturating_sum(to_others.map(|(_, amount)| *amount));
    let to_self = payment.amount().checked_sub(to_others).unwrap_or_default();
    let total = saturating_sum([to_others, payment.fee]);

    if to_self == Amount::ZERO {
        format!("You pay {total} TALLY in all.")
    } else if to_others == Amount::ZERO {
        format!("You pay yourself, so only the fee of {total} TALLY leaves the wallet.")
    } else {
        format!("You pay {total} TALLY in all. Another {} TALLY go to your own addresses.", to_self.short())
    }
}

/// Finds the output of each row of a table. The transaction has them in another order.
fn output_labels(payment: &Payment, payees: &[Payee]) -> BTreeMap<u32, Label> {
    let mut labels = BTreeMap::new();
    for (payee, value) in payees.iter().zip(&payment.amounts) {
        let Some(label) = &payee.label else { continue };

        let paid = Output { value: *value, lock: payee.address.lock };
        let found = (0..).zip(&payment.outputs).find(|(index, output)| **output == paid && !labels.contains_key(index));
        labels.extend(found.map(|(index, _)| (index, label.clone())));
    }
    labels
}

fn address_labels(payees: &[Payee]) -> BTreeMap<LockHash, Label> {
    let mut labels: BTreeMap<LockHash, Vec<&str>> = BTreeMap::new();
    for (address, label) in payees.iter().filter_map(|payee| Some((&payee.address, payee.label.as_ref()?.as_str()))) {
        let known = labels.entry(address.lock).or_default();
        if !known.contains(&label) {
            known.push(label);
        }
    }
    labels.into_iter().filter_map(|(lock, texts)| Some((lock, history::join_rows(&texts)?))).collect()
}

/// A warning for each address that was paid before. An address with a name is meant to be paid again, and gets none.
fn reused(wallet: &Wallet, synced: &SyncedState, names: &Names, payees: &[Payee]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let paid = history::paid_before(wallet, synced, &payees.iter().map(|payee| payee.address.lock).collect::<Vec<_>>());
    let warning = |address: &Address| {
        let time = paid.get(&address.lock).filter(|_| names.of(&address.lock).is_none())?;
        let which = if payees.len() == 1 { "this address".to_owned() } else { address.to_string() };
        Some(format!(
            "Warning: {which} was paid before ({time}). A new one would not show everybody that both payments went to the \
             same owner."
        ))
    };
    payees.iter().map(|payee| &payee.address).filter(|address| seen.insert(address.lock)).filter_map(warning).collect()
}

fn left_line(WithheldSum { amount, reason }: &WithheldSum) -> String {
    format!("{amount} TALLY stay in the wallet: {reason}.")
}

/// What a payment of everything (`max`) leaves behind, and why. The owner should know that before they delete the wallet.
fn left_by(payment: &Payment, spendable: &SpendableCoins, why_unspent: &str) -> Vec<WithheldSum> {
    let unspent = sum(&spendable.coins).checked_sub(sum(&payment.spent)).filter(|amount| *amount > Amount::ZERO);
    let unspent = unspent.map(|amount| WithheldSum { amount, reason: why_unspent.to_owned() });
    spendable.withheld.sums().chain(unspent).collect()
}
