//! Finds the columns of recipients and amounts. Cells and headings give the candidates, and [`decide`](super::candidates::decide) chooses.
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

use super::amount_column::find_amounts;
use super::candidates::Column;
use super::cells::{is_known_name, is_other_unit};
use super::recipient_column::find_recipients;
use super::table::TableRow;
use super::titles::check_unit;
use super::words::{NAME, NOTCH, NOTE, PAYER, RECIPIENT, UNIT, has_word};
use crate::program::Notices;

/// Where the parts of a payment are in a row.
pub struct Columns {
    pub address: usize,
    /// `None` if the amounts are in the links.
    pub amount: Option<usize>,
    pub label: Option<usize>,
    pub is_in_notches: bool,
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
