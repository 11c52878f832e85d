//! Finds the column of the amounts.

use tally_primitives::payment_request::PaymentRequest;

use super::candidates::{Column, Fit, decide};
use super::cells::{has_any_unit, looks_like_number};
use super::words::{AMOUNT, CURRENCY, HARMLESS, IDENTIFIER, NAME, NOTCH, NOTE, ORIGIN, PAYER, QUANTITY};
use super::words::{RECIPIENT, TOTAL, count_others, has_date, has_word, names_currency, words};
use crate::program::Notices;

pub fn find_amounts(columns: &[Column], recipients: &Column, notices: &Notices) -> Result<Option<usize>, String> {
    let has_links = recipients.has(|cell| cell.parse::<PaymentRequest>().is_ok_and(|link| link.amount.is_some()));
    let is_payable = |heading: &str| ["to pay", "payout", "net", "wage", "salary"].contains(&&*heading.to_lowercase());
    let is_candidate = |column: &&Column| match fit_as_amount(column) {
        Fit::RuledOut => false,
        _ if has_links && names_other_quantity(column.heading) => false,
        Fit::Unknown if !has_links && has_numbers(column) => true,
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

/// The wallet cannot know what the other numbers mean: in `total,paid,outstanding`, the owner may want the last.
pub fn note_unpaid_numbers(paid: Option<&Column>, others: &[Column], notices: &Notices) {
    let unpaid = Vec::from_iter(others.iter().filter(|column| has_numbers(column)).map(describe));
    if unpaid.is_empty() {
        return;
    }

    let paid = paid.map_or_else(|| "the links".to_owned(), describe);
    notices.note(format_args!("the wallet pays the amounts in {paid}, not the numbers in {}", unpaid.join(" or ")));
}

fn describe(column: &Column) -> String {
    match column.heading {
        "" => format!("column {}", column.index + 1),
        heading => format!("'{heading:.80}'"),
    }
}

/// A postal address may begin with a number too.
fn has_numbers(column: &Column) -> bool {
    column.has(looks_like_number) || (column.has(has_any_unit) && !has_word(column.heading, &[RECIPIENT]))
}

fn fit_as_amount(&Column { heading, .. }: &Column) -> Fit {
    let has_only = |lists: &[&str]| has_word(heading, lists) && count_others(heading, lists) == 0;
    let names_amount = has_word(heading, &[AMOUNT]) && !has_word(heading, &["date"]);

    if !names_amount && (has_word(heading, &["id no nr date"]) || has_only(&[IDENTIFIER, NOTE, NAME, PAYER, ORIGIN])) {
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
