//! `wallet history` lists all payments, newest first. `wallet transaction` shows the inputs, recipients and fee of one. `wallet dump` prints all
//! confirmed payments for accounting, oldest first, with the balance after each.

use std::cmp::Reverse;
use std::fmt::Display;

use clap::{Args, ValueEnum};
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::text::BYTE_ORDER_MARK;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::transaction::{InputInfo, OutputInfo, TransactionInfo};

use super::{Printed, look, to_json};
use crate::ledger::{Ending, Entry, Label, Net, OwnedCoin, Snapshot, readable};
use crate::orders::Status;
use crate::payments::fees::WaitingError;
use crate::payments::{OnlineWallet, Wallet, few};
use crate::policies::UnixTime;
use crate::program::args::pasted;
use crate::program::formats::{render, text_or};
use crate::program::{Context, Result};
use crate::sources::{Nodes, NodesError, Scope, describe};

#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// List only the newest N payments
    #[arg(long, value_name = "COUNT")]
    pub limit: Option<usize>,
}

#[derive(Debug, Args)]
pub struct TransactionArgs {
    /// The transaction's id
    #[arg(value_parser = pasted::<Txid>)]
    pub txid: Txid,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet dump --format spreadsheet > payments.csv
  wallet dump --format spreadsheet-comma > Zahlungen.csv")]
pub struct DumpArgs {
    /// csv for programs, with amounts in TALLY; spreadsheet, or spreadsheet-comma if your language writes 12,5; json for programs, in notches (as
    /// --json)
    #[arg(long, value_enum, default_value_t = DumpFormat::Csv, hide_possible_values = true)]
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
}

pub(super) fn show_history(context: &Context, options: &HistoryArgs) -> Result<Printed> {
    let (OnlineWallet { mut wallet, mut nodes }, snapshot) = look(context, Scope::History)?;
    let entries: Vec<&Entry> = snapshot.history.iter().take(options.limit.unwrap_or(usize::MAX)).collect();
    let unread: Vec<&Entry> = entries.iter().copied().filter(|entry| wallet.needs_details(entry)).collect();
    wallet.read_details(&mut nodes, &snapshot, &unread);
    let shown: Vec<Labelled<'_>> =
        entries.into_iter().map(|entry| Labelled { label: wallet.label_of(entry), entry }).collect();
    let row = |Labelled { entry, label }: &Labelled<'_>| {
        [
            entry.time.to_string(),
            entry.net.to_string(),
            entry.fee.to_string(),
            text_or(&entry.height, "-"),
            entry.confirmations.to_string(),
            entry.txid.to_string(),
            text_or(label, ""),
            if entry.is_unsent { "not sent yet; the wallet tries again".to_owned() } else { text_or(&entry.ended, "") },
        ]
    };
    let heading = [
        "time (UTC)",
        ">net TALLY",
        ">fee",
        ">height",
        ">confirmations",
        "transaction",
        // An empty column would only make the table wider.
        if shown.iter().any(|shown| shown.label.is_some()) { "label" } else { "" },
        if shown.iter().any(|shown| shown.entry.ended.is_some() || shown.entry.is_unsent) { "note" } else { "" },
    ];
    Ok(Printed::new(context, &shown, render(heading, shown.iter().map(row))))
}

#[derive(Serialize)]
struct ShownTransaction {
    txid: Txid,
    label: Option<Label>,
    /// The status of its order, until that is finished.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Status>,
    /// Both as in the history, if no node has the transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    ended: Option<Ending>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unsent: bool,
    /// `None` while it is unconfirmed.
    height: Option<Height>,
    time: Option<UnixTime>,
    confirmations: u32,
    size: u64,
    /// `None` for a coinbase, which pays none.
    fee: Option<Amount>,
    memo: Memo,
    inputs: Vec<Part>,
    outputs: Vec<Part>,
}

#[derive(Serialize)]
struct Part {
    /// The coin that an input spends.
    #[serde(skip_serializing_if = "Option::is_none")]
    coin: Option<String>,
    address: Address,
    value: Amount,
    ours: bool,
    label: Option<Label>,
    /// The name of its policy, if the wallet remembers it.
    #[serde(skip_serializing_if = "Option::is_none")]
    policy: Option<String>,
}

