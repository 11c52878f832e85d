//! `wallet send`: begins an order, or [repeats](crate::orders::Repeat) one. [`crate::payments::plan::plan`] selects the coins, and [`settle`] signs and sends.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::Args;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::names::Names;
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;

use super::Printed;
use super::paying::{Draft, Sent, describe, settle};
use crate::files::notice;
use crate::ledger::{ChangeSet, CoinError, Label, OwnedCoin, Snapshot, saturating_sum, sum};
use crate::orders::{OrderError, Receipt, Repeat, Stage, Terms, Wish};
use crate::payments::addresses::PaymentRequest;
use crate::payments::fees::{self, ChosenRate};
use crate::payments::plan::{self, Payment, Recipient, Request, SendAmount};
use crate::payments::{OnlineWallet, SpendableCoins, Wallet, WalletError};
use crate::program::args::{Paying, parse_send_amount, pasted};
use crate::program::spreadsheet::{self, Payee};
use crate::program::{Context, ProgramError, Result};
use crate::sources::{Parents, Scope};

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet send ttally1… 12.5
  wallet --wallet alice send bob 12.5
  wallet send ttally1… 1250000000notch --fee-rate 2.5
  wallet send ttally1… 12.5 ttally1… 3 ttally1… max
  wallet send \"tallystick:ttally1…?amount=12.5\"
  wallet send ttally1… 12.5 --label \"rent of May\"
  wallet send --from-csv wages.csv
  wallet send ttally1… 12.5 --purpose ORDER-17 --yes
  wallet send ttally1… max --confirm-within 2 --yes --json
  wallet send ttally1… max --from savings")]
pub struct Send {
    /// Recipient address and amount. Write TALLY as 12.5, notches as 1250000000notch, or max (everything that is left).
    /// A name from `wallet name` can take the place of an address, and so can a link from `wallet receive`, which may
    /// include the amount. Several recipients are paid in one transaction
    #[arg(value_name = "ADDRESS AMOUNT|max", required_unless_present = "from_csv")]
    pub recipients: Vec<String>,
    /// Pay everybody in a CSV file. Its columns are address, amount and (optional) label for the address; with
    /// headings, they may be in any order. If a line is wrong, nothing is sent. `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with = "recipients")]
    pub from_csv: Option<PathBuf>,
    /// Label for the payment; only this wallet remembers it
    #[arg(long, short, value_name = "TEXT")]
    pub label: Option<Label>,
    /// Idempotency key, such as ORDER-17; this wallet pays each purpose at most once
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<Label>,
    /// Make a second payment, even if an equal one is in doubt. Both may confirm
    #[arg(long, conflicts_with = "purpose")]
    pub again: bool,
    /// Spend exactly these coins: TXID:N, as `wallet coins` shows them [default: the wallet selects them]
    #[arg(long, value_name = "TXID:N", value_delimiter = ',', value_parser = pasted::<OutPoint>)]
    pub coins: Vec<OutPoint>,
    /// Pay from a policy that this wallet's keys can spend alone; for example savings or an inheritance after their
    /// time lock [default: the wallet's own coins]
    #[arg(long, value_name = "POLICY")]
    pub from: Option<String>,
    /// Public text in the transaction: at most 80 bytes
    #[arg(long, value_name = "TEXT")]
    pub memo: Option<String>,
    #[command(flatten)]
    pub paying: Paying,
}

impl Send {
    /// The recipients on the command line. An amount that was typed overrides the one in a link.
    fn payments(&self, context: &Context) -> Result<Vec<(Address, SendAmount)>> {
        let mut payments = Vec::new();
        let mut words = self.recipients.iter().peekable();
        while let Some(to) = words.next() {
            let request: PaymentRequest = match to.parse() {
                Ok(name) => PaymentRequest { address: context.address_named(&name)?, amount: None },
                Err(_) => to.parse().map_err(|error| match parse_send_amount(to) {
                    Ok(_) => ProgramError::Usage { problem: format!("no recipient: write an address before {to}") },
                    Err(_) => ProgramError::from(error),
                })?,
            };
            // After a link with an amount the next word may be the next recipient.
            let typed = words.next_if(|word| match request.amount {
                Some(_) => parse_send_amount(word).is_ok(),
                None => word.parse::<PaymentRequest>().is_err(),
            });
            let typed = typed.map(|amount| match words.next_if(|word| is_unit(word)) {
                Some(unit) => format!("{amount} {unit}"),
                None => amount.clone(),
            });
            let amount = match (typed, request.amount) {
                (Some(text), _) => parse_send_amount(&text).map_err(|problem| ProgramError::Usage { problem })?,
                (None, Some(amount)) => SendAmount::Exactly(amount),
                (None, None) => {
                    return Err(ProgramError::Usage { problem: format!("no amount: write one after {to}") });
                }
            };
            payments.push((request.address, amount));
        }
        Ok(payments)
    }
}

/// Whether a word is the unit of the amount before it. Programs print `12.50000000 TALLY`, and people paste that without quotes.
fn is_unit(word: &str) -> bool {
    !word.trim().is_empty() && format!("1 {word}").parse::<Amount>().is_ok()
}

