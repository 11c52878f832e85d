//! Finds the column of the amounts. An unknown word refuses the table, and never pays.
//!
//! A single column headed only by its unit is the amount. Otherwise exactly one column must have a heading for amounts,
//! and no other column of numbers may be money.

use super::cells::{Column, has_any_unit, looks_like_number};
use super::words::{AMOUNT, CURRENCY, DUE, HARMLESS, IDENTIFIER, NAME, NOT_MONEY, NOTCH, NOTE, PEOPLE, PERSON};
use super::words::{QUANTITY, TOTAL, WAGE, WEEKDAY, has_date, has_only, has_word, is_among, names_currency, words};

/// `None` if the amounts can only be in the links.
pub fn find_amounts(columns: &[Column], has_links: bool) -> Result<Option<usize>, String> {
    let is_unit = |column: &&Column| column.heading == "TALLY" || column.heading.eq_ignore_ascii_case("notches");
    match Vec::from_iter(columns.iter().filter(is_unit))[..] {
        [] => {}
        [only] => return Ok(Some(only.index)),
        _ => return Err("several columns are called 'TALLY' or 'notches': call the wrong ones 'note'".to_owned()),
    }

    let numbers = Vec::from_iter(columns.iter().filter(|column| is_for_numbers(column)));
    let figures = Vec::from_iter(numbers.iter().copied().filter(|column| !is_reference(column.heading)));
    let money = Vec::from_iter(figures.iter().copied().filter(|column| may_be_money(column)));
    if let [only] = money[..]
        && names_amounts(only.heading, columns)
    {
        // Beside a quantity or another currency, a wage may be that for one hour, or in euros.
        let is_plain = has_word(only.heading, &[AMOUNT]) && !has_date(only.heading);
        if is_plain || (figures.len() == 1 && !has_links) {
            return Ok(Some(only.index));
        }
    }

    if numbers.is_empty() || (has_links && figures.iter().all(|column| names_other_unit(column.heading))) {
        return Ok(None);
    }

    let named = Vec::from_iter(numbers.iter().map(|column| column.name())).join(" or ");
    let has_notches = numbers.iter().any(|column| has_word(column.heading, &[NOTCH]));
    let or_notches = if has_notches { ", or 'notches' if they are in notches" } else { "" };
    let or_links = if has_links { ". If the links have them, call it 'note'" } else { "" };
    Err(format!("the amounts are unclear: if {named} has them in TALLY, call it 'TALLY'{or_notches}{or_links}"))
}

/// By its cells, or by its heading if they are all mistyped. A postal address may begin with a number too.
fn is_for_numbers(column @ Column { heading, .. }: &Column) -> bool {
    let has_units = column.has(has_any_unit) && !has_word(heading, &["address adresse"]);
    column.has(looks_like_number) || has_units || has_word(heading, &[AMOUNT]) || is_wage(heading)
}

/// Whether a heading is for ids, dates or notes, such as "student ID". "Paid to date" is not.
fn is_reference(heading: &str) -> bool {
    match words(heading).last().map(String::as_str) {
        Some("date") => !has_word(heading, &["to"]),
        Some("id" | "no" | "nr") => !has_word(heading, &[AMOUNT]),
        _ => has_only(heading, &[IDENTIFIER, NOTE, NAME]),
    }
}

/// Numbers may be TALLY, unless their heading says that they are something else. A first column may count the rows.
fn may_be_money(&Column { index, heading, .. }: &Column) -> bool {
    if has_word(heading, &[AMOUNT, DUE]) || has_only(heading, &[HARMLESS]) {
        return !(names_other_unit(heading) && has_only(heading, &[AMOUNT, "all in en", QUANTITY, CURRENCY]));
    }

    let last_word = words(heading).pop().unwrap_or_default();
    let is_something_else = has_only(heading, &[QUANTITY, IDENTIFIER, NOTE, PERSON, PEOPLE, WEEKDAY, NOT_MONEY])
        || ["number", "nummer", "name"].iter().any(|ending| last_word.ends_with(ending))
        || (heading.contains(['%', '#']) && !heading.contains(char::is_numeric));
    !(is_something_else || names_currency(heading) || (index == 0 && heading.is_empty()))
}

/// Any further word or number may be a unit that the wallet does not know. A total has the unit of its parts.
fn names_amounts(heading: &str, columns: &[Column]) -> bool {
    let is_known = is_wage(heading) || (has_word(heading, &[AMOUNT]) && has_only(heading, &[AMOUNT, HARMLESS]));
    let has_factor = heading.contains("000") || (heading.contains(char::is_numeric) && !has_date(heading));
    let has_two_units = has_word(heading, &["tally"]) && has_word(heading, &[NOTCH]);

    let is_foreign = |cell: &str| looks_like_number(cell) && names_currency(cell);
    let has_foreign_part = columns.iter().any(|part| names_currency(part.heading) || part.has(is_foreign));
    let is_foreign_total = has_word(heading, &[TOTAL]) && has_only(heading, &[TOTAL, HARMLESS]) && has_foreign_part;
    is_known && !(names_other_unit(heading) || has_factor || has_two_units || is_foreign_total)
}

fn is_wage(heading: &str) -> bool {
    let words = words(heading);
    words == ["to", "pay"] || is_among(&words.join(" "), &[WAGE])
}

fn names_other_unit(heading: &str) -> bool {
    heading.contains(['%', '#']) || has_word(heading, &[QUANTITY]) || names_currency(heading)
}
