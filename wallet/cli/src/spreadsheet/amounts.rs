//! The amount in a cell. Languages differ in their separators: `1,200.50`, `1.200,50` and `1 200,50` are the same
//! number. But `1,200` has two readings, and is refused.

use tally_primitives::units::Amount;
use tally_wallet_core::plan::SendAmount;

use super::cells::is_whole_number;
use super::words::{NOTCH, has_word};
use crate::options::parse_send_amount;

/// These separate the decimals, or the thousands.
const POINTS: [char; 2] = ['.', ','];
/// These separate only thousands.
const GAPS: [char; 6] = [' ', '\u{a0}', '\u{2009}', '\u{202f}', '\'', '’'];

/// The notation of a table's amounts.
#[derive(Clone, Copy)]
pub struct Notation {
    pub is_in_notches: bool,
    /// Whether the table may have decimal commas. Then a point may separate thousands.
    pub has_commas: bool,
}

pub fn read_amount(text: &str, notation: Notation) -> Result<SendAmount, String> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let number = number.trim_end();
    let is_number = is_whole_number(&number.replace(POINTS, "").replace(GAPS, ""));
    if !is_number || format!("1{unit}").parse::<Amount>().is_err() {
        // This is `max`, or it has another fault than its separators.
        return parse_send_amount(text);
    }

    let Some(digits) = split(number) else {
        return Err(format!("'{text}' has separators that do not divide it into thousands: write it like 1234.5"));
    };
    let is_in_notches = if unit.is_empty() { notation.is_in_notches } else { has_word(unit, &[NOTCH]) };

    // Nobody writes notches with three decimals.
    if (notation.has_commas || is_in_notches) && digits.may_be_thousands() {
        return Err(explain_readings(text, number, &digits, is_in_notches));
    }

    if !is_in_notches {
        parse_send_amount(&format!("{}.{}", digits.whole, digits.decimals))
    } else if digits.is_whole() {
        parse_send_amount(&format!("0{}notch", digits.whole))
    } else {
        Err(format!("'{text}' is not a whole number of notches"))
    }
}

/// The advice keeps the cell's unit, because the column may have another one.
fn explain_readings(text: &str, number: &str, digits: &Digits<'_>, is_in_notches: bool) -> String {
    let Digits { whole, decimals } = digits;
    let unit = &text[number.len()..];
    let as_thousands = format!("{whole}{decimals}{unit}");

    if !is_in_notches {
        format!("'{text}' can be read in two ways: write {as_thousands}, or {number}0{unit}")
    } else if digits.is_whole() {
        format!("'{text}' can be read in two ways: write {as_thousands}, or {whole}{unit}")
    } else {
        format!("'{text}' is not a whole number of notches, unless it means {as_thousands}: then write that")
    }
}

/// A number without its separators.
struct Digits<'a> {
    whole: String,
    decimals: &'a str,
}

impl Digits<'_> {
    /// Whether its point or comma could also separate thousands.
    fn may_be_thousands(&self) -> bool {
        self.decimals.len() == 3 && (1..=3).contains(&self.whole.len()) && self.whole != "0"
    }

    fn is_whole(&self) -> bool {
        self.decimals.bytes().all(|digit| digit == b'0')
    }
}

/// `None` if a separator divides neither thousands nor the decimals.
fn split(number: &str) -> Option<Digits<'_>> {
    // The last point or comma separates the decimals, unless the same sign comes twice.
    let point = number.chars().rfind(|sign| POINTS.contains(sign));
    let point = point.filter(|point| number.matches(*point).count() == 1);
    let (whole, decimals) = point.and_then(|point| number.split_once(point)).unwrap_or((number, ""));

    let whole = without_thousands_separators(whole)?;
    (!decimals.contains(GAPS)).then_some(Digits { whole, decimals })
}

/// `None` unless one sign divides the digits into groups of three.
fn without_thousands_separators(whole: &str) -> Option<String> {
    let Some(separator) = whole.chars().find(|sign| !sign.is_ascii_digit()) else { return Some(whole.to_owned()) };
    let (first, rest) = whole.split_once(separator)?;

    let is_group = |group: &str| group.len() == 3 && is_whole_number(group);
    let is_grouped = (1..=3).contains(&first.len()) && !first.starts_with('0') && rest.split(separator).all(is_group);
    is_grouped.then(|| whole.replace(separator, ""))
}
