//! `wallet send`: pays one recipient or several. [`crate::payments::plan::plan`] selects the coins, and [`settle`] signs and sends.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::transaction::{DUST_LIMIT as DUST, OutPoint};
use tally_primitives::units::Amount;
use tally_process::shell;

use super::Printed;
use super::paying::{Draft, Sent, describe, settle};
use crate::files::notice;
use crate::files::replace::FileLock;
use crate::ledger::{ChangeSet, CoinError, Label, LabelError, sum};
use crate::payments::addresses::PaymentRequest;
use crate::payments::fees::{self, ChosenRate};
use crate::payments::plan::{self, Payment, PaymentError, Recipient, Request, SendAmount, most_recipients};
use crate::payments::{SpendableCoins, Wallet, WalletError, few, order_of};
use crate::program::args::{Paying, parse_send_amount, pasted};
use crate::program::formats::{self, TableRow};
use crate::program::{Context, ProgramError, Result};
use crate::sources::{Parents, Scope};

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet send ttally1… 12.5
  wallet send ttally1… 1250000000notch --fee-rate 2.5
  wallet send ttally1… 12.5 ttally1… 3 ttally1… max
  wallet send \"tallystick:ttally1…?amount=12.5\"
  wallet send ttally1… 12.5 --label \"rent of May\"
  wallet send --from-csv wages.csv
  wallet send ttally1… 12.5 --purpose ORDER-17 --yes
  wallet send ttally1… max --confirm-within 2 --yes --json
  wallet send ttally1… max --from savings")]
