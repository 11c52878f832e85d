//! The recipients of `send --from-csv`, from a table as spreadsheets save it. Whatever has two readings is refused.

mod amount_column;
mod amounts;
mod cells;
mod columns;
mod table;
mod titles;
mod words;

use std::path::Path;

use amounts::{Notation, read_amount};
use cells::{is_known_name, is_other_unit, is_whole_number, looks_like_address, looks_like_number};
use columns::Columns;
use table::TableRow;
use tally_present::names::{Name, Names};
use tally_present::owners::Owners;
use tally_present::payment_request::PaymentRequest;
use tally_primitives::params::Params;
use tally_primitives::transaction::DUST_LIMIT;
use tally_process::shell;
use tally_wallet_core::ledger::LabelError;
use tally_wallet_core::plan::{PaymentError, SendAmount, most_recipients};
use tally_wallet_library::spending::Payee;
use titles::{Sheet, has_recipient};
use words::{NOTCH, TOTAL, has_word};

use super::{Notices, ProgramError, Result, formats};

/// A larger table has more recipients than fit into a transaction.
const MAX_TABLE_BYTES: u64 = 8 << 20;

const TOO_MANY_CELLS: &str = "more cells than columns: put a cell with a comma or semicolon in quotation marks";
const OTHER_AMOUNT: &str = "the link asks for another amount than the row: correct one of them";
const NAME_COLUMNS: &str = "name the columns in a first line, such as address,amount,label";

/// An error names at most this many wrong lines.
const MAX_NAMED: usize = 10;

/// Checks the whole table. An error explains the first wrong line, and gives the numbers of the others.
pub fn read(path: &Path, params: &Params, owners: &Owners, notices: &Notices) -> Result<Vec<Payee>> {
    let text = formats::read_text_file(path, MAX_TABLE_BYTES)?;
    parse(&text, params, owners, notices)
        .map_err(|problem| ProgramError::Usage { problem: format!("{}: {problem}", shell::word(path)) })
}

fn parse(text: &str, params: &Params, owners: &Owners, notices: &Notices) -> Result<Vec<Payee>, String> {
    let names = owners.names();
    let sheet = Sheet::read(text, names, most_recipients())?;
    if sheet.rows.is_empty() {
        return Err("it has no recipients: each line needs an address and an amount".to_owned());
    }

    let columns = match &sheet.heading {
        Some(heading) => Columns::named(heading, &sheet.rows, owners).map_err(|problem| heading.error(problem))?,
        None => Columns::USUAL,
    };
    let amounts = Vec::from_iter(sheet.rows.iter().map(|row| columns.amount.map_or("", |index| row.cell(index))));
    sheet.skip_titles(columns.is_in_notches || amounts.iter().all(|amount| has_word(amount, &[NOTCH])), notices)?;

    // Programs that write decimal commas separate cells by semicolons or tabs.
    let has_commas = sheet.separator != ',' || amounts.iter().any(|amount| amount.contains(','));
    let notation = Notation { is_in_notches: columns.is_in_notches, has_commas };
    let payee = |row: &TableRow, amount: &str, earlier: &[Payee]| {
        check_layout(row, &sheet)?;
        let request = read_recipient(row.cell(columns.address), params, names)?;
        columns.check_names(row, &request.address, owners)?;

        let amount = match amount {
            "" => SendAmount::Exactly(request.amount.ok_or("there is no amount")?),
            text => read_amount(text, notation)?,
        };
        let label = columns.label.map(|index| row.cell(index)).filter(|text| !text.is_empty());
        let label = label.map(str::parse).transpose().map_err(|error: LabelError| error.to_string())?;

        let has_max = || earlier.iter().any(|other| other.amount == SendAmount::Max);
        match amount {
            _ if request.amount.is_some_and(|asked| amount != SendAmount::Exactly(asked)) => Err(OTHER_AMOUNT.into()),
            SendAmount::Exactly(amount) if amount < DUST_LIMIT => Err(PaymentError::Dust { amount }.to_string()),
            SendAmount::Max if has_max() => Err(PaymentError::SeveralMax.to_string()),
            _ => Ok(Payee { address: request.address, amount, label, requested: request.amount }),
        }
    };

    let first_text = |row: &TableRow| row.cells.iter().find(|cell| !cell.is_empty()).cloned().unwrap_or_default();
    let is_total = |row: &TableRow| has_word(&first_text(row), &[TOTAL]) && !has_recipient(row, names);
    let mut payees = Vec::new();
    let mut first_error = None;
    let mut wrong_lines = Vec::new();
    for (row, amount) in sheet.rows.iter().zip(amounts) {
        match payee(row, amount, &payees) {
            Ok(payee) => payees.push(payee),
            Err(_) if first_error.is_some() => wrong_lines.push(row.line.to_string()),
            Err(_) if is_total(row) => first_error = Some(row.error("this row is a total, not a payment: remove it")),
            Err(problem) => first_error = Some(row.error(problem)),
        }
    }

    let most = most_recipients();
    match first_error {
        Some(error) => Err(error + &also_wrong(&wrong_lines)),
        None if payees.len() > most => Err(format!("over {most} payments do not fit into one transaction: split it")),
        None => Ok(payees),
    }
}