const NOT_THERE: &str = "it is not under this policy, or still locked (see `wallet policy coins`)";

pub(super) fn run(context: &Context, options: &Send) -> Result<Printed> {
    // Before the passphrase: nobody should type it for a command line with a mistake.
    let typed = options.payments(context).map_err(|error| context.with_own_prefix(error))?;
    let mut online = context.paying(options.paying.consent)?;
    let payees = match &options.from_csv {
        Some(path) => spreadsheet::read(path, &online.wallet.params)?,
        None => on_network(typed, &online.wallet.params)?,
    };
    let recipients = payees.iter().map(|payee| Recipient { to: payee.address.lock, amount: payee.amount }).collect();
    let terms = Terms::new(recipients, &online.wallet.params.address_prefix);
    online.wallet.paying = (!options.again).then(|| terms.clone());
    let (lock, snapshot) = online.lock_and_sync(Scope::Coins)?;
    let is_preview = options.again && options.paying.consent.dry_run;
    let from = options.from.as_ref().and_then(|name| online.wallet.policy_named(name)).map(|known| known.policy.hash());
    let wish = Wish { terms: &terms, purpose: options.purpose.as_ref(), from, is_again: options.again };
    let repeat = online.wallet.repeat(wish)?.filter(|_| !is_preview);
    let place = match repeat {
        Some(Repeat::Report(Receipt { txid, pays_otherwise: true, .. })) => {
            // The error is this order's result.
            online.wallet.book.note_reported(&txid);
            if !options.paying.consent.dry_run {
                online.wallet.store(&lock, &ChangeSet::default())?;
            }
            return Err(OrderError::PaidOtherwise { txid }.into());
        }
        Some(Repeat::Report(receipt)) => {
            if options.purpose.is_none() && !context.is_background {
                notice::note(
                    "an equal payment was in doubt, so this command repeats it. For a second payment, use --again",
                );
            }
            return Ok(Sent::before(&receipt).report(context, (online.wallet, lock), options.paying.consent));
        }
        Some(Repeat::Sign(place)) => place,
        None => online.wallet.book.open(terms.clone(), options.purpose.clone()),
    };
    let order = &mut online.wallet.book.orders[place];
    order.change_terms(terms);
    (order.is_in_doubt, order.is_again) = (true, options.again);
    // A damaged file of names must not prevent a payment to an address.
    let names = context.names().unwrap_or_default();
    let (draft, left) = draft(&mut online, &snapshot, options, (place, &payees), &names)?;
    let mut sent = settle(&mut online, (&lock, &snapshot), draft, options.paying.consent)?;
    sent.left = left;
    Ok(sent.report(context, (online.wallet, lock), options.paying.consent))
}

/// The next attempt of the order at `place`, and what a payment of everything leaves in the wallet.
fn draft(
    online: &mut OnlineWallet,
    snapshot: &Snapshot,
    options: &Send,
    (place, payees): (usize, &[Payee]),
    names: &Names,
) -> Result<(Draft, Option<Amount>)> {
    let fee = &options.paying.fee;
    let rate = fees::choose(fee.choice(), &mut online.nodes)?;
    // If others must sign too, a repeated order gets a draft, like its replacement would.
    let earlier: Vec<Txid> = online.wallet.book.orders[place].payments().map(|attempt| attempt.txid).collect();
    let mut spendable = match &options.from {
        Some(name) => online.wallet.spendable_under(&mut online.nodes, name, &earlier)?,
        None => online.wallet.own_spendable(snapshot)?,
    };
    let named = Vec::from_iter(options.coins.iter().copied().collect::<BTreeSet<OutPoint>>());
    let must_spend = spendable.named_coins(&named, |outpoint| match &spendable.signer {
        None => online.wallet.why_not(snapshot, outpoint),
        Some(_) => CoinError { outpoint, reason: NOT_THERE.to_owned() }.into(),
    })?;
    if !named.is_empty() {
        // The owner named the coins, and knows that others stay.
        (spendable.coins, spendable.withheld) = Default::default();
    }
    let request = Request {
        recipients: online.wallet.book.orders[place].terms.recipients.clone(),
        rate: rate.rate,
        memo: options.memo.clone().unwrap_or_default().into_bytes(),
        change_to: change_of_draft(&online.wallet, place).unwrap_or(spendable.change_to),
        limit: fee.limit(),
        must_spend,
        input_size: spendable.input_size,
        parents: Parents::default(),
    };
    let payment = plan_attempt(online, (snapshot, place), request, &spendable.coins);
    let payment = payment.map_err(|error| error.with_frozen(spendable.withheld.frozen))?;
    let left = payment.max_to.filter(|_| named.is_empty()).map(|_| left_by(&payment, &spendable));
    let mut summary = summary(&payment, (payees, names), &rate, &spendable);
    summary.extend(left.iter().flatten().map(|(left, reason)| format!("{left} TALLY stay in the wallet: {reason}.")));
    if payment.change.is_some() && spendable.signer.is_some() && !spendable.keeps_change() {
        summary.push("The change goes to this wallet: under the policy it would have to wait again.".to_owned());
    }
    match earlier.last() {
        Some(earlier) => summary.push(format!("This repeats your payment {earlier}: only one of them can confirm.")),
        None => summary.extend(reused(&online.wallet, payees)),
    }
    let draft = Draft::new(place, payment, summary.join("\n"), "Send it?");
    let SpendableCoins { signer, missing, .. } = spendable;
    let draft = Draft { signer, missing, label: options.label.clone(), notes: labels_of(payees), ..draft };
    Ok((draft, left.and_then(|left| Amount::checked_sum(left.into_iter().map(|(amount, _)| amount)))))
}

