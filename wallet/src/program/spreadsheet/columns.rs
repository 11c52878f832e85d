//! Finds the columns of recipients and amounts. Cells and headings give the candidates, and [`decide`] chooses.
//!
//! Addresses, links and known names may be the recipients, and anything that reads as a number may be the amounts. A
//! plain heading, such as `address`, `to`, `amount` or `total`, always makes a candidate, whose bad cells are errors. A
//! heading for the payer, a note, another unit or another number rules a column out. A name beside an address is its
//! label, unless its heading is plain too.
//!
//! | headings | result |
//! |---|---|
//! | `sender,receiver,amount`, `Name,Wallet,amount`, `address,price,total` | paid |
//! | `recipient,address,amount`, `address,total,net` | refused: two headings could mean the same |
//! | `address,hours,wage`, `address,price (EUR),total` | refused: the amount may be for one hour, or in euros |
//! | `student,tutor,amount`, with a known name as the tutor | refused: the students may be misspelt recipients |
//! | `from,amount`, `address,amount (EUR)` | refused: the only candidate is ruled out |

use tally_primitives::names::Names;
use tally_primitives::payment_request::PaymentRequest;

use super::cells::{
    has_any_unit, is_known_name, is_other_unit, looks_like_address, looks_like_date, looks_like_number,
};
use super::table::TableRow;
use super::titles::check_unit;
use super::words::{ACCOUNT, AMOUNT, CURRENCY, HARMLESS, IDENTIFIER, NAME, NOTCH, NOTE, PAYER, PERSON, QUANTITY};
use super::words::{RECIPIENT, TOTAL, UNIT, count_others, has_date, has_word, names_currency, words};
use crate::program::Notices;

/// Where the parts of a payment are in a row.
pub struct Columns {
    pub address: usize,
    /// `None` if the amounts are in the links.
    pub amount: Option<usize>,
    pub label: Option<usize>,
    pub is_in_notches: bool,
}

struct Column<'a> {
    index: usize,
    heading: &'a str,
    /// Without the empty ones.
    cells: Vec<&'a str>,
}

impl Column<'_> {
    fn has(&self, is_such: impl Fn(&str) -> bool) -> bool {
        self.cells.iter().any(|cell| is_such(cell))
    }
}

/// Whether a heading names a role.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Fit {
    RuledOut,
    Unknown,
    Possible,
    Plain,
}

impl Columns {
    pub const USUAL: Columns = Columns { address: 0, amount: Some(1), label: Some(2), is_in_notches: false };

    pub fn named(heading: &TableRow, rows: &[TableRow], names: &Names, notices: &Notices) -> Result<Columns, String> {
        let count = rows.iter().map(|row| row.cells.len()).fold(heading.cells.len(), usize::max).min(heading.width);
        let cells = |index| rows.iter().map(|row| row.cell(index)).filter(|cell| !cell.is_empty()).collect();
        let column = |index| Column { index, heading: heading.cell(index), cells: cells(index) };
        let mut others = Vec::from_iter((0..count).map(column));

        let recipients = others.remove(find_recipients(&others, names)?);
        let amount = find_amounts(&others, &recipients, notices)?;
        let is_in_notches = amount.is_some_and(|index| has_word(heading.cell(index), &[NOTCH]));
        others.retain(|column| Some(column.index) != amount);

        for column in &others {
            let is_unit = has_word(column.heading, &[UNIT]) && column.has(|cell| !cell.eq_ignore_ascii_case("tally"));
            let is_label = has_word(column.heading, &[NOTE, NAME]);
            let cell = column.cells.iter().find(|cell| !is_label && is_other_unit(cell, is_in_notches));
            if let Some(text) = is_unit.then_some(&column.heading).or(cell) {
                return Err(format!("'{text}' names another unit than TALLY: convert the amounts"));
            }
        }

        // A title may stand beside the headings, or may have been taken for them.
        let unclear = Some(&recipients).filter(|column| !has_word(column.heading, &[RECIPIENT]));
        for column in others.iter().filter(|column| column.cells.is_empty()).chain(unclear) {
            check_unit(column.heading, is_in_notches)?;
        }

        others.retain(|column| !has_word(column.heading, &[PAYER]));
        let label = others.iter().find(|column| has_word(column.heading, &[NOTE, NAME]));
        let label = label.or(others.iter().find(|column| column.has(|cell| is_known_name(cell, names))));
        let label = label.or(others.iter().find(|column| Some(column.index) == Columns::USUAL.label));
        Ok(Columns { address: recipients.index, amount, label: label.map(|column| column.index), is_in_notches })
    }
}

/// A plain heading decides, unless that of another candidate could mean the same.
fn decide<'a>(mut all: Vec<&'a Column>, fit: fn(&Column) -> Fit, role: &str) -> Result<Option<&'a Column<'a>>, String> {
    if all.iter().any(|column| fit(column) == Fit::Plain) {
        all.retain(|column| fit(column) >= Fit::Possible);
    }
    let [Column { heading: one, .. }, Column { heading: other, .. }, ..] = all[..] else { return Ok(all.pop()) };
    Err(format!("both '{one}' and '{other}' may be the {role}: call the right one '{role}', and the other 'note'"))
}

