//! `wallet history` lists all payments, newest first. `wallet dump` prints all
//! confirmed payments for accounting, oldest first, with the balance after each.

use std::cmp::Reverse;
use std::fmt::Display;

use clap::{Args, ValueEnum};
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::parsing::text::BYTE_ORDER_MARK;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{Entry, Net, Snapshot, sum};
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::payments::history::{
    Labels, find_payers, find_rewards, memo_of, needs_details, read_details, recipients_of,
};
use tally_wallet_library::payments::{OnlineWallet, few};
use tally_wallet_library::sources::{NodesError, Scope};

use super::{Printed, look, to_json, unsent_note};
use crate::formats::{render, text_or};
use crate::{Context, Result};

#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// List only the newest COUNT transactions [default: all]
    #[arg(long, value_name = "COUNT")]
    pub limit: Option<usize>,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet dump --format spreadsheet > payments.csv
  wallet dump --format spreadsheet-comma > Zahlungen.csv")]
pub struct DumpArgs {
    /// Format of the export
    #[arg(long, value_enum, default_value_t = DumpFormat::Csv)]
    pub format: DumpFormat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum DumpFormat {
    /// For programs: amounts in TALLY, times as 2027-01-15T08:00:40Z
    Csv,
    /// The same with times that spreadsheets recognise: 2027-01-15 08:00:40
    Spreadsheet,
    /// For spreadsheets in languages that write 12,5: semicolons between the columns
    SpreadsheetComma,
    /// For programs: amounts in notches (as --json)
    Json,
}

#[derive(Serialize)]
struct Labelled<'a> {
    #[serde(flatten)]
    entry: &'a Entry,
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    /// The names of those who were paid.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    to: Vec<String>,
    /// The person of a local testnet who has paid the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<String>,
    #[serde(rename = "reward", skip_serializing_if = "core::ops::Not::not")]
    is_reward: bool,
}

pub(crate) fn show_history(context: &Context, options: &HistoryArgs) -> Result<Printed> {
    let (OnlineWallet { mut wallet, mut nodes }, synced) = look(context, Scope::History)?;
    let entries: Vec<&Entry> = synced.snapshot.history.iter().take(options.limit.unwrap_or(usize::MAX)).collect();
    let owners = context.owners();
    let is_needed = |entry: &&Entry| needs_details(&wallet, entry) || (entry.is_ours && !owners.names().0.is_empty());
    let unread: Vec<&Entry> = entries.iter().copied().filter(is_needed).collect();
    read_details(&mut wallet, &synced, &mut nodes, &unread);
    let rewards = find_rewards(&wallet, &mut nodes, &synced.snapshot);

    // Elsewhere, a name stands for one address, and hardly any payer would be known.
    let is_testnet = context.testnet().is_some();
    let has_payer = |entry: &&Entry| is_testnet && !entry.is_ours && !rewards.contains(&entry.txid);
    let payers = find_payers(&wallet, &mut nodes, &owners, entries.iter().copied().filter(has_payer));

    let labels = Labels::new(&wallet);
    let names_in = |entry: &Entry| {
        let paid = recipients_of(&wallet, entry).into_iter().filter(|_| entry.is_ours);
        paid.filter_map(|address| owners.of(&address.lock)).map(ToString::to_string).collect()
    };
    let shown: Vec<Labelled<'_>> = entries
        .into_iter()
        .map(|entry| Labelled {
            label: labels.of_payment(entry),
            to: names_in(entry),
            from: payers.get(&entry.txid).map(ToString::to_string),
            is_reward: rewards.contains(&entry.txid),
            entry,
        })
        .collect();

    Ok(Printed::new(context, &shown, render_history(context, &shown)))
}

fn render_history(context: &Context, shown: &[Labelled<'_>]) -> String {
    // Payers, recipients and rewards share one column, because 80 columns have no room for another one.
    let has_payers = shown.iter().any(|shown| shown.from.is_some());
    let has_recipients = shown.iter().any(|shown| !shown.to.is_empty());
    let party = match (has_payers, has_recipients) {
        (true, true) => "from/to",
        (true, false) => "from",
        (false, true) => "to",
        (false, false) if shown.iter().any(|shown| shown.is_reward) => "kind",
        (false, false) => "",
    };

    let row = |Labelled { entry, label, to, from, is_reward }: &Labelled<'_>| {
        [
            entry.time.to_string(),
            entry.net.to_string(),
            entry.fee.to_string(),
            text_or(&entry.height, "-"),
            entry.confirmations.to_string(),
            entry.txid.to_string(),
            if *is_reward { "(reward)".to_owned() } else { from.clone().unwrap_or_else(|| few(to, 2)) },
            text_or(label, ""),
            if entry.is_unsent { unsent_note(context).to_owned() } else { text_or(&entry.ended, "") },
        ]
    };
    let heading = [
        "time (UTC)",
        ">net TALLY",
        ">fee",
        ">height",
        ">confirmations",
        "transaction",
        party,
        // An empty column would only make the table wider.
        if shown.iter().any(|shown| shown.label.is_some()) { "label" } else { "" },
        if shown.iter().any(|shown| shown.entry.ended.is_some() || shown.entry.is_unsent) { "note" } else { "" },
    ];
    render(heading, shown.iter().map(row))
}

/// The most addresses in one cell. Excel cuts a cell after 32,767 characters, and shifts the rest of the table.
const MAX_RECIPIENTS: usize = 400;