/// Plans a payment that conflicts with the order's earlier ones. If the usual choice of coins does not, some coins are prescribed.
fn plan_attempt(
    online: &mut OnlineWallet,
    (snapshot, place): (&Snapshot, usize),
    mut request: Request,
    coins: &[OwnedCoin],
) -> Result<Payment, WalletError> {
    let exclude = |wallet: &Wallet, coins: &[OwnedCoin]| -> Result<Vec<OutPoint>, OrderError> {
        let coins: Vec<OutPoint> = coins.iter().map(|coin| coin.outpoint).collect();
        wallet.book.review(&wallet.view).coins_that_exclude(&wallet.book.orders[place], &coins)
    };
    let usual = plan::plan(&request, coins)?;
    if exclude(&online.wallet, &usual.spent).is_ok() {
        return Ok(usual);
    }
    let all = [&request.must_spend, coins].concat();
    online.wallet.learn_ancestors(&mut online.nodes, snapshot, &all);
    let needed = exclude(&online.wallet, &all)?;
    let (needed, others): (Vec<_>, Vec<_>) = coins.iter().cloned().partition(|coin| needed.contains(&coin.outpoint));
    request.must_spend.extend(needed);
    Ok(plan::plan(&request, &others)?)
}

/// The change address of an order's unsigned attempt. With it, a repeated command prints the same transaction again.
fn change_of_draft(wallet: &Wallet, place: usize) -> Option<LockHash> {
    let draft = wallet.book.orders[place].attempts.last().filter(|attempt| attempt.stage == Stage::Draft)?;
    wallet.book.graph.get(&draft.txid)?.outputs.iter().map(|output| output.lock).find(|lock| wallet.is_change(lock))
}

/// What the owner sees before they agree.
fn summary(
    payment: &Payment,
    (payees, names): (&[Payee], &Names),
    rate: &ChosenRate,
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
    lines.extend(describe(payment, (&addresses, names), rate));
    lines.push(format!("You pay {} TALLY in all.", saturating_sum([payment.amount(), payment.fee])));
    lines
}

fn on_network(payments: Vec<(Address, SendAmount)>, params: &Params) -> Result<Vec<Payee>> {
    let check = |(address, amount): (Address, SendAmount)| {
        let address = Address::parse_for(&address.to_string(), params)?;
        Ok(Payee { address, amount, label: None })
    };
    payments.into_iter().map(check).collect()
}

fn labels_of(payees: &[Payee]) -> ChangeSet {
    let mut changes = ChangeSet::default();
    // A table may pay an address for several things.
    let mut labels: BTreeMap<LockHash, Vec<&str>> = BTreeMap::new();
    for (address, label) in payees.iter().filter_map(|payee| Some((&payee.address, payee.label.as_ref()?.as_str()))) {
        let known = labels.entry(address.lock).or_default();
        if !known.contains(&label) {
            known.push(label);
        }
    }
    for (address, labels) in labels {
        changes.merge(ChangeSet::label_address(address, Label::fitted(&labels.join(", "))));
    }
    changes
}

/// A warning for each address that was paid before. It names the address if there are several.
fn reused(wallet: &Wallet, payees: &[Payee]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let paid = wallet.paid_before(&payees.iter().map(|payee| payee.address.lock).collect::<Vec<_>>());
    let warning = |address: &Address| {
        let time = paid.get(&address.lock)?;
        let which = if payees.len() == 1 { "this address".to_owned() } else { address.to_string() };
        Some(format!(
            "Warning: {which} was paid before ({time}). A new one would not show everybody that both payments went to the \
             same owner."
        ))
    };
    payees.iter().map(|payee| &payee.address).filter(|address| seen.insert(address.lock)).filter_map(warning).collect()
}

/// What a payment of everything (`max`) leaves behind, and why. The owner should know that before they delete the wallet.
fn left_by(payment: &Payment, spendable: &SpendableCoins) -> Vec<(Amount, &'static str)> {
    let reasons = [
        (spendable.withheld.frozen, "frozen"),
        (spendable.withheld.waiting, "not confirmed, not mature, or still locked"),
        (sum(&spendable.coins).checked_sub(sum(&payment.spent)).unwrap_or_default(), "coins worth less than their fee"),
    ];
    reasons.into_iter().filter(|(amount, _)| *amount > Amount::ZERO).collect()
}
