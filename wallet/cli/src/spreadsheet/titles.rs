//! The rows of a table that are not payments: titles, the headings, and totals.
//!
//! A title is refused if it may be a payment: it has an address, a known name, or an amount below a cell such as
//! `amount`. So is one with a currency sign, a common currency such as EUR, or `notches` above amounts in TALLY. "Sat 2
//! Jan" and "Bitcoin course" name no currency.

use std::collections::BTreeSet;

use tally_present::names::Names;
use tally_primitives::parsing::printable::one_line;

use super::cells::{is_known_name, looks_like_address, looks_like_number};
use super::table::{SEPARATORS, Table, TableRow, read_rows};
use super::words::{AMOUNT, NOTCH, RECIPIENT, has_word, names_currency, words};
use crate::Notices;

/// The headings are among this many rows at the top.
const MAX_TOP_ROWS: usize = 20;

/// A table, divided at its headings.
pub struct Sheet {
    pub separator: char,
    titles: Vec<TableRow>,
    pub heading: Option<TableRow>,
    pub rows: Vec<TableRow>,
}

impl Sheet {
    /// Stops when it has more than `max_payments` rows below the headings. Fails if a title may be a payment.
    pub fn read(text: &str, names: &Names, max_payments: usize) -> Result<Sheet, String> {
        // A title may contain another separator than the table's.
        let mut tops = vec![read_rows(text, None, MAX_TOP_ROWS)?];
        tops.extend(SEPARATORS.into_iter().flat_map(|other| read_rows(text, Some(other), MAX_TOP_ROWS)));
        let Some((separator, index)) = find_heading(&tops, names) else {
            let Table { separator, rows } = read_rows(text, None, max_payments + 1)?;
            let is_list = rows.iter().all(|row| row.cells.len() == 1);
            if is_list && rows.iter().position(|row| has_recipient(row, names)) > Some(0) {
                return Err("it has only one column: add one for the amounts, and call it 'TALLY'".to_owned());
            }
            return Ok(Sheet { separator, titles: Vec::new(), heading: None, rows });
        };

        let mut titles = read_rows(text, Some(separator), index + max_payments + 2)?.rows;
        let rows = titles.split_off(index + 1);
        let heading = titles.remove(index);

        let misplaced = format!("but is above the headings of line {}: move it, or remove it", heading.line);
        if let Some(row) = titles.iter().find(|row| has_recipient(row, names)) {
            return Err(row.error(format!("this row names a recipient, {misplaced}")));
        }
        // An earlier table has headings of its own, and perhaps another separator.
        for table in &tops {
            let mut above = table.rows.iter().take_while(|row| row.line < heading.line).enumerate();
            let is_guess = table.separator != separator;
            if let Some((_, row)) = above.find(|(index, row)| has_amount(row, &table.rows[..*index], is_guess)) {
                return Err(row.error(format!("this row has an amount, {misplaced}")));
            }
        }
        Ok(Sheet { separator, titles, heading: Some(heading), rows })
    }

    /// Quotes each title in a note. Fails if one [names another unit](check_unit).
    pub fn skip_titles(&self, is_in_notches: bool, notices: &Notices) -> Result<(), String> {
        for row @ TableRow { line, cells, .. } in &self.titles {
            let title = &cells.join(&self.separator.to_string());
            check_unit(title, is_in_notches).map_err(|problem| row.error(problem))?;
            notices.note(format!("line {line} is skipped, because it is above the headings: '{title:.80}'"));
        }
        Ok(())
    }
}

/// Fails if a title names another unit than that of the amounts.
pub fn check_unit(title: &str, is_in_notches: bool) -> Result<(), String> {
    let problem = match has_word(title, &[NOTCH]) && !is_in_notches {
        _ if names_currency(title) => "names another currency: convert the amounts to TALLY, and remove it",
        true => "names notches, but the amounts would be read as TALLY: call their column notches, or remove the title",
        false => return Ok(()),
    };
    Err(format!("the title '{:.80}' {problem}", one_line(title)))
}

/// Whether the row has a number below a cell such as `amount`.
fn has_amount(row: &TableRow, above: &[TableRow], is_separator_guessed: bool) -> bool {
    // A number alone, such as a year, belongs to the title above it. A guessed separator may be a comma in that title.
    let has_columns = row.cells.len() > 1 && !is_separator_guessed;
    let names_amounts = |cell: &str| has_word(cell, &[AMOUNT]) && (has_columns || words(cell).len() == 1);
    let is_below_heading = |column| above.iter().any(|heading| names_amounts(heading.cell(column)));
    (0..row.cells.len()).any(|column| looks_like_number(row.cell(column)) && is_below_heading(column))
}

/// The separator and the index of the row with the most known headings. Of equal ones the first is safe: a title in
/// their place makes the real ones an error, but a payment in their place would be left unpaid.
fn find_heading(tops: &[Table], names: &Names) -> Option<(char, usize)> {
    let rank = |table: &Table, index: usize| {
        let row = &table.rows[index];
        let find = |list| row.cells.iter().position(|cell| has_word(cell, &[list]));
        let known = BTreeSet::from_iter([RECIPIENT, AMOUNT].into_iter().filter_map(find)).len();

        // Somebody may be called like a heading, such as `Name`. Below a payment, only known words are headings.
        let is_first = index == 0 && table.separator == tops[0].separator;
        let may_be_payment = if is_first { is_known_name(row.cell(0), names) } else { has_recipient(row, names) };
        let is_below_payment = known < 2 && table.rows[..index].iter().any(|above| has_recipient(above, names));

        // Beside known headings, others may be dates.
        let filled = Vec::from_iter(row.cells.iter().filter(|cell| !cell.is_empty()));
        let has_only_words = filled.iter().all(|cell| is_words(cell));
        let is_date = |cell| known > 0 && !looks_like_address(cell) && (known == 2 || !looks_like_number(cell));
        let is_heading = filled.len() > 1 && filled.iter().all(|cell| is_words(cell) || is_date(cell));
        (is_heading && !may_be_payment && !is_below_payment).then_some(2 * known + usize::from(has_only_words))
    };

    let rows = tops.iter().flat_map(|table| (0..table.rows.len()).map(move |index| (table, index)));
    let (table, index) = rows.rev().max_by_key(|(table, index)| rank(table, *index))?;
    rank(table, index).map(|_| (table.separator, index))
}

fn is_words(cell: &str) -> bool {
    let is_short_text = cell.len() < 30 && words(cell).iter().any(|word| word.chars().count() > 2);
    (is_short_text || !cell.contains(char::is_numeric)) && !looks_like_address(cell) && !looks_like_number(cell)
}

/// Whether any word of a row is a known name, or looks like an address or a link.
pub fn has_recipient(row: &TableRow, names: &Names) -> bool {
    let is_border = |letter: char| !letter.is_alphanumeric() && !"-_".contains(letter);
    let mut words = row.cells.iter().flat_map(|cell| cell.split(is_border));
    words.any(|word| is_known_name(word, names) || looks_like_address(word))
}
