//! The rows of a table that are not payments: titles, the headings, and totals.

use std::cmp::Reverse;

use tally_primitives::names::Names;
use tally_primitives::printable::one_line;

use super::table::{SEPARATORS, Table, TableRow, read_rows};
use super::{ADDRESS_WORDS, AMOUNT_WORDS, NOTCH_WORDS, has_word, is_heading, is_numeric, names_currency, words};
use crate::program::Notices;

/// The headings are among this many rows at the top.
const MAX_TOP_ROWS: usize = 20;

/// A message quotes this many characters of a title.
const MAX_QUOTED: usize = 80;

/// A shorter word is not an address, even a mistyped one.
const SHORTEST_ADDRESS: usize = 30;

const TOTAL_WORDS: &str = "total totals subtotal sum summe gesamt gesamtsumme zwischensumme insgesamt totale totaal \
                           somme suma razem итого всего 合计 总计";

/// A table, divided at its headings.
pub struct Sheet {
    pub separator: char,
    titles: Vec<TableRow>,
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
    /// Stops when it has more than `max_payments` rows below the headings. Fails if a title may be a payment.
    pub fn read(text: &str, names: &Names, max_payments: usize) -> Result<Sheet, String> {
        let read = |separator, max_rows| read_rows(text, separator, max_rows).map_err(|error| error.to_string());
        let usual = read(None, MAX_TOP_ROWS)?;

        // A title may contain another separator than the table's.
        let others = SEPARATORS.into_iter().filter(|separator| *separator != usual.separator);
        let others: Vec<Table> = others.filter_map(|other| read(Some(other), MAX_TOP_ROWS).ok()).collect();
        let Some(Candidate { separator, index, .. }) = find_heading(&usual, &others, names) else {
            let Table { separator, rows } = read(None, max_payments + 1)?;
            return Ok(Sheet { separator, titles: Vec::new(), heading: None, rows });
        };

        let first_payment = index + 1;
        let mut titles = read(Some(separator), first_payment + max_payments + 1)?.rows;
        let rows = titles.split_off(first_payment);
        let heading = titles.remove(index);

        let misplaced = |row: &TableRow, sign: &str| {
            format!(
                "line {}: this row {sign}, but is above the headings of line {}: move it, or remove it",
                row.line, heading.line
            )
        };
        if let Some(row) = titles.iter().find(|row| has_recipient(row, names)) {
            return Err(misplaced(row, "names a recipient"));
        }

        // An earlier table has headings of its own, and perhaps another separator.
        for table in [&usual].into_iter().chain(&others) {
            let mut above = table.rows.iter().take_while(|row| row.line < heading.line).enumerate();
            let is_guess = table.separator != separator;
            if let Some((_, row)) = above.find(|(index, row)| has_amount(row, &table.rows[..*index], is_guess)) {
                return Err(misplaced(row, "has an amount"));
            }
        }
        Ok(Sheet { separator, titles, heading: Some(heading), rows })
    }

    /// Quotes each title in a note. Fails if one [names another unit](check_unit).
    pub fn skip_titles(&self, is_in_notches: bool, notices: &Notices) -> Result<(), String> {
        for row in &self.titles {
            for cell in &row.cells {
                check_unit(cell, is_in_notches).map_err(|problem| format!("line {}: {problem}", row.line))?;
            }
        }

        for row in &self.titles {
            let title = excerpt(&row.cells.join(&self.separator.to_string()));
            notices.note(format_args!("line {} is skipped, because it is above the headings: '{title}'", row.line));
        }
        Ok(())
    }
}

/// Fails if a title names another unit than that of the amounts.
pub fn check_unit(title: &str, is_in_notches: bool) -> Result<(), String> {
    let problem = if names_currency(title) {
        "names another currency: convert the amounts to TALLY, and remove it"
    } else if has_word(title, NOTCH_WORDS) && !is_in_notches {
        "names notches, but the amounts would be read as TALLY: call their column notches, or remove the title"
    } else {
        return Ok(());
    };
    Err(format!("the title '{}' {problem}", excerpt(title)))
}

/// Whether the row has a number below a cell such as `amount`.
fn has_amount(row: &TableRow, above: &[TableRow], is_separator_guessed: bool) -> bool {
    // A number alone below a longer text, such as a year, belongs to that title. A guessed separator may be a comma in
    // such a text or number.
    let has_columns = row.cells.len() > 1 && !is_separator_guessed;
    let is_heading_of_amounts = |cell: &str| {
        let is_known = has_word(cell, AMOUNT_WORDS) || has_word(cell, "amounts");
        is_known && (has_columns || words(cell).len() == 1)
    };
    let is_below_heading = |column| above.iter().any(|heading| is_heading_of_amounts(heading.cell(column)));
    (0..row.cells.len()).any(|column| is_amount(row.cell(column)) && is_below_heading(column))
}

/// Also with separators of thousands. A date such as 31.05.2026 is not an amount.
fn is_amount(cell: &str) -> bool {
    let without = |separators: &[char]| is_numeric(&cell.replace(separators, ""));
    without(&[',', ' ', '\'']) || (cell.contains(',') && without(&['.']))
}

/// The start of a text, safe to print.
fn excerpt(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTED) {
        Some((end, _)) => format!("{}...", one_line(&text[..end])),
        None => one_line(text),
    }
}

/// The row with the most known headings. Of equal ones the first is safe: a title that is taken for the headings makes
/// the real ones an error, but a wrong row that is taken for them would be left unpaid.
fn find_heading(usual: &Table, others: &[Table], names: &Names) -> Option<Candidate> {
    let mut candidates = Vec::new();
    for table in [usual].into_iter().chain(others) {
        for (index, row) in table.rows.iter().enumerate() {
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