/// Without headings, a second number may be the real amount, and a name beside an address only a label.
fn check_layout(row: &TableRow, sheet: &Sheet) -> Result<(), String> {
    let [amount, third] = [1, 2].map(|index| row.cell(index));
    let address = || row.cells.iter().position(|cell| cell.parse::<PaymentRequest>().is_ok());
    Err(match &sheet.heading {
        Some(heading) if row.width > heading.width => TOO_MANY_CELLS.to_owned(),
        // Some programs write decimal commas, but no quotation marks.
        None if sheet.separator == ',' && is_whole_number(amount) && is_whole_number(third) => {
            format!("'{amount},{third}' may be one amount: write {amount}.{third}, or {NAME_COLUMNS}")
        }
        None if looks_like_number(third) => format!("both '{amount}' and '{third}' may be the amount: {NAME_COLUMNS}"),
        None if is_other_unit(third, false) => {
            format!("'{third}' may be a unit: convert the amount, or {NAME_COLUMNS}")
        }
        None if row.cells.len() > 3 => TOO_MANY_CELLS.to_owned(),
        None if address() > Some(0) => format!("the address is not in the first column: {NAME_COLUMNS}"),
        _ => return Ok(()),
    })
}

fn read_recipient(cell: &str, params: &Params, names: &Names) -> Result<PaymentRequest, String> {
    let recipient = match cell.parse().map(|name| names.addresses_of(&name)).as_deref() {
        Ok([address]) => address.to_string(),
        Ok([one, other, ..]) => return Err(format!("{cell} is the name of both {one} and {other}")),
        _ => cell.to_owned(),
    };

    PaymentRequest::parse_for(&recipient, params).map_err(|error| match cell {
        "" => "there is no recipient: add one, or remove the row if it is a total".to_owned(),
        _ if has_two_parts(cell, names) => format!("'{cell}' is one cell: put a comma, semicolon or tab between cells"),
        _ if cell.parse::<Name>().is_ok() => format!("{error}; no address has this name either"),
        _ => error.to_string(),
    })
}

/// Whether a cell has a recipient, a space, and then an amount.
fn has_two_parts(cell: &str, names: &Names) -> bool {
    let mut words = cell.split_whitespace();
    let begins_with_recipient = words.next().is_some_and(|word| is_known_name(word, names) || looks_like_address(word));
    begins_with_recipient && words.next().is_some_and(looks_like_number)
}

fn also_wrong(lines: &[String]) -> String {
    match lines.len() {
        0 => String::new(),
        1 => format!(" (line {} is also wrong)", lines[0]),
        2..=MAX_NAMED => format!(" (lines {} are also wrong)", lines.join(", ")),
        _ => format!(" (lines {} and more are also wrong)", lines[..MAX_NAMED].join(", ")),
    }
}

#[cfg(test)]
mod tests;