/// `text` only if a terminal can show it.
#[derive(Serialize)]
struct Memo {
    hex: String,
    text: Option<String>,
}

pub(super) fn show_transaction(context: &Context, options: &TransactionArgs) -> Result<Printed> {
    // A look first: it tells which addresses are the wallet's.
    let (OnlineWallet { mut wallet, mut nodes }, snapshot) = look(context, Scope::History)?;
    let txid = options.txid;
    let entry = snapshot.history.iter().find(|entry| entry.txid == txid);
    let (ended, unsent) = entry.map_or((None, false), |entry| (entry.ended.clone(), entry.is_unsent));
    let status =
        wallet.book.order_with(&txid).map(|place| wallet.book.review(&wallet.view).status(&wallet.book.orders[place]));
    let info = match (describe_absent(&wallet, &mut nodes, &snapshot, &txid), &ended) {
        (Some(info), _) => info,
        (None, Some(ending)) => return Err(WaitingError::Ended { txid, by: ending.by }.into()),
        (None, None) => nodes.describe(&txid)?,
    };
    let place = info.place.as_ref().filter(|place| place.in_active_chain);
    let mut inputs = Vec::new();
    for input in &info.vin {
        if let InputInfo::Spend(spend) = input
            && let Some(output) = &spend.prevout
        {
            let coin = OutPoint { txid: spend.txid, index: spend.vout };
            inputs.push(Part { coin: Some(coin.to_string()), ..part(&mut wallet, output, coin)? });
        }
    }
    let paid = info.vout.iter().map(|output| part(&mut wallet, output, OutPoint { txid, index: output.n }));
    let outputs = paid.collect::<Result<_, _>>()?;
    let shown = ShownTransaction {
        txid,
        label: wallet.file.state().transaction_labels.get(&txid).cloned(),
        status,
        ended,
        unsent,
        height: place.map(|place| Height::new((snapshot.height.get() + 1).saturating_sub(place.confirmations))),
        time: place.map(|place| UnixTime(place.time)),
        confirmations: place.map_or(0, |place| place.confirmations),
        size: info.size,
        fee: info.fee.filter(|_| !inputs.is_empty() || status.is_some()),
        memo: Memo::new(info.memo),
        inputs,
        outputs,
    };
    Ok(Printed::new(context, &shown, shown.text()))
}

/// A transaction that the wallet has stored, and that the node does not have.
fn describe_absent(wallet: &Wallet, nodes: &mut Nodes, snapshot: &Snapshot, txid: &Txid) -> Option<TransactionInfo> {
    let transaction = wallet.book.graph.get(txid).filter(|_| !wallet.view.has(txid))?;
    let spent = |coin: &OutPoint| {
        let own = snapshot.coins.iter().find(|own| own.outpoint == *coin).map(OwnedCoin::output);
        own.or_else(|| {
            let parent =
                wallet.book.graph.get(&coin.txid).cloned().or_else(|| nodes.raw_transaction(&coin.txid).ok())?;
            parent.outputs.get(usize::try_from(coin.index).ok()?).copied()
        })
    };
    let fee = wallet.book.attempts().find(|attempt| attempt.txid == *txid).map(|attempt| attempt.fee);
    Some(TransactionInfo {
        fee: fee.filter(|fee| *fee > Amount::ZERO),
        ..describe(transaction, &wallet.params.address_prefix, spent)
    })
}

/// Describes the output that created `coin`.
fn part(wallet: &mut Wallet, output: &OutputInfo, coin: OutPoint) -> Result<Part> {
    let ours = wallet.path_of(&output.lock)?.is_some();
    let state = wallet.file.state();
    Ok(Part {
        coin: None,
        address: output.address.clone(),
        value: output.value,
        ours,
        label: state.label_of_output(&coin, &output.lock).cloned(),
        policy: state.policies.get(&output.lock).map(|known| known.name.clone()),
    })
}

