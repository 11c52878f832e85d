//! What the cells of a column look like, also if they are mistyped.

use tally_present::names::Names;
use tally_present::payment_request::PaymentRequest;

use super::table::TableRow;
use super::words::{CURRENCY, NOTCH, count_others, has_date, is_among, words};
use crate::options::parse_send_amount;

/// A shorter word is not an address, even a mistyped one.
const SHORTEST_ADDRESS: usize = 30;

pub struct Column<'a> {
    pub index: usize,
    pub heading: &'a str,
    /// One for each row, also if it is empty.
    pub cells: Vec<&'a str>,
    /// Whether any cell is an address or a link, even a mistyped one.
    pub has_addresses: bool,
    pub has_known_names: bool,
}

impl<'a> Column<'a> {
    pub fn new(index: usize, heading: &'a TableRow, rows: &'a [TableRow], names: &Names) -> Column<'a> {
        let cells = Vec::from_iter(rows.iter().map(|row| row.cell(index)));
        let has_addresses = cells.iter().any(|cell| looks_like_address(cell));
        let has_known_names = cells.iter().any(|cell| is_known_name(cell, names));
        Column { index, heading: heading.cell(index), cells, has_addresses, has_known_names }
    }

    pub fn filled_cells(&self) -> impl Iterator<Item = &'a str> {
        self.cells.iter().copied().filter(|cell| !cell.is_empty())
    }

    pub fn has(&self, is_such: impl Fn(&str) -> bool) -> bool {
        self.filled_cells().any(is_such)
    }

    /// What an error calls the column.
    pub fn name(&self) -> String {
        if self.heading.is_empty() { format!("column {}", self.index + 1) } else { format!("'{:.80}'", self.heading) }
    }
}

pub fn is_known_name(cell: &str, names: &Names) -> bool {
    cell.parse().is_ok_and(|name| !names.addresses_of(&name).is_empty())
}

pub fn looks_like_address(cell: &str) -> bool {
    let is_long = cell.len() >= SHORTEST_ADDRESS && cell.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let has_prefix = cell.to_ascii_lowercase().contains("tally1") && !cell.starts_with("http");
    has_prefix || (is_long && hex::decode(cell).is_err()) || cell.parse::<PaymentRequest>().is_ok()
}

/// Also with a sign, a unit or separators of thousands. A date such as 31.05.2026 is not a number.
pub fn looks_like_number(cell: &str) -> bool {
    let number = cell.trim_matches(|sign: char| !sign.is_numeric());
    let groups = Vec::from_iter(number.split('.').map(str::len));
    let is_date = number.contains(['-', '/', ':']) || matches!(groups[..], [_, 1 | 2, _]);
    let has_only_units = words(cell).iter().all(|word| is_among(word, &["tally", NOTCH, CURRENCY]));
    (!number.is_empty() && !is_date && has_only_units) || has_exponent(cell) || parse_send_amount(cell).is_ok()
}

/// Such as "5 coins".
pub fn has_any_unit(cell: &str) -> bool {
    cell.starts_with(char::is_numeric) && cell.split(' ').next().is_some_and(looks_like_number) && !has_date(cell)
}

pub fn looks_like_date(cell: &str) -> bool {
    cell.contains(char::is_alphanumeric) && count_others(cell, &["sat"]) == 0 && !looks_like_number(cell)
}

/// "Satoshi" is more likely a person.
pub fn is_other_unit(cell: &str, is_in_notches: bool) -> bool {
    let units: &[&str] = if is_in_notches { &[CURRENCY] } else { &[CURRENCY, NOTCH] };
    let word = words(cell).concat();
    cell.chars().all(char::is_alphabetic) && is_among(&word, units) && word != "satoshi"
}

pub fn is_whole_number(cell: &str) -> bool {
    !cell.is_empty() && cell.bytes().all(|byte| byte.is_ascii_digit())
}

/// Spreadsheets save very small and very large numbers like `1.23457E-05`.
fn has_exponent(text: &str) -> bool {
    let (digits, exponent) = text.split_once(['E', 'e']).unwrap_or_default();
    digits.replace(',', ".").parse::<f64>().is_ok() && exponent.parse::<i8>().is_ok()
}
