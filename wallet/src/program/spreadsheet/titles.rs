//! The rows of a table that are not payments: titles, the headings, and totals.

use std::cmp::Reverse;

use tally_primitives::names::Names;

use super::table::{SEPARATORS, Table, TableRow, read_rows, read_table};
use super::{ADDRESS_WORDS, AMOUNT_WORDS, has_word, is_heading};
use crate::program::Notices;

/// The headings are among this many rows at the top.
const MAX_TOP_ROWS: usize = 20;

/// A shorter word is not an address, even a mistyped one.
const SHORTEST_ADDRESS: usize = 30;

const TOTAL_WORDS: &str = "total totals subtotal sum summe gesamt gesamtsumme zwischensumme insgesamt totale totaal \
                           somme suma razem итого всего 合计 总计";

/// A table without its titles.
pub struct Sheet {
    pub separator: char,
    pub heading: Option<TableRow>,
    pub rows: Vec<TableRow>,
}

/// A row that may be the headings of a table.
struct Candidate {
    separator: char,
    index: usize,
    known_headings: usize,
}

impl Sheet {
    /// Skips the rows above the headings, with a note for each. Fails if one of them may be a payment.
    pub fn read(text: &str, names: &Names, notices: &Notices) -> Result<Sheet, String> {
        let usual = read_table(text).map_err(|error| error.to_string())?;

        // A title may contain another separator than the table's.
        let others = SEPARATORS.into_iter().filter(|separator| *separator != usual.separator);
        let tops: Vec<Table> = others.filter_map(|other| read_rows(text, Some(other), MAX_TOP_ROWS).ok()).collect();
        let Some(Candidate { separator, index, .. }) = find_heading(&usual, &tops, names) else {
            return Ok(Sheet { separator: usual.separator, heading: None, rows: usual.rows });
        };

        let mut titles = match separator == usual.separator {
            true => usual.rows,
            false => read_rows(text, Some(separator), usize::MAX).map_err(|error| error.to_string())?.rows,
        };
        let rows = titles.split_off(index + 1);
        let heading = titles.remove(index);

        if let Some(row) = titles.iter().find(|row| has_recipient(row, names)) {
            return Err(format!(
                "line {}: this row names a recipient, but is above the headings of line {}: move it, or remove it",
                row.line, heading.line
            ));
        }
        for row in titles {
            notices.note(format_args!("line {} is skipped, because it is above the headings", row.line));
        }
        Ok(Sheet { separator, heading: Some(heading), rows })
    }
}

/// The row with the most known headings. Of equal ones the first is safe: a title that is taken for the headings makes
/// the real ones an error, but a wrong row that is taken for them would be left unpaid.
fn find_heading(usual: &Table, others: &[Table], names: &Names) -> Option<Candidate> {
    let mut candidates = Vec::new();
    for table in [usual].into_iter().chain(others) {
        for (index, row) in table.rows.iter().enumerate().take(MAX_TOP_ROWS) {
            let is_first = index == 0 && table.separator == usual.separator;
            // Somebody may be called like a heading, such as `Name`.
            let may_be_payment = if is_first { is_name(row.cell(0), names) } else { has_recipient(row, names) };
            // Below a payment, only known words are headings.
            let is_below_payment = table.rows[..index].iter().any(|above| has_recipient(above, names));

            let known_headings = count_known(row);
            if is_heading(row) && !may_be_payment && (!is_below_payment || known_headings > 1) {
                candidates.push(Candidate { separator: table.separator, index, known_headings });
            }
        }
    }
    candidates.into_iter().min_by_key(|candidate| Reverse(candidate.known_headings))
}

/// How many cells are known headings of the address or of the amount, counting one of each.
fn count_known(row: &TableRow) -> usize {
    let find = |list| row.cells.iter().position(|cell| has_word(cell, list));
    let mut columns: Vec<usize> = [ADDRESS_WORDS, AMOUNT_WORDS].into_iter().filter_map(find).collect();
    columns.dedup();
    columns.len()
}

pub fn is_total(row: &TableRow, names: &Names) -> bool {
    let label = row.cells.iter().find(|cell| !cell.is_empty());
    label.is_some_and(|label| has_word(label, TOTAL_WORDS)) && !has_recipient(row, names)
}

/// Whether any word of a row is a known name, or looks like an address or a link.
fn has_recipient(row: &TableRow, names: &Names) -> bool {
    let is_address = |word: &str| {
        let is_long = word.len() >= SHORTEST_ADDRESS && word.contains(|letter: char| letter.is_ascii_digit());
        is_long || word.to_ascii_lowercase().contains("tally1")
    };
    let is_border = |letter: char| !letter.is_alphanumeric() && !"-_".contains(letter);

    let mut words = row.cells.iter().flat_map(|cell| cell.split(is_border).chain([cell.as_str()]));
    words.any(|word| is_name(word, names) || (!word.contains(is_border) && is_address(word)))
}

fn is_name(word: &str, names: &Names) -> bool {
    word.parse().is_ok_and(|name| !names.addresses_of(&name).is_empty())
}