fn find_recipients(columns: &[Column], names: &Names) -> Result<usize, String> {
    let mut candidates = Vec::from_iter(columns.iter().filter(|column| fit_as_recipient(column) > Fit::RuledOut));
    let has_addresses = candidates.iter().any(|column| column.has(looks_like_address));

    // The recipients' names may all be misspelt. Those of other people must not take their place.
    let others = || candidates.iter().filter(|column| !has_word(column.heading, &[AMOUNT, IDENTIFIER, "pay"]));
    let people = others().find(|column| has_word(column.heading, &[RECIPIENT, ACCOUNT, NAME, PERSON]));
    let first_text = others().find(|column| column.has(|cell| !looks_like_date(cell) && !looks_like_number(cell)));
    let people = people.or(first_text).map(|column| column.index);

    candidates.retain(|column| match column.has(|cell| is_known_name(cell, names)) {
        _ if fit_as_recipient(column) == Fit::Plain || column.has(looks_like_address) => true,
        true => !has_addresses || has_word(column.heading, &[RECIPIENT]),
        false => !has_addresses && Some(column.index) == people,
    });
    let chosen =
        decide(candidates, fit_as_recipient, "address")?.ok_or("no column has recipients: call one 'address'")?;

    // A long heading may mean either side: "paid from wallet address", "address from the application form".
    if has_word(chosen.heading, &[PAYER]) && words(chosen.heading).len() > 2 {
        return Err(format!("'{}' may be the payer: call it 'sender' or 'address'", chosen.heading));
    }
    Ok(chosen.index)
}

fn fit_as_recipient(column @ Column { heading, .. }: &Column) -> Fit {
    let names_payer = has_word(heading, &[PAYER]) && count_others(heading, &[PAYER, "s of"]) < 3;
    let names_payer = (names_payer && !heading.eq_ignore_ascii_case("received by")) || words(heading) == ["de"];
    let is_bare = count_others(heading, &[RECIPIENT, ACCOUNT, "pay paid payment payout send tally"]) == 0;
    // A period has a column `to` too, and an amount may be `to pay`.
    let has_other_sense = heading.eq_ignore_ascii_case(if column.has(looks_like_date) { "to" } else { "to pay" });

    if has_word(heading, &[NOTE]) || names_payer {
        Fit::RuledOut
    } else if has_word(heading, &[RECIPIENT]) && is_bare && !has_other_sense {
        Fit::Plain
    } else if has_word(heading, &[RECIPIENT, ACCOUNT]) || column.has(looks_like_address) {
        Fit::Possible
    } else {
        Fit::Unknown
    }
}

fn find_amounts(columns: &[Column], recipients: &Column, notices: &Notices) -> Result<Option<usize>, String> {
    let has_links = recipients.has(|cell| cell.parse::<PaymentRequest>().is_ok_and(|link| link.amount.is_some()));
    let is_payable = |heading: &str| ["to pay", "payout", "net", "wage", "salary"].contains(&&*heading.to_lowercase());
    let is_candidate = |column: &&Column| match fit_as_amount(column) {
        Fit::RuledOut => false,
        _ if has_links && names_other_quantity(column.heading) => false,
        Fit::Unknown if !has_links && column.has(has_any_unit) => true,
        _ => column.has(looks_like_number) || has_word(column.heading, &[AMOUNT]) || is_payable(column.heading),
    };
    let chosen = decide(columns.iter().filter(is_candidate).collect(), fit_as_amount, "amount")?;
    let ruled_out = || columns.iter().find(|column| !has_links && column.has(looks_like_number));
    let Some(column @ Column { heading, .. }) = chosen.or_else(ruled_out) else { return Ok(None) };

    // A total has the unit of its parts. Any further word or number may be a unit that the wallet does not know.
    let is_bare = words(heading).len() == 1 || count_others(heading, &[AMOUNT, HARMLESS]) == 0;
    let is_foreign = |cell: &str| looks_like_number(cell) && names_currency(cell);
    let has_foreign_part = columns.iter().any(|part| names_currency(part.heading) || part.has(is_foreign));
    let is_in_tally = match fit_as_amount(column) {
        Fit::Plain => count_others(heading, &[TOTAL]) > 0 || !has_foreign_part,
        _ if has_links => {
            return Err(format!("both the links and '{heading}' may be the amount: call it 'amount' or 'note'"));
        }
        _ if heading.is_empty() || names_other_quantity(heading) => false,
        fit => fit > Fit::RuledOut && is_bare && !has_unclear_unit(heading),
    };
    if !is_in_tally {
        return Err(format!("the column '{heading}' may not hold amounts of TALLY: if it does, call it 'amount'"));
    }
    if !has_word(heading, &[AMOUNT]) {
        notices.note(format_args!("the column '{heading}' is read as amounts of TALLY"));
    }
    Ok(Some(column.index))
}

fn fit_as_amount(&Column { heading, .. }: &Column) -> Fit {
    let has_only = |lists: &[&str]| has_word(heading, lists) && count_others(heading, lists) == 0;
    let names_amount = has_word(heading, &[AMOUNT]) && !has_word(heading, &["date"]);

    if !names_amount && (has_word(heading, &["id no nr date"]) || has_only(&[IDENTIFIER, NOTE, NAME, PAYER])) {
        Fit::RuledOut
    } else if names_other_quantity(heading) && has_only(&[AMOUNT, "all in en", QUANTITY, CURRENCY]) {
        // It is never paid, but stays a candidate: beside `hours`, a `wage` may be that for one hour.
        Fit::Unknown
    } else if names_amount && has_only(&[AMOUNT, HARMLESS]) && !has_date(heading) && !has_unclear_unit(heading) {
        Fit::Plain
    } else if names_amount || has_only(&[HARMLESS]) || has_word(heading, &["net netto payable payout owed due"]) {
        Fit::Possible
    } else {
        Fit::Unknown
    }
}

fn names_other_quantity(heading: &str) -> bool {
    heading.contains(['%', '#']) || has_word(heading, &[QUANTITY]) || names_currency(heading) || heading == "Sat"
}

fn has_unclear_unit(heading: &str) -> bool {
    let has_factor = heading.contains("000") || (heading.contains(char::is_numeric) && !has_date(heading));
    has_factor || (has_word(heading, &["tally"]) && has_word(heading, &[NOTCH]))
}
