//! The recipients of `send --from-csv`, from a table as spreadsheets save it. A wrong guess would pay a wrong amount, so whatever can be read in two ways is
//! refused.

mod table;
mod titles;

use std::path::Path;

use tally_primitives::names::Names;
use tally_primitives::params::Params;
use tally_primitives::transaction::DUST_LIMIT as DUST;
use tally_process::shell;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::options::parse_send_amount;
use super::recipients::Payee;
use super::{Notices, ProgramError, Result, formats};
use crate::ledger::LabelError;
use crate::payments::payment_request::PaymentRequest;
use crate::payments::plan::{PaymentError, SendAmount, most_recipients};
use table::TableRow;
use titles::Sheet;

/// A larger table has more recipients than fit into a transaction.
const MAX_TABLE_BYTES: u64 = 8 << 20;

const TOO_MANY_CELLS: &str =
    "more cells than columns; where one has a comma or semicolon inside, put it in quotation marks";

const OTHER_COLUMNS: &str =
    "the address is not in the first column: name the columns in a first line, such as address,amount,label";

const TOTAL: &str = "this row is a total, not a payment: remove it";

/// An error names at most this many wrong lines.
const MAX_NAMED: usize = 10;

/// Reads the recipients from a spreadsheet table. All of it is checked before anything is sent. An error explains the first wrong line, and gives the
/// numbers of the others.
pub fn read(path: &Path, params: &Params, names: &Names, notices: &Notices) -> Result<Vec<Payee>> {
    let text = formats::read_text_file(path, MAX_TABLE_BYTES)?;
    parse(&text, params, names, notices)
        .map_err(|problem| ProgramError::Usage { problem: format!("{}: {problem}", shell::word(path)) })
}

fn parse(text: &str, params: &Params, names: &Names, notices: &Notices) -> Result<Vec<Payee>, String> {
    let sheet = Sheet::read(text, names, most_recipients())?;
    let separator = sheet.separator;
    let heading = sheet.heading.as_ref();
    let rows = &sheet.rows[..];

    let columns = match heading {
        Some(heading) => {
            Columns::named(heading, rows, notices).map_err(|problem| format!("line {}: {problem}", heading.line))?
        }
        None => Columns::USUAL,
    };
    let is_in_notches = columns.is_in_notches || rows.iter().all(|row| has_word(columns.amount_in(row), NOTCH_WORDS));
    sheet.skip_titles(is_in_notches, notices)?;

    // Programs that write decimal commas separate cells by semicolons or tabs. They may separate thousands by points.
    let has_commas = matches!(separator, ';' | '\t') || rows.iter().any(|row| columns.amount_in(row).contains(','));
    let mut payees: Vec<Payee> = Vec::new();
    let mut mistakes: Vec<(usize, String)> = Vec::new();
    let mut has_max = false;
    for row in rows {
        let amount = columns.amount_in(row);
        let found = if heading.is_none() && is_numeric(row.cell(2)) {
            Err(two_meanings(amount, row.cell(2), separator))
        } else if row.cells.len() > columns.count || (heading.is_some() && row.width > columns.count) {
            Err(TOO_MANY_CELLS.to_owned())
        } else if has_commas && may_be_thousands(amount) {
            Err(thousands_or_decimals(amount))
        } else {
            payee(row, &columns, params, names)
        };
        match found {
            Ok(payee) if payee.amount == SendAmount::Max && std::mem::replace(&mut has_max, true) => {
                mistakes.push((row.line, PaymentError::SeveralMax.to_string()));
            }
            Ok(payee) => payees.push(payee),
            Err(_) if titles::is_total(row, names) => mistakes.push((row.line, TOTAL.to_owned())),
            Err(problem) => mistakes.push((row.line, problem)),
        }

        if mistakes.len() > 1 + MAX_NAMED {
            break;
        }
    }

    if let Some(((line, problem), others)) = mistakes.split_first() {
        return Err(format!("line {line}: {problem}{}", also_wrong(others)));
    }
    match payees.len() {
        0 => Err("it has no recipients: each line needs an address and an amount".to_owned()),
        count if count > most_recipients() => Err(format!(
            "more than {0} payments do not fit into one transaction; split the file after {0}",
            most_recipients()
        )),
        _ => Ok(payees),
    }
}

/// A heading has names instead of an address and an amount. A mistyped address is long and has digits, so it is never mistaken for a name.
fn is_heading(row: &TableRow) -> bool {
    let is_name = |cell: &&String| {
        let has_digits = cell.contains(|letter: char| letter.is_ascii_digit());
        let is_word = !has_digits || (cell.len() < 30 && words(cell).iter().any(|word| word.chars().count() > 2));
        is_word && parse_send_amount(cell).is_err()
    };
    let filled: Vec<&String> = row.cells.iter().filter(|cell| !cell.is_empty()).collect();
    filled.len() > 1 && filled.iter().all(is_name)
}