impl Memo {
    fn new(hex: String) -> Memo {
        let text = hex::decode(&hex).ok().and_then(|bytes| readable(&bytes).map(str::to_owned));
        Memo { hex, text }
    }
}

impl ShownTransaction {
    fn text(&self) -> String {
        let mut lines = vec![format!("Transaction    {}", self.txid)];
        lines.extend(self.label.iter().map(|label| format!("Label          {label}")));
        lines.push(match (self.height, self.time) {
            (Some(height), Some(time)) => {
                format!("Confirmations  {} (block {height}, {time} UTC)", self.confirmations)
            }
            _ if self.unsent => "Confirmations  none: not sent yet; the wallet tries again".to_owned(),
            _ => format!(
                "Confirmations  none{}",
                self.ended.as_ref().map_or(" yet".to_owned(), |ended| format!(": {ended}"))
            ),
        });
        lines.extend(self.status.map(|status| format!("Its order      {status}")));
        if let Some(fee) = self.fee {
            let rate = FeeRate::of(fee, usize::try_from(self.size).unwrap_or(usize::MAX));
            lines.push(format!("Fee            {fee} TALLY  ({} bytes at {rate})", self.size));
        }
        match (&self.memo.text, self.memo.hex.as_str()) {
            (_, "") => {}
            (Some(text), _) => lines.push(format!("Memo           {text}")),
            (None, hex) => lines.push(format!("Memo           0x{hex}")),
        }
        let heading = ["", ">TALLY", "address", "whose"];
        let row = |name: &str, part: &Part| {
            let owner = if part.ours { Some("ours") } else { part.policy.as_deref() };
            let whose: Vec<&str> = owner.into_iter().chain(part.label.as_ref().map(Label::as_str)).collect();
            [name.to_owned(), part.value.to_string(), part.address.to_string(), whose.join(": ")]
        };
        let inputs = self.inputs.iter().map(|part| row("spends", part));
        let rows = inputs.chain(self.outputs.iter().map(|part| row("pays", part)));
        lines.extend([String::new(), render(heading, rows)]);
        lines.join("\n")
    }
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

pub(super) fn dump(context: &Context, options: &DumpArgs) -> Result<Printed> {
    let (OnlineWallet { mut wallet, mut nodes }, snapshot) = look(context, Scope::History)?;
    let mut entries: Vec<(Height, &Entry)> =
        snapshot.history.iter().filter_map(|entry| Some((entry.height?, entry))).collect();
    let confirmed: Vec<&Entry> = entries.iter().map(|(_, entry)| *entry).collect();
    wallet.read_details(&mut nodes, &snapshot, &confirmed);
    // Within a block incoming payments first: the balance never falls below zero.
    entries.sort_by_key(|(height, entry)| (*height, Reverse(entry.net.to_notches())));
    let mut balance = Amount::ZERO;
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
            label: wallet.label_of(entry),
            recipients: wallet.recipients_of(entry),
            memo: wallet.memo_of(&entry.txid),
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
    Ok(Printed::new(context, &rows, for_spreadsheets(lines.join("\n"))))
}

impl DumpRow {
    fn to_csv(&self, format: DumpFormat) -> String {
        let DumpRow { time, height, txid, amount, fee, balance, label, recipients, memo } = self;
        // Calc takes a time with a Z for text.
        let time = if format == DumpFormat::Csv { time.to_iso() } else { time.to_string() };
        let number = |number: &dyn Display| match format {
            DumpFormat::SpreadsheetComma => number.to_string().replace('.', ","),
            _ => number.to_string(),
        };
        let addresses: Vec<String> = recipients.iter().map(Address::to_string).collect();
        let recipient = Some(few(&addresses, MAX_RECIPIENTS)).filter(|text| !text.is_empty());
        let [label, recipient, memo] =
            [label, &recipient, memo].map(|text| text.as_deref().map(quoted).unwrap_or_default());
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

/// A text as a CSV field (RFC 4180). If it begins like a formula, it gets an apostrophe, so that no spreadsheet computes it.
fn quoted(text: &str) -> String {
    let guard = if text.trim_start().starts_with(FORMULA_SIGNS) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests;