#[derive(Serialize)]
struct DumpRow {
    time: UnixTime,
    height: Height,
    txid: Txid,
    /// What the wallet got or paid, without the fee.
    amount: Net,
    fee: Amount,
    balance: Amount,
    label: Option<String>,
    /// The addresses that were paid: other people's in a payment from this wallet, its own in a payment to it.
    recipients: Vec<Address>,
    memo: Option<String>,
}

pub(crate) fn dump(context: &Context, options: &DumpArgs) -> Result<Printed> {
    let (OnlineWallet { mut wallet, mut nodes }, synced) = look(context, Scope::History)?;
    let mut entries: Vec<(Height, &Entry)> =
        synced.snapshot.history.iter().filter_map(|entry| Some((entry.height?, entry))).collect();
    let confirmed: Vec<&Entry> = entries.iter().map(|(_, entry)| *entry).collect();
    read_details(&mut wallet, &synced, &mut nodes, &confirmed);
    // Within a block incoming payments first: the balance never falls below zero.
    entries.sort_by_key(|(height, entry)| (*height, Reverse(entry.net.to_notches())));
    let mut balance = opening_balance(&synced.snapshot, &confirmed).ok_or(NodesError::Overflow)?;

    let labels = Labels::new(&wallet);
    let mut rows = Vec::new();
    for (height, entry) in entries {
        balance = entry.net.apply_to(balance).ok_or(NodesError::Overflow)?;
        rows.push(DumpRow {
            time: entry.time,
            height,
            txid: entry.txid,
            amount: entry.net.without_fee(entry.fee).ok_or(NodesError::Overflow)?,
            fee: entry.fee,
            balance,
            label: labels.of_payment(entry),
            recipients: recipients_of(&wallet, entry),
            memo: memo_of(&wallet, &entry.txid),
        });
    }
    if options.format == DumpFormat::Json {
        return Ok(Printed::plain(to_json(&rows)));
    }
    // Scripts know the columns by name and position: add new ones at the end.
    let time = if options.format == DumpFormat::Csv { "time" } else { "time (UTC)" };
    let names = [time, "height", "txid", "amount", "fee", "balance", "label", "recipient", "memo"];
    let mut lines = vec![names.join(separator(options.format))];
    lines.extend(rows.iter().map(|row| row.to_csv(options.format)));
    Ok(Printed { is_data: true, ..Printed::new(context, &rows, for_spreadsheets(lines.join("\n"))) })
}

/// The balance before the first entry. A node that began with a snapshot lacks older transactions, not their coins.
fn opening_balance(snapshot: &Snapshot, confirmed: &[&Entry]) -> Option<Amount> {
    if snapshot.gap_until.is_none() {
        return Some(Amount::ZERO);
    }

    let closing = sum(snapshot.coins.iter().filter(|coin| coin.height.is_some()));
    let net: i128 = confirmed.iter().map(|entry| entry.net.to_notches()).sum();
    u64::try_from(i128::from(closing.to_notches()) - net).ok().map(Amount::from_notches)
}

impl DumpRow {
    fn to_csv(&self, format: DumpFormat) -> String {
        let DumpRow { time, height, txid, amount, fee, balance, label, recipients, memo } = self;
        // Calc takes a time with a Z for text.
        let time = if format == DumpFormat::Csv { tally_present::date::iso(time.0) } else { time.to_string() };
        let number = |number: &dyn Display| match format {
            DumpFormat::SpreadsheetComma => number.to_string().replace('.', ","),
            _ => number.to_string(),
        };
        let addresses: Vec<String> = recipients.iter().map(Address::to_string).collect();
        let recipient = Some(few(&addresses, MAX_RECIPIENTS)).filter(|text| !text.is_empty());
        let [label, recipient, memo] =
            [label, &recipient, memo].map(|text| text.as_deref().map(|text| quoted(text, format)).unwrap_or_default());
        let (amount, fee, balance) = (number(amount), number(fee), number(balance));
        let cells = [time, height.to_string(), txid.to_string(), amount, fee, balance, label, recipient, memo];
        cells.join(separator(format))
    }
}

/// Where the comma separates decimals, spreadsheets expect semicolons between the cells.
fn separator(format: DumpFormat) -> &'static str {
    if format == DumpFormat::SpreadsheetComma { ";" } else { "," }
}

/// Without the mark spreadsheets read a file in the encoding of their own country. A table without accents stays plain ASCII, so that scripts find the name of its first column.
fn for_spreadsheets(table: String) -> String {
    if table.is_ascii() { table } else { format!("{BYTE_ORDER_MARK}{table}") }
}

/// How formulas begin. East Asian spreadsheets also accept full-width signs.
const FORMULA_SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// A text as a CSV field (RFC 4180). If it begins like a formula, it gets an apostrophe, so that no spreadsheet computes
/// it. A spreadsheet that expects the other separator misses the quotation marks, so a cell may begin after that too.
fn quoted(text: &str, format: DumpFormat) -> String {
    let other_separator = if format == DumpFormat::SpreadsheetComma { ',' } else { ';' };

    let mut guarded = String::new();
    for cell in text.split_inclusive(other_separator) {
        if cell.trim_start_matches(|sign: char| sign == '"' || sign.is_whitespace()).starts_with(FORMULA_SIGNS) {
            guarded.push('\'');
        }
        guarded.push_str(cell);
    }
    format!("\"{}\"", guarded.replace('"', "\"\""))
}

#[cfg(test)]
mod tests;