/// Headings are compared in lower case and without accents.
const ADDRESS_WORDS: &str = "address adresse adres direccion indirizzo endereco адрес 地址 to recipient";
const AMOUNT_WORDS: &str = "amount value sum total tally notch notches betrag summe montant importe monto cantidad importo valor bedrag kwota сумма 金额 金額";
/// Words that do not change the meaning of an amount, as in "amount to pay".
const HARMLESS_WORDS: &str = "in en to pay payment due invoice";
const LABEL_WORDS: &str = "label name note comment description nom nombre nome naam notiz";
const NOTCH_WORDS: &str = "notch notches";
const UNIT_WORDS: &str = "unit currency einheit wahrung devise moneda";
/// Headings of numbers that are not amounts.
const OTHER_WORDS: &str =
    "invoice rechnung facture factura order number no nr id reference ref date year fee quantity hours percent";
const CURRENCY_WORDS: &str =
    "eur euro euros usd dollar dollars gbp chf btc bitcoin sat sats satoshi satoshis cent cents mtally";

fn words(heading: &str) -> Vec<String> {
    let plain: String = heading.nfkd().filter(|letter| !is_combining_mark(*letter)).collect::<String>().to_lowercase();
    plain.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn has_word(heading: &str, list: &str) -> bool {
    words(heading).iter().any(|word| list.split(' ').any(|known| known == word))
}

/// By a word or by a sign. Unicode has a block for most currency signs, from the euro to bitcoin.
fn names_currency(text: &str) -> bool {
    let is_sign = |sign: char| "$¢£¥฿".contains(sign) || ('\u{20a0}'..='\u{20cf}').contains(&sign);
    has_word(text, CURRENCY_WORDS) || text.chars().chain(text.nfkd()).any(is_sign)
}

/// Where the parts of a payment are in a row.
struct Columns {
    address: usize,
    /// `None` if the amounts are in the links.
    amount: Option<usize>,
    label: Option<usize>,
    is_in_notches: bool,
    count: usize,
}

impl Columns {
    const USUAL: Columns = Columns { address: 0, amount: Some(1), label: Some(2), is_in_notches: false, count: 3 };

    /// Finds the columns by their headings. Others are ignored.
    fn named(heading: &TableRow, rows: &[TableRow], notices: &Notices) -> Result<Columns, String> {
        let filled = rows.iter().map(|row| row.cells.len()).fold(heading.cells.len(), usize::max);
        let all = 0..filled.min(heading.width);
        let called =
            |list: &str| all.clone().filter(|column| has_word(heading.cell(*column), list)).collect::<Vec<_>>();
        let holding = |is_such: fn(&str) -> bool| {
            all.clone().filter(|column| rows.iter().any(|row| is_such(row.cell(*column)))).collect::<Vec<_>>()
        };
        let only = |columns: &[usize], what: &str| match columns {
            [one, other, ..] => Err(format!(
                "both '{}' and '{}' may be the {what}: remove or rename one of these columns",
                heading.cell(*one),
                heading.cell(*other)
            )),
            _ => Ok(columns.first().copied()),
        };
        let mut addresses = holding(|cell| cell.parse::<PaymentRequest>().is_ok());
        let named = called(ADDRESS_WORDS);
        if addresses.iter().any(|column| named.contains(column)) {
            addresses.retain(|column| named.contains(column));
        }
        let address = only(&addresses, "address")?.or(named.first().copied()).unwrap_or(0);
        let mut amounts = called(AMOUNT_WORDS);
        amounts.retain(|column| *column != address);
        let mut numbers = holding(is_numeric);
        if !holding(|cell| cell.parse::<PaymentRequest>().is_ok_and(|link| link.amount.is_some())).is_empty() {
            // The links have amounts, so numbers that are something else do no harm.
            let others = [OTHER_WORDS, CURRENCY_WORDS, LABEL_WORDS].map(called).concat();
            numbers.retain(|column| !others.contains(column));
            if let Some(column) = numbers.first().filter(|_| amounts.is_empty()) {
                return Err(format!(
                    "both the links and '{}' may have the amount: rename that column",
                    heading.cell(*column)
                ));
            }
        }
        let amount = only(if amounts.is_empty() { &numbers } else { &amounts }, "amount")?;
        amount.map_or(Ok(()), |column| check_amount_heading(heading.cell(column), notices))?;
        let is_foreign = |cell: &str| !cell.is_empty() && !cell.eq_ignore_ascii_case("tally");
        let foreign = holding(is_foreign);
        if let Some(column) = called(UNIT_WORDS).into_iter().find(|column| foreign.contains(column)) {
            return Err(format!(
                "the column '{}' names another unit than TALLY: convert the amounts",
                heading.cell(column)
            ));
        }
        let is_free = |column: &usize| *column != address && Some(*column) != amount;
        let label = called(LABEL_WORDS).into_iter().find(is_free).or(Some(2).filter(|third| is_free(third)));
        let is_in_notches = amount.is_some_and(|column| has_word(heading.cell(column), NOTCH_WORDS));

        // A title may stand beside the headings, or may have been taken for them.
        let used = holding(|cell| !cell.is_empty());
        let may_be_title = |column: &usize| !used.contains(column) || (*column == address && !named.contains(column));
        for column in all.clone().filter(may_be_title) {
            titles::check_unit(heading.cell(column), is_in_notches)?;
        }
        Ok(Columns { address, amount, label, is_in_notches, count: heading.width })
    }

    fn amount_in<'a>(&self, row: &'a TableRow) -> &'a str {
        self.amount.map_or("", |column| row.cell(column))
    }
}