pub struct Send {
    /// Recipient address and amount: TALLY as 12.5, notches as 1250000000notch, or max (everything that is left). A link from
    /// `wallet receive` can take the place of an address, and may include the amount. Several recipients are paid in one transaction
    #[arg(value_name = "ADDRESS AMOUNT|max", required_unless_present = "from_csv")]
    pub recipients: Vec<String>,
    /// Pay everybody in a spreadsheet table with the columns address, amount and (optional) label for the address. If a line is
    /// wrong, nothing is sent; `-` is standard input
    #[arg(long, value_name = "FILE", conflicts_with = "recipients")]
    pub from_csv: Option<PathBuf>,
    /// Label for the payment; only this wallet remembers it
    #[arg(long, short, value_name = "TEXT")]
    pub label: Option<Label>,
    /// What the payment is for, such as ORDER-17: for the same purpose this wallet pays at most once, whatever a program repeats
    #[arg(long, value_name = "TEXT")]
    pub purpose: Option<Label>,
    /// Spend exactly these coins: TXID:N, as `wallet coins` shows them
    #[arg(long, value_name = "TXID:N", value_delimiter = ',', value_parser = pasted::<OutPoint>)]
    pub coins: Vec<OutPoint>,
    /// Pay from a policy that this wallet's keys can spend alone, such as savings or an inheritance after their time lock [default: the
    /// wallet's own coins]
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
    pub fn payments(&self) -> Result<Vec<(Address, SendAmount)>> {
        let mut payments = Vec::new();
        let mut words = self.recipients.iter().peekable();
        while let Some(to) = words.next() {
            let request: PaymentRequest = to.parse().map_err(|error| match parse_send_amount(to) {
                Ok(_) => ProgramError::Usage { problem: format!("no recipient: write an address before {to}") },
                Err(_) => ProgramError::from(error),
            })?;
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

#[derive(Debug)]
struct Payee {
    address: Address,
    amount: SendAmount,
    label: Option<Label>,
}

const NOT_THERE: &str = "it is not under this policy, or still locked (see `wallet policy coins`)";

pub(super) fn run(context: &Context, options: &Send) -> Result<Printed> {
    // Before the passphrase: nobody should type it for a command line with a mistake.
    let typed = options.payments().map_err(|error| context.with_own_prefix(error))?;
    let mut online = context.online()?;
    let payees = match &options.from_csv {
        Some(path) => read(path, &online.wallet.params)?,
        None => on_network(typed, &online.wallet.params)?,
    };
    let (lock, snapshot) = online.lock_and_sync(Scope::Coins)?;
    let recipients = payees.iter().map(|payee| match payee.amount {
        SendAmount::Exactly(amount) => format!("{} {amount}", payee.address),
        SendAmount::Max => format!("{} max", payee.address),
    });
    let purpose = options.purpose.clone().map(|purpose| (purpose, order_of(recipients)));
    if let Some((purpose, order)) = &purpose
        && let Some(paid) = online.wallet.paid_for(&snapshot, purpose, order)?
    {
        return Ok(Sent::before(&paid, online.wallet.doubt_about(paid.txid).map(ProgramError::from)).print(context));
    }
    let fee = &options.paying.fee;
    let rate = fees::choose(fee.choice(), &mut online.nodes)?;
    let mut spendable = match &options.from {
        Some(name) => online.wallet.spendable_under(&mut online.nodes, name, None)?,
        None => online.wallet.own_spendable(&snapshot)?,
    };
    let names = Vec::from_iter(options.coins.iter().copied().collect::<BTreeSet<OutPoint>>());
    let must_spend = spendable.named_coins(&names, |outpoint| match &spendable.signer {
        None => online.wallet.why_not(&snapshot, outpoint),
        Some(_) => CoinError { outpoint, reason: NOT_THERE.to_owned() }.into(),
    })?;
    if !names.is_empty() {
        // The owner named the coins, and knows that others stay.
        (spendable.coins, spendable.withheld) = Default::default();
    }
    let order = Request {
        recipients: payees.iter().map(|payee| Recipient { to: payee.address.lock, amount: payee.amount }).collect(),
        rate: rate.rate,
        memo: options.memo.clone().unwrap_or_default().into_bytes(),
        change_to: spendable.change_to,
        limit: fee.limit(),
        must_spend,
        input_size: spendable.input_size,
        parents: Parents::default(),
    };
    let payment = plan::plan(&order, &spendable.coins);
    let payment = payment.map_err(|error| WalletError::from(error).with_frozen(spendable.withheld.frozen))?;
    let left = payment.max_to.filter(|_| names.is_empty()).map(|_| left_by(&payment, &spendable));
    let mut summary = summary(options, &payment, &payees, &rate, &spendable);
    summary.extend(left.iter().flatten().map(|(left, reason)| format!("Left    {left:>17} TALLY  ({reason})")));
    if payment.change.is_some() && spendable.signer.is_some() && !spendable.keeps_change() {
        summary.push("The change goes to this wallet: under the policy it would have to wait again.".to_owned());
    }
    summary.extend(reused(&online.wallet, &payees));
    let (summary, question) = (summary.join("\n"), "Send it?");
    let (signer, label) = (spendable.signer, options.label.clone());
    let draft = Draft { payment, signer, missing: None, summary, question, replaces: None, label, purpose };
    let mut sent = settle(&mut online, &lock, draft, options.paying.consent)?;
    sent.left = left.and_then(|left| Amount::checked_sum(left.into_iter().map(|(amount, _)| amount)));
    if sent.txid_if_sent().is_some() {
        remember_labels(&mut online.wallet, &lock, &payees);
    }
    Ok(sent.print(context))
}

/// What the owner sees before they agree.
fn summary(
    options: &Send,
    payment: &Payment,
    payees: &[Payee],
    rate: &ChosenRate,
    spendable: &SpendableCoins,
) -> Vec<String> {
    let mut lines: Vec<String> = spendable.title.iter().map(|title| format!("From    {title}")).collect();
    let addresses: Vec<Address> = payees.iter().map(|payee| payee.address.clone()).collect();
    lines.extend(describe(payment, &addresses, rate));
    if options.from_csv.is_some() {
        lines.push(format!("Total   {:>17} TALLY  to {} recipients", payment.amount(), payees.len()));
    }
    lines
}

fn on_network(payments: Vec<(Address, SendAmount)>, params: &Params) -> Result<Vec<Payee>> {
    let check = |(address, amount): (Address, SendAmount)| {
        let address = Address::parse_for(&address.to_string(), params)?;
        Ok(Payee { address, amount, label: None })
    };
    payments.into_iter().map(check).collect()
}

/// Remembers the labels of the recipients.
fn remember_labels(wallet: &mut Wallet, lock: &FileLock, payees: &[Payee]) {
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
    if changes == ChangeSet::default() {
        return;
    }
    // Not an error: it would look as if nothing had been sent.
    if let Err(error) = wallet.file.update_locked(lock, &changes) {
        notice::warning(format_args!("the payment is sent, but its label could not be written down: {error}"));
    }
}

/// A warning for each address that was paid before. It names the address if there are several.
fn reused(wallet: &Wallet, payees: &[Payee]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let warning = |address: &Address| {
        let time = wallet.paid_before(&address.lock)?;
        let which = if payees.len() == 1 { "this address".to_owned() } else { address.to_string() };
        Some(format!(
            "Warning: {which} was paid before ({time}). A new one would not show everybody that both payments went to the \
             same owner."
        ))
    };
    payees.iter().map(|payee| &payee.address).filter(|address| seen.insert(address.lock)).filter_map(warning).collect()
}

/// A larger table has more recipients than fit into a transaction.
const MAX_TABLE_BYTES: u64 = 8 << 20;

/// Address, amount and label.
const COLUMNS: usize = 3;

const TOO_MANY_CELLS: &str =
    "more cells than address, amount and label; where one has a comma or semicolon inside, put it in quotation marks";

const OTHER_COLUMNS: &str = "the address is not in the first column: the columns are address, amount and label";

/// An error names at most this many wrong lines.
const MAX_NAMED: usize = 10;

/// Reads the recipients from a spreadsheet table. All of it is checked before anything is sent. An error explains the first wrong line, and gives the
/// numbers of the others.
fn read(path: &Path, params: &Params) -> Result<Vec<Payee>> {
    let text = formats::read_text_file(path, MAX_TABLE_BYTES)?;
    parse(&text, params).map_err(|problem| ProgramError::Usage { problem: format!("{}: {problem}", shell::word(path)) })
}

fn parse(text: &str, params: &Params) -> Result<Vec<Payee>, String> {
    let table = formats::read_table(text).map_err(|error| error.to_string())?;
    let heading = table.rows.first().filter(|row| is_heading(row));
    let rows = &table.rows[usize::from(heading.is_some())..];
    let most_cells = heading.map_or(usize::MAX, |row| row.cells.len());
    let has_decimal_comma = |row: &TableRow| table.separator == ',' && heading.is_none() && is_number(row.cell(2));
    // Programs that write decimal commas separate cells by semicolons or tabs. They may separate thousands by points.
    let has_commas = matches!(table.separator, ';' | '\t') || rows.iter().any(|row| row.cell(1).contains(','));
    let mut payees: Vec<Payee> = Vec::new();
    let mut mistakes: Vec<(usize, String)> = Vec::new();
    let mut has_max = false;
    for row in rows {
        let found = if has_decimal_comma(row) {
            Err(two_meanings(row.cell(1), row.cell(2)))
        } else if row.cells.len() > most_cells {
            Err(TOO_MANY_CELLS.to_owned())
        } else if has_commas && may_be_thousands(row.cell(1)) {
            Err(thousands_or_decimals(row.cell(1)))
        } else {
            payee(row, params)
        };
        match found {
            Ok(payee) if payee.amount == SendAmount::Max && std::mem::replace(&mut has_max, true) => {
                mistakes.push((row.line, PaymentError::SeveralMax.to_string()));
            }
            Ok(payee) => payees.push(payee),
            Err(problem) => mistakes.push((row.line, problem)),
        }
    }
    if let Some(((line, problem), others)) = mistakes.split_first() {
        return Err(format!("line {line}: {problem}{}", also_wrong(others)));
    }
    match payees.len() {
        0 => Err("it has no recipients: each line needs an address and an amount".to_owned()),
        count if count > most_recipients() => {
            Err(format!("{count} payments do not fit into one transaction; split the file after {}", most_recipients()))
        }
        _ => Ok(payees),
    }
}

/// A heading has names instead of an address and an amount. A mistyped address still has digits, so it is never mistaken for a heading.
fn is_heading(row: &TableRow) -> bool {
    let is_name = |cell: &str| !cell.is_empty() && !cell.contains(|character: char| character.is_ascii_digit());
    is_name(row.cell(0)) && is_name(row.cell(1)) && parse_send_amount(row.cell(1)).is_err()
}

/// Programs that write decimal commas but no quotation marks write `ADDRESS,12,5`.
fn two_meanings(amount: &str, rest: &str) -> String {
    format!(
        "'{amount},{rest}' may be one amount, or {amount} with the label {rest}: write {amount}.{rest}, or name the columns \
         in a first line"
    )
}

fn is_number(cell: &str) -> bool {
    !cell.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit())
}

fn payee(row: &TableRow, params: &Params) -> Result<Payee, String> {
    if row.cells.iter().skip(COLUMNS).any(|cell| !cell.is_empty()) {
        return Err(TOO_MANY_CELLS.to_owned());
    }
    let request = match PaymentRequest::parse_for(row.cell(0), params) {
        Ok(request) => request,
        Err(_) if row.cells.iter().any(|cell| PaymentRequest::parse_for(cell, params).is_ok()) => {
            return Err(OTHER_COLUMNS.to_owned());
        }
        Err(error) => return Err(error.to_string()),
    };
    let amount = match (row.cell(1), request.amount) {
        ("", Some(amount)) => SendAmount::Exactly(amount),
        ("", None) => return Err("there is no amount".to_owned()),
        (text, _) => parse_send_amount(&with_point(text)?)?,
    };
    if let SendAmount::Exactly(amount) = amount
        && amount < DUST
    {
        return Err(PaymentError::Dust { amount }.to_string());
    }
    let label = match row.cell(2) {
        "" => None,
        text => Some(text.parse().map_err(|error: LabelError| error.to_string())?),
    };
    Ok(Payee { address: request.address, amount, label })
}

/// The amount with a decimal point: in many languages spreadsheets write a comma. If the comma could also separate thousands, the amount is refused
/// instead of guessed.
fn with_point(text: &str) -> Result<String, String> {
    if is_rounded(text) {
        return Err(format!(
            "'{text}' is a rounded number, and digits may be missing: format the column as a number with 8 decimals"
        ));
    }
    let Some((whole, decimals)) = text.split_once(',') else { return Ok(text.to_owned()) };
    let is_plain = is_number(whole) && is_number(decimals) && (decimals.len() != 3 || whole == "0");
    match is_plain {
        true => Ok(format!("{whole}.{decimals}")),
        false => Err(format!("'{text}' can be read in two ways: write the amount as 1234.5, without other separators")),
    }
}

/// Whether a point in an amount may separate thousands, as in `1.234`.
fn may_be_thousands(text: &str) -> bool {
    text.split_once('.').is_some_and(|(whole, rest)| {
        is_number(whole) && whole.len() <= 3 && !whole.starts_with('0') && is_number(rest) && rest.len() == 3
    })
}

fn thousands_or_decimals(text: &str) -> String {
    format!("'{text}' can be read in two ways: write {}, or {text}0", text.replace('.', ""))
}

/// Spreadsheets save a number as they show it, and show very small and very large ones rounded: `1.23457E-05`.
fn is_rounded(text: &str) -> bool {
    text.split_once(['E', 'e']).is_some_and(|(digits, exponent)| {
        digits.ends_with(|digit: char| digit.is_ascii_digit()) && is_number(exponent.trim_start_matches(['+', '-']))
    })
}

fn also_wrong(others: &[(usize, String)]) -> String {
    let lines: Vec<String> = others.iter().map(|(line, _)| line.to_string()).collect();
    match others.len() {
        0 => String::new(),
        1 => format!(" (line {} is also wrong)", lines[0]),
        _ => format!(" (lines {} are also wrong)", few(&lines, MAX_NAMED)),
    }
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

#[cfg(test)]
mod tests;