/// Refuses a heading that may mean another unit or another number. A heading in an unknown language counts if its column is the only one with numbers.
fn check_amount_heading(heading: &str, notices: &Notices) -> Result<(), String> {
    let has_sign = heading.contains(|sign: char| "%#".contains(sign) || sign.is_ascii_digit());
    let is_known = |word: &String| has_word(word, AMOUNT_WORDS) || has_word(word, HARMLESS_WORDS);
    let is_clear = match has_word(heading, AMOUNT_WORDS) {
        true => words(heading).iter().all(is_known) && !(has_word(heading, "tally") && has_word(heading, NOTCH_WORDS)),
        false => words(heading).len() == 1 && !has_word(heading, OTHER_WORDS) && !has_word(heading, LABEL_WORDS),
    };
    if has_sign || names_currency(heading) || !is_clear {
        return Err(format!("the column '{heading}' may not hold amounts of TALLY: if it does, call it amount"));
    }
    if !has_word(heading, AMOUNT_WORDS) {
        notices.note(format_args!("the column '{heading}' is read as amounts of TALLY"));
    }
    Ok(())
}

/// Without headings, a second number may be the real amount. Programs that write decimal commas but no quotation marks write `ADDRESS,12,5`.
fn two_meanings(amount: &str, rest: &str, separator: char) -> String {
    match separator == ',' && is_number(amount) && is_number(rest) {
        true => format!(
            "'{amount},{rest}' may be one amount, or {amount} with the label {rest}: write {amount}.{rest}, or name the columns \
             in a first line"
        ),
        false => format!("both '{amount}' and '{rest}' may be the amount: name the columns in a first line"),
    }
}

fn is_numeric(cell: &str) -> bool {
    parse_send_amount(&cell.replace(',', ".")).is_ok()
}

fn is_number(cell: &str) -> bool {
    !cell.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit())
}

fn payee(row: &TableRow, columns: &Columns, params: &Params, names: &Names) -> Result<Payee, String> {
    let typed = row.cell(columns.address);
    let recipient = match typed.parse().map(|name| names.addresses_of(&name)).as_deref() {
        // With an address beside it, a name may be only a label.
        _ if row.cells.iter().any(|cell| cell.parse::<PaymentRequest>().is_ok()) => typed.to_owned(),
        Ok([address]) => address.to_string(),
        Ok([one, other, ..]) => return Err(format!("{typed} is the name of both {one} and {other}")),
        _ => typed.to_owned(),
    };

    let request = match PaymentRequest::parse_for(&recipient, params) {
        Ok(request) => request,
        Err(_) if row.cells.iter().any(|cell| PaymentRequest::parse_for(cell, params).is_ok()) => {
            return Err(OTHER_COLUMNS.to_owned());
        }
        Err(error) => return Err(error.to_string()),
    };
    let amount = match (columns.amount_in(row), request.amount) {
        ("", Some(amount)) => SendAmount::Exactly(amount),
        ("", None) => return Err("there is no amount".to_owned()),
        (text, _) if columns.is_in_notches && text.ends_with(|digit: char| digit.is_ascii_digit()) => {
            match is_number(text) {
                true => parse_send_amount(&format!("{text}notch"))?,
                false => return Err(format!("'{text}' is not a whole number of notches")),
            }
        }
        (text, _) => parse_send_amount(&with_point(text)?)?,
    };
    if let SendAmount::Exactly(amount) = amount
        && amount < DUST
    {
        return Err(PaymentError::Dust { amount }.to_string());
    }
    let label = match columns.label.map_or("", |column| row.cell(column)) {
        "" => None,
        text => Some(text.parse().map_err(|error: LabelError| error.to_string())?),
    };
    Ok(Payee { address: request.address, amount, label, requested: request.amount })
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
        2..=MAX_NAMED => format!(" (lines {} are also wrong)", lines.join(", ")),
        _ => format!(" (lines {} and more are also wrong)", lines[..MAX_NAMED].join(", ")),
    }
}

#[cfg(test)]
mod tests;
